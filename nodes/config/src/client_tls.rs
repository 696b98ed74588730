//! TLS settings for a connection to a broker or a database, read from their PEM files.

use crate::Tls;
use std::path::Path;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

#[derive(Debug, thiserror::Error)]
pub(crate) enum TlsError {
    #[error("tls {file}: {said}")]
    File { file: String, said: String },
    #[error("tls: {0}")]
    Config(String),
}

fn certificates(
    file: &Path,
    content: Option<&str>,
) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let refuse = |said: String| TlsError::File { file: file.display().to_string(), said };
    let found: Result<Vec<_>, _> = match content {
        Some(pem) => CertificateDer::pem_slice_iter(pem.as_bytes()).collect(),
        None => CertificateDer::pem_file_iter(file)
            .map_err(|error| refuse(error.to_string()))?
            .collect(),
    };
    let found = found.map_err(|error| refuse(error.to_string()))?;
    if found.is_empty() {
        return Err(refuse("there is no certificate in it".to_owned()));
    }
    Ok(found)
}

/// The files as they are now: a renewed certificate counts from the next connection on.
pub(crate) fn client_config(tls: &Tls) -> Result<ClientConfig, TlsError> {
    let wrong = |said: String| TlsError::Config(said);
    let mut roots = RootCertStore::empty();
    for certificate in certificates(&tls.ca, tls.ca_pem.as_deref())? {
        roots.add(certificate).map_err(|error| wrong(error.to_string()))?;
    }
    let config = ClientConfig::builder_with_provider(tls::provider())
        .with_safe_default_protocol_versions()
        .map_err(|error| wrong(error.to_string()))?
        .with_root_certificates(roots);
    let config = match (&tls.certificate, &tls.key) {
        (Some(certificate), Some(key)) => {
            let private = PrivateKeyDer::from_pem_file(key).map_err(|error| TlsError::File {
                file: key.display().to_string(),
                said: error.to_string(),
            })?;
            config
                .with_client_auth_cert(certificates(certificate, None)?, private)
                .map_err(|error| wrong(error.to_string()))?
        }
        _ => config.with_no_client_auth(),
    };
    Ok(config)
}
