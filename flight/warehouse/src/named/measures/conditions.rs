//! The conditions of a WHERE that `metrics()` can apply before it computes: values of a column, and bounds of days.

use super::super::arguments::{joined, split};
use super::select::{outermost, split_before, unbracketed};
use crate::lexer::Token;

/// The conditions that must all hold, in their order.
pub(in crate::named) fn conjuncts<'w, 'a>(condition: &'w [Token<'a>]) -> Vec<&'w [Token<'a>]> {
    let mut found = Vec::new();
    let mut open = Vec::from_iter((!condition.is_empty()).then_some(condition));
    while let Some(words) = open.pop() {
        let words = unbracketed(words);
        let mut is_between = false;
        let and = outermost(words).find(|(_, word)| {
            is_between |= word.is("between");
            word.is("and") && !std::mem::take(&mut is_between)
        });
        match and {
            Some((at, _)) if outermost(words).all(|(_, word)| !word.is("or")) => {
                open.extend([&words[at + 1..], &words[..at]]);
            }
            _ => found.push(words),
        }
    }
    found
}

/// `column = 'a'`, `column IN ('a', 'b')` or the opposite of either.
pub(in crate::named) struct Membership {
    pub(in crate::named) column: String,
    pub(in crate::named) values: Vec<String>,
    pub(in crate::named) is_negated: bool,
    has_null: bool,
}

impl Membership {
    pub(in crate::named) fn read(words: &[Token<'_>]) -> Option<Self> {
        let (has_not, words) = match words {
            [not, rest @ ..] if not.is("not") => (true, unbracketed(rest)),
            _ => (false, words),
        };
        let (column, rest) = words.split_first()?;
        let (is_negated, items) = match rest {
            [not, word, list @ ..] if not.is("not") && word.is("in") => (true, items(list)?),
            [word, list @ ..] if word.is("in") => (false, items(list)?),
            [first, second, value @ ..]
                if matches!((first.text, second.text), ("<", ">") | ("!", "=")) =>
            {
                (true, vec![value])
            }
            [sign, value @ ..] if sign.text == "=" => (false, vec![value]),
            _ => return None,
        };
        let (mut values, mut has_null) = (Vec::new(), false);
        for item in items {
            match unbracketed(item) {
                [word] if word.is("null") => has_null = true,
                [word] if word.text.bytes().all(|it| it.is_ascii_digit()) => {
                    values.push(word.text.to_owned());
                }
                [word] => values.push(word.quoted()?),
                _ => return None,
            }
        }
        Some(Self { column: column.name()?, values, is_negated: is_negated != has_not, has_null })
    }

    pub(super) fn is_never_true(&self) -> bool {
        if self.is_negated { self.has_null } else { self.values.is_empty() }
    }

    pub(super) fn only_value(&self) -> Option<&String> {
        self.values.first().filter(|_| self.values.len() == 1 && !self.is_negated)
    }
}

fn items<'w, 'a>(list: &'w [Token<'a>]) -> Option<Vec<&'w [Token<'a>]>> {
    let (items, end) = split(list, 0)?;
    (end == list.len() && !items.is_empty()).then_some(items)
}

/// The first and the last day that a comparison lets pass, as SQL. A day compares as its midnight.
#[derive(Default)]
pub(super) struct Days {
    pub(super) since: Option<String>,
    pub(super) until: Option<String>,
    /// What remains of the comparison: it is false if a bound is NULL.
    pub(super) remainder: String,
}

impl Days {
    /// Reads what follows the column.
    pub(super) fn read(words: &[Token<'_>]) -> Option<Self> {
        let mut days = Self { remainder: "true".to_owned(), ..Self::default() };
        let signs = words.iter().take(2).take_while(|it| it.is_one_of(&["<", ">", "="])).count();
        let (signs, value) = words.split_at(signs);
        match (signs.iter().map(|it| it.text).collect::<String>().as_str(), value) {
            (_, []) => return None,
            _ if outermost(value).any(|(_, word)| word.is("or")) => return None,
            (">=", _) => days.since = Some(days.day_before(value) + " + 1"),
            (">", _) => days.since = Some(days.day_of(value) + " + 1"),
            ("<", _) => days.until = Some(days.day_before(value)),
            ("<=", _) => days.until = Some(days.day_of(value)),
            ("=", _) => days.between(value, value),
            ("", [word, bounds @ ..]) if word.is("between") => {
                let (first, rest) = split_before(bounds, &["and"]);
                days.between(first, rest.get(1..)?);
            }
            ("", [is, not, null]) if is.is("is") && not.is("not") && null.is("null") => {}
            _ => return None,
        }
        Some(days)
    }

    fn between(&mut self, first: &[Token<'_>], last: &[Token<'_>]) {
        self.since = Some(self.day_before(first) + " + 1");
        self.until = Some(self.day_of(last));
    }

    /// The last day that begins before a time.
    fn day_before(&mut self, time: &[Token<'_>]) -> String {
        format!("CAST({} - to_microseconds(1) AS DATE)", self.local(time))
    }

    fn day_of(&mut self, time: &[Token<'_>]) -> String {
        format!("CAST({} AS DATE)", self.local(time))
    }

    /// A time without a zone is local already.
    fn local(&mut self, time: &[Token<'_>]) -> String {
        let time = format!("({})", joined(time));
        self.remainder = format!("{} AND {time} IS NOT NULL", self.remainder);
        format!(
            "CASE WHEN ends_with(typeof({time}), 'ZONE') THEN local_time({time}) ELSE CAST({time} AS TIMESTAMP) END"
        )
    }
}
