//! An aggregate of one series at many times, for training sets. The window slides over the sorted readings, so each
//! enters and leaves it once, where computing every window anew would take quadratic time.

mod contents;
mod statistics;

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::ops::RangeInclusive;

use schema::Zone;

use super::aggregate::Aggregate;
use super::incidents::{self, Case};
use super::part::Part;
use super::summary::{Reading, Summary};
use crate::views::clock::Clock;
use crate::windows::window::Window;
use contents::{DecayedTiles, DeviceReadings, EpisodeStarts, HourCounts, QuarterHours, Totals};
use statistics::Statistics;

/// What a sweep computes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SweptFeature {
    pub aggregate: Aggregate,
    pub window: Option<Window>,
    /// For `hour_share`.
    pub hour: u8,
    /// The view's.
    pub utc_offset_h: i8,
}

impl SweptFeature {
    fn start_us(self, zone: &Zone, as_of_us: i64) -> i64 {
        match self.aggregate {
            Aggregate::Decayed(_, half_life) => half_life.start_us(as_of_us),
            _ => self.window.map_or(i64::MIN, |window| window.start_in(zone, as_of_us)),
        }
    }

    /// How long before a moment its window begins at most. `None` for the whole life. The newest reading is needed
    /// however old it is, and does not count here.
    pub fn reach_us(self) -> Option<i64> {
        match self.aggregate {
            Aggregate::Last | Aggregate::TimeSinceS => Some(0),
            Aggregate::Decayed(_, half_life) => {
                Some(half_life.horizon_us() + half_life.length().length_us())
            }
            _ => self.window.map(|window| window.length_us() + window.hop_us()),
        }
    }

    fn content(self, zone: &Zone) -> Option<Box<dyn Content + '_>> {
        let Self { aggregate, window, hour, utc_offset_h } = self;
        Some(match (aggregate, aggregate.part()) {
            (_, Part::Values) => Box::new(Totals::new(self, zone)),
            (Aggregate::Decayed(decay, half_life), _) => {
                Box::new(DecayedTiles::new(decay, half_life))
            }
            (_, Part::Devices) => Box::new(DeviceReadings::new(aggregate)),
            (_, Part::Episodes) => Box::new(EpisodeStarts::default()),
            (_, Part::Hours) => {
                let clock = Clock { cluster: zone, utc_offset_h };
                Box::new(HourCounts {
                    aggregate,
                    window: window?,
                    hour,
                    clock,
                    days: BTreeMap::new(),
                })
            }
            _ if aggregate.is_rhythm() => Box::new(QuarterHours::new(aggregate)),
            _ => Box::new(Statistics::new(aggregate, window?)),
        })
    }
}

/// A reading, and when the log received it.
#[derive(Clone, Copy, Debug)]
pub struct Received {
    pub reading: Reading,
    pub received_us: i64,
    /// When a correction took it back, or `i64::MAX`.
    pub withdrawn_us: i64,
    pub log_index: i64,
    /// Any number that tells the devices apart.
    pub device: i64,
}

/// A time at which a window ends. Only readings that were received by `known_us`, and not yet withdrawn, count.
#[derive(Clone, Copy, Debug)]
pub struct Moment {
    pub at_us: i64,
    pub known_us: i64,
}

/// A case of the series' kind, as it stood at one moment.
#[derive(Clone, Copy, Debug)]
pub struct RaisedCase {
    /// The position of the moment.
    pub moment: usize,
    pub raised_us: i64,
    /// `None` if it does not say when it happened.
    pub case: Option<Case>,
}

/// The readings of one series, and the moments at which it is read.
#[derive(Debug)]
pub struct Sweep {
    /// In the order of their times.
    readings: Vec<Received>,
    /// Receipts and withdrawals, in the order of their times.
    changes: Vec<Change>,
    /// For each reading, after how many changes it counts.
    counts_after: Vec<RangeInclusive<usize>>,
    stops: Vec<Stop>,
    /// In the order of their moments.
    cases: Vec<RaisedCase>,
    /// By moment.
    newest: Vec<Newest>,
}

