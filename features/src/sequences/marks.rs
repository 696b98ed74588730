//! What a model's alert depends on beside a watch's samples: which packets are history, and when the wearer cancelled.

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

/// Of one device.
const CANCELS_KEPT: usize = 8;

/// How a sender has marked a packet as history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HistoryMark {
    Replay,
    /// If its time is old, the device's clock is not at fault.
    Backlog,
}

/// The wearer has said that they are well.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cancel {
    /// By the device's clock.
    pub at_us: i64,
    pub received_us: i64,
}

/// Expires and is erased with the samples.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct SampleMarks {
    /// By packet number.
    pub(super) history: OrdMap<u64, HistoryMark>,
    /// By the device's slot, in order of receipt.
    pub(super) cancels: OrdMap<u32, Vec<Cancel>>,
}

impl SampleMarks {
    pub fn mark_packet(&mut self, number: u64, mark: HistoryMark) {
        self.history.insert(number, mark);
    }

    pub fn add_cancel(&mut self, slot: usize, cancel: Cancel) {
        let cancels = self.cancels.entry(slot as u32).or_default();
        if cancels.len() == CANCELS_KEPT {
            cancels.remove(0);
        }
        cancels.push(cancel);
    }

    /// Forgets the devices in a range of slots whose cancels were all received before that time.
    pub(super) fn expire_cancels(&mut self, (first, last): (u32, u32), before_us: i64) {
        let all = self.cancels.range(first..=last);
        let old = all.filter(|(_, cancels)| cancels.iter().all(|it| it.received_us < before_us));
        for slot in old.map(|(slot, _)| *slot).collect::<Vec<_>>() {
            self.cancels.remove(&slot);
        }
    }
}
