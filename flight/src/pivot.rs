//! `PIVOT t ON kind USING count(*)`: DuckDB finds the columns of such a statement by making a type, which a reader may
//! not. So the values are asked for first, with the caller's rights, and written behind `IN`.

use std::{ops::Range, sync::Arc};

use arrow::array::{AsArray, RecordBatch};
use futures::TryStreamExt;
use schema::sql::{identifier, literal};
use warehouse::{
    Error,
    lexer::{Token, tokens},
    moment_of,
};

use super::{
    admit::Caller,
    analyst::Analyst,
    seen::{Sighting, written_down},
};

const VALUES_MAX: usize = 1_000;
/// Expressions of a statement whose values are asked for.
const OPEN_MAX: usize = 8;
const BEHIND_ON: [&str; 7] = ["using", "group", "order", "limit", "union", "except", "intersect"];

/// An expression behind ON without a list, as a range of bytes, and the query for its values.
#[derive(Debug, PartialEq, Eq)]
struct Open {
    range: Range<usize>,
    values: String,
}

/// The statement with the values of each PIVOT in it.
pub(super) async fn with_values(
    analyst: &Analyst,
    caller: &Caller,
    mut sql: String,
) -> Result<String, Error> {
    for _ in 0..=OPEN_MAX {
        let now = moment_of(&sql)?.map_or(sql.as_str(), |(now, _)| now);
        let Some(Open { range, values }) = open(now) else { return Ok(sql) };
        let values = ask(analyst, caller, &format!("{values}\n{}", &sql[now.len()..])).await?;
        let listed = format!("({})::VARCHAR IN ({values})", &sql[range.clone()]);
        sql.replace_range(range, &listed);
    }
    Err(Error::Query(format!(
        "a statement may pivot on {OPEN_MAX} expressions; list their values behind IN"
    )))
}

/// The values as they stand in a list.
async fn ask(analyst: &Analyst, caller: &Caller, sql: &str) -> Result<String, Error> {
    let (checked, reader) = (analyst.check_written(caller, sql).await?, analyst.reader(caller));
    let answer = reader.run(&checked, vec![Vec::new()]).await?;
    // They become names of columns, which leave before any row.
    let batches: Vec<RecordBatch> = if analyst.live.notes_sights() {
        let sighting =
            Sighting::new(Arc::clone(&analyst.live), caller, reader.touched(&checked).await?);
        written_down(answer, sighting).try_collect().await?
    } else {
        answer.collect().await?
    };
    let texts = batches.iter().filter_map(|batch| batch.column(0).as_string_opt::<i32>());
    let values: Vec<String> = texts.flatten().flatten().map(literal).collect();
    match values.len() {
        // DuckDB wants one.
        0 => Ok("NULL".to_owned()),
        1..=VALUES_MAX => Ok(values.join(", ")),
        _ => Err(Error::TooMuch(format!(
            "PIVOT makes up to {VALUES_MAX} columns; group the values first"
        ))),
    }
}

/// Of those that are open the one that ends first: others may read what it gives.
fn open(sql: &str) -> Option<Open> {
    let words = tokens(sql);
    let is_statement = |at: &usize| {
        let begins =
            *at == 0 || words[at - 1].is_one_of(&["(", ")", "explain", "describe", "summarize"]);
        begins && words[*at].is_one_of(&["pivot", "pivot_wider"])
    };
    let open_at = |at: usize| {
        let own = level(&words, at + 1);
        let on = *own.iter().rev().find(|at| words[**at].is("on"))?;
        let behind: Vec<usize> = own
            .into_iter()
            .filter(|at| *at > on)
            .take_while(|at| !words[*at].is_one_of(&BEHIND_ON))
            .collect();
        let mut expressions = behind.split(|at| words[*at].text == ",");
        let expression = expressions.find(|each| !each.iter().any(|at| words[*at].is("in")))?;
        let range = words[*expression.first()?].start..words[*expression.last()?].end();
        let (source, of) = (&sql[words[at].end()..words[on].start], &sql[range.clone()]);
        // Under the expression's name: keys of residents are known by it.
        let name = words[*expression.last()?].name().unwrap_or_else(|| "value".to_owned());
        let values = format!(
            "SELECT DISTINCT ({of})::VARCHAR AS {} FROM {source} WHERE ({of}) IS NOT NULL",
            identifier(&name)
        );
        let values = around(&words, at).fold(values, |inner, first| {
            format!("{} FROM ({inner}\n)", tables_before(sql, &words, first..at))
        });
        let values = format!("{values} ORDER BY 1 LIMIT {}", VALUES_MAX + 1);
        Some(Open { range, values })
    };
    (0..words.len()).filter(is_statement).filter_map(open_at).min_by_key(|open| open.range.end)
}

/// The words from one on that stand in no bracket of their own, with the brackets, up to the end of their query.
fn level(words: &[Token<'_>], from: usize) -> Vec<usize> {
    let (mut depth, mut own) = (0, Vec::new());
    for (at, word) in words.iter().enumerate().skip(from) {
        depth -= i32::from(word.is_one_of(&[")", "]"]));
        if depth < 0 || word.text == ";" {
            break;
        }
        if depth == 0 {
            own.push(at);
        }
        depth += i32::from(word.is_one_of(&["(", "["]));
    }
    own
}

/// Where the queries begin that have a WITH and a word in them, the innermost first.
fn around(words: &[Token<'_>], word: usize) -> impl Iterator<Item = usize> {
    let has_it = move |first: &usize| level(words, *first).last().is_some_and(|last| *last >= word);
    (0..word).rev().filter(|first| words[*first].is("with")).filter(has_it)
}

/// The WITH that these words begin with, as far as it has ended in them.
fn tables_before<'a>(sql: &'a str, words: &[Token<'_>], within: Range<usize>) -> &'a str {
    let start = words[within.start].start;
    let mut end = start;
    for at in level(words, within.start).into_iter().take_while(|at| *at < within.end) {
        let next = words.get(at + 1);
        // A list of columns is followed by AS.
        if words[at].text == ")" && !next.is_some_and(|next| next.is("as")) {
            end = words[at].end();
            if next.is_none_or(|next| next.text != ",") {
                break;
            }
        }
    }
    &sql[start..end]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_has_no_list_is_found_with_its_source() {
        let found = |sql| open(sql).map(|open| (&sql[open.range], open.values));
        let (of, values) =
            found("WITH a(x) AS (FROM t), b AS (PIVOT a ON k IN (1), f(x, 2) USING sum(v)) FROM b")
                .unwrap();
        assert_eq!(of, "f(x, 2)");
        assert!(
            values.starts_with("WITH a(x) AS (FROM t) FROM (SELECT DISTINCT (f(x, 2))::VARCHAR"),
            "{values}"
        );
        assert_eq!(found("PIVOT (PIVOT t ON a) ON b;").unwrap().0, "a");
        for sql in [
            "SELECT 1",
            "PIVOT t ON k IN ('a')",
            "PIVOT",
            "PIVOT t ON",
            "FROM (FROM t) PIVOT (sum(v) FOR k IN (1))",
        ] {
            assert_eq!(found(sql), None, "{sql}");
        }
    }
}
