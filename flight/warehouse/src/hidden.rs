//! Hidden is not absent: what a result owes to columns above its reader's class.
//!
//! A caller who selects a hidden column gets NULL and a warning. A statement, view or report that computes with one is
//! refused, because its reader cannot see that the result is wrong.

use std::collections::BTreeMap;

use schema::Class;
use schema::sql::identifier;
use serde::{Deserialize, Serialize};

use crate::Error;
use crate::messages;

/// The key of a result's schema metadata that lists the hidden columns which were read as NULL.
pub const HIDDEN_COLUMNS_KEY: &str = "hearth.hidden_columns";
/// The key of a result's schema metadata that says why its rows may be incomplete.
pub const WARNING_KEY: &str = "hearth.warning";
/// A region's reader sees the rows of its current residents, also for past days.
pub(crate) const REGIONAL_PAST: &str =
    "with your rights, past days leave out people who have since moved to another region";
/// A comment for rows that were computed apart from their statement, to which that warning applies.
pub const REGIONAL_PAST_MARK: &str = "/* of current residents */";
/// The alias of a subquery that is an analysis begins with this.
pub(crate) const ANALYSIS_PREFIX: &str = "hearth analysis ";

/// The same query, refused under this name if it computes with a hidden column.
pub fn as_analysis(name: &str, sql: &str) -> String {
    let sql = crate::lexer::trimmed(sql);
    format!("FROM (\n{sql}\n) AS {}", identifier(&format!("{ANALYSIS_PREFIX}{name}")))
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum Usage {
    Selected,
    Computed,
    ComputedBy(String),
}

/// Hidden columns, as `table.column`, and how each is used.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Dependencies(BTreeMap<String, Usage>);

/// The hidden columns behind a result.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lineage {
    /// The result's columns that depend on any, by their names in lower case.
    pub columns: Vec<(String, Dependencies)>,
    /// Those that decide which rows there are, or their order.
    pub rows: Dependencies,
}

impl Dependencies {
    pub(crate) fn on(table: &str, column: &str) -> Self {
        Self([(format!("{table}.{column}"), Usage::Selected)].into())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn add(&mut self, other: &Self) {
        self.merge(other, &Usage::Selected);
    }

    pub(crate) fn compute_with(&mut self, other: &Self) {
        self.merge(other, &Usage::Computed);
    }

    fn merge(&mut self, other: &Self, at_least: &Usage) {
        for (column, usage) in &other.0 {
            let usage = usage.max(self.0.get(column).unwrap_or(usage)).max(at_least).clone();
            self.0.insert(column.clone(), usage);
        }
    }

    pub(crate) fn attribute_to(&mut self, analysis: &str) {
        for usage in self.0.values_mut().filter(|usage| **usage == Usage::Computed) {
            *usage = Usage::ComputedBy(analysis.to_owned());
        }
    }

    /// Those that are filtered, joined, grouped, ordered or calculated with, and not merely selected.
    pub(crate) fn computed(&self) -> Self {
        let mut computed = self.clone();
        computed.0.retain(|_, usage| *usage != Usage::Selected);
        computed
    }

    pub(crate) fn columns(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    pub fn names(&self) -> String {
        self.columns().collect::<Vec<_>>().join(", ")
    }

    /// The refusal of something that needs these columns.
    pub fn refusal(&self, what: &str, class: Class) -> Error {
        let class = format!("{class:?}").to_lowercase();
        Error::denied(messages::needs_hidden_columns(what, self.names(), class))
    }

    pub(crate) fn statement_refusal(&self, class: Class) -> Error {
        Error::denied(messages::hidden_column(self.names(), format!("{class:?}").to_lowercase()))
    }

    fn analysis(&self) -> Option<&str> {
        self.0.values().find_map(|usage| match usage {
            Usage::ComputedBy(analysis) => Some(analysis.as_str()),
            _ => None,
        })
    }
}

impl Lineage {
    pub fn all(&self) -> Dependencies {
        let mut all = self.rows.clone();
        for (_, needs) in &self.columns {
            all.add(needs);
        }
        all
    }

    /// Refuses a result for which a view or an analysis has computed with a hidden column.
    pub fn check(&self, class: Class) -> Result<(), Error> {
        if let Some(analysis) = self.rows.analysis() {
            return Err(self.rows.refusal(analysis, class));
        }
        for (column, needs) in &self.columns {
            match needs.analysis() {
                Some(analysis) if column.is_empty() => return Err(needs.refusal(analysis, class)),
                Some(analysis) => {
                    return Err(
                        needs.refusal(&format!("for the column {column}, {analysis}"), class)
                    );
                }
                None => {}
            }
        }
        Ok(())
    }
}
