//! Guards against the memory that DuckDB does not count towards its limit: single values, and the states of
//! aggregates such as `median` and `mode`.

use super::lexer::Token;
use super::pool::Pool;
use super::scoped::tree_of;
use super::spill::SpillWatch;
use crate::Error;
use duckdb::Connection;
use metrics::process::{Usage, memory};
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;

const LOOK_EVERY: Duration = Duration::from_millis(20);
/// Less growth is not blamed on a query.
const GROWTH_MIN: u64 = 64 << 20;
const VALUE_BYTES_MAX: f64 = (256 << 20) as f64;
/// A statement without so large a number is not searched for large values.
const NUMBER_MIN: f64 = 1e6;

/// These recurse as deep as a value is nested, or take the square of its length, and cannot be interrupted.
const COSTLY: [&str; 16] = [
    "damerau_levenshtein",
    "editdist3",
    "from_json",
    "from_json_strict",
    "jaro_similarity",
    "jaro_winkler_similarity",
    "json_contains",
    "json_group_structure",
    "json_merge_patch",
    "json_pretty",
    "json_structure",
    "json_transform",
    "json_transform_strict",
    "json_tree",
    "levenshtein",
    "variant",
];
/// The largest value that a statement with one of them may make from constants.
const COSTLY_BYTES_MAX: f64 = 10_000.0;

pub(super) fn too_much(why: &str) -> Error {
    Error::TooMuch(format!("the query needs too much memory; narrow it down ({why})"))
}

/// Returns when the running query must stop, because the process or its spilled files have grown too far.
pub(super) async fn until_exhausted(pool: Arc<Pool>) -> Error {
    let (budget, mut least, mut spill) =
        (pool.settings.memory_bytes_max, u64::MAX, SpillWatch::default());
    loop {
        tokio::time::sleep(LOOK_EVERY).await;
        if spill.nears_reserve(&pool.file, pool.settings.disk_reserve_bytes) {
            return too_much("the disk has no space for the rest");
        }
        let Some(Usage { used, limit }) = memory() else { continue };
        least = least.min(used);
        let (growth, left) = (used - least, limit.saturating_sub(used));
        // A growing vector doubles in one step, which nothing can interrupt.
        if (growth > budget && 2 * growth > left) || (growth > GROWTH_MIN && left < limit / 10) {
            return too_much("the node would run out of it");
        }
    }
}

/// Refuses a function whose constant arguments ask for a huge value, since making one cannot be interrupted.
pub(super) fn check_values(
    connection: &Connection,
    sql: &str,
    words: &[Token<'_>],
) -> Result<(), Error> {
    let numbers = words.iter().filter(|it| it.text.starts_with(|it: char| it.is_ascii_digit()));
    let costly =
        words.iter().filter_map(Token::name).find(|it| COSTLY.contains(&&*it.to_lowercase()));
    if costly.is_none()
        && !numbers
            .filter_map(|it| it.text.replace('_', "").parse::<f64>().ok())
            .any(|it| it >= NUMBER_MIN)
    {
        return Ok(());
    }
    let Ok(tree) = tree_of(connection, sql) else { return Ok(()) };
    let mut open = vec![&tree];
    while let Some(node) = open.pop() {
        if value_bytes(node) > Some(VALUE_BYTES_MAX) {
            return Err(too_much(&format!(
                "{} would make a value of over 256 MiB",
                node["function_name"]
            )));
        }
        if let Some(costly) = &costly
            && value_bytes(node) > Some(COSTLY_BYTES_MAX)
        {
            return Err(too_much(&format!(
                "beside {costly}, {} may make {COSTLY_BYTES_MAX} bytes",
                node["function_name"]
            )));
        }
        open.extend(node.as_array().into_iter().flatten());
        // A table function gives its rows a few at a time.
        let fields = node.as_object().into_iter().flatten();
        open.extend(fields.map(|(name, it)| if name == "function" { &it["children"] } else { it }));
    }
    Ok(())
}

fn value_bytes(call: &Value) -> Option<f64> {
    fn constant(node: &Value) -> &Value {
        if node["class"] == "CAST" { constant(&node["child"]) } else { &node["value"]["value"] }
    }
    let (name, arguments) = (call["function_name"].as_str()?, call["children"].as_array()?);
    let number = |at: usize| constant(arguments.get(at)?).as_f64();
    Some(match (name, arguments.len()) {
        ("range" | "generate_series", 1) => 8.0 * number(0)?,
        ("range" | "generate_series", 2) => 8.0 * (number(1)? - number(0)?),
        ("range" | "generate_series", 3) => 8.0 * (number(1)? - number(0)?) / number(2)?,
        ("list_resize" | "array_resize", _) => 8.0 * number(1)?,
        ("lpad" | "rpad", _) => number(1)?,
        ("repeat", 2) => constant(&arguments[0]).as_str().map_or(1, str::len) as f64 * number(1)?,
        _ => return None,
    })
}
