//! hearth with the pipeline's one model and its features, without TLS, in turns with the flushed pipeline.
//! Deduplication, rules and history stay on.

use super::district::District;
use super::headline::{SUSTAINED_P99_MS, highest_rate, highest_rate_of, run_pipeline};
use super::run::{RUNS, Run};
use super::{HIGH, LOW, pipeline};
use crate::support::nats::Flush;
use std::path::{Path, PathBuf};

const MODEL: &str = "same_work";
const FILES: [(&str, &str); 2] = [
    ("manifest.toml", include_str!("same_work/manifest.toml")),
    ("view.toml", include_str!("same_work/view.toml")),
];

async fn start(program: PathBuf, folder: &Path, files: &str) -> anyhow::Result<District> {
    let package = folder.join(MODEL);
    std::fs::create_dir_all(&package)?;
    std::fs::copy(pipeline::MODEL, package.join("model.onnx"))?;
    for (name, text) in FILES {
        std::fs::write(package.join(name), text)?;
    }
    let mut district =
        District::load_program(program, &folder.join("nodes"), &["--bare"], files).await?;
    let cluster = &district.cluster;
    cluster.run(&["model", "push", &package.to_string_lossy(), "--author", "author"])?;
    cluster.run(&["model", "approve", MODEL, "1", "--actor", "approver"])?;
    cluster.run(&["model", "activate", MODEL, "1"])?;
    district.timed_model = Some(MODEL);
    district.settle().await?;
    Ok(district)
}

/// The figures of this program and, if there is one, of the older one.
fn print_row(name: &str, ours: &[f64], peer: Option<f64>) {
    let cell = |it: Option<f64>| it.map_or("not measured".to_owned(), |it| format!("{it:.2}"));
    let (current, older) = (ours.first().copied(), ours.get(1).copied());
    let ratio = current.zip(peer).map(|(current, peer)| current / peer);
    println!("| {name} | {} |", [current, peer, older, ratio].map(cell).join(" | "));
}

pub(super) async fn compare(folder: &Path, files: &str) -> anyhow::Result<()> {
    let mut districts = Vec::new();
    let programs = [Some(launcher::program()), benches::asked_path("HEARTH_OLDER")];
    for (number, program) in programs.into_iter().flatten().enumerate() {
        districts.push(start(program, &folder.join(format!("same-{number}")), files).await?);
    }
    let flush = Flush::strictest(folder)?;
    println!(
        "| the same work | hearth | the flushed pipeline | the older program | hearth by the pipeline |\n|---|--:|--:|--:|--:|"
    );
    for load in [LOW, HIGH] {
        let (mut ours, mut peer) = (vec![Vec::new(); districts.len()], Vec::new());
        for _ in 0..RUNS {
            for (district, runs) in districts.iter_mut().zip(&mut ours) {
                runs.push(district.run(load).await?);
                district.until_recorded().await?;
            }
            peer.push(run_pipeline(folder, &districts[0], (flush, load)).await?);
        }
        let (rate, [p50, p99]) = (load.events_per_second, Run::median(&peer).stored);
        let row = |name: &str, figure: &dyn Fn(Run) -> f64, peer| {
            let ours: Vec<_> = ours.iter().map(|runs| figure(Run::median(runs))).collect();
            print_row(&format!("{rate} a second: {name}"), &ours, peer);
        };
        row("stored score, p50, ms", &|it| it.stored[0], Some(p50));
        row("stored score, p99, ms", &|it| it.stored[1], Some(p99));
        row("processor us an event", &|it| it.cores * 1e6 / f64::from(rate), None);
        row("wake-ups an event", &|it| it.wake_ups_per_second / f64::from(rate), None);
    }
    let peer =
        highest_rate(async |load| run_pipeline(folder, &districts[0], (flush, load)).await).await;
    let mut ours = Vec::new();
    for district in &mut districts {
        ours.push(f64::from(highest_rate_of(district).await) / 1e3);
    }
    let name = format!("highest rate with a p99 under {SUSTAINED_P99_MS} ms, thousands a second");
    print_row(&name, &ours, Some(f64::from(peer) / 1e3));
    println!();
    Ok(())
}
