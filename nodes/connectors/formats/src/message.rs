//! What a mapping says about whole messages, and how one is read.

use super::block::{Block, Outcome, Receipt, Spot};
use super::condition::Condition;
use super::keys::{Keys, list};
use super::mapping::{Layout, Mapping, MappingError};
use super::place::{Field, Place};
use super::profiles::Sender;
use super::row::Row;
use super::signature::Signature;
use super::topic::Topic;
use crate::source_texts;
use schema::calendar::MINUTE_US;
use schema::{Event, Kind, Text, marks};
use serde_json::Value;

pub(super) const KEYS: [&str; 6] =
    ["topic", "message_id", "json_strings", "ignore", "ignore_topics", "sender"];

#[derive(Clone, Debug, PartialEq)]
pub(super) struct MessageLayout {
    topic: Topic,
    message_id: Option<Field>,
    /// Pointers of strings that hold JSON.
    json_strings: Vec<String>,
    /// A message is no report if one of these holds, or one of these topics is its own.
    ignore: Vec<Condition>,
    ignore_topics: Vec<Topic>,
    pub(super) sender: Sender,
}

impl MessageLayout {
    pub(super) fn take(keys: &mut Keys) -> Result<Self, MappingError> {
        let sender = keys.take("sender").map(toml::Value::try_into).transpose();
        let wrong = |error: toml::de::Error| MappingError::Layout {
            path: "sender".to_owned(),
            reason: error.message().to_owned(),
        };
        Ok(Self {
            topic: Topic::parse(keys.text("topic")?.as_deref().unwrap_or("#"))?,
            message_id: keys
                .take("message_id")
                .map(|it| Field::parse("message_id".to_owned(), it))
                .transpose()?,
            json_strings: keys.texts("json_strings")?.unwrap_or_default(),
            ignore: Condition::parse_all("ignore", list(keys.take("ignore")).into())?,
            ignore_topics: keys
                .texts("ignore_topics")?
                .iter()
                .flatten()
                .map(|it| Topic::parse(it))
                .collect::<Result<_, _>>()?,
            sender: sender.map_err(wrong)?.unwrap_or_default(),
        })
    }

    /// A message has a payload and the levels of its topic; it has no columns and no lines.
    pub(super) fn check(&self, blocks: &mut [Block]) -> Result<(), MappingError> {
        let is_there = |leaf: &Place| match leaf {
            Place::Column(_) | Place::Line => false,
            Place::Named(name) => self.topic.has(name),
            _ => true,
        };
        let mut own = self
            .message_id
            .iter()
            .map(|it| &it.place)
            .chain(self.ignore.iter().map(|it| &it.place));
        let path = match blocks
            .iter_mut()
            .position(|it| !it.places().iter().all(|place| place.all(&is_there)))
        {
            Some(at) => format!("event[{}]", at + 1),
            None if own.all(|place| place.all(&is_there)) => return Ok(()),
            None => "message_id and ignore".to_owned(),
        };
        let reason = format!(
            "a message has pointers into its payload and the levels of its topic ({})",
            self.topic.names()
        );
        Err(MappingError::Layout { path, reason })
    }

    fn payload(&self, text: &str) -> Result<Value, String> {
        // What is no JSON is a text: `ON`, `offline`.
        let mut payload = serde_json::from_str(text).unwrap_or_else(|_| Value::from(text.trim()));
        for pointer in &self.json_strings {
            if let Some(value) = payload.pointer_mut(pointer)
                && let Some(text) = value.as_str().filter(|it| !it.is_empty())
            {
                *value = serde_json::from_str(text).map_err(|_| {
                    format!("the string at {pointer} is not JSON: is it encrypted?")
                })?;
            }
        }
        Ok(payload)
    }
}

impl Mapping {
    /// Whether a topic carries no reports, whatever its message is.
    pub fn ignores(&self, topic: &str) -> bool {
        matches!(&self.layout, Layout::Message(it) if it.ignore_topics.iter().any(|it| it.matches(topic)))
    }

