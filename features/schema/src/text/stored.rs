//! A [`Text`] as one string, so that a field that held a sentence holds a message in the same layout.
//!
//! A plain text is itself. A message is a record separator and a JSON array of its name and its fields. A plain
//! text that begins with that separator is escaped as a JSON string.

use super::{Coded, JOIN, Text};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;
use std::cell::Cell;

const MARK: char = '\u{1e}';
pub(super) const DEPTH_MAX: usize = 12;
const SEPARATOR_BYTES_MAX: usize = 32;

thread_local! {
    static IS_PLAIN: Cell<bool> = const { Cell::new(false) };
}

pub(super) fn is_plain() -> bool {
    IS_PLAIN.get()
}

/// Runs `work`, in which messages are made, written and read as English sentences if `is_plain`.
pub fn with_plain_texts<T>(is_plain: bool, work: impl FnOnce() -> T) -> T {
    struct Restore(bool);
    impl Drop for Restore {
        fn drop(&mut self) {
            IS_PLAIN.set(self.0);
        }
    }
    let _restore = Restore(IS_PLAIN.replace(is_plain));
    work()
}

impl Text {
    /// For a string that [`Text::decode`] reads again, such as a field of a response.
    pub fn encode(&self) -> String {
        if self.is_bare() { self.english.clone() } else { format!("{MARK}{}", self.to_json()) }
    }

    /// A string that [`Text::encode`] has not made is a plain text.
    pub fn decode(text: String) -> Self {
        let json = text.strip_prefix(MARK).and_then(|it| serde_json::from_str(it).ok());
        json.and_then(|it| Self::from_json(&it, 0)).unwrap_or_else(|| text.into())
    }

    fn is_bare(&self) -> bool {
        self.coded.is_none() && !self.starts_with(MARK)
    }

    fn to_json(&self) -> Value {
        let Some(coded) = &self.coded else { return self.as_str().into() };
        std::iter::once((&*coded.name).into())
            .chain(coded.fields.iter().map(Self::to_json))
            .collect()
    }

    /// `depth` and the separator are limited, since whoever types a message could make one that renders to gigabytes.
    fn from_json(value: &Value, depth: usize) -> Option<Self> {
        if let Some(plain) = value.as_str() {
            return Some(plain.into());
        }
        let (name, fields) = value.as_array().filter(|_| depth < DEPTH_MAX)?.split_first()?;
        if name == JOIN && fields.first()?.as_str()?.len() > SEPARATOR_BYTES_MAX {
            return None;
        }
        let fields =
            fields.iter().map(|it| Self::from_json(it, depth + 1)).collect::<Option<_>>()?;
        Some(Self::of(Coded { name: name.as_str()?.to_owned().into(), fields }))
    }
}

impl Serialize for Text {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        if self.is_bare() || is_plain() {
            return to.serialize_str(&self.english);
        }
        to.serialize_str(&self.encode())
    }
}

impl<'de> Deserialize<'de> for Text {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        String::deserialize(from).map(if is_plain() { Self::from } else { Self::decode })
    }
}
