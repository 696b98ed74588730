//! The declarations of the site's own columns and tables, which are kept as rows.

use crate::{OldRules, Rows, Writer};
use schema::site::{
    self, Change, DAY, DECLARATION, DECLARATIONS, FIELD, NUMBER, Site, SiteTable, register_of,
    word_of,
};
use schema::table::{Cell, Table};
use schema::{Class, Refusal, civil};
use std::sync::Arc;

const DROPPED_MAX: usize = 10_000;

/// The last class of each dropped table or column, by its name and what it was about.
pub(crate) type DroppedFields = imbl::OrdMap<(String, String), Class>;

fn fields(table: &SiteTable) -> impl Iterator<Item = ((String, String), Class)> {
    let columns = table.columns.iter().map(|it| (table.field(it), it.class));
    let all = columns.chain([(table.name.clone(), table.class)]);
    all.map(|(name, class)| ((name, table.about.clone()), class))
}

/// `AS OF` reads old values under today's declaration, so a name must come back with the protection that it had.
fn protect_history(
    dropped: &mut DroppedFields,
    before: Option<&SiteTable>,
    after: Option<&SiteTable>,
) -> Result<(), String> {
    let mut next = dropped.clone();
    next.extend(before.into_iter().flat_map(fields));
    for (field, class) in after.into_iter().flat_map(fields) {
        for ((name, about), former) in dropped.iter().filter(|it| it.0.0 == field.0) {
            if register_of(about) == register_of(&field.1) && (class < *former || *about != field.1)
            {
                return Err(format!(
                    "{name} was {} and about {about}, and its history is kept: declare it so, or take another name",
                    word_of(former)
                ));
            }
        }
        next.remove(&field);
    }
    if next.len() > DROPPED_MAX {
        return Err(format!("at most {DROPPED_MAX} names can be dropped"));
    }
    *dropped = next;
    Ok(())
}

/// Call after a row of this table has changed.
pub(crate) fn refresh(rows: &mut Rows, table: &Table) {
    if table.name == DECLARATIONS {
        let all: Vec<Vec<Cell>> = rows.scan(DECLARATIONS).collect();
        rows.site =
            Arc::new(Site::of(all.iter().filter_map(|row| row.get(DECLARATION)?.as_text())));
    }
}

/// The table's declaration after a change.
fn validate(
    rows: &Rows,
    site: &Site,
    dropped: &mut DroppedFields,
    change: &Change,
    old_rules: OldRules,
) -> Result<Option<SiteTable>, Refusal> {
    let has_values = |register: &str, field: &str| {
        rows.scan(register).any(|row| {
            row[FIELD].as_text() == Some(field)
                && row[NUMBER..=DAY].iter().any(|it| *it != Cell::Null)
        })
    };
    let columns_max = old_rules.declared_columns_max.unwrap_or(site::COLUMNS_MAX);
    let after = change.apply(site, columns_max, &has_values).map_err(Refusal::invalid)?;
    protect_history(dropped, site.table(change.table()), after.as_ref())
        .map_err(Refusal::invalid)?;
    Ok(after)
}

impl crate::Registers {
    /// Applies a change to a copy of the declarations, and says whether it changed them.
    pub fn try_site_change(&self, site: &mut Site, change: &Change) -> Result<bool, Refusal> {
        let mut dropped = self.imports.dropped_fields.clone();
        let after = validate(&self.rows, site, &mut dropped, change, self.old_rules)?;
        let differs = site.table(change.table()) != after.as_ref();
        site.tables.retain(|table| table.name != change.table());
        site.tables.extend(after);
        site.tables.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(differs)
    }
}

/// Declares or drops a table or a column.
pub fn change_site(writer: &mut Writer<'_>, change: &Change, actor: &str) -> Result<(), Refusal> {
    let (rows, name) = (&mut writer.registers.rows, change.table());
    let Some(table) = civil::table(DECLARATIONS) else { return Ok(()) };
    let dropped = &mut writer.registers.imports.dropped_fields;
    let after = validate(rows, &rows.site, dropped, change, writer.registers.old_rules)?;
    if let Some(declared) = after {
        let (ts, index) = (Cell::Time(writer.at.time_us), Cell::Int(writer.at.index as i64));
        let row =
            [Cell::text(name), Cell::Text(declared.declaration()), Cell::text(actor), ts, index];
        rows.put(table, &row, name.as_bytes(), None)
            .map_err(|error| Refusal::invalid(error.to_string()))?;
        writer.changes.upsert(table, &row);
    } else {
        rows.remove(table, name.as_bytes());
        refresh(rows, table);
        writer.changes.delete(table, &[Cell::text(name)]);
    }
    Ok(())
}

impl Rows {
    /// The next keys of a declared table's entities. `after` is the stored key at which the last page ended.
    pub fn site_keys_after(&self, table: &str, after: &mut Vec<u8>, limit: usize) -> Vec<String> {
        let Some(shelf) = self.shelf(site::ENTITY_REGISTER) else { return Vec::new() };
        let (start, mut scratch) = (after.clone(), Vec::new());
        let keys = shelf.rows_behind(&start).filter_map(|row| {
            let key = site::listed_key(table, &shelf.cells(row))?;
            shelf.key_of(row, &mut scratch).clone_into(after);
            Some(key)
        });
        keys.take(limit).collect()
    }
}
