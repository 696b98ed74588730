//! A small district of everything that is easily counted wrong: leap days, birthdays tomorrow, local midnight,
//! people who died, devices without a last contact in the register, cases that were merged or silenced.

use std::collections::BTreeMap;

use schema::table::Cell;
use warehouse::{Recording, Warehouse};

use crate::folder::table;

pub(super) const DAY_US: i64 = 86_400_000_000;
pub(super) const HOUR_US: i64 = 3_600_000_000;
pub(super) const MINUTE_US: i64 = 60_000_000;
pub(super) const LOCAL_US: i64 = 8 * HOUR_US;
/// 2026-03-01, in days since 1970.
pub(super) const TODAY: i32 = 20_513;
/// 2026-03-01T06:00:00+08:00, when it is February still in UTC.
pub(super) const NOW_US: i64 = midnight(TODAY) + 6 * HOUR_US;

/// The instant at which a local day begins.
pub(super) const fn midnight(day: i32) -> i64 {
    day as i64 * DAY_US - LOCAL_US
}

/// A row by the names of its columns; what is not there is empty.
pub(super) type Row = BTreeMap<&'static str, Cell>;

pub(super) fn text<'a>(row: &'a Row, name: &str) -> Option<&'a str> {
    row.get(name)?.as_text()
}

pub(super) fn number(row: &Row, name: &str) -> Option<i64> {
    match row.get(name)? {
        Cell::Int(number) | Cell::Time(number) => Some(*number),
        Cell::Date(day) => Some(i64::from(*day)),
        Cell::Bool(truth) => Some(i64::from(*truth)),
        _ => None,
    }
}

pub(super) fn real(row: &Row, name: &str) -> Option<f64> {
    match row.get(name)? {
        Cell::Real(number) => Some(*number),
        _ => None,
    }
}

pub(super) fn texts<'a>(row: &'a Row, name: &str) -> &'a [String] {
    match row.get(name) {
        Some(Cell::Texts(texts)) => texts,
        _ => &[],
    }
}

pub(super) struct Dice(fuzz::Chance);

impl Dice {
    pub(super) fn below(&mut self, limit: usize) -> usize {
        self.0.below(limit)
    }

    pub(super) fn of<T: Clone>(&mut self, all: &[T]) -> T {
        all[self.below(all.len())].clone()
    }

    /// Empty for an empty text.
    pub(super) fn word(&mut self, all: &[&str]) -> Cell {
        match self.of(all) {
            "" => Cell::Null,
            word => Cell::text(word),
        }
    }

    pub(super) fn key(&mut self, prefix: &str, count: usize) -> Cell {
        Cell::text(format!("{prefix}{}", self.below(count)))
    }

    /// An instant beside the beginning of one of the days, or within it.
    pub(super) fn time(&mut self, days: &[i32]) -> Cell {
        let beside = self.of(&[-1, 0, 1, 9 * HOUR_US, 23 * HOUR_US]);
        Cell::Time(midnight(self.of(days)) + beside)
    }
}

/// Two minutes ago, three hours, or beside a border of days and months; February has few.
fn raised(dice: &mut Dice) -> i64 {
    const BEFORE: [i32; 7] = [0, 28, 30, 180, 365, 366, -1];
    match dice.below(4) {
        0 => NOW_US - 2 * MINUTE_US,
        1 => NOW_US - 3 * HOUR_US,
        _ => number(&[("at", dice.time(&BEFORE.map(|days| TODAY - days)))].into(), "at").unwrap(),
    }
}

