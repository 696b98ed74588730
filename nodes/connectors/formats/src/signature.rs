//! How a platform proves that an HTTP request is its own.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use serde::Deserialize;
use serde_json::value::RawValue;
use sha2::{Digest as _, Sha256};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Signature {
    /// The secret itself, as the parameter `token` or in the header `Authorization`.
    #[default]
    Token,
    /// Base64 of the MD5 of secret, nonce and `msg`.
    OneNet,
    /// The SHA-256 of the secret and the headers `timestamp` and `nonce`, sorted. It does not cover the body.
    Huawei,
}

#[expect(missing_debug_implementations, reason = "it may hold the secret")]
pub struct Request<'a> {
    pub query: &'a str,
    pub header: &'a dyn Fn(&str) -> Option<&'a str>,
    /// `None` for a GET, by which a platform checks the address.
    pub body: Option<&'a [u8]>,
}

#[derive(Deserialize)]
struct OneNetBody<'a> {
    #[serde(borrow, alias = "enc_msg")]
    msg: &'a RawValue,
    nonce: String,
    #[serde(alias = "msg_signature")]
    signature: String,
}

impl Signature {
    /// The text with which a handshake is answered; `None` if the request is not the platform's.
    pub fn verify(self, secret: &str, request: &Request<'_>) -> Option<String> {
        let parameter = |name: &str| {
            // Senders leave the + of Base64 unescaped.
            let query = request.query.replace('+', "%2B");
            form_urlencoded::parse(query.as_bytes())
                .find(|it| it.0 == name)
                .map(|it| it.1.into_owned())
        };
        let is_valid = match (self, request.body) {
            (Self::Token, _) => {
                let header = (request.header)("authorization")
                    .map(|it| it.strip_prefix("Bearer ").unwrap_or(it));
                header.into_iter().chain(parameter("token").as_deref()).any(|it| equal(it, secret))
            }
            (Self::Huawei, _) => {
                let mut parts =
                    [secret, (request.header)("timestamp")?, (request.header)("nonce")?];
                parts.sort_unstable();
                equal(
                    &schema::hex::encode(&Sha256::digest(parts.concat())),
                    (request.header)("signature")?,
                )
            }
            (Self::OneNet, None) => {
                let (nonce, signature) = (parameter("nonce")?, parameter("signature")?);
                return parameter("msg").filter(|msg| is_md5_of([secret, &nonce, msg], &signature));
            }
            (Self::OneNet, Some(body)) => {
                let OneNetBody { msg, nonce, signature } = serde_json::from_slice(body).ok()?;
                let is_signed = |text: &str| is_md5_of([secret, &nonce, text], &signature);
                match serde_json::from_str::<String>(msg.get()) {
                    Ok(text) => is_signed(&text),
                    Err(_) => is_signed(msg.get()) || is_signed(&compact(msg.get())),
                }
            }
        };
        is_valid.then(|| "ok".to_owned())
    }
}

fn is_md5_of(parts: [&str; 3], signature: &str) -> bool {
    let expected = STANDARD_NO_PAD.encode(<md5::Md5 as md5::Digest>::digest(parts.concat()));
    equal(&expected, &signature.trim_end_matches('=').replace([' ', '-'], "+").replace('_', "/"))
}

/// JSON without spaces and with its keys in their order, which is what OneNET's own receivers hash.
fn compact(json: &str) -> String {
    let (mut is_in_string, mut is_escaped) = (false, false);
    let is_kept = |letter: &char| {
        is_in_string ^= *letter == '"' && !is_escaped;
        is_escaped = *letter == '\\' && !is_escaped;
        is_in_string || !letter.is_ascii_whitespace()
    };
    json.chars().filter(is_kept).collect()
}

/// Compares hashes, so that the time taken says nothing about a common prefix.
fn equal(one: &str, other: &str) -> bool {
    Sha256::digest(one) == Sha256::digest(other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn onenet_signs_the_handshake_and_both_forms_of_msg() {
        let verify = |query, body: Option<&str>| {
            Signature::OneNet.verify(
                "hearthtoken",
                &Request { query, header: &|_| None, body: body.map(str::as_bytes) },
            )
        };
        assert_eq!(
            verify("msg=hello2&nonce=abcdefgh&signature=HSjOYFjAGV468x9I+o8HLw==", None).unwrap(),
            "hello2"
        );
        assert_eq!(
            verify("msg=hello3&nonce=abcdefgh&signature=HSjOYFjAGV468x9I+o8HLw==", None),
            None
        );
        let msg = r#"{"at":1798900000000,"type":1,"ds_id":"smoke","value":1,"dev_id":7001}"#;
        for form in [msg.to_owned(), msg.replace(',', ", "), format!("{msg:?}")] {
            let body = format!(
                r#"{{"msg":{form},"nonce":"abcdefgh","signature":"PWAwffha7IRiJDSDwxSzog=="}}"#
            );
            assert!(verify("", Some(&body)).is_some(), "{body}");
            assert_eq!(verify("", Some(&body.replace("7001", "7002"))), None);
            assert_eq!(
                verify("", Some(&body.replace(r#","nonce""#, r#","msg":"{}","nonce""#))),
                None
            );
        }
    }

    #[test]
    fn huawei_signs_its_sorted_headers() {
        // The first is the example of Huawei's manual.
        for (secret, headers) in [
            (
                "aaaaaa",
                [
                    "1675654743514",
                    "8b9b796d388d49bba43adaa53aaf5bc4",
                    "2ff821fb8a976ede7d06434395ec8c25e4100bff8b3d12d8099ef7e30b58bd4c",
                ],
            ),
            (
                "hearthtoken",
                [
                    "1798900000000",
                    "0abc",
                    "3f8f83099bf967b500c33e847e18af15006963711dd9b9dc4c4d529b06d2c42c",
                ],
            ),
        ] {
            let header = |name: &str| {
                Some(
                    headers
                        [["timestamp", "nonce", "signature"].iter().position(|it| *it == name)?],
                )
            };
            let request = Request { query: "", header: &header, body: Some(b"{}") };
            assert!(Signature::Huawei.verify(secret, &request).is_some());
            assert_eq!(Signature::Huawei.verify("other", &request), None);
        }
    }
}
