//! What the handlers of all subjects share: paging, limits, and errors over HTTP.
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

pub mod backtest;
pub mod error_codes;
pub mod expiry;
pub mod forward;
pub mod http;
pub mod json;
mod limit_texts;
pub mod limits;
pub mod message_head;
pub mod office_files;
pub mod paging;
pub mod query;
pub mod sent;
pub mod short;
mod sql_error;
pub mod stored_rows;
pub mod trace_context;
