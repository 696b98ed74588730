//! History that was loaded after it happened, asked for as it is known now.

use arrow::util::pretty::pretty_format_batches;
use features::FeatureView;
use registers::{FeedRow, FeedSpec, ToldRow};
use schema::table::{Cell, encode_row};
use schema::{At, Event, civil};
use state::{Command, Level, State};
use warehouse::{Give, Question, Settings, WAREHOUSE_FILE, Warehouse, features_sql};

const DAY_US: i64 = 86_400_000_000;
/// When everything was loaded.
const LOADED_US: i64 = 1_790_000_000_000_000;

const VIEW: &str = "
name = 'reg'
entity = 'resident'
version = 1
feature = [
    { name = 'falls', column = 'health_summary.falls_12m', default = -1 },
    { name = 'level', column = 'resident.disab_level', default = -1 },
]
";
const SERVED: &str = "
name = 'served'
entity = 'resident'
version = 1
feature = [
    { name = 'minutes', rows = 'service_record', of = 'minutes', aggregate = 'sum', window = '90d' },
]
";
const HEARD: &str = "
name = 'heard'
entity = 'device'
version = 1
feature = [{ name = 'doors', kind = 'door', aggregate = 'count', window = '1d', default = -1 }]
";

pub(crate) fn row(table: &str, cells: &[(&str, Cell)]) -> Command {
    Command::UpsertRows { table: table.to_owned(), rows: vec![encoded(table, cells)] }
}

fn encoded(table: &str, cells: &[(&str, Cell)]) -> Vec<u8> {
    let known = civil::table(table).unwrap();
    encode_row(&known.row(cells).unwrap()).unwrap()
}

fn door(id: &str, at_us: i64) -> Command {
    let event = Event {
        event_id: id.to_owned(),
        device_id: "d".to_owned(),
        kind: "door".to_owned(),
        event_time_us: at_us,
        value: 1.0,
        source: "gw".to_owned(),
        ..Event::default()
    };
    Command::IngestEvents { events: vec![event] }
}

async fn asked(warehouse: &Warehouse, view: &str, key: &str, days_ago: i64, now: bool) -> String {
    let view = FeatureView::parse(view).unwrap();
    let at = LOADED_US - days_ago * DAY_US;
    let known = format!("make_timestamp({})", LOADED_US + DAY_US);
    let question = Question {
        view: &view,
        list: &format!("(SELECT '{key}' AS k, make_timestamp({at}) AS t)"),
        known_at: now.then_some(known.as_str()),
        through: None,
        give: Give::Provenance,
        options: &warehouse::Options::default(),
    };
    let name = &view.features()[0].name;
    let sql = format!(
        "SELECT {name}::INT AS v, {name}_status AS s, \
         ({LOADED_US} - epoch_us({name}_event_time)) // {DAY_US} AS d FROM {}",
        features_sql(&question)
    );
    let answer = warehouse.reader().query(&sql, Vec::new()).await.unwrap();
    let text = pretty_format_batches(&answer.collect().await.unwrap()).unwrap().to_string();
    let line = text.lines().nth(3).unwrap().trim_matches('|');
    line.split_whitespace().filter(|word| *word != "|").collect::<Vec<_>>().join(" ")
}

/// A record that was there for ten days is there when one of them is asked for, whatever came since.
#[tokio::test]
async fn what_was_taken_back_later_still_was_there() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse =
        Warehouse::open(&folder.path().join(WAREHOUSE_FILE), Settings::default()).unwrap();
    let mut state = State::founded();
    let mut apply = |days_ago: i64, command: &Command| {
        let time_us = LOADED_US - days_ago * DAY_US;
        let at = At { index: state.applied() + 1, term: 1, time_us };
        state.apply(at, &[command.encode()]).unwrap();
        warehouse.record(&crate::recording(at.index, state.take_changes())).unwrap();
    };
    let spec = FeedSpec {
        feed: "clinic".to_owned(),
        version: 1,
        department: "d".to_owned(),
        table: "health_summary".to_owned(),
        columns: Vec::new(),
        lateness_h: 48,
        stale_after_h: 48,
    };
    apply(20, &Command::DeclareFeed(Box::new(spec)));
    let cells = [("resident_key", Cell::text("r")), ("falls_12m", Cell::Int(3))];
    let row = encoded("health_summary", &cells);
    for (days_ago, gone) in [(20, false), (10, true)] {
        let time_us = LOADED_US - days_ago * DAY_US;
        let row = ToldRow::whole(FeedRow { seq: 0, time_us, row: row.clone() });
        let rows = vec![ToldRow { gone, ..row }];
        let feed = "clinic".to_owned();
        apply(days_ago, &Command::TellRows { feed, rows, rejected: 0, letters: Vec::new() });
    }
    for now in [false, true] {
        assert_eq!(asked(&warehouse, VIEW, "r", 25, now).await, "not_found");
        assert_eq!(asked(&warehouse, VIEW, "r", 15, now).await, "3 present 20");
        assert_eq!(asked(&warehouse, VIEW, "r", 5, now).await, "not_found");
    }
}

