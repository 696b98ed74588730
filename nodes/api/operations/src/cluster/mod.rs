//! The cluster as its operator sees it: members, health, backups, the lake, and who is out of service.

pub(crate) mod backup;
mod channels;
pub mod health;
mod keys;
pub(crate) mod lake;
mod queries;
pub mod service;
