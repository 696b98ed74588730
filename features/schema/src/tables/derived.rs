//! Rows that the cluster derives from its cases and claims, so that views read them like register rows.
//!
//! They are not SQL tables. Their changes are recorded in `register_history` under the names given here.

use std::sync::LazyLock;

use crate::calendar::DAY_US;
use crate::civil;
use crate::table::{Column, ColumnType, Mode, Table};

/// A claim, with the columns of `subsidy`.
pub static CLAIM: LazyLock<Table> = LazyLock::new(|| shaped_like("claim_row", "subsidy"));
/// A case, with the columns of `alert`.
pub static CASE: LazyLock<Table> = LazyLock::new(|| shaped_like("case_row", "alert"));
/// The cells of `resident` that other rows overrule: a death in `death_case`, or who is left alone at home.
pub static CORRECTION: LazyLock<Table> =
    LazyLock::new(|| shaped_like("population_row", "resident"));
/// Whose the readings of one device and one body kind are, until the next such row. Without a resident they are
/// nobody's. Readings before the first row belong to the whole home.
pub static ATTRIBUTION: Table = Table {
    name: "attribution_row",
    mode: Mode::Current,
    key: 2,
    columns: &[
        Column { name: "device_id", kind: ColumnType::Text },
        Column { name: "kind", kind: ColumnType::Text },
        Column { name: "resident_key", kind: ColumnType::Text },
    ],
};

/// Columns of `alert` that are not kept for features, because they are large or change with every step.
pub const CASE_COLUMNS_OMITTED: [&str; 5] =
    ["evidence", "outcome", "reference", "due_ts", "log_index"];
/// How long a case is kept: the longest window and its hop.
pub const CASE_RETENTION_US: i64 = (365 + 7) * DAY_US;

fn shaped_like(name: &'static str, other: &str) -> Table {
    let columns = civil::table(other).map_or(&[][..], |table| table.columns);
    Table { name, mode: Mode::Current, key: 1, columns }
}

/// In a version of `register_history`, the first key if a feed has sent values that are older than the row.
pub const EARLIER: &str = "earlier";

/// Whether a register's past goes by the rows' `as_of`. A chronicle's rows have a time of their own, and a device's
/// readings stay with the home and wearer that it had when they came.
pub fn is_dated(table: &Table) -> bool {
    table.position("as_of").is_some()
        && table.name != "device"
        && crate::Chronicle::all_of(table).is_empty()
}
