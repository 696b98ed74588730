//! Where in a row a value is, and what is made of it.

use std::borrow::Cow;
use std::collections::BTreeMap;

use toml::Value;

use super::frame::FrameField;
use super::keys::{Keys, scalar, wrong};
use super::mapping::MappingError;
use super::row::Row;
use super::word::{Words, is_nothing, is_rounded, number, plain, unguarded, whole};

/// The keys that say where a value is.
const PLACES: [&str; 5] = ["column", "pointer", "level", "constant", "template"];

/// The keys of a selector, and these.
pub(super) fn selector_keys(own: &[&'static str]) -> Vec<&'static str> {
    [&PLACES[..], own, &["before", "frame", "byte", "type", "mask"]].concat()
}

/// Where a value is.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Place {
    /// Counted from 0, though the mapping file counts from 1.
    Column(usize),
    /// A column by its header, a [`Place::Column`] once the header is read; a level of a message's topic.
    Named(String),
    Pointer(String),
    Constant(String),
    Template(Vec<Place>),
    /// The number of the line, from 1.
    Line,
    /// A part of a device's name: a word of the mapping is as it stands there, `12.0` is `12`, and `NULL` is
    /// nothing.
    Name {
        place: Box<Place>,
        words: Words,
    },
    Frame {
        place: Box<Place>,
        field: FrameField,
    },
    /// The part of a name before its last words, such as `kitchen` of `kitchen_smoke`; all if it has no other.
    Before {
        place: Box<Place>,
        ending: String,
    },
}

impl Place {
    /// Takes a selector out of a table.
    pub(super) fn take(keys: &mut Keys) -> Result<Self, MappingError> {
        let mut place = Self::take_plain(keys)?;
        if let Some(ending) = keys.text("before")? {
            place = Self::Before { place: Box::new(place), ending };
        }
        Ok(match FrameField::take(keys)? {
            Some(field) => Self::Frame { place: Box::new(place), field },
            None => place,
        })
    }

    /// Takes the one key of [`PLACES`] out of a table.
    fn take_plain(keys: &mut Keys) -> Result<Self, MappingError> {
        let mut found = Vec::new();
        for name in PLACES {
            if let Some(value) = keys.take(name) {
                found.push((name, value));
            }
        }
        let one = match found.pop() {
            Some(one) if found.is_empty() => one,
            _ => return Err(MappingError::Place { path: keys.here().to_owned() }),
        };
        let path = keys.path(one.0);
        match one {
            ("column", Value::Integer(number)) if number >= 1 => {
                Ok(Self::Column(usize::try_from(number - 1).unwrap_or(usize::MAX)))
            }
            ("column" | "level", Value::String(name)) => Ok(Self::Named(name)),
            ("column", other) => Err(wrong(path, "a number from 1 or a header's name", &other)),
            ("pointer", Value::String(text)) if text.is_empty() || text.starts_with('/') => {
                Ok(Self::Pointer(text))
            }
            ("level", other) => Err(wrong(path, "the name of a level of the topic", &other)),
            ("pointer", other) => {
                Err(wrong(path, "a JSON pointer such as \"/reading/at\"", &other))
            }
            ("template", Value::String(text)) => template(&path, &text),
            ("template", other) => Err(wrong(path, "a text such as \"home-{3}\"", &other)),
            (_, value) => match scalar(&value) {
                Some(text) => Ok(Self::Constant(text)),
                None => Err(wrong(path, "a text, a number or true or false", &value)),
            },
        }
    }

    /// Puts numbers in place of header names.
    pub(super) fn resolve(&mut self, header: &[String]) -> Result<(), String> {
        match self {
            Self::Named(name) => match heading(header, name) {
                Some(column) => {
                    *self = Self::Column(column);
                    Ok(())
                }
                None => {
                    Err(format!("the header has no column {name:?}; it has {}", header.join(", ")))
                }
            },
            Self::Template(places) => places.iter_mut().try_for_each(|each| each.resolve(header)),
            Self::Name { place, .. } | Self::Frame { place, .. } | Self::Before { place, .. } => {
                place.resolve(header)
            }
            Self::Column(_) | Self::Pointer(_) | Self::Constant(_) | Self::Line => Ok(()),
        }
    }

    /// Whether every leaf satisfies `test`.
    pub(super) fn all(&self, test: &dyn Fn(&Self) -> bool) -> bool {
        match self {
            Self::Template(places) => places.iter().all(|each| each.all(test)),
            Self::Name { place, .. } | Self::Frame { place, .. } | Self::Before { place, .. } => {
                place.all(test)
            }
            leaf => test(leaf),
        }
    }

    /// The one field of a message that it reads.
    pub(super) fn pointer(&self) -> Option<&str> {
        match self {
            Self::Pointer(pointer) => Some(pointer),
            Self::Name { place, .. } | Self::Frame { place, .. } | Self::Before { place, .. } => {
                place.pointer()
            }
            _ => None,
        }
    }

    /// The last column that is looked for, counted from 1.
    pub(super) fn columns(&self) -> usize {
        match self {
            Self::Column(column) => column.saturating_add(1),
            Self::Template(places) => places.iter().map(Self::columns).max().unwrap_or(0),
            Self::Name { place, .. } | Self::Frame { place, .. } | Self::Before { place, .. } => {
                place.columns()
            }
            Self::Named(_) | Self::Pointer(_) | Self::Constant(_) | Self::Line => 0,
        }
    }

    /// Makes a name of what stands in the file, by the words that the mapping knows at each place.
    pub(super) fn into_name(self, words_at: &dyn Fn(&Self) -> Words) -> Self {
        match self {
            Self::Template(places) => {
                let places = places.into_iter().map(|each| each.into_name(words_at));
                Self::Template(places.collect())
            }
            Self::Column(_) | Self::Named(_) | Self::Pointer(_) => {
                Self::Name { words: words_at(&self), place: Box::new(self) }
            }
            other => other,
        }
    }

    /// The text there; nothing when it is missing or empty.
    pub(super) fn read<'a>(&'a self, row: &'a Row<'_>, line: u64) -> Option<Cow<'a, str>> {
        let text: Cow<'a, str> = match self {
            Self::Column(column) => row.cell(*column)?.into(),
            Self::Frame { place, field } => field.read(&place.read(row, line)?).ok()?.into(),
            Self::Before { place, ending } => {
                let text = place.read(row, line)?;
                // Home Assistant adds `_2` to the second entity of a name.
                let unnumbered = || text.trim_end_matches(|it: char| it.is_ascii_digit());
                let (start, number) = match text.strip_suffix(ending.as_str()) {
                    Some(start) => (start, ""),
                    None if ending.starts_with('/') || text.ends_with('_') => return None,
                    None => {
                        let name = unnumbered().strip_suffix('_')?;
                        (name.strip_suffix(ending.as_str())?, text.get(name.len()..)?)
                    }
                };
                match start {
                    "" => text,
                    _ if ending.starts_with('/') => start.to_owned().into(),
                    _ => [start.strip_suffix(['_', '-', '/', '.'])?, number].concat().into(),
                }
            }
            Self::Pointer(pointer) => row.pointer(pointer)?,
            Self::Constant(text) => text.into(),
            Self::Line => line.to_string().into(),
            Self::Named(name) => row.level(name)?.into(),
            Self::Template(places) => {
                let mut joined = String::new();
                for place in places {
                    joined.push_str(&place.read(row, line)?);
                }
                joined.into()
            }
            Self::Name { place, words } => {
                let text = place.read(row, line)?;
                let text = unguarded(&text);
                match words.known(text) {
                    Some(word) => word.into(),
                    None if is_nothing(text)
                        || is_rounded(text)
                        || crate::is_formula_error(text) =>
                    {
                        return None;
                    }
                    None => whole(text).to_owned().into(),
                }
            }
        };
        if text.is_empty() { None } else { Some(text) }
    }

    /// [`Self::read`], but a damaged frame is an error.
    pub(super) fn try_read<'a>(
        &'a self,
        row: &'a Row<'_>,
        line: u64,
    ) -> Result<Option<Cow<'a, str>>, String> {
        match self {
            Self::Frame { place, field } => {
                place.read(row, line).map(|it| field.read(&it).map(Cow::from)).transpose()
            }
            _ => Ok(self.read(row, line)),
        }
    }
}

