//! The rules and `home_hazard` on recordings of real flats. Nobody collapsed there, so every case is false; a
//! collapse is made by cutting the recording off while somebody is in.

mod model;
#[path = "../../../nodes/state/tests/conditions/recorded_flats.rs"]
mod recorded_flats;

pub(crate) use model::HazardModel;

use recorded_flats::{DAY_US, FLATS, days, events, found, is_in, rules};
use schema::Event;

const HOUR_US: i64 = DAY_US / 24;
/// The time zone of the model's view. A flat's events are moved so that they keep their local time in it.
const OFFSET_MIN: i32 = 480;
/// Collapses begin after the rules have learnt a habit.
const FIRST_AFTER_US: i64 = 7 * DAY_US;
const WAIT_US: i64 = 2 * DAY_US;

#[derive(Debug, Default)]
pub(crate) struct Detection {
    pub(crate) false_cases: usize,
    /// Hours until each collapse became a case; infinite where it did not within two days.
    pub(crate) delays_h: Vec<f64>,
}

impl Detection {
    fn add(&mut self, collapse_us: i64, cases_us: impl IntoIterator<Item = i64>) {
        let case_us = cases_us.into_iter().find(|case_us| *case_us > collapse_us);
        let hours = |case_us: i64| (case_us - collapse_us) as f64 / HOUR_US as f64;
        self.delays_h.push(case_us.map_or(f64::INFINITY, hours));
        self.delays_h.sort_by(f64::total_cmp);
    }

    pub(crate) fn within(&self, hours: f64) -> usize {
        self.delays_h.partition_point(|delay| *delay <= hours)
    }

    pub(crate) fn median_h(&self) -> Option<f64> {
        self.delays_h.get(self.delays_h.len() / 2).copied()
    }
}

#[derive(Debug)]
pub(crate) struct Flat {
    name: &'static str,
    days: f64,
    pub(crate) rules: Detection,
    pub(crate) model: Detection,
}

/// The flats whose recordings are at hand. `model` has seen no event yet; collapses are at least `apart_h` apart.
pub(crate) fn compare(model: &HazardModel, apart_h: i64) -> anyhow::Result<Vec<Flat>> {
    let mut flats = Vec::new();
    for (name, files, mapping, offset_min) in FLATS {
        let Some(mut events) = events(files, mapping) else { continue };
        for event in &mut events {
            event.event_time_us += i64::from(offset_min - OFFSET_MIN) * 60_000_000;
        }
        flats.push(replay(name, &events, model.clone(), apart_h)?);
    }
    Ok(flats)
}

fn replay(
    name: &'static str,
    events: &[Event],
    mut live: HazardModel,
    apart_h: i64,
) -> anyhow::Result<Flat> {
    let (mut rules, mut model) = (Detection::default(), Detection::default());
    let mut lengths = vec![events.len()];
    let mut next_us = events[0].event_time_us + FIRST_AFTER_US;
    for (at, event) in events.iter().enumerate() {
        let now_us = event.event_time_us;
        live.see(name, event, now_us)?;
        if now_us >= next_us && is_in(events, at) {
            next_us = now_us + apart_h * HOUR_US;
            let mut cut = live.clone();
            cut.wait_until(now_us + WAIT_US)?;
            model.add(now_us, cut.cases.iter().map(|case| case.1));
            lengths.push(at + 1);
        }
    }
    model.false_cases = live.cases.len();
    for (copy, (length, cases_us)) in
        lengths.iter().zip(cases_of_rules(events, &lengths)).enumerate()
    {
        let end_us = events[length - 1].event_time_us;
        if copy == 0 {
            rules.false_cases = cases_us.partition_point(|case_us| *case_us <= end_us);
        } else {
            rules.add(end_us, cases_us.into_iter().filter(|case_us| *case_us <= end_us + WAIT_US));
        }
    }
    Ok(Flat { name, days: days(events), rules, model })
}

/// When the rules open a case, for the recording cut off at each of these lengths.
fn cases_of_rules(events: &[Event], lengths: &[usize]) -> Vec<Vec<i64>> {
    let until_us = events[events.len() - 1].event_time_us + WAIT_US;
    let all = found(&rules(OFFSET_MIN), events, lengths, until_us);
    let of_copy = |copy: usize| -> Vec<i64> {
        let place = copy.to_string();
        let cases = all.iter().filter(|it| it.alert == "inactivity" && it.place == place);
        cases.map(|it| it.raised_us).collect()
    };
    (0..lengths.len()).map(of_copy).collect()
}

/// As a Markdown table.
pub(crate) fn table(flats: &[Flat]) -> String {
    let mut lines = vec![
        "| flat | days | by | collapses | found in 12 h | in 24 h | after p50 | false cases |"
            .to_owned(),
        "|---|--:|---|--:|--:|--:|--:|--:|".to_owned(),
    ];
    for Flat { name, days, rules, model } in flats {
        for (by, it) in [("rules", rules), ("`home_hazard`", model)] {
            lines.push(format!(
                "| {name} | {days:.1} | {by} | {} | {} | {} | {} | {} |",
                it.delays_h.len(),
                it.within(12.0),
                it.within(24.0),
                it.median_h().map_or_default(|hours| format!("{hours:.1} h")),
                it.false_cases,
            ));
        }
    }
    lines.join("\n")
}
