//! Dead letters on their way into the log: few at a time, so that nobody can fill it with rubbish.

use crate::IngestApi;
use registers::DeadLetter;
use state::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::mpsc;

/// Letters that wait; past it one is counted and lost.
const WAITING_MAX: usize = 1_024;
/// Letters in one entry of the log ...
const LETTERS_PER_COMMAND: usize = 256;
/// ... and entries are so far apart.
const PAUSE: Duration = Duration::from_millis(250);

/// What the doors could not take. Its sender has been told already.
#[derive(Debug)]
pub struct DeadLetterQueue {
    queue: mpsc::Sender<DeadLetter>,
    lost: AtomicU64,
}

impl DeadLetterQueue {
    pub fn new() -> (Self, mpsc::Receiver<DeadLetter>) {
        let (queue, waiting) = mpsc::channel(WAITING_MAX);
        (Self { queue, lost: AtomicU64::new(0) }, waiting)
    }

    /// Never waits.
    pub(crate) fn push(&self, letter: DeadLetter) {
        if self.queue.try_send(letter).is_err() {
            self.lost.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Letters for which there was no room.
    pub(crate) fn lost(&self) -> u64 {
        self.lost.load(Ordering::Relaxed)
    }
}

/// Takes them from the queue into the log, for as long as the node runs.
pub async fn record(api: Arc<IngestApi>, mut waiting: mpsc::Receiver<DeadLetter>) {
    let mut letters = Vec::new();
    while waiting.recv_many(&mut letters, LETTERS_PER_COMMAND).await > 0 {
        let command = Command::RecordDeadLetters(
            letters.iter().map(|it| crate::redaction::redact(&api.replica, it)).collect(),
        );
        letters.clear();
        while let Err(error) = api.replica.propose(&command).await {
            tracing::debug!(%error, "dead letters were not committed");
            tokio::time::sleep(PAUSE).await;
        }
        tokio::time::sleep(PAUSE).await;
    }
}

pub(crate) fn message(kept: &registers::KeptLetter) -> proto::hearth::DeadLetter {
    let registers::KeptLetter { letter, times, first_us, last_us, log_index } = kept.clone();
    let DeadLetter { door, source, reason, payload, bytes, .. } = letter;
    proto::hearth::DeadLetter {
        door,
        source,
        reason: reason.encode(),
        payload,
        bytes,
        times,
        first_us,
        last_us,
        log_index,
        hidden: Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_queue_loses_and_says_so() {
        let (queue, mut waiting) = DeadLetterQueue::new();
        for at in 0..=WAITING_MAX {
            queue.push(DeadLetter::new("http", "", "bad", at.to_string().as_bytes()));
        }
        assert_eq!(queue.lost(), 1);
        assert_eq!(waiting.try_recv().unwrap().payload, "0");
        queue.push(DeadLetter::new("http", "", "bad", b""));
        assert_eq!(queue.lost(), 1);
    }
}
