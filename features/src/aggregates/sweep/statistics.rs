//! The aggregates that are made of sums or of sorted values.

use std::collections::BTreeMap;

use schema::fixed;

use super::{Content, Received, count};
use crate::aggregates::aggregate::Aggregate;
use crate::aggregates::exact::difference_of_products;
use crate::aggregates::part::{Distinct, SAMPLE_MAX, hash, percentile, rounded};
use crate::aggregates::summary::Reading;
use crate::windows::window::Window;

pub(super) struct Statistics {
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

impl Statistics {
    pub(super) const fn new(aggregate: Aggregate, window: Window) -> Self {
        Self { aggregate, window, count: 0, sums: [0; 4], keys: BTreeMap::new(), sampled: None }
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

impl Content for Statistics {
    fn change(&mut self, taken: &Received, sign: i64) {
        let Reading { at_us, value } = taken.reading;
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
        count(&mut self.keys, key, sign);
    }

    fn value(&mut self, _: i64) -> Option<f64> {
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
}
