//! What a peer missed: rows of history tables by the log index that they were written at.

use schema::lake::SEALED_TABLE;
use schema::sql::identifier;
use schema::table::{Mode, Table};

use crate::database::corrections::and_corrected_later;
use crate::{Answer, CATALOG, Checked, Error, SCHEMA, Warehouse, database::lake::EVENTS_OF};

/// The rows of a history table with `after < log_index <= through`: those in the lake first, the others
/// in the order of their recording.
pub async fn export_history(
    warehouse: &Warehouse,
    table: &Table,
    after: u64,
    through: u64,
) -> Result<Answer, Error> {
    export(warehouse, table, "*", after, through).await
}

/// The same for another program. One below level 17 refuses the column `coverage`, which is therefore left out
/// until a row has a value in it.
pub async fn export_history_to_peer(
    warehouse: &Warehouse,
    table: &Table,
    after: u64,
    through: u64,
) -> Result<Answer, Error> {
    let mut columns = "*";
    if matches!(table.name, "score" | "risk_score") && through <= warehouse.recorded_index() {
        let sql = format!(
            "SELECT 1 FROM {CATALOG}.{SCHEMA}.{} WHERE coverage IS NOT NULL LIMIT 1",
            table.name
        );
        let found = warehouse.reader().run(&Checked::own(&sql), vec![Vec::new()]).await?;
        if found.collect().await?.iter().all(|batch| batch.num_rows() == 0) {
            columns = "* EXCLUDE (coverage)";
        }
    }
    export(warehouse, table, columns, after, through).await
}

async fn export(
    warehouse: &Warehouse,
    table: &Table,
    columns: &str,
    after: u64,
    through: u64,
) -> Result<Answer, Error> {
    if table.mode != Mode::History || table.position("log_index").is_none() {
        return Err(Error::Invalid(format!(
            "table {} keeps no log index; it has no history to export",
            table.name
        )));
    }
    let after = after.min(through);
    let recorded = warehouse.recorded_index();
    if through > recorded {
        return Err(Error::Unavailable(format!(
            "this node has recorded up to {recorded}, not {through}; ask later"
        )));
    }
    let source = if table.name == SEALED_TABLE {
        format!("{EVENTS_OF}({after}, {through})")
    } else {
        format!("{CATALOG}.{SCHEMA}.{}", identifier(table.name))
    };
    let sql = format!(
        "SELECT {columns} FROM {source} WHERE log_index > {after} AND log_index <= {through}{}",
        and_corrected_later(table.name, after, through)
    );
    warehouse.reader().run(&Checked::own(&sql), vec![Vec::new()]).await
}
