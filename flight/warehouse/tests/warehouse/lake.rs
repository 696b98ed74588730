//! Readings in files and readings in the table are one table, wherever the files lie.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
};

use features::backfill::Needs;
use schema::correction::{Correction, Corrections};
use schema::lake::{LakeFile, Month, Seal, Seals, Slice};
use schema::table::Cell;
use schema::{At, Change, Changes};
use warehouse::{
    Bucket, FileError, FileFault, Place, Recording, Warehouse, batch_to_rows, export_history,
};

use warehouse::{EventName, RecordedReadings, StoredEvents};

use crate::folder::*;

const READINGS: i64 = 9_000;
const ENTRIES: i64 = 30;
const ALL: &str = "SELECT count(*) FROM sensor_event";
/// Of every cell of every row.
const SUM: &str = "SELECT (sum(hash(e)) % 1000000007)::BIGINT FROM sensor_event e";

fn march() -> Month {
    Month::of_text("2026-03").unwrap()
}

/// From March's first moment into May, every entry with readings of all three months.
fn reading(number: i64) -> Vec<Cell> {
    let events = table("sensor_event");
    let mut row = row(events, number);
    let mut set = |name, cell| row[events.position(name).unwrap()] = cell;
    set("ts", Cell::Time(march().span().start + number * 600_000_000));
    set("device_id", Cell::text(format!("d{}", number % 7)));
    set("log_index", Cell::Int(1 + number % ENTRIES));
    row
}

fn filled(folder: &Path, numbers: impl Iterator<Item = i64>) -> Warehouse {
    let warehouse = open(folder);
    let appends = vec![(table("sensor_event"), numbers.map(reading).collect())];
    warehouse
        .record(&Recording { through: ENTRIES as u64, appends, ..Recording::default() })
        .unwrap();
    warehouse
}

/// Writes a month's files into the folder and records their seal.
fn seal(warehouse: &Warehouse, month: Month) -> Vec<LakeFile> {
    let through = warehouse.recorded_index();
    let write = |(slice, times)| {
        let next = warehouse.file().with_extension("next");
        let file = warehouse.write_slice(&slice, times, &next).unwrap();
        let place = warehouse.lake_dir().join(file.path());
        std::fs::create_dir_all(place.parent().unwrap()).unwrap();
        std::fs::rename(next, place).unwrap();
        file
    };
    // Every test reads both formats together, as after an upgrade.
    let formats = [warehouse::LakeTimes::Utc, warehouse::LakeTimes::Zoneless].into_iter().cycle();
    let formats = formats.skip(usize::from(month != march()));
    let files: Vec<_> = warehouse
        .slices(month, (0, through), 2_500)
        .unwrap()
        .into_iter()
        .zip(formats)
        .map(write)
        .collect();
    let (at, mut changes) =
        (At { index: through + 1, term: 1, time_us: i64::MAX / 2 }, Changes::default());
    Seals::default()
        .seal(at, &Seal { month, after: 0, through, files: files.clone() }, &mut changes)
        .unwrap();
    let rows = |change| match change {
        Change::Append { table, rows } => (table, rows),
        other => panic!("{other:?}"),
    };
    let appends = changes.take().into_iter().map(rows).collect();
    warehouse.record(&Recording { through: at.index, appends, ..Recording::default() }).unwrap();
    files
}

/// Another folder, which counts what is fetched.
#[derive(Debug)]
struct Elsewhere(PathBuf, AtomicUsize);

impl Bucket for Elsewhere {
    fn size(&self, _: &str) -> Result<u64, FileError> {
        Err(FileFault::Forbidden.with("the warehouse only fetches".to_owned()))
    }

    fn get(&self, path: &str, _: u64) -> Result<Vec<u8>, FileError> {
        self.1.fetch_add(1, Ordering::Relaxed);
        std::fs::read(self.0.join(path)).map_err(|error| FileFault::Absent.with(error.to_string()))
    }

    fn put(&self, path: &str, _: Vec<u8>) -> Result<(), FileError> {
        self.size(path).map(drop)
    }

    fn delete(&self, path: &str) -> Result<(), FileError> {
        self.size(path).map(drop)
    }
}

