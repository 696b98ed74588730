//! Connections to the other nodes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tonic::metadata::{Ascii, MetadataMap, MetadataValue};
use tonic::service::Interceptor;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Endpoint;
use tonic::{Request, Status};

use super::CommitNotices;
use super::line::Line;
use super::net;
use super::proto::peer_client::PeerClient;
use crate::config::{Config, MESSAGE_MAX_BYTES};
use crate::error::Error;
use crate::lineage::{self, Lineage};

const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(5);
const KEEPALIVE_TIMEOUT: Duration = Duration::from_secs(3);
pub(super) const STREAM_WINDOW_BYTES: u32 = 4 << 20;
pub(super) const CONNECTION_WINDOW_BYTES: u32 = 16 << 20;
/// Connections kept; more than any group has members times lanes.
const CHANNELS_MAX: usize = 1024;

const CLUSTER: &str = "hearth-cluster";
const GROUP: &str = "hearth-group";
const NODE: &str = "hearth-node";
/// The caller's own id.
const FROM: &str = "hearth-from";
const CONTACT: &str = "hearth-contact";

pub(crate) type Client = PeerClient<InterceptedService<Line, Stamp>>;

/// Each lane has its own connection, so that bulk never delays a heartbeat.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Lane {
    /// Heartbeats and votes.
    Pulse,
    /// Entries.
    Append,
    /// Snapshots and blobs.
    Bulk,
    /// Commands and reads for the leader.
    Call,
}

#[derive(Debug)]
pub(crate) struct Peers {
    cluster: MetadataValue<Ascii>,
    group: MetadataValue<Ascii>,
    contact: MetadataValue<Ascii>,
    lineage: Arc<Lineage>,
    node_id: u64,
    connect_timeout: Duration,
    /// Addresses that count here instead of the membership's.
    dial: BTreeMap<String, String>,
    /// What this node shows to others, and whom it takes.
    tls: Option<tls::Node>,
    /// By the node, its address in the membership, and lane.
    channels: Mutex<BTreeMap<(u64, String, Lane), Line>>,
    pub(crate) commit_notices: CommitNotices,
}

impl Peers {
    pub(crate) fn new(config: &Config, lineage: Arc<Lineage>) -> Result<Self, Error> {
        let value = |text: &str| {
            MetadataValue::try_from(text)
                .map_err(|_| Error::Refused(format!("raft config: {text:?} cannot be a header")))
        };
        // A simulated network has no use for it.
        let tls = config.tls.as_ref().filter(|_| !cfg!(feature = "sim"));
        let tls = tls.map(|peers| peers.node(&config.cluster_id, config.node_id)).transpose();
        Ok(Self {
            tls: tls.map_err(|e| Error::Refused(format!("tls between nodes: {e}")))?,
            cluster: value(&config.cluster_id)?,
            group: value(&config.group)?,
            contact: value(&config.contact)?,
            lineage,
            node_id: config.node_id,
            connect_timeout: Duration::from_millis(config.connect_timeout_ms),
            dial: config.dial.clone(),
            channels: Mutex::new(BTreeMap::new()),
            commit_notices: CommitNotices::default(),
        })
    }

    pub(crate) fn node_id(&self) -> u64 {
        self.node_id
    }

    /// A client for one node at one address; connects when used.
    pub(crate) fn client(&self, node: u64, address: &str, lane: Lane) -> Result<Client, Error> {
        let channel = self.channel(node, address, lane)?;
        let stamp = Stamp {
            from: MetadataValue::from(self.node_id),
            cluster: self.cluster.clone(),
            group: self.group.clone(),
            contact: self.contact.clone(),
            node: MetadataValue::from(node),
        };
        Ok(PeerClient::with_interceptor(channel, stamp)
            .max_decoding_message_size(MESSAGE_MAX_BYTES)
            .max_encoding_message_size(MESSAGE_MAX_BYTES))
    }

    /// Drops a connection that does not answer, so that the next call makes a new one.
    pub(crate) fn forget(&self, node: u64, address: &str, lane: Lane) {
        self.channels.lock().remove(&(node, address.to_owned(), lane));
    }

