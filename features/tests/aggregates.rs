//! Every aggregate over every window, through a view, against a plain recomputation from the readings:
//! shuffled, late, early, twice, and with views that come and go.

use std::collections::BTreeMap;

use crate::oracle::{BASE_US, Event, KEY, check, event, record, restored, span, view};
use features::{FeatureView, Store, Window};
use proptest::prelude::*;
use schema::Kind;
use schema::calendar::{DAY_US, HOUR_US, MINUTE_US};

fn views() -> Vec<FeatureView> {
    let between =
        ["45s", "150s", "today", "2m", "20m", "36h", "30d", "180d"].map(|it| it.parse().unwrap());
    let windows = [&Window::ALL[..], &between].concat();
    ["respiration", "door", "any"].map(|kind| view(kind, &windows)).into()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    /// The readings of the other tests are too few to have a rhythm.
    #[test]
    fn a_rhythm_is_what_weeks_of_readings_say(
        pauses in prop::collection::vec(
            prop_oneof![60 => span(HOUR_US), 5 => span(12 * HOUR_US), 1 => span(2 * DAY_US)],
            200..700,
        ),
        later_us in span(30 * DAY_US),
    ) {
        let views = [view("door", &[Window::D28])];
        let (mut store, mut events, mut at_us) = (Store::serving(views.iter()), Vec::new(), BASE_US);
        for pause_us in pauses {
            at_us += pause_us;
            let event = Event { kind: Kind::Door, at_us, value: 1.0, device: "kitchen" };
            store.advance(at_us);
            record(&mut store, &event);
            events.push(event);
        }
        for by_us in [0, later_us % DAY_US, later_us] {
            prop_assert_eq!(check(&store, &views, &events, at_us + by_us)?, views[0].features().len());
        }
    }

    #[test]
    fn every_aggregate_is_what_the_readings_say(
        (events, shuffled) in prop::collection::vec(event(), 1..60)
            // Some come twice: who counts them once is the log, not the windows.
            .prop_map(|all| all.iter().chain(all.iter().step_by(7)).copied().collect::<Vec<_>>())
            .prop_flat_map(|all| (Just(all.clone()), Just(all).prop_shuffle())),
        waits in prop::collection::vec(span(3 * HOUR_US), 60..90),
        later in prop::collection::vec(span(380 * DAY_US), 1..3),
    ) {
        let views = views();
        let (mut whole, mut mixed) =
            (Store::serving(views.iter()), Store::serving(views.iter()));
        let mut now_us = BASE_US - 2 * DAY_US;
        for (at, event) in shuffled.iter().enumerate() {
            mixed.advance(now_us);
            now_us += waits.get(at).copied().unwrap_or(0);
            record(&mut mixed, event);
            if at % 16 == 9 {
                mixed = restored(&mixed);
            }
        }
        let end_us = now_us.max(BASE_US);
        mixed.advance(end_us);
        whole.advance(end_us);
        for event in &events {
            record(&mut whole, event);
        }
        prop_assert_eq!(whole.hash(), mixed.hash());
        check(&mixed, &views, &events, end_us)?;
        for by_us in later {
            check(&whole, &views, &events, end_us + by_us % (6 * MINUTE_US))?;
            check(&mixed, &views, &events, end_us + by_us)?;
        }
    }

    /// Two replicas, one of which compacts whenever it can: views come, go and come back, and both hold
    /// the same; nothing that is not said to be partial lacks a reading.
    #[test]
    fn views_come_and_go_and_nothing_is_made_up(
        steps in prop::collection::vec((0..4_usize, span(3 * DAY_US), event(), span(9 * DAY_US)), 20..60),
    ) {
        let all = views();
        let short = [view("respiration", &[Window::H1, Window::D7]), view("any", &[Window::D28])];
        let sets: [Vec<&FeatureView>; 4] = [
            all.iter().collect(),
            short.iter().collect(),
            all[..1].iter().collect(),
            Vec::new(),
        ];
        let mut eager = Store::serving(short.iter());
        eager.advance(BASE_US);
        let mut lazy = eager.clone();
        let mut events: Vec<Event> = Vec::new();
        let mut now_us = BASE_US;
        for (at, (set, wait_us, event, late_us)) in steps.iter().enumerate() {
            let event = Event { at_us: now_us - late_us, ..*event };
            events.push(event);
            for store in [&mut eager, &mut lazy] {
                record(store, &event);
                if at % 5 == 0 {
                    store.serve(sets[*set].iter().copied());
                }
            }
            eager = restored(&eager);
            prop_assert_eq!(eager.hash(), lazy.hash(), "step {}", at);
            check_same(&eager, &lazy, &all, now_us);
            now_us += wait_us;
            for store in [&mut eager, &mut lazy] {
                store.advance(now_us);
            }
        }
        for store in [&mut eager, &mut lazy] {
            store.serve(all.iter());
        }
        check(&lazy, &all, &known(&events, now_us), now_us)?;
    }
}