#[derive(Debug)]
struct Change {
    at_us: i64,
    reading: usize,
    sign: i64,
}

/// A moment, with its position among those given, and how many readings had happened and changes were known by then.
#[derive(Debug)]
struct Stop {
    position: usize,
    at_us: i64,
    happened: usize,
    known: usize,
}

/// Of all readings that count at a moment, in a window or not.
#[derive(Clone, Copy, Debug, Default)]
struct Newest {
    reading: Option<Reading>,
    log_index: Option<i64>,
}

impl Sweep {
    /// The lists may be in any order. Only `incidents` reads the cases.
    pub fn new(
        mut readings: Vec<Received>,
        moments: &[Moment],
        mut cases: Vec<RaisedCase>,
    ) -> Self {
        readings.retain(|it| it.received_us < it.withdrawn_us);
        readings.sort_unstable_by_key(|it| it.reading);
        cases.sort_unstable_by_key(|it| it.moment);
        let mut changes = Vec::with_capacity(readings.len());
        for (reading, each) in readings.iter().enumerate() {
            changes.push(Change { at_us: each.received_us, reading, sign: 1 });
            if each.withdrawn_us < i64::MAX {
                changes.push(Change { at_us: each.withdrawn_us, reading, sign: -1 });
            }
        }
        changes.sort_by_key(|it| it.at_us);
        let mut counts_after = vec![0..=usize::MAX; readings.len()];
        for (before, change) in changes.iter().enumerate() {
            let range = &mut counts_after[change.reading];
            *range =
                if change.sign > 0 { before + 1..=usize::MAX } else { *range.start()..=before };
        }
        let stop = |(position, moment): (usize, &Moment)| Stop {
            position,
            at_us: moment.at_us,
            happened: readings.partition_point(|it| it.reading.at_us <= moment.at_us),
            known: changes.partition_point(|it| it.at_us <= moment.known_us),
        };
        let mut stops: Vec<Stop> = moments.iter().enumerate().map(stop).collect();
        // The order of Mo's algorithm. It is that of time where later moments know no less, which is the usual case.
        // Otherwise it keeps the steps within readings * sqrt(moments).
        let block = readings.len() / moments.len().max(1).isqrt() + 1;
        stops.sort_unstable_by_key(|it| (it.happened / block, it.known, it.at_us));
        let mut sweep = Self { readings, changes, counts_after, stops, cases, newest: Vec::new() };
        sweep.newest = sweep.slide(
            |_| i64::MIN,
            &mut (BTreeMap::new(), BTreeMap::new()),
            |(readings, indexes), taken, sign| {
                count(readings, taken.reading, sign);
                count(indexes, taken.log_index, sign);
            },
            |(readings, indexes), _| Newest {
                reading: readings.keys().next_back().copied(),
                log_index: indexes.keys().next_back().copied(),
            },
        );
        sweep
    }

    /// The value at each moment, in the order in which they were given. `None` where the window holds too little.
    /// There is no list for a window that does not fit.
    pub fn values(&self, feature: SweptFeature, zone: &Zone) -> Option<Vec<Option<f64>>> {
        let SweptFeature { aggregate, window, .. } = feature;
        if !window.map_or_else(|| aggregate.may_omit_window(), |it| aggregate.fits(it)) {
            return None;
        }
        let start_us = |at_us| feature.start_us(zone, at_us);
        Some(match aggregate {
            Aggregate::Last | Aggregate::TimeSinceS => self.at_each_moment(|stop| {
                let start_us = start_us(stop.at_us);
                let last = self.newest[stop.position].reading.filter(|it| it.at_us >= start_us);
                Summary { last, ..Summary::default() }.value(aggregate, start_us, stop.at_us)
            }),
            Aggregate::Incidents => {
                let read = |episodes: &mut EpisodeStarts, stop: &Stop| {
                    let cases = self.cases_at(stop, start_us(stop.at_us));
                    let cases: Vec<Case> = cases.filter_map(|it| it.case).collect();
                    if cases.is_empty() {
                        return episodes.value(stop.at_us);
                    }
                    Some(incidents::count(episodes.spans(), &cases) as f64)
                };
                self.slide(start_us, &mut EpisodeStarts::default(), Content::change, read)
            }
            _ => self.slide(
                start_us,
                &mut feature.content(zone)?,
                |content, taken, sign| content.change(taken, sign),
                |content, stop| content.value(stop.at_us),
            ),
        })
    }

