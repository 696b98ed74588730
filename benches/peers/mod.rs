//! Events made durable on three nodes: hearth beside etcd and NATS JetStream, one after the other and
//! then in turns, all processes and the one client on this machine, logs on one disk.
//!
//! Every loop is closed: the next request begins when one is answered. A peer that is not on the PATH is
//! left out, and the table says so.

mod leader;

use crate::support::etcd::{self, Etcd};
use crate::support::load::{Load, REPETITIONS, Row, System, measure, stream, table};
use crate::support::nats::{Flush, Nats};
use crate::support::stages::Stages;
use crate::support::{nats, servers, stages};
use benches::Feed;
use leader::Hearth;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

const NODES: usize = 3;
/// Of the systems that take many events at once.
const BATCH_EVENTS: usize = 500;
const BATCHES_IN_FLIGHT: [usize; 3] = [4, 8, 16];
const ETCD_PUTS_IN_FLIGHT: usize = 256;
const ETCD_TRANSACTIONS_IN_FLIGHT: usize = 16;
const NATS_IN_FLIGHT: usize = 500;
/// More only wait longer where each one is flushed by itself.
const NATS_FLUSHED_IN_FLIGHT: usize = 64;
const OPAQUE_IN_FLIGHT: usize = 8;
/// What is wanted of hearth.
const GOAL_EVENTS: f64 = 100_000.0;
const GOAL_P99_US: f64 = 100_000.0;
const GOAL_BY_ETCD: u32 = 5;
const GOAL_BY_NATS: u32 = 2;
/// Of all processors; with more of them somewhere else a run says little.
const OTHERS_MAX: f64 = 0.1;
const OPAQUE: &str = "500 events packed into one value, opaque to the server";

pub(crate) fn main() -> anyhow::Result<()> {
    let own = std::env::current_exe()?;
    // Beside the program, so that the logs lie on the disk that is measured.
    let folder = tempfile::tempdir_in(own.parent().unwrap_or(Path::new(".")))?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let text = runtime.block_on(compare(folder.path()))?;
    println!("{text}");
    Ok(())
}

async fn compare(folder: &Path) -> anyhow::Result<String> {
    let now_us = replica::clock::now_us();
    let (mut rows, said) = hearth(folder, now_us).await?;
    let mut text = said + &verdict(&rows);
    for (peer, outcome) in [
        (etcd::PROGRAM, etcd(&mut rows, folder, now_us).await),
        (nats::PROGRAM, nats(&mut rows, folder, now_us).await),
    ] {
        if let Err(error) = outcome {
            // Writing into a string cannot fail.
            let _ = writeln!(text, "{peer} is left out or cut short: {error:#}.");
        }
    }
    let nats = async |folder: &Path| Nats::start(folder, Flush::Later);
    for said in [
        in_turns(("etcd", GOAL_BY_ETCD), Etcd::start, &rows, folder).await,
        in_turns(("NATS", GOAL_BY_NATS), nats, &rows, folder).await,
    ] {
        text += &said.unwrap_or_else(|error| format!("The turns are cut short: {error:#}.\n"));
    }
    Ok(format!(
        "\nThe same events made durable on {NODES} nodes by one client on the same machine; the \
         median of {REPETITIONS} runs\n\n{}\n{text}\
         hearth checks, deduplicates and applies each event before it answers; etcd and NATS keep bytes.\n",
        table(&rows)
    ))
}

/// Each peer's logs are gone before the next one starts.
fn room(folder: &Path, name: &str) -> anyhow::Result<PathBuf> {
    let room = folder.join(name);
    std::fs::create_dir(&room)?;
    Ok(room)
}

/// Also gives the table of processor time by stage, over all its runs, and what calls take at half of the most.
async fn hearth(folder: &Path, now_us: i64) -> anyhow::Result<(Vec<Row>, String)> {
    let folder = room(folder, "hearth")?;
    let mut hearth = Hearth::start(&folder, now_us).await?;
    let pids = hearth.pids().to_vec();
    let stages = || pids.iter().map(|pid| Stages::of(*pid)).collect::<Result<Vec<_>, _>>();
    let before = stages()?;
    let mut feed = stream(now_us);
    let mut rows = Vec::new();
    for in_flight in BATCHES_IN_FLIGHT {
        let load = Load {
            system: "hearth".to_owned(),
            durability: "flushed on a majority before the answer".to_owned(),
            request: "500 events",
            events: BATCH_EVENTS,
            opaque: false,
            in_flight,
        };
        rows.push(measure(&mut hearth, &mut feed, load, &folder).await?);
    }
    hearth.settle().await?;
    let by_stage = stages::table(&before, &stages()?, (hearth.events, "an event"));
    let most = best(&rows, "hearth").map_or(0.0, middle_rate);
    let said = format!("{by_stage}\n{}", hearth.at_half_of(most).await?);
    drop(hearth);
    std::fs::remove_dir_all(&folder)?;
    Ok((rows, said))
}

