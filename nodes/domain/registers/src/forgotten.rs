//! People of whom the registers keep no identifier: neither one that came before, nor one that comes later.

use crate::{Erasures, Writer};
use imbl::OrdSet;
use schema::civil::IDENTIFIERS;
use schema::table::{Cell, Table};
use schema::{Refusal, civil};
use serde::{Deserialize, Serialize};

/// People in one command.
pub const FORGET_AT_ONCE_MAX: usize = 1_000;
const REASON_BYTES_MAX: usize = 500;

/// Their keys, for ever: a department that sends the row again does not bring the name back.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Forgotten {
    keys: OrdSet<String>,
    #[serde(default, with = "schema::added")]
    pub erasures: Erasures,
}

impl Forgotten {
    pub fn has(&self, key: &str) -> bool {
        self.keys.contains(key) || self.erasures.get(key).is_some()
    }

    /// Without those who are only erased.
    pub fn keys(&self) -> impl Iterator<Item = &String> {
        self.keys.iter()
    }

    /// Empties the identifiers of a row that is about one of them.
    pub(crate) fn blank(&self, table: &Table, row: &mut [Cell]) {
        if self.keys.is_empty() {
            return;
        }
        let mut keys = row.iter().take(table.key.min(2)).filter_map(Cell::as_text);
        if keys.any(|key| self.has(key)) {
            identifiers(table).for_each(|at| row[at] = Cell::Null);
        }
    }
}

pub(crate) fn check_reason(reason: &str) -> Result<(), Refusal> {
    if reason.trim().is_empty() || reason.len() > REASON_BYTES_MAX {
        let said = format!("say on what ground, in at most {REASON_BYTES_MAX} bytes");
        return Err(Refusal::invalid(said));
    }
    Ok(())
}

/// Where a table's identifiers stand.
pub(crate) fn identifiers(table: &Table) -> impl Iterator<Item = usize> {
    let names = IDENTIFIERS.iter().filter(|(name, _)| *name == table.name);
    names.flat_map(|(_, columns)| *columns).filter_map(|column| table.position(column))
}

impl Writer<'_> {
    /// Forgets who these people are; says how many of them were not forgotten before. A key that no register has
    /// is taken only where `even_unknown` says so: it is more often a slip than somebody whose row was withdrawn.
    pub fn forget(
        &mut self,
        (keys, even_unknown): (&[String], bool),
        actor: &str,
        reason: &str,
    ) -> Result<u32, Refusal> {
        if keys.is_empty() || keys.len() > FORGET_AT_ONCE_MAX {
            let said = format!("1 to {FORGET_AT_ONCE_MAX} people are forgotten at once");
            return Err(Refusal::invalid(said));
        }
        check_reason(reason)?;
        let is_known =
            |key: &&String| self.registers.forgotten.has(key) || !self.rows_naming(key).is_empty();
        if let Some(key) = keys.iter().find(|key| !(even_unknown || is_known(key))) {
            let key: String = key.chars().take(64).collect();
            return Err(Refusal::not_found(format!(
                "no resident and no relative {key:?}, so nobody was forgotten; for somebody whose row was \
                 withdrawn say --even-unknown"
            )));
        }
        let duplicates = keys.iter().flat_map(|key| self.registers.imports.duplicates_of(key));
        let keys: Vec<String> = keys.iter().cloned().chain(duplicates).collect();
        self.registers
            .imports
            .purge(keys.iter().map(String::as_str), crate::imports::Purge::MasksToo);
        let mut count = 0;
        for key in &keys {
            if self.registers.forgotten.keys.insert(key.clone()).is_none() {
                self.forget_one(key);
                let (ts, index) = (Cell::Time(self.at.time_us), Cell::Int(self.at.index as i64));
                let row = vec![Cell::text(key), Cell::text(actor), Cell::text(reason), ts, index];
                self.changes.append("forgotten", row);
                count += 1;
            }
        }
        Ok(count)
    }

    fn forget_one(&mut self, key: &str) {
        self.destroy_identity(key);
        for (table, row) in self.rows_naming(key) {
            self.announce_row(table, &row);
            if let Some(row) = self.registers.rows.blank(table, &row) {
                self.learn_row(table, &row);
                self.changes.upsert(table, &row);
            }
        }
        self.blank_letters(key);
    }

    /// The person's own row, and the relations in which the person stands on either side.
    pub(crate) fn rows_naming(&self, key: &str) -> Vec<(&'static Table, Vec<Cell>)> {
        let rows = &self.registers.rows;
        let (Some(resident), Some(relation)) = (civil::table("resident"), civil::table("relation"))
        else {
            return Vec::new();
        };
        let own = rows.get(resident.name, key.as_bytes()).map(|row| (resident, row));
        let others = rows.by_text(relation.name, "other_key", key);
        let others = others.filter_map(|mut cells| cells.next_text().map(String::from_utf8_lossy));
        let mut whose: Vec<String> = others.map(Into::into).chain([key.to_owned()]).collect();
        whose.sort_unstable();
        whose.dedup();
        let relations = whose.iter().flat_map(|of| rows.with_first_key(relation, of, usize::MAX));
        let names = |row: &Vec<Cell>| row.iter().take(2).any(|cell| cell.as_text() == Some(key));
        own.into_iter().chain(relations.filter(names).map(|row| (relation, row))).collect()
    }
}
