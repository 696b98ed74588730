//! Entries as the warehouse of this node holds them.

use crate::Inference;
use handlers::stored_rows::{level, rows, table};
use ledger::{ENTRY_TABLES, Entry, entry_of};
use proto::ErrorCode;
use schema::table::Cell;
use std::sync::Arc;
use tonic::Status;

/// A decision with all that followed from it; from memory, where it is still there.
pub(crate) async fn entries_of(inference: &Inference, id: &str) -> Result<Vec<Arc<Entry>>, Status> {
    let resident = inference.replica.machine().read().ledger().decision(id);
    if let Some(entries) = resident {
        return Ok(entries);
    }
    level(inference).await?;
    let mut found = Vec::new();
    for name in ENTRY_TABLES {
        let rest = "WHERE decision_id = ? ORDER BY seq";
        for row in rows(inference, table(name)?, rest, vec![Cell::text(id)]).await? {
            let entry = entry_of(name, &row).map_err(|said| {
                Status::data_loss(format!(
                    "decision {id} is damaged on this node: {said}; run `hearth audit verify`"
                ))
            })?;
            found.push(Arc::new(entry));
        }
        if found.is_empty() {
            return Err(ErrorCode::DecisionNotFound.status(format!(
                "no decision {id:?}: only those made with record=true are kept; for a subsidy, see hearth claim again"
            )));
        }
    }
    found.sort_by_key(|entry| entry.seq);
    Ok(found)
}
