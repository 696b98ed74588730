//! Prompts of check-ins as MQTT messages to devices. They name nobody.

use crate::channel::Secrets;
use crate::message::webhook_id;
use crate::sms::{Values, fill, json_escape};
use crate::transport::{Failure, Outgoing, Transport, url_encode};
use cases::Notice;
use config::outbox::MqttChannel;
use config::{Login, Tls};
use schema::identity::Identity;
use std::time::Duration;

const PAYLOAD: &str = r#"{"what": "check_in", "device_id": "${device}", "kind": "${kind}", "text": "${text}", "reference": "${reference}", "until": ${until}}"#;

pub(crate) struct Device {
    broker: mqtt::Destination,
    topic: String,
    payload: String,
    timeout: Duration,
}

impl Device {
    pub(crate) fn open(
        settings: &MqttChannel,
        timeout: Duration,
        insecure: bool,
        secrets: Secrets<'_>,
    ) -> Result<Self, String> {
        let MqttChannel { address, topic, payload, version, credentials, authority_file } =
            settings.clone();
        let (host, _) = outgoing::host_and_port(&address)?;
        if authority_file.is_none() && !insecure && !outgoing::is_local(host) {
            return Err("a broker on another machine needs TLS: set authority_file".to_owned());
        }
        if !topic.contains("${device}") || topic.contains(['+', '#']) {
            return Err("topic needs ${device}, and has no + or #".to_owned());
        }
        let login = credentials.map(|file| outgoing::parse_credentials(&file, &secrets(&file)?));
        let login = login.transpose()?.map(|(user, password)| Login(user, password));
        let ca_pem = authority_file.as_deref().map(secrets).transpose()?;
        let tls = ca_pem.map(|pem| Tls { ca_pem: Some(pem), ..Tls::default() });
        tls.as_ref().map(Tls::client_config).transpose()?;
        let broker = mqtt::Destination { address, version, login, tls };
        let payload = payload.unwrap_or_else(|| PAYLOAD.to_owned());
        let channel = Self { broker, topic, payload, timeout };
        // A mistake in a template must show at the start, not at the first fall.
        channel.message("trial", &crate::overview::test_notice(String::new(), 0))?;
        Ok(channel)
    }

    /// The topic and the payload.
    fn message(&self, device: &str, notice: &Notice) -> Result<(String, String), String> {
        let values = Values::from([
            ("device", device.to_owned()),
            ("kind", notice.kind.clone()),
            ("text", crate::text::QUESTION.to_owned()),
            ("reference", notice.reference()),
            ("until", (notice.due_us / 1_000_000).to_string()),
        ]);
        let payload = fill(&self.payload, &values, json_escape)?;
        serde_json::from_str::<serde_json::Value>(&payload)
            .map_err(|error| format!("payload is not JSON: {error}"))?;
        Ok((fill(&self.topic, &values, topic_level)?, payload))
    }
}

/// A device's id cannot reach into another's topic.
fn topic_level(text: &str) -> String {
    let escape = |sign: char| match sign {
        '/' | '+' | '#' | '%' => url_encode(&sign.to_string()),
        _ => sign.to_string(),
    };
    text.chars().map(escape).collect()
}

impl Transport for Device {
    fn address(&self) -> Option<String> {
        Some(self.broker.address.clone())
    }

    fn reaches(&self, notice: &Notice, _: Option<&Identity>) -> bool {
        !notice.devices.is_empty()
    }

    /// One device that is asked is enough.
    fn send(&self, outgoing: &Outgoing<'_>) -> Result<String, Failure> {
        let Outgoing { notice, now_us, .. } = *outgoing;
        let expiry_s = ((notice.due_us - now_us) / 1_000_000).clamp(1, 3_600) as u32;
        let publish = async |device: &String| {
            let (topic, payload) = self.message(device, notice)?;
            // MQTT 3.1.1 promises ids of up to 23 letters and digits.
            let id =
                format!("hearth{}", &webhook_id(&format!("{} {device}", notice.notice_id))[4..20]);
            let sent = self.broker.publish(id, (&topic, &payload), expiry_s);
            let sent = tokio::time::timeout(self.timeout, sent).await;
            sent.unwrap_or_else(|_| Err("the broker did not answer in time".to_owned()))
        };
        let all = futures::future::join_all(notice.devices.iter().map(publish));
        let outcomes = tokio::runtime::Handle::current().block_on(all);
        let best = outcomes.into_iter().reduce(Result::or);
        best.unwrap_or(Ok(())).map(|()| String::new()).map_err(Failure::new)
    }
}
