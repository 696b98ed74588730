//! The events: order, shares, hazards that can be seen, and the live source.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schema::event::Event;
use schema::kind::Kind;

use super::feed::{Arrival, Feed};
use super::habit::Habit;
use super::hazard::{Hazard, Trouble};
use super::kit::{Device, Home};
use super::plan::{DAY_US, HOUR_US, SECOND_US};
use super::reading::{Reading, read_hour};
use super::truth::begins_within;
use super::{Detail, District, Live, LiveError, Plan};

fn plan() -> Plan {
    Plan { people: 3_000, days: 4, detail: Detail::Thin, homes_monitored: 0.1, ..Plan::default() }
}

fn arrivals(plan: &Plan) -> (District, Vec<Arrival>) {
    let district = District::generate(plan).unwrap();
    let arrivals = Feed::new(&district, 0..plan.days).collect();
    (district, arrivals)
}

#[test]
fn events_come_in_order_with_the_published_shares() {
    let plan = plan();
    let (district, arrivals) = arrivals(&plan);
    assert!(arrivals.is_sorted_by_key(|each| each.arrives_us));
    let end_us = plan.start_us + 4 * DAY_US;
    assert!(arrivals.iter().all(|each| (plan.start_us..end_us).contains(&each.arrives_us)));
    for arrival in &arrivals {
        arrival.event.check(arrival.arrives_us).unwrap();
    }
    let (again, once): (Vec<_>, Vec<_>) = arrivals.iter().partition(|each| each.again);
    let duplicates = again.len() as f64 / arrivals.len() as f64;
    assert!((0.004..0.006).contains(&duplicates), "{duplicates}");
    let held = |each: &&Arrival| each.arrives_us > each.happened_us;
    let late: Vec<_> = once.iter().copied().filter(held).collect();
    // Of four days, what is still on its way at the end is missing: a few of the twenty.
    let share = late.len() as f64 / once.len() as f64;
    assert!((0.013..0.023).contains(&share), "{share}");
    let delays = late.iter().map(|each| each.arrives_us - each.happened_us);
    assert!(delays.clone().all(|delay| (120 * SECOND_US..=48 * HOUR_US).contains(&delay)));
    assert!(delays.max().unwrap() > 12 * HOUR_US);
    assert!(late.iter().all(|each| each.event.kind != "gas" && each.event.kind != "smoke"));
    let ids: BTreeSet<_> =
        once.iter().map(|each| (&each.event.source, &each.event.event_id)).collect();
    assert_eq!(ids.len(), once.len());
    let events: BTreeMap<_, _> =
        once.iter().map(|each| (&each.event.event_id, &each.event)).collect();
    assert!(
        again
            .iter()
            .all(|each| events.get(&each.event.event_id).is_none_or(|first| **first == each.event))
    );
    let skewed = once.iter().filter(|each| each.event.event_time_us != each.happened_us).count();
    assert!(skewed > 0 && skewed < once.len() / 10);
    let devices: BTreeSet<_> = district
        .rows("device")
        .unwrap()
        .iter()
        .map(|row| row[0].as_text().unwrap().to_owned())
        .collect();
    assert!(once.iter().all(
        |each| devices.contains(&each.event.device_id) && devices.contains(&each.event.source)
    ));
}

#[test]
fn a_home_is_as_lively_as_a_real_one() {
    let plan = Plan { hazard_rate: 0.0, detail: Detail::Full, days: 2, people: 2_000, ..plan() };
    let (district, arrivals) = arrivals(&plan);
    let homes = district.homes.len() as f64;
    let a_day = |kind: &str| {
        let count = arrivals.iter().filter(|each| each.event.kind == kind && !each.again).count();
        count as f64 / homes / 2.0
    };
    let (door, motion, breath, beat) =
        (a_day("door"), a_day("motion"), a_day("respiration"), a_day("heartbeat"));
    assert!((2.2..3.7).contains(&door), "{door}");
    assert!((29.0..111.0).contains(&motion), "{motion}");
    assert!((430.0..500.0).contains(&breath), "{breath}");
    assert!((115.0..121.0).contains(&beat), "{beat}");
    let whole = arrivals.len() as f64 / homes / 2.0;
    assert!((600.0..700.0).contains(&whole), "{whole}");
    let battery = arrivals.iter().filter(|each| each.event.kind == "battery");
    assert!(battery.clone().count() > 0);
    assert!(battery.clone().all(|each| (7.0..=100.0).contains(&each.event.value)));
}

