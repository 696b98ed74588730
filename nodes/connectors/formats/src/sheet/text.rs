//! Tables as text: what they are written in, and what stands between their cells.

use super::layout::{Flaws, Row, Rows, Table, heading, wanted};
use super::markup::Markup;
use super::source::Source;
use super::texts;
use super::{Opening, SheetError};
use crate::csv_rows::{CsvRows, Line};
use crate::encoding::{Decoded, Encoding};
use crate::text_lines::TextLines;
use std::collections::VecDeque;
use std::io::BufRead;

/// Commas last: where nothing else tells, they are what is meant.
const SEPARATORS: [char; 4] = ['|', '\t', ';', ','];
/// What of a file the separator is told by.
const LINES_AHEAD: usize = 100;
const BYTES_AHEAD: usize = 1 << 20;

pub(super) fn open(
    source: &Source,
    mut input: Box<dyn BufRead + Send>,
    opening: &Opening<'_>,
) -> Result<Table, SheetError> {
    let encoding = if source.is_pipe() {
        let first = input.fill_buf().map_err(|error| source.unreadable(error))?;
        Encoding::detect_at_start(first, opening.encoding)
    } else {
        Encoding::detect(source.start()?, opening.encoding)
    };
    let mut notes = Vec::new();
    if opening.encoding.is_none() && encoding.name() == encoding_rs::GB18030.name() {
        notes.push(texts::read_as_gb18030());
    }
    if let Some(said) = opening.encoding.filter(|said| *said != encoding) {
        // A file of plain ASCII is the same in both.
        let (is, said) = (encoding.name(), said.name());
        notes.push(texts::read_in_own_encoding(is, said));
    }
    let mut lines = TextLines::new(Box::new(Decoded::new(input, encoding)), encoding);
    let (mut ahead, mut bytes) = (VecDeque::new(), 0);
    while ahead.len() < LINES_AHEAD && bytes < BYTES_AHEAD {
        let Some(line) = lines.next() else { break };
        bytes += line.as_ref().map_or(0, |(_, text)| text.len());
        ahead.push_back(line);
    }
    let separator = said_separator(&mut ahead).unwrap_or_else(|| separator(&ahead, opening));
    let mut cells = CsvRows::cut_at(separator, ahead, lines);
    let rows = std::iter::from_fn(move || {
        Some(cells.next()?.map(|(line, row)| Row {
            line,
            cells: row,
            is_unended: cells.is_unended(),
        }))
    });
    Ok(Table {
        rows: Box::new(rows) as Rows,
        notes,
        separator: Some(separator),
        flaws: Flaws::new(),
        markup: Markup::default(),
    })
}

/// `sep=;` on a line of its own is meant for Excel, and is no row.
fn said_separator(ahead: &mut VecDeque<Line>) -> Option<char> {
    let (_, first) = ahead.front()?.as_ref().ok()?;
    let said = first.trim_matches('"').to_lowercase();
    let mut letters = said.strip_prefix("sep=")?.chars();
    let separator = letters.next()?;
    letters.next().is_none().then(|| ahead.pop_front())?;
    Some(separator)
}

/// The one that cuts a row into most of the wanted headings, or else into most cells.
fn separator(ahead: &VecDeque<Line>, opening: &Opening<'_>) -> char {
    let worth = |separator: &char| {
        let nothing = TextLines::new(Box::new(std::io::empty()), Encoding::default());
        let rows = CsvRows::cut_at(*separator, ahead.clone(), nothing).flatten();
        let worths = rows.map(|(_, cells)| {
            let cells: Vec<String> = cells.iter().map(|cell| heading(cell)).collect();
            (wanted(&cells, opening.is_heading), cells.len())
        });
        worths.max()
    };
    SEPARATORS.into_iter().max_by_key(worth).unwrap_or(',')
}
