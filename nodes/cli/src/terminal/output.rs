//! Lists as a table, JSON or CSV, and errors as one line with an exit status.

use super::harmless::on_a_line;
use crate::exit;
use crate::operations::backup_files::TakeError;
use client::ClientError;
use replica::backup::BackupError;
use serde_json::Value;
use std::any::Any;
use std::borrow::Cow;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind, set_hook, take_hook};

/// How a list is printed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Format {
    #[default]
    Table,
    Json,
    // For spreadsheets: no text is a formula.
    Csv,
    // For programs: every text as it is stored.
    RawCsv,
}

impl Format {
    /// A heading or a text for a cell of CSV, before it is quoted.
    pub(crate) fn cell(self, text: &str) -> Cow<'_, str> {
        if self == Self::RawCsv { text.into() } else { reports::spreadsheet_text(text) }
    }
}

/// A refusal with the status that the process ends with.
#[derive(Debug, thiserror::Error)]
#[error("{said}")]
pub struct Failure {
    pub said: String,
    pub code: i32,
}

impl Failure {
    pub(crate) fn usage(said: impl Into<String>) -> Self {
        Self { said: said.into(), code: exit::USAGE }
    }

    pub(crate) fn refused(said: impl Into<String>) -> Self {
        Self { said: said.into(), code: exit::REFUSED }
    }
}

/// The exit status for whatever went wrong.
pub(crate) fn exit_code(error: &anyhow::Error) -> i32 {
    for cause in error.chain() {
        if let Some(failure) = cause.downcast_ref::<Failure>() {
            return failure.code;
        }
        if let Some(client) = cause.downcast_ref::<ClientError>() {
            return exit::of_client(client);
        }
        if let Some(config) = cause.downcast_ref::<config::ConfigError>() {
            return match config {
                config::ConfigError::Unreadable { .. } | config::ConfigError::Keys(_) => {
                    exit::REFUSED
                }
                config::ConfigError::Invalid { .. } => exit::USAGE,
            };
        }
        if let Some(backup) = cause.downcast_ref::<BackupError>() {
            return exit::of_backup(backup);
        }
        if let Some(taking) = cause.downcast_ref::<TakeError>() {
            return taking.exit_code();
        }
    }
    exit::REFUSED
}

/// Runs a command until it is done, or until nobody reads what it prints, as `head` does: then it ends and
/// says nothing of it. `println!` knows no other way out than a panic, by which what was begun is cleared up.
pub(crate) fn while_read<T>(command: impl FnOnce() -> T) -> Option<T> {
    let usual = take_hook();
    set_hook(Box::new(move |panic| {
        if !is_closed_pipe(panic.payload()) {
            usual(panic);
        }
    }));
    match catch_unwind(AssertUnwindSafe(command)) {
        Ok(done) => Some(done),
        Err(panic) if is_closed_pipe(&*panic) => None,
        Err(panic) => resume_unwind(panic),
    }
}

fn is_closed_pipe(panic: &(dyn Any + Send)) -> bool {
    /// EPIPE, as the standard library ends its words.
    const BROKEN_PIPE: &str = "(os error 32)";
    let said = panic.downcast_ref::<String>();
    said.is_some_and(|said| {
        said.starts_with("failed printing to stdout") && said.ends_with(BROKEN_PIPE)
    })
}

/// Prints a list, or one item, by its columns. A column is a field of the item, or `heading: value`.
macro_rules! print_table {
    ($format:expr, for $item:tt in $items:expr => { $($column:ident $(: $value:expr)?,)* }) => {{
        let rows = $items.map(|$item| vec![$(print_table!(@cell $item $column $($value)?)),*]);
        $crate::terminal::output::print_rows($format, &[$(stringify!($column)),*], &rows.collect::<Vec<_>>())
    }};
    ($format:expr, $item:ident => $columns:tt) => {
        print_table!($format, for $item in std::iter::once(&$item) => $columns)
    };
    (@cell $item:tt $column:ident) => { serde_json::json!($item.$column) };
    (@cell $item:tt $column:ident $value:expr) => { serde_json::json!($value) };
}
pub(crate) use print_table;