async fn etcd(rows: &mut Vec<Row>, folder: &Path, now_us: i64) -> anyhow::Result<()> {
    let version = servers::version(etcd::PROGRAM)?;
    let folder = room(folder, "etcd")?;
    let mut etcd = Etcd::start(&folder).await?;
    let mut feed = stream(now_us);
    for (request, events, opaque, in_flight) in [
        ("1 put", 1, false, ETCD_PUTS_IN_FLIGHT),
        ("1 transaction of 128 puts", etcd::TRANSACTION_MAX, false, ETCD_TRANSACTIONS_IN_FLIGHT),
        (OPAQUE, BATCH_EVENTS, true, OPAQUE_IN_FLIGHT),
    ] {
        let load = Load {
            system: format!("etcd {version}"),
            durability: "flushed on a majority before the answer".to_owned(),
            request,
            events,
            opaque,
            in_flight,
        };
        rows.push(measure(&mut etcd, &mut feed, load, &folder).await?);
    }
    drop(etcd);
    Ok(std::fs::remove_dir_all(&folder)?)
}

async fn nats(rows: &mut Vec<Row>, folder: &Path, now_us: i64) -> anyhow::Result<()> {
    let version = servers::version(nats::PROGRAM)?;
    let folder = room(folder, "nats")?;
    let strictest = Flush::strictest(&folder)?;
    let one = ("1 message", 1, false);
    let packed = (OPAQUE, BATCH_EVENTS, true);
    let loads = [
        (Flush::Later, vec![(one, NATS_IN_FLIGHT)]),
        (strictest, vec![(one, NATS_FLUSHED_IN_FLIGHT), (packed, OPAQUE_IN_FLIGHT)]),
    ];
    for (flush, loads) in loads {
        let folder = room(&folder, &rows.len().to_string())?;
        let mut nats = Nats::start(&folder, flush)?;
        let mut feed = stream(now_us);
        for ((request, events, opaque), in_flight) in loads {
            let load = Load {
                system: format!("NATS JetStream {version}, R3"),
                durability: flush.words(&version),
                request,
                events,
                opaque,
                in_flight,
            };
            rows.push(measure(&mut nats, &mut feed, load, &folder).await?);
        }
        drop(nats);
        std::fs::remove_dir_all(&folder)?;
    }
    Ok(())
}

/// The row in which a system took the most single events.
fn best<'a>(rows: &'a [Row], system: &str) -> Option<&'a Row> {
    let own = rows.iter().filter(|row| !row.load.opaque && row.load.system.starts_with(system));
    own.max_by(|one, other| middle_rate(one).total_cmp(&middle_rate(other)))
}

/// Events a second.
fn middle_rate(row: &Row) -> f64 {
    row.of(|run| run.events_per_second)[1]
}

/// Whether this run shows what is wanted of hearth.
fn verdict(hearth: &[Row]) -> String {
    let good = |row: &Row| {
        let all = row.runs.iter();
        all.filter(|run| run.events_per_second >= GOAL_EVENTS && run.p99_us <= GOAL_P99_US).count()
    };
    let most = hearth.iter().map(good).max().unwrap_or_default();
    let word = match most {
        0 => "NOT MET in this run",
        REPETITIONS => "MET in this run",
        _ => "MET IN PART: not every repetition made it",
    };
    let each: Vec<_> = hearth
        .iter()
        .map(|row| format!("{} in flight {} of {REPETITIONS}", row.load.in_flight, good(row)))
        .collect();
    let others = hearth.iter().map(|row| row.of(|run| run.others)[2]).fold(0.0, f64::max);
    let busy = if others > OTHERS_MAX { ": repeat it on a quiet machine" } else { "" };
    format!(
        "Goal of hearth, {GOAL_EVENTS:.0} events/s and a p99 of at most {:.0} ms: {word} ({}). \
         Meanwhile others had up to {:.0} % of the processors{busy}.\n",
        GOAL_P99_US / 1_000.0,
        each.join(", "),
        others * 100.0
    )
}

/// The events a second of hearth by those of a peer, both new, each asked for single events as it has taken the most.
/// They take turns, since a machine's speed moves by a third within minutes. Nothing where the peer has no rows.
async fn in_turns<S: System>(
    (name, goal): (&str, u32),
    start: impl AsyncFnOnce(&Path) -> anyhow::Result<S>,
    rows: &[Row],
    folder: &Path,
) -> anyhow::Result<String> {
    let load = |name| best(rows, name).map(|row| &row.load);
    let (Some(our_load), Some(their_load)) = (load("hearth"), load(name)) else {
        return Ok(String::new());
    };
    let (room, now_us) = (tempfile::tempdir_in(folder)?, replica::clock::now_us());
    let (mut peer, mut theirs) = (start(room.path()).await?, stream(now_us));
    let (mut hearth, mut ours) = (Hearth::start(room.path(), now_us).await?, stream(now_us));
    let mut turns = Vec::new();
    for _ in 0..REPETITIONS {
        // The peer does not share the processors with what the warehouses have left to do.
        hearth.settle().await?;
        let by_peer = turn(&mut peer, &mut theirs, their_load, folder).await?;
        let by_hearth = turn(&mut hearth, &mut ours, our_load, folder).await?;
        turns.push(by_hearth / by_peer);
    }
    let turns = crate::support::latency::middle(turns);
    Ok(format!(
        "In turns, hearth takes {turns:.1} times the events of {name}; the goal is {goal}.\n"
    ))
}

/// Thousands of events a second in the last of some runs, beside what the others have left to do.
async fn turn<S: System>(
    system: &mut S,
    feed: &mut Feed,
    load: &Load,
    folder: &Path,
) -> anyhow::Result<f64> {
    let row = measure(system, feed, load.clone(), folder).await?;
    Ok(row.runs.last().map_or(0.0, |run| run.events_per_second) / 1_000.0)
}
