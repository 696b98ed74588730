//! The figures of `_result`: ratios, comparisons and targets, and how each is protected.

use super::Compiler;
use crate::lexer::{join, literal};
use crate::model::Base;
use crate::{Aggregate, Comparison, Measure, Shape};

/// What follows a measure's name in the names of its other columns.
pub(crate) const SUFFIXES: [&str; 6] =
    ["_previous", "_change", "_last_year", "_year_change", "_target", "_status"];
/// Each further dimension multiplies the overlapping counts that a reader can compare.
const PROTECTED_DIMENSIONS_MAX: usize = 2;

/// What disclosure control needs to know about a column. The texts name other columns.
#[derive(Clone, Debug, PartialEq)]
pub enum Disclosure {
    /// It is not a figure about people.
    Public,
    /// It is read only on behalf of another column.
    Auxiliary,
    People,
    Sum {
        people: String,
        largest: String,
    },
    Mean {
        people: String,
    },
    Quantile {
        people: String,
        at: f64,
    },
    Ratio {
        part: String,
        whole: String,
        times: f64,
    },
    Total(Vec<String>),
    Change {
        now: String,
        before: String,
        when: String,
    },
    /// The figure that the row names in `_pick`, with this suffix, times the column `times`.
    Pick {
        suffix: String,
        times: Option<String>,
    },
}

