//! The lexer against DuckDB's parser, on seeded random texts.

use duckdb::Connection;
use schema::sql::{identifier, literal};
use serde_json::Value;

use super::{is_letter, tokens, with_ascii_spaces};
use crate::database::scoped::tree_of;

const TEXTS: u64 = 3_000;
const PIECES: &str = " |\n|\r|\t|\x0c|\x0b|\u{a0}|\u{3000}|\u{200b}|\u{feff}|\u{2028}|\u{85}|--|/*|*/|'|''|\"|\\|\\'|\
                      \\n|\\x41|\\101|\\u0041|$|$$|$t$|$_$|$1|?|e|a|_|名|，|1|1_0|.|-|*|/|;|,";
/// Pieces take the place of `@`.
const FRAMES: &str = "'@'|e'@'|\"@\"|$$@$$|$t$@$t$|$_$@$_$|/*@*/1|1--@\n|'a'@'c'|e'a'\n'@'|a@|1@|@";

fn statement(seed: u64) -> String {
    let mut state = seed;
    let mut below = |end: usize| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (state >> 33) as usize % end
    };
    let [pieces, frames] = [PIECES, FRAMES].map(|all| all.split('|').collect::<Vec<_>>());
    let mut items = Vec::new();
    for _ in 0..=below(3) {
        let count = below(4);
        let inside: String = (0..count).map(|_| pieces[below(pieces.len())]).collect();
        items.push(frames[below(frames.len())].replace('@', &inside));
    }
    format!("SELECT {}  ", items.join([",", ",\u{3000}"][below(2)]))
}

/// What the lexer has read, spelled so that it leaves no doubt: no comments, plain literals, unusual names in quotes,
/// and a space between tokens unless they form one operator.
fn respelled(sql: &str) -> String {
    let (mut out, mut operator_end) = (String::new(), None);
    let spaced = with_ascii_spaces(sql);
    for token in tokens(sql) {
        let text = &spaced[token.start..token.end()];
        let is_operator = text.len() == 1 && "-*/.?$".contains(text);
        if !(is_operator && operator_end == Some(token.start)) {
            out.push(' ');
        }
        operator_end = is_operator.then_some(token.end());
        let is_unusual = text.starts_with(is_letter) && (!text.is_ascii() || text.contains('$'));
        let spelled = match super::strings::scan(text) {
            Some((_, Some(value))) => literal(&value),
            None if is_unusual => identifier(text),
            _ => text.to_owned(),
        };
        out.push_str(&spelled);
    }
    out + "  "
}

/// Removes what spacing changes: positions, the width of a replaced space, and the type of the 1 in `1e`.
fn normalise(tree: &mut Value) {
    if tree["type"]["id"].as_str().is_some_and(|kind| kind != "VARCHAR") {
        *tree = Value::Null;
    }
    match tree {
        Value::String(text) => text.retain(|each| each != ' '),
        Value::Array(items) => items.iter_mut().for_each(normalise),
        Value::Object(node) => {
            node.remove("query_location");
            node.values_mut().for_each(normalise);
        }
        _ => (),
    }
}

#[test]
fn duckdb_reads_every_text_as_the_lexer_does() {
    let connection = Connection::open_in_memory().unwrap();
    let parsed = |sql: &str| {
        let mut tree = tree_of(&connection, sql).ok()?;
        normalise(&mut tree);
        Some(tree)
    };
    let mut valid = 0;
    for seed in 0..TEXTS {
        let sql = statement(seed);
        let (expected, read) = (parsed(&sql), respelled(&sql));
        assert_eq!(parsed(&read), expected, "seed {seed}: {sql:?} was read as {read:?}");
        valid += u64::from(expected.is_some());
    }
    assert!(valid > TEXTS / 2, "only {valid} texts were statements");
}
