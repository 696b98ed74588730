//! Sums in which a reading's weight halves with every half-life.
//!
//! A tile is one half-life wide. It weighs each reading relative to its own start, as a whole number, so adding is
//! exact and the order of arrival leaves no trace. Only reading scales the tiles to the present.

use std::fmt;

use super::{Part, TilePart, put_start, put_wide, take_start, take_wide};
use crate::aggregates::summary::Reading;
use crate::windows::window::Window;
use schema::calendar::{DAY_US, HOUR_US, MINUTE_US};

/// How many half-lives before the current one still count.
const HORIZON: i64 = 32;
/// The weight of a reading at the start of its tile: 2^32.
const UNIT_WEIGHT: f64 = 4_294_967_296.0;

/// One of [`HalfLife::ALL`]. Each has a part of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct HalfLife(u8);

impl HalfLife {
    /// In the order of their parts.
    pub const ALL: [Window; 10] = [
        Window::of_length(MINUTE_US),
        Window::of_length(10 * MINUTE_US),
        Window::of_length(HOUR_US),
        Window::H6,
        Window::D1,
        Window::of_length(3 * DAY_US),
        Window::D7,
        Window::of_length(30 * DAY_US),
        Window::D90,
        Window::D365,
    ];
    pub const DAY: Self = Self(4);

    pub(crate) fn parse(text: &str) -> Option<Self> {
        let length: Window = text.parse().ok()?;
        Self::ALL.iter().position(|it| *it == length).map(|at| Self(at as u8))
    }

    pub(crate) fn of_part(part: Part) -> Option<Self> {
        let at = (part as u8).checked_sub(Part::Decayed1m as u8)?;
        (usize::from(at) < Self::ALL.len()).then_some(Self(at))
    }

    pub(crate) const fn part(self) -> Part {
        Part::ALL[Part::Decayed1m as usize + self.0 as usize]
    }

    pub const fn length(self) -> Window {
        Self::ALL[self.0 as usize]
    }

    /// How long before the current half-life readings still count.
    pub const fn horizon_us(self) -> i64 {
        HORIZON * self.length().length_us()
    }

    /// The time of the oldest reading that counts.
    pub const fn start_us(self, as_of_us: i64) -> i64 {
        self.floor_us(as_of_us).saturating_sub(self.horizon_us())
    }

    /// The start of the tile that holds a time.
    pub(crate) const fn floor_us(self, at_us: i64) -> i64 {
        at_us.saturating_sub(at_us.rem_euclid(self.length().length_us()))
    }
}

impl fmt::Display for HalfLife {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}", self.length())
    }
}

schema::words! {
    /// What is made of the weighted readings.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum Decay: as_str {
        Sum "sum",
        /// The sum of the weights.
        Count "count",
        Mean "mean",
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Decayed {
    start_min: i64,
    weight: i128,
    /// Of millionths times their weights.
    sum: i128,
}

impl Decayed {
    /// Takes out the readings of another tile, and says whether any are left.
    pub(crate) const fn remove(&mut self, other: &Self) -> bool {
        self.weight = self.weight.wrapping_sub(other.weight);
        self.sum = self.sum.wrapping_sub(other.sum);
        self.weight != 0
    }

    /// Of the tiles since [`HalfLife::start_us`], the newest first.
    pub(crate) fn value(
        tiles: impl Iterator<Item = Self>,
        decay: Decay,
        half_life: HalfLife,
        as_of_us: i64,
    ) -> Option<f64> {
        let (length_us, current_us) =
            (half_life.length().length_us(), half_life.floor_us(as_of_us));
        let (mut weight, mut sum) = (0.0, 0.0);
        for tile in tiles {
            let age =
                current_us.saturating_sub(tile.start_min.saturating_mul(MINUTE_US)) / length_us;
            let exponent = -(age.clamp(0, HORIZON) as i32);
            weight += libm::scalbn(tile.weight as f64, exponent);
            sum += libm::scalbn(tile.sum as f64, exponent);
        }
        let scale = libm::exp2((current_us - as_of_us) as f64 / length_us as f64) / UNIT_WEIGHT;
        match decay {
            Decay::Sum => Some(sum * scale / 1e6),
            Decay::Count => Some(weight * scale),
            Decay::Mean => (weight > 0.0).then(|| sum / weight / 1e6),
        }
    }
}

impl TilePart for Decayed {
    type Newer = i64;

    fn newer(&self) -> i64 {
        self.start_min
    }

    /// Its zone is the half-life.
    fn of_one(start_min: i64, half_life: Window, Reading { at_us, value }: Reading) -> Self {
        let share = (at_us - start_min * MINUTE_US) as f64 / half_life.length_us() as f64;
        let weight = i128::from((libm::exp2(share) * UNIT_WEIGHT).round() as i64);
        Self { start_min, weight, sum: weight * i128::from(value) }
    }

    fn start_min(&self) -> i64 {
        self.start_min
    }

    fn settle(&mut self, start_min: i64, _: Window) {
        self.start_min = start_min;
    }

    fn merge(&mut self, other: &Self) {
        self.weight = self.weight.wrapping_add(other.weight);
        self.sum = self.sum.wrapping_add(other.sum);
    }

    fn put(&self, out: &mut Vec<u8>, newer: Option<i64>) {
        put_start(out, newer, self.start_min);
        put_wide(out, self.weight);
        put_wide(out, self.sum);
    }

    fn take(bytes: &[u8], at: &mut usize, newer: Option<i64>) -> Option<Self> {
        let start_min = take_start(bytes, at, newer)?;
        Some(Self { start_min, weight: take_wide(bytes, at)?, sum: take_wide(bytes, at)? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_half_life_has_the_part_of_its_name() {
        for length in HalfLife::ALL {
            let half_life = HalfLife::parse(&length.to_string()).unwrap();
            assert_eq!(half_life.part().as_str(), format!("decayed_{length}"));
            assert_eq!(HalfLife::of_part(half_life.part()), Some(half_life));
        }
        assert_eq!((HalfLife::parse("24h"), HalfLife::parse("today")), (Some(HalfLife::DAY), None));
    }
}
