//! Reports on cases: how many, how far they went, how long it took.

use std::collections::BTreeMap;

use reports::Value;

use super::district::{
    DAY_US, District, LOCAL_US, MINUTE_US, NOW_US, Row, midnight, number, text, texts,
};
use super::people::{count, date_of, of, quantile, share};
use super::{Asked, Found};

/// A case of its own: neither part of another one nor kept from being told.
fn is_own(alert: &Row) -> bool {
    text(alert, "closed_as") != Some("duplicate") && text(alert, "suppressed_by").is_none()
}

fn raised(alert: &Row) -> i64 {
    number(alert, "raised_ts").unwrap()
}

fn minutes(alert: &Row, step: &str) -> Option<f64> {
    number(alert, step).map(|at| (at - raised(alert)) as f64 / MINUTE_US as f64)
}

fn month(alert: &Row) -> String {
    let (year, month, _) = date_of((raised(alert) + LOCAL_US).div_euclid(DAY_US) as i32);
    format!("{year:04}-{month:02}")
}

/// The cases raised on the asked days, with the community where each is.
fn cases<'a>(district: &'a District, asked: &Asked) -> Vec<(&'a Row, Option<String>)> {
    let region = asked.text("region");
    let days = midnight(asked.day("since"))..midnight(asked.day("until") + 1);
    let own =
        district.rows("alert").iter().filter(|row| is_own(row) && days.contains(&raised(row)));
    own.filter_map(|alert| {
        let told = text(alert, "region");
        let home = district.home(text(alert, "dwelling_id"), region);
        let is_here = region.is_empty()
            || home.is_some()
            || told.is_some_and(|code| code.starts_with(region));
        let community = home.and_then(|home| home.community).or(told.map(str::to_owned));
        is_here.then_some((alert, community))
    })
    .collect()
}

fn facts(alerts: &[&Row]) -> Vec<Value> {
    let newest = alerts.iter().map(|alert| raised(alert)).max();
    vec![count(alerts.len()), newest.map_or(Value::Null, Value::Time)]
}

fn is_overdue(alert: &Row, target_min: i64) -> bool {
    let is_never_done = |step: &str| {
        let done = format!("{step}_ts");
        texts(alert, "missed").iter().any(|missed| missed == step) && number(alert, &done).is_none()
    };
    number(alert, "closed_ts").is_none()
        && (number(alert, "due_ts").is_some_and(|due| due <= NOW_US)
            || NOW_US - raised(alert) > target_min * MINUTE_US
            || ["ack", "dispatch", "arrive", "feedback"].into_iter().any(is_never_done))
}

pub(super) fn response(district: &District, asked: &Asked) -> Found {
    let target = asked.int("target_min");
    let cases = cases(district, asked);
    let mut groups: BTreeMap<(String, Option<&str>, &str), Vec<&Row>> = BTreeMap::new();
    for (alert, community) in &cases {
        let street = community.as_ref().map(|code| &code[..9]);
        groups.entry((month(alert), street, text(alert, "kind").unwrap())).or_default().push(alert);
    }
    let row = |((month, street, kind), alerts): (_, Vec<&Row>)| {
        let took: Vec<f64> =
            alerts.iter().filter_map(|alert| minutes(alert, "closed_ts")).collect();
        let in_time = took.iter().filter(|minutes| **minutes <= target as f64).count();
        let overdue = alerts.iter().filter(|alert| is_overdue(alert, target)).count();
        vec![
            of(Some(month)),
            district.street_name(street),
            of(Some(kind)),
            count(alerts.len()),
            count(took.len()),
            count(in_time),
            share(in_time, took.len() + overdue),
            count(overdue),
            quantile(took.clone(), 0.5),
            quantile(took.clone(), 0.9),
            count(alerts.len() - took.len() - overdue),
        ]
    };
    let rows = groups.iter().map(|((month, street, kind), alerts)| {
        row(((month.as_str(), *street, *kind), alerts.clone()))
    });
    Found {
        rows: rows.collect(),
        facts: facts(&cases.iter().map(|(alert, _)| *alert).collect::<Vec<_>>()),
    }
}

pub(super) fn funnel(district: &District, asked: &Asked) -> Found {
    let cases: Vec<&Row> = cases(district, asked).into_iter().map(|(alert, _)| alert).collect();
    let mut kinds: BTreeMap<&str, Vec<&Row>> = BTreeMap::new();
    for alert in &cases {
        kinds.entry(text(alert, "kind").unwrap()).or_default().push(alert);
    }
    let rows = kinds.into_iter().map(|(kind, alerts)| {
        let steps = ["L1_ts", "L2_ts", "L3_ts", "closed_ts"];
        let times = steps
            .map(|step| alerts.iter().filter_map(|alert| minutes(alert, step)).collect::<Vec<_>>());
        let is_nuisance = |alert: &&&Row| {
            number(alert, "closed_ts").is_some()
                && (text(alert, "closed_as") == Some("false_alarm")
                    || text(alert, "outcome") == Some("nuisance"))
        };
        let mut row = vec![of(Some(kind)), count(alerts.len())];
        row.extend(times.iter().map(|times| count(times.len())));
        row.extend(times.iter().map(|times| quantile(times.clone(), 0.5)));
        row.push(share(alerts.iter().filter(is_nuisance).count(), times[3].len()));
        row
    });
    Found { rows: rows.collect(), facts: facts(&cases) }
}

