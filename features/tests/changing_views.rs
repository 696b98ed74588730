//! Views that come and go at any moment, shallow, deep, of counts alone and of values: what is not said to
//! be partial is exact, nothing that came after a view is missing in it, and no view changes another.

use std::fmt::Write as _;

use crate::oracle::{
    BASE_US, Event, KEY, check, event, of_kind, recompute, record, restored, span, view,
};
use features::backfill::{self, History};
use features::{Aggregate, FeatureView, Source, Status, Store, Window};
use proptest::prelude::*;
use schema::calendar::{DAY_US, MINUTE_US};

#[derive(Clone, Debug)]
enum Step {
    /// So long before the log time.
    Hear(Event, i64),
    Wait(i64),
    /// Into force, or out of it.
    Turn(usize),
}

fn step() -> impl Strategy<Value = Step> {
    let late = prop_oneof![
        4 => Just(0_i64),
        3 => span(10 * MINUTE_US),
        3 => span(9 * DAY_US),
        2 => span(100 * DAY_US),
    ];
    let wait = prop_oneof![
        4 => span(3 * MINUTE_US),
        3 => span(2 * DAY_US / 24),
        2 => span(9 * DAY_US),
        1 => span(40 * DAY_US),
    ];
    prop_oneof![
        5 => (event(), late).prop_map(|(event, late_us)| Step::Hear(event, late_us)),
        3 => wait.prop_map(Step::Wait),
        2 => (0..pool().len()).prop_map(Step::Turn),
    ]
}

/// A view of some aggregates over some windows of one kind.
fn some(kind: &str, aggregates: &[Aggregate], windows: &[Window]) -> FeatureView {
    let mut text = "name = 'some'\nentity = 'resident'\nversion = 1\n".to_owned();
    for (aggregate, window) in aggregates
        .iter()
        .flat_map(|aggregate| windows.iter().map(move |window| (aggregate, window)))
    {
        let _ = write!(
            text,
            "[[feature]]\nname = '{aggregate}_{window}'\nkind = '{kind}'\naggregate = '{aggregate}'\n\
             window = '{window}'\ndefault = -77\n"
        );
    }
    FeatureView::parse(&text).unwrap()
}

fn pool() -> Vec<FeatureView> {
    use Aggregate::{Count, Last, Max, Mean, Min, RatePerH, Sum};
    let counts = [Count, RatePerH];
    let values = [Sum, Mean, Min, Max];
    vec![
        some("door", &counts, &[Window::M5, Window::H1]),
        some("door", &counts, &[Window::H1, Window::D7]),
        some("door", &counts, &[Window::D1, Window::D28, Window::D365]),
        some("door", &values, &[Window::M5, Window::D1]),
        some("door", &values, &[Window::M15, Window::D90]),
        some("door", &[Last], &[Window::D7]),
        some("any", &counts, &[Window::D7]),
        some("any", &values, &[Window::H1, Window::D28]),
        view("respiration", &[Window::M5, Window::D7]),
        view("respiration", &[Window::D28]),
    ]
}

/// What a view says: values, statuses and event times.
fn said(store: &Store, view: &FeatureView) -> (Vec<u32>, Vec<Status>, Vec<i64>) {
    let vector = store.read(view, KEY, 0, &());
    let bits = vector.values.iter().map(|value| value.to_bits()).collect();
    (bits, vector.statuses, vector.event_times_us)
}

/// A partial value lies between what came since its view was in force, and all that there ever was.
fn check_partial(
    store: &Store,
    view: &FeatureView,
    (events, since): (&[Event], usize),
) -> Result<(), TestCaseError> {
    let vector = store.read(view, KEY, 0, &());
    for (at, feature) in view.features().iter().enumerate() {
        let Source::Window { kind, aggregate, window: Some(window), .. } = feature.source else {
            continue;
        };
        if !matches!(vector.statuses[at], Status::Partial | Status::Unheard) {
            continue;
        }
        let of = |events: &[Event]| {
            recompute(
                &of_kind(events, kind.and_then(|name| name.builtin())),
                aggregate,
                window,
                vector.as_of_us,
            )
            .map(|it| it as f32)
        };
        let (least, most, got) = (of(&events[since..]), of(events), vector.values[at]);
        let heard = !of_kind(&events[since..], kind.and_then(|name| name.builtin())).is_empty();
        let is_within = match (aggregate, vector.statuses[at]) {
            (Aggregate::Count | Aggregate::Sum, Status::Unheard) => !heard || least == Some(0.0),
            (Aggregate::Min | Aggregate::Max, Status::Unheard) => least.is_none(),
            (Aggregate::Count | Aggregate::Sum | Aggregate::Max, _) => {
                least <= Some(got) && Some(got) <= most
            }
            (Aggregate::Min, _) => least.is_none_or(|least| got <= least) && Some(got) >= most,
            _ => true,
        };
        prop_assert!(is_within, "{}: {got} of {least:?} to {most:?}", &feature.name);
    }
    Ok(())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(256))]

    #[test]
    fn no_view_changes_another(
        steps in prop::collection::vec(step(), 10..90),
        begun_us in prop_oneof![Just(BASE_US - BASE_US % MINUTE_US), Just(BASE_US)],
    ) {
        let pool = pool();
        // By view: how many events had come when it came into force.
        let mut in_force: Vec<Option<usize>> = vec![None; pool.len()];
        let mut eager = Store::new();
        eager.advance(begun_us);
        eager.slot(schema::EntityKind::Resident, KEY);
        eager.serve(std::iter::empty());
        let mut lazy = eager.clone();
        let (mut events, mut now_us): (Vec<Event>, i64) = (Vec::new(), begun_us);
        for step in steps {
            match step {
                Step::Hear(event, late_us) => {
                    let event = Event { at_us: now_us - late_us, value: event.value.abs(), ..event };
                    events.push(event);
                    for store in [&mut eager, &mut lazy] { record(store, &event); }
                }
                Step::Wait(by_us) => {
                    now_us += by_us;
                    for store in [&mut eager, &mut lazy] { store.advance(now_us); }
                }
                Step::Turn(at) => {
                    let stay: Vec<usize> =
                        (0..pool.len()).filter(|each| *each != at && in_force[*each].is_some()).collect();
                    let all = |store: &Store| stay.iter().map(|at| said(store, &pool[*at])).collect::<Vec<_>>();
                    let before = all(&lazy);
                    in_force[at] = if in_force[at].is_some() { None } else { Some(events.len()) };
                    for store in [&mut eager, &mut lazy] {
                        store.serve(pool.iter().zip(&in_force).filter_map(|(view, since)| since.map(|_| view)));
                        prop_assert_eq!(&all(store), &before);
                    }
                }
            }
            // One is restored after every step, the other never: only that one has series of before.
            eager = restored(&eager);
            prop_assert_eq!(eager.hash(), lazy.hash());
            for (view, since) in pool.iter().zip(&in_force) {
                let Some(since) = since else { continue };
                prop_assert_eq!(said(&eager, view), said(&lazy, view));
                check(&lazy, std::slice::from_ref(view), &events, now_us)?;
                check_partial(&lazy, view, (&events, *since))?;
            }
        }
    }
}

