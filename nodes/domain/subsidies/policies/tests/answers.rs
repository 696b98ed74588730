//! What people are told: amounts, what is missing, what fails, and when it changes.

use policies::{Absence, Answer, Date, Exact, Month, Outcome, Policy, Told};

fn parse(text: &str) -> Policy {
    Policy::parse(text).unwrap_or_else(|faults| panic!("{faults:#?}"))
}

/// The example of the page for officers.
fn allowance() -> Policy {
    parse(&crate::example())
}

fn told(policy: &Policy, facts: &[(&str, &str)]) -> Told {
    let mut told = policy.nobody();
    for (name, text) in facts {
        policy.tell(&mut told, name, text).unwrap();
    }
    told
}

fn month(text: &str) -> Month {
    Month::parse(text).unwrap()
}

fn answer(policy: &Policy, on: &str, facts: &[(&str, &str)]) -> Answer {
    policy.answer(month(on), Date::LAST, &told(policy, facts).people())
}

/// The facts of each way to settle an open answer.
fn missing(answer: &Answer) -> Vec<Vec<&str>> {
    let Outcome::Partial(ways) = &answer.outcome else { panic!("{answer:?}") };
    ways.iter().map(|way| way.iter().map(|lack| lack.fact.as_str()).collect()).collect()
}

const LOCAL: [(&str, &str); 3] = [("户籍区", "本区"), ("异地已领", "no"), ("人均月收入", "5000元")];

fn born(day: &str) -> Vec<(&str, &str)> {
    LOCAL.into_iter().chain([("出生", day)]).collect()
}

#[test]
fn the_example_of_the_page_passes_and_leaves_nothing_out() {
    let policy = allowance();
    let results = policy.check_cases();
    let wrong: Vec<_> = results.iter().filter(|case| !case.passes()).collect();
    assert!(results.len() == 10 && wrong.is_empty(), "{wrong:#?}");
    assert_eq!(policy.uncovered(), []);
}

#[test]
fn a_case_that_expects_something_else_fails_and_says_both() {
    let text = crate::example();
    let results = parse(&text.replace("gives = \"353元\"", "gives = \"352.60元\"")).check_cases();
    let wrong: Vec<_> = results.iter().filter(|case| !case.passes()).collect();
    let [wrong] = wrong.as_slice() else { panic!("{wrong:#?}") };
    assert_eq!((wrong.want.as_str(), wrong.got.as_str()), ("352.6元", "353元"));
    assert!(text.lines().nth(wrong.line - 1).unwrap().starts_with("[[case]]"));
}

#[test]
fn a_birthday_and_a_new_version_change_the_answer_by_themselves() {
    let policy = allowance();
    let next = |on, day| answer(&policy, on, &born(day)).next_date.map(|date| date.to_string());
    // 80 on the last day of March.
    assert_eq!(next("2027-01", "1947-03-31").as_deref(), Some("2027-03-01"));
    assert_eq!(next("2027-03", "1947-03-31").as_deref(), Some("2037-03-01"));
    assert_eq!(next("2026-06", "1946-06-30").as_deref(), Some("2027-01-01"));
    assert_eq!(next("2027-06", "1927-03-31"), None);
    let before = answer(&policy, "2025-12", &born("1930-01-01"));
    assert_eq!(before.outcome, Outcome::NotInForce);
    assert_eq!(before.next_date, Date::parse("2026-01-01"));
}

const CALENDAR: &str = r#"
id = "calendar"
name = { zh = "随时间变化" }
for = "household"
engine = 1
[facts]
"子女出生" = { type = "date", each_member = true }
[[version]]
from = 2026-02-01
until = 2040-06-30
known_from = 2026-01-01
basis = { document = "test" }
need = [
  { if = "残疾证到期 >= 月初", clause = "1", say = "残疾证有效" },
  { if = "any(age(子女出生) >= 0 且 age(子女出生) < 6) 或 months_between(出生, 月末) > 700", clause = "2", say = "有幼儿" },
]
amount = { give = "1元 * count(age(子女出生) == 3) + 10元 * ((年龄 - 20岁) / 1岁)", clause = "3" }
"#;

