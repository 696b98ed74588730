//! A day of the whole district, 13 million events in the order in which they arrive, replayed into three
//! nodes: until all are acknowledged, until every node has applied them, and until every warehouse has
//! them. The simulator runs meanwhile, on the same processors. Every two seconds there is a leak of gas
//! somewhere, also while the registers are loaded: somebody must be told at once, whatever else goes in.
//!
//! `make day`; `HEARTH_PEOPLE` is how many residents.

use crate::support::leaks::Leaks;
use crate::support::steady::{Call, quantiles};
use crate::support::trio;
use crate::support::trio::Trio;
use anyhow::Context as _;
use arrow::array::AsArray as _;
use arrow::datatypes::Int64Type;
use client::Client;
use proto::hearth::{BacktestRequest, Event, StatusResponse};
use simulate::{District, Feed, Plan};
use std::collections::HashSet;
use std::hash::{BuildHasher as _, RandomState};
use std::path::Path;
use std::time::{Duration, Instant};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;

const SEED: u64 = 11;
const DAY_US: i64 = 86_400_000_000;
const ROWS_AT_ONCE: usize = 5_000;
const EVENTS_AT_ONCE: usize = 1_000;
const IN_FLIGHT: usize = 12;
/// Requests that wait to be sent.
const AHEAD: usize = 16;
const EQUAL_WITHIN: Duration = Duration::from_mins(20);
/// As [`Leaks`] sends them.
const READINGS_OF_A_LEAK: i64 = 3;
/// Homes that gas leaks in, beside the district's.
const LEAKY_HOMES: u32 = 2_000;
/// Longer than any run.
const LATER: Duration = Duration::from_hours(24);
/// What is wanted.
const GOAL_S: f64 = 180.0;

pub(crate) fn main() -> anyhow::Result<()> {
    let people = benches::asked("HEARTH_PEOPLE")?.unwrap_or(416_000);
    let plan = Plan { people, days: 1, seed: SEED, ..Plan::default() };
    // The last day that is over; what is older than others' memory would be refused.
    let days = (replica::clock::now_us() - plan.start_us) / DAY_US - 1;
    let plan = Plan { start_us: plan.start_us + days * DAY_US, ..plan };
    let own = std::env::current_exe()?;
    // Beside the program, so that the logs lie on the disk that is measured.
    let folder = tempfile::tempdir_in(own.parent().unwrap_or(Path::new(".")))?;
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
    let nodes = runtime.block_on(Trio::start(folder.path()))?;
    println!("{}", runtime.block_on(measure(&nodes, &plan))?);
    for when in ["while all three nodes compact the day", "run again afterwards"] {
        println!("A backtest of home_hazard, {when}, {}", runtime.block_on(backtest(&nodes))?);
    }
    Ok(())
}

/// The active version of `home_hazard`, which reads the most events, over the day that was sent and until now.
async fn backtest(nodes: &Trio) -> anyhow::Result<String> {
    let (client, begun) = (Client::new(&nodes.members[0].grpc)?, Instant::now());
    let request =
        BacktestRequest { name: "home_hazard".into(), version: "4".into(), ..Default::default() };
    let mut updates = client::rpc!(client, models_client.backtest(request)).await?;
    let result = loop {
        if let Some(result) = updates.message().await?.context("the backtest's result")?.result {
            break result;
        }
    };
    let (seconds, rows) = (begun.elapsed().as_secs_f64(), result.versions[0].rows_scored);
    Ok(format!("scored {rows} rows in {seconds:.0} s. Goal: 60 s.\n"))
}

