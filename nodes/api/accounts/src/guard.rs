//! Finds out who calls: by the certificate of a node, a token, a name and a password, or a provider's word.

use crate::messages;
use crate::passwords::{Passwords, random};
use crate::provider::Provider;
use crate::uses::Uses;
use crate::{AccountsApi, exhibition};
use access::{
    AccessStep, Asked, By, Caller, Digest, Failure, NewSignIn, Phc, Stepped, TotpCode, digest,
    is_whole, rights_of, sign_in_text,
};
use authorization::api::{carry_out, now};
use authorization::caller::anybody;
use authorization::status::{denied, from_refusal};
use base64::Engine as _;
use base64::alphabet::STANDARD;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use config::Security;
use http::header::{AUTHORIZATION, COOKIE};
use http::{HeaderMap, HeaderValue};
use parking_lot::Mutex;
use raft::ReadLevel;
use state::{Command, Reply};
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::Duration;
use tls::{Acceptor, Credentials, Protocol};
use tonic::{Code, Status};

/// What a call is for, where somebody has roles for several purposes.
const PURPOSE: &str = "hearth-purpose";
/// The browser's sign-in.
pub const SIGN_IN_COOKIE: &str = "hearth_sign_in";
/// Names and passwords that came with each call are signed in once.
const SIGNED_IN_MAX: usize = 1_000;
/// How long a node tries to catch up with the leader before it refuses credentials.
const CATCH_UP_WITHIN: Duration = Duration::from_secs(3);
/// Its handler signs in by the header `authorization`, and a one-time code in it works only once.
const HANDSHAKE: &str = "/arrow.flight.protocol.FlightService/Handshake";
/// The calls of `Access` that do not act as the caller.
const ANONYMOUS: [&str; 2] = ["/hearth.v1.Access/SignIn", "/hearth.v1.Access/Join"];
/// Go's clients leave the padding out.
const BASE64: GeneralPurpose = GeneralPurpose::new(
    &STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// Who stands at the other end of a connection.
pub type End = tls::Caller;

#[derive(Debug)]
pub struct Guard {
    pub security: Security,
    /// What the ports show; nothing where they speak plain text.
    credentials: Option<Arc<Credentials>>,
    /// Knows other nodes by their certificates.
    node: Option<tls::Node>,
    pub(crate) passwords: Passwords,
    pub(crate) uses: Uses,
    pub(crate) provider: Option<Provider>,
    /// Sign-ins by the digest of the password or the ID token that came with a call, and until when that holds.
    signed_in: Mutex<BTreeMap<Digest, (String, i64)>>,
}

impl Guard {
    pub fn new(
        security: Security,
        provider: Option<Provider>,
        keys: Option<(Arc<Credentials>, tls::Node)>,
    ) -> Self {
        let (credentials, node) = keys.unzip();
        Self {
            security,
            credentials,
            node,
            passwords: Passwords::default(),
            uses: Uses::default(),
            provider,
            signed_in: Mutex::default(),
        }
    }

    /// By which a port takes connections.
    pub fn acceptor(&self, protocol: Protocol) -> Result<Arc<Acceptor>, String> {
        let Some(credentials) = &self.credentials else { return Ok(Arc::new(Acceptor::open())) };
        let Security { tls, names, .. } = &self.security;
        let acceptor = Acceptor::new(*tls, credentials, names, protocol);
        acceptor.map(Arc::new).map_err(|error| error.to_string())
    }

    /// The kind of each certificate that a person must renew, and its expiry in Unix seconds.
    pub fn certificate_expiries(&self) -> Vec<(&'static str, i64)> {
        self.credentials.iter().flat_map(|credentials| credentials.expiries()).collect()
    }

    /// The provider that a secret would be of, if it has the form of an ID token.
    fn provider_of(&self, secret: &str) -> Option<&Provider> {
        self.provider
            .as_ref()
            .filter(|_| secret.starts_with("eyJ") && secret.split('.').count() == 3)
    }
}

/// Who calls, if they may. `call` is as in the table of [`access::right_of`].
pub async fn admit(
    api: &AccountsApi,
    call: &str,
    headers: &HeaderMap,
    end: &End,
) -> Result<Arc<Caller>, Status> {
    if api.is_open {
        if !exhibition::is_marked(headers) {
            return Ok(anybody());
        }
        let caller = anybody().for_exhibition();
        return caller.may_call(call).map(|()| Arc::new(caller)).map_err(denied);
    }
    if let Some(node) = node_of(api, call, end) {
        return Ok(Arc::new(Caller::node(node)));
    }
    // Health and signing in are for everybody, also for a browser whose cookie has ended.
    let (is_free, from) = (rights_of(call).is_none(), end.address.map(|address| address.ip()));
    let is_about_caller = call.starts_with("/hearth.v1.Access/") && !ANONYMOUS.contains(&call);
    let session = cookie(headers, SIGN_IN_COOKIE).filter(|_| !is_free || is_about_caller);
    // The address of a source checks that source's own secret.
    let has_own_secret = call == HANDSHAKE || (is_free && call.ends_with(" /v1/sources/{name}"));
    let token = match headers.get(AUTHORIZATION).filter(|_| !has_own_secret) {
        Some(header) => shown(api, header, end).await?,
        None if is_free && session.is_none() => {
            let mut caller = Caller::nobody();
            caller.from = from;
            return Ok(Arc::new(caller));
        }
        None => session.ok_or_else(nobody)?,
    };
    let purpose = headers.get(PURPOSE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let caller = find(api, &token, Asked { from, purpose, call, ..Asked::default() }).await?;
    if let Err(why) = caller.may_call(call) {
        api.audit.add_refusal(&caller, call);
        return Err(denied(why));
    }
    Ok(Arc::new(caller))
}

/// Whoever bears this token.
pub(super) async fn find(
    api: &AccountsApi,
    token: &str,
    asked: Asked<'_>,
) -> Result<Caller, Status> {
    let shown = exhibition::session_of(token);
    let asked = Asked { token: shown.unwrap_or_else(|| digest(token)), now_us: now(api), ..asked };
    let look_up = || api.replica.machine().read().access().caller(&asked);
    let mut found = look_up();
    if found.is_err() && is_whole(token) {
        Box::pin(catch_up(api)).await?;
        found = look_up();
    }
    let caller = found.map_err(|why| unknown_token(api, why))?;
    api.guard.uses.note(&caller);
    if shown.is_some() { exhibition::limit(&caller) } else { Ok(caller) }
}

/// A follower may not have applied the entry that made a token, a password or an authenticator.
async fn catch_up(api: &AccountsApi) -> Result<(), Status> {
    let read = api.replica.raft().read_index_at(ReadLevel::Linearizable, CATCH_UP_WITHIN).await;
    read.map(drop).map_err(|error| {
        Status::unavailable(format!("this node cannot check credentials now: {error}"))
    })
}

/// A node that is being rebuilt cannot tell that a token is wrong, and a sender must try again.
fn unknown_token(api: &AccountsApi, why: schema::Refusal) -> Status {
    let status = api.replica.raft().status();
    let own = status.members.iter().find(|member| member.id == status.node_id);
    let is_current = own.is_some_and(|own| match own.role {
        raft::Role::Learner => status.applied >= status.committed && own.behind == 0,
        _ => own.standing == raft::Standing::Up,
    });
    if is_current && !api.replica.machine().read().access().is_empty() {
        return proto::status(Code::Unauthenticated, why);
    }
    Status::unavailable("this node has not received the cluster's accounts yet: ask another one")
}

fn nobody() -> Status {
    Status::unauthenticated(
        "this cluster wants to know who calls: hearth login, or send `authorization: Bearer <token>`",
    )
}

const REJOINING: [&str; 2] = ["/hearth.v1.Cluster/Status", "/hearth.v1.Cluster/ChangeMembership"];

/// The id of a member that has shown its certificate.
fn node_of(api: &AccountsApi, call: &str, end: &End) -> Option<u64> {
    let node = api.guard.node.as_ref()?;
    end.certificates.as_ref()?;
    let raft::Status { members, left_ids, .. } = api.replica.raft().status();
    // A machine that loses its disk a second time asks under an id that has left. With the cluster's own
    // authority it could make a certificate for any id, so this opens nothing to it.
    let may_rejoin =
        api.guard.credentials.as_ref()?.has_own_authority() && REJOINING.contains(&call);
    let former = left_ids.into_iter().filter(|_| may_rejoin);
    // Before a cluster is founded its members are known from the configuration alone.
    let configured = api.replica.settings().cluster.members.iter().map(|member| member.id);
    members
        .iter()
        .map(|member| member.id)
        .chain(configured)
        .chain(former)
        .find(|id| node.knows(end, *id))
}

/// The token that the header `authorization` brings. A name and a password, or an ID token, are signed in for it, once.
async fn shown(api: &AccountsApi, header: &HeaderValue, end: &End) -> Result<String, Status> {
    let text = header.to_str().unwrap_or_default();
    let (scheme, value) = text.split_once(' ').unwrap_or((text, ""));
    let (value, is_bearer) = (value.trim(), scheme.eq_ignore_ascii_case("bearer"));
    if is_bearer && api.guard.provider_of(value).is_none() {
        return Ok(value.to_owned());
    }
    // With the certificate in the key, a password alone does not reuse a session that had a second factor.
    let leaf = end.certificates.as_deref().and_then(<[_]>::first);
    let key = digest(&format!("{text}\n{}", leaf.map_or_default(|leaf| BASE64.encode(leaf))));
    let known = api.guard.signed_in.lock().get(&key).cloned();
    if let Some((token, _)) = known.filter(|(_, until_us)| now(api) < *until_us) {
        let asked = Asked { token: digest(&token), now_us: now(api), ..Asked::default() };
        let state = api.replica.machine().read();
        // A header with a one-time code must not work a second time.
        let needs_code = |name: &str| state.access().has_totp(name) && !end.is_certified_as(name);
        if state.access().caller(&asked).is_ok_and(|caller| !needs_code(&caller.name)) {
            return Ok(token);
        }
    }
    let pair = BASE64.decode(value).ok().and_then(|bytes| String::from_utf8(bytes).ok());
    let pair = pair.filter(|_| scheme.eq_ignore_ascii_case("basic"));
    let pair = pair.as_deref().and_then(|pair| pair.split_once(':'));
    let Some(pair) = pair.or(is_bearer.then_some(("", value))) else {
        return Err(Status::unauthenticated(
            "the header authorization is `Bearer <token>`, or `Basic <name:password in base64>`",
        ));
    };
    let (token, until_us) = sign_in_until(api, pair, "", "", end).await?;
    let mut signed_in = api.guard.signed_in.lock();
    if signed_in.len() >= SIGNED_IN_MAX {
        signed_in.clear();
    }
    signed_in.insert(key, (token.clone(), until_us));
    Ok(token)
}

pub(super) fn cookie(headers: &HeaderMap, wanted: &str) -> Option<String> {
    let all = headers.get_all(COOKIE).iter().filter_map(|value: &HeaderValue| value.to_str().ok());
    let pairs = all.flat_map(|line| line.split(';')).filter_map(|pair| pair.trim().split_once('='));
    pairs.into_iter().find(|(name, _)| *name == wanted).map(|(_, value)| value.to_owned())
}

/// A token for a name and a password. The password may be an ID token, for clients that can send nothing else; the
/// name is the provider's then.
pub async fn sign_in(
    api: &AccountsApi,
    pair: (&str, &str),
    purpose: &str,
    end: &End,
) -> Result<String, Status> {
    sign_in_with_code(api, pair, "", purpose, end).await
}

/// An account that has an authenticator gives its one-time code here, or appends it to the password.
pub(super) async fn sign_in_with_code(
    api: &AccountsApi,
    pair: (&str, &str),
    code: &str,
    purpose: &str,
    end: &End,
) -> Result<String, Status> {
    Ok(sign_in_until(api, pair, code, purpose, end).await?.0)
}

/// With it until when the password holds.
async fn sign_in_until(
    api: &AccountsApi,
    (name, password): (&str, &str),
    code: &str,
    purpose: &str,
    end: &End,
) -> Result<(String, i64), Status> {
    if let Some(provider) = api.guard.provider_of(password) {
        if !code.is_empty() {
            return Err(Status::invalid_argument("an ID token takes no one-time code"));
        }
        let identity = provider.identity(password, "", now(api), None).await?;
        let token = provider.sign_in(api, &identity, purpose, end).await?;
        return Ok((token, identity.ends_s.saturating_mul(1_000_000)));
    }
    let from = end.address.map_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED), |address| address.ip());
    let given = Some(code).filter(|code| !code.is_empty());
    let mut code = given.map(TotpCode::parse).transpose().map_err(from_refusal)?;
    catch_up(api).await?;
    let (known, has_totp) = {
        let state = api.replica.machine().read();
        let known = state.access().password_of(name, from, now(api));
        (known.map(Option::<&Phc>::cloned), state.access().has_totp(name))
    };
    let known = known.map_err(|why| proto::status(Code::Unauthenticated, why))?;
    let appended = TotpCode::split_off(password).filter(|_| has_totp && code.is_none());
    if let Some((password, appended)) = appended
        && api.guard.passwords.fits(password, known.clone()).await?
    {
        code = Some(appended);
    } else if !api.guard.passwords.fits(password, known).await? {
        let failure = Failure { name: name.chars().take(64).collect(), from };
        step(api, AccessStep::Fail(vec![failure])).await?;
        return Err(proto::status(Code::Unauthenticated, messages::wrong_password()));
    }
    let token = sign_in_text(&random()?);
    let wanted = NewSignIn {
        token: digest(&token),
        purpose: purpose.to_owned(),
        second_factor: end.is_certified_as(name),
        provided: None,
    };
    let lacks_code = has_totp && code.is_none() && !wanted.second_factor;
    let (by, wanted) = (By::word(name, Some(from)), Box::new(wanted));
    let wanted = match code {
        Some(code) => AccessStep::SignInWithCode(by, wanted, code),
        None => AccessStep::SignIn(by, wanted),
    };
    step(api, wanted).await.map_err(|status| match status.code() {
        // A refusal of the state has no code until an upgrade is finished, and clients prompt by this one.
        Code::FailedPrecondition if lacks_code => {
            proto::status(Code::Unauthenticated, access::one_time_code_required(name))
        }
        Code::FailedPrecondition if has_totp => {
            proto::status(Code::Unauthenticated, proto::text_of(&status))
        }
        _ => status,
    })?;
    Ok((token, i64::MAX))
}

/// Proposes a step, and waits until this node has carried it out: its answers hold from then on.
pub(crate) async fn step(api: &AccountsApi, step: AccessStep) -> Result<Stepped, Status> {
    step.check().map_err(from_refusal)?;
    if matches!(step, AccessStep::SignIn(..) | AccessStep::SignInWithCode(..)) {
        // A sign-in may end the least recently used session.
        super::uses::flush(api).await;
    }
    match carry_out(api, &Command::StepAccess(Box::new(step))).await?.1 {
        Reply::Access(Stepped::WrongCode) => Err(Status::unauthenticated(
            "the code is wrong or was used already: wait for the next one",
        )),
        Reply::Access(stepped) => Ok(stepped),
        _ => Err(Status::internal("the log answered something else than a step of access")),
    }
}
