//! Queries that have names: the analyses of `planning`, and the views that analysts keep. Each is written out where a
//! statement names it, before anything else looks at the statement. So it has its reader's rights and its reader's
//! moment, and the warehouse holds nothing of it.

mod arguments;
mod change;
#[cfg(test)]
mod tests;

use std::fmt::Write as _;

use async_trait::async_trait;

pub use arguments::{Argument, with_arguments};
pub use change::{Change, Definition, IfThere};

use crate::{
    CATALOG, Error,
    warehouse::{
        WRITTEN_OUT_BYTES_MAX,
        lexer::{Token, tokens},
        moment_of,
    },
};

/// Views that rest on each other.
const DEPTH_MAX: usize = 16;
/// After these words a table may stand, and after a comma behind FROM.
const BEFORE_A_TABLE: [&str; 6] = ["from", "join", "describe", "summarize", "pivot", "unpivot"];
/// Words that may follow a table and are not its alias.
const NO_ALIAS: [&str; 28] = [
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
];

/// Who knows the names; what it says is for the caller of the moment.
#[async_trait]
pub trait Names: Send + Sync {
    /// The query that `schema.name` stands for with these arguments, asked now or about a moment. Nothing where the
    /// schema is none of these.
    async fn query(
        &self,
        name: &str,
        arguments: Result<Vec<Argument>, Error>,
        at_us: Option<i64>,
    ) -> Result<Option<String>, Error>;

    /// The views, as `schema.name`.
    fn views(&self) -> Vec<String>;

    /// Returns when this node knows the change.
    async fn change(&self, change: &Change) -> Result<(), Error>;
}

/// The statement with every name written out. `making` is the view that it is to become, which it must not rest on.
pub async fn write_out(sql: &str, names: &dyn Names, making: &str) -> Result<String, Error> {
    let at_us = moment_of(sql)?.map(|(_, at_us)| at_us);
    let mut sql = sql.to_owned();
    for _ in 0..=DEPTH_MAX {
        match once(&sql, names, (at_us, making)).await? {
            Some(longer) => sql = longer,
            None => return Ok(with_views_listed(sql, names)),
        }
    }
    Err(Error::Query(format!("views may rest on each other {DEPTH_MAX} deep, and none on itself")))
}

/// Nothing where there is no name in it.
async fn once(
    sql: &str,
    names: &dyn Names,
    (at_us, making): (Option<i64>, &str),
) -> Result<Option<String>, Error> {
    let words = tokens(sql);
    let (mut out, mut copied) = (String::new(), 0);
    for place in places(&words, CATALOG) {
        if words[place.first].start < copied {
            continue;
        }
        let name = format!("{}.{}", place.schema, place.name);
        if name == making {
            return Err(Error::Query(format!("{name} would rest on itself")));
        }
        let (arguments, end) = arguments::read(&words, place.end);
        let query = match names.query(&name, arguments, at_us).await {
            Ok(Some(query)) => query,
            Err(Error::NotFound(_)) if is_alias(&words, &place.schema) => continue,
            Ok(None) => continue,
            Err(error) => return Err(error),
        };
        out.push_str(&sql[copied..words[place.first].start]);
        put(&mut out, &query, &place, (&words, end));
        copied = words[end - 1].end();
        if out.len() > WRITTEN_OUT_BYTES_MAX {
            let said = format!(
                "with its views written out a statement may have {WRITTEN_OUT_BYTES_MAX} bytes"
            );
            return Err(Error::TooMuch(said));
        }
    }
    Ok((copied > 0).then(|| out + &sql[copied..]))
}

/// Whether a word stands by itself, so that `extract(year FROM own.ts)` may mean a column.
fn is_alias(words: &[Token<'_>], schema: &str) -> bool {
    let is_it = |word: &Token<'_>| word.name().is_some_and(|name| name == schema);
    (0..words.len())
        .any(|at| is_it(&words[at]) && words.get(at + 1).is_none_or(|next| next.text != "."))
}

/// Writes a query where a table was named, under that name unless it gets another one.
fn put(out: &mut String, query: &str, place: &Place, (words, end): (&[Token<'_>], usize)) {
    let names_it = |(at, word): (usize, &Token<'_>)| {
        let ends = word.is("as") && words.get(at + 1).is_some_and(|next| next.is("of"));
        word.name().is_some() && !ends && !word.is("window") && !word.is_one_of(&NO_ALIAS)
    };
    let is_described = words[place.first - 1].is_one_of(&["describe", "summarize"]);
    let from = if is_described { "FROM " } else { "" };
    // The line break ends a comment that the query may end with. Writing into a string cannot fail.
    let _ = write!(out, "{from}(\n{query}\n)");
    if !words.get(end).map(|word| (end, word)).is_some_and(names_it) {
        let _ = write!(out, " AS \"{}\"", place.name);
    }
}

/// Where `schema.name` stands, with its catalog before it or without.
struct Place {
    first: usize,
    end: usize,
    schema: String,
    name: String,
}

fn places(words: &[Token<'_>], catalog: &str) -> Vec<Place> {
    let is_dot = |at: usize| words.get(at).is_some_and(|word| word.text == ".");
    let name_at = |at: usize| words.get(at)?.name();
    let mut found = Vec::new();
    // For each bracket that is open: whether a FROM lists tables there.
    let mut lists_tables = vec![false];
    for (before, word) in words.iter().enumerate() {
        match word.text {
            "(" | "[" | "{" => lists_tables.push(false),
            ")" | "]" | "}" if lists_tables.len() > 1 => drop(lists_tables.pop()),
            _ => (),
        }
        let Some(is_listing) = lists_tables.last_mut() else { continue };
        if word.is("from") {
            *is_listing = true;
        } else if word.is_one_of(&["select", "where", "group", "order", "window", "qualify"]) {
            *is_listing = false;
        }
        let first = before + 1;
        if !is_dot(first + 1)
            || !(word.is_one_of(&BEFORE_A_TABLE) || (word.text == "," && *is_listing))
        {
            continue;
        }
        let has_catalog = is_dot(first + 3) && name_at(first).is_some_and(|name| name == catalog);
        let at = if has_catalog { first + 2 } else { first };
        let (Some(schema), Some(name), false) = (name_at(at), name_at(at + 2), is_dot(at + 3))
        else {
            continue;
        };
        found.push(Place { first, end: at + 3, schema, name });
    }
    found
}

/// Tools ask `information_schema.tables` which views there are.
fn with_views_listed(sql: String, names: &dyn Names) -> String {
    let words = tokens(&sql);
    let is_it = |place: &Place| place.schema == "information_schema" && place.name == "tables";
    let mut found: Vec<Place> = places(&words, "system");
    found.extend(places(&words, CATALOG).into_iter().filter(|place| place.end > place.first + 3));
    found.retain(is_it);
    found.sort_by_key(|place| place.first);
    let views = if found.is_empty() { Vec::new() } else { names.views() };
    if views.is_empty() {
        return sql;
    }
    let rows: Vec<String> =
        views.iter().map(|view| format!("('{}')", view.replace('.', "', '"))).collect();
    let query = format!(
        "SELECT * FROM information_schema.tables UNION ALL BY NAME SELECT '{CATALOG}' AS table_catalog, *, \
         'VIEW' AS table_type FROM (VALUES {}) AS kept(table_schema, table_name)",
        rows.join(", ")
    );
    let (mut out, mut copied) = (String::new(), 0);
    for place in found {
        out.push_str(&sql[copied..words[place.first].start]);
        put(&mut out, &query, &place, (&words, place.end));
        copied = words[place.end - 1].end();
    }
    out + &sql[copied..]
}
