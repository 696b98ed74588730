//! An HTTP request that is written by hand.

use crate::support::local::Process;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

/// Status and head of a request with a body.
pub(crate) async fn post(
    node: &Process,
    path: &str,
    body: impl AsRef<[u8]>,
    more: &str,
) -> (u16, String) {
    let body = body.as_ref();
    let mut stream = tokio::net::TcpStream::connect(&node.member.http).await.unwrap();
    let length = body.len();
    let head = format!(
        "POST {path} HTTP/1.1\r\nhost: h\r\nconnection: close\r\ncontent-length: {length}\r\n{more}\r\n"
    );
    stream.write_all(head.as_bytes()).await.unwrap();
    // Who is turned away before the body is read may find the door closed.
    let _ = stream.write_all(body).await;
    let mut answer = String::new();
    let _ = stream.read_to_string(&mut answer).await;
    let status = answer.split(' ').nth(1).and_then(|code| code.parse().ok());
    (status.unwrap_or(0), answer)
}
