//! Readings by hour of the day: what the habits of a home are made of.

use super::{TilePart, put_start, take_start};
use crate::aggregates::exact::difference_of_products;
use crate::aggregates::summary::Reading;
use crate::views::clock::Clock;
use crate::windows::window::Window;
use schema::calendar::{DAY_US, HOUR_US};
use schema::varint;

const HOURS: usize = 24;
const DAY_MIN: i64 = 24 * 60;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Hours {
    start_min: i64,
    /// By hour of the UTC day.
    counts: [u32; HOURS],
}

impl Hours {
    /// The share of one local hour; nothing where there is no reading at all.
    pub(crate) fn share(
        tiles: impl Iterator<Item = Self>,
        window: Window,
        hour: u8,
        clock: Clock<'_>,
    ) -> Option<f64> {
        // Old tiles of the longest window hold a week, which has the offset of its start.
        let step_us = if window.tier() == Window::D365 { window.hop_us() } else { HOUR_US };
        let (mut of, mut total) = (0_u64, 0_u64);
        for tile in tiles {
            let day_us = tile.day() * DAY_US;
            let offset_h = |at_us: i64| clock.offset_h(at_us - at_us.rem_euclid(step_us));
            let utc_hour = |at_us: i64| (i64::from(hour) - offset_h(at_us)).rem_euclid(24);
            total += tile.counts.iter().map(|count| u64::from(*count)).sum::<u64>();
            of += if clock.changes_between(day_us, day_us + DAY_US) {
                let hours = tile.hours().filter(|it| it.0 == day_us + utc_hour(it.0) * HOUR_US);
                hours.map(|(_, count)| u64::from(count)).sum::<u64>()
            } else {
                u64::from(tile.counts[utc_hour(day_us) as usize])
            };
        }
        (total > 0).then(|| of as f64 / total as f64)
    }

    /// The tile of a whole day, without readings.
    pub(crate) fn of_day(day: i64) -> Self {
        Self { start_min: day * DAY_MIN, counts: [0; HOURS] }
    }

    /// Adds a reading or takes it out, and says whether any is left.
    pub(crate) fn change(&mut self, at_us: i64, sign: i64) -> bool {
        let count = &mut self.counts[(at_us.rem_euclid(DAY_US) / HOUR_US) as usize];
        *count = count.saturating_add_signed(sign as i32);
        self.counts != [0; HOURS]
    }

    fn day(&self) -> i64 {
        self.start_min.div_euclid(DAY_MIN)
    }

    /// The start and the count of each hour with readings, the newest first.
    fn hours(&self) -> impl Iterator<Item = (i64, u32)> {
        let hours = self.counts.iter().enumerate().rev().filter(|(_, count)| **count > 0);
        hours.map(|(hour, count)| (self.day() * DAY_US + hour as i64 * HOUR_US, *count))
    }
}

/// The last whole hour of the clock, beside the same hour on the earlier days of a window.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Profile {
    day: i64,
    hour: usize,
    /// The offset of that hour, if the clocks change within the window.
    offset_h: Option<i64>,
    /// The first day of which the window holds that hour.
    from_day: i64,
    now: i128,
    /// The first day in the window that has a reading.
    first_day: Option<i64>,
    sum: i128,
    squares: i128,
    /// What was counted of the day that is being added up: its tiles come one after the other.
    open: (i64, i128),
}

impl Profile {
    pub(crate) fn at(start_us: i64, as_of_us: i64, clock: Clock<'_>) -> Self {
        let hour_us = as_of_us - as_of_us.rem_euclid(HOUR_US) - HOUR_US;
        let day = hour_us.div_euclid(DAY_US);
        let hour = (hour_us.rem_euclid(DAY_US) / HOUR_US) as usize;
        let changes = clock.changes_between(start_us, as_of_us.saturating_add(DAY_US));
        let offset_h = changes.then(|| clock.offset_h(hour_us));
        let shift_h = offset_h.map_or(0, |offset_h| clock.offset_h(start_us) - offset_h);
        let beyond_us = start_us + (shift_h - hour as i64) * HOUR_US;
        let from_day = beyond_us.div_euclid(DAY_US) + i64::from(beyond_us.rem_euclid(DAY_US) > 0);
        Self {
            day,
            hour,
            offset_h,
            from_day,
            now: 0,
            first_day: None,
            sum: 0,
            squares: 0,
            open: (day, 0),
        }
    }

