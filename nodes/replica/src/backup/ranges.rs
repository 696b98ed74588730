//! Reads a history table in ranges of log indexes that fit into memory.

use arrow::array::{Array as _, AsArray as _, RecordBatch};
use arrow::datatypes::Int64Type;
use futures::{Stream, TryStreamExt as _};
use schema::lake::SEALED_TABLE;
use schema::table::Table;
use std::pin::pin;

/// The first range of readings. A query for all of them would open every file of the lake.
const FIRST_ENTRIES_OF_READINGS: u64 = 1_024;
/// The next range is sized for an answer of so many bytes.
const ANSWER_BYTES_AIM: u64 = 32 << 20;
/// An answer is held in memory until it is whole: a node may go away in the middle of it.
const ANSWER_BYTES_MAX: u64 = 128 << 20;
/// A range is at most so many times as long as the one before.
const GROWTH_MAX: u64 = 16;
/// As the warehouse takes lists in.
const ROWS_PER_BATCH: usize = 2_048;

/// The answer to one range.
#[derive(Debug)]
pub enum RangeRows {
    Whole {
        batches: Vec<RecordBatch>,
        bytes: u64,
    },
    TooLarge {
        /// The rows before this index probably fit. It is a guess: the lake's rows are not in the log's order.
        fits_before: Option<u64>,
    },
}

/// Covers `after < log index <= through`. Most tables are small and take one query, however long the log is.
#[derive(Debug)]
pub struct IndexRanges {
    done: u64,
    through: u64,
    entries: u64,
    was_too_large: bool,
}

impl IndexRanges {
    pub fn new(table: &Table, after: u64, through: u64) -> Self {
        let entries = if table.name == SEALED_TABLE { FIRST_ENTRIES_OF_READINGS } else { u64::MAX };
        Self { done: after, through, entries, was_too_large: false }
    }

    /// The bounds to ask for next.
    pub fn current(&self) -> Option<(u64, u64)> {
        (self.done < self.through).then(|| (self.done, self.end()))
    }

    fn end(&self) -> u64 {
        self.through.min(self.done.saturating_add(self.entries))
    }

    /// Takes the answer to the current range. Gives its rows in small batches.
    pub fn advance(&mut self, answer: RangeRows) -> Vec<RecordBatch> {
        let asked = self.end() - self.done;
        let (entries, batches) = match answer {
            RangeRows::TooLarge { fits_before } => {
                // After a wrong guess the range is at least halved.
                let most = if self.was_too_large { asked / 2 } else { asked - 1 };
                let guess = fits_before.map(|index| index.saturating_sub(self.done + 1));
                self.was_too_large = true;
                (guess.unwrap_or(asked / 2).min(most), Vec::new())
            }
            RangeRows::Whole { batches, bytes } => {
                (self.done, self.was_too_large) = (self.end(), false);
                let bytes = bytes.max(ANSWER_BYTES_AIM / GROWTH_MAX);
                (asked.saturating_mul(ANSWER_BYTES_AIM).div_ceil(bytes), batches)
            }
        };
        self.entries = entries.max(1);
        let slices = batches.iter().flat_map(|batch| {
            let starts = (0..batch.num_rows()).step_by(ROWS_PER_BATCH);
            starts.map(|at| batch.slice(at, ROWS_PER_BATCH.min(batch.num_rows() - at)))
        });
        slices.collect()
    }
}

/// The rows of so many entries, unless they are too many at once.
pub async fn collect_range(
    rows: impl Stream<Item = Result<RecordBatch, warehouse::Error>>,
    entries: u64,
) -> Result<RangeRows, warehouse::Error> {
    let mut stream = pin!(rows);
    let (mut batches, mut bytes) = (Vec::new(), 0);
    loop {
        let batch = match stream.try_next().await {
            Ok(Some(batch)) => batch,
            Ok(None) => return Ok(RangeRows::Whole { batches, bytes }),
            // A slow link does not carry the whole answer within a query's time.
            Err(warehouse::Error::Late(_)) if entries > 1 && !batches.is_empty() => break,
            Err(error) => return Err(error),
        };
        // The columns of a received batch share one allocation, which `get_array_memory_size` counts for each.
        for column in batch.columns() {
            bytes += column.to_data().get_slice_memory_size()? as u64;
        }
        batches.push(batch);
        // One entry is bounded by its command, whatever its rows take.
        if bytes > ANSWER_BYTES_MAX && entries > 1 {
            break;
        }
    }
    Ok(RangeRows::TooLarge { fits_before: batches.get(batches.len() / 2).and_then(lowest_index) })
}

