//! The files of words as they are written, and the dictionary that is made of them.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::{Code, Described, Words, plain};

const CODES: [&str; 4] = [
    include_str!("codes.toml"),
    include_str!("kinds.toml"),
    include_str!("peoples.toml"),
    include_str!("states.toml"),
];
const TABLES: [&str; 9] = [
    include_str!("people.toml"),
    include_str!("care.toml"),
    include_str!("offices.toml"),
    include_str!("alerts.toml"),
    include_str!("models.toml"),
    include_str!("cluster.toml"),
    include_str!("claims.toml"),
    include_str!("payouts.toml"),
    include_str!("benefits.toml"),
];
const ALIASES: &str = include_str!("aliases.toml");
const SHARED: &str = include_str!("shared.toml");

#[derive(Default)]
pub(super) struct Dictionary {
    pub(super) tables: BTreeMap<String, Titled>,
    /// Columns that mean the same wherever they stand.
    pub(super) shared: BTreeMap<String, Described>,
    /// In Chinese, by their codes.
    pub(super) offices: BTreeMap<String, String>,
}

pub(super) struct Titled {
    pub(super) words: Words,
    /// Tables that a view has columns of.
    pub(super) like: Vec<String>,
    pub(super) columns: BTreeMap<String, Described>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct TableLines {
    zh: String,
    en: String,
    #[serde(default)]
    like: Vec<String>,
    #[serde(default)]
    columns: BTreeMap<String, ColumnLine>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ColumnLine {
    zh: String,
    en: String,
    unit: Option<String>,
    /// The name of a list of codes.
    pub(super) codes: Option<String>,
    #[serde(default)]
    month: bool,
    #[serde(default)]
    key: bool,
    refers: Option<String>,
    range: Option<(i32, i32)>,
    levels: Option<(i32, i32)>,
    #[serde(default)]
    also: Vec<String>,
}

#[derive(Clone, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct CodeList {
    standard: Option<String>,
    #[serde(default)]
    open: bool,
    codes: Vec<CodeLine>,
    /// Input spellings by code.
    #[serde(skip)]
    aliases: BTreeMap<String, Vec<String>>,
}

#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
struct CodeLine {
    value: String,
    zh: String,
    en: String,
    /// The number of the national standard.
    gb: Option<String>,
    #[serde(default)]
    also: Vec<String>,
}

/// All entries of some files. The files are part of the program: a test reads each of them.
pub(super) fn entries<T: DeserializeOwned>(files: &[&str]) -> BTreeMap<String, T> {
    let read = |text: &&str| toml::from_str::<BTreeMap<String, T>>(text).unwrap_or_default();
    files.iter().flat_map(read).collect()
}

pub(super) fn code_lists() -> BTreeMap<String, CodeList> {
    let mut lists = entries::<CodeList>(&CODES);
    for (name, aliases) in entries::<BTreeMap<String, Vec<String>>>(&[ALIASES]) {
        if let Some(list) = lists.get_mut(&name) {
            list.aliases = aliases;
        }
    }
    lists
}

pub(super) fn read() -> Dictionary {
    let lists = code_lists();
    let described = |columns: BTreeMap<String, ColumnLine>| {
        columns.into_iter().map(|(name, line)| (name, line.described(&lists))).collect()
    };
    let titled = |lines: TableLines| Titled {
        words: Words { zh: lines.zh, en: lines.en },
        like: lines.like,
        columns: described(lines.columns),
    };
    let tables = entries::<TableLines>(&TABLES);
    let offices = lists.get("office").map_or_default(|list| list.codes.clone());
    Dictionary {
        offices: offices.into_iter().map(|code| (code.value, code.zh)).collect(),
        tables: tables.into_iter().map(|(name, lines)| (name, titled(lines))).collect(),
        shared: described(entries(&[SHARED])),
    }
}

impl ColumnLine {
    fn described(self, lists: &BTreeMap<String, CodeList>) -> Described {
        let list = self.codes.and_then(|name| lists.get(&name)).cloned().unwrap_or_default();
        let codes: Vec<Code> = list.codes.into_iter().map(CodeLine::code).collect();
        let mut by_word = BTreeMap::new();
        for (at, code) in codes.iter().enumerate() {
            for word in code.spellings() {
                by_word.entry(plain(word)).or_insert(at);
            }
        }
        let mut aliases = BTreeMap::new();
        for (code, words) in &list.aliases {
            aliases.extend(words.iter().map(|word| (plain(word), code.clone())));
        }
        Described {
            words: Words { zh: self.zh, en: self.en },
            unit: self.unit,
            codes,
            also: self.also,
            open: list.open,
            month: self.month,
            key: self.key,
            standard: list.standard,
            refers: self.refers,
            range: self.range.or(self.levels),
            levels: self.levels,
            by_word,
            aliases,
        }
    }
}

impl CodeLine {
    fn code(self) -> Code {
        let also = self.gb.into_iter().chain(self.also).collect();
        Code { value: self.value, words: Words { zh: self.zh, en: self.en }, also }
    }
}

impl Code {
    /// Every word that stands for the code.
    pub(super) fn spellings(&self) -> impl Iterator<Item = &str> {
        let words = [&self.value, &self.words.zh, &self.words.en].into_iter().chain(&self.also);
        words.map(String::as_str).filter(|word| !word.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_file_is_read_and_every_list_is_there() {
        for text in CODES {
            toml::from_str::<BTreeMap<String, CodeList>>(text).unwrap();
        }
        let mut columns = toml::from_str::<BTreeMap<String, ColumnLine>>(SHARED).unwrap();
        for text in TABLES {
            for (name, table) in toml::from_str::<BTreeMap<String, TableLines>>(text).unwrap() {
                columns.extend(
                    table.columns.into_iter().map(|(c, line)| (format!("{name}.{c}"), line)),
                );
            }
        }
        let lists = code_lists();
        for (name, line) in columns {
            assert!(line.codes.is_none_or(|codes| lists.contains_key(&codes)), "{name}");
        }
    }
}
