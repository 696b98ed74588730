//! A connection, plain or encrypted.

use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use rustls::pki_types::CertificateDer;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::TlsStream;
use tonic::transport::server::Connected;

use crate::credentials::{Credentials, is_trusted};

#[derive(Debug)]
pub enum Stream {
    Plain(TcpStream),
    Tls(Box<TlsStream<TcpStream>>, Recheck),
}

/// Ends an accepted connection once the authority of the caller's certificate is retired.
#[derive(Debug, Default)]
pub struct Recheck(Option<(Arc<Credentials>, u64)>);

impl Recheck {
    /// Made before the handshake, so that no change is missed.
    pub(crate) fn new(credentials: &Arc<Credentials>) -> Self {
        Self(Some((Arc::clone(credentials), credentials.version())))
    }
}

/// Who is at the other end, as each request on the connection knows it.
#[derive(Clone, Debug)]
pub struct Caller {
    pub address: Option<SocketAddr>,
    /// What it has shown, and what was checked: its own first. Nothing in plain text, or from those that have
    /// none.
    pub certificates: Option<Arc<[CertificateDer<'static>]>>,
}

impl Stream {
    fn rechecked(&mut self) -> io::Result<&mut Self> {
        if let Self::Tls(stream, Recheck(Some((credentials, checked)))) = self {
            let version = credentials.version();
            if version != *checked {
                let chain = stream.get_ref().1.peer_certificates();
                if chain.is_some_and(|chain| !is_trusted(&credentials.client_roots(), chain)) {
                    let said = "the caller's certificate is no longer trusted";
                    return Err(io::Error::new(io::ErrorKind::ConnectionAborted, said));
                }
                *checked = version;
            }
        }
        Ok(self)
    }

    pub fn tcp(&self) -> &TcpStream {
        match self {
            Self::Plain(tcp) => tcp,
            Self::Tls(stream, _) => stream.get_ref().0,
        }
    }

    pub fn is_encrypted(&self) -> bool {
        matches!(self, Self::Tls(..))
    }

    /// What the other end has shown: its own first.
    pub fn certificates(&self) -> Option<&[CertificateDer<'static>]> {
        match self {
            Self::Plain(_) => None,
            Self::Tls(stream, _) => stream.get_ref().1.peer_certificates(),
        }
    }

    pub fn caller(&self) -> Caller {
        Caller {
            address: self.tcp().peer_addr().ok(),
            certificates: self.certificates().map(Arc::from),
        }
    }
}

impl Connected for Stream {
    type ConnectInfo = Caller;

    fn connect_info(&self) -> Caller {
        self.caller()
    }
}

impl AsyncRead for Stream {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match self.get_mut().rechecked()? {
            Self::Plain(stream) => Pin::new(stream).poll_read(context, into),
            Self::Tls(stream, _) => Pin::new(stream).poll_read(context, into),
        }
    }
}

impl AsyncWrite for Stream {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut().rechecked()? {
            Self::Plain(stream) => Pin::new(stream).poll_write(context, bytes),
            Self::Tls(stream, _) => Pin::new(stream).poll_write(context, bytes),
        }
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut().rechecked()? {
            Self::Plain(stream) => Pin::new(stream).poll_write_vectored(context, parts),
            Self::Tls(stream, _) => Pin::new(stream).poll_write_vectored(context, parts),
        }
    }

    fn is_write_vectored(&self) -> bool {
        match self {
            Self::Plain(stream) => stream.is_write_vectored(),
            Self::Tls(stream, _) => stream.is_write_vectored(),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(stream) => Pin::new(stream).poll_flush(context),
            Self::Tls(stream, _) => Pin::new(stream).poll_flush(context),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(stream) => Pin::new(stream).poll_shutdown(context),
            Self::Tls(stream, _) => Pin::new(stream).poll_shutdown(context),
        }
    }
}
