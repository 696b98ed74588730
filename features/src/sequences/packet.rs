//! The samples of one event, and how overlapping events merge into one signal.

use serde::{Deserialize, Serialize};

use schema::event::CLOCK_AHEAD_US;
use schema::samples::AXES;

/// What a packet and its index entries take beside the values, roughly.
const OVERHEAD_BYTES: usize = 256;
/// A packet of one reading.
pub(crate) const READING_BYTES: usize = OVERHEAD_BYTES + size_of::<[f32; 3]>();

#[derive(Clone, Copy, Debug)]
pub(super) struct Sample {
    pub(super) at_us: i64,
    /// A kind with one value uses the first.
    pub(super) values: [f32; AXES],
    pub(super) log_index: u64,
}

/// Orders packets by how new their last sample is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct End {
    /// At most five minutes after receipt, so that one wrong timestamp does not hide all later packets.
    pub(super) trusted_us: i64,
    pub(super) at_us: i64,
}

/// The samples of one event; an ordinary event has one.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Packet {
    pub(super) first_us: i64,
    pub(super) interval_us: i64,
    pub(super) values: Box<[[f32; AXES]]>,
    /// Where packets overlap, the higher one counts.
    pub(super) priority: i64,
    pub(super) received_us: i64,
    pub(super) log_index: u64,
}

impl Packet {
    pub(super) fn last_us(&self) -> i64 {
        self.first_us + (self.values.len() as i64 - 1) * self.interval_us
    }

    pub(super) fn end(&self) -> End {
        let at_us = self.last_us();
        End { trusted_us: at_us.min(self.received_us + CLOCK_AHEAD_US), at_us }
    }

    /// The same on every machine, since replicas evict by it.
    pub(super) fn bytes(&self) -> usize {
        OVERHEAD_BYTES + size_of_val(&*self.values)
    }

    pub(super) fn samples(&self, from_us: i64, to_us: i64) -> impl Iterator<Item = Sample> {
        let skipped = ((from_us - self.first_us) / self.interval_us).max(0) as usize;
        let all = self.values.iter().enumerate().skip(skipped).map(|(at, values)| Sample {
            at_us: self.first_us + at as i64 * self.interval_us,
            values: *values,
            log_index: self.log_index,
        });
        all.skip_while(move |sample| sample.at_us < from_us)
            .take_while(move |sample| sample.at_us <= to_us)
    }
}

/// The samples in `from_us..=to_us` in order of time. `packets` are ordered by their first sample. From its first
/// sample to its last, a packet replaces those of lower priority.
pub(super) fn merge(mut packets: Vec<&Packet>, from_us: i64, to_us: i64) -> Vec<Sample> {
    let mut merged: Vec<Sample> = Vec::new();
    if packets.windows(2).all(|pair| pair[0].last_us() < pair[1].first_us) {
        merged.reserve(packets.iter().map(|packet| packet.values.len()).sum());
        for packet in packets {
            merged.extend(packet.samples(from_us, to_us));
        }
        return merged;
    }
    packets.sort_by_key(|packet| packet.priority);
    for packet in packets {
        let start = merged.partition_point(|sample| sample.at_us < packet.first_us);
        let end = merged.partition_point(|sample| sample.at_us <= packet.last_us());
        merged.splice(start..end, packet.samples(from_us, to_us));
    }
    merged
}
