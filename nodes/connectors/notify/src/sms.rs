//! A gateway for SMS or calls whose HTTP request is described by templates.

use crate::aliyun::Order;
use crate::channel::Secrets;
use crate::links::{CODE_CHARACTERS, Link};
use crate::message::webhook_id;
use crate::text::Content;
use crate::transport::{
    Failure, HttpResponse, Outgoing, Transport, check_secret_url, hmac_sha256, url_encode,
};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use cases::Notice;
use config::outbox::SmsSettings;
use md5::{Digest as _, Md5};
use schema::identity::Identity;
use serde_json::Value;
use std::collections::BTreeMap;
use ureq::Agent;
use ureq::http::Request;

/// What Aliyun takes in a variable of a template.
const ALIYUN_CHARACTERS: usize = 35;
/// The same where the variable has the attribute `address`.
const ALIYUN_ADDRESS_CHARACTERS: usize = 30;
/// How Aliyun's result codes begin where the fault is its own and passes, as when all lines are busy.
const ALIYUN_BUSY: [&str; 4] =
    ["isp.SYSTEM_ERROR", "Throttling", "ServiceUnavailable", "InternalError"];

/// A telephone number of so few digits lacks its area code.
const LOCAL_DIGITS_MAX: usize = 8;

pub(crate) type Values = BTreeMap<&'static str, String>;

pub(crate) struct Sms {
    settings: SmsSettings,
    agent: Agent,
    secret: Option<String>,
    is_call: bool,
}

pub(crate) fn no_number() -> Failure {
    Failure::new(crate::channel_texts::recipient_without_mobile())
}

/// The first characters of a text.
fn head(text: &str, most: usize) -> String {
    let is_cut = text.chars().count() > most;
    text.chars().take(most - usize::from(is_cut)).chain(is_cut.then_some('…')).collect()
}

/// The last characters, which in an address are the door.
fn tail(text: &str, most: usize) -> String {
    head(&text.chars().rev().collect::<String>(), most).chars().rev().collect()
}

impl Sms {
    pub(crate) fn open(
        settings: &SmsSettings,
        is_call: bool,
        agent: Agent,
        insecure: bool,
        read_secret: Secrets<'_>,
    ) -> Result<Self, schema::Text> {
        let secret = settings.secret_file.as_deref().map(read_secret).transpose()?;
        let sms = Self { settings: settings.clone(), agent, secret, is_call };
        if if is_call { settings.aliyun.is_some() } else { settings.aliyun_ivr.is_some() } {
            return Err("aliyun is for sms, and aliyun_ivr for call".into());
        }
        if sms.is_aliyun() {
            let is_json = settings.body.as_ref().is_some_and(|it| it.trim_start().starts_with('{'));
            // Aliyun reports most refusals with the status 200.
            if !is_json
                || settings.code.is_none()
                || settings.sign.is_some()
                || !settings.headers.is_empty()
            {
                return Err("aliyun needs a JSON body and code, and no sign or headers".into());
            }
            if sms.has(&["${link}"]) {
                return Err("Aliyun takes no link in a variable: end its template with the address, and send ${token}".into());
            }
        } else if !sms.has(&["${phone}"]) {
            return Err("no template contains ${phone}".into());
        } else if settings.callback.is_some() && !sms.has(&["${reference}"]) {
            return Err("callback needs a template that contains ${reference}".into());
        }
        if settings
            .code
            .as_ref()
            .is_some_and(|code| !code.starts_with('/') || settings.success.is_empty())
        {
            return Err("code is a JSON pointer such as /code, and needs a list in success".into());
        }
        if settings.base64 && (settings.body.is_none() || sms.is_aliyun()) {
            return Err("base64 needs a body, and is not for aliyun".into());
        }
        if settings.characters == 0 || settings.variable_characters.is_some_and(|it| it < 8) {
            return Err("characters must be 1 or more, and variable_characters 8 or more".into());
        }
        // A mistake in a template must show at the start, not at the first alarm.
        let notice = crate::overview::test_notice("trial".to_owned(), 0);
        let link = Link { code: "X".repeat(CODE_CHARACTERS), ..Link::default() };
        let trial = sms.request("1", &notice, &Content { link, ..Content::default() }, 0)?;
        check_secret_url(&trial.uri().to_string(), insecure)?;
        Ok(sms)
    }

