//! The answer for whoever speaks plain text to a port that takes TLS alone, in the words of their protocol.

use std::io;
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;

const SAID: &str =
    "this port takes TLS only: use https://, and the cluster's authority to check it";
/// How a client of HTTP/2 begins.
const HTTP2: &[u8] = b"PRI * HTTP/2";
/// GOAWAY with it says that the connection is not safe enough.
const INADEQUATE_SECURITY: u32 = 0xc;
/// Closed with bytes unread, a connection is reset and its answer may be lost.
const READ_ON: Duration = Duration::from_secs(1);

pub(crate) async fn turn_away(mut tcp: TcpStream) -> io::Result<()> {
    let mut bytes = [0; 4096];
    let read = tcp.read(&mut bytes).await?;
    let answer = if bytes[..read].starts_with(HTTP2) { http2() } else { http1() };
    tcp.write_all(&answer).await?;
    tcp.shutdown().await?;
    let rest = async { while tcp.read(&mut bytes).await.is_ok_and(|read| read > 0) {} };
    // Whoever goes on for longer has had the time to read the answer.
    drop(timeout(READ_ON, rest).await);
    Ok(())
}

fn http1() -> Vec<u8> {
    let length = SAID.len() + 1;
    format!(
        "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\n\
         Content-Length: {length}\r\nConnection: close\r\n\r\n{SAID}\n"
    )
    .into_bytes()
}

/// An empty frame of settings, with which every server begins, and a GOAWAY with the text.
fn http2() -> Vec<u8> {
    let settings = [0, 0, 0, 4, 0, 0, 0, 0, 0];
    let length = (SAID.len() + 8) as u32;
    let [_, length @ ..] = length.to_be_bytes();
    let head = [7, 0, 0, 0, 0, 0];
    let last_stream = [0; 4];
    let reason = INADEQUATE_SECURITY.to_be_bytes();
    [&settings[..], &length, &head, &last_stream, &reason, SAID.as_bytes()].concat()
}
