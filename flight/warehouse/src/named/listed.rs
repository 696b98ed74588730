//! What catalogues list of the named queries, and where a statement reads `information_schema`.

use std::collections::{BTreeMap, BTreeSet};

use schema::table::ColumnType;

use super::{
    measures::{
        conditions::{Membership, conjuncts},
        select::split_before,
    },
    places::{Name, has_alias, tables},
    put,
};
use crate::database::lexer::tokens;

const ENDS_WHERE: [&str; 13] = [
    ")",
    ";",
    "except",
    "fetch",
    "group",
    "having",
    "intersect",
    "limit",
    "offset",
    "order",
    "qualify",
    "union",
    "window",
];

/// A named query in a catalogue.
#[derive(Clone, Debug)]
pub struct Listed {
    pub schema: String,
    pub name: String,
    pub remark: String,
}

/// What is known of a named query's columns before it is planned.
#[derive(Clone, Debug, Default)]
pub struct ListedColumns {
    /// The name, type and description of each.
    pub declared: Vec<(String, ColumnType, String)>,
    pub probe: Probe,
}

/// The statement that gives the exact columns when it is described.
#[derive(Clone, Debug, Default)]
pub enum Probe {
    /// The declared ones are exact.
    #[default]
    Declared,
    /// Part of the program: described once, with all rights.
    Shipped(String),
    /// Described each time, with the caller's rights.
    Saved(String),
}

fn catalogue_view(name: &Name) -> Option<&str> {
    match name.parts.as_slice() {
        [schema, view] if schema == "information_schema" => Some(view),
        _ => None,
    }
}

/// The views of `information_schema` that a statement reads.
pub fn catalogue_views(sql: &str) -> BTreeSet<String> {
    tables(&tokens(sql)).iter().filter_map(catalogue_view).map(str::to_owned).collect()
}

/// Leaves out the tables that a statement's WHERE excludes by their name or schema, if it reads this view of
/// `information_schema` once and without a join.
pub fn retain_wanted(sql: &str, view: &str, listed: &mut Vec<Listed>) {
    let words = tokens(sql);
    let mut reads = tables(&words).into_iter().filter(|it| catalogue_view(it) == Some(view));
    let (Some(read), None) = (reads.next(), reads.next()) else { return };
    let clauses = match &words[read.words.end..] {
        [word, _, clauses @ ..] if word.is("as") => clauses,
        behind @ [_, clauses @ ..] if has_alias(behind, 0) => clauses,
        clauses => clauses,
    };
    let [keyword, clauses @ ..] = clauses else { return };
    if !(words[read.words.start - 1].is("from") && keyword.is("where")) {
        return;
    }
    let tests =
        conjuncts(split_before(clauses, &ENDS_WHERE).0).into_iter().filter_map(Membership::read);
    for test in tests.filter(|it| !it.is_negated) {
        match test.column.as_str() {
            "table_name" => listed.retain(|it| test.values.contains(&it.name)),
            "table_schema" => listed.retain(|it| test.values.contains(&it.schema)),
            _ => {}
        }
    }
}

/// The statement with queries in the place of these views.
pub fn with_catalogue_views(sql: &str, queries: &BTreeMap<&str, String>) -> String {
    let words = tokens(sql);
    let found = tables(&words).into_iter().filter_map(|name| {
        let query = queries.get(catalogue_view(&name)?)?.clone();
        Some((name, query))
    });
    put(sql, &words, &found.collect::<Vec<_>>())
}
