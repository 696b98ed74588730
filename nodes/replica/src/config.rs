//! What the configuration file says of one member: `[node]`, `[cluster]` and `[raft]`.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::PathBuf;

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Node {
    /// Never given to another node, not even after this one was removed.
    pub id: u64,
    /// The district. One cluster will hold several.
    #[serde(default = "default_group")]
    pub group: String,
    pub cluster_id: String,
    /// Everything this node keeps.
    pub dir: PathBuf,
    /// Allows listening off loopback without TLS and tokens. Said loudly at every start.
    #[serde(default)]
    pub insecure: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cluster {
    /// The first members; later changes go through `hearth cluster`.
    pub members: Vec<Member>,
    /// Forms the cluster once all its members are up for the first time, from the lowest id among them.
    #[serde(default = "default_true")]
    pub bootstrap: bool,
}

/// Addresses that the other nodes and clients reach this member by, `host:port`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Member {
    pub id: u64,
    pub grpc: String,
    pub flight: String,
    pub raft: String,
    pub http: String,
}

impl Member {
    /// The member as raft carries it: its own address, and the others as plain words.
    pub fn to_raft(&self) -> raft::Member {
        let meta = [("grpc", &self.grpc), ("flight", &self.flight), ("http", &self.http)];
        raft::Member {
            raft: self.raft.clone(),
            meta: meta.map(|(name, address)| (name.to_owned(), address.clone())).into(),
        }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Raft {
    pub heartbeat_ms: u64,
    pub election_min_ms: u64,
    pub election_max_ms: u64,
    /// A snapshot after this much log.
    pub snapshot_mib: u64,
    pub snapshot_entries: u64,
    /// And after so long, if anything was applied since; 0 for never.
    pub snapshot_seconds: u64,
    /// The nodes write snapshots in turn, each for so long, until one has twice as much log; 0 for no
    /// turns.
    pub snapshot_turn_seconds: u64,
    /// How fast a snapshot is sent to a node that was away, in MiB a second; 0 for no limit.
    pub snapshot_mib_per_s: u64,
    /// Entries kept behind a snapshot for followers that were away.
    pub keep_entries: u64,
    /// A leader whose disk takes longer than this for one flush hands over.
    pub flush_stall_ms: u64,
    /// With less free disk only hazards are taken; 256 if not set. Not written unless set, as older
    /// programs refuse keys that they do not know.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disk_reserve_mib: Option<u64>,
    /// How often the replicas compare their whole states, at the most often.
    pub check_seconds: u64,
    /// By which `host:port` this node reaches the raft port of a peer, by that port's address in the
    /// membership, where the two differ: behind an address translation, for one.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub dial: BTreeMap<String, String>,
}

impl Default for Raft {
    fn default() -> Self {
        Self {
            heartbeat_ms: 100,
            election_min_ms: 400,
            election_max_ms: 700,
            snapshot_mib: 256,
            snapshot_entries: 100_000,
            snapshot_seconds: 600,
            snapshot_turn_seconds: 15,
            snapshot_mib_per_s: 64,
            keep_entries: 20_000,
            flush_stall_ms: 1_000,
            disk_reserve_mib: None,
            check_seconds: 60,
            dial: BTreeMap::new(),
        }
    }
}

fn default_group() -> String {
    "main".to_owned()
}

fn default_true() -> bool {
    true
}

impl Node {
    /// What is wrong with it, and with the cluster that it is to belong to.
    pub fn check(&self, cluster: &Cluster) -> Result<(), String> {
        if self.id == 0 {
            return Err("node.id must be 1 or more".to_owned());
        }
        if !cluster.members.is_empty() && cluster.members.iter().all(|member| member.id != self.id)
        {
            return Err(format!(
                "cluster.members has no member of id {}: add this node's own addresses",
                self.id
            ));
        }
        Ok(())
    }
}

impl Raft {
    pub fn check(&self) -> Result<(), String> {
        if self.election_min_ms < self.heartbeat_ms * 3
            || self.election_max_ms <= self.election_min_ms
        {
            return Err(
                "raft: election_min_ms must be at least 3 heartbeats and election_max_ms above it"
                    .to_owned(),
            );
        }
        if self.check_seconds == 0 || self.flush_stall_ms == 0 {
            return Err("raft: check_seconds and flush_stall_ms must be 1 or more".to_owned());
        }
        if self.disk_reserve_mib.is_some_and(|mib| mib < 128) {
            return Err("raft.disk_reserve_mib must be 128 or more".to_owned());
        }
        let is_address = |text: &str| {
            text.rsplit_once(':')
                .is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok())
        };
        let mut dialled = self.dial.iter().flat_map(|(from, to)| [from, to]);
        match dialled.find(|address| !is_address(address)) {
            Some(wrong) => Err(format!("raft.dial: {wrong:?} is not host:port")),
            None => Ok(()),
        }
    }
}
