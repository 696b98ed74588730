//! The reports and saved views as tables of SQL catalogues.

use crate::catalogue::{LISTS, sql_name};
use crate::library::Library;
use crate::names::{PLANNING, find, kept, may_query};
use authorization::Api;
use reports::{Column, Format};
use saved::Kind;
use schema::table::ColumnType;
use std::collections::BTreeMap;
use warehouse::{Listed, ListedColumns, Probe, with_arguments};

fn remark(zh: &str, en: &str) -> String {
    format!("{zh} · {en}")
}

/// Pages show amounts in yuan, but SQL returns fen.
fn unit(is_amount: bool) -> &'static str {
    if is_amount { ", 0.01 CNY" } else { "" }
}

/// Like the tables of `civil`, reports are listed whatever the caller's class.
pub(super) fn tables(api: &Api) -> Vec<Listed> {
    let (Ok(()), Ok(library)) = (may_query(), Library::of(api)) else { return Vec::new() };
    let plain = kept(api).into_iter().map(|(name, _)| name).chain(LISTS.map(sql_name));
    let mut all: BTreeMap<String, String> = plain.map(|name| (name, String::new())).collect();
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
    if let Some(view) = find(api, name).filter(|saved| saved.pushed.kind == Kind::View) {
        return Some(undeclared(format!(
            "FROM (\n{}\n)",
            with_arguments(&view.pushed.text, None).ok()?
        )));
    }
    let id = match name.split_once('.')? {
        (PLANNING, list) if LISTS.contains(&list) => {
            return Some(undeclared(format!("FROM {name}")));
        }
        (PLANNING, table) => table.replace('_', "-"),
        _ => name.to_owned(),
    };
    let library = Library::of(api).ok()?;
    if let Some(columns) = library.metrics().columns(&id) {
        let declared = columns.into_iter().map(|it| {
            let kinds = [ColumnType::Int, ColumnType::Real, ColumnType::Date, ColumnType::Bool];
            let kind = kinds.into_iter().find(|kind| warehouse::sql_type(*kind) == it.sql_type);
            (
                it.name,
                kind.unwrap_or(ColumnType::Text),
                remark(&it.title.zh, &it.title.en) + unit(it.format == "yuan"),
            )
        });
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
