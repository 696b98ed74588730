//! A sliding window gives what the oracle computes of each window by itself.

use crate::oracle::{BASE_US, Event, event, recompute, span};
use features::aggregates::incidents::Case;
use features::aggregates::sweep::{Moment, RaisedCase, Received, Sweep, SweptFeature};
use features::{Aggregate, Reading, Window};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use schema::calendar::{DAY_US, HOUR_US};
use schema::{Zone, fixed};

proptest! {
    #![proptest_config(ProptestConfig { cases: 12, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_sweep_agrees_with_the_oracle_whenever_readings_came_and_were_known(
        events in prop::collection::vec((event(), prop_oneof![Just(0), span(DAY_US)], prop::option::weighted(0.2, span(DAY_US))), 0..700),
        moments in prop::collection::vec(
            (span(2 * DAY_US), prop_oneof![Just(0), span(2 * DAY_US)]),
            1..24,
        ),
    ) {
        let received: Vec<Received> = events.iter().zip(0..).map(|((event, late_us, stood_us), log_index)| Received {
            reading: Reading { at_us: event.at_us, value: fixed::to_micros(event.value).unwrap() },
            received_us: event.at_us + late_us,
            device: event.device.as_bytes()[0].into(),
            withdrawn_us: stood_us.map_or(i64::MAX, |us| event.at_us + late_us + us),
            log_index,
        }).collect();
        let known_at = |moment: &Moment| -> Vec<(Event, i64)> {
            let all = events.iter().zip(&received);
            let known = all.filter(|(_, it)| (it.received_us..it.withdrawn_us).contains(&moment.known_us));
            known.map(|(event, it)| (event.0, it.log_index)).collect()
        };
        let moments: Vec<Moment> = moments
            .into_iter()
            .map(|(ago_us, later_us)| (BASE_US + 6 * HOUR_US - ago_us, later_us))
            .map(|(at_us, later_us)| Moment { at_us, known_us: at_us + later_us })
            .collect();
        let sweep = Sweep::new(received.clone(), &moments, Vec::new());
        let last = SweptFeature { aggregate: Aggregate::Last, window: None, hour: 0, utc_offset_h: 8 };
        let log_indexes = sweep.log_indexes();
        for (position, (moment, time_us)) in moments.iter().zip(sweep.event_times(last, &Zone::DEFAULT)).enumerate() {
            let mut known = known_at(moment);
            known.retain(|it| it.0.at_us <= moment.at_us);
            prop_assert_eq!(time_us, known.iter().map(|it| it.0.at_us).max());
            prop_assert_eq!(log_indexes[position], known.iter().map(|it| it.1).max());
        }
        let more = [Aggregate::Quantile(50), Aggregate::Quantile(93), Aggregate::NthLast(32)];
        for aggregate in Aggregate::ALL.iter().copied().chain(more) {
            for window in ["1h", "today", "36h", "28d", "90d"].map(|it| it.parse::<Window>().unwrap()) {
                if !aggregate.fits(window) {
                    continue;
                }
                let feature = SweptFeature { aggregate, window: Some(window), hour: 7, utc_offset_h: 8 };
                for (moment, got) in moments.iter().zip(sweep.values(feature, &Zone::DEFAULT).unwrap()) {
                    let known: Vec<Event> = known_at(moment).into_iter().map(|it| it.0).collect();
                    let want = recompute(&known, aggregate, window, moment.at_us);
                    if let (Aggregate::Distinct, Some(got), Some(want @ 64.0..)) = (aggregate, got, want) {
                        prop_assert!((got / want - 1.0).abs() < 0.4, "estimated {} of {}", got, want);
                        continue;
                    }
                    let [got, want] = [got, want].map(|it| it.map(|value| (value as f32).to_bits()));
                    prop_assert_eq!(got, want, "{:?} of {} at {:?}", aggregate, window, moment);
                }
            }
        }
    }
}

#[test]
fn incidents_are_the_episodes_corrected_by_the_cases_of_each_moment() {
    let alarm = |at_us| Received {
        reading: Reading { at_us, value: 1 },
        received_us: at_us,
        withdrawn_us: i64::MAX,
        log_index: 1,
        device: 0,
    };
    let alarms = [BASE_US, BASE_US + 1, BASE_US + 4 * HOUR_US].map(alarm);
    let (now_us, later_us) = (BASE_US + 9 * HOUR_US, BASE_US + 8 * HOUR_US);
    let raised = |moment, event_us, dismissed_us| RaisedCase {
        moment,
        raised_us: event_us,
        case: Some(Case { event_us, dismissed_us, is_of_rule: false }),
    };
    let cases = vec![
        raised(2, later_us, None),
        raised(1, BASE_US, Some(BASE_US + 2)),
        raised(3, BASE_US - 2 * DAY_US, None),
    ];
    let sweep = Sweep::new(alarms.into(), &[Moment { at_us: now_us, known_us: now_us }; 4], cases);
    let (aggregate, window) = (Aggregate::Incidents, Some(Window::D1));
    let feature = SweptFeature { aggregate, window, hour: 0, utc_offset_h: 8 };
    assert_eq!(sweep.values(feature, &Zone::DEFAULT).unwrap(), [2.0, 1.0, 3.0, 2.0].map(Some));
    let newest_us = BASE_US + 4 * HOUR_US;
    let times_us = [newest_us, newest_us, later_us, newest_us].map(Some);
    assert_eq!(sweep.event_times(feature, &Zone::DEFAULT), times_us);
}
