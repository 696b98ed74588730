//! A report's rows and its form as messages, with the titles and labels that a screen needs.

use crate::library::{Library, Named};
use crate::rendering::{Given, Ran, refuse, run};
use crate::report_access::plan;
use crate::{catalogue, city, values};
use authorization::Api;
use authorization::caller::current;
use proto::hearth::{
    CodeTitle, FigureChart, FigureColumn, FigureFact, FigureRow, Figures, ReportForm,
    ReportParameter,
};
use reports::{
    Allowed, Answer, Audience, Chart, ChartSource, Column, Format, Kind, Language, Parameter, Value,
};
use schema::regions::full_region_code;
use state::State;
use tonic::Status;

/// The rows of a report as the caller may see them, with its warnings in English and in Chinese.
pub async fn rows(api: &Api, id: &str, given: Given) -> Result<(Answer, [Vec<String>; 2]), Status> {
    let library = Library::of(api)?;
    let named = library.for_caller(api, id).await?;
    let ran = run(api, &named, given, (Language::En, None)).await?;
    let shown = ran.shown(&named.report)?;
    let warnings =
        [Language::En, Language::Zh].map(|it| named.report.warnings(&ran.binding, &shown, it));
    Ok((shown, warnings))
}

/// The name of a variant whose name is one word, as definitions write it.
fn word(variant: impl std::fmt::Debug) -> String {
    format!("{variant:?}").to_lowercase()
}

struct Headings<'a> {
    library: &'a Library,
    state: &'a State,
    language: Language,
}

impl Headings<'_> {
    fn label(&self, column: Option<&Column>, code: &str) -> Option<String> {
        if let Some(words) = column.and_then(|column| column.terms.get(code)) {
            return Some(words.of(self.language).to_owned());
        }
        let is_term = column.is_some_and(|column| column.format == Format::Term);
        let term = is_term.then(|| reports::term(code, self.language)).filter(|it| *it != code);
        let may_be_region = code.len() >= 6 && code.bytes().all(|byte| byte.is_ascii_digit());
        let region = || self.state.rows().text("region", &full_region_code(code), "name");
        term.or_else(|| may_be_region.then(region).flatten()).map(str::to_owned)
    }

    fn heading<'v>(
        &self,
        (name, kind): (&str, Kind),
        column: Option<&Column>,
        cells: impl Iterator<Item = &'v Value>,
    ) -> FigureColumn {
        let items = cells.flat_map(|cell| match cell {
            Value::List(items) => items.as_slice(),
            one => std::slice::from_ref(one),
        });
        let codes: std::collections::BTreeSet<&str> = items.filter_map(Value::as_text).collect();
        let labels =
            codes.into_iter().filter_map(|it| Some((it.to_owned(), self.label(column, it)?)));
        let measure = self.library.metrics().model().measures().get(name);
        let unit = measure.and_then(|measure| measure.unit.as_ref());
        let unit = unit.map(|it| if self.language == Language::Zh { &it.zh } else { &it.en });
        FigureColumn {
            name: name.to_owned(),
            title: column.map_or(name, |column| column.title.of(self.language)).to_owned(),
            r#type: match kind {
                Kind::Bool => "flag".to_owned(),
                Kind::Int => "integer".to_owned(),
                Kind::Real => "number".to_owned(),
                other => word(other),
            },
            format: word(column.map_or(Format::Plain, |column| column.format)),
            unit: unit.cloned().unwrap_or_default(),
            labels: labels.collect(),
            adds_up: column.is_some_and(|column| column.total),
        }
    }
}

fn kind_of(value: &Value) -> Kind {
    match value {
        Value::Bool(_) => Kind::Bool,
        Value::Int(_) => Kind::Int,
        Value::Real(_) => Kind::Real,
        Value::Null | Value::Text(_) => Kind::Text,
        Value::Time(_) => Kind::Time,
        Value::Date(_) => Kind::Date,
        Value::List(_) => Kind::List,
    }
}

fn chart(chart: &Chart, language: Language) -> FigureChart {
    let Chart { split, limit, target, low, high, lon, lat, .. } = chart.clone();
    let [split, limit, target, low, high, lon, lat] =
        [split, limit, target, low, high, lon, lat].map(Option::unwrap_or_default);
    FigureChart {
        kind: word(chart.kind),
        title: chart.title.of(language).to_owned(),
        x: chart.x.clone(),
        y: chart.y.clone(),
        split,
        limit,
        target,
        low,
        high,
        lon,
        lat,
        from_facts: chart.from == ChartSource::Facts,
    }
}