    /// Takes a tile in that is no wider than a day; tiles come from the newest to the oldest.
    pub(crate) fn add(&mut self, tile: &Hours, clock: Clock<'_>) {
        let Some(offset_h) = self.offset_h else {
            return self.count(tile.day(), tile.counts[self.hour].into());
        };
        for (at_us, count) in tile.hours() {
            // Where it would lie had the clocks always been as they are now.
            let hour = at_us / HOUR_US + clock.offset_h(at_us) - offset_h;
            let is_same = hour.rem_euclid(24) as usize == self.hour;
            self.count(hour.div_euclid(24), if is_same { count.into() } else { 0 });
        }
    }

    fn count(&mut self, day: i64, count: i128) {
        if day > self.day || day < self.from_day {
            return;
        }
        if day == self.day {
            self.now += count;
            return;
        }
        if day != self.open.0 {
            self.close();
            self.open = (day, 0);
        }
        self.open.1 += count;
        self.first_day = Some(day);
    }

    fn close(&mut self) {
        self.sum += self.open.1;
        self.squares += self.open.1 * self.open.1;
        self.open.1 = 0;
    }

    fn days(&self) -> i128 {
        self.first_day.map_or(0, |first| i128::from(self.day - first))
    }

    pub(crate) fn mean(&mut self) -> Option<f64> {
        self.close();
        let days = self.days();
        (days > 0).then(|| self.sum as f64 / days as f64)
    }

    /// 0 where the hour is as on all days; nothing where they do not differ but from it.
    pub(crate) fn z(&mut self) -> Option<f64> {
        let mean = self.mean()?;
        let days = self.days();
        if days < 2 {
            return None;
        }
        let spread = difference_of_products(days, self.squares, self.sum, self.sum);
        if spread == 0.0 {
            return (self.now * days == self.sum).then_some(0.0);
        }
        let std = (spread / (days * (days - 1)) as f64).sqrt();
        Some((self.now as f64 - mean) / std)
    }
}

impl TilePart for Hours {
    type Newer = i64;

    fn newer(&self) -> i64 {
        self.start_min
    }

    fn of_one(start_min: i64, _: Window, reading: Reading) -> Self {
        let mut counts = [0; HOURS];
        counts[(reading.at_us.rem_euclid(DAY_US) / HOUR_US) as usize] = 1;
        Self { start_min, counts }
    }

    fn start_min(&self) -> i64 {
        self.start_min
    }

    fn settle(&mut self, start_min: i64, _: Window) {
        self.start_min = start_min;
    }

    fn merge(&mut self, other: &Self) {
        for (own, more) in self.counts.iter_mut().zip(&other.counts) {
            *own = own.saturating_add(*more);
        }
    }

    /// Which hours, then how many in each.
    fn put(&self, out: &mut Vec<u8>, newer: Option<i64>) {
        put_start(out, newer, self.start_min);
        let map =
            (0..HOURS).filter(|hour| self.counts[*hour] > 0).fold(0, |map, hour| map | 1 << hour);
        varint::put_u64(out, map);
        for count in self.counts.iter().filter(|count| **count > 0) {
            varint::put_u64(out, u64::from(*count));
        }
    }

    fn take(bytes: &[u8], at: &mut usize, newer: Option<i64>) -> Option<Self> {
        let start_min = take_start(bytes, at, newer)?;
        let map = varint::take_u64(bytes, at).filter(|map| *map > 0 && *map >> HOURS == 0)?;
        let mut counts = [0; HOURS];
        for (hour, count) in counts.iter_mut().enumerate() {
            if map >> hour & 1 == 1 {
                *count = varint::take_u32(bytes, at).filter(|count| *count > 0)?;
            }
        }
        Some(Self { start_min, counts })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_habit_stays_at_its_local_hour_when_the_clocks_change() {
        let zone = schema::Zone::named("test", 120, vec![(20_003 * DAY_US + HOUR_US, 60)]);
        let clock = Clock { cluster: &zone, utc_offset_h: 0 };
        // 01:00 lies on either side of midnight in UTC.
        let at = |day: i64| zone.instant_us(day * DAY_US + HOUR_US);
        let window = Window::D7;
        let tiles = (20_000..=20_006).rev().map(at).map(|at_us| {
            Hours::of_one(at_us / DAY_US * DAY_MIN, window, Reading { at_us, value: 1 })
        });
        assert_eq!(Hours::share(tiles.clone(), window, 1, clock), Some(1.0));
        let mut profile = Profile::at(at(19_999), at(20_006) + HOUR_US, clock);
        tiles.for_each(|tile| profile.add(&tile, clock));
        assert_eq!((profile.mean(), profile.z()), (Some(1.0), Some(0.0)));
    }
}
