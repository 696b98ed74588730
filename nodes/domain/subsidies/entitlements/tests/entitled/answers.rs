use crate::district::{District, records, row};
use crate::sample;
use entitlements::{Asked, Input, Matched, Of, Records, TakeUp};
use policies::{Date, Month, Outcome};
use schema::Refusal;
use schema::table::Cell;
use std::collections::BTreeMap;

fn text(text: &str) -> Cell {
    Cell::text(text)
}

/// Two old people and their household, in a street.
fn street() -> District {
    let mut district = District::new();
    let sent = [("src_dept", text("civil_affairs")), ("as_of", Cell::Time(1_780_000_000_000_000))];
    let mut learn = |table: &str, cells: &[(&str, Cell)]| {
        let cells: Vec<(&str, Cell)> = cells.iter().chain(&sent).cloned().collect();
        district.write(table, &[row(table, &cells)]);
    };
    learn("region", &[("code12", text("990101000000"))]);
    learn("region", &[("code12", text("990101001000")), ("parent", text("990101000000"))]);
    learn("region", &[("code12", text("990101001002")), ("parent", text("990101001000"))]);
    learn("grid", &[("grid_id", text("g1")), ("community", text("990101001002"))]);
    learn("building", &[("building_id", text("b1")), ("grid_id", text("g1"))]);
    learn("dwelling", &[("dwelling_id", text("w1")), ("building_id", text("b1"))]);
    learn(
        "household",
        &[
            ("household_id", text("h1")),
            ("dwelling_id", text("w1")),
            ("size", Cell::Int(2)),
            ("income_pc", Cell::Real(1_163.29)),
            ("assist_class", text("dibao")),
        ],
    );
    for (key, born) in [("r1", "1936-11"), ("r2", "1950-02")] {
        learn(
            "resident",
            &[
                ("resident_key", text(key)),
                ("household_id", text("h1")),
                ("birth_ym", text(born)),
                ("hukou_code12", text("990101")),
            ],
        );
    }
    district
}

fn june() -> (Month, Date) {
    (Month::parse("2026-06").unwrap(), Date::parse("2026-06-15").unwrap())
}

fn asked<'a>(policy: &'a str, told: &'a [(String, String)]) -> Asked<'a> {
    let (month, known_on) = june();
    Asked { policy, resident: "r1", month, known_on, told, own: policies::OwnGrant::default() }
}

#[test]
fn a_decision_can_be_made_again_from_what_was_written_down() {
    let mut district = street();
    let old = district.put_into_force(&sample::old_age());
    district.put_into_force(&sample::family());
    district.settle();
    let answered = |district: &District, policy| {
        district
            .entitlements
            .answer(&asked(policy, &[]), records(&district.registers.rows))
            .unwrap()
    };
    let first = answered(&district, "old_age");
    assert!(matches!(first.answer.outcome, Outcome::Full(due) if due.to_whole() == Some(5_000)));
    let by = |name: &str, value: &str| Input {
        of: Of::Person,
        name: name.to_owned(),
        value: value.to_owned(),
        source: "civil_affairs".to_owned(),
        day: "2026-05-29".to_owned(),
    };
    assert_eq!(first.inputs, [by("户籍区", "本区"), by("出生", "1936-11-30")]);
    let family = answered(&district, "family");
    assert!(matches!(family.answer.outcome, Outcome::Full(_)), "{family:?}");
    // Another text, and other registers: what was decided is still found.
    district.put_into_force(&sample::old_age().replace("50元", "60元"));
    district.learn("resident", &[("resident_key", text("r1")), ("birth_ym", text("1990-01"))]);
    district.settle();
    let restored = district.restored();
    for entitlements in [&district.entitlements, &restored] {
        let again = entitlements.answer_again(&old.digest, june(), &first.inputs);
        assert_eq!(again.as_ref(), Ok(&first.answer));
        let again = entitlements.answer_again(&family.digest, june(), &family.inputs);
        assert_eq!(again.as_ref(), Ok(&family.answer));
    }
    let unknown = restored.answer_again("abc", june(), &[]);
    assert!(matches!(unknown, Err(Refusal::NotFound(_))));
}

