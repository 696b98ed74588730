//! Decides how much of a watch's stream is recorded: one event a minute, and the samples around suspected impacts.
//! Every packet is still scored, from memory.

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::buffer::{ACCELERATION, SampleBuffer};
use schema::calendar::{MINUTE_US, SetBack};
use schema::samples::AXES;

/// A new device is recorded in full for so long, so that whoever installs it can check it.
const NEW_DEVICE_US: i64 = 10 * MINUTE_US;
/// The samples that are kept before and after a suspicion.
const BEFORE_US: i64 = 40_000_000;
const AFTER_US: i64 = 20_000_000;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct SampleSummaries {
    is_enabled: bool,
    /// By the device's slot.
    pub(super) devices: OrdMap<u32, Summary>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Summary {
    in_full_until_us: i64,
    samples_until_us: i64,
    /// The minute of the last recorded event, on the device's clock.
    minute: i64,
    /// The largest magnitude since that event, in tenths. More digits would double the size of a row.
    pub(super) peak: i64,
    /// The number of the first packet since which no samples were recorded.
    unrecorded_from: Option<u64>,
}

/// What is recorded of one packet.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Recorded {
    /// The value of its event, if it has one.
    pub value: Option<f64>,
    pub has_samples: bool,
}

/// A packet that is in memory, and whose samples are to be recorded after all.
#[derive(Debug)]
pub struct LatePacket {
    pub number: u64,
    pub first_us: i64,
    pub interval_us: i64,
    pub values: Box<[[f32; AXES]]>,
    pub received_us: i64,
}

impl SampleSummaries {
    pub fn is_enabled(&self) -> bool {
        self.is_enabled
    }

    pub(super) fn set_back(&mut self, back: SetBack) {
        for (slot, mut summary) in self.devices.clone() {
            back.shift(&mut summary.in_full_until_us);
            back.shift(&mut summary.samples_until_us);
            self.devices.insert(slot, summary);
        }
    }

    pub fn set_enabled(&mut self, is_enabled: bool) {
        if self.is_enabled != is_enabled {
            *self = Self { is_enabled, devices: OrdMap::new() };
        }
    }
}

impl SampleBuffer {
    /// Call it before the packet is added. `in_full` is for history and for alarms.
    pub fn summarize(&mut self, slot: u32, (at_us, value): (i64, f64), in_full: bool) -> Recorded {
        let whole = Recorded { value: Some(value), has_samples: true };
        if !self.summaries.is_enabled {
            return whole;
        }
        let (now_us, number) = (self.now_us, self.next_number);
        let new = || Summary { in_full_until_us: now_us + NEW_DEVICE_US, ..Summary::default() };
        let summary = self.summaries.devices.entry(slot).or_insert_with(new);
        if in_full || now_us < summary.in_full_until_us {
            summary.unrecorded_from = None;
            return whole;
        }
        let has_samples = now_us < summary.samples_until_us;
        if !has_samples {
            summary.unrecorded_from.get_or_insert(number);
        }
        summary.peak = summary.peak.max((value * 10.0).round() as i64);
        let minute = at_us.div_euclid(MINUTE_US);
        let is_due = std::mem::replace(&mut summary.minute, minute) != minute;
        let value = is_due.then(|| std::mem::take(&mut summary.peak) as f64 / 10.0);
        Recorded { value, has_samples }
    }

    /// Has a device's next samples recorded, and returns the recent ones that were not. `event_us` is the time of a
    /// reported fall, which may have been delayed.
    pub fn keep_around_now(&mut self, slot: u32, event_us: Option<i64>) -> Vec<LatePacket> {
        let (owner, now_us) = ((ACCELERATION, slot), self.now_us);
        let Some(summary) = self.summaries.devices.get_mut(&slot) else { return Vec::new() };
        summary.samples_until_us = now_us + AFTER_US;
        let Some(from) = summary.unrecorded_from.take() else { return Vec::new() };
        // The scorer may be late, or the device may have fallen silent.
        let newest_us = self.newest(owner).map_or(i64::MAX, |end| end.at_us);
        let impact_us = event_us.map_or(newest_us, |it| it.min(newest_us));
        let recent = self.packets_in(owner, i64::MIN / 2, i64::MAX).filter(|(number, it)| {
            *number >= from
                && (it.received_us >= now_us - BEFORE_US || it.last_us() >= impact_us - BEFORE_US)
        });
        let late = recent.map(|(number, it)| LatePacket {
            number,
            first_us: it.first_us,
            interval_us: it.interval_us,
            values: it.values.clone(),
            received_us: it.received_us,
        });
        late.collect()
    }

    /// Whether a device may have samples in memory that are not recorded.
    pub fn is_summarized(&self, slot: u32) -> bool {
        self.summaries.devices.get(&slot).is_some_and(|it| it.in_full_until_us <= self.now_us)
    }
}
