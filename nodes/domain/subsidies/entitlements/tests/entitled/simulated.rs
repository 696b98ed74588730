//! A simulated district, against a plain look at the rows of everybody: one person after the other, one policy
//! after the other, by nothing but texts.

use crate::district::{DAY_US, District};
use crate::sample;
use entitlements::Matched;
use policies::{Date, Month, Outcome, Policy, Told};
use schema::civil;
use schema::table::Cell;
use simulate::{District as Simulated, Plan};
use std::collections::BTreeMap;

type Row = Vec<Cell>;

const TABLES: [&str; 6] =
    ["region", "household", "resident", "health_summary", "assessment", "subsidy"];

/// Rows of the registers by the key that leads to them.
struct Plain {
    residents: BTreeMap<String, Row>,
    households: BTreeMap<String, Row>,
    health: BTreeMap<String, Row>,
    /// Of each resident, the newest last.
    assessments: BTreeMap<String, Vec<Row>>,
    subsidies: BTreeMap<String, Vec<Row>>,
    /// The keys of all who live in a household.
    members: BTreeMap<String, Vec<String>>,
}

fn cell<'a>(table: &str, row: &'a [Cell], column: &str) -> &'a Cell {
    &row[civil::table(table).unwrap().position(column).unwrap()]
}

fn text<'a>(table: &str, row: &'a [Cell], column: &str) -> &'a str {
    cell(table, row, column).as_text().unwrap_or_default()
}

fn by_key(district: &Simulated, table: &str) -> BTreeMap<String, Row> {
    let rows = district.rows(table).unwrap().into_iter();
    rows.map(|row| (row[0].as_text().unwrap().to_owned(), row)).collect()
}

fn by_resident(district: &Simulated, table: &str, order: &str) -> BTreeMap<String, Vec<Row>> {
    let mut rows = district.rows(table).unwrap();
    rows.sort_by_key(|row| match cell(table, row, order) {
        Cell::Date(day) => day.to_string(),
        Cell::Text(text) => text.clone(),
        other => panic!("{other:?}"),
    });
    let mut by: BTreeMap<String, Vec<Row>> = BTreeMap::new();
    for row in rows {
        by.entry(text(table, &row, "resident_key").to_owned()).or_default().push(row);
    }
    by
}

impl Plain {
    /// What is known of a fact, as people write it.
    fn fact(&self, resident: &str, name: &str, today: i64) -> Option<String> {
        let row = &self.residents[resident];
        let own = |column| Some(text("resident", row, column)).filter(|word| !word.is_empty());
        let household = self.households.get(text("resident", row, "household_id"));
        let word = |words: &[(&str, &str)], code: &str| {
            words.iter().find(|each| each.0 == code).map(|each| each.1.to_owned())
        };
        match name {
            "出生" | "成员出生" => {
                Month::parse(own("birth_ym")?).map(|month| month.last().to_string())
            }
            "户籍区" => {
                let is_here = own("hukou_code12")?.starts_with("990101");
                Some(if is_here { "本区" } else { "外区" }.to_owned())
            }
            "居住状况" => word(
                &[
                    ("alone", "独居"),
                    ("couple", "夫妻同住"),
                    ("pure_elder", "与老人同住"),
                    ("grand", "隔代同住"),
                    ("with_family", "与家人同住"),
                    ("other", "其他"),
                ],
                own("living")?,
            ),
            "残疾等级" => match cell("resident", row, "disab_level") {
                Cell::Int(level) => {
                    Some(["无", "一级", "二级", "三级", "四级"][*level as usize].into())
                }
                _ => None,
            },
            "失独" => match cell("resident", row, "bereaved_only_child") {
                Cell::Bool(truth) => Some(truth.to_string()),
                _ => None,
            },
            "救助类别" => word(
                &[
                    ("none", "无"),
                    ("dibao", "低保"),
                    ("tekun", "特困"),
                    ("edge", "低保边缘"),
                    ("rigid", "刚性支出困难"),
                ],
                text("household", household?, "assist_class"),
            ),
            "人均月收入" => match cell("household", household?, "income_pc") {
                Cell::Real(yuan) => Some(format!("{yuan}元")),
                _ => None,
            },
            "慢性病数" => {
                match cell("health_summary", self.health.get(resident)?, "chronic_codes") {
                    Cell::Texts(codes) => Some(codes.len().to_string()),
                    _ => None,
                }
            }
            "能力等级" => {
                let holds = |row: &&Row| match cell("assessment", row, "valid_to") {
                    Cell::Date(last) => i64::from(*last) >= today,
                    _ => true,
                };
                let newest = self.assessments.get(resident)?.iter().rfind(holds)?;
                match cell("assessment", newest, "level1_5") {
                    Cell::Int(level) => Some(level.to_string()),
                    _ => None,
                }
            }
            other => panic!("{other}"),
        }
    }

