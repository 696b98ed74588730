//! The rows of a Parquet file as texts, so that a feed reads it by the same rules as CSV.

use crate::analytics::sql::failure;
use crate::files::table_input::TableInput;
use arrow::array::{Array, AsArray as _};
use arrow::datatypes::DataType;
use arrow::util::display::{ArrayFormatter, FormatOptions};
use formats::{CUT_OFF, LineError};
use schema::table::Table;
use std::collections::VecDeque;
use std::path::Path;

/// From here on a float has lost digits of a whole number.
const F32_EXACT: f64 = 16_777_216.0;
const F64_EXACT: f64 = 1e15;

pub(crate) struct ParquetRows {
    input: TableInput,
    is_utc: bool,
    ahead: VecDeque<(u64, Vec<String>)>,
    has_failed: bool,
}

impl ParquetRows {
    pub(crate) fn open(file: &Path, table: &Table) -> anyhow::Result<Self> {
        let is_utc = warehouse::has_utc_times(file, table).map_err(|error| failure(&error))?;
        let input = TableInput::open(file, &|_| false)?;
        Ok(Self { input, is_utc, ahead: VecDeque::new(), has_failed: false })
    }

    pub(crate) fn headings(&self) -> Vec<String> {
        self.input.columns()
    }

    pub(crate) fn notes(&self) -> Vec<String> {
        let note = "times without a zone are read as UTC, as hearth and Spark write them";
        if self.is_utc { vec![note.to_owned()] } else { Vec::new() }
    }

    fn read_batch(&mut self) -> anyhow::Result<()> {
        let Some(batch) = self.input.next_batch()? else { return Ok(()) };
        let mut rows = vec![Vec::new(); batch.lines.len()];
        for column in batch.data.columns() {
            for (row, text) in rows.iter_mut().zip(texts(column.as_ref(), self.is_utc)?) {
                row.push(text);
            }
        }
        self.ahead.extend(batch.lines.into_iter().zip(rows));
        Ok(())
    }
}

impl Iterator for ParquetRows {
    type Item = Result<(u64, Vec<String>), LineError>;

    fn next(&mut self) -> Option<Self::Item> {
        let line = self.input.rows_read + 1;
        if self.ahead.is_empty()
            && !self.has_failed
            && let Err(error) = self.read_batch()
        {
            self.has_failed = true;
            return Some(Err(LineError::new(line, format!("{error}; {CUT_OFF}"))));
        }
        self.ahead.pop_front().map(Ok)
    }
}

fn texts(column: &dyn Array, is_utc: bool) -> anyhow::Result<Vec<String>> {
    let options = FormatOptions::new();
    let formatter = ArrayFormatter::try_new(column, &options)?;
    let text = |row: usize| -> anyhow::Result<String> {
        if column.is_null(row) {
            return Ok(String::new());
        }
        let plain = formatter.value(row).to_string();
        Ok(match column.data_type() {
            DataType::List(_) => {
                let mut items = texts(column.as_list::<i32>().value(row).as_ref(), is_utc)?;
                items.retain(|item| !item.is_empty());
                serde_json::to_string(&items)?
            }
            DataType::Binary => {
                String::from_utf8_lossy(column.as_binary::<i32>().value(row)).into_owned()
            }
            DataType::Timestamp(_, None) if is_utc => format!("{plain}Z"),
            DataType::Float32 => float(plain, F32_EXACT),
            DataType::Float64 => float(plain, F64_EXACT),
            _ => plain,
        })
    };
    (0..column.len()).map(text).collect()
}

/// NaN is a gap. A number that has lost digits is written as a spreadsheet would, so that it is refused as a key.
fn float(text: String, exact_below: f64) -> String {
    match text.parse::<f64>() {
        Ok(number) if number.is_nan() => String::new(),
        Ok(number) if number.abs() >= exact_below => format!("{number:e}").replace('e', "E+"),
        _ => text,
    }
}
