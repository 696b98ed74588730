//! The rules on the 37 homes of TIHM (Palermo, Barnaghi et al., 2023; CC BY 4.0), which send no heartbeats and
//! were all silent from 15 to 17 June 2019. The test is in this crate because it needs the rules and a Parquet reader.

#[path = "../../../connectors/formats/src/real_data.rs"]
mod real_data;

use arrow::array::AsArray as _;
use arrow::compute::cast;
use arrow::datatypes::{DataType, TimeUnit, TimestampMicrosecondType};
use rules::{Found, Rules, Trial};
use schema::calendar::{DAY_US, HOUR_US};
use schema::table::Cell;
use schema::{Event, civil};
use std::collections::BTreeSet;

/// Timers count from 2020, so the recording is moved on by whole weeks.
const SHIFT_US: i64 = 260 * 7 * DAY_US;
/// 15 June 04:05 and 17 June 14:16.
const BEGAN_US: i64 = 1_560_571_500_000_000 + SHIFT_US;
const ENDED_US: i64 = 1_560_780_960_000_000 + SHIFT_US;

/// Three weeks before the outage and the days after it. Each home is one device.
fn events() -> Option<Vec<Event>> {
    let mut events = Vec::new();
    warehouse::read_parquet_batches(&real_data::real("life/tihm_homes.parquet")?, |batch| {
        let [homes, kinds] = ["home", "kind"].map(|it| cast(&batch[it], &DataType::Utf8).unwrap());
        let times = cast(&batch["time"], &DataType::Timestamp(TimeUnit::Microsecond, None))?;
        for (row, at_us) in
            times.as_primitive::<TimestampMicrosecondType>().values().iter().enumerate()
        {
            let event_time_us = at_us + SHIFT_US;
            if (BEGAN_US - 21 * DAY_US..ENDED_US + 3 * DAY_US).contains(&event_time_us) {
                let [device_id, kind] =
                    [&homes, &kinds].map(|it| it.as_string::<i32>().value(row).to_owned());
                events.push(Event {
                    device_id,
                    kind,
                    event_time_us,
                    value: 1.0,
                    ..Event::default()
                });
            }
        }
        Ok(())
    })
    .unwrap();
    events.sort_by_key(|event| event.event_time_us);
    Some(events)
}

fn trial_of(rules: &Rules, homes: &[&str]) -> Trial {
    let mut trial = Trial::new(rules, HOUR_US);
    for (table, column) in
        [("household", "dwelling_id"), ("resident", "household_id"), ("device", "dwelling_id")]
    {
        let table = civil::table(table).unwrap();
        for home in homes {
            let mut row = vec![Cell::Null; table.columns.len()];
            (row[0], row[table.position(column).unwrap()]) = (Cell::text(*home), Cell::text(*home));
            trial.register(table, &row).unwrap();
        }
    }
    trial
}

/// The first home stays still after the outage.
fn cases(rules: &Rules, homes: &[&str], events: &[Event]) -> Vec<Found> {
    let mut trial = trial_of(rules, homes);
    for event in events {
        if homes[usize::from(event.event_time_us > BEGAN_US)..].contains(&event.device_id.as_str())
        {
            trial.see(event, event.event_time_us);
        }
    }
    trial.found().to_vec()
}

#[test]
fn real_homes_that_fall_silent_together_are_one_outage() {
    let Some(events) = events() else { return };
    let last_day =
        events.iter().filter(|it| (BEGAN_US - DAY_US..BEGAN_US).contains(&it.event_time_us));
    let homes: BTreeSet<&str> = last_day.map(|it| it.device_id.as_str()).collect();
    let homes = Vec::from_iter(homes);
    let mut rules = Rules::default();
    rules.hours.utc_offset_min = 0;
    let is_during = |case: &&Found| (BEGAN_US..ENDED_US).contains(&case.raised_us);
    for homes in [&homes[..], &homes[..10], &homes[homes.len() - 10..]] {
        let found = cases(&rules, homes, &events);
        let during: Vec<_> = found.iter().filter(is_during).collect();
        assert!(during.len() == 1 && during[0].alert == "outage", "{during:#?}");
        assert_eq!(found.iter().filter(|it| it.alert == "outage").count(), 1, "no night is one");
        let own = found
            .iter()
            .find(|it| it.raised_us > ENDED_US && it.alert == "inactivity" && it.place == homes[0]);
        let hours = [during[0].raised_us - BEGAN_US, own.unwrap().raised_us - ENDED_US]
            .map(|us| us as f64 / 3.6e9);
        println!(
            "{} homes: hours until the outage, and from its end until the case: {hours:.1?}",
            homes.len()
        );
        assert!(hours[0] < 12.0 && hours[1] < 24.0);
    }
    rules.outage.at_least = 100;
    let without = cases(&rules, &homes, &events).iter().filter(is_during).count();
    println!("{without} cases without the detection");
    assert!(without >= homes.len());
}

#[test]
#[ignore = "a measurement with 300,000 synthetic homes"]
fn a_silent_district_is_one_outage() {
    let names: Vec<String> = (0..300_000).map(|home| format!("w{home:06}")).collect();
    let homes: Vec<&str> = names.iter().map(String::as_str).collect();
    let mut trial = trial_of(&Rules::default(), &homes);
    // The longest step of the clock, and the longest event.
    let mut longest = [std::time::Duration::ZERO; 2];
    for at_us in (BEGAN_US..=ENDED_US).step_by(5_000_000) {
        let begun = std::time::Instant::now();
        trial.wait_until(at_us);
        longest[0] = longest[0].max(begun.elapsed());
        // The homes report during the first and the last 3,000 steps.
        let step = ((at_us - BEGAN_US).min(ENDED_US - at_us) / 5_000_000) as usize;
        for home in names.chunks(100).nth(step).unwrap_or_default() {
            let (device_id, kind) = (home.clone(), "motion".to_owned());
            let event =
                Event { device_id, kind, event_time_us: at_us, value: 1.0, ..Event::default() };
            let begun = std::time::Instant::now();
            trial.see(&event, at_us);
            longest[1] = longest[1].max(begun.elapsed());
        }
    }
    println!("longest step and event: {longest:?}");
    assert_eq!((trial.found().len(), trial.found()[0].alert.as_str()), (1, "outage"));
}
