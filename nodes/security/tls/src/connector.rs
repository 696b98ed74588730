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
use crate::credentials::{Credentials, server_name};
use crate::dial::Target;
use crate::error::Error;
use crate::renewed::Renewed;
use crate::stream::Stream;
use crate::trust::Trust;

/// Connects to ports for clients: for `Endpoint::connect_with_connector_lazy` of tonic with an `https://`
/// address, or by [`Connector::connect`].
#[derive(Clone, Debug)]
pub struct Connector(Configs);

#[derive(Clone, Debug)]
enum Configs {
    Fixed(Arc<ClientConfig>, Arc<str>),
    Renewed(Arc<Renewed<ClientConfig>>),
}

type Connecting<T> = Pin<Box<dyn Future<Output = Result<TokioIo<T>, Error>> + Send>>;

impl Connector {
    pub fn new(trust: &Trust, protocol: Protocol) -> Result<Self, Error> {
        let config = Arc::new(trust.config(protocol.alpn())?);
        Ok(Self(Configs::Fixed(config, trust.authorities.as_str().into())))
    }

    /// For a node that calls the ports of others: it trusts whom its credentials trust at the time.
    pub fn of_node(credentials: &Arc<Credentials>, protocol: Protocol) -> Result<Self, Error> {
        let configs = Renewed::new(credentials, move |held, _| {
            Trust::in_roots(Arc::clone(&held.roots), &held.authorities)?.config(protocol.alpn())
        })?;
        Ok(Self(Configs::Renewed(Arc::new(configs))))
    }

    /// Connects, and checks that the other end has a certificate for this host or address.
    pub async fn connect(&self, host: &str, port: u16) -> Result<Stream, Error> {
        let target = Target::new(host, port);
        let name = server_name(&target.host)?;
        match &self.0 {
            Configs::Fixed(config, trusted) => {
                target.secure(name, Arc::clone(config), trusted).await
            }
            Configs::Renewed(configs) => {
                target.secure(name, configs.config(), &configs.trusted()).await
            }
        }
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
