//! Several reports as one workbook.

use super::charts::ChartData;
use super::{heading_format, save};
use crate::disclosure::with_rendered;
use crate::drawing::wrap;
use crate::words::Label;
use crate::{Answer, Audience, Binding, Error, File, Language, Output, ROWS_MAX, Report};
use rust_xlsxwriter::{Format, FormatAlign, Url, Worksheet};

const REPORTS_MAX: usize = 200;
/// Of a sheet's name, in UTF-16 units.
const NAME_MAX: usize = 31;

/// A sheet of contents, and a sheet for each report.
#[derive(derive_more::Debug)]
#[debug("Workbook {{ title: {title:?}, .. }}")]
pub struct Workbook {
    title: String,
    language: Language,
    entries: Vec<Entry>,
    data: ChartData,
    rows: usize,
    /// The newest of the answers.
    log_index: u64,
    asked_us: i64,
}

struct Entry {
    title: String,
    question: String,
    /// Its warnings, or why it has no sheet.
    remark: String,
    sheet: Option<Worksheet>,
}

impl Workbook {
    pub fn new(title: &str, language: Language) -> Self {
        let (title, data) = (title.to_owned(), ChartData::new(language));
        Self { title, language, entries: Vec::new(), data, rows: 0, log_index: 0, asked_us: 0 }
    }

    /// Adds a report as its audience may see it, like [`crate::render`].
    pub fn add(
        &mut self,
        report: &Report,
        binding: &Binding,
        answer: &Answer,
        audience: Audience,
    ) -> Result<(), Error> {
        let (number, rows) = (self.entries.len() + 1, self.rows + answer.rows.len());
        let limits = [
            ("reports in a workbook", number, REPORTS_MAX),
            ("rows in a workbook", rows, ROWS_MAX),
        ];
        if let Some((what, got, max)) = limits.into_iter().find(|(_, got, max)| got > max) {
            return Err(Error::TooLong { what, got, max });
        }
        let name = sheet_name(number, report.title.of(self.language), &self.title);
        with_rendered(report, binding, answer, audience, self.language, |rendered| {
            let sheet = super::page::page_sheet(&rendered, &name, &mut self.data, true)?;
            self.list(report, rendered.warnings().join("\n"), Some(sheet));
            Ok(())
        })?;
        self.rows = rows;
        self.log_index = self.log_index.max(answer.log_index);
        self.asked_us = self.asked_us.max(answer.asked_us);
        Ok(())
    }

    /// Lists a report in the contents with the reason why it is left out.
    pub fn skip(&mut self, report: &Report, reason: &str) {
        self.list(report, reason.to_owned(), None);
    }

    fn list(&mut self, report: &Report, remark: String, sheet: Option<Worksheet>) {
        let [title, question] =
            [&report.title, &report.question].map(|it| it.of(self.language).to_owned());
        self.entries.push(Entry { title, question, remark, sheet });
    }

    /// The file, named by `id` and the log index.
    pub fn finish(self, id: &str) -> Result<File, Error> {
        let (language, mut contents) = (self.language, Worksheet::new());
        contents.set_name(language.pick("目录", "Contents"))?.set_column_range_width(0, 2, 48)?;
        contents.set_paper_size(9).set_landscape().set_print_fit_to_pages(1, 0);
        contents.write_string_with_format(
            0,
            0,
            &self.title,
            &Format::new().set_bold().set_font_size(18),
        )?;
        let headings = [
            language.pick("报表", "Report"),
            Label::Question.of(language),
            language.pick("提示", "Remarks"),
        ];
        contents.write_row_with_format(1, 0, headings, &heading_format())?;
        let wrapped = Format::new().set_text_wrap().set_align(FormatAlign::Top);
        for (row, Entry { title, question, remark, sheet }) in (2..).zip(&self.entries) {
            let texts = [title, question, remark].map(|text| super::clipped(text));
            let lines =
                |text: &String| text.lines().map(|line| wrap(line, 250.0, 11.0).len()).sum();
            let lines = texts.iter().map(lines).fold(1, usize::max).min(24);
            contents.set_row_height(row, 16.0 * lines as f64 + 4.0)?;
            contents.write_row_with_format(row, 0, texts, &wrapped)?;
            if let Some(sheet) = sheet {
                let link = Url::new(format!("internal:'{}'!A1", sheet.name())).set_text(title);
                contents.write_url_with_format(row, 0, link, &wrapped.clone().set_hyperlink())?;
            }
        }
        let pages = self.entries.into_iter().filter_map(|entry| entry.sheet);
        let sheets = [contents].into_iter().chain(pages).chain(self.data.finish()?);
        let bytes = save(&self.title, self.asked_us, sheets)?;
        Ok(File {
            name: format!("{id}-{}.xlsx", self.log_index),
            media_type: Output::Xlsx.media_type(),
            bytes,
        })
    }
}

/// The number makes it unique. The family's title and the signs that Excel refuses are dropped.
fn sheet_name(number: usize, title: &str, family: &str) -> String {
    let own = title.strip_prefix(family).filter(|rest| !rest.is_empty()).unwrap_or(title);
    let words = own.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty());
    let mut name = format!("{number} {}", words.collect::<Vec<_>>().join(" "));
    name = name.chars().take(NAME_MAX).collect();
    while name.encode_utf16().count() > NAME_MAX || name.ends_with(' ') {
        name.pop();
    }
    name
}
