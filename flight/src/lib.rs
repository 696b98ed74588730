#![doc = include_str!("../README.md")]
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

mod actions;
mod admit;
mod analyst;
mod answer;
mod bind;
mod catalog;
mod embedded;
mod from_memory;
mod front;
mod handles;
mod handshake;
mod information_schema;
mod ingest;
mod keys;
mod known;
mod listing;
mod lists;
mod online;
mod operation;
mod pivot;
mod portrait;
mod prepared;
mod seen;
mod session;
mod session_options;
mod sql_info;
mod statement;
mod type_info;

use std::sync::Arc;

use arrow_flight::flight_service_server::FlightServiceServer;
use flight_client::{MESSAGE_BYTES_MAX, STREAM_WINDOW_BYTES};
use tokio::net::TcpListener;
use tonic::transport::{Server, server::TcpIncoming};
use warehouse::{Live, Warehouse};

pub use embedded::{TextRows, query_as_text};
pub use front::Front;
pub use operation::Operation;

pub const CONNECTION_WINDOW_BYTES: u32 = 32 << 20;

/// The service, to be added to a tonic server. The live tables of the warehouse are attached to
/// `live` for as long as the service lives.
pub fn service(warehouse: Arc<Warehouse>, live: Arc<dyn Live>) -> FlightServiceServer<Front> {
    service_of(front(warehouse, live))
}

/// The service without its transport, which [`service_of`] and [`query_as_text`] can share.
pub fn front(warehouse: Arc<Warehouse>, live: Arc<dyn Live>) -> Arc<Front> {
    warehouse.attach(&live);
    Arc::new(Front::new(warehouse, live))
}

pub fn service_of(front: Arc<Front>) -> FlightServiceServer<Front> {
    FlightServiceServer::from_arc(front).max_decoding_message_size(MESSAGE_BYTES_MAX)
}

/// A tonic server with windows that fit tables.
pub fn server_builder() -> Server {
    Server::builder()
        .tcp_nodelay(true)
        .initial_stream_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
}

/// The connections of a listener. Small answers are not held back: without this each would wait 40 ms
/// for an acknowledgement.
pub fn incoming(listener: TcpListener) -> TcpIncoming {
    TcpIncoming::from(listener).with_nodelay(Some(true))
}
