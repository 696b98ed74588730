//! What tables, columns and codes are called, in Chinese and English: one place for doors, SQL and pages.
//!
//! The words are data, in the TOML files beside this one, and read once. `codes.toml`, `kinds.toml`, `peoples.toml`
//! and `states.toml` have lists of codes, the others have tables whose columns name such a list. What a column of
//! `shared.toml` says holds for every table that does not say otherwise. `classes.toml` says how delicate each column
//! is, and whose the rows are.

mod classes;
mod language;
mod lines;
mod plain;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use crate::table::Table;
use crate::text::{Text, values};
pub use classes::{Belongs, Owner, belonging, class, is_classed};
pub use language::{Language, Words};
pub use plain::{clean, plain, truth};

/// So many codes are written out in a remark; of a longer list its standard is named.
const CODES_SHOWN: usize = 30;

static DICTIONARY: LazyLock<lines::Dictionary> = LazyLock::new(lines::read);

/// A value that a column holds.
#[derive(Clone, Debug)]
pub struct Code {
    /// What is stored; "" stands for "nobody has said", and an empty cell.
    pub value: String,
    pub words: Words,
    /// What else people write, the number of the national standard among it.
    pub also: Vec<String>,
}

/// What a column is called and holds.
#[derive(Clone, Debug)]
pub struct Described {
    pub words: Words,
    pub unit: Option<String>,
    /// Empty where every text is a value.
    pub codes: Vec<Code>,
    /// What else its heading is called.
    pub also: Vec<String>,
    /// A district has more values than `codes`.
    pub open: bool,
    /// A text that is a month: `1936-11`.
    pub month: bool,
    /// A text that names something elsewhere, letter by letter: a key, or the code of a place or an illness.
    pub key: bool,
    /// The national standard that the codes follow.
    pub standard: Option<String>,
    /// The table whose key it holds.
    pub refers: Option<String>,
    /// The smallest and the largest valid number.
    pub range: Option<(i32, i32)>,
    /// The first and the last level of an ordinal scale, which other systems may number differently.
    pub levels: Option<(i32, i32)>,
    /// Codes by the spellings of `aliases.toml`.
    aliases: BTreeMap<String, String>,
    /// The codes by every word for them, as [`plain`] has it.
    by_word: BTreeMap<String, usize>,
}

/// A table's title.
pub fn table(name: &str) -> Option<&'static Words> {
    DICTIONARY.tables.get(name).map(|known| &known.words)
}

pub fn column(table: &str, column: &str) -> Option<&'static Described> {
    // A table of the site's own has only the shared columns.
    let Some(known) = DICTIONARY.tables.get(table) else { return DICTIONARY.shared.get(column) };
    let like = known.like.iter().filter_map(|name| DICTIONARY.tables.get(name));
    let mut tables = std::iter::once(known).chain(like);
    tables.find_map(|each| each.columns.get(column)).or_else(|| DICTIONARY.shared.get(column))
}

/// The column that a heading means: its own name in any case, also as words (`As Of`), its Chinese or English title,
/// or one of `also`.
pub fn column_of(table: &'static Table, heading: &str) -> Option<usize> {
    let heading = plain(heading);
    let is_meant = |word: &str| plain(word) == heading;
    let words = heading.replace(['_', '-'], " ");
    let by_name = table.columns.iter().position(|each| each.name.replace('_', " ") == words);
    by_name.or_else(|| {
        table.columns.iter().position(|each| {
            column(table.name, each.name).is_some_and(|known| known.titles().any(is_meant))
        })
    })
}

/// A word of a coded column as its code. `Ok(None)` where the column has no codes, or more than those that are
/// known here: the word stands for itself. The error names the known codes.
pub fn code_of(table: &str, name: &str, word: &str) -> Result<Option<&'static str>, Text> {
    let Some(known) = column(table, name).filter(|known| !known.codes.is_empty()) else {
        return Ok(None);
    };
    if let Some(code) = known.code(word) {
        return Ok(Some(&code.value));
    }
    if known.open {
        return Ok(None);
    }
    let word: String = word.chars().take(64).collect();
    let codes = known.codes.iter().filter(|code| !code.value.is_empty());
    let codes: Vec<String> =
        codes.map(|code| format!("{} {}", code.value, code.words.zh)).collect();
    Err(values::code_unknown(name, word, codes.join(", ")))
}

/// [`code_of`] for incoming rows: it also knows `aliases.toml`, and `81.0` as data frames write 81. Not for `apply`.
pub fn input_code_of(table: &str, name: &str, word: &str) -> Result<Option<&'static str>, Text> {
    let word = word.strip_suffix(".0").filter(|whole| whole.parse::<u8>().is_ok()).unwrap_or(word);
    match column(table, name).and_then(|known| known.aliases.get(&plain(word))) {
        Some(code) => Ok(Some(code.as_str())),
        None => code_of(table, name, word),
    }
}

/// The table that a column refers to. A table's own key refers to nothing.
pub fn referenced_table(table: &Table, at: usize) -> Option<&'static Table> {
    let target = column(table.name, table.columns.get(at)?.name)?.refers.as_deref()?;
    crate::civil::table(target).filter(|_| at > 0 || target != table.name)
}

/// Every spelling of the code that a word of a coded column stands for; empty where it stands for itself.
pub fn spellings(table: &str, name: &str, word: &str) -> Vec<String> {
    let code = column(table, name).and_then(|known| known.code(word));
    code.map_or_default(|code| code.spellings().map(str::to_owned).collect())
}

/// A department, a paper or whoever else knows something of people, in Chinese; a code that is not known stands for
/// itself.
pub fn office(code: &str) -> &str {
    DICTIONARY.offices.get(code).map_or(code, String::as_str)
}

/// A table as SQL describes it: `居民 · residents`.
pub fn table_remark(name: &str) -> Option<String> {
    table(name).map(Words::both)
}

/// A column as SQL describes it: `性别 · sex; F 女 female, M 男 male (GB/T 2261.1-2003)`.
pub fn column_remark(table: &str, name: &str) -> Option<String> {
    column(table, name).map(Described::remark)
}

impl Described {
    fn titles(&self) -> impl Iterator<Item = &str> {
        [&self.words.zh, &self.words.en].into_iter().chain(&self.also).map(String::as_str)
    }

    /// The code that a word stands for.
    fn code(&self, word: &str) -> Option<&Code> {
        let itself = self.codes.iter().find(|code| code.value == word && !word.is_empty());
        itself.or_else(|| self.by_word.get(&plain(word)).and_then(|at| self.codes.get(*at)))
    }

    fn remark(&self) -> String {
        let codes: Vec<&Code> = self.codes.iter().filter(|code| !code.value.is_empty()).collect();
        let codes: Vec<String> = match codes.len() {
            0..=CODES_SHOWN => codes.into_iter().map(Code::remark).collect(),
            _ => Vec::new(),
        };
        let unit = self.unit.iter().map(|unit| format!(", {unit}"));
        let codes = (!codes.is_empty()).then(|| format!("; {}", codes.join(", ")));
        let standard = self.standard.iter().map(|standard| format!(" ({standard})"));
        std::iter::once(self.words.both()).chain(unit).chain(codes).chain(standard).collect()
    }
}

impl Code {
    fn remark(&self) -> String {
        let Words { zh, en } = &self.words;
        if *en == self.value { format!("{en} {zh}") } else { format!("{} {zh} {en}", self.value) }
    }
}

#[cfg(test)]
mod tests;
