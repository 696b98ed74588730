//! The history of the warehouse, from a node's Flight port or a stopped node's folder into Parquet files.

use arrow::array::RecordBatch;
use client::login::Login;
use futures::{Stream, TryStreamExt as _};
use replica::backup::{BackupError, Draft, FileEntry, Progress, RowsFile, Tail};
use replica::is_history_of_the_log;
use schema::civil;
use schema::table::Table;
use std::pin::pin;
use warehouse::{Warehouse, export_history};

/// Rows in one file.
const ROWS_PER_FILE: u64 = 2_000_000;
/// Entries asked for at once, at first; more where they have few rows, fewer where they have many.
const ENTRIES_AT_FIRST: u64 = 1_024;
const ROWS_FEW: u64 = 50_000;
const ROWS_MANY: u64 = 200_000;
/// An answer is held in memory until it is whole: a node may go away in the middle of it.
const ANSWER_BYTES_MAX: usize = 128 << 20;
/// As the warehouse takes lists in.
const ROWS_PER_BATCH: usize = 2_048;

/// Where history comes from.
pub(super) enum Source<'a> {
    Nodes(Box<Nodes>),
    Stopped(&'a Warehouse, &'a Tail),
}

impl Source<'_> {
    async fn rows(
        &mut self,
        table: &Table,
        after: u64,
        through: u64,
    ) -> Result<Answer, BackupError> {
        let (own, tail) = match self {
            Self::Nodes(nodes) => return nodes.rows(table, after, through).await,
            Self::Stopped(own, tail) => (*own, *tail),
        };
        let split = tail.after.clamp(after, through);
        let mut batches = Vec::new();
        for (warehouse, from, to) in [(own, after, split), (&tail.warehouse, split, through)] {
            if from < to {
                let rows = export_history(warehouse, table, from, to).await?;
                let Some(rows) = collect(rows, to - from).await? else { return Ok(None) };
                batches.extend(rows);
            }
        }
        Ok(Some(batches))
    }
}

/// The nodes' Flight addresses, the best first.
pub(super) struct Nodes {
    addresses: Vec<String>,
    login: Login,
    client: Option<flight_client::Client>,
}

/// Rows of `after < log index <= through`, or nothing where they are too many at once.
type Answer = Option<Vec<RecordBatch>>;

impl Nodes {
    pub(super) fn new(mut addresses: Vec<String>, login: &Login) -> Self {
        addresses.retain(|address| !address.is_empty());
        let mut seen = std::collections::BTreeSet::new();
        addresses.retain(|address| seen.insert(address.clone()));
        Self { addresses, login: login.clone(), client: None }
    }

    /// Asks the node that answered last, and each of the others where it does not.
    async fn rows(
        &mut self,
        table: &Table,
        after: u64,
        through: u64,
    ) -> Result<Answer, BackupError> {
        let mut last = None;
        for _ in 0..=self.addresses.len() {
            match self.ask(table, after, through).await {
                Ok(answer) => return Ok(answer),
                Err(error) => {
                    self.client = None;
                    if !self.addresses.is_empty() {
                        self.addresses.rotate_left(1);
                    }
                    // A failure of the lake says more than a node that is down.
                    if !matches!(last, Some(warehouse::Error::Lake(_))) {
                        last = Some(error);
                    }
                }
            }
        }
        if let Some(error @ warehouse::Error::Lake(_)) = last {
            return Err(error.into());
        }
        let last = last.map_or_else(|| "no address is known".to_owned(), |error| error.to_string());
        Err(BackupError::Unavailable(format!(
            "no node gives the history of {}: {last}",
            table.name
        )))
    }

    async fn ask(
        &mut self,
        table: &Table,
        after: u64,
        through: u64,
    ) -> Result<Answer, warehouse::Error> {
        let client = match &mut self.client {
            Some(client) => client,
            none => {
                let address = self.addresses.first().map_or("", String::as_str);
                none.insert(self.login.flight(address).await?)
            }
        };
        let rows = client.history(table.name, after, through).await?;
        collect(rows, through - after).await
    }
}

/// The rows of so many entries.
async fn collect(
    rows: impl Stream<Item = Result<RecordBatch, warehouse::Error>>,
    entries: u64,
) -> Result<Answer, warehouse::Error> {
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

/// Copies every history table up to an index.
pub(super) async fn copy(
    source: &mut Source<'_>,
    draft: &Draft,
    through: u64,
    progress: &Progress,
) -> Result<Vec<FileEntry>, BackupError> {
    let mut files = Vec::new();
    for table in civil::TABLES.iter().filter(|table| is_history_of_the_log(table)) {
        copy_table(source, draft, table, through, progress, &mut files).await?;
    }
    // Where DuckDB has put what did not fit into its memory.
    drop(std::fs::remove_dir_all(draft.dir().join("history/.spill")));
    Ok(files)
}

async fn copy_table(
    source: &mut Source<'_>,
    draft: &Draft,
    table: &'static Table,
    through: u64,
    progress: &Progress,
    files: &mut Vec<FileEntry>,
) -> Result<(), BackupError> {
    let (mut done, mut entries) = (0, ENTRIES_AT_FIRST);
    let mut open: Option<RowsFile> = None;
    let mut number = 0;
    while done < through {
        progress.say(&format!("history of {}: {} %", table.name, done * 100 / through));
        let next = through.min(done + entries);
        let Some(batches) = source.rows(table, done, next).await? else {
            entries = ((next - done) / 2).max(1);
            continue;
        };
        let rows: u64 = batches.iter().map(|batch| batch.num_rows() as u64).sum();
        if let Some(first) = batches.first().filter(|_| rows > 0) {
            let mut file = if let Some(file) = open.take() {
                file
            } else {
                number += 1;
                RowsFile::begin(draft, table, number, first.schema())?
            };
            append(&mut file, batches)?;
            if file.rows() >= ROWS_PER_FILE {
                files.push(file.finish(draft)?);
            } else {
                open = Some(file);
            }
        }
        done = next;
        if rows < ROWS_FEW {
            entries = entries.saturating_mul(2);
        } else if rows > ROWS_MANY {
            entries = (entries / 2).max(1);
        }
    }
    if let Some(file) = open {
        files.push(file.finish(draft)?);
    }
    Ok(())
}

fn append(file: &mut RowsFile, batches: Vec<RecordBatch>) -> Result<(), BackupError> {
    for batch in batches {
        for at in (0..batch.num_rows()).step_by(ROWS_PER_BATCH) {
            let rows = ROWS_PER_BATCH.min(batch.num_rows() - at);
            file.append(batch.slice(at, rows))?;
        }
    }
    Ok(())
}
