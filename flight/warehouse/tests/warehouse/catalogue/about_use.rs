//! Reports on how much is used, and what is left: canteens, services, graves, the steps of a funeral.

use std::collections::{BTreeMap, BTreeSet};

use reports::Value;

use super::about_offices::is_in;
use super::district::{District, MINUTE_US, Row, number, text};
use super::people::{
    count, date_of, day_of, decimal, int, month_of, newest, of, quantile, rounded, share,
};
use super::{Asked, Found};

/// Monday is 0.
fn weekday(day: i64) -> usize {
    schema::calendar::weekday(day).into()
}

/// On average, by weekday.
fn week(days: &[(i64, usize)]) -> Vec<Value> {
    let mean = |of_week: usize| {
        let numbers: Vec<f64> = days
            .iter()
            .filter(|(day, _)| weekday(*day) == of_week)
            .map(|(_, n)| *n as f64)
            .collect();
        let sum = numbers.iter().sum::<f64>();
        if numbers.is_empty() { Value::Null } else { Value::Real(sum / numbers.len() as f64) }
    };
    (0..7).map(mean).collect()
}

fn by_month(days: impl Iterator<Item = i64>) -> BTreeMap<String, Vec<i64>> {
    let mut months: BTreeMap<String, Vec<i64>> = BTreeMap::new();
    for day in days {
        months.entry(month_of(day)).or_default().push(day);
    }
    months
}

pub(super) fn canteens(district: &District, asked: &Asked) -> Found {
    let (since, until) = (i64::from(asked.day("since")), i64::from(asked.day("until")));
    let mut all: Vec<&Row> = district.rows("organisation").iter().collect();
    all.retain(|row| {
        text(row, "kind") == Some("canteen") && is_in(text(row, "street"), asked.text("region"))
    });
    let (mut rows, mut crowded) = (Vec::new(), BTreeSet::new());
    for canteen in &all {
        let meals = district.rows("meal").iter();
        let meals = meals.filter(|row| {
            text(row, "canteen_id") == text(canteen, "org_id")
                && (since..=until).contains(&day_of(number(row, "ts").unwrap()))
        });
        let meals: Vec<(i64, bool)> = meals
            .map(|row| (day_of(number(row, "ts").unwrap()), number(row, "delivered") == Some(1)))
            .collect();
        let Some(first) = meals.iter().map(|(day, _)| *day).min() else { continue };
        let on = |day: i64, all: bool| {
            meals.iter().filter(|(of, brought)| *of == day && (all || !brought)).count()
        };
        let seats = number(canteen, "capacity").map(|seats| seats * asked.int("turns"));
        for (month, days) in by_month(first..=until) {
            let eaten: Vec<(i64, usize)> = days.iter().map(|day| (*day, on(*day, true))).collect();
            let guests: Vec<i64> = days.iter().map(|day| on(*day, false) as i64).collect();
            let lack = |guests: &i64| seats.map_or(0, |seats| (guests - seats).max(0));
            let sum = eaten.iter().map(|(_, meals)| *meals).sum::<usize>();
            let full = guests.iter().filter(|guests| lack(guests) > 0).count();
            if full > 0 {
                crowded.insert(text(canteen, "org_id"));
            }
            let mut row = vec![
                of(Some(&month)),
                of(text(canteen, "org_id")),
                of(text(canteen, "name")),
                district.region_name(text(canteen, "street")),
                int(seats),
                count(sum),
                Value::Int(sum as i64 - guests.iter().sum::<i64>()),
            ];
            row.extend(week(&eaten));
            row.push(int(guests.iter().max().copied()));
            row.extend([count(full), Value::Int(guests.iter().map(lack).sum())]);
            rows.push(row);
        }
    }
    Found {
        rows,
        facts: vec![count(all.len()), count(crowded.len()), newest(district, "meal", "ts")],
    }
}

