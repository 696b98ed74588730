//! One device: its page, and what an installer changes. A change is a correction, with a receipt.

use crate::IngestApi;
use crate::change_texts;
use crate::imports::{correction, detached};
use authorization::caller::{check_sees, current};
use authorization::protection::{Consent, describe, would_uncover};
use authorization::write_scope::{covers_device, outside};
use proto::hearth::{DevicePage, SetDeviceRequest, Uncovered};
use schema::table::Cell;
use schema::{EntityKind, civil};
use state::State;
use state::protection::{Coverage, rules_after};
use std::sync::Arc;
use tonic::{Code, Status};

const PEOPLE_MAX: usize = 20;
/// 2099-12-31.
const LAST_DAY: i32 = 47_481;

fn unknown() -> Status {
    proto::status(Code::NotFound, change_texts::device_not_found())
}

pub(super) fn get(state: &State, id: &str) -> Result<DevicePage, Status> {
    let device = portrait::device(state, id, &|| portrait::full_battery(state));
    let mut device = device.filter(|it| current().sees_region(&it.region)).ok_or_else(unknown)?;
    device.address = state.homes().address_of(&device.dwelling_id).unwrap_or_default();
    let residents = state.entities().residents(EntityKind::Device, id).into_iter();
    let residents =
        residents.filter(|it| state.lives_here(it) && !state.is_restricted(it)).take(PEOPLE_MAX);
    let people =
        residents.filter_map(|it| Some(portrait::person(&portrait::head(state, it)?))).collect();
    Ok(DevicePage { device: Some(device), people, ..DevicePage::default() })
}

fn values(state: &State, request: &SetDeviceRequest) -> Result<Vec<(&'static str, Cell)>, Status> {
    let SetDeviceRequest {
        device_id: id,
        is_new,
        kind,
        model,
        room,
        health,
        resident_key: resident,
        is_worn,
        ..
    } = request;
    let (caller, is_known) = (current(), state.rows().has("device", id.as_bytes()));
    if !is_new && !covers_device(state, &caller, id, false) {
        return Err(Status::permission_denied(outside(&caller, "this device")));
    }
    let mut values = Vec::new();
    if !resident.is_empty() {
        check_sees(state, resident)?;
        let home =
            state.homes().dwelling_of_resident(resident).filter(|_| state.lives_here(resident));
        let home = home.ok_or_else(|| {
            proto::status(Code::FailedPrecondition, change_texts::resident_homeless())
        })?;
        // A NULL would let the value of an imported list come forward again.
        let over = |column, cell| {
            if handlers::query::cell(state, "device", id, column) == Cell::Null {
                Cell::Null
            } else {
                cell
            }
        };
        let wearing = if *is_worn {
            [Cell::text(resident), Cell::Date(state.today()), over("worn_to", Cell::Date(LAST_DAY))]
        } else {
            [over(civil::WEARER, Cell::text("")), Cell::Null, Cell::Null]
        };
        values.extend(
            civil::WEARING.into_iter().zip(wearing).chain([("dwelling_id", Cell::text(home))]),
        );
    }
    match (is_new, is_known) {
        (true, true) => {
            return Err(proto::status(Code::AlreadyExists, change_texts::device_exists()));
        }
        (false, false) => return Err(unknown()),
        (true, false) => values.push(("installed", Cell::Time(state.clock_us()))),
        (false, true) => {}
    }
    if (resident.is_empty() && (*is_new || *is_worn))
        || kind.as_ref().map_or(*is_new, |it| it.trim().is_empty())
    {
        return Err(proto::status(Code::InvalidArgument, change_texts::device_incomplete()));
    }
    let table = handlers::stored_rows::table("device")?;
    for (column, text) in [("kind", kind), ("model", model), ("room", room), ("health", health)] {
        if let Some((text, at)) = text.as_ref().zip(table.position(column)) {
            values.push((column, correction::parse(state, table, at, text)?));
        }
    }
    Ok(values)
}

/// Profiles read a device's messages by its kind, so another kind can silence its alarms.
fn uncovered(state: &State, request: &SetDeviceRequest) -> Vec<Uncovered> {
    let before = state.rows().text("device", &request.device_id, "kind");
    let Some((before, after)) = before.zip(request.kind.as_deref()) else { return Vec::new() };
    let lost = Coverage::new(state, &rules_after(state, None)).lost_by_kind(before, after.trim());
    describe(&lost.into_iter().map(|cover| (cover, None)).collect())
}

pub(super) async fn set(
    api: &Arc<IngestApi>,
    request: SetDeviceRequest,
) -> Result<DevicePage, Status> {
    let id = handlers::sent::id("device_id", request.device_id.trim())?;
    let request = SetDeviceRequest { device_id: id.clone(), ..request };
    let (values, owned) = (values(&api.replica.machine().read(), &request)?, Arc::clone(api));
    let uncovered = uncovered(&api.replica.machine().read(), &request);
    match Consent::new(request.ask_first, request.accept_uncovered) {
        _ if uncovered.is_empty() => {}
        Consent::Given => {}
        Consent::AskFirst => return Ok(DevicePage { uncovered, ..DevicePage::default() }),
        Consent::Missing => return Err(would_uncover(&uncovered)),
    }
    detached(async move {
        correction::set_row(
            &owned,
            ["device", &request.device_id],
            values,
            [&request.resident_key, "设备 (device)"],
        )
        .await
    })
    .await?;
    get(&api.replica.machine().read(), &id)
}
