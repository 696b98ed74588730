//! Calls that a node makes over HTTP.

use std::path::Path;
use std::time::Duration;
use ureq::Agent;
use ureq::tls::{PemItem, RootCerts, TlsConfig, parse_pem};

/// Goes where it is told and nowhere else: by no proxy and no redirect. It believes the authorities in a file, or else
/// the public ones. The error begins with the file's name.
pub fn agent(ca_file: Option<&Path>, timeout: Duration) -> Result<Agent, String> {
    let roots = ca_file.map(roots).transpose()?.unwrap_or(RootCerts::WebPki);
    let config = Agent::config_builder()
        .timeout_global(Some(timeout))
        .http_status_as_error(false)
        .max_redirects(0)
        .proxy(None)
        .user_agent(concat!("hearth/", env!("CARGO_PKG_VERSION")))
        .tls_config(TlsConfig::builder().root_certs(roots).build());
    Ok(config.build().new_agent())
}

fn roots(file: &Path) -> Result<RootCerts, String> {
    let pem = std::fs::read(file).map_err(|error| format!("{}: {error}", file.display()))?;
    let certificate = |item| match item {
        Ok(PemItem::Certificate(certificate)) => Some(certificate),
        _ => None,
    };
    let certificates: Vec<_> = parse_pem(&pem).filter_map(certificate).collect();
    if certificates.is_empty() {
        return Err(format!("{}: no certificate", file.display()));
    }
    Ok(RootCerts::new_with_certs(&certificates))
}

/// Refuses an address that `what` would travel to in the clear; `key` is where it is configured.
pub fn check_address(key: &str, address: &str, what: &str, insecure: bool) -> Result<(), String> {
    let uri = address.parse::<http::Uri>().ok();
    let Some((scheme, host)) = uri.as_ref().and_then(|uri| Some((uri.scheme_str()?, uri.host()?)))
    else {
        return Err(format!("{key} {address:?} is no address: write https://host/path"));
    };
    let is_near = matches!(host, "localhost" | "127.0.0.1" | "[::1]");
    if scheme != "https" && !(scheme == "http" && (is_near || insecure)) {
        return Err(format!("{key} {address}: {what} go over https, or over http to this machine"));
    }
    Ok(())
}
