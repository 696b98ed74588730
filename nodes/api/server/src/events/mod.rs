//! Events in: by gRPC, by HTTP, and from MQTT brokers.

mod alarms;
pub(crate) mod kinds;
pub(crate) mod mqtt;
mod notes;
pub(crate) mod service;
pub mod web;
