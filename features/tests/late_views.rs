//! Views that are in force after readings came.

use features::Status::{Default, Partial, Present, Unheard};
use features::{FeatureView, Store};
use schema::{EntityKind, Kind};

const MINUTE_US: i64 = 60_000_000;
const HOUR_US: i64 = 60 * MINUTE_US;
const DAY_US: i64 = 24 * HOUR_US;
const NOW_US: i64 = 1_800_000_000_000_000;

fn view(entity: &str, features: &str) -> FeatureView {
    let text = format!("name = 'v'\nentity = '{entity}'\nversion = 1\nfeature = [\n{features}]");
    FeatureView::parse(&text).unwrap()
}

/// A value that there may be, but that nobody heard of, is missing for everyone who reads the view.
#[test]
fn what_was_not_heard_since_a_view_asked_is_missing() {
    let view = view(
        "resident",
        "{ name = 'mean', kind = 'battery', aggregate = 'mean', window = '28d', default = -1 },
         { name = 'miss', expression = 'is_missing(mean)' },
         { name = 'other', expression = 'coalesce(mean, 5)' },
         { name = 'twice', expression = '2 * mean', default = -3 },
         { name = 'never', column = 'resident.disab_level', default = -2 },
         { name = 'doors', kind = 'door', aggregate = 'count', window = '1h' },",
    );
    let mut store = Store::new();
    store.advance(NOW_US);
    store.record(EntityKind::Resident, "r", Kind::Door, NOW_US, 1.0);
    store.serve([view.clone()].iter());
    store.advance(NOW_US + 2 * HOUR_US);
    let vector = store.read(&view, "r", 0, &());
    assert_eq!(vector.values, [-1.0, 1.0, 5.0, -3.0, -2.0, 0.0]);
    assert_eq!(vector.statuses, [Unheard, Partial, Partial, Unheard, Default, Present]);
    assert_eq!(vector.missing().collect::<Vec<_>>(), ["mean", "twice", "never"]);
    store.record(EntityKind::Resident, "r", Kind::Battery, NOW_US + HOUR_US, 4.0);
    let vector = store.read(&view, "r", 0, &());
    assert_eq!(vector.values, [4.0, 0.0, 4.0, 8.0, -2.0, 0.0]);
    assert_eq!(vector.statuses, [Partial, Partial, Partial, Partial, Default, Present]);
}

/// What is sent after a view was pushed counts, whenever it happened.
#[test]
fn readings_from_before_a_view_count_if_they_come_after_it() {
    let view = |window: &str| {
        let n = format!(
            "{{ name = 'n', kind = 'humidity', aggregate = 'count', window = '{window}' }},"
        );
        let mean = n.replace("'n'", "'mean'").replace("count", "mean");
        view("device", &(n + &mean))
    };
    let week = view("7d");
    let mut store = Store::new();
    store.advance(NOW_US);
    store.record(EntityKind::Device, "d", Kind::Temperature, NOW_US, 20.0);
    store.serve([week.clone()].iter());
    for hour in 0..60 {
        store.advance(NOW_US + hour);
        let at_us = NOW_US - 5 * DAY_US + hour * 2 * HOUR_US;
        store.record(EntityKind::Device, "d", Kind::Humidity, at_us, 40.0);
    }
    let read = |store: &Store, view: &FeatureView| {
        let vector = store.read(view, "d", 0, &());
        (vector.values, vector.statuses)
    };
    assert_eq!(read(&store, &week), (vec![60.0, 40.0], vec![Partial, Partial]));
    let mut bytes = Vec::new();
    store.write(&mut bytes);
    let mut restored = Store::from_bytes(&bytes).unwrap();
    assert_eq!(read(&restored, &week), read(&store, &week));
    // A deeper window begins with what is certain to lie on every replica.
    let month = view("28d");
    for store in [&mut store, &mut restored] {
        store.serve([month.clone()].iter());
        store.advance(NOW_US + 30 * DAY_US);
    }
    assert_eq!(store.hash(), restored.hash());
    assert_eq!(read(&restored, &month), read(&store, &month));
}
