//! An answer as it is written for those who get figures only.

use super::generated::IS_LISTED;
use super::marks::Figures;
use super::sheet::{Sheet, Told};
use super::table::Table;
use crate::words::Label;
use crate::{Answer, Column, Error, Kind, Language, Report, Value};

/// The most counts in a table that is looked through.
const COUNTS_MAX: usize = 100_000;

/// Rows, sum line and what is said below them.
#[derive(Clone, Debug)]
pub(crate) struct Protected {
    pub(crate) answer: Answer,
    pub(crate) totals: Option<Vec<Value>>,
    pub(crate) note: String,
    /// The columns of means and quantiles, which are rounded to two digits.
    pub(crate) means: Vec<String>,
}

impl Protected {
    pub(super) fn new(
        report: &Report,
        answer: &Answer,
        fewest: i64,
        language: Language,
    ) -> Result<Self, Error> {
        let marks = report.marks()?;
        let counts = answer.rows.len() * marks.people.len();
        if counts > COUNTS_MAX {
            return Err(Error::TooManyCounts { got: counts, max: COUNTS_MAX });
        }
        let table = Table::new(report, marks, answer)?;
        // The names of a custom report's small groups could be those of people.
        let lists_all = table.is_filled && !report.is_custom && !marks.private_groups;
        let mut writer =
            Writer { sheet: Sheet::new(report, &table, fewest), marks, fewest, language, cells: 0 };
        let columns: Vec<&Column> =
            report.columns.iter().filter(|column| marks.shows(&column.name)).collect();
        let mut rows = Vec::with_capacity(table.rows.len());
        for row in 0..table.rows.len() {
            let before = writer.cells;
            let write = |column: &&Column| match table.column(&column.name) {
                Some(at) if marks.is_group(&column.name) => table.rows[row][at].clone(),
                _ => writer.write(&column.name, row),
            };
            let mut cells: Vec<Value> = columns.iter().map(write).collect();
            if marks.is_generated {
                mark_hidden(marks, &columns, &mut cells);
            }
            // Without a row for every group, one without a number would tell that somebody is in it.
            let is_evidence = |(column, cell): (&&Column, &Value)| {
                let is_filler = marks.is_generated && cell.as_number() == Some(0.0);
                !marks.is_group(&column.name) && cell.as_number().is_some() && !is_filler
            };
            let is_listed = marks.is_generated && *table.cell(IS_LISTED, row) == Value::Bool(true);
            if lists_all || is_listed || columns.iter().zip(&cells).any(is_evidence) {
                rows.push(cells);
            } else {
                writer.cells = before;
            }
        }
        let totals = table.sum_line().and_then(|line| {
            let write = |column: &&Column| {
                if column.total && !marks.is_group(&column.name) {
                    writer.write(&column.name, line)
                } else {
                    Value::Null
                }
            };
            let mut totals: Vec<Value> = columns.iter().map(write).collect();
            let first = totals.first_mut().filter(|first| **first == Value::Null)?;
            *first = Value::Text(Label::Total.of(language).to_owned());
            totals[1..].iter().any(|total| *total != Value::Null).then_some(totals)
        });
        let note = writer.note(lists_all && !rows.is_empty());
        let kind = |column: &&Column| {
            let of = answer.columns.iter().find(|(name, _)| *name == column.name);
            (column.name.clone(), of.map_or(Kind::Text, |(_, kind)| *kind))
        };
        let columns = columns.iter().map(kind).collect();
        let warnings = report
            .facts
            .iter()
            .zip(&answer.facts)
            .take_while(|it| (marks.is_generated || !report.is_custom) && it.0.warns);
        let facts = warnings.map(|it| it.1.clone()).collect();
        let means = marks.means.keys().chain(marks.quantiles.keys()).cloned().collect();
        Ok(Self { answer: Answer { columns, rows, facts, ..*answer }, totals, note, means })
    }
}

/// Sets the status of a generated report's hidden figures.
fn mark_hidden(marks: &Figures, columns: &[&Column], cells: &mut [Value]) {
    for (figure, status) in &marks.statuses {
        let at = |name: &String| columns.iter().position(|column| column.name == *name);
        if let (Some(figure), Some(status)) = (at(figure), at(status))
            && cells[figure].as_text().is_some()
            && cells[status]
                .as_text()
                .is_some_and(|it| matches!(it, "ok" | "partial") || it.starts_with("filled_"))
        {
            cells[status] = Value::Text("hidden".to_owned());
        }
    }
}

/// Writes cells and counts those that are not told.
#[derive(Debug)]
struct Writer<'a> {
    sheet: Sheet<'a>,
    marks: &'a Figures,
    fewest: i64,
    language: Language,
    cells: usize,
}

impl Writer<'_> {
    fn write(&mut self, name: &str, row: usize) -> Value {
        let text = match self.sheet.told(name, row) {
            Told::Number(value, ..) => return value,
            Told::Unknown => return Value::Null,
            Told::Few => self.few(self.marks.is_about_homes(name)),
            Told::Hidden => Label::Hidden.of(self.language).to_owned(),
        };
        self.cells += 1;
        Value::Text(text)
    }

    /// What stands in the place of a number about too few.
    fn few(&self, homes: bool) -> String {
        let fewest = self.fewest;
        match (self.language, homes) {
            (Language::Zh, false) => format!("不足{fewest}人"),
            (Language::Zh, true) => format!("不足{fewest}户"),
            (Language::En, false) => format!("fewer than {fewest} people"),
            (Language::En, true) => format!("fewer than {fewest} homes"),
        }
    }

    /// What is said below the rows.
    fn note(&self, is_filled: bool) -> String {
        let Self { fewest, cells, .. } = self;
        let few = self.few(!self.marks.homes.is_empty());
        let hidden = Label::Hidden.of(self.language);
        match self.language {
            Language::Zh => {
                let missing = "没有任何数字的组不列出：可能人数太少，也可能没有人。";
                format!(
                    "未公布的单元格：{cells}个。“{few}”是人数或户数太少；“{hidden}”的数字会让人推算出这样的单元格。\
                     图中不画这些单元格。人数和户数向下取整到{fewest}的倍数，其他数字为约数。平均数和分位数保留两位有效数字。{}",
                    if is_filled { "" } else { missing }
                )
            }
            Language::En => {
                let missing = " A group without any number has no row: it has too few, or nobody.";
                format!(
                    "Cells not shown: {cells}. \"{few}\" is too few to tell; a number that is \"{hidden}\" would give \
                     such a cell away. Charts leave them out. Counts of people and homes are rounded down to a multiple \
                     of {fewest}, other numbers are approximate. Means and quantiles have two significant digits.{}",
                    if is_filled { "" } else { missing }
                )
            }
        }
    }
}
