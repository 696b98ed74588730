//! The site's own columns and tables, which each statement assembles from the value registers.

use std::sync::Arc;

use arrow::datatypes::{Field, Schema};
use duckdb::Connection;
use schema::dictionary::column_remark;
use schema::site::{REGISTERS, Site, SiteColumn, SiteTable, ValueType};
use schema::sql::{identifier, literal};

use super::super::{Relation, layout::sql_type, lexer::tokens};
use crate::{CATALOG, Error, SCHEMA, Sight, rows::data_type};

/// Words of statements that list tables or columns.
const CATALOGUE_WORDS: [&str; 4] =
    ["information_schema", "duckdb_columns", "duckdb_tables", "show"];
/// Above the object ids that DuckDB gives out. SHOW joins tables and columns by them.
const FIRST_OID: i64 = 1 << 40;

/// The declarations that are recorded.
pub(super) fn read(connection: &Connection) -> duckdb::Result<Site> {
    let mut statement =
        connection.prepare("SELECT coalesce(declaration, '') FROM hearth.civil.site_table")?;
    let texts: Vec<String> =
        statement.query_map([], |row| row.get(0))?.collect::<duckdb::Result<_>>()?;
    Ok(Site::of(texts))
}

pub(super) fn relations(site: &Site, built_in: &[Relation]) -> Vec<Relation> {
    let mut all = built_in.to_vec();
    for table in &site.tables {
        let fields =
            table.layout().into_iter().map(|(name, kind)| Field::new(name, data_type(kind), true));
        let schema = Arc::new(Schema::new(fields.collect::<Vec<_>>()));
        match all.iter_mut().find(|it| it.name == table.name) {
            Some(relation) => relation.schema = schema,
            None => all.push(Relation { name: table.name.clone(), kind: "TABLE", schema }),
        }
    }
    all
}

/// Whether the declarations may change what a statement gives.
pub(super) fn affects(site: &Site, sql: &str) -> bool {
    let is_affected =
        |name: String| site.table(&name).is_some() || CATALOGUE_WORDS.contains(&name.as_str());
    !site.tables.is_empty() && tokens(sql).iter().any(|word| word.name().is_some_and(is_affected))
}

/// A table with its declared columns; those that are not read are empty. `stored` gives the rows of a register.
pub(super) fn source(
    table: &SiteTable,
    reads: &dyn Fn(&str) -> bool,
    stored: &dyn Fn(&str) -> Result<String, Error>,
) -> Result<String, Error> {
    let aggregate = |column: &SiteColumn| {
        let cell = match column.kind {
            ValueType::Text | ValueType::Vector(_) => "v.text",
            ValueType::Date => "v.day",
            ValueType::Timestamp => "make_timestamp(CAST(v.number AS BIGINT))",
            _ => "v.number",
        };
        let value = if reads(&column.name) {
            format!("max(CASE WHEN v.field = {} THEN {cell} END)", literal(&table.field(column)))
        } else {
            "NULL".to_owned()
        };
        format!(
            "CAST({value} AS {}) AS {}",
            sql_type(column.kind.column_type()),
            identifier(&column.name)
        )
    };
    let built_in = || {
        let (rows, added) = (
            stored(&table.name)?,
            table.subject().into_iter().flat_map(schema::table::Table::added_columns),
        );
        let renamed =
            added.filter_map(|it| Some(format!("{} AS {}", it.name, table.alias(it.name)?)));
        let renamed = renamed.collect::<Vec<_>>().join(", ");
        Ok::<_, Error>(if renamed.is_empty() {
            rows
        } else {
            format!("(SELECT * RENAME ({renamed}) FROM {rows})")
        })
    };
    let mut columns: Vec<String> = table.columns.iter().map(aggregate).collect();
    if !table.is_own() && !table.columns.iter().any(|it| reads(&it.name)) {
        return Ok(format!("(SELECT *, {} FROM {})", columns.join(", "), built_in()?));
    }
    let key = table.subject().map(|subject| identifier(subject.columns[0].name));
    columns.extend(key.iter().map(|key| format!("v.subject AS {key}")));
    let (name, values) = (literal(&table.name), stored(table.register())?);
    let grouped = format!(
        "FROM {values} AS v(subject) WHERE split_part(v.field, '.', 1) = {name} GROUP BY v.subject, v.item"
    );
    let columns = columns.join(", ");
    Ok(match key.filter(|_| !table.is_own()) {
        Some(key) => format!(
            "(FROM {} AS b LEFT JOIN (SELECT {columns} {grouped}) AS s USING ({key}))",
            built_in()?
        ),
        None => format!(
            "(SELECT {columns}, arg_max(v.src_dept, (v.as_of, v.field)) AS src_dept, max(v.as_of) AS as_of {grouped})"
        ),
    })
}

