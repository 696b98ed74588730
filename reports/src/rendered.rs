//! An answer made ready for a reader: checked once, then written in any format.

use crate::calendar::{show_date, show_time};
use crate::disclosure::Protected;
use crate::drawing::{Fonts, PDF};
use crate::words::{Label, term};
use crate::{
    Answer, Binding, Chart, ChartSource, Column, Error, Format, Kind, Language, ParameterKind,
    Report, Value,
};
use schema::Zone;
use schema::money::{with_commas, yuan};
use sha2::{Digest, Sha256};
use std::borrow::Cow;

/// The most rows a rendered report may have.
pub const ROWS_MAX: usize = 100_000;
/// A parameter that is longer, in bytes, is a list: its beginning, its length and its hash stand on the page.
const PARAMETER_BYTES_MAX: usize = 200;
const LIST_CHARS_MAX: usize = 60;

/// A form that a report can be had in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Output {
    Html,
    Pdf,
    Xlsx,
    Csv,
    Markdown,
}

impl Output {
    /// For the `Content-Type` header.
    pub fn media_type(self) -> &'static str {
        match self {
            Self::Html => "text/html; charset=utf-8",
            Self::Xlsx => "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
            Self::Pdf => PDF,
            Self::Csv => "text/csv; charset=utf-8",
            Self::Markdown => "text/markdown; charset=utf-8",
        }
    }

    pub fn extension(self) -> &'static str {
        match self {
            Self::Html => "html",
            Self::Xlsx => "xlsx",
            Self::Pdf => "pdf",
            Self::Csv => "csv",
            Self::Markdown => "md",
        }
    }
}

impl std::str::FromStr for Output {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        match text {
            "html" => Ok(Self::Html),
            "xlsx" => Ok(Self::Xlsx),
            "pdf" => Ok(Self::Pdf),
            "csv" => Ok(Self::Csv),
            "md" | "markdown" => Ok(Self::Markdown),
            _ => Err(Error::Choice {
                what: "report format",
                asked: text.to_owned(),
                choices: "html, xlsx, csv, md, pdf",
            }),
        }
    }
}

/// A report, what it was asked with, and its answer. Every form is a function of these: the same
/// three give the same bytes.
#[derive(Clone, Copy, Debug)]
pub struct Rendered<'a> {
    pub(crate) report: &'a Report,
    pub(crate) binding: &'a Binding,
    pub(crate) answer: &'a Answer,
    pub(crate) language: Language,
    /// Where the answer is for those who get figures only.
    pub(crate) protected: Option<&'a Protected>,
}

impl<'a> Rendered<'a> {
    pub fn new(
        report: &'a Report,
        binding: &'a Binding,
        answer: &'a Answer,
        language: Language,
    ) -> Result<Self, Error> {
        if answer.rows.len() > ROWS_MAX {
            return Err(Error::TooManyRows { got: answer.rows.len(), max: ROWS_MAX });
        }
        let want = answer.columns.len();
        match answer.rows.iter().position(|row| row.len() != want) {
            Some(row) => Err(Error::Ragged { row, want, got: answer.rows[row].len() }),
            None => Ok(Self { report, binding, answer, language, protected: None }),
        }
    }

    pub fn write(&self, output: Output) -> Result<Vec<u8>, Error> {
        match output {
            Output::Html => Ok(self.html().into_bytes()),
            Output::Pdf => self.pdf(Fonts::installed()?),
            Output::Xlsx => self.xlsx(),
            Output::Csv => Ok(self.csv().into_bytes()),
            Output::Markdown => Ok(self.markdown().into_bytes()),
        }
    }

    /// A name for the file: the report, its region and days, the index it shows, the form.
    pub fn file_name(&self, output: Output) -> String {
        use ParameterKind::{Date, Period, Region};
        let scope = self.binding.shown.iter().filter(|(name, text)| {
            let kind = self.report.parameter(name).map(|it| it.kind);
            let is_plain = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
            matches!(kind, Some(Region | Date | Period)) && is_plain && !text.is_empty()
        });
        let parts: Vec<&str> = [&self.report.id]
            .into_iter()
            .chain(scope.map(|it| &it.1))
            .map(String::as_str)
            .collect();
        format!("{}-{}.{}", parts.join("-"), self.answer.log_index, output.extension())
    }

    pub(crate) fn title(&self) -> &str {
        self.report.title.of(self.language)
    }

    /// Titles of the answer's columns, in its order.
    pub(crate) fn headings(&self) -> impl Iterator<Item = &str> {
        self.answer.columns.iter().map(|(name, _)| match self.report.column(name) {
            Some(column) => column.title.of(self.language),
            None => name,
        })
    }

