//! The sections `[listen]`, `[limits]` and `[security]`.

use crate::data_dir::CLUSTER_FILE;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};
use tls::{Mode, SiteFiles, Source};

/// Three switches that go apart from each other, so that nobody who has to turn one off loses all.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Security {
    /// Whether connections are encrypted: off, transitional (both are taken) or on.
    pub tls: Mode,
    /// Callers say who they are, and do what their roles allow.
    pub sign_in: bool,
    /// What is stored can be read with the cluster's keys only.
    pub seal: bool,
    /// The cluster's authority and keys; `cluster.pem` in the data folder where nothing is said.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cluster_file: Option<PathBuf>,
    /// Certificates of the site's own authority, in place of the cluster's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub site: Option<SiteFiles>,
    /// By which clients call this machine, beside its addresses.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub names: Vec<String>,
    /// The site's identity provider.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub oidc: Option<Oidc>,
}

/// `[security.oidc]`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Oidc {
    /// As the provider's tokens write it.
    pub issuer: String,
    pub client_id: String,
    /// Where the provider wants a secret of its clients.
    pub secret_file: Option<PathBuf>,
    /// The authority of the provider's certificate, where it is no public one.
    pub ca_file: Option<PathBuf>,
    /// By which browsers call the cockpit, where a proxy stands before it.
    pub cockpit_url: Option<String>,
    pub scopes: Option<String>,
    pub name_claim: Option<String>,
    pub groups_claim: Option<String>,
    /// Values of `acr` that vouch for a second factor.
    #[serde(default)]
    pub strong_acr: Vec<String>,
    /// Roles by group, as `hearth account set --role` takes them.
    #[serde(default)]
    pub groups: BTreeMap<String, Vec<String>>,
}

impl Security {
    /// Where the cluster's keys are; nothing where certificates come from the site and nothing is sealed.
    pub fn cluster_file(&self, dir: &Path) -> Option<PathBuf> {
        let is_asked = self.site.is_none() || self.seal || self.cluster_file.is_some();
        is_asked.then(|| self.cluster_file.clone().unwrap_or_else(|| dir.join(CLUSTER_FILE)))
    }

    /// Nobody can listen in, and nobody comes in without a name.
    pub fn is_closed(&self) -> bool {
        self.tls == Mode::On && self.sign_in
    }

    /// Where certificates come from.
    pub fn source(&self, dir: &Path) -> Option<Source> {
        if self.tls == Mode::Off {
            return None;
        }
        let own = || Source::Cluster(self.cluster_file(dir).unwrap_or_default());
        Some(self.site.clone().map_or_else(own, Source::Site))
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Listen {
    pub grpc: SocketAddr,
    pub flight: SocketAddr,
    pub raft: SocketAddr,
    pub http: SocketAddr,
}

/// Past any of these the answer is RESOURCE_EXHAUSTED or INVALID_ARGUMENT with the limit in it.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Limits {
    /// Events in one AppendRequest.
    pub events_per_request: usize,
    /// Bytes of one request to the gRPC port, and of a body to the HTTP port.
    pub request_bytes: usize,
    /// Bodies of events and rows that are read and worked on at once by the HTTP port.
    pub bodies_at_once: usize,
    /// Events and rows of all doors that are on their way into the log, in MiB.
    pub intake_mib: usize,
    /// Connections at once to each of the ports for gRPC, Flight and HTTP.
    pub connections_per_port: usize,
    /// Calls at once on one connection.
    pub calls_per_connection: usize,
    /// Entities in one ScoreMany.
    pub entities_per_request: usize,
    /// Rows in one ModelInfer.
    pub rows_per_request: usize,
    /// Inferences that are under way or wait, all together.
    pub inferences_in_flight: usize,
    /// Inferences of one priority that wait while more urgent ones come in.
    pub waiting_inferences: usize,
    /// DuckDB's memory, in MiB.
    pub warehouse_mib: usize,
    /// DuckDB's threads; 0 means one for each processor.
    pub warehouse_threads: usize,
    /// A query is stopped after this time.
    pub query_ms: u64,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            events_per_request: 10_000,
            request_bytes: 8 << 20,
            bodies_at_once: 32,
            intake_mib: 64,
            connections_per_port: 10_000,
            calls_per_connection: 256,
            entities_per_request: 10_000,
            rows_per_request: 4_096,
            inferences_in_flight: 4_096,
            waiting_inferences: 1_024,
            warehouse_mib: 1_024,
            warehouse_threads: 0,
            query_ms: 30_000,
        }
    }
}

impl Listen {
    /// By which a program on this machine reaches the gRPC port.
    pub fn local_grpc(&self) -> String {
        let ip = match self.grpc.ip() {
            ip if !ip.is_unspecified() => ip,
            IpAddr::V4(_) => IpAddr::V4(Ipv4Addr::LOCALHOST),
            IpAddr::V6(_) => IpAddr::V6(Ipv6Addr::LOCALHOST),
        };
        SocketAddr::from((ip, self.grpc.port())).to_string()
    }

    /// Refuses to listen where others reach it, unless that is meant.
    pub fn check(&self, is_closed: bool, insecure: bool) -> Result<(), String> {
        for (name, address) in
            [("grpc", self.grpc), ("flight", self.flight), ("raft", self.raft), ("http", self.http)]
        {
            if !(address.ip().is_loopback() || is_closed || insecure) {
                return Err(format!(
                    "listen.{name} = {address} is off loopback, and anybody there could read and write everything: set security.tls = \"on\" and security.sign_in = true (hearth new does both), or listen on 127.0.0.1; node.insecure = true is for a network that nobody else reaches"
                ));
            }
        }
        Ok(())
    }
}

impl Limits {
    pub fn check(&self) -> Result<(), String> {
        let Self { intake_mib, bodies_at_once, connections_per_port, .. } = *self;
        if [intake_mib, bodies_at_once, connections_per_port].contains(&0) {
            return Err(
                "limits: intake_mib, bodies_at_once and connections_per_port must be 1 or more"
                    .to_owned(),
            );
        }
        Ok(())
    }
}
