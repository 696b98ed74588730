//! Commits what the configured sources read. They are named in the node's file, so the node itself is the sender.

use crate::events::mqtt::Intake;
use crate::feeds::take_lines;
use crate::imports::Input;
use crate::{IngestApi, imports};
use access::Caller;
use authorization::caller::within;
use config::{DatabaseSource, FolderSource, KafkaSource};
use futures::future::BoxFuture;
use mqtt::{Figure, Sink};
use proto::hearth::ImportOptions;
use recognition::{SourceRow, SourceTable};
use serde_json::{Value, json};
use sources::{Destination, Error, Outcome, QueryRows};
use std::sync::Arc;
use tonic::Code;

const FEED_ROWS_AT_ONCE: usize = 2_000;

pub fn destination(api: &Arc<IngestApi>) -> Arc<dyn Destination> {
    Arc::new(SourceIntake(Arc::clone(api)))
}

struct SourceIntake(Arc<IngestApi>);

impl Destination for SourceIntake {
    fn check_may_read(&self) -> Result<(), Error> {
        Ok(self.0.senders.check_may_read()?)
    }

    fn file_bytes_max(&self) -> u64 {
        imports::UPLOAD_BYTES_MAX as u64
    }

    fn import_files<'a>(
        &'a self,
        source: &'a FolderSource,
        files: Vec<(String, Vec<u8>)>,
    ) -> BoxFuture<'a, Result<Outcome, Error>> {
        let department = source.department.clone().unwrap_or_default();
        Box::pin(self.import(
            &source.name,
            Input::Files(files),
            ImportOptions { department, ..ImportOptions::default() },
        ))
    }

    fn commit_rows<'a>(
        &'a self,
        source: &'a DatabaseSource,
        rows: QueryRows,
    ) -> BoxFuture<'a, Result<Outcome, Error>> {
        if let Some(feed) = &source.feed {
            return Box::pin(self.feed(feed, rows));
        }
        let QueryRows { columns: headings, rows } = rows;
        let text = |cell: &Option<String>| cell.as_deref().unwrap_or_default().trim().to_owned();
        let rows = rows
            .into_iter()
            .zip(1..)
            .map(|(row, line)| SourceRow { line, cells: row.iter().map(text).collect() });
        let table = SourceTable {
            file: source.name.clone(),
            headings,
            rows: rows.collect(),
            ..SourceTable::default()
        };
        let department = source.department.clone().unwrap_or_default();
        // Somebody who is missing from a batch has merely not changed.
        let options =
            ImportOptions { department, snapshot: Some(false), ..ImportOptions::default() };
        Box::pin(self.import(&source.name, Input::Tables(vec![table]), options))
    }

    fn open_sink(&self, source: &KafkaSource, figure: Arc<Figure>) -> Result<Box<dyn Sink>, Error> {
        let feed = source.feed.clone();
        if let Some(feed) = &feed
            && self.0.replica.machine().read().registers().feeds.get(feed).is_none()
        {
            return Err(format!("no feed {feed:?}: declare it with `hearth feed push FILE`").into());
        }
        let reader = crate::senders::reader(&self.0, &source.name).map_err(|it| it.to_string())?;
        Ok(Box::new(Intake { api: Arc::clone(&self.0), protocol: "kafka", reader, feed, figure }))
    }
}

impl SourceIntake {
    async fn import(
        &self,
        source: &str,
        input: Input,
        options: ImportOptions,
    ) -> Result<Outcome, Error> {
        let mut caller = Caller::open();
        caller.name = format!("source {source}");
        let caller = Arc::new(caller);
        let imported = within(caller, Box::pin(imports::import(&self.0, input, options))).await;
        let imported = imported.map_err(|status| match status.code() {
            Code::InvalidArgument => Error::Refused(status.message().to_owned()),
            _ => Error::Failed(status.message().to_owned()),
        })?;
        let lists = &imported.receipt.lists;
        Ok(Outcome {
            import_id: imported.receipt.id,
            accepted: lists.iter().map(|list| list.rows.saturating_sub(list.rejected)).sum(),
            rejected: lists.iter().map(|list| list.rejected).sum(),
            lists: lists.iter().map(|list| (list.source.clone(), list.rejected)).collect(),
            receipt: receipt_text(&imported),
            rejected_workbook: imported.rejected_workbook,
        })
    }

    async fn feed(
        &self,
        feed: &str,
        QueryRows { columns, rows }: QueryRows,
    ) -> Result<Outcome, Error> {
        let mut outcome = Outcome::default();
        // Of two rows with the same key the later one must win, so each gets its own microsecond.
        let mut times_us = (self.0.replica.raft().now_us() - rows.len() as i64)..;
        for part in rows.chunks(FEED_ROWS_AT_ONCE) {
            let lines: Vec<String> = part
                .iter()
                .zip(&mut times_us)
                .map(|(row, time_us)| feed_line(&columns, row, time_us))
                .collect();
            let lines: Vec<&[u8]> = lines.iter().map(String::as_bytes).collect();
            let answer = take_lines(&self.0, feed, &lines)
                .await
                .map_err(|status| status.message().to_owned())?;
            outcome.accepted += u64::from(answer.fed.applied);
            outcome.rejected += answer.rejected.len() as u64;
        }
        Ok(outcome)
    }
}

/// A wrong `seq` or `deleted` stays text, so that the feed rejects the row.
fn feed_line(columns: &[String], row: &[Option<String>], default_time_us: i64) -> String {
    let mut line = json!({"row": {}});
    for (column, cell) in columns.iter().zip(row) {
        match (column.as_str(), cell.as_deref()) {
            ("time" | "seq" | "deleted", None) | ("deleted", Some("false" | "0")) => {}
            ("deleted", Some("true" | "1")) => line[column] = true.into(),
            ("seq", Some(text)) => {
                line[column] = text.parse::<u64>().map_or_else(|_| text.into(), Value::from);
            }
            ("time" | "deleted", Some(text)) => line[column] = text.into(),
            (_, cell) => line["row"][column] = cell.into(),
        }
    }
    if line.get("time").is_none() {
        line["time_us"] = default_time_us.into();
    }
    line.to_string()
}

fn receipt_text(imports::Imported { receipt, notes, .. }: &imports::Imported) -> String {
    let mut lines = vec![format!("import {}: {}", receipt.id, receipt.state)];
    for list in &receipt.lists {
        lines.push(format!(
            "{} as {}: {} rows, {} rejected, {} to review, {} absent, {} ended",
            list.source, list.plan, list.rows, list.rejected, list.held, list.absent, list.ended
        ));
        if list.needs_confirmation {
            lines.push(
                "many are absent, so nobody was ended: confirm with `hearth import FILE`"
                    .to_owned(),
            );
        }
    }
    for table in &receipt.tables {
        lines.push(format!(
            "{}: {} added, {} changed, {} removed",
            table.table, table.added, table.changed, table.removed
        ));
    }
    lines.extend(notes.iter().map(|note| note.sentence().to_string()));
    lines.join("\n")
}
