//! What is recorded, skipped, exported; which files are refused.

use std::sync::Arc;

use arrow::{array::AsArray, datatypes::Int64Type};
use schema::table::{Cell, Mode};
use schema::{EventRow, civil};
use warehouse::{
    Error, LOG_INDEX_KEY, Recording, WAREHOUSE_FILE, Warehouse, batch_to_rows, export_history,
    rows_to_batch, write_parquet,
};

use crate::folder::*;

#[tokio::test]
async fn rows_of_every_table_come_back_as_they_went() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = open(folder.path());
    let mut recording = Recording { through: 3, ..Recording::default() };
    for table in civil::TABLES {
        // More than one chunk where there are lists.
        let count = if table.name == "risk_score" { 2100 } else { 40 };
        let rows: Vec<_> = (1..=count).map(|seed| row(table, seed)).collect();
        match table.mode {
            Mode::History => recording.appends.push((table, rows.into())),
            Mode::Reference | Mode::Current => recording.upserts.push((table, rows.into())),
        }
    }
    let expected = recording.clone();
    // Rows of `forgotten` blank the statements with literals that are logged by then.
    let appends =
        recording.appends.extract_if(.., |(table, _)| table.name == "forgotten").collect();
    warehouse.record(&Recording { through: 2, appends, ..Recording::default() }).unwrap();
    warehouse.record(&recording).unwrap();
    for (table, rows) in expected.appends.into_iter().chain(expected.upserts) {
        let sql = format!("SELECT * FROM \"{}\"", table.name);
        let answer = warehouse.reader().query(&sql, Vec::new()).await.unwrap();
        assert_eq!(answer.log_index, 3);
        assert_eq!(answer.schema.metadata()[LOG_INDEX_KEY], "3");
        let mut found = Vec::new();
        for batch in answer.collect().await.unwrap() {
            found.append(&mut batch_to_rows(table, &batch).unwrap());
        }
        let rows: Vec<_> = rows.decoded().collect();
        assert!(found == rows, "{}", table.name);
        let batch = rows_to_batch(table, &rows).unwrap();
        assert!(batch_to_rows(table, &batch).unwrap() == rows, "{}", table.name);
    }
}

#[tokio::test]
async fn upserts_take_the_place_and_deletes_remove() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = open(folder.path());
    let relation = table("relation");
    let key = |seed: i64| row(relation, seed)[..relation.key].to_vec();
    let changed = |seed: i64, km: f64| {
        let mut row = row(relation, seed);
        row[5] = Cell::Real(km);
        row
    };
    let first = (1..=10).map(|seed| changed(seed, 1.0)).collect();
    warehouse
        .record(&Recording { through: 1, upserts: vec![(relation, first)], ..Recording::default() })
        .unwrap();
    let second = vec![changed(2, 2.0), changed(11, 3.0), changed(2, 4.0)];
    let recording = Recording {
        through: 2,
        deletes: vec![(relation, vec![key(1), key(99)].into())],
        upserts: vec![(relation, second.into())],
        ..Recording::default()
    };
    warehouse.record(&recording).unwrap();
    assert_eq!(number(&warehouse, "SELECT count(*) FROM relation").await, 10);
    assert_eq!(
        number(&warehouse, "SELECT sum(distance_km)::BIGINT FROM relation").await,
        8 + 4 + 3
    );
    let recording = Recording {
        through: 3,
        replaces: vec![relation],
        upserts: vec![(relation, vec![changed(5, 7.0)].into())],
        ..Recording::default()
    };
    warehouse.record(&recording).unwrap();
    assert_eq!(number(&warehouse, "SELECT sum(distance_km)::BIGINT FROM relation").await, 7);
}

#[tokio::test]
async fn an_answer_names_the_entries_that_were_passed_over() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = open(folder.path());
    let seen = async || warehouse.reader().query("SELECT 1", Vec::new()).await.unwrap().log_index;
    let recording = |through| Recording { through, ..Recording::default() };
    warehouse.record(&recording(5)).unwrap();
    warehouse.pass_over(9);
    assert_eq!((warehouse.recorded_index(), seen().await), (9, 9));
    // What was recorded before is skipped, and takes nothing back.
    warehouse.record(&recording(5)).unwrap();
    assert_eq!(seen().await, 9);
    warehouse.record(&recording(10)).unwrap();
    assert_eq!((warehouse.recorded_index(), seen().await), (10, 10));
}

