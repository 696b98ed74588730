//! What a statement looks at, for who writes down who saw whom.

use std::collections::BTreeSet;

use schema::dictionary::{Owner, belonging, is_classed};
use schema::lake::SEALED_TABLE;
use serde::{Deserialize, Serialize};

use super::{World, functions::PORTRAIT, tree::Found};
use crate::database::lake::has_readings;

/// Columns that name a resident wherever they stand.
const PEOPLE: [&str; 4] = ["resident_key", schema::civil::WEARER, "other_key", "residents"];

/// The tables that a statement reads, and the columns of its answer in which residents' keys stand.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Touched {
    pub tables: Vec<String>,
    /// It reads one table once, so a row is about the person whose key it has and nobody else.
    pub is_single_table: bool,
    people: BTreeSet<String>,
}

impl Touched {
    pub(super) fn of(found: &Found, world: &World) -> Self {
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
        // Under another name they are the same keys, also when they are renamed twice.
        loop {
            let renamed = found.renamed.iter().filter(|(from, _)| people.contains(from));
            let more: Vec<String> = renamed.map(|(_, to)| to.clone()).collect();
            let before = people.len();
            people.extend(more);
            if people.len() == before {
                return Self { tables, is_single_table, people };
            }
        }
    }

    /// Whether a column of the answer has keys of residents.
    pub fn names_people(&self, column: &str) -> bool {
        self.people.contains(&column.to_lowercase())
    }
}
