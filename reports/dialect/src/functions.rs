//! DuckDB's scalar functions in DataFusion.

use crate::expressions::{Scope, string, type_of};
use crate::values::{self, is_float, is_integer, is_number};
use crate::{Result, items, list, text, unsupported};
use serde_json::Value;

/// What the text of an error that a statement raises itself stands between.
pub const ERROR_MARK: &str = "<hearth>";

/// Functions with the same name and meaning.
const SAME: &str = "abs acos ascii asin atan atan2 ceil chr concat_ws cos degrees ends_with exp floor greatest least \
    left ln log10 log2 lower lpad ltrim md5 pow power radians repeat replace reverse right rpad rtrim sin split_part \
    sqrt starts_with strpos tan translate trunc upper";
/// The parts of a date or a time that have a function of their name.
const PARTS: &str = "year quarter month week day hour minute";
/// The format specifiers that both engines know.
const SPECIFIERS: &str = "YmdHMSGVuj%";

/// An expression that fails with a message. It is volatile, so DataFusion evaluates it only where a row reaches it.
pub(crate) fn raise(message: &str) -> String {
    let volatile = "left(CAST(random() AS VARCHAR), 0)";
    format!("CAST(concat('{ERROR_MARK}', {message}, '{ERROR_MARK}', {volatile}) AS INTEGER)")
}

pub(crate) fn call(scope: Scope<'_>, call: &Value) -> Result<String> {
    let (name, kind) = (text(&call["name"]), type_of(call));
    let children = items(&call["children"]);
    if name == "error" {
        let failure = raise(&scope.all(&call["children"])?.concat());
        return Ok(format!(
            "CASE WHEN {failure} = 0 THEN {} END",
            values::typed(scope.dialect, "NULL", &kind)?
        ));
    }
    let kinds: Vec<String> = children.iter().map(type_of).collect();
    let kinds: Vec<&str> = kinds.iter().map(String::as_str).collect();
    let sql = |at: usize| scope.sql(&children[at]);
    let plain = match (name, children) {
        ("struct_pack" | "row", _) => {
            values::record(scope.dialect, &call["return_type"], &scope.all(&call["children"])?)
        }
        ("struct_extract", [_, field]) if string(field).is_some() => {
            format!("get_field({}, {})", sql(0)?, sql(1)?)
        }
        ("list_position" | "list_contains", [list, item]) => of_list(scope, name, list, item)?,
        ("constant_or_null", _) => {
            let all = scope.all(&call["children"])?;
            format!(
                "CASE WHEN {} IS NOT NULL THEN {} END",
                all[1..].join(" IS NOT NULL AND "),
                all[0]
            )
        }
        ("concat", _) if kinds.iter().all(|it| *it == "VARCHAR") => {
            format!("concat({})", list(scope.all(&call["children"])?))
        }
        _ if SAME.split_whitespace().any(|it| it == name) => {
            format!("{name}({})", list(scope.all(&call["children"])?))
        }
        _ => {
            let template = operator(name, &kinds)
                .or_else(|| of_time(name, &kinds, children))
                .or_else(|| of_text(name, &kinds, children));
            let template = template
                .ok_or_else(|| unsupported(format!("the function {name}({})", list(&kinds))))?;
            fill(&template, sql)?
        }
    };
    if is_number(&kind) || matches!(kind.as_str(), "DATE" | "TIMESTAMP") {
        return values::typed(scope.dialect, &plain, &kind);
    }
    Ok(format!("({plain})"))
}

/// Puts the arguments in the place of `$0`, `$1` and so on.
fn fill(template: &str, argument: impl Fn(usize) -> Result<String>) -> Result<String> {
    let mut parts = template.split('$');
    let first = parts.next().unwrap_or_default().to_owned();
    parts.try_fold(first, |sql, part| match part.chars().next().and_then(|it| it.to_digit(10)) {
        Some(at) => Ok(sql + &argument(at as usize)? + &part[1..]),
        None => Ok(sql + "$" + part),
    })
}

