//! A connection that somebody else has opened: it ends when nothing is asked on it in time.

use std::io::{self, ErrorKind, IoSlice};
use std::ops::Deref;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::OwnedSemaphorePermit;
use tonic::transport::server::Connected;

use crate::first_words::{FIRST_WORDS_WITHIN, FirstWords};
use crate::stream::{Caller, Stream};

#[derive(Debug)]
pub struct Heard {
    stream: Stream,
    first_words: FirstWords,
    permit: Option<OwnedSemaphorePermit>,
}

impl Heard {
    /// Keeps the permit until the connection is dropped.
    pub fn hold(&mut self, permit: OwnedSemaphorePermit) {
        self.permit = Some(permit);
    }
}

impl From<Stream> for Heard {
    fn from(stream: Stream) -> Self {
        Self { stream, first_words: FirstWords::within(FIRST_WORDS_WITHIN), permit: None }
    }
}

impl Deref for Heard {
    type Target = Stream;

    fn deref(&self) -> &Stream {
        &self.stream
    }
}

impl Connected for Heard {
    type ConnectInfo = Caller;

    fn connect_info(&self) -> Caller {
        self.stream.caller()
    }
}

impl AsyncRead for Heard {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = into.filled().len();
        let read = Pin::new(&mut self.stream).poll_read(context, into);
        match read {
            Poll::Ready(Ok(())) => self.first_words.hear(&into.filled()[before..]),
            Poll::Pending if self.first_words.are_late(context) => {
                return Poll::Ready(Err(ErrorKind::TimedOut.into()));
            }
            _ => {}
        }
        read
    }
}

impl AsyncWrite for Heard {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(context, parts)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
