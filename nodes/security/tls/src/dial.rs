//! The client's side of a handshake.

use std::sync::Arc;

use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tonic::transport::Uri;

use crate::acceptor::HANDSHAKE_WITHIN;
use crate::error::Error;
use crate::explain::{explain, is_not_tls};
use crate::seen::watched;
use crate::stream::{Recheck, Stream};

/// Where to. An address of IPv6 stands without brackets.
#[derive(Clone, Debug)]
pub(crate) struct Target {
    pub(crate) host: String,
    pub(crate) port: u16,
}

impl Target {
    pub(crate) fn new(host: &str, port: u16) -> Self {
        Self { host: host.trim_matches(['[', ']']).to_owned(), port }
    }

    pub(crate) fn of(uri: &Uri) -> Self {
        let usual = if uri.scheme_str() == Some("http") { 80 } else { 443 };
        Self::new(uri.host().unwrap_or_default(), uri.port_u16().unwrap_or(usual))
    }

    fn said(&self) -> String {
        let Self { host, port } = self;
        if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
    }

    /// In plain text, without delay: small messages are not held back.
    pub(crate) async fn open(&self) -> Result<TcpStream, Error> {
        let opened = async {
            let tcp = TcpStream::connect((self.host.as_str(), self.port)).await?;
            tcp.set_nodelay(true)?;
            Ok(tcp)
        };
        opened.await.map_err(|source| Error::Connect { to: self.said(), source })
    }

    /// Encrypted, with whoever has a certificate for this name that the configuration trusts.
    pub(crate) async fn secure(
        &self,
        name: ServerName<'static>,
        config: Arc<ClientConfig>,
        trusted: &str,
    ) -> Result<Stream, Error> {
        let handshake = TlsConnector::from(config).connect(name, self.open().await?);
        let (shaken, seen) = watched(timeout(HANDSHAKE_WITHIN, handshake)).await;
        let to = self.said();
        match shaken {
            Ok(Ok(stream)) => Ok(Stream::Tls(Box::new(stream.into()), Recheck::default())),
            Ok(Err(error)) if is_not_tls(&error) => Err(Error::NotTls(format!(
                "{to} does not answer in TLS: an open port is reached by http://, a full one closes at once ({error})"
            ))),
            Ok(Err(error)) => {
                Err(Error::Handshake(format!("{to}: {}", explain(&error, &seen, trusted))))
            }
            Err(_) => {
                let seconds = HANDSHAKE_WITHIN.as_secs();
                Err(Error::Handshake(format!(
                    "{to} has not finished the handshake within {seconds} s"
                )))
            }
        }
    }
}
