//! Events from MQTT brokers, 3.1.1 and 5.
//!
//! ```text
//! broker --PUBLISH--> connection --batches-->  sink  --quorum--> log
//!        <--PUBACK---            <---------- committed
//! ```
//! The leader alone connects, under one client id and a session that outlives connections: what a node
//! has not acknowledged when it dies, the broker sends to its successor. A message is acknowledged when
//! its events are in the log, never before; what comes twice is known by source and event id.

mod answer;
mod cloud_event;
mod connection;
mod figures;
mod granted;
mod messages;
mod publish;
mod tls;
mod wire;

pub use cloud_event::attributes as cloud_event_attributes;
pub use connection::spawn;
pub use figures::{Figure, add};
pub use publish::Destination;
pub use wire::Message;

use config::Mqtt;
use futures::future::BoxFuture;

/// Receives the messages of one connection.
pub trait Sink: Send + Sync {
    /// Whether a batch must be committed before the next one begins.
    fn needs_order(&self) -> bool;

    /// Returns the batch once every message is committed, as data or as a dead letter.
    fn commit(&self, batch: Vec<Message>) -> BoxFuture<'_, Vec<Message>>;
}

/// Makes a sink for each new connection, so that a changed mapping file takes effect.
pub type OpenSink = dyn Fn(&Mqtt) -> Result<Box<dyn Sink>, String> + Send + Sync;

/// A broker for tests.
#[cfg(test)]
fn plain(name: &str) -> Mqtt {
    toml::from_str(&format!("name = '{name}'\naddress = 'h:1883'\ntopics = ['a/#']")).unwrap()
}
