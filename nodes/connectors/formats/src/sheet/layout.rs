//! Where in a table its headings stand, and which cell belongs to which.

use super::cells::clean;
use super::markup::Markup;
use super::{SheetError, texts};
use crate::LineError;
use schema::Text;
use std::collections::{BTreeMap, BTreeSet};

/// One row as it stands in the file.
#[derive(Clone, Debug)]
pub(super) struct Row {
    pub(super) line: u64,
    pub(super) cells: Vec<String>,
    /// It is the end of a file that has no line end.
    pub(super) is_unended: bool,
}

pub(super) type Rows = Box<dyn Iterator<Item = Result<Row, LineError>> + Send>;

/// What a file holds, before anything is known of its headings.
pub(super) struct Table {
    pub(super) rows: Rows,
    pub(super) notes: Vec<Text>,
    /// None in a workbook.
    pub(super) separator: Option<char>,
    pub(super) flaws: Flaws,
    pub(super) markup: Markup,
}

/// Why the text of a workbook's cell is not its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Flaw {
    Struck,
    NoResult,
    Merged,
}

impl Flaw {
    pub(super) fn text(self) -> Text {
        match self {
            Self::Struck => texts::cell_struck(),
            Self::NoResult => texts::cell_without_result(),
            Self::Merged => texts::cell_merged(),
        }
    }
}

/// By line and column of the file.
pub(super) type Flaws = BTreeMap<(u64, usize), Flaw>;

/// A heading on one line, without the star of a cell that must be filled.
pub(super) fn heading(text: &str) -> String {
    // Every cell of the first rows comes here for each separator, and a cell may hold thousands of samples.
    if !text.contains('\n') && !text.contains('\r') {
        return clean(text).trim_matches(['*', '＊', ' ']).to_owned();
    }
    let parts = text.split(['\n', '\r']).map(clean).filter(|part| !part.is_empty());
    let joined = parts.fold(String::new(), |mut all, part| {
        // Chinese words need no space where the line was broken.
        if all.ends_with(|letter: char| letter.is_ascii()) {
            all.push(' ');
        }
        all + &part
    });
    joined.trim_matches(['*', '＊', ' ']).to_owned()
}

/// How many different wanted headings a row has.
pub(super) fn wanted(cells: &[String], is_heading: &dyn Fn(&str) -> bool) -> usize {
    let filled = cells.iter().filter(|cell| !cell.is_empty() && is_heading(cell));
    filled.map(|cell| cell.to_lowercase()).collect::<BTreeSet<_>>().len()
}

/// The rows of the first ones that are headings: the first with most wanted ones, and those right below it with
/// as many, where a table has its headings in two languages. Without any wanted one, the first row with most
/// cells.
pub(super) fn heading_rows(
    rows: &[Row],
    is_heading: &dyn Fn(&str) -> bool,
) -> Option<(usize, usize)> {
    let worth = |row: &Row| {
        let cells: Vec<String> = row.cells.iter().map(|cell| heading(cell)).collect();
        // A merged title counts once.
        let filled = cells.chunk_by(|a, b| a == b).filter(|run| !run[0].is_empty()).count();
        (wanted(&cells, is_heading), filled)
    };
    let worths: Vec<(usize, usize)> = rows.iter().map(worth).collect();
    let most = worths.iter().map(|(wanted, _)| *wanted).max()?;
    let best = worths.iter().filter(|(wanted, _)| *wanted == most).max()?;
    let first = match most {
        0 => worths.iter().position(|worth| worth == best)?,
        _ => worths.iter().position(|(wanted, _)| *wanted == most)?,
    };
    let again = worths[first + 1..].iter().take_while(|(wanted, _)| most > 1 && *wanted == most);
    Some((first, first + again.count()))
}

/// A heading and the place of its cells; of two columns with one heading the filled cell counts.
#[derive(Debug)]
struct Column {
    at: usize,
    also: Vec<usize>,
}

#[derive(Debug)]
pub(super) struct Layout {
    pub(super) headings: Vec<String>,
    columns: Vec<Column>,
    /// Columns without a heading that have something in them, as the numbers that pandas writes in front.
    pub(super) loose: Vec<usize>,
    /// Cells up to the last heading.
    pub(super) width: usize,
}

impl Layout {
    pub(super) fn new(
        file: &str,
        row: &Row,
        first_rows: &[Row],
        is_heading: &dyn Fn(&str) -> bool,
    ) -> Result<Self, SheetError> {
        let (mut headings, mut columns): (Vec<String>, Vec<Column>) = (Vec::new(), Vec::new());
        let (mut loose, mut width) = (Vec::new(), 0);
        for (at, cell) in row.cells.iter().enumerate() {
            let name = heading(cell);
            // So pandas calls a column without a heading that it has read.
            if name.is_empty() || name.starts_with("Unnamed: ") {
                let is_filled =
                    |row: &Row| row.cells.get(at).is_some_and(|cell| !clean(cell).is_empty());
                if first_rows.iter().any(is_filled) {
                    loose.push(at);
                }
                continue;
            }
            width = at + 1;
            let is_same = |each: &String| each.to_lowercase() == name.to_lowercase();
            let known = headings.iter().position(is_same).filter(|_| is_heading(&name));
            if let Some(column) = known.and_then(|known| columns.get_mut(known)) {
                column.also.push(at);
            } else {
                headings.push(name);
                columns.push(Column { at, also: Vec::new() });
            }
        }
        let layout = Self { headings, columns, loose, width };
        for row in first_rows {
            if let Err(heading) = layout.cells(row) {
                let (file, heading) = (file.to_owned(), heading.to_owned());
                return Err(SheetError::SameHeading { file, heading, line: row.line });
            }
        }
        Ok(layout)
    }

    /// One cell a heading; the heading of two columns that say different things.
    pub(super) fn cells(&self, row: &Row) -> Result<Vec<String>, &str> {
        let cell = |at: usize| row.cells.get(at).map_or_default(|cell| clean(cell));
        let mut cells = Vec::with_capacity(self.columns.len());
        for (column, heading) in self.columns.iter().zip(&self.headings) {
            let mut found = cell(column.at);
            for other in column.also.iter().map(|at| cell(*at)).filter(|cell| !cell.is_empty()) {
                if found.is_empty() {
                    found = other;
                } else if found != other {
                    return Err(heading);
                }
            }
            cells.push(found);
        }
        Ok(cells)
    }

    /// One cell a heading, and then those beyond the headings.
    pub(super) fn all_cells(&self, row: &Row) -> Vec<String> {
        let places = self.columns.iter().map(|column| column.at).chain(self.width..row.cells.len());
        places.map(|at| row.cells.get(at).map_or_default(|cell| clean(cell))).collect()
    }

    /// Which column of the file a heading has.
    pub(super) fn place(&self, column: usize) -> Option<usize> {
        self.columns.get(column).map(|column| column.at)
    }

    /// The cell below a heading as the file has it.
    pub(super) fn written<'a>(&self, row: &'a Row, column: usize) -> Option<&'a String> {
        row.cells.get(self.place(column)?)
    }

    /// Whether something stands beyond the headings: a text with a separator in it has moved the cells.
    pub(super) fn has_moved(&self, row: &Row) -> bool {
        let is_known = |at: usize| {
            self.loose.contains(&at)
                || self.columns.iter().any(|column| column.at == at || column.also.contains(&at))
        };
        row.cells.len() > self.columns.len()
            && row
                .cells
                .iter()
                .enumerate()
                .any(|(at, cell)| !is_known(at) && !clean(cell).is_empty())
    }
}
