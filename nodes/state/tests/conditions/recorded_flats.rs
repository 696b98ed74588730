//! Recordings of real flats, and what a rule set finds in them.

#[path = "../../../connectors/formats/src/real_data.rs"]
mod real_data;

use formats::{Mapping, Reader, builtin};
use real_data::real;
use rules::{Found, Rules, Trial};
use schema::{Event, civil};

pub(super) const DAY_US: i64 = 86_400_000_000;
const WEEK_US: i64 = 7 * DAY_US;
const MINUTE_US: i64 = 60_000_000;
/// 2024-01-01: timers count from 2020.
const BEGIN_US: i64 = 1_704_067_200_000_000;
const HANDLED_US: i64 = 3_600_000_000;
/// Name, files, mapping, and the offset of local time from UTC in minutes.
pub(super) const FLATS: [(&str, &[&str], &str, i32); 3] = [
    ("house A", &["kasteren/houseA.sensors"], "kasteren-houseA", 60),
    ("house B", &["kasteren/houseB.sensors"], "kasteren-houseB", 120),
    ("mavpad", &["mavpad/1-12-2005.data.gz", "mavpad/1-13-2005.data.gz"], "mavpad", -360),
];

/// The events of files, moved on by whole weeks, in the order of their times.
pub(super) fn events(files: &[&str], mapping: &str) -> Option<Vec<Event>> {
    let mapping = Mapping::parse(builtin(mapping).unwrap()).unwrap();
    let mut all: Vec<Event> = Vec::new();
    for name in files {
        let path = real(name)?;
        all.extend(Reader::open(&path, &mapping).unwrap().filter_map(Result::ok));
    }
    let first_us = all.iter().map(|event| event.event_time_us).min()?;
    let moved_us = ((BEGIN_US - first_us).div_euclid(WEEK_US) + 1) * WEEK_US;
    for event in &mut all {
        event.event_time_us += moved_us;
    }
    all.sort_by(|one, other| {
        (one.event_time_us, &one.event_id).cmp(&(other.event_time_us, &other.event_id))
    });
    Some(all)
}

pub(super) fn rules(utc_offset_min: i32) -> Rules {
    let mut rules = Rules::default();
    rules.hours.utc_offset_min = utc_offset_min;
    rules
}

fn register(trial: &mut Trial, table: &str, cells: &[(&str, &str)]) {
    let table = civil::table(table).unwrap();
    trial.register(table, &table.row(cells).unwrap()).unwrap();
}

/// What a set finds until a time in copies of a flat with one resident. Copy n is the place "n", and gets the
/// first `lengths[n]` events. One trial serves all, since letting weeks pass is most of its cost.
pub(super) fn found(
    rules: &Rules,
    events: &[Event],
    lengths: &[usize],
    until_us: i64,
) -> Vec<Found> {
    let mut trial = Trial::new(rules, HANDLED_US);
    let mut devices: Vec<&str> = events.iter().map(|event| event.device_id.as_str()).collect();
    devices.sort_unstable();
    devices.dedup();
    for copy in (0..lengths.len()).map(|copy| copy.to_string()) {
        let copy = copy.as_str();
        register(&mut trial, "household", &[("household_id", copy), ("dwelling_id", copy)]);
        register(&mut trial, "resident", &[("resident_key", copy), ("household_id", copy)]);
        for device in &devices {
            let device = format!("{copy}-{device}");
            register(
                &mut trial,
                "device",
                &[("device_id", device.as_str()), ("dwelling_id", copy)],
            );
        }
    }
    for (at, event) in events.iter().enumerate() {
        let mut sent = event.clone();
        for copy in (0..lengths.len()).filter(|copy| at < lengths[*copy]) {
            sent.device_id = format!("{copy}-{}", event.device_id);
            trial.see(&sent, event.event_time_us);
        }
    }
    trial.wait_until(until_us);
    trial.found().to_vec()
}

pub(super) fn days(events: &[Event]) -> f64 {
    let (first, last) = (events.first().unwrap(), events.last().unwrap());
    (last.event_time_us - first.event_time_us) as f64 / DAY_US as f64
}

/// Whether somebody is in at an event: two readings and a quarter of an hour since the door.
pub(super) fn is_in(events: &[Event], at: usize) -> bool {
    let since = events[..at].iter().rev().take_while(|it| it.kind != "door");
    let since: Vec<i64> = since.map(|it| it.event_time_us).collect();
    events[at].kind != "door"
        && since.len() > 2
        && since.last().is_some_and(|first| events[at].event_time_us - first > 15 * MINUTE_US)
}
