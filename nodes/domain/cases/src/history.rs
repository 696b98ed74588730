//! What a line of a case's history says. A message is read by its name and fields, and only the plain sentences that
//! old releases stored are read by their words.

use crate::{Action, Transition, messages};
use schema::Text;

impl Transition {
    /// The fields of the line if it is this message, whoever was told of it.
    pub(crate) fn fields_of(&self, name: &str) -> Option<&[Text]> {
        let subject = match (self.reason.name(), self.reason.fields()) {
            (Some("case_step_told" | "recipients_told_because"), [subject, ..]) => subject,
            _ => &self.reason,
        };
        (subject.name() == Some(name)).then(|| subject.fields())
    }

    /// The line, if an old release stored it.
    pub(crate) fn sentence(&self) -> Option<&str> {
        self.reason.name().is_none().then_some(self.reason.as_str())
    }

    /// Whether the line is this message with this first field, or else a sentence that begins so.
    pub(crate) fn is(&self, name: &str, first: &str, beginning: &str) -> bool {
        self.fields_of(name).and_then(<[Text]>::first).is_some_and(|it| it == first)
            || self.sentence().is_some_and(|it| it.starts_with(beginning))
    }

    pub(crate) fn is_step(&self, action: Action) -> bool {
        self.is("case_step", action.as_str(), action.as_str())
    }

    /// Whether the line has this message at any depth, or else is a sentence with these words.
    pub(crate) fn contains(&self, name: &str, words: &str) -> bool {
        find(&self.reason, name).is_some() || self.sentence().is_some_and(|it| it.contains(words))
    }
}

/// The first message of this name in a text, at any depth.
pub(crate) fn find<'a>(text: &'a Text, name: &str) -> Option<&'a Text> {
    if text.name() == Some(name) {
        return Some(text);
    }
    text.fields().iter().find_map(|it| find(it, name))
}

/// A line with what follows from it.
pub(crate) fn with_remarks(line: Text, remarks: impl IntoIterator<Item = Text>) -> Text {
    Text::join(std::iter::once(line).chain(remarks), "; ")
}

/// Replaces the whole of a text that contains a key.
pub(crate) fn blank_mention(text: &mut Text, key: &str) {
    if schema::personal::mentions(text, key) {
        *text = messages::case_line_erased();
    }
}
