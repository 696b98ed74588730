//! The site's identity provider (OpenID Connect): what it says of itself, its keys, and sign-ins by its word.

use crate::AccountsApi;
use crate::guard::{End, step};
use crate::message::grant;
use crate::passwords::random;
use access::{AccessStep, By, NewSignIn, digest, sign_in_text};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use config::{Oidc, Security};
use form_urlencoded::byte_serialize;
use oidc::{Groups, Identity, Keys, Refused};
use serde::Deserialize;
use serde_json::{Map, Value};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tonic::Status;
use ureq::Agent;

const TIMEOUT: Duration = Duration::from_secs(5);
const ANSWER_BYTES_MAX: u64 = 1 << 20;
/// A key that the provider has taken back is believed for so long at most, as long as the provider answers.
const FRESH: Duration = Duration::from_hours(1);
/// Between two fetches: a stranger's tokens with unknown keys do not keep the provider busy.
const PAUSE: Duration = Duration::from_secs(5);
/// For so long a provider that did not answer is asked only for keys that are not known.
const AWAY: Duration = Duration::from_mins(1);

/// Of OpenID Connect Discovery 1.0, section 3.
#[derive(Debug, Deserialize)]
struct Metadata {
    issuer: String,
    authorization_endpoint: String,
    token_endpoint: String,
    jwks_uri: String,
    userinfo_endpoint: Option<String>,
    token_endpoint_auth_methods_supported: Option<Vec<String>>,
}

impl Metadata {
    /// Whether the client's secret has to be sent in the form, instead of by Basic authentication.
    fn wants_secret_in_form(&self) -> bool {
        let supports = |method: &str| {
            self.token_endpoint_auth_methods_supported.iter().flatten().any(|it| it == method)
        };
        supports("client_secret_post") && !supports("client_secret_basic")
    }
}

/// The answer of the token endpoint.
#[derive(Deserialize)]
pub(super) struct Redeemed {
    pub(super) id_token: String,
    access_token: Option<String>,
}

#[derive(Debug)]
struct Fetched {
    metadata: Metadata,
    keys: Keys,
    at: Instant,
}

#[derive(Debug, Default)]
struct Known {
    fetched: Option<Arc<Fetched>>,
    /// When it was last tried, and why that failed.
    tried: Option<(Instant, String)>,
}

#[derive(derive_more::Debug)]
#[debug("Provider({})", self.wanted.issuer)]
pub struct Provider {
    pub(super) settings: Oidc,
    wanted: oidc::Provider,
    groups: Groups,
    secret: Option<String>,
    agent: Agent,
    known: parking_lot::Mutex<Known>,
    fetching: tokio::sync::Mutex<()>,
}

impl Provider {
    /// The identity provider, if there is one; the error is one line for whoever configured it.
    pub fn configured(security: &Security) -> Result<Option<Self>, String> {
        if security.oidc.is_some() && !security.sign_in {
            return Err("security.oidc needs security.sign_in = true".to_owned());
        }
        security.oidc.as_ref().map(Self::open).transpose()
    }

    /// Asks the provider nothing: a node starts, and passwords work, while it is away. The error is one line for
    /// whoever configured it.
    pub fn open(settings: &Oidc) -> Result<Self, String> {
        check_url(&settings.issuer).map_err(|why| format!("security.oidc.issuer: {why}"))?;
        let mut wanted = oidc::Provider::new(&settings.issuer, &settings.client_id);
        wanted.name_claim = settings.name_claim.clone().unwrap_or(wanted.name_claim);
        wanted.groups_claim = settings.groups_claim.clone().unwrap_or(wanted.groups_claim);
        wanted.strong_acr.clone_from(&settings.strong_acr);
        let mut groups = Groups::default();
        for (group, roles) in &settings.groups {
            let grants: Result<_, Status> =
                roles.iter().map(|role| grant(role, &schema::Zone::UTC)).collect();
            let grants = grants
                .map_err(|why| format!("security.oidc.groups.{group:?}: {}", why.message()))?;
            groups.0.insert(group.clone(), grants);
        }
        let read = |file: &PathBuf| {
            let secret = std::fs::read_to_string(file).map(|secret| secret.trim().to_owned());
            secret.map_err(|error| format!("security.oidc.secret_file {}: {error}", file.display()))
        };
        Ok(Self {
            secret: settings.secret_file.as_ref().map(read).transpose()?,
            agent: outgoing::agent(settings.ca_file.as_deref(), TIMEOUT)
                .map_err(|why| format!("security.oidc.ca_file {why}"))?,
            settings: settings.clone(),
            wanted,
            groups,
            known: parking_lot::Mutex::default(),
            fetching: tokio::sync::Mutex::default(),
        })
    }

