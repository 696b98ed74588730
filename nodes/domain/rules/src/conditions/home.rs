//! What is remembered of a home: who moved last, the bed, and how long it is usually still.

use super::habit::Habit;
use super::tick;
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Bed {
    /// Nothing was ever said of it.
    #[default]
    Unknown,
    Taken,
    Empty,
}

/// The bits of [`Home::told`] that are inactivity rules'; the last one is the bed's.
pub(super) const IDLE_BITS: u8 = 0x7f;

/// Who is seen within a quarter of an hour of the door has come in.
const COMING_IN: u32 = 15 * 60 * tick::TICKS_PER_S;
/// Two readings within three hours are somebody.
const ALONE: u32 = 3 * 3_600 * tick::TICKS_PER_S;

/// One home: 164 bytes, of which the habit is most.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Home {
    /// The tick of the newest movement and of the newest door; 0 for none.
    pub moved: u32,
    pub door: u32,
    /// When it was heard first; its habit is of then.
    pub since: u32,
    /// A single reading in a home that was left, which nothing has confirmed yet; 0 for none.
    pub lone: u32,
    /// When breath was seen last, to a quarter of an hour; 0 for never.
    pub breath: u32,
    /// When the bed was taken or left last, and when it said anything.
    pub bed_at: u32,
    pub bed_said: u32,
    /// Nothing is told before this tick.
    pub ask_after: u32,
    pub bed: Bed,
    /// Somebody moved there when it was told, not in a replay of the past.
    pub is_live: bool,
    /// Inactivity rules that have fired and are not over, a bit each.
    pub told: u8,
    pub habit: Habit,
}

impl Home {
    /// Whether the last that moved was a door.
    pub fn left_by_door(&self) -> bool {
        self.door != 0 && self.door == self.moved
    }

    /// Whether a movement that is no door shows that somebody is there. In a home that was left by the
    /// door, a sensor that speaks once, long after it, is not somebody who came in through the wall.
    pub fn is_presence(&mut self, at: u32) -> bool {
        if !self.left_by_door() || at <= self.door.saturating_add(COMING_IN) {
            self.lone = 0;
            return true;
        }
        let is_confirmed = self.lone != 0 && at.abs_diff(self.lone) <= ALONE;
        self.lone = if is_confirmed { 0 } else { at };
        is_confirmed
    }

    /// The one bed of a home from before each mat had its own.
    pub(super) fn bed_state(&self) -> BedState {
        let has_fired = self.told & !IDLE_BITS != 0;
        BedState { bed: self.bed, since: self.bed_at, reported: self.bed_said, has_fired }
    }

    pub(super) fn set_bed_state(&mut self, state: BedState) {
        (self.bed, self.bed_at, self.bed_said) = (state.bed, state.since, state.reported);
        self.told = (self.told & IDLE_BITS) | if state.has_fired { !IDLE_BITS } else { 0 };
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct BedState {
    pub bed: Bed,
    /// The ticks of the last change and of the last reading.
    pub since: u32,
    pub reported: u32,
    /// The rule `bed_exit` has fired for the current absence.
    pub has_fired: bool,
}

impl BedState {
    pub(super) fn is_known(&self) -> bool {
        self.bed != Bed::Unknown
    }

    /// The bed at a time. Before the last change it was the other way round; so many ticks after its
    /// last word it may be broken.
    pub(super) fn at(&self, at_us: i64, word: u32) -> Bed {
        if tick::floor(at_us) > self.reported.saturating_add(word) {
            return Bed::Unknown;
        }
        if at_us >= tick::to_us(self.since) {
            return self.bed;
        }
        match self.bed {
            Bed::Unknown => Bed::Unknown,
            Bed::Taken => Bed::Empty,
            Bed::Empty => Bed::Taken,
        }
    }
}
