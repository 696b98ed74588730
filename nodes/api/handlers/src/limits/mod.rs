//! How much the doors of a node let in at once. Past a limit the sender is told to wait, or waits.
//!
//! | what | counted | by |
//! |---|---|---|
//! | events and rows on their way into the log | bytes | [`byte_budget`] |
//! | large gRPC messages that are read or worked on | bytes | the server's `body_budget` |
//! | one gRPC message | bytes, more for those that bring files | the server's `size_limit` |
//! | large bodies of HTTP requests that are read or worked on | bodies, and bytes and seconds of each | [`http_body`] |
//! | subscriptions | streams of each kind, and of each account | [`subscriptions`] |
//! | connections | connections of each port | [`connections`] |
//! | connections that say nothing | seconds | [`tls::Heard`] |

pub mod byte_budget;
pub mod connections;
pub mod http_body;
pub mod subscriptions;

use byte_budget::ByteBudget;
use connections::Ports;
use std::sync::Arc;
use tokio::sync::Semaphore;

#[derive(Debug)]
pub struct Limits {
    request_bytes: usize,
    /// For events and rows on their way into the log.
    pub intake: ByteBudget,
    /// For large gRPC messages of events and rows that are being read or worked on.
    pub writes: Arc<ByteBudget>,
    /// The same for questions to models and features: bulk senders leave them their room.
    pub reads: Arc<ByteBudget>,
    /// Large bodies of events, rows and model inputs that are being read and worked on.
    pub(crate) bodies: Arc<Semaphore>,
    /// The same for all other calls, such as the desk's: uploads leave them their places.
    pub(crate) call_bodies: Arc<Semaphore>,
    /// Places for connections.
    pub ports: Ports,
    /// One backup at a time is taken from a node.
    pub backups: Arc<Semaphore>,
    /// And one caller has it seal or verify its lake.
    pub lake: Arc<Semaphore>,
    /// Imports whose files are in memory.
    pub uploads: Arc<Semaphore>,
    /// Imports that are being drafted or written.
    pub imports: Semaphore,
}

impl Limits {
    pub fn new(config: &config::Limits) -> Self {
        Self {
            request_bytes: config.request_bytes,
            intake: ByteBudget::new(config.intake_mib),
            writes: Arc::new(ByteBudget::new(config.intake_mib)),
            reads: Arc::new(ByteBudget::new(config.intake_mib)),
            bodies: Arc::new(Semaphore::new(config.bodies_at_once)),
            call_bodies: Arc::new(Semaphore::new(config.bodies_at_once.div_ceil(4))),
            ports: Ports::new(config.connections_per_port),
            backups: Arc::new(Semaphore::new(1)),
            lake: Arc::new(Semaphore::new(1)),
            uploads: Arc::new(Semaphore::new(4)),
            imports: Semaphore::new(1),
        }
    }

    /// What large gRPC messages take, for the figures.
    pub fn reading_bytes(&self) -> u64 {
        (self.writes.taken_bytes() + self.reads.taken_bytes()) as u64
    }
}
