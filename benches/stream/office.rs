//! The office's work beside the stream: an analyst renders one report after another, and a clerk imports a roster.

use super::district::District;
use super::run::{Load, Run};
use anyhow::Context as _;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The people on the roster, who are not in the district yet. Each import is undone before the next.
const ROSTER_PEOPLE: &str = "10000";

/// Gives the stream's figures, and how many reports and imports were begun meanwhile.
pub(super) async fn measure(
    district: &mut District,
    load: Load,
    folder: &Path,
) -> anyhow::Result<(Run, [usize; 2])> {
    let (analyst, clerk) = (district.cluster.command_line(), district.cluster.command_line());
    let files = format!("{}/office", folder.display());
    if !Path::new(&files).exists() {
        let size = ["--people", ROSTER_PEOPLE, "--days", "0", "--seed", "2"];
        clerk(&[&["simulate", "--office", "--out", &files], &size[..]].concat())?;
    }
    let reports = first_column(&analyst(&["report", "list", "--format", "raw-csv"])?);
    let is_over = Arc::new(AtomicBool::new(false));
    let reporting = repeat(&is_over, move |number| {
        analyst(&["report", "render", &reports[number % reports.len()], "--out", "-"])
    });
    let importing = repeat(&is_over, move |_| {
        let roster = format!("{files}/老年人花名册.xlsx");
        clerk(&["import", &roster, "--rejected", &format!("{files}/rejected.xlsx")])?;
        let imports = first_column(&clerk(&["import", "list", "--format", "raw-csv"])?);
        clerk(&["import", "undo", imports.first().context("no import is listed")?, "--yes"])
    });
    let run = district.median_of_runs(load).await;
    is_over.store(true, Ordering::Relaxed);
    let counts = [reporting.await??, importing.await??];
    district.settle().await?;
    Ok((run?, counts))
}

fn first_column(csv: &str) -> Vec<String> {
    csv.lines().skip(1).filter_map(|line| line.split(',').next()).map(str::to_owned).collect()
}

fn repeat(
    is_over: &Arc<AtomicBool>,
    work: impl Fn(usize) -> anyhow::Result<String> + Send + 'static,
) -> tokio::task::JoinHandle<anyhow::Result<usize>> {
    let is_over = Arc::clone(is_over);
    tokio::task::spawn_blocking(move || {
        let mut count = 0;
        while !is_over.load(Ordering::Relaxed) {
            work(count)?;
            count += 1;
        }
        Ok(count)
    })
}