    fn is_aliyun(&self) -> bool {
        self.settings.aliyun.is_some() || self.settings.aliyun_ivr.is_some()
    }

    /// Whether a template has one of these placeholders.
    fn has(&self, placeholders: &[&str]) -> bool {
        let SmsSettings { url, body, headers, .. } = &self.settings;
        let mut templates = body.iter().chain([url]).chain(headers.values());
        templates.any(|template| placeholders.iter().any(|it| template.contains(it)))
    }

    /// What a notice says. An approved template may lack the step and the place, which then go into other variables.
    fn wording(&self, content: &Content) -> Values {
        let usual = if self.is_aliyun() { ALIYUN_CHARACTERS } else { usize::MAX };
        let most = self.settings.variable_characters.unwrap_or(usual);
        let (mut kind, mut before) = (content.kind.clone(), Vec::new());
        if content.is_sequel && !self.is_call && !self.has(&["${step}", "${text}"]) {
            if self.has(&["${kind}"]) {
                kind = format!("{kind}（{}）", content.step);
            } else {
                before.push(content.step.clone());
            }
        }
        if !self.has(&["${address}", "${text}"]) {
            before.extend(content.address.as_ref().map(|it| tail(it, most - most / 3)));
        }
        before.push(content.residents.join("、"));
        let (characters, link) = (self.settings.characters, &content.link);
        let (text, address_most) = if self.is_aliyun() {
            let text = content.lines.chars().take(characters.min(most)).collect();
            (text, most.min(ALIYUN_ADDRESS_CHARACTERS))
        } else {
            (content.text_within(characters, |_| 1), most)
        };
        // The id of a case has more characters than Aliyun takes at the end of a link.
        let token = link.case.as_ref().filter(|_| !self.is_aliyun()).unwrap_or(&link.code);
        Values::from([
            ("text", text),
            ("kind", kind),
            ("step", content.step.clone()),
            ("address", tail(content.address.as_deref().unwrap_or_default(), address_most)),
            ("residents", head(before.join(" ").trim_end(), most)),
            ("link", link.url.clone()),
            ("token", token.clone()),
        ])
    }

    /// Aliyun refuses a variable that is empty or too long, however it was put together. A link is never cut.
    fn fit_variables(&self, body: &str) -> Result<String, String> {
        let most = self.settings.variable_characters.unwrap_or(ALIYUN_CHARACTERS);
        let mut variables: serde_json::Map<String, Value> =
            serde_json::from_str(body).map_err(|error| format!("body is not JSON: {error}"))?;
        let templates: Value =
            serde_json::from_str(self.settings.body.as_deref().unwrap_or_default())
                .unwrap_or_default();
        for (name, value) in &mut variables {
            let Value::String(text) = value else { continue };
            let Some(template) = templates[name].as_str().filter(|it| it.contains("${token}"))
            else {
                *text = if text.trim().is_empty() { "无".to_owned() } else { head(text, most) };
                continue;
            };
            if template.matches("${").count() > 1 || text.chars().count() > most {
                return Err(format!(
                    "{name}: ${{token}} has {CODE_CHARACTERS} characters, and needs a variable of its own within variable_characters"
                ));
            }
        }
        Ok(Value::Object(variables).to_string())
    }

