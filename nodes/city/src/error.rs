//! What can go wrong between a district, the bucket and a city.

use std::convert::Infallible;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Store(#[from] s3::StoreError),
    #[error(transparent)]
    Warehouse(#[from] warehouse::Error),
    #[error(transparent)]
    Raft(#[from] raft::Error),
    #[error(transparent)]
    Io(#[from] std::io::Error),
    #[error(transparent)]
    Vault(#[from] replica::identities::Error),
    #[error("a message of another district cannot be read: {0}")]
    Decoding(#[from] postcard::DeserializerError<postcard::UnexpectedEnd, Infallible>),
    #[error("a message to another district cannot be written: {0}")]
    Encoding(#[from] postcard::SerializerError<Infallible, Infallible>),
    #[error("{0}")]
    Refused(String),
}