/// A test for the rows of a built-in table that would reveal what a site table's role or region hides.
pub(super) fn limited_rows(site: &Site, sight: &Sight, table: &str) -> Option<String> {
    let regional = site.tables.iter().filter(|it| it.region.is_some() && sight.regions.is_some());
    let names = sight.closed_tables.iter().chain(regional.map(|it| &it.name));
    // Names have only letters, digits and `_`.
    let names = names.cloned().reduce(|all, name| format!("{all}|{name}"))?;
    let in_history = |register: &str, key: &str| {
        let registers = REGISTERS.map(literal).join(", ");
        format!("\"{register}\" IN ({registers}) AND regexp_matches(\"{key}\", '[|]({names})[.|]')")
    };
    match table {
        "register_history" => Some(in_history("register", "key")),
        "row_provenance" => Some(in_history("table_name", "row_key")),
        _ => REGISTERS
            .contains(&table)
            .then(|| format!("regexp_matches(\"field\", '^({names})([.]|$)')")),
    }
}

/// What the catalogue says of a column.
pub fn remark(site: &Site, table: &str, column: &str) -> Option<String> {
    let declared = site.table(table).and_then(|table| table.column(column));
    declared.map(|it| it.title.clone()).or_else(|| column_remark(table, column))
}

/// One of DuckDB's catalogue functions, with the rows of what is declared.
pub(super) fn catalogue(site: &Site, function: &str) -> String {
    let mut rows = Vec::new();
    for (oid, table) in (FIRST_OID..).zip(&site.tables) {
        let (name, layout) = (literal(&table.name), table.layout());
        if function == "duckdb_tables" && table.is_own() {
            rows.push(format!(
                "({name}, {oid}, {}, {}, false)",
                literal(&table.title),
                layout.len()
            ));
        }
        let added =
            (1..).zip(layout).filter(|(_, it)| table.is_own() || table.column(it.0).is_some());
        for (at, (column, kind)) in added.filter(|_| function == "duckdb_columns") {
            let remark = literal(&remark(site, &table.name, column).unwrap_or_default());
            rows.push(format!(
                "({name}, {oid}, {remark}, {}, {at}, '{}', true)",
                literal(column),
                sql_type(kind)
            ));
        }
    }
    if rows.is_empty() {
        return format!("system.main.{function}()");
    }
    let rest = match function {
        "duckdb_tables" => "column_count, \"temporary\"",
        _ => "column_name, column_index, data_type, is_nullable",
    };
    format!(
        "(FROM system.main.{function}() UNION ALL BY NAME \
         SELECT '{CATALOG}' AS database_name, '{SCHEMA}' AS schema_name, false AS internal, \
         d.* REPLACE (coalesce(t.table_oid, d.table_oid) AS table_oid) \
         FROM (VALUES {}) AS d(table_name, table_oid, \"comment\", {rest}) \
         LEFT JOIN system.main.duckdb_tables() AS t ON t.schema_name = '{SCHEMA}' AND t.table_name = d.table_name)",
        rows.join(", ")
    )
}

/// Whether a column of this name could change the meaning of a statement, by hiding an alias or another column.
pub fn would_capture(sql: &str, table: &str, column: &str) -> bool {
    let words = tokens(sql);
    let is = |at: usize, name: &str| words[at].name().is_some_and(|word| word == name);
    (0..words.len()).any(|at| is(at, table)) && (0..words.len()).any(|at| is(at, column))
}

/// The built-in view whose meaning a new column could change.
pub fn captured_view(table: &str, column: &str) -> Option<&'static str> {
    let mut views = super::views::DEFINITIONS.iter();
    views.find(|(_, sql)| would_capture(sql, table, column)).map(|(name, _)| name.as_str())
}
