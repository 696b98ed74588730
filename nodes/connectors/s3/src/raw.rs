//! Requests that `object_store` has no call for.

use crate::failure::Failure;
use crate::{RETRY, S3, object_key};
use bytes::Bytes;
use http::{Method, Request, Response};
use std::fmt::Write as _;
use std::time::Instant;
use warehouse::FileFault;

#[derive(Default)]
pub(super) struct Raw<'a> {
    pub(super) method: Method,
    /// Of an object; none for the bucket itself.
    pub(super) path: Option<&'a str>,
    pub(super) query: &'a [(&'a str, &'a str)],
    pub(super) content: Bytes,
    /// How much of the response is read.
    pub(super) body_max: u64,
}

impl S3 {
    /// The key of an object, with the configured prefix.
    pub(super) fn key(&self, path: &str) -> Result<String, Failure> {
        let key = object_key(&self.config.prefix, path);
        key.map(String::from).map_err(|error| Failure::Transport(error.to_string()))
    }

    /// Signs and retries like the other requests. Blocks.
    pub(super) fn send(&self, raw: &Raw<'_>) -> Result<Response<Vec<u8>>, Failure> {
        let mut url = self.endpoint.clone();
        if !self.config.virtual_host {
            url = format!("{url}/{}", self.config.name);
        }
        let key = raw.path.map(|path| self.key(path)).transpose()?.unwrap_or_default();
        if self.config.virtual_host || !key.is_empty() {
            url = format!("{url}/{}", encode(&key).replace("%2F", "/"));
        }
        for (at, (name, value)) in raw.query.iter().enumerate() {
            url = format!("{url}{}{name}={}", if at == 0 { '?' } else { '&' }, encode(value));
        }
        let request = Request::builder().method(raw.method.clone()).uri(url).body(());
        let head = request.map_err(|error| Failure::Transport(error.to_string()))?.into_parts().0;
        let (_, transport) = self.transport(raw.body_max)?;
        let (begun, mut pause, mut retries) = (Instant::now(), RETRY.backoff.init_backoff, 0);
        loop {
            match transport.exchange(head.clone(), &raw.content) {
                Err(failure)
                    if failure.fault() == FileFault::Unreachable
                        && retries < RETRY.max_retries
                        && begun.elapsed() < RETRY.retry_timeout => {}
                outcome => return outcome,
            }
            std::thread::sleep(pause);
            pause = pause.mul_f64(RETRY.backoff.base).min(RETRY.backoff.max_backoff);
            retries += 1;
        }
    }
}

/// Percent-encodes as the signature requires.
fn encode(text: &str) -> String {
    text.bytes().fold(String::new(), |mut encoded, byte| {
        if byte.is_ascii_alphanumeric() || b"-_.~".contains(&byte) {
            encoded.push(byte.into());
        } else {
            _ = write!(encoded, "%{byte:02X}");
        }
        encoded
    })
}

pub(super) fn time_us(text: &str) -> Result<i64, Failure> {
    let time = chrono::DateTime::parse_from_rfc3339(text);
    time.map(|time| time.timestamp_micros()).map_err(|_| Failure::Unreadable("date"))
}
