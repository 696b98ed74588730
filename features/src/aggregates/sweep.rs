//! An aggregate of one series at many times, for training sets. The window slides over the sorted readings, so each
//! enters and leaves it once, where computing every window anew would take quadratic time.

mod contents;
mod max_tree;
mod statistics;

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use schema::{Zone, fixed};

use super::aggregate::Aggregate;
use super::incidents::{self, Case};
use super::part::Part;
use super::summary::{Reading, Summary};
use crate::views::clock::Clock;
use crate::windows::window::Window;
use contents::{DecayedTiles, DeviceReadings, EpisodeStarts, HourCounts, QuarterHours, Totals};
use max_tree::MaxTree;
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

impl Received {
    const fn counts_at(&self, known_us: i64) -> bool {
        self.received_us <= known_us && known_us < self.withdrawn_us
    }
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
    /// In the order in which a window slides to them.
    stops: Vec<Stop>,
    /// The positions of the stops, in the order of what they know.
    stops_by_known: Vec<usize>,
    /// In the order of their moments.
    cases: Vec<RaisedCase>,
    /// By moment, the position of the newest reading that counts, in a window or not.
    newest: Vec<Option<i64>>,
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
    known_us: i64,
    happened: usize,
    known: usize,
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
        changes.sort_unstable_by_key(|it| it.at_us);
        let stop = |(position, moment): (usize, &Moment)| Stop {
            position,
            at_us: moment.at_us,
            // The largest time stands for never.
            known_us: moment.known_us.min(i64::MAX - 1),
            happened: readings.partition_point(|it| it.reading.at_us <= moment.at_us),
            known: changes.partition_point(|it| it.at_us <= moment.known_us),
        };
        let mut stops: Vec<Stop> = moments.iter().enumerate().map(stop).collect();
        // The order of Mo's algorithm. It is that of time where later moments know no less, which is the usual case.
        // Otherwise it keeps the steps within readings * sqrt(moments).
        let block = readings.len() / moments.len().max(1).isqrt() + 1;
        stops.sort_unstable_by_key(|it| (it.happened / block, it.known, it.at_us));
        let mut stops_by_known: Vec<usize> = (0..stops.len()).collect();
        stops_by_known.sort_unstable_by_key(|at| stops[*at].known);
        let mut sweep =
            Self { readings, changes, stops, stops_by_known, cases, newest: Vec::new() };
        sweep.newest = sweep.largest(|_| i64::MIN, |position, _| position as i64);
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
                let last = self.newest_at(stop).filter(|it| it.at_us >= start_us);
                Summary { last, ..Summary::default() }.value(aggregate, start_us, stop.at_us)
            }),
            Aggregate::Min | Aggregate::Max => {
                // Inverting every bit reverses the order.
                let mask = if aggregate == Aggregate::Min { !0 } else { 0 };
                let found = self.largest(start_us, |_, it| it.reading.value ^ mask);
                found.into_iter().map(|it| Some(fixed::from_micros(it? ^ mask))).collect()
            }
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
            let newest_us = self.newest_at(stop).map(|it| it.at_us);
            if feature.aggregate != Aggregate::Incidents {
                return newest_us;
            }
            let cases = self.cases_at(stop, feature.start_us(zone, stop.at_us));
            newest_us.max(cases.map(|it| it.raised_us).max())
        })
    }

    /// At each moment, the last log entry that a reading came with which counts then.
    pub fn log_indexes(&self) -> Vec<Option<i64>> {
        self.largest(|_| i64::MIN, |_, it| it.log_index)
    }

    fn newest_at(&self, stop: &Stop) -> Option<Reading> {
        self.newest[stop.position].map(|at| self.readings[at as usize].reading)
    }

    fn first_since(&self, start_us: i64) -> usize {
        self.readings.partition_point(|it| it.reading.at_us < start_us)
    }

    /// At each moment, the largest number that `of` makes of a reading in the window and of its position.
    fn largest(
        &self,
        start_us: impl Fn(i64) -> i64,
        of: impl Fn(usize, &Received) -> i64,
    ) -> Vec<Option<i64>> {
        let (mut counting, mut known) = (MaxTree::new(self.readings.len()), 0);
        let mut found = vec![None; self.stops.len()];
        for stop in self.stops_by_known.iter().map(|at| &self.stops[*at]) {
            for &Change { reading, sign, .. } in &self.changes[known..stop.known] {
                counting.set(reading, (sign > 0).then(|| of(reading, &self.readings[reading])));
            }
            known = stop.known;
            let start = self.first_since(start_us(stop.at_us));
            found[stop.position] = counting.largest(start..stop.happened);
        }
        found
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
            let redone = (known..stop.known).map(|at| (&self.changes[at], 1));
            let undone = (stop.known..known).rev().map(|at| (&self.changes[at], -1));
            for (each, direction) in redone.chain(undone) {
                if (first..end).contains(&each.reading) {
                    change(content, &self.readings[each.reading], direction * each.sign);
                }
            }
            let start = self.first_since(start_us(stop.at_us));
            // Readings between two windows are not touched.
            let edges = [
                (start..first.min(stop.happened), 1),
                (start.max(end)..stop.happened, 1),
                (first..start.min(end), -1),
                (first.max(stop.happened)..end, -1),
            ];
            for (range, sign) in edges {
                let readings = self.readings.get(range).unwrap_or_default();
                for each in readings.iter().filter(|it| it.counts_at(stop.known_us)) {
                    change(content, each, sign);
                }
            }
            (first, end, known) = (start, stop.happened, stop.known);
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
