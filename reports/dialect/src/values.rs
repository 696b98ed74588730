//! Types, constants and casts.

use crate::writer::Dialect;
use crate::{Result, items, list, text, unsupported};
use schema::sql::{identifier, literal};
use serde_json::Value;

const DAY_US: i64 = 86_400_000_000;
/// The days from 1970 that stand for an infinite date: after 9999, and within DataFusion's calendar.
const INFINITE_DAYS: i64 = 3_000_000;
pub(crate) const INSTANT: &str = "TIMESTAMP WITH TIME ZONE";

/// DuckDB's name of a type in a plan.
pub(crate) fn type_name(kind: &Value) -> String {
    let info = &kind["type_info"];
    match text(&kind["id"]) {
        "DECIMAL" => format!("DECIMAL({},{})", info["width"], info["scale"].as_u64().unwrap_or(0)),
        "LIST" => format!("{}[]", type_name(&info["child_type"])),
        "STRUCT" => {
            let field = |(at, it): (usize, &Value)| {
                format!("{} {}", identifier(&field_name(it, at)), type_name(&it["second"]))
            };
            format!("STRUCT({})", list(items(&info["child_types"]).iter().enumerate().map(field)))
        }
        other => other.to_owned(),
    }
}

/// The fields of `row(...)` have no names of their own.
pub(crate) fn field_name(field: &Value, position: usize) -> String {
    Some(text(&field["first"]))
        .filter(|it| !it.is_empty())
        .map_or_else(|| format!("f{position}"), str::to_owned)
}

pub(crate) fn is_integer(kind: &str) -> bool {
    kind.ends_with("INT") || kind.ends_with("INTEGER")
}

pub(crate) fn is_float(kind: &str) -> bool {
    matches!(kind, "DOUBLE" | "FLOAT")
}

pub(crate) fn is_nested(kind: &str) -> bool {
    kind.ends_with("[]") || kind.starts_with("STRUCT")
}

pub(crate) fn is_number(kind: &str) -> bool {
    !is_nested(kind) && (is_integer(kind) || is_float(kind) || kind.starts_with("DECIMAL"))
}

/// The names and types of a struct that has plain names and no other struct in it.
fn fields(kind: &str) -> Result<Vec<(&str, &str)>> {
    let is_plain = |(name, kind): &(&str, &str)| {
        name.trim_matches('"').chars().all(|it| it.is_alphanumeric() || it == '_')
            && !kind.contains(['"', '\''])
            && !kind.contains("STRUCT")
    };
    let all = kind.strip_prefix("STRUCT(").and_then(|it| it.strip_suffix(')'));
    let all =
        all.and_then(|all| all.split(", ").map(|it| it.split_once(' ').filter(is_plain)).collect());
    all.ok_or_else(|| unsupported(format!("the type {kind}")))
}

/// Every time is in microseconds and without a zone, since DuckDB's sessions are in UTC.
fn datafusion_type(kind: &str) -> Result<String> {
    if let Some(item) = kind.strip_suffix("[]") {
        return Ok(format!("{}[]", datafusion_type(item)?));
    }
    Ok(match kind {
        "TIMESTAMP" | INSTANT => "TIMESTAMP(6)",
        "HUGEINT" | "UBIGINT" | "UINTEGER" => "BIGINT",
        "NULL" | "\"NULL\"" | "USMALLINT" | "UTINYINT" => "INTEGER",
        "BOOLEAN" | "VARCHAR" | "DATE" | "INTERVAL" => kind,
        _ if is_number(kind) => kind,
        _ if kind.starts_with("STRUCT") => {
            let field = |(name, kind)| Ok(format!("{name} {}", datafusion_type(kind)?));
            let fields = fields(kind)?.into_iter().map(field).collect::<Result<Vec<_>>>()?;
            return Ok(format!("STRUCT<{}>", list(fields)));
        }
        _ => return Err(unsupported(format!("the type {kind}"))),
    }
    .to_owned())
}

