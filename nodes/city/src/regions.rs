//! A city's leader copies the districts' regions into its own registers, where roles, titles and maps find them.

use crate::{Error, Result};
use replica::Replica;
use schema::civil;
use schema::table::encode_row;
use state::{Command, Reply};
use std::collections::BTreeSet;
use warehouse::batch_to_rows;
use warehouse::city::Snapshot;

const TABLES: [&str; 3] = ["region", "region_outline", "region_successor"];
/// A command ends with the row that takes it past this size.
const COMMAND_BYTES: usize = 512 << 10;

#[derive(Debug, Default)]
pub(crate) struct RegionSync {
    /// The names of the files whose rows this node has stored.
    stored: BTreeSet<String>,
}

fn files(snapshot: &Snapshot) -> BTreeSet<String> {
    let tables = snapshot.manifests(None).flat_map(|it| TABLES.map(|name| it.tables.get(name)));
    tables.flatten().flat_map(|table| &table.files).map(|file| file.name.clone()).collect()
}

impl RegionSync {
    pub(crate) async fn follow(&mut self, replica: &Replica) -> Result<()> {
        let current = replica.warehouse().city().map_or_default(|it| files(&it.snapshot()));
        if current == self.stored || !replica.raft().is_leader() {
            return Ok(());
        }
        let reader = replica.warehouse().analytics();
        for table in TABLES.into_iter().filter_map(civil::table) {
            let sql = format!("SELECT * EXCLUDE (district) FROM {} ORDER BY code12", table.name);
            let batches = reader.query(&sql, Vec::new()).await?.collect().await?;
            let (mut rows, mut bytes) = (Vec::new(), 0);
            for batch in &batches {
                for row in batch_to_rows(table, batch)? {
                    let row =
                        encode_row(&row).map_err(|error| Error::Refused(error.to_string()))?;
                    bytes += row.len();
                    rows.push(row);
                    if bytes > COMMAND_BYTES {
                        bytes = 0;
                        store(replica, table.name, std::mem::take(&mut rows)).await?;
                    }
                }
            }
            if !rows.is_empty() {
                store(replica, table.name, rows).await?;
            }
        }
        self.stored = current;
        Ok(())
    }
}

async fn store(replica: &Replica, table: &str, rows: Vec<Vec<u8>>) -> Result<()> {
    match replica.propose(&Command::UpsertRows { table: table.to_owned(), rows }).await? {
        (_, Reply::Refused(refusal)) => Err(Error::Refused(refusal.to_string())),
        _ => Ok(()),
    }
}
