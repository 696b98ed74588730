//! Reports on organisations: whom to inspect, who sleeps, what people say of them.

use std::collections::BTreeSet;

use reports::Value;

use super::district::{District, Row, midnight, number, real, text};
use super::people::{
    count, date_of, day_of, decimal, int, iso, listed, newest, of, rounded, share,
};
use super::{Asked, Found};

/// Organisations lie in streets: a community has those of its street.
pub(super) fn is_in(street: Option<&str>, region: &str) -> bool {
    let region = &region[..region.len().min(9)];
    region.is_empty() || street.is_some_and(|street| street.starts_with(region))
}

fn organisations<'a>(district: &'a District, asked: &Asked) -> Vec<&'a Row> {
    let all = district.rows("organisation").iter();
    all.filter(|row| {
        is_in(text(row, "street"), asked.text("region")) && text(row, "status") != Some("closed")
    })
    .collect()
}

/// Rows of a table that are about an organisation.
fn own<'a>(district: &'a District, table: &str, org: &Row) -> Vec<&'a Row> {
    let id = text(org, "org_id");
    district.rows(table).iter().filter(|row| text(row, "org_id") == id).collect()
}

/// Months since the beginning of the calendar, of `2026-03`.
fn month_number(month: &str) -> i64 {
    month[..4].parse::<i64>().unwrap() * 12 + month[5..].parse::<i64>().unwrap()
}

fn this_month(today: i32) -> i64 {
    let (year, month, _) = date_of(today);
    year * 12 + month
}

/// How many marks an organisation got lately, and how many of them are low.
fn marks(district: &District, org: &Row, today: i32) -> (usize, usize) {
    let lately = midnight(today - 90)..midnight(today + 1);
    let services = own(district, "service_record", org).into_iter();
    let services = services.filter(|row| lately.contains(&number(row, "ts").unwrap()));
    let mut marks: Vec<i64> = services.filter_map(|row| number(row, "score1_5")).collect();
    for death in district.rows("death_case") {
        let died = number(death, "died").unwrap();
        let steps = district.rows("case_event").iter();
        let steps = steps.filter(|row| text(row, "case_id") == text(death, "case_id"));
        let firm = steps.min_by_key(|row| number(row, "seq")).and_then(|row| text(row, "unit"));
        if firm.is_some()
            && firm == text(org, "org_id")
            && (i64::from(today) - 364..=i64::from(today)).contains(&died)
        {
            marks.extend(number(death, "satisfaction"));
        }
    }
    (marks.len(), marks.iter().filter(|mark| **mark <= 2).count())
}

/// Full months without an event, and the newest word on the annual check.
fn quiet(district: &District, org: &Row, today: i32) -> (Option<i64>, Option<String>) {
    let now = this_month(today);
    let mut months = own(district, "org_month", org);
    months.retain(|row| month_number(text(row, "ym").unwrap()) < now);
    months.sort_by_key(|row| text(row, "ym"));
    let is_full_of_life = |row: &&&Row| number(row, "events") > Some(0);
    let last =
        months.iter().rfind(is_full_of_life).map(|row| month_number(text(row, "ym").unwrap()));
    let first = months.first().map(|row| month_number(text(row, "ym").unwrap()) - 1);
    let check = months.iter().filter_map(|row| text(row, "annual_check")).next_back();
    (last.or(first).map(|last| now - last - 1), check.map(str::to_owned))
}

