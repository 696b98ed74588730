//! What a reader has come across, and when that speaks against the whole file.

use super::reader::LineError;

/// Letters of a row that are shown.
const SHOWN: usize = 80;

/// The rows of a file so far.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Seen {
    pub rows: u64,
    pub events: u64,
    /// Rows that no `[[event]]` of the mapping takes.
    pub without_event: u64,
    /// The first of them.
    first_without: Option<(u64, String)>,
    /// What the first row says against the mapping.
    pub(super) advice: Option<String>,
    /// What is wrong with the file as a whole. Nothing is read behind it.
    pub(super) against: Option<LineError>,
}

impl Seen {
    pub(super) fn pass_over(&mut self, line: u64, text: &str) {
        self.without_event += 1;
        self.first_without.get_or_insert_with(|| (line, text.chars().take(SHOWN).collect()));
    }

    /// Why nothing of the file is to be taken, in one line.
    pub fn refusal(&self) -> Option<String> {
        if let Some(against) = &self.against {
            return Some(against.to_string());
        }
        if self.events > 0 || self.rows == 0 {
            return None;
        }
        let advice = self.advice.as_deref();
        let said = match self.rows {
            1 => "1 row: 0 events".to_owned(),
            rows => format!("{rows} rows: 0 events"),
        };
        match &self.first_without {
            Some((line, text)) if self.without_event == self.rows => {
                let advice = advice.unwrap_or("see `when` in the mapping");
                Some(format!(
                    "{said}; no [[event]] took any: the first is line {line}, {text:?}; {advice}"
                ))
            }
            _ => advice.map(|advice| format!("{said}; {advice}")),
        }
    }
}
