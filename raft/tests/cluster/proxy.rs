//! A way to a node that can be blocked (connections stay open, nothing moves), cut, shut (new
//! connections are closed, too), damaged, and measured.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

pub(crate) struct Proxy {
    pub(crate) address: SocketAddr,
    blocked: watch::Sender<bool>,
    cuts: watch::Sender<u64>,
    shut: Arc<AtomicBool>,
    meter: Arc<Mutex<Meter>>,
}

/// What has gone to the node, and after how many bytes the way is cut.
#[derive(Default)]
struct Meter {
    sent: u64,
    cut_at: VecDeque<u64>,
    /// No way is opened again after a cut.
    shuts: bool,
    /// Where these bytes pass, in either direction, these bits of the last one are flipped.
    spoils: (&'static [u8], u8),
    spoilt: usize,
}

impl Meter {
    fn spoil(&mut self, piece: &mut [u8]) {
        let (bytes, bits) = self.spoils;
        if let Some(at) = piece.windows(bytes.len().max(1)).position(|each| each == bytes) {
            piece[at + bytes.len() - 1] ^= bits;
            self.spoilt += 1;
        }
    }
}

impl Proxy {
    pub(crate) async fn to(target: SocketAddr) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let blocked = watch::Sender::new(false);
        let gate = blocked.subscribe();
        let cuts = watch::Sender::new(0);
        let cut = cuts.clone();
        let shut = Arc::new(AtomicBool::new(false));
        let shutting = shut.clone();
        let meter = Arc::new(Mutex::new(Meter::default()));
        let metered = meter.clone();
        tokio::spawn(async move {
            while let Ok((near, _)) = listener.accept().await {
                if shutting.load(Ordering::Relaxed) {
                    continue;
                }
                let gate = gate.clone();
                let meter = metered.clone();
                let cutting = cut.clone();
                let shutting = shutting.clone();
                let mut cut = cut.subscribe();
                tokio::spawn(async move {
                    let far = TcpStream::connect(target).await?;
                    let (near_read, near_write) = near.into_split();
                    let (far_read, far_write) = far.into_split();
                    let count = |piece: &mut [u8]| {
                        let mut meter = meter.lock();
                        meter.spoil(piece);
                        meter.sent += piece.len() as u64;
                        if meter.cut_at.front().is_some_and(|at| meter.sent >= *at) {
                            meter.cut_at.pop_front();
                            shutting.fetch_or(meter.shuts, Ordering::Relaxed);
                            cutting.send_modify(|cuts| *cuts += 1);
                        }
                    };
                    tokio::select! {
                        done = pump(near_read, far_write, gate.clone(), count) => done,
                        done = pump(far_read, near_write, gate, |piece| meter.lock().spoil(piece)) => done,
                        _ = cut.changed() => Ok(()),
                    }
                });
            }
        });
        Self { address, blocked, cuts, shut, meter }
    }

    /// Closes every connection each time so many bytes have gone to the node in all.
    pub(crate) fn cut_at(&self, bytes: impl IntoIterator<Item = u64>) {
        self.meter.lock().cut_at.extend(bytes);
    }

    /// Shuts the way once so many bytes have gone to the node.
    pub(crate) fn shut_at(&self, bytes: u64) {
        let mut meter = self.meter.lock();
        meter.cut_at.push_back(bytes);
        meter.shuts = true;
    }

    /// Bytes that have gone to the node, and cuts that are still to come.
    pub(crate) fn sent(&self) -> (u64, usize) {
        let meter = self.meter.lock();
        (meter.sent, meter.cut_at.len())
    }

    /// Damages these bytes wherever they pass from now on, or nothing.
    pub(crate) fn spoil(&self, bytes: &'static [u8], bits: u8) {
        self.meter.lock().spoils = (bytes, bits);
    }

    /// How often that has happened.
    pub(crate) fn spoilt(&self) -> usize {
        self.meter.lock().spoilt
    }

    /// Closes every connection.
    pub(crate) fn cut(&self) {
        self.cuts.send_modify(|cuts| *cuts += 1);
    }

    /// Closes every connection, also each new one until it is opened again.
    pub(crate) fn shut(&self, shut: bool) {
        self.shut.store(shut, Ordering::Relaxed);
        self.cut();
    }

    pub(crate) fn block(&self, blocked: bool) {
        self.blocked.send_replace(blocked);
    }
}

async fn pump(
    mut from: impl AsyncReadExt + Unpin,
    mut to: impl AsyncWriteExt + Unpin,
    mut gate: watch::Receiver<bool>,
    see: impl Fn(&mut [u8]),
) -> std::io::Result<()> {
    let mut buffer = vec![0; 64 << 10];
    loop {
        let read = from.read(&mut buffer).await?;
        if gate.wait_for(|blocked| !*blocked).await.is_err() || read == 0 {
            return Ok(());
        }
        see(&mut buffer[..read]);
        to.write_all(&buffer[..read]).await?;
    }
}
