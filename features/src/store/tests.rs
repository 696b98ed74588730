//! Time, limits and memory of the store.

use super::*;
use schema::calendar::{HOUR_US, MINUTE_US};

const NOW_US: i64 = 1_800_000_000_000_000;

fn count(store: &Store, window: Window, as_of_us: i64) -> u64 {
    store.summary(EntityKind::Device, "d", None, Some(window), as_of_us).unwrap().count
}

#[test]
fn a_reading_ahead_counts_from_its_own_time_on() {
    let mut store = Store::new();
    store.advance(NOW_US);
    let ahead_us = NOW_US + 3 * MINUTE_US;
    assert_eq!(store.record(EntityKind::Device, "d", Kind::Door, ahead_us, 1.0), Landing::Ahead);
    assert_eq!(count(&store, Window::M5, NOW_US), 0);
    assert_eq!(count(&store, Window::M5, ahead_us - 1), 0);
    assert_eq!(count(&store, Window::M5, ahead_us), 1);
    let life = store.summary(EntityKind::Device, "d", None, None, ahead_us).unwrap();
    assert_eq!((life.count, life.sum), (1, 0));
    store.advance(ahead_us - 1);
    assert_eq!((store.ahead_count(), count(&store, Window::M5, NOW_US)), (1, 0));
    store.advance(ahead_us);
    assert_eq!((store.ahead_count(), count(&store, Window::M5, 0)), (0, 1));
    store.advance(NOW_US);
    assert_eq!(store.now_us(), ahead_us);
}

#[test]
fn what_has_no_place_is_refused() {
    let mut store = Store::new();
    store.advance(NOW_US);
    for value in [f64::NAN, f64::INFINITY, 2e9] {
        assert_eq!(
            store.record(EntityKind::Device, "d", Kind::Gas, NOW_US, value),
            Landing::Refused
        );
    }
    assert_eq!(store.record(EntityKind::Device, "", Kind::Gas, NOW_US, 1.0), Landing::Refused);
    assert_eq!(
        store.record(EntityKind::Device, &"d".repeat(129), Kind::Gas, NOW_US, 1.0),
        Landing::Refused
    );
    assert_eq!(store.entity_count(EntityKind::Device), 0);
    assert_eq!(store.summary(EntityKind::Device, "d", None, None, NOW_US), None);
}

#[test]
fn quiet_entities_give_their_memory_back() {
    let mut store = Store::new();
    for step in 0..2_000 {
        store.advance(NOW_US + step * 5 * MINUTE_US);
        for resident in 0..20 {
            let key = format!("r-{resident}");
            store.record(EntityKind::Resident, &key, Kind::Gas, store.now_us(), step as f64 / 7.0);
        }
    }
    let busy = store.memory_bytes();
    for hour in 0..24 * 10 {
        store.advance(NOW_US + 7 * DAY_US + hour * HOUR_US);
    }
    let series: usize = store.rosters[EntityKind::Resident as usize]
        .keys()
        .flat_map(|key| store.series(EntityKind::Resident, key))
        .map(|series| series.tile_bytes())
        .sum();
    assert_eq!(series, 0);
    assert!(store.memory_bytes() < busy / 3, "{} of {busy}", store.memory_bytes());
}

#[test]
fn live_windows_are_listed_by_kind() {
    let mut store = Store::new();
    store.advance(NOW_US);
    store.record(EntityKind::Resident, "r", Kind::Motion, NOW_US - 2 * HOUR_US, 1.0);
    store.record(EntityKind::Resident, "r", Kind::Door, NOW_US, 1.0);
    let live: Vec<_> = store
        .current(EntityKind::Resident, "r", NOW_US)
        .map(|(kind, window, _)| (kind, window))
        .collect();
    let kept = || Window::ALL.into_iter().take_while(|window| *window <= Window::D7);
    let want = kept()
        .map(|window| (Kind::Door, window))
        .chain(kept().skip(3).map(|window| (Kind::Motion, window)));
    assert!(live.iter().copied().eq(want), "{live:?}");
    assert_eq!(store.current(EntityKind::Resident, "nobody", NOW_US).count(), 0);
    assert!(store.entities(EntityKind::Resident).eq(["r"]));
}

#[test]
fn replicas_agree_after_a_set_back_however_far_each_had_compacted() {
    let back = SetBack { from_us: NOW_US + 30 * HOUR_US, to_us: NOW_US + MINUTE_US };
    let stores = [false, true].map(|has_compacted| {
        let mut store = Store::new();
        store.advance(NOW_US);
        for ago_min in 0..200 {
            store.record(EntityKind::Device, "d", Kind::Gas, NOW_US - ago_min * MINUTE_US, 1.0);
        }
        (store.now_us, store.zones) = (back.from_us, Zones::at(back.from_us));
        store.record(EntityKind::Device, "d", Kind::Gas, back.from_us, 9.0);
        if has_compacted {
            store.renew_all();
        }
        store.set_back(back);
        store.advance(back.to_us + 1);
        store.record(EntityKind::Device, "d", Kind::Gas, back.to_us + 1, 2.0);
        store
    });
    for store in &stores {
        assert_eq!(count(store, Window::M5, 0), 1, "the reading from the future is gone");
        let life = store.summary(EntityKind::Device, "d", None, None, 0).unwrap();
        assert_eq!(life.last.unwrap().value, 2_000_000);
    }
    let [one, other] = stores.map(|store| {
        let mut bytes = Vec::new();
        store.freeze().write(&mut bytes);
        bytes
    });
    assert_eq!(one, other);
}
