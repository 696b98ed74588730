//! The import that a feed load is recorded as.

use crate::terminal::output::Failure;
use clap::Args;
use client::{Client, ClientError, imports_client};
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

    /// Returns the id of the import, or 0 from a cluster that keeps none yet.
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
        match begun.await {
            // An older node does not know the call. Any other reason refuses the rows too.
            Err(ClientError::Refused(_)) if !self.snapshot => Ok(0),
            begun => Ok(begun?),
        }
    }

    pub(super) async fn finish(
        self,
        client: &Client,
        id: u64,
        [rows, rejected]: [u64; 2],
    ) -> anyhow::Result<ImportReceipt> {
        if id == 0 {
            return Ok(ImportReceipt::default());
        }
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
