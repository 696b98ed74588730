//! A sliding window gives what the oracle computes of each window by itself.

use crate::oracle::{BASE_US, Event, event, recompute, span};
use features::aggregates::sweep::{Moment, Received, Sweep};
use features::{Aggregate, Reading, Window};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use schema::calendar::{DAY_US, HOUR_US};
use schema::fixed;

proptest! {
    #![proptest_config(ProptestConfig { cases: 12, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_sweep_agrees_with_the_oracle_whenever_readings_came_and_were_known(
        events in prop::collection::vec((event(), prop_oneof![Just(0), span(DAY_US)]), 0..700),
        moments in prop::collection::vec(
            (span(2 * DAY_US), prop_oneof![Just(0), span(2 * DAY_US)]),
            1..24,
        ),
    ) {
        let received = events.iter().map(|(event, late_us)| Received {
            reading: Reading { at_us: event.at_us, value: fixed::to_micros(event.value).unwrap() },
            received_us: event.at_us + late_us,
        });
        let moments: Vec<Moment> = moments
            .into_iter()
            .map(|(ago_us, later_us)| (BASE_US + 6 * HOUR_US - ago_us, later_us))
            .map(|(at_us, later_us)| Moment { at_us, known_us: at_us + later_us })
            .collect();
        let sweep = Sweep::new(received.collect(), &moments);
        let more = [Aggregate::Quantile(50), Aggregate::Quantile(93), Aggregate::NthLast(32)];
        for aggregate in Aggregate::ALL.iter().copied().chain(more).filter(|it| Sweep::computes(*it)) {
            for window in ["1h", "36h", "90d"].map(|it| it.parse::<Window>().unwrap()) {
                for (moment, got) in moments.iter().zip(sweep.values(aggregate, window)) {
                    let known = events.iter().filter(|(it, late_us)| it.at_us + late_us <= moment.known_us);
                    let known: Vec<Event> = known.map(|it| it.0).collect();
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
