//! The list of devices with their health.

use crate::IngestApi;
use authorization::caller::current;
use handlers::paging;
use handlers::paging::Page;
use handlers::sent::unknown_word;
use portrait::DEVICE_STATES;
use proto::hearth::{ListDevicesRequest, ListDevicesResponse};
use std::collections::{BTreeSet, HashMap};
use tonic::Status;

/// Devices for which the state is locked at once.
const CHUNK: usize = 1_000;

pub(super) async fn list(
    api: &IngestApi,
    request: &ListDevicesRequest,
) -> Result<ListDevicesResponse, Status> {
    if !request.state.is_empty() && !DEVICE_STATES.contains(&request.state.as_str()) {
        return Err(unknown_word("state", &request.state, &DEVICE_STATES));
    }
    let (caller, scope) = (current(), schema::regions::region_prefix(&request.region));
    let (rows, full) = {
        let state = api.replica.machine().read();
        (state.rows().freeze(), portrait::full_battery(&state))
    };
    let ids: Vec<&str> = rows.keys("device").collect();
    let (mut page, mut kinds) = (Page::empty(), BTreeSet::new());
    let mut states: HashMap<String, u64> = DEVICE_STATES.map(|it| (it.to_owned(), 0)).into();
    for chunk in ids.chunks(CHUNK) {
        {
            let state = api.replica.machine().read();
            let devices = chunk.iter().filter_map(|id| portrait::device(&state, id, &|| full));
            for device in devices.filter(|it| caller.sees_region(&it.region)) {
                if !device.kind.is_empty() && !kinds.contains(&device.kind) {
                    kinds.insert(device.kind.clone());
                }
                if !(device.device_id.contains(request.words.trim())
                    && (request.kind.is_empty() || device.kind == request.kind)
                    && state.rows().regions().contains(scope, &device.region))
                {
                    continue;
                }
                *states.entry(device.state.clone()).or_default() += 1;
                if device.device_id > request.behind
                    && (request.state.is_empty() || device.state == request.state)
                {
                    page.fill([device], paging::size(request.limit, 50, 500));
                }
            }
        }
        tokio::task::yield_now().await;
    }
    let state = api.replica.machine().read();
    for device in &mut page.items {
        device.address = state.homes().address_of(&device.dwelling_id).unwrap_or_default();
    }
    Ok(ListDevicesResponse {
        behind: page.next_cursor(|last| last.device_id.clone()),
        left_out: page.left_out,
        devices: page.items,
        states,
        kinds: kinds.into_iter().collect(),
    })
}
