//! The rows of a declared table with a key, as the entities of views.
//!
//! An entity's key is the row's own key, or `SUBJECT/KEY` in a table about a building or an organisation.

use super::value::{INTEGER_LIMIT, item_key};
use super::{FIELD, ITEM, NOTHING, NUMBER, REGISTERS, Site, SiteTable};
use crate::{CellRef, Cells, Key, RowSource, civil};
use std::borrow::Cow;
use std::sync::LazyLock;

/// What views write before the name of a declared table.
pub const PREFIX: &str = "site:";
/// The register that holds their values.
pub const ENTITY_REGISTER: &str = REGISTERS[2];
/// Erasure finds the events and scores of people, homes and devices by their own keys only.
const IMPERSONAL: [&str; 2] = ["building", "organisation"];

impl SiteTable {
    /// Whether a path may lead to its rows. Their values then reach whoever may read the path's entity.
    pub fn can_be_linked(&self) -> bool {
        self.about == NOTHING && self.role.is_none() && self.region.is_none()
    }

    /// Why its rows cannot be entities, if they cannot.
    pub fn why_no_entities(&self) -> Option<&'static str> {
        if !self.has_own_key {
            Some("has no --key: write a view of the entity that it is about")
        } else if self.role.is_some() {
            Some("is limited to a role, and features and scores are not")
        } else if self.about != NOTHING && !IMPERSONAL.contains(&self.about.as_str()) {
            Some(
                "must be about nothing, a building or an organisation, since erasure would miss its events and scores",
            )
        } else {
            None
        }
    }
}

impl Site {
    /// The declared table whose keys the events of a kind have: that of `TABLE__FIELD`.
    pub fn table_of_kind(&self, kind: &str) -> Option<&SiteTable> {
        let has_kind = |table: &&SiteTable| {
            table.has_own_key
                && kind.strip_prefix(&table.name).is_some_and(|rest| rest.starts_with("__"))
        };
        self.tables.iter().filter(has_kind).max_by_key(|table| table.name.len())
    }

    pub fn check_entities(&self, table: &str) -> Result<(), String> {
        let why = self
            .table(table)
            .map_or(Some("is not declared: see `hearth site list`"), SiteTable::why_no_entities);
        why.map_or(Ok(()), |why| Err(format!("entity {PREFIX}{table} {why}")))
    }
}

/// The stored row of one field of an entity.
pub fn entity_value<'a>(rows: &'a dyn RowSource, field: &str, key: &str) -> Option<Cells<'a>> {
    find_stored(field, key, |table, key| rows.row(table, key))
}

/// Whether an entity's row was deleted.
pub fn was_entity(rows: &dyn RowSource, table: &str, key: &str) -> bool {
    find_stored(table, key, |table, key| rows.is_withdrawn(table, key).then_some(())).is_some()
}

/// Tries each key under which a field of an entity may be stored.
fn find_stored<T>(field: &str, key: &str, get: impl Fn(usize, Key<'_>) -> Option<T>) -> Option<T> {
    static PLACE: LazyLock<Option<usize>> = LazyLock::new(|| civil::position(ENTITY_REGISTER));
    let find = |subject, about, item| {
        get((*PLACE)?, Key::of(item_key([subject, about, field, item]).as_slice()))
    };
    find(key, NOTHING, key).or_else(|| {
        let mut splits = key.match_indices('/').map(|(at, _)| (&key[..at], &key[at + 1..]));
        splits.find_map(|(subject, item)| {
            IMPERSONAL.iter().find_map(|about| find(subject, about, item))
        })
    })
}

pub fn has_entity(rows: &dyn RowSource, table: &str, key: &str) -> bool {
    entity_value(rows, table, key).is_some_and(is_listed)
}

fn is_listed(mut row: Cells<'_>) -> bool {
    row.nth(NUMBER).is_some_and(|cell| cell != CellRef::Null)
}

/// The entity of a table that a stored row belongs to. `text` gives the row's cells.
pub fn entity_key<'a>(table: &str, text: impl Fn(usize) -> Option<&'a str>) -> Option<String> {
    let item = text(FIELD)?.split('.').next().filter(|it| *it == table).and_then(|_| text(ITEM))?;
    Some(if text(1)? == NOTHING { item.to_owned() } else { format!("{}/{item}", text(0)?) })
}

/// The same, but only for the one row that says that the entity exists.
pub fn listed_key(table: &str, row: &Cells<'_>) -> Option<String> {
    let text = |at| std::str::from_utf8(row.clone().text_at(at)?).ok();
    (text(FIELD)? == table && is_listed(row.clone())).then(|| entity_key(table, text))?
}

/// The key of another table's row that a stored value names: its text, or its number if that is whole.
pub fn linked_key<'a>(number: CellRef<'_>, text: CellRef<'a>) -> Option<Cow<'a, str>> {
    match (number, text) {
        (_, CellRef::Text(text)) => Some(text.into()),
        (CellRef::Real(number), _) if number.fract() == 0.0 && number.abs() < INTEGER_LIMIT => {
            Some((number as i64).to_string().into())
        }
        _ => None,
    }
}
