//! Whatever happens in whatever order: who was followed step by step matches what is made at once.

use crate::district::{DAY_US, District, NOON_US, row};
use crate::sample;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use registers::{FeedRow, FeedSpec, ToldRow};
use schema::civil;
use schema::table::{Cell, encode_row};

const SEEDS: u64 = 3;
const STEPS: usize = 1_000;
/// More than 60 people need at four an entry, twice over.
const SETTLES_MAX: usize = 200;
const TABLES: [&str; 5] = ["resident", "household", "assessment", "subsidy", "health_summary"];

/// Changes by the same seed are the same, however they are settled.
struct Life {
    random: ChaCha8Rng,
    district: District,
    seq: u64,
}

/// Goes on until nobody is left to be matched anew, also for the newest day.
fn work_off(district: &mut District) {
    let mut quiet = 0;
    for _ in 0..SETTLES_MAX {
        district.settle();
        quiet = if district.entitlements.is_matching() { 0 } else { quiet + 1 };
        if quiet == 2 {
            return;
        }
    }
    panic!("it does not end");
}

impl Life {
    fn new(seed: u64) -> Self {
        let mut district = District::new();
        for table in TABLES {
            let spec = FeedSpec {
                feed: table.to_owned(),
                version: 1,
                department: "civil_affairs".to_owned(),
                table: table.to_owned(),
                columns: Vec::new(),
                lateness_h: 48,
                stale_after_h: 48,
            };
            district.follow(|writer| writer.declare_feed(&spec).unwrap());
        }
        district.learn("region", &[("code12", Cell::text("990101000000"))]);
        Self { random: ChaCha8Rng::seed_from_u64(seed), district, seq: 0 }
    }

    fn key(&mut self, letter: char, count: u32) -> Cell {
        Cell::text(format!("{letter}{}", self.random.random_range(0..count)))
    }

    /// One of these, or nothing.
    fn word(&mut self, words: &[&str]) -> Cell {
        let at = self.random.random_range(0..=words.len());
        words.get(at).map_or(Cell::Null, |word| Cell::text(*word))
    }

    /// A day around now, or none.
    fn day(&mut self, range: std::ops::Range<i64>) -> Cell {
        let day = self.district.now_us / DAY_US + self.random.random_range(range);
        if self.random.random_bool(0.5) { Cell::Date(day as i32) } else { Cell::Null }
    }

    fn cells(&mut self, table: &str) -> Vec<(&'static str, Cell)> {
        let born = format!(
            "19{}-{:02}",
            self.random.random_range(30..70),
            self.random.random_range(1..13)
        );
        let level = self.random.random_range(0..6);
        match table {
            "resident" => vec![
                ("resident_key", self.key('r', 60)),
                ("household_id", self.key('h', 30)),
                ("birth_ym", self.word(&[&born, &born, &born])),
                ("hukou_code12", self.word(&["990101", "990101001002", "330106"])),
                ("living", self.word(&["alone", "couple", "独居", "institution"])),
                ("disab_level", if level < 5 { Cell::Int(level) } else { Cell::Null }),
                ("bereaved_only_child", Cell::Bool(level == 1)),
                ("status", self.word(&["living", "living", "living", "moved"])),
                ("death_date", if level == 2 { self.day(-40..400) } else { Cell::Null }),
            ],
            "household" => vec![
                ("household_id", self.key('h', 30)),
                ("size", Cell::Int(level)),
                ("income_pc", Cell::Real(self.random.random_range(100.0..4_000.0))),
                ("assist_class", self.word(&["none", "dibao", "tekun", "edge"])),
            ],
            "assessment" => vec![
                ("assess_id", self.key('a', 120)),
                ("resident_key", self.key('r', 60)),
                ("level1_5", if level > 0 { Cell::Int(level) } else { Cell::Null }),
                ("date", self.day(-300..100)),
                ("valid_to", self.day(-100..300)),
            ],
            "subsidy" => vec![
                ("grant_id", self.key('g', 60)),
                ("resident_key", self.key('r', 60)),
                ("policy_id", self.word(&["hardship", "old_age"])),
                ("period", self.word(&["2026-05", "2026-06"])),
                ("state", self.word(&["paid", "review", "ended"])),
            ],
            _ => vec![
                ("resident_key", self.key('r', 60)),
                ("chronic_codes", Cell::Texts(vec!["I10".to_owned(); level as usize])),
            ],
        }
    }

    fn step(&mut self) {
        self.district.now_us += self.random.random_range(0..DAY_US / 2);
        match self.random.random_range(0..200) {
            0 => {
                let texts = sample::all();
                let text = &texts[self.random.random_range(0..texts.len())];
                let amount = self.random.random_range(1..900_000);
                self.district.put_into_force(&format!("# {amount}\n{text}"));
            }
            1 => {
                let texts = self.district.entitlements.texts();
                let known: Vec<_> = texts.in_force().cloned().collect();
                let Some(text) = known.get(self.random.random_range(0..6)) else { return };
                let (which, by) = ((text.policy_id.as_str(), text.digest.as_str()), ("li", "over"));
                let at = self.district.at();
                let District { entitlements, changes, .. } = &mut self.district;
                entitlements.withdraw(at, which, by, changes).unwrap();
            }
            2 => {
                let code =
                    if self.random.random_bool(0.5) { "990102000000" } else { "990101009000" };
                self.district.learn("region", &[("code12", Cell::text(code))]);
            }
            _ => self.tell(),
        }
    }

    /// A department says something, or takes it back.
    fn tell(&mut self) {
        let table = TABLES[self.random.random_range(0..TABLES.len())];
        let cells = self.cells(table);
        self.seq += 1;
        let row = encode_row(&row(table, &cells)).unwrap();
        let row = FeedRow { seq: self.seq, time_us: self.district.now_us, row };
        let told = ToldRow { gone: self.random.random_bool(0.15), ..ToldRow::whole(row) };
        self.district.follow(|writer| {
            writer.ingest_rows(table, &[told], (0, Vec::new())).unwrap();
        });
    }
}

#[test]
fn it_does_not_matter_how_many_changes_are_settled_together() {
    assert!(TABLES.iter().all(|table| civil::table(table).is_some()));
    for seed in 0..SEEDS {
        let lives = [(1, None), (7, None), (250, None), (3, Some(4))].map(|(batch, people)| {
            let mut life = Life::new(seed);
            life.district.people = people;
            for step in 1..=STEPS {
                life.step();
                if step % batch == 0 {
                    life.district.settle();
                }
                if step % 50 == 0 {
                    life.district.settle();
                    let restored = life.district.restored();
                    assert!(life.district.entitlements == restored, "seed {seed}, step {step}");
                    // Half of the time the node goes on with what a snapshot had.
                    if step % 100 == 0 {
                        life.district.entitlements = restored;
                    }
                }
            }
            work_off(&mut life.district);
            life.district
        });
        let [one, some, many, few] = &lives;
        assert!(one.now_us > NOON_US + 200 * DAY_US);
        assert!(one.entitlements == some.entitlements, "seed {seed}");
        assert!(one.entitlements == many.entitlements, "seed {seed}");
        assert!(one.entitlements == few.entitlements, "seed {seed}");
    }
}
