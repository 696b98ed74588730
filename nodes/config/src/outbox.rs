//! Where notices go, as one node's configuration says it. The same on every node: whichever leads delivers.

use crate::ReportDelivery;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

const IN_FLIGHT_MAX: usize = 256;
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
    /// Names of channels, or `webhook`, that bypass the proxy. E-mail must.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub no_proxy: Vec<String>,
    /// A chat robot, SMS gateway or mail server; at most 32.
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
    /// A robot in a staff group chat. A channel has exactly one of `robot`, `sms` and `email`.
    pub robot: Option<RobotSettings>,
    /// An SMS gateway. Templates may contain `${phone}`, `${text}`, `${kind}`, `${address}`, `${residents}`, `${id}`,
    /// `${timestamp}` (Unix seconds), `${secret}` and `${signature}`.
    pub sms: Option<SmsSettings>,
    /// An SMTP server.
    pub email: Option<EmailSettings>,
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
        if let Some(mail) = proxied.find(|it| self.proxy.is_some() && it.email.is_some()) {
            return Err(format!(
                "e-mail cannot use outbox.proxy: add {:?} to outbox.no_proxy",
                mail.name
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
