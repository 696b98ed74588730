//! A table as an office, a Windows program or a spreadsheet saves it, as headings and clean rows.
//!
//! ```text
//! bytes --source--> text or workbook --> rows --layout--> headings, then one cell a heading
//! ```
//! Nothing is asked of whoever made the file. What can have two meanings is refused or noted, not guessed in
//! silence. A text of any length takes the same memory.

mod book;
mod cell_format;
mod cells;
mod error;
mod grouped_headings;
mod html;
mod layout;
mod markup;
mod numbers;
mod passed;
mod source;
mod text;
mod texts;
mod workbook;

pub use cells::{is_formula_error, is_nothing, is_rounded};
pub use error::{RefusedRow, SheetError, Skipped};

use crate::{Encoding, LineError};
use layout::{Flaw, Flaws, Layout, Row, Rows, Table, heading_rows};
use markup::Markup;
use numbers::Comma;
use passed::Passed;
use schema::Text;
use source::Source;
use std::collections::{BTreeMap, VecDeque};
use std::path::Path;

/// Among so many rows the headings are looked for.
const HEADING_ROWS_MAX: usize = 50;
/// By so many rows, and no more of their bytes, the columns and the numbers of a file are judged.
const ROWS_AHEAD: usize = 200;
const BYTES_AHEAD: usize = 4 << 20;
/// So many lines of a kind are named.
const LINES_NAMED: usize = 5;

/// What is known before a table is opened.
#[derive(derive_more::Debug)]
#[debug("Opening {{ sheet: {sheet:?}, .. }}")]
pub struct Opening<'a> {
    /// It counts where the file's bytes allow it.
    pub encoding: Option<Encoding>,
    /// The sheet of a workbook; the first that has the wanted headings if none is named.
    pub sheet: Option<&'a str>,
    /// Whether a cell could be a heading of what is wanted: the row with most of them is the heading row.
    pub is_heading: &'a dyn Fn(&str) -> bool,
}

/// The records of a table, by the line or row that each begins on.
#[derive(derive_more::Debug)]
#[debug("Sheet {{ layout: {layout:?}, .. }}")]
pub struct Sheet {
    layout: Layout,
    above: Vec<String>,
    /// The rows down to the headings, which every printed page may repeat.
    top: Vec<Vec<String>>,
    comma: Comma,
    notes: Vec<Text>,
    /// Rows that were read to know the headings.
    ahead: VecDeque<Result<Row, LineError>>,
    rows: Rows,
    passed: BTreeMap<Passed, Vec<u64>>,
    has_begun: bool,
    /// Columns whose cells are not cleaned.
    verbatim: Vec<usize>,
    /// Rows with all cells, and with fewer.
    full_rows: u64,
    short_rows: u64,
    is_workbook: bool,
    flaws: Flaws,
    markup: Markup,
    /// The columns that the caller reads: a flaw elsewhere does no harm.
    used: Vec<usize>,
    /// Lines of records that are hidden, and of those with the error of a formula.
    hidden: Vec<u64>,
    with_errors: Vec<u64>,
}

/// The rows of a workbook as lines of text with this letter between cells, each on its own number; nothing where the
/// file is no workbook.
pub(crate) fn workbook_text(file: &Path, between: char) -> Result<Option<String>, SheetError> {
    let source = Source::file(file);
    if source.is_pipe() {
        return Ok(None);
    }
    let mut input = source.start()?;
    let first = input.fill_buf().map_err(|error| source.unreadable(error))?;
    if !source::is_workbook(first) {
        return Ok(None);
    }
    let opening = Opening { encoding: None, sheet: None, is_heading: &|_| false };
    let table = book::open(&source, input, &opening)?;
    let (mut text, mut line) = (String::new(), 1);
    for row in table.rows.flatten() {
        while line < row.line {
            text.push('\n');
            line += 1;
        }
        let cells = row.cells.iter().enumerate().map(|(at, cell)| {
            let is_struck = table.flaws.get(&(row.line, at)) == Some(&Flaw::Struck);
            quoted(if is_struck { "#ERROR!" } else { cell }, between)
        });
        text.push_str(&cells.collect::<Vec<_>>().join(between.encode_utf8(&mut [0; 4])));
        text.push('\n');
        line += 1;
    }
    Ok(Some(text))
}

