//! Aggregates without a sliding window: those of a whole life, decayed ones, and those of the local day.

use crate::oracle::{BASE_US, Event, KEY, decayed, event, of_kind, record, restored, span};
use features::aggregates::sweep::{Moment, Received, Sweep, SweptFeature};
use features::backfill::{History, Step};
use features::{Aggregate, FeatureView, Reading, Source, Status, Store};
use proptest::prelude::*;
use schema::calendar::{DAY_US, HOUR_US, MINUTE_US};
use schema::{Kind, Zone, fixed};

fn view() -> FeatureView {
    let names = "sum mean min max decayed_sum_1m decayed_sum_1h decayed_count_1h decayed_mean_1d decayed_sum_365d";
    let features = names.split(' ').map(|name| {
        format!("{{ name = '{name}', kind = 'door', aggregate = '{name}', default = nan }}")
    });
    let features = features.collect::<Vec<_>>().join(", ");
    let text = format!("name = 'life'\nentity = 'resident'\nversion = 1\nfeature = [{features}]");
    FeatureView::parse(&text).unwrap()
}

fn reading(event: &Event) -> Reading {
    Reading { at_us: event.at_us, value: fixed::to_micros(event.value).unwrap() }
}

/// The store's values are the oracle's, and for decayed ones the sweep's bit for bit.
fn check(store: &Store, events: &[Event], as_of_us: i64) {
    let (view, events) = (view(), of_kind(events, Some(Kind::Door)));
    let vector = store.read(&view, KEY, as_of_us, &());
    let values = || events.iter().map(|it| reading(it).value);
    let sum = values().map(i128::from).sum::<i128>() as f64 / 1e6;
    let received = events.iter().map(|it| Received {
        reading: reading(it),
        received_us: 0,
        withdrawn_us: i64::MAX,
        log_index: 0,
        device: 0,
    });
    let moments = [BASE_US - DAY_US, as_of_us].map(|at_us| Moment { at_us, known_us: 0 });
    let sweep = Sweep::new(received.collect(), &moments, Vec::new());
    for (at, feature) in view.features().iter().enumerate() {
        let Source::Window { aggregate, .. } = feature.source else { continue };
        let got = (vector.statuses[at] == Status::Present).then_some(vector.values[at]);
        let want = match aggregate {
            _ if events.is_empty() => None,
            Aggregate::Sum => Some(sum),
            Aggregate::Mean => Some(sum / events.len() as f64),
            Aggregate::Min => values().min().map(fixed::from_micros),
            Aggregate::Max => values().max().map(fixed::from_micros),
            Aggregate::Decayed(decay, half_life) => {
                let feature = SweptFeature { aggregate, window: None, hour: 0, utc_offset_h: 0 };
                let swept = sweep.values(feature, &Zone::UTC).unwrap()[1];
                let plain = decayed(&events, decay, half_life, as_of_us);
                assert_eq!(swept.is_some(), plain.is_some(), "{aggregate}");
                if let Some((swept, [plain, size])) = swept.zip(plain) {
                    assert!((swept - plain).abs() <= size * 1e-9, "{aggregate}: {swept}, {plain}");
                }
                swept
            }
            _ => unreachable!(),
        };
        assert_eq!(got.map(f32::to_bits), want.map(|it| (it as f32).to_bits()), "{aggregate}");
    }
}

#[test]
fn today_begins_at_midnight_in_any_zone_and_follows_a_change_of_the_zone() {
    let text = "name = 'day'\nentity = 'resident'\nversion = 1\n\
                feature = [{ name = 'n', kind = 'door', aggregate = 'count', window = 'today' }]";
    let views = [FeatureView::parse(text).unwrap()];
    let mut store = Store::serving(views.iter());
    let mut zones = [330, 345, -210].map(Zone::fixed).to_vec();
    // Days of 25, 23, 24.5 and 26 hours.
    for (before, after) in [(630, 570), (570, 630), (660, 630), (120, 0)] {
        zones.push(Zone::named("Test", before, vec![(BASE_US + 2 * DAY_US, after)]));
    }
    let times: Vec<i64> = (0..900).map(|step| BASE_US + step * 7 * MINUTE_US).collect();
    for (at, &at_us) in times.iter().enumerate() {
        store.advance(at_us);
        record(&mut store, &Event { kind: Kind::Door, at_us, value: 1.0, device: "hall" });
        for zone in &zones {
            store.time_zone = zone.clone();
            let want = times[..=at].iter().filter(|it| zone.day(**it) == zone.day(at_us)).count();
            let got = store.read(&views[0], KEY, at_us, &()).values[0];
            assert_eq!(got as usize, want, "{}", zone.text(at_us));
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn lifetime_and_decayed_sums_are_what_the_readings_say_in_any_order(
        (events, shuffled) in prop::collection::vec(event(), 1..120)
            .prop_flat_map(|all| (Just(all.clone()), Just(all).prop_shuffle())),
        later_us in prop_oneof![span(HOUR_US), span(60 * DAY_US)],
    ) {
        let views = [view()];
        let (mut whole, mut mixed) = (Store::serving(views.iter()), Store::serving(views.iter()));
        for (at, event) in shuffled.iter().enumerate() {
            mixed.advance(BASE_US - 2 * HOUR_US + at as i64 * 60_000_000);
            record(&mut mixed, event);
            if at % 16 == 9 {
                mixed = restored(&mixed);
            }
        }
        let end_us = BASE_US + HOUR_US / 10;
        mixed.advance(end_us);
        whole.advance(end_us);
        for event in &events {
            record(&mut whole, event);
        }
        prop_assert_eq!(whole.hash(), mixed.hash());
        check(&mixed, &events, end_us);
        check(&mixed, &events, end_us + later_us);
    }

    #[test]
    fn lifetime_and_decayed_sums_are_backfilled(events in prop::collection::vec(event(), 2..60)) {
        let (view, mut store) = (view(), Store::serving(std::iter::empty()));
        let (before, after) = events.split_at(events.len() / 2);
        let now_us = BASE_US + HOUR_US / 10;
        store.advance(now_us);
        for event in before {
            record(&mut store, event);
        }
        store.serve([&view].into_iter());
        store.plan_backfill(7, true);
        prop_assert!(!store.has_history(&view));
        let mut history = History::for_backfill(&store).unwrap();
        prop_assert_eq!(history.needs()[0].windows_from_us, 0);
        for event in before {
            history.add((view.entity(), KEY), event.kind.as_str(), reading(event).into(), 0);
        }
        for event in after {
            record(&mut store, event);
        }
        for (chunk, _) in history.chunks() {
            store.step_backfill(7, Step::Fill { chunk, percent: 0 }).unwrap();
        }
        store.step_backfill(7, Step::Finish).unwrap();
        check(&store, &events, now_us);
    }
}
