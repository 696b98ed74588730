//! The clauses of the SELECT that reads a table of measures. DuckDB's parser judges the rest of its syntax.

use std::ops::Range;

use super::super::{
    arguments::joined,
    places::{Name, has_alias},
};
use crate::{CATALOG, lexer::Token};

const WORDS_MAX: usize = 4096;
const ALONE: &str =
    "write SELECT ... FROM this table alone, without a join or a subquery; join its result instead";
const SET_OPERATIONS: [&str; 3] = ["union", "except", "intersect"];
const AFTER_GROUPS: [&str; 7] =
    ["having", "window", "qualify", "order", "limit", "offset", "fetch"];

/// The words of each clause, without the table's name in front of columns.
pub(super) struct Select<'a> {
    pub(super) bytes: Range<usize>,
    pub(super) list: Vec<Token<'a>>,
    pub(super) condition: Vec<Token<'a>>,
    pub(super) groups: Vec<Token<'a>>,
    /// From HAVING on.
    pub(super) rest: Vec<Token<'a>>,
}

impl<'a> Select<'a> {
    pub(super) fn around(words: &[Token<'a>], table: &Name) -> Result<Self, String> {
        let from = table.words.start - 1;
        let start = start(&words[..from]).filter(|_| words[from].is("from")).ok_or(ALONE)?;
        let behind = &words[table.words.end..];
        let ends = |(at, word): &(usize, &Token<'_>)| {
            word.is_one_of(&[")", ";"])
                || word.is_one_of(&SET_OPERATIONS)
                || (word.is("as") && behind.get(at + 1).is_some_and(|next| next.is("of")))
        };
        let behind = &behind[..outermost(behind).find(ends).map_or(behind.len(), |it| it.0)];
        let end = table.words.end + behind.len();
        if end - start > WORDS_MAX {
            return Err(format!("its SELECT may have {WORDS_MAX} words and signs"));
        }
        let (alias, clauses) = match behind {
            [word, alias, clauses @ ..] if word.is("as") => (alias.name(), clauses),
            [alias, clauses @ ..] if has_alias(behind, 0) => (alias.name(), clauses),
            clauses => (None, clauses),
        };
        let mut qualifiers = table.parts.clone();
        qualifiers.extend(alias.into_iter().chain([CATALOG.to_owned()]));
        let (clauses, rest) = split_before(clauses, &AFTER_GROUPS);
        let (condition, groups) = split_before(clauses, &["group"]);
        if words[start + 1..end].iter().any(|word| word.is("select")) {
            return Err(ALONE.to_owned());
        }
        let condition = match condition {
            [] => condition,
            [word, condition @ ..] if word.is("where") && !condition.is_empty() => condition,
            _ => return Err(ALONE.to_owned()),
        };
        let groups = match groups {
            [] => groups,
            [_, by, groups @ ..] if by.is("by") && !groups.is_empty() => groups,
            _ => return Err(ALONE.to_owned()),
        };
        let [list, condition, groups, rest] = [&words[start + 1..from], condition, groups, rest]
            .map(|clause| unqualified(clause, &qualifiers));
        Ok(Self { bytes: words[start].start..words[end - 1].end(), list, condition, groups, rest })
    }

    /// Tools ask so for the columns.
    pub(super) fn wants_no_rows(&self) -> bool {
        matches!(self.rest.as_slice(), [.., limit, rows] if limit.is("limit") && rows.text == "0")
    }

    /// The same SELECT of other rows, with other conditions.
    pub(super) fn sql(&self, rows: &str, conditions: &[String]) -> String {
        let mut parts =
            vec![format!("SELECT {} FROM ({rows}) AS hearth_measures", joined(&self.list))];
        if !conditions.is_empty() {
            parts.push(format!("WHERE ({})", conditions.join(") AND (")));
        }
        if !self.groups.is_empty() {
            parts.push(format!("GROUP BY {}", joined(&self.groups)));
        }
        parts.push(joined(&self.rest));
        parts.join(" ")
    }

    pub(super) fn items(&self) -> Vec<Item<'_, 'a>> {
        let list = match self.list.as_slice() {
            [word, list @ ..] if word.is_one_of(&["distinct", "all"]) => list,
            list => list,
        };
        between_commas(list).into_iter().map(Item::of).collect()
    }
}

/// One result column.
pub(super) struct Item<'w, 'a> {
    pub(super) expression: &'w [Token<'a>],
    alias: Option<&'w Token<'a>>,
}

