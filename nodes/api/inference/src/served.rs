//! Keeps the scores that calls were answered with, so that an outcome can refer to them later. They reach the
//! log in batches, for which only the calls of a complete log wait, unless an entry has captured their row.
//! Those of requests that are not logged with their inputs are kept only where they differ from what is recorded.

use crate::Inference;
use metrics::Scrape;
use parking_lot::Mutex;
use scores::ServedScore;
use serving::{Loaded, ServingError};
use state::{Command, State};
use std::collections::{HashMap, VecDeque};
use std::hash::BuildHasher as _;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::time::timeout;

pub(crate) const FLUSH_EVERY: Duration = Duration::from_millis(100);
/// How long a call waits for its rows in a complete log.
const WRITTEN_WITHIN: Duration = Duration::from_secs(5);
/// Once so much waits for the log, the rows of further calls are dropped or refused.
const WAITING_BYTES_MAX: usize = 64 << 20;
pub(crate) const ROW_BYTES_MAX: usize = 1 << 20;
/// A command ends with the row that passes this size.
pub(crate) const COMMAND_BYTES: usize = 512 << 10;
/// Pairs of model and entity whose last served score is remembered. A forgotten one is merely written again.
const REMEMBERED_MAX: usize = 400_000;

#[derive(Debug, Default)]
pub struct Served {
    queue: Mutex<Queue>,
    /// Held until the log has what was taken from the queue. It has the dropped rows that a warning has named.
    flushing: tokio::sync::Mutex<u64>,
    /// Wakes the writer, which sleeps while the queue is empty.
    queued: Notify,
    /// A call waits for its rows.
    wanted: Notify,
    /// Follows [`Queue::written`].
    written: watch::Sender<u64>,
}

impl Served {
    /// Returns when the log has the first `count` rows that were ever queued.
    pub(crate) async fn until_written(&self, count: u64) -> Result<(), ServingError> {
        self.wanted.notify_one();
        let mut written = self.written.subscribe();
        let waited = timeout(WRITTEN_WITHIN, written.wait_for(|it| *it >= count)).await;
        waited.map(drop).map_err(|_| ServingError::LogBehind)
    }

    pub fn expose(&self, scrape: &mut Scrape) {
        let Queue { written, dropped, refused, .. } = *self.queue.lock();
        for (outcome, count) in [("written", written), ("dropped", dropped), ("refused", refused)] {
            scrape.integer("hearth_served_scores_total", &[outcome], count);
        }
    }
}

#[derive(Debug, Default)]
struct Queue {
    waiting: VecDeque<ServedScore>,
    waiting_bytes: usize,
    /// From a hash of model and entity to a hash of what was queued last.
    last: HashMap<u64, u64>,
    written: u64,
    dropped: u64,
    refused: u64,
}

impl Queue {
    fn is_full(&self) -> bool {
        self.waiting_bytes >= WAITING_BYTES_MAX
    }

    fn push(&mut self, row: ServedScore) {
        self.waiting_bytes += row.size_bytes();
        self.waiting.push_back(row);
    }

    /// Takes the rows of one call. If they do not fit, `is_complete` refuses the call instead of dropping any.
    fn admit(&mut self, rows: Vec<ServedScore>, is_complete: bool) -> Result<(), ServingError> {
        let is_full = self.is_full();
        let fits = |row: &ServedScore| !is_full && row.size_bytes() <= ROW_BYTES_MAX;
        if is_complete && !rows.iter().all(fits) {
            self.refused += rows.len() as u64;
            let too_large =
                format!("a row of a logged request may have {ROW_BYTES_MAX} bytes as JSON");
            return Err(if is_full {
                ServingError::LogBehind
            } else {
                ServingError::Invalid(too_large)
            });
        }
        for row in rows {
            if fits(&row) {
                self.push(row);
            } else {
                self.dropped += 1;
            }
        }
        Ok(())
    }

    /// The oldest rows, for one command.
    fn batch(&self) -> Vec<ServedScore> {
        let mut bytes = 0;
        let has_room = |row: &&ServedScore| {
            let before = bytes;
            bytes += row.size_bytes();
            before < COMMAND_BYTES
        };
        self.waiting.iter().take_while(has_room).cloned().collect()
    }

    /// Returns how many are written in all.
    fn remove_written(&mut self, count: usize) -> u64 {
        self.waiting_bytes -=
            self.waiting.drain(..count).map(|row| row.size_bytes()).sum::<usize>();
        self.written += count as u64;
        self.written
    }

