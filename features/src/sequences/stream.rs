//! Questions about one device's acceleration that need no resampled window.

use super::buffer::{ACCELERATION, Owner, SampleBuffer};
use super::marks::{Cancel, HistoryMark};
use crate::store::Store;
use schema::EntityKind;

/// The acceleration of one device, as far as it is in memory.
#[derive(Clone, Copy, Debug)]
pub struct SampleStream<'a> {
    buffer: &'a SampleBuffer,
    owner: Owner,
}

/// How a sample came.
#[derive(Clone, Copy, Debug)]
pub struct Delivery {
    pub received_us: i64,
    log_index: u64,
    pub mark: Option<HistoryMark>,
}

impl Store {
    pub fn sample_stream(&self, device: &str) -> Option<SampleStream<'_>> {
        let slot = self.find(EntityKind::Device, device)?;
        Some(SampleStream { buffer: &self.samples, owner: (ACCELERATION, slot as u32) })
    }
}

impl<'a> SampleStream<'a> {
    pub fn newest_us(self) -> Option<i64> {
        self.buffer.newest(self.owner).map(|end| end.at_us)
    }

    /// The time and the three axes of each sample in `from_us..=to_us`, in order.
    pub fn between(self, from_us: i64, to_us: i64) -> Vec<(i64, [f32; 3])> {
        let samples = self.buffer.samples(self.owner, from_us, to_us);
        samples.into_iter().map(|sample| (sample.at_us, sample.values)).collect()
    }

    /// Whether a sample in `from_us..=to_us` has at least this magnitude.
    pub fn reaches(self, magnitude: f32, from_us: i64, to_us: i64) -> bool {
        let is_large = |[x, y, z]: &[f32; 3]| x * x + y * y + z * z >= magnitude * magnitude;
        self.buffer.packets_in(self.owner, from_us, to_us).any(|(_, packet)| {
            packet.samples(from_us, to_us).any(|sample| is_large(&sample.values))
        })
    }

    /// Whether another sample follows that time within `gap_us`.
    pub fn continues(self, at_us: i64, gap_us: i64) -> bool {
        self.buffer.packets_in(self.owner, at_us + 1, at_us + gap_us).next().is_some()
    }

    pub fn delivery(self, at_us: i64) -> Option<Delivery> {
        let mark = |number: u64| self.buffer.marks.history.get(&number).copied();
        // A replay does not hide a live copy, and a later copy does not make the sample new.
        let (number, packet) = self
            .buffer
            .packets_in(self.owner, at_us, at_us)
            .min_by_key(|(number, _)| (mark(*number).is_some(), *number))?;
        let (received_us, log_index) = (packet.received_us, packet.log_index);
        Some(Delivery { received_us, log_index, mark: mark(number) })
    }

    /// Whether a sample from that time on came with the delivery or after it.
    pub fn has_later(self, delivery: Delivery, from_us: i64) -> bool {
        let mut later = self.buffer.packets_in(self.owner, from_us, i64::MAX);
        later.any(|(_, packet)| packet.log_index >= delivery.log_index)
    }

    pub fn cancels(self) -> &'a [Cancel] {
        self.buffer.marks.cancels.get(&self.owner.1).map_or(&[], Vec::as_slice)
    }
}
