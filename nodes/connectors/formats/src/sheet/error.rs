//! Why a table, a sheet or a row is not read.

use super::texts;
use schema::Text;
use std::io;

/// One short line each: the cause, and the way out.
#[derive(Debug, thiserror::Error)]
#[error("{}", self.text())]
pub enum SheetError {
    Unreadable {
        file: String,
        source: io::Error,
    },
    /// No table, by its first bytes.
    Other {
        file: String,
        what: &'static str,
        instead: &'static str,
    },
    Empty {
        file: String,
    },
    /// Not one of the first lines can be read.
    Damaged {
        file: String,
        reason: String,
    },
    NoGeoJson {
        file: String,
    },
    SameHeading {
        file: String,
        heading: String,
        line: u64,
    },
    NoSheet {
        file: String,
        sheet: String,
        known: String,
    },
    /// Programs that write workbooks may leave the reckoning to whoever opens them.
    NotReckoned {
        file: String,
        cell: String,
    },
    /// Past a stated limit.
    TooLarge {
        file: String,
        reason: String,
    },
}

impl SheetError {
    pub fn text(&self) -> Text {
        match self {
            Self::Unreadable { file, source } => texts::file_damaged(file, source.to_string()),
            Self::Other { file, what, instead } => texts::file_is_no_table(file, what, instead),
            Self::Empty { file } => texts::file_empty(file),
            Self::Damaged { file, reason } => texts::file_damaged(file, reason),
            Self::NoGeoJson { file } => texts::file_is_no_geojson(file),
            Self::SameHeading { file, heading, line } => {
                texts::file_has_twin_columns(file, heading, *line)
            }
            Self::NoSheet { file, sheet, known } => texts::file_lacks_sheet(file, sheet, known),
            Self::NotReckoned { file, cell } => texts::file_not_calculated(file, cell),
            Self::TooLarge { file, reason } => texts::file_over_limit(file, reason),
        }
    }
}

/// Why one sheet of several is not read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", self.text())]
pub enum Skipped {
    Hidden,
    Empty,
}

impl Skipped {
    pub fn text(self) -> Text {
        match self {
            Self::Hidden => texts::sheet_hidden(),
            Self::Empty => texts::sheet_empty(),
        }
    }
}

#[derive(Debug)]
pub struct RefusedRow {
    pub line: u64,
    /// Empty if the row could not be split into cells.
    pub cells: Vec<String>,
    pub reason: Text,
}
