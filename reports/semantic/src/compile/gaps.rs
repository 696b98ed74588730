//! Finds the months and streets for which no list has come, and the streets whose lists lack a column.
//!
//! A month, street and benefit is covered if `list_coverage` says so, or if it has rows that are no strays of another
//! month's list. The gaps of a whole fact are one check, so that they are cached until its tables change.

use super::Compiler;
use crate::definition::Lists;
use crate::lexer::{join, literal};
use crate::model::{Base, Timing};
use crate::scope::Scope;
use schema::sql::identifier;

/// Months before that are not judged, so that a mistyped year costs nothing.
const YEARS_JUDGED: u8 = 10;
/// It stands for the whole district, and for rows without a street.
const ANY_STREET: &str = "'-'";
/// Gives the expressions of a fact a day to join by.
pub(super) const TODAY: &str = " CROSS JOIN (SELECT local_day() AS _day, 0 AS _day_number) _window";

/// The streets with homes, and the others of their districts.
const STREETS: &str = "SELECT _street FROM (SELECT street_of(community) AS _street FROM v_grid \
    UNION SELECT code12 FROM region WHERE coalesce(valid_to >= local_day(), true) AND current_region(code12) = code12 \
    AND left(code12, 6) IN (SELECT left(community, 6) FROM v_grid)) \
    WHERE length(_street) = 12 AND regexp_full_match(_street, '[0-9]*000') AND NOT ends_with(_street, '000000')";

/// The columns of `_checks` that have a fact's gaps.
pub(super) struct Gaps {
    /// For each month `#` and its number, then each street with a gap, after `m` for missing or `p` for partial. It is
    /// a text because a city's engine has no functions of lists.
    list: String,
    /// All streets, each after an `s`.
    streets: String,
    /// The number of the first month that is judged. A fact without dates has none, and all its gaps are in month 0.
    since: Option<String>,
    is_sparse: bool,
    /// A month without a list may still have some of the measure's rows: it has a date of its own, or the list is that
    /// of only one of its parts.
    is_never_missing: bool,
}

fn month_number(day: &str) -> String {
    format!("(year({day}) * 12 + month({day}))")
}

/// The slots with the checks, and with what the tests of gaps read of them. Planning takes longer than a small query,
/// so each part is written once, and only if it is read. `date_diff` spares the lookup tables of `year` and `month`.
pub(super) fn checked_slots(windows: &[String], statuses: &str) -> String {
    let mut slots = "_slots, _checks".to_owned();
    if !windows.is_empty() {
        let [first, last] = ["_first", "_last"]
            .map(|day| format!("date_diff('month', DATE '2000-01-01', {day}) + {}", 2000 * 12 + 1));
        slots = format!(
            "(SELECT *, {} FROM (SELECT *, {first} AS _first_month, {last} AS _last_month FROM {slots}))",
            windows.join(", ")
        );
    }
    if statuses.contains("_prefix") {
        slots = format!("{slots}, (SELECT {} AS _prefix)", street_prefix("$region::VARCHAR"));
    }
    slots
}

/// The digits with which the codes of a region's streets begin.
pub(super) fn street_prefix(region: &str) -> String {
    format!(
        "regexp_replace(left(CASE WHEN length({region}) > 9 AND NOT ends_with({region}, '000') \
         THEN street_of({region}) ELSE {region} END, 9), '^(?:(..)0000000|(....)00000|(......)000)$', '\\1\\2\\3')"
    )
}

impl Gaps {
    /// Two columns for a dated fact: the part of the list that is about a slot, and the number of its months.
    fn window(&self) -> Option<String> {
        let (gaps, since) = (&self.list, self.since.as_ref()?);
        let (first, last) = (format!("greatest(_first_month, {since})"), "_last_month");
        // The number of characters before a month, or all if it is not there.
        let before = |month: &str| {
            format!("(strpos({gaps} || '#' || {month}::VARCHAR, '#' || {month}::VARCHAR) - 1)")
        };
        let (start, end) = (before(&first), before(&format!("({last} + 1)")));
        Some(format!(
            "CASE WHEN {first} <= {last} THEN right(left({gaps}, {end}), {end} - {start}) END AS {gaps}_within, \
             {last} - {first} + 1 AS {gaps}_months"
        ))
    }

