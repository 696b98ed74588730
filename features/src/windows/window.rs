//! The windows, and the one rule for where they begin and end.
//!
//! **The edge rule.** Window W read at time t holds the readings whose event time is in
//! `[floor_hop(t - W), t]`, both ends included. The head is exact: a reading at t counts, one after
//! t does not. The tail moves in hops: it reaches back W and at most one hop more. So a window
//! shrinks as time passes without an event, and a late reading is counted where it belongs.

use std::fmt;
use std::str::FromStr;

use schema::calendar::{DAY_US, HOUR_US, MINUTE_US};

/// How far back a feature looks: whole minutes, up to 365 days.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Window {
    minutes: u32,
    /// The position of [`Self::tier`] in [`Self::ALL`].
    tier: u8,
}

/// Length, hop and slot in seconds of each tier. Each hop and each slot divides the next.
const TIERS: [(i64, i64, i64); 9] = [
    (5 * MINUTE_US, MINUTE_US, 10),
    (15 * MINUTE_US, 5 * MINUTE_US, 10),
    (HOUR_US, 5 * MINUTE_US, 10),
    (6 * HOUR_US, HOUR_US, 60),
    (DAY_US, HOUR_US, 60),
    (7 * DAY_US, 6 * HOUR_US, 300),
    (28 * DAY_US, DAY_US, 900),
    (90 * DAY_US, DAY_US, 900),
    (365 * DAY_US, 7 * DAY_US, 7_200),
];
const UNITS: [(char, i64); 5] =
    [('d', DAY_US), ('h', HOUR_US), ('m', MINUTE_US), ('w', 7 * DAY_US), ('s', 1_000_000)];

impl Window {
    pub const M5: Self = Self::of_tier(0);
    pub const M15: Self = Self::of_tier(1);
    pub const H1: Self = Self::of_tier(2);
    pub const H6: Self = Self::of_tier(3);
    pub const D1: Self = Self::of_tier(4);
    pub const D7: Self = Self::of_tier(5);
    pub const D28: Self = Self::of_tier(6);
    pub const D90: Self = Self::of_tier(7);
    pub const D365: Self = Self::of_tier(8);
    /// The tiers in which readings are kept, the shortest first; each holds those before it.
    pub const ALL: [Self; 9] = [
        Self::M5,
        Self::M15,
        Self::H1,
        Self::H6,
        Self::D1,
        Self::D7,
        Self::D28,
        Self::D90,
        Self::D365,
    ];

    const fn of_tier(tier: u8) -> Self {
        Self { minutes: (TIERS[tier as usize].0 / MINUTE_US) as u32, tier }
    }

    /// The shortest of [`Self::ALL`] that holds it, and whose hop and slot it has.
    #[must_use]
    pub const fn tier(self) -> Self {
        Self::ALL[self.index()]
    }

    /// The position of its tier.
    pub(crate) const fn index(self) -> usize {
        self.tier as usize
    }

    pub const fn length_us(self) -> i64 {
        self.minutes as i64 * MINUTE_US
    }

    /// The step in which the tail moves. Days begin at midnight UTC.
    pub const fn hop_us(self) -> i64 {
        TIERS[self.index()].1
    }

    /// How finely the gaps between readings are told, in seconds. It divides the hop.
    pub const fn slot_s(self) -> i64 {
        TIERS[self.index()].2
    }

    /// The first moment of the window read at `as_of_us`: the edge rule's `floor_hop(t - W)`.
    pub const fn start_us(self, as_of_us: i64) -> i64 {
        let exact = as_of_us.saturating_sub(self.length_us());
        exact.saturating_sub(exact.rem_euclid(self.hop_us()))
    }
}

impl fmt::Display for Window {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let fitting = UNITS.iter().find(|(_, unit_us)| self.length_us() % unit_us == 0);
        let (unit, unit_us) = fitting.ok_or(fmt::Error)?;
        write!(out, "{}{unit}", self.length_us() / unit_us)
    }
}

/// Text that names no window.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("window {0:?} is unknown: write whole minutes up to 365d, such as 10m, 24h, 30d or 2w")]
pub struct UnknownWindow(pub String);

impl FromStr for Window {
    type Err = UnknownWindow;

    fn from_str(text: &str) -> Result<Self, UnknownWindow> {
        let found = UNITS.iter().find_map(|(unit, unit_us)| {
            let length_us = text.strip_suffix(*unit)?.parse::<i64>().ok()?.checked_mul(*unit_us)?;
            let tier = TIERS.iter().position(|tier| (1..=tier.0).contains(&length_us))? as u8;
            (length_us % MINUTE_US == 0)
                .then_some(Self { minutes: (length_us / MINUTE_US) as u32, tier })
        });
        found.ok_or_else(|| UnknownWindow(text.chars().take(64).collect()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tail_moves_in_hops_and_reaches_at_most_one_further() {
        assert_eq!(Window::M5.start_us(6 * MINUTE_US + 1), MINUTE_US);
        assert_eq!(Window::M5.start_us(7 * MINUTE_US - 1), MINUTE_US);
        assert_eq!(Window::M5.start_us(7 * MINUTE_US), 2 * MINUTE_US);
        // 1970 began on a Thursday, and so do the weeks of the longest tail.
        assert_eq!(Window::D365.start_us(373 * DAY_US - 1), 7 * DAY_US);
        assert_eq!(Window::D365.start_us(372 * DAY_US - 1), 0);
        for window in Window::ALL {
            for at in [0, 1, 17 * DAY_US + 12_345, -5 * HOUR_US] {
                let start = window.start_us(at);
                assert_eq!(start.rem_euclid(window.hop_us()), 0);
                let reach = at - start;
                assert!(
                    reach >= window.length_us() && reach < window.length_us() + window.hop_us()
                );
            }
        }
    }

    #[test]
    fn any_length_has_one_spelling_and_the_hop_of_its_tier() {
        for (text, shown, tier) in [
            ("24h", "1d", Window::D1),
            ("30d", "30d", Window::D90),
            ("2w", "14d", Window::D28),
            ("120s", "2m", Window::M5),
        ] {
            let window: Window = text.parse().unwrap();
            assert_eq!((window.to_string().as_str(), window.tier()), (shown, tier));
        }
        for wrong in ["0d", "-1h", "366d", "90s", "1.5h", "d", "7", "9999999999999999w"] {
            assert!(wrong.parse::<Window>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn windows_and_hops_nest() {
        for pair in Window::ALL.windows(2) {
            assert_eq!(pair[1].hop_us() % pair[0].hop_us(), 0);
            assert_eq!(pair[1].slot_s() % pair[0].slot_s(), 0);
            // A tile of a hop has at most so many slots as a map of gaps has bits.
            let hop_s = pair[1].hop_us() / 1_000_000;
            assert!(hop_s % pair[1].slot_s() == 0 && hop_s / pair[1].slot_s() <= 96);
            assert!(pair[0].start_us(DAY_US) > pair[1].start_us(DAY_US));
        }
        assert_eq!(Window::D365.start_us(i64::MIN), i64::MIN);
    }
}
