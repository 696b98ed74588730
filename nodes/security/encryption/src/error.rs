//! Why something sealed cannot be read, or not be written.

use std::io;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// Somebody reads without any keys.
    #[error(
        "sealed with key {0}: the file with the cluster's keys (cluster.pem) is needed to read it"
    )]
    Locked(u32),
    #[error("sealed with key {0}, which cluster.pem does not have")]
    NoKey(u32),
    /// The number is there, and its key is that of another cluster.
    #[error("sealed with another key {0} than cluster.pem has")]
    OtherKey(u32),
    #[error("sealed in {what} {number}, which this program does not know; use a newer one")]
    Newer { what: &'static str, number: u8 },
    #[error("{what}")]
    Damaged {
        /// Where the part of the file begins that cannot be trusted; 0 in a frame.
        offset: u64,
        what: String,
    },
    #[error("data keys: {0}")]
    Keyring(String),
    #[error("a sealed file has no room for more than 128 TiB")]
    TooLong,
    #[error("the system gives no random numbers, so nothing can be sealed")]
    NoRandom,
}

impl Error {
    pub(crate) fn damaged(offset: u64, what: impl Into<String>) -> Self {
        Self::Damaged { offset, what: what.into() }
    }
}

impl From<Error> for io::Error {
    fn from(error: Error) -> Self {
        let kind = match error {
            Error::Damaged { .. } => io::ErrorKind::InvalidData,
            _ => io::ErrorKind::Other,
        };
        Self::new(kind, error)
    }
}
