//! The texts of the policies say what the district does.

use std::collections::BTreeMap;

use policies::{Date, Month, Outcome, Policy as Text};
use schema::civil;
use schema::table::Cell;

use super::cells::{Row, month_of, year_month};
use super::entitled::{By, facts};
use super::policy::POLICIES;
use super::{District, Plan};

fn district(people: u32) -> District {
    District::generate(&Plan { people, homes_monitored: 0.0, ..Plan::default() }).unwrap()
}

fn texts(district: &District) -> Vec<Text> {
    district.policies().map(|(_, text)| Text::parse(&text).unwrap()).collect()
}

#[test]
fn every_text_is_checked_by_cases_for_all_that_it_says() {
    let district = district(50);
    for text in texts(&district) {
        let results = text.check_cases();
        assert!(results.len() >= 3, "{}", text.id);
        for result in results {
            assert!(result.passes(), "{}: {result:?}", text.id);
        }
        assert_eq!(text.uncovered(), [], "{}", text.id);
    }
}

/// The rows of a table by the key of their resident or household.
fn by_key(district: &District, table: &str, key: &str) -> BTreeMap<String, Row> {
    let at = civil::table(table).unwrap().position(key).unwrap();
    let rows = district.rows(table).unwrap();
    rows.into_iter().map(|row| (row[at].as_text().unwrap().to_owned(), row)).collect()
}

/// What the registers say, as an officer would tell it; nothing where they are silent.
struct Registers {
    residents: BTreeMap<String, Row>,
    households: BTreeMap<String, Row>,
    health: BTreeMap<String, Row>,
    assessments: BTreeMap<String, Row>,
}

impl Registers {
    fn new(district: &District) -> Self {
        Self {
            residents: by_key(district, "resident", "resident_key"),
            households: by_key(district, "household", "household_id"),
            health: by_key(district, "health_summary", "resident_key"),
            assessments: by_key(district, "assessment", "resident_key"),
        }
    }

    fn cell(&self, table: &str, resident: &str, column: &str) -> Cell {
        let key = |column| self.cell("resident", resident, column).as_text().unwrap().to_owned();
        let row = match table {
            "resident" => self.residents.get(resident),
            "household" => self.households.get(&key("household_id")),
            "health_summary" => self.health.get(resident),
            _ => self.assessments.get(resident),
        };
        let at = civil::table(table).unwrap().position(column).unwrap();
        row.map_or(Cell::Null, |row| row[at].clone())
    }

    fn tell(&self, resident: &str, fact: &str) -> Option<String> {
        let word = |table, column, words: &[(&str, &str)]| {
            let cell = self.cell(table, resident, column);
            let word = cell.as_text().unwrap();
            words.iter().find(|each| each.0 == word).map(|each| each.1.to_owned())
        };
        let own = |column| self.cell("resident", resident, column);
        match fact {
            "出生" => {
                let month = Month::parse(own("birth_ym").as_text().unwrap()).unwrap();
                Some(month.last().to_string())
            }
            "户籍区" => {
                let local = own("hukou_code12").as_text().unwrap().starts_with("990101");
                Some(if local { "本区" } else { "外区" }.to_owned())
            }
            "救助类别" => word(
                "household",
                "assist_class",
                &[
                    ("none", "无"),
                    ("dibao", "低保"),
                    ("tekun", "特困"),
                    ("edge", "低保边缘"),
                    ("rigid", "刚性支出困难"),
                ],
            ),
            "居住状况" => word(
                "resident",
                "living",
                &[
                    ("alone", "独居"),
                    ("couple", "夫妻同住"),
                    ("pure_elder", "与老人同住"),
                    ("grand", "隔代同住"),
                    ("other", "与子女同住"),
                ],
            ),
            "人均月收入" => {
                let cell = self.cell("household", resident, "income_pc");
                cell.as_number().map(|yuan| format!("{yuan}元"))
            }
            "残疾等级" => {
                let grade = own("disab_level").as_number().unwrap() as usize;
                Some(["无", "一级", "二级", "三级", "四级"][grade].to_owned())
            }
            "失独" => Some((own("bereaved_only_child") == Cell::Bool(true)).to_string()),
            "能力等级" => self
                .cell("assessment", resident, "level1_5")
                .as_number()
                .map(|each| each.to_string()),
            "慢性病数" => match self.cell("health_summary", resident, "chronic_codes") {
                Cell::Texts(codes) => Some(codes.len().to_string()),
                _ => None,
            },
            _ => panic!("{fact}"),
        }
    }
}

#[test]
fn every_text_gives_everybody_what_the_district_gives_by_its_registers() {
    let district = district(3_000);
    let (texts, registers) = (texts(&district), Registers::new(&district));
    let month = Month::parse(&year_month(district.plan.today())).unwrap();
    let (mut full, mut open) = (0, 0);
    for (index, person) in (0..3_000).zip(&district.people).filter(|each| each.1.lives()) {
        let facts = facts(&district, index, By::Registers);
        assert_eq!(facts.month, month_of(district.plan.today()));
        for (policy, text) in POLICIES.iter().zip(&texts) {
            let mut told = text.nobody();
            for fact in &text.facts().own {
                if let Some(value) = registers.tell(&person.key_text(), &fact.name) {
                    text.tell(&mut told, &fact.name, &value).unwrap();
                }
            }
            let outcome = text.answer(month, Date::LAST, &told.people()).outcome;
            let holds = policy.holds(&facts);
            match &outcome {
                Outcome::Full(fen) => {
                    assert!(
                        holds && fen.to_whole() == Some(policy.amount_fen),
                        "{} {facts:?}",
                        text.id
                    );
                    full += 1;
                }
                Outcome::None(_) => assert!(!holds, "{} {facts:?}", text.id),
                // Nobody has assessed those who are well.
                Outcome::Partial(ways) => {
                    assert!(!holds && facts.level == 1, "{} {facts:?} {ways:?}", text.id);
                    open += 1;
                }
                Outcome::NotInForce => panic!("{}", text.id),
            }
        }
    }
    assert!(full > 1_000 && open > 0, "{full} {open}");
}
