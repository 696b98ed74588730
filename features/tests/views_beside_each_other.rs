//! A view that is pushed or retired changes nothing of those in force, and what comes after it counts.

use features::Status::{Default, Partial, Present, Unheard};
use features::{FeatureView, Status, Store};
use schema::{EntityKind, Kind};

const MINUTE_US: i64 = 60_000_000;
const HOUR_US: i64 = 60 * MINUTE_US;
const DAY_US: i64 = 24 * HOUR_US;
/// Within a minute.
const NOW_US: i64 = 1_800_000_000_000_000 + 20_000_000;

/// One aggregate of one kind over some windows.
fn view(entity: &str, kind: &str, aggregate: &str, windows: &[&str]) -> FeatureView {
    let feature = |window: &&str| {
        format!(
            "{{ name = 'f{window}', kind = '{kind}', aggregate = '{aggregate}', window = '{window}', \
             default = -1 }},"
        )
    };
    let features: String = windows.iter().map(feature).collect();
    let text = format!("name = 'v'\nentity = '{entity}'\nversion = 1\nfeature = [\n{features}]");
    FeatureView::parse(&text).unwrap()
}

fn read(store: &Store, view: &FeatureView) -> (Vec<f32>, Vec<Status>) {
    let vector = store.read(view, "e", 0, &());
    (vector.values, vector.statuses)
}

/// The same store, and one that comes from its bytes.
fn both(store: &Store) -> [Store; 2] {
    let mut bytes = Vec::new();
    store.write(&mut bytes);
    [store.clone(), Store::from_bytes(&bytes).unwrap()]
}

#[test]
fn counts_go_on_where_a_new_view_asks_for_values() {
    let windows = ["5m", "1d", "7d"];
    let counts = view("device", "door", "count", &windows);
    let [sums, means, least] =
        ["sum", "mean", "min"].map(|aggregate| view("device", "door", aggregate, &windows));
    let mut store = Store::serving([&counts].into_iter());
    store.advance(NOW_US);
    for ago_us in [0, MINUTE_US, HOUR_US, 2 * DAY_US] {
        store.record(EntityKind::Device, "e", Kind::Door, NOW_US - ago_us, 3.0);
    }
    let before = read(&store, &counts);
    assert_eq!(before, (vec![2.0, 3.0, 4.0], vec![Present; 3]));
    store.serve([&counts, &sums, &means, &least].into_iter());
    let [mut store, mut restored] = both(&store);
    for store in [&mut store, &mut restored] {
        assert_eq!(read(store, &counts), before);
        // Nobody looked at what those were.
        assert_eq!(read(store, &sums), (vec![-1.0; 3], vec![Unheard; 3]));
        // In the minute of the push, and late.
        store.record(EntityKind::Device, "e", Kind::Door, NOW_US, 5.0);
        store.record(EntityKind::Device, "e", Kind::Door, NOW_US - HOUR_US, 7.0);
        assert_eq!(read(store, &counts), (vec![3.0, 5.0, 6.0], vec![Present; 3]));
        assert_eq!(read(store, &sums), (vec![5.0, 12.0, 12.0], vec![Partial; 3]));
        assert_eq!(read(store, &means), (vec![5.0, 6.0, 6.0], vec![Partial; 3]));
        assert_eq!(read(store, &least), (vec![5.0; 3], vec![Partial; 3]));
    }
    assert_eq!(store.hash(), restored.hash());
    let [mut store, mut restored] = both(&store);
    for store in [&mut store, &mut restored] {
        store.serve([&counts].into_iter());
        assert_eq!(read(store, &counts), (vec![3.0, 5.0, 6.0], vec![Present; 3]));
        store.serve([&counts, &sums].into_iter());
        store.advance(NOW_US + 7 * MINUTE_US);
        store.record(EntityKind::Device, "e", Kind::Door, NOW_US + 6 * MINUTE_US, 2.0);
        // Five minutes are whole again, the others are not yet.
        assert_eq!(read(store, &sums), (vec![2.0, 14.0, 14.0], vec![Present, Partial, Partial]));
        assert_eq!(read(store, &counts), (vec![1.0, 6.0, 7.0], vec![Present; 3]));
    }
    assert_eq!(store.hash(), restored.hash());
}

