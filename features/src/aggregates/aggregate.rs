//! What a feature can make of the readings of a window.

use std::fmt;
use std::str::FromStr;

use crate::aggregates::part::{Decay, HalfLife, NEWEST_MAX, Part};
use crate::aggregates::rhythm::Rhythm;
use crate::windows::window::Window;
use schema::EntityKind;

macro_rules! aggregates {
    ($($(#[$doc:meta])* $name:ident $text:literal $part:ident),* $(,)?) => {
        /// What a feature makes of a window. Every formula is in `docs/reference/feature-views.md`.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Aggregate {
            $($(#[$doc])* $name,)*
            /// From 1 to 99.
            Percentile(u8),
            /// A percentile of readings in a view with `exact_quantiles`. It has the same name.
            Quantile(u8),
            /// The value of the reading that is so many from the end, from 2 to [`NEWEST_MAX`].
            NthLast(u8),
            /// It has no window: a reading's weight halves with every half-life.
            Decayed(Decay, HalfLife),
        }

        impl fmt::Display for Aggregate {
            fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
                match self {
                    $(Self::$name => out.write_str($text),)*
                    Self::Percentile(50) | Self::Quantile(50) => out.write_str("median"),
                    Self::Percentile(percent) | Self::Quantile(percent) => write!(out, "p{percent}"),
                    Self::NthLast(nth) => write!(out, "last{nth}"),
                    Self::Decayed(decay, half_life) => write!(out, "decayed_{}_{half_life}", decay.as_str()),
                }
            }
        }

        impl Aggregate {
            /// With one each for the percentiles, the readings before the last, and the decayed ones.
            pub const ALL: &[Self] = &[
                $(Self::$name,)*
                Self::Percentile(50),
                Self::NthLast(2),
                Self::Decayed(Decay::Sum, HalfLife::DAY),
            ];

            /// What has to be kept of the readings for it, unless [`Self::part_in`] says otherwise.
            pub const fn part(self) -> Part {
                match self {
                    $(Self::$name => Part::$part,)*
                    Self::Percentile(_) => Part::Histogram,
                    Self::Quantile(_) => Part::Sample,
                    Self::NthLast(_) => Part::Newest,
                    Self::Decayed(_, half_life) => half_life.part(),
                }
            }
        }

        const NAMES: &str = concat!($($text, " "),*);
    };
}

aggregates! {
    Count "count" Values,
    Sum "sum" Values,
    Mean "mean" Values,
    Min "min" Values,
    Max "max" Values,
    Last "last" Values,
    /// Seconds since the newest reading.
    TimeSinceS "time_since_s" Values,
    /// Readings an hour.
    RatePerH "rate_per_h" Values,
    /// Of a sample, as are `std` and the deviation of `hour_z`.
    Variance "variance" Squares,
    Std "std" Squares,
    First "first" First,
    /// How many different values.
    Distinct "distinct" Distinct,
    /// Seconds between two readings that follow each other, at most.
    GapMaxS "gap_max_s" Gaps,
    /// Share of the readings in one hour of the day.
    HourShare "hour_share" Hours,
    /// Readings in the last whole hour of the clock, on the earlier days of the window.
    HourMean "hour_mean" Hours,
    /// How far the last whole hour is from that, in standard deviations.
    HourZ "hour_z" Hours,
    /// Slope of a straight line through the values, a day.
    TrendPerDay "trend_per_day" Trend,
    /// The largest of each device's newest reading.
    LastMax "last_max" Devices,
    LastMin "last_min" Devices,
    /// Runs of positive readings.
    Episodes "episodes" Episodes,
    /// Episodes, with those that a model found and without those that staff dismissed.
    Incidents "incidents" Episodes,
    /// Seconds of the current silence at times of day that usually have readings.
    MissedS "missed_s" Gaps,
    /// The most that an earlier silence of less than a day missed.
    MissedMaxS "missed_max_s" Gaps,
    /// Hours with a reading in the day up to the newest reading, relative to a usual day.
    LastDayRatio "last_day_ratio" Gaps,
    /// Seconds since readings last came in two quarter hours close to each other.
    SustainedSinceS "sustained_since_s" Gaps,
}

impl Aggregate {
    /// What has to be kept of the readings for it in this window, or without one.
    pub fn part_in(self, window: Option<Window>) -> Part {
        match (self, window) {
            (Self::Sum | Self::Mean | Self::Min | Self::Max, None) => Part::Total,
            (_, Some(window)) if window.is_of_seconds() && self.needs_tiles() => Part::Seconds,
            (_, Some(Window::TODAY)) if self.needs_tiles() => Part::Quarters,
            _ => self.part(),
        }
    }

    /// Whether a feature of events may leave out its window.
    pub fn may_omit_window(self) -> bool {
        self.is_lifelong() || !self.part_in(None).is_tiered()
    }

    /// The tier that has to be kept for it in this window, if any.
    pub(crate) fn tier_in(self, window: Option<Window>) -> Option<Window> {
        window.filter(|_| self.needs_tiles() && self.part_in(window).is_tiered()).map(Window::tier)
    }

    /// Whether it is known without a window from the number of readings and the newest of each device.
    pub const fn is_lifelong(self) -> bool {
        matches!(self, Self::Count | Self::Last | Self::TimeSinceS | Self::LastMax | Self::LastMin)
    }

    /// Whether it needs more than the newest reading.
    pub(crate) const fn needs_tiles(self) -> bool {
        !matches!(self, Self::Last | Self::TimeSinceS | Self::LastMax | Self::LastMin)
    }

    /// Whether it needs to know what the readings were, and not only how many.
    pub(crate) const fn needs_values(self) -> bool {
        !matches!(self, Self::Count | Self::RatePerH) && self.needs_tiles()
    }

    /// The windows in which it means something.
    pub fn fits(self, window: Window) -> bool {
        match self {
            Self::Decayed(..) => false,
            _ if !window.has_hop_of_tier() => matches!(self.part(), Part::Values | Part::Devices),
            Self::HourShare => window >= Window::D1,
            // Tiles of a week cannot tell one day from another.
            Self::HourMean | Self::HourZ => (Window::D7..=Window::D90).contains(&window),
            _ if self.is_rhythm() => window == Rhythm::WINDOW,
            _ => true,
        }
    }

    /// Whether it means something for an entity, over one kind or over all kinds together.
    pub fn applies(self, entity: EntityKind, is_of_one_kind: bool) -> bool {
        match self {
            Self::LastMax | Self::LastMin | Self::Episodes => is_of_one_kind,
            Self::Incidents => is_of_one_kind && entity != EntityKind::Device,
            _ => true,
        }
    }

    /// Whether it is computed from the daily rhythm.
    pub const fn is_rhythm(self) -> bool {
        matches!(
            self,
            Self::MissedS | Self::MissedMaxS | Self::LastDayRatio | Self::SustainedSinceS
        )
    }

    pub(crate) const fn make_exact(&mut self) {
        if let Self::Percentile(percent) = *self {
            *self = Self::Quantile(percent);
        }
    }

    /// Whether a feature has to say which hour of the day it is about.
    pub const fn wants_hour(self) -> bool {
        matches!(self, Self::HourShare)
    }
}

/// Text that names no aggregate.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UnknownAggregate {
    #[error(
        "aggregate {0:?} is unknown: it is one of {NAMES}median p1 to p99 last2 to last{NEWEST_MAX} sequence, or such as decayed_sum_1d"
    )]
    Name(String),
    #[error(
        "aggregate {0:?} is unknown: write decayed_sum_H, decayed_count_H or decayed_mean_H with a half-life H of 1m, 10m, 1h, 6h, 1d, 3d, 7d, 30d, 90d or 365d"
    )]
    Decayed(String),
}

