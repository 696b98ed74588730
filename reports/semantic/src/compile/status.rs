//! Decides whether a measure is known in a window.

use super::gaps::{Gaps, street_prefix};
use super::scan::{dimensions, operands};
use super::{Check, Compiler};
use crate::lexer::{join, literal};
use crate::model::{Base, Timing};
use crate::scope::{Scope, fact_of};
use crate::{Aggregate, Fact, Words};
use schema::sql::identifier;

/// The statuses of a figure with their Chinese and English names. All but the last two mean NULL.
pub(super) const STATUSES: [(&str, &str, &str); 9] = [
    ("missing", "缺少数据", "input missing"),
    ("stale", "数据已过期", "input stale"),
    ("duplicate_key", "关联的键不唯一", "join key not unique"),
    ("no_region", "数据不分地区", "not recorded by region"),
    ("no_history", "没有当时的记录", "no records of that time"),
    ("future", "尚未到来", "in the future"),
    ("hidden", "不予公布", "hidden"),
    ("partial", "不完整", "incomplete"),
    ("ok", "完整", "complete"),
];

/// A figure is complete if this share of the rows has each value that it needs.
const COMPLETE_SHARE: f64 = 0.99;

/// The statuses of a figure that rests on a partly filled column, by tenths.
pub(super) fn coverage_statuses() -> impl Iterator<Item = (String, Words)> {
    (0..100).step_by(10).map(|from| {
        let range = format!("{from}–{}%", from + 9);
        (
            format!("filled_{from}"),
            Words::new(format!("仅 {range} 已填"), format!("only {range} filled in")),
        )
    })
}

/// That status for the least of these shares; NULL if the figure is complete.
pub(super) fn coverage_status(shares: &str) -> String {
    format!(
        "CASE WHEN least({shares}) < {COMPLETE_SHARE} THEN 'filled_' || (floor(least({shares}) * 10)::INT * 10)::VARCHAR END"
    )
}

/// The codes that a column of a register can have, unless they are numbers.
fn codes(fact: &Fact, column: &str) -> Option<String> {
    let table = fact.required_inputs().first()?.split(' ').next()?;
    let codes = &schema::dictionary::column(table, column)?.codes;
    let is_register = schema::civil::table(table)?.mode == schema::table::Mode::Reference;
    (is_register && codes.iter().any(|it| it.value.starts_with(char::is_alphabetic)))
        .then(|| join(codes, ", ", |it| literal(&it.value)))
}

/// A share of known words that is complete only if all are known.
fn strict(share: &str) -> String {
    format!("CASE WHEN {share} < 1 THEN greatest(least({share}, 0.9), 0.01) END")
}

