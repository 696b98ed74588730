//! Mutual TLS between the nodes of a cluster. Each shows a certificate for its id, and checks the other's: the
//! address may change.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use hyper_util::rt::TokioIo;
use ring::digest::{SHA256, digest};
use rustls::client::{Resumption, verify_server_name};
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::{NoServerSessionStorage, ParsedCertificate};
use rustls::sign::SingleCertAndKey;
use rustls::version::TLS13;
use rustls::{ClientConfig, ServerConfig};
use tonic::transport::Uri;
use tower::Service;

use crate::acceptor::{Acceptor, Mode, Protocol};
use crate::choice::hints;
use crate::credentials::{Credentials, Held, client_verifier, server_name};
use crate::dial::Target;
use crate::error::Error;
use crate::issuer::{NODES, Purpose};
use crate::lines::Lines;
use crate::provider;
use crate::renewed::Renewed;
use crate::seen::Noting;
use crate::stream::{Caller, Stream};
use crate::trust::Trust;

/// How the nodes of a cluster talk, for whoever configures one.
#[derive(Debug)]
pub struct Peers {
    credentials: Arc<Credentials>,
    mode: Mode,
}

/// One node among its peers.
#[derive(Clone, Debug)]
pub struct Node(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    cluster_id: String,
    mode: Mode,
    acceptor: Arc<Acceptor>,
    configs: Renewed<ClientConfig>,
    told: Lines,
}

/// The name in a node's certificate. An id that does not fit into a host name goes by its hash.
pub fn node_name(cluster_id: &str, node: u64) -> String {
    let is_plain = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-';
    let fits = (1..=63).contains(&cluster_id.len())
        && cluster_id.bytes().all(is_plain)
        && !cluster_id.starts_with('-')
        && !cluster_id.ends_with('-');
    if fits {
        return format!("node-{node}.{cluster_id}.{NODES}");
    }
    let hash = digest(&SHA256, cluster_id.as_bytes());
    let hash = hash.as_ref().first_chunk().map_or(0, |bytes| u128::from_be_bytes(*bytes));
    format!("node-{node}.id-{hash:032x}.{NODES}")
}

impl Peers {
    pub fn new(credentials: &Arc<Credentials>, mode: Mode) -> Arc<Self> {
        Arc::new(Self { credentials: Arc::clone(credentials), mode })
    }

    pub fn credentials(&self) -> &Credentials {
        &self.credentials
    }

    /// What the node with this id shows and takes.
    pub fn node(&self, cluster_id: &str, id: u64) -> Result<Node, Error> {
        let names = [node_name(cluster_id, id)];
        let own = names.clone();
        let acceptor =
            Acceptor::of(self.mode, &self.credentials, move |held, now| server(held, &own, now))?;
        let configs = Renewed::new(&self.credentials, move |held, now| client(held, &names, now))?;
        Ok(Node(Arc::new(Inner {
            cluster_id: cluster_id.to_owned(),
            mode: self.mode,
            acceptor: Arc::new(acceptor),
            configs,
            told: Lines::default(),
        })))
    }
}

/// Nothing is resumed: each connection proves anew who is at both ends.
pub(crate) fn server(held: &Held, names: &[String], now: UnixTime) -> Result<ServerConfig, Error> {
    let shown = held.certificate(names, Purpose::Node, now)?;
    let nodes = client_verifier(&held.roots).build()?;
    let mut config = ServerConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&TLS13])?
        .with_client_cert_verifier(Arc::new(Noting(nodes)))
        .with_cert_resolver(Arc::new(SingleCertAndKey::from(shown)));
    config.alpn_protocols = Protocol::Http2.alpn();
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    Ok(config)
}

