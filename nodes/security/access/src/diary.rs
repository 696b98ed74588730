//! Who saw whom and who changed what: rows of the table `access_log`, each chained to the one before it by the hash
//! of the decision ledger.

use crate::check::{self, invalid};
use ledger::{Hash, ZERO, content_digest, link};
use schema::table::Cell;
use schema::{At, Changes, Refusal};
use serde::{Deserialize, Serialize};

pub const TABLE: &str = "access_log";
/// The first word of every entry's text.
const TEXT_VERSION: u8 = 1;
pub const PEOPLE_MAX: usize = schema::personal::AUDITED_PEOPLE_MAX;
const TABLES_MAX: usize = 256;
/// Of a statement, a list of roles or another long text.
const LONG_BYTES_MAX: usize = 16 << 10;

/// What somebody saw or did. [`crate::Caller::saw`] begins one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Seen {
    pub who: String,
    /// Roles that held for the purpose.
    pub role: String,
    pub purpose: String,
    pub came_from: String,
    /// `query`, `portrait` and what else the dictionary has as `access_action`.
    pub action: String,
    /// A report, a statement, an account.
    pub object: String,
    /// What was changed.
    pub detail: String,
    pub tables: Vec<String>,
    /// Keys of residents.
    pub people: Vec<String>,
    /// Where it was a whole region: its code, and nobody in `people`.
    pub region: String,
    pub rows: u64,
    /// What was typed when the glass was broken.
    pub reason: String,
}

impl Seen {
    pub fn check(&self) -> Result<(), Refusal> {
        check::word("who saw it", &self.who)?;
        check::word("what was done", &self.action)?;
        if self.people.len() > PEOPLE_MAX || self.tables.len() > TABLES_MAX {
            let people = self.people.len();
            return invalid(format!(
                "an entry has {PEOPLE_MAX} people and {TABLES_MAX} tables at most, this one has {people} people: write several"
            ));
        }
        let shorts = [&self.purpose, &self.came_from, &self.region, &self.reason];
        let lists = self.people.iter().chain(&self.tables);
        let is_long =
            shorts.into_iter().chain(lists).any(|text| text.len() > check::REASON_BYTES_MAX)
                || [&self.role, &self.object, &self.detail]
                    .iter()
                    .any(|text| text.len() > LONG_BYTES_MAX);
        if is_long {
            return invalid(format!(
                "a text of an entry has {LONG_BYTES_MAX} bytes at most, a key less"
            ));
        }
        Ok(())
    }
}

/// A line of the diary in its place.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Entry {
    /// From 1, without a gap.
    pub seq: u64,
    pub at_us: i64,
    pub log_index: u64,
    pub seen: Seen,
}

#[derive(Serialize)]
struct Text<'a> {
    hearth_access: u8,
    #[serde(flatten)]
    entry: &'a Entry,
}

impl Entry {
    /// What the hash covers: JSON with its fields in the order in which they are declared.
    pub fn text(&self) -> String {
        let text = Text { hearth_access: TEXT_VERSION, entry: self };
        // Plain data with text keys: writing it into memory cannot fail.
        serde_json::to_string(&text).unwrap_or_default()
    }

    /// By which [`ledger::Chain`] follows the diary.
    pub fn content_digest(&self) -> Hash {
        content_digest(self.text().as_bytes())
    }

    fn row(self, previous: &Hash, hash: &Hash) -> Vec<Cell> {
        let hex = |hash: &Hash| Cell::Text(schema::hex::encode(hash));
        let Self { seq, at_us, log_index, seen } = self;
        vec![
            Cell::Int(seq as i64),
            Cell::Time(at_us),
            Cell::Text(seen.who),
            Cell::Text(seen.role),
            Cell::Text(seen.purpose),
            Cell::Text(seen.came_from),
            Cell::Text(seen.action),
            Cell::Text(seen.object),
            Cell::Text(seen.detail),
            Cell::Texts(seen.tables),
            Cell::Texts(seen.people),
            Cell::Text(seen.region),
            Cell::Int(seen.rows as i64),
            Cell::Text(seen.reason),
            hex(previous),
            hex(hash),
            Cell::Int(log_index as i64),
        ]
    }

