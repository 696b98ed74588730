//! One POST a notice, signed as the Standard Webhooks specification says, so that its libraries verify it.
//!
//! `webhook-id` stands for the notice's id, the same at every attempt; the id itself comes as
//! `idempotency-key`. `webhook-signature` has, for each key, `v1,` and the base64 of HMAC-SHA256 over
//! `id.timestamp.body`.

use super::keys::{Keys, NO_PREFIX};
use super::message::{body, webhook_id};
use super::retry::retry_after_s;
use super::settings::OutboxSettings;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use cases::Notice;
use hmac::{Hmac, Mac as _};
use serde::Deserialize;
use sha2::Sha256;
use std::time::Duration;
use ureq::Agent;
use ureq::http::{StatusCode, header};

/// How much of an answer is read.
const ANSWER_BYTES_MAX: u64 = 4_096;
/// A receiver that is gone for good is asked again so seldom, in seconds, in case it was a mistake.
const GONE_S: u32 = 3_600;

/// What is sent beside the body.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Signed {
    pub id: String,
    pub timestamp: String,
    pub signature: String,
}

/// Signs a body at a time.
pub fn sign(key: &[u8], id: &str, at_us: i64, body: &str) -> Signed {
    let timestamp = (at_us / 1_000_000).to_string();
    let signature = match Hmac::<Sha256>::new_from_slice(key) {
        Ok(mut mac) => {
            for part in [id, ".", &timestamp, ".", body] {
                mac.update(part.as_bytes());
            }
            format!("v1,{}", STANDARD.encode(mac.finalize().into_bytes()))
        }
        // HMAC takes keys of any length.
        Err(_) => String::new(),
    };
    Signed { id: id.to_owned(), timestamp, signature }
}

/// What a provider may answer.
#[derive(Debug, Default, Deserialize)]
struct Answer {
    #[serde(default)]
    message_id: String,
}

/// Why a notice was not taken, and what the receiver asks for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Failure {
    pub(super) said: String,
    /// It has no room now (429, 503): no fault of the notice, and none of its attempts.
    pub(super) is_busy: bool,
    /// It wants less of everything (429).
    pub(super) is_throttled: bool,
    /// No attempt before that many seconds.
    pub(super) wait_s: u32,
}

impl Failure {
    pub(super) fn new(said: String) -> Self {
        Self { said, ..Self::default() }
    }

    fn of(status: StatusCode, retry_after: Option<&str>, now_us: i64) -> Self {
        let asked_s = retry_after.map_or(0, |text| retry_after_s(text, now_us));
        let is_throttled = status == StatusCode::TOO_MANY_REQUESTS;
        let said = format!("the webhook answered {status}");
        if status == StatusCode::GONE {
            let said = format!("{said}: set outbox.webhook to where notices go now");
            return Self { said, wait_s: asked_s.max(GONE_S), ..Self::default() };
        }
        Self {
            said,
            is_busy: is_throttled || status == StatusCode::SERVICE_UNAVAILABLE,
            is_throttled,
            wait_s: asked_s,
        }
    }
}

/// Where notices go.
pub struct Webhook {
    agent: Agent,
    url: String,
    keys: Keys,
}

impl std::fmt::Debug for Webhook {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Webhook({})", self.url)
    }
}

impl Webhook {
    /// The configured webhook, if there is one; the error is one line for whoever configured it.
    pub fn open(config: &OutboxSettings) -> Result<Option<Self>, String> {
        let Some(url) = &config.webhook else { return Ok(None) };
        let Some(file) = &config.secret_file else {
            return Err("outbox.webhook needs outbox.secret_file".to_owned());
        };
        let bytes = std::fs::read(file).map_err(|error| format!("{}: {error}", file.display()))?;
        let text = String::from_utf8_lossy(&bytes).into_owned();
        let keys = Keys::read(&text)
            .map_err(|said| format!("outbox.secret_file {}: {said}", file.display()))?;
        if keys.may_be_meant_as_base64() {
            tracing::warn!(file = %file.display(), "{NO_PREFIX}");
        }
        let agent =
            outgoing::agent(config.ca_file.as_deref(), Duration::from_millis(config.timeout_ms))
                .map_err(|why| format!("outbox.ca_file {why}"))?;
        Ok(Some(Self { agent, url: url.clone(), keys }))
    }

    /// One attempt; gives the provider's id of the message. Blocks for as long as the timeout allows.
    pub(super) fn send(&self, notice: &Notice, now_us: i64) -> Result<String, Failure> {
        let body = body(notice);
        let id = webhook_id(&notice.notice_id);
        let signed: Vec<Signed> =
            self.keys.all().map(|key| sign(key, &id, now_us, &body)).collect();
        let signatures: Vec<&str> = signed.iter().map(|each| each.signature.as_str()).collect();
        let request = self
            .agent
            .post(&self.url)
            .header("content-type", "application/json")
            .header("webhook-id", &id)
            .header("idempotency-key", &notice.notice_id)
            .header("webhook-timestamp", (now_us / 1_000_000).to_string())
            .header("webhook-signature", signatures.join(" "));
        let mut answer = request.send(&body).map_err(|error| Failure::new(error.to_string()))?;
        if !answer.status().is_success() {
            let retry_after = answer.headers().get(header::RETRY_AFTER);
            let retry_after = retry_after.and_then(|value| value.to_str().ok());
            return Err(Failure::of(answer.status(), retry_after, now_us));
        }
        let text = answer.body_mut().with_config().limit(ANSWER_BYTES_MAX).read_to_string();
        // An answer that says nothing we read is as good: it was taken.
        let said: Answer = serde_json::from_str(&text.unwrap_or_default()).unwrap_or_default();
        Ok(said.message_id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example of the specification, <https://www.standardwebhooks.com>.
    #[test]
    fn a_signature_is_the_specifications() {
        let keys = Keys::read("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw\n").unwrap();
        let signed = sign(
            keys.all().next().unwrap(),
            "msg_p5jXN8AQM9LWM0D4loKWxJek",
            1_614_265_330_000_000,
            "{\"test\": 2432232314}",
        );
        assert_eq!(signed.timestamp, "1614265330");
        assert_eq!(signed.signature, "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=");
    }

    #[test]
    fn a_receiver_without_room_costs_no_attempt_and_is_left_alone_as_long_as_it_asks() {
        let of = |code: u16, retry_after| {
            let found = Failure::of(StatusCode::from_u16(code).unwrap(), retry_after, 0);
            (found.is_busy, found.is_throttled, found.wait_s)
        };
        assert_eq!(of(429, Some("600")), (true, true, 600));
        assert_eq!(of(503, Some("600")), (true, false, 600));
        assert_eq!(of(503, None), (true, false, 0));
        assert_eq!(of(500, Some("30")), (false, false, 30));
        assert_eq!(of(410, None), (false, false, GONE_S));
    }
}
