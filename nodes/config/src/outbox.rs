//! Where notices go, as one node's configuration says it. The same on every node: whichever leads delivers.

use crate::{MqttVersion, ReportDelivery};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

const IN_FLIGHT_MAX: usize = 256;
/// A link must leave room for the text of an SMS.
const URL_BYTES_MAX: usize = 80;
pub const CHANNELS_MAX: usize = 32;
/// The name of the webhook among the channels.
pub const WEBHOOK: &str = "webhook";

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct OutboxSettings {
    /// Receives every notice as a signed POST. It must be https, unless it is on this machine or `node.insecure` is
    /// set. Without it or a channel nobody is notified.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub webhook: Option<String>,
    /// The signing key; two lines are two keys.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secret_file: Option<PathBuf>,
    /// Certificates (PEM) to trust instead of the well-known ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ca_file: Option<PathBuf>,
    /// Where the cockpit finds a person's telephone number, with `{key}` for the person's key, at sites that
    /// keep numbers outside the vault.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub directory: Option<String>,
    /// Where staff open the console, such as `https://hearth.example`. Their notices link to the case there. By
    /// default it is the HTTP address of the node that sends.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub console_url: Option<String>,
    /// Where relatives reach the route `/check-in/`, such as `https://care.example`. Without it they are not asked.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub answer_url: Option<String>,
    /// How long one attempt may take.
    pub timeout_ms: u64,
    /// Concurrent attempts of each channel, at most 256.
    pub in_flight: usize,
    /// `http://host:port` of a proxy (CONNECT) for the webhook, robots and SMS gateways.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proxy: Option<String>,
    /// A file of one line, `user:password`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proxy_credentials: Option<PathBuf>,
    /// Names of channels, or `webhook`, that bypass the proxy. E-mail and MQTT must.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub no_proxy: Vec<String>,
    /// A chat robot, SMS gateway, mail server, voice gateway or MQTT broker; at most 32.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub channels: Vec<ChannelSettings>,
    /// A report that is delivered on a schedule; at most 64.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub reports: Vec<ReportDelivery>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ChannelSettings {
    /// Its name in notice ids, logs and metrics.
    pub name: String,
    /// Only notices to these roles, such as `child`, `grid_worker`, `centre` or `fallback`.
    #[serde(default)]
    pub roles: Vec<String>,
    /// Only cases within these regions.
    #[serde(default)]
    pub regions: Vec<String>,
    /// Gives staff full names and telephones. Each attempt is audited as a reveal.
    #[serde(default)]
    pub reveal: bool,
    /// Attempts a minute. A robot's own limit applies unless this is lower.
    pub per_minute: Option<usize>,
    /// Certificates (PEM) to trust instead of the well-known ones.
    pub ca_file: Option<PathBuf>,
    /// A robot in a staff group chat. A channel has exactly one of `robot`, `sms`, `email`, `call` and `mqtt`.
    pub robot: Option<RobotSettings>,
    /// An SMS gateway. Templates may contain `${phone}`, `${text}`, `${kind}`, `${step}`, `${address}`, `${residents}`,
    /// `${link}`, `${token}`, `${id}`, `${reference}`, `${timestamp}` (Unix seconds), `${secret}` and `${signature}`.
    pub sms: Option<SmsSettings>,
    /// An SMTP server.
    pub email: Option<EmailSettings>,
    /// A gateway for automatic calls, which only check-ins use. It has the keys of `sms`, and needs `callback`.
    pub call: Option<SmsSettings>,
    /// A broker through which check-ins reach devices.
    pub mqtt: Option<MqttChannel>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MqttChannel {
    /// `host:port`.
    pub address: String,
    /// A template with `${device}`.
    pub topic: String,
    /// A template of a JSON message in place of hearth's own, with `${device}`, `${kind}`, `${text}`, `${reference}`
    /// and `${until}` (Unix seconds).
    pub payload: Option<String>,
    /// The protocol version, `"5"` or `"3.1.1"`. Default: `"5"`.
    #[serde(default)]
    pub version: MqttVersion,
    /// A file of one line, `user:password`.
    pub credentials: Option<PathBuf>,
    /// The certificate (PEM) of the broker's authority. It turns TLS on, which a broker on another machine needs.
    pub authority_file: Option<PathBuf>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RobotSettings {
    /// `wecom`, `dingtalk` or `feishu`.
    pub service: ChatService,
    /// A file with the robot's URL, which is a secret.
    pub url_file: PathBuf,
    /// A file with the signing secret of DingTalk or Feishu.
    pub secret_file: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ChatService {
    WeCom,
    DingTalk,
    Feishu,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SmsSettings {
    /// A template of the URL.
    pub url: String,
    /// A template to POST: JSON if it starts with a brace or a bracket, otherwise a form. Without it, GET is used.
    pub body: Option<String>,
    /// Templates of headers, by name.
    #[serde(default)]
    pub headers: BTreeMap<String, String>,
    /// A file with `${secret}`.
    pub secret_file: Option<PathBuf>,
    /// A template whose HMAC-SHA256 under the secret, in hexadecimal, is `${signature}`.
    pub sign: Option<String>,
    /// A template whose MD5, in hexadecimal, is `${md5}`.
    pub md5: Option<String>,
    /// Sends the body in Base64.
    #[serde(default)]
    pub base64: bool,
    /// A JSON pointer to the result code, such as `/code`. Without it the code is the response's first word.
    pub code: Option<String>,
    /// The result codes that mean success. An empty list accepts every 2xx response.
    pub success: Vec<String>,
    /// The result codes after which a notice is given up. All others are retried.
    #[serde(default)]
    pub permanent: Vec<String>,
    /// `${text}` is cut to this many characters.
    #[serde(default = "sms_characters")]
    pub characters: usize,
    /// Sends by Aliyun's `SendSms`. Then `url` is its endpoint, `secret_file` has the access key's secret, and `body`
    /// has the variables of the template.
    pub aliyun: Option<AliyunSms>,
    /// Calls by Aliyun's `IvrCall`, with `url`, `secret_file` and `body` as for `aliyun`.
    pub aliyun_ivr: Option<AliyunIvr>,
    /// Each variable for Aliyun but a link's is cut to this many characters, and so are `${address}` and `${residents}`
    /// of other gateways if it is set. Default: 35.
    pub variable_characters: Option<usize>,
    /// Takes the provider's reports at `POST /v1/channels/NAME?token=TOKEN`.
    pub callback: Option<CallbackSettings>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AliyunIvr {
    /// The id of the access key.
    pub access_key_id: String,
    /// The number that was bought for calling.
    pub caller: String,
    /// The approved template or recording that asks, such as `TTS_123`.
    pub start_code: String,
    /// What is played after the key 1, which says that the resident is well.
    pub well_code: String,
    /// What is played after the key 2, which calls for help.
    pub help_code: String,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CallbackSettings {
    /// A file with the token, of at least 16 letters and digits. Aliyun needs no other key.
    pub token_file: PathBuf,
    /// A JSON pointer to `${reference}` in a report. Default: `"/reference"`.
    pub reference: Option<String>,
    /// A JSON pointer to its status. Default: `"/status"`.
    pub status: Option<String>,
    /// A JSON pointer to the keys that were pressed. Default: `"/key"`.
    pub key: Option<String>,
    /// The gateway's statuses, each with one of `received`, `failed`, `picked_up` and `no_answer`, which need no entry.
    #[serde(default)]
    pub statuses: BTreeMap<String, String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AliyunSms {
    /// The id of the access key.
    pub access_key_id: String,
    /// The approved name of the sender.
    pub sign_name: String,
    /// The approved template, such as `SMS_123`.
    pub template_code: String,
}

const fn sms_characters() -> usize {
    300
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EmailSettings {
    /// `host:port`.
    pub address: String,
    /// `starttls`, `tls` (usually port 465), or `none` for a server on this machine. Default: `"starttls"`.
    #[serde(default)]
    pub security: SmtpSecurity,
    /// A file of one line, `user:password`.
    pub credentials: Option<PathBuf>,
    /// The sender's mailbox.
    pub from: String,
    /// A mailbox for the notices to staff who have no address in the vault.
    pub staff: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum SmtpSecurity {
    #[default]
    StartTls,
    Tls,
    None,
}

impl Default for OutboxSettings {
    fn default() -> Self {
        Self {
            webhook: None,
            secret_file: None,
            ca_file: None,
            directory: None,
            console_url: None,
            answer_url: None,
            timeout_ms: 10_000,
            in_flight: 16,
            proxy: None,
            proxy_credentials: None,
            no_proxy: Vec::new(),
            channels: Vec::new(),
            reports: Vec::new(),
        }
    }
}

impl OutboxSettings {
    /// Refuses what would send notices about people in the clear, or never.
    pub fn check(&self, insecure: bool) -> Result<(), String> {
        if !(1..=IN_FLIGHT_MAX).contains(&self.in_flight) || self.timeout_ms == 0 {
            return Err(format!(
                "outbox.in_flight must be 1 to {IN_FLIGHT_MAX}, outbox.timeout_ms 1 or more"
            ));
        }
        if let Some(directory) = &self.directory {
            let is_page = directory.starts_with("https://") || directory.starts_with("http://");
            if !is_page || !directory.contains("{key}") {
                return Err(format!(
                    "outbox.directory {directory:?} leads to nobody: write https://host/people/{{key}}"
                ));
            }
        }
        for (key, url) in
            [("outbox.console_url", &self.console_url), ("outbox.answer_url", &self.answer_url)]
        {
            let Some(url) = url else { continue };
            outgoing::check_address(key, url, "links to cases", insecure)?;
            if url.len() > URL_BYTES_MAX || url.contains(['?', '#']) {
                return Err(format!("{key} has up to {URL_BYTES_MAX} bytes, without ? and #"));
            }
        }
        if self.channels.len() > CHANNELS_MAX {
            return Err(format!("outbox.channels has more than {CHANNELS_MAX} entries"));
        }
        let mut names = BTreeSet::from([WEBHOOK]);
        if let Some(twice) = self.channels.iter().find(|each| !names.insert(each.name.as_str())) {
            return Err(format!("outbox.channels: the name {:?} is taken", twice.name));
        }
        if let Some(unknown) = self.no_proxy.iter().find(|name| !names.contains(name.as_str())) {
            return Err(format!("outbox.no_proxy: there is no channel {unknown:?}"));
        }
        if self.proxy.is_none() && (self.proxy_credentials.is_some() || !self.no_proxy.is_empty()) {
            return Err("outbox.proxy_credentials and outbox.no_proxy need outbox.proxy".to_owned());
        }
        let mut proxied = self.channels.iter().filter(|it| !self.no_proxy.contains(&it.name));
        if let Some(direct) =
            proxied.find(|it| self.proxy.is_some() && (it.email.is_some() || it.mqtt.is_some()))
        {
            return Err(format!(
                "{} cannot use outbox.proxy: add {:?} to outbox.no_proxy",
                if direct.email.is_some() { "e-mail" } else { "MQTT" },
                direct.name
            ));
        }
        let Some(webhook) = &self.webhook else { return Ok(()) };
        outgoing::check_address("outbox.webhook", webhook, "notices about people", insecure)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notices_do_not_leave_the_machine_in_the_clear() {
        let check = |webhook: &str, insecure| {
            let webhook = Some(webhook.to_owned());
            OutboxSettings { webhook, ..OutboxSettings::default() }.check(insecure)
        };
        assert_eq!(check("https://notify.example/hearth", false), Ok(()));
        assert_eq!(check("http://127.0.0.1:9000/hearth", false), Ok(()));
        assert_eq!(check("http://10.0.0.1/hearth", true), Ok(()));
        assert!(check("http://10.0.0.1/hearth", false).unwrap_err().contains("https"));
        assert!(check("10.0.0.1", false).unwrap_err().contains("no address"));
        assert!(check("ftp://127.0.0.1/", true).is_err());
    }

    #[test]
    fn a_directory_is_a_page_about_a_person() {
        let check = |directory: &str| {
            let directory = Some(directory.to_owned());
            OutboxSettings { directory, ..OutboxSettings::default() }.check(false)
        };
        assert_eq!(check("https://directory.example/people/{key}"), Ok(()));
        for wrong in ["https://directory.example/", "javascript:alert('{key}')", "{key}"] {
            assert!(check(wrong).unwrap_err().contains("outbox.directory"), "{wrong}");
        }
    }
}
