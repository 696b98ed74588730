//! How a port takes connections.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use rustls::ServerConfig;
use rustls::pki_types::UnixTime;
use rustls::server::ResolvesServerCert;
use rustls::sign::SingleCertAndKey;
use serde::{Deserialize, Serialize};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout_at};
use tokio_rustls::TlsAcceptor;

use crate::choice::{Choice, hints};
use crate::credentials::{Credentials, Held, client_verifier, names_of_port};
use crate::error::Error;
use crate::explain::explain;
use crate::issuer::Purpose;
use crate::lines::Lines;
use crate::plain_text::turn_away;
use crate::provider;
use crate::renewed::Renewed;
use crate::seen::{Noting, watched};
use crate::site::dns_names;
use crate::stream::{Recheck, Stream};

/// No handshake takes longer.
pub(crate) const HANDSHAKE_WITHIN: Duration = Duration::from_secs(10);
/// Every connection of TLS begins with a record of this type.
const HANDSHAKE_RECORD: u8 = 22;

/// Whether connections are encrypted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Mode {
    #[default]
    Off,
    /// Both kinds are taken, for as long as a cluster changes over.
    Transitional,
    On,
}

/// What is spoken on a port, as clients ask for it in the handshake.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    Http1,
    /// gRPC and Flight.
    Http2,
}

impl Protocol {
    pub(crate) fn alpn(self) -> Vec<Vec<u8>> {
        match self {
            Self::Http1 => vec![b"http/1.1".to_vec()],
            Self::Http2 => vec![b"h2".to_vec()],
        }
    }
}

/// Connections of a port since its start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Figures {
    pub encrypted: u64,
    pub plain: u64,
    /// Those that came to no agreement.
    pub refused: u64,
}

/// Takes the connections of one port. Certificates are renewed while it runs.
#[derive(Debug)]
pub struct Acceptor {
    takes: Takes,
    encrypted: AtomicU64,
    plain: AtomicU64,
    refused: AtomicU64,
    told: Lines,
}

#[derive(Debug)]
enum Takes {
    Plain,
    Both(Renewed<ServerConfig>),
    Tls(Renewed<ServerConfig>),
}

impl Acceptor {
    /// For a port in plain text.
    pub fn open() -> Self {
        Self::taking(Takes::Plain)
    }

    /// For a port of clients, which call this machine by any of these names and addresses or by `localhost`.
    /// They may show certificates of an authority that is trusted here.
    pub fn new(
        mode: Mode,
        credentials: &Arc<Credentials>,
        names: &[String],
        protocol: Protocol,
    ) -> Result<Self, Error> {
        let names = names_of_port(names)?;
        let all = Arc::clone(credentials);
        Self::of(mode, credentials, move |held, now| for_clients(&all, held, &names, protocol, now))
    }

    pub(crate) fn of(
        mode: Mode,
        credentials: &Arc<Credentials>,
        make: impl Fn(&Held, UnixTime) -> Result<ServerConfig, Error> + Send + Sync + 'static,
    ) -> Result<Self, Error> {
        let configs = || Renewed::new(credentials, make);
        Ok(Self::taking(match mode {
            Mode::Off => Takes::Plain,
            Mode::Transitional => Takes::Both(configs()?),
            Mode::On => Takes::Tls(configs()?),
        }))
    }

    fn taking(takes: Takes) -> Self {
        let zero = || AtomicU64::new(0);
        Self { takes, encrypted: zero(), plain: zero(), refused: zero(), told: Lines::default() }
    }

    pub fn figures(&self) -> Figures {
        let of = |count: &AtomicU64| count.load(Ordering::Relaxed);
        Figures {
            encrypted: of(&self.encrypted),
            plain: of(&self.plain),
            refused: of(&self.refused),
        }
    }

    pub(crate) fn is_open(&self) -> bool {
        matches!(self.takes, Takes::Plain)
    }

