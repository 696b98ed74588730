//! What the handlers of this crate are given.

use crate::dead_letters::DeadLetterQueue;
use authorization::Api;
use handlers::limits::Limits;
use std::sync::Arc;

#[derive(Debug)]
pub struct IngestApi {
    pub api: Arc<Api>,
    pub capacity: Arc<Limits>,
    pub dead_letters: DeadLetterQueue,
    pub brokers: Vec<config::Mqtt>,
    /// The counters of each of `brokers`.
    pub mqtt: Vec<Arc<mqtt::Figure>>,
    pub configured: config::Sources,
    /// The counters of each of `configured`, followed by those of the deliveries of reports.
    pub sources: Vec<Arc<sources::Counters>>,
    pub senders: crate::senders::Senders,
}

authorization::extends_api!(IngestApi);

impl formats::Register for IngestApi {
    fn kind_of(&self, device: &str) -> Option<String> {
        let state = self.replica.machine().read();
        Some(registers::device_kind(state.rows().text("device", device, "kind")?).to_owned())
    }
}
