//! An aggregate of one series at many times, for training sets. The window slides over the sorted readings, so each
//! enters and leaves it once, where computing every window anew would take quadratic time.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use schema::fixed;

use super::aggregate::Aggregate;
use super::exact::difference_of_products;
use super::part::{Distinct, Part, SAMPLE_MAX, hash, percentile, rounded};
use super::summary::Reading;
use crate::windows::window::Window;

/// A reading, and when the log received it.
#[derive(Clone, Copy, Debug)]
pub struct Received {
    pub reading: Reading,
    pub received_us: i64,
}

/// A time at which a window ends. Only readings that were received by `known_us` count.
#[derive(Clone, Copy, Debug)]
pub struct Moment {
    pub at_us: i64,
    pub known_us: i64,
}

/// The readings of one series, and the moments at which it is read.
#[derive(Debug)]
pub struct Sweep {
    /// In the order of their times.
    readings: Vec<Reading>,
    /// For each reading, its position in the order of receipt.
    arrivals: Vec<usize>,
    /// The inverse of `arrivals`.
    by_arrival: Vec<usize>,
    stops: Vec<Stop>,
}

/// A moment, with its position among those given and how many readings had happened and were received by then.
#[derive(Debug)]
struct Stop {
    position: usize,
    at_us: i64,
    happened: usize,
    received: usize,
}

impl Sweep {
    /// Whether [`Self::values`] computes this aggregate.
    pub const fn computes(aggregate: Aggregate) -> bool {
        matches!(aggregate, Aggregate::GapMaxS)
            || matches!(
                aggregate.part(),
                Part::Squares
                    | Part::First
                    | Part::Distinct
                    | Part::Trend
                    | Part::Histogram
                    | Part::Sample
                    | Part::Newest
            )
    }

    /// Both lists may be in any order.
    pub fn new(mut readings: Vec<Received>, moments: &[Moment]) -> Self {
        readings.sort_unstable_by_key(|it| it.reading);
        let mut by_arrival: Vec<usize> = (0..readings.len()).collect();
        by_arrival.sort_by_key(|at| readings[*at].received_us);
        let mut arrivals = vec![0; readings.len()];
        for (arrival, at) in by_arrival.iter().enumerate() {
            arrivals[*at] = arrival;
        }
        let stop = |(position, moment): (usize, &Moment)| Stop {
            position,
            at_us: moment.at_us,
            happened: readings.partition_point(|it| it.reading.at_us <= moment.at_us),
            received: by_arrival.partition_point(|at| readings[*at].received_us <= moment.known_us),
        };
        let mut stops: Vec<Stop> = moments.iter().enumerate().map(stop).collect();
        // The order of Mo's algorithm. It is that of time where later moments know no less, which is the usual case.
        // Otherwise it keeps the steps within readings * sqrt(moments).
        let block = readings.len() / moments.len().max(1).isqrt() + 1;
        stops.sort_unstable_by_key(|it| (it.happened / block, it.received, it.at_us));
        let readings = readings.into_iter().map(|it| it.reading).collect();
        Self { readings, arrivals, by_arrival, stops }
    }

    /// The value at each moment, in the order in which they were given. `None` where the window holds too little.
    pub fn values(&self, aggregate: Aggregate, window: Window) -> Vec<Option<f64>> {
        let mut values = vec![None; self.stops.len()];
        let mut content = Content::new(aggregate, window);
        // It holds the readings `first..end` that are among the first `received` to arrive.
        let (mut first, mut end, mut received) = (0, 0, 0);
        for stop in &self.stops {
            let start_us = window.start_us(stop.at_us);
            let start = self.readings.partition_point(|it| it.at_us < start_us);
            let mut change = |range: std::ops::Range<usize>, sign: i64| {
                for at in range.filter(|at| self.arrivals[*at] < received) {
                    content.change(self.readings[at], sign);
                }
            };
            change(start..first, 1);
            change(end..stop.happened, 1);
            change(first..start, -1);
            change(stop.happened..end, -1);
            (first, end) = (start, stop.happened);
            let sign = if stop.received > received { 1 } else { -1 };
            let arrived =
                &self.by_arrival[received.min(stop.received)..received.max(stop.received)];
            for at in arrived.iter().filter(|at| (first..end).contains(*at)) {
                content.change(self.readings[*at], sign);
            }
            received = stop.received;
            values[stop.position] = content.value();
        }
        values
    }
}

