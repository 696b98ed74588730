//! Keeps the scores that calls were answered with, so that an outcome can refer to them later. They reach the
//! log in the background, and only where they differ from what is recorded already.

use crate::Inference;
use parking_lot::Mutex;
use scores::ServedScore;
use serving::Loaded;
use state::Command;
use std::collections::{HashMap, VecDeque};
use std::hash::BuildHasher as _;
use std::sync::Arc;
use std::time::Duration;

pub(crate) const FLUSH_EVERY: Duration = Duration::from_millis(100);
/// Scores that wait for the log. More are dropped, with a warning.
const WAITING_MAX: usize = 200_000;
/// Pairs of model and entity whose last served score is remembered. A forgotten one is merely written again.
const REMEMBERED_MAX: usize = 400_000;
const SCORES_PER_COMMAND: usize = 4_096;

#[derive(Debug, Default)]
pub struct Served {
    queue: Mutex<Queue>,
    /// Held until the log has what was taken from the queue.
    flushing: tokio::sync::Mutex<()>,
}

#[derive(Debug, Default)]
struct Queue {
    waiting: VecDeque<ServedScore>,
    /// From a hash of model and entity to a hash of what was queued last.
    last: HashMap<u64, u64>,
    dropped: u64,
}

/// Whether an outcome belongs to what a caller got, even if the stream has scored since. That is so for a version with
/// request values, for which the stream has only defaults, unless the bureau's reports and tasks read its stream.
pub(crate) fn prefers_served(state: &state::State, loaded: &Loaded) -> bool {
    loaded.view().is_some_and(|view| !view.request().is_empty())
        && state.scoring().purposes_of(loaded.name()).next().is_none()
}

impl Inference {
    /// Notes scores by entity. Do not hold the state's lock.
    pub(crate) fn note_served<'a>(
        &self,
        loaded: &Loaded,
        scores: impl IntoIterator<Item = (&'a str, f64)>,
    ) {
        let (model, version) = (loaded.name(), loaded.version());
        let state = self.replica.machine().read();
        let is_own = prefers_served(&state, loaded);
        let mut queue = self.served.queue.lock();
        for (entity, score) in scores.into_iter().filter(|(_, score)| score.is_finite()) {
            let stored = state.scoring().scores.latest(entity, model);
            let stored = stored.map(|it| (it.version(), (it.score() as f32).to_bits()));
            let served = Some((version, (score as f32).to_bits()));
            let hasher = queue.last.hasher();
            let (key, value) =
                (hasher.hash_one((model, entity)), hasher.hash_one((served, stored)));
            if queue.last.get(&key).map_or(served == stored && !is_own, |last| *last == value) {
                continue;
            }
            if queue.waiting.len() >= WAITING_MAX {
                queue.dropped += 1;
                continue;
            }
            if queue.last.len() >= REMEMBERED_MAX {
                queue.last.clear();
            }
            queue.last.insert(key, value);
            let at_us = self.replica.raft().now_us().max(state.clock_us());
            let (model, version, entity) = (model.into(), version.into(), entity.into());
            queue.waiting.push_back(ServedScore { model, version, entity, at_us, score });
        }
    }
}

/// Runs for as long as the node does.
pub async fn run(inference: Arc<Inference>) {
    loop {
        tokio::time::sleep(FLUSH_EVERY).await;
        if let Err(error) = flush(&inference).await {
            tracing::debug!(%error, "served scores are not recorded yet");
        }
    }
}

/// Returns when the log has every score that this node has served so far. They leave the queue only then, so
/// the call may fail or be cancelled.
pub async fn flush(inference: &Inference) -> Result<(), raft::Error> {
    let Served { queue, flushing } = &inference.served;
    let _flushing = flushing.lock().await;
    let mut left = queue.lock().waiting.len();
    while left > 0 {
        let count = left.min(SCORES_PER_COMMAND);
        let scores = queue.lock().waiting.iter().take(count).cloned().collect();
        inference.replica.propose(&Command::RecordServed(scores)).await?;
        queue.lock().waiting.drain(..count);
        left -= count;
    }
    let dropped = std::mem::take(&mut queue.lock().dropped);
    if dropped > 0 {
        tracing::warn!(
            dropped,
            "scores were served faster than the log took them; outcomes will not find these"
        );
    }
    Ok(())
}
