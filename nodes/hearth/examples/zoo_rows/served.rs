//! A simulated district after its days, in the state that a node has, and the rows that a view gives of it.

use features::FeatureView;
use schema::At;
use schema::table::{Cell, encode_row};
use simulate::{District, Plan};
use state::{Command, Level, State};
use std::collections::{BTreeMap, BTreeSet};

/// What the views of the shipped models read, what is named before what names it.
const TABLES: [&str; 6] =
    ["dwelling", "household", "resident", "health_summary", "assessment", "device"];
const ROWS_A_COMMAND: usize = 2_000;
const EVENTS_A_COMMAND: usize = 2_000;
const DAY_US: i64 = 86_400_000_000;

/// One living resident.
pub(crate) struct Person {
    /// As a model gets it.
    pub(crate) row: Vec<f32>,
    /// The level of the newest assessment, 1 intact to 5; 0 where there is none.
    pub(crate) assessed: i64,
    /// The true probability of a fall in the year to come, and whether there is one.
    pub(crate) fall_p: f64,
    pub(crate) falls: bool,
}

/// Everybody of a district, as `view` gives them at the end of its days.
pub(crate) fn people(plan: &Plan, view: &str) -> (FeatureView, Vec<Person>) {
    let parsed = FeatureView::parse(view).expect("the view is one");
    let district = District::generate(plan).expect("the plan is one");
    let mut log = Log { state: State::new(), index: 0 };
    log.apply(plan.start_us, &Command::Found(Level::NEWEST));
    log.apply(plan.start_us, &Command::PushView { text: view.into(), author: "zoo".into() });
    for table in TABLES {
        for rows in district.rows(table).unwrap_or_default().chunks(ROWS_A_COMMAND) {
            let rows = rows.iter().map(|row| encode_row(row).expect("a row fits")).collect();
            log.apply(plan.start_us, &Command::UpsertRows { table: table.into(), rows });
        }
    }
    let kinds: BTreeSet<&str> = ["door", "motion", "gait_speed"].into();
    let mut events = district.events(0..plan.days).filter(|event| kinds.contains(&*event.kind));
    loop {
        let events: Vec<_> = events.by_ref().take(EVENTS_A_COMMAND).collect();
        let Some(last) = events.iter().map(|event| event.event_time_us).max() else { break };
        log.apply(last, &Command::IngestEvents { events });
    }
    log.apply(
        plan.start_us + i64::from(plan.days) * DAY_US,
        &Command::UpsertRows { table: "region".into(), rows: Vec::new() },
    );
    let state = log.state;
    let assessed = levels(&district);
    let people = district.truth("fall_true_p").unwrap_or_default();
    let people = people.iter().filter_map(|truth| {
        let (key, p) = (truth[0].as_text()?, &truth[1]);
        let (Cell::Real(fall_p), Cell::Int(falls)) = (p, &truth[2]) else { return None };
        let vector = state.features().read(&parsed, key, state.clock_us(), state.rows());
        Some(Person {
            row: vector.values,
            assessed: assessed.get(key).copied().unwrap_or(0),
            fall_p: *fall_p,
            falls: *falls > 0,
        })
    });
    let people = people.collect();
    (parsed, people)
}

fn levels(district: &District) -> BTreeMap<String, i64> {
    let table = schema::civil::table("assessment").expect("there is one");
    let [key, level] =
        ["resident_key", "level1_5"].map(|name| table.position(name).expect("is in it"));
    let rows = district.rows("assessment").unwrap_or_default();
    let levels = rows.iter().filter_map(|row| match &row[level] {
        Cell::Int(level) => Some((row[key].as_text()?.to_owned(), *level)),
        _ => None,
    });
    levels.collect()
}

struct Log {
    state: State,
    index: u64,
}

impl Log {
    fn apply(&mut self, time_us: i64, command: &Command) {
        self.index += 1;
        let at = At { index: self.index, term: 1, time_us };
        self.state.apply(at, &[command.encode()]).expect("the log goes on");
        // Nobody records them here.
        self.state.take_changes();
    }
}
