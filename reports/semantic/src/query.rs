//! A question to the model, and how it is read from named arguments.

use crate::compile::SUFFIXES;
use crate::scope::Scope;
use crate::validate::require;
use crate::{Error, Model};
use schema::calendar::days_in_month;
use std::collections::{BTreeMap, BTreeSet};

pub const PERIODS: &[&str] = &["month", "quarter", "year", "ytd", "week", "day"];
pub const LEVELS: &[&str] = &["street", "community", "district", "city", "province"];
pub const PERIODS_MAX: u16 = 400;
/// The arguments of a query.
pub const ARGUMENTS: &[&str] = &[
    "measures", "by", "filter", "compare", "total", "level", "region", "period", "periods",
    "since", "until",
];
const MEASURES_MAX: usize = 32;
const DIMENSIONS_MAX: usize = 6;
const FILTERS_MAX: usize = 8;
const ARGUMENT_BYTES_MAX: usize = 4_096;

/// What decides the SQL of a question. Region, level and dates are parameters of that SQL.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Query {
    pub measures: Vec<String>,
    pub by: Vec<String>,
    pub filters: Vec<Filter>,
    /// Groups by the regions of `$level`.
    pub by_region: bool,
    pub axis: Axis,
    /// Flows count from January, whatever the period.
    pub from_january: bool,
    pub compare: BTreeSet<Comparison>,
    /// Adds a row over all groups to each period.
    pub total: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Filter {
    pub dimension: String,
    pub values: Vec<String>,
    pub negated: bool,
    /// Rows whose value is unknown pass `!=`, but not `<>`.
    pub keeps_unknown: bool,
}

/// The periods of a result, which end with `$until`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Axis {
    /// One `$period`.
    #[default]
    One,
    /// `$periods` of them.
    Count,
    /// All from `$since`.
    Since,
    /// One span from `$since`.
    Span,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Comparison {
    Previous,
    LastYear,
    Target,
}

pub(crate) fn check_choice(what: &str, given: &str, choices: &[&str]) -> Result<(), String> {
    if choices.contains(&given) {
        return Ok(());
    }
    Err(format!("{what} is one of {}, not `{given}`", choices.join(", ")))
}

fn split(text: &str, separators: &[char]) -> Vec<String> {
    text.split(separators).map(str::trim).filter(|it| !it.is_empty()).map(str::to_owned).collect()
}

impl Query {
    /// Takes the query out of the arguments, and leaves the parameters of its SQL.
    pub fn take(given: &mut BTreeMap<String, String>) -> Result<Self, Error> {
        Self::read(given).map_err(Error::query)
    }

    fn read(given: &mut BTreeMap<String, String>) -> Result<Self, String> {
        for (name, text) in &*given {
            if text.len() > ARGUMENT_BYTES_MAX || text.contains('\0') {
                return Err(format!("`{name}` takes a text of up to {ARGUMENT_BYTES_MAX} bytes"));
            }
        }
        given.retain(|_, text| !text.trim().is_empty());
        let mut list =
            |name: &str, separators| split(&given.remove(name).unwrap_or_default(), separators);
        let commas = &[',', '，'];
        let mut query =
            Self { measures: list("measures", commas), by: list("by", commas), ..Self::default() };
        for word in list("compare", commas) {
            query.compare.insert(match word.as_str() {
                "previous" => Comparison::Previous,
                "last_year" => Comparison::LastYear,
                "target" => Comparison::Target,
                _ => {
                    return Err(format!(
                        "compare takes previous, last_year and target, not `{word}`"
                    ));
                }
            });
        }
        for text in list("filter", &[';', ',']) {
            query.filters.push(Filter::parse(&text)?);
        }
        if let Some(total) = given.remove("total") {
            check_choice("total", &total, &["true", "false"])?;
            query.total = total == "true";
        }
        if query.measures.len() > MEASURES_MAX {
            return Err(format!("a query may have {MEASURES_MAX} measures"));
        }
        query.by_region = given.contains_key("level");
        query.axis = match ["since", "period", "periods"].map(|name| given.contains_key(name)) {
            [true, _, true] => return Err("pass `since` or `periods`, not both".into()),
            [true, true, _] => Axis::Since,
            [true, false, _] => Axis::Span,
            [_, _, true] => Axis::Count,
            _ => Axis::One,
        };
        expand_dates(given);
        Ok(query)
    }

    pub(crate) fn is_grouped(&self) -> bool {
        self.by_region || !self.by.is_empty()
    }
}

