//! The windows, and the one rule for where they begin and end.
//!
//! **The edge rule.** Window W read at time t holds the readings whose event time is in
//! `[floor_hop(t - W), t]`, both ends included. The head is exact: a reading at t counts, one after
//! t does not. The tail moves in hops: it reaches back W and at most one hop more. So a window
//! shrinks as time passes without an event, and a late reading is counted where it belongs.
//! `today` is the exception: it begins at midnight in the cluster's zone.

use std::fmt;
use std::str::FromStr;

use schema::Zone;
use schema::calendar::{DAY_US, HOUR_US, MINUTE_US};

pub(crate) const SECOND_US: i64 = 1_000_000;

/// How far back a feature looks: seconds up to five minutes, whole minutes up to 365 days, or to midnight.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Window {
    seconds: u32,
    /// The position of [`Self::tier`] in [`Self::ALL`].
    tier: u8,
    tail: Tail,
}

/// How the start of a window moves. In this order no window is larger than its tier.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Tail {
    Midnight,
    Second,
    Hop,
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
    [('d', DAY_US), ('h', HOUR_US), ('m', MINUTE_US), ('w', 7 * DAY_US), ('s', SECOND_US)];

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
    /// It is as long as the longest local day.
    pub const TODAY: Self = Self { tail: Tail::Midnight, ..Self::of_length(26 * HOUR_US) };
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
        Self::of_length(TIERS[tier as usize].0)
    }

    /// The length is whole seconds, and that of the longest tier at most.
    pub(crate) const fn of_length(length_us: i64) -> Self {
        let mut tier = 0;
        while TIERS[tier].0 < length_us {
            tier += 1;
        }
        let tail = if length_us % MINUTE_US == 0 { Tail::Hop } else { Tail::Second };
        Self { seconds: (length_us / SECOND_US) as u32, tier: tier as u8, tail }
    }

    /// Whether its start moves by its tier's hop. Among those, a longer window never begins later.
    pub const fn has_hop_of_tier(self) -> bool {
        matches!(self.tail, Tail::Hop)
    }

    /// Whether its length is no whole minute, so that its start moves by the second.
    pub const fn is_of_seconds(self) -> bool {
        matches!(self.tail, Tail::Second)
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
        self.seconds as i64 * SECOND_US
    }

    /// The step in which the tail moves. Days begin at midnight UTC.
    pub const fn hop_us(self) -> i64 {
        match self.tail {
            // Every time zone in use is whole quarter hours from UTC.
            Tail::Midnight => 15 * MINUTE_US,
            Tail::Second => SECOND_US,
            Tail::Hop => TIERS[self.index()].1,
        }
    }

    /// How finely the gaps between readings are told, in seconds. It divides the hop.
    pub const fn slot_s(self) -> i64 {
        TIERS[self.index()].2
    }

    /// The first moment of the window read at `as_of_us`: the edge rule's `floor_hop(t - W)`. For `today` it is
    /// only the earliest possible start, which [`Self::start_in`] makes exact.
    pub const fn start_us(self, as_of_us: i64) -> i64 {
        let exact = as_of_us.saturating_sub(self.length_us());
        exact.saturating_sub(exact.rem_euclid(self.hop_us()))
    }

    /// The first moment of the window in the cluster's zone.
    pub fn start_in(self, zone: &Zone, as_of_us: i64) -> i64 {
        let earliest_us = self.start_us(as_of_us);
        if self != Self::TODAY {
            return earliest_us;
        }
        let midnight_us = zone.day_start_us(zone.day(as_of_us));
        midnight_us.saturating_sub(midnight_us.rem_euclid(self.hop_us())).max(earliest_us)
    }
}

impl fmt::Display for Window {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if *self == Self::TODAY {
            return out.write_str("today");
        }
        let fitting = UNITS.iter().find(|(_, unit_us)| self.length_us() % unit_us == 0);
        let (unit, unit_us) = fitting.ok_or(fmt::Error)?;
        write!(out, "{}{unit}", self.length_us() / unit_us)
    }
}

/// Text that names no window.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "window {0:?} is unknown: write whole minutes up to 365d, such as 10m, 24h, 30d or 2w, seconds up to 300s, or today"
)]
pub struct UnknownWindow(pub String);

impl FromStr for Window {
    type Err = UnknownWindow;

    fn from_str(text: &str) -> Result<Self, UnknownWindow> {
        let found = UNITS.iter().find_map(|(unit, unit_us)| {
            let length_us = text.strip_suffix(*unit)?.parse::<i64>().ok()?.checked_mul(*unit_us)?;
            let longest = if length_us % MINUTE_US == 0 { Self::D365 } else { Self::M5 };
            (1..=longest.length_us()).contains(&length_us).then(|| Self::of_length(length_us))
        });
        let found = found.or((text == "today").then_some(Self::TODAY));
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
            ("90s", "90s", Window::M5),
            ("today", "today", Window::D7),
        ] {
            let window: Window = text.parse().unwrap();
            assert_eq!((window.to_string().as_str(), window.tier()), (shown, tier));
        }
        for wrong in ["0d", "-1h", "366d", "301s", "1.5h", "d", "7", "9999999999999999w"] {
            assert!(wrong.parse::<Window>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn today_begins_at_local_midnight_also_on_a_day_of_25_hours() {
        let midnight_us = 20_751 * DAY_US - 2 * HOUR_US;
        let berlin = Zone::named("Europe/Berlin", 120, vec![(midnight_us + 3 * HOUR_US, 60)]);
        let start =
            |after_us| Window::TODAY.start_in(&berlin, midnight_us + after_us) - midnight_us;
        assert_eq!(
            [-1, 0, 25 * HOUR_US - 1, 25 * HOUR_US].map(start),
            [-DAY_US, 0, 0, 25 * HOUR_US]
        );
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