/// The chunks that a leader makes of the events that were recorded when the backfill started.
fn chunks_of(store: &Store, recorded: &[Event]) -> Vec<Vec<u8>> {
    let mut history = History::for_backfill(store).unwrap();
    let needs = history.needs().remove(0);
    for event in recorded.iter().filter(|event| event.at_us <= needs.until_us) {
        let value = schema::fixed::to_micros(event.value).unwrap();
        let reading = features::Reading { at_us: event.at_us, value };
        let reading =
            features::DeviceReading { reading, device: features::DeviceId::of(event.device) };
        history.add((needs.entity, KEY), event.kind.as_str(), reading, 0);
    }
    history.chunks().map(|(chunk, _)| chunk).collect()
}

fn restored_with_backfill(store: &Store) -> Store {
    let mut copy = restored(store);
    if let Some((job, side)) = store.freeze_backfill() {
        let mut bytes = Vec::new();
        side.write(&mut bytes);
        copy.restore_backfill(job, &bytes).unwrap();
    }
    copy
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    #[test]
    fn a_backfilled_view_reads_as_if_it_had_always_been_there(
        steps in prop::collection::vec((step(), 0..8_u8), 10..90),
    ) {
        let pool = pool();
        let mut always = Store::serving(pool.iter());
        let mut live = Store::serving(std::iter::empty());
        for store in [&mut always, &mut live] {
            store.advance(BASE_US);
            store.slot(schema::EntityKind::Resident, KEY);
        }
        let mut replica = live.clone();
        let (mut in_force, mut events) = (vec![false; pool.len()], Vec::new());
        let (mut recorded, mut filled) = (Vec::new(), None);
        for (index, (step, leader)) in (0..).zip(steps) {
            match step {
                Step::Hear(event, late_us) => {
                    // Some clocks run ahead.
                    let event = Event { at_us: live.now_us() + MINUTE_US - late_us, ..event };
                    events.push(event);
                    for store in [&mut always, &mut live, &mut replica] { record(store, &event); }
                }
                Step::Wait(by_us) => {
                    for store in [&mut always, &mut live, &mut replica] { store.advance(store.now_us() + by_us); }
                }
                Step::Turn(at) => {
                    in_force[at] = !in_force[at];
                    for store in [&mut live, &mut replica] {
                        store.serve(pool.iter().zip(&in_force).filter_map(|(view, on)| on.then_some(view)));
                        store.plan_backfill(index, !events.is_empty());
                    }
                }
            }
            recorded.push(events.len());
            // Now and then a leader sends all chunks, perhaps not for the first time, or finishes.
            if let Some(through) = live.backfill().map(|job| job.through).filter(|_| leader < 4) {
                let steps = if filled.replace(through) == Some(through) && leader < 3 {
                    vec![backfill::Step::Finish]
                } else {
                    let chunks = chunks_of(&live, &events[..recorded[through as usize]]);
                    chunks.into_iter().map(|chunk| backfill::Step::Fill { chunk, percent: 0 }).collect()
                };
                for step in steps {
                    prop_assert!(live.step_backfill(through + 1, step.clone()).is_err());
                    for store in [&mut live, &mut replica] { store.step_backfill(through, step.clone()).unwrap(); }
                }
            }
            replica = restored_with_backfill(&replica);
            prop_assert_eq!((replica.hash(), replica.backfill()), (live.hash(), live.backfill()));
            for (view, _) in pool.iter().zip(&in_force).filter(|(view, on)| **on && live.backfill_of(view).is_none()) {
                prop_assert_eq!(said(&live, view), said(&always, view));
            }
        }
    }
}
