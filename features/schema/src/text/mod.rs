//! Errors, histories and reasons: a code with fields, which is put into a language as it leaves the node.
//!
//! Each crate declares its messages with [`messages!`](crate::messages). What people write, and the sentences that
//! releases have stored, are plain texts and are shown as they are.

mod catalogue;
pub mod shared;
mod stored;
#[cfg(test)]
mod tests;
mod toml_file;
pub(crate) mod values;

pub use catalogue::{Language, Message};
#[doc(hidden)]
pub use inventory::submit;
pub use stored::with_plain_texts;
pub use toml_file::{from_toml, toml_cause};

use std::borrow::{Borrow, Cow};
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::Deref;

/// The code of [`Text::join`], whose first field is the separator.
const JOIN: &str = "join";
/// The code of [`Text::label`].
const LABEL: &str = "label";

/// A message or a plain text. It reads and compares as its English.
#[derive(Clone, Default)]
pub struct Text {
    english: String,
    coded: Option<Box<Coded>>,
}

#[derive(Clone)]
struct Coded {
    name: Cow<'static, str>,
    fields: Vec<Text>,
}

impl Coded {
    fn depth(&self) -> usize {
        1 + self
            .fields
            .iter()
            .filter_map(|it| it.coded.as_deref())
            .map(Self::depth)
            .max()
            .unwrap_or(0)
    }

    fn render(&self, language: Language) -> String {
        let fields: Vec<String> = self.fields.iter().map(|it| it.render(language)).collect();
        let known = match (&*self.name, fields.as_slice()) {
            (JOIN, [separator, parts @ ..]) => Some(parts.join(&language.punctuate(separator))),
            (LABEL, [table, column, word]) => Some(language.label(table, column, word).to_owned()),
            (name, _) => Message::find(name).and_then(|it| (it.render)(language, &fields)),
        };
        known.unwrap_or_else(|| format!("{} {}", self.name, fields.join(", ")))
    }
}

impl Text {
    /// For [`messages!`](crate::messages).
    #[doc(hidden)]
    pub fn message(name: &'static str, fields: Vec<Self>) -> Self {
        let coded = Coded { name: name.into(), fields };
        // A restored node would read a deeper one as a plain text.
        if stored::is_plain() || coded.depth() > stored::DEPTH_MAX {
            Self::from(coded.render(Language::English))
        } else {
            Self::of(coded)
        }
    }

    fn of(coded: Coded) -> Self {
        Self { english: coded.render(Language::English), coded: Some(Box::new(coded)) }
    }

    /// The parts in a row. Chinese gets the separator's full-width form.
    pub fn join(parts: impl IntoIterator<Item = impl Into<Self>>, separator: &str) -> Self {
        let mut parts: Vec<Self> = parts.into_iter().map(Into::into).collect();
        if parts.len() < 2 {
            return parts.pop().unwrap_or_default();
        }
        if parts.iter().all(|it| it.coded.is_none()) {
            return Self::from(parts.join(separator));
        }
        parts.insert(0, separator.into());
        Self::message(JOIN, parts)
    }

    /// A value of a coded column. In Chinese it is the dictionary's word for it.
    pub fn label(table: &str, column: &str, value: &str) -> Self {
        Self::message(LABEL, vec![table.into(), column.into(), value.into()])
    }

    /// The name under which its message is declared; `None` for a plain text.
    pub fn name(&self) -> Option<&str> {
        self.coded.as_ref().map(|it| &*it.name)
    }

    /// The code that programs see of an error; `None` for a plain or joined text.
    pub fn code(&self) -> Option<&'static str> {
        Message::find(self.name()?).map(|it| it.code)
    }

    pub fn fields(&self) -> &[Self] {
        self.coded.as_ref().map_or(&[], |it| &it.fields)
    }

    pub fn as_str(&self) -> &str {
        &self.english
    }

    pub fn render(&self, language: Language) -> String {
        match &self.coded {
            Some(coded) if language != Language::English => coded.render(language),
            _ => self.english.clone(),
        }
    }

    /// Changes each plain text that this one consists of, as masking and erasure do.
    pub fn edit(&mut self, change: &mut dyn FnMut(&mut String)) {
        let Some(coded) = &mut self.coded else { return change(&mut self.english) };
        let fixed = match &*coded.name {
            JOIN => 1,
            LABEL => 2,
            _ => 0,
        };
        for field in coded.fields.iter_mut().skip(fixed) {
            field.edit(change);
        }
        self.english = coded.render(Language::English);
    }

    /// Cuts it to so many bytes of English. A message that is too long becomes plain.
    pub fn truncate(&mut self, bytes: usize) {
        if self.english.len() > bytes {
            self.english.truncate(self.english.floor_char_boundary(bytes));
            self.coded = None;
        }
    }

    pub fn clear(&mut self) {
        *self = Self::default();
    }
}

impl Deref for Text {
    type Target = str;

    fn deref(&self) -> &str {
        &self.english
    }
}

impl Borrow<str> for Text {
    fn borrow(&self) -> &str {
        self
    }
}

impl AsRef<str> for Text {
    fn as_ref(&self) -> &str {
        self
    }
}

impl fmt::Display for Text {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.english, to)
    }
}

impl fmt::Debug for Text {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.english, to)
    }
}

impl std::error::Error for Text {}

impl<T: AsRef<str> + ?Sized> PartialEq<T> for Text {
    fn eq(&self, other: &T) -> bool {
        self.english == other.as_ref()
    }
}

impl Eq for Text {}

impl PartialOrd for Text {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Text {
    fn cmp(&self, other: &Self) -> Ordering {
        self.english.cmp(&other.english)
    }
}

impl Hash for Text {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.english.hash(state);
    }
}

impl From<String> for Text {
    fn from(english: String) -> Self {
        Self { english, coded: None }
    }
}

impl From<&Self> for Text {
    fn from(text: &Self) -> Self {
        text.clone()
    }
}

macro_rules! from_display {
    ($($type:ty),*) => {$(
        impl From<$type> for Text {
            fn from(value: $type) -> Self {
                value.to_string().into()
            }
        }
    )*};
}

from_display!(
    &str,
    &&str,
    &String,
    Cow<'_, str>,
    char,
    u8,
    u16,
    u32,
    u64,
    usize,
    i32,
    i64,
    f32,
    f64
);
