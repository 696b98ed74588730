//! The aggregates whose tiles a sweep keeps up to date, and hands to the store's own formulas.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use schema::Zone;
use schema::calendar::{DAY_US, MINUTE_US};

use super::{Content, Received, SweptFeature, count};
use crate::aggregates::aggregate::Aggregate;
use crate::aggregates::part::{
    DEVICES_MAX, Decay, Decayed, EPISODE_GAP_US, HalfLife, Hours, Profile, Span, TilePart,
};
use crate::aggregates::rhythm::Rhythm;
use crate::aggregates::statistic::{across_devices, of_last_hour};
use crate::aggregates::summary::{Reading, Summary};
use crate::views::clock::Clock;
use crate::windows::window::Window;

/// Counts and sums.
pub(super) struct Totals<'a> {
    feature: SweptFeature,
    zone: &'a Zone,
    summary: Summary,
}

impl<'a> Totals<'a> {
    pub(super) fn new(feature: SweptFeature, zone: &'a Zone) -> Self {
        Self { feature, zone, summary: Summary::default() }
    }
}

impl Content for Totals<'_> {
    fn change(&mut self, taken: &Received, sign: i64) {
        self.summary.count = self.summary.count.saturating_add_signed(sign);
        self.summary.sum += i128::from(sign) * i128::from(taken.reading.value);
    }

    fn value(&mut self, as_of_us: i64) -> Option<f64> {
        let start_us = self.feature.start_us(self.zone, as_of_us);
        self.summary.value(self.feature.aggregate, start_us, as_of_us)
    }
}

pub(super) struct DecayedTiles {
    decay: Decay,
    half_life: HalfLife,
    /// By their starts.
    tiles: BTreeMap<i64, Decayed>,
}

impl DecayedTiles {
    pub(super) const fn new(decay: Decay, half_life: HalfLife) -> Self {
        Self { decay, half_life, tiles: BTreeMap::new() }
    }
}

impl Content for DecayedTiles {
    fn change(&mut self, taken: &Received, sign: i64) {
        let start_min = self.half_life.floor_us(taken.reading.at_us) / MINUTE_US;
        let one = Decayed::of_one(start_min, self.half_life.length(), taken.reading);
        if sign > 0 {
            self.tiles.entry(start_min).and_modify(|tile| tile.merge(&one)).or_insert(one);
        } else if let Entry::Occupied(mut tile) = self.tiles.entry(start_min)
            && !tile.get_mut().remove(&one)
        {
            tile.remove();
        }
    }

    fn value(&mut self, as_of_us: i64) -> Option<f64> {
        Decayed::value(self.tiles.values().rev().copied(), self.decay, self.half_life, as_of_us)
    }
}

pub(super) struct HourCounts<'a> {
    pub(super) aggregate: Aggregate,
    pub(super) window: Window,
    pub(super) hour: u8,
    pub(super) clock: Clock<'a>,
    /// The days of UTC that have a reading.
    pub(super) days: BTreeMap<i64, Hours>,
}

impl Content for HourCounts<'_> {
    fn change(&mut self, taken: &Received, sign: i64) {
        let at_us = taken.reading.at_us;
        let day = at_us.div_euclid(DAY_US);
        if !self.days.entry(day).or_insert_with(|| Hours::of_day(day)).change(at_us, sign) {
            self.days.remove(&day);
        }
    }

    fn value(&mut self, as_of_us: i64) -> Option<f64> {
        let tiles = self.days.values().rev().cloned();
        if self.aggregate == Aggregate::HourShare {
            return Hours::share(tiles, self.window, self.hour, self.clock);
        }
        let profile = Profile::at(self.window.start_us(as_of_us), as_of_us, self.clock);
        of_last_hour(profile, tiles, self.aggregate, self.clock)
    }
}

pub(super) struct QuarterHours {
    aggregate: Aggregate,
    readings: BTreeMap<i64, u64>,
    /// By day of UTC, a bit for each quarter hour with a reading.
    days: BTreeMap<i64, u128>,
}

impl QuarterHours {
    pub(super) const fn new(aggregate: Aggregate) -> Self {
        Self { aggregate, readings: BTreeMap::new(), days: BTreeMap::new() }
    }
}

impl Content for QuarterHours {
    fn change(&mut self, taken: &Received, sign: i64) {
        let quarter = taken.reading.at_us.div_euclid(15 * MINUTE_US);
        if count(&mut self.readings, quarter, sign) {
            let day = quarter.div_euclid(96);
            let bits = self.days.entry(day).or_default();
            *bits ^= 1_u128 << quarter.rem_euclid(96);
            if *bits == 0 {
                self.days.remove(&day);
            }
        }
    }

    fn value(&mut self, as_of_us: i64) -> Option<f64> {
        Rhythm::of(self.days.iter().map(|(day, bits)| (*day, *bits)), as_of_us)
            .value(self.aggregate)
    }
}

pub(super) struct DeviceReadings {
    aggregate: Aggregate,
    by_device: BTreeMap<(i64, Reading), u64>,
    /// Each device's newest reading, with the device.
    newest: BTreeSet<(Reading, i64)>,
}

impl DeviceReadings {
    pub(super) const fn new(aggregate: Aggregate) -> Self {
        Self { aggregate, by_device: BTreeMap::new(), newest: BTreeSet::new() }
    }

    fn newest_of(&self, device: i64) -> Option<(Reading, i64)> {
        let end = (device, Reading { at_us: i64::MAX, value: i64::MAX });
        let (&(found, reading), _) = self.by_device.range(..=end).next_back()?;
        (found == device).then_some((reading, device))
    }
}

impl Content for DeviceReadings {
    fn change(&mut self, taken: &Received, sign: i64) {
        if let Some(before) = self.newest_of(taken.device) {
            self.newest.remove(&before);
        }
        count(&mut self.by_device, (taken.device, taken.reading), sign);
        let after = self.newest_of(taken.device);
        self.newest.extend(after);
    }

    fn value(&mut self, _: i64) -> Option<f64> {
        let values = self.newest.iter().rev().take(DEVICES_MAX).map(|it| it.0.value);
        across_devices(values, self.aggregate)
    }
}

#[derive(Default)]
pub(super) struct EpisodeStarts {
    /// The times of the positive readings.
    alarms: BTreeMap<i64, u64>,
    starts: BTreeSet<i64>,
}

impl EpisodeStarts {
    pub(super) fn spans(&self) -> Vec<Span> {
        let next_starts = self.starts.iter().copied().skip(1).chain([i64::MAX]);
        let span =
            |(start_us, next_us): (&i64, i64)| Some((*start_us, self.alarm_before(next_us)?));
        self.starts.iter().zip(next_starts).filter_map(span).collect()
    }

    fn alarm_before(&self, at_us: i64) -> Option<i64> {
        self.alarms.range(..at_us).next_back().map(|it| *it.0)
    }
}

impl Content for EpisodeStarts {
    fn change(&mut self, taken: &Received, sign: i64) {
        let Reading { at_us, value } = taken.reading;
        if value <= 0 || !count(&mut self.alarms, at_us, sign) {
            return;
        }
        self.starts.remove(&at_us);
        let next = self.alarms.range(at_us..).map(|it| *it.0).find(|us| *us > at_us);
        for us in (sign > 0).then_some(at_us).into_iter().chain(next) {
            if self.alarm_before(us).is_none_or(|it| us.saturating_sub(it) > EPISODE_GAP_US) {
                self.starts.insert(us);
            } else {
                self.starts.remove(&us);
            }
        }
    }

    fn value(&mut self, _: i64) -> Option<f64> {
        Some(self.starts.len() as f64)
    }
}
