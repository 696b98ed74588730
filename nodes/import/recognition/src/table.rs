//! A list as text, wherever it came from.

use crate::words::WORDS;
use schema::Text;
use serde::{Deserialize, Serialize};

/// One sheet, text file, query result or batch of messages. Its cells hold identifiers in clear: never log it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceTable {
    pub file: String,
    /// Empty unless the file is a workbook. It may be the name of the rows' street or community.
    pub sheet: String,
    pub title: String,
    /// The day on which the rows held, as `2026-11-30`.
    pub day: Option<String>,
    /// Who made the list, as written behind 填报单位.
    pub department: Option<String>,
    /// The unit of money that is stated above the headings, such as `万元` or `元/年`.
    pub unit: Option<String>,
    /// All different.
    pub headings: Vec<String>,
    pub rows: Vec<SourceRow>,
    /// Rows that could not be read.
    pub rejected: Vec<RejectedRow>,
    /// What was left out or guessed.
    pub notes: Vec<Text>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceRow {
    pub line: u64,
    /// One for each heading, trimmed.
    pub cells: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RejectedRow {
    pub line: u64,
    /// Empty if the row could not be split into cells.
    pub cells: Vec<String>,
    pub reason: Text,
}

pub(crate) fn row_bytes<'a>(texts: impl Iterator<Item = &'a String>) -> usize {
    size_of::<RejectedRow>() + texts.map(|text| size_of::<String>() + text.len()).sum::<usize>()
}

/// The first columns of a workbook of rejected rows: the reason, and the line in the original.
pub(crate) const REJECTION_HEADINGS: [&str; 2] = ["退回原因", "原行号"];
/// The end of its title.
pub(crate) const REJECTION_MARK: &str = "（退回修改）";
const TITLE_LETTERS_MAX: usize = 100;

impl SourceTable {
    /// About how much memory its rows take.
    pub fn bytes(&self) -> usize {
        let rows = self.rows.iter().map(|it| row_bytes(it.cells.iter()));
        rows.chain(self.rejected.iter().map(|it| row_bytes(it.cells.iter()))).sum()
    }

    /// Whether it is a workbook of rejected rows that comes back, and so only a part of its list.
    pub fn is_correction(&self) -> bool {
        self.headings.iter().any(|heading| REJECTION_HEADINGS.contains(&heading.as_str()))
            || self.title.ends_with(REJECTION_MARK)
    }

    /// The title, and the file's name where that says more about the kind of list.
    pub fn caption(&self) -> String {
        let title = self.title.trim_end_matches(REJECTION_MARK);
        let file = formats::usual_name(self.file.rsplit(['/', '\\']).next().unwrap_or_default());
        let stem = file.rsplit_once('.').map_or(file.as_str(), |(stem, _)| stem);
        let known = WORDS.telling(title);
        let says_more = WORDS.telling(stem).iter().any(|word| !known.contains(word));
        if !self.is_correction() && (title.is_empty() || says_more) {
            format!("{title} {stem}").trim().to_owned()
        } else {
            title.to_owned()
        }
    }

    /// What stays the same from month to month and from street to street.
    pub(crate) fn lasting_title(&self) -> String {
        let sheet = if WORDS.telling(&self.sheet).is_empty() { "" } else { self.sheet.as_str() };
        let mut after_digit = false;
        let mut title = self.caption() + sheet;
        title.retain(|letter| {
            let is_date = std::mem::replace(&mut after_digit, letter.is_numeric())
                && "年月日".contains(letter);
            letter.is_alphabetic() && !is_date
        });
        title.chars().take(TITLE_LETTERS_MAX).collect()
    }

    /// The last day of the month that its title, sheet or file names.
    pub fn month_end(&self) -> Option<String> {
        let file = self.file.rsplit(['/', '\\']).next().unwrap_or_default();
        [&self.title, &self.sheet, file].into_iter().find_map(formats::month_end_in)
    }

    /// The last day of each month that they name.
    pub(crate) fn month_ends(&self) -> Vec<String> {
        let file = self.file.rsplit(['/', '\\']).next().unwrap_or_default();
        let mut all = [&self.title, &self.sheet, file].into_iter().map(formats::month_ends_in);
        all.find(|it| !it.is_empty()).unwrap_or_default()
    }

    /// The file and the sheet, for messages.
    pub fn name(&self) -> String {
        if self.sheet.is_empty() {
            self.file.clone()
        } else {
            format!("{} [{}]", self.file, self.sheet)
        }
    }
}
