//! One rule at one place: the readings that it looks at, and how far it has come.
//!
//! ```text
//! idle --(the test is fulfilled)--> firing --(beyond clear)--> clearing --(for keep)--> idle
//!                                     ^____________(counts again)___/
//! firing --(a late reading shows that the test never was fulfilled)--> idle, the alert was wrong
//! ```

use super::hours::HOUR_US;
use super::judge::{Seen, fulfilled, run};
use super::plan::{Judge, Test};
use super::room::least_missed;
use crate::set::READINGS_MAX;
use serde::{Deserialize, Serialize};

/// How late a reading may come and still meet the others that it belongs to.
const LATE_US: i64 = 48 * HOUR_US;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    #[default]
    Idle,
    /// The newest reading that it rests on.
    Firing { at_us: i64 },
    /// Beyond the clear value since this event time, and this time of the log.
    Clearing { since_us: i64, came_us: i64 },
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Watch {
    /// In the order of their times; at most [`READINGS_MAX`].
    pub(super) readings: Vec<Seen>,
    pub phase: Phase,
    /// The log time at which it is to be looked at again; 0 for never. While it fires that is so only where
    /// the work on its case was done, and what came since may have to be told.
    pub due_us: i64,
}

/// What a watch says after a reading, or when its time has come.
#[derive(Clone, Debug, PartialEq)]
pub enum Judgement {
    Fire { evidence: Vec<String>, devices: Vec<u32>, event_us: i64 },
    Again,
    Over,
    Wrong,
}

/// A reading on its way into a watch.
#[derive(Clone, Copy, Debug)]
pub struct Look<'a> {
    pub seen: &'a Seen,
    /// Lies beyond the clear value.
    pub clears: bool,
    /// Another value makes it a new reading even if its time is known. Older programs did not compare.
    pub compares_value: bool,
}

impl Watch {
    pub fn is_firing(&self) -> bool {
        self.phase != Phase::Idle
    }

    /// Nothing is left that a later reading could meet.
    pub fn is_empty(&self) -> bool {
        self.phase == Phase::Idle && !self.readings.iter().any(|each| each.counts)
    }

    pub fn see(&mut self, judge: &Judge, look: Look<'_>, now_us: i64) -> Option<Judgement> {
        let with = self.insert(judge, look)?;
        let is_anew = self.is_anew();
        let said = match self.phase {
            Phase::Idle => self.fire(judge, with, now_us),
            Phase::Firing { at_us } => self.while_firing(judge, look, with, at_us),
            Phase::Clearing { since_us, .. } => self.while_clearing(judge, look, since_us),
        };
        self.due_us = self.next_due(judge, is_anew, 0);
        said
    }

    /// Whether it fires for a case on which the work was done, and waits for what came since then.
    fn is_anew(&self) -> bool {
        matches!(self.phase, Phase::Firing { .. }) && self.due_us > 0
    }

    /// The place of the reading in the list; nothing where it is one that is there already.
    fn insert(&mut self, judge: &Judge, look: Look<'_>) -> Option<usize> {
        let seen = look.seen;
        let is_copy = |each: &Seen| {
            each.is_same_as(seen) && (!look.compares_value || each.value == seen.value)
        };
        let near = |each: &Seen| {
            each.counts
                && each.device == seen.device
                && each.part == seen.part
                && (each.at_us - seen.at_us).abs() < judge.debounce_us
        };
        let is_bounce = seen.counts && judge.debounce_us > 0 && self.readings.iter().any(near);
        if is_bounce || self.readings.iter().any(is_copy) {
            return None;
        }
        let oldest_us = seen.at_us.max(self.newest_us()) - horizon_us(judge);
        // One that did not count before the bed had spoken comes again, and counts.
        let is_itself =
            |each: &Seen| each.at_us == seen.at_us && each.part == seen.part && each.id == seen.id;
        self.readings.retain(|each| each.at_us >= oldest_us && !is_itself(each));
        if self.readings.len() >= READINGS_MAX {
            self.readings.remove(least_missed(judge.test, &self.readings));
        }
        let key = (seen.at_us, seen.id.as_str());
        let with = self.readings.partition_point(|each| (each.at_us, each.id.as_str()) < key);
        self.readings.insert(with, seen.clone());
        Some(with)
    }

    fn newest_us(&self) -> i64 {
        self.readings.last().map_or(i64::MIN / 2, |each| each.at_us)
    }

    fn fire(&mut self, judge: &Judge, with: usize, now_us: i64) -> Option<Judgement> {
        let found = fulfilled(judge.test, &self.readings, with)?;
        self.fire_on(judge, &found, now_us)
    }

    fn fire_on(&mut self, judge: &Judge, found: &[usize], now_us: i64) -> Option<Judgement> {
        let said = fire(judge, &self.readings, found, now_us)?;
        if let Judgement::Fire { event_us, .. } = said {
            self.phase = Phase::Firing { at_us: event_us };
        }
        Some(said)
    }

