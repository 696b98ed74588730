//! A site's own certificate, from its own authority.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use rustls::RootCertStore;
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::sign::CertifiedKey;
use serde::{Deserialize, Serialize};

use crate::error::Error;
use crate::fingerprint::Fingerprint;
use crate::{file, provider};

/// So long before its end a certificate is said to end.
const SOON: Duration = Duration::from_hours(14 * 24);

/// PEM files. They are read again every minute.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SiteFiles {
    /// The node's certificate, followed by any intermediate certificates.
    pub cert_file: PathBuf,
    /// Its private key.
    pub key_file: PathBuf,
    /// The authorities that verify the certificates of other nodes and clients.
    pub ca_file: PathBuf,
}

#[derive(Debug)]
pub(crate) struct Site {
    pub(crate) shown: Arc<CertifiedKey>,
    pub(crate) roots: RootCertStore,
    pub(crate) authorities: Vec<Fingerprint>,
}

impl Site {
    /// What the files held, if it fits together and is in force.
    pub(crate) fn new(
        files: &SiteFiles,
        [cert, key, ca]: [&[u8]; 3],
        now: UnixTime,
    ) -> Result<Self, Error> {
        let chain = certificates(cert).map_err(|error| Error::file(&files.cert_file, &error))?;
        let key = PrivateKeyDer::from_pem_slice(key)
            .map_err(|error| Error::file(&files.key_file, &error))?;
        let shown = CertifiedKey::from_der(chain, key, &provider()).map_err(|error| {
            let cert = files.cert_file.display();
            Error::file(&files.key_file, &format!("it is not the key of {cert}: {error}"))
        })?;
        let (roots, authorities) =
            roots(ca).map_err(|error| Error::file(&files.ca_file, &error))?;
        let site = Self { shown: Arc::new(shown), roots, authorities };
        site.check(now).map_err(|error| {
            let ca = files.ca_file.display();
            Error::file(&files.cert_file, &format!("it does not do with {ca}: {error}"))
        })?;
        Ok(site)
    }

    fn check(&self, now: UnixTime) -> Result<(), rustls::Error> {
        let leaf = ParsedCertificate::try_from(self.shown.end_entity_cert()?)?;
        let between = self.shown.cert.get(1..).unwrap_or_default();
        let algorithms = provider().signature_verification_algorithms.all;
        verify_server_cert_signed_by_trust_anchor(&leaf, &self.roots, between, now, algorithms)
    }

    /// Whether somebody has to see to a new certificate now.
    pub(crate) fn ends_soon(&self, now: UnixTime) -> bool {
        let later = Duration::from_secs(now.as_secs()) + SOON;
        self.check(UnixTime::since_unix_epoch(later)).is_err()
    }
}

/// Reads one after the other, in the order of [`Site::new`].
pub(crate) fn read(files: &SiteFiles) -> Result<Vec<Vec<u8>>, Error> {
    let paths: [&Path; 3] = [&files.cert_file, &files.key_file, &files.ca_file];
    paths.into_iter().map(file::read).collect()
}

pub(crate) fn certificates(pem: &[u8]) -> Result<Vec<CertificateDer<'static>>, Error> {
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem).collect();
    let found = found.map_err(|error| Error::Unusable(error.to_string()))?;
    if found.is_empty() {
        return Err(Error::Unusable("there is no certificate in it".to_owned()));
    }
    Ok(found)
}

/// The authorities in a PEM text.
pub(crate) fn roots(pem: &[u8]) -> Result<(RootCertStore, Vec<Fingerprint>), Error> {
    let mut roots = RootCertStore::empty();
    let mut authorities = Vec::new();
    for certificate in certificates(pem)? {
        authorities.extend(Fingerprint::of(&certificate));
        roots.add(certificate)?;
    }
    Ok((roots, authorities))
}
