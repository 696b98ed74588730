//! How one end reaches ports of a cluster, for everything that speaks gRPC or Flight.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use hyper_util::rt::TokioIo;
use rustls::ClientConfig;
use tonic::transport::{Channel, Endpoint, Uri};
use tower::Service;

use crate::acceptor::{Mode, Protocol};
use crate::connector::Connector;
use crate::credentials::{Credentials, server_name};
use crate::dial::Target;
use crate::error::Error;
use crate::peers::{client, node_name};
use crate::renewed::Renewed;
use crate::stream::Stream;
use crate::trust::Trust;

/// A frozen or unplugged node closes no connection. During a call it is pinged after this much silence.
const PING_AFTER: Duration = Duration::from_secs(4);
const PING_TIMEOUT: Duration = Duration::from_secs(8);

/// In plain text, unless somebody says otherwise.
#[derive(Clone, Debug, Default)]
pub struct Way(Kind);

#[derive(Clone, Debug, Default)]
enum Kind {
    #[default]
    Plain,
    Client(Connector),
    Node(Arc<Renewed<ClientConfig>>, Mode),
}

impl Way {
    /// Of a client without a certificate.
    pub fn of_client(trust: &Trust) -> Result<Self, Error> {
        Ok(Self(Kind::Client(Connector::new(trust, Protocol::Http2)?)))
    }

    /// Of a node, which shows who it is. While the cluster changes over it takes plain text where nothing else is
    /// spoken.
    pub fn of_node(
        credentials: &Arc<Credentials>,
        mode: Mode,
        (cluster_id, id): (&str, u64),
    ) -> Result<Self, Error> {
        let names = [node_name(cluster_id, id)];
        let configs = Renewed::new(credentials, move |held, now| client(held, &names, now))?;
        Ok(Self(Kind::Node(Arc::new(configs), mode)))
    }

    /// An endpoint for `host:port`. Its calls fail when the node has been silent for 12 seconds.
    pub fn endpoint(&self, address: &str) -> Result<Endpoint, Error> {
        let scheme = if matches!(self.0, Kind::Plain) { "http" } else { "https" };
        let endpoint = Endpoint::from_shared(format!("{scheme}://{address}"))
            .map_err(|_| Error::Unusable(format!("{address:?} is no address: write host:port")))?;
        Ok(endpoint
            .connect_timeout(PING_AFTER + PING_TIMEOUT)
            .http2_keep_alive_interval(PING_AFTER)
            .keep_alive_timeout(PING_TIMEOUT))
    }

    /// Connects when it is first used.
    pub fn lazily(&self, endpoint: &Endpoint) -> Channel {
        match &self.0 {
            Kind::Plain => endpoint.connect_lazy(),
            _ => endpoint.connect_with_connector_lazy(self.clone()),
        }
    }

    /// Connects now.
    #[macros::boxed]
    pub async fn connect(&self, endpoint: &Endpoint) -> Result<Channel, tonic::transport::Error> {
        match &self.0 {
            Kind::Plain => endpoint.connect().await,
            _ => endpoint.connect_with_connector(self.clone()).await,
        }
    }

    async fn open(&self, target: &Target) -> Result<Stream, Error> {
        match &self.0 {
            Kind::Plain => target.open().await.map(Stream::Plain),
            Kind::Client(connector) => connector.connect(&target.host, target.port).await,
            Kind::Node(configs, mode) => {
                let name = server_name(&target.host)?;
                let shaken = target.secure(name, configs.config(), &configs.trusted()).await;
                match shaken {
                    Err(Error::NotTls(_)) if *mode == Mode::Transitional => {
                        target.open().await.map(Stream::Plain)
                    }
                    shaken => shaken,
                }
            }
        }
    }
}

type Opening = Pin<Box<dyn Future<Output = Result<TokioIo<Stream>, Error>> + Send>>;

impl Service<Uri> for Way {
    type Response = TokioIo<Stream>;
    type Error = Error;
    type Future = Opening;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Error>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, uri: Uri) -> Opening {
        let way = self.clone();
        Box::pin(async move { way.open(&Target::of(&uri)).await.map(TokioIo::new) })
    }
}
