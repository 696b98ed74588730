//! Comparisons of a column with a value that stands in the text, or is bound to it: they are made before the
//! rows are copied too, so that one resident's row does not take a copy of a whole street.
//!
//! Only what can neither fail nor take a row away that counts is used: comparisons of a column with a value of
//! its own type, that stand alone or with AND in the WHERE of a plain FROM. The statement makes them again.

use std::collections::BTreeSet;

use arrow::datatypes::{DataType, TimeUnit};
use schema::sql::{identifier, literal};
use schema::table::Cell;
use serde::{Deserialize, Serialize};

use crate::Parameter;
use crate::database::wire::{Constant, constant};
use serde_json::Value;

use super::tree::{Node, has_items, part, text};

/// The last microsecond that is a time everywhere: of the year 9999.
const TIME_US_MAX: i64 = 253_402_300_799_999_999;

/// A comparison of a column of a table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Filter {
    pub(super) table: String,
    pub(super) column: String,
    /// `=`, `<` and so on, or `IN`.
    #[serde(deserialize_with = "constant")]
    sign: Constant,
    values: Vec<Operand>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Operand {
    Text(String),
    /// A text that is cast to that type.
    Moment(String, #[serde(deserialize_with = "constant")] Constant),
    Whole(i64),
    /// The parameter's place, from 0.
    Parameter(usize),
}

/// Something in a FROM: what it is called, and which table it is.
type Source = (String, Option<String>);

/// The comparisons in a SELECT.
pub(super) fn filters(select: &Node) -> Vec<Filter> {
    let mut sources = Vec::new();
    let is_plain =
        part(select, "sample").is_null() && add_sources(part(select, "from_table"), &mut sources);
    let mut found = Vec::new();
    if is_plain {
        each_of_and(part(select, "where_clause"), &mut |test| {
            found.extend(compared(test, &sources));
        });
    }
    found
}

/// A statement that only shows columns of a table's first rows, as the preview of a BI tool does.
#[derive(Debug)]
pub(super) struct FirstRows {
    pub(super) table: String,
    pub(super) count: u64,
}

pub(super) fn first_rows(tree: &Value) -> Option<FirstRows> {
    let [statement] = tree["statements"].as_array()?.as_slice() else { return None };
    let select = &statement["node"];
    let [modifier] = select["modifiers"].as_array()?.as_slice() else { return None };
    let is_column = |it: &Value| match text(&it["type"]) {
        "COLUMN_REF" => true,
        "STAR" => !has_items(&it["replace_list"]),
        _ => false,
    };
    let is_plain = select["select_list"].as_array()?.iter().all(is_column)
        && text(&select["from_table"]["type"]) == "BASE_TABLE"
        && select["from_table"]["sample"].is_null()
        && ["where_clause", "having", "qualify", "sample"].iter().all(|it| select[it].is_null())
        && !has_items(&select["group_sets"])
        && !has_items(&select["cte_map"]["map"])
        && text(&select["aggregate_handling"]) == "STANDARD_HANDLING"
        && text(&modifier["type"]) == "LIMIT_MODIFIER"
        && modifier["offset"].is_null();
    let Operand::Whole(count) = operand(&modifier["limit"])? else { return None };
    let table = text(&select["from_table"]["table_name"]).to_lowercase();
    is_plain.then_some(FirstRows { table, count: count.try_into().ok()? })
}

/// False where rows that go would change what others are joined with.
fn add_sources(from: &Value, into: &mut Vec<Source>) -> bool {
    let called = |name: &str| {
        let alias = text(&from["alias"]);
        (if alias.is_empty() { name } else { alias }).to_lowercase()
    };
    match text(&from["type"]) {
        "BASE_TABLE" => {
            let name = text(&from["table_name"]).to_lowercase();
            let is_plain = from["sample"].is_null() && !has_items(&from["column_name_alias"]);
            into.push((called(&name), is_plain.then_some(name)));
            true
        }
        "JOIN" => {
            ["REGULAR", "CROSS"].contains(&text(&from["ref_type"]))
                && add_sources(&from["left"], into)
                && add_sources(&from["right"], into)
        }
        "SUBQUERY" | "TABLE_FUNCTION" | "EXPRESSION_LIST" => {
            into.push((called(""), None));
            true
        }
        _ => false,
    }
}

fn each_of_and<'a>(test: &'a Value, each: &mut impl FnMut(&'a Value)) {
    if text(&test["type"]) == "CONJUNCTION_AND" {
        for child in test["children"].as_array().into_iter().flatten() {
            each_of_and(child, each);
        }
    } else {
        each(test);
    }
}

fn compared(test: &Value, sources: &[Source]) -> Vec<Filter> {
    if text(&test["type"]) == "COMPARE_BETWEEN" {
        let input = &test["input"];
        let bounds = [(">=", &test["lower"]), ("<=", &test["upper"])];
        return bounds.into_iter().filter_map(|(sign, to)| one(input, sign, to, sources)).collect();
    }
    filter(test, sources).into_iter().collect()
}

fn one(column: &Value, sign: &'static str, value: &Value, sources: &[Source]) -> Option<Filter> {
    let (table, column) = column_of(column, sources)?;
    Some(Filter { table, column, sign, values: vec![operand(value)?] })
}

fn filter(test: &Value, sources: &[Source]) -> Option<Filter> {
    let (sign, flipped) = match text(&test["type"]) {
        "COMPARE_EQUAL" => ("=", "="),
        "COMPARE_LESSTHAN" => ("<", ">"),
        "COMPARE_GREATERTHAN" => (">", "<"),
        "COMPARE_LESSTHANOREQUALTO" => ("<=", ">="),
        "COMPARE_GREATERTHANOREQUALTO" => (">=", "<="),
        "COMPARE_IN" => {
            let (column, values) = test["children"].as_array()?.split_first()?;
            let (table, column) = column_of(column, sources)?;
            let values = values.iter().map(operand).collect::<Option<Vec<_>>>()?;
            return Some(Filter { table, column, sign: "IN", values });
        }
        _ => return None,
    };
    let (left, right) = (&test["left"], &test["right"]);
    one(left, sign, right, sources).or_else(|| one(right, flipped, left, sources))
}

/// Whose column it is, where that is certain.
fn column_of(value: &Value, sources: &[Source]) -> Option<(String, String)> {
    if text(&value["type"]) != "COLUMN_REF" {
        return None;
    }
    let names = value["column_names"].as_array()?.iter().map(|name| text(name).to_lowercase());
    let names: Vec<String> = names.collect();
    let (column, table) = match names.as_slice() {
        [column] if sources.len() == 1 => (column, sources.first()?.1.clone()?),
        [called, column] => (column, the_one(called, sources)?),
        [temp, main, called, column] if temp == "temp" && main == "main" => {
            (column, the_one(called, sources)?)
        }
        _ => return None,
    };
    Some((table, column.clone()))
}

fn the_one(called: &str, sources: &[Source]) -> Option<String> {
    let mut named = sources.iter().filter(|(name, _)| name == called);
    let (_, table) = named.next()?;
    table.clone().filter(|_| named.next().is_none())
}

fn operand(value: &Value) -> Option<Operand> {
    match text(&value["type"]) {
        "VALUE_PARAMETER" => {
            let place: usize = text(&value["identifier"]).parse().ok()?;
            Some(Operand::Parameter(place.checked_sub(1)?))
        }
        "VALUE_CONSTANT" => {
            let constant = &value["value"];
            match text(&constant["type"]["id"]) {
                "VARCHAR" => Some(Operand::Text(plain(&constant["value"])?)),
                "INTEGER" | "BIGINT" => constant["value"].as_i64().map(Operand::Whole),
                _ => None,
            }
        }
        "OPERATOR_CAST" => {
            let Operand::Text(moment) = operand(&value["child"])? else { return None };
            let kind = match text(&value["cast_type"]["id"]) {
                "DATE" => "DATE",
                "TIMESTAMP" => "TIMESTAMP",
                _ => return None,
            };
            Some(Operand::Moment(moment, kind))
        }
        _ => None,
    }
}

/// A text without signs that a statement cannot hold, or that mean something to [`super::places`].
fn plain(value: &Value) -> Option<String> {
    let value = value.as_str()?;
    (!value.chars().any(char::is_control)).then(|| value.to_owned())
}

impl Filter {
    /// The texts of which the column must be one, if the comparison says so.
    pub(super) fn texts(&self, bound: Option<&[Parameter]>) -> Option<BTreeSet<String>> {
        let text = |value: &Operand| match value {
            Operand::Text(text) => Some(text.clone()),
            Operand::Parameter(place) => bound?.get(*place)?.cell()?.as_text().map(str::to_owned),
            _ => None,
        };
        ["=", "IN"].contains(&self.sign).then(|| self.values.iter().map(text).collect())?
    }

    /// The comparison as SQL, where its values are of the column's type.
    pub(super) fn sql(&self, kind: &DataType, bound: Option<&[Parameter]>) -> Option<String> {
        let values = self.values.iter().map(|value| value.sql(kind, bound));
        let values = values.collect::<Option<Vec<_>>>()?.join(", ");
        let column = identifier(&self.column);
        let test = match self.sign {
            "IN" => format!("{column} IN ({values})"),
            sign => format!("{column} {sign} {values}"),
        };
        if !kind.is_temporal() {
            return Some(test);
        }
        // A text that is no time keeps all rows, so that the statement fails on it instead of finding nothing.
        Some(format!("({test} OR list_count([{values}]) < {})", self.values.len()))
    }
}

impl Operand {
    fn sql(&self, kind: &DataType, bound: Option<&[Parameter]>) -> Option<String> {
        let text = literal;
        let moment = |value: &str, kind: &str| match kind {
            // As in the statement itself, an offset counts.
            "TIMESTAMP" => {
                format!("TRY_CAST({} AS TIMESTAMPTZ)::TIMESTAMP", text(value))
            }
            _ => format!("TRY_CAST({} AS {kind})", text(value)),
        };
        match (self, kind) {
            (Self::Parameter(place), _) => cell(&bound?.get(*place)?.cell()?).sql(kind, None),
            (Self::Text(value), DataType::Utf8) => Some(text(value)),
            (Self::Text(value), DataType::Date32) => Some(moment(value, "DATE")),
            (Self::Text(value), DataType::Timestamp(TimeUnit::Microsecond, None)) => {
                Some(moment(value, "TIMESTAMP"))
            }
            (Self::Moment(value, as_kind), DataType::Date32 | DataType::Timestamp(_, None)) => {
                Some(moment(value, as_kind))
            }
            (Self::Whole(value), DataType::Int64 | DataType::Float64) => Some(value.to_string()),
            _ => None,
        }
    }
}

/// A bound value as what stands in a text; a parameter where it is neither, which is then nothing.
fn cell(value: &Cell) -> Operand {
    match value {
        Cell::Text(value) if !value.chars().any(char::is_control) => Operand::Text(value.clone()),
        Cell::Int(value) => Operand::Whole(*value),
        Cell::Time(us) if (0..TIME_US_MAX).contains(us) => {
            Operand::Moment(schema::utc::text(*us), "TIMESTAMP")
        }
        _ => Operand::Parameter(usize::MAX),
    }
}

#[cfg(test)]
mod tests {
    use duckdb::Connection;

    use super::*;
    use crate::database::scoped::tree::{Found, tree_of};

    fn narrowed(sql: &str, bound: Option<&[Parameter]>) -> Vec<String> {
        let connection = Connection::open_in_memory().unwrap();
        let mut found = Found::trusting();
        found.look_through(&tree_of(&connection, sql).unwrap()).unwrap();
        let kind = |column: &str| match column {
            "floor" => DataType::Int64,
            "ts" => DataType::Timestamp(TimeUnit::Microsecond, None),
            "due" => DataType::Date32,
            _ => DataType::Utf8,
        };
        let sql = |each: &Filter| {
            Some(format!("{}: {}", each.table, each.sql(&kind(&each.column), bound)?))
        };
        found.filters.iter().filter_map(sql).collect()
    }

    #[test]
    fn comparisons_with_values_are_made_before() {
        for (sql, expected) in [
            (
                "FROM t WHERE k = 'it''s' AND (a OR b) AND 3 > floor",
                "t: \"k\" = 'it''s' | t: \"floor\" < 3",
            ),
            ("FROM t x JOIN u USING (k) WHERE x.k = 'a' AND k = 'b'", "t: \"k\" = 'a'"),
            ("FROM t WHERE k IN ('a', 'b')", "t: \"k\" IN ('a', 'b')"),
            (
                "FROM t WHERE ts BETWEEN '2026-01-01' AND DATE '2026-02-01'",
                "t: (\"ts\" >= TRY_CAST('2026-01-01' AS TIMESTAMPTZ)::TIMESTAMP \
                 OR list_count([TRY_CAST('2026-01-01' AS TIMESTAMPTZ)::TIMESTAMP]) < 1) | \
                 t: (\"ts\" <= TRY_CAST('2026-02-01' AS DATE) OR list_count([TRY_CAST('2026-02-01' AS DATE)]) < 1)",
            ),
            ("FROM t WHERE k = ? AND floor = $2 AND due > $3", "t: \"k\" = 'x'"),
        ] {
            let bound =
                [Cell::text("x"), Cell::text("not a number"), Cell::Int(3)].map(Parameter::from);
            assert_eq!(narrowed(sql, Some(&bound)).join(" | "), expected, "{sql}");
        }
    }

    #[test]
    fn only_a_plain_preview_copies_just_its_rows() {
        let connection = Connection::open_in_memory().unwrap();
        let count = |sql| first_rows(&tree_of(&connection, sql).unwrap()).map(|it| it.count);
        assert_eq!(count("FROM t LIMIT 100"), Some(100));
        assert_eq!(count("SELECT a AS b, t.* EXCLUDE (c) FROM t LIMIT 5"), Some(5));
        for sql in [
            "FROM t",
            "FROM t LIMIT 5 OFFSET 5",
            "FROM t LIMIT 5%",
            "FROM t LIMIT ?",
            "FROM t WHERE a > 1 LIMIT 5",
            "FROM t ORDER BY a LIMIT 5",
            "FROM t, u LIMIT 5",
            "FROM t UNION FROM t LIMIT 5",
            "FROM t USING SAMPLE 9 LIMIT 5",
            "SELECT DISTINCT a FROM t LIMIT 5",
            "SELECT count(*) FROM t LIMIT 5",
            "SELECT a FROM t GROUP BY a LIMIT 5",
            "SELECT a FROM t GROUP BY ALL LIMIT 5",
            "SELECT * REPLACE (sum(a) OVER () AS a) FROM t LIMIT 5",
            "WITH t AS (FROM t ORDER BY a) FROM t LIMIT 5",
        ] {
            assert_eq!(count(sql), None, "{sql}");
        }
    }

    #[test]
    fn what_could_fail_or_change_the_answer_is_left_to_the_statement() {
        for sql in [
            "FROM t WHERE k = 5",
            "FROM t WHERE floor = '5'",
            "FROM t WHERE k = 'a' OR k = 'b'",
            "FROM t WHERE upper(k) = 'A'",
            "FROM t WHERE NOT k = 'a'",
            "FROM t WHERE k = ?",
            "FROM t, u WHERE k = 'a'",
            "FROM t x, u x WHERE x.k = 'a'",
            "FROM t AS t(k) WHERE k = 'a'",
            "FROM t ASOF JOIN u ON t.ts >= u.ts WHERE u.k = 'a'",
            "FROM t POSITIONAL JOIN u WHERE u.k = 'a'",
            "FROM t TABLESAMPLE reservoir(3 ROWS) WHERE k = 'a'",
            "SELECT * FROM t WHERE k = 'a' USING SAMPLE 3",
        ] {
            assert_eq!(narrowed(sql, None), Vec::<String>::new(), "{sql}");
        }
    }
}
