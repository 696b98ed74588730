//! What the words of a message that cannot be read say about an alarm.

use serde_json::Value;

const ALARMS: [&str; 14] = [
    "sos",
    "help",
    "fall",
    "smoke",
    "fire",
    "alarm",
    "panic",
    "emergency",
    "leak",
    "报警",
    "告警",
    "求助",
    "跌倒",
    "紧急",
];
const DENIALS: [&str; 17] = [
    "", "0", "0.0", "false", "f", "no", "n", "off", "none", "null", "normal", "ok", "clear",
    "cleared", "disabled", "否", "正常",
];
/// Endings of the names of fields that identify something. Their texts say nothing about its state.
const NAMES: [&str; 5] = ["id", "name", "source", "topic", "device"];

/// Whether a word says no.
pub fn is_denial(word: &str) -> bool {
    DENIALS.iter().any(|it| it.eq_ignore_ascii_case(word.trim()))
}

pub fn mentions_alarm(text: &str) -> bool {
    let text = text.to_lowercase();
    ALARMS.iter().any(|word| text.contains(word))
}

/// Whether a message may report an alarm. In JSON, a field such as `"smoke": false` does not.
pub fn may_report_alarm(text: &str) -> bool {
    serde_json::from_str(text).map_or_else(|_| mentions_alarm(text), |json| reports("", &json))
}

fn reports(name: &str, value: &Value) -> bool {
    match value {
        Value::Object(fields) => fields.iter().any(|(name, value)| reports(name, value)),
        Value::Array(values) => values.iter().any(|value| reports(name, value)),
        Value::String(_) if NAMES.iter().any(|it| name.to_lowercase().ends_with(it)) => false,
        Value::String(text) => !is_denial(text) && (mentions_alarm(name) || mentions_alarm(text)),
        other => !is_denial(&other.to_string()) && mentions_alarm(name),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_alarm_that_is_off_or_only_in_a_name_is_not_reported() {
        for text in [
            r#"{"kind":"sos","val"#,
            r#"{"a":[{"type":"Fall"}]}"#,
            r#"{"smoke_1":true}"#,
            "紧急求助",
        ] {
            assert!(may_report_alarm(text), "{text}");
        }
        for text in [r#"{"smoke":false,"alarm":"OFF"}"#, r#"{"deviceName":"sos-1","lux":3}"#, "17"]
        {
            assert!(!may_report_alarm(text), "{text}");
        }
    }
}