/// A cell that stays one, in one line.
fn quoted(cell: &str, between: char) -> String {
    schema::csv::cell(&cell.replace(['\n', '\r'], " "), between).into_owned()
}

impl Sheet {
    /// A .csv, .txt, .tsv, .xlsx or .xls file, also packed by gzip, whatever its name says.
    pub fn open(file: &Path, opening: &Opening<'_>) -> Result<Self, SheetError> {
        Self::begin(&Source::file(file), opening)
    }

    /// The same of bytes that are in memory; the name is for messages.
    pub fn read(name: &str, bytes: &[u8], opening: &Opening<'_>) -> Result<Self, SheetError> {
        Self::begin(&Source::bytes(name, bytes), opening)
    }

    /// Calls `each` with the name and the table of every sheet, or once without a name for a text. Headings in
    /// several rows are joined as `联系人/电话`, and a repeated one is numbered as `电话#2`.
    pub fn read_each(
        name: &str,
        bytes: &[u8],
        is_heading: &dyn Fn(&str) -> bool,
        mut each: impl FnMut(&str, Result<Self, Skipped>) -> Result<(), SheetError>,
    ) -> Result<(), SheetError> {
        let lay_out = |table: Table| match Self::lay_out(name, table, is_heading, true) {
            Err(SheetError::Empty { .. }) => Ok(Err(Skipped::Empty)),
            other => other.map(Ok),
        };
        let source = Source::bytes(name, bytes);
        let started = source.start_table();
        if matches!(started, Err(SheetError::Other { what: source::WEB_PAGE, .. }))
            && let Some(table) = html::open(&source)?
        {
            return each("", lay_out(table)?);
        }
        let (input, is_workbook) = started?;
        if !is_workbook {
            let opening = Opening { encoding: None, sheet: None, is_heading };
            return each("", lay_out(text::open(&source, input, &opening)?)?);
        }
        let mut book = book::Workbook::open(&source, input)?;
        for (sheet, is_visible) in book.sheets() {
            if is_visible {
                each(&sheet, lay_out(book.table(&source, &sheet, Vec::new())?.0)?)?;
            } else {
                each(&sheet, Err(Skipped::Hidden))?;
            }
        }
        Ok(())
    }

    fn begin(source: &Source, opening: &Opening<'_>) -> Result<Self, SheetError> {
        let table = match source.start_table()? {
            (input, true) => book::open(source, input, opening)?,
            (input, false) => text::open(source, input, opening)?,
        };
        Self::lay_out(&source.name, table, opening.is_heading, false)
    }

    fn lay_out(
        file: &str,
        table: Table,
        is_heading: &dyn Fn(&str) -> bool,
        joins_headings: bool,
    ) -> Result<Self, SheetError> {
        let Table { mut rows, mut notes, separator, flaws, markup } = table;
        let mut ahead = look_ahead(&mut rows);
        let good: Vec<Row> = ahead.iter().flatten().cloned().collect();
        let top = good.get(..HEADING_ROWS_MAX).unwrap_or(&good);
        let find = if joins_headings { grouped_headings::find } else { heading_rows };
        let Some((at, last)) = find(top, is_heading) else {
            let damage = ahead.into_iter().find_map(Result::err).map(|error| error.to_string());
            return Err(match damage {
                Some(reason) => SheetError::Damaged { file: file.to_owned(), reason },
                None => SheetError::Empty { file: file.to_owned() },
            });
        };
        let below = &good[last + 1..];
        let layout = if joins_headings {
            let row = grouped_headings::join(&good[at..=last], below, is_heading);
            Layout::new(file, &row, below, &|_| true)?
        } else {
            Layout::new(file, &good[at], below, is_heading)?
        };
        if layout.headings.is_empty() {
            return Err(SheetError::Empty { file: file.to_owned() });
        }
        let is_filled = |row: &&Row| row.cells.iter().any(|cell| !cells::clean(cell).is_empty());
        let titles = || good[..at].iter().filter(is_filled);
        let below_first = good[at + 1..=last].iter();
        let around: Vec<u64> = titles().chain(below_first).map(|row| row.line).collect();
        if !around.is_empty() && !joins_headings {
            notes.push(texts::around_headings_left_out(lines(&around)));
        }
        let above = titles().map(|row| row.cells.join("\t")).collect();
        if !layout.loose.is_empty() {
            let numbers: Vec<String> = layout.loose.iter().map(|at| (at + 1).to_string()).collect();
            notes.push(texts::unheaded_columns_left_out(numbers.join(", ")));
        }
        let cells = below.iter().flat_map(|row| &row.cells).map(String::as_str);
        let comma = Comma::of(cells, separator);
        let end = good[last].line;
        let is_below = |row: &Result<Row, LineError>| match row {
            Ok(row) => row.line > end,
            Err(error) => error.line > end,
        };
        ahead.retain(is_below);
        let used = (0..layout.headings.len()).filter(|at| is_heading(&layout.headings[*at]));
        Ok(Self {
            used: used.collect(),
            top: good[..=last].iter().map(|row| row.cells.clone()).collect(),
            layout,
            above,
            comma,
            notes,
            ahead: ahead.into(),
            rows,
            passed: BTreeMap::new(),
            has_begun: false,
            verbatim: Vec::new(),
            full_rows: 0,
            short_rows: 0,
            is_workbook: separator.is_none(),
            flaws,
            markup,
            hidden: Vec::new(),
            with_errors: Vec::new(),
        })
    }

