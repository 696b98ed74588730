//! Looks up the keys that rows refer to.

use crate::doors::Doors;
use formats::cell::full_region_code;
use schema::civil;
use schema::dictionary::referenced_table;
use schema::table::Table;

/// The table of this name, if a column refers to it.
pub(super) fn target(name: &str) -> Option<&'static Table> {
    civil::TABLES
        .iter()
        .flat_map(|table| {
            (0..table.columns.len()).filter_map(move |at| referenced_table(table, at))
        })
        .find(|target| target.name == name)
}

/// The keys that the table does not have on this node.
pub(super) fn unknown_keys(doors: &Doors, table: &Table, mut keys: Vec<String>) -> Vec<String> {
    let state = doors.replica.machine().read();
    let rows = &state.registers().rows;
    let has = |key: &str| match table.key {
        1 => rows.has(table.name, key.as_bytes()),
        _ => !rows.with_first_key(table, key, 1).is_empty(),
    };
    keys.retain(|key| !(has(key) || (table.name == "region" && has(&full_region_code(key)))));
    keys
}
