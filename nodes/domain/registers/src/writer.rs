//! Whoever changes the registers in an entry, and who hears of it.

use crate::{Registers, Rows};
use schema::table::Table;
use schema::{At, Changes};

/// Hears of each row as soon as it stands, before the next one comes.
pub trait Follower {
    /// Hears of a row that is about to change, as it still stands: it may lead to others for the last time.
    fn row_changes(&mut self, _table: &Table, _key: &str, _rows: &Rows) {}

    fn row_changed(&mut self, table: &Table, key: &str, rows: &Rows);
}

/// Changes the registers for one entry.
#[derive(derive_more::Debug)]
#[debug("Writer({:?})", self.at)]
pub struct Writer<'a> {
    pub(crate) registers: &'a mut Registers,
    pub(crate) at: At,
    pub(crate) changes: &'a mut Changes,
    pub(crate) follower: &'a mut dyn Follower,
    /// The row that was announced last, if its past is kept.
    pub(crate) before: Option<crate::feeds::Standing>,
}
