//! Bounds the memory of device ids that no register knows.

use super::State;
use crate::migrate::old;
use schema::{EntityKind, EventRef, Kind, site};

/// Past this many, a further unknown id gets features and rules only with its first alarm. Its events are still
/// recorded.
pub const UNKNOWN_DEVICES_MAX: usize = 200_000;

/// About how many ids are in memory that are not in the register of devices.
pub fn unknown_devices(state: &State) -> usize {
    let others = state.rows().count("device") + state.features.composite_key_count();
    state.features.entity_count(EntityKind::Device).saturating_sub(others)
}

/// The slot of an event's device, which is made if the bound allows it.
pub(crate) fn slot(state: &mut State, event: &EventRef<'_>, kind: Kind) -> Option<usize> {
    let plan = state.monitor.conditions.plan();
    let is_admitted = old::UNBOUNDED_DEVICES.applies(state.level)
        || unknown_devices(state) < UNKNOWN_DEVICES_MAX
        || plan.may_be_alarm(kind, event.value)
        || state.rows().has("device", event.device_id.as_bytes())
        || (state.rows().site().tables.iter())
            .any(|table| site::has_entity(state.rows(), &table.name, event.device_id));
    if is_admitted {
        state.features.slot(EntityKind::Device, event.device_id)
    } else {
        state.features.find(EntityKind::Device, event.device_id)
    }
}
