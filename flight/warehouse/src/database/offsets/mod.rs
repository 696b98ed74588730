//! UTC offsets in literals and text parameters.
//!
//! Time columns are `TIMESTAMP` in UTC, and DuckDB's cast from text to `TIMESTAMP` drops an offset. Its cast to
//! `TIMESTAMPTZ` applies it, and sessions are in UTC. So in a statement that has an offset, each such cast is rewritten
//! to go through `TIMESTAMPTZ`. Text that is not cast stays as it is.

mod explicit;
mod implicit;

use duckdb::Connection;
use schema::table::Cell;

use super::{
    Parameter,
    lexer::{Token, tokens},
};
use crate::Error;

/// Whether a text has a time with a numeric offset, or is an offset that may be appended to a time. DuckDB itself
/// refuses to cast a named zone, or an offset without seconds before it, to `TIMESTAMP`.
fn has_offset(text: &str) -> bool {
    text.match_indices(['+', '-']).any(|(at, sign)| {
        let clock = text[..at].bytes().rev().take_while(|it| b"0123456789:.".contains(it));
        let is_alone = at == 0 && text.len() <= "+08:00".len() && (sign == "+" || text.len() > 3);
        matches!(text.as_bytes()[at + 1..], [b'0'..=b'9', b'0'..=b'9', ..])
            && (is_alone || clock.filter(|it| *it == b':').count() >= 2)
    })
}

fn is_offset_parameter(parameter: &Parameter) -> bool {
    matches!(parameter.cell(), Some(Cell::Text(text)) if has_offset(&text))
}

fn is_offset_literal(token: &Token<'_>) -> bool {
    token.quoted().is_some_and(|text| has_offset(&text))
}

fn has_offsets(words: &[Token<'_>], sets: &[Vec<Parameter>]) -> bool {
    sets.iter().flatten().any(is_offset_parameter) || words.iter().any(is_offset_literal)
}

/// The statement to run instead, if this one would drop an offset. Its tables must exist on the connection.
pub(super) fn rewritten(
    connection: &Connection,
    sql: &str,
    sets: &[Vec<Parameter>],
) -> Result<Option<String>, Error> {
    let words = tokens(sql);
    // A temporary table is the caller's input, like a parameter.
    let is_list = |pair: &[Token<'_>]| pair[0].is("hearth_list") && pair[1].is("(");
    let text = if has_offsets(&words, sets) {
        implicit::rewrite(connection, &explicit::rewrite(sql, &words), sets)?
    } else if words.windows(2).any(is_list) {
        explicit::rewrite(sql, &words)
    } else {
        return Ok(None);
    };
    Ok((text != sql).then_some(text))
}

/// The text with each `start..end` replaced. An edit that overlaps an earlier one is skipped.
fn edited(sql: &str, mut edits: Vec<(usize, usize, String)>) -> String {
    edits.sort_by_key(|(start, end, _)| (*start, *end));
    let (mut out, mut copied) = (String::new(), 0);
    for (start, end, text) in &edits {
        if let Some(kept) = sql.get(copied..*start) {
            out.extend([kept, text.as_str()]);
            copied = *end;
        }
    }
    out + &sql[copied..]
}

fn through_timestamptz(value: &str, kind: &str) -> String {
    format!(" CAST(CAST({value} AS TIMESTAMPTZ) AS {kind})")
}

/// The types that drop an offset. `TIMESTAMP_NS` applies it.
const ZONELESS: [&str; 5] =
    ["timestamp", "datetime", "timestamp_us", "timestamp_ms", "timestamp_s"];