pub(super) fn linkage(district: &District, asked: &Asked) -> Found {
    let region = asked.text("region");
    let [first, last] = ["since", "until"].map(|name| {
        let (year, month, _) = date_of(asked.day(name));
        format!("{year:04}-{month:02}")
    });
    let is_asked = |alert: &&Row| {
        is_own(alert)
            && (first.clone()..=last.clone()).contains(&month(alert))
            && (region.is_empty()
                || text(alert, "region").is_some_and(|code| code.starts_with(region)))
    };
    let cases: Vec<&Row> = district.rows("alert").iter().filter(is_asked).collect();
    let mut groups: BTreeMap<_, Vec<&Row>> = BTreeMap::new();
    for alert in &cases {
        let street = text(alert, "region").map(|code| &code[..9]);
        let key = (month(alert), street, text(alert, "kind"), number(alert, "level").unwrap());
        groups.entry(key).or_default().push(alert);
    }
    let row = |((month, street, kind, level), alerts): ((String, _, _, _), Vec<&Row>)| {
        let times =
            |step: &str| alerts.iter().filter_map(|alert| minutes(alert, step)).collect::<Vec<_>>();
        // Of those that took the step or should have: the ones that did not miss it.
        let in_time = |step: &str, done: &str| {
            let has_missed =
                |alert: &&Row| texts(alert, "missed").iter().any(|missed| missed == step);
            let (missed, others): (Vec<&Row>, Vec<&Row>) =
                alerts.iter().copied().partition(has_missed);
            let kept = others.iter().filter(|alert| number(alert, done).is_some()).count();
            share(kept, kept + missed.len())
        };
        let closed = alerts.iter().filter(|alert| text(alert, "state") == Some("closed")).count();
        let false_alarms =
            alerts.iter().filter(|alert| text(alert, "closed_as") == Some("false_alarm")).count();
        vec![
            of(Some(&month)),
            district.street_name(street),
            of(kind),
            Value::Int(level),
            count(alerts.len()),
            count(closed),
            in_time("ack", "ack_ts"),
            in_time("dispatch", "dispatch_ts"),
            in_time("arrive", "arrive_ts"),
            quantile(times("ack_ts"), 0.5),
            quantile(times("ack_ts"), 0.9),
            quantile(times("arrive_ts"), 0.5),
            quantile(times("arrive_ts"), 0.9),
            quantile(times("closed_ts"), 0.5),
            quantile(times("closed_ts"), 0.9),
            Value::Int(alerts.iter().filter_map(|alert| number(alert, "escalations")).sum()),
            share(false_alarms, closed),
        ]
    };
    Found { rows: groups.into_iter().map(row).collect(), facts: facts(&cases) }
}

/// The cases that say something of a detector. This district has no check-ins and no scores:
/// test_console_false_cases.py has.
fn detected<'a>(district: &'a District, asked: &Asked) -> Vec<&'a Row> {
    let all = cases(district, asked).into_iter().map(|(alert, _)| alert);
    all.filter(|it| text(it, "kind") != Some("device_offline"))
        .filter(|it| text(it, "closed_as") != Some("test"))
        .collect()
}

pub(super) fn false_cases(district: &District, asked: &Asked) -> Found {
    let first_us = district.rows("alert").iter().map(raised).min().unwrap();
    let first_day = (first_us + LOCAL_US).div_euclid(DAY_US).max(i64::from(asked.day("since")));
    let days = i64::from(asked.day("until")) - first_day + 1;
    let alerts = detected(district, asked);
    let mut groups: BTreeMap<(&str, &str), Vec<Option<&str>>> = BTreeMap::new();
    for alert in &alerts {
        let group = (text(alert, "kind").unwrap(), text(alert, "model").unwrap_or("rules"));
        groups.entry(group).or_default().push(text(alert, "closed_as"));
    }
    let a_day = |cases: usize| Value::Real(cases as f64 / days as f64);
    let mut rows = Vec::new();
    for ((kind, model), endings) in groups {
        let [wrong, real, open] = [Some("false_alarm"), Some("handled"), None]
            .map(|ending| endings.iter().filter(|it| **it == ending).count());
        let mut row = vec![of(Some(kind)), of(Some(model)), of(Some(""))];
        row.extend([endings.len(), wrong, real, open].map(count));
        row.extend([share(wrong, wrong + real), count(0), count(0)]);
        row.extend([endings.len(), wrong, 0].map(a_day));
        rows.push(row);
    }
    let newest = alerts.iter().map(|alert| raised(alert)).max();
    Found { rows, facts: vec![Value::Int(days), newest.map_or(Value::Null, Value::Time)] }
}

pub(super) fn thresholds(district: &District, asked: &Asked) -> Found {
    let mut alerts = detected(district, asked);
    alerts.retain(|it| text(it, "model") == Some("fall_risk") && text(it, "closed_as").is_some());
    let facts = vec![count(alerts.len()), count(alerts.len()), Value::Bool(!alerts.is_empty())];
    Found { rows: Vec::new(), facts }
}
