//! The workbooks that go back to an office: empty templates, and rejected rows. Every cell is text, so that a
//! spreadsheet neither rounds a citizen number nor runs a formula.

use crate::table::{REJECTION_HEADINGS, REJECTION_MARK};
use crate::{SourceTable, kinds};
use rust_xlsxwriter::{Format, Workbook, Worksheet, XlsxError};
use schema::site::Site;
use std::collections::BTreeSet;

/// Excel's limits, less the rows above the records and the number of a repeated name.
const ROWS_MAX: usize = 1_048_000;
const CELL_LETTERS_MAX: usize = 32_767;
const NAME_LETTERS_MAX: usize = 26;
const HEADING_ROW: u32 = 2;

#[derive(Debug, thiserror::Error)]
pub enum WorkbookError {
    #[error("there is no template {name}; there are {known}")]
    NoTemplate { name: String, known: String },
    #[error("the workbook cannot be written: {0}")]
    Xlsx(#[from] XlsxError),
}

/// An empty list of a kind, a register or a site's table, by its name or title.
pub fn template(name: &str, site: &Site) -> Result<Vec<u8>, WorkbookError> {
    let kinds = kinds::all(site);
    let Some(kind) = kinds.iter().find(|kind| kind.name == name || kind.list.title == name) else {
        let known: Vec<&str> = kinds.iter().map(|kind| kind.name.as_str()).collect();
        return Err(WorkbookError::NoTemplate { name: name.to_owned(), known: known.join(", ") });
    };
    let mut book = Workbook::new();
    let headings: Vec<&str> = kind.list.template.iter().collect();
    write_top(book.add_worksheet(), &kind.list.title, &SourceTable::default(), &headings)?;
    Ok(book.save_to_buffer()?)
}

/// A sheet for each table with rejected rows. Once corrected, it is imported like the original.
pub fn rejected_workbook(tables: &[SourceTable]) -> Result<Vec<u8>, WorkbookError> {
    let (mut book, mut names) = (Workbook::new(), BTreeSet::new());
    let text = Format::new().set_num_format("@");
    for table in tables {
        let is_own = |at: usize| {
            table.headings.get(at).is_none_or(|it| !REJECTION_HEADINGS.contains(&it.as_str()))
        };
        let own = table.headings.iter().enumerate().filter(|(at, _)| is_own(*at));
        let headings: Vec<&str> =
            REJECTION_HEADINGS.into_iter().chain(own.map(|(_, it)| it.as_str())).collect();
        let mut rows: Vec<_> = table.rejected.iter().collect();
        rows.sort_by_key(|row| row.line);
        for rows in rows.chunks(ROWS_MAX) {
            let sheet = book.add_worksheet().set_name(sheet_name(table, &mut names))?;
            write_top(sheet, &(table.caption() + REJECTION_MARK), table, &headings)?;
            sheet.set_column_width(0, 60)?;
            for (at, row) in (HEADING_ROW + 1..).zip(rows) {
                let line = row.line.to_string();
                let own = row.cells.iter().enumerate().filter(|(at, _)| is_own(*at));
                let cells = [row.reason.as_str(), &line]
                    .into_iter()
                    .chain(own.map(|(_, cell)| cell.as_str()));
                for (column, cell) in (0..).zip(cells) {
                    sheet.write_string_with_format(at, column, fitted(cell), &text)?;
                }
            }
        }
    }
    Ok(book.save_to_buffer()?)
}

fn fitted(text: &str) -> String {
    text.chars().take(CELL_LETTERS_MAX).collect()
}

/// The original's name, because it may be that of the street.
fn sheet_name(table: &SourceTable, taken: &mut BTreeSet<String>) -> String {
    let letters = table.sheet.chars().filter(|letter| !"[]:*?/\\'".contains(*letter));
    let mut name: String = letters.take(NAME_LETTERS_MAX).collect();
    if name.is_empty() {
        name.push_str("Sheet");
    }
    if taken.contains(&name.to_lowercase()) {
        name = format!("{name}#{}", taken.len() + 1);
    }
    taken.insert(name.to_lowercase());
    name
}

fn write_top(
    sheet: &mut Worksheet,
    title: &str,
    table: &SourceTable,
    headings: &[&str],
) -> Result<(), XlsxError> {
    let (text, bold) = (Format::new().set_num_format("@"), Format::new().set_bold());
    sheet.write_string_with_format(0, 0, fitted(title), &bold)?;
    for (column, label, value) in [(0, "填报单位", &table.department), (2, "填报日期", &table.day)]
    {
        let value = value.as_deref().unwrap_or_default();
        sheet.write_string(1, column, fitted(&format!("{label}：{value}")))?;
    }
    if let Some(unit) = &table.unit {
        sheet.write_string(1, 1, format!("单位：{unit}"))?;
    }
    for (column, heading) in (0..).zip(headings) {
        sheet.set_column_format(column, &text)?.set_column_width(column, 21)?;
        sheet.write_string_with_format(HEADING_ROW, column, fitted(heading), &bold)?;
    }
    sheet.set_freeze_panes(HEADING_ROW + 1, 0)?;
    Ok(())
}
