//! A device whose clock is hours behind. What it says looks like a replay, which wakes nobody. But a
//! replay comes in a rush, or says what it is; a clock that is wrong stays behind by the same time. Once
//! that is known somebody hears of the clock, and a critical hazard that the device speaks of is one of now.

use super::engine::Conditions;
use super::flapping::Flap;
use super::hours::{DAY_US, HOUR_US};
use super::judge::HEARD_TOGETHER_US;
use super::kept::Timer;
use super::sight::Sight;
use super::tick;
use super::verdict::{Spot, Verdict, What};
use crate::messages;
use crate::set::When;
use schema::event::REPLAY;
use schema::{EventRef, Severity, Text};
use std::cmp::Reverse;
use std::sync::Arc;

/// What stands as the kind of such a [`Flap`]: its `last_us` is how far the device is behind, its
/// `changes` are when it said so, and `is_over` that it spoke of a critical hazard since the first of them.
const CLOCK: u16 = 255;
/// So many events, so far apart...
const EVENTS: usize = 3;
const APART_US: i64 = HOUR_US / 6;
/// ...and behind by the same time but for this.
const STEADY_US: i64 = HOUR_US / 12;
/// Forgotten, or over, when nothing old came for so long: some speak once a day.
const QUIET_US: i64 = 3 * DAY_US;
/// Devices that are watched for it, together with those that flap: a backfill of all is no reason to
/// remember all.
const DEVICES_MAX: usize = 100_000;
/// Who hears at once of an alarm that woke nobody.
pub const CENTRE: u32 = 3;

/// Whether an event says that it is from a recording.
#[inline]
pub fn is_replay(event: &EventRef<'_>) -> bool {
    event.has(REPLAY)
}

impl Conditions {
    /// Whether what is from then wakes nobody any more.
    pub fn is_past(&self, at_us: i64, now_us: i64) -> bool {
        at_us < now_us - self.plan.paging_age_us
    }

    /// Whether a critical rule counts a reading. Where it asks for the bed, that has to have spoken lately:
    /// it may go by the same clock.
    pub fn is_hazard(&self, sight: &Sight<'_>, behind_us: i64) -> bool {
        let knows_bed = behind_us < i64::from(self.plan.bed_word) * tick::TICK_US;
        self.plan.of_kind(sight.kind).iter().any(|place| {
            let judge = self.plan.judge(place.0);
            let judge = judge.filter(|judge| judge.severity == Severity::Critical);
            judge.is_some_and(|judge| judge.when == When::Always || knows_bed)
                && self.plan.counts(*place, sight.value)
        })
    }

    /// Whether a device's clock is known to be behind by so long.
    pub fn is_behind_by(&self, device: u32, behind_us: i64) -> bool {
        self.kept.flaps.get((device, CLOCK)).is_some_and(|clock| {
            clock.changes.len() == EVENTS
                && (clock.last_us - behind_us).abs() <= STEADY_US
                && !self.is_heard_in_time(device, clock)
        })
    }

    /// Whether a boot id is neither that of the device's newest event nor one of those just before it.
    pub fn has_restarted(&self, device: u32, boot_id: u32) -> bool {
        const EARLIER_BOOTS: u16 = 16;
        let known = self.kept.devices.get(device as usize).filter(|known| known.seen != 0);
        boot_id != 0
            && known.is_some_and(|known| known.boot.wrapping_sub(boot_id as u16) > EARLIER_BOOTS)
    }

    /// Whether a device has sent a time of the last days.
    pub fn had_recent_time(&self, device: u32) -> bool {
        let known = self.kept.devices.get(device as usize);
        known.is_some_and(|known| tick::to_us(known.seen) > self.kept.now_us - QUIET_US)
    }

    /// Whether a reading has the newest time that its device has sent, and comes too long after the first with
    /// that time to be another gateway's copy.
    pub fn has_stopped_clock(&self, sight: &Sight<'_>) -> bool {
        self.plan.of_kind(sight.kind).iter().any(|(rule, part)| {
            let key = self.plan.judge(*rule).map(|judge| (sight.subject_for(judge), *rule));
            let Some(watch) = key.and_then(|key| self.kept.watches.get(&key)) else { return false };
            let own =
                watch.readings.iter().filter(|it| (it.device, it.part) == (sight.device, *part));
            own.max_by_key(|it| (it.said_us, Reverse(it.came_us))).is_some_and(|first| {
                first.said_us == sight.said_us && sight.now_us - first.came_us >= HEARD_TOGETHER_US
            })
        })
    }

