//! Derives `org_month.activity_idx`, `rank` and `dormant_p` from the scores of the model assigned to `activity`.
//!
//! The values exist in the warehouse only. The register keeps what departments sent, so a score never changes a
//! model's input.

use schema::table::Table;
use schema::{Cells, EncodedRows};

use super::record::Recording;

const REGISTERS: [&str; 2] = ["org_month", "organisation"];

/// Whether a recording changes anything that the three columns depend on.
pub(super) fn is_due(recording: &Recording) -> bool {
    let mut changed = recording.upserts.iter().chain(&recording.deletes);
    changed.any(|(table, rows)| REGISTERS.contains(&table.name) && !rows.is_empty())
        || recording.appends.iter().any(|(table, rows)| has_activity_score(table, rows))
}

fn has_activity_score(table: &Table, rows: &EncodedRows) -> bool {
    let Some(column) = table.position("entity_kind").filter(|_| table.name == "score") else {
        return table.name == "model_assignment";
    };
    rows.iter().any(|row| Cells::of(row).text_at(column) == Some(b"organisation"))
}

pub(super) fn statement() -> String {
    let formula = include_str!("../../../../reports/catalogue/shared/activity.sql");
    include_str!("../../schema/fill_org_month.sql").replace("{activity}", formula)
}
