//! What SMS and voice gateways report back: receipts, and the keys that were pressed. Aliyun's reports are described at
//!
//! - <https://help.aliyun.com/zh/sms/developer-reference/smsreport-2>
//! - <https://help.aliyun.com/zh/vms/voicereport-7>
//! - <https://help.aliyun.com/zh/vms/developer-reference/voicecallreport-4>

use crate::Notifier;
use crate::channel::Secrets;
use crate::transport::is_same_secret;
use cases::{Answer, ReceiptStatus, Report};
use config::outbox::{CallbackSettings, SmsSettings};
use serde_json::Value;
use state::{CheckInStep, Command};
use tonic::Status;

pub(crate) const KEY_WELL: &str = "1";
pub(crate) const KEY_HELP: &str = "2";
const TOKEN_BYTES_MIN: usize = 16;
const BODY_BYTES_MAX: usize = 1 << 20;
const REPORTS_MAX: usize = 1_000;
const REFERENCE_BYTES_MAX: usize = 32;

pub(crate) struct Callback {
    token: String,
    settings: CallbackSettings,
    is_aliyun: bool,
    /// Only a call has keys.
    is_call: bool,
}

impl Callback {
    pub(crate) fn open(
        gateway: &SmsSettings,
        is_call: bool,
        secrets: Secrets<'_>,
    ) -> Result<Option<Self>, String> {
        let Some(settings) = gateway.callback.clone() else {
            return if is_call { Err("call needs callback".to_owned()) } else { Ok(None) };
        };
        let token = secrets(&settings.token_file)?;
        if token.len() < TOKEN_BYTES_MIN || !token.bytes().all(|it| it.is_ascii_alphanumeric()) {
            return Err(format!(
                "the callback's token has {TOKEN_BYTES_MIN} or more letters and digits"
            ));
        }
        let is_aliyun = gateway.aliyun.is_some() || gateway.aliyun_ivr.is_some();
        let pointers =
            || [&settings.reference, &settings.status, &settings.key].into_iter().flatten();
        if is_aliyun && (pointers().next().is_some() || !settings.statuses.is_empty()) {
            return Err("Aliyun's callback has token_file only".to_owned());
        }
        if pointers().any(|it| !it.starts_with('/')) || (settings.key.is_some() && !is_call) {
            return Err("callback: reference, status and a call's key are JSON pointers".to_owned());
        }
        if settings.statuses.values().any(|it| ReceiptStatus::parse(it).is_none()) {
            return Err(format!("callback.statuses: each is one of {:?}", ReceiptStatus::WORDS));
        }
        Ok(Some(Self { token, settings, is_aliyun, is_call }))
    }

    /// `None` for a report that says nothing, such as that a telephone is ringing.
    fn read(&self, channel: &str, item: &Value) -> Option<Report> {
        let field = |pointer: &str| match item.pointer(pointer)? {
            Value::String(text) => Some(text.clone()),
            Value::Null => None,
            other => Some(other.to_string()),
        };
        let (reference, status, keys) = if self.is_aliyun {
            let status = match (field("/success").as_deref(), field("/status_code").as_deref()) {
                (Some("true"), _) => Some(ReceiptStatus::Received),
                (Some(_), _) => Some(ReceiptStatus::Failed),
                (_, Some("200000" | "200001")) => Some(ReceiptStatus::PickedUp),
                (_, Some("200002" | "200003")) => Some(ReceiptStatus::NoAnswer),
                // Only the last report of a call has its duration.
                _ => field("/duration").map(|it| match it.as_str() {
                    "" | "0" => ReceiptStatus::Failed,
                    _ => ReceiptStatus::PickedUp,
                }),
            };
            (field("/out_id"), status, field("/dtmf"))
        } else {
            let CallbackSettings { reference, status, key, statuses, .. } = &self.settings;
            let status = field(status.as_deref().unwrap_or("/status"));
            let status =
                status.and_then(|it| ReceiptStatus::parse(statuses.get(&it).unwrap_or(&it)));
            let reference = field(reference.as_deref().unwrap_or("/reference"));
            (reference, status, field(key.as_deref().unwrap_or("/key")))
        };
        let answer = keys.filter(|_| self.is_call).and_then(|keys| answer_of(&keys));
        let reference = reference.filter(|it| it.len() <= REFERENCE_BYTES_MAX)?;
        (status.is_some() || answer.is_some()).then(|| Report {
            reference,
            via: channel.to_owned(),
            status,
            answer,
        })
    }
}

/// Help counts among any keys. Somebody who fumbles with others has not said that they are well.
fn answer_of(keys: &str) -> Option<Answer> {
    if keys.contains(KEY_HELP) {
        return Some(Answer::Help);
    }
    (keys.contains(KEY_WELL) && keys.replace(KEY_WELL, "").trim_end_matches('#').is_empty())
        .then_some(Answer::Well)
}

/// A JSON object, a list of them, or a form.
fn items(body: &[u8]) -> Result<Vec<Value>, Status> {
    if !matches!(body.trim_ascii_start().first(), Some(b'{' | b'[')) {
        let fields = form_urlencoded::parse(body).map(|(name, value)| (name, value.into_owned()));
        return Ok(vec![fields.collect()]);
    }
    match serde_json::from_slice(body) {
        Ok(Value::Array(items)) if items.len() <= REPORTS_MAX => Ok(items),
        Ok(item @ Value::Object(_)) => Ok(vec![item]),
        _ => Err(Status::invalid_argument(format!("send JSON with up to {REPORTS_MAX} reports"))),
    }
}

/// Commits the reports of one request, and returns how many said something.
pub async fn receive_reports(
    notifier: &Notifier,
    (name, token): (&str, &str),
    body: &[u8],
) -> Result<usize, Status> {
    notifier.channels.follow(&notifier.replica);
    let channel = notifier.channels.named(name);
    let callback = channel.as_ref().and_then(|it| it.callback.as_ref());
    let Some(callback) = callback.filter(|it| is_same_secret(&it.token, token)) else {
        return Err(Status::unauthenticated("no channel has this name and token"));
    };
    if body.len() > BODY_BYTES_MAX {
        return Err(Status::invalid_argument(format!(
            "a callback may have {BODY_BYTES_MAX} bytes"
        )));
    }
    let reports: Vec<Report> =
        items(body)?.iter().filter_map(|it| callback.read(name, it)).collect();
    let count = reports.len();
    if count > 0 {
        // A report about a test notice or a forgotten case is refused, and the provider need not send it again.
        commit(notifier, reports).await?;
    }
    Ok(count)
}

/// An answer has the same priority as an alarm.
pub(crate) async fn commit(
    notifier: &Notifier,
    reports: Vec<Report>,
) -> Result<state::Reply, Status> {
    let command = Command::StepCheckIn(Box::new(CheckInStep::Report(reports)));
    let committed = notifier.replica.propose_urgent(notifier.replica.encode(&command)).await;
    committed.map(|(_, reply)| reply).map_err(|error| Status::unavailable(error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_key_alone_says_well() {
        for (keys, answer) in [
            ("1", Some(Answer::Well)),
            ("11#", Some(Answer::Well)),
            ("12", Some(Answer::Help)),
            ("", None),
            ("#", None),
            ("15", None),
            ("-1", None),
        ] {
            assert_eq!(answer_of(keys), answer, "{keys}");
        }
    }
}
