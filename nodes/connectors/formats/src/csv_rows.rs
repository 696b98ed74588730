//! The rows of a CSV file as RFC 4180 has them: a cell in quotes may have commas and line breaks in it.

use crate::LineError;
use crate::row::Cut;
use crate::text_lines::TextLines;
use std::collections::VecDeque;

/// Lines and bytes of one row.
const ROW_LINES_MAX: usize = 100;
const ROW_BYTES_MAX: usize = 64 << 10;

pub(crate) type Line = Result<(u64, String), LineError>;

/// Rows by the number of their first line. A bad one is told, and those behind it are read.
#[derive(Debug)]
pub struct CsvRows {
    lines: TextLines,
    /// Read already, while the end of a cell was looked for.
    ahead: VecDeque<Line>,
    cut: Cut,
}

impl CsvRows {
    pub fn new(lines: TextLines) -> Self {
        Self::cut_at(',', VecDeque::new(), lines)
    }

    /// Rows whose cells have another letter between them; the first lines were read already.
    pub(crate) fn cut_at(separator: char, ahead: VecDeque<Line>, lines: TextLines) -> Self {
        let cut = Cut { delimiter: Some(separator), quote: Some('"'), trim: true };
        Self { lines, ahead, cut }
    }

    /// Whether the row that was read last is the end of a file that has no line end.
    pub(crate) fn is_unended(&self) -> bool {
        self.ahead.is_empty() && self.lines.is_unended()
    }

    fn line(&mut self) -> Option<Line> {
        self.ahead.pop_front().or_else(|| self.lines.next())
    }

    /// The row whose last cell was opened and not closed on its first line; none where no line behind
    /// it closes the cell: then one quote too many stands there, and the next lines are rows.
    fn read_on(&mut self, mut text: String) -> Option<Vec<String>> {
        let mut behind = Vec::new();
        while behind.len() < ROW_LINES_MAX && text.len() < ROW_BYTES_MAX {
            let Some(next) = self.line() else { break };
            let more = next
                .as_ref()
                .ok()
                .map(|(_, more)| (more.clone(), closes(more, self.cut.delimiter)));
            behind.push(next);
            let Some((more, closes)) = more else { break };
            text.push('\n');
            text.push_str(&more);
            match closes {
                None => {}
                Some(false) => break,
                Some(true) => {
                    if let Ok(cells) = self.cut.cells(&text) {
                        return Some(cells);
                    }
                }
            }
        }
        for line in behind.into_iter().rev() {
            self.ahead.push_front(line);
        }
        None
    }
}

impl Iterator for CsvRows {
    type Item = Result<(u64, Vec<String>), LineError>;

    fn next(&mut self) -> Option<Self::Item> {
        let (line, text) = loop {
            match self.line()? {
                Ok((_, text)) if text.trim().is_empty() => {}
                Ok(found) => break found,
                Err(error) => return Some(Err(error)),
            }
        };
        Some(match self.cut.cells(&text) {
            Ok(cells) => Ok((line, cells)),
            Err(reason) => match self.read_on(text) {
                Some(cells) => Ok((line, cells)),
                None => Err(LineError::new(line, reason)),
            },
        })
    }
}

/// Whether a line ends the quoted cell that it begins in: a quote that is not doubled, and behind it a
/// separator or nothing. `None` where the cell goes on, `Some(false)` where the quote is out of place.
fn closes(line: &str, separator: Option<char>) -> Option<bool> {
    let mut rest = line;
    while let Some((_, behind)) = rest.split_once('"') {
        if let Some(doubled) = behind.strip_prefix('"') {
            rest = doubled;
        } else {
            // A tab is both white space and a separator.
            let behind = behind.trim_start_matches(|letter: char| {
                letter.is_whitespace() && Some(letter) != separator
            });
            return Some(behind.is_empty() || behind.chars().next() == separator);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Vec<String> {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("a.csv");
        std::fs::write(&file, text).unwrap();
        let rows = CsvRows::new(TextLines::open(&file, None).unwrap());
        rows.map(|row| match row {
            Ok((line, cells)) => format!("{line} {}", cells.join("|")),
            Err(error) => error.to_string(),
        })
        .collect()
    }

    #[test]
    fn a_cell_in_quotes_may_have_line_breaks() {
        let rows = read("a,\"one\r\n\r\n\"\"two\"\", x\",b\n\nc,\"d\ne\",\"f\ng\"\nh\n");
        assert_eq!(rows, ["1 a|one\n\n\"two\", x|b", "5 c|d\ne|f\ng", "8 h"]);
    }

    #[test]
    fn a_quote_too_many_costs_its_own_line_only() {
        let open = "a quote is opened and not closed on this line";
        let lone = read("a,\"b\nc,d\ne,\"f,g\nh,i\n");
        let told =
            [format!("line 1: {open}"), "2 c|d".into(), format!("line 3: {open}"), "4 h|i".into()];
        assert_eq!(lone, told);
        let many = format!("a,\"b\n{}", "c,d\n".repeat(2 * ROW_LINES_MAX));
        let rows = read(&many);
        assert_eq!((rows.len(), rows[1].as_str()), (1 + 2 * ROW_LINES_MAX, "2 c|d"));
    }
}
