//! Looks up the rows of a view before they are read.

use crate::views::plan::Plan;
use schema::{Cells, Key, RowSource};

/// How many rows are looked up before the first is read.
pub(crate) const OWN_ROWS: usize = 3;

/// The first register rows of a plan, where they are found by the entity's own key.
pub(crate) fn own_rows<'a>(
    plan: &Plan,
    key: Key<'_>,
    rows: &'a dyn RowSource,
) -> [Option<Cells<'a>>; OWN_ROWS] {
    std::array::from_fn(|at| {
        let row = plan.rows.get(at).filter(|row| row.key.is_none() && row.site.is_none())?;
        rows.row(row.table, key)
    })
}
