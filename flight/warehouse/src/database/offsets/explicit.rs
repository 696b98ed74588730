//! Casts that are written out: `x::TIMESTAMP`, `CAST(x AS TIMESTAMP)` and `TIMESTAMP '...'`.

use super::{Token, ZONELESS, edited, is_offset_literal, through_timestamptz};

pub(super) fn rewrite(sql: &str, words: &[Token<'_>]) -> String {
    let (mut edits, mut brackets) = (Vec::new(), Vec::new());
    for (at, word) in words.iter().enumerate() {
        match word.text {
            "(" => brackets.push(at),
            ")" => {
                brackets.pop();
            }
            _ => (),
        }
        let Some(end) = type_length(&words[at..]).map(|length| at + length) else { continue };
        let next = words.get(end);
        let zoned = if next.is_some_and(|it| it.is("[")) { "TIMESTAMPTZ[]" } else { "TIMESTAMPTZ" };
        match &words[..at] {
            [.., kind, close, keyword] if kind.is(zoned) && close.is(")") && keyword.is("as") => (),
            [.., first, second] if first.is(":") && second.is(":") => {
                edits.push((word.start, word.start, format!("{zoned}::")));
            }
            [.., keyword] if keyword.is("as") => {
                if let Some([.., cast, open]) = brackets.last().map(|open| &words[..=*open])
                    && cast.is_one_of(&["cast", "try_cast"])
                {
                    edits.push((open.end(), open.end(), format!("{}(", cast.text)));
                    edits.push((word.start, word.start, format!(" {zoned}) AS ")));
                }
            }
            _ => {
                if let Some(value) = next.filter(|it| is_offset_literal(it)) {
                    let kind = &sql[word.start..value.start];
                    edits.push((word.start, value.end(), through_timestamptz(value.text, kind)));
                }
            }
        }
    }
    edited(sql, edits)
}

/// How many of the first tokens name a timestamp type without a zone.
fn type_length(words: &[Token<'_>]) -> Option<usize> {
    let name = words.first()?.text.trim_matches('"');
    ZONELESS.iter().find(|kind| kind.eq_ignore_ascii_case(name))?;
    let length = if words.get(1).is_some_and(|it| it.is("(")) { 4 } else { 1 };
    match words.get(length) {
        Some(word) if word.is("with") => None,
        Some(word) if word.is("without") => Some(length + 3),
        _ => Some(length),
    }
}
