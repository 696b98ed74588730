//! Creating a cluster, its members, its status, backup and recovery.

mod backup;
pub(crate) mod backup_files;
pub(crate) mod cluster;
pub(crate) mod config_check;
pub(crate) mod dev;
mod dev_keys;
pub(crate) mod doctor;
pub(crate) mod found;
pub(crate) mod key_rotation;
pub(crate) mod keys;
mod recover;
pub(crate) mod scheduled_backups;
mod shipped_survey;
mod standby;
pub(crate) mod status;
pub(crate) mod support_bundle;
mod take_shipped;
