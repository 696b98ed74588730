//! The file that a bank gets: which columns, in which order, under which titles.

use crate::batch::Line;
use crate::csv::{push_number, push_text, push_yuan};
use schema::Refusal;
use serde::{Deserialize, Serialize};

/// Columns of a file.
pub const COLUMNS_MAX: usize = 32;
/// Longest title, in bytes.
const TITLE_BYTES_MAX: usize = 200;

/// It is sealed with the batch, so that every leader writes the same bytes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Form {
    pub separator: char,
    /// The first line has the titles.
    pub header: bool,
    pub columns: Vec<Column>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Column {
    pub title: String,
    pub holds: Field,
}

/// What a cell holds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Field {
    /// Batch and line. The bank gives it back with its answer.
    Reference,
    Batch,
    Line,
    Policy,
    Resident,
    Month,
    Part,
    Attempt,
    Yuan,
    Fen,
    Claim,
    /// The same in every line.
    Text(String),
}

impl Default for Form {
    fn default() -> Self {
        let columns = [
            ("流水号", Field::Reference),
            ("人员编号", Field::Resident),
            ("政策", Field::Policy),
            ("月份", Field::Month),
            ("金额", Field::Yuan),
        ];
        let columns =
            columns.map(|(title, holds)| Column { title: title.to_owned(), holds }).into();
        Self { separator: ',', header: true, columns }
    }
}

/// What the bank calls a line.
pub(crate) fn reference(batch: &str, line: usize) -> String {
    let mut name = String::with_capacity(batch.len() + 7);
    push_reference(&mut name, batch, line);
    name
}

fn push_reference(out: &mut String, batch: &str, line: usize) {
    out.push_str(batch);
    out.push('-');
    push_number(out, line as u64, 6);
}

impl Form {
    pub(crate) fn check(&self) -> Result<(), Refusal> {
        let invalid = |said: &str| Err(Refusal::Invalid(said.to_owned()));
        if !matches!(self.separator, ',' | ';' | '|' | '\t') {
            return invalid("cells are separated by a comma, a semicolon, a bar or a tab");
        }
        if !(1..=COLUMNS_MAX).contains(&self.columns.len()) {
            return invalid("a bank's file has 1 to 32 columns");
        }
        let has = |field: &Field| self.columns.iter().any(|column| column.holds == *field);
        if !has(&Field::Reference) || !has(&Field::Yuan) && !has(&Field::Fen) {
            return invalid("a bank's file has the columns reference, and yuan or fen");
        }
        let is_long = |column: &Column| {
            let text = if let Field::Text(text) = &column.holds { text.len() } else { 0 };
            column.title.len().max(text) > TITLE_BYTES_MAX
        };
        if self.columns.iter().any(is_long) {
            return invalid("a title or text of a bank's file has up to 200 bytes");
        }
        Ok(())
    }

    fn line(&self, out: &mut String, mut cell: impl FnMut(&mut String, &Column)) {
        for (at, column) in self.columns.iter().enumerate() {
            if at > 0 {
                out.push(self.separator);
            }
            cell(out, column);
        }
        out.push_str("\r\n");
    }

    /// The first line of a file; nothing where the form wants none.
    pub(crate) fn titles(&self, out: &mut String) {
        if self.header {
            self.line(out, |out, column| push_text(out, &column.title, self.separator));
        }
    }

    /// The line of a payout; `number` counts from 1.
    pub(crate) fn payout(
        &self,
        out: &mut String,
        (batch, number): (&str, usize),
        policy: &str,
        line: &Line,
    ) {
        let payout = &line.payout;
        self.line(out, |out, column| {
            let separator = self.separator;
            match &column.holds {
                Field::Reference => push_reference(out, batch, number),
                Field::Batch => out.push_str(batch),
                Field::Line => push_number(out, number as u64, 1),
                Field::Policy => push_text(out, policy, separator),
                Field::Resident => push_text(out, &payout.grant.resident, separator),
                Field::Month => payout.month.push_to(out),
                Field::Part => out.push_str(&payout.part.text()),
                Field::Attempt => push_number(out, line.attempt.into(), 1),
                Field::Yuan => push_yuan(out, line.fen),
                Field::Fen => push_number(out, line.fen.unsigned_abs(), 1),
                Field::Claim => push_text(out, &line.claim, separator),
                Field::Text(text) => push_text(out, text, separator),
            }
        });
    }
}
