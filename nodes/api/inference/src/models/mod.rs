//! Versions of models: pushed, looked at, changed, watched.

pub(crate) mod message;
pub(crate) mod service;
mod upload;
pub mod watched;
