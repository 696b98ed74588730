//! Whatever is asked: it is described, or refused in one line, and the tables stay as they are.

use std::cell::RefCell;

use fuzz::{Said, Target, at_the_door, files, text};
use tokio::runtime::Runtime;
use warehouse::Reader;

use crate::folder::*;

thread_local! {
    /// A parser is a plain function: what it asks lies here.
    static ASKED: RefCell<Option<(Runtime, Reader)>> = const { RefCell::new(None) };
}

/// Without running it: a statement may take as long as a query may.
fn statement(input: &[u8]) -> Said {
    let sql = text(input)?;
    ASKED.with_borrow(|asked| {
        let (runtime, reader) = asked.as_ref().unwrap();
        runtime.block_on(reader.describe(sql)).map(drop).map_err(|error| error.to_string())
    })
}

#[test]
fn a_statement_is_described_or_refused() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = open(folder.path());
    let grid = table("grid");
    let recording = warehouse::Recording {
        through: 1,
        upserts: vec![(grid, vec![row(grid, 1)].into())],
        ..Default::default()
    };
    warehouse.record(&recording).unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    ASKED.set(Some((runtime, warehouse.reader())));
    let examples = [
        "SELECT grid_id, count(*) FROM grid WHERE leader_key = 'a;''b' GROUP BY ALL -- x",
        "EXPLAIN (FORMAT json) SELECT * FROM generate_series(1, 3) AS t(n)",
        "WITH a AS (SELECT list_transform([1, 2], x -> x + 1) AS b) SELECT unnest(b) FROM a /* c */",
        "SELECT E'a\\'b', $t$ it's; $t$, \"grid_id\" FROM grid;",
    ];
    let refused = ["DELETE FROM grid", "SELECT * FROM read_csv('x')", "SELECT 1; DELETE FROM grid"];
    let reports = files("reports/catalogue/shared", ".sql");
    Target::new("a statement", |input| statement(input).map_err(at_the_door))
        .taking(examples)
        .seeing(refused)
        .seeing(reports)
        .run();
    let (runtime, _) = ASKED.take().unwrap();
    assert_eq!(runtime.block_on(number(&warehouse, "SELECT count(*) FROM grid")), 1);
}
