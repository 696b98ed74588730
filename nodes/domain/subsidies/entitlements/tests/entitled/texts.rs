use crate::district::{District, row};
use crate::sample;
use entitlements::{IN_FORCE_MAX, Matched, PolicyTexts, TEXT_BYTES_MAX, TextState};
use schema::table::Cell;
use schema::{Change, Refusal};

/// What a push of a text is refused with.
fn refused(text: &str) -> String {
    let mut district = District::new();
    let at = district.at();
    let said = district.entitlements.push(at, text, "wang", &mut district.changes).unwrap_err();
    assert!(district.changes.take().is_empty());
    let said = said.to_string();
    assert!(!said.contains('\n'), "{said}");
    said
}

#[test]
fn a_text_is_refused_with_its_cause() {
    let old_age = sample::old_age();
    let said = refused(&old_age.replace("年龄 >= 80\"", "年岁 >= 80\""));
    assert!(said.contains("line ") && said.contains("\"年岁\" is not declared"), "{said}");
    let said = refused(&old_age.replace("gives = \"50元\"", "gives = \"51元\""));
    assert!(
        said.starts_with("cases fail: line ") && said.contains("wants 51元, got 50元"),
        "{said}"
    );
    let (one_sided, _) = old_age.rsplit_once("[[case]]").unwrap();
    let one_sided = one_sided.replace("1946-07-01", "1946-06-01");
    let said = refused(&one_sided);
    assert!(said.contains("cases are missing") && said.contains("第2条\" fails"), "{said}");
    assert!(!said.contains("第1条"), "{said}");
    let said = refused(&format!("#{}\n{old_age}", "x".repeat(TEXT_BYTES_MAX)));
    assert!(said.contains("at most 262144 bytes"), "{said}");
    let said = refused(&old_age.replace("id = \"old_age\"", "id = \"old age\""));
    assert!(said.contains("letters, digits"), "{said}");
}

#[test]
fn what_an_author_should_know_does_not_stop_a_text() {
    let mut district = District::new();
    let at = district.at();
    let pushed = district.entitlements.push(at, &sample::care(), "wang", &mut district.changes);
    assert_eq!(pushed.unwrap().warnings, ["not_with: no policy \"hardship\" is known here"]);
    let rows =
        sample::old_age().replace("[90, \"100元\"]", "[90, 99, \"100元\"], [100, \"500元\"]");
    let pushed = district.entitlements.push(at, &rows, "wang", &mut district.changes).unwrap();
    assert_eq!(pushed.warnings, ["from 2020-01: no case in the row from 100岁"]);
}

#[test]
fn nobody_approves_their_own_text() {
    let mut district = District::new();
    let at = district.at();
    let (entitlements, changes) = (&mut district.entitlements, &mut district.changes);
    let pushed = entitlements.push(at, &sample::old_age(), "wang", changes).unwrap();
    assert_eq!(pushed.state, TextState::Waiting);
    let which = (pushed.policy_id.as_str(), pushed.digest.as_str());
    for (who, want) in [("wang", "somebody else"), (" wang ", "somebody else"), (" ", "say who")] {
        let said = entitlements.approve(at, which, who, changes).unwrap_err().to_string();
        assert!(said.contains(want), "{who:?}: {said}");
    }
    let said = entitlements.approve(at, ("old_age", "abc"), "li", changes);
    assert!(matches!(said, Err(Refusal::NotFound(_))));
    let approved = entitlements.approve(at, which, "li", changes).unwrap();
    assert_eq!((approved.state, approved.approver.as_str()), (TextState::InForce, "li"));
    assert!(entitlements.approve(at, which, "li", changes).is_err());
    assert!(entitlements.push(at, &sample::old_age(), "wang", changes).is_err());
}

