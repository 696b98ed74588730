//! The notes of an import, as sentences and in their parts.

use super::texts;
use proto::hearth::{ImportQuestion, ImportRemark};
use schema::Text;
use std::collections::BTreeMap;

const SOURCE_CHARS_MAX: usize = 200;
const TEXT_CHARS_MAX: usize = 600;

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum NoteKind {
    #[default]
    Plain,
    Rejected,
    Warning,
    Skipped,
}

impl NoteKind {
    fn word(self) -> &'static str {
        match self {
            Self::Plain => "",
            Self::Rejected => "rejected",
            Self::Warning => "warning",
            Self::Skipped => "skipped",
        }
    }
}

#[derive(Clone, Default)]
pub(crate) struct Note {
    /// A sheet or a plan. `None` if it is about the whole import.
    pub(super) source: Option<String>,
    pub(super) line: Option<u64>,
    pub(super) kind: NoteKind,
    pub(super) text: Text,
}

impl Note {
    pub(super) fn of_import(kind: NoteKind, text: Text) -> Self {
        Self { kind, text, ..Self::default() }
    }

    pub(super) fn of_list(source: &str, text: Text) -> Self {
        Self { source: Some(format!("{source:.SOURCE_CHARS_MAX$}")), text, ..Self::default() }
    }

    /// Masks the identifiers in its text, and cuts a long one.
    pub(super) fn scrubbed(mut self) -> Self {
        self.text.edit(&mut |it| *it = schema::identity::scrub(it));
        if let Some((end, _)) = self.text.char_indices().nth(TEXT_CHARS_MAX) {
            self.text.truncate(end);
        }
        self
    }

    pub(crate) fn sentence(&self) -> Text {
        let (kind, text) = (self.kind.word(), &self.text);
        match (&self.source, self.line) {
            (Some(source), Some(line)) => texts::row_note(source, line, kind, text),
            (Some(source), None) => texts::list_note(source, text),
            (None, _) if self.kind == NoteKind::Plain => text.clone(),
            (None, _) => texts::import_note(kind, text),
        }
    }

    pub(super) fn remark(&self) -> ImportRemark {
        let arguments = self.text.code().map_or(&[][..], |_| self.text.fields());
        ImportRemark {
            source: self.source.clone().unwrap_or_default(),
            line: self.line.unwrap_or_default(),
            is_rejection: self.kind == NoteKind::Rejected,
            text: self.text.encode(),
            code: self.text.code().unwrap_or_default().to_owned(),
            arguments: arguments.iter().map(ToString::to_string).collect(),
        }
    }
}

pub(super) struct RowRemark<'a> {
    pub(super) line: u64,
    pub(super) reason: &'a Text,
}

/// The notes for at most `shown` remarks. Where there are more, each reason is shown before any is repeated.
pub(super) fn grouped(
    source: &str,
    kind: NoteKind,
    remarks: &[RowRemark<'_>],
    shown: usize,
) -> Vec<Note> {
    let note = |it: &RowRemark<'_>| Note {
        line: Some(it.line),
        kind,
        ..Note::of_list(source, it.reason.clone())
    };
    if remarks.len() <= shown {
        return remarks.iter().map(note).collect();
    }
    let mut groups: BTreeMap<String, (usize, usize)> = BTreeMap::new();
    for (at, RowRemark { reason, .. }) in remarks.iter().enumerate() {
        groups.entry(reason.replace(|it: char| it.is_ascii_digit(), "")).or_insert((at, 0)).1 += 1;
    }
    let firsts: BTreeMap<usize, usize> = groups.into_values().collect();
    let mut notes = Vec::new();
    for (&at, &count) in firsts.iter().take(shown) {
        notes.push(note(&remarks[at]));
        notes.extend(
            (count > 1).then(|| Note::of_list(source, texts::rows_alike(count, remarks[at].line))),
        );
    }
    let more = remarks.len() - firsts.len().min(shown);
    let text = if kind == NoteKind::Rejected {
        texts::more_rejected(more)
    } else {
        texts::more_warnings(more)
    };
    notes.push(Note { kind, ..Note::of_list(source, text) });
    notes
}

pub(super) fn question(subject: String, text: &Text, choices: Vec<String>) -> ImportQuestion {
    let code = text.code().unwrap_or_default().to_owned();
    ImportQuestion { subject, text: text.encode(), choices, code }
}

/// A reason in the workbook of rejected rows of a Chinese list.
pub(super) fn bilingual(reason: &Text) -> Text {
    let chinese = reason.name().map(|_| reason.render(schema::text::Language::Chinese));
    format!("{} / {reason}", chinese.as_deref().unwrap_or("此行无法导入")).into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use schema::text::Language;

    #[test]
    fn a_note_has_a_sentence_and_parts_and_neither_shows_an_identifier() {
        let reason = texts::list_dated_later("13812345678");
        let remarks = [2, 3].map(|line| RowRemark { line, reason: &reason });
        let notes = grouped("a.csv", NoteKind::Rejected, &remarks, 1);
        let notes: Vec<_> = notes.into_iter().map(Note::scrubbed).collect();
        assert_eq!(
            notes.iter().map(Note::sentence).collect::<Vec<_>>(),
            [
                "a.csv: line 2: rejected: it is dated 13*******78, and is taken as of today",
                "a.csv: 2 rows are like line 2",
                "a.csv: rejected: 1 more; --show-refused 0 lists them",
            ]
        );
        let remark = notes[0].remark();
        assert_eq!((remark.line, remark.is_rejection), (2, true));
        assert_eq!((&*remark.code, &*remark.arguments[0]), ("list_dated_later", "13*******78"));
        assert!(
            Text::decode(remark.text).render(Language::Chinese).contains("13*******78 晚于今天")
        );
    }
}
