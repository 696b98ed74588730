//! Queries that have names: the analyses of `planning`, and the views that analysts keep. Each is written out where a
//! statement names it, before anything else looks at the statement. So it has its reader's rights and its reader's
//! moment, and the warehouse holds nothing of it.

mod arguments;
mod change;
pub(crate) mod listed;
mod measures;
mod places;
mod template;
#[cfg(test)]
mod tests;

use std::ops::Range;

use schema::dictionary;
use schema::sql::identifier;

pub use arguments::{Argument, with_arguments};
pub use change::{Change, Definition, IfThere};
pub use measures::{ColumnRole, MeasureColumn};
pub use template::Template;

use places::{Name, defines, has_alias, tables};

use crate::{
    Error, SCHEMA,
    database::{
        WRITTEN_OUT_BYTES_MAX,
        lexer::{Token, tokens},
        moment_of,
    },
};

/// Views that rest on each other.
const DEPTH_MAX: usize = 16;

/// The table function of the metrics layer, which is the only name without a schema.
pub const METRICS: &str = "metrics";

tokio::task_local! {
    static WANTS_ROWS: bool;
    /// The view that is being made, also for what a name writes out by itself.
    static MAKING: String;
}

/// Expands statements that will be checked or described but not run, so that names need not compute any rows.
pub fn for_columns<F: Future>(work: F) -> impl Future<Output = F::Output> {
    WANTS_ROWS.scope(false, Box::pin(work))
}

/// Expands statements with their rows, also within [`for_columns`].
pub fn for_rows<F: Future>(work: F) -> impl Future<Output = F::Output> {
    WANTS_ROWS.scope(true, Box::pin(work))
}

/// False within [`for_columns`].
pub fn wants_rows() -> bool {
    WANTS_ROWS.try_with(|wanted| *wanted).unwrap_or(true)
}

/// Who knows the names; what it says is for the caller of the moment.
#[macros::boxed]
pub trait Names: Send + Sync {
    /// The query that `schema.name` stands for with these arguments, asked now or about a moment. Nothing where the
    /// schema is none of these.
    async fn query(
        &self,
        name: &str,
        arguments: Result<Vec<Argument>, Error>,
        at_us: Option<i64>,
    ) -> Result<Option<String>, Error>;

    /// The columns of `metrics.FAMILY`, if that is a table of measures.
    fn measure_table(&self, _family: &str) -> Result<Option<Vec<MeasureColumn>>, Error> {
        Ok(None)
    }

    /// What catalogues list.
    fn listed(&self) -> Vec<listed::Listed> {
        Vec::new()
    }

    /// The columns of a listed `schema.name`.
    fn columns(&self, _name: &str) -> listed::ListedColumns {
        listed::ListedColumns::default()
    }

    /// Returns when this node knows the change.
    async fn change(&self, change: &Change) -> Result<(), Error>;
}

/// The statement with every name written out. `making` is the view that it is to become, which it must not rest on.
pub async fn write_out(sql: &str, names: &dyn Names, making: &str) -> Result<String, Error> {
    let at_us = moment_of(sql)?.map(|(_, at_us)| at_us);
    let making = MAKING.try_with(String::clone).unwrap_or_else(|_| making.to_owned());
    let mut sql = sql.to_owned();
    for _ in 0..=DEPTH_MAX {
        let words = tokens(&sql);
        if let Some(with_calls) = measures::rewritten(&sql, &words, names)? {
            sql = with_calls;
            continue;
        }
        // The columns of a pivot are values in the rows.
        let rows =
            wants_rows() || words.iter().any(|word| word.is_one_of(&["pivot", "pivot_wider"]));
        let found = WANTS_ROWS.scope(rows, queries(&words, names, at_us));
        let found = MAKING.scope(making.clone(), found).await?;
        if found.is_empty() {
            return Ok(sql);
        }
        sql = put(&sql, &words, &found);
    }
    Err(Error::Query(format!("views may rest on each other {DEPTH_MAX} deep, and none on itself")))
}

