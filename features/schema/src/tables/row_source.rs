//! The interface through which register rows are read.

use crate::{Cells, Chronicle, Key, ROWS_READ_MAX};

/// Decides which rows a query returns. `()` accepts every row.
pub trait RowPredicate: std::fmt::Debug + Sync {
    fn matches(&self, row: &Cells<'_>) -> bool;
}

impl RowPredicate for () {
    fn matches(&self, _: &Cells<'_>) -> bool {
        true
    }
}

/// Asks for the newest rows of one owner.
#[derive(Clone, Copy, Debug)]
pub struct RowQuery<'a> {
    pub of: Chronicle,
    pub owner: Key<'a>,
    /// Both ends are included.
    pub span_us: (i64, i64),
    /// Applied before the limit.
    pub filter: &'a dyn RowPredicate,
    pub limit: usize,
}

/// The register rows, wherever they are kept.
pub trait RowSource {
    /// The row with this key of the table at this place in [`crate::civil::TABLES`]; nothing where
    /// there is no such row.
    fn row(&self, table: usize, key: Key<'_>) -> Option<Cells<'_>>;

    /// The [`crate::derived::CORRECTION`] of a row. Its cells that are not empty count instead of the row's.
    fn correction(&self, _table: usize, _key: Key<'_>) -> Option<Cells<'_>> {
        None
    }

    /// Whether a feed has deleted the row with this key, as far as that is remembered.
    fn is_withdrawn(&self, _table: usize, _key: Key<'_>) -> bool {
        false
    }

    /// The newest stored score of an entity, and its time.
    fn score(&self, _model: &str, _kind: crate::EntityKind, _key: &str) -> Option<(f64, i64)> {
        None
    }

    /// The rows with their times, the newest first, and of one moment those with the greater keys.
    fn select(&self, query: &RowQuery<'_>) -> Vec<(i64, Cells<'_>)>;

    /// The newest [`ROWS_READ_MAX`] rows of an owner, unfiltered.
    fn newest(&self, of: Chronicle, owner: Key<'_>, span_us: (i64, i64)) -> Vec<(i64, Cells<'_>)> {
        self.select(&RowQuery { of, owner, span_us, filter: &(), limit: ROWS_READ_MAX })
    }

    /// Asks for the rows with these keys, one step of the way to each at a time, so that they wait for memory
    /// together.
    fn prefetch(&self, _table: usize, _keys: &[&str]) {}
}

/// No rows at all: every column takes its default.
impl RowSource for () {
    fn row(&self, _: usize, _: Key<'_>) -> Option<Cells<'_>> {
        None
    }

    fn select(&self, _: &RowQuery<'_>) -> Vec<(i64, Cells<'_>)> {
        Vec::new()
    }
}