    /// What each block made of one message; the error is about all of it.
    pub fn message(
        &self,
        topic: &str,
        payload: &str,
        receipt: Receipt<'_>,
    ) -> Result<Vec<Outcome>, Text> {
        self.read_message(topic, payload, receipt, false)
    }

    pub(super) fn read_message(
        &self,
        topic: &str,
        text: &str,
        receipt: Receipt<'_>,
        is_lenient: bool,
    ) -> Result<Vec<Outcome>, Text> {
        let Layout::Message(layout) = &self.layout else {
            return Err("the mapping is for files".into());
        };
        if self.ignores(topic) {
            return Ok(Vec::new());
        }
        let row = Row::Message { payload: layout.payload(text)?, levels: layout.topic.cut(topic)? };
        if layout.ignore.iter().any(|it| it.holds(&row, 0)) {
            return Ok(Vec::new());
        }
        let message_id = layout.message_id.as_ref().and_then(|it| it.text(&row, 0).ok()?);
        let spot = Spot {
            file: topic,
            text,
            receipt,
            from_us: receipt.at_us.saturating_sub(30 * MINUTE_US),
            is_lenient,
            is_message: true,
            message_id: message_id.as_deref(),
            // A platform that signs its messages also numbers them itself.
            may_be_counter: layout.sender.signature == Signature::Token
                && message_id.as_ref().is_some_and(|it| it.parse::<u32>().is_ok()),
            ..Spot::default()
        };
        let mut outcomes = self.made_of(&row, spot);
        if self.blocks.iter().all(|it| it.each.is_none()) {
            prefer_alarms(&mut outcomes);
        }
        let faults = super::unread::faults(&self.blocks, &row, spot, &outcomes);
        outcomes.extend(faults);
        if outcomes.is_empty() {
            outcomes.extend(
                self.made_of(&row, Spot { wants_heartbeat: true, ..spot }).into_iter().next(),
            );
        }
        if outcomes.is_empty() && !self.ignore_unmatched {
            let is_broken = text.trim_start().starts_with(['{', '['])
                && row.value("").is_some_and(Value::is_string);
            let why = match field_names(row.value("")) {
                _ if is_broken => source_texts::message_not_json(),
                names if names.is_empty() => {
                    source_texts::topic_has_no_properties(format!("{topic:.128}"))
                }
                names => source_texts::message_has_other_properties(names.join(", ")),
            };
            return Err(source_texts::message_not_mapped(why));
        }
        Ok(outcomes)
    }
}

/// Where two properties of one report disagree about an alarm, the one that is off is only a sign of life.
fn prefer_alarms(outcomes: &mut [Outcome]) {
    let is_on = |it: &&Event| it.value > 0.0 && it.attributes.contains_key(marks::STATE);
    let alarms: Vec<_> = outcomes.iter().flatten().filter(is_on).cloned().collect();
    for off in outcomes.iter_mut().flatten().filter(|it| it.value == 0.0) {
        if alarms.iter().any(|on| {
            (&on.kind, &on.device_id, on.event_time_us)
                == (&off.kind, &off.device_id, off.event_time_us)
        }) {
            (off.kind, off.unit) = (Kind::Heartbeat.to_string(), String::new());
            off.value = 1.0;
        }
    }
}

/// The first names in a payload, the innermost first, since those are the product's. Brackets mark what is no single value.
fn field_names(payload: Option<&Value>) -> Vec<String> {
    let (mut level, mut names) = (Vec::from_iter(payload), Vec::new());
    while !level.is_empty() {
        let fields = level.iter().filter_map(|it| it.as_object()).flatten();
        names.splice(
            ..0,
            fields.clone().take(12).map(|(name, value)| match value {
                Value::Object(_) => format!("{name}{{}}"),
                Value::Array(_) => format!("{name}[]"),
                _ => name.clone(),
            }),
        );
        level = fields.map(|it| it.1).chain(level.iter().filter_map(|it| it.get(0))).collect();
    }
    let mut seen = std::collections::BTreeSet::new();
    names.into_iter().filter(|it| seen.insert(it.clone())).take(12).collect()
}
