//! What a statement looks at, for who writes down who saw whom.

use std::collections::BTreeSet;

use duckdb::Connection;
use schema::EntityKind;
use schema::dictionary::{Belongs, Owner, belonging, is_classed};
use schema::lake::SEALED_TABLE;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{World, functions::PORTRAIT, lineage::keys::mixed_keys, tree::Found};
use crate::database::lake::has_readings;
use crate::restricted::is_of_other_kind;

/// Columns that name a resident wherever they stand.
const PEOPLE: [&str; 4] = ["resident_key", schema::civil::WEARER, "other_key", "residents"];

/// The tables that a statement reads, and the columns of its answer in which residents' keys stand.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Touched {
    pub tables: Vec<String>,
    /// It reads one table once, so a row is about the person whose key it has and nobody else.
    pub is_single_table: bool,
    people: BTreeSet<String>,
    mixed_keys: Vec<MixedKeys>,
}

/// A column of an answer with the keys of several kinds of entities, and the column that tells them apart.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MixedKeys {
    /// The columns that the answer is expected to have.
    names: Vec<String>,
    key_at: usize,
    pub kind_at: usize,
    /// The models that score no residents, if the kind is that of a row's model.
    other_models: Option<BTreeSet<String>>,
}

/// The columns in which a table has the keys of its rows' residents.
fn resident_lines(table: &str) -> impl Iterator<Item = &'static Belongs> + use<> {
    belonging(table).unwrap_or_default().iter().filter(|line| line.owner == Owner::Resident)
}

/// Whether a table's column may have keys of residents.
pub(super) fn names_people(table: &str, column: &str) -> bool {
    PEOPLE.contains(&column) || resident_lines(table).any(|line| line.column == column)
}

impl MixedKeys {
    /// The column that says whether a table's key is a resident's, if it need not be.
    pub(super) fn kind_column(table: &str, key_column: &str) -> Option<&'static str> {
        match &resident_lines(table).find(|line| line.column == key_column)?.only {
            Some((column, _)) => Some(column),
            None if table == "decision_review" => None,
            None => is_of_other_kind(table).map(|_| "model"),
        }
    }

    pub(super) fn new(
        connection: &Connection,
        table: &str,
        names: Vec<String>,
        key_at: usize,
        kind_at: usize,
    ) -> Option<Self> {
        let other_models = is_of_other_kind(table).map(|test| models(connection, &test));
        Some(Self { names, key_at, kind_at, other_models: other_models.transpose().ok()? })
    }

    /// Whether a row with this text in the kind's column is known to have no resident's key.
    pub fn is_other(&self, kind: &str) -> bool {
        match &self.other_models {
            Some(models) => models.contains(kind),
            None => kind.parse::<EntityKind>().is_ok_and(|it| !it.has_resident_keys()),
        }
    }
}

fn models(connection: &Connection, test: &str) -> duckdb::Result<BTreeSet<String>> {
    let sql = format!("SELECT model FROM hearth.civil.model_version WHERE {test}");
    let mut statement = connection.prepare(&sql)?;
    statement.query_map([], |row| row.get(0))?.collect()
}

impl Touched {
    pub(super) fn of(connection: &Connection, found: &Found, world: &World, tree: &Value) -> Self {
        let named = found
            .tables
            .keys()
            .chain(&found.qualified)
            .map(|name| if has_readings(name) { SEALED_TABLE } else { name });
        let known: BTreeSet<&str> = named.filter(|name| world.table(name).is_some()).collect();
        let mut tables: Vec<String> = known.into_iter().map(str::to_owned).collect();
        let mut people: BTreeSet<String> = PEOPLE.map(str::to_owned).into();
        people.extend(tables.iter().flat_map(|it| resident_lines(it)).map(|it| it.column.clone()));
        if found.functions.contains(PORTRAIT) {
            tables.push(PORTRAIT.to_owned());
        }
        let is_single_table = found.qualified.is_empty()
            && found.tables.values().sum::<usize>() == 1
            && matches!(&tables[..], [table] if is_classed(world.site.governing(table)));
        let has_mixed_keys = |table: &String| {
            resident_lines(table).any(|line| MixedKeys::kind_column(table, &line.column).is_some())
        };
        let is_traced = tables.iter().any(has_mixed_keys)
            && world.city.is_none()
            && found.qualified.is_empty()
            && found.named.iter().all(|name| found.tables.get(name).is_none_or(|uses| *uses == 1));
        let mixed_keys = if is_traced { mixed_keys(connection, world, tree) } else { Vec::new() };
        // Under another name they are the same keys, also when they are renamed twice.
        loop {
            let renamed = found.renamed.iter().filter(|(from, _)| people.contains(from));
            let more: Vec<String> = renamed.map(|(_, to)| to.clone()).collect();
            let before = people.len();
            people.extend(more);
            if people.len() == before {
                return Self { tables, is_single_table, people, mixed_keys };
            }
        }
    }

    /// Whether a column of the answer has keys of residents.
    pub fn names_people(&self, column: &str) -> bool {
        self.people.contains(&column.to_lowercase())
    }

    /// What tells the kinds apart in the column at a position, of an answer whose columns have these names.
    pub fn mixed_keys(&self, names: &[&str], at: usize) -> Option<&MixedKeys> {
        self.mixed_keys.iter().find(|it| {
            let is_expected = |at: usize| names[at].eq_ignore_ascii_case(&it.names[at]);
            it.key_at == at
                && it.names.len() == names.len()
                && is_expected(at)
                && is_expected(it.kind_at)
        })
    }
}
