//! What the webhook, robots, SMS gateways and mail servers have in common.

use crate::retry::retry_after_s;
use crate::text::Content;
use crate::{Edition, channel_texts};
use cases::Notice;
use hmac::{Hmac, KeyInit as _, Mac as _};
use schema::Text;
use schema::identity::Identity;
use sha2::Sha256;
use ureq::http::{Response, StatusCode, Uri, header};
use ureq::{Agent, Body};

/// How much of a response is read.
const RESPONSE_BYTES_MAX: u64 = 4_096;

/// Everything that one attempt needs. It has no `Debug`, because it holds a telephone number.
pub(crate) struct Outgoing<'a> {
    pub(crate) notice: &'a Notice,
    pub(crate) content: &'a Content,
    pub(crate) recipient: &'a Identity,
    pub(crate) now_us: i64,
}

pub(crate) trait Transport: Send + Sync {
    /// Whether it has a way to the notice's recipient, who is `None` while this node cannot open the vault.
    fn reaches(&self, notice: &Notice, recipient: Option<&Identity>) -> bool;

    /// Whether its messages have room for a link.
    fn carries_links(&self) -> bool {
        true
    }

    /// The recipient's telephones that it can reach, the best first.
    fn numbers(&self, _: &Identity) -> Vec<String> {
        Vec::new()
    }

    /// The `host:port` that it connects to; `None` if that depends on the notice.
    fn address(&self) -> Option<String>;

    /// One blocking attempt. Returns the provider's id of the message, which may be empty.
    fn send(&self, outgoing: &Outgoing<'_>) -> Result<String, Failure>;

    /// The same for a report. Returns the recipients who did not get it, where others did.
    fn send_edition(&self, _: &Edition, _now_us: i64) -> Result<Vec<String>, Failure> {
        Err(Failure::permanent("this channel takes no reports".to_owned()))
    }
}

/// Why a notice was not taken, and what the receiver asks for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each is a separate fact about the answer")]
pub(crate) struct Failure {
    /// It is logged and stored, so it never quotes the provider, who may echo a number or a key.
    pub(crate) said: Text,
    /// It has no room now (429, 503): no fault of the notice, and none of its attempts.
    pub(crate) is_busy: bool,
    /// It wants less of everything (429).
    pub(crate) is_throttled: bool,
    /// A gateway has said that it did not take the order.
    pub(crate) is_refused: bool,
    /// The same notice would be refused again.
    pub(crate) is_permanent: bool,
    /// No attempt before that many seconds.
    pub(crate) wait_s: u32,
}

impl Failure {
    pub(crate) fn new(said: impl Into<Text>) -> Self {
        Self { said: said.into(), ..Self::default() }
    }

    pub(crate) fn permanent(said: impl Into<Text>) -> Self {
        Self { is_permanent: true, ..Self::new(said) }
    }

    pub(crate) fn throttled(said: impl Into<Text>, wait_s: u32) -> Self {
        Self { is_busy: true, is_throttled: true, wait_s, ..Self::new(said) }
    }
}

pub(crate) struct HttpResponse {
    pub(crate) status: StatusCode,
    pub(crate) retry_after_s: u32,
    /// Empty if it is too long or cut off.
    pub(crate) body: String,
}

impl HttpResponse {
    pub(crate) fn read(
        sent: Result<Response<Body>, ureq::Error>,
        now_us: i64,
    ) -> Result<Self, Failure> {
        let mut response = sent.map_err(|error| match error {
            // Its text would quote the URL.
            ureq::Error::BadUri(_) => Failure::new("the URL is invalid".to_owned()),
            error => Failure::new(channel_texts::receiver_unreachable(error.to_string())),
        })?;
        let asked =
            response.headers().get(header::RETRY_AFTER).and_then(|value| value.to_str().ok());
        let retry_after_s = asked.map_or(0, |text| retry_after_s(text, now_us));
        let body = response.body_mut().with_config().limit(RESPONSE_BYTES_MAX).read_to_vec();
        let body = String::from_utf8_lossy(&body.unwrap_or_default()).into_owned();
        Ok(Self { status: response.status(), retry_after_s, body })
    }

    pub(crate) fn check_status(&self, receiver: &str) -> Result<(), Failure> {
        if self.status.is_success() {
            return Ok(());
        }
        let is_throttled = self.status == StatusCode::TOO_MANY_REQUESTS;
        Err(Failure {
            is_busy: is_throttled || self.status == StatusCode::SERVICE_UNAVAILABLE,
            is_throttled,
            is_refused: self.status.is_client_error(),
            wait_s: self.retry_after_s,
            ..Failure::new(channel_texts::receiver_answered(receiver, self.status.to_string()))
        })
    }
}

/// The `host:port` of a URL or a template of one, or of the proxy on the way there.
pub(crate) fn first_hop(agent: &Agent, url: &str) -> Option<String> {
    let (scheme, rest) = url.split_once("://")?;
    let uri: Uri = format!("{scheme}://{}/", rest.split(['/', '?']).next()?).parse().ok()?;
    if let Some(proxy) = agent.config().proxy().filter(|proxy| !proxy.is_no_proxy(&uri)) {
        return Some(format!("{}:{}", proxy.host(), proxy.port()));
    }
    let port = uri.port_u16().unwrap_or(if scheme == "https" { 443 } else { 80 });
    Some(format!("{}:{port}", uri.host()?))
}

pub(crate) fn hmac_sha256(key: &[u8], message: &str) -> Vec<u8> {
    // HMAC takes keys of any length.
    let mac = Hmac::<Sha256>::new_from_slice(key);
    mac.map_or_default(|mac| mac.chain_update(message).finalize().into_bytes().to_vec())
}

/// Compares hashes, so that the time it takes says nothing about the secret.
pub(crate) fn is_same_secret(own: &str, given: &str) -> bool {
    hmac_sha256(own.as_bytes(), own) == hmac_sha256(own.as_bytes(), given)
}

pub(crate) fn url_encode(text: &str) -> String {
    form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>().replace('+', "%20")
}

/// Checks a URL without quoting it.
pub(crate) fn check_secret_url(url: &str, insecure: bool) -> Result<(), Text> {
    outgoing::check_address("", url, "", insecure).map_err(|_| channel_texts::channel_url())
}
