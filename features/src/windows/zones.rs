//! How wide a tile is, and where it begins: that follows from its age and from how long its series is
//! kept.

use crate::windows::window::Window;
use schema::Zone;
use schema::calendar::MINUTE_US;

const WINDOWS: usize = Window::ALL.len();

/// Since the first reading that there was.
pub(crate) const ALWAYS_MIN: i64 = i64::MIN;

/// The first minute of each window, as of a log time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Zones([i64; WINDOWS]);

impl Zones {
    pub(crate) fn at(now_us: i64) -> Self {
        Self(Window::ALL.map(|window| window.start_us(now_us).div_euclid(MINUTE_US)))
    }

    pub(crate) fn start_min(&self, window: Window) -> i64 {
        if window == window.tier() {
            return self.0[window.index()];
        }
        window.start_us(self.minute_us()).div_euclid(MINUTE_US)
    }

    /// The start of the minute that they are of. The shortest tier moves by the minute, so its start gives it.
    pub(crate) fn minute_us(&self) -> i64 {
        self.0[0].saturating_mul(MINUTE_US).saturating_add(Window::M5.length_us())
    }

    pub(crate) fn start_us(&self, window: Window) -> i64 {
        self.start_min(window).saturating_mul(MINUTE_US)
    }
}

/// Where any window begins that is read at one time.
#[derive(Clone, Copy)]
pub(crate) struct Edges<'a> {
    pub(crate) as_of_us: i64,
    /// As of that time.
    pub(crate) zones: Zones,
    pub(crate) time_zone: &'a Zone,
}

impl Edges<'_> {
    #[inline]
    pub(crate) fn start_us(&self, window: Window) -> i64 {
        if window.has_hop_of_tier() {
            self.zones.start_us(window)
        } else {
            window.start_in(self.time_zone, self.as_of_us)
        }
    }
}

impl Default for Zones {
    fn default() -> Self {
        Self::at(0)
    }
}

/// How far back a list of tiles reaches, and from which minute on each window knows every reading.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Reach {
    /// How many of [`Window::ALL`], from the shortest on, it holds.
    windows: u8,
    /// Nobody asks what the readings were, only how many.
    counts_only: bool,
    /// What comes later with a time from before the beginning is held, too. Windows that see it stay
    /// partial. Only demands that were stored up to version 6 may not do so, until they change.
    holds_older: bool,
    since_min: [i64; WINDOWS],
    /// From which minute on it is known what the readings were, and not only how many.
    seen_min: i64,
}

/// Beside the number of windows, where it is stored.
const COUNTS_BIT: u8 = 0x80;
const OLDER_BIT: u8 = 0x40;
/// There is a minute from which on the readings were looked at.
const SEEN_BIT: u8 = 0x20;
const BITS: u8 = COUNTS_BIT | OLDER_BIT | SEEN_BIT;

impl Reach {
    /// From the minute on, in each window from its next hop on.
    pub(crate) fn new(deepest: Option<Window>, since_min: i64) -> Self {
        let mut reach = Self {
            windows: 0,
            counts_only: false,
            holds_older: true,
            since_min: [since_min; WINDOWS],
            seen_min: ALWAYS_MIN,
        };
        reach.deepen(deepest, since_min);
        reach
    }

    pub(crate) fn counting(self, counts_only: bool) -> Self {
        Self { counts_only, ..self }
    }

    /// For a series that was only counted: from that minute on its readings are looked at.
    pub(crate) fn seeing(self, seen_min: i64) -> Self {
        Self { counts_only: false, seen_min, ..self }
    }

    pub(crate) fn counts_only(&self) -> bool {
        self.counts_only
    }

    pub(crate) fn deepest(&self) -> Option<Window> {
        Window::ALL.get(usize::from(self.windows).checked_sub(1)?).copied()
    }

    /// Every tile that is kept on all replicas begins at or after that minute; what lies before it had
    /// outgrown the deepest window, and may be gone.
    pub(crate) fn kept_from_min(&self, zones: &Zones) -> i64 {
        let windows = Window::ALL.iter().take(usize::from(self.windows));
        let from_min = |window: &Window| {
            let held_min = if self.holds_older { ALWAYS_MIN } else { self.since_min(*window) };
            zones.start_min(*window).max(held_min)
        };
        windows.map(from_min).min().unwrap_or(i64::MAX)
    }