    fn remember(&mut self, key: u64, value: u64) {
        if self.last.len() >= REMEMBERED_MAX {
            self.last.clear();
        }
        self.last.insert(key, value);
    }

    fn key(&self, model: &str, entity: &str) -> u64 {
        self.last.hasher().hash_one((model, entity))
    }
}

/// Whether an outcome belongs to what a caller got, even if the stream has scored since. That is so for a version with
/// request values, for which the stream has only defaults, unless the bureau's reports and tasks read its stream.
pub(crate) fn prefers_served(state: &State, loaded: &Loaded) -> bool {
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
            let (key, value) =
                (queue.key(model, entity), queue.last.hasher().hash_one((served, stored)));
            if queue.last.get(&key).map_or(served == stored && !is_own, |last| *last == value) {
                continue;
            }
            if queue.is_full() {
                queue.dropped += 1;
                continue;
            }
            queue.remember(key, value);
            let at_us = self.replica.raft().now_us().max(state.clock_us());
            let (model, version, entity) = (model.into(), version.into(), entity.into());
            queue.push(ServedScore { model, version, entity, at_us, score, inputs: None });
            self.served.queued.notify_one();
        }
    }

    /// Queues the rows of a logged request, or refuses them all if the log `is_complete` and has no room. Returns
    /// the count for [`Served::until_written`].
    pub(crate) fn log_served(
        &self,
        rows: Vec<ServedScore>,
        is_complete: bool,
    ) -> Result<u64, ServingError> {
        let mut queue = self.served.queue.lock();
        // The next score of these entities is written, whichever it is.
        for row in rows.iter().filter(|row| !row.entity.is_empty()) {
            let key = queue.key(&row.model, &row.entity);
            queue.remember(key, 0);
        }
        queue.admit(rows, is_complete)?;
        self.served.queued.notify_one();
        Ok(queue.written + queue.waiting.len() as u64)
    }
}

/// Runs for as long as the node does.
pub async fn run(inference: Arc<Inference>) {
    tokio::join!(flush_regularly(&inference), crate::scoring::recovery::run(&inference));
}

async fn flush_regularly(inference: &Inference) {
    loop {
        if inference.served.queue.lock().waiting.is_empty() {
            inference.served.queued.notified().await;
        }
        let _ = timeout(FLUSH_EVERY, inference.served.wanted.notified()).await;
        if let Err(error) = flush(inference).await {
            tracing::debug!(%error, "served scores are not recorded yet");
        }
    }
}

/// Returns when the log has every score that this node has served so far. They leave the queue only then, so
/// the call may fail or be cancelled.
pub async fn flush(inference: &Inference) -> Result<(), raft::Error> {
    let Served { queue, flushing, written, .. } = &inference.served;
    let mut reported = flushing.lock().await;
    let mut left = queue.lock().waiting.len();
    while left > 0 {
        let scores = queue.lock().batch();
        let count = scores.len();
        inference.replica.propose(&Command::RecordServed(scores)).await?;
        written.send_replace(queue.lock().remove_written(count));
        left = left.saturating_sub(count);
    }
    let dropped = queue.lock().dropped - *reported;
    if dropped > 0 {
        *reported += dropped;
        tracing::warn!(
            dropped,
            "scores were served faster than the log took them, or are too large; outcomes will not find these"
        );
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rows(count: usize, bytes: usize) -> Vec<ServedScore> {
        let (model, version, entity) = (String::new(), String::new(), "x".repeat(bytes));
        vec![ServedScore { model, version, entity, at_us: 0, score: 0.5, inputs: None }; count]
    }

    #[test]
    fn a_complete_log_refuses_what_a_sampled_one_drops() {
        let mut queue = Queue::default();
        let mixed = || [rows(1, 1), rows(1, ROW_BYTES_MAX)].concat();
        assert!(matches!(queue.admit(mixed(), true), Err(ServingError::Invalid(_))));
        queue.admit(mixed(), false).unwrap();
        assert_eq!((queue.waiting.len(), queue.dropped, queue.refused), (1, 1, 2));

        queue.admit(rows(256, WAITING_BYTES_MAX / 256), true).unwrap();
        assert!(matches!(queue.admit(rows(3, 1), true), Err(ServingError::LogBehind)));
        queue.admit(rows(3, 1), false).unwrap();
        assert_eq!((queue.waiting.len(), queue.dropped, queue.refused), (257, 4, 5));

        assert_eq!(queue.batch().len(), 3);
        queue.remove_written(3);
        queue.admit(rows(1, 1), true).unwrap();
        queue.remove_written(255);
        assert_eq!((queue.waiting_bytes, queue.written), (0, 258));
    }
}