    pub(crate) fn plain(&self, tcp: TcpStream) -> Stream {
        self.plain.fetch_add(1, Ordering::Relaxed);
        Stream::Plain(tcp)
    }

    /// Shakes hands within ten seconds. An error is counted and in the log already. It must not run where
    /// others wait for their turn, see [`crate::Handshakes`].
    pub async fn accept(&self, tcp: TcpStream) -> Result<Stream, Error> {
        let (configs, is_tls_only) = match &self.takes {
            Takes::Plain => return Ok(self.plain(tcp)),
            Takes::Both(configs) => (configs, false),
            Takes::Tls(configs) => (configs, true),
        };
        let until = Instant::now() + HANDSHAKE_WITHIN;
        let mut first = [0];
        match timeout_at(until, tcp.peek(&mut first)).await {
            Ok(Ok(1)) => {}
            _ => return Err(Error::Gone),
        }
        let from = tcp.peer_addr().ok();
        if first == [HANDSHAKE_RECORD] {
            let shaken = shake(configs, tcp, until).await;
            match &shaken {
                Ok(_) => {
                    self.encrypted.fetch_add(1, Ordering::Relaxed);
                }
                Err(error) => self.refuse(from, error),
            }
            return shaken;
        }
        if !is_tls_only {
            return Ok(self.plain(tcp));
        }
        let error = Error::Handshake("it speaks plain text, and TLS is wanted".to_owned());
        self.refuse(from, &error);
        // It may be gone before it has the answer.
        drop(timeout_at(until, turn_away(tcp)).await);
        Err(error)
    }

    fn refuse(&self, from: Option<SocketAddr>, error: &Error) {
        self.refused.fetch_add(1, Ordering::Relaxed);
        let from = from.map_or_else(String::new, |from| from.ip().to_string());
        if self.told.is_new(&format!("{from} {error}")) {
            tracing::warn!(from, "a connection was refused: {error}");
        }
    }

    /// One that was given up for others.
    pub(crate) fn crowded_out(&self) {
        self.refused.fetch_add(1, Ordering::Relaxed);
        if self.told.is_new("crowded out") {
            tracing::warn!("too many handshakes are under way: the oldest are given up");
        }
    }
}

async fn shake(
    configs: &Renewed<ServerConfig>,
    tcp: TcpStream,
    until: Instant,
) -> Result<Stream, Error> {
    let recheck = Recheck::new(configs.credentials());
    let handshake = TlsAcceptor::from(configs.config()).accept(tcp);
    match watched(timeout_at(until, handshake)).await {
        (Ok(Ok(stream)), _) => Ok(Stream::Tls(Box::new(stream.into()), recheck)),
        (Ok(Err(error)), seen) => Err(Error::Handshake(explain(&error, &seen, &configs.trusted()))),
        (Err(_), _) => {
            let seconds = HANDSHAKE_WITHIN.as_secs();
            Err(Error::Handshake(format!("it has not finished the handshake within {seconds} s")))
        }
    }
}

fn for_clients(
    credentials: &Credentials,
    held: &Held,
    names: &[String],
    protocol: Protocol,
    now: UnixTime,
) -> Result<ServerConfig, Error> {
    let shown: Arc<dyn ResolvesServerCert> = if let Some(site) = credentials.site_certificate() {
        // A client that trusts the cluster's authority may call the node by the site's names too.
        let names = names_of_port(&[names, &dns_names(&site.cert)].concat())?;
        let cluster = held.certificate(&names, Purpose::Port, now)?;
        Arc::new(Choice { cluster, site, hints: hints(&held.authorities), names })
    } else {
        Arc::new(SingleCertAndKey::from(held.certificate(names, Purpose::Port, now)?))
    };
    let clients = client_verifier(&credentials.client_roots()).allow_unauthenticated();
    let clients = clients.build()?;
    let mut config = ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()?
        .with_client_cert_verifier(Arc::new(Noting(clients)))
        .with_cert_resolver(shown);
    config.alpn_protocols = protocol.alpn();
    Ok(config)
}
