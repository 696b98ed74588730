//! Refuses what a browser sends for another site's page: requests from a foreign origin, and requests to a foreign
//! name that was made to resolve to this node (DNS rebinding).

use crate::doors::Doors;
use axum::extract::connect_info::ConnectInfo;
use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use handlers::http::refuse;
use handlers::limits::connections::CameFrom;
use http::uri::{Authority, Uri};
use http::{HeaderMap, header};
use std::net::IpAddr;
use std::sync::Arc;
use tonic::Status;

/// Routes that check a secret of their own and are published through proxies, and probes that disclose nothing.
const PUBLIC: [&str; 6] =
    ["/check-in/", "/v1/channels/", "/v1/sources/", "/cockpit/ready", "/livez", "/readyz"];

pub(crate) async fn refuse_foreign(
    State(doors): State<Arc<Doors>>,
    ConnectInfo(from): ConnectInfo<CameFrom>,
    request: Request,
    next: Next,
) -> Response {
    let is_public = PUBLIC.iter().any(|it| request.uri().path().starts_with(it));
    if !is_public && let Err(status) = check(&doors, request.headers(), &from) {
        return refuse(&status);
    }
    next.run(request).await
}

fn check(doors: &Doors, headers: &HeaderMap, from: &CameFrom) -> Result<(), Status> {
    let text = |name: &str| headers.get(name).map(|it| it.to_str().unwrap_or_default());
    let host = text(header::HOST.as_str());
    // The browser has then compared the name with the certificate, and has no cookie for any other name.
    let is_verified = from.0.is_encrypted && !doors.is_open;
    if let Some(host) = host.filter(|it| !is_verified && !is_own_host(doors, it)) {
        return Err(Status::permission_denied(format!(
            "the host \"{host:.100}\" is no name of this node: add it to security.names"
        )));
    }
    let Some(origin) = text(header::ORIGIN.as_str()) else { return Ok(()) };
    let authority = origin.split_once("://").map_or(origin, |it| it.1);
    // A page cannot set these headers. A proxy that changes `Host` passes on the other two.
    let is_own = [host, text("x-forwarded-host")].contains(&Some(authority))
        || text("sec-fetch-site") == Some("same-origin")
        || published(doors).any(|it| it.as_str().eq_ignore_ascii_case(authority))
        || accounts_api::members::origins(doors, headers, from).iter().any(|it| it == origin);
    if is_own {
        return Ok(());
    }
    Err(Status::permission_denied(format!(
        "a page of \"{origin:.100}\" may not call this node: name the console's address in outbox.console_url"
    )))
}

/// The names and ports under which the configuration says that this node is reached.
fn published(doors: &Doors) -> impl Iterator<Item = Authority> {
    let (security, outbox) = (&doors.config.security, &doors.config.outbox);
    let behind_proxy = security.oidc.as_ref().and_then(|it| it.cockpit_url.as_ref());
    let urls = outbox.console_url.iter().chain(behind_proxy);
    let of_urls = urls.filter_map(|url| url.parse::<Uri>().ok()?.into_parts().authority);
    security.names.iter().filter_map(|name| name.parse().ok()).chain(of_urls)
}

fn is_own_host(doors: &Doors, host: &str) -> bool {
    let Ok(authority) = host.parse::<Authority>() else { return false };
    let name = authority.host().trim_end_matches('.');
    let is_it = |known: Authority| known.host().eq_ignore_ascii_case(name);
    // No other site controls an address, or a name without a domain such as `localhost`.
    name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
        || !name.contains('.')
        || published(doors).any(is_it)
        || doors.replica.raft().status().members.iter().any(|it| {
            it.member.meta.get("http").and_then(|address| address.parse().ok()).is_some_and(is_it)
        })
}