/// Returns the reading's name and the entry of its withdrawal.
async fn withdraw(warehouse: &Warehouse, number: i64) -> (BTreeSet<EventName>, At) {
    let [source, event_id] = [0, 1].map(|at| reading(number)[at].as_text().unwrap().to_owned());
    let names = BTreeSet::from([EventName { source, event_id }]);
    let found = StoredEvents::find(warehouse, &names).await.unwrap().found;
    let stored = found.into_values().flatten().next().unwrap();
    let at = At { index: warehouse.recorded_index() + 1, term: 1, time_us: march().span().end };
    let row = Corrections::default().to_row(at, &Correction { stored, replacement: None });
    let appends = vec![(table("event_correction"), vec![row].into())];
    warehouse.record(&Recording { through: at.index, appends, ..Recording::default() }).unwrap();
    (names, at)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_later_withdrawal_changes_neither_the_leaders_file_nor_a_running_backfill() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = filled(folder.path(), 0..100);
    let sealed = seal(&warehouse, march())[0];
    warehouse.move_out(&sealed, true).unwrap();
    let (times, path) = (warehouse::LakeTimes::Utc, folder.path().join("next"));
    let write =
        |rows| warehouse.write_slice(&Slice { rows, ..sealed.slice }, times, &path).unwrap();
    let needs = Needs {
        entity: schema::EntityKind::Device,
        keys: None,
        kinds: None,
        selections: Vec::new(),
        windows_from_us: 0,
        until_us: i64::MAX,
        sequence_reach_us: None,
    };
    let read = async |as_of| {
        RecordedReadings::read(&warehouse, &needs, 0..as_of, as_of).await.unwrap().rows()
    };

    let (_, first) = withdraw(&warehouse, 5).await;
    let leaders = write(0);
    let (_, second) = withdraw(&warehouse, 2).await;
    assert_eq!((leaders.slice.rows, write(0).slice.rows), (99, 98));
    assert_eq!(write(99), leaders);
    assert_eq!((read(first.index).await, read(second.index).await), (99, 98));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_withdrawn_reading_leaves_the_lake_and_stays_in_the_history_before_it() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = filled(folder.path(), 0..100);
    let files = seal(&warehouse, march());
    warehouse.move_out(&files[0], true).unwrap();
    let (names, at) = withdraw(&warehouse, 2).await;

    assert_eq!(number(&warehouse, ALL).await, 99);
    assert_eq!(warehouse.files_to_check(at.index - 1).unwrap(), files);
    assert_eq!(warehouse.count_slice(&files[0].slice).unwrap(), 99);
    let found = StoredEvents::find(&warehouse, &names).await.unwrap().found;
    assert_eq!(found.into_values().collect::<Vec<_>>(), [vec![]]);
    for (through, rows) in [(at.index - 1, 100), (at.index, 99)] {
        let history = export_history(&warehouse, table("sensor_event"), 0, through).await.unwrap();
        let batches = history.collect().await.unwrap();
        assert_eq!(batches.iter().map(arrow::array::RecordBatch::num_rows).sum::<usize>(), rows);
    }

    // A backup of the entry before the withdrawal has the reading as a row and in the file.
    let other = tempfile::tempdir().unwrap();
    let restored = open(other.path());
    let rows = warehouse.unsealed_readings(0, at.index - 1).await.unwrap().collect().await.unwrap();
    assert_eq!(restored.load_batches(table("sensor_event"), rows.into_iter().map(Ok)).unwrap(), 1);
    let copy = restored.lake_dir().join(files[0].path());
    std::fs::create_dir_all(copy.parent().unwrap()).unwrap();
    std::fs::copy(warehouse.lake_dir().join(files[0].path()), copy).unwrap();
    restored.adopt_file(&files[0], true).unwrap();
    assert_eq!(number(&restored, ALL).await, 100);
}

