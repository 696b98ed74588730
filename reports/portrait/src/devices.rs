//! Devices as the registers and their newest events describe them together.

use crate::actions::HEALTHY;
use crate::in_force::InForce;
use crate::row::{Row, cell, text, time};
use cases::Category;
use features::Part;
use proto::hearth::DeviceEntry;
use schema::calendar::HOUR_US;
use schema::table::Cell;
use schema::{CellRef, Condition, EntityKind, Kind, civil, fixed};
use state::State;
use std::cell::LazyCell;
use warehouse::DeviceState;

/// The values of [`DeviceEntry::state`].
pub const DEVICE_STATES: [&str; 6] =
    ["removed", "never_seen", "offline", "low_battery", "faulty", "ok"];
/// The defaults of the report `device-health`.
const OFFLINE_AFTER_US: i64 = 48 * HOUR_US;
const LOW_BATTERY_PERCENT: f64 = 20.0;

/// The devices that a resident wears, and those of their home that nobody else wears.
pub(crate) fn of_resident(state: &State, in_force: &InForce<'_>, resident: &str) -> Vec<Row> {
    let homes = state.homes();
    let wearer = |id: &str| homes.named_wearer(id, in_force.today());
    let mut devices = homes.devices_naming(resident);
    devices.retain(|id| wearer(id).is_some());
    if let Some(dwelling) = homes.dwelling_of_resident(resident) {
        devices.extend(homes.devices_of_dwelling(dwelling).filter(|id| wearer(id).is_none()));
    }
    devices.sort_unstable();
    devices
        .into_iter()
        .filter_map(|id| state.rows().get("device", id.as_bytes()))
        .filter(|row| in_force.is_device(row))
        .map(|row| with_last_contact(state, row))
        .collect()
}

/// The register learns of a device's last contact late or never, so a newer event counts, as in `device-health`.
fn with_last_contact(state: &State, mut row: Row) -> Row {
    let id = text("device", &row, "device_id").unwrap_or_default();
    let series = state.features().series(EntityKind::Device, id);
    let newest_us = series.filter_map(|series| Some(series.last()?.at_us)).max();
    let column = civil::table("device").and_then(|table| table.position("last_seen"));
    if let Some((cell, newest_us)) = column.and_then(|at| row.get_mut(at)).zip(newest_us)
        && !matches!(cell, Cell::Time(seen_us) if *seen_us > newest_us)
    {
        *cell = Cell::Time(newest_us);
    }
    row
}

/// What a full battery is in the register: vendors report either per cent or a share.
pub fn full_battery(state: &State) -> f64 {
    let at = civil::table("device").and_then(|table| table.position("battery")).unwrap_or_default();
    let mut levels = state.rows().after("device", "").filter_map(|mut cells| cells.nth(at));
    if levels.any(|it| matches!(it, CellRef::Real(level) if level > 1.0)) { 100.0 } else { 1.0 }
}

pub(crate) fn states(state: &State, devices: &[Row]) -> Vec<DeviceState> {
    let full = LazyCell::new(|| full_battery(state));
    let entries = devices
        .iter()
        .filter_map(|row| device(state, text("device", row, "device_id")?, &|| *full));
    entries
        .map(|DeviceEntry { device_id, state, battery, .. }| DeviceState {
            device_id,
            state,
            battery,
        })
        .collect()
}

/// One device, without its address. `full` is from [`full_battery`].
pub fn device(state: &State, id: &str, full: &dyn Fn() -> f64) -> Option<DeviceEntry> {
    let row = state.rows().get("device", id.as_bytes())?;
    let registered_us = time("device", &row, "last_seen").or_else(|| time("device", &row, "as_of"));
    let registered = cell("device", &row, "battery").and_then(Cell::as_number);
    let battery = state
        .features()
        .series(EntityKind::Device, id)
        .filter(|it| it.part() == Part::Values && it.kind() == Some(Kind::Battery))
        .find_map(|series| series.last())
        .filter(|last| registered.is_none() || Some(last.at_us) > registered_us)
        .map(|last| fixed::from_micros(last.value))
        .or_else(|| {
            registered.map(|level| if level > 1.0 { level } else { level * 100.0 / full() })
        });
    let row = with_last_contact(state, row);
    let word = |column| text("device", &row, column).unwrap_or_default().to_owned();
    let (seen_us, health, dwelling_id) =
        (time("device", &row, "last_seen"), word("health"), word("dwelling_id"));
    let in_force = InForce::of(state);
    let has_upkeep_case = state.cases().alerts.open_of(&dwelling_id).any(|case| {
        case.devices.iter().any(|it| it == id)
            && case.condition == Condition::Firing
            && state.triage().category(case) == Category::Upkeep
    });
    let applies = [
        !in_force.is_device(&row),
        seen_us.is_none(),
        seen_us.is_some_and(|at_us| state.clock_us() - at_us >= OFFLINE_AFTER_US),
        battery.is_some_and(|level| level < LOW_BATTERY_PERCENT),
        has_upkeep_case || !(health.is_empty() || HEALTHY.contains(&health.as_str())),
        true,
    ];
    let (found, _) = DEVICE_STATES.into_iter().zip(applies).find(|(_, applies)| *applies)?;
    Some(DeviceEntry {
        device_id: id.to_owned(),
        kind: word("kind"),
        model: word("model"),
        room: word("room"),
        has_wearer: state.homes().named_wearer(id, in_force.today()).is_some(),
        state: found.to_owned(),
        region: state.homes().region_of(&dwelling_id).unwrap_or_default().to_owned(),
        health,
        seen_us,
        battery,
        dwelling_id,
        ..DeviceEntry::default()
    })
}
