//! Certificates of a cluster, and encrypted connections on every port.
//!
//! [`Credentials`] say what this end shows and whom it trusts. An [`Acceptor`] takes connections by them, a
//! [`Connector`] makes some, and [`Peers`] do both between the nodes of a cluster.

mod acceptor;
mod authority;
mod choice;
mod connector;
mod credentials;
mod dial;
mod error;
mod expiry;
mod explain;
mod file;
mod fingerprint;
mod first_words;
mod handshakes;
mod heard;
mod issuer;
mod key_file;
mod lines;
mod peers;
mod plain_text;
mod renewed;
mod seen;
mod site;
mod stream;
mod subject;
#[cfg(test)]
mod tests;
mod trust;
mod way;

pub use acceptor::{Acceptor, Figures, Mode, Protocol};
pub use authority::{Authority, DataKey};
pub use connector::Connector;
pub use credentials::{Credentials, Source};
pub use error::Error;
pub use expiry::Expiry;
pub use fingerprint::Fingerprint;
pub use handshakes::Handshakes;
pub use heard::Heard;
pub use key_file::KeyFile;
pub use peers::{Node, Peers, ToNode, node_name};
pub use site::SiteFiles;
pub use stream::{Caller, Recheck, Stream};
pub use trust::{Trust, fetch_authority};
pub use way::Way;

use std::sync::{Arc, LazyLock};

use rustls::crypto::CryptoProvider;

/// The one provider of this program. It is named in each configuration: a default of the process may be
/// missing, or be another library's.
#[expect(
    deprecated,
    reason = "ring has no post-quantum key exchange, but it is the one cryptography library"
)]
pub fn provider() -> Arc<CryptoProvider> {
    static PROVIDER: LazyLock<Arc<CryptoProvider>> =
        LazyLock::new(|| Arc::new(rustls::crypto::ring::default_provider()));
    Arc::clone(&PROVIDER)
}