    fn told(&self, policy: &Policy, resident: &str, today: i64) -> Told {
        let mut told = policy.nobody();
        for fact in &policy.facts().own {
            if let Some(value) = self.fact(resident, &fact.name, today) {
                policy.tell(&mut told, &fact.name, &value).unwrap();
            }
        }
        for grant in self.subsidies.get(resident).into_iter().flatten() {
            if text("subsidy", grant, "state") == "paid" {
                policy.tell_help(&mut told, text("subsidy", grant, "policy_id")).ok();
            }
        }
        let own = &self.residents[resident];
        if !policy.facts().members.is_empty() {
            let household = text("resident", own, "household_id");
            for key in self.members.get(household).into_iter().flatten() {
                let facts = policy.facts().members.iter().map(|fact| fact.name.as_str());
                let facts = facts.filter_map(|name| Some((name, self.fact(key, name, today)?)));
                let facts: Vec<(&str, String)> = facts.collect();
                let facts = facts.iter().map(|(name, value)| (*name, value.as_str()));
                policy.tell_member(&mut told, facts).unwrap();
            }
        }
        told
    }
}

fn lives(row: &[Cell]) -> bool {
    text("resident", row, "status") != "deceased"
        && *cell("resident", row, "death_date") == Cell::Null
}

fn matched(outcome: &Outcome) -> Matched {
    match outcome {
        Outcome::Full(_) => Matched::Full,
        Outcome::Partial(_) => Matched::Partial,
        Outcome::None(_) | Outcome::NotInForce => Matched::None,
    }
}

#[test]
fn everybody_matches_what_a_plain_look_at_the_rows_finds() {
    let plan = Plan { people: 1_500, days: 1, ..Plan::default() };
    let simulated = Simulated::generate(&plan).unwrap();
    let mut district = District::new();
    district.now_us = plan.start_us + DAY_US;
    for text in sample::all() {
        district.put_into_force(&text);
    }
    district.settle();
    for table in TABLES {
        district.write(table, &simulated.rows(table).unwrap());
    }
    district.settle();
    assert_eq!(district.entitlements, district.restored());
    let mut members: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (key, row) in by_key(&simulated, "resident").iter().filter(|(_, row)| lives(row)) {
        let household = text("resident", row, "household_id").to_owned();
        members.entry(household).or_default().push(key.clone());
    }
    let plain = Plain {
        residents: by_key(&simulated, "resident"),
        households: by_key(&simulated, "household"),
        health: by_key(&simulated, "health_summary"),
        assessments: by_resident(&simulated, "assessment", "date"),
        subsidies: by_resident(&simulated, "subsidy", "period"),
        members,
    };
    let (month, known) = (Month::parse("2026-01").unwrap(), Date::parse("2026-01-02").unwrap());
    let today = (district.now_us + 8 * 3_600_000_000) / DAY_US;
    let policies = sample::all().map(|text| Policy::parse(&text).unwrap());
    let mut seen: BTreeMap<(&str, Matched), u32> = BTreeMap::new();
    for (key, row) in plain.residents.iter().step_by(10) {
        for policy in &policies {
            let told = plain.told(policy, key, today);
            let outcome = policy.answer(month, known, &told.people()).outcome;
            let want = if lives(row) { matched(&outcome) } else { Matched::None };
            let got = district.entitlements.matched(&policy.id, key);
            assert_eq!(got, want, "{key} {}: {outcome:?}", policy.id);
            *seen.entry((&policy.id, got)).or_default() += 1;
            if lives(row) && got == Matched::None {
                let open = |name: &&str| plain.fact(key, name, today).is_none();
                let facts = policy.facts().own.iter().map(|fact| fact.name.as_str());
                let missing: Vec<&str> = facts.filter(open).collect();
                assert!(
                    !could_be_due(policy, &told, &missing, (month, known)),
                    "{key} {}",
                    policy.id
                );
            }
        }
    }
    for (matched, least) in [(Matched::Full, 3), (Matched::Partial, 2), (Matched::None, 3)] {
        let policies = seen.keys().filter(|(_, each)| *each == matched).count();
        assert!(policies >= least, "{matched:?}: {seen:?}");
    }
}

/// Whether some values of what is missing would give something.
fn could_be_due(
    policy: &Policy,
    told: &Told,
    missing: &[&str],
    (month, known): (Month, Date),
) -> bool {
    let Some((name, rest)) = missing.split_first() else {
        let outcome = policy.answer(month, known, &told.people()).outcome;
        return matches!(outcome, Outcome::Full(_));
    };
    let values: &[&str] = match *name {
        "出生" => &["1920-01-01", "1945-01-01", "2000-01-01"],
        "户籍区" => &["本区", "外区"],
        "居住状况" => &["独居", "夫妻同住", "与子女同住", "其他"],
        "残疾等级" => &["无", "一级", "二级", "三级", "四级"],
        "失独" => &["yes", "no"],
        "救助类别" => &["无", "低保", "特困", "低保边缘", "刚性支出困难"],
        "人均月收入" => &["0元", "1500元", "90000元"],
        _ => &["0", "1", "2", "3", "4", "5"],
    };
    values.iter().any(|value| {
        let mut told = told.clone();
        policy.tell(&mut told, name, value).unwrap();
        could_be_due(policy, &told, rest, (month, known))
    })
}