    /// The conditions that nothing, and that not everything, is known of a window and the streets with a prefix.
    pub(super) fn tests(&self, prefix: &str) -> [String; 2] {
        let Self { list: gaps, streets, .. } = self;
        let prefix = if self.is_sparse { "''" } else { prefix };
        let (within, months) = match self.since {
            Some(_) => (format!("{gaps}_within"), format!("{gaps}_months")),
            None => (gaps.clone(), "1".to_owned()),
        };
        // How often a letter stands before the prefix, times their length.
        let count = |text: &str, letter: char| {
            format!("(length({text}) - length(replace({text}, '{letter}' || {prefix}, '')))")
        };
        [
            if self.is_never_missing {
                "false".to_owned()
            } else {
                format!("nullif({}, 0) = {months} * {}", count(&within, 'm'), count(streets, 's'))
            },
            format!("(strpos(replace({within}, 'p', 'm'), 'm' || {prefix}) > 0) IS TRUE"),
        ]
    }
}

impl Compiler<'_> {
    /// The gaps of a measure's own fact and, for a stock, of the undated facts that it reads.
    pub(super) fn gaps(&mut self, base: &Base<'_>, scope: &Scope<'_>) -> Result<Vec<Gaps>, String> {
        let mut names = vec![base.fact_name];
        names.extend(scope.needs.iter().map(|it| it.0.as_str()).filter(|_| !base.is_flow()));
        names.sort_unstable();
        names.dedup();
        let mut all = Vec::new();
        for name in names {
            let fact = self.model.fact(name)?;
            let is_own_flow = name == base.fact_name && matches!(base.timing(), Timing::Flow(_));
            if let Some(lists) =
                fact.lists.as_ref().filter(|_| is_own_flow || fact.date().is_none())
            {
                all.push(self.gaps_of(name, lists, base)?);
                let model = self.model;
                for part in model.bases(&base.measure.includes) {
                    if part.fact_name == name {
                        let gaps = self.gaps_of(name, lists, &part)?;
                        all.push(Gaps { is_never_missing: true, ..gaps });
                    }
                }
            }
        }
        for window in all.iter().filter_map(Gaps::window) {
            if !self.gap_windows.contains(&window) {
                self.gap_windows.push(window);
            }
        }
        all.extend(self.empty_columns(base, scope)?);
        Ok(all)
    }

    /// For each column that a measure or a filter needs, the streets in which no row has it.
    fn empty_columns(&mut self, base: &Base<'_>, scope: &Scope<'_>) -> Result<Vec<Gaps>, String> {
        let mut filtered = Scope::new(self.model);
        for filter in &self.query.filters {
            filter.test(&mut filtered, base.fact_name)?;
        }
        let (summed, mut all) = (self.summed(base), Vec::new());
        for (name, column, _) in scope.needs.union(&filtered.needs).filter(|it| it.2) {
            let fact = self.model.fact(name)?;
            // The streets of a flow's rows are too costly to look up once more for each column.
            let is_judged = name == base.fact_name
                && !base.is_flow()
                && fact.expects(column)
                && !summed.contains(column);
            let rows = match (fact.known_in.get(column), &fact.region) {
                (Some(sql), _) => self.sources.query(sql)?,
                (None, Some(region)) if is_judged => {
                    let mut own = Scope::new(self.model);
                    let region = own.expand(name, region)?;
                    format!(
                        "SELECT {region}, \"{name}\".{} IS NOT NULL FROM {}{TODAY}{}",
                        identifier(column),
                        self.sources.aliased(name)?,
                        self.sources.joins(&own.joins)?
                    )
                }
                _ => continue,
            };
            let list = self.check(format!(
                "(SELECT string_agg('s' || _street || CASE WHEN _has THEN '' ELSE 'm' || _street END, '' ORDER BY _street) \
                 FROM (SELECT CASE WHEN regexp_full_match(_own, '[0-9]+') THEN _own ELSE {ANY_STREET} END AS _street, \
                 bool_or(_any) AS _has FROM (SELECT street_of(_place) AS _own, _any \
                 FROM (SELECT _code::VARCHAR AS _place, bool_or(_known) AS _any FROM ({rows}) _in(_code, _known) GROUP BY 1)) \
                 GROUP BY 1) WHERE _has OR _street <> {ANY_STREET})"
            ));
            let streets = list.clone();
            all.push(Gaps {
                list,
                streets,
                since: None,
                is_sparse: false,
                is_never_missing: false,
            });
        }
        Ok(all)
    }

    /// Defines `_covered_NAME`: by month, street and benefit, whether it is covered and whether rows were left out.
    fn define_covered(&mut self, name: &str, lists: &Lists) -> Result<String, String> {
        let (fact, table) = (self.model.fact(name)?, format!("_covered_{name}"));
        if self.sources.tables.iter().any(|it| it.starts_with(&format!("{table} "))) {
            return Ok(table);
        }
        let mut recorded = format!(
            "SELECT month, region, benefit, covered, stray_rows, left_out FROM list_coverage WHERE table_name = {}",
            literal(&lists.table)
        );
        if let Some(sql) = &lists.also {
            let also = self.sources.query(sql)?;
            recorded =
                format!("{recorded} UNION ALL BY NAME SELECT *, true AS covered FROM ({also})");
        }
        let undated = if fact.date().is_some() { "NULL" } else { "0" };
        let mut parts = vec![format!(
            "SELECT coalesce({}, {undated}) AS _month, region AS _code, coalesce(benefit, '*') AS _benefit, covered, \
             -stray_rows AS _rows, left_out FROM ({recorded})",
            month_number("try_strptime(month, '%Y-%m')")
        )];
        if let Some(day) = fact.date() {
            let mut scope = Scope::new(self.model);
            let region = fact.region.as_deref().filter(|_| !lists.sparse).unwrap_or("NULL");
            let (region, day) = (scope.expand(name, region)?, Scope::own(self.model, name, &day)?);
            let benefit = lists
                .benefit
                .as_deref()
                .map_or_else(|| "'*'".to_owned(), |it| format!("\"{name}\".{}", identifier(it)));
            let rows = format!(
                "SELECT {} AS _month, {region}::VARCHAR AS _code, coalesce({benefit}, '*') AS _benefit, count(*) AS _rows \
                 FROM (SELECT *, {day} AS _day FROM {}) AS \"{name}\"{} WHERE _window._day <= local_day() GROUP BY ALL",
                month_number("_window._day"),
                self.sources.aliased(name)?,
                self.sources.joins(&scope.joins)?,
            );
            parts.push(rows.replace("_window._day", &format!("\"{name}\"._day")));
        }
        let streets = if lists.sparse { String::new() } else { format!(" UNION ALL {STREETS}") };
        self.sources.tables.push(format!(
            "{table} AS MATERIALIZED (SELECT _month, _street, _benefit, \
             coalesce(bool_or(covered), false) OR coalesce(sum(_rows), 0) > 0 AS _has, coalesce(max(left_out), 0) > 0 AS _lacks \
             FROM (SELECT {ANY_STREET} AS _street{streets}) LEFT JOIN (SELECT *, street_of(_code) AS _own FROM ({})) \
             ON _street = {ANY_STREET} OR _code = '*' OR _own = _street GROUP BY ALL)",
            parts.join(" UNION ALL BY NAME ")
        ));
        Ok(table)
    }

    /// The joins and the conditions of a measure and its query that depend on the benefit alone.
    fn benefits(
        &mut self,
        name: &str,
        column: &str,
        base: &Base<'_>,
    ) -> Result<(String, String), String> {
        let (own, mut scope) =
            (format!("\"{name}\".{}", identifier(column)), Scope::new(self.model));
        let filter = base.measure.filter.as_deref().unwrap_or("true");
        let first = filter
            .split(" AND ")
            .next()
            .filter(|_| !filter.contains(" OR ") && !filter.contains(" BETWEEN "));
        let tests = |scope: &mut Scope<'_>| -> Vec<Option<String>> {
            let filters = self.query.filters.iter().map(|it| it.test(scope, name).ok());
            let mut tests: Vec<_> = filters.collect();
            tests.push(scope.expand(name, first.unwrap_or(filter)).ok());
            tests
        };
        let all = tests(&mut scope);
        let (joins, others): (Vec<_>, Vec<_>) =
            scope.joins.into_iter().partition(|it| it.foreign_key == format!("({own})"));
        let is_of_benefit = |test: &String| {
            !test.replace(&own, "").contains(&format!("\"{name}\"."))
                && others.iter().all(|it| !test.contains(&format!("\"{}\".", it.path)))
        };
        let tests: Vec<_> = all.into_iter().flatten().filter(is_of_benefit).collect();
        Ok((self.sources.joins(&joins)?, join(tests, "", |it| format!(" AND {it}"))))
    }

    fn gaps_of(&mut self, name: &str, lists: &Lists, base: &Base<'_>) -> Result<Gaps, String> {
        let (covered, is_dated) =
            (self.define_covered(name, lists)?, self.model.fact(name)?.date().is_some());
        let (mut chosen, mut lapses) = (format!("FROM {covered}"), "");
        if let Some(column) = &lists.benefit {
            let (joins, tests) = self.benefits(name, column, base)?;
            chosen = format!(
                "SELECT \"{name}\".* FROM (SELECT *, _benefit AS {} FROM {covered}) AS \"{name}\"{joins} \
                 WHERE _benefit = '*' OR true{tests}",
                identifier(column)
            );
            // A benefit that is paid month after month, and then not.
            lapses = " UNION ALL SELECT _month + 1, _street, NULL, true FROM _chosen WHERE _has AND _benefit <> '*' \
                 WINDOW _series AS (PARTITION BY _street, _benefit ORDER BY _month) \
                 QUALIFY coalesce(lead(_month) OVER _series > _month + 1, true) \
                 AND (lead(_month) OVER _series = _month + 2 OR lag(_month) OVER _series = _month - 1)";
        }
        let today = month_number("local_day()");
        let since =
            format!("(SELECT greatest(min(_month), {today} - 12 * {YEARS_JUDGED}) FROM {covered})");
        let months = if is_dated {
            let judged = format!("unnest(range({today} - 12 * {YEARS_JUDGED}, {today} + 1))");
            format!("FROM (SELECT {judged} AS _at) WHERE _at >= {since}")
        } else {
            "SELECT 0 AS _at".to_owned()
        };
        let gaps = format!(
            "(WITH _chosen AS ({chosen}) \
             SELECT string_agg(if(_street = {ANY_STREET}, '#' || _at::VARCHAR, '') \
             || CASE WHEN NOT _known THEN 'm' || _street WHEN _open THEN 'p' || _street ELSE '' END, '' ORDER BY _at, _street) FROM (\
             SELECT _at, _street, coalesce(bool_or(_has AND _month = _at), false) AS _known, bool_or(_lacks) AS _open \
             FROM (SELECT DISTINCT _street FROM {covered}) CROSS JOIN ({months}) \
             LEFT JOIN (SELECT _month, _street AS _in, _has, _lacks FROM _chosen{lapses}) \
             ON _in = _street AND coalesce(_month, _at) = _at GROUP BY ALL))"
        );
        Ok(Gaps {
            list: self.check(gaps),
            streets: self
                .check(format!("(SELECT string_agg('s' || _street, '' ORDER BY _street) FROM (SELECT DISTINCT _street FROM {covered}))")),
            since: is_dated.then(|| self.check(since)),
            is_sparse: lists.sparse,
            is_never_missing: is_dated && base.measure.date().is_some(),
        })
    }
}