    /// Whether a device has said a later time than that clock could, since it first went by it. Then its
    /// clock is good, and somebody sends again what it said before.
    fn is_heard_in_time(&self, device: u32, clock: &Flap) -> bool {
        let heard = self.kept.devices.get(device as usize);
        let heard_us = heard.map_or(0, |device| tick::to_us(device.seen));
        let latest_us = self.kept.now_us - clock.last_us + STEADY_US;
        clock.changes.first().is_some_and(|first_us| heard_us > latest_us.max(*first_us))
    }

    /// A hazard that counts at its receipt. All else that the device says goes by its own word, so that its
    /// signs of life, habits and nights stay in one time.
    pub fn see_hazard(&mut self, sight: &Sight<'_>, out: &mut Vec<Verdict>) {
        let is_muted = self.plan.flap(sight.kind).is_some() && self.flaps(sight, out);
        if !is_muted {
            self.hold(sight, false, false, out);
        }
    }

    pub fn see_behind(
        &mut self,
        device: u32,
        (behind_us, is_hazard): (i64, bool),
        id: &str,
    ) -> Option<Verdict> {
        let (now_us, key) = (self.kept.now_us, (device, CLOCK));
        let known = self.kept.flaps.get(key);
        if known.is_none() && self.kept.flaps.len() >= DEVICES_MAX {
            return None;
        }
        let unknown = Flap::default();
        let clock = known.unwrap_or(&unknown);
        let is_steady = (clock.last_us - behind_us).abs() <= STEADY_US;
        let is_soon =
            is_steady && clock.changes.last().is_some_and(|last_us| now_us - last_us < APART_US);
        if is_soon && (clock.is_over || !is_hazard) {
            return None;
        }
        let mut clock = clock.clone();
        if !is_steady {
            // A rush of old events, or another wrong time: how far it is behind has to show anew.
            clock.changes.clear();
            clock.is_over = false;
        }
        let was_known = clock.changes.len() == EVENTS;
        // An alarm that came before the clock was known woke nobody; one that comes now does by itself.
        let is_unheard = clock.is_over && !is_hazard && !self.is_heard_in_time(device, &clock);
        clock.is_over |= is_hazard;
        if !is_soon {
            clock.last_us = behind_us;
            clock.changes.push(now_us);
            let older = clock.changes.len().saturating_sub(EVENTS);
            clock.changes.drain(..older);
        }
        let is_known_now = !was_known && clock.changes.len() == EVENTS;
        let is_found = is_known_now && (!clock.is_faulty || is_unheard);
        clock.is_faulty |= is_known_now;
        // In a rush of old events the timer stays where it is.
        if clock.due_us == 0 || clock.is_faulty {
            let timer = Timer::Flap(device, CLOCK);
            self.kept.timers.remove(clock.due_us, timer);
            clock.due_us = now_us + QUIET_US;
            self.kept.timers.insert(clock.due_us, timer);
        }
        let since_us = clock.changes.first().copied().filter(|_| is_unheard);
        self.kept.flaps.insert(key, clock);
        is_found.then(|| self.clock_fault(device, (behind_us, since_us), id))
    }

    /// The fault of a clock; of a critical alarm that woke nobody since then, the centre hears at once.
    fn clock_fault(
        &self,
        device: u32,
        (behind_us, unheard_since_us): (i64, Option<i64>),
        id: &str,
    ) -> Verdict {
        let grade = self.plan.grades.fault;
        let (mut severity, mut level) = (grade.severity, grade.level);
        let mut reason = messages::device_clock_behind(behind_us / HOUR_US);
        if let Some(since_us) = unheard_since_us {
            (severity, level) = (Severity::Critical, CENTRE);
            let since = self.plan.hours.timestamp(since_us);
            reason = Text::join([messages::critical_alarm_unheard(since), reason], "; ");
        }
        let what = What::Fire {
            severity,
            level,
            event_us: 0,
            evidence: vec![id.to_owned()],
            devices: vec![device],
            reason,
        };
        Verdict { alert: Arc::clone(&self.plan.words.fault), spot: Spot::Device(device), what }
    }
}
