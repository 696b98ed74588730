//! The reports that families and forms stand for.

use crate::definition::Form;
use crate::lexer::join;
use crate::model::Timing;
use crate::{Axis, Column, Comparison, Error, Family, Line, Model, Query, Shape, Words};

const ALL_COMPARISONS: [Comparison; 3] =
    [Comparison::Previous, Comparison::LastYear, Comparison::Target];

/// A report before it is compiled.
#[derive(Clone, Debug)]
pub struct Spec {
    pub id: String,
    pub title: Words,
    pub question: Words,
    pub domain: String,
    pub family: String,
    pub file: String,
    pub shape: Shape,
    pub query: Query,
    /// The default of `$period`.
    pub period: Option<String>,
    /// The rows of a summary or a form.
    pub lines: Vec<Line>,
    /// A form's official number.
    pub number: Option<String>,
}

impl Model {
    /// Every report of every family and form.
    pub fn reports(&self) -> Vec<Spec> {
        let families = self.families().iter().flat_map(|(name, it)| self.family_reports(name, it));
        families.chain(self.all.form.iter().map(|(name, it)| self.form_report(name, it))).collect()
    }

    /// An ad hoc query as a report. A filter may name a value by its label.
    pub fn ask(&self, mut query: Query) -> Result<Spec, Error> {
        for filter in &mut query.filters {
            let known = &self.dimension(&filter.dimension).map_err(Error::query)?.values;
            for value in &mut filter.values {
                if known.iter().all(|it| it.0 != *value)
                    && let Some((code, _)) =
                        known.iter().find(|it| it.1.zh == *value || it.1.en == *value)
                {
                    value.clone_from(code);
                }
            }
        }
        self.check_query(&query).map_err(Error::query)?;
        Ok(self.spec(query))
    }

    fn spec(&self, query: Query) -> Spec {
        let titles = || query.measures.iter().map(|name| &self.measures()[name].title);
        let title = Words::new(
            join(titles(), "、", |it| it.zh.clone()),
            join(titles(), ", ", |it| it.en.clone()),
        );
        let filters = |language: fn(&Words) -> &String| {
            language(&title).clone()
                + &join(&query.filters, "", |it| {
                    let name = language(&self.dimensions()[&it.dimension].title);
                    format!(
                        "; {name} {} {}",
                        if it.negated { '≠' } else { '=' },
                        it.values.join(", ")
                    )
                })
        };
        Spec {
            id: "metrics".into(),
            question: Words::new(filters(|it| &it.zh), filters(|it| &it.en)),
            title,
            domain: String::new(),
            family: String::new(),
            file: String::new(),
            shape: Shape::Query,
            query,
            period: None,
            lines: Vec::new(),
            number: None,
        }
    }

    /// Whether a report ranks places by a figure that grows with their size, or is one of its family's later breakdowns.
    pub fn is_minor(&self, spec: &Spec) -> bool {
        match spec.shape {
            Shape::Ranking => self.measures()[&spec.query.measures[0]].is_amount(),
            Shape::Breakdown => {
                self.families()[&spec.family].by.iter().skip(2).any(|it| spec.query.by.contains(it))
            }
            _ => false,
        }
    }

    /// The tables that the facts of a report's measures require, without those of joined facts.
    pub fn tables_of(&self, spec: &Spec) -> Vec<String> {
        let inputs =
            self.bases(&spec.query.measures).into_iter().flat_map(|it| it.fact.required_inputs());
        inputs.filter_map(|it| it.split_whitespace().next()).map(str::to_owned).collect()
    }

    /// The columns of a query of all of a family's measures, by every dimension that they share.
    pub fn family_columns(&self, family: &Family) -> Vec<Column> {
        let each: Vec<_> = family.measures.iter().map(|name| self.dimensions_of(name)).collect();
        let shared = self
            .dimensions()
            .keys()
            .filter(|name| each.iter().all(|it| it.contains(&name.as_str())));
        let (measures, by) = (family.measures.clone(), shared.cloned().collect());
        self.columns(&self.spec(Query { measures, by, ..Query::default() }))
    }

