//! What the engine says.

use super::sight::PlaceId;
use registers::Directory;
use schema::{Severity, Text};
use std::sync::Arc;

/// Where something was found.
#[derive(Clone, Debug, PartialEq)]
pub enum Spot {
    Place(PlaceId),
    /// The home of a device, or the device itself where it hangs in none.
    Device(u32),
    /// Such as `building:b1`.
    Group(Arc<str>),
    /// The same of a device that may never have been heard.
    Named(Arc<str>),
}

impl Spot {
    /// The dwelling of it, or what stands in for one where it lies in none.
    pub fn names(&self, registers: Directory<'_>) -> (String, String) {
        let none = String::new;
        match self {
            Self::Place(place) if place.as_home().is_some() => {
                (place.name(registers).to_owned(), none())
            }
            Self::Place(place) if place.as_body().is_some() => {
                Self::Device(place.slot()).names(registers)
            }
            Self::Place(place) => (none(), place.name(registers).to_owned()),
            Self::Device(slot) => match registers.home_of(*slot) {
                Some(dwelling) => (dwelling.to_owned(), none()),
                None => (none(), registers.device(*slot).to_owned()),
            },
            Self::Named(device) => match registers.rows.homes().dwelling_of_device(device) {
                Some(dwelling) => (dwelling.to_owned(), none()),
                None => (none(), device.to_string()),
            },
            Self::Group(name) => (none(), name.to_string()),
        }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub enum What {
    Fire {
        severity: Severity,
        level: u32,
        /// The time of the newest reading, in event time.
        event_us: i64,
        evidence: Vec<String>,
        /// Slots of the devices whose word it rests on; none where it rests on silence.
        devices: Vec<u32>,
        reason: Text,
    },
    /// One more event that the case rests on; the rule begins anew where there is no case any more.
    Again {
        id: String,
        rule: u16,
        device: u32,
    },
    /// A group that is silent as a whole, such as `building:b1`, explains it.
    Explained {
        by: Arc<str>,
    },
    Over,
    /// The device of the spot was taken away, as the register says: over wherever its case is, unless
    /// another device there is such.
    Withdrawn {
        health: Arc<str>,
    },
    /// What came later shows that it was wrong.
    Wrong {
        event_us: i64,
        reason: Text,
    },
}

#[derive(Clone, Debug, PartialEq)]
pub struct Verdict {
    /// The kind of alert.
    pub alert: Arc<str>,
    pub spot: Spot,
    pub what: What,
}