/// The column of that name, or else the only one whose name compares the same.
fn heading(header: &[String], name: &str) -> Option<usize> {
    let written = header.iter().position(|each| each == name);
    written.or_else(|| {
        let name = plain(name);
        let mut alike = header.iter().enumerate().filter(|(_, each)| plain(each) == name);
        let (column, _) = alike.next()?;
        alike.next().is_none().then_some(column)
    })
}

/// `home-{3}` in pieces; `{{` and `}}` stand for the braces themselves.
fn template(path: &str, text: &str) -> Result<Place, MappingError> {
    let refuse = || MappingError::Template { path: path.to_owned(), text: text.to_owned() };
    let mut places = Vec::new();
    let mut plain = String::new();
    let mut letters = text.chars().peekable();
    while let Some(letter) = letters.next() {
        if letter == '{' && letters.next_if_eq(&'{').is_none() {
            let mut name = String::new();
            loop {
                match letters.next() {
                    Some('}') => break,
                    Some(each) if each != '{' => name.push(each),
                    _ => return Err(refuse()),
                }
            }
            if !plain.is_empty() {
                places.push(Place::Constant(std::mem::take(&mut plain)));
            }
            places.push(match (name.as_str(), name.parse::<usize>()) {
                ("", _) | (_, Ok(0)) => return Err(refuse()),
                ("line", _) => Place::Line,
                (_, Ok(number)) => Place::Column(number - 1),
                (pointer, _) if pointer.starts_with('/') => Place::Pointer(name),
                _ => Place::Named(name),
            });
        } else {
            if letter == '}' && letters.next_if_eq(&'}').is_none() {
                return Err(refuse());
            }
            plain.push(letter);
        }
    }
    if !plain.is_empty() {
        places.push(Place::Constant(plain));
    }
    Ok(Place::Template(places))
}