/// Replaces a year, quarter or month in `since` by its first day, and in `until` by its last.
pub fn expand_dates(given: &mut BTreeMap<String, String>) {
    for (name, end) in [("since", 0), ("until", 1)] {
        if let Some(text) = given.get_mut(name)
            && let Some(days) = first_and_last_day(text.trim())
        {
            text.clone_from(&days[end]);
        }
    }
}

/// Of `2026`, `2026-Q1` or `2026-03`.
fn first_and_last_day(text: &str) -> Option<[String; 2]> {
    let (year, rest) = text.split_at_checked(4)?;
    let (first, last) = match rest.as_bytes() {
        [] => (1, 12),
        [b'-', b'Q', quarter @ b'1'..=b'4'] => ((quarter - b'0') * 3 - 2, (quarter - b'0') * 3),
        [b'-', _, _] => {
            rest[1..].parse().ok().filter(|it| (1..=12).contains(it)).map(|it| (it, it))?
        }
        _ => return None,
    };
    let days = days_in_month(year.parse().ok()?, last);
    Some([format!("{year}-{first:02}-01"), format!("{year}-{last:02}-{days}")])
}

impl Filter {
    fn parse(text: &str) -> Result<Self, String> {
        let (name, rest) = text.split_at(text.find(['=', '!', '<']).unwrap_or(text.len()));
        let signed = |sign| Some((sign, split(rest.strip_prefix(sign)?, &['|'])));
        let (sign, values) = ["=", "!=", "<>"].into_iter().find_map(signed).unwrap_or_default();
        if values.is_empty() {
            return Err(format!("a filter is `dimension=a|b` or `dimension!=a`, not `{text}`"));
        }
        let dimension = name.trim().to_owned();
        Ok(Self { dimension, values, negated: sign != "=", keeps_unknown: sign == "!=" })
    }
}

impl Model {
    pub(crate) fn check_query(&self, query: &Query) -> Result<(), String> {
        require(!query.measures.is_empty(), "name at least one measure in `measures`")?;
        if query.by.len() > DIMENSIONS_MAX || query.filters.len() > FILTERS_MAX {
            return Err(format!(
                "a query may have {DIMENSIONS_MAX} dimensions and {FILTERS_MAX} filters"
            ));
        }
        let lacks_period =
            query.axis == Axis::Span && query.compare.contains(&Comparison::Previous);
        require(!lacks_period, "a span has no previous period: pass `period`")?;
        query.measures.iter().try_for_each(|name| self.measure(name).map(drop))?;
        for name in query.by.iter().filter(|name| !self.dimensions().contains_key(*name)) {
            for (argument, words) in [("level", LEVELS), ("period", PERIODS)] {
                require(
                    !words.contains(&name.as_str()),
                    &format!("to group by {name}, pass {argument}={name}"),
                )?;
            }
            self.dimension(name)?;
        }
        for filter in &query.filters {
            let dimension = self.dimension(&filter.dimension)?;
            let known = || dimension.values.iter().map(|it| it.0.as_str());
            let is_closed = dimension.codes.is_none() && !dimension.values.is_empty();
            if let Some(value) =
                filter.values.iter().find(|value| is_closed && known().all(|it| it != *value))
            {
                let (name, known) = (&filter.dimension, known().collect::<Vec<_>>().join(", "));
                return Err(format!(
                    "no value of `{name}` is called `{value}`: use one of {known}"
                ));
            }
        }
        for base in self.bases(&query.measures) {
            let refused = |reason: String| format!("measure `{}`: {reason}", base.name);
            for name in query.by.iter().chain(query.filters.iter().map(|it| &it.dimension)) {
                Scope::new(self).dimension_source(base.fact_name, name).map_err(refused)?;
            }
            if query.by_region && base.fact.region.is_none() {
                return Err(refused(format!(
                    "fact `{}` has no region to group by",
                    base.fact_name
                )));
            }
        }
        self.check_column_names(query)
    }

    fn check_column_names(&self, query: &Query) -> Result<(), String> {
        let mut names = BTreeSet::new();
        if let Some(name) =
            query.by.iter().chain(&query.measures).find(|it| !names.insert(it.as_str()))
        {
            return Err(format!("`{name}` is named twice"));
        }
        let measures = self.closure(&query.measures);
        names.extend(measures.iter().map(|it| it.0));
        for name in names {
            let stems = SUFFIXES.iter().filter_map(|suffix| name.strip_suffix(suffix));
            if let Some(stem) =
                stems.into_iter().find(|stem| measures.iter().any(|it| it.0 == *stem))
            {
                return Err(format!(
                    "`{name}` is also the name of a column of `{stem}`: rename it"
                ));
            }
        }
        Ok(())
    }
}
