//! Versions of models: pushed, looked at, changed, watched.

mod backtest;
pub(crate) mod labels;
pub(crate) mod message;
mod outcomes;
mod rollback;
pub mod safety;
pub(crate) mod service;
mod shadow;
mod texts;
mod upload;
pub mod watched;