#[test]
fn every_step_is_written_down_and_every_approved_text_stays() {
    let mut district = District::new();
    let old = district.put_into_force(&sample::old_age());
    let newer = sample::old_age().replace("50元", "60元");
    let new = district.put_into_force(&newer);
    assert_eq!((old.slot, new.slot), (Some(0), Some(0)));
    let at = district.at();
    let (entitlements, changes) = (&mut district.entitlements, &mut district.changes);
    let which = ("old_age", new.digest.as_str());
    assert!(entitlements.withdraw(at, which, ("wang", " "), changes).is_err());
    entitlements.withdraw(at, which, ("wang", "the law ended"), changes).unwrap();
    assert!(entitlements.withdraw(at, which, ("wang", "again"), changes).is_err());
    // Nobody ever decided by it.
    let idea = entitlements.push(at, &newer.replace("60元", "70元"), "wang", changes).unwrap();
    let which = ("old_age", idea.digest.as_str());
    entitlements.withdraw(at, which, ("wang", "a slip"), changes).unwrap();
    let texts = entitlements.texts();
    assert_eq!(texts.text(&old.digest), Some(sample::old_age().as_str()));
    assert_eq!(texts.text(&new.digest), Some(newer.as_str()));
    assert_eq!((texts.text(&idea.digest), texts.in_force().count()), (None, 0));
    let [Change::Append { table, rows }] = &changes.take()[..] else { panic!("not one table") };
    assert_eq!(table.name, "policy_text");
    let rows: Vec<_> = rows.decoded().collect();
    let steps = rows.iter().map(|row| {
        let text = |at: usize| row[at].as_text().unwrap().to_owned();
        (row[1].clone(), text(4), text(5), text(7).len())
    });
    let length = newer.len();
    let want = [
        (1, "waiting", "wang", sample::old_age().len()),
        (2, "in_force", "li", 0),
        (3, "waiting", "wang", length),
        (4, "replaced", "li", 0),
        (5, "in_force", "li", 0),
        (6, "withdrawn", "wang", 0),
        (7, "waiting", "wang", length),
        (8, "withdrawn", "wang", 0),
    ];
    let want = want.map(|(seq, state, who, text)| (Cell::Int(seq), state.into(), who.into(), text));
    assert_eq!(steps.collect::<Vec<_>>(), want);
}

#[test]
fn there_is_a_bit_for_each_policy_and_no_more() {
    let mut district = District::new();
    let named =
        |number: usize| sample::hardship().replace("\"hardship\"", &format!("\"p{number}\""));
    for number in 0..IN_FORCE_MAX {
        let known = district.put_into_force(&named(number));
        assert_eq!(known.slot.map(usize::from), Some(number));
    }
    let at = district.at();
    let (entitlements, changes) = (&mut district.entitlements, &mut district.changes);
    let pushed = entitlements.push(at, &named(99), "wang", changes).unwrap();
    let which = ("p99", pushed.digest.as_str());
    let said = entitlements.approve(at, which, "li", changes).unwrap_err();
    assert!(matches!(said, Refusal::Exhausted(_)) && said.to_string().contains("64 policies"));
    let third = entitlements.texts().current("p3").unwrap().digest.clone();
    entitlements.withdraw(at, ("p3", &third), ("li", "full"), changes).unwrap();
    assert_eq!(entitlements.approve(at, which, "li", changes).unwrap().slot, Some(3));
    let stored = postcard::to_vec(entitlements.texts()).unwrap();
    assert_eq!(&postcard::from_bytes::<PolicyTexts>(&stored).unwrap(), entitlements.texts());
}

#[test]
fn a_bit_that_changes_hands_is_told_by_the_names_of_both() {
    let mut district = District::new();
    let home = [("household_id", Cell::text("h1")), ("assist_class", Cell::text("tekun"))];
    district.write("household", &[row("household", &home)]);
    let person = [("resident_key", Cell::text("r1")), ("household_id", Cell::text("h1"))];
    district.write("resident", &[row("resident", &person)]);
    let first = district.put_into_force(&sample::hardship());
    assert_eq!(district.settle(), ["r1 hardship None Full"]);
    let at = district.at();
    let which = ("hardship", first.digest.as_str());
    let (entitlements, changes) = (&mut district.entitlements, &mut district.changes);
    entitlements.withdraw(at, which, ("li", "replaced by another"), changes).unwrap();
    let other = sample::hardship().replace("\"hardship\"", "\"support\"");
    assert_eq!(district.put_into_force(&other).slot, first.slot);
    assert_eq!(district.settle(), ["r1 hardship Full None", "r1 support None Full"]);
    assert_eq!(district.entitlements.matched("support", "r1"), Matched::Full);
    assert_eq!(district.entitlements.matched("hardship", "r1"), Matched::None);
    assert!(district.settle().is_empty());
}
