//! The layout of a bank's file, as an office writes it.

use crate::csv::push_row;
use crate::form::TITLE_BYTES_MAX;
use crate::{Batch, BatchLine, COLUMNS_MAX, Column, Field, Form};
use schema::Refusal;
use schema::identity::Identity;
use schema::money::yuan;
use serde::Deserialize;

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Layout {
    pub format: FileFormat,
    pub separator: char,
    pub header: bool,
    pub columns: Vec<Column>,
    /// The cells of the line of totals, if there is one.
    pub totals: Vec<Total>,
    /// That line is the first of the file instead of the last.
    pub totals_first: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FileFormat {
    /// In UTF-8.
    Csv,
    Gb18030,
    Xlsx,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Total {
    Batch,
    Month,
    Lines,
    Yuan,
    Fen,
    Text(String),
}

/// The cells of a line, each with whether it is an amount in yuan.
pub type FileRow = Vec<(String, bool)>;

impl Default for Layout {
    fn default() -> Self {
        let Form { separator, header, mut columns } = Form::default();
        for column in columns.iter_mut().filter(|it| it.holds == Field::Resident) {
            column.holds = Field::Payee;
        }
        Self {
            format: FileFormat::Csv,
            separator,
            header,
            columns,
            totals: Vec::new(),
            totals_first: false,
        }
    }
}

impl Layout {
    pub fn check(&self) -> Result<(), Refusal> {
        let is_long = |it: &Total| matches!(it, Total::Text(text) if text.len() > TITLE_BYTES_MAX);
        let is_missing = self.totals_first && self.totals.is_empty();
        if is_missing || self.totals.len() > COLUMNS_MAX || self.totals.iter().any(is_long) {
            return Err(Refusal::invalid("the totals have 1 to 32 cells of up to 200 bytes"));
        }
        Form { separator: self.separator, header: self.header, columns: self.columns.clone() }
            .check()
    }

    /// Whether the file has names or numbers from the vault.
    pub fn has_identifiers(&self) -> bool {
        self.missing(&Identity::default()).is_some()
    }

    /// The title of a column that a payee's entry cannot fill. A masked value is as good as none.
    pub fn missing(&self, payee: &Identity) -> Option<&str> {
        let lacks = |it: &&Column| {
            it.holds.identifier(payee).is_some_and(|it| it.is_empty() || it.contains('*'))
        };
        self.columns.iter().find(lacks).map(|it| it.title.as_str())
    }

    /// Whether money can reach a payee other than the resident.
    pub fn names_payee(&self) -> bool {
        self.columns
            .iter()
            .any(|it| matches!(it.holds, Field::Payee | Field::Account | Field::CitizenNumber))
    }

    /// All lines of the file.
    pub fn rows<'a>(
        &'a self,
        batch: &'a Batch,
        lines: impl Iterator<Item = (BatchLine<'a>, &'a Identity)> + 'a,
    ) -> impl Iterator<Item = FileRow> + 'a {
        let total = |cell: &Total| match cell {
            Total::Batch => batch.id.clone(),
            Total::Month => batch.month.text(),
            Total::Lines => batch.lines.to_string(),
            Total::Yuan => yuan(batch.fen),
            Total::Fen => batch.fen.to_string(),
            Total::Text(text) => text.clone(),
        };
        let totals: FileRow =
            self.totals.iter().map(|it| (total(it), *it == Total::Yuan)).collect();
        let mut last = Some(totals).filter(|it| !it.is_empty());
        let first = last.take_if(|_| self.totals_first);
        let titles =
            self.header.then(|| self.columns.iter().map(|it| (it.title.clone(), false)).collect());
        let lines = lines.map(|(line, payee)| {
            let cell =
                |it: &Column| (it.holds.cell(&batch.id, &line, payee), it.holds == Field::Yuan);
            self.columns.iter().map(cell).collect()
        });
        first.into_iter().chain(titles).chain(lines).chain(last)
    }

    pub fn csv(&self, rows: impl Iterator<Item = FileRow>) -> String {
        let mut text = String::new();
        for row in rows {
            push_row(&mut text, row.into_iter().map(|it| it.0), self.separator);
        }
        text
    }
}
