//! How long the log waits while a whole district is matched with its policies, and what a changed row costs then.
#![allow(clippy::expect_used, clippy::print_stdout, reason = "a bench may stop at once")]

use schema::table::{Cell, decode_row, encode_row};
use schema::{At, civil};
use simulate::{District, Plan};
use state::{Command, Level, Reply, State};
use std::time::{Duration, Instant};

const PEOPLE: u32 = 416_000;
const ROWS_AT_ONCE: usize = 1_000;
const CHANGED: usize = 20_000;
/// What policies read.
const TABLES: [&str; 6] =
    ["region", "household", "resident", "health_summary", "assessment", "subsidy"];

fn apply(state: &mut State, command: &Command) -> (Reply, Duration) {
    let at = At { index: state.applied() + 1, term: 1, time_us: state.clock_us() + 1 };
    let bytes = [command.encode()];
    let begun = Instant::now();
    let said = state.apply(at, &bytes).expect("a known command");
    let took = begun.elapsed();
    state.take_changes();
    (Reply::decode(&said[0]).expect("a reply"), took)
}

fn upsert(table: &str, rows: Vec<Vec<u8>>) -> Command {
    Command::UpsertRows { table: table.to_owned(), rows }
}

pub(crate) fn main() {
    let plan = Plan { people: PEOPLE, days: 0, ..Plan::default() };
    let district = District::generate(&plan).expect("a district");
    let mut state = State::new();
    apply(&mut state, &Command::AgreeOn(Level::NEWEST));
    let start = At { index: 2, term: 1, time_us: plan.start_us };
    state.apply(start, &[Command::Tick.encode()]).expect("a known command");
    let mut residents = Vec::new();
    for name in TABLES {
        civil::table(name).expect("a table");
        let rows: Vec<Vec<u8>> = district
            .rows(name)
            .expect("rows")
            .iter()
            .map(|row| encode_row(row).expect("a row"))
            .collect();
        for rows in rows.chunks(ROWS_AT_ONCE) {
            apply(&mut state, &upsert(name, rows.to_vec()));
        }
        if name == "resident" {
            residents = rows;
        }
    }
    let without = changed_row(&mut state, &residents, 3);
    let mut entries = Vec::new();
    for (_, text) in district.policies() {
        let push = Command::PushPolicy { text, author: "author".to_owned() };
        let (Reply::Policy(text), _) = apply(&mut state, &push) else { continue };
        let (policy, digest) = (text.policy_id, text.digest);
        let actor = "approver".to_owned();
        entries.push(apply(&mut state, &Command::ApprovePolicy { policy, digest, actor }).1);
    }
    // A district is worked off over several entries: what is left is due at once.
    while state.next_timer_us().is_some_and(|due_us| due_us <= state.clock_us()) {
        entries.push(apply(&mut state, &Command::Tick).1);
    }
    let (all, longest): (Duration, _) =
        (entries.iter().sum(), entries.iter().max().expect("an entry"));
    let count = state.rows().count("resident");
    println!(
        "{count} people are matched in {} entries: {all:?} in all, at most {longest:?}",
        entries.len()
    );
    let with = changed_row(&mut state, &residents, 2);
    println!("an entry with a changed row: {with:?}; without policies: {without:?}");
}

/// What an entry takes that gives one resident this grade of disability, which policies read.
fn changed_row(state: &mut State, residents: &[Vec<u8>], grade: i64) -> Duration {
    let at =
        civil::table("resident").and_then(|table| table.position("disab_level")).expect("a column");
    let change = |row: &Vec<u8>| {
        let mut cells = decode_row(row).expect("a row");
        cells[at] = Cell::Int(grade);
        apply(state, &upsert("resident", vec![encode_row(&cells).expect("a row")])).1
    };
    residents.iter().take(CHANGED).map(change).sum::<Duration>() / CHANGED as u32
}
