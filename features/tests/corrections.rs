//! Repairs after corrected readings, against the oracle and against a store that got the right ones.

use crate::oracle::{BASE_US, Event, KEY, check, event, record, restored, view};
use features::backfill::{History, Step};
use features::repair::{self, CorrectedReading};
use features::{DeviceId, DeviceReading, FeatureView, Reading, Status, Store, Window};
use proptest::prelude::*;
use schema::calendar::{DAY_US, MINUTE_US};
use schema::{EntityKind, Kind, fixed};

const OWNER: (EntityKind, &str) = (EntityKind::Resident, KEY);
/// No reading of the oracle is ahead of it.
const NOW_US: i64 = BASE_US + 6 * MINUTE_US;

fn unbounded() -> FeatureView {
    let names = "count last sum mean min max last_max decayed_sum_1h decayed_mean_1d";
    let features = names.split(' ').map(|name| {
        format!("{{ name = '{name}', kind = 'door', aggregate = '{name}', default = -77 }},")
    });
    let text = format!(
        "name = 'life'\nentity = 'resident'\nversion = 1\nfeature = [{}\n\
         {{ name = 'open', kind = 'door', where = 'value > 0', aggregate = 'count' }},\n\
         {{ name = 'all', kind = 'any', aggregate = 'count' }}]",
        features.collect::<String>()
    );
    FeatureView::parse(&text).unwrap()
}

fn request(store: &mut Store, event: &Event, is_removed: bool) {
    let (kind, micros) = (event.kind.to_string(), fixed::to_micros(event.value).unwrap());
    let change = if is_removed { -1 } else { 1 };
    repair::request(store, 7, OWNER, CorrectedReading { kind, micros, change });
}

/// The leader's chunks for the running repair.
fn chunks(store: &Store, recorded: &[Event]) -> Vec<Vec<u8>> {
    let mut history = History::for_backfill(store).unwrap();
    for event in recorded {
        let reading = Reading { at_us: event.at_us, value: fixed::to_micros(event.value).unwrap() };
        let reading = DeviceReading { reading, device: DeviceId::of(event.device) };
        history.add(OWNER, event.kind.as_str(), reading, 0);
    }
    history.chunks().map(|(chunk, _)| chunk).collect()
}

fn fill(store: &mut Store, chunks: Vec<Vec<u8>>) {
    for chunk in chunks {
        store.step_backfill(7, Step::Fill { chunk, percent: 0 }).unwrap();
    }
}

fn bits(store: &Store, view: &FeatureView) -> (Vec<u32>, Vec<Status>) {
    let vector = store.read(view, KEY, NOW_US, &());
    (vector.values.iter().map(|it| it.to_bits()).collect(), vector.statuses.clone())
}

#[test]
fn a_lifetime_count_keeps_the_readings_that_retention_has_deleted() {
    let views = [unbounded()];
    let mut store = Store::serving(views.iter());
    store.advance(NOW_US);
    let door = |days: i64| Event {
        device: "hall",
        kind: Kind::Door,
        at_us: NOW_US - days * DAY_US,
        value: 1.0,
    };
    for days in [900, 800, 2, 1] {
        record(&mut store, &door(days));
    }
    request(&mut store, &door(1), true);
    store.plan_backfill(7, true);
    let chunks = chunks(&store, &[door(2)]);
    fill(&mut store, [chunks.clone(), chunks].concat());
    store.step_backfill(7, Step::Finish).unwrap();
    assert_eq!(store.read(&views[0], KEY, NOW_US, &()).values[0].to_bits(), 3_f32.to_bits());
}

#[test]
fn a_repair_leaves_a_series_whose_kind_was_corrected_only_for_another_entity() {
    let views = [unbounded()];
    let mut store = Store::serving(views.iter());
    store.advance(NOW_US);
    let expired =
        Event { device: "hall", kind: Kind::Door, at_us: NOW_US - 900 * DAY_US, value: 1.0 };
    let wrong = Event { kind: Kind::Motion, at_us: NOW_US - DAY_US, ..expired };
    record(&mut store, &expired);
    record(&mut store, &wrong);
    request(&mut store, &wrong, true);
    let door = CorrectedReading { kind: Kind::Door.to_string(), micros: 0, change: -1 };
    repair::request(&mut store, 7, (OWNER.0, "neighbour"), door);
    store.plan_backfill(7, true);
    let chunks = chunks(&store, &[]);
    fill(&mut store, chunks);
    store.step_backfill(7, Step::Finish).unwrap();
    assert_eq!(bits(&store, &views[0]).0[..2], [1_f32.to_bits(); 2], "its count and last value");
}

#[test]
fn a_repair_ends_although_its_entity_is_corrected_again() {
    let views = [unbounded()];
    let mut store = Store::serving(views.iter());
    store.advance(NOW_US);
    let door = Event { device: "hall", kind: Kind::Door, at_us: NOW_US, value: 1.0 };
    let doors = [4, 3, 2, 1].map(|days| Event { at_us: NOW_US - days * DAY_US, ..door });
    for door in &doors {
        record(&mut store, door);
    }
    request(&mut store, &doors[0], true);
    for (withdrawn, count) in [(1, 3_f32), (2, 2.0)] {
        assert!(repair::is_due(&store));
        store.plan_backfill(7, true);
        request(&mut store, &doors[withdrawn], true);
        assert!(!repair::is_due(&store));
        let chunks = chunks(&store, &doors[withdrawn..]);
        fill(&mut store, chunks);
        store.step_backfill(7, Step::Finish).unwrap();
        assert_eq!(bits(&store, &views[0]).0[0], count.to_bits());
    }
    assert_eq!(store.repairs.readings(), 1);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    /// Each reading is kept, withdrawn or replaced. A new leader fills again, while more readings come.
    #[test]
    fn a_repaired_store_is_what_the_right_readings_say(
        sent in prop::collection::vec((event(), prop::option::of(prop::option::of(event()))), 1..40),
        meanwhile in prop::collection::vec(event(), 0..6),
    ) {
        let windows = [Window::M5, Window::H1, Window::D7, Window::D28];
        let views = [unbounded(), view("door", &windows), view("respiration", &windows), view("any", &windows)];
        let (mut store, mut right) = (Store::serving(views.iter()), Store::serving(views.iter()));
        store.advance(NOW_US);
        right.advance(NOW_US);
        let mut recorded = Vec::new();
        for (at, (event, correction)) in sent.iter().enumerate() {
            record(&mut store, event);
            if at == 0 || correction.is_some() {
                request(&mut store, event, true);
                if let Some(new) = correction.flatten() {
                    request(&mut store, &new, false);
                    recorded.push(new);
                }
            } else {
                recorded.push(*event);
            }
        }
        store.plan_backfill(7, true);
        for half in meanwhile.chunks(3).chain([&[][..]]) {
            let chunks = chunks(&store, &recorded);
            for event in half {
                record(&mut store, event);
            }
            fill(&mut store, chunks);
        }
        store.step_backfill(7, Step::Finish).unwrap();
        prop_assert!(store.repairs.is_empty() && store.backfill().is_none());
        recorded.extend(meanwhile);
        right.slot(OWNER.0, KEY);
        for event in &recorded {
            record(&mut right, event);
        }
        let store = restored(&store);
        check(&store, &views, &recorded, NOW_US)?;
        for view in &views {
            prop_assert_eq!(bits(&store, view), bits(&right, view), "{}", view.name());
        }
    }
}