#[tokio::test]
async fn what_is_known_later_is_told_of_its_own_time_only() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse =
        Warehouse::open(&folder.path().join(WAREHOUSE_FILE), Settings::default()).unwrap();
    let ago = |days: i64| Cell::Time(LOADED_US - days * DAY_US);
    let falls = |number: i64, days: i64| {
        let cells = [
            ("resident_key", Cell::text("r")),
            ("falls_12m", Cell::Int(number)),
            ("as_of", ago(days)),
        ];
        row("health_summary", &cells)
    };
    let mut state = State::founded();
    let commands = [
        row("resident", &[("resident_key", Cell::text("r")), ("as_of", ago(300))]),
        falls(0, 300),
        falls(3, 10),
        door("1", LOADED_US - 50 * DAY_US),
        door("2", LOADED_US - 20 * DAY_US),
    ];
    let commands: Vec<Vec<u8>> = commands.iter().map(Command::encode).collect();
    let at = At { index: 1, term: 1, time_us: LOADED_US };
    state.apply(at, &commands).unwrap();
    warehouse.record(&crate::recording(1, state.take_changes())).unwrap();

    assert_eq!(asked(&warehouse, VIEW, "r", 100, true).await, "0 present 300");
    assert_eq!(asked(&warehouse, VIEW, "r", 5, true).await, "3 present 10");
    // Before it held, and before anybody here knew.
    assert_eq!(asked(&warehouse, VIEW, "r", 400, true).await, "not_found");
    assert_eq!(asked(&warehouse, VIEW, "r", 100, false).await, "not_found");
    assert_eq!(asked(&warehouse, VIEW, "r", 0, false).await, "3 present 10");

    assert_eq!(asked(&warehouse, HEARD, "d", 20, true).await, "1 present 20");
    assert_eq!(asked(&warehouse, HEARD, "d", 30, true).await, "0 present 50");
    assert_eq!(asked(&warehouse, HEARD, "d", 60, true).await, "not_found");
}

/// A cluster that was upgraded has rows from before its history had them.
#[tokio::test]
async fn a_history_begins_with_the_rows_that_are_there() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse =
        Warehouse::open(&folder.path().join(WAREHOUSE_FILE), Settings::default()).unwrap();
    let ago = |days: i64| Cell::Time(LOADED_US - days * DAY_US);
    let served = |key: &str, minutes: i64, days: i64| {
        let cells = [
            ("rec_id", Cell::text(key)),
            ("resident_key", Cell::text("r")),
            ("minutes", Cell::Int(minutes)),
            ("ts", ago(days)),
            ("as_of", ago(days)),
        ];
        row("service_record", &cells)
    };
    let mut state = State::new();
    let commands = [
        row("resident", &[("resident_key", Cell::text("r")), ("as_of", ago(300))]),
        served("s1", 30, 40),
        served("s2", 20, 10),
        Command::AgreeOn(Level::NEWEST),
        served("s3", 5, 10),
        served("s2", 25, 10),
    ];
    for command in commands {
        let at = At { index: state.applied() + 1, term: 1, time_us: LOADED_US };
        state.apply(at, &[command.encode()]).unwrap();
        warehouse.record(&crate::recording(at.index, state.take_changes())).unwrap();
    }
    assert_eq!(asked(&warehouse, SERVED, "r", 5, true).await, "60 present 10");
    assert_eq!(asked(&warehouse, SERVED, "r", 20, true).await, "30 present 40");
    assert_eq!(asked(&warehouse, SERVED, "r", 50, true).await, "0 present");
}