fn operator(name: &str, kinds: &[&str]) -> Option<String> {
    let template = match (name, kinds) {
        ("+" | "-", ["DATE", days]) if is_integer(days) => {
            return Some(format!("CAST($0 AS INTEGER) {name} $1"));
        }
        ("+", [days, "DATE"]) if is_integer(days) => "$0 + CAST($1 AS INTEGER)",
        ("-", ["DATE", "DATE"]) => "CAST($0 AS INTEGER) - CAST($1 AS INTEGER)",
        ("+" | "-", ["DATE" | "TIMESTAMP", "INTERVAL"]) => {
            return Some(format!("CAST($0 AS TIMESTAMP(6)) {name} $1"));
        }
        ("+" | "-" | "*", [left, right]) if is_number(left) && is_number(right) => {
            return Some(format!("$0 {name} $1"));
        }
        ("-", [number]) if is_number(number) => "- $0",
        ("/", [number, _]) if is_float(number) => "$0 / $1",
        ("//", [number, _]) if is_integer(number) => "$0 / nullif($1, 0)",
        ("%", [number, _]) if is_integer(number) => "$0 % nullif($1, 0)",
        ("^" | "**", _) => "power($0, $1)",
        ("round", [_]) => "round($0)",
        ("round", [number, _]) if !is_integer(number) => "round($0, $1)",
        ("sign", _) => "signum($0)",
        ("isnan", _) => "isnan($0)",
        ("isfinite", [number]) if is_float(number) => "NOT isnan($0 - $0)",
        _ => return None,
    };
    Some(template.to_owned())
}

fn of_time(name: &str, kinds: &[&str], arguments: &[Value]) -> Option<String> {
    let us = |at: u8| format!("CAST(CAST(${at} AS TIMESTAMP(6)) AS BIGINT)");
    let unit = arguments.first().and_then(string).map_or_default(str::to_lowercase);
    let unit = unit.trim_end_matches('s');
    let is_part = |word: &str| PARTS.split(' ').any(|it| it == word);
    let is_portable = |format: &Value| {
        string(format).is_some_and(|it| {
            it.split('%').skip(1).all(|it| it.starts_with(|it| SPECIFIERS.contains(it)))
        })
    };
    let cut = |at: u8| format!("date_trunc('{unit}', CAST(${at} AS TIMESTAMP(6)))");
    Some(match (name, kinds) {
        (_, ["DATE" | "TIMESTAMP"]) if is_part(name) => format!("date_part('{name}', $0)"),
        ("isodow", [_]) => "(date_part('dow', $0) + 6) % 7 + 1".to_owned(),
        ("dayofweek", [_]) => "date_part('dow', $0)".to_owned(),
        ("epoch_us", ["DATE" | "TIMESTAMP" | values::INSTANT]) => us(0),
        ("epoch", ["DATE" | "TIMESTAMP"]) => format!("{} / 1e6", us(0)),
        ("make_timestamp", ["BIGINT"]) => "to_timestamp_micros($0)".to_owned(),
        ("make_date", [_, _, _]) => "make_date($0, $1, $2)".to_owned(),
        ("last_day", [_]) => {
            "date_trunc('month', CAST($0 AS TIMESTAMP(6))) + INTERVAL '1 month' - INTERVAL '1 day'"
                .to_owned()
        }
        ("date_trunc", [_, "DATE" | "TIMESTAMP"]) if is_part(unit) => cut(1),
        ("date_diff", [_, _, _]) => {
            let step_us = match unit {
                "second" => 1_000_000_i64,
                "minute" => 60_000_000,
                "hour" => 3_600_000_000,
                "day" => 86_400_000_000,
                "year" => return Some("date_part('year', $2) - date_part('year', $1)".to_owned()),
                "month" => {
                    let months =
                        |at| format!("(12 * date_part('year', ${at}) + date_part('month', ${at}))");
                    return Some(format!("{} - {}", months(2), months(1)));
                }
                _ => return None,
            };
            format!("(CAST({} AS BIGINT) - CAST({} AS BIGINT)) / {step_us}", cut(2), cut(1))
        }
        (
            "to_seconds" | "to_minutes" | "to_hours" | "to_days" | "to_months" | "to_years"
            | "to_microseconds",
            [_],
        ) => {
            format!("CAST(CAST($0 AS VARCHAR) || ' {}' AS INTERVAL)", &name[3..])
        }
        ("strftime", ["DATE" | "TIMESTAMP", _]) if is_portable(&arguments[1]) => {
            "to_char(CAST($0 AS TIMESTAMP(6)), $1)".to_owned()
        }
        ("strptime" | "try_strptime", _) => {
            let day = match string(&arguments[1])? {
                "%Y-%m-%d" => "btrim($0)",
                "%Y-%m" => "btrim($0) || '-01'",
                "%Y%m" => "regexp_replace(btrim($0), '^(\\d{4})(\\d\\d?)$', '\\1-\\2-01')",
                _ => return None,
            };
            let keyword = if name == "strptime" { "CAST" } else { "TRY_CAST" };
            format!("{keyword}({day} AS DATE)")
        }
        _ => return None,
    })
}

