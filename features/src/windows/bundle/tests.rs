//! Tests of the byte layout of a bundle.

use super::*;
use crate::aggregates::summary::Summary;
use crate::windows::window::Window;
use crate::windows::zones::ALWAYS_MIN;
use proptest::prelude::*;
use schema::Kind;
use schema::calendar::{DAY_US, HOUR_US, MINUTE_US};

const NOW_US: i64 = 1_800_000_000_000_000;
const PLACE: (Topic, Part) = (Topic::of(Kind::Door), Part::Values);

fn at(at_us: i64) -> Reading {
    Reading { at_us, value: 1_000_000 }
}

fn reach(deepest: Window) -> Reach {
    Reach::new(Some(deepest), ALWAYS_MIN)
}

fn of(place: (Topic, Part)) -> Bundle {
    let mut all = Bundle::default();
    all.insert(0, &Head::new(place, 0));
    all
}

fn add(all: &mut Bundle, reading: Reading, now_us: i64) -> Landing {
    all.add(0, reading.into(), (&Zones::at(now_us), &reach(Window::D7)), &mut Vec::new())
}

fn count(all: &Bundle, window: Window, as_of_us: i64) -> u64 {
    all.get(0).unwrap().read_from(window.start_us(as_of_us)).count
}

#[test]
fn a_series_is_small() {
    assert_eq!(size_of::<Bundle>(), 16);
    let mut all = of(PLACE);
    for minute in 0..10_000 {
        let now_us = NOW_US + minute * MINUTE_US;
        add(&mut all, at(now_us), now_us);
    }
    assert!(all.heap_bytes() < 300, "{}", all.heap_bytes());
    let later = Zones::at(NOW_US + 30 * DAY_US);
    all.prune(0, (&later, &reach(Window::D7)), &mut Vec::new());
    assert_eq!((all.heap_bytes(), all.get(0).unwrap().lifetime()), (32, 10_000));
    all.remove(0);
    assert_eq!((all.heap_bytes(), all.len()), (0, 0));
}

#[test]
fn measured_values_take_more_than_ones_but_not_much() {
    let mut all = of(PLACE);
    for step in 0..20 * 24 * 120 {
        let now_us = NOW_US + step * MINUTE_US / 2;
        let value = 12_000_000 + step * 7_919 % 9_000_001;
        add(&mut all, Reading { at_us: now_us, value }, now_us);
    }
    assert!(all.heap_bytes() < 1300, "{}", all.heap_bytes());
}

#[test]
fn a_late_reading_lands_in_its_own_tile_and_a_very_late_one_in_none() {
    let mut all = of(PLACE);
    assert_eq!(add(&mut all, at(NOW_US), NOW_US), Landing::Window);
    assert_eq!(add(&mut all, at(NOW_US - 3 * HOUR_US), NOW_US), Landing::Late);
    assert_eq!(add(&mut all, at(NOW_US - 8 * DAY_US), NOW_US), Landing::Past);
    let windows = [Window::M5, Window::H1, Window::D1, Window::D7];
    assert_eq!(windows.map(|window| count(&all, window, NOW_US)), [1, 1, 2, 2]);
    let series = all.get(0).unwrap();
    assert_eq!((series.last(), series.lifetime()), (Some(at(NOW_US)), 3));
}

#[test]
fn a_very_late_reading_is_still_the_last_of_a_silent_series() {
    let mut all = of(PLACE);
    assert_eq!(all.get(0).unwrap().last(), None);
    assert_eq!(add(&mut all, at(NOW_US - 9 * DAY_US), NOW_US), Landing::Past);
    let series = all.get(0).unwrap();
    assert_eq!(series.last(), Some(at(NOW_US - 9 * DAY_US)));
    assert_eq!(series.read_from(Window::D7.start_us(NOW_US)), Summary::default());
    assert_eq!(series.life().count, 1);
}

#[test]
fn windows_shrink_without_events() {
    let mut all = of(PLACE);
    let year = reach(Window::D365);
    all.add(0, at(NOW_US).into(), (&Zones::at(NOW_US), &year), &mut Vec::new());
    for window in Window::ALL {
        assert_eq!(count(&all, window, NOW_US + window.length_us()), 1);
        assert_eq!(count(&all, window, NOW_US + window.length_us() + window.hop_us()), 0);
    }
}

#[derive(Clone, Debug)]
enum Step {
    /// Minutes on, minutes ago, and the value.
    Add(usize, i64, i64, i64),
    Prune(usize),
    Restart(usize),
    Remove(usize),
}

fn any_step() -> impl Strategy<Value = Step> {
    let ago = prop_oneof![4 => Just(0_i64), 1 => 0..9_000_i64];
    let value = prop_oneof![
        Just(0_i64),
        -3_000_000..3_000_000_i64,
        Just(VALUE_MAX_MICROS),
        Just(-VALUE_MAX_MICROS)
    ];
    let place = 0..Part::ALL.len();
    prop_oneof![
        40 => (place.clone(), 0..40_i64, ago, value).prop_map(|(at, on, ago, value)| Step::Add(at, on, ago, value)),
        2 => place.clone().prop_map(Step::Prune),
        1 => place.clone().prop_map(Step::Restart),
        1 => place.prop_map(Step::Remove),
    ]
}

proptest! {
    /// Series of every part, in one piece of memory and each alone.
    #[test]
    fn a_series_among_others_is_what_it_is_alone(
        steps in prop::collection::vec(any_step(), 1..300)
    ) {
        let (reach, mut now_min) = (reach(Window::D7), NOW_US / MINUTE_US);
        let (mut all, mut scratch) = (Bundle::default(), Vec::new());
        let mut alone: [Bundle; Part::ALL.len()] = Default::default();
        for step in steps {
            let (Step::Add(part, ..) | Step::Prune(part) | Step::Restart(part)
                | Step::Remove(part)) = step;
            let place = (Topic::ANY, Part::ALL[part]);
            let own = &mut alone[part];
            if own.len() == 0 {
                own.insert(0, &Head::new(place, 0));
                let at = all.iter().take_while(|series| series.place() < place).count();
                all.insert(at, &Head::new(place, 0));
            }
            let at = all.iter().position(|series| series.place() == place).unwrap();
            if let Step::Add(_, on, _, _) = step {
                now_min += on;
            }
            let zones = Zones::at(now_min * MINUTE_US);
            match step {
                Step::Add(_, _, ago, value) => {
                    let reading = Reading { at_us: (now_min - ago) * MINUTE_US, value }.into();
                    let landed = own.add(0, reading, (&zones, &reach), &mut scratch);
                    prop_assert_eq!(all.add(at, reading, (&zones, &reach), &mut scratch), landed);
                }
                Step::Prune(_) => {
                    own.prune(0, (&zones, &reach), &mut scratch);
                    all.prune(at, (&zones, &reach), &mut scratch);
                }
                Step::Restart(_) => {
                    own.restart(0, &Head::new(place, 7));
                    all.restart(at, &Head::new(place, 7));
                }
                Step::Remove(_) => {
                    own.remove(0);
                    all.remove(at);
                }
            }
            let singles: Vec<_> = alone.iter().flat_map(Bundle::iter).collect();
            prop_assert_eq!(all.len(), singles.len());
            for (one, other) in all.iter().zip(&singles) {
                prop_assert_eq!(one.head, other.head);
                prop_assert_eq!(&one.tiles, &other.tiles);
            }
            prop_assert!(all.heap_bytes() >= all.tiles_from(all.len()) || all.len() == 0);
        }
    }
}