    fn request(
        &self,
        phone: &str,
        notice: &Notice,
        content: &Content,
        now_us: i64,
    ) -> Result<Request<String>, String> {
        let SmsSettings { url, body, headers, sign, .. } = &self.settings;
        let (id, reference) = (notice.notice_id.as_str(), notice.reference());
        let mut values = self.wording(content);
        values.extend([
            ("phone", phone.to_owned()),
            ("id", webhook_id(id)),
            ("reference", reference.clone()),
            ("timestamp", (now_us / 1_000_000).to_string()),
        ]);
        values.extend(self.secret.clone().map(|secret| ("secret", secret)));
        if let Some(sign) = sign {
            let secret = self.secret.as_ref().ok_or("sign needs secret_file")?;
            let mac = hmac_sha256(secret.as_bytes(), &fill(sign, &values, str::to_owned)?);
            values.insert("signature", schema::hex::encode(&mac));
        }
        if let Some(template) = &self.settings.md5 {
            values.insert(
                "md5",
                schema::hex::encode(&Md5::digest(fill(template, &values, str::to_owned)?)),
            );
        }
        let mut request = Request::get(fill(url, &values, url_encode)?);
        for (name, template) in headers {
            request =
                request.header(name, fill(template, &values, |text| text.replace('\n', " "))?);
        }
        let (content_type, body) = match body {
            None => (None, String::new()),
            Some(body) if body.trim_start().starts_with(['{', '[']) => {
                let body = fill(body, &values, json_escape)?;
                serde_json::from_str::<Value>(&body)
                    .map_err(|error| format!("body is not JSON: {error}"))?;
                (Some("application/json; charset=utf-8"), body)
            }
            Some(body) => {
                (Some("application/x-www-form-urlencoded"), fill(body, &values, url_encode)?)
            }
        };
        if self.is_aliyun() {
            let secret = self.secret.as_deref().ok_or("aliyun needs secret_file")?;
            let variables = &self.fit_variables(&body)?;
            let order = Order { phone, variables, id, reference: &reference, now_us };
            return crate::aliyun::request(&self.settings, secret, &order);
        }
        if let Some(content_type) = content_type {
            request = request.method("POST");
            if !headers.keys().any(|name| name.eq_ignore_ascii_case("content-type")) {
                request = request.header("content-type", content_type);
            }
        }
        let body = if self.settings.base64 { BASE64_STANDARD.encode(body) } else { body };
        request.body(body).map_err(|error| error.to_string())
    }

    fn result_code(&self, body: &str) -> Option<String> {
        let Some(pointer) = &self.settings.code else {
            return body
                .trim()
                .split([',', ';', ':', '&', ' ', '\r', '\n'])
                .next()
                .map(str::to_owned);
        };
        let body: Value = serde_json::from_str(body).ok()?;
        let code = body.pointer(pointer)?;
        Some(code.as_str().map_or_else(|| code.to_string(), str::to_owned))
    }

    /// Whether a result code is safe to log, since a gateway may echo the request in its place.
    fn is_printable(&self, code: &str) -> bool {
        (1..=40).contains(&code.len())
            && code.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
            && code.bytes().filter(u8::is_ascii_digit).count() < 8
            && self.secret.as_ref().is_none_or(|secret| !code.contains(secret))
    }
}

impl Transport for Sms {
    fn address(&self) -> Option<String> {
        crate::transport::first_hop(&self.agent, &self.settings.url)
    }

    fn reaches(&self, _: &Notice, recipient: Option<&Identity>) -> bool {
        recipient.is_none_or(|recipient| !self.numbers(recipient).is_empty())
    }

    /// An SMS needs a mobile telephone. A fixed number without its area code is left to a gateway that may be local.
    fn numbers(&self, recipient: &Identity) -> Vec<String> {
        if !self.is_call {
            return recipient.mobile().map(str::to_owned).into_iter().collect();
        }
        let (mut whole, local): (Vec<_>, Vec<_>) =
            recipient.phones.iter().cloned().partition(|it| it.len() > LOCAL_DIGITS_MAX);
        if !self.is_aliyun() {
            whole.extend(local);
        }
        whole
    }

    fn carries_links(&self) -> bool {
        // A link is too long for a variable of Aliyun's, and for half of a short text.
        let has_room = self.settings.characters >= 280;
        self.has(&["${token}"])
            || (!self.is_aliyun()
                && (self.has(&["${link}"]) || (has_room && self.has(&["${text}"]))))
    }

    fn send(&self, outgoing: &Outgoing<'_>) -> Result<String, Failure> {
        let Outgoing { notice, content, recipient, now_us } = *outgoing;
        let phone = self.numbers(recipient).into_iter().next().ok_or_else(no_number)?;
        let request = self.request(&phone, notice, content, now_us).map_err(Failure::new)?;
        let sent = if self.settings.body.is_some() {
            self.agent.run(request)
        } else {
            self.agent.run(request.map(drop))
        };
        let response = HttpResponse::read(sent, now_us)?;
        let code = self.result_code(&response.body).unwrap_or_default();
        let shown = if self.is_printable(&code) { &code } else { "no readable code" };
        let reason = format!("the gateway answered {shown}");
        if self.settings.permanent.contains(&code) {
            return Err(Failure { is_refused: true, ..Failure::permanent(reason) });
        }
        if self.is_aliyun() && ALIYUN_BUSY.iter().any(|it| code.starts_with(it)) {
            return Err(Failure { is_busy: true, ..Failure::new(reason) });
        }
        response.check_status("the gateway")?;
        let success = &self.settings.success;
        if success.is_empty() || success.contains(&code) {
            Ok(String::new())
        } else {
            Err(Failure { is_refused: !code.is_empty(), ..Failure::new(reason) })
        }
    }
}