async fn measure(nodes: &Trio, plan: &Plan) -> anyhow::Result<String> {
    let district = District::generate(plan)?;
    let leader = &nodes.members[nodes.leader().await?];
    let all: Vec<&str> = nodes.members.iter().map(|member| member.grpc.as_str()).collect();
    let client = Client::new(&all.join(","))?;
    nodes.fill(LEAKY_HOMES).await?;
    let (end, until) = watch::channel(Instant::now() + LATER);
    let clients = watch::channel(client.clone()).1;
    let leaks = tokio::spawn(Leaks::new(LEAKY_HOMES).run(clients, until));

    let begun = Instant::now();
    let rows = load(&district, nodes).await?;
    let loaded = begun.elapsed();

    let begun = Instant::now();
    let (requests, waiting) = mpsc::channel(AHEAD);
    let simulator = std::thread::spawn(move || simulate(&district, &requests));
    let (events, mut took) = send(client, waiting).await?;
    let acknowledged = begun.elapsed();
    end.send_replace(Instant::now());
    let leaks = leaks.await??.told;
    let simulated = simulator.join().ok().context("the simulator failed")?;
    anyhow::ensure!(simulated.events == events, "not all of the day was sent");
    let different = simulated.different.len() as u64;

    let through = Client::new(&leader.grpc)?.applied_index().await?;
    let late = acknowledged + EQUAL_WITHIN;
    reached(nodes, (begun, late), |status| status.applied_index >= through).await?;
    let applied = begun.elapsed();
    reached(nodes, (begun, late), |status| status.recorded_index >= through).await?;
    let recorded = begun.elapsed();
    for member in &nodes.members {
        let mut flight =
            flight_client::Client::connect(&format!("http://{}", member.flight)).await?;
        flight.wait_for(through);
        let answered = flight.query("SELECT count(*) FROM sensor_event").await?;
        let batch = answered.batches.first().context("a count")?;
        let found = batch.column(0).as_primitive::<Int64Type>().value(0);
        let different = different as i64 + READINGS_OF_A_LEAK * leaks.len() as i64;
        anyhow::ensure!(found == different, "{found} events in a warehouse, not {different}");
    }

    took.sort_unstable();
    let ms = |share: f64| {
        let at = (took.len().saturating_sub(1) as f64 * share).round() as usize;
        took.get(at).copied().unwrap_or_default().as_secs_f64() * 1e3
    };
    let seconds = acknowledged.as_secs_f64();
    let (before, meanwhile): (Vec<Call>, Vec<Call>) =
        leaks.into_iter().partition(|leak| leak.due < begun);
    let told = |leaks: &[Call]| quantiles(leaks).map(|ms| format!("{ms:.0}")).join(", ");
    Ok(format!(
        "\nA day of {} residents, {events} events, {different} of them different, replayed into three nodes by \
         {IN_FLIGHT} requests of {EVENTS_AT_ONCE} in flight, with the simulator beside them\n\n\
         | acknowledged after | events/s | append p50, p99, longest | applied everywhere after | in every warehouse \
         after | goal |\n|--:|--:|--:|--:|--:|--:|\n\
         | {seconds:.0} s | {:.0} k | {:.0}, {:.0}, {:.0} ms | {:.0} s | {:.0} s | {GOAL_S:.0} s |\n\n\
         A leak was reported after p50, p99, longest: {} ms while {rows} rows of registers were loaded in {:.0} s \
         ({} leaks), {} ms while the day went in ({}). Goal: p99 1,000 ms.\n",
        plan.people,
        events as f64 / seconds / 1e3,
        ms(0.5),
        ms(0.99),
        ms(1.0),
        applied.as_secs_f64(),
        recorded.as_secs_f64(),
        told(&before),
        loaded.as_secs_f64(),
        before.len(),
        told(&meanwhile),
        meanwhile.len(),
    ))
}

/// Waits until every node says so.
async fn reached(
    nodes: &Trio,
    (begun, late): (Instant, Duration),
    is_so: impl Fn(&StatusResponse) -> bool,
) -> anyhow::Result<()> {
    for member in &nodes.members {
        let node = Client::new(&member.grpc)?;
        while !is_so(&node.status().await?) {
            anyhow::ensure!(begun.elapsed() < late, "node {} is far behind", member.id);
            tokio::time::sleep(trio::ASK_EVERY).await;
        }
    }
    Ok(())
}

/// Returns when every warehouse has the rows.
async fn load(district: &District, nodes: &Trio) -> anyhow::Result<usize> {
    let leader = &nodes.members[nodes.leader().await?];
    let mut flight = flight_client::Client::connect(&format!("http://{}", leader.flight)).await?;
    let mut count = 0;
    for table in District::tables() {
        let rows = district.rows(table.name).context("a table of the district")?;
        count += rows.len();
        for part in rows.chunks(ROWS_AT_ONCE) {
            flight.ingest_part(table.name, vec![warehouse::rows_to_batch(table, part)?]).await?;
        }
    }
    let through = Client::new(&leader.grpc)?.applied_index().await?;
    reached(nodes, (Instant::now(), EQUAL_WITHIN), |status| status.recorded_index >= through)
        .await?;
    Ok(count)
}

/// What was sent in all. The simulated sensors send some of their events twice.
#[derive(Default)]
struct Simulated {
    events: u64,
    /// Hashes of what tells one event from another.
    different: HashSet<u64>,
}

/// Makes the day's requests.
fn simulate(district: &District, requests: &mpsc::Sender<Vec<Event>>) -> Simulated {
    let mut feed = Feed::new(district, 0..1);
    let (mut sent, hasher) = (Simulated::default(), RandomState::new());
    loop {
        let arrived = std::iter::from_fn(|| feed.next_before(i64::MAX));
        let events: Vec<Event> =
            arrived.take(EVENTS_AT_ONCE).map(|arrival| arrival.event.into()).collect();
        let count = events.len() as u64;
        sent.different
            .extend(events.iter().map(|event| hasher.hash_one((&event.source, &event.event_id))));
        // Nobody takes them any more when sending has failed.
        if count == 0 || requests.blocking_send(events).is_err() {
            return sent;
        }
        sent.events += count;
    }
}

/// As services do: what was not answered is sent again, to whoever leads then.
async fn send(
    client: Client,
    mut waiting: mpsc::Receiver<Vec<Event>>,
) -> anyhow::Result<(u64, Vec<Duration>)> {
    let (mut events, mut took, mut open) = (0, Vec::new(), JoinSet::new());
    while let Some(part) = waiting.recv().await {
        if open.len() == IN_FLIGHT {
            took.extend(open.join_next().await.transpose()?.transpose()?);
        }
        events += part.len() as u64;
        let client = client.clone();
        open.spawn(async move {
            let begun = Instant::now();
            let answer = client.append(part).await?;
            anyhow::ensure!(answer.rejected.is_empty(), "{:?}", answer.rejected.first());
            Ok(begun.elapsed())
        });
    }
    while let Some(done) = open.join_next().await {
        took.push(done??);
    }
    Ok((events, took))
}
