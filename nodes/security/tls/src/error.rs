//! What is wrong with a file, a certificate or the other end of a connection.

use std::io;
use std::path::{Path, PathBuf};

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("{}: {said}", file.display())]
    File { file: PathBuf, said: String },
    /// A name, a certificate or a key that does not do, and what would.
    #[error("{0}")]
    Unusable(String),
    #[error("no certificate can be made: {0}")]
    Issue(#[from] rcgen::Error),
    #[error("tls: {0}")]
    Tls(#[from] rustls::Error),
    #[error("tls: {0}")]
    Trust(#[from] rustls::server::VerifierBuilderError),
    #[error("{to} cannot be reached: {source}")]
    Connect { to: String, source: io::Error },
    #[error("{0}")]
    NotTls(String),
    /// Who the other end is, what it has shown and what was wanted.
    #[error("{0}")]
    Handshake(String),
    /// It has said nothing, as those do that only try whether a port is open.
    #[error("the connection was closed without a word")]
    Gone,
}

impl Error {
    pub(crate) fn file(file: &Path, said: &impl ToString) -> Self {
        Self::File { file: file.to_owned(), said: said.to_string() }
    }
}