#[test]
fn days_can_be_asked_for_one_by_one() {
    let plan = Plan { people: 400, days: 6, ..plan() };
    let (district, whole) = arrivals(&plan);
    for day in [0, 1, 3, 5] {
        let (from_us, to_us) = (plan.start_us + day * DAY_US, plan.start_us + (day + 1) * DAY_US);
        let part: Vec<_> = whole
            .iter()
            .filter(|each| (from_us..to_us).contains(&each.arrives_us))
            .cloned()
            .collect();
        let alone: Vec<_> = Feed::new(&district, day as u32..day as u32 + 1).collect();
        assert_eq!(part, alone, "day {day}");
    }
    // The last day is the same however many come before it.
    let longer = Plan { days: 300, ..plan }.until(plan.today());
    let longer = District::generate(&longer).unwrap();
    let last: Vec<_> = Feed::new(&longer, 299..300).collect();
    assert_eq!(last[..], whole[whole.len() - last.len()..]);
}

/// The arrivals of a home's device that happened within a hazard.
fn of_hazard<'a>(
    arrivals: &'a [Arrival],
    plan: &Plan,
    device_id: &str,
    hazard: &Hazard,
) -> Vec<&'a Arrival> {
    let device_id = device_id.to_owned();
    let zero_us = plan.zero_us();
    let within = |each: &&Arrival| hazard.covers(each.happened_us - zero_us);
    let of_device = arrivals.iter().filter(|each| !each.again && each.event.device_id == device_id);
    of_device.filter(within).collect()
}

/// Asserts that the sensors of a home say what happened.
fn shows<'a>(home: &Home, hazard: &Hazard, of: &dyn Fn(Device) -> Vec<&'a Arrival>) {
    match hazard.trouble {
        Trouble::Gas => {
            let mut above = of(Device::Gas);
            above.retain(|each| each.event.kind == "gas" && each.event.value > 5.0);
            let in_an_hour = |each: &&&Arrival| each.happened_us < above[0].happened_us + HOUR_US;
            assert!(above.iter().filter(in_an_hour).count() >= 3);
        }
        Trouble::Smoke => {
            assert!(
                of(Device::Smoke).iter().filter(|each| each.event.kind == "smoke").count() >= 3
            );
        }
        Trouble::SmokeNuisance => {
            assert_eq!(
                of(Device::Smoke).iter().filter(|each| each.event.kind == "smoke").count(),
                1
            );
        }
        Trouble::Inactivity => {
            assert!(home.alone);
            assert!(of(Device::Resp).iter().all(|each| each.event.kind == "heartbeat"));
            assert!(of(Device::Motion).iter().all(|each| each.event.kind == "battery"));
            assert!(of(Device::Door).iter().all(|each| each.event.kind != "door"));
        }
        Trouble::Apnoea => {
            let low = of(Device::Resp).into_iter().filter(|each| each.event.value < 9.0).count();
            // Of 24 breaths a third, and an hour may still be on its way.
            assert!(low >= 1, "{low}");
        }
        Trouble::Co(top) => {
            let mut above = of(Device::Gas);
            above.retain(|each| each.event.kind == "co" && each.event.value >= 50.0);
            let first = above.first().map(|each| each.happened_us);
            let lasts = above.last().zip(first).map(|(last, us)| last.happened_us - us);
            assert!(lasts.unwrap() > HOUR_US, "{top} ppm");
        }
        Trouble::CoNuisance(_) => {
            assert!(of(Device::Gas).iter().any(|each| each.event.kind == "co"));
            assert!(hazard.end_us - hazard.start_us < HOUR_US);
        }
        Trouble::Gone => {
            assert!(home.alone);
            assert!(of(Device::Door).iter().any(|each| each.event.kind == "door"));
            assert!(of(Device::Motion).iter().all(|each| each.event.kind == "battery"));
        }
        Trouble::Restless => {
            let doors = of(Device::Door).into_iter().filter(|each| each.event.kind == "door");
            assert!(home.alone && doors.count() >= 4);
        }
        Trouble::Silent(device) => assert!(of(device).is_empty()),
        Trouble::Chatter => assert!(of(Device::Motion).len() > 20),
        Trouble::Stuck => {
            let values: BTreeSet<_> = of(Device::Resp)
                .iter()
                .filter(|each| each.event.kind == "respiration")
                .map(|each| each.event.value.to_bits())
                .collect();
            assert!(values.len() <= 1);
        }
    }
}

