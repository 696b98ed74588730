//! Both ends of connections over loopback.

mod changes;
mod peers;
mod ports;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use crate::{Acceptor, Authority, Connector, Credentials, Error, Handshakes, Protocol, Source};
use crate::{Stream, Trust};

/// Far above what anything here takes, below what a silent client is given.
const SOON: Duration = Duration::from_secs(8);

/// A cluster's file, and what one of its nodes makes of it.
struct Cluster {
    authority: Authority,
    credentials: Arc<Credentials>,
    path: PathBuf,
    _folder: TempDir,
}

impl Cluster {
    fn new(id: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("cluster.pem");
        let authority = Authority::create(id).unwrap();
        authority.write(&path).unwrap();
        let credentials = open(&path);
        Self { authority, credentials, path, _folder: folder }
    }

    fn trust(&self) -> Trust {
        Trust::from_pem(self.authority.certificates_pem().as_bytes()).unwrap()
    }
}

fn open(path: &Path) -> Arc<Credentials> {
    Credentials::open(Source::Cluster(path.to_owned())).unwrap()
}

fn client(trust: &Trust) -> Connector {
    Connector::new(trust, Protocol::Http1).unwrap()
}

/// The number of a port that says again what it hears.
async fn echo(acceptor: &Arc<Acceptor>) -> u16 {
    serve("127.0.0.1", Handshakes::new(Arc::clone(acceptor))).await
}

async fn serve(address: &str, mut handshakes: Handshakes<()>) -> u16 {
    let listener = TcpListener::bind((address, 0)).await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        loop {
            tokio::select! {
                accepted = listener.accept() => handshakes.begin(accepted.unwrap().0, ()),
                (stream, ()) = handshakes.next() => {
                    let (mut from, mut to) = tokio::io::split(stream);
                    tokio::spawn(async move { tokio::io::copy(&mut from, &mut to).await });
                }
            }
        }
    });
    port
}

async fn is_answered(stream: &mut Stream) -> bool {
    let answered = async {
        stream.write_all(b"hello").await?;
        stream.flush().await?;
        let mut answer = [0; 5];
        stream.read_exact(&mut answer).await?;
        Ok::<_, std::io::Error>(answer == *b"hello")
    };
    tokio::time::timeout(SOON, answered).await.is_ok_and(|answered| answered.unwrap_or(false))
}

/// What a port that shakes hands with one client makes of it, and what the client does.
async fn meet<F: Future<Output = Result<Stream, Error>>>(
    acceptor: &Acceptor,
    connect: impl FnOnce(u16) -> F,
) -> (Result<Stream, Error>, Result<Stream, Error>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let accepted = async { acceptor.accept(listener.accept().await.unwrap().0).await };
    tokio::join!(accepted, connect(port))
}

async fn tcp(port: u16) -> TcpStream {
    TcpStream::connect(("127.0.0.1", port)).await.unwrap()
}
