//! By what people and join lines name an authority.

use std::fmt;
use std::str::FromStr;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::digest::{SHA256, digest};
use rustls::pki_types::CertificateDer;
use webpki::EndEntityCert;

use crate::error::Error;

/// SHA-256 over a public key with its algorithm (`SubjectPublicKeyInfo`), so a certificate that is made
/// anew for the same key keeps it. As text it has 43 letters, digits, `-` and `_`.
#[derive(Clone, Copy, PartialEq, Eq, derive_more::Display)]
#[display("{}", URL_SAFE_NO_PAD.encode(self.0))]
pub struct Fingerprint([u8; 32]);

impl Fingerprint {
    pub(crate) fn of_key(info: &[u8]) -> Self {
        let mut hash = [0; 32];
        hash.copy_from_slice(digest(&SHA256, info).as_ref());
        Self(hash)
    }

    /// Of the key in a certificate; none where that cannot be read.
    pub(crate) fn of(certificate: &CertificateDer<'_>) -> Option<Self> {
        let certificate = EndEntityCert::try_from(certificate).ok()?;
        Some(Self::of_key(&certificate.subject_public_key_info()))
    }
}

impl fmt::Debug for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

impl FromStr for Fingerprint {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let bytes = URL_SAFE_NO_PAD.decode(text).ok().and_then(|bytes| bytes.try_into().ok());
        bytes.map(Self).ok_or_else(|| {
            Error::Unusable("this is no fingerprint of an authority: it has 43 letters".to_owned())
        })
    }
}
