//! What a node's memory is used for.

use crate::OperationsApi;
use metrics::process::{Usage, WAREHOUSE_BYTES};
use proto::hearth::Finding;
use state::{UNKNOWN_DEVICES_MAX, unknown_devices};
use std::sync::atomic::Ordering;

/// The log and connections are not measured, so they are the rest.
pub(super) fn by_owner(api: &OperationsApi, usage: Option<Usage>) -> String {
    let models = api.inference.serving.models.all_loaded();
    let models =
        models.iter().filter(|it| it.is_running()).map(|it| it.footprint().loaded_bytes).sum();
    let (features, samples, registers) = {
        let state = api.replica.machine().read();
        (
            state.features().memory_bytes(),
            state.features().samples().bytes(),
            state.rows().heap_bytes(),
        )
    };
    let owners = [
        ("registers", registers as u64),
        ("feature windows", (features - samples) as u64),
        ("sequences", samples as u64),
        ("models", models),
        ("SQL process", WAREHOUSE_BYTES.load(Ordering::Relaxed)),
    ];
    let known: u64 = owners.iter().map(|it| it.1).sum();
    let rest = usage.map(|it| ("the rest", it.used.saturating_sub(known)));
    let all =
        owners.into_iter().chain(rest).map(|(owner, bytes)| format!("{owner} {}", bytes >> 20));
    all.collect::<Vec<_>>().join(", ")
}

pub(super) fn of_unknown_devices(api: &OperationsApi) -> Option<Finding> {
    let count = unknown_devices(&api.replica.machine().read());
    let summary = format!(
        "{count} device ids are in no register; past {UNKNOWN_DEVICES_MAX}, only the alarms of further ones are watched"
    );
    let advice = "Register the devices, or correct the sender: see the rows of sensor_event with quality unknown_device.";
    (count >= UNKNOWN_DEVICES_MAX / 10 * 9).then(|| Finding::warning("devices", summary, advice))
}