pub(super) fn message(
    api: &Api,
    (library, named): (&Library, &Named<'_>),
    ran: &Ran,
    language: Language,
) -> Result<Figures, Status> {
    let report = &*named.report;
    // Only shipped reports withhold whole columns.
    let withheld = if named.authors.is_empty() { ran.withheld.as_slice() } else { &[] };
    let protected = report.protect_marked(&ran.binding, &ran.answer, ran.audience);
    let (shown, hidden) = protected.map_err(|error| refuse(&error))?;
    let is_withheld = |name: &str| withheld.contains(&name.to_lowercase());
    let positions = (0..).zip(&shown.columns).filter(|(_, (name, _))| is_withheld(name));
    let positions: Vec<u32> = positions.map(|(at, _)| at).collect();
    let row = |row: &Vec<Value>| FigureRow {
        cells: row.iter().map(values::cell).collect(),
        hidden_cells: positions.clone(),
    };
    let mut rows: Vec<FigureRow> = shown.rows.iter().map(row).collect();
    for (row, at) in hidden {
        rows[row].hidden_cells.push(at as u32);
    }
    let state = api.replica.machine().read();
    let headings = Headings { library, state: &state, language };
    let columns = shown.columns.iter().enumerate().map(|(at, (name, kind))| {
        headings.heading((name, *kind), report.column(name), shown.rows.iter().map(|row| &row[at]))
    });
    let facts = report.facts.iter().zip(&shown.facts).filter(|(fact, _)| !fact.warns);
    let facts = facts.map(|(fact, value)| FigureFact {
        heading: Some(headings.heading(
            (&fact.name, kind_of(value)),
            Some(fact),
            [value].into_iter(),
        )),
        value: Some(values::cell(value)),
        is_hidden: is_withheld(&format!("#{}", fact.name)),
        is_headline: report.layout.headline.contains(&fact.name),
    });
    Ok(Figures {
        columns: shown.columns.iter().map(|(name, _)| name.clone()).collect(),
        rows,
        warnings: report.warnings(&ran.binding, &shown, language),
        protected: ran.is_protected(),
        log_index: shown.log_index,
        left_out: report.left_out(&shown),
        title: report.title.of(language).to_owned(),
        headings: columns.collect(),
        facts: facts.collect(),
        charts: report.charts.iter().map(|it| chart(it, language)).collect(),
        parameters: ran.binding.shown.iter().cloned().collect(),
        districts: city::messages(&ran.districts),
        homes: ran.binding.atlas.homes.iter().copied().flat_map(<[f64; 2]>::from).collect(),
        dialect: ran.dialect.clone().unwrap_or_default(),
    })
}

fn parameter(parameter: &Parameter, allowed: Option<Allowed>) -> ReportParameter {
    let is_fixed = allowed.as_ref().is_some_and(|it| it.values.len() == 1);
    let Allowed { default, mut values, step } = allowed.unwrap_or_else(|| Allowed {
        default: parameter.default.clone(),
        values: Vec::new(),
        step: "",
    });
    // Beside these it may name something in the registers, so they are no complete list.
    if values.is_empty() && parameter.names.is_empty() {
        values.clone_from(&parameter.choices);
    }
    let choice = |code: String| CodeTitle {
        title: reports::term(&code, Language::En).to_owned(),
        title_zh: reports::term(&code, Language::Zh).to_owned(),
        code,
    };
    ReportParameter {
        name: parameter.name.clone(),
        r#type: word(parameter.kind),
        default,
        min: parameter.min,
        max: parameter.max,
        choices: values.into_iter().map(choice).collect(),
        is_fixed,
        step: step.to_owned(),
        help: parameter.help.en.clone(),
        help_zh: parameter.help.zh.clone(),
    }
}

pub(super) async fn form(api: &Api, id: &str) -> Result<ReportForm, Status> {
    let library = Library::of(api)?;
    let named = library.for_caller(api, id).await?;
    let (report, local_us) = (&*named.report, api.zone().local_us(replica::clock::now_us()));
    let protected = plan(api, &current(), &named).await?.audience != Audience::All;
    let parameters = report.parameters.iter().map(|each| {
        let allowed = protected.then(|| report.allowed(each, local_us)).transpose();
        Ok(parameter(each, allowed.map_err(|error| refuse(&error))?))
    });
    let entry = library.entries(api).into_iter().find(|entry| entry.id == report.id);
    Ok(ReportForm {
        report: entry.map(|it| catalogue::entry_message(it.into_owned(), &report.parameters)),
        parameters: parameters.collect::<Result<_, Status>>()?,
        protected,
    })
}
