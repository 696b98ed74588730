//! Where a statement names tables. The words are enough to tell: DuckDB's parser refuses what is not written out yet.

use std::ops::Range;

use crate::database::lexer::Token;

/// After these words a table stands.
const BEFORE_A_TABLE: [&str; 5] = ["join", "describe", "summarize", "pivot", "unpivot"];
/// Functions that have a FROM of their own.
const WITH_A_FROM: [&str; 4] = ["extract", "overlay", "substring", "trim"];
/// After these words commas stand between something else than tables.
const ENDS_TABLES: [&str; 9] =
    ["group", "order", "pivot", "qualify", "select", "unpivot", "values", "window", "with"];
/// Words that may follow a table and are not its alias.
const NO_ALIAS: [&str; 29] = [
    "anti",
    "asof",
    "cross",
    "except",
    "fetch",
    "full",
    "group",
    "having",
    "inner",
    "intersect",
    "join",
    "left",
    "limit",
    "natural",
    "offset",
    "on",
    "order",
    "pivot",
    "positional",
    "qualify",
    "right",
    "select",
    "semi",
    "tablesample",
    "union",
    "unpivot",
    "using",
    "where",
    "window",
];

/// A name with dots in it or without, and the words that it is made of.
#[derive(Debug)]
pub(super) struct Name {
    pub(super) words: Range<usize>,
    /// In small letters, without the catalog.
    pub(super) parts: Vec<String>,
}

impl Name {
    pub(super) fn at(words: &[Token<'_>], first: usize) -> Option<Self> {
        let (mut parts, mut end) = (vec![words.get(first)?.name()?], first + 1);
        while let Some([dot, word]) = words.get(end..end + 2)
            && let Some(part) = word.name().filter(|_| dot.text == ".")
        {
            parts.push(part);
            end += 2;
        }
        if parts.len() > 2 && [crate::CATALOG, "system"].contains(&parts[0].as_str()) {
            parts.remove(0);
        }
        Some(Self { words: first..end, parts })
    }
}

/// What holds inside one pair of brackets.
#[derive(Clone, Copy, Default)]
struct Level {
    /// A comma is followed by a table.
    lists_tables: bool,
    has_its_own_from: bool,
}

/// The names that stand where a table does, in their order.
pub(super) fn tables(words: &[Token<'_>]) -> Vec<Name> {
    let (mut found, mut outer, mut level) = (Vec::new(), Vec::new(), Level::default());
    let mut wants_table = false;
    for (at, word) in words.iter().enumerate() {
        let before = |back: usize, any: &[&str]| at >= back && words[at - back].is_one_of(any);
        if wants_table {
            found.extend(Name::at(words, at));
        }
        wants_table = match word.text {
            "(" | "[" | "{" => {
                outer.push(level);
                level =
                    Level { lists_tables: wants_table, has_its_own_from: before(1, &WITH_A_FROM) };
                wants_table
            }
            ")" | "]" | "}" => {
                level = outer.pop().unwrap_or_default();
                false
            }
            "," => {
                level.lists_tables || (before(3, &["predict"]) && words[at - 1].quoted().is_some())
            }
            // A column that is called like a word of SQL.
            _ if before(1, &["."]) => false,
            _ if word.is("from") => {
                let compares = before(1, &["distinct"]) && before(2, &["is", "not"]);
                let names_tables = !(compares || level.has_its_own_from);
                level.lists_tables |= names_tables;
                names_tables
            }
            _ => {
                level.lists_tables &= !word.is_one_of(&ENDS_TABLES);
                word.is_one_of(&BEFORE_A_TABLE) || (at == 0 && word.is_one_of(&["desc", "show"]))
            }
        };
    }
    found
}

/// Whether the table that ends before this word is given a name.
pub(super) fn has_alias(words: &[Token<'_>], at: usize) -> bool {
    let Some(word) = words.get(at) else { return false };
    let is_as_of = word.is("as") && words.get(at + 1).is_some_and(|next| next.is("of"));
    (word.name().is_some() || word.text.starts_with('"')) && !is_as_of && !word.is_one_of(&NO_ALIAS)
}

/// Whether a WITH of the statement makes a table of this name.
pub(super) fn defines(words: &[Token<'_>], name: &str) -> bool {
    words.windows(3).any(|three| {
        three[0].is_one_of(&["with", "recursive", ","])
            && three[2].is_one_of(&["as", "("])
            && three[1].name().is_some_and(|it| it == name)
    })
}
