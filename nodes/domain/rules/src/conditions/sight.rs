//! One event as rules look at it, and the place it is from.

use registers::Directory;
use schema::{EntityKind, Kind};
use serde::{Deserialize, Serialize};

/// A home by its slot, or a device that hangs in none by its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PlaceId(u32);

const DEVICE: u32 = 1 << 31;

impl PlaceId {
    pub const fn home(slot: u32) -> Self {
        Self(slot & !DEVICE)
    }

    pub const fn device(slot: u32) -> Self {
        Self(slot | DEVICE)
    }

    pub const fn as_home(self) -> Option<u32> {
        if self.0 & DEVICE == 0 { Some(self.0) } else { None }
    }

    /// The slot of whichever it is.
    pub const fn slot(self) -> u32 {
        self.0 & !DEVICE
    }

    pub fn name(self, registers: Directory<'_>) -> &str {
        let entity =
            if self.as_home().is_some() { EntityKind::Dwelling } else { EntityKind::Device };
        registers.store.key(entity, self.slot() as usize)
    }
}

#[derive(Clone, Copy, Debug)]
pub struct Sight<'a> {
    pub place: PlaceId,
    /// The device's slot.
    pub device: u32,
    pub kind: Kind,
    /// In millionths.
    pub value: i64,
    /// The time that windows and rules go by.
    pub at_us: i64,
    /// The time that the device says.
    pub said_us: i64,
    /// The log's clock.
    pub now_us: i64,
    pub boot: u32,
    pub id: &'a str,
    pub source: &'a str,
    /// From a recording that is sent again: learned from, and no reason to tell anybody.
    pub is_replay: bool,
}