fn of_text(name: &str, kinds: &[&str], arguments: &[Value]) -> Option<String> {
    let number = |at: usize| arguments[at]["value"]["value"].as_i64();
    // A pattern is an argument, so that no `$` in it is taken for one. Only DuckDB's classes are ASCII.
    let pattern = "replace($1, '\\d', '[0-9]')";
    let template = match (name, kinds) {
        ("||", ["VARCHAR", "VARCHAR"]) => "$0 || $1",
        ("length" | "len", ["VARCHAR"]) => "character_length($0)",
        // The separators in the list's text are counted.
        ("length" | "len", ["VARCHAR[]"]) => {
            "CASE WHEN CAST($0 AS VARCHAR) = '[]' THEN 0 \
             WHEN $0 IS NOT NULL THEN regexp_count(CAST($0 AS VARCHAR), ', ') + 1 END"
        }
        ("trim", ["VARCHAR"]) => "btrim($0, ' \u{a0}\u{3000}')",
        ("trim", [_, _]) => "btrim($0, $1)",
        ("contains", ["VARCHAR", _]) => "contains($0, $1)",
        ("prefix", _) => "starts_with($0, $1)",
        ("suffix", _) => "ends_with($0, $1)",
        ("substr" | "substring", [_, _]) if number(1)? > 0 => "substr($0, $1)",
        ("substr" | "substring", [_, _, _]) if number(1)? > 0 && number(2)? >= 0 => {
            "substr($0, $1, $2)"
        }
        ("array_slice", ["VARCHAR", _, _]) if number(1)? > 0 && number(2)? >= number(1)? => {
            "substr($0, $1, $2 - $1 + 1)"
        }
        ("~~", _) => "$0 LIKE replace($1, '\\', '\\\\')",
        ("!~~", _) => "$0 NOT LIKE replace($1, '\\', '\\\\')",
        ("~~*", _) => "$0 ILIKE replace($1, '\\', '\\\\')",
        ("regexp_matches", [_, _]) => return Some(format!("regexp_like($0, {pattern})")),
        ("regexp_full_match", [_, _]) => {
            return Some(format!("regexp_like($0, '^(?:' || {pattern} || ')$')"));
        }
        ("regexp_replace", [_, _, _]) => return Some(format!("regexp_replace($0, {pattern}, $2)")),
        ("regexp_replace", [_, _, _, _]) if string(&arguments[3]) == Some("g") => {
            return Some(format!("regexp_replace($0, {pattern}, $2, 'g')"));
        }
        ("regexp_extract", [_, _] | [_, _, "INTEGER"]) => {
            let group = if kinds.len() == 3 { number(2)? } else { 0 };
            let skipped = "'(?s)^.*?(?-s)(' || ";
            // DataFusion leaves groups without a match out of `regexp_match`, so the text is replaced by the group.
            return Some(format!(
                "CASE WHEN regexp_like($0, {pattern}) THEN regexp_replace($0, {skipped}{pattern} || ')(?s).*', '\\{}') \
                 WHEN $0 IS NOT NULL THEN '' END",
                group + 1
            ));
        }
        _ => return None,
    };
    Some(template.to_owned())
}

/// Ballista's executors have none of DataFusion's functions of lists. These two can do without.
fn of_list(scope: Scope<'_>, name: &str, list: &Value, item: &Value) -> Result<String> {
    let (value, item) = (&list["value"], scope.sql(item)?);
    let constants = items(&value["value"]["children"]).iter();
    let constants =
        constants.map(|it| values::constant(scope.dialect, it)).collect::<Result<Vec<_>>>()?;
    match (name, constants.is_empty()) {
        ("list_position", true) if list["type"] == "VALUE_CONSTANT" => Ok("NULL".to_owned()),
        ("list_position", false) => {
            let case = |(at, it): (usize, &String)| {
                format!(" WHEN ({item} IS NOT DISTINCT FROM {it}) THEN {}", at + 1)
            };
            Ok(format!(
                "CASE{} END",
                constants.iter().enumerate().map(case).collect::<Vec<_>>().concat()
            ))
        }
        ("list_contains", false) => Ok(format!(
            "CASE WHEN {item} IS NOT NULL THEN coalesce({item} IN ({}), false) END",
            crate::list(constants)
        )),
        // As text a list is `[a, b]`, which is unambiguous for codes.
        ("list_contains", true) if type_of(list) == "VARCHAR[]" => {
            let all = format!("left(substr(CAST({} AS VARCHAR), 2), -1)", scope.sql(list)?);
            Ok(format!("contains(', ' || {all} || ', ', ', ' || {item} || ', ')"))
        }
        _ => Err(unsupported(format!("this use of {name}"))),
    }
}