pub(crate) fn client(held: &Held, names: &[String], now: UnixTime) -> Result<ClientConfig, Error> {
    let shown = held.certificate(names, Purpose::Node, now)?;
    let trust = Trust::in_roots(Arc::clone(&held.roots), &held.authorities)?;
    let mut config = ClientConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&TLS13])?
        .dangerous()
        .with_custom_certificate_verifier(trust.noting())
        .with_client_cert_resolver(Arc::new(SingleCertAndKey::from(shown)));
    config.alpn_protocols = [Protocol::Http2.alpn(), hints(&held.authorities)].concat();
    config.resumption = Resumption::disabled();
    Ok(config)
}

impl Node {
    /// For the port that other nodes call.
    pub fn acceptor(&self) -> &Arc<Acceptor> {
        &self.0.acceptor
    }

    /// Connects to the node with this id, wherever it is.
    pub fn to(&self, id: u64) -> ToNode {
        ToNode { own: self.clone(), id }
    }

    /// Refuses a caller that is not the node that it says it is, and one that has left the cluster. Who came in
    /// plain text has shown nothing; the port takes such callers only while the cluster changes over.
    pub fn check(&self, caller: &Caller, says: Option<u64>, has_left: bool) -> Result<(), Error> {
        let Some(leaf) = caller.certificates.as_ref().and_then(|shown| shown.first()) else {
            return Ok(());
        };
        let checked = match says {
            None => Err(Error::Unusable("the caller does not say which node it is".to_owned())),
            Some(id) => self.is(leaf, id).and_then(|()| {
                let left = format!("node {id} has left this cluster: it comes back under a new id");
                if has_left { Err(Error::Unusable(left)) } else { Ok(()) }
            }),
        };
        checked.inspect_err(|error| {
            let from = caller.address.map_or_else(String::new, |from| from.ip().to_string());
            if self.0.told.is_new(&format!("{from} {error}")) {
                tracing::warn!(from, "a call was refused: {error}");
            }
        })
    }

    /// Whether a caller has shown the certificate of this node. Says nothing where it has not.
    pub fn knows(&self, caller: &Caller, id: u64) -> bool {
        let chain = caller.certificates.as_deref().unwrap_or_default();
        chain.first().is_some_and(|leaf| self.is(leaf, id).is_ok())
            && self.0.configs.credentials().is_of_nodes(chain)
    }

    fn is(&self, leaf: &CertificateDer<'_>, id: u64) -> Result<(), Error> {
        let wanted = server_name(&node_name(&self.0.cluster_id, id))?;
        let leaf = ParsedCertificate::try_from(leaf)?;
        verify_server_name(&leaf, &wanted)
            .map_err(|why| Error::Unusable(format!("the caller is not node {id}: {why}")))
    }

    pub(crate) async fn connect(&self, id: u64, target: &Target) -> Result<Stream, Error> {
        if self.0.mode == Mode::Off {
            return target.open().await.map(Stream::Plain);
        }
        let name = server_name(&node_name(&self.0.cluster_id, id))?;
        let configs = &self.0.configs;
        match target.secure(name, configs.config(), &configs.trusted()).await {
            // Only one that does not know TLS yet: a wrong certificate is never passed over.
            Err(Error::NotTls(_)) if self.0.mode == Mode::Transitional => {
                target.open().await.map(Stream::Plain)
            }
            Err(error @ (Error::Handshake(_) | Error::NotTls(_))) => {
                if self.0.told.is_new(&error.to_string()) {
                    tracing::warn!(node = id, "a node is not reached: {error}");
                }
                Err(error)
            }
            done => done,
        }
    }
}

/// Connects to one node, for `Endpoint::connect_with_connector_lazy` of tonic.
#[derive(Clone, Debug)]
pub struct ToNode {
    own: Node,
    id: u64,
}

impl Service<Uri> for ToNode {
    type Response = TokioIo<Stream>;
    type Error = Error;
    type Future = Pin<Box<dyn Future<Output = Result<TokioIo<Stream>, Error>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Error>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        let Self { own, id } = self.clone();
        Box::pin(async move { own.connect(id, &Target::of(&uri)).await.map(TokioIo::new) })
    }
}