    /// One a column, cleaned. A column without a heading is none.
    pub fn headings(&self) -> &[String] {
        &self.layout.headings
    }

    /// Reads these columns of free text exactly as they are written. No row is then taken for a total or a remark.
    pub fn keep_verbatim(&mut self, columns: Vec<usize>) {
        self.verbatim = columns;
    }

    /// Says which columns are read, if not all with a wanted heading.
    pub fn set_used(&mut self, columns: Vec<usize>) {
        self.used = columns;
    }

    /// Like [`Iterator::next`], with the cells and the message of a row that is refused.
    pub fn next_record(&mut self) -> Option<Result<(u64, Vec<String>), RefusedRow>> {
        loop {
            let row = match self.ahead.pop_front().or_else(|| self.rows.next())? {
                Ok(row) => row,
                Err(LineError { line, reason }) => {
                    return Some(Err(RefusedRow { line, cells: Vec::new(), reason }));
                }
            };
            match self.record(&row) {
                Ok(Some(cells)) => return Some(Ok((row.line, cells))),
                Ok(None) => {}
                Err(reason) => {
                    let cells = self.layout.all_cells(&row);
                    return Some(Err(RefusedRow { line: row.line, cells, reason }));
                }
            }
        }
    }

    pub fn is_workbook(&self) -> bool {
        self.is_workbook
    }

    /// The lines above the headings, as a title and a day, with tabs between their cells.
    pub fn above(&self) -> &[String] {
        &self.above
    }

    /// What was passed over so far, one short line each. It is whole after the last row.
    pub fn notes(&self) -> Vec<Text> {
        let passed = self.passed.iter().map(|(what, at)| what.note(lines(at)));
        let mut notes: Vec<Text> = self.notes.iter().cloned().chain(passed).collect();
        if !self.hidden.is_empty() {
            notes.push(texts::hidden_rows_read(lines(&self.hidden)));
        }
        let runs = &self.markup.hidden_columns;
        let hidden: Vec<&str> = self
            .used_columns()
            .filter(|(at, _)| runs.iter().any(|(first, last)| (*first..=*last).contains(&(at + 1))))
            .map(|(_, heading)| heading)
            .collect();
        if !hidden.is_empty() {
            notes.push(texts::hidden_columns_read(hidden.join(", ")));
        }
        if !self.with_errors.is_empty() {
            notes.push(texts::formula_errors_shown(lines(&self.with_errors)));
        }
        notes
    }

    /// The place in the file and the heading of each column that is read.
    fn used_columns(&self) -> impl Iterator<Item = (usize, &str)> {
        self.used.iter().filter_map(|column| {
            Some((self.layout.place(*column)?, self.layout.headings.get(*column)?.as_str()))
        })
    }