#[tokio::test]
async fn no_answer_is_older_than_what_was_there_when_it_was_asked_for() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = Arc::new(open(folder.path()));
    let writer = Arc::clone(&warehouse);
    let writing = tokio::task::spawn_blocking(move || {
        for through in (10..1_000).step_by(10) {
            writer.record(&Recording { through, ..Recording::default() }).unwrap();
            writer.pass_over(through + 5);
        }
    });
    while !writing.is_finished() {
        let before = warehouse.recorded_index();
        let answer = warehouse.reader().query("SELECT 1", Vec::new()).await.unwrap();
        assert!(answer.log_index >= before, "{} after {before}", answer.log_index);
    }
    writing.await.unwrap();
}

#[tokio::test]
async fn what_was_recorded_is_skipped_and_survives_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let events = table("sensor_event");
    let recording = |through: u64| Recording {
        through,
        appends: vec![(events, vec![row(events, through as i64)].into())],
        ..Recording::default()
    };
    {
        let warehouse = open(folder.path());
        assert_eq!(warehouse.recorded_index(), 0);
        warehouse.record(&recording(5)).unwrap();
        warehouse.record(&recording(5)).unwrap();
        warehouse.record(&recording(4)).unwrap();
        assert!(warehouse.checkpoint().unwrap());
        warehouse.record(&recording(6)).unwrap();
    }
    let warehouse =
        Warehouse::open_existing(&folder.path().join(WAREHOUSE_FILE), settings()).unwrap();
    assert_eq!(warehouse.recorded_index(), 6);
    assert_eq!(number(&warehouse, "SELECT count(*) FROM sensor_event").await, 2);
}

#[tokio::test]
async fn a_recording_that_fails_leaves_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = open(folder.path());
    let (grid, region) = (table("grid"), table("region"));
    let recording = Recording {
        through: 9,
        upserts: vec![(grid, vec![row(grid, 1)].into()), (region, vec![vec![Cell::Int(1)]].into())],
        ..Recording::default()
    };
    assert!(matches!(warehouse.record(&recording), Err(Error::Invalid(_))));
    assert_eq!(warehouse.recorded_index(), 0);
    assert_eq!(number(&warehouse, "SELECT count(*) FROM grid").await, 0);
    let recording = Recording {
        through: 9,
        upserts: vec![(grid, vec![row(grid, 1)].into())],
        ..Recording::default()
    };
    warehouse.record(&recording).unwrap();
    assert_eq!(number(&warehouse, "SELECT count(*) FROM grid").await, 1);
}

#[tokio::test]
async fn history_is_exported_by_index() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = open(folder.path());
    let events = table("sensor_event");
    for index in 1..=4_i64 {
        let mut event = row(events, index);
        *event.last_mut().unwrap() = Cell::Int(index);
        let appends = vec![(events, vec![event].into())];
        warehouse
            .record(&Recording { through: index as u64, appends, ..Recording::default() })
            .unwrap();
    }
    let batches = export_history(&warehouse, events, 1, 3).await.unwrap().collect().await.unwrap();
    let indexes: Vec<Cell> = batches
        .iter()
        .flat_map(|batch| batch_to_rows(events, batch).unwrap())
        .filter_map(|row| row.last().cloned())
        .collect();
    assert_eq!(indexes, [Cell::Int(2), Cell::Int(3)]);
    let early = export_history(&warehouse, events, 1, 5).await.unwrap_err();
    assert!(early.is_retryable());
    assert!(export_history(&warehouse, table("grid"), 0, 1).await.is_err());
}

#[tokio::test]
async fn readers_see_whole_recordings_while_the_writer_writes() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = Arc::new(open(folder.path()));
    let writer = Arc::clone(&warehouse);
    let grid = table("grid");
    let writing = tokio::task::spawn_blocking(move || {
        for index in 1..=40_u64 {
            let rows = (0..3).map(|each| row(grid, index as i64 * 3 + each)).collect();
            writer
                .record(&Recording {
                    through: index,
                    upserts: vec![(grid, rows)],
                    ..Recording::default()
                })
                .unwrap();
        }
    });
    while !writing.is_finished() {
        let answer =
            warehouse.reader().query("SELECT count(*) FROM grid", Vec::new()).await.unwrap();
        let index = answer.log_index;
        let batches = answer.collect().await.unwrap();
        let count = batches[0].column(0).as_primitive::<Int64Type>().value(0);
        assert_eq!(count, index as i64 * 3);
    }
    writing.await.unwrap();
}

