//! What an unfinished handshake means to whoever runs the machines: what was seen, what was wanted, and what
//! mends it.

use std::io::{self, ErrorKind};

use rustls::pki_types::UnixTime;
use rustls::{CertificateError, Error};

use crate::fingerprint::Fingerprint;
use crate::issuer::NODES;
use crate::seen::Seen;

pub(crate) fn listed(authorities: &[Fingerprint]) -> String {
    if authorities.is_empty() {
        return "(not shown)".to_owned();
    }
    let all: Vec<String> = authorities.iter().map(Fingerprint::to_string).collect();
    all.join(" or ")
}

fn of_rustls(error: &io::Error) -> Option<&Error> {
    error.get_ref()?.downcast_ref()
}

/// Whether whoever answered does not know TLS: it sent something else, or closed at once.
pub(crate) fn is_not_tls(error: &io::Error) -> bool {
    let closed = [
        ErrorKind::UnexpectedEof,
        ErrorKind::ConnectionReset,
        ErrorKind::ConnectionAborted,
        ErrorKind::BrokenPipe,
    ];
    match of_rustls(error) {
        Some(error) => matches!(error, Error::InvalidMessage(_)),
        None => closed.contains(&error.kind()),
    }
}

/// Why the other end and this one did not agree; `trusted` are the authorities that count here.
pub(crate) fn explain(error: &io::Error, seen: &Seen, trusted: &str) -> String {
    match of_rustls(error) {
        None => format!("the handshake was not finished: {error}"),
        Some(Error::InvalidCertificate(why)) => certificate(why, seen, trusted),
        Some(Error::NoCertificatesPresented) => {
            "it shows no certificate, and nodes of this cluster alone are taken here".to_owned()
        }
        Some(Error::AlertReceived(alert)) => format!(
            "it does not take what is shown here, by authority {trusted}: {alert:?}; give it that authority"
        ),
        Some(other) => other.to_string(),
    }
}

fn certificate(why: &CertificateError, seen: &Seen, trusted: &str) -> String {
    match why {
        CertificateError::UnknownIssuer | CertificateError::BadSignature => format!(
            "it shows {seen}, and authority {trusted} is trusted here: it belongs to another cluster, or one of \
             the two has an old cluster.pem"
        ),
        CertificateError::NotValidForNameContext { expected, .. }
            if expected.to_str().ends_with(&format!(".{NODES}")) =>
        {
            format!("{why}: another node answers at this address")
        }
        CertificateError::NotValidForNameContext { .. } | CertificateError::NotValidForName => {
            format!("{why}: use such a name, or add this one to tls.names there")
        }
        CertificateError::ExpiredContext { time, not_after } => format!(
            "it shows {seen} that has ended {} ago by the clock here: compare the clocks, or renew it",
            span(*not_after, *time)
        ),
        CertificateError::NotValidYetContext { time, not_before } => format!(
            "it shows {seen} that begins in {} by the clock here: compare the clocks",
            span(*time, *not_before)
        ),
        other => format!("it shows {seen}: {other}"),
    }
}

fn span(from: UnixTime, to: UnixTime) -> String {
    let minutes = to.as_secs().saturating_sub(from.as_secs()) / 60;
    let days = minutes / (24 * 60);
    if days > 1 { format!("{days} days") } else { format!("{minutes} minutes") }
}