impl Compiler<'_> {
    /// The columns that a sum adds up and its condition does not read. Their coverage is that of each figure's own
    /// rows, except in a protected figure, where it would describe a few people.
    pub(super) fn summed(&self, base: &Base<'_>) -> Vec<String> {
        if base.measure.is != Aggregate::Sum || self.is_protected(base) {
            return Vec::new();
        }
        let [values, conditions] = [&base.measure.sql, &base.measure.filter].map(|sql| {
            let mut scope = Scope::new(self.model);
            let expanded = scope.expand(base.fact_name, sql.as_deref().unwrap_or("true"));
            expanded.map_or_default(|_| scope.needs)
        });
        let own = values.difference(&conditions).filter(|(fact, column, in_all)| {
            fact == base.fact_name && *in_all && base.fact.expects(column)
        });
        own.map(|it| it.1.clone()).collect()
    }

    /// The least share of rows in which a column that the measure needs is filled.
    fn coverage(&mut self, base: &Base<'_>, scope: &Scope<'_>) -> Result<String, String> {
        let mut needs: Vec<_> = scope
            .needs
            .iter()
            .map(|(fact, name, in_all)| {
                (fact.as_str(), name, format!("\"{fact}\".{}", identifier(name)), *in_all)
            })
            .collect();
        let dates = [&base.measure.time, &base.measure.day, &base.fact.time, &base.fact.day];
        if let Some(date) = dates.into_iter().flatten().next() {
            // A measure's own date is that of a step which not every row has reached.
            needs.push((
                base.fact_name,
                date,
                Scope::own(self.model, base.fact_name, date)?,
                base.measure.date().is_none(),
            ));
        }
        let (mut shares, summed) = (vec!["1::DOUBLE".to_owned()], self.summed(base));
        for (name, column, value, in_all) in needs {
            let fact = self.model.fact(name)?;
            let sql = if let Some(sql) = fact.coverage.get(column) {
                self.sources.query(sql)?
            } else if fact.complete || fact.key.as_ref() == Some(column) {
                continue;
            } else if in_all
                && fact.expects(column)
                && !(name == base.fact_name && summed.contains(column))
            {
                format!(
                    "SELECT count({value}) / nullif(count(*), 0) FROM {}",
                    self.sources.aliased(name)?
                )
            } else {
                format!(
                    "SELECT max(({value} IS NOT NULL)::INT) FROM {}",
                    self.sources.aliased(name)?
                )
            };
            shares.push(self.check(format!("({sql})::DOUBLE")));
            if let Some(codes) = codes(fact, column).filter(|_| !fact.coverage.contains_key(column))
            {
                let known = format!("avg((nullif({value}::VARCHAR, '') IN ({codes}))::INT)");
                let rows = self.sources.aliased(name)?;
                shares.push(self.check(format!("(SELECT {} FROM {rows})::DOUBLE", strict(&known))));
            }
        }
        Ok(format!("least({})", shares.join(", ")))
    }

    /// Three columns of `_state`: why the measure is unknown, whether its records begin within the window, and its
    /// coverage. With them come the gaps that are left to judge for each region.
    pub(super) fn status(&mut self, base: &Base<'_>) -> Result<(String, Vec<Gaps>), String> {
        let name = base.fact_name;
        let mut cases = vec![("_last > local_day()".to_owned(), "future")];
        cases.extend(self.faults(name, base, false)?);
        let mut scope = Scope::new(self.model);
        operands(&mut scope, base)?;
        let coverage = self.coverage(base, &scope)?;
        cases.push((format!("{coverage} = 0"), "missing"));
        for (fact, column, _) in &scope.needs {
            if let Some(sql) = self.model.fact(fact)?.column_known_from.get(column) {
                let first = format!("({})::DATE", self.sources.query(sql)?);
                cases.push((format!("_last < {}", self.check(first)), "no_history"));
            }
        }
        let mut gaps = self.gaps(base, &scope)?;
        dimensions(&mut scope, name, self.query)?;
        let always = if self.query.by_region { usize::MAX } else { scope.joins.len() };
        match &base.fact.region {
            Some(region) => drop(scope.expand(name, region)?),
            None => cases.push(("$region <> ''".to_owned(), "no_region")),
        }
        for (at, joined) in scope.joins.iter().enumerate() {
            let guard = if at < always { "" } else { "$region <> '' AND " };
            let faults = self.faults(fact_of(&joined.path), base, true)?;
            cases.extend(
                faults.into_iter().map(|(test, status)| (format!("{guard}{test}"), status)),
            );
        }
        let first_day = match base.timing() {
            Timing::Current => "local_day()".to_owned(),
            Timing::Flow(day) => {
                let oldest = match &base.fact.time {
                    Some(time) => format!("local_day(min({time}))"),
                    None => format!("min({})", base.fact.date().unwrap_or(day)),
                };
                self.over_fact(name, &oldest)?
            }
            Timing::Stock { from: Some(from), .. } => {
                self.over_fact(name, &format!("min(coalesce({from}, DATE '-infinity'))"))?
            }
            Timing::Stock { .. } => "NULL".to_owned(),
        };
        cases.push((format!("_last < {first_day}"), "no_history"));
        let tests: Vec<_> = gaps.iter().map(|it| it.tests("_prefix")).collect();
        cases.extend(tests.iter().map(|it| (it[0].clone(), "missing")));
        let cases = join(cases, " ", |(test, status)| format!("WHEN {test} THEN '{status}'"));
        // The first row of a regular feed marks its start. That of a rare event does not.
        let is_regular = base.is_flow() && base.fact.stale_after_days.is_some();
        let mut starts = Vec::from_iter(is_regular.then_some(first_day));
        if let Some(sql) = &base.fact.partial_before {
            let first = format!("({})::DATE", self.sources.query(sql)?);
            starts.push(self.check(first));
        }
        let mut is_partial = join(starts, "", |day| format!("(_first < {day}) IS TRUE OR "));
        if !self.query.by_region {
            is_partial += &join(tests, "", |it| format!("{} OR ", it[1]));
            gaps.clear();
        }
        let columns = format!(
            "CASE {cases} END AS \"{0}#status\", {is_partial}false AS \"{0}#late\", {coverage} AS \"{0}#filled\"",
            base.name
        );
        Ok((columns, gaps))
    }

    /// Every slot with every group, and in it the statuses of the group's own streets.
    pub(super) fn grid(bases: &[Base<'_>], gaps: &[Vec<Gaps>]) -> String {
        let judged = bases.iter().zip(gaps).filter(|it| !it.1.is_empty());
        let statuses = join(judged, ", ", |(base, gaps)| {
            let [missing, partial] =
                [0, 1].map(|at| join(gaps, " OR ", |it| it.tests("_own")[at].clone()));
            format!(
                "coalesce(\"{0}#status\", CASE WHEN {missing} THEN 'missing' END) AS \"{0}#status\", \
                 \"{0}#late\" OR {partial} AS \"{0}#late\"",
                base.name
            )
        });
        if statuses.is_empty() {
            return "FROM _state, _groups".to_owned();
        }
        let prefix = street_prefix("coalesce(region, $region::VARCHAR)");
        format!(
            "SELECT * REPLACE ({statuses}) FROM _state, (SELECT *, {prefix} AS _own FROM _groups)"
        )
    }

    /// The conditions under which a fact cannot be used, each with its status.
    fn faults(
        &mut self,
        name: &str,
        base: &Base<'_>,
        is_joined: bool,
    ) -> Result<Vec<(String, &'static str)>, String> {
        let fact = self.model.fact(name)?;
        let mut faults = Vec::new();
        for input in fact.required_inputs() {
            let rows = self.sources.query(input)?;
            faults.push((self.check(format!("NOT EXISTS (SELECT 1 FROM {rows})")), "missing"));
        }
        if let (Some(days), Some(day)) =
            (fact.stale_after_days, fact.updated.clone().or_else(|| fact.date()))
        {
            // A mistyped date in the future must not keep a fact fresh.
            let newest = match fact.time.as_ref().filter(|_| fact.updated.is_none()) {
                Some(time) => format!(
                    "local_day(max(CASE WHEN ({time})::TIMESTAMP < utc_time(local_day() + 1) THEN {time} END))"
                ),
                None => {
                    format!("max(CASE WHEN ({day})::DATE <= local_day() THEN ({day})::DATE END)")
                }
            };
            let newest = self.over_fact(name, &newest)?;
            faults.push((format!("_last - {days} > {newest}"), "stale"));
            if base.is_flow()
                && !is_joined
                && fact.updated.is_none()
                && base.measure.date().is_none()
            {
                // A whole month behind the newest row has not been reported yet.
                faults.push((format!("_first > {newest} AND _last - 27 >= _first"), "stale"));
            }
        }
        if let Some(day) = fact.updated.as_ref().filter(|_| fact.has_spells()) {
            let oldest = self.over_fact(name, &format!("min(({day})::DATE)"))?;
            faults.push((format!("_last < {oldest}"), "no_history"));
        }
        // A flow has its own records of the time, and only looks up whom they are about.
        if let Some(sql) = fact.known_from.as_ref().filter(|_| !(is_joined && base.is_flow())) {
            let first = format!("({})::DATE", self.sources.query(sql)?);
            faults.push((format!("_last < {}", self.check(first)), "no_history"));
        }
        if let Some(key) = fact.key.as_ref().filter(|_| is_joined && !fact.has_spells()) {
            let repeats = format!("count({key}) > count(DISTINCT {key})");
            faults.push((self.over_fact(name, &repeats)?, "duplicate_key"));
        }
        Ok(faults)
    }

    fn over_fact(&mut self, fact: &str, aggregate: &str) -> Result<String, String> {
        let (value, rows) = (Scope::own(self.model, fact, aggregate)?, self.sources.aliased(fact)?);
        Ok(self.check(format!("(SELECT {value} FROM {rows})")))
    }

    /// The column of `_checks` that evaluates this subquery once.
    pub(super) fn check(&mut self, expression: String) -> String {
        if let Some(known) = self.checks.iter().find(|it| it.expression == expression) {
            return known.column.clone();
        }
        let (column, statement) =
            (format!("_check_{}", self.checks.len()), self.sources.select(&expression));
        self.checks.push(Check { column: column.clone(), expression, statement });
        column
    }
}