    /// As `deepest` asks from now on. What shorter windows hold, longer ones begin with: series that are
    /// there already must be without what lies before [`Reach::kept_from_min`].
    pub(crate) fn change(&mut self, deepest: Option<Window>, zones: &Zones, now_min: i64) {
        let since_min = match self.deepest() {
            Some(window) => self.since_min(window).max(zones.start_min(window)),
            None => now_min,
        };
        if deepest < self.deepest() {
            self.windows = deepest.map_or(0, |window| window.index() as u8 + 1);
        } else {
            self.holds_older |= deepest > self.deepest();
            self.deepen(deepest, since_min);
        }
    }

    fn deepen(&mut self, deepest: Option<Window>, since_min: i64) {
        let wanted = deepest.map_or(0, |window| window.index() as u8 + 1);
        for window in Window::ALL.iter().take(usize::from(wanted)).skip(usize::from(self.windows)) {
            self.since_min[window.index()] = next_hop(*window, since_min);
        }
        self.windows = self.windows.max(wanted);
    }

    /// From which minute on the window knows every reading.
    pub(crate) fn since_min(&self, window: Window) -> i64 {
        self.since_min[window.index()]
    }

    /// From which minute on it knows what each of them was, too.
    pub(crate) fn seen_since_min(&self, window: Window) -> i64 {
        self.since_min(window).max(next_hop(window, self.seen_min))
    }

    /// Whether tiles may lie in a window that are not held: then a series is pruned before it is read.
    pub(crate) fn cuts(&self, zones: &Zones) -> bool {
        let mut windows = Window::ALL.iter().take(usize::from(self.windows));
        !self.holds_older && windows.any(|each| zones.start_min(*each) < self.since_min(*each))
    }

    /// Whether a window that begins there began before every reading was known.
    pub(crate) fn is_partial(&self, window: Window, start_us: i64) -> bool {
        self.deepest() >= Some(window) && start_us.div_euclid(MINUTE_US) < self.since_min(window)
    }

    /// The tile that holds this minute: its start, and the window whose hop it has; nothing for one
    /// that no window will see.
    pub(crate) fn place(&self, zones: &Zones, minute: i64) -> Option<(i64, Window)> {
        for window in Window::ALL.iter().take(usize::from(self.windows)) {
            let at = window.index();
            if minute >= zones.0[at] {
                let start_min = minute - minute.rem_euclid(window.hop_us() / MINUTE_US);
                let is_held = self.holds_older || minute >= self.since_min[at];
                return is_held.then_some((start_min, *window));
            }
        }
        None
    }

    /// What is kept as a byte, and the minutes that follow it: the beginnings of its windows, and from when
    /// on readings were looked at, where they were not always.
    pub(crate) fn parts(&self) -> (u8, impl Iterator<Item = i64>) {
        let bit = |is_set: bool, bit: u8| if is_set { bit } else { 0 };
        let seen_min = Some(self.seen_min).filter(|seen_min| *seen_min != ALWAYS_MIN);
        let bits = bit(self.counts_only, COUNTS_BIT)
            | bit(self.holds_older, OLDER_BIT)
            | bit(seen_min.is_some(), SEEN_BIT);
        let since_min = self.since_min.iter().take(usize::from(self.windows)).copied();
        (self.windows | bits, since_min.chain(seen_min))
    }

    /// How many minutes follow such a byte.
    pub(crate) fn minutes_of(byte: u8) -> usize {
        usize::from(byte & !BITS) + usize::from(byte & SEEN_BIT != 0)
    }

    pub(crate) fn from_parts(byte: u8, minutes: &[i64]) -> Option<Self> {
        let windows = byte & !BITS;
        let (since, seen) = minutes.split_at_checked(usize::from(windows))?;
        let mut since_min = [ALWAYS_MIN; WINDOWS];
        since_min.get_mut(..since.len())?.copy_from_slice(since);
        // What is known since the first reading has nothing older.
        let is_always = since.iter().all(|since| *since == ALWAYS_MIN);
        Some(Self {
            windows,
            counts_only: byte & COUNTS_BIT != 0,
            holds_older: byte & OLDER_BIT != 0 || is_always,
            since_min,
            seen_min: seen.first().copied().unwrap_or(ALWAYS_MIN),
        })
    }
}

/// The first minute from that one on at which the window can begin.
fn next_hop(window: Window, minute: i64) -> i64 {
    let hop_min = window.hop_us() / MINUTE_US;
    let over = minute.rem_euclid(hop_min);
    let up = if minute == ALWAYS_MIN || over == 0 { 0 } else { hop_min - over };
    minute.saturating_add(up)
}