#[test]
fn every_hazard_of_the_truth_can_be_seen_in_the_events() {
    let plan = Plan {
        people: 1_500,
        days: 4,
        hazard_rate: 60.0,
        homes_monitored: 0.3,
        detail: Detail::Sparse,
        ..plan()
    };
    let (district, arrivals) = arrivals(&plan);
    let end_us = plan.end_us() - plan.zero_us();
    let mut seen = BTreeMap::new();
    for home in &district.homes {
        let begun = home.hazards.iter().filter(|each| begins_within(&plan, each));
        for hazard in begun.filter(|each| each.end_us < end_us) {
            *seen.entry(hazard.trouble.name()).or_insert(0) += 1;
            let of = |device| of_hazard(&arrivals, &plan, &home.device_id(device), hazard);
            shows(home, hazard, &of);
        }
    }
    assert!(seen.len() == 9, "{seen:?}");
    let truth = district.truth("hazard_true").unwrap().len()
        + district.truth("device_fault_true").unwrap().len();
    let hazards = district.homes.iter().flat_map(|home| &home.hazards);
    assert_eq!(truth, hazards.filter(|each| begins_within(&plan, each)).count());
}

#[test]
fn at_the_published_rate_there_is_about_one_hazard_in_ten_home_years() {
    let plan = Plan { people: 10_000, days: 365, homes_monitored: 0.2, ..plan() };
    let district = District::generate(&plan).unwrap();
    let rows = district.truth("hazard_true").unwrap();
    let real = rows.iter().filter(|row| row[7].as_number() == Some(1.0)).count();
    let rate = real as f64 / district.homes.len() as f64;
    assert!((0.07..0.2).contains(&rate), "{rate}");
}

#[test]
fn a_live_district_keeps_the_hour_and_the_pace() {
    let plan = Plan { people: 200, homes_monitored: 0.5, ..plan() };
    let district = Arc::new(District::generate(&plan).unwrap());
    // Ten in the evening of some day long after the start: people sleep.
    let now_us = plan.start_us + 500 * DAY_US + 23 * HOUR_US;
    let mut live = Live::new(Arc::clone(&district), now_us, 60.0).unwrap();
    assert_eq!(live.due(now_us - 1).count(), 0);
    let minute: Vec<Event> = live.due(now_us + 60 * SECOND_US).collect();
    let breaths = minute.iter().filter(|each| each.kind == "respiration").count();
    assert!(breaths * 2 > minute.len(), "{breaths} of {}", minute.len());
    for event in &minute {
        event.check(now_us + 60 * SECOND_US).unwrap();
        assert!(event.event_time_us > now_us - 5 * 60 * SECOND_US);
    }
    assert!(live.next_us().unwrap() > now_us + 60 * SECOND_US);
    assert_eq!(live.due(now_us + 60 * SECOND_US).count(), 0);
    // An hour in a simulated minute's pace is two and a half days.
    assert!(live.due(now_us + 3_600 * SECOND_US).count() > 20 * minute.len());
    let mut again = Live::new(Arc::clone(&district), now_us, 60.0).unwrap();
    assert_eq!(again.due(now_us + 60 * SECOND_US).collect::<Vec<_>>(), minute);
    let mut later = Live::new(district, now_us + DAY_US, 60.0).unwrap();
    let ids: BTreeSet<_> = minute.iter().map(|each| each.event_id.clone()).collect();
    assert!(later.due(now_us + 2 * DAY_US).take(1_000).all(|each| !ids.contains(&each.event_id)));
}

