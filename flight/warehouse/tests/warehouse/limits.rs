//! What one caller and one query may take.

use crate::folder::*;
use std::time::Duration;
use warehouse::{Error, Settings, WAREHOUSE_FILE, Warehouse};

const SORT: &str = "SELECT md5(range::VARCHAR) AS a FROM range(6000000) ORDER BY a";

#[tokio::test]
async fn one_caller_leaves_places_for_the_others() {
    let folder = tempfile::tempdir().unwrap();
    let limits = Settings { queue_time_max: Duration::from_millis(50), ..settings() };
    let warehouse = Warehouse::open(&folder.path().join(WAREHOUSE_FILE), limits).unwrap();
    let (reader, mut unread) = (warehouse.reader().for_caller("li"), Vec::new());
    let refusal = loop {
        match reader.query("FROM range(100000000)", Vec::new()).await {
            Ok(answer) => unread.push(answer),
            Err(error) => break error.to_string(),
        }
    };
    assert!(unread.len() == 3 && refusal.contains("3 of your queries"), "{refusal}");
    warehouse.reader().for_caller("wang").query("SELECT 1", Vec::new()).await.unwrap();
}

#[tokio::test]
async fn a_query_whose_reader_has_stalled_is_listed_and_can_be_cancelled() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = Warehouse::open(&folder.path().join(WAREHOUSE_FILE), settings()).unwrap();
    let reader = warehouse.reader().for_caller("li");
    let unread = reader.query("SELECT 'Wang' FROM range(100000000)", Vec::new()).await.unwrap();
    let [query] = warehouse.running_queries().try_into().unwrap();
    assert_eq!(query.caller.as_deref(), Some("li"));
    assert_eq!(query.redacted_sql(), "SELECT ? FROM range(?)");
    query.cancel();
    assert!(matches!(unread.collect().await, Err(Error::Cancelled)));
    assert!(warehouse.running_queries().is_empty());
}

#[tokio::test]
async fn a_sort_spills_neither_past_its_limit_nor_into_the_reserve() {
    let small = Settings { memory_bytes_max: 64 << 20, ..settings() };
    for (limits, cause) in [
        (Settings { spill_bytes_max: 8 << 20, ..small.clone() }, "max_temp_directory_size"),
        (Settings { disk_reserve_bytes: u64::MAX, ..small }, "the disk has no space"),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let warehouse = Warehouse::open(&folder.path().join(WAREHOUSE_FILE), limits).unwrap();
        let sorted = async { warehouse.reader().query(SORT, Vec::new()).await?.collect().await };
        let error = sorted.await.map(drop).unwrap_err();
        assert!(matches!(&error, Error::TooMuch(why) if why.contains(cause)), "{error}");
        assert_eq!(number(&warehouse, "SELECT sum(range)::BIGINT FROM range(5)").await, 10);
    }
}

/// The sum of what a sweep makes of each key's newest moment. Reading `n` has the value `n`, and the keys take turns.
fn swept_sum(keys: u32, readings: u32) -> String {
    format!(
        "WITH blocks AS (SELECT is_moment, unnest(packed) FROM (\
         SELECT true AS is_moment, unnest(hearth_pack(range, range, 9000000, 0)) AS packed FROM range({keys}) UNION ALL \
         SELECT false, unnest(hearth_pack(range % {keys}, 0, range, 0, 1, range * 1000000, 0, 1)) FROM range({readings}))) \
         SELECT sum(swept.features[1])::BIGINT FROM (SELECT unnest(hearth_sweep('0:sum:1d', moments, readings, [])) AS swept \
         FROM (SELECT list(block) FILTER (is_moment) AS moments, list(block) FILTER (NOT is_moment) AS readings \
         FROM blocks GROUP BY bucket))"
    )
}

#[tokio::test]
async fn a_sweep_limits_the_readings_of_one_key_and_not_those_of_all() {
    let folder = tempfile::tempdir().unwrap();
    let limits = Settings { memory_bytes_max: 64 << 20, ..settings() };
    let warehouse = Warehouse::open(&folder.path().join(WAREHOUSE_FILE), limits).unwrap();
    assert_eq!(number(&warehouse, &swept_sum(1, 524_288)).await, 524_288 * 524_287 / 2);
    let error = ask(&warehouse, &swept_sum(1, 524_289)).await.unwrap_err();
    assert!(matches!(&error, Error::TooMuch(why) if why.contains("may hold 524288")), "{error}");
    assert_eq!(number(&warehouse, &swept_sum(300, 524_289)).await, 524_289 * 524_288 / 2);
}

/// As nested loops it would compare 250 billion pairs, and run out of time.
#[tokio::test]
async fn an_asof_join_of_more_rows_than_expected_is_not_quadratic() {
    let folder = tempfile::tempdir().unwrap();
    let sql = "SELECT sum(a.n - b.n)::BIGINT FROM (SELECT unnest(range(500000)) AS n) AS a \
               ASOF JOIN (SELECT range * 2 AS n FROM range(500000)) AS b ON a.n >= b.n";
    assert_eq!(number(&open(folder.path()), sql).await, 250_000);
}
