//! What a page says, for HTML, PDF and workbooks alike.

use crate::atlas::local_name;
use crate::charts::Datum;
use crate::drawing::{Colour, INK, MUTED, RED};
use crate::layout::HEADLINE_MAX;
use crate::numbers::{Notation, trimmed};
use crate::rendered::show;
use crate::words::Label;
use crate::{Column, Format, HeadlineRow, Language, Parameter, ParameterKind, Rendered, Value};

/// Stands for a number that is not known.
pub(crate) const UNKNOWN: &str = "—";
const INDENT_MAX: f64 = 5.0;
/// Totals fill a default headline up to this many figures.
const HEADLINE_FILLED: usize = 4;
/// A longer parameter is shown only below the content.
const SCOPE_CHARS_MAX: usize = 40;

/// One of the main figures.
pub(crate) struct Figure {
    pub(crate) title: String,
    pub(crate) text: String,
    /// Why it is incomplete, what a total leaves out, or the whole number where `text` is rounded to a unit.
    pub(crate) detail: String,
    pub(crate) is_absent: bool,
}

#[derive(Default)]
pub(crate) struct Cell {
    pub(crate) text: String,
    pub(crate) tone: Tone,
    pub(crate) indent: u8,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Tone {
    #[default]
    Plain,
    Unknown,
    Hidden,
    /// Money below zero.
    Deficit,
    /// The title of a form's section.
    Section,
}

impl Tone {
    pub(crate) fn colour(self) -> Colour {
        match self {
            Self::Plain | Self::Section => INK,
            Self::Unknown | Self::Hidden => MUTED,
            Self::Deficit => RED,
        }
    }
}

fn period_name(text: &str, language: Language) -> &str {
    match text {
        "day" => language.pick("按日统计", "Daily"),
        "week" => language.pick("按周统计", "Weekly"),
        "month" => language.pick("按月统计", "Monthly"),
        "quarter" => language.pick("按季统计", "Quarterly"),
        "year" => language.pick("按年统计", "Yearly"),
        "ytd" => language.pick("本年累计", "Year to date"),
        _ => text,
    }
}

impl Rendered<'_> {
    /// The code that the report was asked for, or its beginning. Empty for all regions.
    pub(crate) fn region(&self) -> &str {
        let kind = |name| self.report.parameter(name).map(|parameter| parameter.kind);
        let mut shown = self.binding.shown.iter();
        shown.find(|(name, _)| kind(name) == Some(ParameterKind::Region)).map_or("", |it| &it.1)
    }

    pub(crate) fn position(&self, column: &str) -> Option<usize> {
        self.answer.columns.iter().position(|(name, _)| name == column)
    }

    pub(crate) fn fact(&self, name: &str) -> Option<(&Column, &Value)> {
        self.report.facts.iter().zip(&self.answer.facts).find(|(fact, _)| fact.name == name)
    }

    pub(crate) fn warnings(&self) -> Vec<String> {
        self.report.warnings(self.binding, self.answer, self.language)
    }

    /// Where and when, and the parameters that differ from their defaults, in the reader's words.
    pub(crate) fn scope(&self) -> String {
        let (language, code) = (self.language, self.region());
        let mut parts = vec![match self.binding.atlas.find(code) {
            Some(region) => local_name(&region.name, language).to_owned(),
            None => code.to_owned(),
        }];
        let shown = |name: &str| self.binding.shown.iter().find(|it| it.0 == name).map(|it| &it.1);
        let span = shown("since").zip(shown("until"));
        for (name, text) in &self.binding.shown {
            let Some(parameter) = self.report.parameter(name) else {
                parts.push(format!("{} {text}", language.pick("数据版本", "As known at")));
                continue;
            };
            parts.push(match (name.as_str(), parameter.kind, span) {
                _ if text.is_empty() || text.chars().count() > SCOPE_CHARS_MAX => continue,
                ("rows" | "offset", ..) | (_, ParameterKind::Region, _) | ("since", _, Some(_)) => {
                    continue;
                }
                ("until", _, Some((since, _))) => {
                    format!("{since} {} {text}", language.pick("至", "to"))
                }
                ("until" | "on_day" | "now", ..) => {
                    format!("{} {text}", language.pick("截至", "As of"))
                }
                ("period", ..) => period_name(text, language).to_owned(),
                _ if parameter.default.as_ref() == Some(text) => continue,
                _ => self.setting(parameter, text),
            });
        }
        parts.retain(|part| !part.is_empty());
        parts.join("  |  ")
    }

    /// A parameter's value under the first clause of its help. A help that explains the value itself is quoted.
    fn setting(&self, parameter: &Parameter, text: &str) -> String {
        let (help, term) = (parameter.help.of(self.language), crate::term(text, self.language));
        let clause = |words: &str| -> String {
            let words = words.trim_start_matches([' ', '：', ':']).chars();
            words.take_while(|letter| !"，；：、或,;:".contains(*letter)).collect()
        };
        match help.split_once(text).filter(|_| parameter.kind == ParameterKind::Text) {
            Some((_, meaning))
                if self.language == Language::Zh && term == text && !clause(meaning).is_ascii() =>
            {
                clause(meaning)
            }
            Some(_) => term.to_owned(),
            None => self.labelled(&clause(help), term),
        }
    }