#[test]
fn a_leak_can_be_had_where_somebody_lives_alone() {
    let plan = Plan { people: 200, homes_monitored: 0.5, ..plan() };
    let district = Arc::new(District::generate(&plan).unwrap());
    let mut live = Live::new(Arc::clone(&district), plan.start_us, 1.0).unwrap();
    let dwelling = live.lone_dwellings().next().unwrap();
    let first = live.gas_leak(&dwelling, plan.start_us).unwrap();
    let second = live.gas_leak(&dwelling, plan.start_us).unwrap();
    let values: Vec<_> = first.iter().map(|each| each.value as i64).collect();
    assert_eq!(values, [8, 12, 15]);
    assert!(
        first.is_sorted_by_key(|each| each.event_time_us)
            && first[2].event_time_us == plan.start_us
    );
    let ids: BTreeSet<_> = first.iter().chain(&second).map(|each| &each.event_id).collect();
    assert_eq!(ids.len(), 6);
    for event in &first {
        event.check(plan.start_us).unwrap();
    }
    let accompanied = district.homes.iter().find(|home| !home.alone).unwrap().dwelling_id();
    assert!(matches!(live.gas_leak(&accompanied, 0), Err(LiveError::Accompanied { .. })));
    assert!(matches!(live.gas_leak("w9999999", 0), Err(LiveError::Unmonitored { .. })));
    assert!(matches!(Live::new(Arc::clone(&district), 0, 0.0), Err(LiveError::Speed { .. })));
    let none = District::generate(&Plan { homes_monitored: 0.0, ..plan }).unwrap();
    assert!(matches!(Live::new(Arc::new(none), 0, 1.0), Err(LiveError::NoHomes)));
}

#[test]
fn a_journey_begins_and_ends_at_the_front_door() {
    let plan = Plan { people: 1_000, homes_monitored: 0.5, hazard_rate: 0.0, ..plan() };
    let district = District::generate(&plan).unwrap();
    let mut journeys = 0;
    // A broken sensor tells of no journey.
    for home in district.homes.iter().filter(|home| home.hazards.is_empty()) {
        for day in 0..60 {
            let habit = Habit::new(plan.seed, home, day);
            for (from_us, to_us) in habit.outings() {
                let hours = from_us / HOUR_US..=to_us / HOUR_US;
                let read = hours.flat_map(|hour| read_hour(&district.plan, home, hour as u32));
                let moves = |each: &Reading| matches!(each.kind, Kind::Door | Kind::Motion);
                let all: Vec<_> = read.filter(moves).map(|each| (each.at_us, each.kind)).collect();
                // Of two journeys that overlap the later one counts from its first day on.
                let is_whole = (day..=(to_us / DAY_US) as u32).all(|day| {
                    let known = Habit::new(plan.seed, home, day);
                    known.outings().any(|each| each == (from_us, to_us))
                });
                if all.is_empty()
                    || !is_whole
                    || home.presence.is_away_within(from_us - DAY_US, to_us)
                {
                    continue;
                }
                journeys += 1;
                assert!(all.contains(&(from_us, Kind::Door)) && all.contains(&(to_us, Kind::Door)));
                assert!(!all.iter().any(|each| (from_us + 1..to_us).contains(&each.0)));
            }
        }
    }
    assert!(journeys > 100, "{journeys}");
}

#[test]
fn a_home_without_people_is_silent() {
    let plan = Plan { people: 4_000, homes_monitored: 1.0, hazard_rate: 0.0, ..plan() };
    let district = District::generate(&plan).unwrap();
    let read = |home, from_us: i64, hours: i64| -> Vec<Reading> {
        let first = from_us / HOUR_US;
        (first..first + hours)
            .flat_map(|hour| read_hour(&district.plan, home, hour as u32))
            .collect()
    };
    let (mut left, mut away) = (0, 0);
    for home in &district.homes {
        if home.presence.is_left() {
            left += 1;
            assert!(!read(home, home.presence.left_us - DAY_US, 24).is_empty());
            assert!(read(home, home.presence.left_us, 48).is_empty());
        }
        // Days in hospital: devices report, nobody moves.
        let last_us = home.presence.left_us.min(plan.end_us() - plan.zero_us());
        for day_us in (0..last_us).step_by(DAY_US as usize).filter(|at| home.presence.is_away(*at))
        {
            away += 1;
            let day = read(home, day_us, 24);
            let devices = |each: &Reading| {
                matches!(each.kind, Kind::Heartbeat | Kind::Battery | Kind::Gas | Kind::Co)
            };
            assert!(!day.is_empty() && day.iter().all(devices));
        }
    }
    assert!(left > 5 && away > 100, "{left} {away}");
}
