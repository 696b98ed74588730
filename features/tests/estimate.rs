//! A view's estimated memory, against what the store then takes.

use features::estimate::additions;
use features::{FeatureView, Store};
use schema::{EntityKind, Kind};

const WATCHES: u64 = 20;

/// After two days, which is how long a day's sequence keeps its readings.
fn filled(views: &[&FeatureView]) -> Store {
    let mut store = Store::serving(views.iter().copied());
    for minute in 1..=2 * 1_440_i64 {
        store.advance(minute * 60_000_000);
        for watch in (0..WATCHES).map(|it| format!("w{it}")) {
            let pulse = 60.0 + (minute * 7 % 31) as f64;
            store.record(EntityKind::Device, &watch, Kind::HeartRate, store.now_us(), pulse);
        }
    }
    store
}

#[test]
fn the_estimate_is_near_what_the_store_then_takes_and_nothing_for_what_it_keeps() {
    for feature in [
        "aggregate = 'sequence', seconds = 86400, rate_hz = 0.0125",
        "aggregate = 'mean', window = '1d'",
    ] {
        let head = "name = 'v'\nentity = 'device'\nversion = 1";
        let text = format!("{head}\nfeature = [{{ name = 'f', kind = 'heart_rate', {feature} }}]");
        let view = FeatureView::parse(&text).unwrap();
        let (with, without) = (filled(&[&view]), filled(&[]));
        let taken = with.memory_bytes() - without.memory_bytes();
        let each: f64 = additions(&without, &view).iter().map(|it| it.bytes(Some(1_440.0))).sum();
        let ratio = each * WATCHES as f64 / taken as f64;
        assert!((0.5..2.0).contains(&ratio), "{feature}: {ratio}");
        assert!(additions(&with, &view).is_empty());
    }
}