pub(crate) struct District(BTreeMap<&'static str, Vec<Row>>);

pub(super) const PEOPLE: usize = 300;
pub(super) const HOMES: usize = 160;
const DEVICES: usize = 150;
const ALERTS: usize = 300;

impl District {
    pub(super) fn new(seed: u64) -> Self {
        let mut district = Self::empty();
        let mut dice = Dice(fuzz::Chance(seed));
        district.lay_out(&mut dice);
        district.settle(&mut dice);
        district.care(&mut dice);
        district.grant(&mut dice);
        district.equip(&mut dice);
        district.speak(&mut dice);
        district.alarm(&mut dice);
        district.add_offices(&mut dice);
        district
    }

    pub(super) fn empty() -> Self {
        Self(BTreeMap::new())
    }

    pub(super) fn rows(&self, table: &str) -> &[Row] {
        self.0.get(table).map_or(&[], Vec::as_slice)
    }

    /// The rows of a table, for what another file has to say of them.
    pub(super) fn rows_mut(&mut self, table: &'static str) -> &mut Vec<Row> {
        self.0.entry(table).or_default()
    }

    /// The row with this text in its first column.
    pub(super) fn find(&self, table: &str, key: &'static str, value: &str) -> Option<&Row> {
        self.rows(table).iter().find(|row| text(row, key) == Some(value))
    }

    pub(super) fn record(&self, warehouse: &Warehouse) {
        let mut recording = Recording { through: 1, ..Recording::default() };
        for (name, rows) in &self.0 {
            let known = table(name);
            let cells = |row: &Row| {
                let cell = |column: &schema::table::Column| row.get(column.name).cloned();
                known
                    .columns
                    .iter()
                    .map(|column| cell(column).unwrap_or(Cell::Null))
                    .collect::<Vec<_>>()
            };
            let rows = (known, rows.iter().map(cells).collect());
            match known.mode {
                schema::table::Mode::History => recording.appends.push(rows),
                _ => recording.upserts.push(rows),
            }
        }
        warehouse.record(&recording).unwrap();
    }

    pub(super) fn add<const N: usize>(
        &mut self,
        table: &'static str,
        cells: [(&'static str, Cell); N],
    ) {
        self.0.entry(table).or_default().push(cells.into_iter().collect());
    }

    fn lay_out(&mut self, dice: &mut Dice) {
        let t = |text: &str| Cell::text(text);
        for (code, name) in [
            ("330106001000", "Willow Street"),
            ("330106001001", "North"),
            ("330106001002", "South"),
            ("330106002001", "East"),
        ] {
            self.add("region", [("code12", t(code)), ("name", t(name))]);
        }
        let communities = ["330106001001", "330106001002", "330106002001", "330106002002"];
        for at in 0..8 {
            self.add(
                "grid",
                [("grid_id", t(&format!("g{at}"))), ("community", t(communities[at / 2]))],
            );
        }
        for at in 0..20 {
            self.add(
                "building",
                [
                    ("building_id", t(&format!("b{at}"))),
                    ("grid_id", dice.key("g", 9)),
                    ("lift", dice.of(&[Cell::Null, Cell::Bool(false), Cell::Bool(true)])),
                    ("storeys", Cell::Int(7)),
                    ("year_built", Cell::Int(1990)),
                    ("gas_pipe_year", dice.of(&[Cell::Null, Cell::Int(1996)])),
                ],
            );
        }
        for at in 0..HOMES {
            self.add(
                "dwelling",
                [
                    ("dwelling_id", t(&format!("d{at}"))),
                    ("building_id", dice.key("b", 22)),
                    ("floor", Cell::Int(1 + dice.below(7) as i64)),
                    ("unit_no", dice.word(&["", "2"])),
                    ("room_no", t(&format!("{at:03}"))),
                ],
            );
            self.add(
                "household",
                [
                    ("household_id", t(&format!("h{at}"))),
                    ("dwelling_id", if at % 20 == 7 { Cell::Null } else { t(&format!("d{at}")) }),
                    ("type", dice.word(&["", "couple", "alone"])),
                ],
            );
        }
    }

    fn settle(&mut self, dice: &mut Dice) {
        const BORN: [&str; 14] = [
            "",
            "unknown",
            "1944-02-29",
            "1946-03-01",
            "1946-03-02",
            "1946-03",
            "1946-04",
            "1945-02",
            "1966-03",
            "1966-03-02",
            "1926-03",
            "1921-12",
            "1938-07",
            "193807",
        ];
        let died = [Cell::Date(TODAY - 40), Cell::Date(TODAY), Cell::Date(TODAY + 1)];
        for at in 0..PEOPLE {
            let key = format!("r{at}");
            self.add(
                "resident",
                [
                    ("resident_key", Cell::text(&key)),
                    ("name_mask", Cell::text("王*")),
                    ("sex", dice.word(&["", "M", "F", "男", "女"])),
                    ("birth_ym", dice.word(&BORN)),
                    ("household_id", dice.key("h", HOMES + 5)),
                    ("living", dice.word(&["", "couple", "alone", "alone"])),
                    ("status", dice.word(&["", "living", "living", "living", "deceased"])),
                    ("death_date", if dice.below(8) == 0 { dice.of(&died) } else { Cell::Null }),
                    ("as_of", Cell::Time(NOW_US - at as i64)),
                ],
            );
            if dice.below(20) == 0 {
                self.add(
                    "death_case",
                    [
                        ("case_id", Cell::text(format!("c{at}"))),
                        ("resident_key", Cell::text(&key)),
                        ("died", dice.of(&died)),
                    ],
                );
            }
        }
    }

    fn care(&mut self, dice: &mut Dice) {
        let date = |days: i32| Cell::Date(TODAY + days);
        for at in 0..400 {
            let id = |prefix: &str| Cell::text(format!("{prefix}{at}"));
            let mut add = |table, mut cells: Vec<(&'static str, Cell)>, resident: Cell| {
                cells.push(("resident_key", resident));
                self.0.entry(table).or_default().push(cells.into_iter().collect());
            };
            let level = Cell::Int(1 + dice.below(5) as i64);
            let assessed = date(dice.of(&[-400, -30, -1, 0, 1]));
            let valid_to = dice.of(&[Cell::Null, date(-1), date(0), date(300)]);
            let cells = vec![
                ("assess_id", id("a")),
                ("level1_5", level),
                ("date", assessed),
                ("valid_to", valid_to),
            ];
            add("assessment", cells, dice.key("r", PEOPLE));
            // Open visits have no end, due or not.
            let done = dice.time(&[TODAY - 31, TODAY - 30, TODAY - 1, TODAY, TODAY + 1]);
            let done = if dice.below(3) == 0 { Cell::Null } else { done };
            let cells = vec![("visit_id", id("v")), ("due", date(3)), ("done_ts", done)];
            add("visit", cells, dice.key("r", PEOPLE));
            let when = dice.time(&[TODAY - 91, TODAY - 90, TODAY - 20, TODAY, TODAY + 1]);
            // Few get most of it.
            let key = dice.key("r", if at % 2 == 0 { 20 } else { PEOPLE });
            add("service_record", vec![("rec_id", id("s")), ("ts", when)], key);
        }
    }

    fn grant(&mut self, dice: &mut Dice) {
        let date = |days: i32| Cell::Date(TODAY + days);
        for at in 0..400 {
            let paid = if dice.below(3) == 0 { Cell::Null } else { Cell::Time(NOW_US - DAY_US) };
            let papers = dice.of(&[vec![], vec!["id"], vec!["id", "income"], vec!["income"]]);
            let grant = [
                ("grant_id", Cell::text(format!("g{at}"))),
                ("resident_key", dice.key("r", PEOPLE + 5)),
                ("policy_id", dice.word(&["p1", "p2", "over", "nowhere"])),
                ("amount_fen", Cell::Int(100 + at)),
                ("period", dice.word(&["2025-12", "2026-01", "2026-02"])),
                ("state", dice.word(&["", "paid", "review", "ended"])),
                ("match", dice.word(&["", "full", "partial"])),
                ("missing", Cell::Texts(papers.into_iter().map(str::to_owned).collect())),
                ("paid_ts", paid),
            ];
            self.add("subsidy", grant);
            let ts = dice.time(&[TODAY - 300, TODAY - 1, TODAY, TODAY + 1]);
            let key = dice.key("r", PEOPLE);
            let earlier = self.0.get("risk_score").into_iter().flatten();
            let repeats = earlier.filter(|it| it["resident_key"] == key && it["ts"] == ts).count();
            let score = [
                ("resident_key", key),
                ("model", dice.word(&["fall_risk", "fall_risk", "hardship"])),
                ("ver", Cell::text("1")),
                ("ts", ts),
                ("p", Cell::Real(dice.below(64) as f64 / 64.0)),
                ("band", dice.word(&[if at % 2 == 0 { "low" } else { "unknown" }, "high"])),
                (
                    "coverage",
                    if at % 5 == 0 { Cell::Null } else { Cell::Real((at % 5) as f64 / 4.0) },
                ),
                // A person's scores of different times can share an entry of the log.
                ("log_index", Cell::Int(repeats as i64)),
            ];
            self.add("risk_score", score);
        }
        let policy = |id: &str, ver: i64, name: &str, to: Cell| {
            [
                ("policy_id", Cell::text(id)),
                ("ver", Cell::Int(ver)),
                ("name", Cell::text(name)),
                ("to", to),
            ]
        };
        self.add("policy", policy("p1", 1, "Old name", date(-100)));
        self.add("policy", policy("p1", 2, "Meals", Cell::Null));
        self.add("policy", policy("p2", 1, "Care", date(0)));
        self.add("policy", policy("over", 1, "Over", date(-1)));
    }

    fn equip(&mut self, dice: &mut Dice) {
        let days = [TODAY - 40, TODAY - 4, TODAY - 3, TODAY - 2, TODAY, TODAY + 1];
        for at in 0..DEVICES {
            self.add(
                "device",
                [
                    ("device_id", Cell::text(format!("x{at}"))),
                    ("dwelling_id", dice.key("d", HOMES + 5)),
                    ("kind", dice.word(&["door", "gas", "sos"])),
                    (
                        "installed",
                        dice.of(&[
                            Cell::Null,
                            Cell::Time(NOW_US - 90 * DAY_US),
                            Cell::Time(NOW_US - DAY_US),
                        ]),
                    ),
                    // Most registers never hear of the last contact.
                    ("last_seen", if dice.below(3) == 0 { dice.time(&days) } else { Cell::Null }),
                    (
                        "battery",
                        dice.of(&[Cell::Null, Cell::Real(3.0), Cell::Real(19.0), Cell::Real(80.0)]),
                    ),
                    ("health", dice.word(&["", "ok", "ok", "weak", "removed", "retired"])),
                    ("as_of", Cell::Time(NOW_US - 20 * DAY_US)),
                ],
            );
        }
    }

    fn speak(&mut self, dice: &mut Dice) {
        for at in 0..600 {
            let spoke = if dice.below(9) == 0 {
                Cell::Time(NOW_US - MINUTE_US)
            } else {
                dice.time(&[
                    TODAY - 40,
                    TODAY - 14,
                    TODAY - 4,
                    TODAY - 3,
                    TODAY - 2,
                    TODAY - 1,
                    TODAY,
                ])
            };
            let device = dice.below(DEVICES + 9);
            let home =
                if dice.below(2) == 0 { Cell::Null } else { Cell::text(format!("d{device}")) };
            let received = number(&[("ts", spoke.clone())].into(), "ts").unwrap();
            self.add(
                "sensor_event",
                [
                    ("source", Cell::text("gw")),
                    ("event_id", Cell::text(format!("e{at}"))),
                    ("device_id", Cell::text(format!("x{device}"))),
                    ("dwelling_id", home),
                    ("ts", spoke),
                    // No two at one instant, so that the newest reading is one.
                    ("recv_ts", Cell::Time(received + at * 1_000)),
                    ("kind", dice.word(&["door", "gas", "heartbeat"])),
                    ("value", Cell::Real(dice.below(30) as f64)),
                    ("log_index", Cell::Int(at)),
                ],
            );
            if at % 6 == 0 {
                self.add(
                    "sensor_event",
                    [
                        ("source", Cell::text("gw")),
                        ("event_id", Cell::text(format!("battery{at}"))),
                        ("device_id", dice.key("x", DEVICES)),
                        ("ts", Cell::Time(NOW_US - at * 7 * HOUR_US)),
                        ("recv_ts", Cell::Time(NOW_US - at * 7 * HOUR_US + 1_500_000)),
                        ("kind", Cell::text("battery")),
                        ("value", Cell::Real(dice.of(&[5.0, 60.0]))),
                        ("log_index", Cell::Int(at)),
                    ],
                );
            }
        }
    }

    fn alarm(&mut self, dice: &mut Dice) {
        for at in 0..ALERTS {
            let raised = raised(dice);
            let after = |minutes: i64| Cell::Time(raised + minutes * MINUTE_US);
            let some = |dice: &mut Dice, minutes: i64| {
                if dice.below(2) == 0 { Cell::Null } else { after(minutes) }
            };
            let closed = if dice.below(2) == 0 {
                Cell::Null
            } else {
                after(dice.of(&[10, 120, 121, 9_000]))
            };
            let is_open = closed == Cell::Null;
            let outcomes = ["", "nuisance", "pipe_replaced"];
            let closed_as = ["handled", "handled", "handled", "false_alarm", "test", "duplicate"];
            let due = [
                Cell::Null,
                Cell::Time(NOW_US + 30 * MINUTE_US),
                Cell::Time(NOW_US + 30 * MINUTE_US),
                Cell::Time(NOW_US),
            ];
            let missed = dice.of(&["", "", "", "ack", "dispatch", "ack arrive"]);
            let model = dice.word(&["", "rules", "rules", "fall_risk"]);
            self.add(
                "alert",
                [
                    ("alert_id", Cell::text(format!("a{at}"))),
                    ("dwelling_id", dice.key("d", HOMES + 40)),
                    ("region", dice.word(&["", "330106001001", "330106002002"])),
                    ("kind", dice.word(&["smoke", "gas_leak", "device_offline"])),
                    ("level", Cell::Int(1 + dice.below(3) as i64)),
                    ("model", model),
                    ("raised_ts", Cell::Time(raised)),
                    ("opened_ts", after(0)),
                    ("L1_ts", some(dice, 0)),
                    ("L2_ts", some(dice, 7)),
                    ("L3_ts", some(dice, 31)),
                    ("ack_ts", some(dice, 3)),
                    ("dispatch_ts", some(dice, 5)),
                    ("arrive_ts", some(dice, 25)),
                    ("due_ts", if is_open { dice.of(&due) } else { Cell::Null }),
                    ("closed_ts", closed),
                    ("state", Cell::text(if is_open { "l1_notified" } else { "closed" })),
                    ("closed_as", if is_open { Cell::Null } else { dice.word(&closed_as) }),
                    ("outcome", if is_open { Cell::Null } else { dice.word(&outcomes) }),
                    ("missed", Cell::Texts(missed.split_whitespace().map(str::to_owned).collect())),
                    ("escalations", Cell::Int(dice.below(3) as i64)),
                    ("suppressed_by", dice.word(&["", "", "", "", "", "silence"])),
                ],
            );
        }
    }
}