#[test]
fn a_file_that_cannot_be_used_is_named() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join(WAREHOUSE_FILE);
    assert!(matches!(Warehouse::open_existing(&file, settings()), Err(Error::NotFound(_))));
    assert!(matches!(
        Warehouse::open(&folder.path().join("x.duckdb"), settings()),
        Err(Error::Invalid(_))
    ));
    let first = Warehouse::open(&file, settings()).unwrap();
    assert!(matches!(Warehouse::open(&file, settings()), Err(Error::Unavailable(_))));
    drop(first);
    std::fs::write(&file, vec![7_u8; 20_000]).unwrap();
    let error = Warehouse::open(&file, settings()).unwrap_err();
    assert!(
        matches!(error, Error::Damaged { .. }) && error.to_string().contains(WAREHOUSE_FILE),
        "{error}"
    );
}

#[tokio::test]
async fn rows_of_every_history_table_come_back_from_parquet_files() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = open(folder.path());
    let file = folder.path().join("rows.parquet");
    let mut expected = Vec::new();
    for table in civil::TABLES.iter().filter(|table| table.mode == Mode::History) {
        // More than one chunk where there are lists.
        let count = if table.name == "risk_score" { 2100 } else { 40 };
        let rows: Vec<_> = (1..=count).map(|seed| row(table, seed)).collect();
        write_parquet(&file, table, &rows).unwrap();
        assert_eq!(warehouse.load_parquet(table, &file).unwrap(), rows.len() as u64);
        expected.push((table, rows));
    }
    assert_eq!(warehouse.recorded_index(), 0);
    warehouse.record(&Recording { through: 7, ..Recording::default() }).unwrap();
    for (table, rows) in &expected {
        let sql = format!("SELECT * FROM \"{}\"", table.name);
        let answer = warehouse.reader().query(&sql, Vec::new()).await.unwrap();
        let mut found = Vec::new();
        for batch in answer.collect().await.unwrap() {
            found.append(&mut batch_to_rows(table, &batch).unwrap());
        }
        assert!(found == *rows, "{}", table.name);
    }
    let counted = warehouse.read_all().unwrap();
    for (table, rows) in expected {
        assert!(counted.contains(&(table.name, rows.len() as u64)), "{}", table.name);
    }
    // A file of another table, or none, leaves nothing.
    let events = table("sensor_event");
    assert!(warehouse.load_parquet(events, &folder.path().join("none")).is_err());
    write_parquet(&file, table("grid"), &[row(table("grid"), 1)]).unwrap();
    assert!(warehouse.load_parquet(events, &file).is_err());
    assert_eq!(number(&warehouse, "SELECT count(*) FROM sensor_event").await, 40);
}

/// Keys of a table that fills from nothing are known without a look at it; whatever else happens meanwhile, each has one row.
#[tokio::test]
async fn a_first_load_leaves_one_row_a_key() {
    let folder = tempfile::tempdir().unwrap();
    let (mut warehouse, grid) = (open(folder.path()), table("grid"));
    let rows = |keys: std::ops::Range<i64>, households: i64| -> Vec<Vec<Cell>> {
        let row = |key| {
            let mut row = vec![Cell::Null; grid.columns.len()];
            (row[0], row[3]) = (Cell::text(format!("g{key}")), Cell::Int(households));
            row
        };
        keys.map(row).collect()
    };
    let upsert = |through, rows: Vec<Vec<Cell>>| Recording {
        through,
        upserts: vec![(grid, rows.into())],
        ..Recording::default()
    };
    // New ones; one twice; one that is there; some that came in another way.
    warehouse.record(&upsert(1, rows(0..2_000, 1))).unwrap();
    warehouse.record(&upsert(2, [rows(2_000..4_000, 1), rows(2_000..2_001, 2)].concat())).unwrap();
    warehouse.record(&upsert(3, rows(5..6, 2))).unwrap();
    let other = rows_to_batch(grid, &rows(4_000..4_010, 9));
    warehouse.load_batches(grid, std::iter::once(other)).unwrap();
    warehouse.record(&upsert(4, rows(4_000..6_000, 1))).unwrap();
    // The table is empty within a transaction that fails.
    let mut failing = Recording { replaces: vec![grid], ..upsert(5, rows(9_000..11_000, 9)) };
    failing.appends.push((table("audit_log"), vec![vec![Cell::Null]].into()));
    warehouse.record(&failing).unwrap_err();
    warehouse.record(&upsert(5, rows(6..7, 2))).unwrap();
    drop(warehouse);
    warehouse = open(folder.path());
    warehouse.record(&upsert(6, rows(5_000..7_000, 1))).unwrap();
    let sql = "SELECT [count(*), count(DISTINCT grid_id), sum(households)::BIGINT] FROM grid";
    assert_eq!(numbers_of(&warehouse, sql).await, [7_000, 7_000, 7_003]);
}