/// Replaces each `${name}` in one pass, so a value cannot bring in a placeholder.
pub(crate) fn fill(
    template: &str,
    values: &Values,
    escape: fn(&str) -> String,
) -> Result<String, String> {
    let mut parts = template.split("${");
    let mut filled = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (name, rest) = part.split_once('}').ok_or("a placeholder lacks its closing brace")?;
        let value = values
            .get(name)
            .ok_or_else(|| format!("${{{name}}} is none of {:?}", values.keys()))?;
        filled += &escape(value);
        filled += rest;
    }
    Ok(filled)
}

pub(crate) fn json_escape(text: &str) -> String {
    let quoted = Value::from(text).to_string();
    quoted[1..quoted.len() - 1].to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The values are those of the example that China Mobile gives for MAS.
    #[test]
    fn a_request_for_mas_has_the_published_mac() {
        let settings = r#"
            url = "http://127.0.0.1:1/sms/norsubmit"
            md5 = "政企分公司测试demo0${secret}${phone}${text}DWItALe3A"
            body = '{"mobiles": "${phone}", "mac": "${md5}"}'
            base64 = true
            success = []"#;
        let (settings, secret) = (toml::from_str(settings).unwrap(), Some("123qwe".to_owned()));
        let sms = Sms { settings, agent: Agent::new_with_defaults(), secret, is_call: false };
        let content = Content { lines: "移动改变生活。".to_owned(), ..Content::default() };
        let notice = crate::overview::test_notice("n".to_owned(), 0);
        let body = BASE64_STANDARD
            .decode(sms.request("13800138000", &notice, &content, 0).unwrap().body())
            .unwrap();
        assert_eq!(
            serde_json::from_slice::<Value>(&body).unwrap()["mac"],
            "7997ddb079db2155b517b21b2a812370"
        );
    }

    fn aliyun(more: &str) -> Result<Sms, schema::Text> {
        let settings = format!(
            r#"url = "http://127.0.0.1:1"
            aliyun = {{ access_key_id = "dummy", sign_name = "s", template_code = "t" }}
            secret_file = "secret"
            code = "/Code"
            success = ["OK"]
            {more}"#
        );
        let (settings, agent) = (toml::from_str(&settings).unwrap(), Agent::new_with_defaults());
        Sms::open(&settings, false, agent, false, &|_| Ok("dummy".to_owned()))
    }

    #[test]
    fn a_template_that_could_cut_its_link_is_refused() {
        let with = |body: &str| aliyun(&format!("variable_characters = 8\nbody = '{body}'")).err();
        assert_eq!(with(r#"{"code": "${token}", "name": "${residents}"}"#), None);
        for cut in ["c/${token}", "${kind}${token}"] {
            let refusal = with(&format!(r#"{{"code": "{cut}"}}"#)).unwrap();
            assert!(refusal.contains("variable_characters"), "{refusal}");
        }
        assert!(with(r#"{"url": "${link}"}"#).unwrap().contains("no link in a variable"));
    }

    #[test]
    fn no_value_escapes_from_its_place() {
        let pieces = ["\"", "\\", "${secret}", "${", "}", "&to=1", "+ %", "\n", "王"];
        for text in pieces.iter().flat_map(|first| pieces.map(|second| format!("{first}{second}")))
        {
            let values = Values::from([("text", text.clone()), ("secret", "key".to_owned())]);
            let json = fill(r#"["${text}"]"#, &values, json_escape).unwrap();
            assert_eq!(serde_json::from_str::<Vec<String>>(&json).unwrap(), [text.as_str()]);
            let form = fill("t=${text}", &values, url_encode).unwrap();
            let pairs: Vec<_> = form_urlencoded::parse(form.as_bytes()).into_owned().collect();
            assert_eq!(pairs, [("t".to_owned(), text.clone())]);
            assert_eq!(fill(&text, &Values::new(), url_encode).is_err(), text.contains("${"));
        }
    }
}
