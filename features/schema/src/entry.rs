//! One entry of the log, as everything that follows the log sees it: where it stands, what it changes,
//! and why a command of it changes nothing.

use crate::Text;
use crate::civil;
use crate::encoding::cell_ref::CellRef;
use crate::encoding::encoded_rows::EncodedRows;
use crate::events::event_columns::{EventColumns, EventRow};
use crate::personal::{ErasedTexts, Erasure};
use crate::retention::Sweep;
use crate::table::{Cell, Mode, Table};
use serde::{Deserialize, Serialize};

/// Where an entry stands.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct At {
    /// Log index of the entry.
    pub index: u64,
    /// Term in which the entry was written.
    pub term: u64,
    /// The leader's clock when it made the entry, in microseconds since 1970. Never smaller than in
    /// any entry before.
    pub time_us: i64,
}

/// Why a command changed nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Refusal {
    #[error("{0}")]
    NotFound(Text),
    #[error("{0}")]
    Precondition(Text),
    #[error("{0}")]
    Invalid(Text),
    #[error("{0}")]
    Exhausted(Text),
}

impl Refusal {
    pub fn not_found(text: impl Into<Text>) -> Self {
        Self::NotFound(text.into())
    }

    pub fn precondition(text: impl Into<Text>) -> Self {
        Self::Precondition(text.into())
    }

    pub fn invalid(text: impl Into<Text>) -> Self {
        Self::Invalid(text.into())
    }

    pub fn exhausted(text: impl Into<Text>) -> Self {
        Self::Exhausted(text.into())
    }
}

impl From<Refusal> for Text {
    fn from(refusal: Refusal) -> Self {
        let (Refusal::NotFound(text)
        | Refusal::Precondition(text)
        | Refusal::Invalid(text)
        | Refusal::Exhausted(text)) = refusal;
        text
    }
}

/// What an entry changed in the tables, for the warehouse.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Change {
    Append {
        table: &'static Table,
        rows: EncodedRows,
    },
    Upsert {
        table: &'static Table,
        rows: EncodedRows,
    },
    /// The rows with these keys are gone.
    Delete {
        table: &'static Table,
        keys: EncodedRows,
    },
    /// From this entry on `register_history` has every change of a table's rows: it begins with those that
    /// stand there.
    BeginHistory {
        table: &'static Table,
        log_index: u64,
        time_us: i64,
    },
    /// The rows of `sample_packet` that were received before this time are gone.
    ExpireSamples {
        before_us: i64,
    },
    /// Rows of `sensor_event`.
    Events(Box<EventColumns>),
    /// What the tables have recorded of a person is gone, with these texts of the rows that are kept.
    Erase(Box<Erasure>, ErasedTexts),
    /// Rows are past retention: all sweeps of the state, of which some are new.
    Expire(Vec<Sweep>),
}

impl Change {
    /// About how much memory it takes.
    pub fn bytes(&self) -> usize {
        match self {
            Self::Append { rows, .. }
            | Self::Upsert { rows, .. }
            | Self::Delete { keys: rows, .. } => rows.bytes(),
            Self::BeginHistory { .. }
            | Self::ExpireSamples { .. }
            | Self::Erase(..)
            | Self::Expire(_) => size_of::<Self>(),
            Self::Events(events) => events.bytes(),
        }
    }
}

/// What is done to rows.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Write {
    Append,
    Upsert,
    Delete,
}

/// A row joins those of its table in one of so many last changes: each row of a register brings rows of others.
const OPEN_CHANGES: usize = 8;

/// Changes on their way out, collected while entries are applied.
#[derive(Debug, Default)]
pub struct Changes {
    list: Vec<Change>,
    events: EventColumns,
    /// How many events and register rows the entry that is being applied has brought so far.
    entry_events: u32,
    entry_rows: u32,
    /// The rows of the cases, and the ids of the claims, that the entry has changed: for [`crate::derived`].
    pub cases: Vec<Vec<Cell>>,
    pub claims: Vec<String>,
}

impl Changes {
    /// Another entry begins.
    pub fn begin_entry(&mut self) {
        (self.entry_events, self.entry_rows) = (0, 0);
    }

    /// All since the last call, in order within their tables.
    pub fn take(&mut self) -> Vec<Change> {
        let mut changes = std::mem::take(&mut self.list);
        if !self.events.is_empty() {
            changes.push(Change::Events(Box::new(std::mem::take(&mut self.events).trimmed())));
        }
        changes
    }

    /// A row of a history table.
    pub fn append(&mut self, table: &str, row: impl AsRef<[Cell]>) {
        self.write_own(Write::Append, (table, Mode::History), row.as_ref());
    }

