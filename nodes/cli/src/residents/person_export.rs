//! `hearth person export`.

use super::person::WITHIN;
use crate::terminal::harmless::on_a_line;
use crate::terminal::output::{Failure, Format};
use anyhow::Context as _;
use client::{Client, privacy_client};
use proto::hearth::{ExportPersonRequest, PersonRecords};
use schema::{civil, dictionary};
use serde_json::{Map, Value, json};
use std::fmt::Write as _;
use std::io::Write as _;
use std::path::Path;

pub(super) async fn run(
    client: &Client,
    key: &str,
    out: Option<&Path>,
    format: Format,
) -> anyhow::Result<()> {
    if format == Format::Csv {
        return Err(Failure::usage("an export has many tables: use --format json for data").into());
    }
    let tables = client.call_within(WITHIN, |channel| async move {
        let request = ExportPersonRequest { resident_key: key.to_owned() };
        let mut parts = privacy_client(channel).export(request).await?.into_inner();
        let mut tables: Vec<PersonRecords> = Vec::new();
        while let Some(part) = parts.message().await? {
            match tables.iter_mut().find(|it| it.table == part.table && it.shared == part.shared) {
                Some(table) => table.rows.extend(part.rows),
                None => tables.push(part),
            }
        }
        Ok(tables)
    });
    let tables = tables.await?;
    let is_data = format == Format::Json
        || out.and_then(Path::extension).is_some_and(|it| it.eq_ignore_ascii_case("json"));
    write(out, &if is_data { data(key, &tables) } else { readable(key, &tables)? })
}

/// To standard output, or to a file that appears whole and that only its owner can read.
pub(super) fn write(out: Option<&Path>, text: &str) -> anyhow::Result<()> {
    let Some(out) = out else {
        print!("{text}");
        return Ok(());
    };
    let write = || {
        let path = std::path::absolute(out)?;
        let mut draft = tempfile::NamedTempFile::new_in(path.parent().unwrap_or(&path))?;
        draft.write_all(text.as_bytes())?;
        draft.persist(&path)?.sync_all()
    };
    write().with_context(|| format!("{} cannot be written", out.display()))
}

fn data(key: &str, tables: &[PersonRecords]) -> String {
    let [own, shared] = [false, true].map(|shared| {
        let tables = tables.iter().filter(|it| it.shared == shared);
        let tables = tables.map(|it| format!("\n{}: [\n{}]", json!(it.table), it.rows.join(",\n")));
        tables.collect::<Vec<_>>().join(",")
    });
    format!(
        "{{\"resident_key\": {}, \"tables\": {{{own}}}, \"shared\": {{{shared}}}}}\n",
        json!(key)
    )
}

/// A line for each row, with the dictionary's words for tables, columns and codes.
fn readable(key: &str, tables: &[PersonRecords]) -> anyhow::Result<String> {
    let mut text = format!("# 个人信息副本 · data kept about {key}\n");
    for PersonRecords { table, shared, rows } in tables {
        let title = dictionary::table_remark(table).unwrap_or_else(|| table.clone());
        let note = if *shared { " (也涉及他人 · also about others)" } else { "" };
        writeln!(text, "\n## {title}{note}: {}\n", rows.len())?;
        for row in rows {
            let row: Map<String, Value> = serde_json::from_str(row)?;
            let mut cells: Vec<_> = row.iter().filter(|(_, value)| !value.is_null()).collect();
            cells.sort_by_cached_key(|(column, _)| civil::table(table)?.position(column));
            let cells: Vec<_> =
                cells.into_iter().map(|(column, value)| cell(table, column, value)).collect();
            writeln!(text, "- {}", on_a_line(&cells.join("; ")))?;
        }
    }
    Ok(text)
}

fn cell(table: &str, column: &str, value: &Value) -> String {
    let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let Some(known) = dictionary::column(table, column) else {
        return format!("{column}: {value}");
    };
    let code = known.codes.iter().find(|code| code.value == value).map(|code| &code.words.zh);
    let note = code.or(known.unit.as_ref()).map_or_default(|it| format!(" {it}"));
    format!("{} {column}: {value}{note}", known.words.zh)
}
