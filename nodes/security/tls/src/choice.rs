//! Which certificate a port shows when it has the site's beside the cluster's.

use std::sync::Arc;

use rustls::client::verify_server_name;
use rustls::server::{ClientHello, ParsedCertificate, ResolvesServerCert};
use rustls::sign::CertifiedKey;

use crate::credentials::server_name;
use crate::fingerprint::Fingerprint;

/// A client that trusts a whole bundle of authorities names only the last ones.
const HINTS_MAX: usize = 8;

/// Names that hearth's clients add to their ALPN protocols, to say whom they trust. No server selects one.
pub(crate) fn hints(authorities: &[Fingerprint]) -> Vec<Vec<u8>> {
    let last = authorities.iter().rev().take(HINTS_MAX);
    last.map(|authority| format!("hearth-ca/{authority}").into_bytes()).collect()
}

/// Shows the site's certificate for the names that it has, unless the client trusts the cluster's authority.
#[derive(Debug)]
pub(crate) struct Choice {
    pub(crate) cluster: Arc<CertifiedKey>,
    pub(crate) site: Arc<CertifiedKey>,
    /// The [`hints`] of the cluster's authorities.
    pub(crate) hints: Vec<Vec<u8>>,
    /// The port's names. A client that calls an IP address does not say which.
    pub(crate) names: Vec<String>,
}

impl Choice {
    fn site_has(&self, name: &str) -> bool {
        let leaf = self.site.cert.first().and_then(|leaf| ParsedCertificate::try_from(leaf).ok());
        let both = leaf.zip(server_name(name).ok());
        both.is_some_and(|(leaf, name)| verify_server_name(&leaf, &name).is_ok())
    }
}

impl ResolvesServerCert for Choice {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let mut offered = hello.alpn().into_iter().flatten();
        let trusts_cluster = offered.any(|name| self.hints.iter().any(|hint| hint == name));
        let is_named = match hello.server_name() {
            Some(name) => self.site_has(name),
            None => self
                .names
                .iter()
                .any(|name| name.parse::<std::net::IpAddr>().is_ok() && self.site_has(name)),
        };
        Some(Arc::clone(if is_named && !trusts_cluster { &self.site } else { &self.cluster }))
    }
}
