//! A mapping file: what a sensor file looks like and which events its rows are.

use std::collections::BTreeMap;

use schema::Text;
use toml::{Table, Value};

use super::block::{Block, Outcome, Refusal, Spot, check_alarms, name_sensors};
use super::keys::{Keys, wrong};
use super::known_words::{name_devices, share};
use super::message::{self, MessageLayout};
use super::place::{Field, Place};
use super::row::{Cut, Row};

/// The most `[[event]]` blocks a mapping may have.
const BLOCKS_MAX: usize = 64;
/// The most lines a mapping may skip at the start of a file.
const SKIP_LINES_MAX: u64 = 10_000;

const KNOWN: &[&str] = &[
    "about",
    "format",
    "delimiter",
    "quote",
    "trim",
    "skip_lines",
    "header",
    "comment",
    "defaults",
    "properties",
    "source",
    "declared_kinds",
    "ignore_unmatched",
    "event",
];

/// Why a mapping file was refused.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum MappingError {
    #[error("the mapping is not TOML: {0}")]
    Toml(Text),
    #[error("unknown key {key:?} {}; {nearest}", place_in(.path))]
    UnknownKey { path: String, key: String, nearest: String },
    #[error("{path} must be {want}, the mapping has a {got} there")]
    WrongType { path: String, want: &'static str, got: &'static str },
    #[error("the mapping has no {path}; add it")]
    Missing { path: String },
    #[error("{path} needs exactly one of column, pointer, level, constant and template")]
    Place { path: String },
    #[error("{path}: the template {text:?} needs every brace closed, as in \"home-{{3}}\"")]
    Template { path: String, text: String },
    #[error("{path}: {reason}")]
    Time { path: String, reason: String },
    #[error("{path} is a text: scale and offset are for value, plus_s and attributes only")]
    Scaled { path: String },
    #[error("{path}: {reason}")]
    Layout { path: String, reason: String },
    #[error("{0}")]
    Coded(Text),
}

impl From<MappingError> for Text {
    fn from(error: MappingError) -> Self {
        use crate::source_texts as texts;
        let why = error.to_string();
        match error {
            MappingError::Coded(text) => text,
            MappingError::Toml(cause) => texts::mapping_not_toml(cause),
            MappingError::UnknownKey { path, key, .. } => {
                texts::mapping_unknown_key(why, path, key)
            }
            MappingError::WrongType { path, .. } => texts::mapping_wrong_type(why, path),
            MappingError::Missing { path } => texts::mapping_key_missing(why, path),
            MappingError::Place { path } => texts::mapping_place_ambiguous(why, path),
            MappingError::Template { path, .. } => texts::mapping_brace_open(why, path),
            MappingError::Scaled { path } => texts::mapping_text_scaled(why, path),
            MappingError::Time { path, reason } | MappingError::Layout { path, reason } => {
                texts::mapping_key_invalid(path, reason)
            }
        }
    }
}

fn place_in(path: &str) -> String {
    if path.is_empty() { "at the top".to_owned() } else { format!("in {path}") }
}

/// What a line of the file is.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Layout {
    Delimited(Cut),
    Ndjson,
    /// Not a line of a file, but a message of a broker.
    Message(Box<MessageLayout>),
}

/// How a file of somebody else's layout is read as events.
#[derive(Clone, Debug, PartialEq)]
pub struct Mapping {
    pub(super) layout: Layout,
    pub(super) skip_lines: u64,
    pub(super) header: bool,
    /// Whether the mapping says what stands between cells.
    has_delimiter: bool,
    /// A message that no block takes is no dead letter.
    pub(super) ignore_unmatched: bool,
    comments: Vec<String>,
    pub(super) blocks: Vec<Block>,
}

impl Mapping {
    /// Reads the text of a mapping file.
    pub fn parse(text: &str) -> Result<Self, MappingError> {
        let mapping = Self::of_table(parse_toml(text)?)?;
        mapping.check_alarms().map(|()| mapping)
    }

    /// Refuses a mapping of messages whose alarm can never be on. A stored source is not checked again, since its
    /// other alarms must still be read.
    pub fn check_alarms(&self) -> Result<(), MappingError> {
        if self.is_for_messages() { check_alarms(&self.blocks) } else { Ok(()) }
    }

