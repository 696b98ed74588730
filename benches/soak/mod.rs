//! A district at work for a quarter of an hour: 20,000 events a second into three nodes of 416,000 residents,
//! each node killed in turn, a leak of gas somewhere every two seconds. What is shown for each minute: what
//! an append took, how soon a case was told, and what memory each node holds. At the end every event is in
//! every warehouse once and every leak is one case. Then 200 clients ask for portraits while events go on.
//!
//! `make soak`; `HEARTH_HOMES` makes it smaller.

mod portraits;

use crate::support::leaks::Leaks;
use crate::support::steady::{Call, quantiles};
use crate::support::trio::{NODES, Trio};
use crate::support::{leaks, steady};
use anyhow::Context as _;
use arrow::array::AsArray as _;
use arrow::datatypes::Int64Type;
use benches::{EVENTS, Feed, PERIOD};
use client::Client;
use std::fmt::Write as _;
use std::path::Path;
use std::time::{Duration, Instant};
use tokio::sync::watch;

/// One resident and three devices each.
const HOMES: u32 = 416_000;
const MINUTE: Duration = Duration::from_mins(1);
/// In every second minute one node is killed at this second, the leader and a follower in turn.
const KILLED_AT: Duration = Duration::from_secs(20);
const AWAY: Duration = Duration::from_secs(5);
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// How long portraits are asked for at each pace.
const PORTRAITS: Duration = Duration::from_secs(15);
const PAUSES_MS: [u64; 3] = [1_000, 200, 0];
const EQUAL_WITHIN: Duration = Duration::from_mins(3);

pub(crate) fn main() -> anyhow::Result<()> {
    let minutes = benches::asked("HEARTH_MINUTES")?.map_or(15, u64::from);
    let own = std::env::current_exe()?;
    // Beside the program, so that the logs lie on the disk that is measured.
    let folder = tempfile::tempdir_in(own.parent().unwrap_or(Path::new(".")))?;
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
    // An odd number: in every second minute a node is killed, and after the last one all have to answer.
    println!("{}", runtime.block_on(measure(folder.path(), minutes.max(3) | 1))?);
    Ok(())
}

async fn measure(folder: &Path, minutes: u64) -> anyhow::Result<String> {
    let homes = benches::asked("HEARTH_HOMES")?.unwrap_or(HOMES);
    let mut nodes = Trio::start(folder).await?;
    let begun = Instant::now();
    nodes.fill(homes).await?;
    eprintln!("registers of {homes} homes in {:.0?}", begun.elapsed());
    let (leader_first, clients) = watch::channel(client(&nodes, 0)?);

    let begun = Instant::now();
    let until = begun + MINUTE * u32::try_from(minutes)?;
    let steady = tokio::spawn(appends((homes, "steady"), clients.clone(), until));
    let leaks = tokio::spawn(Leaks::new(homes).run(clients, watch::channel(until).1));
    let mut log = Vec::new();
    for minute in 0..minutes {
        let from = begun + MINUTE * u32::try_from(minute)?;
        let kill = (minute % 2 == 1).then_some(minute / 2);
        log.push(one_minute(&mut nodes, &leader_first, from, kill).await?);
        if steady.is_finished() && from + MINUTE < until {
            steady.await??;
            anyhow::bail!("the stream ended early");
        }
    }
    let (steady, different) = steady.await??;
    let leaks = leaks.await??;

    let run = Soak { begun, log, steady, different, leaks };
    // Shown even where a check fails.
    println!("{}", run.table(homes)?);
    // The leader's: a node that is behind has a lower one.
    let through = client(&nodes, nodes.leader().await?)?.applied_index().await?;
    let mut text = caught_up(&mut nodes, through).await?;
    text += &check(&nodes, through, run.different, &run.leaks).await?;

    text +=
        "\n| portraits beside 20 k events/s | a second | p50 ms | p95 ms |\n|---|--:|--:|--:|\n";
    let flights: Vec<String> = nodes.members.iter().map(|member| member.flight.clone()).collect();
    let until = Instant::now() + PORTRAITS * PAUSES_MS.len() as u32;
    let steady = tokio::spawn(appends((homes, "portraits"), leader_first.subscribe(), until));
    for pause in PAUSES_MS {
        text += &portraits::line(&flights, homes, Duration::from_millis(pause), PORTRAITS).await?;
    }
    steady.await??;
    Ok(text)
}