    /// Fires on a run that had lasted long enough, by its device's clock, when the reading `next` ended it. Both
    /// came late, so that the log's clock never showed it.
    pub fn fire_if_lasted(&mut self, judge: &Judge, next: &Seen, now_us: i64) -> Option<Judgement> {
        let (cap_us, _) = cap(judge).filter(|_| self.phase == Phase::Idle && !next.counts)?;
        let (_, run) = self.silent_runs(judge).find(|(_, run)| {
            let reading = |at: Option<&usize>| at.and_then(|at| self.readings.get(*at));
            reading(run.first()).zip(reading(run.last())).is_some_and(|(first, last)| {
                last.device == next.device
                    && last.at_us < next.at_us
                    && next.at_us - first.at_us >= cap_us
            })
        })?;
        self.fire_on(judge, &run, now_us)
    }

    /// What the readings that came after a time of the log say alone. Where they may do so by lasting, it
    /// waits for that.
    pub fn fires_since(&mut self, judge: &Judge, since_us: i64, now_us: i64) -> Option<Judgement> {
        let came = self.readings.iter().filter(|each| each.came_us > since_us);
        let readings: Vec<Seen> = came.cloned().collect();
        let found = (0..readings.len()).rev().find_map(|at| fulfilled(judge.test, &readings, at));
        let said = found.and_then(|found| fire(judge, &readings, &found, now_us));
        if matches!(self.phase, Phase::Firing { .. }) && cap(judge).is_some() {
            if said.is_none() {
                self.readings = readings;
            }
            self.due_us = self.next_due(judge, said.is_none(), 0);
        }
        said
    }

    fn while_firing(
        &mut self,
        judge: &Judge,
        look: Look<'_>,
        with: usize,
        at_us: i64,
    ) -> Option<Judgement> {
        let seen = look.seen;
        if !judge.is_of_a_kind(seen.part) {
            return None;
        }
        if seen.counts {
            self.phase = Phase::Firing { at_us: at_us.max(seen.at_us) };
            return Some(Judgement::Again);
        }
        if seen.at_us < at_us {
            return self.was_wrong(judge, with).then(|| {
                self.phase = Phase::Idle;
                Judgement::Wrong
            });
        }
        if !look.clears || !self.all_devices_clear(judge, seen.device) {
            return None;
        }
        if judge.keep_us == 0 {
            self.end();
            return Some(Judgement::Over);
        }
        self.phase = Phase::Clearing { since_us: seen.at_us, came_us: seen.came_us };
        None
    }

    fn while_clearing(
        &mut self,
        judge: &Judge,
        look: Look<'_>,
        since_us: i64,
    ) -> Option<Judgement> {
        let seen = look.seen;
        if !judge.is_of_a_kind(seen.part) {
            return None;
        }
        if seen.counts {
            // A late one from before does not set it alight again.
            if seen.at_us >= since_us {
                self.phase = Phase::Firing { at_us: seen.at_us };
            }
            return Some(Judgement::Again);
        }
        if seen.at_us - since_us < judge.keep_us {
            // Between the threshold and the clear value it did not stay clear.
            if !look.clears && seen.at_us >= since_us {
                self.phase = Phase::Firing { at_us: since_us };
            }
            return None;
        }
        self.end();
        Some(Judgement::Over)
    }

    /// What was counted up to here led to an alert; a next one needs readings of its own.
    fn end(&mut self) {
        self.phase = Phase::Idle;
        self.readings.clear();
    }

    /// No device's newest reading counts, the one that is clear apart. That somebody is there is no
    /// hazard: it neither keeps one up nor ends it.
    fn all_devices_clear(&self, judge: &Judge, device: u32) -> bool {
        let hazards = || self.readings.iter().filter(|each| judge.is_of_a_kind(each.part));
        let newest = |other: u32| hazards().rev().find(|each| each.device == other);
        hazards().all(|each| {
            each.device == device || newest(each.device).is_none_or(|newest| !newest.counts)
        })
    }

    /// With the late reading in its place, between two that count, no run of readings fulfils the test
    /// any more.
    fn was_wrong(&self, judge: &Judge, with: usize) -> bool {
        let Some(late) = self.readings.get(with) else { return false };
        let depends_on_others = matches!(judge.test, Test::For { .. } | Test::Of { .. });
        let counts = |each: &Seen| each.counts && each.device == late.device;
        depends_on_others
            && self.readings.iter().take(with).any(counts)
            && self.readings.iter().skip(with).any(counts)
            && (0..self.readings.len())
                .all(|at| fulfilled(judge.test, &self.readings, at).is_none())
    }

