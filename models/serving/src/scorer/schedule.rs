//! Which entities of one model wait to be scored: because of events, of changed rows, or of a timer.
//!
//! An entity waits at most once in each queue, so a burst is coalesced and the queues are bounded by the number
//! of entities.

use super::confirm::Suspicion;
use super::policy::Causes;
use super::unused_counts::KindBits;
use metrics::Origin;
use schema::{Interner, Key, prefetch};
use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap, VecDeque};
use std::num::NonZeroI64;

/// What is remembered of an entity that has had an event or a timer.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Tracked {
    /// Events since it was last read.
    events: Causes,
    /// Causes that wait for the end of the minimum interval.
    held: Causes,
    pub is_muted: bool,
    /// Its score is at the alert threshold, but the alert has not applied to its row yet.
    pub is_alert_pending: bool,
    /// The end of its last window, if that was below `confirm.min_peak`.
    pub quiet_until_us: Option<NonZeroI64>,
    /// Whether the device's data was faulty at its last window.
    pub was_faulty: bool,
    /// The kinds that the model does not use, and whose counts were above 0 when it was last read.
    counted: KindBits,
    /// When its timer fires; 0 for no timer.
    due_us: i64,
    /// The time of its entry in the heap, which is never later than `due_us`; 0 for none.
    heap_us: i64,
    /// The end of the minimum interval.
    pub not_before_us: i64,
    /// The applied index at which it was last read.
    pub read_index: u64,
    /// A hash of its last row and its newest score, if scoring that row again would store nothing.
    pub settled: u64,
}

/// An entity whose turn has come.
#[derive(Debug)]
pub(super) struct Due {
    pub key: String,
    pub causes: Causes,
    pub tracked: Tracked,
    /// A score of it has waited for the minimum interval.
    pub was_held: bool,
    /// The first live event that it has waited for.
    pub origin: Option<Origin>,
    id: Option<usize>,
}

#[derive(Debug, Default)]
pub(super) struct Schedule {
    keys: Interner,
    /// By the number of the key.
    entities: Vec<Tracked>,
    /// The number in `entities` for each slot of the feature store, which spares an event the hashing of a key.
    by_slot: Vec<Option<u32>>,
    /// Each with the log time since which it waits, and the log index if a live event queued it.
    events: VecDeque<(u32, i64, Option<u64>)>,
    /// Events from clocks that run ahead, by the time from which they count, and whether they are live.
    ahead: BinaryHeap<Reverse<(i64, u32, bool)>>,
    rows: VecDeque<String>,
    row_keys: HashMap<String, Causes>,
    timers: BinaryHeap<Reverse<(i64, u32)>>,
    /// By device: the suspected windows that no sample has followed yet.
    pub suspicions: HashMap<String, Vec<Suspicion>>,
}

impl Schedule {
    fn intern(&mut self, key: &str) -> Option<usize> {
        let id = self.keys.intern(key)?;
        if id == self.entities.len() {
            self.entities.push(Tracked::default());
        }
        Some(id)
    }

    /// Loads what events of these slots will read into the processor's cache, with overlapping waits.
    pub(super) fn prefetch(&self, slots: impl Iterator<Item = usize> + Clone) {
        slots.clone().for_each(|slot| prefetch::at(&self.by_slot, slot));
        let ids = slots.filter_map(|slot| Some((*self.by_slot.get(slot)?)? as usize));
        ids.clone().for_each(|id| prefetch::one(&self.entities[id]));
        self.keys.keys().prefetch_each(ids);
    }

