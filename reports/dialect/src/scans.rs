//! Where rows come from: Parquet files, which the engine reads, and everything else, which DuckDB evaluates.

use crate::expressions::comparison;
use crate::values::{self, INSTANT, type_name};
use crate::writer::{Column, Dialect, Relation, Writer};
use crate::{Result, VALUES_ROWS_MAX, items, list, pick, text, unsupported};
use schema::sql::identifier;
use serde_json::Value;

const PARQUET: &str = "read_parquet";

/// Whether an operator needs neither a file nor anything that the engine computes.
pub(crate) fn is_constant(writer: &Writer<'_>, node: &Value, is_correlated_here: bool) -> bool {
    let kind = text(&node["type"]);
    let shared = || writer.shared.get(&node["cte_index"].as_u64()?);
    let is_own = match kind {
        "LOGICAL_GET" => node["name"] != PARQUET,
        "LOGICAL_DELIM_GET" => is_correlated_here,
        "LOGICAL_CTE_REF" => shared().is_none_or(|(dialect, _)| *dialect == Dialect::DuckDb),
        _ => true,
    };
    let is_constant_child = |(at, child): (usize, &Value)| {
        is_constant(writer, child, is_correlated_here || kind == "LOGICAL_DELIM_JOIN" && at == 1)
    };
    is_own && items(&node["children"]).iter().enumerate().all(is_constant_child)
}

/// Evaluates rows in DuckDB's dialect, and defines them as `VALUES`.
pub(crate) fn constants(writer: &mut Writer<'_>, rows: &Relation) -> Result<Relation> {
    let columns = rows.with_keys();
    let cells = columns.iter().map(|it| values::quoting(&it.name, &it.kind));
    let cells = list(cells.collect::<Result<Vec<_>>>()?.iter().map(String::as_str).chain(["'0'"]));
    let all = (writer.duckdb)(&format!(
        "{}SELECT CASE WHEN count(*) > {VALUES_ROWS_MAX} THEN '?' ELSE coalesce(string_agg(line, ', '), '') END \
         FROM (SELECT '(' || concat_ws(', ', {cells}) || ')' AS line{} LIMIT {VALUES_ROWS_MAX} + 1)",
        writer.with(Dialect::DuckDb),
        rows.clauses()
    ))?;
    if all == "?" {
        return Err(unsupported(format!("a table of over {VALUES_ROWS_MAX} computed rows")));
    }
    if all.is_empty() {
        return Ok(
            empty(writer, columns.iter().map(|it| it.kind.clone()))?.sorted_like(&rows.order)
        );
    }
    let cell = |(at, it): (usize, &Column)| {
        let name = values::typed(Dialect::DataFusion, &format!("column{}", at + 1), &it.kind)?;
        Ok(Column::new(name, &it.kind))
    };
    let cells = columns.iter().enumerate().map(cell).collect::<Result<Vec<_>>>()?;
    Ok(writer
        .define("SELECT", &cells, &format!(" FROM (VALUES {all}) AS constants"))
        .sorted_like(&rows.order))
}

pub(crate) fn empty(
    writer: &mut Writer<'_>,
    kinds: impl Iterator<Item = String>,
) -> Result<Relation> {
    let null =
        |kind: String| Ok(Column { name: values::typed(writer.dialect, "NULL", &kind)?, kind });
    let nulls = kinds.map(null).collect::<Result<Vec<_>>>()?;
    Ok(writer.define("SELECT", &nulls, " WHERE false"))
}

pub(crate) fn scan(writer: &mut Writer<'_>, node: &Value) -> Result<Relation> {
    let (dialect, data) = (writer.dialect, &node["function_data"]);
    let column = |(name, kind): (&Value, &Value)| {
        let (name, kind) = (identifier(text(name)), type_name(kind));
        let is_time = matches!(kind.as_str(), "TIMESTAMP" | INSTANT);
        Ok(Column {
            name: if is_time { values::typed(dialect, &name, &kind)? } else { name },
            kind,
        })
    };
    let all = items(&node["names"]).iter().zip(items(&node["returned_types"])).map(column);
    let all = all.collect::<Result<Vec<_>>>()?;
    let from = match text(&node["name"]) {
        PARQUET => {
            writer.tables.add(items(&data["files"]).iter().map(|it| text(it).to_owned()).collect())
        }
        "seq_scan" => {
            ["catalog", "schema", "table"].map(|it| identifier(text(&data[it]))).join(".")
        }
        name if data.is_null() && node["ordinality_idx"].as_u64() == Some(u64::MAX) => {
            let arguments =
                items(&node["parameters"]).iter().map(|it| values::constant(dialect, it));
            let names = list(items(&node["names"]).iter().map(|it| identifier(text(it))));
            format!(
                "{}({}) AS rows({names})",
                identifier(name),
                list(arguments.collect::<Result<Vec<_>>>()?)
            )
        }
        name => return Err(unsupported(format!("the table function {name}"))),
    };
    let read = |index: &Value| match index["index"].as_u64() {
        _ if index["index_type"] != "FULL_READ" => Err(unsupported("a scan of a struct's field")),
        // DuckDB scans a column that no table has where it only counts rows.
        Some(at) if at > u64::from(u32::MAX) => Ok(Column::new("true", "BOOLEAN")),
        _ => pick(&all, &index["index"]).cloned(),
    };
    let read = items(&node["column_indexes"]).iter().map(read).collect::<Result<Vec<_>>>()?;
    let mut rows = Relation::new(from, projected(read, &node["projection_ids"])?);
    for filter in items(&node["table_filters"]["filters"]) {
        rows.restrict(test(writer, pick(&all, &filter["key"])?, &filter["value"])?);
    }
    Ok(writer.copy(&rows))
}

/// The columns at some positions; all if there are none.
pub(crate) fn projected(columns: Vec<Column>, positions: &Value) -> Result<Vec<Column>> {
    match items(positions) {
        [] => Ok(columns),
        positions => positions.iter().map(|at| pick(&columns, at).cloned()).collect(),
    }
}

/// A filter that DuckDB has moved into a scan.
fn test(writer: &Writer<'_>, column: &Column, filter: &Value) -> Result<String> {
    let (name, constant) = (&column.name, |it: &Value| values::constant(writer.dialect, it));
    let joined = |word: &str| {
        let all = items(&filter["child_filters"]).iter().map(|it| test(writer, column, it));
        Ok(format!("({})", all.collect::<Result<Vec<_>>>()?.join(word)))
    };
    match text(&filter["filter_type"]) {
        "CONSTANT_COMPARISON" => Ok(format!(
            "({name} {} {})",
            comparison(text(&filter["comparison_type"]))?,
            constant(&filter["constant"])?
        )),
        "IS_NULL" => Ok(format!("({name} IS NULL)")),
        "IS_NOT_NULL" => Ok(format!("({name} IS NOT NULL)")),
        "IN_FILTER" => {
            let all = items(&filter["values"]).iter().map(constant).collect::<Result<Vec<_>>>()?;
            Ok(format!("({name} IN ({}))", list(all)))
        }
        "CONJUNCTION_AND" => joined(" AND "),
        "CONJUNCTION_OR" => joined(" OR "),
        "EXPRESSION_FILTER" => writer.scope(std::slice::from_ref(column)).sql(&filter["expr"]),
        // A later operator applies it.
        "OPTIONAL_FILTER" => Ok("true".to_owned()),
        other => Err(unsupported(format!("the filter {other}"))),
    }
}