    pub(crate) fn labelled(&self, label: &str, text: &str) -> String {
        format!("{label}{}{text}", self.language.pick("：", ": "))
    }

    pub(crate) fn headline(&self) -> Vec<Figure> {
        let (layout, totals) = (&self.report.layout, self.totals());
        let rows = &self.answer.rows;
        let row = match layout.headline_row {
            Some(HeadlineRow::First) => rows.first(),
            Some(HeadlineRow::Last) => rows.last(),
            // The sum of one page is no main figure.
            None if self.report.left_out(self.answer) > 0 => None,
            None if self.binding.shown.iter().any(|it| it.0 == "offset" && it.1 != "0") => None,
            None => totals
                .as_ref()
                .or(rows.first().filter(|_| rows.len() == 1 && self.protected.is_none())),
        };
        let of_row =
            |name: &str| Some((self.report.column(name)?, row?.get(self.position(name)?)?));
        let named =
            layout.headline.iter().filter_map(|name| self.fact(name).or_else(|| of_row(name)));
        let mut figures: Vec<_> = named.collect();
        if figures.is_empty() && layout.form.is_none() {
            let is_number = |fact: &Column| !matches!(fact.format, Format::Plain | Format::Term);
            figures.extend(self.printed_facts().filter(|it| is_number(it.0)).take(HEADLINE_MAX));
            let added = self.report.columns.iter().filter(|column| column.total);
            let totals = added.filter_map(|column| of_row(&column.name));
            let new: Vec<_> =
                totals.filter(|total| figures.iter().all(|it| it.1 != total.1)).collect();
            figures.extend(new.into_iter().take(HEADLINE_FILLED.saturating_sub(figures.len())));
        }
        let status = |column: &Column| match self.fact(&column.name) {
            Some(_) => self.status_of_fact(column),
            None => self.status_of_row(row?),
        };
        let figure = |(column, value)| self.figure(column, value, status(column));
        figures.into_iter().map(figure).collect()
    }

    /// Why a figure is incomplete or unknown, in the reader's words.
    fn reason(&self, column: &Column, status: &Value) -> Option<String> {
        status.as_text().filter(|it| *it != "ok").map(|_| self.text_of(column, status))
    }

    pub(crate) fn status_of_fact(&self, fact: &Column) -> Option<String> {
        let (column, status) = self.fact(&format!("{}_status", fact.name))?;
        self.reason(column, status)
    }

    pub(crate) fn status_of_row(&self, row: &[Value]) -> Option<String> {
        let at = self.position("data_status")?;
        self.reason(self.column(at)?, row.get(at)?)
    }

    fn figure(&self, column: &Column, value: &Value, status: Option<String>) -> Figure {
        let (format, language) = (column.format, self.language);
        let (whole, datum) = (self.text_of(column, value), Datum::new(value, format));
        let is_amount = !matches!(format, Format::Plain | Format::Term);
        let is_absent = whole.is_empty() || is_amount && datum.is_hidden;
        let (text, exact) = match datum.value.map(|number| (number, number.abs())) {
            Some((number, 1e4..)) if is_amount => {
                (Notation { format, language }.short(number), whole)
            }
            _ if whole.is_empty() => (Label::Unknown.of(language).to_owned(), whole),
            _ => (whole, String::new()),
        };
        let is_sum = column.total && self.report.layout.headline_row.is_none() && !is_absent;
        let at = self.position(&column.name).filter(|_| is_sum);
        let detail = match at
            .map(|at| self.answer.rows.iter().filter(|row| row[at] == Value::Null).count())
        {
            Some(rows @ 1..) => language
                .pick(format!("不含无数据的 {rows} 行"), format!("Rows without a value: {rows}")),
            _ => exact,
        };
        let parts = status.into_iter().chain([detail]).filter(|part| !part.is_empty());
        let detail = parts.collect::<Vec<_>>().join(language.pick("；", "; "));
        Figure { title: column.title.of(language).to_owned(), text, detail, is_absent }
    }

    /// A value as a person reads it, with the column's own names for its codes.
    pub(crate) fn text_of(&self, column: &Column, value: &Value) -> String {
        if let Value::Text(code) = value
            && let Some(words) = column.terms.get(code)
        {
            return words.of(self.language).to_owned();
        }
        let text = show(value, column.format, self.language, &self.binding.zone);
        let is_rounded = self.protected.is_some_and(|it| it.means.contains(&column.name));
        if is_rounded && value.as_number().is_some() {
            // A decimal of zero would claim a precision that the rounding took away.
            return format!("≈{}", text.strip_suffix(".0").unwrap_or(&text).replace(".0%", "%"));
        }
        text
    }

