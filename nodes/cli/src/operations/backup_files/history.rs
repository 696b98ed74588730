//! The history of the warehouse, from a node's Flight port or a stopped node's folder into the files of a backup.

use client::login::Login;
use futures::StreamExt as _;
use replica::backup::{
    BackupError, Draft, FileEntry, IndexRanges, Progress, RangeRows, RowsFile, Tail, collect_range,
};
use replica::is_history_of_the_log;
use schema::civil;
use schema::table::Table;
use warehouse::{Warehouse, clear_null_slots, export_history, with_added_columns};

/// Rows in one file.
const ROWS_PER_FILE: u64 = 2_000_000;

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
    ) -> Result<RangeRows, BackupError> {
        let (own, tail) = match self {
            Self::Nodes(nodes) => return nodes.rows(table, after, through).await,
            Self::Stopped(own, tail) => (*own, *tail),
        };
        let split = tail.after.clamp(after, through);
        let (mut batches, mut bytes) = (Vec::new(), 0);
        for (warehouse, from, to) in [(own, after, split), (&tail.warehouse, split, through)] {
            if from < to {
                let rows = export_history(warehouse, table, from, to).await?;
                let rows = rows.map(|batch| Ok(clear_null_slots(&batch?)?));
                match collect_range(rows, to - from).await? {
                    RangeRows::Whole { batches: more, bytes: added } => {
                        batches.extend(more);
                        bytes += added;
                    }
                    answer @ RangeRows::TooLarge { .. } => return Ok(answer),
                }
            }
        }
        Ok(RangeRows::Whole { batches, bytes })
    }
}

/// The nodes' Flight addresses, the best first.
pub(super) struct Nodes {
    addresses: Vec<String>,
    login: Login,
    client: Option<flight_client::Client>,
}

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
    ) -> Result<RangeRows, BackupError> {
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
    ) -> Result<RangeRows, warehouse::Error> {
        let client = match &mut self.client {
            Some(client) => client,
            none => {
                let address = self.addresses.first().map_or("", String::as_str);
                none.insert(self.login.flight(address).await?)
            }
        };
        let rows = client.history(table.name, after, through).await?;
        let rows = rows.map(|batch| with_added_columns(table, batch?));
        collect_range(rows, through - after).await
    }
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
    let mut ranges = IndexRanges::new(table, 0, through);
    let mut open: Option<RowsFile> = None;
    let mut number = 0;
    while let Some((done, next)) = ranges.current() {
        progress.say(&format!("history of {}: {} %", table.name, done * 100 / through));
        let batches = ranges.advance(source.rows(table, done, next).await?);
        let Some(first) = batches.first() else { continue };
        let mut file = if let Some(file) = open.take() {
            file
        } else {
            number += 1;
            RowsFile::begin(draft, table, number, first.schema())?
        };
        batches.iter().try_for_each(|batch| file.append(batch))?;
        if file.rows() >= ROWS_PER_FILE {
            files.push(file.finish(draft)?);
        } else {
            open = Some(file);
        }
    }
    if let Some(file) = open {
        files.push(file.finish(draft)?);
    }
    Ok(())
}