/// Gives a value a type that can hold it as it is.
pub(crate) fn typed(dialect: Dialect, value: &str, kind: &str) -> Result<String> {
    Ok(match dialect {
        Dialect::DuckDb if kind == "NULL" => value.to_owned(),
        Dialect::DuckDb => format!("CAST({value} AS {kind})"),
        Dialect::DataFusion => format!("CAST({value} AS {})", datafusion_type(kind)?),
    })
}

pub(crate) fn constant(dialect: Dialect, constant: &Value) -> Result<String> {
    let (kind, value) = (type_name(&constant["type"]), &constant["value"]);
    let children = || items(&value["children"]).iter().map(|it| self::constant(dialect, it));
    let plain = match text(&constant["type"]["id"]) {
        _ if constant["is_null"] == true => "NULL".to_owned(),
        "VARCHAR" => return Ok(literal(text(value))),
        "BOOLEAN" => return Ok(value.to_string()),
        "LIST" => format!("[{}]", list(children().collect::<Result<Vec<_>>>()?)),
        "STRUCT" => {
            return Ok(record(
                dialect,
                &constant["type"],
                &children().collect::<Result<Vec<_>>>()?,
            ));
        }
        "DOUBLE" | "FLOAT" => {
            literal(&value.as_str().map_or_else(|| value.to_string(), str::to_owned))
        }
        "INTERVAL" => {
            let [months, days, us] =
                ["months", "days", "micros"].map(|it| value[it].as_i64().unwrap_or(0));
            format!("'{months} months {days} days {us} microseconds'")
        }
        "DATE" => return Ok(date(dialect, integer(value)? as i64)),
        "TIMESTAMP" | INSTANT => timestamp(dialect, integer(value)? as i64),
        "DECIMAL" => {
            let scale = constant["type"]["type_info"]["scale"].as_u64().unwrap_or(0) as usize;
            let number = integer(value)?;
            let digits = format!("{:01$}", number.unsigned_abs(), scale + 1);
            let (whole, fraction) = digits.split_at(digits.len() - scale);
            format!("'{}{whole}.{fraction}0'", if number < 0 { "-" } else { "" })
        }
        _ if is_integer(&kind) => integer(value)?.to_string(),
        _ => return Err(unsupported(format!("a constant of type {kind}"))),
    };
    typed(dialect, &plain, &kind)
}

/// A struct of this type.
pub(crate) fn record(dialect: Dialect, kind: &Value, values: &[String]) -> String {
    let fields = items(&kind["type_info"]["child_types"]).iter().enumerate().zip(values);
    let fields = fields.map(|((at, field), value)| (literal(&field_name(field, at)), value));
    match dialect {
        Dialect::DuckDb => {
            format!("{{{}}}", list(fields.map(|(name, it)| format!("{name}: {it}"))))
        }
        Dialect::DataFusion => {
            format!("named_struct({})", list(fields.map(|(name, it)| format!("{name}, {it}"))))
        }
    }
}

fn integer(value: &Value) -> Result<i128> {
    let wide = || {
        Some((i128::from(value["upper"].as_i64()?) << 64) + i128::from(value["lower"].as_u64()?))
    };
    value
        .as_i64()
        .map(i128::from)
        .or_else(wide)
        .ok_or_else(|| unsupported(format!("the number {value}")))
}

fn date(dialect: Dialect, days: i64) -> String {
    match dialect {
        Dialect::DuckDb if days.abs() == i64::from(i32::MAX) => infinity("DATE", days),
        Dialect::DuckDb => format!("(DATE '1970-01-01' + {days})"),
        Dialect::DataFusion => {
            format!("CAST({} AS DATE)", days.clamp(-INFINITE_DAYS, INFINITE_DAYS))
        }
    }
}

fn timestamp(dialect: Dialect, us: i64) -> String {
    let most = INFINITE_DAYS * DAY_US;
    match dialect {
        Dialect::DuckDb if us.abs() == i64::MAX => infinity("TIMESTAMP", us),
        Dialect::DuckDb => format!("make_timestamp({us}::BIGINT)"),
        Dialect::DataFusion => format!("to_timestamp_micros({})", us.clamp(-most, most)),
    }
}

fn infinity(kind: &str, sign: i64) -> String {
    format!("{kind} '{}infinity'", if sign < 0 { "-" } else { "" })
}

