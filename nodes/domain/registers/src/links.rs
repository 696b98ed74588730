//! Which rows of the site's own name a key of another table, so that a change there reaches the views that follow it.

use crate::Rows;
use schema::site::{self, FIELD, ITEM, NUMBER, REGISTERS};
use schema::table::Table;
use schema::{CellRef, Cells};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};

/// By field: the key that each value names, and the key of the value's own row.
///
/// A field is indexed when it is first asked for, and kept up to date from then on. The index is never stored.
#[derive(Debug, Default)]
pub(crate) struct Links(Mutex<BTreeMap<String, BTreeSet<(String, String)>>>);

impl Clone for Links {
    fn clone(&self) -> Self {
        Self::default()
    }
}

fn text_at<'a>(row: &Cells<'a>, at: usize) -> Option<&'a str> {
    std::str::from_utf8(row.clone().text_at(at)?).ok()
}

fn link_of(row: &Cells<'_>) -> Option<(String, String)> {
    let mut cells = row.clone();
    let target = site::linked_key(cells.nth(NUMBER)?, cells.next().unwrap_or(CellRef::Null))?;
    let owner = match text_at(row, ITEM).unwrap_or_default() {
        "" => text_at(row, 0)?.to_owned(),
        _ => site::entity_key(text_at(row, FIELD)?.split('.').next()?, |at| text_at(row, at))?,
    };
    Some((target.into_owned(), owner))
}

impl Links {
    /// Follows a row that is put into its table, or taken out of it.
    pub(crate) fn note(&mut self, table: &Table, row: &Cells<'_>, is_put: bool) {
        let fields = self.0.get_mut().unwrap_or_else(PoisonError::into_inner);
        if !fields.is_empty()
            && REGISTERS.contains(&table.name)
            && let Some(links) = text_at(row, FIELD).and_then(|field| fields.get_mut(field))
            && let Some(link) = link_of(row)
        {
            if is_put {
                links.insert(link);
            } else {
                links.remove(&link);
            }
        }
    }
}

impl Rows {
    /// The keys of the rows whose value of a declared column names this key.
    pub fn linking(&self, field: &str, target: &str) -> Vec<String> {
        let mut fields = self.links.0.lock().unwrap_or_else(PoisonError::into_inner);
        let links = fields.entry(field.to_owned()).or_insert_with(|| {
            let shelf = self.site.field(field).and_then(|(table, ..)| self.shelf(table.register()));
            let rows = shelf.into_iter().flat_map(|it| it.rows().map(|row| it.cells(row)));
            let rows = rows.filter(|row| text_at(row, FIELD) == Some(field));
            rows.filter_map(|row| link_of(&row)).collect()
        });
        let from = links.range((target.to_owned(), String::new())..);
        from.take_while(|link| link.0 == target).map(|link| link.1.clone()).collect()
    }
}