/// A place and what is made of the text found there.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Field {
    pub(super) place: Place,
    pub(super) map: BTreeMap<String, String>,
    /// Those that `map` has.
    pub(super) words: Words,
    /// Two words of `map` that compare the same and mean different things.
    pub(super) rivals: Option<(String, String)>,
    pub(super) otherwise: Option<String>,
    scale: Option<f64>,
    offset: Option<f64>,
}

impl Field {
    /// A table, or a plain value for a constant.
    pub(super) fn parse(path: String, value: Value) -> Result<Self, MappingError> {
        if let Some(text) = scalar(&value) {
            return Ok(Self::constant(text));
        }
        let mut keys =
            Keys::of(path, value, &selector_keys(&["map", "otherwise", "scale", "offset"]))?;
        let place = Place::take(&mut keys)?;
        let (mut map, mut words, mut rivals) = (BTreeMap::new(), Words::default(), None);
        match keys.take("map") {
            None => {}
            Some(Value::Table(table)) => {
                for (raw, mapped) in table {
                    let text = scalar(&mapped).ok_or_else(|| {
                        wrong(keys.path(&format!("map.{raw}")), "a text or a number", &mapped)
                    })?;
                    if let Some(same) = words.add(&raw)
                        && map.get(&same) != Some(&text)
                    {
                        words.keep_apart(&raw);
                        rivals = Some((same, raw.clone()));
                    }
                    map.insert(raw, text);
                }
            }
            Some(other) => return Err(wrong(keys.path("map"), "a table", &other)),
        }
        let otherwise = match keys.take("otherwise") {
            None => None,
            Some(value) => Some(
                scalar(&value)
                    .ok_or_else(|| wrong(keys.path("otherwise"), "a text or a number", &value))?,
            ),
        };
        let (scale, offset) = (keys.number("scale")?, keys.number("offset")?);
        Ok(Self { place, map, words, rivals, otherwise, scale, offset })
    }

    pub(super) fn constant(text: impl Into<String>) -> Self {
        Self {
            place: Place::Constant(text.into()),
            map: BTreeMap::new(),
            words: Words::default(),
            rivals: None,
            otherwise: None,
            scale: None,
            offset: None,
        }
    }

    /// The texts this field can have whatever the row holds, as far as the mapping says them.
    pub(super) fn possible(&self) -> impl Iterator<Item = &str> {
        let constant = match &self.place {
            Place::Constant(text) if self.map.is_empty() => Some(text),
            _ => None,
        };
        constant.into_iter().chain(self.map.values()).chain(&self.otherwise).map(String::as_str)
    }

    /// Whether some row gives a number above 0.
    pub(super) fn can_exceed_zero(&self) -> bool {
        if self.map.is_empty() && !matches!(self.place, Place::Constant(_)) {
            return self.scale != Some(0.0) || self.offset > Some(0.0);
        }
        let is_above =
            |text: &str| self.scaled(text, &Row::Json(0.into())).is_ok_and(|it| it > 0.0);
        self.possible().any(|it| is_above(it) || ["true", "on"].contains(&&*it.to_lowercase()))
    }

    /// Whether `scale` or `offset` is set, which only numbers may have.
    pub(super) fn is_scaled(&self) -> bool {
        self.scale.is_some() || self.offset.is_some()
    }

    /// The mapped text; nothing when the place is empty and there is no `otherwise`.
    pub(super) fn text(&self, row: &Row<'_>, line: u64) -> Result<Option<String>, String> {
        let Some(raw) = self.place.try_read(row, line)? else {
            return Ok(self.otherwise.clone());
        };
        Ok(Some(if self.map.is_empty() { raw.into_owned() } else { self.mapped(&raw)?.to_owned() }))
    }