    /// Refuses a record with a flaw in a column that is read, and remembers what the notes say of it.
    fn inspect(&mut self, line: u64, cells: &[String]) -> Result<(), Text> {
        for (at, heading) in self.used_columns() {
            if let Some(flaw) = self.flaws.get(&(line, at)) {
                let column = workbook::letters(at as u32);
                return Err(texts::cell_flawed(format!("{column}{line}"), heading, flaw.text()));
            }
        }
        if self.markup.hidden_rows.binary_search(&line).is_ok() {
            self.hidden.push(line);
        }
        if self.used.iter().filter_map(|at| cells.get(*at)).any(|cell| is_formula_error(cell)) {
            self.with_errors.push(line);
        }
        Ok(())
    }

    /// A number as this file writes it, in plain digits; none where the text is no number or could be two.
    pub fn number(&self, text: &str) -> Option<String> {
        match text.strip_suffix('%') {
            Some(percent) if self.is_workbook => self.comma.read(&format!("{percent}e-2")),
            _ => self.comma.read(text),
        }
    }

    /// The cells of a record; nothing for a row that is none.
    fn record(&mut self, row: &Row) -> Result<Option<Vec<String>>, Text> {
        let first = row.cells.iter().map(|cell| cells::clean(cell)).find(|cell| !cell.is_empty());
        let Some(first) = first else { return Ok(None) };
        // Nobody has said anything in a row of dashes, as some programs write one below the headings.
        let is_blank = |cell: &str| {
            (is_nothing(cell) && !is_formula_error(cell)) || crate::database::is_rule(cell)
        };
        if row.cells.iter().all(|cell| is_blank(&cells::clean(cell))) {
            return Ok(None);
        }
        if self.verbatim.is_empty() && self.layout.width > 1 && self.top.contains(&row.cells) {
            self.passed.entry(Passed::Headings).or_default().push(row.line);
            return Ok(None);
        }
        let is_below_headings = !std::mem::replace(&mut self.has_begun, true);
        let (has, wants) = (row.cells.len(), self.layout.width);
        if self.layout.has_moved(row) {
            return Err(texts::row_cells_moved(has, wants));
        }
        let cells = self.layout.cells(row);
        let mut cells = cells.map_err(texts::twin_columns_differ)?;
        for column in &self.verbatim {
            if let Some(written) = self.layout.written(row, *column) {
                cells[*column].clone_from(written);
            }
        }
        let headings = &self.layout.headings;
        if self.verbatim.is_empty()
            && let Some(passed) = Passed::of(&first, &cells, headings, is_below_headings)
        {
            self.passed.entry(passed).or_default().push(row.line);
            return Ok(None);
        }
        if has >= wants {
            self.full_rows += 1;
        } else if row.is_unended && self.full_rows > 0 && self.short_rows == 0 {
            return Err(texts::file_ends_in_row(has, wants));
        } else {
            self.short_rows += 1;
        }
        self.inspect(row.line, &cells)?;
        Ok(Some(cells))
    }
}

fn look_ahead(rows: &mut Rows) -> Vec<Result<Row, LineError>> {
    let (mut ahead, mut bytes) = (Vec::new(), 0);
    while ahead.len() < ROWS_AHEAD && bytes < BYTES_AHEAD {
        let Some(row) = rows.next() else { break };
        bytes += row.iter().flat_map(|row| &row.cells).map(String::len).sum::<usize>();
        ahead.push(row);
    }
    ahead
}

/// The first few by number, and how many more.
fn lines(at: &[u64]) -> Text {
    let named: Vec<String> = at.iter().take(LINES_NAMED).map(ToString::to_string).collect();
    match at.len() {
        1 => texts::one_line(named.join(", ")),
        ..=LINES_NAMED => texts::some_lines(named.join(", ")),
        count => texts::many_lines(named.join(", "), count - LINES_NAMED),
    }
}

impl Iterator for Sheet {
    type Item = Result<(u64, Vec<String>), LineError>;

    fn next(&mut self) -> Option<Self::Item> {
        let error = |row: RefusedRow| LineError::new(row.line, row.reason);
        Some(self.next_record()?.map_err(error))
    }
}

#[cfg(test)]
mod tests;
#[cfg(test)]
mod written;