/// A name with its arguments, and the query that stands for it.
type Found = (Name, String);

/// The tables of a statement that may be named queries.
fn calls(words: &[Token<'_>]) -> Vec<Name> {
    let is_called = |table: &Name| words.get(table.words.end).is_some_and(|next| next.text == "(");
    let is_named =
        |table: &Name| table.parts.len() == 2 || (table.parts == [METRICS] && is_called(table));
    tables(words).into_iter().filter(is_named).collect()
}

async fn queries(
    words: &[Token<'_>],
    names: &dyn Names,
    at_us: Option<i64>,
) -> Result<Vec<Found>, Error> {
    let (mut found, mut bytes) = (Vec::new(), words.last().map_or(0, Token::end));
    for mut table in calls(words) {
        let name = table.parts.join(".");
        if MAKING.with(|making| name == *making) {
            return Err(Error::Query(format!("{name} would rest on itself")));
        }
        let positional: &[&str] = if name == METRICS { &["measures", "by"] } else { &[] };
        let (arguments, end) = arguments::read(words, table.words.end, positional);
        let Some(query) = names.query(&name, arguments, at_us).await? else { continue };
        bytes += query.len();
        if bytes > WRITTEN_OUT_BYTES_MAX {
            let said = format!(
                "with its views written out a statement may have {WRITTEN_OUT_BYTES_MAX} bytes"
            );
            return Err(Error::TooMuch(said));
        }
        table.words.end = end;
        found.push((table, with_schemas(&query)));
    }
    Ok(found)
}

/// A query that means the warehouse's tables, whatever tables its reader has of the same names.
fn with_schemas(query: &str) -> String {
    let words = tokens(query);
    let is_bare = |table: &Name| matches!(table.parts.as_slice(), [name] if dictionary::table(name).is_some() && !defines(&words, name));
    let schema = |table: Name| {
        let start = words[table.words.start].start;
        (start..start, format!("{SCHEMA}."))
    };
    edited(query, tables(&words).into_iter().filter(is_bare).map(schema).collect())
}

/// Writes queries where tables were named, each under that name unless it gets another one.
fn put(sql: &str, words: &[Token<'_>], found: &[Found]) -> String {
    let mut edits = Vec::new();
    for (Name { words: at, parts }, query) in found {
        let is_described =
            words[at.start - 1].is_one_of(&["describe", "desc", "show", "summarize"]);
        let from = if is_described { "FROM " } else { "" };
        let alias = if has_alias(words, at.end) {
            String::new()
        } else {
            format!(" AS {}", identifier(&parts[parts.len() - 1]))
        };
        // The line break ends a comment that the query may end with.
        edits.push((
            words[at.start].start..words[at.end - 1].end(),
            format!("{from}(\n{query}\n){alias}"),
        ));
    }
    // `own.alone.resident_key` is `alone.resident_key` then.
    for at in (1..words.len()).filter(|at| !found.is_empty() && words[at - 1].text != ".") {
        let Some(Name { words: whole, parts }) = Name::at(words, at) else { continue };
        // A quoted column with spaces or signs in it is no part of the name.
        let is_cut = usize::from(words.get(whole.end).is_some_and(|word| word.text == "."));
        if parts.len() + is_cut == 3 && found.iter().any(|(table, _)| table.parts == parts[..2]) {
            edits.push((words[at].start..words[whole.end + 2 * is_cut - 3].start, String::new()));
        }
    }
    edited(sql, edits)
}

/// The text with others in the place of ranges of its bytes.
fn edited(text: &str, mut edits: Vec<(Range<usize>, String)>) -> String {
    edits.sort_by_key(|(range, _)| range.start);
    let (mut out, mut copied) = (String::new(), 0);
    for (range, other) in edits {
        if let Some(between) = text.get(copied..range.start) {
            out.extend([between, &other]);
            copied = range.end;
        }
    }
    out + &text[copied..]
}