impl FromStr for Aggregate {
    type Err = UnknownAggregate;

    fn from_str(text: &str) -> Result<Self, UnknownAggregate> {
        let percent = text
            .strip_prefix('p')
            .and_then(|it| it.parse().ok())
            .filter(|it| (1..100).contains(it));
        let nth = text.strip_prefix("last").and_then(|it| it.parse().ok());
        let decayed = text.strip_prefix("decayed_").and_then(|it| {
            let (decay, half_life) = it.split_once('_')?;
            Some(Self::Decayed(Decay::parse(decay)?, HalfLife::parse(half_life)?))
        });
        let found = percent
            .map(Self::Percentile)
            .or(decayed)
            .or(nth.filter(|it| (2..=NEWEST_MAX as u8).contains(it)).map(Self::NthLast))
            .or_else(|| Self::ALL.iter().copied().find(|each| each.to_string() == text));
        found.ok_or_else(|| match text.chars().take(64).collect::<String>() {
            name if name.starts_with("decayed") => UnknownAggregate::Decayed(name),
            name => UnknownAggregate::Name(name),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_lead_back() {
        for aggregate in Aggregate::ALL {
            assert_eq!(aggregate.to_string().parse(), Ok(*aggregate));
        }
        assert!("avg".parse::<Aggregate>().unwrap_err().to_string().contains(" gap_max_s "));
    }
}