pub(super) fn inspection(district: &District, asked: &Asked) -> Found {
    let today = asked.day("on_day");
    let mut all = organisations(district, asked);
    all.retain(|row| {
        asked.text("kind").is_empty() || text(row, "kind") == Some(asked.text("kind"))
    });
    let (mut rows, mut dormant) = (Vec::new(), 0);
    for org in &all {
        let checks = own(district, "supervision_event", org).into_iter();
        let checks = checks.filter(|row| number(row, "ts").unwrap() < midnight(today + 1));
        let last = checks.max_by_key(|row| number(row, "ts"));
        let next_due = last.and_then(|row| number(row, "next_due"));
        let (marks, low) = marks(district, org, today);
        let (quiet, check) = quiet(district, org, today);
        let is_asleep = quiet >= Some(asked.int("quiet_months"));
        let reasons = [
            ("check_overdue", next_due.is_some_and(|due| due < i64::from(today))),
            ("never_checked", last.is_none() && text(org, "kind") != Some("social")),
            ("open_finding", last.is_some_and(|row| text(row, "finding").is_some())),
            ("low_marks", low >= 5 && 100 * low >= asked.int("low_share") as usize * marks),
            ("annual_check_missed", check.as_deref() == Some("missed")),
            ("dormant", is_asleep),
            ("suspended", text(org, "status") == Some("suspended")),
        ];
        let reasons: Vec<&str> =
            reasons.iter().filter(|(_, holds)| *holds).map(|(word, _)| *word).collect();
        dormant += usize::from(is_asleep);
        if !reasons.is_empty() {
            rows.push(vec![
                of(text(org, "org_id")),
                of(text(org, "name")),
                of(text(org, "kind")),
                district.region_name(text(org, "street")),
                int(number(org, "capacity")),
                iso(last.and_then(|row| number(row, "ts")).map(day_of)),
                iso(next_due),
                int(quiet),
                share(low, marks),
                listed(&reasons),
                count(reasons.len()),
                Value::Int(1),
            ]);
        }
    }
    let newest_month = district.rows("org_month").iter().filter_map(|row| text(row, "ym")).max();
    let facts = vec![
        count(all.len()),
        count(rows.len()),
        count(dormant),
        newest(district, "supervision_event", "ts"),
        of(newest_month),
    ];
    Found { rows, facts }
}

/// What an organisation did in some months: events, people, reports, hours, funds, and its last month with an event.
struct Span {
    sums: [f64; 5],
    last: Option<String>,
}

fn span(district: &District, org: &Row, months: std::ops::Range<i64>) -> Option<Span> {
    let mut own = own(district, "org_month", org);
    own.retain(|row| months.contains(&month_number(text(row, "ym").unwrap())));
    let sum = |name: &str| {
        own.iter()
            .filter_map(|row| real(row, name).or(number(row, name).map(|number| number as f64)))
            .sum::<f64>()
    };
    let busy = own.iter().filter(|row| number(row, "events") > Some(0));
    let last = busy.filter_map(|row| text(row, "ym")).max().map(str::to_owned);
    let sums = ["events", "people", "reports", "vol_hours", "funds_fen"].map(sum);
    (!own.is_empty()).then_some(Span { sums, last })
}

/// The index on a day, from 0 to 100.
fn activity(district: &District, org: &Row, day: i32, months: i64) -> Option<f64> {
    let first_from = |day: i32| this_month(day - 1) + 1;
    let now = this_month(day);
    let first = if months == 12 { first_from((day - 365) / 7 * 7) } else { now - months };
    span(district, org, first..now + 1)?;
    let typical = [
        ("events", 1.5),
        ("people", 40.0),
        ("reports", 1.0),
        ("vol_hours", 20.0),
        ("funds_fen", 4e5),
    ];
    let mut index = 0.0;
    for from in [first, first.max(first_from(day - 90))] {
        let mut rows = own(district, "org_month", org);
        rows.retain(|row| (from..=now).contains(&month_number(text(row, "ym").unwrap())));
        for (name, typical) in typical {
            let value =
                |row: &&Row| real(row, name).or(number(row, name).map(|whole| whole as f64));
            let values: Vec<f64> = rows.iter().filter_map(value).collect();
            let mean = values.iter().sum::<f64>() / values.len().max(1) as f64;
            index += 10.0 * mean / (mean + typical);
        }
    }
    Some(index)
}

