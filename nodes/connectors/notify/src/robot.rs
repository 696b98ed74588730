//! Group robots. Messages are plain text, so nothing in them is markup. The protocols are documented at
//!
//! - <https://developer.work.weixin.qq.com/document/path/91770>
//! - <https://open.dingtalk.com/document/orgapp/custom-robots-send-group-messages>
//! - <https://open.feishu.cn/document/client-docs/bot-v3/add-custom-bot>

use crate::channel::Secrets;
use crate::transport::{
    Failure, HttpResponse, Outgoing, Transport, check_secret_url, hmac_sha256, url_encode,
};
use crate::{Edition, channel_texts};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use cases::{Notice, hears_the_minimum};
use config::outbox::ChatService::{self, DingTalk, Feishu, WeCom};
use config::outbox::RobotSettings;
use schema::Text;
use schema::identity::Identity;
use serde_json::{Value, json};
use ureq::Agent;

/// WeCom's limit, which is the lowest of the three.
const TEXT_BYTES_MAX: usize = 2_048;

pub(crate) struct Robot {
    service: ChatService,
    agent: Agent,
    url: String,
    secret: Option<String>,
}

/// Messages a minute and a second.
pub(crate) fn rate(service: ChatService) -> (usize, usize) {
    match service {
        WeCom | DingTalk => (20, 20),
        Feishu => (100, 5),
    }
}

impl Robot {
    pub(crate) fn open(
        settings: &RobotSettings,
        agent: Agent,
        insecure: bool,
        read_secret: Secrets<'_>,
    ) -> Result<Self, Text> {
        if settings.service == WeCom && settings.secret_file.is_some() {
            return Err("a WeCom robot has no signature: remove secret_file".into());
        }
        let url = read_secret(&settings.url_file)?;
        check_secret_url(&url, insecure)?;
        let secret = settings.secret_file.as_deref().map(read_secret).transpose()?;
        Ok(Self { service: settings.service, agent, url, secret })
    }

    fn request(&self, text: &str, mobile: Option<&str>, now_us: i64) -> (String, Value) {
        let text = &text[..text.floor_char_boundary(TEXT_BYTES_MAX)];
        let mobiles = mobile.as_slice();
        let mut url = self.url.clone();
        let mut body = match self.service {
            WeCom => {
                json!({"msgtype": "text", "text": {"content": text, "mentioned_mobile_list": mobiles}})
            }
            DingTalk => {
                json!({"msgtype": "text", "text": {"content": text}, "at": {"atMobiles": mobiles}})
            }
            Feishu => json!({"msg_type": "text", "content": {"text": text}}),
        };
        match (self.service, &self.secret) {
            (DingTalk, Some(secret)) => {
                let millis = now_us / 1_000;
                let mac = hmac_sha256(secret.as_bytes(), &format!("{millis}\n{secret}"));
                let separator = if url.contains('?') { '&' } else { '?' };
                url = format!(
                    "{url}{separator}timestamp={millis}&sign={}",
                    url_encode(&STANDARD.encode(mac))
                );
            }
            (Feishu, Some(secret)) => {
                let seconds = now_us / 1_000_000;
                // Here the text is the key, and the message is empty.
                let mac = hmac_sha256(format!("{seconds}\n{secret}").as_bytes(), "");
                body["timestamp"] = seconds.to_string().into();
                body["sign"] = STANDARD.encode(mac).into();
            }
            _ => {}
        }
        (url, body)
    }
}

impl Transport for Robot {
    fn address(&self) -> Option<String> {
        crate::transport::first_hop(&self.agent, &self.url)
    }

    /// Relatives are not in the staff's chat, and must not count as reached by it.
    fn reaches(&self, notice: &Notice, _: Option<&Identity>) -> bool {
        !hears_the_minimum(&notice.role, notice.level)
    }

    fn send(&self, outgoing: &Outgoing<'_>) -> Result<String, Failure> {
        self.post(
            &outgoing.content.text_within(TEXT_BYTES_MAX, char::len_utf8),
            outgoing.recipient.mobile(),
            outgoing.now_us,
        )
    }