    pub(super) fn of_table(table: Table) -> Result<Self, MappingError> {
        let has_delimiter = table.contains_key("delimiter");
        let mut keys = Keys::new("", table, &[KNOWN, &message::KEYS].concat())?;
        keys.text("about")?;
        let layout = layout(&mut keys)?;
        let skip_lines = keys.count("skip_lines")?.unwrap_or(0);
        if skip_lines > SKIP_LINES_MAX {
            let reason = format!("at most {SKIP_LINES_MAX} lines can be skipped");
            return Err(MappingError::Layout { path: "skip_lines".to_owned(), reason });
        }
        let header = keys.truth("header")?.unwrap_or(false);
        let comments = keys.texts("comment")?.unwrap_or_default();
        let source = match keys.take("source") {
            Some(value) => Some(Field::parse("source".to_owned(), value)?),
            None => None,
        };
        let blocks = match keys.take("event") {
            Some(Value::Array(blocks)) if (1..=BLOCKS_MAX).contains(&blocks.len()) => blocks,
            Some(Value::Table(block)) => vec![Value::Table(block)],
            Some(other) => {
                let want = "one to 64 [[event]] blocks";
                return Err(wrong("event".to_owned(), want, &other));
            }
            None => return Err(MappingError::Missing { path: "[[event]] block".to_owned() }),
        };
        let declared = keys.texts("declared_kinds")?.unwrap_or_default();
        let blocks = super::properties::expand(&mut keys, blocks)?;
        let many = blocks.len() > 1;
        let mut parsed = Vec::with_capacity(blocks.len());
        for (each, number) in blocks.into_iter().zip(1..) {
            let mut block = Block::parse(
                &each.path,
                many.then_some(number),
                each.block.into(),
                source.as_ref(),
                &declared,
            )?;
            block.is_fallback |= each.is_fallback;
            parsed.push(block);
        }
        let blocks = parsed;
        let ignore_unmatched = keys.truth("ignore_unmatched")?.unwrap_or(false);
        let mut mapping =
            Self { layout, skip_lines, header, has_delimiter, ignore_unmatched, comments, blocks };
        mapping.check_lists()?;
        mapping.check_places()?;
        share(&mut mapping.blocks);
        if mapping.is_for_messages() {
            name_sensors(&mut mapping.blocks);
        } else {
            name_devices(&mut mapping.blocks)?;
        }
        Ok(mapping)
    }

    /// `each` is for JSON, and a block with it reads the element.
    fn check_lists(&mut self) -> Result<(), MappingError> {
        for (at, block) in self.blocks.iter_mut().enumerate() {
            let Some(each) = &block.each else { continue };
            let element = format!("{each}/*");
            let is_outside =
                |leaf: &Place| !matches!(leaf, Place::Pointer(to) if to.starts_with(&element));
            if block.places().iter().all(|place| place.all(&is_outside)) {
                let reason =
                    format!("no pointer reads the list's elements, as \"{element}/value\" would");
                return Err(MappingError::Layout {
                    path: format!("event[{}].each", at + 1),
                    reason,
                });
            }
        }
        Ok(())
    }

    /// Columns are for delimited files, names need a header, pointers are for JSON.
    fn check_places(&mut self) -> Result<(), MappingError> {
        if let Layout::Message(layout) = &self.layout {
            return layout.check(&mut self.blocks);
        }
        let json = self.layout == Layout::Ndjson;
        let refuse = |path: &str, reason: &str| MappingError::Layout {
            path: path.to_owned(),
            reason: reason.to_owned(),
        };
        if json && self.header {
            return Err(refuse("header", "a file of JSON lines has none"));
        }
        if self.ignore_unmatched {
            return Err(refuse(
                "ignore_unmatched",
                "it is for messages; such rows of a file are counted",
            ));
        }
        let named = self.header;
        for (at, block) in self.blocks.iter_mut().enumerate() {
            let path = format!("event[{}]", at + 1);
            if block.is_timed_on_receipt() {
                return Err(refuse(&path, "event_time = \"received\" is for messages"));
            }
            if block.asks_about_messages() {
                return Err(refuse(&path, "by_register and no_alarm are for messages"));
            }
            for place in block.places() {
                if json && !place.all(&|leaf| !matches!(leaf, Place::Column(_) | Place::Named(_))) {
                    return Err(refuse(&path, "JSON lines have no columns; use pointer or {/a/b}"));
                }
                if !json && !place.all(&|leaf| !matches!(leaf, Place::Pointer(_))) {
                    return Err(refuse(&path, "pointer is for format = \"ndjson\"; use column"));
                }
                if !named && !place.all(&|leaf| !matches!(leaf, Place::Named(_))) {
                    return Err(refuse(
                        &path,
                        "a column's name needs header = true; or use its number",
                    ));
                }
            }
        }
        Ok(())
    }

