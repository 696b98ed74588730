//! Talk between nodes.

mod channel;
mod commit_notice;
mod frame;
mod incoming;
mod line;
mod link;
mod messages;
mod net;
mod receipts;
mod receive;
mod send;
mod server;
mod stream;

pub(crate) use channel::{Client, Lane, Peers};
pub(crate) use commit_notice::CommitNotices;
pub(crate) use frame::{Kind, meaning, open, pack, plain, unpack};
pub(crate) use incoming::Incoming;
pub(crate) use link::Links;
pub(crate) use net::TcpListener;
pub(crate) use proto::Frame;
pub(crate) use receive::receive_file;
pub(crate) use server::{Service, serve};

#[allow(clippy::pedantic, unreachable_pub, unused_qualifications, missing_debug_implementations)] // generated
pub(crate) mod proto {
    tonic::include_proto!("hearth.raft.v1");
}
