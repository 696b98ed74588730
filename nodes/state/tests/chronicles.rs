//! Features of rows that somebody has several of: what all the rows say, looked at one by one, while they are
//! corrected, taken back and given to somebody else.

use features::{FeatureVector, Status};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use registers::{FeedRow, FeedSpec, ToldRow};
use schema::table::{Cell, encode_row};
use schema::{At, RowSource, civil};
use state::{Command, Level, Reply, State};

const DAY_US: i64 = 86_400_000_000;
/// 2026-12-01.
const BEGIN_US: i64 = 20_788 * DAY_US;
const MONTHS: [(&str, i64); 6] = [
    ("2025-11", 20_393),
    ("2026-01", 20_454),
    ("2026-02", 20_485),
    ("2026-10", 20_727),
    ("2026-12", 20_788),
    ("2027-01", 20_819),
];

const CARE: &str = "
name = 'care'
entity = 'resident'
version = 1
feature = [
    { name = 'ability', rows = 'assessment', of = 'level1_5', aggregate = 'last', default = -1 },
    { name = 'visits', rows = 'visit', of = 'done_ts', aggregate = 'count', window = '90d' },
    { name = 'minutes', rows = 'service_record', of = 'minutes', aggregate = 'sum', window = '90d' },
    { name = 'stars', rows = 'service_record', of = 'score1_5', aggregate = 'mean', window = '365d', default = -1 },
    { name = 'shortest', rows = 'service_record', of = 'minutes', aggregate = 'min', window = '7d', default = -1 },
    { name = 'longest', rows = 'service_record', of = 'minutes', aggregate = 'max', window = '28d', default = -1 },
    { name = 'served_s', rows = 'service_record', of = 'kind', aggregate = 'time_since_s', default = -1 },
    { name = 'a_visit', expression = 'minutes / visits', default = -2 },
]";
const ACTIVITY: &str = "
name = 'activity'
entity = 'organisation'
version = 1
feature = [
    { name = 'events', rows = 'org_month', of = 'events', aggregate = 'sum', window = '365d' },
    { name = 'paid', rows = 'meal', of = 'price_fen', aggregate = 'last', default = -1 },
]";

