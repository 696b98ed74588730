//! Versions of models: pushed, looked at, changed, watched.

mod backtest;
pub(crate) mod message;
mod outcomes;
mod rollback;
pub mod safety;
pub(crate) mod service;
mod upload;
pub mod watched;
