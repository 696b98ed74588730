//! The file that a bank gets: which columns, in which order, under which titles.

use crate::BatchLine;
use crate::csv::push_number;
use schema::Refusal;
use schema::identity::Identity;
use schema::money::yuan;
use serde::{Deserialize, Serialize};

/// Columns of a file.
pub const COLUMNS_MAX: usize = 32;
/// Longest title, in bytes.
pub(crate) const TITLE_BYTES_MAX: usize = 200;

/// The part of a [`crate::Layout`] that [`crate::PayoutStep::Seal`] has.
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
    /// The key of who receives the money. The following are theirs.
    Payee,
    Name,
    CitizenNumber,
    Account,
    Bank,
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
    name.push_str(batch);
    name.push('-');
    push_number(&mut name, line as u64, 6);
    name
}

impl Form {
    pub(crate) fn check(&self) -> Result<(), Refusal> {
        let invalid = |said: &str| Err(Refusal::invalid(said.to_owned()));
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

    /// Whether programs without payees and a vault can write it.
    pub fn is_plain(&self) -> bool {
        let nobody = Identity::default();
        self.columns
            .iter()
            .all(|it| it.holds != Field::Payee && it.holds.identifier(&nobody).is_none())
    }
}

impl Field {
    pub(crate) fn identifier<'a>(&self, payee: &'a Identity) -> Option<&'a str> {
        match self {
            Self::Name => Some(payee.account_name()),
            Self::CitizenNumber => Some(&payee.document),
            Self::Account => Some(&payee.bank_account),
            Self::Bank => Some(&payee.bank),
            _ => None,
        }
    }

    pub(crate) fn cell(&self, batch: &str, line: &BatchLine<'_>, payee: &Identity) -> String {
        match self {
            Self::Reference => reference(batch, line.number),
            Self::Batch => batch.to_owned(),
            Self::Line => line.number.to_string(),
            Self::Policy => line.policy.to_owned(),
            Self::Resident => line.resident.to_owned(),
            Self::Month => line.month.text(),
            Self::Part => line.part.to_string(),
            Self::Attempt => line.attempt.to_string(),
            Self::Yuan => yuan(line.fen),
            Self::Fen => line.fen.to_string(),
            Self::Claim => line.claim.to_owned(),
            Self::Text(text) => text.clone(),
            Self::Payee => line.payee.to_owned(),
            Self::Name | Self::CitizenNumber | Self::Account | Self::Bank => {
                self.identifier(payee).unwrap_or_default().to_owned()
            }
        }
    }
}
