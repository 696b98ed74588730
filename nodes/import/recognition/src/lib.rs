//! Reads an office's files as tables, and plans what each column becomes.
#![cfg_attr(test, allow(clippy::unwrap_used, reason = "a test may stop at once"))]

mod answers;
mod candidate;
mod contacts;
mod conversion;
mod glossary;
mod kinds;
mod payments;
mod plan;
mod read;
mod recognise;
mod settings;
mod standing;
mod table;
mod texts;
mod unread;
mod values;
mod words;
mod workbooks;

pub use answers::{Options, Question};
pub use conversion::{Conversion, money_unit, stated_unit};
pub use glossary::{Glossary, parse_answers};
pub use kinds::register_column;
pub use payments::{PaymentColumn, PaymentList, means_closed_account};
pub use plan::{Constant, ContactField, Field, ListKind, Plan, PlanError, PlannedColumn, Target};
pub use read::{Contents, FILE_BYTES_MAX, ReadError, may_be_table, read};
pub use recognise::{Recognised, recognise};
pub use standing::Standing;
pub use table::{RejectedRow, SourceRow, SourceTable};
pub use unread::Unread;
pub use workbooks::{WorkbookError, rejected_workbook, template};

#[cfg(test)]
mod tests;