/// In the time of the day: as many events a second as are sent, each again until it is acknowledged.
async fn appends(
    (homes, source): (u32, &'static str),
    clients: watch::Receiver<Client>,
    until: Instant,
) -> anyhow::Result<(Vec<Call>, u64)> {
    let step_us = PERIOD.as_micros() as i64 / EVENTS as i64;
    let mut feed = Feed::new(homes, replica::clock::now_us(), source).every(step_us);
    let append = |events| {
        let clients = clients.clone();
        async move {
            let client = clients.borrow().clone();
            Ok(client.append(events).await?)
        }
    };
    let calls = steady::run(&mut feed, (EVENTS, PERIOD), until, append).await?;
    Ok((calls, feed.sent()))
}

/// The calls of the minute that begins then.
fn within(calls: &[Call], from: Instant) -> impl Iterator<Item = &Call> {
    calls.iter().filter(move |call| call.due >= from && call.due < from + MINUTE)
}

fn shown<'a>(calls: impl IntoIterator<Item = &'a Call>) -> String {
    let all = quantiles(calls);
    all.map(|ms| if ms.is_nan() { "-".to_owned() } else { format!("{ms:.1}") }).join(", ")
}

/// What a run has come to.
struct Soak {
    begun: Instant,
    /// By minute: who was killed, and the most memory that each node held.
    log: Vec<(String, [u64; NODES])>,
    steady: Vec<Call>,
    /// Different events that were sent, whatever how often.
    different: u64,
    leaks: leaks::Outcome,
}

impl Soak {
    fn table(&self, homes: u32) -> anyhow::Result<String> {
        let Self { begun, log, steady, leaks, .. } = self;
        let begun = *begun;
        let minutes = log.len();
        let mut text = format!(
            "\n{homes} residents, {} devices, 20 k events/s for {minutes} minutes into three nodes\n\n\
         | minutes | append p50, p99, longest ms | leak reported p50, p99, longest ms |\n|---|---|---|\n",
            homes * 3
        );
        for (minute, (killed, resident)) in log.iter().enumerate() {
            let from = begun + MINUTE * u32::try_from(minute)?;
            eprintln!(
                "| {} | {killed} | {} | {} | {} | {resident:?} |",
                minute + 1,
                within(steady, from).count() * EVENTS / 1_000,
                shown(within(steady, from)),
                shown(within(&leaks.told, from)),
            );
        }
        for (what, killed) in [("no kill", false), ("a kill", true)] {
            let minutes =
                log.iter().enumerate().filter(|(_, (victim, _))| victim.is_empty() != killed);
            let begins: Vec<Instant> =
                minutes.map(|(minute, _)| begun + MINUTE * minute as u32).collect();
            let told = begins.iter().flat_map(|from| within(&leaks.told, *from));
            let appends = begins.iter().flat_map(|from| within(steady, *from));
            let _ = writeln!(text, "| with {what} | {} | {} |", shown(appends), shown(told));
        }
        let most = |minutes: &[(String, [u64; NODES])]| {
            minutes.iter().flat_map(|(_, resident)| *resident).max().unwrap_or(0)
        };
        let third = log.len() / 3;
        let _ = writeln!(
            text,
            "\nMost resident memory of a node: {} MB in the second third, {} MB in the last.",
            most(&log[third..2 * third]),
            most(&log[2 * third..])
        );
        Ok(text)
    }
}

