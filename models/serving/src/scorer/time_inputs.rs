//! When a row of features changes next if nothing happens: windows move on, values age, stillness grows.

use super::sweep::REFRESH_EVERY;
use features::{Aggregate, Decay, FeatureView, Source, Window};
use models::Manifest;
use schema::calendar::{HOUR_US, MINUTE_US};

const SECOND_US: i64 = 1_000_000;
/// Continuous inputs are read so often that all timers together fire about so many times a second, but each at
/// most once a second and at least once a minute.
const TIMERS_PER_SECOND: i64 = 500;
/// What changes more slowly than this needs no timer, as the refresh pass sees it.
const HORIZON_US: i64 = REFRESH_EVERY.as_micros() as i64;

/// How a group of features changes with time.
#[derive(Clone, Copy, Debug, Default)]
struct Pace {
    is_continuous: bool,
    shortest: Option<Window>,
}

impl Pace {
    fn add(&mut self, aggregate: Aggregate, window: Option<Window>) {
        self.is_continuous |= matches!(
            aggregate,
            Aggregate::TimeSinceS
                | Aggregate::RatePerH
                | Aggregate::MissedS
                | Aggregate::SustainedSinceS
                | Aggregate::Decayed(Decay::Sum | Decay::Count, _)
        ) || window.is_some_and(Window::is_of_seconds);
        self.shortest = self.shortest.into_iter().chain(window).min();
    }

    fn next_us(self, now_us: i64, timers: usize) -> Option<i64> {
        if self.is_continuous {
            return Some(
                now_us
                    + (timers as i64 * SECOND_US / TIMERS_PER_SECOND).clamp(SECOND_US, MINUTE_US),
            );
        }
        let hop_us = self.shortest.map(Window::hop_us).filter(|hop_us| *hop_us <= HORIZON_US)?;
        Some((now_us / hop_us + 1) * hop_us)
    }
}

#[derive(Debug, Default)]
pub(super) struct TimeInputs {
    of_readings: Pace,
    of_rows: Pace,
    /// The positions of the features that aggregate rows.
    row_features: Vec<usize>,
    /// Positions of features, each with the age at which it becomes stale.
    expiries: Vec<(usize, i64)>,
}

impl TimeInputs {
    pub(super) fn of(view: &FeatureView, manifest: &Manifest) -> Self {
        let mut inputs = Self::default();
        // No event of this entity announces a change of another one.
        inputs.of_readings.is_continuous = view.reads_clock() || !view.joins().is_empty();
        for (at, feature) in view.definitions().iter().enumerate() {
            match feature.source {
                Source::Window { aggregate, window, .. } => {
                    inputs.of_readings.add(aggregate, window);
                }
                Source::Rows { aggregate, window, .. } => {
                    inputs.of_rows.add(aggregate, window);
                    inputs.row_features.push(at);
                }
                _ => {}
            }
            let own = manifest.demands.get(&feature.name).and_then(|demand| demand.max_age_s);
            let max_age_us =
                own.or(manifest.max_age_s).map(|age_s| (age_s as i64).saturating_mul(SECOND_US));
            let age_us = max_age_us.into_iter().chain(feature.ttl_us).min();
            inputs.expiries.extend(age_us.map(|age_us| (at, age_us)));
        }
        inputs
    }

    /// When to read an entity again. `timers` is the number of timers that the model has running.
    pub(super) fn next_us(
        &self,
        event_times_us: &[i64],
        has_readings: impl FnOnce() -> bool,
        now_us: i64,
        timers: usize,
    ) -> Option<i64> {
        let time_of = |at: &usize| event_times_us.get(*at).copied().filter(|at_us| *at_us != 0);
        let by_readings = self.of_readings.next_us(now_us, timers).filter(|_| has_readings());
        let has_recent_row =
            self.row_features.iter().filter_map(time_of).any(|at_us| now_us - at_us < 2 * HOUR_US);
        let by_rows = self.of_rows.next_us(now_us, timers).filter(|_| has_recent_row);
        let expiries =
            self.expiries.iter().filter_map(|(at, age_us)| age_us.checked_add(time_of(at)? + 1));
        let soon = expiries.filter(|at_us| (now_us + 1..=now_us + HORIZON_US).contains(at_us));
        soon.chain(by_readings).chain(by_rows).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_timer_follows_the_fastest_input() {
        const NOW_US: i64 = 1_800_000_010 * SECOND_US;
        let manifest = Manifest::bare("m", "1", models::Format::Onnx).unwrap();
        for (feature, timers, want_s) in [
            ("aggregate = 'time_since_s'", 10, Some(1)),
            ("aggregate = 'time_since_s'", 400_000, Some(60)),
            ("aggregate = 'max', window = '5m'", 10, Some(50)),
            ("aggregate = 'max', window = '7d'", 10, None),
            ("aggregate = 'count', window = '10s'", 10, Some(1)),
            ("aggregate = 'decayed_sum_1h'", 400_000, Some(60)),
            ("aggregate = 'sum'", 10, None),
            ("aggregate = 'last', ttl_us = 20_000_000", 10, Some(20)),
        ] {
            let text = format!(
                "name = 'v'\nentity = 'dwelling'\nversion = 1\nfeature = [{{ name = 'a', kind = 'gas', {feature} }}]"
            );
            let inputs = TimeInputs::of(&FeatureView::parse(&text).unwrap(), &manifest);
            let next_us = inputs.next_us(&[NOW_US], || true, NOW_US, timers);
            assert_eq!(next_us.map(|at_us| (at_us - NOW_US) / SECOND_US), want_s, "{feature}");
            assert_eq!(inputs.next_us(&[0], || false, NOW_US, timers), None, "{feature}");
        }
    }
}
