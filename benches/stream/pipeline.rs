//! What one would build instead: NATS JetStream with three replicas, a consumer with Redis and ONNX Runtime, and
//! a second stream for the scores.
//!
//! It does less than hearth: one logistic model over the last reading of each kind, with no windows, rules,
//! deduplication, reasons or history, and its features are neither replicated nor on disk.

use super::run::{Load, RUN, Run, latency, open_loop};
use super::traffic::{Stopwatch, Traffic, dwelling_of};
use crate::support::nats::{Connection, Flush, Nats};
use crate::support::onnx;
use crate::support::rivals::Redis;
use parking_lot::Mutex;
use prost::Message as _;
use proto::hearth::{AppendRequest, Event};
use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

/// A logistic regression of the size of `home_hazard`, which itself is no ONNX file.
pub(super) const MODEL: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../models/zoo/subsidy_triage/model.onnx");
const WIDTH: usize = 9;
/// The consumer takes the messages that are waiting together, until it has so many events.
const BATCH_EVENTS: usize = 1_000;
/// The kinds that are read, each with the value above which it counts as a danger.
const KINDS: [(&str, f32); 5] =
    [("respiration", 23.0), ("motion", 1.0), ("gas", 1.0), ("door", 1.0), ("heartbeat", 1.0)];

pub(super) fn runner() -> anyhow::Result<onnx::Runner> {
    Ok(onnx::runners(Path::new(MODEL), &onnx::library()?, 1)?.remove(0))
}

/// The score of a home after this reading, if its other readings are ordinary.
pub(super) fn score_after(runner: &mut onnx::Runner, event: &Event) -> anyhow::Result<f32> {
    let mut row = [0.0; WIDTH];
    for (cell, (kind, limit)) in row.iter_mut().zip(KINDS) {
        if event.kind == kind {
            *cell = (event.value() as f32 - limit).max(0.0);
        }
    }
    Ok(onnx::run(runner, &row, 1)?[0])
}

/// From sending an event until a subscriber has its score.
pub(super) async fn measure(
    folder: &Path,
    (flush, load): (Flush, Load),
    mut traffic: Traffic,
) -> anyhow::Result<Run> {
    let (folder, runner) = (tempfile::tempdir_in(folder)?, runner()?);
    let (nats, redis) = (Nats::start(folder.path(), flush)?, Redis::start(folder.path()).await?);
    let (events, mut scores) = (nats.consumer("events")?, nats.consumer("scores")?);
    let (port, stopwatch) = (redis.port, Arc::new(Stopwatch::default()));
    // Both threads end with an error when the servers stop.
    let consumer = std::thread::spawn(move || consume(events, port, runner));
    let timed = Arc::clone(&stopwatch);
    std::thread::spawn(move || -> anyhow::Result<()> {
        loop {
            let (_, body) = scores.delivery()?;
            String::from_utf8(body)?
                .lines()
                .filter_map(|line| line.split(' ').next())
                .for_each(|key| timed.stop(key));
        }
    });
    let (publisher, mut run) = (Arc::new(Mutex::new(nats.connect("events")?)), Run::default());
    // The first round warms the servers up.
    for duration in [RUN / 10, RUN] {
        let until = Instant::now() + duration;
        let prepare = |due| {
            let (events, probe) =
                (due < until).then(|| traffic.request(load.events_per_request))?;
            if let Some(dwelling) = probe {
                stopwatch.start(dwelling, due);
            }
            let (publisher, request) =
                (Arc::clone(&publisher), AppendRequest { events, ..AppendRequest::default() });
            Some(async move { publisher.lock().post("events", &request.encode_to_vec()) })
        };
        open_loop(load.period(), &[], prepare).await?;
        if consumer.is_finished() {
            anyhow::bail!("the consumer has ended: {:?}", consumer.join());
        }
        run.stored = latency(&stopwatch.finish().await?);
    }
    eprintln!("stream: pipeline, {load:?}: {:.1?}", run.stored);
    Ok(run)
}

/// The events that have arrived, and the subject that acknowledges them all.
fn next_batch(nats: &mut Connection) -> anyhow::Result<(String, Vec<Event>)> {
    let mut events = Vec::new();
    loop {
        let (ack, body) = nats.delivery()?;
        events.extend(AppendRequest::decode(body.as_slice())?.events);
        if events.len() >= BATCH_EVENTS || !nats.has_delivery() {
            return Ok((ack, events));
        }
    }
}

/// For each batch: one round trip to Redis, one run of the model, and one message if scores have changed.
fn consume(mut nats: Connection, redis_port: u16, mut runner: onnx::Runner) -> anyhow::Result<()> {
    let mut redis =
        redis::Client::open(format!("redis://127.0.0.1:{redis_port}/"))?.get_connection()?;
    let quiet = onnx::run(&mut runner, &[0.0; WIDTH], 1)?[0];
    let mut raised: HashMap<String, f32> = HashMap::new();
    loop {
        let (ack, events) = next_batch(&mut nats)?;
        let (mut pipe, mut homes) = (redis::pipe(), Vec::new());
        for event in events {
            let Some(at) = KINDS.iter().position(|(kind, _)| *kind == event.kind) else { continue };
            let home = dwelling_of(&event.device_id);
            pipe.setrange(&home, 4 * at as isize, &(event.value() as f32).to_le_bytes()[..])
                .ignore()
                .get(&home);
            homes.push(home);
        }
        let mut rows = vec![0.0; homes.len() * WIDTH];
        for (row, packed) in rows.chunks_mut(WIDTH).zip(pipe.query::<Vec<Vec<u8>>>(&mut redis)?) {
            for ((cell, bytes), (_, limit)) in row.iter_mut().zip(packed.as_chunks().0).zip(KINDS) {
                *cell = (f32::from_le_bytes(*bytes) - limit).max(0.0);
            }
        }
        let mut changed = Vec::new();
        for (score, home) in onnx::run(&mut runner, &rows, homes.len())?.into_iter().zip(homes) {
            if (score - raised.get(&home).unwrap_or(&quiet)).abs() > 1e-5 {
                changed.push(format!("{home} {score}"));
                raised.insert(home, score);
            }
        }
        if !changed.is_empty() {
            nats.post("scores", changed.join("\n").as_bytes())?;
        }
        nats.post(&ack, b"")?;
    }
}