#[test]
fn the_same_rows_give_the_same_files_in_whatever_order_they_came() {
    let folders = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let one = seal(&filled(folders[0].path(), 0..READINGS), march());
    assert_eq!(one, seal(&filled(folders[1].path(), (0..READINGS).rev()), march()));
    assert_eq!(
        one.iter().map(|file| file.slice.rows).collect::<Vec<_>>(),
        [2_500, 31 * 144 - 2_500]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_statement_sees_each_reading_once_while_rows_become_files() {
    let folder = tempfile::Builder::new().prefix("it's [a] lake").tempdir().unwrap();
    let warehouse = Arc::new(filled(folder.path(), 0..READINGS));
    let sum = number(&warehouse, SUM).await;
    let files = [seal(&warehouse, march()), seal(&warehouse, march().plus(1))].concat();
    let is_over = Arc::new(AtomicBool::new(false));
    let reading_on = tokio::spawn({
        let (warehouse, is_over) = (Arc::clone(&warehouse), Arc::clone(&is_over));
        async move {
            while !is_over.load(Ordering::Relaxed) {
                assert_eq!(number(&warehouse, SUM).await, sum);
            }
        }
    });
    for file in files.iter().chain(&files) {
        warehouse.move_out(file, true).unwrap();
        assert_eq!(number(&warehouse, SUM).await, sum);
    }
    is_over.store(true, Ordering::Relaxed);
    reading_on.await.unwrap();
    assert_eq!(
        number(&warehouse, "SELECT count(*) FROM sensor_event_open").await,
        READINGS - 61 * 144
    );
    for table in ["civil.sensor_event", "sensor_event_open", "hearth.internal.event_in_order"] {
        let checked = warehouse.reader().check(&format!("FROM {table}")).await.unwrap();
        assert_eq!(warehouse.reader().touched(&checked).await.unwrap().tables, ["sensor_event"]);
    }
    let by_name = format!(
        "FROM {}",
        schema::sql::literal(&warehouse.lake_dir().join(files[0].path()).to_string_lossy())
    );
    assert!(ask(&warehouse, &by_name).await.unwrap_err().to_string().contains("no file is read"));

    drop(warehouse);
    // The thread of the last query lets the file go a moment after its answer.
    let warehouse = loop {
        match Warehouse::open(&folder.path().join(warehouse::WAREHOUSE_FILE), settings()) {
            Err(warehouse::Error::Unavailable(_)) => tokio::task::yield_now().await,
            opened => break opened.unwrap(),
        }
    };
    assert!(warehouse.sealed().unwrap().iter().all(|sealed| sealed.place == Place::Folder));
    let appends = vec![(table("sensor_event"), vec![reading(0)].into())];
    warehouse.record(&Recording { through: 99, appends, ..Recording::default() }).unwrap();
    assert_eq!(number(&warehouse, ALL).await, READINGS + 1);
}

#[tokio::test]
async fn rows_stay_where_they_are_not_those_of_the_file() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = filled(folder.path(), 0..READINGS);
    let mut file = seal(&warehouse, march())[0];
    file.slice.rows += 1;
    assert!(warehouse.move_out(&file, true).unwrap_err().to_string().contains("has 2500 readings"));
    assert_eq!(number(&warehouse, "SELECT count(rowid) FROM sensor_event").await, READINGS);
}

#[tokio::test]
async fn readings_around_a_change_of_homes_keep_their_order() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = filled(folder.path(), (0..READINGS).rev());
    let moved = ["resident", "r1"].map(Cell::text).into_iter().chain([5, 0, 3].map(Cell::Int));
    let appends = vec![(
        table("register_history"),
        vec![moved.chain([Cell::Null, Cell::Null]).collect()].into(),
    )];
    warehouse.record(&Recording { through: 31, appends, ..Recording::default() }).unwrap();
    let in_order = "SELECT ts FROM internal.event_in_order WHERE log_index = 5 ORDER BY recorded";
    let before = (
        number(&warehouse, SUM).await,
        ask(&warehouse, in_order).await.unwrap()[0].columns().to_vec(),
    );
    for file in seal(&warehouse, march()) {
        warehouse.move_out(&file, true).unwrap();
    }
    let after = (
        number(&warehouse, SUM).await,
        ask(&warehouse, in_order).await.unwrap()[0].columns().to_vec(),
    );
    assert_eq!(after, before);
    assert_eq!(after.1[0].len() as i64, READINGS / ENTRIES);
}

