//! Completes DuckDB's `information_schema` with the named queries and the keys, and leaves out the schema `internal`.

use std::collections::{BTreeMap, BTreeSet};

use schema::sql::literal;
use warehouse::{
    CATALOG, Error, SCHEMA, catalogue_views, retain_wanted, sql_type_of, with_catalogue_views,
};

use super::{admit::Caller, analyst::Analyst, keys, listing::REMARKS};

/// Each view, its column that names a schema, and the columns that added rows fill.
const VIEWS: [(&str, &str, &str); 8] = [
    ("schemata", "schema_name", "catalog_name schema_name"),
    ("tables", "table_schema", "table_catalog table_schema table_name table_type TABLE_COMMENT"),
    ("views", "table_schema", "table_catalog table_schema table_name"),
    (
        "columns",
        "table_schema",
        "table_catalog table_schema table_name column_name ordinal_position data_type is_nullable COLUMN_COMMENT",
    ),
    (
        "table_constraints",
        "table_schema",
        "constraint_catalog constraint_schema constraint_name table_catalog table_schema table_name \
         constraint_type enforced",
    ),
    (
        "key_column_usage",
        "table_schema",
        "constraint_catalog constraint_schema constraint_name table_catalog table_schema table_name \
         column_name ordinal_position position_in_unique_constraint",
    ),
    (
        "constraint_column_usage",
        "table_schema",
        "constraint_catalog constraint_schema constraint_name table_catalog table_schema table_name column_name",
    ),
    (
        "referential_constraints",
        "constraint_schema",
        "constraint_catalog constraint_schema constraint_name unique_constraint_catalog unique_constraint_schema \
         unique_constraint_name",
    ),
];
/// Rows travel as one text with these separators, since thousands of VALUES are slow to parse.
const BETWEEN_ROWS: &str = "\u{1e}";
const BETWEEN_CELLS: &str = "\u{1f}";

/// The statement with each of these views that it reads written out.
pub(super) async fn completed(
    analyst: &Analyst,
    caller: &Caller,
    sql: String,
) -> Result<String, Error> {
    let (asked, mut queries) = (catalogue_views(&sql), BTreeMap::new());
    for (view, schema, columns) in VIEWS {
        if !asked.contains(view) {
            continue;
        }
        let rows = rows(analyst, caller, view, &sql).await?;
        let cells = (1..).zip(columns.split(' ')).map(|(at, name)| {
            let cast = if name.contains("position") { "::INTEGER" } else { "" };
            format!("nullif(cells[{at}], ''){cast} AS {name}")
        });
        let query = format!(
            "FROM information_schema.{view} WHERE {schema} <> 'internal' UNION ALL BY NAME SELECT {} FROM \
             (SELECT string_split(unnest(string_split({}, '{BETWEEN_ROWS}')), '{BETWEEN_CELLS}') AS cells) \
             WHERE cells[1] <> ''",
            cells.collect::<Vec<_>>().join(", "),
            literal(&rows.join(BETWEEN_ROWS)),
        );
        queries.insert(view, query);
    }
    Ok(if queries.is_empty() { sql } else { with_catalogue_views(&sql, &queries) })
}

/// A row from the cells that follow the catalog.
fn row(cells: &[&str]) -> String {
    let cells = [CATALOG].iter().chain(cells).map(|it| it.replace(char::is_control, " "));
    cells.collect::<Vec<_>>().join(BETWEEN_CELLS)
}

async fn rows(
    analyst: &Analyst,
    caller: &Caller,
    view: &str,
    sql: &str,
) -> Result<Vec<String>, Error> {
    let mut listed = analyst.listed();
    Ok(match view {
        "schemata" => listed
            .iter()
            .map(|it| row(&[&it.schema]))
            .collect::<BTreeSet<_>>()
            .into_iter()
            .collect(),
        "tables" | "views" => {
            listed.iter().map(|it| row(&[&it.schema, &it.name, "VIEW", &it.remark])).collect()
        }
        "columns" => {
            retain_wanted(sql, view, &mut listed);
            let mut rows = Vec::new();
            for table in &listed {
                let columns = analyst.columns(caller, table).await?;
                rows.extend((1_u32..).zip(columns.fields()).map(|(at, field)| {
                    let kind = field.data_type();
                    let kind = sql_type_of(kind)
                        .unwrap_or_else(|_| super::catalog::type_name(kind).to_owned());
                    let remark = field.metadata().get(REMARKS).map_or("", String::as_str);
                    row(&[
                        &table.schema,
                        &table.name,
                        field.name(),
                        &at.to_string(),
                        &kind,
                        "YES",
                        remark,
                    ])
                }));
            }
            rows
        }
        _ => keys::all(analyst, caller).iter().filter_map(|key| key_row(view, key)).collect(),
    })
}

fn key_row(view: &str, key: &keys::KeyColumn) -> Option<String> {
    let (table, column, at) = (key.table.as_str(), key.column.as_str(), key.position.to_string());
    let of = |rest: &[&str]| row(&[&[SCHEMA, &key.name(), CATALOG, SCHEMA], rest].concat());
    Some(match (view, key.references) {
        ("table_constraints", None) if key.position == 1 => of(&[table, "PRIMARY KEY", "YES"]),
        ("table_constraints", Some(_)) => of(&[table, "FOREIGN KEY", "NO"]),
        ("key_column_usage", other) => of(&[table, column, &at, other.map_or("", |_| "1")]),
        ("constraint_column_usage", None) => of(&[table, column]),
        ("constraint_column_usage", Some(other)) => of(&[other.name, other.columns[0].name]),
        ("referential_constraints", Some(other)) => of(&[&keys::primary_name(other.name)]),
        _ => return None,
    })
}
