//! Short numbers and round axes.

use crate::{Format, Language};
use schema::money::with_commas;

/// How the numbers of one chart or figure are written. Money is in yuan here.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Notation {
    pub(crate) format: Format,
    pub(crate) language: Language,
}

impl Notation {
    /// The divisor and suffix for numbers of this size. A number that rounds up to a unit takes that unit.
    fn unit(self, size: f64) -> (f64, &'static str) {
        match (self.language, size.abs()) {
            _ if self.format == Format::Percent => (0.01, "%"),
            (Language::Zh, 99_995_000.0..) => (1e8, "亿"),
            (Language::Zh, 1e4..) => (1e4, "万"),
            (Language::En, 999_950_000.0..) => (1e9, "bn"),
            (Language::En, 999_950.0..) => (1e6, "M"),
            (Language::En, 1e4..) => (1e3, "k"),
            _ => (1.0, ""),
        }
    }

    /// Three or four significant digits: 41.6万.
    pub(crate) fn short(self, number: f64) -> String {
        let (divisor, suffix) = self.unit(number);
        let number = number / divisor;
        let decimals = match number.abs() {
            1_000.0.. => 0,
            10.0.. => 1,
            0.1.. if self.format == Format::Percent => 1,
            0.1.. => 2,
            _ => 4,
        };
        trimmed(number, decimals) + suffix
    }

    /// A mark of an axis. All marks of one axis have one unit.
    pub(crate) fn tick(self, number: f64, axis: Axis) -> String {
        let (divisor, suffix) = self.unit(axis.high.max(-axis.low));
        if number == 0.0 { "0".to_owned() } else { trimmed(number / divisor, 6) + suffix }
    }
}

/// With separators, and without zeros at the end of its decimals.
pub(crate) fn trimmed(number: f64, decimals: usize) -> String {
    let text = format!("{number:.decimals$}");
    with_commas(if decimals == 0 {
        &text
    } else {
        text.trim_end_matches('0').trim_end_matches('.')
    })
}

/// A scale that includes zero, in steps of 1, 2 or 5 times a power of ten.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Axis {
    low: f64,
    high: f64,
    step: f64,
}

impl Axis {
    /// Whole numbers get whole steps.
    pub(crate) fn covering(values: impl IntoIterator<Item = f64>, format: Format) -> Self {
        let (mut low, mut high, mut is_whole) = (0.0_f64, 0.0_f64, format != Format::Percent);
        for value in values {
            (low, high) = (low.min(value).max(-1e18), high.max(value).min(1e18));
            is_whole &= value.fract() == 0.0;
        }
        if high - low < 1e-9 {
            high = 1.0;
        }
        let powers = if is_whole { 0..19 } else { -6..19 };
        let mut steps = powers.flat_map(|power| [1.0, 2.0, 5.0].map(|it| it * 10_f64.powi(power)));
        let step = steps.find(|step| (high - low) / step <= 6.0).unwrap_or(1e18);
        Self { low: (low / step).floor() * step, high: (high / step - 1e-9).ceil() * step, step }
    }

    pub(crate) fn ticks(self) -> impl Iterator<Item = f64> {
        let [first, last] = [self.low, self.high].map(|end| (end / self.step).round() as i32);
        (first..=last).map(move |at| f64::from(at) * self.step)
    }

    /// Where a value lies, from 0 to 1.
    pub(crate) fn share(self, value: f64) -> f64 {
        ((value - self.low) / (self.high - self.low)).clamp(0.0, 1.0)
    }

    /// Round bounds of up to seven classes between two values, for the colours of a map.
    pub(crate) fn classes(low: f64, high: f64, format: Format) -> Vec<f64> {
        let step = Self::covering([(high - low).max(high.abs() / 10.0)], format).step;
        let step = if format == Format::Count { step.max(1.0) } else { step };
        let first = (low / step).floor();
        let count = ((high / step).ceil() - first).clamp(1.0, 7.0) as u8;
        (0..=count).map(|at| (first + f64::from(at)) * step).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn axes_are_round_and_in_one_unit() {
        for (values, format, expected) in [
            ([0.0, 2_171_232.0], Format::Yuan, "0 50万 100万 150万 200万 250万"),
            ([3.0, 1_420.0], Format::Count, "0 500 1,000 1,500"),
            ([1.0, 2.0], Format::Count, "0 1 2"),
            ([0.0, 0.0], Format::Count, "0 1"),
            ([-4e7, 1.3e8], Format::Yuan, "-0.5亿 0 0.5亿 1亿 1.5亿"),
            ([0.0, 1.0], Format::Percent, "0 20% 40% 60% 80% 100%"),
        ] {
            let axis = Axis::covering(values, format);
            let notation = Notation { format, language: Language::Zh };
            let ticks: Vec<String> = axis.ticks().map(|tick| notation.tick(tick, axis)).collect();
            assert_eq!(ticks.join(" "), expected);
        }
    }

    #[test]
    fn large_numbers_are_short() {
        let short = |language| {
            let notation = Notation { format: Format::Count, language };
            [0.0, 9_999.0, 416_000.0, -12_345.0, 99_999_999.0].map(|it| notation.short(it))
        };
        assert_eq!(short(Language::Zh), ["0", "9,999", "41.6万", "-1.23万", "1亿"]);
        assert_eq!(short(Language::En), ["0", "9,999", "416k", "-12.3k", "100M"]);
    }
}
