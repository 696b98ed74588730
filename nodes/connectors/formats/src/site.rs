//! Reads values of the site's own columns, for imports and feeds.

use std::sync::{Mutex, PoisonError};

use registers::FeedSpec;
use schema::calendar::DAY_US;
use schema::dictionary::{clean, plain};
use schema::site::{Site, SiteTable, ValueType};
use schema::table::{Cell, Column, Mode, Table};
use schema::{Text, Zone};
use serde_json::Value;

use crate::FeedReading;
use crate::cell::{cell_of, parse_time};
use crate::number::truth;

/// A declared table in the form that the parsers take. Each distinct layout, at most 32 KiB, is allocated once and
/// kept for the life of the process.
fn parsed_as(table: &SiteTable) -> &'static Table {
    static KNOWN: Mutex<Vec<&'static Table>> = Mutex::new(Vec::new());
    let (layout, key) = (table.layout(), table.key_width());
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    let is_same = |it: &&Table| {
        let columns = it.columns.iter().map(|column| (column.name, column.kind));
        it.name == table.name && it.key == key && columns.eq(layout.iter().copied())
    };
    if let Some(found) = known.iter().copied().rfind(is_same) {
        return found;
    }
    let columns = layout.iter().map(|&(name, kind)| Column { name: name.to_owned().leak(), kind });
    let (name, columns) = (table.name.clone().leak(), columns.collect::<Vec<_>>().leak());
    let made: &'static Table =
        Box::leak(Box::new(Table { name, mode: Mode::Reference, key, columns }));
    known.push(made);
    made
}

/// The table that a feed writes, with the site's columns.
pub fn feed_table(site: &Site, spec: &FeedSpec) -> Result<&'static Table, String> {
    let table = site.table(&spec.table).map(parsed_as).or_else(|| FeedSpec::table_of(&spec.table));
    table.ok_or_else(|| {
        let built_in = schema::civil::TABLES.iter().filter_map(|it| FeedSpec::table_of(it.name));
        let own = site.tables.iter().filter(|it| it.is_own()).map(|it| it.name.as_str());
        let mut names: Vec<&str> = built_in.map(|it| it.name).collect();
        names.extend(own);
        format!(
            "table {:?} is not one that departments load: declare it with `hearth site table`, or name one that \
             has src_dept: {}",
            spec.table,
            names.join(", ")
        )
    })
}

/// Adds the declared headings of the columns that a feed owns. The feed's own headings go first.
pub fn add_headings(site: &Site, spec: &FeedSpec, reading: &mut FeedReading) {
    let Some(table) = site.table(&spec.table) else { return };
    for column in
        table.columns.iter().filter(|it| table.own_key() == Some(it) || spec.names(&it.name))
    {
        for heading in column.names().skip(1) {
            if reading.headings.keys().all(|known| plain(known) != plain(heading)) {
                reading.headings.insert(heading.clone(), column.name.clone());
            }
        }
    }
}

/// Cleans a text of a declared column. Identifiers belong in the vault, so they are masked here.
pub(crate) fn cleaned(table: &Table, at: usize, cell: Cell) -> Result<Cell, Text> {
    let (Cell::Text(text), Some(column)) = (&cell, table.columns.get(at)) else { return Ok(cell) };
    let is_built_in = schema::civil::table(table.name).map_or_else(
        || schema::dictionary::column(table.name, column.name).is_some_and(|it| it.key),
        |built_in| at < built_in.columns.len(),
    );
    if is_built_in {
        return Ok(cell);
    }
    let text = clean(text);
    let masked = schema::identity::scrub(&text);
    if at < table.key && masked != text {
        return Err(crate::cell_texts::key_is_identifier(column.name));
    }
    Ok(if masked.is_empty() { Cell::Null } else { Cell::Text(masked) })
}

/// The rows of [`SiteTable::register`] for one record, from its texts by column name.
pub fn rows(
    table: &SiteTable,
    subject: &str,
    texts: &[(&str, &str)],
    zone: &Zone,
) -> Result<Vec<Vec<Cell>>, Text> {
    let layout = parsed_as(table);
    let values = texts.iter().map(|&(name, text)| {
        let declared = table.column(name).zip(layout.position(name));
        let (column, at) =
            declared.ok_or_else(|| format!("{}.{name} is not declared", table.name))?;
        Ok((column, cell_of(layout, at, &Value::from(text), zone)?))
    });
    Ok(table.rows(subject, &values.collect::<Result<Vec<_>, Text>>()?)?)
}

/// The type to suggest for a column with these values.
pub fn guess_type(values: &[&str]) -> ValueType {
    let values: Vec<&str> = values.iter().map(|it| it.trim()).filter(|it| !it.is_empty()).collect();
    let fits = |kind: ValueType, text: &str| match kind {
        ValueType::Boolean => truth(text).is_some(),
        // Longer digits and leading zeros are codes.
        ValueType::Integer => text.parse::<i32>().is_ok_and(|number| number.to_string() == text),
        ValueType::Number => {
            text.len() < 10 && text.parse::<f64>().is_ok() && !text.starts_with("00")
        }
        ValueType::Date => parse_time(text, &Zone::UTC).is_some_and(|us| us % DAY_US == 0),
        ValueType::Timestamp => parse_time(text, &Zone::UTC).is_some(),
        ValueType::Text | ValueType::Vector(_) => true,
    };
    let mut kinds = [
        ValueType::Boolean,
        ValueType::Integer,
        ValueType::Number,
        ValueType::Date,
        ValueType::Timestamp,
    ]
    .into_iter();
    kinds
        .find(|kind| !values.is_empty() && values.iter().all(|it| fits(*kind, it)))
        .unwrap_or(ValueType::Text)
}