/// Prints rows under their headings.
pub(crate) fn print_rows(format: Format, headings: &[&str], rows: &[Vec<Value>]) {
    match format {
        Format::Table => print!("{}", table(headings, rows)),
        Format::Json => {
            let objects: Vec<Value> = rows
                .iter()
                .map(|row| {
                    Value::Object(
                        headings
                            .iter()
                            .map(|name| (*name).to_owned())
                            .zip(row.iter().cloned())
                            .collect(),
                    )
                })
                .collect();
            println!("{}", Value::Array(objects));
        }
        Format::Csv | Format::RawCsv => print!("{}", csv_as(format, headings, rows)),
    }
}

/// Rows under their headings, as CSV for a spreadsheet.
pub(crate) fn csv(headings: &[&str], rows: &[Vec<Value>]) -> String {
    csv_as(Format::Csv, headings, rows)
}

fn csv_as(format: Format, headings: &[&str], rows: &[Vec<Value>]) -> String {
    let cell = |text: &str| schema::csv::cell(&format.cell(text), ',').into_owned();
    let heading = headings.iter().map(|name| cell(name)).collect::<Vec<_>>().join(",");
    let lines = rows
        .iter()
        .map(|row| row.iter().map(|value| cell(&plain(value))).collect::<Vec<_>>().join(","));
    std::iter::once(heading).chain(lines).map(|line| line + "\n").collect()
}

fn table(headings: &[&str], rows: &[Vec<Value>]) -> String {
    let shown = |value: &Value| on_a_line(&plain(value)).into_owned();
    let mut table = comfy_table::Table::new();
    table.load_preset(comfy_table::presets::NOTHING).force_no_tty().set_header(headings);
    table.add_rows(rows.iter().map(|row| row.iter().take(headings.len()).map(shown)));
    for column in table.column_iter_mut() {
        column.set_padding((0, 2));
    }
    table.trim_fmt() + "\n"
}

fn plain(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

/// Microseconds since 1970 as text in the cluster's zone.
pub(crate) fn time_text(us: i64) -> Value {
    if us == 0 { Value::Null } else { Value::String(crate::terminal::zone::text(us)) }
}

/// For a subscription that is about to resume.
pub(crate) fn warn_of_break(cause: &str) {
    eprintln!("warning: the subscription is interrupted: {cause}");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_that_nobody_reads_ends_quietly() {
        let pipe = std::io::Error::from_raw_os_error(32);
        let ended = while_read(|| panic!("failed printing to stdout: {pipe}"));
        assert_eq!(ended, None::<()>);
        assert_eq!(while_read(|| 7), Some(7));
        let other = "another reason";
        assert!(catch_unwind(|| while_read(|| panic!("{other}"))).is_err());
    }

    #[test]
    fn what_others_wrote_is_no_command_and_no_formula() {
        let rows = [vec![Value::from("=1+1\n\u{1b}[2J"), Value::from(-1)]];
        assert_eq!(table(&["n", "v"], &rows), "n          v\n=1+1 \u{fffd}[2J  -1\n");
        assert_eq!(csv(&["n", "v"], &rows), "n,v\n\"'=1+1\n\u{1b}[2J\",-1\n");
    }

    #[test]
    fn columns_line_up_with_han_letters() {
        let rows = [vec![Value::from("王"), Value::from(1)], vec![Value::from("ab"), Value::Null]];
        assert_eq!(table(&["n", "v"], &rows), "n   v\n王  1\nab\n");
        let rows = ["𠮷", "—"].map(|text| vec![Value::from(text), Value::from(1)]);
        assert_eq!(table(&["n", "v"], &rows), "n   v\n𠮷  1\n—   1\n");
        assert_eq!(table(&["n", "v"], &[]), "n  v\n");
    }
}