/// Holds the nodes, kills one if it is told to, and says which, and the most memory that each held.
async fn one_minute(
    nodes: &mut Trio,
    leader_first: &watch::Sender<Client>,
    from: Instant,
    kill: Option<u64>,
) -> anyhow::Result<(String, [u64; NODES])> {
    let mut most = [0; NODES];
    let (mut said, mut away) = (String::new(), None);
    let mut leader = None;
    while from.elapsed() < MINUTE {
        if let Ok(now) = nodes.leader().await
            && leader.replace(now) != Some(now)
        {
            leader_first.send_replace(client(nodes, now)?);
        }
        if let (Some(kill), true, Some(leading)) = (kill, from.elapsed() >= KILLED_AT, leader)
            && said.is_empty()
        {
            let victim = if kill % 2 == 0 { leading } else { (leading + 1) % NODES };
            let role = if victim == leading { "leader" } else { "follower" };
            said = format!("{} ({role})", victim + 1);
            nodes.kill(victim);
            away = Some(victim);
        }
        if let Some(victim) = away
            && from.elapsed() >= KILLED_AT + AWAY
        {
            nodes.spawn(victim);
            away = None;
        }
        for (node, most) in most.iter_mut().enumerate() {
            *most = benches::resident_mb(nodes.children[node].0.id()).unwrap_or(0).max(*most);
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
    eprintln!("minute over: {said} {most:?}");
    Ok((said, most))
}

/// All nodes, the one that leads first.
fn client(nodes: &Trio, leader: usize) -> anyhow::Result<Client> {
    let turned = (0..NODES).map(|step| nodes.members[(leader + step) % NODES].grpc.as_str());
    Ok(Client::new(&turned.collect::<Vec<_>>().join(","))?)
}

/// A node fills its warehouse on threads that give way, here also to the other nodes. So the one that was killed last
/// may still be far behind.
async fn caught_up(nodes: &mut Trio, through: u64) -> anyhow::Result<String> {
    let begun = Instant::now();
    for (member, launcher::Running(child)) in nodes.members.iter().zip(&mut nodes.children) {
        let client = Client::new(&member.grpc)?;
        while !client.status().await.is_ok_and(|status| status.recorded_index >= through) {
            let (node, ended) = (member.id, child.try_wait()?);
            anyhow::ensure!(ended.is_none(), "node {node} has ended by itself: {ended:?}");
            anyhow::ensure!(begun.elapsed() < EQUAL_WITHIN, "node {node} does not catch up");
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }
    Ok(format!(
        "Every warehouse has caught up {} s after the last event.\n",
        begun.elapsed().as_secs()
    ))
}

/// Every event once and every leak one case, on every node, and how soon that was so.
async fn check(
    nodes: &Trio,
    through: u64,
    events: u64,
    leaks: &leaks::Outcome,
) -> anyhow::Result<String> {
    let begun = Instant::now();
    let leaks_made = leaks.homes.len() as i64;
    let homes: Vec<String> = leaks.homes.iter().map(|home| format!("'{home}'")).collect();
    let steady = "FROM sensor_event WHERE source = 'steady'";
    let cases =
        format!("FROM alert WHERE kind = 'gas_leak' AND dwelling_id IN ({})", homes.join(","));
    let numbers = (events * (events + 1) / 2) as i64;
    let checks = [
        ("events", events as i64, format!("SELECT count(*) {steady}")),
        // Each has a number of its own.
        ("for the sum of their numbers", numbers, format!("SELECT sum(seq)::BIGINT {steady}")),
        ("cases of leaks", leaks_made, format!("SELECT count(*) {cases}")),
        ("homes of these", leaks_made, format!("SELECT count(DISTINCT dwelling_id) {cases}")),
        ("cases of level 3", leaks_made, format!("SELECT count(*) {cases} AND level = 3")),
    ];
    let mut text = String::new();
    for (node, member) in nodes.members.iter().enumerate() {
        let address = format!("http://{}", member.flight);
        let mut flight = flight_client::Client::connect(&address).await?;
        flight.wait_for(through);
        for (what, wanted, sql) in &checks {
            let answered = tokio::time::timeout(EQUAL_WITHIN, flight.query(sql)).await??;
            let batch = answered.batches.first().context("a count")?;
            let found = batch.column(0).as_primitive::<Int64Type>().value(0);
            anyhow::ensure!(found == *wanted, "node {}: {found} {what}, not {wanted}", node + 1);
        }
    }
    let _ = writeln!(
        text,
        "\nOn every node: {events} events, each once; {leaks_made} leaks, each one case, escalated to level 3 \
         (looked up in {:.0?}).",
        begun.elapsed()
    );
    for (node, each) in nodes.visible().await? {
        eprintln!(
            "Until an event can be read at node {node}, from {}: p50 {} ms, p99 {} ms.",
            each.from,
            each.p50_us / 1_000,
            each.p99_us / 1_000
        );
    }
    Ok(text)
}
