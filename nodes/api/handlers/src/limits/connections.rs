//! How many connections a port holds at once. Each takes a file and memory: senders that open them and
//! close none would take both from everybody else, and from the log.

use axum::extract::connect_info::Connected;
use axum::serve::{IncomingStream, Listener};
use futures::StreamExt as _;
use metrics::Scrape;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use tls::{Acceptor, Handshakes, Heard};
use tokio::net::TcpListener;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tonic::transport::server::{Connected as _, TcpConnectInfo, TcpIncoming};

/// Where the other end says nothing for so long it is asked whether it is still there.
const KEEPALIVE: Duration = Duration::from_secs(20);
/// Pause after the system has no further connection to give.
const PAUSE: Duration = Duration::from_secs(1);

/// The ports for senders, callers and analysts. The nodes' own port has as many callers as there are
/// nodes.
#[derive(Debug)]
pub struct Ports {
    pub grpc: Arc<Places>,
    pub flight: Arc<Places>,
    pub http: Arc<Places>,
}

impl Ports {
    /// Each has so many places.
    pub(crate) fn new(most: usize) -> Self {
        let places = |port| Arc::new(Places::new(port, most));
        Self { grpc: places("grpc"), flight: places("flight"), http: places("http") }
    }

    pub fn expose(&self, scrape: &mut Scrape) {
        for places in [&self.grpc, &self.flight, &self.http] {
            let refused = places.refused.load(Ordering::Relaxed);
            scrape.integer("hearth_connections", &[places.port], places.taken());
            scrape.integer("hearth_connections_refused_total", &[places.port], refused);
        }
    }
}

/// The places of one port.
#[derive(Debug)]
pub struct Places {
    port: &'static str,
    most: usize,
    free: Arc<Semaphore>,
    refused: AtomicU64,
    /// The log has a line about it already.
    is_told: AtomicBool,
}

impl Places {
    fn new(port: &'static str, most: usize) -> Self {
        let most = most.min(Semaphore::MAX_PERMITS);
        Self {
            port,
            most,
            free: Arc::new(Semaphore::new(most)),
            refused: AtomicU64::new(0),
            is_told: AtomicBool::new(false),
        }
    }

    fn taken(&self) -> u64 {
        (self.most - self.free.available_permits()) as u64
    }

    /// Without a place the connection is closed: its client learns at once that it should go elsewhere.
    fn admit(&self) -> Option<OwnedSemaphorePermit> {
        if let Ok(place) = Arc::clone(&self.free).try_acquire_owned() {
            // At the limit they come and go: the next line is for the next time that it fills up.
            if self.free.available_permits() > self.most / 10 {
                self.is_told.store(false, Ordering::Relaxed);
            }
            return Some(place);
        }
        self.refused.fetch_add(1, Ordering::Relaxed);
        if !self.is_told.swap(true, Ordering::Relaxed) {
            let (port, most) = (self.port, self.most);
            tracing::warn!(
                port,
                most,
                "the port is full, further connections are closed at once: limits.connections_per_port"
            );
        }
        None
    }
}

/// A port that takes no more connections than it has places.
#[derive(Debug)]
pub struct Port {
    incoming: TcpIncoming,
    places: Arc<Places>,
    /// A connection has its place while it still shakes hands.
    handshakes: Handshakes<OwnedSemaphorePermit>,
}

impl Port {
    pub fn new(listener: TcpListener, places: &Arc<Places>, acceptor: Arc<Acceptor>) -> Self {
        // Small answers are not held back, and an end that has vanished gives its place back.
        let incoming = TcpIncoming::from(listener)
            .with_nodelay(Some(true))
            .with_keepalive(Some(KEEPALIVE))
            .with_keepalive_interval(Some(KEEPALIVE));
        Self { incoming, places: Arc::clone(places), handshakes: Handshakes::new(acceptor) }
    }

    async fn next(&mut self) -> io::Result<Heard> {
        loop {
            tokio::select! {
                biased;
                (mut stream, place) = self.handshakes.next() => {
                    stream.hold(place);
                    return Ok(stream);
                }
                accepted = self.incoming.next() => {
                    // A listener never ends.
                    let stream = accepted.ok_or(ErrorKind::NotConnected)??;
                    if let Some(place) = self.places.admit() {
                        self.handshakes.begin(stream, place);
                    }
                }
            }
        }
    }
}

impl Listener for Port {
    type Io = Heard;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (Heard, SocketAddr) {
        loop {
            match self.next().await {
                Ok(connection) => {
                    // One that has gone already has no address.
                    if let Ok(address) = connection.tcp().peer_addr() {
                        return (connection, address);
                    }
                }
                Err(error) if error.kind() == ErrorKind::ConnectionAborted => {}
                Err(error) => {
                    tracing::error!(port = self.places.port, %error, "no connection can be taken");
                    tokio::time::sleep(PAUSE).await;
                }
            }
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.incoming.local_addr()
    }
}

/// Both ends of a connection, as each call on it knows them.
#[derive(Clone, Debug)]
pub struct Ends {
    pub tcp: TcpConnectInfo,
    /// Where it comes from, and what it has shown.
    pub end: tls::Caller,
    pub is_encrypted: bool,
}

impl Ends {
    pub fn of(connection: &Heard) -> Self {
        Self {
            tcp: connection.tcp().connect_info(),
            end: connection.caller(),
            is_encrypted: connection.is_encrypted(),
        }
    }
}

/// Both ends of a connection, as gRPC's calls have them.
#[derive(Clone, Debug)]
pub struct CameFrom(pub Ends);

impl Connected<IncomingStream<'_, Port>> for CameFrom {
    fn connect_info(stream: IncomingStream<'_, Port>) -> Self {
        Self(Ends::of(stream.io()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::io::AsyncReadExt as _;
    use tokio::net::TcpStream;

    #[tokio::test]
    async fn a_full_port_closes_new_connections_until_an_old_one_has_gone() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let ports = Ports::new(1);
        let mut port = Port::new(listener, &ports.http, Arc::new(Acceptor::open()));
        let _first = TcpStream::connect(address).await.unwrap();
        let held = port.next().await.unwrap();
        let next = tokio::spawn(async move { port.next().await });
        let mut second = TcpStream::connect(address).await.unwrap();
        assert!(matches!(second.read(&mut [0]).await, Ok(0) | Err(_)));
        let mut scrape = Scrape::default();
        ports.expose(&mut scrape);
        let said = scrape.into_text("g");
        for line in [
            "hearth_connections{group=\"g\",port=\"http\"} 1\n",
            "hearth_connections_refused_total{group=\"g\",port=\"http\"} 1\n",
            "hearth_connections{group=\"g\",port=\"grpc\"} 0\n",
        ] {
            assert!(said.contains(line), "{said}");
        }
        drop(held);
        let _third = TcpStream::connect(address).await.unwrap();
        next.await.unwrap().unwrap();
        assert_eq!(ports.http.taken(), 0);
    }
}