    /// At each moment, the time of the newest reading however old, or of a later case that `incidents` reads.
    pub fn event_times(&self, feature: SweptFeature, zone: &Zone) -> Vec<Option<i64>> {
        self.at_each_moment(|stop| {
            let newest_us = self.newest[stop.position].reading.map(|it| it.at_us);
            if feature.aggregate != Aggregate::Incidents {
                return newest_us;
            }
            let cases = self.cases_at(stop, feature.start_us(zone, stop.at_us));
            newest_us.max(cases.map(|it| it.raised_us).max())
        })
    }

    /// The last log entry that a reading came with which counts at the moment with this position.
    pub fn log_index(&self, moment: usize) -> Option<i64> {
        self.newest.get(moment)?.log_index
    }

    fn cases_at(&self, stop: &Stop, start_us: i64) -> impl Iterator<Item = &RaisedCase> {
        let moment = stop.position;
        let from = &self.cases[self.cases.partition_point(|it| it.moment < moment)..];
        let own = from.iter().take_while(move |it| it.moment == moment);
        own.filter(move |it| it.raised_us >= start_us)
    }

    fn at_each_moment<T: Clone + Default>(&self, mut read: impl FnMut(&Stop) -> T) -> Vec<T> {
        let mut found = vec![T::default(); self.stops.len()];
        for stop in &self.stops {
            found[stop.position] = read(stop);
        }
        found
    }

    /// Keeps the readings of each moment's window in `content`, and reads it there.
    fn slide<C, T: Clone + Default>(
        &self,
        start_us: impl Fn(i64) -> i64,
        content: &mut C,
        change: impl Fn(&mut C, &Received, i64),
        read: impl Fn(&mut C, &Stop) -> T,
    ) -> Vec<T> {
        // It holds those of the readings `first..end` that count after `known` changes.
        let (mut first, mut end, mut known) = (0, 0, 0);
        self.at_each_moment(|stop| {
            let start_us = start_us(stop.at_us);
            let start = self.readings.partition_point(|it| it.reading.at_us < start_us);
            let edges = [
                (start..first, 1),
                (end..stop.happened, 1),
                (first..start, -1),
                (stop.happened..end, -1),
            ];
            for (range, sign) in edges {
                for at in range.filter(|at| self.counts_after[*at].contains(&known)) {
                    change(content, &self.readings[at], sign);
                }
            }
            (first, end) = (start, stop.happened);
            let redone = (known..stop.known).map(|at| (&self.changes[at], 1));
            let undone = (stop.known..known).rev().map(|at| (&self.changes[at], -1));
            for (each, direction) in redone.chain(undone) {
                if (first..end).contains(&each.reading) {
                    change(content, &self.readings[each.reading], direction * each.sign);
                }
            }
            known = stop.known;
            read(content, stop)
        })
    }
}

/// What an aggregate needs of the readings in a window, in a form from which one can be taken out again.
trait Content {
    /// Adds a reading if `sign` is 1, and removes it if it is -1.
    fn change(&mut self, taken: &Received, sign: i64);

    fn value(&mut self, as_of_us: i64) -> Option<f64>;
}

/// Counts a key once more or once less, and says whether it came or went by that.
fn count<K: Ord>(counts: &mut BTreeMap<K, u64>, key: K, sign: i64) -> bool {
    match counts.entry(key) {
        Entry::Vacant(entry) => {
            entry.insert(1);
        }
        Entry::Occupied(entry) if sign < 0 && *entry.get() == 1 => {
            entry.remove();
        }
        Entry::Occupied(mut entry) => {
            *entry.get_mut() = entry.get().saturating_add_signed(sign);
            return false;
        }
    }
    true
}