/// So many go into the file at once, and its log only names their blocks. A copy of both is what a crash leaves.
#[tokio::test]
async fn a_bulk_of_events_survives_a_crash_in_its_order() {
    let (folder, crashed) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let warehouse = open(folder.path());
    for (through, numbers) in [(1, 0..10), (2, 10..240_010), (3, 240_010..240_020)] {
        let events = vec![schema::EventColumns::default(); 500];
        let mut recording = Recording { through, events, ..Recording::default() };
        for seq in numbers {
            recording.events[seq as usize / 500].push(&EventRow {
                source: "g",
                event_id: &format!("事件{seq}"),
                device_id: "d",
                dwelling_id: (seq % 2 == 0).then_some("w"),
                event_time_us: 5,
                kind: "door",
                value: 1.0,
                unit: "",
                quality: "good",
                received_us: 6,
                boot_id: 7,
                seq,
                log_index: through,
            });
        }
        warehouse.record(&recording).unwrap();
    }
    for name in [WAREHOUSE_FILE.to_owned(), format!("{WAREHOUSE_FILE}.wal")] {
        std::fs::copy(folder.path().join(&name), crashed.path().join(&name)).unwrap();
    }
    let warehouse = open(crashed.path());
    assert_eq!(warehouse.recorded_index(), 3);
    let sql = "SELECT [count(*), count(dwelling_id), count_if(event_id = '事件' || (place - 1))::BIGINT] \
               FROM (SELECT *, row_number() OVER () AS place FROM sensor_event)";
    assert_eq!(numbers_of(&warehouse, sql).await, [240_020, 120_010, 240_020]);
}

async fn numbers_of(warehouse: &Warehouse, sql: &str) -> Vec<i64> {
    let answer = warehouse.reader().query(sql, Vec::new()).await.unwrap();
    let found = answer.collect().await.unwrap()[0].column(0).as_list::<i32>().value(0);
    found.as_primitive::<Int64Type>().values().to_vec()
}

#[tokio::test]
async fn scores_travel_without_coverage_until_one_has_it() {
    let folder = tempfile::tempdir().unwrap();
    let (warehouse, scores) = (open(folder.path()), table("score"));
    let new = rows_to_batch(
        scores,
        &[[vec![Cell::Int(1); 2], vec![Cell::Null; 10], vec![Cell::Real(0.5)]].concat()],
    )
    .unwrap();
    let old = new.project(&(0..12).collect::<Vec<_>>()).unwrap();
    for batch in [old, new] {
        let width = batch.num_columns();
        assert_eq!(warehouse.load_batches(scores, std::iter::once(Ok(batch))).unwrap(), 1);
        let answer = warehouse::export_history_to_peer(&warehouse, scores, 0, 0).await.unwrap();
        assert_eq!(answer.schema.fields().len(), width);
    }
}

#[tokio::test]
async fn a_warehouse_that_is_being_filled_counts_nobody() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join(WAREHOUSE_FILE);
    let filling = Warehouse::open(&file, warehouse::Settings::default()).unwrap();
    filling.complete_from().store(7, std::sync::atomic::Ordering::Release);
    let (reader, sql) = (filling.reader(), "SELECT count(*) FROM resident");
    let (direct, prepared) = tokio::join!(reader.query(sql, Vec::new()), reader.check(sql));
    for error in [direct.unwrap_err(), prepared.unwrap_err()] {
        assert!(error.is_retryable() && error.to_string().contains("still filling"), "{error}");
    }
    filling.pass_over(7);
    assert_eq!(reader.query(sql, Vec::new()).await.unwrap().log_index, 7);
}
