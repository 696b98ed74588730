//! Opens an .xlsx or .xls workbook, and chooses among its sheets.

use super::cell_format::{CellFormat, UNIT};
use super::layout::{Flaw, Flaws, Row, Table, heading, wanted};
use super::markup::{self, Markup};
use super::source::{self, SAVE_AS, Source};
use super::workbook::{
    self, BYTES_MAX, Book, COLUMNS_MAX, MEMORY_MAX, Memory, PACKED_BYTES_MAX, Stop, too_large,
};
use super::{Opening, SheetError, texts};
use calamine::{
    Data, DataRef, Dimensions, Reader as _, SheetType, SheetVisible, Xls, XlsError, XlsOptions,
};
use schema::Text;
use std::fmt::Display;
use std::io::{BufRead, Cursor, Read as _};
use std::sync::Arc;

/// Rows that show whether a sheet has the wanted headings.
const ROWS_AHEAD: usize = 50;
/// In all sheets of an .xls, which is decoded at once. One full sheet has as many.
const XLS_CELLS_MAX: usize = 1 << 24;

pub(super) enum Workbook {
    Xlsx { book: Box<Book>, bytes: Arc<[u8]>, struck_strings: Vec<usize> },
    Xls(Box<Xls<Cursor<Vec<u8>>>>),
}

/// The one sheet that is wanted.
pub(super) fn open(
    source: &Source,
    input: impl BufRead,
    opening: &Opening<'_>,
) -> Result<Table, SheetError> {
    let mut book = Workbook::open(source, input)?;
    let (sheet, notes) = choose(source, &mut book, opening)?;
    match book.table(source, &sheet, notes)? {
        (_, Some(cell)) => Err(SheetError::NotReckoned { file: source.name.clone(), cell }),
        (table, None) => Ok(table),
    }
}

fn damaged(source: &Source, error: &dyn Display) -> SheetError {
    let reason = format!("{error}; {SAVE_AS}").replace('\n', " ");
    SheetError::Damaged { file: source.name.clone(), reason }
}

impl Workbook {
    pub(super) fn open(source: &Source, input: impl BufRead) -> Result<Self, SheetError> {
        let mut bytes = Vec::new();
        let read = input.take(PACKED_BYTES_MAX + 1).read_to_end(&mut bytes);
        read.map_err(|error| source.unreadable(error))?;
        if bytes.len() as u64 > PACKED_BYTES_MAX {
            return Err(too_large(source, PACKED_BYTES_MAX));
        }
        if source::is_compound(&bytes) {
            let mut options = XlsOptions::default();
            options.max_cells = XLS_CELLS_MAX;
            return match Xls::new_with_options(Cursor::new(bytes), options) {
                Ok(book) => Ok(Self::Xls(Box::new(book))),
                Err(XlsError::Password) => Err(source.other(source::LOCKED.0, source::LOCKED.1)),
                Err(XlsError::CellLimitExceeded { .. }) => Err(too_large(source, BYTES_MAX)),
                Err(_) => Err(source.other("no readable workbook of an old Excel (.xls)", SAVE_AS)),
            };
        }
        let bytes: Arc<[u8]> = workbook::weigh(source, bytes, BYTES_MAX)?.into();
        let book = Book::new(Cursor::new(Arc::clone(&bytes)));
        let book = Box::new(book.map_err(|error| damaged(source, &error))?);
        let struck_strings = markup::struck_strings(&bytes).unwrap_or_default();
        Ok(Self::Xlsx { book, bytes, struck_strings })
    }

    /// The name of each sheet of cells, and whether it is visible.
    pub(super) fn sheets(&self) -> Vec<(String, bool)> {
        let sheets = match self {
            Self::Xlsx { book, .. } => book.sheets_metadata(),
            Self::Xls(book) => book.sheets_metadata(),
        };
        let sheets = sheets.iter().filter(|sheet| sheet.typ == SheetType::WorkSheet);
        sheets.map(|sheet| (sheet.name.clone(), sheet.visible == SheetVisible::Visible)).collect()
    }

    fn rows(
        &mut self,
        sheet: &str,
        most: usize,
        merged: &[Dimensions],
    ) -> Result<(Vec<Row>, Flaws), Stop> {
        let memory = Memory(MEMORY_MAX);
        match self {
            Self::Xlsx { book, .. } => workbook::rows(book, sheet, most, merged, memory),
            Self::Xls(book) => {
                let range = book.worksheet_range(sheet).unwrap_or_default();
                let (top, left) = range.start().unwrap_or_default();
                let mut cells = range.used_cells().map(|(row, column, value)| {
                    let text = CellFormat::default().text(&borrowed(value), book.has_1904_epoch());
                    Ok(((top + row as u32, left + column as u32), text, false))
                });
                workbook::collect(&mut cells, most, merged, memory)
            }
        }
    }

