//! `hearth sql --table NAME=FILE`: a local file as a temporary table, for as long as the command runs.

use super::sql::failure;
use crate::files::table_input::TableInput;
use crate::terminal::output::Failure;
use arrow::array::{ArrayRef, AsArray, RecordBatch};
use arrow::compute::{CastOptions, cast_with_options, concat_batches};
use arrow::datatypes::DataType;
use std::path::PathBuf;

/// As many as a node takes.
const ROWS_MAX: u64 = 2_000_000;
/// Longer runs of digits are codes or telephone numbers.
const WHOLE_DIGITS_MAX: usize = 10;
/// No program writes more of a DOUBLE behind the point.
const DIGITS_MAX: usize = 20;

#[derive(Clone, Debug)]
pub(crate) struct LocalTable {
    pub(crate) name: String,
    file: PathBuf,
}

impl std::str::FromStr for LocalTable {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (name, file) = text.split_once('=').ok_or("write NAME=FILE")?;
        Ok(Self { name: name.to_owned(), file: file.into() })
    }
}

impl LocalTable {
    pub(crate) async fn upload(&self, client: &mut flight_client::Client) -> anyhow::Result<()> {
        let rows = self.read()?;
        client.create_temporary(&self.name, rows).await.map_err(|error| failure(&error))?;
        Ok(())
    }

    fn read(&self) -> anyhow::Result<RecordBatch> {
        let refused = |why: &str| Failure::refused(format!("{}: {why}", self.file.display()));
        let (mut input, mut batches) = (TableInput::open(&self.file, &|_| false)?, Vec::new());
        while let Some(batch) = input.next_batch()? {
            if input.rows_read > ROWS_MAX {
                return Err(refused(&format!("a table may have {ROWS_MAX} rows")).into());
            }
            batches.push(batch.data);
        }
        input.print_notes();
        let rows = concat_batches(&input.schema, &batches)?;
        if rows.num_rows() == 0 {
            return Err(refused("there are no rows").into());
        }
        if !input.is_text() {
            return Ok(rows);
        }
        let columns = input.columns().into_iter().zip(rows.columns());
        Ok(RecordBatch::try_from_iter(columns.map(|(name, texts)| {
            let is_key = name.ends_with("_key") || name.ends_with("_id");
            (name, typed(texts).filter(|_| !is_key).unwrap_or_else(|| texts.clone()))
        }))?)
    }
}

/// A column of texts as numbers or dates, if every cell is plainly one. `007` and `330106001002` are not.
fn typed(texts: &ArrayRef) -> Option<ArrayRef> {
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|it| it.is_ascii_digit());
    let is_whole = |text: &str| {
        let digits = text.strip_prefix('-').unwrap_or(text);
        is_digits(digits)
            && digits.len() <= WHOLE_DIGITS_MAX
            && (digits == "0" || !digits.starts_with('0'))
    };
    let is_number = |text: &str| {
        let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
        is_whole(whole) && is_digits(fraction) && fraction.len() <= DIGITS_MAX
    };
    let is_date = |text: &str| text.split('-').map(str::len).eq([4, 2, 2]);
    let cells = || texts.as_string::<i32>().iter().flatten();
    cells().next()?;
    let kind = if cells().all(is_whole) {
        DataType::Int64
    } else if cells().all(is_number) {
        DataType::Float64
    } else {
        cells().all(is_date).then_some(DataType::Date32)?
    };
    cast_with_options(texts, &kind, &CastOptions { safe: false, ..CastOptions::default() }).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use arrow::array::StringArray;
    use std::sync::Arc;

    #[test]
    fn only_plain_numbers_and_dates_lose_their_text() {
        for (cell, kind) in [
            ("-12", Some(DataType::Int64)),
            ("0.50", Some(DataType::Float64)),
            ("2026-02-28", Some(DataType::Date32)),
            ("2026-02-30", None),
            ("007", None),
            ("13912345678", None),
            ("1e5", None),
        ] {
            let texts: ArrayRef = Arc::new(StringArray::from(vec![Some(cell), None]));
            assert_eq!(typed(&texts).map(|it| it.data_type().clone()), kind, "{cell}");
        }
    }
}