    /// The content stays off the chat provider's servers.
    fn send_edition(&self, edition: &Edition, now_us: i64) -> Result<Vec<String>, Failure> {
        // A robot that is secured by the keyword 预警 refuses every text without it.
        let text = crate::text::inert(&format!("【预警平台】新一期报表：{}", edition.title));
        self.post(&text, None, now_us).map(|_| Vec::new())
    }
}

impl Robot {
    fn post(&self, text: &str, mobile: Option<&str>, now_us: i64) -> Result<String, Failure> {
        let (url, body) = self.request(text, mobile, now_us);
        let sent = self
            .agent
            .post(url)
            .content_type("application/json; charset=utf-8")
            .send(body.to_string());
        outcome(self.service, &HttpResponse::read(sent, now_us)?).map(|()| String::new())
    }
}

/// What an operator can repair, such as a wrong key, is retried. Only a refusal of the message itself is final.
fn outcome(service: ChatService, response: &HttpResponse) -> Result<(), Failure> {
    let body: Value = serde_json::from_str(&response.body).unwrap_or_default();
    let names: &[&str] = if service == Feishu { &["code", "StatusCode"] } else { &["errcode"] };
    let code = names
        .iter()
        .map(|name| &body[*name])
        .find_map(|code| code.as_i64().or_else(|| code.as_str()?.parse().ok()));
    let status = response.check_status("the robot");
    let code = match code {
        None => {
            return status.and(Err(Failure::new(channel_texts::robot_result_missing())));
        }
        Some(code) if code == 0 || status.as_ref().is_err_and(|failure| failure.is_busy) => {
            return status;
        }
        Some(code) => code,
    };
    let text = |meaning: &str| channel_texts::robot_refused(format!("{service:?}"), code, meaning);
    Err(match (service, code) {
        (WeCom | DingTalk, -1) => {
            Failure { is_busy: true, ..Failure::new(text("the service is busy")) }
        }
        (WeCom, 45_009) => Failure::throttled(text("too many messages"), 60),
        (DingTalk, 130_101 | 410_100) => Failure::throttled(text("too many messages"), 600),
        (DingTalk, 90_030) => Failure::new(text("the monthly quota of calls is used up")),
        (WeCom, 45_033) | (Feishu, 11_232) => Failure::throttled(text("too many messages"), 5),
        (WeCom, 40_008 | 40_058 | 44_004 | 45_002) | (DingTalk, 400_105 | 430_101..=430_104) => {
            Failure::permanent(text("the message was refused"))
        }
        (WeCom, 93_000)
        | (DingTalk, 300_005 | 400_013 | 400_101 | 400_102 | 400_106)
        | (Feishu, 19_001) => {
            Failure::new(text("the robot is unknown or disabled; check url_file"))
        }
        (DingTalk, 310_000) | (Feishu, 19_021 | 19_022 | 19_024) => {
            Failure::new(text("check secret_file, the clock, and the robot's keywords and IP list"))
        }
        _ => Failure::new(text("see the service's list of errors")),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_inside_a_200_are_retried_or_final() {
        let failure = |service, body: &str| {
            let response = HttpResponse {
                status: ureq::http::StatusCode::OK,
                retry_after_s: 0,
                body: body.to_owned(),
            };
            outcome(service, &response).err().map(|it| (it.is_permanent, it.wait_s))
        };
        assert_eq!(failure(DingTalk, r#"{"errcode":"0"}"#), None);
        assert_eq!(failure(Feishu, r#"{"StatusCode":0}"#), None);
        assert_eq!(failure(WeCom, "<html>sign in</html>"), Some((false, 0)));
        assert_eq!(failure(WeCom, r#"{"errcode":45009}"#), Some((false, 60)));
        assert_eq!(failure(DingTalk, r#"{"errcode":410100}"#), Some((false, 600)));
        assert_eq!(failure(DingTalk, r#"{"errcode":430102}"#), Some((true, 0)));
        assert_eq!(failure(Feishu, r#"{"code":19021}"#), Some((false, 0)));
    }

    #[test]
    fn a_long_text_is_cut_between_characters() {
        let robot = Robot {
            service: WeCom,
            agent: Agent::new_with_defaults(),
            url: String::new(),
            secret: None,
        };
        let (_, body) = robot.request(&"警".repeat(1_000), None, 0);
        assert_eq!(body["text"]["content"], "警".repeat(682));
    }
}
