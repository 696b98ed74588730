//! Aggregates one fact, for all measures that select its rows by the same dates.

use super::{Compiler, periods};
use crate::lexer::{join, literal};
use crate::model::{Base, Timing};
use crate::scope::Scope;
use crate::{Aggregate, Filter, Format, Measure, Query};
use schema::sql::identifier;

impl Compiler<'_> {
    /// Queries with a row for each window and group that has data.
    pub(super) fn scan(
        &mut self,
        number: usize,
        bases: &[Base<'_>],
    ) -> Result<Vec<String>, String> {
        let rows = self.rows(bases)?;
        self.tables.push(format!("_rows_{number} AS ({rows})"));
        let keys = join(self.keys(), "", |key| format!(", {key}"));
        let is_total = match self.keys().first() {
            Some(key) if self.has_total() => format!("grouping({key}) = 1"),
            _ => "false".to_owned(),
        };
        let grouped = |values: String, more: &str| {
            let total =
                if self.has_total() { format!(", (_first, _last{more})") } else { String::new() };
            format!(
                "SELECT _first, _last{keys}, {is_total} AS is_total{more}, {values} FROM _rows_{number} \
                 GROUP BY GROUPING SETS ((_first, _last{keys}{more}){total})"
            )
        };
        let is_protected = self.is_protected(&bases[0]);
        let values = join(bases, ", ", |it| {
            let value = format!("\"{}\"", it.name);
            let aggregate = aggregate(it.measure, &value);
            if !self.summed(it).is_empty() {
                let known = format!("\"{}#known\"", it.name);
                return format!("{aggregate} AS {value}, avg({known}) AS {known}");
            }
            if it.measure.is_amount() || !is_protected {
                return format!("{aggregate} AS {value}");
            }
            // A mean of two values is a share, which reveals counts. One large value reveals itself.
            format!(
                "CASE WHEN count(DISTINCT {value}) > 2 AND 2 * max(abs({value})) <= sum(abs({value})) \
                 THEN {aggregate} END AS {value}"
            )
        });
        let counted: Vec<_> = bases.iter().filter(|it| self.needs_contributors(it)).collect();
        if counted.is_empty() {
            return Ok(vec![grouped(values, "")]);
        }
        if bases[0].has_one_row_a_person() {
            let people = join(&counted, ", ", |it| match it.measure.is {
                Aggregate::Distinct => {
                    contributors(it.name, &format!("(\"{}\" IS NOT NULL)::INT", it.name))
                }
                _ => contributors(it.name, &format!("\"{}\"", it.name)),
            });
            return Ok(vec![grouped(format!("{values}, {people}"), "")]);
        }
        let parts = join(&counted, ", ", |it| match it.measure.is {
            Aggregate::Distinct => format!("count(DISTINCT \"{0}\") AS \"{0}\"", it.name),
            _ => format!("sum(\"{0}\") AS \"{0}\"", it.name),
        });
        let people = format!(
            "SELECT _first, _last{keys}, is_total, {} FROM ({}) GROUP BY _first, _last{keys}, is_total",
            join(&counted, ", ", |it| contributors(it.name, &format!("\"{}\"", it.name))),
            grouped(parts, ", _person")
        );
        Ok(vec![grouped(values, ""), people])
    }

    /// For a sum, a column that is 0 in a row that counts and lacks its value, and 1 in the others that count.
    fn known(&self, base: &Base<'_>, condition: &str, value: &str) -> Option<String> {
        let is_empty = join(self.summed(base), " OR ", |column| {
            format!("\"{}\".{} IS NULL", base.fact_name, identifier(&column))
        });
        (!is_empty.is_empty()).then(|| {
            format!(
                "CASE WHEN {condition} THEN (CASE WHEN {value} IS NULL AND ({is_empty}) THEN 0 ELSE 1 END)::DOUBLE END AS \"{}#known\"",
                base.name
            )
        })
    }

    /// The fact's rows in each window, with their group and their value for each measure.
    fn rows(&mut self, bases: &[Base<'_>]) -> Result<String, String> {
        let Base { fact_name: name, fact, .. } = bases[0];
        let mut scope = Scope::new(self.model);
        let (mut columns, mut filters) = dimensions(&mut scope, name, self.query)?;
        let mut conditions = Vec::new();
        for base in bases {
            let (condition, value) = operands(&mut scope, base)?;
            columns.push(format!("CASE WHEN {condition} THEN {value} END AS \"{}\"", base.name));
            columns.extend(self.known(base, &condition, &value));
            conditions.push(condition);
        }
        filters.push(format!("({})", conditions.join(" OR ")));
        if bases[0].is_flow() {
            filters = filters.into_iter().map(|test| after_joins(name, test)).collect();
        }
        if self.is_protected(&bases[0]) {
            columns.push(format!(
                "{} AS _person",
                scope.expand(name, fact.person.as_deref().unwrap_or("NULL"))?
            ));
        }
        let from =
            format!("{} JOIN {}", self.sources.aliased(name)?, window(&mut scope, &bases[0])?);
        let measure = bases[0].measure;
        let time = if measure.date().is_some() { &measure.time } else { &fact.time };
        if let Some(time) = time.as_ref().filter(|_| bases[0].is_flow()) {
            filters.push(periods::bounds(self.query, &scope.expand(name, time)?));
        }
        let select = |columns: &[String], from: &str, place: &str| {
            let (columns, filters) = (columns.join(", "), filters.join(" AND "));
            format!(
                "SELECT _window._first, _window._last, {columns}\n  FROM {from}\n  WHERE {place} AND {filters}"
            )
        };
        let (joins, joined) = (self.sources.joins(&scope.joins)?, scope.joins.len());
        let everywhere = select(&columns, &format!("{from}{joins}"), "$region = ''");
        let Some(region) = &fact.region else { return Ok(everywhere) };
        let code = scope.expand(name, region)? + "::VARCHAR";
        let places = format!("\n  LEFT JOIN _places ON _places._code = {code}");
        // Where the row itself has the region, only the rows inside are joined to anything else.
        let from = if Scope::own(self.model, name, region).is_ok() {
            format!("{from}{places}{joins}")
        } else {
            format!("{from}{joins}{}{places}", self.sources.joins(&scope.joins[joined..])?)
        };
        let inside = format!("coalesce(_places._is_inside, starts_with({code}, $region))");
        if self.query.by_region {
            columns.push(format!(
                "coalesce(_places._region, CASE WHEN list_contains((SELECT _regions FROM _known), {0}) \
                 IS NOT FALSE THEN {0} END) AS region",
                periods::by_digits(&format!("(CASE WHEN _places._region IS NULL THEN {code} END)"))
            ));
            return Ok(select(&columns, &from, &format!("($region = '' OR {inside})")));
        }
        // The optimizer keeps one branch, so the joins to the region run only when one is asked for.
        let within = select(&columns, &from, &format!("$region <> '' AND {inside}"));
        Ok(format!("{everywhere}\n  UNION ALL {within}"))
    }
}

/// Keeps a test of a joined fact from turning its outer join into an inner one, which DuckDB would reorder. It takes
/// `_days` for a few rows, and so would pair every resident with every day before it reads the flow.
fn after_joins(fact: &str, test: String) -> String {
    if test.contains(&format!("\"{fact}/")) {
        format!("CASE WHEN _window._day IS NOT NULL THEN {test} END")
    } else {
        test
    }
}

/// From each person's part in a measure: how many have one, and the two largest.
fn contributors(name: &str, part: &str) -> String {
    format!(
        "count(CASE WHEN {part} <> 0 THEN _person END) AS \"{name}#people\", \
         max(abs({part})::DOUBLE, 2) AS \"{name}#largest\""
    )
}

/// The columns to group by, and the conditions of the filters.
pub(super) fn dimensions(
    scope: &mut Scope<'_>,
    fact: &str,
    query: &Query,
) -> Result<(Vec<String>, Vec<String>), String> {
    let (mut columns, mut filters) = (Vec::new(), Vec::new());
    for name in &query.by {
        columns.push(format!("{} AS \"{name}\"", scope.dimension(fact, name)?));
    }
    for filter in &query.filters {
        filters.push(filter.test(scope, fact)?);
    }
    Ok((columns, filters))
}

impl Filter {
    pub(super) fn test(&self, scope: &mut Scope<'_>, fact: &str) -> Result<String, String> {
        let value = scope.dimension(fact, &self.dimension)?;
        let test = format!("{value} IN ({})", join(&self.values, ", ", |it| literal(it)));
        let opposite = if self.keeps_unknown { "NOT TRUE" } else { "FALSE" };
        Ok(if self.negated { format!("({test}) IS {opposite}") } else { test })
    }
}

/// Whether a row counts for a measure, and with what value.
pub(crate) fn operands(scope: &mut Scope<'_>, base: &Base<'_>) -> Result<(String, String), String> {
    let condition =
        scope.expand(base.fact_name, base.measure.filter.as_deref().unwrap_or("true"))?;
    let value = scope.expand(base.fact_name, base.measure.sql.as_deref().unwrap_or("1"))?;
    let is_counted = matches!(base.measure.is, Aggregate::Count | Aggregate::Distinct);
    Ok((condition, if is_counted { value } else { value + "::DOUBLE" }))
}

/// Joins a row to its windows. A flow is a hash join by day, so its cost is linear in the history.
pub(crate) fn window(scope: &mut Scope<'_>, base: &Base<'_>) -> Result<String, String> {
    let mut own = |sql: &str| scope.expand(base.fact_name, sql);
    Ok(match base.timing() {
        Timing::Flow(day) => format!("_days AS _window ON _window._day = {}", own(&day)?),
        Timing::Stock { from, until } => format!(
            "_ends AS _window ON (_window._day < {} OR _window._day >= {}) IS NOT TRUE",
            own(from.as_deref().unwrap_or("NULL"))?,
            own(until.as_deref().unwrap_or("NULL"))?,
        ),
        Timing::Current => "_ends AS _window ON _window._day = local_day()".to_owned(),
    })
}

pub(super) fn is_integer(measure: &Measure) -> bool {
    match measure.is {
        Aggregate::Sum => matches!(measure.format, Some(Format::Count | Format::Yuan)),
        other => matches!(other, Aggregate::Count | Aggregate::Distinct),
    }
}

fn aggregate(measure: &Measure, value: &str) -> String {
    match measure.is {
        Aggregate::Count => format!("count({value})"),
        Aggregate::Distinct => format!("count(DISTINCT {value})"),
        Aggregate::Mean => format!("favg({value})"),
        Aggregate::Quantile => {
            format!("quantile_cont({value}, {})", measure.at.unwrap_or_default())
        }
        Aggregate::Min => format!("min({value})"),
        Aggregate::Max => format!("max({value})"),
        _ if is_integer(measure) => format!("fsum({value})::BIGINT"),
        _ => format!("fsum({value})"),
    }
}