    /// Who somebody is by an ID token. `nonce` is what their sign-in was begun with here, if it was.
    pub(super) async fn identity(
        &self,
        token: &str,
        nonce: &str,
        now_us: i64,
        userinfo: Option<&Map<String, Value>>,
    ) -> Result<Identity, Status> {
        let verify = |of: &Fetched| {
            oidc::verify(token, &of.keys, &self.wanted, nonce, now_us / 1_000_000, userinfo)
        };
        let found = match verify(&*self.fetched(FRESH).await?) {
            // A provider with one key need not give it an id.
            Err(Refused::UnknownKey { .. } | Refused::Signature) => {
                verify(&*self.fetched(PAUSE).await?)
            }
            found => found,
        };
        found.map_err(|why| Status::unauthenticated(why.to_string()))
    }

    /// The same after the code flow, in which name and groups may be at the UserInfo endpoint alone (OpenID Connect
    /// Core 1.0, 5.4). That endpoint is asked only if the ID token does not suffice.
    pub(super) async fn identity_with_userinfo(
        &self,
        tokens: &Redeemed,
        nonce: &str,
        now_us: i64,
    ) -> Result<Identity, Status> {
        let by_token = self.identity(&tokens.id_token, nonce, now_us, None).await;
        let is_complete = by_token.as_ref().is_ok_and(|identity| !identity.groups.is_empty());
        let url = self.fetched(FRESH).await?.metadata.userinfo_endpoint.clone();
        let (false, Some(url), Some(token)) = (is_complete, url, &tokens.access_token) else {
            return by_token;
        };
        let request = self.agent.get(&url).header("authorization", format!("Bearer {token}"));
        let asked = blocking(move || {
            check_url(&url)?;
            json::<Map<String, Value>>(&url, &body(&url, request.call())?)
        });
        match asked.await {
            Ok(userinfo) => self.identity(&tokens.id_token, nonce, now_us, Some(&userinfo)).await,
            Err(error) => {
                tracing::warn!(%error, "UserInfo failed, so only the ID token's claims count");
                by_token
            }
        }
    }

    /// A token of this cluster, with the roles of the person's groups.
    pub(super) async fn sign_in(
        &self,
        api: &AccountsApi,
        identity: &Identity,
        purpose: &str,
        end: &End,
    ) -> Result<String, Status> {
        let mut provided = self.groups.sign_in(identity);
        // The configuration is read before the zone is known, so its ends are local times.
        for grant in provided.provided.iter_mut().flat_map(|it| &mut it.grants) {
            grant.ends_us = grant.ends_us.map(|local_us| api.zone().instant_us(local_us));
        }
        // Whom the provider knows already keeps the name that they have here.
        let known = {
            let state = api.replica.machine().read();
            state.access().account_of_subject(&identity.subject).map(|account| account.name.clone())
        };
        if known.is_none() && provided.provided.as_ref().is_none_or(|it| it.grants.is_empty()) {
            return Err(Status::permission_denied(format!(
                "{:.64} is in no group that has a role here: the claim {} says {:.200}",
                identity.name,
                self.wanted.groups_claim,
                format!("{:?}", identity.groups)
            )));
        }
        let name = known.as_ref().unwrap_or(&identity.name);
        let token = sign_in_text(&random()?);
        let wanted = NewSignIn {
            token: digest(&token),
            purpose: purpose.to_owned(),
            second_factor: provided.second_factor || end.is_certified_as(name),
            ..provided
        };
        let by = By::word(name, end.address.map(|address| address.ip()));
        step(api, AccessStep::SignIn(by, Box::new(wanted))).await?;
        Ok(token)
    }

    /// Where a browser is sent.
    pub(super) async fn authorization_endpoint(&self) -> Result<String, Status> {
        Ok(self.fetched(FRESH).await?.metadata.authorization_endpoint.clone())
    }

    /// The tokens for the code that a browser has brought back.
    pub(super) async fn redeem(
        &self,
        code: &str,
        verifier: &str,
        back: &str,
    ) -> Result<Redeemed, Status> {
        let fetched = self.fetched(FRESH).await?;
        let url = fetched.metadata.token_endpoint.clone();
        let client = self.settings.client_id.as_str();
        let mut form = vec![
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", back),
            ("code_verifier", verifier),
        ];
        let mut request = self.agent.post(&url).header("accept", "application/json");
        match &self.secret {
            Some(secret) if fetched.metadata.wants_secret_in_form() => {
                form.extend([("client_id", client), ("client_secret", secret.as_str())]);
            }
            // RFC 6749, 2.3.1: both are encoded as in a form first.
            Some(secret) => {
                let pair = [client, secret]
                    .map(|part| byte_serialize(part.as_bytes()).collect::<String>());
                request = request.header(
                    "authorization",
                    format!("Basic {}", BASE64_STANDARD.encode(pair.join(":"))),
                );
            }
            None => form.push(("client_id", client)),
        }
        let form: Vec<(String, String)> =
            form.into_iter().map(|(name, it)| (name.to_owned(), it.to_owned())).collect();
        let answer =
            blocking(move || json::<Redeemed>(&url, &body(&url, request.send_form(form))?));
        answer.await.map_err(Status::unauthenticated)
    }