fn lowest_index(batch: &RecordBatch) -> Option<u64> {
    let indexes = batch.column_by_name("log_index")?.as_primitive_opt::<Int64Type>()?;
    u64::try_from(indexes.iter().flatten().min()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use arrow::array::{ArrayRef, BinaryArray, Int64Array};
    use futures::stream;
    use schema::civil;
    use std::sync::Arc;

    fn row_of(index: u64, bytes: &ArrayRef) -> RecordBatch {
        let indexes: ArrayRef = Arc::new(Int64Array::from(vec![index as i64]));
        RecordBatch::try_from_iter([("log_index", indexes), ("bytes", Arc::clone(bytes))]).unwrap()
    }

    /// Copies a table that has a row for each of `indexes`. Gives the number of queries and of discarded answers.
    async fn copy(table: &str, indexes: &[u64], through: u64) -> (usize, usize) {
        // 1 MiB of a larger allocation, as a column of a received batch is.
        let large = BinaryArray::from_iter_values(vec![vec![0_u8; 1 << 20]; 8]);
        let large: ArrayRef = Arc::new(large.slice(0, 1));
        let mut ranges = IndexRanges::new(civil::table(table).unwrap(), 0, through);
        let (mut copied, mut queries, mut discarded) = (Vec::new(), 0, 0);
        while let Some((from, to)) = ranges.current() {
            let within = indexes.iter().filter(|index| (from + 1..=to).contains(*index));
            let rows = stream::iter(within.map(|index| Ok(row_of(*index, &large))));
            let answer = collect_range(rows, to - from).await.unwrap();
            queries += 1;
            discarded += usize::from(matches!(answer, RangeRows::TooLarge { .. }));
            copied.extend(ranges.advance(answer).iter().filter_map(lowest_index));
        }
        copied.sort_unstable();
        let mut expected = indexes.to_vec();
        expected.sort_unstable();
        assert_eq!(copied, expected);
        (queries, discarded)
    }

    #[tokio::test]
    async fn a_small_table_takes_one_query_however_long_the_log_is() {
        let indexes: Vec<u64> = (1..=100).map(|at| at * 1_000_000).collect();
        assert_eq!(copy("notice", &indexes, 100_000_000).await, (1, 0));
        assert_eq!(copy("notice", &[], 100_000_000).await, (1, 0));
        assert_eq!(copy(SEALED_TABLE, &[], 100_000_000).await, (6, 0));
    }

    #[tokio::test]
    async fn a_large_table_costs_few_discarded_answers() {
        let indexes: Vec<u64> = (1..=1_000).collect();
        assert_eq!(copy("register_history", &indexes, 100_000_000).await.1, 1);
        let late: Vec<u64> = (99_999_001..=100_000_000).collect();
        assert_eq!(copy("register_history", &late, 100_000_000).await.1, 2);
    }

    #[tokio::test]
    async fn an_answer_that_runs_out_of_time_is_asked_for_in_parts() {
        let bytes: ArrayRef = Arc::new(BinaryArray::from_iter_values([b"x"]));
        let cut_after = |count: u64| {
            let rows = (1..=count).map(|index| Ok(row_of(index, &bytes)));
            let late = Err(warehouse::Error::Late(String::new()));
            stream::iter(rows.chain([late]).collect::<Vec<_>>())
        };
        let answer = collect_range(cut_after(4), 100).await.unwrap();
        assert!(matches!(answer, RangeRows::TooLarge { fits_before: Some(3) }), "{answer:?}");
        assert!(collect_range(cut_after(0), 100).await.is_err());
        assert!(collect_range(cut_after(4), 1).await.is_err());
    }

    #[tokio::test]
    async fn every_row_comes_once_in_any_order_and_from_an_entry_of_any_size() {
        let backwards: Vec<u64> = (1..=1_000).rev().collect();
        copy(SEALED_TABLE, &backwards, 1_000).await;
        let burst = [vec![1], vec![500_000; 200], vec![500_001, 1_000_000]].concat();
        copy("register_history", &burst, 1_000_000).await;
    }
}
