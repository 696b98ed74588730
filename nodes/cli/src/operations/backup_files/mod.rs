//! The client's side of a backup: state, files and history from the nodes into a folder.

mod history;
mod new_config;
mod new_node;
mod take;

pub(crate) use new_config::NewConfig;
pub(crate) use new_node::{NewNode, RestoreArgs};
pub(crate) use take::{TakeError, take, take_stopped};