#[test]
fn next_date_is_what_a_look_at_every_month_finds() {
    let calendar = parse(CALENDAR);
    let mut parents = told(&calendar, &[("出生", "1975-05-31"), ("残疾证到期", "2035-03-01")]);
    for child in ["2028-02-29", "2024-12-01", "2027-01-31"] {
        calendar.tell_member(&mut parents, [("子女出生", child)]).unwrap();
    }
    let allowance = allowance();
    let old = told(&allowance, &born("1947-12-31"));
    let mut changes = 0;
    let [mut late_calendar, mut late_allowance] = [parse(CALENDAR), parse(&crate::example())];
    for policy in [&mut late_calendar, &mut late_allowance] {
        policy.life.facts_at = policies::FactsAt::PreviousMonthEnd;
    }
    let late = [(&late_calendar, &parents), (&late_allowance, &old)];
    for (policy, told) in [(&calendar, &parents), (&allowance, &old)].into_iter().chain(late) {
        let people = told.people();
        let verdict =
            |month| policy.in_force(month, Date::LAST).map(|asked| asked.verdict(&people));
        for on in (0..200).map(|later| month("2025-11").plus(later)) {
            let mut later = (1..400).map(|months| on.plus(months));
            let changed = later.find(|later| verdict(*later) != verdict(on)).map(Month::first);
            assert_eq!(policy.next_date(on, Date::LAST, &people), changed, "{on}");
            changes += usize::from(changed == Some(on.plus(1).first()));
        }
    }
    assert!(changes > 20, "{changes} changes are too few to show anything");
}

#[test]
fn every_need_that_fails_is_told_with_how_much_and_until_when() {
    let policy = allowance();
    let mut facts = born("1948-05-02");
    facts[0].1 = "外区";
    let Outcome::None(failures) = answer(&policy, "2027-03", &facts).outcome else { panic!() };
    let [district, age] = failures.as_slice() else { panic!("{failures:#?}") };
    assert_eq!(
        (district.ground.to_string().as_str(), &district.by, district.holds_from),
        ("户籍在本区", &None, None)
    );
    assert_eq!((age.clause.as_str(), age.by.as_deref()), ("2", Some("2岁")));
    assert_eq!(age.holds_from, Date::parse("2028-05-01"));
}

#[test]
fn what_is_unknown_is_neither_yes_nor_no() {
    let policy = allowance();
    // Too young: whatever else is missing cannot change that.
    let young = answer(&policy, "2027-03", &[("出生", "1957-01-01")]);
    assert!(matches!(young.outcome, Outcome::None(_)));
    let old = answer(&policy, "2027-03", &[("出生", "1947-01-01"), ("异地已领", "disputed")]);
    assert_eq!(missing(&old), [["异地已领", "户籍区", "人均月收入"]]);
    let Outcome::Partial(ways) = old.outcome else { panic!() };
    assert_eq!(
        (ways[0][0].why, ways[0][0].ask.as_slice()),
        (Absence::Disputed, &["other_district".to_owned()][..])
    );
    assert_eq!(ways[0][1].why, Absence::Absent);
}

const EITHER: &str = r#"
id = "either"
name = { zh = "任一" }
for = "household"
engine = 1
[facts]
"a" = { type = "yes_no" }
"b" = { type = "yes_no" }
"c" = { type = "yes_no" }
"收入" = { type = "元/月", each_member = true }
[[version]]
from = 2027-01-01
known_from = 2027-01-01
basis = { document = "test" }
need = [
  { if = "a 且 b 或 c", clause = "1", say = "a 和 b，或 c" },
  { if = "sum(收入) < 1000元/月", clause = "2", say = "收入低于1000元" },
]
amount = { give = "round((1000元/月 - sum(收入)) / 3, 0.01元)", clause = "3", say = "补差" }
"#;

