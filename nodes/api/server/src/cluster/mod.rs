//! The cluster as its operator sees it: members, health, backups, the lake, and who is out of service.

pub(crate) mod backup;
pub(crate) mod health;
mod keys;
pub(crate) mod lake;
pub(crate) mod out_of_service;
pub(crate) mod service;