    /// Whether all of a family's measures can be grouped by region.
    pub fn has_region(&self, family: &Family) -> bool {
        self.bases(&family.measures).iter().all(|it| it.fact.region.is_some())
    }

    fn default_shapes(&self, family: &Family) -> Vec<Shape> {
        let bases = self.bases(&family.measures);
        let has_region = self.has_region(family);
        let has_history = bases.iter().all(|it| it.timing() != Timing::Current);
        let shapes = [
            (Shape::Summary, true),
            (Shape::Places, has_region),
            (Shape::Series, has_history),
            (Shape::Ranking, has_region),
        ];
        shapes.into_iter().filter_map(|(shape, applies)| applies.then_some(shape)).collect()
    }

    fn family_reports(&self, name: &str, family: &Family) -> Vec<Spec> {
        let plain = self.spec(Query { measures: family.measures.clone(), ..Query::default() });
        let report = |shape: Shape, id: &str, zh: &str, en: &str| Spec {
            id: format!("{name}-{id}").replace('_', "-"),
            title: Words::new(
                format!("{}：{zh}", family.title.zh),
                format!("{}: {en}", family.title.en),
            ),
            question: family.question.as_ref().unwrap_or(&plain.question).clone(),
            domain: family.domain.clone(),
            family: name.to_owned(),
            file: family.file.clone(),
            shape,
            period: family.period.clone(),
            ..plain.clone()
        };
        let mut reports = Vec::new();
        for shape in family.forms.clone().unwrap_or_else(|| self.default_shapes(family)) {
            let (id, zh, en, compare): (_, _, _, &[Comparison]) = match shape {
                Shape::Places => ("places", "分地区", "by place", &[Comparison::Target]),
                Shape::Series => ("series", "历期变化", "over time", &ALL_COMPARISONS),
                Shape::Ranking => ("ranking", "排名", "ranking", &[Comparison::Previous]),
                _ => ("summary", "汇总", "summary", &ALL_COMPARISONS),
            };
            let mut spec = report(shape, id, zh, en);
            spec.query.compare.extend(compare);
            match shape {
                Shape::Places | Shape::Ranking => spec.query.by_region = true,
                Shape::Series => spec.query.axis = Axis::Count,
                _ => spec.lines.extend(
                    family
                        .measures
                        .iter()
                        .map(|it| Line { measure: Some(it.clone()), ..Line::default() }),
                ),
            }
            reports.push(spec);
        }
        for dimension in &family.by {
            let Words { zh, en } = &self.dimensions()[dimension].title;
            let (zh, en) = (format!("按{zh}"), format!("by {}", en.to_lowercase()));
            let mut spec = report(Shape::Breakdown, &format!("by-{dimension}"), &zh, &en);
            spec.query.by.push(dimension.clone());
            reports.push(spec);
        }
        reports
    }

    fn form_report(&self, name: &str, form: &Form) -> Spec {
        let mut query = Query {
            compare: ALL_COMPARISONS.into(),
            from_january: form.period.is_none(),
            ..Query::default()
        };
        for measure in form.lines.iter().filter_map(|line| line.measure.as_ref()) {
            if self.measures().contains_key(measure) && !query.measures.contains(measure) {
                query.measures.push(measure.clone());
            }
        }
        Spec {
            id: name.replace('_', "-"),
            title: form.title.clone(),
            question: form.question.as_ref().unwrap_or(&form.title).clone(),
            domain: form.domain.clone(),
            family: name.to_owned(),
            file: form.file.clone(),
            shape: Shape::Form,
            query,
            period: form.period.clone().or_else(|| Some("quarter".into())),
            lines: form.lines.clone(),
            number: form.number.clone(),
        }
    }
}
