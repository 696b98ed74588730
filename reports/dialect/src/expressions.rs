//! Scalar expressions.

use crate::values::{self, type_name};
use crate::writer::{Column, Dialect, SortKey};
use crate::{Result, functions, items, list, pick, text, unsupported};
use schema::sql::identifier;
use serde_json::Value;

/// The columns that an expression can refer to.
#[derive(Clone, Copy)]
pub(crate) struct Scope<'a> {
    pub(crate) dialect: Dialect,
    pub(crate) columns: &'a [Column],
}

/// DuckDB's name of an expression's type.
pub(crate) fn type_of(expression: &Value) -> String {
    let kinds = [&expression["return_type"], &expression["value"]["type"]];
    kinds.into_iter().find(|it| it.is_object()).map_or_else(|| "BOOLEAN".to_owned(), type_name)
}

/// The text of a constant string.
pub(crate) fn string(expression: &Value) -> Option<&str> {
    expression["value"]["value"].as_str()
}

pub(crate) fn comparison(kind: &str) -> Result<&'static str> {
    Ok(match kind {
        "COMPARE_EQUAL" => "=",
        "COMPARE_NOTEQUAL" => "<>",
        "COMPARE_LESSTHAN" => "<",
        "COMPARE_LESSTHANOREQUALTO" => "<=",
        "COMPARE_GREATERTHAN" => ">",
        "COMPARE_GREATERTHANOREQUALTO" => ">=",
        "COMPARE_DISTINCT_FROM" => "IS DISTINCT FROM",
        "COMPARE_NOT_DISTINCT_FROM" => "IS NOT DISTINCT FROM",
        other => return Err(unsupported(format!("the expression {other}"))),
    })
}

impl Scope<'_> {
    pub(crate) fn column(self, expression: &Value) -> Result<Column> {
        Ok(Column { name: self.sql(expression)?, kind: type_of(expression) })
    }

    pub(crate) fn columns(self, expressions: &Value) -> Result<Vec<Column>> {
        items(expressions).iter().map(|it| self.column(it)).collect()
    }

    pub(crate) fn all(self, expressions: &Value) -> Result<Vec<String>> {
        items(expressions).iter().map(|it| self.sql(it)).collect()
    }

    pub(crate) fn sort_keys(self, orders: &Value) -> Result<Vec<SortKey>> {
        let key = |order: &Value| {
            let direction = if order["type"] == "DESCENDING" { "DESC" } else { "ASC" };
            let nulls =
                if text(&order["null_order"]).ends_with("FIRST") { "FIRST" } else { "LAST" };
            Ok(SortKey {
                column: self.column(&order["expression"])?,
                direction: format!("{direction} NULLS {nulls}"),
            })
        };
        items(orders).iter().map(key).collect()
    }

    /// Its text, which needs no brackets around it.
    pub(crate) fn sql(self, expression: &Value) -> Result<String> {
        let part = |key: &str| self.sql(&expression[key]);
        let children = || self.all(&expression["children"]);
        Ok(match text(&expression["type"]) {
            "BOUND_REF" => pick(self.columns, &expression["index"])?.name.clone(),
            "VALUE_CONSTANT" => values::constant(self.dialect, &expression["value"])?,
            "BOUND_FUNCTION" if self.dialect == Dialect::DuckDb => self.own_function(expression)?,
            "BOUND_FUNCTION" => functions::call(self, expression)?,
            "OPERATOR_CAST" => self.cast(expression)?,
            "CONJUNCTION_AND" => format!("({})", children()?.join(" AND ")),
            "CONJUNCTION_OR" => format!("({})", children()?.join(" OR ")),
            "OPERATOR_NOT" => format!("(NOT {})", children()?.concat()),
            "OPERATOR_IS_NULL" => format!("({} IS NULL)", children()?.concat()),
            "OPERATOR_IS_NOT_NULL" => format!("({} IS NOT NULL)", children()?.concat()),
            "OPERATOR_COALESCE" => format!("coalesce({})", list(children()?)),
            kind @ ("COMPARE_IN" | "COMPARE_NOT_IN") => {
                let mut all = children()?.into_iter();
                let not = if kind == "COMPARE_IN" { "" } else { "NOT " };
                format!("({} {not}IN ({}))", all.next().unwrap_or_default(), list(all))
            }
            "COMPARE_BETWEEN" => {
                let equal = |key: &str| if expression[key] == true { "=" } else { "" };
                let (value, lower, upper) = (part("input")?, part("lower")?, part("upper")?);
                let (from, to) = (equal("lower_inclusive"), equal("upper_inclusive"));
                format!("({value} >{from} {lower} AND {value} <{to} {upper})")
            }
            "CASE_EXPR" => {
                let case = |it: &Value| {
                    Ok(format!(
                        " WHEN {} THEN {}",
                        self.sql(&it["when_expr"])?,
                        self.sql(&it["then_expr"])?
                    ))
                };
                let cases = items(&expression["case_checks"])
                    .iter()
                    .map(case)
                    .collect::<Result<String>>()?;
                format!("CASE{cases} ELSE {} END", part("else_expr")?)
            }
            other => {
                let sign = comparison(other)?;
                format!("({} {sign} {})", part("left")?, part("right")?)
            }
        })
    }

    fn cast(self, cast: &Value) -> Result<String> {
        let (value, to, is_tried) =
            (self.sql(&cast["child"])?, type_of(cast), cast["try_cast"] == true);
        match self.dialect {
            Dialect::DataFusion => values::cast(&value, &type_of(&cast["child"]), &to, is_tried),
            Dialect::DuckDb if is_tried => Ok(format!("TRY_CAST({value} AS {to})")),
            Dialect::DuckDb => values::typed(self.dialect, &value, &to),
        }
    }

    /// A call as DuckDB had it. Binding takes some functions' arguments out of the plan, and these are refused.
    fn own_function(self, call: &Value) -> Result<String> {
        let (name, arguments) = (text(&call["name"]), self.all(&call["children"])?);
        if matches!(name, "struct_pack" | "row") {
            return Ok(values::record(self.dialect, &call["return_type"], &arguments));
        }
        let data = &call["function_data"];
        if data["lambda_expr"].is_object()
            || items(&call["original_arguments"]).len() > arguments.len()
        {
            return Err(unsupported(format!("the function {name}")));
        }
        values::typed(
            self.dialect,
            &format!("{}({})", identifier(name), list(arguments)),
            &type_of(call),
        )
    }
}
