//! One feature of a recorded decision, and its stored forms.

use super::exact;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::borrow::Cow;

/// Separates status and payload in the binary form. No status contains it.
const SEPARATOR: char = '\n';

/// One feature as the model read it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(remote = "Self", deny_unknown_fields)]
pub struct Reading {
    pub feature: String,
    #[serde(with = "exact::single")]
    pub value: f32,
    pub event_time_us: i64,
    /// present, default, stale; given where the caller sent the value.
    pub status: String,
    /// A text, or the samples of a sequence separated by spaces. `value` is then its length.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub payload: Option<String>,
}

/// The form in the log and in snapshots. It has no optional fields and released programs wrote these four, so
/// a payload is appended to the status.
#[derive(Serialize, Deserialize)]
struct Binary<'a>(Cow<'a, str>, f32, i64, Cow<'a, str>);

impl Serialize for Reading {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        if to.is_human_readable() {
            return Self::serialize(self, to);
        }
        let status = match &self.payload {
            Some(payload) => format!("{}{SEPARATOR}{payload}", self.status).into(),
            None => self.status.as_str().into(),
        };
        Binary(self.feature.as_str().into(), self.value, self.event_time_us, status).serialize(to)
    }
}

impl<'de> Deserialize<'de> for Reading {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        if from.is_human_readable() {
            return Self::deserialize(from);
        }
        let Binary(feature, value, event_time_us, status) = Binary::deserialize(from)?;
        let (status, payload) = match status.split_once(SEPARATOR) {
            Some((status, payload)) => (status.to_owned(), Some(payload.to_owned())),
            None => (status.into_owned(), None),
        };
        Ok(Self { feature: feature.into_owned(), value, event_time_us, status, payload })
    }
}
