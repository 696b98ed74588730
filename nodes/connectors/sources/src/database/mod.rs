//! A scheduled pull by query and watermark.

mod batch;
mod mysql;
mod postgres;

use crate::folder::{REJECTED, replace};
use crate::runner::{Context, Source};
use crate::{DatabaseSource, Error, QueryRows};
use batch::Batch;
use config::Engine;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use registers::SourcePosition;
use std::collections::HashSet;
use std::time::Duration;

/// Allows for a database whose clock or time zone is a little ahead.
const AHEAD_MAX_US: i64 = 3 * schema::calendar::HOUR_US;
/// Beyond so many remembered rows, the next change of the overlap passes all of it on.
const KNOWN_MAX: usize = 2_000_000;
const IN_THE_FUTURE: &str = "is in the future and hides new rows: correct that row";

pub(crate) struct Poller {
    source: DatabaseSource,
    /// The digests of the overlap's rows, and of those committed since it was read. A new leader has none, and
    /// passes on the whole overlap if it has changed.
    known: HashSet<u64>,
}

impl Source for Poller {
    fn read<'a>(&'a mut self, context: &'a Context) -> BoxFuture<'a, Result<(), Error>> {
        Box::pin(async move {
            self.pull_overlap(context).await?;
            let before = context.state().position;
            while self.pull(context).await? {}
            if context.state().position != before {
                self.pull_overlap(context).await?;
            }
            Ok(())
        })
    }
}

impl Poller {
    pub(crate) fn new(source: DatabaseSource) -> Self {
        Self { source, known: HashSet::new() }
    }

    /// The stored position, unless it is that of another query.
    fn position(&self, context: &Context) -> SourcePosition {
        let DatabaseSource { database, query, watermark, feed, .. } = self.source.clone();
        let query = batch::digest(&[Some(database), Some(query), watermark, feed]);
        let stored = Some(context.state().position).filter(|it| it.query == query);
        stored.unwrap_or_else(|| SourcePosition { query, ..SourcePosition::default() })
    }

    /// Commits the rows that have appeared below the watermark, or without one.
    async fn pull_overlap(&mut self, context: &Context) -> Result<(), Error> {
        if self.source.watermark.is_none() {
            return Ok(());
        }
        let mut batch = Batch::overlap(self.position(context));
        let columns = fill(&self.source, context, &mut batch).await?;
        let (digests, watermark_column) =
            (std::mem::take(&mut batch.digests), batch.watermark_column);
        let (mut rows, position) = batch.finish()?;
        rows.retain(|row| !self.known.contains(&batch::digest(row)));
        commit(&self.source, context, QueryRows { columns, rows }, watermark_column).await?;
        self.known = digests.into_iter().collect();
        context.record(position, context.state().error).await
    }

    /// Commits one batch and then its position. Returns whether more rows wait.
    async fn pull(&mut self, context: &Context) -> Result<bool, Error> {
        let mut start = self.position(context);
        let zone = context.replica.machine().read().zone().clone();
        let was_future = context.state().error.ends_with(IN_THE_FUTURE);
        let future = |position: &SourcePosition| {
            let ahead_us = if was_future { 0 } else { AHEAD_MAX_US };
            let latest_us = context.replica.raft().now_us() + ahead_us;
            let time = position.watermark.clone().filter(|text| text.find('-') == Some(4));
            time.filter(|text| formats::cell::parse_time(text, &zone) > Some(latest_us))
        };
        if was_future && future(&start).is_none() {
            // The wrong date has passed. The rows that it hid are read with all the others.
            start = SourcePosition { query: start.query, ..SourcePosition::default() };
        }
        let mut batch = Batch::new(start, self.source.batch_rows);
        let columns = fill(&self.source, context, &mut batch).await?;
        if batch.is_position_void() {
            // A wrong date was corrected, or the table was filled anew. Nobody knows which rows the watermark hides, so
            // all are read again.
            context.record(SourcePosition::default(), schema::Text::default()).await?;
            return Ok(true);
        }
        let (is_full, watermark_column) = (batch.is_full, batch.watermark_column);
        let digests = std::mem::take(&mut batch.digests);
        let (rows, position) = batch.finish()?;
        commit(&self.source, context, QueryRows { columns, rows }, watermark_column).await?;
        if self.known.len() > KNOWN_MAX {
            self.known.clear();
        }
        self.known.extend(digests);
        if let Some(time) = future(&position) {
            context.record(position, context.state().error).await?;
            return Err(format!("the watermark {time} {IN_THE_FUTURE}").into());
        }
        context.record(position, schema::Text::default()).await?;
        Ok(is_full)
    }
}

/// Reads a batch, and returns the names of its columns.
async fn fill(
    source: &DatabaseSource,
    context: &Context,
    batch: &mut Batch,
) -> Result<Vec<String>, Error> {
    let zone = context.replica.machine().read().zone().clone();
    let timeout_s = source.timeout_s;
    let reading = match source.engine {
        Engine::PostgreSql => postgres::read(source, batch).boxed(),
        Engine::MySql => mysql::read(source, batch, &zone).boxed(),
    };
    let columns = tokio::time::timeout(Duration::from_secs(timeout_s.into()), reading).await;
    columns.map_err(|_| format!("no result within timeout_s = {timeout_s}"))?
}

async fn commit(
    source: &DatabaseSource,
    context: &Context,
    mut rows: QueryRows,
    watermark_column: Option<usize>,
) -> Result<(), Error> {
    if rows.rows.is_empty() {
        return Ok(());
    }
    let is_for_feed =
        source.feed.is_some() && matches!(source.watermark.as_deref(), Some("time" | "seq"));
    if let Some(at) = watermark_column.filter(|_| !is_for_feed) {
        rows.columns.remove(at);
        for row in &mut rows.rows {
            row.remove(at);
        }
    }
    // Fail before the import, or every retry would make another one.
    write_rejected(source, ".tmp", b"probe").await?;
    write_rejected(source, ".tmp", b"").await?;
    let outcome = context.destination.commit_rows(source, rows).await?;
    context.count(&outcome);
    write_rejected(source, &format!("-{}{REJECTED}", outcome.import_id), &outcome.rejected_workbook)
        .await
}

async fn write_rejected(
    source: &DatabaseSource,
    ending: &str,
    content: &[u8],
) -> Result<(), Error> {
    let Some(dir) = &source.rejected_dir else { return Ok(()) };
    let written = replace(&dir.join(format!("{}{ending}", source.name)), content, 0o640).await;
    written.map_err(|error| format!("rejected_dir {}: {error}", dir.display()).into())
}

/// The operator's query as a table. It may end with a semicolon or a comment.
fn subquery(source: &DatabaseSource) -> String {
    format!("({}\n) AS q", source.query.trim_end().trim_end_matches(';'))
}

/// Only errors about connections, accounts, names, syntax and resources are quoted: others may contain a cell.
fn server_error(sql_state: &str, message: &str) -> Error {
    let is_safe = ["08", "0A", "25", "28", "3D", "42", "53", "57"]
        .iter()
        .any(|class| sql_state.starts_with(class));
    let message = if is_safe { message } else { "run the query by hand to see the message" };
    Error::Failed(format!("SQLSTATE {sql_state}: {message}"))
}
