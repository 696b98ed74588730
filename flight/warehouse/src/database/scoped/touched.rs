//! What a statement looks at, for who writes down who saw whom.

use std::collections::BTreeSet;

use duckdb::Connection;
use schema::EntityKind;
use schema::dictionary::{Owner, belonging, is_classed};
use schema::lake::SEALED_TABLE;
use serde::{Deserialize, Serialize};

use super::{World, functions::PORTRAIT, tree::Found};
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
    /// Set if it reads one table, whose keys are not all those of residents.
    pub mixed_keys: Option<MixedKeys>,
}

/// A column with the keys of several kinds of entities, and the column that tells them apart.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MixedKeys {
    pub key_column: String,
    pub kind_column: String,
    /// The models that score no residents, if the kind is that of a row's model.
    other_models: Option<BTreeSet<String>>,
}

impl MixedKeys {
    /// `None` also if the statement gives one of these names to something else.
    fn of(connection: &Connection, found: &Found, table: &str) -> Option<Self> {
        let line = belonging(table)?.iter().find(|line| line.owner == Owner::Resident)?;
        let (kind_column, other_models) = match &line.only {
            Some((column, _)) => (column.clone(), None),
            None if table == "decision_review" => return None,
            None => ("model".to_owned(), Some(models(connection, &is_of_other_kind(table)?).ok()?)),
        };
        let is_taken = found.renamed.iter().any(|(_, to)| *to == line.column || *to == kind_column);
        (!is_taken).then(|| Self { key_column: line.column.clone(), kind_column, other_models })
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
    pub(super) fn of(connection: &Connection, found: &Found, world: &World) -> Self {
        let named = found
            .tables
            .keys()
            .chain(&found.qualified)
            .map(|name| if has_readings(name) { SEALED_TABLE } else { name });
        let known: BTreeSet<&str> = named.filter(|name| world.table(name).is_some()).collect();
        let mut tables: Vec<String> = known.into_iter().map(str::to_owned).collect();
        let mut people: BTreeSet<String> = PEOPLE.map(str::to_owned).into();
        for table in tables.iter().filter(|table| is_classed(table)) {
            let lines = belonging(table).unwrap_or_default().iter();
            let of_people = lines.filter(|line| line.owner == Owner::Resident);
            people.extend(of_people.map(|line| line.column.clone()));
        }
        if found.functions.contains(PORTRAIT) {
            tables.push(PORTRAIT.to_owned());
        }
        let is_single_table = found.qualified.is_empty()
            && found.tables.values().sum::<usize>() == 1
            && matches!(&tables[..], [table] if is_classed(world.site.governing(table)));
        let only = tables.first().filter(|_| is_single_table && world.city.is_none());
        let mixed_keys = only.and_then(|table| MixedKeys::of(connection, found, table));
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
}