#[test]
fn what_comes_late_counts_where_a_kind_had_shorter_windows_or_none() {
    let mut store = Store::new();
    store.advance(NOW_US);
    store.record(EntityKind::Resident, "e", Kind::Meal, NOW_US - HOUR_US, 1.0);
    let meals = view("resident", "meal", "count", &["1h", "7d", "28d"]);
    let pressure = view("resident", "pressure", "sum", &["1h", "7d", "28d"]);
    store.serve([&meals, &pressure].into_iter());
    for mut store in both(&store) {
        for ago_us in [0, 30_000_000, 10 * DAY_US] {
            store.record(EntityKind::Resident, "e", Kind::Meal, NOW_US - ago_us, 1.0);
            store.record(EntityKind::Resident, "e", Kind::Pressure, NOW_US - ago_us, 2.0);
        }
        // Seven days of meals are kept for the built-in views.
        assert_eq!(read(&store, &meals), (vec![3.0, 3.0, 4.0], vec![Present, Present, Partial]));
        assert_eq!(read(&store, &pressure), (vec![4.0, 4.0, 6.0], vec![Partial; 3]));
    }
}

#[test]
fn a_deeper_window_takes_nothing_from_the_others_and_holds_what_comes_late() {
    let short = view("device", "water", "count", &["1h"]);
    let long = view("device", "water", "count", &["1h", "28d", "90d"]);
    let mut store = Store::new();
    store.advance(NOW_US);
    store.record(EntityKind::Device, "e", Kind::Door, NOW_US, 1.0);
    store.serve([&short].into_iter());
    for _ in 0..3 {
        store.record(EntityKind::Device, "e", Kind::Water, NOW_US, 1.0);
    }
    // It may still lie there, or not: on no replica does it count.
    store.record(EntityKind::Device, "e", Kind::Water, NOW_US - 40 * MINUTE_US, 1.0);
    store.advance(NOW_US + 30 * MINUTE_US);
    assert_eq!(read(&store, &short), (vec![3.0], vec![Partial]));
    let replicas = both(&store).map(|mut store| {
        store.serve([&short, &long].into_iter());
        assert_eq!(read(&store, &short), (vec![3.0], vec![Partial]));
        assert_eq!(read(&store, &long), (vec![3.0; 3], vec![Partial; 3]));
        store.record(EntityKind::Device, "e", Kind::Water, NOW_US - 3 * DAY_US, 1.0);
        store.record(EntityKind::Device, "e", Kind::Water, NOW_US - 40 * DAY_US, 1.0);
        assert_eq!(read(&store, &short), (vec![3.0], vec![Partial]));
        assert_eq!(read(&store, &long), (vec![3.0, 4.0, 5.0], vec![Partial; 3]));
        store
    });
    assert_eq!(replicas[0].hash(), replicas[1].hash());
}

/// A log time of a whole minute: what came at that very time before the push is not known after it.
#[test]
fn a_push_at_the_first_moment_of_a_minute_is_no_exception() {
    let now_us = NOW_US - NOW_US % MINUTE_US;
    let mut store = Store::new();
    store.advance(now_us);
    store.record(EntityKind::Device, "e", Kind::Water, now_us, 9.0);
    let sums = view("device", "water", "sum", &["5m"]);
    let last = view("device", "water", "last", &["5m"]);
    store.serve([&sums, &last].into_iter());
    store.record(EntityKind::Device, "e", Kind::Water, now_us, 1.0);
    store.advance(now_us + 5 * MINUTE_US);
    assert_eq!(read(&store, &sums), (vec![1.0], vec![Partial]));
    assert_eq!(read(&store, &last), (vec![1.0], vec![Partial]));
    store.advance(now_us + 6 * MINUTE_US);
    assert_eq!(read(&store, &sums), (vec![0.0], vec![Present]));
    assert_eq!(read(&store, &last), (vec![-1.0], vec![Default]));
}

/// A sensor that is silent while views come and go some hundred times: what was kept stays, and what was
/// given up does not come back.
#[test]
fn no_number_of_changes_brings_back_what_was_given_up() {
    let [water, door] = ["water", "door"].map(|kind| view("device", kind, "count", &["7d"]));
    let gas = view("device", "gas", "count", &["28d"]);
    let mut store = Store::new();
    store.advance(NOW_US);
    store.record(EntityKind::Device, "e", Kind::Help, NOW_US, 1.0);
    store.serve([&water, &door].into_iter());
    for kind in [Kind::Water, Kind::Door] {
        store.record(EntityKind::Device, "e", kind, NOW_US, 1.0);
    }
    for _ in 0..600 {
        store.serve([&water, &door].into_iter());
        store.serve([&water, &door, &gas].into_iter());
        assert_eq!(read(&store, &water), (vec![1.0], vec![Partial]));
        let mut without = store.clone();
        without.serve([&door].into_iter());
        without.serve([&door, &water].into_iter());
        assert_eq!(read(&without, &water), (vec![-1.0], vec![Unheard]));
        assert_eq!(read(&without, &door), (vec![1.0], vec![Partial]));
    }
}
