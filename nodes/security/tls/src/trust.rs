//! Whom a client trusts.

use std::path::Path;
use std::sync::Arc;

use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::{verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, Error as RustlsError, RootCertStore,
    SignatureScheme,
};

use crate::acceptor::Protocol;
use crate::authority::certificates_pem;
use crate::choice::hints;
use crate::credentials::server_name;
use crate::dial::Target;
use crate::error::Error;
use crate::explain::listed;
use crate::fingerprint::Fingerprint;
use crate::seen::Noting;
use crate::{file, provider, site};

/// The authorities that a client holds servers to.
#[derive(Clone, Debug)]
pub struct Trust {
    verifier: Arc<dyn ServerCertVerifier>,
    pub(crate) authorities: String,
    hints: Vec<Vec<u8>>,
}

impl Trust {
    /// The certificates in a PEM text: a cluster's authority or a site's.
    pub fn from_pem(text: &[u8]) -> Result<Self, Error> {
        let (roots, authorities) = site::roots(text)?;
        Self::in_roots(Arc::new(roots), &authorities)
    }

    pub fn from_file(path: &Path) -> Result<Self, Error> {
        Self::from_pem(&file::read(path)?).map_err(|error| Error::file(path, &error))
    }

    /// The authority with this fingerprint, which the server shows itself. Whoever has a certificate of it may
    /// be reached under any name: all are nodes of one cluster.
    pub fn fingerprint(fingerprint: Fingerprint) -> Self {
        Self {
            verifier: Arc::new(Pinned(fingerprint)),
            authorities: fingerprint.to_string(),
            hints: hints(&[fingerprint]),
        }
    }

    pub(crate) fn in_roots(
        roots: Arc<RootCertStore>,
        authorities: &[Fingerprint],
    ) -> Result<Self, Error> {
        let verifier = WebPkiServerVerifier::builder_with_provider(roots, provider());
        let verifier = verifier.build()?;
        Ok(Self { verifier, authorities: listed(authorities), hints: hints(authorities) })
    }

    /// Without certificates of its own.
    pub(crate) fn config(&self, alpn: Vec<Vec<u8>>) -> Result<ClientConfig, Error> {
        let mut config = ClientConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()?
            .dangerous()
            .with_custom_certificate_verifier(self.noting())
            .with_no_client_auth();
        config.alpn_protocols = alpn;
        config.alpn_protocols.extend(self.hints.iter().cloned());
        Ok(config)
    }

    pub(crate) fn noting(&self) -> Arc<dyn ServerCertVerifier> {
        Arc::new(Noting(Arc::clone(&self.verifier)))
    }
}

/// Fetches the authority with this fingerprint from a node, as PEM: what a client keeps when it signs in, and
/// what a newcomer checks before it tells its secret.
pub async fn fetch_authority(
    host: &str,
    port: u16,
    fingerprint: Fingerprint,
) -> Result<String, Error> {
    let trust = Trust::fingerprint(fingerprint);
    let config = Arc::new(trust.config([Protocol::Http2.alpn(), Protocol::Http1.alpn()].concat())?);
    let target = Target::new(host, port);
    let stream = target.secure(server_name(&target.host)?, config, &trust.authorities).await?;
    let mut shown = stream.certificates().unwrap_or_default().iter().skip(1);
    // The last one is self-signed. OpenSSL cannot use those before it, which older authorities signed.
    let own = shown.rfind(|each| Fingerprint::of(each) == Some(fingerprint));
    Ok(certificates_pem(own.into_iter()))
}

#[derive(Debug)]
struct Pinned(Fingerprint);

impl ServerCertVerifier for Pinned {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, RustlsError> {
        let authority = intermediates.iter().find(|each| Fingerprint::of(each) == Some(self.0));
        let authority = authority.ok_or(CertificateError::UnknownIssuer)?;
        let mut roots = RootCertStore::empty();
        roots.add(authority.clone())?;
        let leaf = ParsedCertificate::try_from(end_entity)?;
        let algorithms = provider().signature_verification_algorithms.all;
        verify_server_cert_signed_by_trust_anchor(&leaf, &roots, intermediates, now, algorithms)?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, RustlsError> {
        let algorithms = provider().signature_verification_algorithms;
        verify_tls12_signature(message, cert, dss, &algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, RustlsError> {
        let algorithms = provider().signature_verification_algorithms;
        verify_tls13_signature(message, cert, dss, &algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        provider().signature_verification_algorithms.supported_schemes()
    }
}