/// An expression for DuckDB whose result is the text of a DataFusion constant. [`typed`] makes the value of it.
pub(crate) fn quoting(value: &str, kind: &str) -> Result<String> {
    let bounded = |number: String, most: i64| {
        format!(
            "CASE WHEN isfinite({value}) THEN {number} WHEN {value} > DATE '1970-01-01' THEN {most} \
             WHEN {value} IS NOT NULL THEN -{most} END"
        )
    };
    let written = match (kind, kind.strip_suffix("[]")) {
        (_, Some(item)) => {
            let items = format!("list_transform({value}, lambda item: {})", quoting("item", item)?);
            let list = typed(Dialect::DataFusion, "[' || items || ']", kind)?;
            format!("'{}'", list.replacen("items", &format!("array_to_string({items}, ',')"), 1))
        }
        ("DATE", _) => {
            format!("({})::VARCHAR", bounded(format!("{value} - DATE '1970-01-01'"), INFINITE_DAYS))
        }
        ("TIMESTAMP" | INSTANT, _) => {
            let us = bounded(format!("epoch_us({value})"), INFINITE_DAYS * DAY_US);
            format!("'to_timestamp_micros(' || {us} || ')'")
        }
        _ if kind.starts_with("STRUCT") => {
            let field = |(name, kind): (&str, &str)| {
                let item = format!("' || {} || '", quoting(&format!("{value}.{name}"), kind)?);
                Ok(format!(
                    "''{}'', {}",
                    name.trim_matches('"'),
                    typed(Dialect::DataFusion, &item, kind)?
                ))
            };
            let fields = list(fields(kind)?.into_iter().map(field).collect::<Result<Vec<_>>>()?);
            format!("CASE WHEN {value} IS NOT NULL THEN 'named_struct({fields})' END")
        }
        ("INTERVAL", _) => {
            return Err(unsupported(format!("a table of {kind}")));
        }
        _ => format!("'''' || replace({value}::VARCHAR, '''', '''''') || ''''"),
    };
    Ok(format!("coalesce({written}, 'NULL')"))
}

/// DuckDB's cast in DataFusion, which cuts fractions off and writes times in another way.
pub(crate) fn cast(value: &str, from: &str, to: &str, is_tried: bool) -> Result<String> {
    let keyword = if is_tried { "TRY_CAST" } else { "CAST" };
    let is_time = |kind: &str| matches!(kind, "DATE" | "TIMESTAMP" | INSTANT);
    let value = match (from, to) {
        _ if from == to => return Ok(value.to_owned()),
        ("VARCHAR", _) if is_integer(to) => {
            let exact = format!("TRY_CAST(btrim({value}) AS BIGINT)");
            format!(
                "coalesce({exact}, {keyword}(round({keyword}(btrim({value}) AS DOUBLE)) AS BIGINT))"
            )
        }
        ("VARCHAR", _) if is_number(to) || is_time(to) => format!("btrim({value})"),
        _ if is_float(from) && is_integer(to) => format!(
            "CASE WHEN abs({value} - trunc({value})) = 0.5 THEN 2 * round({value} / 2) ELSE round({value}) END"
        ),
        _ if is_number(from) && !is_integer(from) && is_integer(to) => format!("round({value})"),
        ("TIMESTAMP", "VARCHAR") => {
            format!("rtrim(rtrim(to_char({value}, '%Y-%m-%d %H:%M:%S%.6f'), '0'), '.')")
        }
        ("BOOLEAN" | "DATE" | "VARCHAR[]", "VARCHAR")
        | ("VARCHAR", "BOOLEAN")
        | ("NULL" | "NULL[]", _) => value.to_owned(),
        _ if (is_number(from) || from == "BOOLEAN")
            && (is_number(to) || matches!(to, "BOOLEAN" | "VARCHAR"))
            || is_time(from) && is_time(to)
            || [from, to].iter().all(|it| it.strip_suffix("[]").is_some_and(is_integer)) =>
        {
            value.to_owned()
        }
        _ => return Err(unsupported(format!("a cast from {from} to {to}"))),
    };
    Ok(format!("{keyword}({value} AS {})", datafusion_type(to)?))
}