    /// The mapping with numbers for the names of a header line.
    pub(super) fn with_header(&self, line: &str) -> Result<Self, String> {
        let Layout::Delimited(cut) = &self.layout else { return Ok(self.clone()) };
        let line = line.trim_start_matches('\u{feff}');
        let found = self.resolved(&cut.cells(line).map_err(|why| why.to_string())?);
        let Err(reason) = found else { return found };
        match cut.other(line, |header| self.resolved(header).is_ok()) {
            None => Err(reason),
            Some(other) if self.has_delimiter => Err(format!("{reason}; {}", between(&other))),
            // The names leave no doubt.
            Some(other) => {
                let header = other.cells(line).map_err(|why| why.to_string())?;
                Self { layout: Layout::Delimited(other), ..self.clone() }.resolved(&header)
            }
        }
    }

    fn resolved(&self, header: &[String]) -> Result<Self, String> {
        let mut mapping = self.clone();
        for place in mapping.blocks.iter_mut().flat_map(Block::places) {
            place.resolve(header)?;
        }
        Ok(mapping)
    }

    /// What stands between the cells of a line; nothing where it has none.
    pub(super) fn between_cells(&self) -> Option<char> {
        match &self.layout {
            Layout::Delimited(cut) => Some(cut.delimiter.unwrap_or(' ')),
            Layout::Ndjson | Layout::Message(_) => None,
        }
    }

    /// What to write in the mapping, where a row lacks columns that another delimiter gives it.
    pub(super) fn advice(&self, line: &str) -> Option<String> {
        let Layout::Delimited(cut) = &self.layout else { return None };
        let mut blocks = self.blocks.clone();
        let places = blocks.iter_mut().flat_map(Block::places);
        let columns = places.map(|place| place.columns()).max()?;
        let fits = |cells: &[String]| cells.len() >= columns;
        if cut.cells(line).is_ok_and(|cells| fits(&cells)) {
            return None;
        }
        cut.other(line, fits).map(|other| between(&other))
    }

    /// Says so where a time of a line has day and month in each other's place.
    pub(super) fn swapped(&self, line: u64, text: &str) -> Option<String> {
        let row = self.row(text).ok()?;
        self.blocks.iter().find_map(|block| block.swapped(&row, line))
    }

    /// Whether a line has nothing in it or is a remark.
    pub(super) fn is_remark(&self, line: &str) -> bool {
        let line = line.trim_start();
        let is_empty = match &self.layout {
            Layout::Delimited(cut) => cut.is_empty(line),
            Layout::Ndjson | Layout::Message(_) => line.is_empty(),
        };
        is_empty || self.comments.iter().any(|each| line.starts_with(each.as_str()))
    }

    /// Whether it is for the messages of a broker, and not for a file.
    pub fn is_for_messages(&self) -> bool {
        matches!(self.layout, Layout::Message(_))
    }

    /// The kinds of events that it names; `None` if a message may name any.
    pub fn kinds(&self) -> Option<Vec<String>> {
        let each: Option<Vec<_>> = self.blocks.iter().map(Block::kinds).collect();
        Some(each?.into_iter().flatten().map(str::to_owned).collect())
    }

    /// What each block made of one line; the error is about all of it.
    pub(super) fn events(&self, spot: Spot<'_>) -> Result<Vec<Outcome>, String> {
        let row = self.row(spot.text)?;
        let outcomes = self.made_of(&row, spot);
        let is_list = matches!(&row, Row::Json(it) if it[0].is_object())
            && self.blocks.iter().all(|it| it.each.is_none());
        if is_list && !outcomes.is_empty() && outcomes.iter().all(Result::is_err) {
            return Err(
                "the line is a list: add each = \"\" to the event, and begin its pointers with /*"
                    .to_owned(),
            );
        }
        Ok(outcomes)
    }

