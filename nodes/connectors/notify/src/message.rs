//! A notice as the JSON that a webhook gets. The same notice gives the same bytes while the registers stay the same.

use crate::text::Content;
use cases::{Notice, hears_the_minimum};
use schema::utc::text;
use serde_json::{Map, Value, json};
use sha2::{Digest as _, Sha256};

/// Bytes of the digest that name a notice to its receiver.
const ID_BYTES: usize = 16;

/// A notice's id as the specification wants it: no full stop, which divides what is signed, and nothing
/// that people choose.
pub(super) fn webhook_id(notice_id: &str) -> String {
    let digest = Sha256::digest(notice_id.as_bytes());
    format!("msg_{}", schema::hex::encode(&digest[..ID_BYTES]))
}

pub(super) fn body(notice: &Notice, content: &Content) -> String {
    let mut fields = Map::new();
    let mut put = |name: &str, value: Value| {
        fields.insert(name.to_owned(), value);
    };
    // Receivers hold it against the header of that name.
    put("id", json!(webhook_id(notice.route().0)));
    put("notice_id", json!(notice.route().0));
    put("text", json!(content.text()));
    put("alert_id", json!(notice.alert_id));
    put("recipient", json!({ "person": notice.person, "role": notice.role }));
    put("what", json!(notice.what));
    put("kind", json!(notice.kind));
    put("severity", json!(notice.severity.as_str()));
    put("level", json!(notice.level));
    put("state", json!(notice.work));
    put("resident_key", json!(notice.resident_key));
    put("raised", json!(text(notice.raised_us)));
    put("at", json!(text(notice.at_us)));
    if cases::doubt_in(&notice.reason).is_some() {
        put("doubtful", json!(true));
    }
    if !content.link.url.is_empty() {
        put("link", json!(content.link.url));
    }
    if notice.is_prompt() {
        put("due", json!(text(notice.due_us)));
        if notice.role == cases::RESIDENT {
            put("devices", json!(notice.devices));
        }
    }
    if !hears_the_minimum(&notice.role, notice.level) {
        put("dwelling_id", json!(notice.dwelling_id));
        put("address", json!(content.address));
        put("residents", json!(content.residents));
        put("region", json!(notice.region));
        if !notice.devices.is_empty() {
            put("devices", json!(notice.devices));
        }
        put("reason", json!(notice.reason.as_str()));
        if notice.due_us > 0 {
            put("due", json!(text(notice.due_us)));
        }
    }
    Value::Object(fields).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use schema::Severity;

    fn notice(role: &str, level: u32) -> Notice {
        Notice {
            notice_id: "a1.2.x".to_owned(),
            alert_id: "a1".to_owned(),
            step: 2,
            level,
            person: "x".to_owned(),
            role: role.to_owned(),
            what: "raised".to_owned(),
            kind: "smoke".to_owned(),
            severity: Severity::Critical,
            work: "l1_notified".to_owned(),
            resident_key: "r1".to_owned(),
            dwelling_id: "w1".to_owned(),
            region: "990101".to_owned(),
            devices: Vec::new(),
            reason: "two readings".into(),
            raised_us: 1,
            due_us: 2,
            at_us: 1,
            attempts: 0,
            next_us: 1,
            lines: 1,
            error: schema::Text::default(),
        }
    }

    #[test]
    fn an_id_is_the_same_each_time_and_has_nothing_in_it_that_people_choose() {
        let id = webhook_id("a000000000017-3.2.li.wang");
        assert_eq!(id, webhook_id("a000000000017-3.2.li.wang"));
        assert_ne!(id, webhook_id("a000000000017-3.3.li.wang"));
        assert!(id.len() == 36 && !id.contains(['.', ' ']) && !id.contains("wang"), "{id}");
        assert!(
            body(&notice("child", 1), &Content::default()).contains("\"notice_id\":\"a1.2.x\"")
        );
    }

    #[test]
    fn the_address_is_kept_from_relatives_and_never_from_who_stands_in() {
        for (role, level, has_address) in [
            ("child", 1, false),
            ("neighbour", 1, false),
            ("volunteer", 1, false),
            ("fallback", 1, true),
            ("fallback", 3, true),
            ("grid_worker", 2, true),
            ("assignee", 2, true),
        ] {
            let body = body(&notice(role, level), &Content::default());
            for field in ["dwelling_id", "address", "residents", "region", "reason", "due"] {
                assert_eq!(body.contains(&format!("\"{field}\"")), has_address, "{role}: {body}");
            }
        }
    }
}