    pub(super) fn mapped(&self, raw: &str) -> Result<&str, String> {
        let mapped = self.words.known(raw).and_then(|word| self.map.get(word));
        let mapped = mapped.or(self.otherwise.as_ref()).map(String::as_str);
        mapped.ok_or_else(|| format!("{raw:?} is not in the map and there is no otherwise"))
    }

    /// The text as a finite number, times `scale`, plus `offset`.
    pub(super) fn number(&self, row: &Row<'_>, line: u64) -> Result<Option<f64>, String> {
        self.text(row, line)?.map(|text| self.scaled(&text, row)).transpose()
    }

    pub(super) fn scaled(&self, text: &str, row: &Row<'_>) -> Result<f64, String> {
        let plain = text.parse::<f64>().ok().filter(|it| it.is_finite());
        let number = plain.map_or_else(|| number(text, row.delimiter()), Ok)?;
        Ok(number * self.scale.unwrap_or(1.0) + self.offset.unwrap_or(0.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn field(text: &str) -> Result<Field, MappingError> {
        let mut table: toml::Table = text.parse().unwrap();
        Field::parse("kind".to_owned(), table.remove("kind").unwrap())
    }

    fn row() -> Row<'static> {
        let cells = ["17", "", "PIR hall", "17.0", "NULL"].map(str::to_owned).to_vec();
        Row::Cells { cells, delimiter: Some(',') }
    }

    #[test]
    fn a_field_is_read_mapped_and_scaled() {
        let read = |text: &str| field(text).unwrap().text(&row(), 4);
        assert_eq!(read("kind = 'door'"), Ok(Some("door".to_owned())));
        assert_eq!(read("kind = { column = 3 }"), Ok(Some("PIR hall".to_owned())));
        assert_eq!(read("kind = { column = 2 }"), Ok(None));
        assert_eq!(read("kind = { column = 9, otherwise = 'x' }"), Ok(Some("x".to_owned())));
        assert_eq!(read("kind = { column = 1, map = { 17 = 'bed' } }"), Ok(Some("bed".to_owned())));
        assert!(
            read("kind = { column = 1, map = { 18 = 'bed' } }").unwrap_err().contains("\"17\"")
        );
        let joined = read("kind = { template = '{{{1}}}@{line}' }");
        assert_eq!(joined, Ok(Some("{17}@4".to_owned())));
        let scaled = field("kind = { column = 1, scale = 0.5, offset = 1 }").unwrap();
        assert_eq!(scaled.number(&row(), 1), Ok(Some(9.5)));
        assert!(field("kind = { column = 3 }").unwrap().number(&row(), 1).is_err());
    }

    #[test]
    fn a_word_of_the_map_is_found_however_a_program_writes_it() {
        let read = |text: &str| field(text).unwrap().text(&row(), 4);
        assert_eq!(read("kind = { column = 4, map = { 17 = 'bed' } }"), Ok(Some("bed".to_owned())));
        let own = "kind = { column = 4, map = { 17 = 'bed', '17.0' = 'door' }, otherwise = 'x' }";
        assert_eq!(read(own), Ok(Some("door".to_owned())), "what is written counts first");
        assert!(field(own).unwrap().rivals.is_some());
        let same = field("kind = { column = 4, map = { ON = 1, On = 1 } }").unwrap();
        assert_eq!(same.rivals, None);
        let nothing = field("kind = { column = 5 }").unwrap();
        assert!(nothing.number(&row(), 1).unwrap_err().contains("no value"));
    }

    #[test]
    fn a_field_has_one_place_only() {
        let said = |text: &str| field(text).unwrap_err().to_string();
        assert!(said("kind = { column = 1, constant = 2 }").contains("exactly one"));
        assert!(said("kind = { map = {} }").contains("exactly one"));
        assert!(said("kind = { column = 0 }").contains("from 1"));
        assert!(said("kind = { template = 'a{' }").contains("template"));
        assert!(said("kind = { colunm = 1 }").contains("did you mean \"column\"?"));
    }

    #[test]
    fn a_header_gives_names_their_numbers() {
        let mut place = template("p", "{day} {time}").unwrap();
        let header = ["time", "day"].map(str::to_owned);
        place.resolve(&header).unwrap();
        let cells = ["08:00", "Monday"].map(str::to_owned).to_vec();
        let row = Row::Cells { cells, delimiter: None };
        assert_eq!(place.read(&row, 1).as_deref(), Some("Monday 08:00"));
        assert!(Place::Named("x".to_owned()).resolve(&header).unwrap_err().contains("time, day"));
        assert_eq!((heading(&header, " Time"), heading(&header, "tim")), (Some(0), None));
        let twice = ["Time", "TIME"].map(str::to_owned);
        assert_eq!((heading(&twice, "TIME"), heading(&twice, "time")), (Some(1), None));
    }
}
