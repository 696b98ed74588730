//! The tables `metrics.FAMILY`, which a BI tool groups and filters with plain SQL.
//!
//! The table in a SELECT is replaced by a call of `metrics()` with that SELECT's groups and filters. The call has one
//! row for each group, so the SELECT's `SUM` only passes a figure on, and a ratio is never added up.

pub(super) mod conditions;
mod question;
pub(super) mod select;
#[cfg(test)]
mod tests;

use std::ops::Range;

use schema::sql::identifier;
use schema::table::ColumnType;

use super::{
    METRICS, Names, edited,
    places::{Name, tables},
};
use crate::{Error, lexer::Token, sql_type};
use question::Question;
use select::Select;

/// A column of a table of measures.
#[derive(Clone, Debug)]
pub struct MeasureColumn {
    pub name: String,
    pub kind: ColumnType,
    pub remark: String,
    pub role: ColumnRole,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ColumnRole {
    /// The local day.
    Period,
    /// The code of a region of this level.
    Region(&'static str),
    RegionName(&'static str),
    Dimension,
    Measure {
        /// It counts what happened over a span of days.
        is_flow: bool,
        is_ratio: bool,
    },
    /// It is named after its measure, with `_status` behind.
    Status,
}

/// The family, if this may be the name of a table of measures.
pub(super) fn family(table: &Name) -> Option<&str> {
    match table.parts.as_slice() {
        [schema, family] if schema == METRICS => Some(family),
        _ => None,
    }
}

/// The statement with calls of `metrics()` in the place of its tables of measures. `None` if it has none.
pub(super) fn rewritten(
    sql: &str,
    words: &[Token<'_>],
    names: &dyn Names,
) -> Result<Option<String>, Error> {
    let mut edits = Vec::new();
    for table in tables(words) {
        let Some(family) = family(&table) else { continue };
        let Some(columns) = names.measure_table(family)? else { continue };
        let refused = |why| Error::Query(format!("{METRICS}.{family}: {why}"));
        edits.push(edit(words, &table, &columns).map_err(refused)?);
    }
    Ok((!edits.is_empty()).then(|| edited(sql, edits)))
}

fn edit(
    words: &[Token<'_>],
    table: &Name,
    columns: &[MeasureColumn],
) -> Result<(Range<usize>, String), String> {
    if words[table.words.start - 1].is_one_of(&["describe", "desc", "show"]) {
        let bytes = words[table.words.start].start..words[table.words.end - 1].end();
        return Ok((bytes, without_rows(columns)));
    }
    let select = Select::around(words, table)?;
    let sql = if select.wants_no_rows() {
        select.sql(&without_rows(columns), &[])
    } else {
        let question = Question::of(&select, columns)?;
        select.sql(&question.sql()?, &question.conditions)
    };
    Ok((select.bytes, sql))
}

fn without_rows(columns: &[MeasureColumn]) -> String {
    let null = |it: &MeasureColumn| {
        format!("CAST(NULL AS {}) AS {}", sql_type(it.kind), identifier(&it.name))
    };
    format!("SELECT {} LIMIT 0", columns.iter().map(null).collect::<Vec<_>>().join(", "))
}