    /// Whether each row has its own unit, so that counts and rates share a column.
    pub(crate) fn has_mixed_units(&self) -> bool {
        self.report.layout.form.is_some() || self.position("unit").is_some()
    }

    fn level_column(&self) -> Option<usize> {
        self.position(self.report.layout.form.as_ref()?.level.as_ref()?)
    }

    /// The positions and headings of the columns that are printed.
    pub(crate) fn printed_columns(&self) -> Vec<(usize, &str)> {
        self.headings().enumerate().filter(|(at, _)| Some(*at) != self.level_column()).collect()
    }

    /// The printed cells of a row, or of the totals.
    pub(crate) fn cells(&self, row: &[Value], is_total: bool) -> Vec<Cell> {
        let (level, is_form) = (self.level_column(), self.report.layout.form.is_some());
        let printed = || row.iter().enumerate().filter(|(at, _)| Some(*at) != level);
        let is_section = is_form && printed().skip(1).all(|(at, it)| self.text(at, it).is_empty());
        let cell = |(at, value): (usize, &Value)| {
            let text = match (value, self.format(at)) {
                (Value::Real(number), Format::Plain | Format::Number)
                    if self.has_mixed_units() && number.is_finite() =>
                {
                    trimmed(*number, 2)
                }
                _ => self.text(at, value),
            };
            let tone = match value.as_number() {
                _ if is_section => Tone::Section,
                _ if !self.is_numeric(at) => Tone::Plain,
                _ if is_total && !self.column(at).is_some_and(|column| column.total) => Tone::Plain,
                Some(..0.0) if self.format(at) == Format::Yuan => Tone::Deficit,
                Some(_) => Tone::Plain,
                None if text.is_empty() => Tone::Unknown,
                None => Tone::Hidden,
            };
            Cell {
                text: if tone == Tone::Unknown { UNKNOWN.to_owned() } else { text },
                tone,
                indent: 0,
            }
        };
        let mut cells: Vec<Cell> = printed().map(cell).collect();
        if let (Some(first), Some(level)) =
            (cells.first_mut(), level.and_then(|at| row[at].as_number()))
        {
            first.indent = level.clamp(0.0, INDENT_MAX) as u8;
        }
        cells
    }

    /// The lines of a form's head. Empty for other reports.
    pub(crate) fn form_head(&self) -> Vec<String> {
        let Some(form) = &self.report.layout.form else { return Vec::new() };
        let (language, blank) = (self.language, "_".repeat(16));
        let code = if self.region().is_empty() {
            blank.clone()
        } else {
            format!("{:0<12}", self.region())
        };
        let fixed = [
            self.labelled(language.pick("填报单位", "Reporting unit"), &blank),
            self.labelled(language.pick("行政区划代码", "Region code"), &code),
        ];
        let own =
            form.head.iter().map(|it| self.labelled(it.title.of(language), it.text.of(language)));
        fixed.into_iter().chain(own).collect()
    }

    /// A form's second heading: letters for the columns that describe, numbers for the values.
    pub(crate) fn column_marks(&self) -> Option<Vec<String>> {
        self.report.layout.form.as_ref()?;
        let (mut letters, mut count) = (self.language.pick("甲乙丙丁戊己", "ABCDEF").chars(), 0);
        let mark = |(at, _)| {
            count += u32::from(self.is_numeric(at));
            if self.is_numeric(at) {
                count.to_string()
            } else {
                letters.next().into_iter().collect()
            }
        };
        Some(self.printed_columns().into_iter().map(mark).collect())
    }

    /// The lines below the table: what is left out, the legend, and a form's signatures.
    pub(crate) fn notes(&self) -> Vec<String> {
        let (language, is_form) = (self.language, self.report.layout.form.is_some());
        let mut notes: Vec<String> = self.note().into_iter().collect();
        let mut cells = self.answer.rows.iter().flat_map(|row| row.iter().enumerate());
        if is_form || cells.any(|(at, value)| self.is_numeric(at) && value.as_number().is_none()) {
            let legend = language.pick(
                "符号说明：“—”表示数据不详或不适用；“0”表示数值为零；灰底文字表示数据不予公布。",
                "Signs: — is unknown or not applicable; 0 is zero; words on grey replace a hidden number.",
            );
            notes.push(legend.to_owned());
        }
        if is_form {
            notes.push(self.report.question.of(language).to_owned());
            let signers = language
                .pick(["单位负责人", "填表人", "报出日期"], ["Approved by", "Prepared by", "Date"]);
            notes.push(signers.map(|signer| self.labelled(signer, &"_".repeat(16))).join("      "));
        }
        notes
    }

    /// What stands in the place of a table without rows, unless a note or warning explains it.
    pub(crate) fn no_rows(&self) -> Option<&'static str> {
        let text = if self.warnings().is_empty() {
            Label::NoRows.of(self.language)
        } else {
            self.language.pick("没有可列出的数据，见上方提示", "No rows: see the warning above")
        };
        (self.answer.rows.is_empty() && self.note().is_none()).then_some(text)
    }
}
