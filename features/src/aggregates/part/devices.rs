//! The newest reading of each device. It does not age, so a series has one tile for its whole life.

use super::TilePart;
use crate::aggregates::summary::Reading;
use crate::windows::window::Window;
use schema::varint;

/// How many devices of one kind are kept for an entity: those that reported last.
pub const DEVICES_MAX: usize = 64;

/// Tells the devices of an entity apart: the FNV-1a hash of a device's key. It is stored, so it must not change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct DeviceId(pub(crate) u64);

impl DeviceId {
    /// Readings that name no device count as one device's.
    pub const UNKNOWN: Self = Self(0);
    /// Of a reading that was selected from a record. The kind `any` leaves it out.
    pub const RECORD: Self = Self(1);

    pub fn of(key: &str) -> Self {
        let step = |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
        Self(key.bytes().fold(0xcbf2_9ce4_8422_2325, step))
    }
}

/// A reading and the device that took it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct DeviceReading {
    pub reading: Reading,
    pub device: DeviceId,
}

impl From<Reading> for DeviceReading {
    fn from(reading: Reading) -> Self {
        Self { reading, device: DeviceId::UNKNOWN }
    }
}

/// The newest first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Devices(pub(crate) Vec<DeviceReading>);

impl Devices {
    /// The start and the zone of the tile. Every window holds it.
    pub(crate) const PLACE: (i64, Window) = (i64::MAX, Window::M5);
}

impl TilePart for Devices {
    type Newer = ();

    fn newer(&self) {}

    fn of_one(_: i64, _: Window, reading: Reading) -> Self {
        Self(vec![reading.into()])
    }

    fn of_device(_: i64, _: Window, taken: DeviceReading) -> Self {
        Self(vec![taken])
    }

    fn start_min(&self) -> i64 {
        Self::PLACE.0
    }

    fn settle(&mut self, _: i64, _: Window) {}

    fn merge(&mut self, other: &Self) {
        for taken in &other.0 {
            match self.0.iter_mut().find(|held| held.device == taken.device) {
                Some(held) => held.reading = held.reading.max(taken.reading),
                None => self.0.push(*taken),
            }
        }
        self.0.sort_unstable_by(|one, other| other.cmp(one));
        self.0.truncate(DEVICES_MAX);
    }

    fn put(&self, out: &mut Vec<u8>, _: Option<()>) {
        varint::put_u64(out, self.0.len() as u64);
        for DeviceReading { reading, device } in &self.0 {
            varint::put_u64(out, device.0);
            varint::put_signed(out, reading.at_us);
            varint::put_signed(out, reading.value);
        }
    }

    fn take(bytes: &[u8], at: &mut usize, newer: Option<()>) -> Option<Self> {
        let is_valid = |count: &u64| newer.is_none() && (1..=DEVICES_MAX as u64).contains(count);
        let count = varint::take_u64(bytes, at).filter(is_valid)?;
        let one = |_| {
            let device = DeviceId(varint::take_u64(bytes, at)?);
            let at_us = varint::take_signed(bytes, at)?;
            let reading = Reading { at_us, value: varint::take_signed(bytes, at)? };
            Some(DeviceReading { reading, device })
        };
        (0..count).map(one).collect::<Option<_>>().map(Self)
    }
}
