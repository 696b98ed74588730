//! Many handshakes at once: a client that says nothing holds up nobody.

use std::collections::VecDeque;
use std::future::pending;
use std::sync::Arc;

use tokio::net::TcpStream;
use tokio::task::{AbortHandle, JoinSet};

use crate::acceptor::Acceptor;
use crate::heard::Heard;
use crate::stream::Stream;

/// One takes two ways there and back, so whoever is the oldest of so many says nothing.
const UNDER_WAY_MAX: usize = 1024;

/// Turns the sockets that a listener accepts into connections. Whatever belongs to a socket, such as its place
/// among those of the port, comes back with its connection, or is dropped with it.
///
/// ```text
/// loop {
///     tokio::select! {
///         accepted = listener.accept() => handshakes.begin(accepted?.0, place),
///         (stream, place) = handshakes.next() => return Ok((stream, place)),
///     }
/// }
/// ```
#[derive(Debug)]
pub struct Handshakes<T> {
    acceptor: Arc<Acceptor>,
    ready: VecDeque<(Stream, T)>,
    under_way: JoinSet<Option<(Stream, T)>>,
    begun: VecDeque<AbortHandle>,
    most: usize,
}

impl<T: Send + 'static> Handshakes<T> {
    pub fn new(acceptor: Arc<Acceptor>) -> Self {
        Self::at_most(UNDER_WAY_MAX, acceptor)
    }

    pub(crate) fn at_most(most: usize, acceptor: Arc<Acceptor>) -> Self {
        let (ready, begun) = (VecDeque::new(), VecDeque::new());
        Self { acceptor, ready, under_way: JoinSet::new(), begun, most }
    }

    pub fn begin(&mut self, tcp: TcpStream, with: T) {
        if self.acceptor.is_open() {
            self.ready.push_back((self.acceptor.plain(tcp), with));
            return;
        }
        if self.begun.len() >= self.most {
            self.begun.retain(|task| !task.is_finished());
        }
        if self.begun.len() >= self.most
            && let Some(oldest) = self.begun.pop_front()
        {
            oldest.abort();
            self.acceptor.crowded_out();
        }
        let acceptor = Arc::clone(&self.acceptor);
        self.begun
            .push_back(self.under_way.spawn(async move {
                acceptor.accept(tcp).await.ok().map(|stream| (stream, with))
            }));
    }

    /// The next connection that is ready. May be dropped and called again at any time; waits for ever while no
    /// handshake is under way.
    pub async fn next(&mut self) -> (Heard, T) {
        let (stream, with) = self.finished().await;
        (stream.into(), with)
    }

    async fn finished(&mut self) -> (Stream, T) {
        if let Some(ready) = self.ready.pop_front() {
            return ready;
        }
        loop {
            match self.under_way.join_next().await {
                Some(Ok(Some(ready))) => return ready,
                Some(Ok(None) | Err(_)) => {}
                None => return pending().await,
            }
        }
    }
}
