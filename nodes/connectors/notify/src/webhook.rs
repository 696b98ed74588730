//! One POST a notice, signed as the Standard Webhooks specification says, so that its libraries verify it.
//!
//! `webhook-id` stands for the notice's id, the same at every attempt; the id itself comes as
//! `idempotency-key`. `webhook-signature` has, for each key, `v1,` and the base64 of HMAC-SHA256 over
//! `id.timestamp.body`.

use super::keys::{Keys, NO_PREFIX};
use super::message::{body, webhook_id};
use super::transport::{Failure, HttpResponse, Outgoing, Transport, hmac_sha256};
use crate::Edition;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use cases::Notice;
use config::outbox::OutboxSettings;
use schema::Text;
use schema::identity::Identity;
use serde::Deserialize;
use ureq::Agent;
use ureq::http::StatusCode;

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
    let mac = hmac_sha256(key, &format!("{id}.{timestamp}.{body}"));
    let signature = format!("v1,{}", STANDARD.encode(mac));
    Signed { id: id.to_owned(), timestamp, signature }
}

/// What a provider may answer.
#[derive(Debug, Default, Deserialize)]
struct Answer {
    #[serde(default)]
    message_id: String,
}

fn check_status(response: &HttpResponse) -> Result<(), Failure> {
    response.check_status("the webhook").map_err(|mut failure| {
        if response.status == StatusCode::GONE {
            let advice = "set outbox.webhook to where notices go now".into();
            failure.said = Text::join([failure.said, advice], ": ");
            failure.wait_s = failure.wait_s.max(GONE_S);
        }
        failure
    })
}

pub(crate) struct Webhook {
    agent: Agent,
    url: String,
    keys: Keys,
}

impl Webhook {
    /// The error is one line for whoever configured it.
    pub(crate) fn open(url: &str, config: &OutboxSettings, agent: Agent) -> Result<Self, String> {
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
        Ok(Self { agent, url: url.to_owned(), keys })
    }
}

impl Transport for Webhook {
    fn address(&self) -> Option<String> {
        crate::transport::first_hop(&self.agent, &self.url)
    }

    fn reaches(&self, _: &Notice, _: Option<&Identity>) -> bool {
        true
    }

    fn send(&self, outgoing: &Outgoing<'_>) -> Result<String, Failure> {
        let Outgoing { notice, content, now_us, .. } = *outgoing;
        self.post(notice.route().0, &body(notice, content), now_us)
    }

    fn send_edition(&self, edition: &Edition, now_us: i64) -> Result<Vec<String>, Failure> {
        let body = serde_json::json!({
            "id": webhook_id(&edition.file_name),
            "what": "report",
            "text": edition.title,
            "file_name": edition.file_name,
            "content_type": edition.content_type,
            "content_base64": STANDARD.encode(&edition.bytes),
        });
        self.post(&edition.file_name, &body.to_string(), now_us).map(|_| Vec::new())
    }
}

impl Webhook {
    fn post(&self, idempotency_key: &str, body: &str, now_us: i64) -> Result<String, Failure> {
        let id = webhook_id(idempotency_key);
        let signed: Vec<Signed> = self.keys.all().map(|key| sign(key, &id, now_us, body)).collect();
        let signatures: Vec<&str> = signed.iter().map(|each| each.signature.as_str()).collect();
        let request = self
            .agent
            .post(&self.url)
            .header("content-type", "application/json")
            .header("webhook-id", &id)
            .header("idempotency-key", idempotency_key)
            .header("webhook-timestamp", (now_us / 1_000_000).to_string())
            .header("webhook-signature", signatures.join(" "));
        let response = HttpResponse::read(request.send(body), now_us)?;
        check_status(&response)?;
        // An answer that says nothing we read is as good: it was taken.
        let said: Answer = serde_json::from_str(&response.body).unwrap_or_default();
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
        let of = |code: u16, retry_after_s| {
            let status = StatusCode::from_u16(code).unwrap();
            let found = check_status(&HttpResponse { status, retry_after_s, body: String::new() })
                .unwrap_err();
            (found.is_busy, found.is_throttled, found.wait_s)
        };
        assert_eq!(of(429, 600), (true, true, 600));
        assert_eq!(of(503, 600), (true, false, 600));
        assert_eq!(of(503, 0), (true, false, 0));
        assert_eq!(of(500, 30), (false, false, 30));
        assert_eq!(of(410, 0), (false, false, GONE_S));
    }
}
