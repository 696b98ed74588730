//! The statement that is being written: a list of common table expressions whose columns have unique names.

use crate::expressions::Scope;
use crate::{DuckDb, Tables, list};
use std::collections::BTreeMap;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Dialect {
    DataFusion,
    /// For the parts of a plan that read no file.
    DuckDb,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Column {
    /// A name; in the arguments of [`Writer::select`], any expression.
    pub(crate) name: String,
    /// DuckDB's name of the type.
    pub(crate) kind: String,
}

#[derive(Clone, Debug)]
pub(crate) struct SortKey {
    pub(crate) column: Column,
    pub(crate) direction: String,
}

/// The rows of an operator.
#[derive(Clone, Debug)]
pub(crate) struct Relation {
    /// A table or a join.
    pub(crate) from: String,
    pub(crate) filter: Option<String>,
    pub(crate) columns: Vec<Column>,
    /// The order that DuckDB would keep the rows in.
    pub(crate) order: Vec<SortKey>,
}

pub(crate) struct Writer<'a> {
    pub(crate) duckdb: DuckDb<'a>,
    pub(crate) tables: &'a mut Tables,
    pub(crate) dialect: Dialect,
    /// The plan's own common table expressions, by their number.
    pub(crate) shared: BTreeMap<u64, (Dialect, Relation)>,
    /// For each enclosing correlated subquery, the distinct values that it is evaluated for.
    pub(crate) correlated: Vec<Relation>,
    definitions: Vec<(Dialect, String)>,
    names: usize,
}

impl Column {
    pub(crate) fn new(name: impl Into<String>, kind: &str) -> Self {
        Self { name: name.into(), kind: kind.to_owned() }
    }
}

impl Relation {
    pub(crate) fn new(from: String, columns: Vec<Column>) -> Self {
        Self { from, filter: None, columns, order: Vec::new() }
    }

    /// Its FROM and WHERE clauses.
    pub(crate) fn clauses(&self) -> String {
        let from =
            if self.from.is_empty() { String::new() } else { format!(" FROM {}", self.from) };
        self.filter.iter().fold(from, |from, filter| format!("{from} WHERE {filter}"))
    }

    pub(crate) fn restrict(&mut self, test: String) {
        let tests: Vec<String> = self.filter.take().into_iter().chain([test]).collect();
        self.filter = Some(tests.join(" AND "));
    }

    /// Its columns followed by its sort keys.
    pub(crate) fn with_keys(&self) -> Vec<Column> {
        self.columns.iter().chain(self.order.iter().map(|key| &key.column)).cloned().collect()
    }

    /// Turns the last columns into sort keys with these directions.
    pub(crate) fn sorted_like(mut self, order: &[SortKey]) -> Self {
        let keys = self.columns.split_off(self.columns.len() - order.len()).into_iter().zip(order);
        self.order = keys.map(|(column, key)| SortKey { column, ..key.clone() }).collect();
        self
    }
}

pub(crate) fn order_by(keys: &[SortKey]) -> String {
    if keys.is_empty() {
        return String::new();
    }
    format!(
        " ORDER BY {}",
        list(keys.iter().map(|it| format!("{} {}", it.column.name, it.direction)))
    )
}

pub(crate) fn names(columns: &[Column]) -> String {
    list(columns.iter().map(|column| &column.name))
}

impl<'a> Writer<'a> {
    pub(crate) fn new(duckdb: DuckDb<'a>, tables: &'a mut Tables) -> Self {
        Self {
            duckdb,
            tables,
            dialect: Dialect::DataFusion,
            shared: BTreeMap::new(),
            correlated: Vec::new(),
            definitions: Vec::new(),
            names: 0,
        }
    }

    pub(crate) fn scope<'c>(&self, columns: &'c [Column]) -> Scope<'c> {
        Scope { dialect: self.dialect, columns }
    }

    pub(crate) fn name(&mut self, prefix: char) -> String {
        self.names += 1;
        format!("{prefix}{}", self.names)
    }

    /// Defines a table by expressions and the clauses that follow them.
    pub(crate) fn define(&mut self, keyword: &str, values: &[Column], clauses: &str) -> Relation {
        let columns: Vec<Column> =
            values.iter().map(|it| Column::new(self.name('c'), &it.kind)).collect();
        let items =
            values.iter().zip(&columns).map(|(it, own)| format!("{} AS {}", it.name, own.name));
        let items =
            if values.is_empty() { format!("1 AS {}", self.name('c')) } else { list(items) };
        let name = self.name('t');
        self.definitions.push((self.dialect, format!("{name} AS ({keyword} {items}{clauses})")));
        Relation::new(name, columns)
    }

    /// Defines a table by expressions over some rows, in their order.
    pub(crate) fn select(&mut self, rows: &Relation, values: Vec<Column>) -> Relation {
        let values = Relation { columns: values, ..rows.clone() }.with_keys();
        self.define("SELECT", &values, &rows.clauses()).sorted_like(&rows.order)
    }

    /// The same rows under new names, so that they can be joined to anything, including themselves.
    pub(crate) fn copy(&mut self, rows: &Relation) -> Relation {
        self.select(rows, rows.columns.clone())
    }

    /// The same rows as a single table.
    pub(crate) fn table(&mut self, rows: Relation) -> Relation {
        let is_table = rows.filter.is_none() && !rows.from.is_empty() && !rows.from.contains(' ');
        if is_table { rows } else { self.copy(&rows) }
    }

    /// The WITH clause of all that was defined in a dialect.
    pub(crate) fn with(&self, dialect: Dialect) -> String {
        let all =
            self.definitions.iter().filter(|(own, _)| *own == dialect).map(|(_, sql)| sql.as_str());
        let all = all.collect::<Vec<_>>().join(",\n");
        if all.is_empty() { all } else { format!("WITH {all}\n") }
    }

    /// The whole statement, with these names for its columns.
    pub(crate) fn finish(&self, rows: &Relation, columns: &[Column]) -> String {
        let items = rows
            .columns
            .iter()
            .zip(columns)
            .map(|(it, own)| format!("{} AS {}", it.name, own.name));
        let with = self.with(Dialect::DataFusion);
        format!("{with}SELECT {}{}{}", list(items), rows.clauses(), order_by(&rows.order))
    }
}
