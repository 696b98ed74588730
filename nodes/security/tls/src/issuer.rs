//! One authority's key, and what it signs.

use std::sync::Arc;
use std::time::Duration;

use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose,
    GeneralSubtree, IsCa, KeyPair, KeyUsagePurpose, NameConstraints, PKCS_ECDSA_P256_SHA256,
    PublicKeyData as _, date_time_ymd,
};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer, UnixTime};

use crate::error::Error;
use crate::fingerprint::Fingerprint;

const DAY: Duration = Duration::from_hours(24);
const AUTHORITY_DAYS: u32 = 3_652;
const LEAF_DAYS: u32 = 90;
/// Gateways must get their alarms through to a node whose clock is far ahead. With [`LEAF_DAYS`] this stays below
/// the 825 days that Apple's systems allow.
pub(crate) const BACKDATED: Duration = Duration::from_hours(700 * 24);
/// Names that nodes have among themselves end with it.
pub(crate) const NODES: &str = "hearth";

/// What a leaf is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// A port for clients.
    Port,
    /// A node, at both ends of a connection to another.
    Node,
}

#[derive(Clone)]
pub(crate) struct Issuer {
    pub(crate) certificate: CertificateDer<'static>,
    pub(crate) fingerprint: Fingerprint,
    key: Arc<KeyPair>,
}

impl Issuer {
    /// A new key with a certificate that it signs itself. With domains, whoever trusts it takes its word for
    /// names in them, for `localhost` and for nodes alone.
    pub(crate) fn create(
        cluster_id: &str,
        domains: &[String],
        now: UnixTime,
    ) -> Result<Self, Error> {
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        let fingerprint = Fingerprint::of_key(&key.subject_public_key_info());
        let mut params = named(cluster_id, fingerprint);
        last(&mut params, now, AUTHORITY_DAYS);
        // One more authority may stand between this one and a leaf: the next one.
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(1));
        if !domains.is_empty() {
            let own = ["localhost".to_owned(), NODES.to_owned()];
            let permitted = domains.iter().cloned().chain(own).map(GeneralSubtree::DnsName);
            params.name_constraints = Some(NameConstraints {
                permitted_subtrees: permitted.collect(),
                excluded_subtrees: Vec::new(),
            });
        }
        let certificate = params.self_signed(&key)?.der().clone();
        Ok(Self { certificate, fingerprint, key: Arc::new(key) })
    }

    /// From its parts, which have to fit each other.
    pub(crate) fn from_parts(certificate: Vec<u8>, key: &[u8]) -> Result<Self, Error> {
        let certificate = CertificateDer::from(certificate);
        let key = KeyPair::try_from(key)?;
        let fingerprint = Fingerprint::of_key(&key.subject_public_key_info());
        if Fingerprint::of(&certificate) != Some(fingerprint) {
            return Err(Error::Unusable("a certificate is not that of the key below it".into()));
        }
        Ok(Self { certificate, fingerprint, key: Arc::new(key) })
    }

    pub(crate) fn key_der(&self) -> Vec<u8> {
        self.key.serialize_der()
    }

    fn signer(&self, cluster_id: &str) -> rcgen::Issuer<'static, &KeyPair> {
        rcgen::Issuer::new(named(cluster_id, self.fingerprint), &self.key)
    }

    /// A certificate for another key than its own, and that key.
    pub(crate) fn leaf(
        &self,
        cluster_id: &str,
        names: &[String],
        purpose: Purpose,
        now: UnixTime,
    ) -> Result<(CertificateDer<'static>, PrivateKeyDer<'static>), Error> {
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        let mut params = CertificateParams::new(names)?;
        params.distinguished_name = DistinguishedName::new();
        params.distinguished_name.push(DnType::OrganizationName, cluster_id);
        params.distinguished_name.push(DnType::CommonName, "hearth node");
        last(&mut params, now, LEAF_DAYS);
        params.is_ca = IsCa::ExplicitNoCa;
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        if purpose == Purpose::Node {
            params.extended_key_usages.push(ExtendedKeyUsagePurpose::ClientAuth);
        }
        let certificate = params.signed_by(&key, &self.signer(cluster_id))?.der().clone();
        Ok((certificate, PrivatePkcs8KeyDer::from(key.serialize_der()).into()))
    }

    /// Says of a newer authority that it is to be trusted, for those who know only this one.
    pub(crate) fn vouch_for(
        &self,
        newer: &Self,
        cluster_id: &str,
        now: UnixTime,
    ) -> Result<CertificateDer<'static>, Error> {
        let mut params = named(cluster_id, newer.fingerprint);
        last(&mut params, now, LEAF_DAYS);
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.use_authority_key_identifier_extension = true;
        Ok(params.signed_by(&*newer.key, &self.signer(cluster_id))?.der().clone())
    }
}

/// The name of an authority. It stands in certificates that last ten years and is made anew from the file for
/// each leaf, so it never changes.
fn named(cluster_id: &str, fingerprint: Fingerprint) -> CertificateParams {
    let mut params = CertificateParams::default();
    let short: String = fingerprint.to_string().chars().take(8).collect();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::OrganizationName, cluster_id);
    params.distinguished_name.push(DnType::CommonName, format!("hearth authority {short}"));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    params
}

fn last(params: &mut CertificateParams, now: UnixTime, days: u32) {
    let epoch = date_time_ymd(1970, 1, 1);
    let now = Duration::from_secs(now.as_secs());
    params.not_before = epoch + now.saturating_sub(BACKDATED);
    params.not_after = epoch + now + DAY * days;
}