    fn row(&self, text: &str) -> Result<Row<'_>, String> {
        Ok(match &self.layout {
            Layout::Message(_) => return Err("the mapping is for messages".to_owned()),
            Layout::Delimited(cut) => Row::Cells {
                cells: cut.cells(text).map_err(|why| why.to_string())?,
                delimiter: cut.delimiter,
            },
            Layout::Ndjson => {
                Row::Json(serde_json::from_str(text).map_err(|error| format!("not JSON: {error}"))?)
            }
        })
    }

    /// In the order of the blocks. One bad value costs its own event and no other.
    pub(super) fn made_of(&self, row: &Row<'_>, spot: Spot<'_>) -> Vec<Outcome> {
        let mut outcomes = Vec::new();
        for block in &self.blocks {
            match block.each {
                None => outcomes.extend(block.event(row, spot)),
                Some(ref list) => {
                    outcomes.append(&mut super::each::outcomes(block, list, row, spot));
                }
            }
        }
        if spot.is_lenient || outcomes.len() < 2 {
            return outcomes;
        }
        // Two properties may give the same reading, which the cluster then counts once.
        let (mut seen, mut clashes) = (BTreeMap::new(), Vec::new());
        for (at, event) in
            outcomes.iter().enumerate().filter_map(|(at, it)| Some((at, it.as_ref().ok()?)))
        {
            let first = *seen.entry((&event.event_id, &event.source)).or_insert(event);
            if !std::ptr::eq(first, event) && (first != event || !spot.is_message) {
                let reason = "another event of this row has the same event_id".into();
                clashes.push((
                    at,
                    Refusal {
                        reason,
                        source: event.source.clone(),
                        event_id: event.event_id.clone(),
                    },
                ));
            }
        }
        for (at, refusal) in clashes {
            outcomes[at] = Err(refusal);
        }
        outcomes
    }
}

fn between(cut: &Cut) -> String {
    let delimiter = cut.written();
    format!("its cells stand between others: write delimiter = \"{delimiter}\" in the mapping")
}

fn layout(keys: &mut Keys) -> Result<Layout, MappingError> {
    let format = keys.text("format")?;
    let format = format.ok_or_else(|| MappingError::Missing { path: "format".to_owned() })?;
    let delimiter = keys.text("delimiter")?;
    let quote = keys.text("quote")?;
    let trim = keys.truth("trim")?;
    if format != "message"
        && let Some(key) = message::KEYS.into_iter().find(|key| keys.take(key).is_some())
    {
        return Err(MappingError::Layout {
            path: key.to_owned(),
            reason: "only messages have one: format = \"message\"".to_owned(),
        });
    }
    match format.as_str() {
        "message" if delimiter.is_none() && quote.is_none() && trim.is_none() => {
            Ok(Layout::Message(Box::new(MessageLayout::take(keys)?)))
        }
        "delimited" => {
            let delimiter = match delimiter.as_deref() {
                None => Some(','),
                Some("whitespace") => None,
                Some(text) => Some(letter("delimiter", text)?),
            };
            let quote = match quote.as_deref() {
                None => Some('"'),
                Some("") => None,
                Some(text) => Some(letter("quote", text)?),
            };
            Ok(Layout::Delimited(Cut { delimiter, quote, trim: trim.unwrap_or(true) }))
        }
        "ndjson" if delimiter.is_none() && quote.is_none() && trim.is_none() => Ok(Layout::Ndjson),
        "ndjson" | "message" => Err(MappingError::Layout {
            path: "format".to_owned(),
            reason: format!("{format} takes no delimiter, quote or trim"),
        }),
        other => Err(MappingError::Layout {
            path: "format".to_owned(),
            reason: format!("{other:?} is neither \"delimited\" nor \"ndjson\" nor \"message\""),
        }),
    }
}

fn letter(path: &str, text: &str) -> Result<char, MappingError> {
    let mut letters = text.chars();
    match (letters.next(), letters.next()) {
        (Some(letter), None) => Ok(letter),
        _ => Err(MappingError::Layout {
            path: path.to_owned(),
            reason: format!("{text:?} is not one character"),
        }),
    }
}

pub(super) fn parse_toml(text: &str) -> Result<Table, MappingError> {
    schema::text::from_toml(text).map_err(MappingError::Toml)
}

#[cfg(test)]
#[path = "mapping_tests.rs"]
mod tests;
