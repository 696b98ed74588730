//! Calls that a node makes over HTTP.

use std::path::Path;
use std::time::Duration;
use ureq::tls::{PemItem, RootCerts, TlsConfig, parse_pem};
use ureq::{Agent, Proxy};

/// Goes where it is told and nowhere else: by no proxy and no redirect. It believes the authorities in a file, or else
/// the public ones. The error begins with the file's name.
pub fn agent(ca_file: Option<&Path>, timeout: Duration) -> Result<Agent, String> {
    agent_through(None, ca_file, timeout)
}

/// The same through a proxy. Proxies in the environment are never used.
pub fn agent_through(
    proxy: Option<Proxy>,
    ca_file: Option<&Path>,
    timeout: Duration,
) -> Result<Agent, String> {
    let roots = ca_file.map(roots).transpose()?.unwrap_or(RootCerts::WebPki);
    let config = Agent::config_builder()
        .timeout_global(Some(timeout))
        .http_status_as_error(false)
        .max_redirects(0)
        .proxy(proxy)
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
    if scheme != "https" && !(scheme == "http" && (is_local(host) || insecure)) {
        return Err(format!("{key} {address}: {what} go over https, or over http to this machine"));
    }
    Ok(())
}

const LOCAL_HOSTS: [&str; 3] = ["localhost", "127.0.0.1", "[::1]"];

pub fn is_local(host: &str) -> bool {
    LOCAL_HOSTS.contains(&host)
}

/// An HTTP proxy that is asked by CONNECT. One on another machine is not used for addresses on this one.
pub fn proxy(url: &str, credentials: Option<&Path>) -> Result<Proxy, String> {
    let is_plain =
        (url.starts_with("http://") || url.starts_with("https://")) && !url.contains('@');
    let parsed = Proxy::new(url).ok().filter(|_| is_plain);
    let parsed =
        parsed.ok_or("write http://host:port, and put a password into proxy_credentials")?;
    let mut proxy = Proxy::builder(parsed.protocol()).host(parsed.host()).port(parsed.port());
    if let Some((user, password)) = credentials.map(read_credentials).transpose()? {
        proxy = proxy.username(&user).password(&password);
    }
    if !is_local(parsed.host()) {
        proxy = LOCAL_HOSTS.into_iter().fold(proxy, ureq::ProxyBuilder::no_proxy);
    }
    proxy.build().map_err(|_| "the credentials have a character that a URL cannot hold".to_owned())
}

/// Reads a file of one line, `user:password`.
pub fn read_credentials(file: &Path) -> Result<(String, String), String> {
    let text = std::fs::read_to_string(file);
    let text = text.map_err(|error| format!("credentials {}: {error}", file.display()))?;
    parse_credentials(file, &text)
}

pub fn parse_credentials(file: &Path, text: &str) -> Result<(String, String), String> {
    match text.lines().next().and_then(|line| line.split_once(':')) {
        Some((user, password)) => Ok((user.to_owned(), password.to_owned())),
        None => Err(format!("credentials {}: write user:password", file.display())),
    }
}

pub fn host_and_port(address: &str) -> Result<(&str, u16), String> {
    let parts = address.rsplit_once(':').filter(|(host, _)| !host.is_empty());
    let parts = parts.and_then(|(host, port)| Some((host, port.parse().ok()?)));
    parts.ok_or_else(|| format!("address {address:?} is not host:port"))
}

/// Checks the name of a connection, which appears in ids, logs and metrics.
pub fn check_name(name: &str) -> Result<(), String> {
    let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || "-_.".contains(letter);
    if name.is_empty() || name.len() > 64 || !name.chars().all(is_allowed) {
        return Err("name has 1 to 64 letters, digits, dots, - or _".to_owned());
    }
    Ok(())
}

pub fn read_secret(file: &Path) -> Result<String, String> {
    let text =
        std::fs::read_to_string(file).map_err(|error| format!("{}: {error}", file.display()))?;
    match text.trim() {
        "" => Err(format!("{} is empty", file.display())),
        secret => Ok(secret.to_owned()),
    }
}