    /// The entry that a row of the table holds, the hash before it and its own.
    pub fn of_row(row: &[Cell]) -> Option<(Self, Hash, Hash)> {
        let [
            Cell::Int(seq),
            Cell::Time(at_us),
            Cell::Text(who),
            Cell::Text(role),
            Cell::Text(purpose),
            Cell::Text(came_from),
            Cell::Text(action),
            Cell::Text(object),
            Cell::Text(detail),
            Cell::Texts(tables),
            Cell::Texts(people),
            Cell::Text(region),
            Cell::Int(rows),
            Cell::Text(reason),
            Cell::Text(previous),
            Cell::Text(hash),
            Cell::Int(log_index),
        ] = row
        else {
            return None;
        };
        let seen = Seen {
            who: who.clone(),
            role: role.clone(),
            purpose: purpose.clone(),
            came_from: came_from.clone(),
            action: action.clone(),
            object: object.clone(),
            detail: detail.clone(),
            tables: tables.clone(),
            people: people.clone(),
            region: region.clone(),
            rows: u64::try_from(*rows).ok()?,
            reason: reason.clone(),
        };
        let (seq, log_index) = (u64::try_from(*seq).ok()?, u64::try_from(*log_index).ok()?);
        let entry = Self { seq, at_us: *at_us, log_index, seen };
        Some((entry, schema::hex::decode32(previous)?, schema::hex::decode32(hash)?))
    }
}

/// The end of the chain; its entries are rows of the warehouse.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Diary {
    last_seq: u64,
    head: Hash,
}

impl Diary {
    /// The last entry's number and hash.
    pub(crate) fn head(&self) -> (u64, Hash) {
        (self.last_seq, self.head)
    }

    pub(crate) fn write(&mut self, at: At, seen: Seen, changes: &mut Changes) {
        let previous = if self.last_seq == 0 { ZERO } else { self.head };
        self.last_seq += 1;
        let entry = Entry { seq: self.last_seq, at_us: at.time_us, log_index: at.index, seen };
        self.head = link(&previous, &entry.content_digest());
        changes.append(TABLE, entry.row(&previous, &self.head));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The chain outlives programs: this text never changes.
    #[test]
    fn the_text_of_an_entry_is_fixed() {
        let seen = Seen {
            who: "wang".to_owned(),
            action: "portrait".to_owned(),
            people: vec!["r\"1".to_owned()],
            rows: 1,
            reason: "老人摔倒".to_owned(),
            ..Seen::default()
        };
        let entry = Entry { seq: 7, at_us: 2, log_index: 4, seen };
        assert_eq!(
            entry.text(),
            r#"{"hearth_access":1,"seq":7,"at_us":2,"log_index":4,"seen":{"who":"wang","role":"","purpose":"","came_from":"","action":"portrait","object":"","detail":"","tables":[],"people":["r\"1"],"region":"","rows":1,"reason":"老人摔倒"}}"#
        );
        let row = entry.clone().row(&[1; 32], &[2; 32]);
        schema::civil::table(TABLE).unwrap().check(&row).unwrap();
        assert_eq!(Entry::of_row(&row), Some((entry, [1; 32], [2; 32])));
        assert_eq!(Entry::of_row(&row[1..]), None);
    }

    #[test]
    fn an_entry_has_limits() {
        let seen = |people: usize, object: usize| Seen {
            who: "wang".to_owned(),
            action: "query".to_owned(),
            people: vec!["r".to_owned(); people],
            object: "x".repeat(object),
            ..Seen::default()
        };
        assert_eq!(seen(PEOPLE_MAX, LONG_BYTES_MAX).check(), Ok(()));
        assert!(seen(PEOPLE_MAX + 1, 0).check().unwrap_err().to_string().contains("write several"));
        assert!(seen(0, LONG_BYTES_MAX + 1).check().is_err() && Seen::default().check().is_err());
    }
}