/// Further conditions: the records of all these measures cover the whole period and region.
fn covered(bases: &[Base<'_>], shift: &str) -> String {
    join(bases, "", |it| format!(" AND NOT \"{}@{shift}#late\"", it.name))
}

impl Compiler<'_> {
    pub(super) fn check_protectable(&self) -> Result<(), String> {
        let query = self.query;
        for base in self.model.bases(&query.measures).iter().filter(|it| !it.fact.public) {
            if base.fact.person.is_none() {
                return Err(format!(
                    "uses the fact `{}`, which declares neither `person` nor `public`",
                    base.fact_name
                ));
            }
            if query.filters.iter().any(|it| it.negated || it.values.len() > 1) {
                return Err("filters by several values, or by `!=`".into());
            }
            if query.by.len() + query.filters.len() > PROTECTED_DIMENSIONS_MAX {
                return Err(format!(
                    "groups or filters by more than {PROTECTED_DIMENSIONS_MAX} dimensions"
                ));
            }
        }
        Ok(())
    }

    /// The name of a measure's column in `_result`. A form has columns of its own beside them.
    pub(super) fn name(&self, measure: &str, suffix: &str) -> String {
        format!("{}{measure}{suffix}", if self.spec.lines.is_empty() { "" } else { "_m_" })
    }

    /// The suffixes of each earlier period that is asked for, and of the change since.
    pub(super) fn shifts(&self) -> impl Iterator<Item = (&'static str, &'static str)> {
        self.query.compare.iter().filter_map(|it| match it {
            Comparison::Previous => Some(("_previous", "_change")),
            Comparison::LastYear => Some(("_last_year", "_year_change")),
            Comparison::Target => None,
        })
    }

    /// Defines `_result`, and returns its figures.
    pub(super) fn result(&mut self) -> Vec<(String, Disclosure)> {
        let mut figures = Vec::new();
        let mut pivot = Vec::new();
        let shifts: Vec<&str> = [""].into_iter().chain(self.shifts().map(|it| it.0)).collect();
        for base in self.model.bases(&self.query.measures) {
            let mut take = |shift: &str, part: &str| {
                pivot.push(format!(
                    "any_value(CASE _shift WHEN '{shift}' THEN \"{0}{part}\" END) AS \"{0}@{shift}{part}\"",
                    base.name
                ));
            };
            take("", "#filled");
            for shift in &shifts {
                take(shift, "#status");
                take(shift, "#late");
                self.parts(&base).iter().for_each(|part| take(shift, part));
            }
        }
        for (name, measure) in self.model.closure(&self.query.measures) {
            figures.extend(shifts.iter().flat_map(|shift| self.figure(name, measure, shift)));
        }
        let mut labels = Vec::new();
        for name in &self.query.measures {
            figures.extend(self.changes(name));
            // A family's report has no columns for the statuses of comparisons.
            for shift in shifts.iter().filter(|it| it.is_empty() || self.spec.shape == Shape::Query)
            {
                let column = self.name(name, &format!("{shift}_status"));
                labels.push(format!("{} AS \"{column}\"", self.status_of(&[name], shift)));
            }
            if self.query.compare.contains(&Comparison::Target) {
                labels.push(format!("{} AS \"{}\"", self.target(name), self.name(name, "_target")));
            }
        }
        if self.spec.shape != Shape::Query {
            let bases = self.model.bases(&self.query.measures);
            let has_gap = join(&shifts, " OR ", |shift| {
                join(&bases, " OR ", |it| {
                    format!("\"{0}@{shift}#late\" AND \"{0}@{shift}#status\" IS NULL", it.name)
                })
            });
            labels.push(format!("{has_gap} AS _has_gap"));
        }
        let keys = join(self.keys(), "", |key| format!(", {key}"));
        let keys = format!("_label, _start, _end, _grain, _is_whole, is_total, _is_listed{keys}");
        self.tables.push(format!(
            "_result AS (SELECT {keys}, {} AS data_status, {}, {}\n  \
             FROM (SELECT {keys}, {} FROM _cells GROUP BY {keys}))",
            self.status_of(&self.query.measures, ""),
            join(&figures, ", ", |(name, sql, _)| format!("{sql} AS \"{name}\"")),
            labels.join(", "),
            pivot.join(", "),
        ));
        figures.into_iter().map(|(name, _, disclosure)| (name, disclosure)).collect()
    }

    fn value(&self, name: &str, shift: &str) -> String {
        let measure = &self.model.measures()[name];
        let parts: Vec<String> = measure.of.iter().map(|part| self.value(part, shift)).collect();
        match (measure.is, parts.as_slice()) {
            (Aggregate::Ratio, [part, whole]) => {
                format!(
                    "({part}::DOUBLE * {:e} / nullif({whole}, 0))",
                    measure.times.unwrap_or(1.0)
                )
            }
            (Aggregate::Total, _) => format!("({})", parts.join(" + ")),
            _ => format!("\"{name}@{shift}\""),
        }
    }

    /// Name, SQL and protection of a measure's value, and of the columns that protect it.
    fn figure(
        &self,
        name: &str,
        measure: &Measure,
        shift: &str,
    ) -> Vec<(String, String, Disclosure)> {
        let (column, value) = (self.name(name, shift), self.value(name, shift));
        let bases = self.model.bases(&[name]);
        let parts: Vec<String> = measure.of.iter().map(|part| self.name(part, shift)).collect();
        let (people, largest) = (format!("{column}#people"), format!("{column}#largest"));
        let mut counted = format!("\"{name}@{shift}#people\"");
        let mut figures = Vec::new();
        let disclosure = match measure.is {
            _ if !bases.iter().any(|it| self.is_protected(it)) => Disclosure::Public,
            Aggregate::Ratio => Disclosure::Ratio {
                part: parts[0].clone(),
                whole: parts[1].clone(),
                times: measure.times.unwrap_or(1.0),
            },
            Aggregate::Total => Disclosure::Total(parts),
            _ if !self.needs_contributors(&bases[0]) => Disclosure::People,
            other => {
                if other == Aggregate::Distinct {
                    counted = format!("least({counted}, {value})");
                }
                figures.push((people.clone(), counted, Disclosure::People));
                if measure.is_amount() {
                    figures.push((
                        largest.clone(),
                        format!("\"{name}@{shift}#largest\""),
                        Disclosure::Auxiliary,
                    ));
                    Disclosure::Sum { people, largest }
                } else if other == Aggregate::Mean {
                    Disclosure::Mean { people }
                } else {
                    // An extreme is the quantile with nobody beyond it, and is never shown.
                    Disclosure::Quantile { people, at: measure.at.unwrap_or(0.0) }
                }
            }
        };
        figures.push((column, value, disclosure));
        figures
    }

    fn changes(&self, name: &str) -> Vec<(String, String, Disclosure)> {
        let mut figures = Vec::new();
        for (shift, suffix) in self.shifts() {
            // Part of a period is not comparable with the whole one before it.
            let needs_whole = shift == "_previous" && self.model.has_flow(name);
            let test = if needs_whole { "_is_whole AND _grain <> 'ytd'" } else { "true" };
            let bases = self.model.bases(&[name]);
            let test = format!("{test}{}{}", covered(&bases, ""), covered(&bases, shift));
            let (now, before) = (self.value(name, ""), self.value(name, shift));
            let sql = format!(
                "CASE WHEN {test} THEN ({now} - {before})::DOUBLE / nullif(abs({before}), 0) END"
            );
            let column = self.name(name, suffix);
            let when = format!("{column}#when");
            if self.protects {
                figures.push((when.clone(), test, Disclosure::Auxiliary));
            }
            figures.push((
                column,
                sql,
                Disclosure::Change {
                    now: self.name(name, ""),
                    before: self.name(name, shift),
                    when,
                },
            ));
        }
        figures
    }

    fn status_of(&self, measures: &[impl AsRef<str>], shift: &str) -> String {
        let bases = self.model.bases(measures);
        let (mut unknown, mut shares) = (Vec::new(), Vec::new());
        for base in &bases {
            let name = base.name;
            unknown.push(format!("\"{name}@{shift}#status\""));
            shares.push(format!("\"{name}@#filled\""));
            if !self.summed(base).is_empty() {
                unknown.push(format!("CASE WHEN \"{name}@{shift}#known\" = 0 THEN 'missing' END"));
                shares.push(format!("coalesce(\"{name}@{shift}#known\", 1)"));
            }
        }
        let filled = super::status::coverage_status(&shares.join(", "));
        let may_be_cut = shift != "_previous" && bases.iter().any(Base::is_flow);
        let is_whole = if may_be_cut { "_is_whole" } else { "true" };
        let known =
            format!("CASE WHEN {is_whole}{} THEN 'ok' ELSE 'partial' END", covered(&bases, shift));
        format!("coalesce({}, {filled}, {known})", unknown.join(", "))
    }

    /// The target of the smallest region that applies; of several, the last defined.
    fn target(&self, name: &str) -> String {
        let mut targets: Vec<_> =
            self.model.all.target.iter().filter(|it| it.measure == name).collect();
        let is_amount = self.model.measures()[name].is_amount();
        if targets.is_empty() || is_amount && !self.query.filters.is_empty() {
            return "NULL::DOUBLE".to_owned();
        }
        targets.sort_by_key(|it| (it.region.len(), it.period.is_some()));
        let rows = join(targets.iter().enumerate(), ", ", |(rank, it)| {
            let texts = join([&it.period, &it.from, &it.until], ", ", |it| {
                it.as_deref().map_or_else(|| "NULL".into(), literal)
            });
            format!("({rank}, {:e}, '{}', {texts})", it.value, it.region)
        });
        let region = if self.query.by_region {
            "CASE WHEN is_total THEN $region::VARCHAR ELSE region END"
        } else {
            "$region::VARCHAR"
        };
        let region = format!("rpad({region}, 12, '0')");
        let applies = if is_amount {
            format!(
                "rpad(_scope, 12, '0') = {region} AND (is_total OR {})",
                self.query.by.is_empty()
            )
        } else {
            format!("(_scope = '' OR in_region({region}, _scope))")
        };
        format!(
            "(SELECT arg_max(_value, _rank) FROM (VALUES {rows}) _targets(_rank, _value, _scope, _period, _from, _until) \
             WHERE {applies} AND (_period::VARCHAR <> _grain OR _end < _from::DATE OR _end > _until::DATE) IS NOT TRUE)"
        )
    }
}
