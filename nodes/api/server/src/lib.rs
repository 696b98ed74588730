//! Whatever comes in or goes out by a socket, a folder a resource. Thin: the doors check, ask the replica or
//! the models, and answer; they decide nothing about people.
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

mod access;
mod cases;
mod city;
mod cluster;
mod cockpit;
mod compression;
mod dead_letters;
mod doors;
mod error;
pub mod events;
mod feeds;
mod field_work;
mod files;
mod gateway;
mod http;
mod identities;
mod imports;
mod json;
mod limits;
mod live;
mod message_head;
mod monitoring;
mod open_inference;
mod paging;
mod people;
mod privacy;
mod rules;
mod score_events;
mod scrape;
pub mod server;
mod settings;
mod source_intake;
mod sql;
mod subsidies;

pub use access::machines::Invitation;
pub use access::provider::Provider;
pub use doors::Doors;
pub use error::Error;
pub use monitoring::traces::TraceExporter;
pub use settings::Config;
