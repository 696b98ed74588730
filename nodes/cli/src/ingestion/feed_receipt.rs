//! The import that a feed load is recorded as.

use crate::terminal::output::Failure;
use clap::Args;
use client::{Client, imports_client};
use proto::hearth::{BeginLoadRequest, FinishLoadRequest, ImportOptions, ImportReceipt};
use std::path::Path;

#[derive(Clone, Copy, Debug, Args)]
pub(super) struct SnapshotArgs {
    /// The file is complete: withdraws the feed's other records in the streets that it covers
    #[arg(long)]
    snapshot: bool,
    /// Withdraws them even if they are many, or rows were rejected
    #[arg(long, requires = "snapshot")]
    yes: bool,
}

impl SnapshotArgs {
    pub(super) fn of_check(self, feed: &str, reading: &str) -> ImportOptions {
        ImportOptions {
            check: true,
            snapshot: Some(self.snapshot),
            confirm: self.yes,
            feed: feed.to_owned(),
            reading: reading.to_owned(),
            ..ImportOptions::default()
        }
    }

    /// Returns the id of the import.
    pub(super) async fn begin(
        self,
        client: &Client,
        feed: &str,
        file: &Path,
    ) -> anyhow::Result<u64> {
        let source = file.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let request = BeginLoadRequest { feed: feed.to_owned(), source, snapshot: self.snapshot };
        let begun = client.deliver(|channel| {
            let request = request.clone();
            async move { Ok(imports_client(channel).begin_load(request).await?.into_inner().id) }
        });
        Ok(begun.await?)
    }

    pub(super) async fn finish(
        self,
        client: &Client,
        id: u64,
        [rows, rejected]: [u64; 2],
    ) -> anyhow::Result<ImportReceipt> {
        let request = FinishLoadRequest { id, rows, rejected, confirm: self.yes };
        let finished = client.deliver(|channel| async move {
            Ok(imports_client(channel).finish_load(request).await?.into_inner())
        });
        Ok(finished.await?)
    }
}

pub(super) fn print_absent(receipt: &ImportReceipt) -> anyhow::Result<()> {
    let Some(list) = receipt.lists.first().filter(|list| list.absent > 0) else { return Ok(()) };
    for record in receipt.absent.iter().filter(|record| !record.key.is_empty()) {
        println!("absent: {} {}", record.key, record.name_mask);
    }
    if receipt.id == 0 {
        println!("{} absent", list.absent);
    } else {
        println!("{} absent, {} withdrawn", list.absent, list.ended);
    }
    if list.needs_confirmation {
        let advice = if list.rejected > 0 {
            "the absent may be the rejected rows: correct those, and load the file again"
        } else {
            "if the file is complete, load it again with --yes"
        };
        return Err(Failure::refused(advice).into());
    }
    Ok(())
}