    /// How the peer port takes connections.
    pub(super) fn acceptor(&self) -> Arc<tls::Acceptor> {
        self.tls
            .as_ref()
            .map_or_else(|| Arc::new(tls::Acceptor::open()), |own| own.acceptor().clone())
    }

    fn channel(&self, node: u64, address: &str, lane: Lane) -> Result<Line, Error> {
        let mut channels = self.channels.lock();
        let key = (node, address.to_owned(), lane);
        if let Some(channel) = channels.get(&key).filter(|line| !line.is_spent()) {
            return Ok(channel.clone());
        }
        let address = self.dial.get(address).map_or(address, String::as_str);
        let endpoint = Endpoint::from_shared(format!("http://{address}"))
            .map_err(|e| Error::Refused(format!("{address:?} is not host:port: {e}")))?;
        let endpoint = endpoint
            .connect_timeout(self.connect_timeout)
            .tcp_nodelay(true)
            // Answers spell their headers out, so that a damaged status is not repeated; see `Line`.
            .http2_header_table_size(0)
            .http2_keep_alive_interval(KEEPALIVE_INTERVAL)
            .keep_alive_timeout(KEEPALIVE_TIMEOUT)
            .keep_alive_while_idle(true)
            .initial_stream_window_size(STREAM_WINDOW_BYTES)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES);
        let channel = net::connect(&endpoint, self.tls.as_ref().map(|own| own.to(node)));
        let channel = Line::new(channel, node, self.lineage.clone());
        if channels.len() >= CHANNELS_MAX {
            channels.clear();
        }
        channels.insert(key, channel.clone());
        Ok(channel)
    }

    /// Refuses calls that were meant for another cluster, group or node.
    pub(super) fn check(&self, metadata: &MetadataMap) -> Result<(), Status> {
        let is = |name: &str, wanted: &[u8]| {
            metadata.get(name).is_some_and(|value| value.as_bytes() == wanted)
        };
        if is(CLUSTER, self.cluster.as_bytes())
            && is(GROUP, self.group.as_bytes())
            && is(NODE, self.node_id.to_string().as_bytes())
        {
            return Ok(());
        }
        Err(Status::failed_precondition(format!(
            "this is node {} of group {:?} in cluster {:?}, the call is for another; check addresses",
            self.node_id, self.group, self.cluster
        )))
    }

    /// Refuses a caller whose certificate is not that of the node it says it is, and one that has left.
    pub(super) fn check_caller(
        &self,
        request: &Request<()>,
        has_left: impl Fn(u64) -> bool,
    ) -> Result<(), Status> {
        let (Some(own), Some(caller)) = (&self.tls, request.extensions().get::<tls::Caller>())
        else {
            return Ok(());
        };
        let says = caller_id(request.metadata());
        own.check(caller, says, says.is_some_and(has_left))
            .map_err(|e| Status::failed_precondition(e.to_string()))
    }

    /// Refuses a caller from another founding of this group.
    pub(super) fn check_identity(&self, metadata: &MetadataMap) -> Result<(), Status> {
        let header = metadata.get(lineage::HEADER).map(MetadataValue::<Ascii>::as_bytes);
        self.lineage.check_request(caller_id(metadata).unwrap_or(0), header)
    }
}

fn caller_id(metadata: &MetadataMap) -> Option<u64> {
    metadata.get(FROM)?.to_str().ok()?.parse().ok()
}

pub(super) fn contact(metadata: &MetadataMap) -> &str {
    metadata.get(CONTACT).and_then(|value| value.to_str().ok()).unwrap_or_default()
}

/// Marks every call with whom it is for, and whose it is.
#[derive(Debug, Clone)]
pub(crate) struct Stamp {
    cluster: MetadataValue<Ascii>,
    group: MetadataValue<Ascii>,
    node: MetadataValue<Ascii>,
    from: MetadataValue<Ascii>,
    contact: MetadataValue<Ascii>,
}

impl Interceptor for Stamp {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        let metadata = request.metadata_mut();
        metadata.insert(CLUSTER, self.cluster.clone());
        metadata.insert(GROUP, self.group.clone());
        metadata.insert(NODE, self.node.clone());
        metadata.insert(FROM, self.from.clone());
        metadata.insert(CONTACT, self.contact.clone());
        Ok(request)
    }
}
