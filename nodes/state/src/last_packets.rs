//! The newest packet of each watch whose stream is summarized. It says whose the samples are that are recorded later,
//! and becomes the event of the last minute once the watch is quiet.

use crate::State;
use crate::attribution::Owner;
use crate::migrate::old;
use features::LastPacket;
use schema::{At, EventRef};

/// Quiet watches that one log entry looks at.
const AT_ONCE: usize = 256;

/// Remembers a packet after it was counted.
pub(crate) fn note(
    state: &mut State,
    slot: u32,
    (event, at_us): (&EventRef<'_>, i64),
    (dwelling, owner): (Option<String>, Owner),
) {
    if !old::NO_LAST_PACKETS.applies(state.level) {
        let event = EventRef { samples: None, attributes: Vec::new(), ..*event }.to_event();
        let wearer = if let Owner::Wearer(wearer) = owner { wearer } else { None };
        state
            .features
            .samples_mut()
            .note_packet(slot, LastPacket { event, at_us, dwelling, wearer });
    }
}

/// Records what is left of a watch's time in one home, before its first packet from another.
pub(crate) fn before_packet(state: &mut State, at: At, slot: u32, device: &str) {
    let last = state.features.samples().last_packet(slot);
    if last.is_some_and(|it| it.dwelling.as_deref() != state.homes().dwelling_of_device(device)) {
        crate::samples::keep_around_now(state, at, device, None);
        record_peak(state, at, slot);
    }
}

/// Called before each entry's commands.
pub(crate) fn record_quiet(state: &mut State, at: At) {
    for _ in 0..AT_ONCE {
        let Some(slot) = state.features.samples_mut().take_quiet_device() else { return };
        record_peak(state, at, slot);
    }
}

fn record_peak(state: &mut State, at: At, slot: u32) {
    if let Some(packet) = state.features.samples_mut().take_peak(slot)
        && !state.monitor.conditions.kept().states.faults.has(slot)
    {
        state.record_last_packet(at, slot, &packet);
    }
}