    pub(crate) fn column(&self, at: usize) -> Option<&Column> {
        self.report.column(&self.answer.columns.get(at)?.0)
    }

    pub(crate) fn format(&self, column: usize) -> Format {
        self.column(column).map_or(Format::Plain, |column| column.format)
    }

    /// The facts that are neither warnings, statuses nor the data of a chart.
    pub(crate) fn printed_facts(&self) -> impl Iterator<Item = (&Column, &Value)> {
        self.report.facts.iter().zip(&self.answer.facts).filter(|(fact, _)| {
            let charts = self.report.charts.iter().filter(|chart| chart.from == ChartSource::Facts);
            let is_status =
                fact.name.strip_suffix("_status").and_then(|it| self.fact(it)).is_some();
            !fact.warns
                && !is_status
                && charts.flat_map(Chart::names).all(|name| *name != fact.name)
        })
    }

    /// Numbers stand to the right.
    pub(crate) fn is_numeric(&self, column: usize) -> bool {
        matches!(self.answer.columns.get(column), Some((_, Kind::Int | Kind::Real)))
    }

    /// Parameters, time, index and definition, as pairs of label and text.
    pub(crate) fn facts(&self) -> Vec<(&str, String)> {
        let language = self.language;
        let (zone, asked_us) = (&self.binding.zone, self.answer.asked_us);
        let mut facts: Vec<(&str, String)> = Vec::new();
        for (name, text) in &self.binding.shown {
            let parameter = self.report.parameter(name);
            let label = parameter.map_or(name.as_str(), |p| p.help.of(language));
            let shown = match parameter.map(|p| p.kind) {
                // Not every empty list stands for everything.
                Some(ParameterKind::Keys) if text.is_empty() => "—".into(),
                _ if text.is_empty() => Label::All.of(language).into(),
                _ => shorten(text),
            };
            facts.push((label, format!("{name} = {shown}")));
        }
        for (fact, value) in self.printed_facts() {
            let shown = self.text_of(fact, value);
            let mut shown = if shown.is_empty() { "—".to_owned() } else { shown };
            if let Some(status) = self.status_of_fact(fact) {
                shown = format!("{shown} ({status})");
            }
            facts.push((fact.title.of(language), shown));
        }
        facts.push((
            Label::AskedAt.of(language),
            format!("{} {}", show_time(zone.local_us(asked_us)), zone.offset_text(asked_us)),
        ));
        if !self.binding.districts.is_empty() {
            let label = language.pick("各区数据发布时间", "Districts as published");
            facts.push((label, self.binding.districts.join(", ")));
        }
        facts.push((Label::LogIndex.of(language), self.answer.log_index.to_string()));
        let short = self.report.sha256.get(..12).unwrap_or_default();
        facts.push((Label::Definition.of(language), format!("{} @ {short}", self.report.id)));
        facts.push((Label::Rows.of(language), self.answer.rows.len().to_string()));
        if let left_out @ 1.. = self.report.left_out(self.answer) {
            let label = if language == Language::Zh { "未列出行数" } else { "Rows left out" };
            facts.push((label, left_out.to_string()));
        }
        facts
    }

    /// The row below the others, where a column of the report has a total and there is something to add up.
    /// It is marked as incomplete if one of the rows is. A hidden row is part of it.
    pub(crate) fn totals(&self) -> Option<Vec<Value>> {
        let mut totals = self.sums()?;
        if let Some(at) = self.answer.columns.iter().position(|it| it.0 == "data_status")
            && self
                .answer
                .rows
                .iter()
                .any(|row| !matches!(row[at].as_text(), Some("ok" | "hidden")))
            && let Some(status) = totals.get_mut(at).filter(|it| **it == Value::Null)
        {
            *status = Value::Text("partial".to_owned());
        }
        Some(totals)
    }

    fn sums(&self) -> Option<Vec<Value>> {
        if let Some(protected) = self.protected {
            return protected.totals.clone();
        }
        let total = |(at, (name, _)): (usize, &(String, Kind))| {
            let is_added = self.report.column(name).is_some_and(|column| column.total);
            let cells = self.answer.rows.iter().filter(|_| is_added).map(|row| &row[at]);
            cells.fold(Value::Null, add)
        };
        let mut totals: Vec<Value> = self.answer.columns.iter().enumerate().map(total).collect();
        let first = totals.first_mut().filter(|first| **first == Value::Null)?;
        *first = Value::Text(Label::Total.of(self.language).to_owned());
        (self.answer.rows.len() > 1 && totals[1..].iter().any(|total| *total != Value::Null))
            .then_some(totals)
    }

