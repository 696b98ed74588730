//! A caller's own statement, which the engine gets as it was written.

use warehouse::Error;
use warehouse::city::STATUS_TABLE;
use warehouse::engine::{DUCKDB_MARK, Statement};
use warehouse::lexer::{Token, tokens};

/// The schemas that describe tables. The engine's would list its session, so DuckDB answers.
const CATALOGS: [&str; 2] = ["information_schema", "pg_catalog"];
/// How the warehouse has qualified the tables that were named with their schema.
const COPIES: [&str; 4] = ["temp", ".", "main", "."];

pub(super) struct FreeSql<'a> {
    /// Without comments, where two parsers could disagree about how it begins.
    pub(super) query: String,
    /// The tables that it names itself.
    pub(super) tables: Vec<&'a String>,
    /// The subqueries in DuckDB's dialect, by the name of the view that it reads instead.
    pub(super) subqueries: Vec<(String, &'a str)>,
}

impl<'a> FreeSql<'a> {
    /// `None` if it is about the endpoint rather than the districts' rows.
    pub(super) fn read(statement: &Statement<'a>) -> Result<Option<Self>, Error> {
        let (sql, words) = (statement.sql, tokens(statement.sql));
        let is_query = words
            .first()
            .is_some_and(|it| it.is_one_of(&["select", "with", "values", "from", "("]));
        if !is_query || statement.tables == [STATUS_TABLE] {
            return Ok(None);
        }
        let mut free = Self { query: String::new(), tables: Vec::new(), subqueries: Vec::new() };
        let (mut rest, mut end) = (words.as_slice(), 0);
        while let [word, after @ ..] = rest {
            let gap = &sql[end..word.start];
            free.query.push_str(if gap.is_empty() { "" } else { " " });
            let is_list = word.is("from") && after.first().is_some_and(|it| it.is("hearth_list"));
            let taken =
                if (gap.contains(DUCKDB_MARK) || is_list) && free.query.trim_end().ends_with('(') {
                    let length = subquery_length(rest)?;
                    let name = format!("hearth_query_{}", free.subqueries.len());
                    free.query.extend(["SELECT * FROM ", &name]);
                    free.subqueries.push((name, &sql[word.start..rest[length - 1].end()]));
                    length
                } else if rest.len() > COPIES.len()
                    && rest.iter().zip(COPIES).all(|(word, part)| word.is(part))
                {
                    COPIES.len()
                } else {
                    let name = word.name().unwrap_or_default();
                    if CATALOGS.contains(&name.as_str())
                        || name.starts_with("duckdb_")
                        || name.starts_with("pragma_")
                    {
                        return Ok(None);
                    }
                    free.tables.extend(statement.tables.iter().find(|it| **it == name));
                    free.query.push_str(word.text);
                    1
                };
            end = rest[taken - 1].end();
            rest = &rest[taken..];
        }
        check_limits(&free.query, free.tables.len() + free.subqueries.len())?;
        free.tables.sort();
        free.tables.dedup();
        Ok(Some(free))
    }
}

/// Ballista 55 can lose a LIMIT below a join, and then answers wrongly without an error.
fn check_limits(query: &str, sources: usize) -> Result<(), Error> {
    let (words, mut depth) = (tokens(query), 0);
    let is_nested = words.iter().any(|word| {
        depth += i32::from(word.text == "(") - i32::from(word.text == ")");
        depth > 0 && word.is("limit")
    });
    if is_nested && (sources > 1 || words.iter().any(|word| word.is("join"))) {
        let why = "the engine may ignore a LIMIT in a subquery beside another table: filter on \
                   row_number() there instead";
        return Err(Error::Query(why.to_owned()));
    }
    Ok(())
}

/// The number of tokens before the bracket that closes a subquery.
fn subquery_length(words: &[Token<'_>]) -> Result<usize, Error> {
    let mut depth = 0;
    let end = words.iter().position(|word| {
        depth += i32::from(word.text == "(") - i32::from(word.text == ")");
        depth < 0
    });
    end.filter(|end| *end > 0)
        .ok_or_else(|| Error::Query(format!("no subquery follows {DUCKDB_MARK}")))
}
