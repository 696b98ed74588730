//! The recorded flats of shared data through the default set: every alert listed, and what a person who
//! falls there would wait. A flat without its data is skipped and says so.

use super::recorded_flats::{DAY_US, FLATS, days, events, found, is_in, rules};
use rules::Found;
use schema::Event;

/// False alarms of inactivity a home and day.
const GOAL: f64 = 0.05;

fn list(home: &str, found: &[Found], events: &[Event]) -> usize {
    let begin_us = events[0].event_time_us;
    for each in found {
        let day = (each.raised_us - begin_us) as f64 / DAY_US as f64;
        println!("{home} day {day:.2} {} {}: {}", each.alert, each.severity.as_str(), each.reason);
    }
    found.iter().filter(|each| each.alert == "inactivity").count()
}

#[test]
fn the_flats_with_their_alerts_listed_by_halves() {
    let (mut false_in_all, mut days_in_all) = (0, 0.0);
    for (home, files, mapping, offset) in FLATS {
        let Some(events) = events(files, mapping) else { continue };
        let found =
            found(&rules(offset), &events, &[events.len()], events.last().unwrap().event_time_us);
        let false_ones = list(home, &found, &events);
        println!(
            "{home}: {} alerts, {false_ones} of inactivity, in {:.1} days: {:.3} and {:.3} a day",
            found.len(),
            days(&events),
            found.len() as f64 / days(&events),
            false_ones as f64 / days(&events)
        );
        assert!(found.iter().all(|each| each.alert != "device_offline"), "{home}");
        let half_us = i64::midpoint(events[0].event_time_us, events.last().unwrap().event_time_us);
        let early = found.iter().filter(|it| it.alert == "inactivity" && it.raised_us < half_us);
        println!("{home}: {} of these in the first half", early.count());
        (false_in_all, days_in_all) = (false_in_all + false_ones, days_in_all + days(&events));
    }
    // Nobody fell there. The goal is 0.05 a home and day.
    assert!(false_in_all as f64 <= GOAL * days_in_all, "{false_in_all} in {days_in_all:.1} days");
}

/// The recording cut off while somebody is in: they fell. By halves of the days, the first of which the
/// rule was chosen on.
#[test]
fn whoever_falls_in_a_flat_is_missed_half_of_them_within_fourteen_hours() {
    let mut all = Vec::new();
    for (home, file, mapping, offset) in [
        ("house A", "kasteren/houseA.sensors", "kasteren-houseA", 60),
        ("house B", "kasteren/houseB.sensors", "kasteren-houseB", 120),
    ] {
        let Some(events) = events(&[file], mapping) else { continue };
        let begin_us = events[0].event_time_us;
        let half_us = i64::midpoint(begin_us, events.last().unwrap().event_time_us);
        let mut waits_h = [Vec::new(), Vec::new()];
        // A home in its first week has hardly a habit yet. Every third day at another hour.
        for day in (8..26).step_by(3) {
            let from_us = begin_us + day * DAY_US + day * 7 % 24 * 3_600_000_000;
            let mut later = (0..events.len()).filter(|at| events[*at].event_time_us >= from_us);
            let Some(at) = later.find(|at| is_in(&events, *at)) else { continue };
            let fell_us = events[at].event_time_us;
            let found = found(&rules(offset), &events[..=at], &[at + 1], fell_us + 2 * DAY_US);
            // One of before that was handled stays without an end.
            let mut later = found.iter().filter(|it| it.raised_us > fell_us);
            let told = later.find(|it| it.alert == "inactivity");
            let wait_h = told.map_or(99.0, |told| (told.raised_us - fell_us) as f64 / 3.6e9);
            waits_h[usize::from(fell_us > half_us)].push(wait_h);
        }
        for each in &mut waits_h {
            each.sort_by(f64::total_cmp);
        }
        println!("{home}: told after {waits_h:.1?} hours");
        all.extend(waits_h.concat());
    }
    all.sort_by(f64::total_cmp);
    assert!(all.iter().all(|hours| *hours <= 30.0), "{all:?}");
    assert!(all.get(all.len() / 2).is_none_or(|hours| *hours <= 14.0), "half of them: {all:?}");
}
