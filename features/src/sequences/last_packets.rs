//! The newest packet of each watch whose stream is summarized, and when the watch counts as quiet.

use imbl::{OrdMap, OrdSet};
use serde::{Deserialize, Serialize};

use super::buffer::SampleBuffer;
use schema::Event;
use schema::calendar::MINUTE_US;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LastPacket {
    /// Without its samples.
    pub event: Event,
    /// The time that it counts at.
    pub at_us: i64,
    pub dwelling: Option<String>,
    /// The resident's slot.
    pub wearer: Option<u32>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct LastPackets {
    /// By the device's slot, with the time from which the device is quiet.
    devices: OrdMap<u32, (i64, LastPacket)>,
    quiet: OrdSet<(i64, u32)>,
}

impl LastPackets {
    pub(super) fn remove(&mut self, slot: u32) {
        if let Some((quiet_us, _)) = self.devices.remove(&slot) {
            self.quiet.remove(&(quiet_us, slot));
        }
    }
}

impl SampleBuffer {
    pub fn note_packet(&mut self, slot: u32, packet: LastPacket) {
        let (all, quiet_us) = (&mut self.last_packets, self.now_us + MINUTE_US);
        if let Some((before_us, _)) = all.devices.insert(slot, (quiet_us, packet)) {
            all.quiet.remove(&(before_us, slot));
        }
        all.quiet.insert((quiet_us, slot));
    }

    pub fn last_packet(&self, slot: u32) -> Option<&LastPacket> {
        let known = self.last_packets.devices.get(&slot).filter(|_| self.is_summarized(slot));
        known.map(|(_, packet)| packet)
    }

    /// The next device that has sent nothing for a minute.
    pub fn take_quiet_device(&mut self) -> Option<u32> {
        self.last_packets.quiet.get_min().filter(|(quiet_us, _)| *quiet_us <= self.now_us)?;
        self.last_packets.quiet.remove_min().map(|(_, slot)| slot)
    }

    /// A device's last packet, with the largest magnitude since its last recorded event as the value. `None` if no
    /// packet has come since.
    pub fn take_peak(&mut self, slot: u32) -> Option<LastPacket> {
        let mut packet = self.last_packet(slot)?.clone();
        let peak = std::mem::take(&mut self.summaries.devices.get_mut(&slot)?.peak);
        packet.event.value = peak as f64 / 10.0;
        (peak > 0).then_some(packet)
    }
}
