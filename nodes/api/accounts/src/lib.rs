//! Who calls, whether they may, and who saw whom.
//!
//! ```text
//! call -- certificate, token, password or ID token --> guard: Caller --> may_call --> the service, as that caller
//! ```
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

mod code_flow;
mod context;
mod exhibition;
pub mod first;
pub mod guard;
mod log;
pub mod machines;
pub mod members;
mod message;
mod messages;
pub mod middleware;
pub mod pages;
mod passwords;
pub mod provider;
pub mod revocation;
pub mod service;
pub mod uses;

pub use context::AccountsApi;
pub use guard::Guard;
