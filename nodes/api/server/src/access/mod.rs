//! Who calls, whether they may, and who saw whom.
//!
//! ```text
//! call -- certificate, token, password or ID token --> guard: Caller --> may_call --> the service, as that caller
//! ```

mod code_flow;
mod exhibition;
pub(crate) mod first;
pub(crate) mod guard;
mod log;
pub(crate) mod machines;
mod message;
pub(crate) mod middleware;
pub(crate) mod pages;
mod passwords;
pub(crate) mod people;
pub(crate) mod provider;
pub(crate) mod revocation;
pub(crate) mod service;
pub(crate) mod uses;

pub(crate) use guard::Guard;
