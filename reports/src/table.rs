//! A report as a table in SQL: its rows, with the values of its parameters written in.

use schema::sql::{constant, identifier};
use schema::table::Cell;

use crate::paging::ROWS;
use crate::query::to_cell;
use crate::source::put_parameters;
use crate::{Error, Report, Value};
use std::collections::BTreeMap;

pub(crate) fn select(
    report: &Report,
    values: &[Value],
    given: &BTreeMap<String, String>,
    asked_us: i64,
) -> Result<String, Error> {
    let failed = |reason| Error::Definition { report: report.id.clone(), reason };
    let mut constants = Vec::new();
    for (parameter, value) in report.parameters.iter().zip(values) {
        let is_unlimited = parameter.name == ROWS && !given.contains_key(ROWS);
        let cell = match value {
            Value::Int(_) if is_unlimited => Cell::Int(u32::MAX.into()),
            other => to_cell(other),
        };
        let unwritable = || failed(format!("SQL cannot hold the value of {}", parameter.name));
        constants.push(constant(&cell).ok_or_else(unwritable)?);
    }
    let literal = |at: usize| format!("({})", constants[at]);
    let rows = put_parameters(
        &crate::past::on_day_of(&report.rows_sql, asked_us),
        &report.parameters,
        literal,
    )
    .map_err(failed)?;
    let columns: Vec<String> =
        report.columns.iter().map(|column| identifier(&column.name)).collect();
    Ok(format!("SELECT {} FROM (\n{rows}\n)", columns.join(", ")))
}