#[cfg(test)]
mod tests {
    use super::*;
    use schema::calendar::{DAY_US, HOUR_US};

    const NOW_US: i64 = 1_800_000_000_000_000;

    #[test]
    fn no_later_window_begins_between_the_readings_of_a_tile() {
        let reach = Reach::new(Some(Window::D365), ALWAYS_MIN);
        for shift in 0..500 {
            let now_us = NOW_US + shift * 437_000_011;
            let zones = Zones::at(now_us);
            for minute in (now_us / MINUTE_US - 500..now_us / MINUTE_US).chain(zones.0) {
                let (start_min, zone) = reach.place(&zones, minute).unwrap();
                assert!(start_min <= minute && minute < start_min + zone.hop_us() / MINUTE_US);
                for window in Window::ALL {
                    for later_us in [0, MINUTE_US, 7 * MINUTE_US, HOUR_US, 7 * HOUR_US, 9 * DAY_US]
                    {
                        let from = window.start_us(now_us + later_us).div_euclid(MINUTE_US);
                        assert_eq!(start_min >= from, minute >= from, "{minute} {window}");
                    }
                }
            }
            assert_eq!(reach.place(&zones, zones.start_min(Window::D365) - 1), None);
        }
    }

    #[test]
    fn what_is_deepened_begins_with_what_there_was() {
        let zones = Zones::at(NOW_US);
        let now_min = NOW_US / MINUTE_US;
        let mut reach = Reach::new(Some(Window::D7), ALWAYS_MIN);
        assert_eq!(reach.kept_from_min(&zones), zones.start_min(Window::D7));
        reach.change(Some(Window::D365), &zones, now_min);
        assert_eq!(reach.since_min(Window::D7), ALWAYS_MIN);
        let held_min = zones.start_min(Window::D7);
        for (window, hop_min, days) in
            [(Window::D28, 24 * 60, 20), (Window::D365, 7 * 24 * 60, 100)]
        {
            let since_min = reach.since_min(window);
            assert!((held_min..held_min + hop_min).contains(&since_min), "{window}");
            assert_eq!(since_min % hop_min, 0);
            // What comes late is held, too, and whoever sees it is partial.
            let later = Zones::at(NOW_US + days * DAY_US);
            assert!(reach.place(&later, since_min - 1).is_some_and(|(_, zone)| zone == window));
            assert!(reach.is_partial(window, (since_min - 1) * MINUTE_US));
            assert!(!reach.is_partial(window, since_min * MINUTE_US));
        }
        reach.change(Some(Window::H1), &zones, now_min);
        assert_eq!(reach.deepest(), Some(Window::H1));
        assert_eq!(reach.place(&zones, now_min - 180), None);
        // What was given up is not taken for known when it is asked for again.
        reach.change(Some(Window::D7), &zones, now_min);
        assert!(reach.since_min(Window::D7) >= zones.start_min(Window::H1));
        reach.change(None, &zones, now_min);
        assert_eq!((reach.deepest(), reach.place(&zones, now_min)), (None, None));
        assert_eq!(reach.kept_from_min(&zones), i64::MAX);
    }

    /// Replicas that were restored at different times must go on alike.
    #[test]
    fn a_demand_of_version_6_drops_what_is_older_until_it_changes() {
        let zones = Zones::at(NOW_US);
        let since_min = zones.start_min(Window::D1);
        let mut reach = Reach::from_parts(Window::D7.index() as u8 + 1, &[since_min; 6]).unwrap();
        assert!(reach.cuts(&zones) && !reach.cuts(&Zones::at(NOW_US + 8 * DAY_US)));
        assert_eq!(reach.place(&zones, since_min - 1), None);
        assert_eq!(reach.kept_from_min(&zones), since_min);
        let (byte, minutes) = reach.parts();
        assert_eq!(Reach::from_parts(byte, &minutes.collect::<Vec<_>>()), Some(reach));
        reach.change(Some(Window::D28), &zones, NOW_US / MINUTE_US);
        assert!(!reach.cuts(&zones) && reach.place(&zones, since_min - 1).is_some());
        let seeing = reach.seeing(NOW_US / MINUTE_US);
        assert!(seeing.seen_since_min(Window::M5) > reach.seen_since_min(Window::M5));
        let (byte, minutes) = seeing.parts();
        assert_eq!(Reach::minutes_of(byte), 8);
        assert_eq!(Reach::from_parts(byte, &minutes.collect::<Vec<_>>()), Some(seeing));
    }
}
