//! Which rows a block of a mapping takes.

use toml::Value;

use super::keys::Keys;
use super::mapping::MappingError;
use super::place::{Place, selector_keys};
use super::row::Row;
use super::word::Words;

/// A row is taken when the text at `place` is one of `is`, or none of `is_not`. A text that is no word of the
/// mapping stands for the one that it compares like.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Condition {
    pub(super) place: Place,
    is: Option<Vec<String>>,
    is_not: Vec<String>,
    /// Those of all conditions of the mapping at this place: what one of them names is not another's.
    pub(super) words: Words,
}

impl Condition {
    /// One condition or a list of them, which must all hold.
    pub(super) fn parse_all(path: &str, value: Value) -> Result<Vec<Self>, MappingError> {
        match value {
            Value::Array(values) => values
                .into_iter()
                .enumerate()
                .map(|(at, each)| Self::parse(format!("{path}[{}]", at + 1), each))
                .collect(),
            one => Ok(vec![Self::parse(path.to_owned(), one)?]),
        }
    }

    fn parse(path: String, value: Value) -> Result<Self, MappingError> {
        let mut keys = Keys::of(path, value, &selector_keys(&["is", "is_not"]))?;
        let place = Place::take(&mut keys)?;
        let (is, is_not) = (keys.texts("is")?, keys.texts("is_not")?);
        if is.is_none() && is_not.is_none() {
            return Err(MappingError::Missing { path: keys.path("is") });
        }
        let is_not = is_not.unwrap_or_default();
        let mut words = Words::default();
        for word in is.iter().flatten().chain(&is_not) {
            words.add(word);
        }
        Ok(Self { place, is, is_not, words })
    }

    /// Whether it asks for certain words, and does not only exclude some.
    pub(super) fn names_words(&self) -> bool {
        self.is.is_some()
    }

    /// A missing text counts as "".
    pub(super) fn holds(&self, row: &Row<'_>, line: u64) -> bool {
        let text = self.place.read(row, line).unwrap_or_default();
        let text = self.words.known(&text).unwrap_or(&text);
        let is_in = |texts: &Vec<String>| texts.iter().any(|each| each == text);
        self.is.as_ref().is_none_or(is_in) && !is_in(&self.is_not)
    }
}