    /// What stands below the rows where some numbers are not told, or more rows follow.
    pub(crate) fn note(&self) -> Option<String> {
        let hidden = self.protected.map(|protected| protected.note.clone());
        hidden
            .or_else(|| crate::paging::note(self.report, self.binding, self.answer, self.language))
    }

    /// A cell as a person reads it.
    pub(crate) fn text(&self, column: usize, value: &Value) -> String {
        match self.column(column) {
            Some(column) => self.text_of(column, value),
            None => show(value, Format::Plain, self.language, &self.binding.zone),
        }
    }
}

fn shorten(text: &str) -> Cow<'_, str> {
    if text.len() <= PARAMETER_BYTES_MAX {
        return text.into();
    }
    let start: String = text.chars().take(LIST_CHARS_MAX).collect();
    let hash = schema::hex::encode(&Sha256::digest(text));
    let (hash, count) = (hash.get(..12).unwrap_or_default(), text.split(',').count());
    format!("{start}… ({count}; SHA-256 {hash})").into()
}

/// A sum with one cell more; what is no number adds nothing.
fn add(sum: Value, cell: &Value) -> Value {
    match (&sum, cell) {
        (Value::Int(sum), Value::Int(number)) => Value::Int(sum.saturating_add(*number)),
        _ => match (sum.as_number(), cell.as_number()) {
            (Some(sum), Some(number)) => Value::Real(sum + number),
            (None, Some(_)) => cell.clone(),
            (_, None) => sum,
        },
    }
}

pub(crate) fn show(value: &Value, format: Format, language: Language, zone: &Zone) -> String {
    match (value, format) {
        (Value::Null, _) => String::new(),
        (Value::Real(number), _) if !number.is_finite() => String::new(),
        (Value::Bool(true), _) => Label::Yes.of(language).to_owned(),
        (Value::Bool(false), _) => Label::No.of(language).to_owned(),
        (Value::Text(code), Format::Term) => term(code, language).to_owned(),
        (Value::Text(text), _) => text.clone(),
        (Value::Time(time_us), _) => show_time(zone.local_us(*time_us)),
        (Value::Date(days), _) => show_date(*days),
        (Value::List(items), _) => {
            let items: Vec<String> =
                items.iter().map(|item| show(item, format, language, zone)).collect();
            items.join("、")
        }
        (Value::Int(fen), Format::Yuan) => with_commas(&yuan(*fen)),
        (Value::Int(number), Format::Count) => with_commas(&number.to_string()),
        (Value::Int(number), Format::Plain | Format::Term) => number.to_string(),
        (Value::Int(number), _) => show_real(*number as f64, format),
        (Value::Real(number), _) => show_real(*number, format),
    }
}

fn show_real(number: f64, format: Format) -> String {
    match format {
        Format::Percent => format!("{:.1}%", number * 100.0),
        Format::Number => with_commas(&format!("{number:.1}")),
        Format::Count => with_commas(&format!("{number:.0}")),
        Format::Yuan => with_commas(&format!("{:.2}", number / 100.0)),
        Format::Plain | Format::Term => number.to_string(),
    }
}

#[cfg(test)]
pub(crate) mod fixture {
    use super::*;
    use std::collections::BTreeMap;

