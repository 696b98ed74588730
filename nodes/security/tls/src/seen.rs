//! What the other end has shown, for the message when it is refused: an error of rustls names the reason, not
//! the certificate.

use std::cell::RefCell;
use std::fmt;
use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};
use webpki::EndEntityCert;

use crate::explain::listed;
use crate::fingerprint::Fingerprint;

/// More names of a certificate help nobody.
const NAMES_MAX: usize = 8;

tokio::task_local! {
    static SEEN: RefCell<Seen>;
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Seen {
    names: Vec<String>,
    authorities: Vec<Fingerprint>,
}

impl Seen {
    fn of(leaf: &CertificateDer<'_>, others: &[CertificateDer<'_>]) -> Self {
        let leaf = EndEntityCert::try_from(leaf);
        let names = leaf.iter().flat_map(|leaf| leaf.valid_dns_names().take(NAMES_MAX));
        Self {
            names: names.map(str::to_owned).collect(),
            authorities: others.iter().take(NAMES_MAX).filter_map(Fingerprint::of).collect(),
        }
    }
}

impl fmt::Display for Seen {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = if self.names.is_empty() { "no name".into() } else { self.names.join(", ") };
        write!(f, "a certificate for {names} by authority {}", listed(&self.authorities))
    }
}

/// Runs a handshake, and tells what the other end has shown in it.
pub(crate) async fn watched<F: Future>(handshake: F) -> (F::Output, Seen) {
    let watched = async {
        let outcome = handshake.await;
        (outcome, SEEN.with(RefCell::take))
    };
    SEEN.scope(RefCell::default(), watched).await
}

/// Notes what it is asked about, and leaves the answer to another.
#[derive(Debug)]
pub(crate) struct Noting<V: ?Sized>(pub(crate) Arc<V>);

fn note(leaf: &CertificateDer<'_>, others: &[CertificateDer<'_>]) {
    // Without a handshake that is watched nobody wants to know.
    let _ = SEEN.try_with(|seen| seen.replace(Seen::of(leaf, others)));
}

impl ServerCertVerifier for Noting<dyn ServerCertVerifier> {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        note(end_entity, intermediates);
        self.0.verify_server_cert(end_entity, intermediates, server_name, ocsp_response, now)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls12_signature(message, cert, dss)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls13_signature(message, cert, dss)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_verify_schemes()
    }
}

impl ClientCertVerifier for Noting<dyn ClientCertVerifier> {
    fn offer_client_auth(&self) -> bool {
        self.0.offer_client_auth()
    }

    fn client_auth_mandatory(&self) -> bool {
        self.0.client_auth_mandatory()
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.0.root_hint_subjects()
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        note(end_entity, intermediates);
        self.0.verify_client_cert(end_entity, intermediates, now)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls12_signature(message, cert, dss)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls13_signature(message, cert, dss)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_verify_schemes()
    }
}