    /// The same without lists, and without a copy of its texts.
    pub fn append_plain(&mut self, table: &'static Table, row: &[CellRef<'_>]) {
        debug_assert!(table.mode == Mode::History && table.columns.len() == row.len());
        self.write(Write::Append, table, |rows| rows.push_plain(row));
    }

    /// A row of a table that has the newest rows only.
    pub fn upsert_current(&mut self, table: &str, row: impl AsRef<[Cell]>) {
        self.write_own(Write::Upsert, (table, Mode::Current), row.as_ref());
    }

    /// A row of a reference table.
    pub fn upsert(&mut self, table: &'static Table, row: &[Cell]) {
        self.write(Write::Upsert, table, |rows| rows.push(row));
    }

    pub fn delete(&mut self, table: &'static Table, key: &[Cell]) {
        self.write(Write::Delete, table, |keys| keys.push(key));
    }

    fn write_own(&mut self, write: Write, (name, mode): (&str, Mode), row: &[Cell]) {
        if let Some(table) = civil::table(name) {
            debug_assert!(table.mode == mode && table.check(row).is_ok(), "{name} {row:?}");
            self.write(write, table, |rows| rows.push(row));
        }
    }

    /// Adds to the last change of the table, where that is of the same kind.
    fn write(&mut self, write: Write, table: &'static Table, push: impl FnOnce(&mut EncodedRows)) {
        let mut open =
            self.list.iter_mut().rev().take(OPEN_CHANGES).map_while(|change| match change {
                Change::Append { table, rows } => Some((Write::Append, table.name, rows)),
                Change::Upsert { table, rows } => Some((Write::Upsert, table.name, rows)),
                Change::Delete { table, keys } => Some((Write::Delete, table.name, keys)),
                Change::BeginHistory { .. }
                | Change::ExpireSamples { .. }
                | Change::Events(_)
                | Change::Erase(..)
                | Change::Expire(_) => None,
            });
        let last = open.find(|(_, name, _)| *name == table.name);
        if let Some((.., rows)) = last.filter(|(kind, ..)| *kind == write) {
            return push(rows);
        }
        let mut rows = EncodedRows::default();
        push(&mut rows);
        self.list.push(match write {
            Write::Append => Change::Append { table, rows },
            Write::Upsert => Change::Upsert { table, rows },
            Write::Delete => Change::Delete { table, keys: rows },
        });
    }

    pub fn begin_history(&mut self, table: &'static Table, at: At) {
        let (log_index, time_us) = (at.index, at.time_us);
        self.list.push(Change::BeginHistory { table, log_index, time_us });
    }

    pub fn erase(&mut self, erasure: Erasure, texts: ErasedTexts) {
        self.list.push(Change::Erase(Box::new(erasure), texts));
    }

    pub fn expire(&mut self, sweeps: Vec<Sweep>) {
        self.list.push(Change::Expire(sweeps));
    }

    pub fn expire_samples(&mut self, before_us: i64) {
        self.list.push(Change::ExpireSamples { before_us });
    }

    /// So many events are about to come.
    pub fn expect_events(&mut self, events: usize) {
        if self.events.is_empty() {
            self.events = EventColumns::with_capacity(events);
        }
    }

    #[inline]
    pub fn event(&mut self, row: &EventRow<'_>) {
        self.entry_events += 1;
        self.events.push(row);
    }

    /// The place of a change to a register among those of its entry, and how many events came before it.
    pub fn next_register_row(&mut self) -> (u32, u32) {
        let place = (self.entry_rows, self.entry_events);
        self.entry_rows += 1;
        place
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_of_a_table_lie_together_and_keep_their_order() {
        let [grid, region] = ["grid", "region"].map(|name| civil::table(name).unwrap());
        let mut changes = Changes::default();
        for number in [1, 2] {
            changes.upsert(grid, &[Cell::Int(number)]);
            changes.upsert(region, &[Cell::Int(number)]);
        }
        changes.delete(grid, &[Cell::Int(1)]);
        changes.upsert(grid, &[Cell::Int(3)]);
        changes.upsert(region, &[Cell::Int(3)]);
        let said = |change| match change {
            Change::Upsert { table, rows } => format!("{} {rows:?}", table.name),
            Change::Delete { table, keys } => format!("{} without {keys:?}", table.name),
            other => panic!("{other:?}"),
        };
        let want = [
            "grid [[Int(1)], [Int(2)]]",
            "region [[Int(1)], [Int(2)], [Int(3)]]",
            "grid without [[Int(1)]]",
            "grid [[Int(3)]]",
        ];
        assert_eq!(changes.take().into_iter().map(said).collect::<Vec<_>>(), want);
    }
}
