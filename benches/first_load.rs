//! The registers of a whole district into one new node by `hearth load`, until all of them can be queried; beside
//! DuckDB alone, which reads the same files into the same tables and keeps no log, no rows in memory and no history.
//!
//! `make day`; `HEARTH_PEOPLE` is how many residents.

use crate::support::cluster::Cluster;
use crate::support::stages;
use crate::support::stages::Stages;
use anyhow::Context as _;
use schema::civil;
use std::path::Path;
use std::time::Instant;
use warehouse::{Settings, WAREHOUSE_FILE, Warehouse};

/// What is wanted: of DuckDB's time.
const GOAL: f64 = 2.0;

pub(crate) fn main() -> anyhow::Result<()> {
    let people = benches::asked("HEARTH_PEOPLE")?.unwrap_or(416_000);
    let own = std::env::current_exe()?;
    // Beside the program, so that the logs lie on the disk that is measured.
    let folder = tempfile::tempdir_in(own.parent().unwrap_or(Path::new(".")))?;
    let district = folder.path().join("district");
    let files = district.to_str().context("the folder's name is no text")?;
    let node = Cluster::start(1, folder.path())?;
    eprintln!("first_load: making the registers of {people} residents");
    node.run(&["simulate", "--people", &people.to_string(), "--days", "0", "--out", files])?;
    // The baseline reads only the current registers.
    let past = district.join("past");
    if past.exists() {
        std::fs::remove_dir_all(past)?;
    }

    eprintln!("first_load: hearth load");
    let (before, begun) = (Stages::of(node.pids[0])?, Instant::now());
    let said = node.run(&["load", files])?;
    let seconds = begun.elapsed().as_secs_f64();
    let after = Stages::of(node.pids[0])?;
    eprintln!("first_load: restart");
    let restart = crate::restart::measure(node)?;

    eprintln!("first_load: DuckDB alone");
    let (rows, alone) = duckdb_alone(&district, folder.path())?;
    anyhow::ensure!(said.starts_with(&format!("{rows} rows;")), "not {rows} rows: {said}");
    println!(
        "\n{rows} rows of {people} residents went into one node in {seconds:.0} s. That is \
         {:.1} times the {alone:.1} s of DuckDB alone; the goal is {GOAL:.0}.\n\n{}\n{restart}",
        seconds / alone,
        stages::table(&[before], &[after], (rows as usize, "a row"))
    );
    Ok(())
}

/// How many rows there are, and the seconds until they are packed in a file.
fn duckdb_alone(district: &Path, folder: &Path) -> anyhow::Result<(u64, f64)> {
    let warehouse = Warehouse::open(&folder.join(WAREHOUSE_FILE), Settings::default())?;
    let (mut rows, begun) = (0, Instant::now());
    for table in civil::TABLES {
        let file = district.join("tables").join(format!("{}.parquet", table.name));
        if file.exists() {
            rows += warehouse.load_parquet(table, &file)?;
        }
    }
    warehouse.checkpoint()?;
    Ok((rows, begun.elapsed().as_secs_f64()))
}