/// Table, column, aggregate, days and hop of the window; in the order of the features.
type Asked = (&'static str, &'static str, &'static str, Option<(i64, i64)>);
const OF_RESIDENTS: [Asked; 7] = [
    ("assessment", "level1_5", "last", None),
    ("visit", "done_ts", "count", Some((90, 1))),
    ("service_record", "minutes", "sum", Some((90, 1))),
    ("service_record", "score1_5", "mean", Some((365, 7))),
    ("service_record", "minutes", "min", Some((7, 0))),
    ("service_record", "minutes", "max", Some((28, 1))),
    ("service_record", "kind", "since", None),
];
const OF_ORGANISATIONS: [Asked; 2] =
    [("org_month", "events", "sum", Some((365, 7))), ("meal", "price_fen", "last", None)];

struct District {
    state: State,
    random: StdRng,
}

impl District {
    fn new() -> Self {
        let mut district = Self { state: State::new(), random: StdRng::seed_from_u64(7) };
        district.apply(&Command::Found(Level::NEWEST));
        for text in [CARE, ACTIVITY] {
            let push = Command::PushView { text: text.to_owned(), author: "ann".to_owned() };
            assert_eq!(district.apply(&push), Reply::Done);
        }
        for table in ["assessment", "visit", "service_record", "meal", "org_month"] {
            let (feed, department) = (table.to_owned(), "d".to_owned());
            let spec = FeedSpec {
                table: feed.clone(),
                feed,
                version: 1,
                department,
                columns: Vec::new(),
                lateness_h: 48,
                stale_after_h: 48,
            };
            district.apply(&Command::DeclareFeed(Box::new(spec)));
        }
        for (table, prefix, count) in [("resident", "r", 5), ("organisation", "o", 3)] {
            for at in 0..count {
                let row = encoded(table, &[(0, Cell::text(format!("{prefix}{at}")))]);
                district.apply(&Command::UpsertRows { table: table.to_owned(), rows: vec![row] });
            }
        }
        district
    }

    fn apply(&mut self, command: &Command) -> Reply {
        let time_us = self.state.clock_us().max(BEGIN_US) + 1_234_567;
        let at = At { index: self.state.applied() + 1, term: 1, time_us };
        Reply::decode(&self.state.apply(at, &[command.encode()]).unwrap()[0]).unwrap()
    }

    fn dice(&mut self, below: i64) -> i64 {
        self.random.random_range(0..below)
    }

    fn maybe(&mut self, cell: Cell) -> Cell {
        if self.dice(8) == 0 { Cell::Null } else { cell }
    }

    /// Most of it happens to the first resident; some at one moment, some in days to come.
    fn row(&mut self) -> (&'static str, Vec<u8>) {
        let resident = Cell::text(format!("r{}", (self.dice(12) - 7).max(0)));
        let resident = self.maybe(resident);
        let organisation = Cell::text(format!("o{}", self.dice(3)));
        let ago_us = self.dice(400) * DAY_US + self.dice(2) * self.dice(DAY_US) - 2 * DAY_US;
        let time = Cell::Time(BEGIN_US - ago_us);
        let (time, number) = (self.maybe(time), Cell::Int(self.dice(5) + 1));
        let number = self.maybe(number);
        let key = |of: i64| Cell::text(format!("k{of}"));
        match self.dice(9) {
            0 => {
                let date = Cell::Date(20_788 - self.dice(700) as i32);
                let key = key(self.dice(20));
                (
                    "assessment",
                    encoded("assessment", &[(0, key), (1, resident), (5, number), (7, date)]),
                )
            }
            1 => {
                let key = key(self.dice(60));
                ("visit", encoded("visit", &[(0, key), (1, resident), (4, time)]))
            }
            2 => {
                let month = Cell::text(MONTHS[self.dice(6) as usize].0);
                ("org_month", encoded("org_month", &[(0, organisation), (1, month), (2, number)]))
            }
            3 => {
                let cells = [
                    (0, key(self.dice(90))),
                    (1, resident),
                    (2, organisation),
                    (3, time),
                    (4, number),
                ];
                ("meal", encoded("meal", &cells))
            }
            _ => {
                let (key, minutes) = (key(self.dice(400)), Cell::Int(self.dice(90)));
                let minutes = self.maybe(minutes);
                let cells = [
                    (0, key),
                    (1, resident),
                    (2, organisation),
                    (3, Cell::text("cleaning")),
                    (4, time),
                    (5, minutes),
                    (8, number),
                ];
                ("service_record", encoded("service_record", &cells))
            }
        }
    }

    fn live_on(&mut self) {
        let (table, row) = self.row();
        if self.dice(3) == 0 {
            self.apply(&Command::UpsertRows { table: table.to_owned(), rows: vec![row] });
            return;
        }
        let row = ToldRow::whole(FeedRow { seq: 0, time_us: self.state.clock_us(), row });
        let rows = vec![ToldRow { gone: self.dice(4) == 0, ..row }];
        let feed = table.to_owned();
        self.apply(&Command::TellRows { feed, rows, rejected: 0, letters: Vec::new() });
    }

    /// What the rows say: value and time of the newest row in it.
    fn said(&self, key: &str, asked: Asked, at_us: i64) -> Option<(f64, i64)> {
        let (table, column, aggregate, window) = asked;
        let owner = match table {
            "org_month" => "org_id",
            "meal" => "canteen_id",
            _ => "resident_key",
        };
        let known = civil::table(table).unwrap();
        let place = |name: &str| known.position(name).unwrap();
        let time = ["date", "done_ts", "ts", "ym"].iter().find_map(|name| known.position(name));
        let time_us = |cell: &Cell| match cell {
            Cell::Time(at_us) => Some(*at_us),
            Cell::Date(day) => Some(i64::from(*day) * DAY_US),
            Cell::Text(month) => Some(MONTHS.iter().find(|each| each.0 == month)?.1 * DAY_US),
            _ => None,
        };
        let own = self.state.rows().scan(table).filter(|row| row[place(owner)] == Cell::text(key));
        let timed = own.filter_map(|row| Some((time_us(&row[time.unwrap()])?, row)));
        let mut rows: Vec<(i64, Vec<Cell>)> = timed.filter(|(us, _)| *us <= at_us).collect();
        rows.sort_by_key(|(us, row)| {
            (-us, std::cmp::Reverse(row[0].as_text().unwrap().to_owned()))
        });
        rows.truncate(64);
        let begin_us = window.map_or(0, |(days, hop)| {
            let begin_us = at_us - days * DAY_US;
            begin_us - begin_us % if hop == 0 { DAY_US / 4 } else { hop * DAY_US }
        });
        let cells = rows.iter().filter(|(us, _)| *us >= begin_us);
        let cells = cells.map(|(us, row)| (*us, row[place(column)].clone()));
        let cells: Vec<(i64, Cell)> = cells.filter(|(_, cell)| *cell != Cell::Null).collect();
        let newest_us = cells.first().map_or(0, |(us, _)| *us);
        let numbers = || cells.iter().filter_map(|(_, cell)| cell.as_number());
        let value = match aggregate {
            "count" => Some(cells.len() as f64),
            "sum" => Some(numbers().sum()),
            "mean" => (!cells.is_empty()).then(|| numbers().sum::<f64>() / cells.len() as f64),
            "min" => numbers().reduce(f64::min),
            "max" => numbers().reduce(f64::max),
            "last" => {
                let newest = cells.iter().filter(|(us, _)| *us == newest_us);
                newest.filter_map(|(_, cell)| cell.as_number()).reduce(f64::max)
            }
            _ => (newest_us > 0).then(|| (at_us - newest_us) as f64 / 1e6),
        };
        value.map(|value| (value, newest_us))
    }

    fn read(&self, view: &str, key: &str, at_us: i64, rows: &dyn RowSource) -> FeatureVector {
        let view = self.state.scoring().views.current(view).unwrap();
        self.state.features().read(view, key, at_us, rows)
    }

    /// How many values there were.
    fn compare(&self) -> usize {
        let now_us = self.state.clock_us();
        let frozen = self.state.rows().freeze();
        let mut found = 0;
        let residents = (0..5).map(|at| ("care", format!("r{at}")));
        let organisations = (0..3).map(|at| ("activity", format!("o{at}")));
        for (view, key) in residents.chain(organisations) {
            for at_us in [now_us, now_us + DAY_US, now_us + 40 * DAY_US] {
                let vector = self.read(view, &key, at_us, self.state.rows());
                assert_eq!(vector, self.read(view, &key, at_us, &frozen));
                let asked = if view == "care" { &OF_RESIDENTS[..] } else { &OF_ORGANISATIONS[..] };
                for (at, asked) in asked.iter().enumerate() {
                    let said = self.said(&key, *asked, at_us);
                    let read = (vector.values[at], vector.event_times_us[at], vector.statuses[at]);
                    let want = match said {
                        Some((value, event_us)) => (value as f32, event_us, Status::Present),
                        None => (-1.0, 0, Status::Default),
                    };
                    assert_eq!(read, want, "{key} {asked:?} at {at_us}");
                    found += usize::from(said.is_some_and(|(value, _)| value > 0.0));
                }
            }
        }
        found
    }
}

fn encoded(table: &str, cells: &[(usize, Cell)]) -> Vec<u8> {
    let mut row = vec![Cell::Null; civil::table(table).unwrap().columns.len()];
    for (at, cell) in cells {
        row[*at] = cell.clone();
    }
    encode_row(&row).unwrap()
}

#[test]
fn features_of_rows_are_what_the_rows_say() {
    let mut district = District::new();
    assert_eq!(district.compare(), 0);
    let mut found = 0;
    for step in 1..=3_000 {
        district.live_on();
        if step % 300 == 0 {
            found += district.compare();
        }
    }
    assert!(found > 500, "{found}");
    let of_first = |row: &Vec<Cell>| row[1] == Cell::text("r0");
    let rows = district.state.rows().scan("service_record").filter(of_first).count();
    assert!(rows > 90, "{rows} rows: nobody has more than are read");
    // What finds the rows follows from them.
    let bytes = district.state.to_bytes().unwrap();
    district.state = State::from_reader(&mut bytes.as_slice()).unwrap();
    assert!(district.compare() > 50);
    district.live_on();
    district.compare();
}

#[test]
fn whom_no_register_knows_has_defaults() {
    let mut district = District::new();
    let cells = [(0, Cell::text("k")), (1, Cell::text("nobody")), (4, Cell::Time(BEGIN_US))];
    let rows = vec![encoded("visit", &cells)];
    district.apply(&Command::UpsertRows { table: "visit".to_owned(), rows });
    let at_us = district.state.clock_us();
    let vector = district.read("care", "nobody", at_us, district.state.rows());
    assert_eq!(vector.statuses, [Status::NotFound; 8]);
    assert_eq!(vector.values, [-1.0, 0.0, 0.0, -1.0, -1.0, -1.0, -1.0, -2.0]);
}
