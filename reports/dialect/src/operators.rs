//! The operators of a plan.

use crate::expressions::type_of;
use crate::values::type_name;
use crate::writer::{Column, Dialect, Relation, Writer, names, order_by};
use crate::{Result, aggregates, items, joins, list, pick, scans, text, unsupported};
use serde_json::Value;

pub(crate) fn relation(writer: &mut Writer<'_>, node: &Value) -> Result<Relation> {
    let is_trivial = matches!(text(&node["type"]), "LOGICAL_EMPTY_RESULT" | "LOGICAL_DUMMY_SCAN");
    if writer.dialect == Dialect::DataFusion
        && !is_trivial
        && scans::is_constant(writer, node, false)
    {
        let rows = in_duckdb(writer, node)?;
        return scans::constants(writer, &rows);
    }
    operator(writer, node)
}

fn in_duckdb(writer: &mut Writer<'_>, node: &Value) -> Result<Relation> {
    let before = std::mem::replace(&mut writer.dialect, Dialect::DuckDb);
    let rows = operator(writer, node);
    writer.dialect = before;
    rows
}

fn operator(writer: &mut Writer<'_>, node: &Value) -> Result<Relation> {
    let kind = text(&node["type"]).trim_start_matches("LOGICAL_");
    match (kind, items(&node["children"])) {
        ("GET", []) => scans::scan(writer, node),
        ("DUMMY_SCAN", _) => Ok(writer.define("SELECT", &[Column::new("0", "INTEGER")], "")),
        ("EMPTY_RESULT", _) => {
            scans::empty(writer, items(&node["return_types"]).iter().map(type_name))
        }
        ("MATERIALIZED_CTE", [definition, rest]) => {
            let shared =
                if scans::is_constant(writer, definition, writer.dialect == Dialect::DuckDb) {
                    (Dialect::DuckDb, in_duckdb(writer, definition)?)
                } else {
                    (writer.dialect, operator(writer, definition)?)
                };
            writer.shared.insert(node["table_index"].as_u64().unwrap_or_default(), shared);
            relation(writer, rest)
        }
        ("CTE_REF" | "DELIM_GET", _) => {
            let rows = match node["cte_index"].as_u64() {
                Some(number) => writer.shared.get(&number).map(|(_, rows)| rows),
                None => writer.correlated.last(),
            };
            let rows = rows.cloned().ok_or_else(|| unsupported("a recursive query"))?;
            Ok(writer.copy(&rows))
        }
        ("UNION" | "EXCEPT" | "INTERSECT", parts) => set_operation(writer, kind, node, parts),
        ("CROSS_PRODUCT" | "COMPARISON_JOIN" | "ANY_JOIN" | "DELIM_JOIN", [left, right]) => {
            joins::join(writer, node, left, right)
        }
        // What DuckDB makes of EXISTS. Ballista can lose a limit that is nested in a join.
        ("AGGREGATE_AND_GROUP_BY", [limit]) if counts_limited_rows(node, limit) => {
            let rows = relation(writer, &limit["children"][0])?;
            let count = format!("least(count(*), {})", limit["limit_val"]["constant_integer"]);
            Ok(writer.define("SELECT", &[Column::new(count, "BIGINT")], &rows.clauses()))
        }
        (_, [child]) => {
            let rows = relation(writer, child)?;
            unary(writer, kind, node, rows)
        }
        _ => Err(unsupported(format!("the operator {kind}"))),
    }
}

fn counts_limited_rows(node: &Value, limit: &Value) -> bool {
    matches!(items(&node["expressions"]), [call] if call["name"] == "count_star" && call["filter"].is_null())
        && items(&node["groups"]).is_empty()
        && limit["limit_val"]["type"] == "CONSTANT_VALUE"
        && limit["offset_val"]["type"] == "UNSET"
}

