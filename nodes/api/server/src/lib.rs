//! Opens a node's ports and composes the handlers.
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

mod answers;
pub mod child_jobs;
mod cockpit;
mod compression;
mod doors;
mod error;
mod foreign;
mod gateway;
mod http;
pub mod server;
mod settings;

pub use accounts_api::machines::Invitation;
pub use accounts_api::provider::Provider;
pub use doors::Doors;
pub use error::Error;
pub use operations_api::monitoring::traces::TraceExporter;
pub use settings::Config;
