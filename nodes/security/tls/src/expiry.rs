//! When certificates end.

use rustls::pki_types::CertificateDer;
use yasna::tags::TAG_UTCTIME;
use yasna::{ASN1Result, BERReader, Tag};

/// A certificate that an operator has to replace, and its end in seconds since 1970. It is `authority` (the
/// issuing one of `cluster.pem`), `site` (the first to end in `security.site.cert_file`) or `site_authority`
/// (its issuer in `security.site.ca_file`). Nodes renew their own certificates by themselves.
pub type Expiry = (&'static str, i64);

/// The field `notAfter` of RFC 5280, in seconds since 1970.
pub(crate) fn not_after(certificate: &CertificateDer<'_>) -> Option<i64> {
    let read = yasna::parse_ber(certificate, |whole| {
        whole.read_sequence(|parts| {
            let end = parts.next().read_sequence(|fields| {
                fields.read_optional(|it| it.read_tagged(Tag::context(0), skip))?;
                // Serial number, signature algorithm and issuer.
                for _ in 0..3 {
                    skip(fields.next())?;
                }
                let end = fields.next().read_sequence(|validity| {
                    skip(validity.next())?;
                    time(validity.next())
                })?;
                while fields.read_optional(skip)?.is_some() {}
                Ok(end)
            })?;
            skip(parts.next())?;
            skip(parts.next())?;
            Ok(end)
        })
    });
    read.ok()
}

fn skip(reader: BERReader<'_, '_>) -> ASN1Result<()> {
    reader.read_der().map(drop)
}

fn time(reader: BERReader<'_, '_>) -> ASN1Result<i64> {
    if reader.lookahead_tag()? == TAG_UTCTIME {
        Ok(reader.read_utctime()?.datetime().unix_timestamp())
    } else {
        Ok(reader.read_generalized_time()?.datetime().unix_timestamp())
    }
}