    /// The log's clock has come to `due_us`.
    pub fn look_again(&mut self, judge: &Judge, now_us: i64) -> Option<Judgement> {
        let is_anew = self.is_anew();
        let said = match self.phase {
            Phase::Clearing { came_us, .. } if now_us >= came_us + judge.keep_us => {
                self.end();
                Some(Judgement::Over)
            }
            Phase::Clearing { .. } => None,
            Phase::Idle | Phase::Firing { .. } => {
                let found = self.silent_runs(judge).find(|(due_us, _)| *due_us <= now_us);
                found.and_then(|(_, run)| self.fire_on(judge, &run, now_us))
            }
        };
        if self.phase == Phase::Idle && now_us >= self.expires_us(judge) {
            self.readings.clear();
        }
        // A time that has passed without effect is not asked for again.
        self.due_us = self.next_due(judge, is_anew && said.is_none(), now_us);
        said
    }

    /// What each device said last, where it counts, and when that will have lasted for so long by the log's
    /// clock that it fires unless the device takes it back. The first value after a restart alone says nothing.
    fn silent_runs(&self, judge: &Judge) -> impl Iterator<Item = (i64, Vec<usize>)> {
        cap(judge).into_iter().flat_map(move |(cap_us, gap_us)| {
            (0..self.readings.len()).rev().filter_map(move |at| {
                let last = self.readings.get(at)?;
                if self.readings.iter().skip(at + 1).any(|later| later.device == last.device) {
                    return None;
                }
                let run = run(&self.readings, at, gap_us);
                let first = self.readings.get(*run.first()?)?;
                let proves = run.len() > 1 || !last.is_first;
                proves.then_some((first.came_us + cap_us, run))
            })
        })
    }

    fn expires_us(&self, judge: &Judge) -> i64 {
        let newest = self.readings.iter().map(|each| each.came_us).max();
        newest.map_or(0, |us| us + horizon_us(judge))
    }

    /// Of what may fire by lasting the first that is due after a time of the log; else when all is forgotten.
    fn next_due(&self, judge: &Judge, is_anew: bool, after_us: i64) -> i64 {
        let lasts = || self.silent_runs(judge).map(|run| run.0).filter(|us| *us > after_us).min();
        match self.phase {
            Phase::Clearing { came_us, .. } => came_us + judge.keep_us,
            Phase::Firing { .. } if is_anew => lasts().unwrap_or(0),
            Phase::Firing { .. } => 0,
            Phase::Idle => lasts().unwrap_or_else(|| self.expires_us(judge)),
        }
    }

    /// Another set is in force: what would not count under it does not, whatever it did before.
    pub fn hold_against(&mut self, judge: &Judge) {
        for each in &mut self.readings {
            each.counts = each.counts && judge.still_counts(each.part, each.value);
        }
        self.due_us = self.next_due(judge, self.is_anew(), 0);
    }

    pub fn rests_on(&self, device: u32) -> bool {
        self.readings.iter().any(|each| each.device == device && each.counts)
    }

    /// Forgets what a device said.
    pub fn forget_device(&mut self, judge: &Judge, device: u32) -> bool {
        self.readings.retain(|each| each.device != device);
        let is_hazard = |each: &Seen| each.counts && judge.is_of_a_kind(each.part);
        let gone = self.is_firing() && !self.readings.iter().any(is_hazard);
        if gone {
            self.phase = Phase::Idle;
        }
        gone
    }

    /// The case is closed by people: what counts from now on is the next one's, this reading the first.
    pub fn begin_anew(&mut self, judge: &Judge, id: &str, now_us: i64) -> Option<Judgement> {
        self.readings.retain(|each| each.id == id);
        self.phase = Phase::Idle;
        let said = self.readings.len().checked_sub(1).and_then(|at| self.fire(judge, at, now_us));
        self.due_us = self.next_due(judge, false, 0);
        said
    }
}

fn fire(judge: &Judge, readings: &[Seen], found: &[usize], now_us: i64) -> Option<Judgement> {
    let newest_us = found.last().and_then(|at| readings.get(*at))?.at_us;
    // What is this old counts, and wakes nobody.
    if newest_us < now_us - judge.paging_age_us {
        return None;
    }
    let ids = found.iter().filter_map(|at| readings.get(*at));
    let evidence = ids.clone().map(|each| each.id.clone()).collect();
    // Presence says who else is there, not that there is a hazard.
    let mut devices: Vec<u32> =
        ids.filter(|each| judge.is_of_a_kind(each.part)).map(|each| each.device).collect();
    devices.sort_unstable();
    devices.dedup();
    Some(Judgement::Fire { evidence, devices, event_us: newest_us })
}

/// For how long nothing may speak against a run for it to fire, and the longest hole in one; nothing where
/// silence proves nothing.
fn cap(judge: &Judge) -> Option<(i64, i64)> {
    match judge.test {
        Test::For { cap_us, gap_us, .. } if cap_us > 0 => Some((cap_us, gap_us)),
        _ => None,
    }
}

/// How far back a reading still matters.
fn horizon_us(judge: &Judge) -> i64 {
    let span_us = match judge.test {
        Test::Within { within_us, .. }
        | Test::Slope { within_us, .. }
        | Test::Together { within_us, .. } => within_us,
        Test::For { for_us, cap_us, .. } => for_us.max(cap_us),
        Test::Of { .. } => LATE_US,
    };
    span_us + LATE_US
}