#[test]
fn the_shortest_list_of_what_is_missing_comes_first() {
    let policy = parse(EITHER);
    let ask = |facts: &[(&str, &str)], incomes: &[&str]| {
        let mut told = told(&policy, facts);
        for income in incomes {
            policy.tell_member(&mut told, [("收入", *income)]).unwrap();
        }
        policy.answer(month("2027-01"), Date::LAST, &told.people())
    };
    assert_eq!(missing(&ask(&[], &["1元"])), [vec!["c"], vec!["a", "b"]]);
    assert_eq!(missing(&ask(&[("a", "yes")], &["1元"])), [["b"], ["c"]]);
    assert_eq!(missing(&ask(&[("c", "yes")], &["1元", "unknown"])), [["收入"]]);
    assert_eq!(missing(&ask(&[("c", "yes")], &[])), [["household members"]]);
    let full = ask(&[("c", "yes")], &["100元", "400元"]);
    assert_eq!(full.outcome, Outcome::Full(Exact::whole(16_667)));
    assert!(matches!(ask(&[("c", "no"), ("b", "no")], &[]).outcome, Outcome::None(_)));
}

#[test]
fn an_answer_is_explained_by_the_sentences_of_the_file() {
    let policy = parse(EITHER);
    let mut told = told(&policy, &[("c", "yes")]);
    policy.tell_member(&mut told, [("收入", "500元")]).unwrap();
    let answer = policy.answer(month("2027-01"), Date::LAST, &told.people());
    let said = policy.explain(&answer, Date::LAST, &told.people());
    assert_eq!(
        said,
        [
            "任一 2027-01: 166.67元",
            "holds: a 和 b，或 c (clause 1; c yes)",
            "holds: 收入低于1000元 (clause 2)",
            "补差: 166.67元 (clause 3)",
            "rounded: 500/3元/月 to 166.67元/月",
            "by test",
        ]
    );
    let policy = allowance();
    let told = self::told(&policy, &born("1947-04-01"));
    let answer = policy.answer(month("2027-03"), Date::LAST, &told.people());
    let said = policy.explain(&answer, Date::LAST, &told.people()).join("\n");
    assert!(!said.contains("基本津贴"), "{said}");
    assert!(said.contains("fails: 年满80周岁 (clause 2), by 1岁; holds from 2027-04-01"), "{said}");
}

#[test]
fn a_month_is_answered_by_what_was_known_on_a_day() {
    let text = allowance_with_correction();
    let policy = parse(&text);
    let told = told(&policy, &[("出生", "1940-01-01")]);
    let due =
        |on, known| policy.answer(month(on), Date::parse(known).unwrap(), &told.people()).outcome;
    // The line of September was made for July.
    assert_eq!(due("2027-07", "2027-07-31"), Outcome::Full(Exact::whole(5_000)));
    assert_eq!(due("2027-07", "2027-09-10"), Outcome::Full(Exact::whole(6_000)));
    assert_eq!(due("2027-06", "2027-09-10"), Outcome::Full(Exact::whole(5_000)));
    assert_eq!(due("2027-07", "2026-01-01"), Outcome::NotInForce);
}

fn allowance_with_correction() -> String {
    let version = |from, known, give| {
        format!(
            "[[version]]\nfrom = {from}\nknown_from = {known}\nbasis = {{ document = \"d\" }}\n\
             need = [{{ if = \"年龄 >= 80\", clause = \"1\", say = \"年满80周岁\" }}]\n\
             amount = {{ give = \"{give}\", clause = \"1\" }}\n"
        )
    };
    let head = "id = \"x\"\nname = { zh = \"x\" }\nfor = \"person\"\nengine = 1\n";
    let old = version("2027-01-01", "2026-12-01", "50元");
    format!("{head}{old}{}", version("2027-07-01", "2027-09-05", "60元"))
}