    fn markup(&mut self, sheet: &str, notes: &mut Vec<Text>) -> Result<Markup, Stop> {
        match self {
            Self::Xlsx { book, bytes, struck_strings } => {
                if let Some(markup) = Markup::read(bytes, sheet, struck_strings) {
                    return Ok(markup);
                }
                notes.push(texts::hiding_unreadable());
                let merged = book.merge_cells_by_sheet_name(sheet)?;
                Ok(Markup { has_formulas: true, merged, ..Markup::default() })
            }
            Self::Xls(book) => {
                notes.push(texts::xls_without_formats());
                let merged = book.merge_cells_by_sheet_name(sheet).unwrap_or_default();
                Ok(Markup { merged, ..Markup::default() })
            }
        }
    }

    /// A sheet, and its first formula if none of them has a result.
    pub(super) fn table(
        &mut self,
        source: &Source,
        sheet: &str,
        mut notes: Vec<Text>,
    ) -> Result<(Table, Option<String>), SheetError> {
        let stopped = |stop: Stop| match stop {
            Stop::Damaged(error) => damaged(source, &error),
            Stop::TooLarge => too_large(source, MEMORY_MAX),
        };
        let markup = self.markup(sheet, &mut notes).map_err(stopped)?;
        let (rows, mut flaws) = self.rows(sheet, usize::MAX, &markup.merged).map_err(stopped)?;
        flaws.extend(markup.partly_struck.iter().map(|cell| (*cell, Flaw::Struck)));
        let uncalculated = match self {
            Self::Xlsx { book, .. } if markup.has_formulas => {
                let first = workbook::not_reckoned(book, sheet, &markup, &mut flaws);
                first.map_err(|error| damaged(source, &error))?
            }
            _ => None,
        };
        if let Some(row) = rows.iter().find(|row| row.cells.len() > COLUMNS_MAX) {
            let reason = format!(
                "has more than {COLUMNS_MAX} columns in row {}: remove what is not needed",
                row.line
            );
            return Err(SheetError::TooLarge { file: source.name.clone(), reason });
        }
        // A text a row takes a third of the memory of one a cell.
        let rows: Vec<(u64, Box<str>)> = rows
            .into_iter()
            .map(|row| (row.line, row.cells.join(UNIT.encode_utf8(&mut [0; 4])).into_boxed_str()))
            .collect();
        let rows = rows.into_iter().map(|(line, cells)| {
            let cells = cells.split(UNIT).map(str::to_owned).collect();
            Ok(Row { line, cells, is_unended: false })
        });
        Ok((Table { rows: Box::new(rows), notes, separator: None, flaws, markup }, uncalculated))
    }
}

fn borrowed(value: &Data) -> DataRef<'_> {
    match value {
        Data::Int(number) => DataRef::Int(*number),
        Data::Float(number) => DataRef::Float(*number),
        Data::String(text) | Data::DateTimeIso(text) | Data::DurationIso(text) => {
            DataRef::SharedString(text)
        }
        Data::Bool(truth) => DataRef::Bool(*truth),
        Data::DateTime(time) => DataRef::DateTime(*time),
        Data::Error(error) => DataRef::Error(error.clone()),
        Data::Empty => DataRef::Empty,
    }
}

/// The sheet that was named, or the first with most of the wanted headings. Others that have them too are told.
/// A hidden sheet is read only if no visible one has a table with such headings.
fn choose(
    source: &Source,
    book: &mut Workbook,
    opening: &Opening<'_>,
) -> Result<(String, Vec<Text>), SheetError> {
    let all = book.sheets();
    if let Some(named) = opening.sheet {
        let found = all.iter().find(|(name, _)| name.trim().eq_ignore_ascii_case(named.trim()));
        return found.map(|(name, _)| (name.clone(), Vec::new())).ok_or_else(|| {
            let known: Vec<&str> = all.iter().map(|(name, _)| name.as_str()).collect();
            let (file, sheet) = (source.name.clone(), named.to_owned());
            SheetError::NoSheet { file, sheet, known: known.join(", ") }
        });
    }
    let mut worths = Vec::new();
    for (name, is_visible) in all {
        let (rows, _) = book.rows(&name, ROWS_AHEAD, &[]).unwrap_or_default();
        let worth = |row: &Row| {
            let cells: Vec<String> = row.cells.iter().map(|cell| heading(cell)).collect();
            wanted(&cells, opening.is_heading)
        };
        worths.push(((rows.iter().map(worth).max(), is_visible), name));
    }
    // Of equal ones the last is taken, hence from behind.
    let best = worths.iter().rev().max_by_key(|(worth, _)| (worth.1 && worth.0 > Some(1), *worth));
    let best = best.cloned();
    let Some((worth, sheet)) = best else {
        return Err(SheetError::Empty { file: source.name.clone() });
    };
    let is_like = |(other, name): &&((Option<usize>, bool), String)| {
        other.0 > Some(0) && other.0 >= worth.0.min(Some(2)) && *name != sheet
    };
    let others: Vec<&str> = worths.iter().filter(is_like).map(|(_, name)| name.as_str()).collect();
    let mut notes = if others.is_empty() {
        Vec::new()
    } else {
        vec![texts::sheet_chosen(&sheet, others.join(", "))]
    };
    if !worth.1 {
        notes.push(texts::hidden_sheet_read(&sheet));
    }
    Ok((sheet, notes))
}
