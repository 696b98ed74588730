//! Reads a history table in ranges of log indexes that fit into memory.

use arrow::array::RecordBatch;
use futures::{Stream, TryStreamExt as _};
use std::pin::pin;

/// Entries asked for at once, at first; more where they have few rows, fewer where they have many.
const ENTRIES_AT_FIRST: u64 = 1_024;
const ROWS_FEW: usize = 50_000;
const ROWS_MANY: usize = 200_000;
/// An answer is held in memory until it is whole: a node may go away in the middle of it.
const ANSWER_BYTES_MAX: usize = 128 << 20;
/// As the warehouse takes lists in.
const ROWS_PER_BATCH: usize = 2_048;

/// Covers `after < log index <= through`.
#[derive(Debug)]
pub struct IndexRanges {
    done: u64,
    through: u64,
    entries: u64,
}

impl IndexRanges {
    pub fn new(after: u64, through: u64) -> Self {
        Self { done: after, through, entries: ENTRIES_AT_FIRST }
    }

    /// The bounds to ask for next.
    pub fn current(&self) -> Option<(u64, u64)> {
        (self.done < self.through).then(|| (self.done, self.end()))
    }

    fn end(&self) -> u64 {
        self.through.min(self.done.saturating_add(self.entries))
    }

    /// Takes the answer to the current range, or none if that was too large. Gives its rows in small batches.
    pub fn advance(&mut self, answer: Option<Vec<RecordBatch>>) -> Vec<RecordBatch> {
        let Some(batches) = answer else {
            self.entries = ((self.end() - self.done) / 2).max(1);
            return Vec::new();
        };
        self.done = self.end();
        let rows: usize = batches.iter().map(RecordBatch::num_rows).sum();
        if rows < ROWS_FEW {
            self.entries = self.entries.saturating_mul(2);
        } else if rows > ROWS_MANY {
            self.entries = (self.entries / 2).max(1);
        }
        let slices = batches.iter().flat_map(|batch| {
            let starts = (0..batch.num_rows()).step_by(ROWS_PER_BATCH);
            starts.map(|at| batch.slice(at, ROWS_PER_BATCH.min(batch.num_rows() - at)))
        });
        slices.collect()
    }
}

/// The rows of so many entries, or none if they are too many at once.
pub async fn collect_range(
    rows: impl Stream<Item = Result<RecordBatch, warehouse::Error>>,
    entries: u64,
) -> Result<Option<Vec<RecordBatch>>, warehouse::Error> {
    let mut stream = pin!(rows);
    let (mut batches, mut bytes) = (Vec::new(), 0);
    while let Some(batch) = stream.try_next().await? {
        bytes += batch.get_array_memory_size();
        // One entry is bounded by its command, whatever its rows take.
        if bytes > ANSWER_BYTES_MAX && entries > 1 {
            return Ok(None);
        }
        batches.push(batch);
    }
    Ok(Some(batches))
}