    /// What the provider says, asked for anew where it is older than that. While the provider does not answer, what
    /// it said last holds.
    async fn fetched(&self, age_max: Duration) -> Result<Arc<Fetched>, Status> {
        let at_hand = |age_max: Duration| {
            self.known.lock().fetched.clone().filter(|it| it.at.elapsed() < age_max)
        };
        if let Some(fresh) = at_hand(age_max) {
            return Ok(fresh);
        }
        // Who has keys that are only old does not wait for a provider that has failed a moment ago.
        let has_failed =
            self.known.lock().tried.as_ref().is_some_and(|(at, _)| at.elapsed() < AWAY);
        if let Some(old) = at_hand(Duration::MAX).filter(|_| age_max == FRESH && has_failed) {
            return Ok(old);
        }
        let _alone = self.fetching.lock().await;
        if self.known.lock().tried.as_ref().is_none_or(|(at, _)| at.elapsed() >= PAUSE) {
            let (agent, issuer) = (self.agent.clone(), self.wanted.issuer.clone());
            let fetched = blocking(move || fetch(&agent, &issuer)).await;
            let mut known = self.known.lock();
            known.tried =
                Some((Instant::now(), fetched.as_ref().err().cloned().unwrap_or_default()));
            match fetched {
                Ok(fetched) => known.fetched = Some(Arc::new(fetched)),
                Err(error) => tracing::warn!(%error, "the identity provider does not answer"),
            }
        }
        at_hand(Duration::MAX).ok_or_else(|| {
            let why = self.known.lock().tried.clone().map_or_default(|(_, why)| why);
            Status::unavailable(format!("the identity provider does not answer: {why}"))
        })
    }
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, String> + Send + 'static,
) -> Result<T, String> {
    tokio::task::spawn_blocking(work).await.map_err(|error| error.to_string())?
}

fn fetch(agent: &Agent, issuer: &str) -> Result<Fetched, String> {
    let get = |url: &str| body(url, agent.get(url).call());
    let url = format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'));
    let metadata: Metadata = json(&url, &get(&url)?)?;
    if metadata.issuer != issuer {
        return Err(format!(
            "it calls itself {:.200}, security.oidc.issuer says {issuer}",
            metadata.issuer
        ));
    }
    for url in [&metadata.authorization_endpoint, &metadata.token_endpoint, &metadata.jwks_uri] {
        check_url(url)?;
    }
    let keys = Keys::read(&get(&metadata.jwks_uri)?).map_err(|why| why.to_string())?;
    Ok(Fetched { metadata, keys, at: Instant::now() })
}

fn body(
    url: &str,
    answer: Result<http::Response<ureq::Body>, ureq::Error>,
) -> Result<String, String> {
    let mut answer = answer.map_err(|error| format!("{url}: {error}"))?;
    let text = answer.body_mut().with_config().limit(ANSWER_BYTES_MAX).read_to_string();
    let text = text.map_err(|error| format!("{url}: {error}"))?;
    if answer.status().is_success() {
        return Ok(text);
    }
    Err(format!("{url} answers {}: {:.200}", answer.status(), text.replace(char::is_control, " ")))
}

fn json<T: serde::de::DeserializeOwned>(url: &str, text: &str) -> Result<T, String> {
    serde_json::from_str(text).map_err(|error| format!("{url}: {error}"))
}

/// Whoever could change keys on their way would be anybody here.
fn check_url(url: &str) -> Result<(), String> {
    let uri: http::Uri = url.parse().map_err(|_| format!("{url:.200} is no URL"))?;
    let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
    let is_here =
        host == "localhost" || host.parse().is_ok_and(|ip: std::net::IpAddr| ip.is_loopback());
    match uri.scheme_str() {
        Some("https") => Ok(()),
        Some("http") if is_here => Ok(()),
        _ => Err(format!("{url:.200} has to begin with https://")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_provider_is_asked_in_plain_text_on_this_machine_only() {
        for url in ["https://id.example/realms/a", "http://127.0.0.1:9", "http://[::1]:9/a"] {
            assert_eq!(check_url(url), Ok(()));
        }
        for url in ["http://id.example", "http://127.0.0.1.example", "id.example", "file:///a", ""]
        {
            assert!(check_url(url).is_err(), "{url}");
        }
    }
}
