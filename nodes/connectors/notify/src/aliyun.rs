//! Aliyun's `SendSms` and `IvrCall`, with the V3 signature of
//! <https://help.aliyun.com/zh/sdk/product-overview/v3-request-structure-and-signature>.

use crate::callback::{KEY_HELP, KEY_WELL};
use crate::transport::{hmac_sha256, url_encode};
use config::outbox::SmsSettings;
use schema::hex;
use sha2::{Digest as _, Sha256};
use ureq::http::{Request, Uri};

const ALGORITHM: &str = "ACS3-HMAC-SHA256";

/// A POST without a body.
struct Call<'a> {
    action: &'a str,
    version: &'a str,
    /// In the order of their names.
    query: &'a [(&'a str, &'a str)],
    nonce: &'a str,
    now_us: i64,
}

fn hash(text: &str) -> String {
    hex::encode(&Sha256::digest(text))
}

impl Call<'_> {
    fn signed(
        &self,
        endpoint: &str,
        key_id: &str,
        secret: &str,
    ) -> Result<Request<String>, String> {
        let uri =
            endpoint.parse::<Uri>().ok().filter(|it| it.path() == "/" && it.query().is_none());
        let host = uri.as_ref().and_then(Uri::authority).ok_or("url must be https://host")?;
        let encode = |text: &str| url_encode(text).replace('*', "%2A").replace("%7E", "~");
        let pairs = self.query.iter().map(|(name, value)| format!("{name}={}", encode(value)));
        let (query, body) = (pairs.collect::<Vec<_>>().join("&"), hash(""));
        let date = format!("{:.19}Z", schema::utc::text(self.now_us));
        let headers = [
            ("host", host.as_str()),
            ("x-acs-action", self.action),
            ("x-acs-content-sha256", body.as_str()),
            ("x-acs-date", date.as_str()),
            ("x-acs-signature-nonce", self.nonce),
            ("x-acs-version", self.version),
        ];
        let lines = headers.map(|(name, value)| format!("{name}:{value}\n")).concat();
        let names = headers.map(|(name, _)| name).join(";");
        let canonical = hash(&format!("POST\n/\n{query}\n{lines}\n{names}\n{body}"));
        let mac =
            hex::encode(&hmac_sha256(secret.as_bytes(), &format!("{ALGORITHM}\n{canonical}")));
        let proof =
            format!("{ALGORITHM} Credential={key_id},SignedHeaders={names},Signature={mac}");
        let request = Request::post(format!("{}/?{query}", endpoint.trim_end_matches('/')));
        let request = headers.into_iter().fold(request, |it, (name, value)| it.header(name, value));
        request.header("authorization", proof).body(String::new()).map_err(|why| why.to_string())
    }
}

/// One message or call.
pub(crate) struct Order<'a> {
    pub(crate) phone: &'a str,
    /// The JSON object for the approved template.
    pub(crate) variables: &'a str,
    pub(crate) id: &'a str,
    /// It comes back in the reports.
    pub(crate) reference: &'a str,
    pub(crate) now_us: i64,
}

pub(crate) fn request(
    settings: &SmsSettings,
    secret: &str,
    order: &Order<'_>,
) -> Result<Request<String>, String> {
    let Order { phone, variables, id, reference, now_us } = *order;
    let (action, key_id, mut query) = match (&settings.aliyun, &settings.aliyun_ivr) {
        (Some(sms), _) => {
            let query = vec![
                ("PhoneNumbers", phone),
                ("SignName", sms.sign_name.as_str()),
                ("TemplateCode", sms.template_code.as_str()),
                ("TemplateParam", variables),
            ];
            ("SendSms", &sms.access_key_id, query)
        }
        (None, Some(ivr)) => {
            let mut query = vec![
                ("CalledNumber", phone),
                ("CalledShowNumber", ivr.caller.as_str()),
                ("MenuKeyMap.1.Code", ivr.well_code.as_str()),
                ("MenuKeyMap.1.Key", KEY_WELL),
                ("MenuKeyMap.2.Code", ivr.help_code.as_str()),
                ("MenuKeyMap.2.Key", KEY_HELP),
                ("PlayTimes", "3"),
                ("StartCode", ivr.start_code.as_str()),
                // Milliseconds to press a key in.
                ("Timeout", "10000"),
            ];
            query.extend((variables != "{}").then_some(("StartTtsParams", variables)));
            ("IvrCall", &ivr.access_key_id, query)
        }
        (None, None) => return Err("this gateway is not Aliyun's".to_owned()),
    };
    query.extend(settings.callback.is_some().then_some(("OutId", reference)));
    query.sort_unstable();
    let nonce = &hash(&format!("{id} {now_us}"))[..32];
    let call = Call { action, version: "2017-05-25", query: &query, nonce, now_us };
    call.signed(&settings.url, key_id, secret)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The request is only built, not sent.
    #[test]
    fn the_published_example_has_the_published_signature() {
        let image = "win2019_1809_x64_dtc_zh-cn_40G_alibase_20230811.vhd";
        let call = Call {
            action: "RunInstances",
            version: "2014-05-26",
            query: &[("ImageId", image), ("RegionId", "cn-shanghai")],
            nonce: "3156853299f313e23d1673dc12e1703d",
            now_us: 1_698_315_752_000_123,
        };
        let endpoint = "https://ecs.cn-shanghai.aliyuncs.com";
        let request = call.signed(endpoint, "YourAccessKeyId", "YourAccessKeySecret").unwrap();
        let signature = "=06563a9e1b43f5dfe96b81484da74bceab24a1d853912eee15083a6f0f3283c0";
        assert!(request.headers()["authorization"].to_str().unwrap().ends_with(signature));
    }
}