    /// Notes an event. If its time is ahead of the log, the entity is scored again at that time.
    pub(super) fn touch<'a>(
        &mut self,
        slot: usize,
        key: impl FnOnce() -> &'a str,
        is_live: bool,
        ahead_us: Option<i64>,
        origin: Origin,
    ) {
        if self.by_slot.len() <= slot {
            self.by_slot.resize(slot + 1, None);
        }
        let id = self.by_slot[slot].or_else(|| Some(self.intern(key())? as u32));
        self.by_slot[slot] = id;
        let Some(id) = id else { return };
        self.ahead.extend(ahead_us.map(|at_us| Reverse((at_us, id, is_live))));
        self.enqueue(id, is_live, origin.time_us, is_live.then_some(origin.index));
    }

    /// Whether a live event of the unused kind at this position would change nothing for an entity.
    pub(super) fn has_counted(&self, slot: usize, position: usize) -> bool {
        let id = self.by_slot.get(slot).copied().flatten();
        let tracked = id.and_then(|id| self.entities.get(id as usize));
        tracked.is_some_and(|it| !it.is_muted && (it.counted >> position) & 1 == 1)
    }

    /// An entity that only sweeps read gets no record for it.
    pub(super) fn set_counted(&mut self, due: &Due, counted: KindBits) {
        if let Some(tracked) = due.id.and_then(|id| self.entities.get_mut(id)) {
            tracked.counted = counted;
        }
    }

    /// The positions of unused kinds are those of one version.
    pub(super) fn forget_counted(&mut self) {
        for tracked in &mut self.entities {
            tracked.counted = 0;
        }
    }

    fn enqueue(&mut self, id: u32, is_live: bool, time_us: i64, index: Option<u64>) {
        let Some(tracked) = self.entities.get_mut(id as usize) else { return };
        if tracked.events == Causes::NONE {
            self.events.push_back((id, time_us, index));
        }
        tracked.events =
            tracked.events | if is_live { Causes::LIVE_EVENT } else { Causes::PAST_EVENT };
        tracked.is_muted = !tracked.events.any(Causes::LIVE_EVENT);
    }

    /// Queues the events whose time the log has reached.
    pub(super) fn advance(&mut self, now_us: i64) {
        while let Some(&Reverse((at_us, id, is_live))) = self.ahead.peek()
            && at_us <= now_us
        {
            self.ahead.pop();
            self.enqueue(id, is_live, now_us, None);
        }
    }

    pub(super) fn row_changed(&mut self, key: String, causes: Causes) {
        let waiting = self.row_keys.entry(key.clone()).or_default();
        if *waiting == Causes::NONE {
            self.rows.push_back(key);
        }
        *waiting = *waiting | causes;
    }

    pub(super) fn oldest_event_us(&self) -> Option<i64> {
        self.events.front().map(|(_, time_us, _)| *time_us)
    }

    pub(super) fn rows_waiting(&self) -> usize {
        self.rows.len()
    }

    pub(super) fn timers(&self) -> usize {
        self.timers.len()
    }

    pub(super) fn next_by_event(&mut self) -> Option<Due> {
        loop {
            let (id, time_us, index) = self.events.pop_front()?;
            let id = id as usize;
            if self.entities.get(id)?.events != Causes::NONE {
                let due =
                    self.collect(self.keys.keys().text(id).to_owned(), Some(id), Causes::NONE);
                return Some(Due { origin: index.map(|index| Origin { index, time_us }), ..due });
            }
        }
    }

    pub(super) fn next_by_row(&mut self) -> Option<Due> {
        loop {
            let key = self.rows.pop_front()?;
            if self.row_keys.contains_key(&key) {
                return Some(self.take(key, Causes::ROW));
            }
        }
    }

    pub(super) fn next_by_timer(&mut self, now_us: i64) -> Option<Due> {
        loop {
            let Reverse((at_us, id)) = *self.timers.peek().filter(|next| next.0.0 <= now_us)?;
            self.timers.pop();
            let tracked = self.entities.get_mut(id as usize)?;
            if tracked.heap_us != at_us {
                continue;
            }
            tracked.heap_us = 0;
            if tracked.due_us > now_us {
                tracked.heap_us = tracked.due_us;
                self.timers.push(Reverse((tracked.due_us, id)));
            } else if tracked.due_us != 0 {
                let key = self.keys.keys().text(id as usize).to_owned();
                return Some(self.collect(key, Some(id as usize), Causes::TIME));
            }
        }
    }

    /// Takes an entity out of turn, with all the causes for which it was waiting.
    pub(super) fn take(&mut self, key: String, cause: Causes) -> Due {
        let id = self.keys.find(Key::of(key.as_str()));
        self.collect(key, id, cause)
    }

    fn collect(&mut self, key: String, id: Option<usize>, mut causes: Causes) -> Due {
        if !self.row_keys.is_empty()
            && let Some(waiting) = self.row_keys.remove(&key)
        {
            causes = causes | waiting;
        }
        let mut untracked = Tracked::default();
        let tracked = id.and_then(|id| self.entities.get_mut(id)).unwrap_or(&mut untracked);
        let was_held = tracked.held != Causes::NONE;
        causes = causes | std::mem::take(&mut tracked.events) | std::mem::take(&mut tracked.held);
        tracked.due_us = 0;
        Due { key, causes, tracked: *tracked, was_held, origin: None, id }
    }

    /// The entity's record, which is made if it has none.
    pub(super) fn track(&mut self, due: &mut Due) -> Option<&mut Tracked> {
        due.id = due.id.or_else(|| self.intern(&due.key));
        self.entities.get_mut(due.id?)
    }

    /// Sets [`Tracked::settled`]. An entity that only sweeps read gets no record for it.
    pub(super) fn settle(&mut self, due: &Due, hash: u64) {
        if let Some(tracked) = due.id.and_then(|id| self.entities.get_mut(id)) {
            tracked.settled = hash;
        }
    }

    /// Has the entity scored again at this time, unless it has an earlier timer.
    pub(super) fn wake_at(&mut self, due: &mut Due, at_us: i64) {
        let Some(tracked) = self.track(due).filter(|it| it.due_us == 0 || at_us < it.due_us) else {
            return;
        };
        tracked.due_us = at_us;
        // A later time is noticed when the old entry comes up, so most events leave the heap alone.
        if tracked.heap_us == 0 || at_us < tracked.heap_us {
            tracked.heap_us = at_us;
            self.timers.extend(due.id.map(|id| Reverse((at_us, id as u32))));
        }
    }

    /// Puts the entity off until its minimum interval has passed.
    pub(super) fn hold(&mut self, due: &mut Due) {
        let (causes, until_us) = (due.causes, due.tracked.not_before_us);
        if let Some(tracked) = self.track(due) {
            tracked.held = causes;
        }
        self.wake_at(due, until_us);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ORIGIN: Origin = Origin { index: 1, time_us: 1 };

    #[test]
    fn a_burst_is_one_turn_and_a_busy_entity_starves_nobody() {
        let mut schedule = Schedule::default();
        for (slot, key) in [(7, "a"), (2, "b"), (7, "a"), (7, "a")] {
            schedule.touch(slot, || key, true, None, ORIGIN);
        }
        assert_eq!(schedule.next_by_event().unwrap().key, "a");
        schedule.touch(7, || "a", true, None, ORIGIN);
        let rest: Vec<_> =
            std::iter::from_fn(|| schedule.next_by_event()).map(|due| due.key).collect();
        assert_eq!(rest, ["b", "a"]);
    }

    #[test]
    fn a_sweep_takes_over_the_causes_of_an_entity_that_waits() {
        let mut schedule = Schedule::default();
        schedule.touch(0, || "a", true, None, ORIGIN);
        schedule.row_changed("a".to_owned(), Causes::ROW);
        let due = schedule.take("a".to_owned(), Causes::RECOVERY);
        assert_eq!(due.causes, Causes::RECOVERY | Causes::LIVE_EVENT | Causes::ROW);
        assert!(schedule.next_by_event().is_none() && schedule.next_by_row().is_none());
    }

    #[test]
    fn a_timer_fires_once_at_its_latest_setting_and_keeps_held_causes() {
        let mut schedule = Schedule::default();
        for until_us in [50, 10, 30] {
            let mut due = schedule.take("a".to_owned(), Causes::LIVE_EVENT);
            due.tracked.not_before_us = until_us;
            schedule.hold(&mut due);
        }
        assert!(schedule.next_by_timer(29).is_none());
        assert_eq!(schedule.next_by_timer(30).unwrap().causes, Causes::TIME | Causes::LIVE_EVENT);
        assert!(schedule.next_by_timer(99).is_none());
    }

    #[test]
    fn an_event_ahead_of_the_log_is_scored_again_when_it_counts() {
        let mut schedule = Schedule::default();
        schedule.touch(0, || "a", true, Some(20), ORIGIN);
        schedule.next_by_event().unwrap();
        schedule.advance(19);
        assert!(schedule.next_by_event().is_none());
        schedule.advance(20);
        assert_eq!(schedule.next_by_event().unwrap().causes, Causes::LIVE_EVENT);
    }
}
