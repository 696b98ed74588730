//! Writes a table as one sheet of an Excel workbook. Rows go to a temporary file, so memory does not grow with them.

use crate::analytics::sql::{flat, warnings};
use crate::terminal::output::{Failure, Format};
use arrow::array::{Array, ArrayRef, AsArray, RecordBatch};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Float64Type, Int64Type, Schema, TimeUnit};
use arrow::util::display::{ArrayFormatter, FormatOptions};
use rust_xlsxwriter::{Format as Style, Workbook, Worksheet};
use schema::calendar::DAY_US;
use std::path::{Path, PathBuf};

/// Below the headings.
const ROWS_MAX: usize = (1 << 20) - 1;
/// Excel keeps 15 digits of a number.
const DIGITS_MAX: usize = 15;
/// Excel's number for 1970-01-01.
const EPOCH: f64 = 25_569.0;
/// From March 1900, since Excel takes that year for a leap year, to the end of 9999.
const DAYS: std::ops::Range<f64> = 61.0..2_958_466.0;

pub(crate) struct WorkbookOutput {
    book: Workbook,
    path: PathBuf,
    rows: usize,
}

impl WorkbookOutput {
    pub(crate) fn create(path: &Path, schema: &Schema) -> anyhow::Result<Self> {
        let mut book = Workbook::new();
        book.set_tempdir(path.parent().unwrap_or(path))?;
        let sheet = book.add_worksheet_with_constant_memory()?;
        sheet.set_freeze_panes(1, 0)?;
        for (column, field) in (0..).zip(schema.fields()) {
            sheet.set_column_width(column, if field.data_type().is_numeric() { 12 } else { 20 })?;
            sheet.write_string_with_format(0, column, field.name(), &Style::new().set_bold())?;
        }
        let warnings = warnings(schema);
        if !warnings.is_empty() {
            book.add_worksheet().set_name("warnings")?.write_column(0, 0, warnings)?;
        }
        Ok(Self { book, path: path.to_owned(), rows: 0 })
    }

    pub(crate) fn write(&mut self, batch: &RecordBatch) -> anyhow::Result<()> {
        if self.rows + batch.num_rows() > ROWS_MAX {
            let said = format!("a sheet holds {ROWS_MAX} rows: write .parquet or .csv");
            return Err(Failure::refused(said).into());
        }
        // A text cell is never taken for a formula, so it needs no guard.
        let batch = flat(batch, Format::RawCsv)?;
        let columns = batch.columns().iter().map(Column::of).collect::<anyhow::Result<Vec<_>>>()?;
        let sheet = self.book.worksheet_from_index(0)?;
        for at in 0..batch.num_rows() {
            self.rows += 1;
            for (position, column) in (0..).zip(&columns) {
                column.write(at, sheet, (self.rows as u32, position))?;
            }
        }
        Ok(())
    }

    pub(crate) fn finish(mut self) -> anyhow::Result<()> {
        Ok(self.book.save(&self.path)?)
    }
}

struct Column<'a> {
    values: &'a ArrayRef,
    texts: ArrayFormatter<'a>,
    /// Where Excel has the value as a number. Dates and times are days.
    numbers: Vec<Option<f64>>,
    style: Style,
}

impl<'a> Column<'a> {
    fn of(values: &'a ArrayRef) -> anyhow::Result<Self> {
        let texts = ArrayFormatter::try_new(values, &FormatOptions::new())?;
        let days = |zone| -> anyhow::Result<Vec<Option<f64>>> {
            let times = cast(values, &DataType::Timestamp(TimeUnit::Microsecond, zone))?;
            let times = cast(&times, &DataType::Int64)?;
            let day = |us: Option<i64>| Some(EPOCH + us? as f64 / DAY_US as f64);
            let days = times.as_primitive::<Int64Type>().iter().map(day);
            Ok(days.map(|day| day.filter(|day| DAYS.contains(day))).collect())
        };
        let (numbers, pattern) = match values.data_type() {
            DataType::Date32 => (days(None)?, "yyyy-mm-dd"),
            DataType::Timestamp(_, zone) => (days(zone.clone())?, "yyyy-mm-dd hh:mm:ss"),
            kind if kind.is_numeric() => {
                let fits = |at: usize| {
                    let text = texts.value(at).to_string();
                    let digits = text.bytes().filter(u8::is_ascii_digit);
                    kind.is_floating() || digits.count() <= DIGITS_MAX
                };
                let numbers = cast(values, &DataType::Float64)?;
                let numbers = numbers.as_primitive::<Float64Type>().iter().enumerate();
                let numbers = numbers.map(|(at, it)| it.filter(|it| it.is_finite() && fits(at)));
                (numbers.collect(), if kind.is_integer() { "0" } else { "General" })
            }
            _ => (vec![None; values.len()], "General"),
        };
        Ok(Self { values, texts, numbers, style: Style::new().set_num_format(pattern) })
    }

    fn write(&self, at: usize, sheet: &mut Worksheet, cell: (u32, u16)) -> anyhow::Result<()> {
        let (row, column) = cell;
        if self.values.is_null(at) {
            return Ok(());
        }
        let written = match (self.numbers[at], self.values.as_boolean_opt()) {
            (Some(number), _) => sheet.write_number_with_format(row, column, number, &self.style),
            (None, Some(flags)) => sheet.write_boolean(row, column, flags.value(at)),
            (None, None) => sheet.write_string(row, column, self.texts.value(at).try_to_string()?),
        };
        let refused =
            |error| Failure::refused(format!("row {row}, column {}: {error}", column + 1));
        Ok(written.map(drop).map_err(refused)?)
    }
}
