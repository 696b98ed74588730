//! The reports and saved views as tables of SQL catalogues.

use crate::catalogue::{LISTS, sql_name};
use crate::library::Library;
use crate::measure_tables;
use crate::names::{PLANNING, find, kept, may_query, record_tables};
use authorization::Api;
use reports::{Column, Format, semantic};
use saved::Kind;
use schema::table::ColumnType;
use std::collections::BTreeMap;
use warehouse::{Listed, ListedColumns, METRICS, Probe, with_arguments};

pub(super) fn remark(zh: &str, en: &str) -> String {
    format!("{zh} · {en}")
}

/// Pages show amounts in yuan, but SQL returns fen.
fn unit(is_amount: bool) -> &'static str {
    if is_amount { ", 0.01 CNY" } else { "" }
}

pub(super) fn column_remark(column: &semantic::Column) -> String {
    remark(&column.title.zh, &column.title.en) + unit(column.format == "yuan")
}

pub(super) fn declared_type(column: &semantic::Column) -> ColumnType {
    let kinds = [ColumnType::Int, ColumnType::Real, ColumnType::Date, ColumnType::Bool];
    let kind = kinds.into_iter().find(|kind| warehouse::sql_type(*kind) == column.sql_type);
    kind.unwrap_or(ColumnType::Text)
}

/// Like the tables of `civil`, reports are listed whatever the caller's class.
pub(super) fn tables(api: &Api) -> Vec<Listed> {
    let (Ok(()), Ok(library)) = (may_query(), Library::of(api)) else { return Vec::new() };
    let plain = kept(api).into_iter().map(|(name, _)| name).chain(LISTS.map(sql_name));
    let plain = plain.chain(record_tables(api).into_keys());
    let mut all: BTreeMap<String, String> = measure_tables::names(&library).collect();
    all.extend(plain.map(|name| (name, String::new())));
    all.extend(
        library
            .entries(api)
            .iter()
            .map(|it| (sql_name(&it.id), remark(&it.title.zh, &it.title.en))),
    );
    let listed = |(name, remark): (String, String)| {
        let (schema, name) = name.split_once('.')?;
        Some(Listed { schema: schema.to_owned(), name: name.to_owned(), remark })
    };
    all.into_iter().filter_map(listed).collect()
}

pub(super) fn columns(api: &Api, name: &str) -> Option<ListedColumns> {
    let undeclared = |sql| ListedColumns { declared: Vec::new(), probe: Probe::Saved(sql) };
    if let Some(view) = find(api, name).filter(|saved| saved.pushed.kind.is_view()) {
        let is_kept = view.pushed.kind == Kind::MaterializedView;
        let age = if is_kept { ", NULL::TIMESTAMP AS computed_at" } else { "" };
        let sql = with_arguments(&view.pushed.text, None).ok()?;
        return Some(undeclared(format!("SELECT *{age} FROM (\n{sql}\n)")));
    }
    if let Some(sql) = record_tables(api).remove(name) {
        return Some(undeclared(sql));
    }
    let library = Library::of(api).ok()?;
    if let Some((METRICS, family)) = name.split_once('.')
        && let Some(columns) = measure_tables::columns(api, &library, family)
    {
        let declared = columns.into_iter().map(|it| (it.name, it.kind, it.remark));
        return Some(ListedColumns { declared: declared.collect(), probe: Probe::Declared });
    }
    let id = match name.split_once('.')? {
        (PLANNING, list) if LISTS.contains(&list) => {
            return Some(undeclared(format!("FROM {name}")));
        }
        (PLANNING, table) => table.replace('_', "-"),
        _ => name.to_owned(),
    };
    if let Some(columns) = library.metrics().columns(&id) {
        let declared =
            columns.iter().map(|it| (it.name.clone(), declared_type(it), column_remark(it)));
        return Some(ListedColumns { declared: declared.collect(), probe: Probe::Declared });
    }
    let named = library.report(api, &id).ok()?;
    let sql = named.report.as_table(&BTreeMap::new(), replica::clock::now_us(), &api.zone());
    let probe = match sql {
        Ok(sql) if named.authors.is_empty() => Probe::Shipped(sql),
        Ok(sql) => Probe::Saved(sql),
        Err(_) => Probe::Declared,
    };
    let declared = named.report.columns.iter().map(|it| {
        (
            it.name.clone(),
            column_type(it),
            remark(&it.title.zh, &it.title.en) + unit(it.format == Format::Yuan),
        )
    });
    Some(ListedColumns { declared: declared.collect(), probe })
}

/// For a report that cannot be planned without its arguments.
fn column_type(column: &Column) -> ColumnType {
    match column.format {
        Format::Count | Format::Yuan => ColumnType::Int,
        Format::Number | Format::Percent => ColumnType::Real,
        Format::Plain | Format::Term => ColumnType::Text,
    }
}