/// What an aggregate needs of the readings in a window, in a form from which one can be taken out again.
struct Content {
    aggregate: Aggregate,
    window: Window,
    count: i128,
    /// The sums of x, x², y and xy, where y is a value in millionths. For a trend x is seconds, otherwise it is y.
    sums: [i128; 4],
    /// How many readings have each sort key.
    keys: BTreeMap<(i64, i64), u64>,
    /// The last key of a full sample, and its percentile. Keys beyond that one do not change it.
    sampled: Option<((i64, i64), Option<f64>)>,
}

impl Content {
    const fn new(aggregate: Aggregate, window: Window) -> Self {
        Self { aggregate, window, count: 0, sums: [0; 4], keys: BTreeMap::new(), sampled: None }
    }

    /// Adds a reading if `sign` is 1, and removes it if it is -1.
    fn change(&mut self, Reading { at_us, value }: Reading, sign: i64) {
        let key = match self.aggregate {
            Aggregate::Variance | Aggregate::Std => return self.add_to_sums(value, value, sign),
            Aggregate::TrendPerDay => {
                return self.add_to_sums(at_us.div_euclid(1_000_000), value, sign);
            }
            Aggregate::Distinct => (hash(value).into(), 0),
            Aggregate::GapMaxS => (at_us.div_euclid(self.window.slot_s() * 1_000_000), 0),
            Aggregate::Percentile(_) => (rounded(value), 0),
            Aggregate::Quantile(_) => (hash(at_us.wrapping_add(value)).into(), value),
            _ => (at_us, value),
        };
        self.sampled = self.sampled.filter(|(last, _)| key > *last);
        match self.keys.entry(key) {
            Entry::Occupied(entry) if sign < 0 && *entry.get() == 1 => drop(entry.remove()),
            entry => {
                let count = entry.or_default();
                *count = count.saturating_add_signed(sign);
            }
        }
    }

    fn add_to_sums(&mut self, x: i64, y: i64, sign: i64) {
        let [x, y, sign] = [x, y, sign].map(i128::from);
        self.count += sign;
        for (sum, term) in self.sums.iter_mut().zip([x, x * x, y, x * y]) {
            *sum = sum.wrapping_add(sign * term);
        }
    }

    /// The key of each reading, in rising order.
    fn each(&self) -> impl DoubleEndedIterator<Item = (i64, i64)> {
        self.keys.iter().flat_map(|(key, count)| std::iter::repeat_n(*key, *count as usize))
    }

    fn value(&mut self) -> Option<f64> {
        let (count, [x, xx, y, xy]) = (self.count, self.sums);
        let spread = || difference_of_products(count, xx, x, x);
        let variance = || (count > 1).then(|| spread() / (count * (count - 1)) as f64 / 1e12);
        let ranks = || self.keys.keys().map(|key| key.0);
        match self.aggregate {
            Aggregate::Variance => variance(),
            Aggregate::Std => variance().map(f64::sqrt),
            Aggregate::TrendPerDay => Some(spread())
                .filter(|spread| *spread > 0.0)
                .map(|spread| difference_of_products(count, xy, x, y) / spread * 86_400.0 / 1e6),
            Aggregate::Distinct => Some(Distinct::of_sorted(ranks().map(|it| it as u32)).count()),
            Aggregate::GapMaxS => {
                let slots = ranks().zip(ranks().skip(1)).map(|(one, next)| next - one).max()?;
                Some((slots * self.window.slot_s()) as f64)
            }
            Aggregate::Percentile(percent) => {
                percentile(self.keys.iter().map(|(key, count)| (key.0, *count)).collect(), percent)
            }
            Aggregate::Quantile(percent) => self.of_sample(percent),
            Aggregate::First => self.each().next().map(|key| fixed::from_micros(key.1)),
            Aggregate::NthLast(nth) => {
                let key = self.each().rev().nth(usize::from(nth).checked_sub(1)?)?;
                Some(fixed::from_micros(key.1))
            }
            _ => None,
        }
    }

    fn of_sample(&mut self, percent: u8) -> Option<f64> {
        if let Some((_, value)) = self.sampled {
            return value;
        }
        let sample: Vec<_> = self.each().take(SAMPLE_MAX).collect();
        let value = percentile(sample.iter().map(|key| (key.1, 1)).collect(), percent);
        self.sampled = sample.get(SAMPLE_MAX - 1).map(|last| (*last, value));
        value
    }
}