    /// A small report and an answer with everything that can go wrong in text.
    pub(crate) fn sample() -> (Report, Binding, Answer) {
        let report = Report::parse(
            "id='alerts'\ntitle={zh='预警<一>',en='Alerts'}\nquestion={zh='多少？',en='How many?'}\n\
             domain='safety'\nsql='SELECT $region'\n\
             parameters=[{name='region',type='region',default='',help={zh='区划',en='region'}}]\n\
             columns=[{name='kind',title={zh='类别',en='Kind'},format='term'},\n\
             {name='n',title={zh='数量',en='Count'},format='count',total=true},\n\
             {name='share',title={zh='占比',en='Share'},format='percent'},\n\
             {name='fen',title={zh='金额（元）',en='Yuan'},format='yuan'}]\n\
             charts=[{kind='bar',title={zh='图',en='Chart'},x='kind',y=['n']}]",
        )
        .unwrap();
        let binding = report.bind(&BTreeMap::new(), 0, &Zone::DEFAULT).unwrap();
        let columns = [
            ("kind", Kind::Text),
            ("n", Kind::Int),
            ("share", Kind::Real),
            ("fen", Kind::Int),
            ("seen", Kind::Time),
        ];
        let answer = Answer {
            columns: columns.map(|(name, kind)| (name.to_owned(), kind)).to_vec(),
            rows: vec![
                vec![
                    Value::Text("smoke".into()),
                    Value::Int(12_345),
                    Value::Real(0.5),
                    Value::Int(-105),
                    Value::Time(0),
                ],
                vec![
                    Value::Text("=HYPERLINK(\"x\"),<b>|&\n2".into()),
                    Value::Int(7),
                    Value::Real(f64::NAN),
                    Value::Null,
                    Value::Null,
                ],
            ],
            facts: Vec::new(),
            log_index: 42,
            asked_us: 1_795_000_000_000_000,
        };
        (report, binding, answer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_read_as_people_write_them() {
        let zh = |value, format| show(&value, format, Language::Zh, &Zone::DEFAULT);
        assert_eq!(zh(Value::Int(1_234_567), Format::Count), "1,234,567");
        assert_eq!(zh(Value::Int(-1_234_567), Format::Yuan), "-12,345.67");
        assert_eq!(zh(Value::Int(-5), Format::Yuan), "-0.05");
        assert_eq!(zh(Value::Real(0.123_45), Format::Percent), "12.3%");
        assert_eq!(zh(Value::Real(-1234.56), Format::Number), "-1,234.6");
        assert_eq!(zh(Value::Real(f64::INFINITY), Format::Number), "");
        assert_eq!(zh(Value::Int(2026), Format::Plain), "2026");
        assert_eq!(zh(Value::Bool(true), Format::Plain), "是");
        assert_eq!(zh(Value::Int(100), Format::Count), "100");
        let list = Value::List(vec![Value::Text("甲".into()), Value::Text("gas".into())]);
        assert_eq!(zh(list, Format::Term), "甲、燃气");
    }

    #[test]
    fn a_total_stands_below_more_than_one_row() {
        let (report, binding, mut answer) = fixture::sample();
        let totals = |answer: &Answer| {
            Rendered::new(&report, &binding, answer, Language::En).unwrap().totals()
        };
        let all = totals(&answer).unwrap();
        assert_eq!(all[..3], [Value::Text("Total".into()), Value::Int(12_352), Value::Null]);
        answer.rows[0][1] = Value::Real(0.5);
        assert_eq!(totals(&answer).unwrap()[1], Value::Real(7.5));
        "data_status".clone_into(&mut answer.columns[2].0);
        for (status, of_total) in [("ok", Value::Null), ("missing", Value::Text("partial".into()))]
        {
            answer.rows[0][2] = Value::Text("ok".into());
            answer.rows[1][2] = Value::Text(status.into());
            assert_eq!(totals(&answer).unwrap()[2], of_total);
        }
        answer.rows.pop();
        assert_eq!(totals(&answer), None);
    }

    #[test]
    fn what_is_said_above_the_rows_is_among_the_facts() {
        let (mut report, binding, mut answer) = fixture::sample();
        report.facts = report.columns[1..2].to_vec();
        for (value, shown) in [(Value::Int(4_987), "4,987"), (Value::Null, "—")] {
            answer.facts = vec![value];
            let rendered = Rendered::new(&report, &binding, &answer, Language::En).unwrap();
            assert!(rendered.facts().contains(&("Count", shown.to_owned())));
        }
    }

    #[test]
    fn a_long_list_is_named_by_its_hash() {
        let (report, mut binding, answer) = fixture::sample();
        binding.shown[0].1 = vec!["r0001"; 17_723].join(",");
        let rendered = Rendered::new(&report, &binding, &answer, Language::En).unwrap();
        let facts = rendered.facts();
        let hash = &schema::hex::encode(&Sha256::digest(&binding.shown[0].1))[..12];
        let list = "r0001,".repeat(10);
        assert_eq!(facts[0].1, format!("region = {list}… (17723; SHA-256 {hash})"));
    }

    #[test]
    fn a_ragged_or_endless_answer_is_refused() {
        let (report, binding, mut answer) = fixture::sample();
        answer.rows[1].pop();
        let ragged = Rendered::new(&report, &binding, &answer, Language::Zh).unwrap_err();
        assert_eq!(ragged, Error::Ragged { row: 1, want: 5, got: 4 });
        answer.rows = vec![Vec::new(); ROWS_MAX + 1];
        let many = Rendered::new(&report, &binding, &answer, Language::Zh).unwrap_err();
        assert!(many.to_string().contains("100000"), "{many}");
    }

    #[test]
    fn outputs_are_named() {
        assert_eq!("xlsx".parse(), Ok(Output::Xlsx));
        let said = "doc".parse::<Output>().unwrap_err().to_string();
        assert_eq!(said, "`doc` is no report format: use one of html, xlsx, csv, md, pdf");
        let (report, binding, answer) = fixture::sample();
        let rendered = Rendered::new(&report, &binding, &answer, Language::Zh).unwrap();
        assert_eq!(rendered.file_name(Output::Csv), "alerts-42.csv");
    }
}
