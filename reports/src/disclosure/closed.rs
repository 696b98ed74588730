//! The values from which those choose who get figures only. With free ones, two reports could differ by one home,
//! one day or one birthday.

use crate::binding::{is_period, read_date, region_prefix};
use crate::calendar::{local_day, parse_date, parse_time, show_date, show_seconds};
use crate::{Parameter, ParameterKind};
use serde::Deserialize;

/// A list of values, or a rule that stands for one.
#[derive(Clone, Debug, Deserialize)]
#[serde(untagged)]
pub(crate) enum Closed {
    Steps(Steps),
    Values(Vec<Choice>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Steps {
    /// Whole regions, down to a street.
    Street,
    /// Whole regions, down to a community.
    Community,
    /// The first day of a month that is over.
    MonthStart,
    /// The last day of a month that is over; of a time, the moment after it.
    MonthEnd,
    /// As [`Self::MonthEnd`], but by default today, where a forecast begins.
    Today,
    /// A month or a year by its name, or all.
    Period,
    /// Any value: an assumption of a plan, which does not choose the people who are counted.
    Any,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(untagged)]
pub(crate) enum Choice {
    Number(i64),
    Text(String),
}

impl Closed {
    pub(super) fn fits(&self, kind: ParameterKind) -> bool {
        match self {
            Self::Values(values) => {
                matches!(kind, ParameterKind::Int | ParameterKind::Text | ParameterKind::Keys)
                    && !values.is_empty()
            }
            Self::Steps(Steps::Street | Steps::Community) => kind == ParameterKind::Region,
            Self::Steps(Steps::MonthStart | Steps::Today) => kind == ParameterKind::Date,
            Self::Steps(Steps::MonthEnd) => {
                matches!(kind, ParameterKind::Date | ParameterKind::Time)
            }
            Self::Steps(Steps::Any) => matches!(kind, ParameterKind::Int | ParameterKind::Keys),
            Self::Steps(Steps::Period) => kind == ParameterKind::Period,
        }
    }

    /// The text that is bound for what was given, or for nothing. None where it may not be asked.
    pub(super) fn settle(
        &self,
        parameter: &Parameter,
        given: Option<&str>,
        local_us: i64,
    ) -> Option<String> {
        let default = parameter.default.as_deref().unwrap_or_default();
        let text = given.unwrap_or(default);
        match self {
            Self::Values(values) => {
                let values: Vec<String> = values.iter().map(Choice::text).collect();
                let chosen = values.iter().find(|value| *value == text);
                chosen.or_else(|| values.first().filter(|_| given.is_none())).cloned()
            }
            Self::Steps(steps @ (Steps::Street | Steps::Community)) => {
                let prefix = region_prefix(text);
                let is_whole = match prefix.len() {
                    0 | 2 | 4 | 6 | 9 => true,
                    12 => *steps == Steps::Community,
                    _ => false,
                };
                (is_whole && prefix.bytes().all(|byte| byte.is_ascii_digit()))
                    .then(|| text.to_owned())
            }
            Self::Steps(Steps::Today) if read_date(text, local_us) == Some(local_day(local_us)) => {
                Some(text.to_owned())
            }
            Self::Steps(Steps::Any) => Some(text.to_owned()),
            Self::Steps(Steps::Period) => {
                let is_whole = matches!(text.len(), 0 | 4)
                    || text.len() == 7 && parse_date(&format!("{text}-01")).is_some();
                (is_whole && is_period(text)).then(|| text.to_owned())
            }
            Self::Steps(_) if parameter.kind == ParameterKind::Time => {
                Self::settle_moment(given, local_us)
            }
            Self::Steps(_) => self.settle_day(text, given.is_some(), local_us),
        }
    }

    /// A month is given by its name or by the day that stands for it. Where none is given it is the one of the default,
    /// if it is over; else the last that is.
    fn settle_day(&self, text: &str, is_given: bool, local_us: i64) -> Option<String> {
        let last = month_start(local_day(local_us)) - 1;
        let named = parse_date(&format!("{text}-01"));
        let day = named.or_else(|| read_date(text, local_us))?;
        let day = if is_given { day } else { day.min(last) };
        let stands = match self {
            Self::Steps(Steps::MonthStart) => month_start(day),
            _ if is_given || month_end(day) == day => month_end(day),
            _ => month_start(day) - 1,
        };
        let is_same = !is_given || named.is_some() || stands == day;
        (is_same && month_end(stands) <= last).then(|| show_date(stands))
    }

    /// The moment after a month that is over, by the month's name or as it is.
    fn settle_moment(given: Option<&str>, local_us: i64) -> Option<String> {
        let last = month_start(local_day(local_us));
        let first = match given.map(|text| (text, parse_date(&format!("{text}-01")))) {
            None => last,
            Some((_, Some(named))) => month_end(named) + 1,
            Some((text, None)) => {
                let moment = parse_time(text)?;
                Some(month_start(local_day(moment))).filter(|day| midnight(*day) == Some(moment))?
            }
        };
        (first <= last).then(|| midnight(first).map(show_seconds))?
    }

    /// The list of values, or the name of the rule.
    pub(super) fn parts(&self) -> (Vec<String>, &'static str) {
        let step = match self {
            Self::Values(values) => return (values.iter().map(Choice::text).collect(), ""),
            Self::Steps(Steps::Street) => "street",
            Self::Steps(Steps::Community) => "community",
            Self::Steps(Steps::MonthStart | Steps::MonthEnd) => "month",
            Self::Steps(Steps::Today) => "today_or_month",
            Self::Steps(Steps::Period | Steps::Any) => "",
        };
        (Vec::new(), step)
    }

    /// What may be asked, for people.
    pub(super) fn allowed(&self) -> String {
        match self {
            Self::Values(values) => {
                let values: Vec<String> = values.iter().map(Choice::text).collect();
                let named =
                    values.iter().map(|it| if it.is_empty() { "nothing" } else { it.as_str() });
                format!("one of {}", named.collect::<Vec<_>>().join(", "))
            }
            Self::Steps(Steps::Street) => "nothing, or a whole region down to a street".to_owned(),
            Self::Steps(Steps::Community) => {
                "nothing, or a whole region down to a community".to_owned()
            }
            Self::Steps(Steps::MonthStart | Steps::MonthEnd) => {
                "a month that is over (YYYY-MM)".to_owned()
            }
            Self::Steps(Steps::Today) => "today, or a month that is over (YYYY-MM)".to_owned(),
            Self::Steps(Steps::Any) => "any value".to_owned(),
            Self::Steps(Steps::Period) => "nothing, a year (YYYY) or a month (YYYY-MM)".to_owned(),
        }
    }
}

impl Choice {
    fn text(&self) -> String {
        match self {
            Self::Number(number) => number.to_string(),
            Self::Text(text) => text.clone(),
        }
    }
}

fn month_start(day: i32) -> i32 {
    day + 1 - i32::from(schema::calendar::Day::of_days(day.into()).of_month())
}

fn month_end(day: i32) -> i32 {
    // The 32nd day from the first is always in the next month.
    month_start(month_start(day) + 31) - 1
}

/// The local time at which a day begins.
fn midnight(day: i32) -> Option<i64> {
    parse_time(&format!("{} 00:00", show_date(day)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Audience, Fewest, find};

    /// 2026-11-21, noon.
    const ASKED_US: i64 = 20_778 * 86_400_000_000 + 4 * 3_600_000_000;

    fn bind(report: &str, pairs: &[(&str, &str)]) -> Result<Vec<String>, String> {
        let given = pairs.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
        let report = find(report).unwrap();
        let audience = Audience::Figures(Fewest::default());
        let binding = report
            .bind_for(audience, &given, ASKED_US, &schema::Zone::DEFAULT)
            .map_err(|e| e.to_string())?;
        report.check_closed(&binding, ASKED_US).unwrap();
        Ok(binding.shown.into_iter().map(|(_, text)| text).collect())
    }

    #[test]
    fn without_a_choice_it_is_the_last_month_that_is_over() {
        assert_eq!(bind("elder-pyramid", &[]).unwrap(), ["", "2026-10-31", "60"]);
        assert_eq!(
            bind("alert-response", &[]).unwrap(),
            ["", "2026-05-01", "2026-10-31", "120", "2026-11-01 00:00:00"]
        );
        assert_eq!(bind("events-daily", &[]).unwrap(), ["", "2026-10-01", "2026-10-31"]);
    }

    #[test]
    fn whole_regions_months_and_five_years_may_be_chosen() {
        let asked = [("region", "330106001001"), ("on_day", "2026-02"), ("min_age", "75")];
        assert_eq!(bind("elder-pyramid", &asked).unwrap(), ["330106001001", "2026-02-28", "75"]);
        let asked = [("region", "330106001000"), ("on_day", "2024-02-29")];
        assert_eq!(bind("elder-pyramid", &asked).unwrap()[1], "2024-02-29");
        let asked = [("since", "2026-02-01"), ("until", "2026-02"), ("now", "2026-03")];
        assert_eq!(
            bind("alert-response", &asked).unwrap()[1..],
            ["2026-02-01", "2026-02-28", "120", "2026-04-01 00:00:00"]
        );
        assert_eq!(bind("subsidy-match", &[("period", "2026-03")]).unwrap()[2], "2026-03");
    }

    #[test]
    fn what_would_tell_one_home_or_day_apart_is_refused_with_what_is_allowed() {
        for (report, name, given, said) in [
            ("elder-pyramid", "region", "3301060010", "down to a community"),
            ("elder-pyramid", "region", "330106001001-7", "down to a community"),
            ("elder-pyramid", "on_day", "2026-02-27", "a month that is over"),
            ("elder-pyramid", "on_day", "today", "a month that is over"),
            ("elder-pyramid", "on_day", "2026-11", "a month that is over"),
            ("elder-pyramid", "min_age", "62", "pass one of 0, 60, 65"),
            ("alert-response", "since", "2026-02-02", "a month that is over"),
            ("alert-response", "now", "2026-03-01 00:01", "a month that is over"),
            ("alert-response", "now", "now", "a month that is over"),
            ("alert-response", "target_min", "61", "pass one of"),
            ("subsidy-match", "period", "2026-1", "a year (YYYY) or a month"),
            ("service-gap", "per_alone", "4", "pass one of 3"),
            ("fall-risk", "model", "", "pass one of fall"),
        ] {
            let error = bind(report, &[(name, given)]).unwrap_err();
            assert!(error.contains(said) && !error.contains('\n'), "{name}={given}: {error}");
        }
        assert!(bind("elder-pyramid", &[("regoin", "33")]).unwrap_err().contains("`region`?"));
    }

    #[test]
    fn months_end_where_the_next_one_begins() {
        for (day, start, end) in [
            ("2026-01-31", "2026-01-01", "2026-01-31"),
            ("2024-02-01", "2024-02-01", "2024-02-29"),
            ("2026-02-28", "2026-02-01", "2026-02-28"),
            ("2026-12-15", "2026-12-01", "2026-12-31"),
        ] {
            let day = parse_date(day).unwrap();
            assert_eq!(show_date(month_start(day)), start);
            assert_eq!(show_date(month_end(day)), end);
        }
    }
}
