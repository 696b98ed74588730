//! The short form against the long one, over random policies and people.

use super::*;
use crate::people::Absence;
use std::fmt::Write as _;

/// Numbers that depend on the seed alone.
struct Drawn(fuzz::Chance);

impl Drawn {
    fn below(&mut self, end: usize) -> usize {
        self.0.below(end)
    }

    fn of<'a>(&mut self, some: &[&'a str]) -> &'a str {
        some[self.below(some.len())]
    }

    fn condition(&mut self, depth: usize) -> String {
        let sign = self.of(&["<", "<=", ">", ">=", "==", "!="]);
        let number = self.below(6);
        match self.below(if depth == 0 { 9 } else { 13 }) {
            0 => format!("年龄 {sign} {}", 78 + number),
            1 => format!("{} {sign} 年龄", 78 + number),
            2 => {
                format!("救助类别 {} {}", self.of(&["==", "!="]), self.of(&["无", "低保", "特困"]))
            }
            3 => "失独".to_owned(),
            4 => format!("人均月收入 {sign} {}元/月", self.of(&["10", "10.005", "9.99"])),
            5 => format!("能力等级 {sign} {number}"),
            6 => format!("残疾证到期 {sign} {}", self.of(&["月初", "月末", "当日"])),
            7 => format!("出生 {sign} 194{number}-02-28"),
            8 => format!("any(age(子女出生) {sign} {number})"),
            9 => format!("非 ({})", self.condition(depth - 1)),
            10 => format!("({}) 或 ({})", self.condition(depth - 1), self.condition(depth - 1)),
            _ => format!("({}) 且 ({})", self.condition(depth - 1), self.condition(depth - 1)),
        }
    }

    fn amount(&mut self) -> &'static str {
        self.of(&[
            "give = \"round(33.3% * 10元, 1元)\"",
            "give = \"max(0元/月, 10元/月 - 人均月收入)\"",
            "by = \"年龄\", rows = [[79, 80, \"5元\"], [81, 82, 0], [83, \"9元\"]]",
            "by = \"年龄\", rows = [[78, \"5元\"], [\"80.5\", \"6元\"]]",
            "by = \"人均月收入\", rows = [[0, \"9元\"], [\"9.999元/月\", \"8元\"], [\"10元/月\", 0]]",
            "by = \"能力等级\", rows = [[2, 3, \"5元\"], [4, \"1元 * 能力等级\"]]",
        ])
    }

    fn policy(&mut self) -> String {
        let at = self.of(&["month_start", "month_end"]);
        let mut text = format!(
            "id = \"x\"\nname = {{ zh = \"x\" }}\nfor = \"household\"\nengine = 1\n\
             life = {{ facts_at = \"{at}\" }}\n\
             facts = {{ \"子女出生\" = {{ type = \"date\", each_member = true }} }}\n"
        );
        for (from, known) in [("2026-01", "2025-12-31"), ("2030-03", "2029-12-31")] {
            write!(text, "[[version]]\nfrom = {from}-01\nknown_from = {known}\n").unwrap();
            text.push_str("basis = { document = \"d\" }\nneed = [\n");
            for _ in 0..self.below(4) {
                let condition = self.condition(2);
                writeln!(text, "{{ if = \"{condition}\", clause = \"1\", say = \"s\" }},").unwrap();
            }
            let (condition, first, second) = (self.condition(1), self.amount(), self.amount());
            let wins = self.of(&["higher", "first", "sum"]);
            match self.below(2) {
                0 => write!(text, "]\namount = {{ {first}, clause = \"1\" }}\n").unwrap(),
                _ => write!(
                    text,
                    "]\nwins = \"{wins}\"\namount = [{{ if = \"{condition}\", {first}, \
                     clause = \"1\" }}, {{ {second}, clause = \"2\" }}]\n"
                )
                .unwrap(),
            }
        }
        text
    }

    /// Near everything that the conditions ask for, sometimes missing, and sometimes no value at all.
    fn given(&mut self, fact: &str) -> Given {
        let year = 1940 + self.below(10) as i64;
        let day = [101, 228, 229, 301, 331, 430, 1231][self.below(7)];
        let value = match (self.below(12), fact) {
            (0, _) => return Given::Missing(Absence::Stale),
            (1, _) => [i64::MIN, -1, 64, 19_479_999, i64::MAX][self.below(5)],
            (_, "出生") => year * 10_000 + day,
            (_, "子女出生" | "残疾证到期") => (year + 86) * 10_000 + day,
            (_, "人均月收入") => 998 + self.below(5) as i64,
            (_, "救助类别") => self.below(5) as i64,
            (_, "失独") => self.below(2) as i64,
            _ => self.below(6) as i64,
        };
        Given::Value(value)
    }
}

/// The verdict by the nodes alone.
fn long(asked: &InForce<'_>, people: &People<'_>) -> Verdict {
    let scope =
        Scope { nodes: &asked.version.nodes, days: asked.days, people: *people, member: &[] };
    let needs: Vec<Truth> =
        asked.version.needs.iter().map(|need| scope.truth(need.holds)).collect();
    match scope.number(asked.version.due) {
        _ if needs.contains(&Truth::No) => Verdict::None,
        Some(due) if !due.is_positive() => Verdict::None,
        Some(due) if !needs.contains(&Truth::Unknown) => Verdict::Full(due),
        _ => Verdict::Partial,
    }
}

#[test]
fn the_short_form_answers_as_the_long_one_does() {
    let (mut seen, mut changes) = ([0; 3], 0);
    for seed in 0..400 {
        let mut drawn = Drawn(fuzz::Chance(seed));
        let text = drawn.policy();
        let policy = Policy::parse(&text).unwrap_or_else(|faults| panic!("{seed}: {faults:#?}"));
        for _ in 0..20 {
            let facts = policy.facts();
            let own: Vec<Given> = facts.own.iter().map(|fact| drawn.given(&fact.name)).collect();
            let members: Vec<Given> =
                (0..drawn.below(3)).map(|_| drawn.given("子女出生")).collect();
            let members = (drawn.below(9) > 0).then_some(members.as_slice());
            let people = People { own: &own, members, member_facts: 1, other_help: 0 };
            let month = Month::parse("2026-01").unwrap().plus(drawn.below(60) as i32);
            let verdict = |month| long(&policy.in_force(month, Date::LAST).unwrap(), &people);
            let (now, asked) = (verdict(month), policy.in_force(month, Date::LAST).unwrap());
            let said = format!("seed {seed}, {month}, {people:?}\n{text}");
            assert_eq!(asked.verdict(&people), now, "{said}");
            seen[match now {
                Verdict::Full(_) => 0,
                Verdict::Partial => 1,
                Verdict::None => 2,
            }] += 1;
            let change =
                (1..120).map(|later| month.plus(later)).find(|later| verdict(*later) != now);
            let next = policy.next_date(month, Date::LAST, &people).map(Date::month);
            assert_eq!(next.filter(|next| *next < month.plus(120)), change, "{said}");
            changes += usize::from(change.is_some());
        }
    }
    assert!(seen.iter().all(|count| *count > 500) && changes > 500, "{seen:?}, {changes}");
}
