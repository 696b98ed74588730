//! Looks up the keys that rows refer to.

use crate::IngestApi;
use access::Area;
use authorization::caller::current;
use authorization::write_scope::rows::sees_row;
use formats::cell::full_region_code;
use schema::civil;
use schema::dictionary::referenced_table;
use schema::table::{Cell, Table};

/// The table of this name, if a column refers to it.
pub(super) fn target(name: &str) -> Option<&'static Table> {
    civil::TABLES
        .iter()
        .flat_map(|table| {
            (0..table.columns.len()).filter_map(move |at| referenced_table(table, at))
        })
        .find(|target| target.name == name)
}

/// The keys that the table does not have on this node, or not in the caller's regions.
pub(super) fn unknown_keys(api: &IngestApi, table: &Table, mut keys: Vec<String>) -> Vec<String> {
    let state = api.replica.machine().read();
    let rows = &state.registers().rows;
    let caller = current();
    let sees = |row: Vec<Cell>| sees_row(rows, &caller, table, &row);
    let has = |key: &str| match table.key {
        1 if caller.area == Area::Whole => rows.has(table.name, key.as_bytes()),
        1 => rows.get(table.name, key.as_bytes()).is_some_and(sees),
        _ => rows.with_first_key(table, key, 1).pop().is_some_and(sees),
    };
    keys.retain(|key| !(has(key) || (table.name == "region" && has(&full_region_code(key)))));
    if table.name == "grid" {
        keys.retain(|key| !rows.has("region", key.as_bytes()));
    }
    if table.name == "policy" {
        let texts = state.subsidies().entitlements.texts();
        keys.retain(|key| texts.iter().all(|it| it.policy_id != *key));
    }
    keys
}