pub(super) fn activities(district: &District, asked: &Asked) -> Found {
    let mut all = organisations(district, asked);
    all.retain(|row| text(row, "kind") == Some("social"));
    let (now, months) = (this_month(asked.day("on_day")), asked.int("months"));
    let spans = |months: std::ops::Range<i64>| {
        all.iter().map(|org| span(district, org, months.clone())).collect::<Vec<_>>()
    };
    let (new, old) = (spans(now - months..now), spans(now - 2 * months..now - months));
    let today = asked.day("on_day");
    let is_earlier =
        |day: &i32| this_month(*day) == now - months && date_of(*day).2 <= date_of(today).2;
    let earlier = (0..today).rev().find(is_earlier).unwrap();
    let indices: Vec<_> = all.iter().map(|org| activity(district, org, today, months)).collect();
    let row = |(at, org): (usize, &&Row)| {
        let idx = indices[at];
        let change = idx.zip(activity(district, org, earlier, months)).map(|(new, old)| new - old);
        let place =
            idx.map(|own| 1 + indices.iter().flatten().filter(|other| **other > own).count());
        let sum = |each: usize| new[at].as_ref().map(|span| span.sums[each]);
        let lasts =
            [&new[at], &old[at]].into_iter().flatten().filter_map(|span| span.last.as_deref());
        let state = match (idx, change) {
            (None, _) => "no_report",
            (Some(..13.0), _) => "dormant",
            (_, Some(..=-20.0)) => "weaker",
            (_, Some(20.0..)) => "stronger",
            _ => "steady",
        };
        vec![
            int(place.map(|place| place as i64)),
            of(text(org, "org_id")),
            of(text(org, "name")),
            district.region_name(text(org, "street")),
            idx.map_or(Value::Null, |idx| rounded(idx, 1e1)),
            change.map_or(Value::Null, |change| rounded(change, 1e1)),
            decimal(sum(0)),
            decimal(sum(1)),
            sum(3).map_or(Value::Null, |hours| rounded(hours, 1e1)),
            of(lasts.max()),
            of(Some(state)),
            Value::Int(1),
            Value::Null,
        ]
    };
    let rows: Vec<_> = all.iter().enumerate().map(row).collect();
    let dormant = rows.iter().filter(|row| row.contains(&of(Some("dormant")))).count();
    let newest_month = district.rows("org_month").iter().filter_map(|row| text(row, "ym")).max();
    let silent = count(indices.iter().filter(|index| index.is_none()).count());
    Found { rows, facts: vec![count(all.len()), count(dormant), silent, of(newest_month)] }
}

pub(super) fn quality(district: &District, asked: &Asked) -> Found {
    let days = midnight(asked.day("since"))..midnight(asked.day("until") + 1);
    let mut all: Vec<&Row> = district.rows("organisation").iter().collect();
    all.retain(|row| is_in(text(row, "street"), asked.text("region")));
    let served = |org: &Row| {
        let services = own(district, "service_record", org).into_iter();
        services.filter(|row| days.contains(&number(row, "ts").unwrap())).collect::<Vec<_>>()
    };
    let marks = |services: &[&Row]| {
        services.iter().filter_map(|row| number(row, "score1_5")).map(|mark| mark as f64).collect()
    };
    let everywhere: Vec<&Row> = all.iter().flat_map(|org| served(org)).collect();
    let all_marks: Vec<f64> = marks(&everywhere);
    let mean = |marks: &[f64]| marks.iter().sum::<f64>() / marks.len() as f64;
    let usual = mean(&all_marks);
    let spread = all_marks.iter().map(|mark| (mark - usual).powi(2)).sum::<f64>()
        / (all_marks.len() as f64 - 1.0);
    let (mut rows, mut providers) = (Vec::new(), 0);
    for org in &all {
        let services = served(org);
        if services.is_empty() {
            continue;
        }
        providers += 1;
        let given: Vec<f64> = marks(&services);
        let people: BTreeSet<_> = services.iter().map(|row| text(row, "resident_key")).collect();
        let margin = 2.0 * (spread / given.len() as f64).sqrt();
        let verdict = match mean(&given) {
            _ if given.len() < 10 => "few_marks",
            own if own + margin < usual => "worse",
            own if own - margin > usual => "better",
            _ => "as_usual",
        };
        let silent = (services.len() - given.len()) as f64;
        let if_silent_gave = |mark: f64| {
            rounded((given.iter().sum::<f64>() + mark * silent) / services.len() as f64, 1e2)
        };
        rows.push(vec![
            of(text(org, "org_id")),
            of(text(org, "name")),
            district.region_name(text(org, "street")),
            rounded((given.iter().sum::<f64>() + 10.0 * usual) / (given.len() + 10) as f64, 1e2),
            of(Some(verdict)),
            count(services.len()),
            count(people.len()),
            count(given.len()),
            share(given.len(), services.len()),
            if given.is_empty() { Value::Null } else { rounded(mean(&given), 1e2) },
            share(given.iter().filter(|mark| **mark <= 2.0).count(), given.len()),
            if_silent_gave(1.0),
            if_silent_gave(5.0),
            Value::Null,
        ]);
    }
    let facts = vec![
        count(providers),
        count(everywhere.len()),
        count(all_marks.len()),
        rounded(usual, 1e2),
        newest(district, "service_record", "ts"),
    ];
    Found { rows, facts }
}
