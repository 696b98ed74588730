//! Policies of which only the highest amount is due, and policies whose money is income for others.

use crate::district::{District, records};
use crate::sample;
use entitlements::{Asked, Matched, Money, Of, Records};
use policies::{Date, Month, Outcome, Together};
use schema::table::Cell;

fn text(text: &str) -> Cell {
    Cell::text(text)
}

/// `r1` is 90 in August 2026 and lives with `r2`, at 900 yuan a month and head.
fn home() -> District {
    let mut district = District::new();
    district.learn("region", &[("code12", text("990101000000"))]);
    let home = [("household_id", text("h1")), ("size", Cell::Int(2))];
    let more = [("income_pc", Cell::Real(900.0)), ("assist_class", text("tekun"))];
    district.learn("household", &[home, more].concat());
    for (key, born) in [("r1", "1936-08"), ("r2", "1950-02")] {
        let person = [("resident_key", text(key)), ("household_id", text("h1"))];
        let more = [("birth_ym", text(born)), ("hukou_code12", text("990101"))];
        district.learn("resident", &[person, more].concat());
    }
    district
}

/// 60 yuan for whoever is old, unless the old-age allowance is higher.
fn care() -> String {
    let care =
        sample::old_age().replace("id = \"old_age\"", "id = \"care\"\nhigher_of = \"old_age\"");
    let rows = "{ by = \"年龄\", rows = [[80, 89, \"50元\"], [90, \"100元\"]], clause = \"3\" }";
    let care = care.replace(rows, "{ give = \"60元\", clause = \"3\" }");
    care.replace("gives = \"50元\"", "gives = \"60元\"")
        .replace("gives = \"100元\"", "gives = \"60元\"")
}

/// Below 1,000 yuan a month and head.
fn poor() -> String {
    let family =
        sample::family().replace("\"family\"", "\"poor\"").replace("2000元/月", "1000元/月");
    family.replace("1999.99元", "999.99元").replace("\"2000元\"", "\"1000元\"")
}

/// Counts as income.
fn pension() -> String {
    let hardship = sample::hardship().replace("\"hardship\"", "\"pension\"");
    hardship.replace("engine = 1", "engine = 1\ncounts_as_income = true")
}

#[test]
fn of_two_amounts_the_higher_one_is_due_by_month() {
    let mut district = home();
    district.put_into_force(&sample::old_age());
    district.put_into_force(&care());
    assert_eq!(district.settle(), ["r1 care None Full"]);
    let lines = |district: &District| {
        let rows = &district.registers.rows;
        let due = district.entitlements.of("r1", district.now_us, records(rows)).unwrap();
        let line = |due: &entitlements::Due| {
            (due.matched, due.amount_fen, due.outdone_by.clone().unwrap_or_default())
        };
        due.iter().map(line).collect::<Vec<_>>()
    };
    let none = |by: &str| (Matched::None, 0, by.to_owned());
    assert_eq!(lines(&district), [(Matched::Full, 6_000, String::new()), none("care")]);
    // 1 August: the allowance is 100 yuan from now on.
    district.now_us += 47 * crate::district::DAY_US;
    assert_eq!(district.settle(), ["r1 old_age None Full", "r1 care Full None"]);
    assert_eq!(lines(&district), [none("old_age"), (Matched::Full, 10_000, String::new())]);
    assert_eq!(district.entitlements, district.restored());
}

#[test]
fn what_one_policy_pays_is_income_in_the_needs_of_another() {
    let mut district = home();
    district.put_into_force(&poor());
    district.put_into_force(&pension());
    let all =
        ["r1 poor None Full", "r1 pension None Full", "r2 poor None Full", "r2 pension None Full"];
    assert_eq!(district.settle(), all, "nobody is given anything yet");
    // 250 yuan up to July: 125 a head, and so 25 too much.
    let changes = Month::parse("2026-08");
    let pension = Money { policy: "pension".to_owned(), fen: 25_000, changes };
    let none = Money { policy: "other".to_owned(), fen: 99_999, changes: None };
    district.money.insert("r2".to_owned(), vec![pension, none]);
    let District { entitlements, registers, .. } = &mut district;
    entitlements.look_at("r2", &registers.rows);
    assert_eq!(district.settle(), ["r1 poor Full None", "r2 poor Full None"]);
    assert_eq!(district.entitlements, district.restored());

    let money = |resident: &str, _: Month, _: &Together| {
        district.money.get(resident).cloned().unwrap_or_default()
    };
    let records = Records { money: &money, ..records(&district.registers.rows) };
    let (month, known_on) = (Month::parse("2026-06").unwrap(), Date::parse("2026-06-15").unwrap());
    let asked = Asked {
        policy: "poor",
        resident: "r1",
        month,
        known_on,
        told: &[],
        own: policies::OwnGrant::default(),
    };
    let answered = district.entitlements.answer(&asked, records).unwrap();
    assert!(
        matches!(&answered.answer.outcome, Outcome::None(why) if why[0].by.as_deref() == Some("25元/月"))
    );
    let said = answered.inputs.iter().filter(|input| input.name != "成员出生");
    let said: Vec<_> = said.map(|input| (input.of, &*input.name, &*input.value)).collect();
    let want = [(Of::Person, "人均月收入", "1025元/月"), (Of::Income, "hardship补贴", "125元/月")];
    assert_eq!(said, want);
    let again =
        district.entitlements.answer_again(&answered.digest, (month, known_on), &answered.inputs);
    assert_eq!(again.as_ref(), Ok(&answered.answer));
    assert!(matches!(
        district.entitlements.verdict(&asked, records),
        Some(policies::Verdict::None)
    ));

    // It ends with July, and nobody tells a row.
    district.money.clear();
    district.now_us += 47 * crate::district::DAY_US;
    assert_eq!(district.settle(), ["r1 poor None Full", "r2 poor None Full"]);
}

#[test]
fn a_circle_is_refused_when_a_text_is_pushed_and_when_it_is_approved() {
    let mut district = home();
    let counts = |text: String| text.replace("engine = 1", "engine = 1\ncounts_as_income = true");
    let (one, two) = (counts(sample::family()), counts(poor()));
    let at = district.at();
    let District { entitlements, changes, .. } = &mut district;
    let both = [&one, &two].map(|text| entitlements.push(at, text, "wang", changes));
    // Which texts are in force decides, not which ones wait.
    let [first, second] = both.map(Result::unwrap);
    let which = |text: &entitlements::PolicyText| (text.policy_id.clone(), text.digest.clone());
    let ((one_id, one_digest), (two_id, two_digest)) = (which(&first), which(&second));
    // Nothing is refused before all nodes know what a circle is.
    district.settle();
    let District { entitlements, changes, .. } = &mut district;
    entitlements.approve(at, (&one_id, &one_digest), "li", changes).unwrap();
    let said = entitlements.approve(at, (&two_id, &two_digest), "li", changes).unwrap_err();
    let want = "the text does not fit the others: line 5: a circle: ";
    assert!(said.to_string().contains(want), "{said}");
    assert!(said.to_string().contains("poor → family → poor"), "{said}");
    let said = entitlements.push(at, &two.replace("20元", "30元"), "wang", changes).unwrap_err();
    assert!(said.to_string().contains("poor → family → poor"), "{said}");
    assert!(entitlements.push(at, &poor(), "wang", changes).is_ok());
}