impl<'w, 'a> Item<'w, 'a> {
    fn of(words: &'w [Token<'a>]) -> Self {
        let is_alias = |word: &Token<'_>| {
            (word.name().is_some() || word.text.starts_with('"'))
                && !word.is_one_of(&["isnull", "notnull", "end"])
        };
        let (expression, alias) = match words {
            [expression @ .., word, alias] if word.is("as") => (expression, Some(alias)),
            [.., last, alias] if is_alias(alias) && (last.text == ")" || words.len() == 2) => {
                (&words[..words.len() - 1], Some(alias))
            }
            _ => (words, None),
        };
        Self { expression, alias }
    }

    pub(super) fn is_called(&self, word: &Token<'_>) -> bool {
        let plain = |word: &Token<'_>| word.text.trim_matches('"').to_lowercase();
        self.alias.is_some_and(|alias| plain(alias) == plain(word))
    }
}

/// Where the SELECT begins whose list ends with these words.
fn start(words: &[Token<'_>]) -> Option<usize> {
    let mut depth = 0_usize;
    for (at, word) in words.iter().enumerate().rev() {
        match word.text {
            ")" => depth += 1,
            "(" => depth = depth.checked_sub(1)?,
            _ if depth > 0 => {}
            _ if word.is("select") => return Some(at),
            _ if word.is(";") || word.is_one_of(&SET_OPERATIONS) => return None,
            _ => {}
        }
    }
    None
}

fn unqualified<'a>(mut words: &[Token<'a>], qualifiers: &[String]) -> Vec<Token<'a>> {
    let mut kept = Vec::new();
    while let [word, rest @ ..] = words {
        words = match rest {
            [dot, rest @ ..]
                if dot.text == "."
                    && word.name().is_some_and(|name| qualifiers.contains(&name))
                    && rest.get(1).is_none_or(|next| next.text != "(") =>
            {
                rest
            }
            _ => {
                kept.push(*word);
                rest
            }
        };
    }
    kept
}

/// The words outside brackets and CASE, with their positions. An opening word is among them, its closing one is not.
pub(super) fn outermost<'w, 'a>(
    words: &'w [Token<'a>],
) -> impl Iterator<Item = (usize, &'w Token<'a>)> {
    let mut depth = 0_usize;
    words.iter().enumerate().filter(move |(_, word)| {
        let is_outside = depth == 0;
        if word.is_one_of(&["(", "[", "{", "case"]) {
            depth += 1;
        } else if word.is_one_of(&[")", "]", "}", "end"]) {
            depth = depth.saturating_sub(1);
        }
        is_outside
    })
}

/// The second part begins with the first of these keywords, or is empty.
pub(in crate::named) fn split_before<'w, 'a>(
    words: &'w [Token<'a>],
    keywords: &[&str],
) -> (&'w [Token<'a>], &'w [Token<'a>]) {
    let found = outermost(words).find(|(_, word)| word.is_one_of(keywords));
    words.split_at(found.map_or(words.len(), |it| it.0))
}

pub(super) fn between_commas<'w, 'a>(mut words: &'w [Token<'a>]) -> Vec<&'w [Token<'a>]> {
    let mut items = Vec::new();
    while !words.is_empty() {
        let (item, rest) = split_before(words, &[","]);
        items.push(item);
        words = rest.get(1..).unwrap_or_default();
    }
    items
}

/// An expression without the brackets around all of it.
pub(super) fn unbracketed<'w, 'a>(mut words: &'w [Token<'a>]) -> &'w [Token<'a>] {
    while let [open, inner @ .., close] = words
        && open.text == "("
        && close.text == ")"
        && outermost(words).nth(1).is_none()
    {
        words = inner;
    }
    words
}