/// Readings whose time had not come when they were taken in are left out of the check: there are none.
fn known(events: &[Event], now_us: i64) -> Vec<Event> {
    events.iter().filter(|event| event.at_us <= now_us).copied().collect()
}

fn check_same(left: &Store, right: &Store, views: &[FeatureView], as_of_us: i64) {
    for view in views {
        let bits = |store: &Store| {
            let vector = store.read(view, KEY, as_of_us, &());
            let bits: Vec<u32> = vector.values.iter().map(|value| value.to_bits()).collect();
            (bits, vector.statuses, vector.event_times_us)
        };
        assert_eq!(bits(left), bits(right));
    }
}

/// A new demand begins at the entry that brings it, says so, and is whole once its window has passed.
#[test]
fn what_is_asked_for_anew_is_partial_until_its_window_has_passed() {
    let old = "name = 'old'\nentity = 'resident'\nversion = 1\n[[feature]]\n\
               name = 'n'\nkind = 'respiration'\naggregate = 'sum'\nwindow = '7d'";
    let old = FeatureView::parse(old).unwrap();
    let new = view("respiration", &[Window::D28]);
    let mut store = Store::serving([old.clone()].iter());
    let mut events = Vec::new();
    let mut statuses: BTreeMap<i64, usize> = BTreeMap::new();
    for hour in 0..24 * 45 {
        let now_us = BASE_US + hour * HOUR_US;
        store.advance(now_us);
        let event = Event {
            device: "hall",
            kind: Kind::Respiration,
            at_us: now_us,
            value: (hour % 13) as f64,
        };
        events.push(event);
        record(&mut store, &event);
        if hour == 24 * 10 {
            store.serve([old.clone(), new.clone()].iter());
        }
        if hour % 24 == 0 && hour >= 24 * 10 {
            let whole = check(&store, std::slice::from_ref(&new), &events, now_us).unwrap();
            statuses.insert(hour / 24, whole);
        }
    }
    let every = new.features().len();
    // The newest reading was known all along.
    assert_eq!(statuses[&10], 2, "{statuses:?}");
    // Seven days of values were there already, of gaps and squares none: 28 days and a hop later all is.
    assert!(statuses[&32] > 2 && statuses[&32] < every, "{statuses:?}");
    assert_eq!(statuses[&40], every, "{statuses:?}");
}

fn single(entity: &str, feature: &str) -> Result<FeatureView, features::ViewError> {
    FeatureView::parse(&format!(
        "name = 'v'\nentity = '{entity}'\nversion = 1\nfeature = [{{ name = 'a', {feature} }}]"
    ))
}

#[test]
fn the_devices_that_reported_last_are_kept_in_any_order() {
    let view = single("resident", "kind = 'gas', aggregate = 'last_max'").unwrap();
    // The device `n` reads `n`, and did so `n` weeks ago.
    let [one, other] = [1, 37].map(|step| {
        let mut store = Store::serving([&view].into_iter());
        store.advance(BASE_US);
        let owner = (view.entity(), store.slot(view.entity(), KEY).unwrap());
        for n in (0..100_i64).map(|at| at * step % 100) {
            let device = features::DeviceId::of(&n.to_string());
            store.record_from(device, owner, Kind::Gas, BASE_US - n * 7 * DAY_US, n as f64);
        }
        restored(&store)
    });
    assert_eq!(one.hash(), other.hash());
    assert_eq!(one.read(&view, KEY, 0, &()).values, [63.0]);
}

#[test]
fn an_aggregate_is_refused_where_it_means_nothing() {
    for (entity, feature, cause) in [
        ("dwelling", "kind = 'any', aggregate = 'last_max'", "need one kind"),
        ("household", "kind = 'gas', aggregate = 'last_min'", "has no readings"),
        ("resident", "kind = 'fall', aggregate = 'episodes'", "needs a window"),
        ("resident", "kind = 'gas', aggregate = 'std', window = '30s'", "today are for"),
        ("resident", "kind = 'gas', aggregate = 'std', window = 'today'", "today are for"),
        ("resident", "kind = 'gas', aggregate = 'decayed_sum_1d', window = '1d'", "take none"),
        ("resident", "kind = 'gas', aggregate = 'decayed_sum_2d'", "with a half-life"),
        ("device", "kind = 'fall', aggregate = 'incidents', window = '1d'", "which have cases"),
        ("resident", "rows = 'meal', of = 'price_fen', aggregate = 'last_max'", "not for rows"),
    ] {
        let error = single(entity, feature).unwrap_err().to_string();
        assert!(error.contains(cause), "{feature}: {error}");
    }
}
