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
    /// TLS on all ports: `off`, `on`, or `transitional`, which accepts both during a migration. Default: `"off"`.
    pub tls: Mode,
    /// Requires authentication, and authorizes each call by the caller's roles.
    pub sign_in: bool,
    /// Encrypts the log, snapshots and model packages with the cluster's data key.
    pub seal: bool,
    /// The cluster's certificate authority and data keys. Default: `cluster.pem` in `node.dir`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cluster_file: Option<PathBuf>,
    /// The site's server certificate, for clients. If it has the name `node-ID.CLUSTER.hearth`, nodes use it among
    /// themselves too, instead of the cluster's authority. Renewed files are used without a restart.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub site: Option<SiteFiles>,
    /// Host names of this node, besides its addresses and `localhost`. They go into its certificate. Without TLS and
    /// sign-in, the HTTP port refuses any other name with a domain.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub names: Vec<String>,
    /// The site's OpenID Connect provider.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub oidc: Option<Oidc>,
}

/// `[security.oidc]`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Oidc {
    /// The `iss` claim of the provider's tokens.
    pub issuer: String,
    /// The `aud` claim of the provider's tokens.
    pub client_id: String,
    /// The client secret. Without it hearth is a public client.
    pub secret_file: Option<PathBuf>,
    /// The authority of the provider's certificate, if it is not a public one.
    pub ca_file: Option<PathBuf>,
    /// The cockpit's public URL, if it is behind a proxy.
    pub cockpit_url: Option<String>,
    /// The scopes to request; some providers need `groups`. Default: `"openid profile"`.
    pub scopes: Option<String>,
    /// The claim with the account name; a dot selects a member. Default: `"preferred_username"`.
    pub name_claim: Option<String>,
    /// The claim with the groups; a dot selects a member, as in `realm_access.roles`. Default: `"groups"`.
    pub groups_claim: Option<String>,
    /// Values of `acr` that count as a second factor, besides `mfa` in `amr`.
    #[serde(default)]
    pub strong_acr: Vec<String>,
    /// Roles by group, written as for `hearth account set --role`. A new user in none of the groups is refused.
    #[serde(default)]
    pub groups: BTreeMap<String, Vec<String>>,
}

impl Security {
    /// Where the cluster's keys are; nothing where certificates come from the site and nothing is sealed.
    pub fn cluster_file(&self, dir: &Path) -> Option<PathBuf> {
        let is_asked = self.seal || self.cluster_file.is_some() || self.site_for_nodes().is_none();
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
        Some(self.site_for_nodes().cloned().map_or_else(own, Source::Site))
    }

    fn site_for_nodes(&self) -> Option<&SiteFiles> {
        self.site.as_ref().filter(|site| site.is_for_nodes())
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Listen {
    /// The gRPC API, for services and the command line; usually port 7400.
    pub grpc: SocketAddr,
    /// Arrow Flight SQL, for analysts, backups and the other nodes; usually port 7401.
    pub flight: SocketAddr,
    /// Replication, for the other nodes only; usually port 7402.
    pub raft: SocketAddr,
    /// The HTTP API, cockpit, health checks and metrics; usually port 7403.
    pub http: SocketAddr,
}

/// Past any of these the answer is RESOURCE_EXHAUSTED or INVALID_ARGUMENT with the limit in it.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Limits {
    /// Events or rows in one request. More give INVALID_ARGUMENT or 413.
    pub events_per_request: usize,
    /// The unpacked size of a gRPC request or HTTP body. More gives RESOURCE_EXHAUSTED or 413.
    pub request_bytes: usize,
    /// HTTP bodies over 64 KiB of events, rows and model inputs that are being read or processed. More give 503.
    /// Other calls have a quarter as many places of their own.
    pub bodies_at_once: usize,
    /// Events and rows from all endpoints that wait for the log; an eighth is for requests up to 64 KiB. Larger gRPC
    /// requests being read get the same budget again, once for ingestion and once for scoring and features.
    pub intake_mib: usize,
    /// Connections to each of the gRPC, Flight and HTTP ports. Further ones are closed at once.
    pub connections_per_port: usize,
    /// Concurrent calls on one connection, which has a window of 16 MiB. Further ones wait.
    pub calls_per_connection: usize,
    /// Entities in one `ScoreMany`. More give INVALID_ARGUMENT.
    pub entities_per_request: usize,
    /// Rows in one inference, but 256 if it is recorded. More give INVALID_ARGUMENT.
    pub rows_per_request: usize,
    /// Running and queued inferences together. More give RESOURCE_EXHAUSTED.
    pub inferences_in_flight: usize,
    /// Queued inferences of one priority. More give RESOURCE_EXHAUSTED.
    pub waiting_inferences: usize,
    /// How many homes will have devices, for the estimate of a view's memory; 0 means all homes in the register.
    pub planned_homes: u64,
    /// DuckDB's memory for all queries. They spill up to 16 GiB to disk, then fail with RESOURCE_EXHAUSTED.
    pub warehouse_mib: usize,
    /// DuckDB's threads; 0 means one for each processor.
    pub warehouse_threads: usize,
    /// A query fails with DEADLINE_EXCEEDED after this time.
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
            planned_homes: 0,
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