#[tokio::test]
async fn a_far_month_is_fetched_only_for_who_asks_for_it_and_never_believed() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = filled(folder.path(), 0..READINGS);
    let sum = number(&warehouse, SUM).await;
    let files = seal(&warehouse, march());
    let bucket = Arc::new(Elsewhere(folder.path().join("bucket"), AtomicUsize::new(0)));
    for file in &files {
        warehouse.move_out(file, true).unwrap();
    }
    warehouse.read_near(&BTreeSet::new()).unwrap();
    std::fs::rename(warehouse.lake_dir(), &bucket.0).unwrap();
    assert!(
        ask(&warehouse, ALL).await.unwrap_err().to_string().contains("copy it from another node")
    );

    warehouse.attach_bucket(Arc::clone(&bucket) as Arc<dyn Bucket>);
    let april = Cell::Time(march().span().end);
    let since =
        warehouse.reader().query(&format!("{ALL} WHERE ts >= ?"), vec![april]).await.unwrap();
    since.collect().await.unwrap();
    assert_eq!(
        number(&warehouse, &format!("{ALL} WHERE ts >= '2026-04-01'")).await,
        READINGS - 31 * 144 - 48
    );
    assert_eq!(number(&warehouse, &format!("{ALL} WHERE log_index > 30")).await, 0);
    assert_eq!(bucket.1.load(Ordering::Relaxed), 0);

    let whole = std::fs::read(bucket.0.join(files[1].path())).unwrap();
    std::fs::copy(bucket.0.join(files[0].path()), bucket.0.join(files[1].path())).unwrap();
    assert!(
        ask(&warehouse, ALL)
            .await
            .unwrap_err()
            .to_string()
            .contains("not the file that was sealed")
    );
    std::fs::write(bucket.0.join(files[1].path()), whole).unwrap();
    assert_eq!((number(&warehouse, ALL).await, number(&warehouse, SUM).await), (READINGS, sum));
    let events = table("sensor_event");
    let batches = export_history(&warehouse, events, 3, 5).await.unwrap().collect().await.unwrap();
    let rows = batches.iter().flat_map(|batch| batch_to_rows(events, batch).unwrap());
    assert_eq!(rows.count() as i64, 2 * READINGS / ENTRIES);
    assert_eq!(
        bucket.1.load(Ordering::Relaxed),
        3,
        "what was whole is kept for the next statement"
    );
}

#[tokio::test]
async fn a_damaged_file_keeps_no_warehouse_from_opening() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = filled(folder.path(), 0..READINGS);
    let files = seal(&warehouse, march());
    for file in &files {
        warehouse.move_out(file, true).unwrap();
    }
    for file in &files {
        std::fs::write(warehouse.lake_dir().join(file.path()), vec![0; file.bytes as usize])
            .unwrap();
    }
    drop(warehouse);
    let warehouse = open(folder.path());
    assert!(ask(&warehouse, ALL).await.unwrap_err().to_string().contains("missing or damaged"));
    assert!(number(&warehouse, &format!("{ALL} WHERE ts >= '2026-04-01'")).await > 0);
}

#[tokio::test]
async fn a_damaged_file_holds_no_later_month_up_and_reaches_no_peer() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = filled(folder.path(), 0..READINGS);
    let (files, later) = (seal(&warehouse, march()), seal(&warehouse, march().plus(1)));
    warehouse.move_out(&files[0], true).unwrap();
    let path = warehouse.lake_dir().join(files[0].path());
    let mut bytes = std::fs::read(&path).unwrap();
    bytes[100] ^= 1;
    std::fs::write(&path, &bytes).unwrap();
    let exported =
        async { export_history(&warehouse, table("sensor_event"), 0, 9).await?.collect().await };
    assert!(exported.await.unwrap_err().to_string().contains("missing or damaged"));
    std::fs::write(&path, vec![0; bytes.len()]).unwrap();
    warehouse.move_out(&later[0], true).unwrap();
    warehouse.read_near(&[files[0].path(), later[0].path()].into()).unwrap();
    assert_eq!(
        number(&warehouse, &format!("{ALL} WHERE ts >= '2026-04-01'")).await,
        READINGS - 31 * 144 - 48
    );
}