pub(super) fn services(district: &District, asked: &Asked) -> Found {
    let days = i64::from(asked.day("since"))..=i64::from(asked.day("until"));
    let is_here = |row: &&Row| {
        let org = district.find("organisation", "org_id", text(row, "org_id").unwrap());
        days.contains(&day_of(number(row, "ts").unwrap()))
            && is_in(org.and_then(|org| text(org, "street")), asked.text("region"))
    };
    let done: Vec<&Row> = district.rows("service_record").iter().filter(is_here).collect();
    let mut kinds: BTreeMap<&str, Vec<(i64, i64)>> = BTreeMap::new();
    for row in &done {
        let service = (number(row, "ts").unwrap(), number(row, "minutes").unwrap_or(0));
        kinds.entry(text(row, "kind").unwrap_or("not_stated")).or_default().push(service);
    }
    let mut rows = Vec::new();
    for (kind, services) in &kinds {
        let on = |day: i64| services.iter().filter(move |(ts, _)| day_of(*ts) == day);
        let hours = |day: i64| on(day).map(|(_, minutes)| *minutes).sum::<i64>() as f64 / 60.0;
        // Somebody is at work from the beginning until just before the end.
        let at_work = |now: i64| {
            services
                .iter()
                .filter(|(ts, minutes)| (*ts..ts + minutes * MINUTE_US).contains(&now))
                .count()
        };
        for (month, days) in by_month(days.clone()) {
            let numbers: Vec<(i64, usize)> =
                days.iter().map(|day| (*day, on(*day).count())).collect();
            let begun = days.iter().flat_map(|day| on(*day)).map(|(ts, _)| at_work(*ts));
            let mut row = vec![
                of(Some(&month)),
                of(Some(kind)),
                count(numbers.iter().map(|(_, services)| *services).sum()),
                Value::Real(days.iter().map(|day| hours(*day)).sum()),
            ];
            row.extend(week(&numbers));
            row.push(count(numbers.iter().map(|(_, services)| *services).max().unwrap()));
            row.push(Value::Real(days.iter().map(|day| hours(*day)).fold(0.0, f64::max)));
            row.push(begun.max().map_or(Value::Null, count));
            rows.push(row);
        }
    }
    let all = |name| done.iter().filter_map(|row| text(row, name)).collect::<BTreeSet<_>>().len();
    let newest = newest(district, "service_record", "ts");
    Found {
        rows,
        facts: vec![count(done.len()), count(all("resident_key")), count(all("org_id")), newest],
    }
}

/// Years until the places are gone, found by trying: `change` is by how much the need grows in a year.
fn years(places: f64, a_year: f64, change: f64) -> Option<f64> {
    let used = |years: f64| match change {
        0.0 => a_year * years,
        _ => a_year * ((1.0 + change).powf(years) - 1.0) / change,
    };
    if places <= 0.0 {
        return Some(0.0);
    }
    let (mut low, mut high) = (0.0, 1e4);
    if a_year <= 0.0 || used(high) < places {
        return None;
    }
    for _ in 0..100 {
        let middle = f64::midpoint(low, high);
        if used(middle) < places { low = middle } else { high = middle }
    }
    Some(high)
}