fn unary(
    writer: &mut Writer<'_>,
    kind: &str,
    node: &Value,
    mut rows: Relation,
) -> Result<Relation> {
    let (scope, expressions) = (writer.scope(&rows.columns), &node["expressions"]);
    match kind {
        "PROJECTION" if items(expressions).iter().all(|it| it["type"] == "BOUND_REF") => {
            Ok(Relation { columns: scope.columns(expressions)?, ..rows })
        }
        "PROJECTION" => Ok(writer.select(&rows, scope.columns(expressions)?)),
        "FILTER" => {
            for test in scope.all(expressions)? {
                rows.restrict(test);
            }
            Ok(Relation {
                columns: scans::projected(rows.columns, &node["projection_map"])?,
                ..rows
            })
        }
        "ORDER_BY" => {
            rows.order = scope.sort_keys(&node["orders"])?;
            rows.columns = scans::projected(rows.columns, &node["projections"])?;
            Ok(writer.copy(&rows))
        }
        "LIMIT" => {
            let clause = |key: &str, word: &str| match text(&node[key]["type"]) {
                "UNSET" => Ok(String::new()),
                "CONSTANT_VALUE" => Ok(format!(" {word} {}", node[key]["constant_integer"])),
                _ => Err(unsupported(format!("a {word} that is no number"))),
            };
            let (limit, offset) = (clause("limit_val", "LIMIT")?, clause("offset_val", "OFFSET")?);
            let clauses = format!("{}{}{limit}{offset}", rows.clauses(), order_by(&rows.order));
            Ok(writer.define("SELECT", &rows.with_keys(), &clauses).sorted_like(&rows.order))
        }
        "AGGREGATE_AND_GROUP_BY" => aggregates::group(writer, node, &rows),
        "WINDOW" => aggregates::window(writer, node, &rows),
        "DISTINCT" => distinct(writer, node, &rows),
        "UNNEST" => {
            let lists = items(expressions).iter().map(|it| scope.column(&it["child"]));
            let columns = [rows.columns.clone(), lists.collect::<Result<_>>()?].concat();
            let mut all = writer.select(&rows, columns);
            for (column, call) in
                all.columns[rows.columns.len()..].iter_mut().zip(items(expressions))
            {
                *column = Column { name: format!("unnest({})", column.name), kind: type_of(call) };
            }
            Ok(writer.copy(&all))
        }
        // A list of each row, as a table in FROM.
        "GET"
            if node["name"] == "unnest" && items(&node["table_filters"]["filters"]).is_empty() =>
        {
            let name = format!("unnest({})", pick(&rows.columns, &Value::from(0))?.name);
            let item = Column { name, kind: type_name(&node["returned_types"][0]) };
            let others =
                items(&node["projected_input"]).iter().map(|at| pick(&rows.columns, at).cloned());
            Ok(writer.select(&rows, [Ok(item)].into_iter().chain(others).collect::<Result<_>>()?))
        }
        "EXPRESSION_GET" => {
            let row = |row: &Value| {
                Ok(format!("SELECT {}{}", numbered(&scope.columns(row)?), rows.clauses()))
            };
            let parts = items(expressions).iter().map(row).collect::<Result<Vec<_>>>()?;
            Ok(combined(writer, &parts.join(" UNION ALL "), &scope.columns(&expressions[0])?))
        }
        _ => Err(unsupported(format!("the operator {kind}"))),
    }
}

fn distinct(writer: &mut Writer<'_>, node: &Value, rows: &Relation) -> Result<Relation> {
    let scope = writer.scope(&rows.columns);
    let keys = scope.columns(&node["distinct_targets"])?;
    if keys.is_empty() || rows.columns.iter().all(|it| keys.contains(it)) {
        return Ok(writer.define("SELECT DISTINCT", &rows.columns, &rows.clauses()));
    }
    let order = order_by(&scope.sort_keys(&node["order_by"]["orders"])?);
    let number =
        Column::new(format!("row_number() OVER (PARTITION BY {}{order})", names(&keys)), "BIGINT");
    let mut all =
        writer.define("SELECT", &[rows.columns.clone(), vec![number]].concat(), &rows.clauses());
    all.filter = all.columns.pop().map(|number| format!("{} = 1", number.name));
    Ok(all)
}

fn set_operation(
    writer: &mut Writer<'_>,
    kind: &str,
    node: &Value,
    parts: &[Value],
) -> Result<Relation> {
    let keyword = match (kind, node["setop_all"] == true) {
        ("UNION", true) => " UNION ALL ".to_owned(),
        (_, false) => format!(" {kind} "),
        _ => return Err(unsupported(format!("{kind} ALL"))),
    };
    let parts = parts.iter().map(|part| relation(writer, part)).collect::<Result<Vec<_>>>()?;
    let all =
        parts.iter().map(|part| format!("SELECT {}{}", numbered(&part.columns), part.clauses()));
    let first = parts.first().ok_or_else(|| unsupported("an empty union"))?;
    Ok(combined(writer, &all.collect::<Vec<_>>().join(&keyword), &first.columns))
}

fn numbered(columns: &[Column]) -> String {
    list(columns.iter().enumerate().map(|(at, it)| format!("{} AS u{at}", it.name)))
}

/// Defines a table by a query whose columns are [`numbered`].
fn combined(writer: &mut Writer<'_>, query: &str, like: &[Column]) -> Relation {
    let columns: Vec<Column> =
        like.iter().enumerate().map(|(at, it)| Column::new(format!("u{at}"), &it.kind)).collect();
    writer.define("SELECT", &columns, &format!(" FROM ({query}) AS parts"))
}
