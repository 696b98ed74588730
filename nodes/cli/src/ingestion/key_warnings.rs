//! Repeated keys and unknown references of a whole file, for `hearth feed load` and `hearth load`.

use crate::files::table_input::TableInput;
use client::{Client, ClientError, feeds_client};
use formats::KeyChecks;
use proto::hearth::FindUnknownKeysRequest;
use schema::table::Table;
use std::path::Path;
use tonic::Code;

pub(crate) struct KeyWarnings {
    pub(crate) checks: KeyChecks,
    is_denied: bool,
}

impl KeyWarnings {
    pub(crate) fn new(table: &'static Table, unit: &'static str) -> Self {
        Self { checks: KeyChecks::new(table, unit), is_denied: false }
    }

    /// Asks the cluster for the references of the rows that were added since the last call.
    pub(crate) async fn look_up(&mut self, client: &Client) -> anyhow::Result<()> {
        for reference in self.checks.unresolved() {
            let table = reference.target.name.to_owned();
            let request = FindUnknownKeysRequest { table, keys: reference.pending() };
            let answer =
                client.deliver(|channel| {
                    let request = request.clone();
                    async move {
                        Ok(feeds_client(channel).find_unknown_keys(request).await?.into_inner())
                    }
                });
            match Box::pin(answer).await {
                Ok(answer) => reference.resolve(answer.keys),
                Err(ClientError::Refused(status)) if status.code() == Code::PermissionDenied => {
                    self.is_denied = true;
                    reference.resolve(Vec::new());
                }
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }

    pub(crate) fn print(&self, file: &Path) {
        for warning in self.checks.warnings() {
            eprintln!("{}: {warning}", file.display());
        }
        if self.is_denied {
            let reason = "that needs the right send_rows";
            eprintln!("{}: references were not checked: {reason}", file.display());
        }
    }
}

/// Warns of the keys of a Parquet file that was loaded by Flight, where a row replaces any other with its key.
pub(crate) async fn warn_of_parquet(
    client: &Client,
    file: &Path,
    table: &'static Table,
) -> anyhow::Result<()> {
    let mut input = TableInput::open(file, &|_| false)?;
    let mut warnings = KeyWarnings::new(table, "row");
    while let Some(batch) = input.next_batch()? {
        for (row, number) in warehouse::batch_to_rows(table, &batch.data)?.iter().zip(&batch.lines)
        {
            warnings.checks.add(*number, 0, row);
        }
        warnings.look_up(client).await?;
    }
    warnings.print(file);
    Ok(())
}
