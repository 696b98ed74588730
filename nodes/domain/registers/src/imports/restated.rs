//! Rows of an import that met a value of their own feed that was as new, or newer.
//!
//! The registers keep a feed's newest value only, so the journal keeps such a row. It is merged again when an undo
//! takes that value away.

use super::journal::{Chunk, Edit, Editor, hash};
use super::{Import, Recorder};
use crate::feeds::{Standing, bit};
use crate::{Registers, ToldRow};
use schema::civil;
use schema::table::{Cell, Table, decode_row};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;

/// A subject of every chunk that has such a row.
const MARK: &str = "\0restated";

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Restated {
    feed: String,
    table: String,
    key: Vec<Cell>,
    /// Whom the row is about, unless its key says so.
    person: Option<String>,
    row: ToldRow,
    /// The columns whose past had no value of its time before.
    dated: u64,
}

/// The rows that a step of an undo has changed.
#[derive(Default)]
pub(super) struct Reverted {
    rows: BTreeSet<(&'static str, Vec<u8>)>,
    subjects: BTreeSet<u32>,
}

impl Reverted {
    pub(super) fn add(&mut self, table: &'static Table, key: &[Cell]) {
        self.rows.extend(table.key_of(key).map(|it| (table.name, it)));
        self.subjects.insert(hash(key.first().and_then(Cell::as_text).unwrap_or(MARK)));
    }

    fn has(&self, row: &Restated) -> bool {
        civil::table(&row.table).is_some_and(|table| {
            table.key_of(&row.key).is_ok_and(|it| self.rows.contains(&(table.name, it)))
        })
    }
}

impl Restated {
    /// `None` if the row is newer than all that its feed has said of its columns.
    pub(super) fn of(
        registers: &Registers,
        feed: &str,
        table: &Table,
        stored: &Standing,
        row: &ToldRow,
    ) -> Option<Self> {
        let number = usize::from(
            registers.feeds.get(feed).filter(|_| !registers.old_rules.ignores_repeats)?.number,
        );
        let columns =
            (table.key..table.columns.len()).filter(|at| row.gone || row.said & bit(*at) != 0);
        columns.flat_map(|at| stored.versions(at)).find(|it| {
            it.feed_number() == number && (it.time_us, it.seq) >= (row.row.time_us, row.row.seq)
        })?;
        let mut cells = decode_row(&row.row.row).ok()?;
        let text = |column| cells.get(table.position(column)?)?.as_text().map(str::to_owned);
        let person = text("resident_key").or_else(|| text(civil::WEARER));
        cells.truncate(table.key);
        let mut subjects = cells.iter().filter_map(Cell::as_text);
        (!subjects.any(|it| registers.forgotten.has(it))).then_some(())?;
        let dated = row.said & !registers.rows.past.columns_from(table, &cells, row.row.time_us);
        let (feed, table) = (feed.to_owned(), table.name.to_owned());
        Some(Self { feed, table, key: cells, person, row: row.clone(), dated })
    }

    pub(super) fn subjects(&self) -> Vec<&str> {
        let keys = self.key.iter().filter_map(Cell::as_text);
        keys.chain(self.person.as_deref()).chain([MARK]).collect()
    }
}

impl Editor<'_, '_> {
    /// A late row has left its values in the past of the stored one.
    pub(super) fn revert_restated(&mut self, row: &Restated) {
        let Some(table) = civil::table(&row.table) else { return };
        let cells = decode_row(&row.row.row.row).unwrap_or_default();
        self.retract_past(table, &row.key, &|column, it| {
            row.dated & bit(column) != 0
                && it.from_us == row.row.row.time_us
                && cells.get(column) == Some(&it.cell)
        });
    }

    /// Merges again what the imports in force have restated of the reverted rows, as changes of those imports.
    pub(super) fn merge_restated(&mut self) {
        let reverted = std::mem::take(&mut self.reverted);
        let imports = self.writer.registers.imports.newest_first();
        let chunks = imports.filter(|it| it.1.is_in_force()).flat_map(|it| &it.1.journal);
        let is_meant = |chunk: &&Arc<Chunk>| {
            chunk.has(hash(MARK)) && reverted.subjects.iter().any(|it| chunk.has(*it))
        };
        let mut chunks: Vec<Arc<Chunk>> = chunks.filter(is_meant).cloned().collect();
        chunks.sort_by_key(|it| it.log_index);
        for chunk in chunks {
            let Some(Import { header, .. }) = self.writer.registers.imports.get(chunk.import)
            else {
                continue;
            };
            let mut recorder = Recorder { kind: header.kind, ..Recorder::default() };
            for edit in chunk.edits() {
                if let Edit::Restated(row) = edit
                    && reverted.has(&row)
                {
                    self.writer.merge_again(&row.feed, &row.table, &row.row, &mut recorder);
                }
            }
            recorder.edits.retain(|it| !matches!(it, Edit::Restated(_)));
            self.writer.registers.imports.append(
                chunk.import,
                self.writer.at.index,
                &recorder.edits,
            );
        }
    }
}
