//! Which columns of a result have the keys of several kinds of entities, and which column beside each tells them apart.
//!
//! The audit log leaves out a key that is known to be no resident's. In doubt, none is known to be.

use std::collections::BTreeSet;

use duckdb::Connection;
use serde_json::Value;

use super::super::{
    World,
    touched::{MixedKeys, names_people},
};
use super::{Follows, Tracer};
use crate::hidden::Dependencies;

/// Two rows that agree in one of these are about the same kind of entity.
const TELL_THE_KIND: [&str; 3] = ["model", "entity_kind", "decision_id"];

/// A column of one use of a table.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Origin<'a> {
    source: &'a str,
    table: &'a str,
    column: &'a str,
}

/// What a column of the table with this number depends on while origins are followed.
pub(super) fn origin(source: usize, table: &str, column: &str) -> Dependencies {
    Dependencies::on(&format!("{source}.{table}"), column)
}

fn origins(needs: &Dependencies) -> impl Iterator<Item = Origin<'_>> {
    needs.columns().filter_map(|name| {
        let (source, rest) = name.split_once('.')?;
        let (table, column) = rest.split_once('.')?;
        Some(Origin { source, table, column })
    })
}

/// The statement must use no table of WITH twice, since the two uses would pass for one. Call it on a deep stack.
pub(in crate::database::scoped) fn mixed_keys(
    connection: &Connection,
    world: &World,
    tree: &Value,
) -> Vec<MixedKeys> {
    let mut tracer = Tracer::new(connection, world, Follows::Origins);
    let traced = tracer.query(&tree["statements"][0]["node"]);
    let Some(result) = traced.ok().filter(|_| !tracer.has_lost_origins) else { return Vec::new() };
    // The columns that are passed on as they are. Those that USING has merged have several origins.
    let plain = result.columns.iter().enumerate().filter(|it| it.1.needs.computed().is_empty());
    let plain: Vec<_> =
        plain.flat_map(|(at, it)| origins(&it.needs).map(move |of| (at, of))).collect();
    let found = plain.iter().filter_map(|&(key_at, key)| {
        let kind = Origin { column: MixedKeys::kind_column(key.table, key.column)?, ..key };
        let &(kind_at, _) = plain.iter().find(|it| it.1 == kind)?;
        let mut merged = origins(&result.columns[key_at].needs);
        if merged.any(|it| meets_a_resident(it, &tracer.compared)) {
            return None;
        }
        let names = result.columns.iter().map(|it| it.name.clone()).collect();
        MixedKeys::new(connection, key.table, names, key_at, kind_at)
    });
    found.collect()
}

/// Whether a key is compared with a resident's, so that the row shows that resident whatever its own entity is.
fn meets_a_resident(key: Origin<'_>, compared: &[Dependencies]) -> bool {
    let are_compared = |one: Origin<'_>, other: Origin<'_>| {
        compared
            .iter()
            .any(|all| origins(all).any(|it| it == one) && origins(all).any(|it| it == other))
    };
    let is_of_same_kind = |other: Origin<'_>| {
        MixedKeys::kind_column(other.table, other.column).is_some()
            && TELL_THE_KIND
                .into_iter()
                .any(|column| are_compared(Origin { column, ..key }, Origin { column, ..other }))
    };
    let with_key = compared.iter().filter(|all| origins(all).any(|it| it == key));
    let others: BTreeSet<_> = with_key.flat_map(origins).filter(|it| *it != key).collect();
    others.into_iter().any(|it| names_people(it.table, it.column) && !is_of_same_kind(it))
}
