//! The contents of `words.toml`, and the form in which words are compared.

use crate::{ListKind, PaymentColumn, PaymentList, Target};
use schema::dictionary::plain;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::sync::LazyLock;

#[expect(clippy::expect_used, reason = "the file is compiled in, and every test reads it")]
pub(crate) static WORDS: LazyLock<Words> =
    LazyLock::new(|| toml::from_str(include_str!("words.toml")).expect("words.toml is valid"));

/// Written as one text with spaces between the words.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(from = "String")]
pub(crate) struct WordList(pub(crate) Vec<String>);

impl From<String> for WordList {
    fn from(text: String) -> Self {
        Self(text.split_whitespace().map(str::to_owned).collect())
    }
}

impl WordList {
    pub(crate) fn iter(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(String::as_str)
    }

    /// Entries are `WORD=VALUE`, or a word that is its own value.
    pub(crate) fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.iter().map(|entry| entry.split_once('=').unwrap_or((entry, entry)))
    }

    pub(crate) fn has(&self, word: &str) -> bool {
        self.iter().any(|each| each == word)
    }

    /// The first word that the text contains.
    pub(crate) fn found_in(&self, text: &str) -> Option<&str> {
        self.iter().find(|word| text.contains(word))
    }

    pub(crate) fn removed_from(&self, text: &str) -> String {
        self.iter().fold(text.to_owned(), |text, word| text.replace(word, ""))
    }
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Words {
    pub(crate) ignored: WordList,
    pub(crate) prefixes: WordList,
    pub(crate) suffixes: WordList,
    pub(crate) synonyms: WordList,
    pub(crate) of_the_dead: WordList,
    pub(crate) negations: WordList,
    pub(crate) keywords: BTreeMap<Target, WordList>,
    pub(crate) values: BTreeMap<Target, WordList>,
    pub(crate) others: WordList,
    pub(crate) parts: WordList,
    pub(crate) closed_account: WordList,
    pub(crate) closed: WordList,
    pub(crate) standing: crate::standing::StandingWords,
    pub(crate) unread: crate::unread::UnreadWords,
    pub(crate) payments: BTreeMap<PaymentList, BTreeMap<PaymentColumn, WordList>>,
    pub(crate) register: BTreeMap<String, List>,
    pub(crate) surnames: String,
    pub(crate) partial: WordList,
    pub(crate) day_labels: WordList,
    pub(crate) department_labels: WordList,
    pub(crate) removals: WordList,
    pub(crate) rooms: WordList,
    pub(crate) endings: BTreeMap<Target, WordList>,
    pub(crate) contacts: ContactWords,
    pub(crate) flag: Vec<Flag>,
    pub(crate) headings: BTreeMap<String, BTreeMap<Target, WordList>>,
    pub(crate) list: Vec<List>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ContactWords {
    pub(crate) general: WordList,
    pub(crate) related: WordList,
    pub(crate) fillers: WordList,
    pub(crate) name: WordList,
    pub(crate) relation: WordList,
    pub(crate) phone: WordList,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Flag {
    pub(crate) headings: WordList,
    pub(crate) target: Target,
    pub(crate) value: String,
    pub(crate) otherwise: Option<String>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct List {
    /// None for a register or a site's table.
    pub(crate) kind: Option<ListKind>,
    pub(crate) title: String,
    pub(crate) department: String,
    pub(crate) titles: WordList,
    pub(crate) doubts: WordList,
    pub(crate) headings: WordList,
    pub(crate) tables: WordList,
    pub(crate) needs: Vec<WordList>,
    pub(crate) marks: Vec<Target>,
    pub(crate) implies: Option<Target>,
    /// `WORD`, or `WORD=VALUE`.
    pub(crate) values: WordList,
    pub(crate) template: WordList,
    pub(crate) key: WordList,
}

impl List {
    /// The words of a title that imply a value, and that value.
    pub(crate) fn values(&self) -> impl Iterator<Item = (&str, &str)> {
        self.values.pairs()
    }
}

impl Words {
    /// The words in a title that bear on how its list is read.
    pub(crate) fn telling(&self, title: &str) -> Vec<&str> {
        let title = key(title);
        let words = self.list.iter().flat_map(|list| {
            list.titles.iter().chain(list.doubts.iter()).chain(list.values().map(|(word, _)| word))
        });
        words.filter(|word| title.contains(word)).collect()
    }
}

/// Only the letters and digits, in lower case and half width.
pub(crate) fn key(text: &str) -> String {
    let mut text = plain(text);
    text.retain(char::is_alphanumeric);
    text
}

/// What stands outside and inside the brackets, without the `#2` of a repeated heading.
pub(crate) fn split_brackets(heading: &str) -> (String, String) {
    let (mut parts, mut is_inside) = ((String::new(), String::new()), false);
    for letter in plain(unnumbered(heading)).chars() {
        match letter {
            '(' | '[' | '【' => is_inside = true,
            ')' | ']' | '】' => is_inside = false,
            _ if is_inside => parts.1.push(letter),
            _ => parts.0.push(letter),
        }
    }
    parts
}

pub(crate) fn unnumbered(heading: &str) -> &str {
    let numbered = heading.rsplit_once('#').filter(|(_, count)| count.parse::<u16>().is_ok());
    numbered.map_or(heading, |(heading, _)| heading)
}