#[test]
fn what_was_told_counts_where_no_register_knows_better() {
    let mut district = street();
    district.put_into_force(&sample::care());
    district.put_into_force(&sample::hardship());
    district.settle();
    let told = [("能力等级", "4"), ("救助类别", "无"), ("别的", "1")];
    let told = told.map(|(name, value)| (name.to_owned(), value.to_owned()));
    let rows = &district.registers.rows;
    let answer = |told: &[(String, String)], records: Records<'_>| {
        district.entitlements.answer(&asked("care", told), records)
    };
    let open = answer(&[], records(rows)).unwrap().answer.outcome;
    assert!(matches!(&open, Outcome::Partial(ways) if ways[0][0].fact == "能力等级"), "{open:?}");
    let known = answer(&told, records(rows)).unwrap();
    assert!(matches!(known.answer.outcome, Outcome::Full(_)));
    let sources: Vec<&str> = known.inputs.iter().map(|input| input.source.as_str()).collect();
    assert_eq!(sources, ["civil_affairs", Input::TOLD]);
    // Help by a decision excludes as help by a row does.
    let helped = |_: &str| vec!["hardship".to_owned()];
    let excluded = answer(&told, Records { helped: &helped, ..records(rows) }).unwrap();
    assert!(matches!(excluded.answer.outcome, Outcome::None(_)));
    assert_eq!(excluded.inputs[2].of, Of::Help);
    let wrong = [("能力等级".to_owned(), "severe".to_owned())];
    assert!(answer(&wrong, records(rows)).unwrap_err().to_string().contains("能力等级"));
}

#[test]
fn the_month_of_a_death_is_answered_as_the_policy_says() {
    let mut district = street();
    district.put_into_force(&sample::old_age());
    let gone = [
        ("resident_key", text("r1")),
        ("birth_ym", text("1936-11")),
        ("hukou_code12", text("990101")),
        // 2026-05-10
        ("death_date", Cell::Date(20_583)),
    ];
    district.learn("resident", &gone);
    district.settle();
    for (month, want) in [("2026-04", true), ("2026-05", true), ("2026-06", false)] {
        let asked = Asked { month: Month::parse(month).unwrap(), ..asked("old_age", &[]) };
        let answered = district.entitlements.answer(&asked, records(&district.registers.rows));
        let answered = answered.unwrap();
        assert_eq!(matches!(answered.answer.outcome, Outcome::Full(_)), want, "{month}");
        let digest = &answered.digest;
        let again = district.entitlements.answer_again(
            digest,
            (asked.month, asked.known_on),
            &answered.inputs,
        );
        assert_eq!(again, Ok(answered.answer));
    }
}

#[test]
fn a_person_has_a_line_for_each_policy_and_a_policy_a_list_of_people() {
    let mut district = street();
    for text in sample::all() {
        district.put_into_force(&text);
    }
    district.settle();
    let (entitlements, rows) = (&district.entitlements, &district.registers.rows);
    let due = entitlements.of("r1", district.now_us, records(rows)).unwrap();
    let lines = due.iter().map(|due| {
        let missing: Vec<&str> = due.missing.iter().map(|lack| lack.fact.as_str()).collect();
        let next = due.next_date.map_or_default(|date| date.to_string());
        format!(
            "{} {:?} {} [{}] {next}",
            due.policy,
            due.matched,
            due.amount_fen,
            missing.join(" ")
        )
    });
    let want = [
        "care Partial 0 [能力等级] ",
        "disabled Partial 0 [残疾等级 居住状况] ",
        "family Full 2000 [] ",
        "hardship None 0 [] ",
        "illness Partial 0 [慢性病数] ",
        "old_age Full 5000 [] 2026-11-01",
    ];
    assert_eq!(lines.collect::<Vec<_>>(), want);
    for (due, key) in due.iter().zip(std::iter::repeat("r1")) {
        assert_eq!(entitlements.matched(&due.policy, key), due.matched);
    }
    let page =
        |matched, behind: &str| entitlements.who(("family", matched), behind, 1, rows).unwrap();
    let first = page(Matched::Full, "");
    assert_eq!((first.residents.as_slice(), first.behind.as_str()), (&["r1".to_owned()][..], "r1"));
    let second = page(Matched::Full, &first.behind);
    assert_eq!(second.residents, ["r2"]);
    let end = page(Matched::Full, &second.behind);
    assert_eq!((end.residents.len(), end.behind.as_str()), (0, ""));
    assert!(entitlements.who(("other", Matched::Full), "", 1, rows).is_err());
    let mut counts = BTreeMap::new();
    let mut behind = entitlements.count("", 1, records(rows), &mut counts);
    while !behind.is_empty() {
        behind = entitlements.count(&behind, 1, records(rows), &mut counts);
    }
    let street =
        |policy: &str| counts.get(&("990101001000".to_owned(), policy.to_owned())).copied();
    assert_eq!(street("family"), Some(TakeUp { full: 2, ..TakeUp::default() }));
    assert_eq!(street("care"), Some(TakeUp { partial: 2, ..TakeUp::default() }));
    assert_eq!(street("hardship"), None);
}
