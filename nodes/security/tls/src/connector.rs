//! How a client connects.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use hyper_util::rt::TokioIo;
use rustls::ClientConfig;
use tonic::transport::Uri;
use tower::Service;

use crate::acceptor::Protocol;
use crate::credentials::server_name;
use crate::dial::Target;
use crate::error::Error;
use crate::stream::Stream;
use crate::trust::Trust;

/// Connects to ports for clients: for `Endpoint::connect_with_connector_lazy` of tonic with an `https://`
/// address, or by [`Connector::connect`].
#[derive(Clone, Debug)]
pub struct Connector {
    config: Arc<ClientConfig>,
    trusted: Arc<str>,
}

type Connecting<T> = Pin<Box<dyn Future<Output = Result<TokioIo<T>, Error>> + Send>>;

impl Connector {
    pub fn new(trust: &Trust, protocol: Protocol) -> Result<Self, Error> {
        let config = Arc::new(trust.config(protocol.alpn())?);
        Ok(Self { config, trusted: trust.authorities.as_str().into() })
    }

    /// Connects, and checks that the other end has a certificate for this host or address.
    pub async fn connect(&self, host: &str, port: u16) -> Result<Stream, Error> {
        let target = Target::new(host, port);
        let name = server_name(&target.host)?;
        target.secure(name, Arc::clone(&self.config), &self.trusted).await
    }
}

impl Service<Uri> for Connector {
    type Response = TokioIo<Stream>;
    type Error = Error;
    type Future = Connecting<Stream>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Error>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        let connector = self.clone();
        Box::pin(async move {
            let Target { host, port } = Target::of(&uri);
            connector.connect(&host, port).await.map(TokioIo::new)
        })
    }
}
