//! Events in: by gRPC, by HTTP, and from MQTT brokers.

mod alarms;
mod columns;
mod corrections;
pub mod kinds;
pub mod mqtt;
mod notes;
pub mod service;
pub mod web;

use crate::IngestApi;
use replica::EventCheck;
use schema::{EventRef, Text, record};

/// Refuses a record whose resident is not in the register. Other events do not wait for the state's lock.
#[inline]
fn check_resident(api: &IngestApi, check: &EventCheck, event: &EventRef<'_>) -> Result<(), Text> {
    if record::resident(&check.kinds, event).is_none() {
        return Ok(());
    }
    state::check_record_resident(&api.replica.machine().read(), event)
}
