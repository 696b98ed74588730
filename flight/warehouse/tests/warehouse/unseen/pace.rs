//! How long a caller waits who sees a street, beside one who sees everything.

use std::time::{Duration, Instant};

use schema::Class;
use schema::table::Cell;
use warehouse::{Reader, Recording, Sight};

use crate::folder::*;

const STREETS: usize = 14;
const RESIDENTS: usize = 50_000;
const TIMES: usize = 15;

/// Rows of a table: its key, what it hangs on, and how many of those there are.
fn rows(
    name: &str,
    count: usize,
    on: (&str, &str, usize),
) -> (&'static schema::table::Table, schema::EncodedRows) {
    let table = table(name);
    let (column, start, others) = on;
    let column = table.position(column).unwrap();
    let row = |at: usize| {
        let mut row = row(table, at as i64);
        row[0] = Cell::Text(format!("{name}{at:07}"));
        row[column] = Cell::Text(format!("{start}{:07}", at % others));
        row
    };
    (table, (0..count).map(row).collect())
}

async fn median(reader: &Reader, sql: &str) -> Duration {
    let mut taken = Vec::new();
    for _ in 0..TIMES {
        let began = Instant::now();
        reader.query(sql, Vec::new()).await.unwrap().collect().await.unwrap();
        taken.push(began.elapsed());
    }
    taken.sort();
    taken[TIMES / 2]
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "measures"]
async fn a_part_is_answered_about_as_quickly_as_everything() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = open(folder.path());
    let homes = RESIDENTS * 2 / 3;
    // Communities are numbered through the streets.
    let upserts = vec![
        rows("grid", STREETS * 10, ("community", "99010", STREETS)),
        rows("building", 2_000, ("grid_id", "grid", STREETS * 10)),
        rows("dwelling", homes, ("building_id", "building", 2_000)),
        rows("household", homes, ("dwelling_id", "dwelling", homes)),
        rows("resident", RESIDENTS, ("household_id", "household", homes)),
    ];
    warehouse.record(&Recording { through: 1, upserts, ..Recording::default() }).unwrap();
    let street = Sight { regions: Some(vec!["990100000003".to_owned()]), ..Sight::all() };
    let columns = Sight { class: Class::Personal, ..Sight::all() };
    for sql in [
        "SELECT * FROM resident WHERE resident_key = 'resident0000003'",
        "SELECT sex, living, count(*) FROM resident GROUP BY ALL",
        "SELECT type, count(*) FROM resident JOIN household USING (household_id) GROUP BY ALL",
    ] {
        let whole = median(&warehouse.reader(), sql).await;
        let part = median(&warehouse.reader().seen_by(&street), sql).await;
        let classed = median(&warehouse.reader().seen_by(&columns), sql).await;
        println!(
            "{whole:?} everything, {part:?} a street, {classed:?} without sensitive columns: {sql}"
        );
        assert!(part < Duration::from_secs(1));
    }
}
