//! A site's own certificate, from its own authority.

use std::path::PathBuf;
use std::sync::Arc;

use rustls::RootCertStore;
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::sign::CertifiedKey;
use serde::{Deserialize, Serialize};
use webpki::EndEntityCert;

use crate::error::Error;
use crate::expiry::{Expiry, not_after};
use crate::fingerprint::Fingerprint;
use crate::issuer::NODES;
use crate::{file, provider};

/// PEM files. They are read again every second.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SiteFiles {
    /// The node's certificate, followed by any intermediate certificates.
    pub cert_file: PathBuf,
    /// Its private key.
    pub key_file: PathBuf,
    /// The authorities that verify this certificate and those of clients. Required if nodes use the certificate among
    /// themselves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca_file: Option<PathBuf>,
}

impl SiteFiles {
    /// Whether the certificate has a node's name, so that nodes use it among themselves too.
    pub fn is_for_nodes(&self) -> bool {
        let chain = file::read(&self.cert_file).and_then(|text| certificates(&text));
        let names = dns_names(&chain.unwrap_or_default());
        names.iter().any(|name| name.rsplit_once('.').is_some_and(|(_, last)| last == NODES))
    }
}

/// The host names in the first certificate of a chain.
pub(crate) fn dns_names(chain: &[CertificateDer<'_>]) -> Vec<String> {
    let leaf = chain.first().and_then(|leaf| EndEntityCert::try_from(leaf).ok());
    leaf.iter().flat_map(|leaf| leaf.valid_dns_names()).map(str::to_owned).collect()
}

#[derive(Debug)]
pub(crate) struct Site {
    pub(crate) shown: Arc<CertifiedKey>,
    pub(crate) roots: RootCertStore,
    pub(crate) authorities: Vec<Fingerprint>,
    pub(crate) expiries: Vec<Expiry>,
}

impl Site {
    /// What the files held, if it fits together and is in force.
    pub(crate) fn new(
        files: &SiteFiles,
        [cert, key, ca]: [&[u8]; 3],
        now: UnixTime,
    ) -> Result<Self, Error> {
        let chain = certificates(cert).map_err(|error| Error::file(&files.cert_file, &error))?;
        let expiries = expiries(&chain, &certificates(ca).unwrap_or_default());
        let key = PrivateKeyDer::from_pem_slice(key)
            .map_err(|error| Error::file(&files.key_file, &error))?;
        let shown = CertifiedKey::from_der(chain, key, &provider()).map_err(|error| {
            let cert = files.cert_file.display();
            Error::file(&files.key_file, &format!("it is not the key of {cert}: {error}"))
        })?;
        let shown = Arc::new(shown);
        let Some(ca_file) = &files.ca_file else {
            if expiries.iter().any(|(_, ends_s)| *ends_s < now.as_secs() as i64) {
                return Err(Error::file(&files.cert_file, &"the certificate has expired"));
            }
            let (roots, authorities) = (RootCertStore::empty(), Vec::new());
            return Ok(Self { shown, roots, authorities, expiries });
        };
        let (roots, authorities) = roots(ca).map_err(|error| Error::file(ca_file, &error))?;
        let site = Self { shown, roots, authorities, expiries };
        site.check(now).map_err(|error| {
            let ca = ca_file.display();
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
}

fn expiries(chain: &[CertificateDer<'_>], authorities: &[CertificateDer<'_>]) -> Vec<Expiry> {
    let last = chain.last().and_then(|last| EndEntityCert::try_from(last).ok());
    let has_issued = |authority: &&CertificateDer<'_>| {
        let both = EndEntityCert::try_from(*authority).ok().zip(last.as_ref());
        both.is_some_and(|(authority, last)| authority.subject() == last.issuer())
    };
    let ends = [
        ("site", chain.iter().filter_map(not_after).min()),
        ("site_authority", authorities.iter().filter(has_issued).filter_map(not_after).max()),
    ];
    ends.into_iter().filter_map(|(certificate, ends_s)| Some((certificate, ends_s?))).collect()
}

/// Reads one after the other, in the order of [`Site::new`].
pub(crate) fn read(files: &SiteFiles) -> Result<Vec<Vec<u8>>, Error> {
    let ca = files.ca_file.as_deref().map(file::read).transpose()?;
    Ok(vec![file::read(&files.cert_file)?, file::read(&files.key_file)?, ca.unwrap_or_default()])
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