pub(super) fn graves(district: &District, asked: &Asked) -> Found {
    let today = asked.day("on_day");
    let forms = district.rows("death_case").iter().filter(|row| {
        (i64::from(today) - 364..=i64::from(today)).contains(&number(row, "died").unwrap())
    });
    let forms: Vec<&str> = forms.filter_map(|row| text(row, "disposal_form")).collect();
    let [grave, niche] =
        ["grave", "niche"].map(|form| forms.iter().filter(|each| **each == form).count());
    let graves = if grave + niche == 0 { 1.0 } else { grave as f64 / (grave + niche) as f64 };
    let (demand, change) = (asked.int("demand") as f64 / 100.0, asked.int("change") as f64 / 100.0);
    let end = |years: Option<f64>| {
        let years = years.filter(|years| *years <= 200.0);
        int(years.map(|years| date_of(today + (365.25 * years).round() as i32).0))
    };
    let (mut rows, mut left, mut needed) = (Vec::new(), 0, 0.0);
    for site in district.rows("cemetery") {
        let org = district.find("organisation", "org_id", text(site, "cem_id").unwrap());
        let street = org.and_then(|org| text(org, "street"));
        if !is_in(street, asked.text("region")) {
            continue;
        }
        let told = |name| number(site, name);
        let sold = told("sold_12m").map(|sold| sold as f64 * demand);
        let runway = |places: Option<i64>, share: f64| match (places, sold) {
            (Some(places), _) if places <= 0 => Some(0.0),
            (Some(places), Some(sold)) => years(places as f64, sold * share, change),
            _ => None,
        };
        let (grave, niche) =
            (runway(told("graves_left"), graves), runway(told("niches_left"), 1.0 - graves));
        left += told("graves_left").unwrap();
        needed += sold.unwrap_or(0.0) * graves;
        let of_all = told("graves_total").filter(|all| *all > 0);
        rows.push(vec![
            of(text(site, "cem_id")),
            of(org.and_then(|org| text(org, "name"))),
            district.region_name(street),
            int(told("graves_total")),
            int(told("graves_left")),
            decimal(of_all.map(|all| told("graves_left").unwrap() as f64 / all as f64)),
            int(told("niches_left")),
            int(told("sold_12m")),
            sold.map_or(Value::Null, |sold| rounded(sold * graves, 1e1)),
            grave.map_or(Value::Null, |years| rounded(years, 1e1)),
            end(grave),
            end(niche),
        ]);
    }
    let all_end = end(years(left as f64, needed, change));
    let facts = vec![
        count(rows.len()),
        Value::Int(left),
        all_end,
        Value::Real(graves),
        newest(district, "cemetery", "as_of"),
    ];
    Found { rows, facts }
}

pub(super) fn funerals(district: &District, asked: &Asked) -> Found {
    let (region, days) = (asked.text("region"), asked.day("since")..=asked.day("until"));
    let died = district.rows("death_case").iter().filter(|row| {
        let resident =
            district.find("resident", "resident_key", text(row, "resident_key").unwrap());
        let household = resident.and_then(|row| district.household(row));
        let home = district.home(household.and_then(|row| text(row, "dwelling_id")), region);
        days.contains(&(number(row, "died").unwrap() as i32))
            && (region.is_empty() || home.is_some())
    });
    let died: Vec<&Row> = died.collect();
    let mut stages: BTreeMap<&str, Vec<(&Row, i64)>> = BTreeMap::new();
    for step in district.rows("case_event") {
        let death = died.iter().find(|row| text(row, "case_id") == text(step, "case_id"));
        if let Some(death) = death {
            let after = day_of(number(step, "ts").unwrap()) - number(death, "died").unwrap();
            stages.entry(text(step, "stage").unwrap()).or_default().push((step, after));
        }
    }
    let rows = stages.into_iter().map(|(stage, steps)| {
        let after: Vec<f64> = steps.iter().map(|(_, days)| *days as f64).collect();
        let due: Vec<&(&Row, i64)> =
            steps.iter().filter(|(row, _)| number(row, "deadline").is_some()).collect();
        let late =
            due.iter().filter(|(row, _)| number(row, "ts") > number(row, "deadline")).count();
        vec![
            of(Some(stage)),
            count(steps.len()),
            share(steps.len(), died.len()),
            quantile(after.clone(), 0.5),
            quantile(after, 0.9),
            int(steps.iter().map(|(_, days)| *days).max()),
            count(late),
            share(due.len() - late, due.len()),
        ]
    });
    let marks: Vec<i64> = died.iter().filter_map(|row| number(row, "satisfaction")).collect();
    let mean = marks.iter().sum::<i64>() as f64 / marks.len() as f64;
    let last = died.iter().filter_map(|row| number(row, "died")).max();
    Found {
        rows: rows.collect(),
        facts: vec![
            count(died.len()),
            count(marks.len()),
            rounded(mean, 1e2),
            super::people::iso(last),
        ],
    }
}
