//! The `where` of a feature over rows: which values some columns must have.

use std::fmt;

use toml::Value;

use crate::views::chronicle::{RowsError, readable_column};
use crate::views::column::{Step, Transform};
use schema::table::ColumnType;
use schema::{Cells, RowPredicate};

/// How many alternatives one column may list.
pub(crate) const VALUES_MAX: usize = 32;

/// Conditions that a row must all meet. Without any, every row matches.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RowFilter {
    written: toml::Table,
    conditions: Vec<ColumnCondition>,
}

/// Met when one of the transforms turns the column's cell into the number beside it.
#[derive(Clone, Debug, PartialEq)]
pub struct ColumnCondition {
    pub column: usize,
    pub any_of: Vec<(Transform, f64)>,
}

impl RowFilter {
    pub(crate) fn parse(table: &str, written: toml::Table) -> Result<Self, RowsError> {
        if written.is_empty() {
            return Err(RowsError::EmptyFilter);
        }
        let conditions = written.iter().map(|(column, value)| condition(table, column, value));
        Ok(Self { conditions: conditions.collect::<Result<_, _>>()?, written })
    }

    pub fn conditions(&self) -> &[ColumnCondition] {
        &self.conditions
    }

    pub(crate) fn written(&self) -> Option<&toml::Table> {
        (!self.written.is_empty()).then_some(&self.written)
    }
}

impl RowPredicate for RowFilter {
    fn matches(&self, row: &Cells<'_>) -> bool {
        self.conditions.iter().all(|ColumnCondition { column, any_of }| {
            let cell = row.clone().nth(*column).unwrap_or_default();
            any_of.iter().any(|(transform, want)| transform.apply(cell, 0) == Some(*want))
        })
    }
}

fn condition(table: &str, column: &str, value: &Value) -> Result<ColumnCondition, RowsError> {
    let (table, column) = readable_column(table, column)?;
    let (name, kind) = (table.columns[column].name, table.columns[column].kind);
    let values = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
    let comparison = |value: &Value| match (kind, value) {
        (ColumnType::Text, Value::String(text)) => {
            Some((Transform::Equals(text.clone()).meant(&Step { table, column }), 1.0))
        }
        (ColumnType::Int, Value::Integer(number)) => Some((Transform::Number, *number as f64)),
        (ColumnType::Bool, Value::Boolean(truth)) => Some((Transform::IsTrue, f64::from(*truth))),
        _ => None,
    };
    let any_of: Option<Vec<_>> = values.iter().map(comparison).collect();
    let any_of = any_of.filter(|all| (1..=VALUES_MAX).contains(&all.len()));
    let any_of = any_of.ok_or(RowsError::Filter { table: table.name, column: name, kind })?;
    Ok(ColumnCondition { column, any_of })
}

/// Part of a view's fingerprint, so the form must stay.
impl fmt::Display for RowFilter {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        fn text(value: &Value) -> String {
            match value {
                Value::String(text) => schema::sql::literal(text),
                Value::Array(all) => all.iter().map(text).collect::<Vec<_>>().join("|"),
                other => other.to_string(),
            }
        }
        let parts = self.written.iter().map(|(column, value)| format!("{column}={}", text(value)));
        let mut parts: Vec<String> = parts.collect();
        parts.sort_unstable();
        out.write_str(&parts.join(" and "))
    }
}
