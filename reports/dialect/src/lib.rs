#![doc = include_str!("../README.md")]

mod aggregates;
mod expressions;
mod functions;
mod joins;
mod operators;
mod scans;
mod values;
mod writer;

pub use functions::ERROR_MARK;

use schema::sql::{identifier, literal};
use serde_json::{Deserializer, Value};
use writer::{Column, Relation, SortKey, Writer};

/// The name of the dialect that is written.
pub const NAME: &str = "datafusion";
/// DuckDB's optimizers that add operators which only it can run. Statements are planned without them.
pub const DISABLED_OPTIMIZERS: &str = "build_side_probe_side,column_lifetime,common_subexpressions,common_subplan,\
    compressed_materialization,in_clause,join_filter_pushdown,late_materialization,limit_pushdown,regex_range,\
    reorder_filter,row_group_pruner,sampling_pushdown,sum_rewriter,top_n,top_n_window_elimination,unnest_rewriter,\
    window_self_join";
/// The most rows that DuckDB may contribute to a statement as `VALUES`.
pub const VALUES_ROWS_MAX: usize = 100_000;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("{0} has no translation to DataFusion")]
    Unsupported(String),
    /// DuckDB refused a query. The caller has the reason.
    #[error("DuckDB could not evaluate a part of the statement")]
    Failed,
}

type Result<T, E = Error> = std::result::Result<T, E>;

/// Runs a query in DuckDB and returns its only cell, which is text.
pub type DuckDb<'a> = &'a dyn Fn(&str) -> Result<String>;

/// The lists of Parquet files that translated statements read, each as one table.
#[derive(Debug, Default)]
pub struct Tables(Vec<Vec<String>>);

impl Tables {
    /// The name of each table, and its files as DuckDB knows them.
    pub fn all(&self) -> impl Iterator<Item = (String, &[String])> {
        self.0.iter().enumerate().map(|(at, files)| (Self::name(at), files.as_slice()))
    }

    fn name(at: usize) -> String {
        format!("hearth_files_{at}")
    }

    fn add(&mut self, files: Vec<String>) -> String {
        let known = self.0.iter().position(|it| *it == files);
        Self::name(known.unwrap_or_else(|| {
            self.0.push(files);
            self.0.len() - 1
        }))
    }
}

/// A query without parameters in DataFusion's dialect. It recurses as deep as the plan is nested.
pub fn translate(sql: &str, duckdb: DuckDb<'_>, tables: &mut Tables) -> Result<String> {
    let columns = describe(sql, duckdb)?;
    // DuckDB cannot write down a few of its optimised plans.
    let plan = match plan(sql, true, duckdb) {
        Err(Error::Unsupported(_)) => plan(sql, false, duckdb),
        other => other,
    }?;
    let known = tables.0.len();
    let mut writer = Writer::new(duckdb, tables);
    let rows = operators::relation(&mut writer, &plan["plans"][0]);
    let sql = rows.map(|rows| writer.finish(&rows, &columns));
    sql.inspect_err(|_| tables.0.truncate(known))
}

/// Runs a query in DuckDB, and returns a query in DataFusion's dialect that has its rows as constants.
pub fn evaluate(sql: &str, duckdb: DuckDb<'_>) -> Result<String> {
    let (columns, mut tables) = (describe(sql, duckdb)?, Tables::default());
    let position = Column { name: "hearth_position".to_owned(), kind: "BIGINT".to_owned() };
    let rows = Relation {
        from: format!("(SELECT *, row_number() OVER () AS {} FROM (\n{sql}\n))", position.name),
        filter: None,
        columns: columns.clone(),
        order: vec![SortKey { column: position, direction: "ASC".to_owned() }],
    };
    let mut writer = Writer::new(duckdb, &mut tables);
    let rows = scans::constants(&mut writer, &rows)?;
    Ok(writer.finish(&rows, &columns))
}

fn describe(sql: &str, duckdb: DuckDb<'_>) -> Result<Vec<Column>> {
    let all = format!(
        "SELECT to_json(list([column_name, column_type]))::VARCHAR FROM (DESCRIBE\n{sql}\n)"
    );
    let all: Vec<(String, String)> = serde_json::from_str(&duckdb(&all)?)
        .map_err(|_| unsupported("a result without columns"))?;
    Ok(all.into_iter().map(|(name, kind)| Column { name: identifier(&name), kind }).collect())
}

fn plan(sql: &str, optimize: bool, duckdb: DuckDb<'_>) -> Result<Value> {
    let options = format!("optimize := {optimize}, skip_null := true");
    let mut json =
        duckdb(&format!("SELECT json_serialize_plan({}, {options})::VARCHAR", literal(sql)))?;
    // JSON has no such numbers. Within a string the quote before the colon would be escaped.
    for number in ["Infinity", "-Infinity", "NaN"] {
        json = json.replace(&format!("\"value\":{number}"), &format!("\"value\":\"{number}\""));
    }
    let mut reader = Deserializer::from_str(&json);
    reader.disable_recursion_limit();
    let plan = reader.into_iter::<Value>().next().and_then(Result::ok).unwrap_or_default();
    if plan["error"] == false {
        return Ok(plan);
    }
    Err(unsupported(format!("a plan that DuckDB cannot export ({})", text(&plan["error_message"]))))
}

fn unsupported(what: impl Into<String>) -> Error {
    Error::Unsupported(what.into())
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// The item of a list that a plan names by its position.
fn pick<'a, T>(all: &'a [T], position: &Value) -> Result<&'a T> {
    let found = position.as_u64().and_then(|at| all.get(at as usize));
    found.ok_or_else(|| unsupported(format!("a reference to column {position}")))
}

fn list<T: AsRef<str>>(parts: impl IntoIterator<Item = T>) -> String {
    parts.into_iter().map(|it| it.as_ref().to_owned()).collect::<Vec<_>>().join(", ")
}
