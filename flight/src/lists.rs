//! Temporary tables: lists that a caller sends, for that caller's statements and for a while. They are
//! this node's alone and never in the log.

use std::{
    borrow::Cow,
    collections::BTreeMap,
    fmt::Write as _,
    sync::Arc,
    time::{Duration, Instant},
};

use arrow::{
    array::{ArrayRef, RecordBatch},
    compute::concat,
    datatypes::{DataType, Field, FieldRef, Schema},
};
use arrow_flight::{
    decode::FlightRecordBatchStream,
    sql::{CommandStatementIngest, TableExistsOption, TableNotExistOption},
};
use futures::TryStreamExt;
use parking_lot::Mutex;
use schema::sql::{identifier, literal};
use tonic::Status;
use warehouse::{
    Error, List, exact, hold,
    lexer::{Token, tokens},
};

const NAME_BYTES_MAX: usize = 64;
const ROWS_MAX: usize = 2_000_000;
const BYTES_MAX: usize = 256 << 20;
/// Of all callers together.
const LISTS_MAX: usize = 64;
const ALL_BYTES_MAX: usize = 512 << 20;
const IDLE_MAX: Duration = Duration::from_mins(30);

#[derive(Debug)]
struct Held {
    list: Arc<List>,
    handle: String,
    bytes: usize,
    used: Instant,
}

/// By the caller's scope and name.
#[derive(Debug, Default)]
pub(super) struct Lists {
    held: Mutex<BTreeMap<(String, String), Held>>,
}

impl Lists {
    pub(super) async fn take_in(
        &self,
        scope: &str,
        command: &CommandStatementIngest,
        batches: &mut FlightRecordBatchStream,
    ) -> Result<i64, Status> {
        let name = name_of(&command.table)?;
        let known = self.known(scope, &name);
        let options = command.table_definition_options.unwrap_or_default();
        let mut list = match (known, options.if_exists(), options.if_not_exist()) {
            (Some(_), TableExistsOption::Fail, _) => {
                let text = format!("temporary table {name} exists; load it with mode replace");
                return Err(Status::already_exists(text));
            }
            (Some(known), TableExistsOption::Append, _) => {
                List { schema: Arc::clone(&known.schema), batches: known.batches.clone() }
            }
            (None, _, TableNotExistOption::Fail) => {
                let text = format!("there is no temporary table {name}; load it with mode create");
                return Err(Status::not_found(text));
            }
            _ => List { schema: Arc::new(Schema::empty()), batches: Vec::new() },
        };
        let before = rows_of(&list);
        while let Some(batch) = batches.try_next().await? {
            list.batches.push(for_sql(&batch)?);
            if rows_of(&list) > ROWS_MAX || bytes_of(&list) > BYTES_MAX {
                return Err(Error::TooMuch(format!(
                    "a temporary table may have {ROWS_MAX} rows and {BYTES_MAX} bytes"
                ))
                .into());
            }
        }
        if let Some(schema) = batches.schema().filter(|_| list.batches.is_empty()) {
            list.batches.push(for_sql(&RecordBatch::new_empty(Arc::clone(schema)))?);
        }
        // Nanoseconds stay only where a value has some, because fewer functions take them.
        let coarser: Result<Vec<_>, _> =
            list.batches.iter().map(|it| converted(it, exact::in_microseconds)).collect();
        list.batches = coarser.unwrap_or(list.batches);
        list.schema = list.batches.first().map_or(list.schema, RecordBatch::schema);
        if list.batches.iter().any(|batch| batch.schema() != list.schema) {
            let text = format!("the rows of temporary table {name} have different columns");
            return Err(Status::invalid_argument(text));
        }
        let added = rows_of(&list) - before;
        self.put(scope, name, list)?;
        Ok(added as i64)
    }

    pub(super) fn drop(&self, scope: &str, name: &str, if_there: bool) -> Result<(), Error> {
        let dropped = self.held.lock().remove(&(scope.to_owned(), name.to_lowercase()));
        if dropped.is_none() && !if_there {
            return Err(Error::NotFound(format!("there is no temporary table {name:.64}")));
        }
        Ok(())
    }

    fn known(&self, scope: &str, name: &str) -> Option<Arc<List>> {
        let held = self.held.lock();
        held.get(&(scope.to_owned(), name.to_owned())).map(|held| Arc::clone(&held.list))
    }

    fn put(&self, scope: &str, name: String, list: List) -> Result<(), Error> {
        let now = Instant::now();
        let bytes = bytes_of(&list);
        let list = Arc::new(list);
        let handle = hold(&list);
        let key = (scope.to_owned(), name);
        let mut held = self.held.lock();
        held.retain(|_, each| now.duration_since(each.used) < IDLE_MAX);
        let others = held.iter().filter(|(other, _)| **other != key);
        let (count, all) =
            others.fold((0, 0), |(count, all), (_, each)| (count + 1, all + each.bytes));
        if count >= LISTS_MAX || all + bytes > ALL_BYTES_MAX {
            return Err(Error::TooMuch(format!(
                "this node holds {LISTS_MAX} temporary tables of {ALL_BYTES_MAX} bytes together; \
                 drop yours by DROP TABLE temp.NAME, or try again when some have been idle for {} min",
                IDLE_MAX.as_secs() / 60
            )));
        }
        held.insert(key, Held { list, handle, bytes, used: now });
        Ok(())
    }

    /// The statement with those of the caller's lists that it names, as its first WITH.
    pub(super) fn name_in<'a>(&self, scope: &str, sql: &'a str) -> Cow<'a, str> {
        let mut held = self.held.lock();
        if held.is_empty() {
            return Cow::Borrowed(sql);
        }
        let words = tokens(sql);
        let from = (scope.to_owned(), String::new());
        let own = held.range_mut(from..).take_while(|((owner, _), _)| owner == scope);
        let mut named = String::new();
        for ((_, name), list) in own {
            let quoted = identifier(name);
            if words.iter().any(|word| word.is(name) || word.is(&quoted)) {
                list.used = Instant::now();
                let comma = if named.is_empty() { "" } else { ", " };
                // Writing into a string cannot fail.
                let _ = write!(
                    named,
                    "{comma}{quoted} AS (FROM hearth_list({}))",
                    literal(&list.handle)
                );
            }
        }
        if named.is_empty() { Cow::Borrowed(sql) } else { with(sql, &words, &named) }
    }
}

/// Words that may stand before a query.
const ABOUT_A_QUERY: [&str; 5] = ["explain", "analyze", "describe", "desc", "summarize"];

/// Puts tables before those that a statement names itself. What is neither a query nor about one stays
/// as it is.
fn with<'a>(sql: &'a str, words: &[Token<'_>], named: &str) -> Cow<'a, str> {
    let is_about = |word: &&Token<'_>| ABOUT_A_QUERY.iter().any(|about| word.is(about));
    let mut query = words.iter().skip_while(is_about).peekable();
    let Some(first) = query.next() else { return Cow::Borrowed(sql) };
    if first.start > 0 && query.peek().is_none_or(|next| next.text == ";") {
        // `DESCRIBE people`
        return Cow::Owned(format!(
            "{}WITH {named} FROM {}",
            &sql[..first.start],
            &sql[first.start..]
        ));
    }
    if first.is("with") {
        let recursive = query.next().filter(|second| second.is("recursive"));
        let end = recursive.map_or(first.start + 4, |second| second.start + second.text.len());
        return Cow::Owned(format!("{} {named}, {}", &sql[..end], &sql[end..]));
    }
    if !["select", "from", "values", "table", "("].iter().any(|word| first.is(word)) {
        return Cow::Borrowed(sql);
    }
    Cow::Owned(format!("{}WITH {named} {}", &sql[..first.start], &sql[first.start..]))
}

fn name_of(name: &str) -> Result<String, Status> {
    let is_plain = name.bytes().all(|each| each.is_ascii_alphanumeric() || each == b'_')
        && name.bytes().next().is_some_and(|first| !first.is_ascii_digit());
    if is_plain && name.len() <= NAME_BYTES_MAX {
        return Ok(name.to_lowercase());
    }
    Err(Status::invalid_argument(format!(
        "{:?} is no name of a temporary table: letters, digits and _, at most {NAME_BYTES_MAX}",
        name.chars().take(NAME_BYTES_MAX).collect::<String>()
    )))
}

fn rows_of(list: &List) -> usize {
    list.batches.iter().map(RecordBatch::num_rows).sum()
}

fn bytes_of(list: &List) -> usize {
    list.batches.iter().map(RecordBatch::get_array_memory_size).sum()
}

/// The rows in SQL's types, with a mark on the times that came without a zone.
fn for_sql(batch: &RecordBatch) -> Result<RecordBatch, Status> {
    let marked = |field: &FieldRef| {
        exact::check_extension(field).map_err(|why| unreadable(field, &why))?;
        let is_naive = matches!(
            exact::value_type(field.data_type()),
            DataType::Timestamp(_, None) | DataType::Date32 | DataType::Date64
        );
        let marks = is_naive.then(|| (warehouse::ZONELESS_KEY.to_owned(), String::new()));
        let plain = Field::new(field.name(), field.data_type().clone(), true);
        Ok(plain.with_metadata(marks.into_iter().collect()))
    };
    let fields = batch.schema_ref().fields().iter().map(marked);
    let schema = Schema::new(fields.collect::<Result<Vec<_>, Status>>()?);
    // The columns of a message share one buffer, which each would hold and count. `concat` copies two arrays or more.
    converted(&batch_of(schema, batch.columns().to_vec())?, |column| {
        let column = exact::to_sql(column)?;
        concat(&[column.as_ref(), column.slice(0, 0).as_ref()]).map_err(|error| error.to_string())
    })
}

fn converted(
    batch: &RecordBatch,
    convert: impl Fn(&ArrayRef) -> Result<ArrayRef, String>,
) -> Result<RecordBatch, Status> {
    let (mut fields, mut columns) = (Vec::new(), Vec::new());
    for (field, column) in batch.schema_ref().fields().iter().zip(batch.columns()) {
        let column = convert(column).map_err(|why| unreadable(field, &why))?;
        fields.push(field.as_ref().clone().with_data_type(column.data_type().clone()));
        columns.push(column);
    }
    batch_of(Schema::new(fields), columns)
}

fn batch_of(schema: Schema, columns: Vec<ArrayRef>) -> Result<RecordBatch, Status> {
    RecordBatch::try_new(Arc::new(schema), columns)
        .map_err(|error| Status::invalid_argument(format!("a row cannot be read: {error}")))
}

fn unreadable(field: &Field, why: &str) -> Status {
    Status::invalid_argument(format!("column {} of a temporary table: {why}", field.name()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lists() -> Lists {
        let lists = Lists::default();
        for (scope, name) in [("a", "people"), ("a", "more"), ("b", "people")] {
            let list = List { schema: Arc::new(Schema::empty()), batches: Vec::new() };
            lists.put(scope, name.to_owned(), list).unwrap();
        }
        lists
    }

    #[test]
    fn a_statement_gets_the_lists_that_it_names() {
        let lists = lists();
        let named = |sql: &str| {
            let named = lists.name_in("a", sql).into_owned();
            let handles = named.split("hearth_list('").skip(1).map(|rest| &rest[..32]);
            handles.fold(named.clone(), |text, handle| text.replace(handle, "h"))
        };
        let people = "\"people\" AS (FROM hearth_list('h'))";
        assert_eq!(named("SELECT 1"), "SELECT 1");
        assert_eq!(named("SELECT 'people'"), "SELECT 'people'");
        assert_eq!(named("FROM People"), format!("WITH {people} FROM People"));
        assert_eq!(named("FROM \"people\""), format!("WITH {people} FROM \"people\""));
        assert_eq!(
            named("explain analyze FROM people"),
            format!("explain analyze WITH {people} FROM people")
        );
        assert_eq!(
            named("with recursive x as (from people) from x"),
            format!("with recursive {people},  x as (from people) from x")
        );
        assert_eq!(named("DESCRIBE people"), format!("DESCRIBE WITH {people} FROM people"));
        assert_eq!(
            named("summarize select * from people"),
            format!("summarize WITH {people} select * from people")
        );
        assert!(
            named("FROM people, more").contains("\"more\" AS (FROM hearth_list('h')), \"people\"")
        );
        assert_eq!(lists.name_in("c", "FROM people"), "FROM people");
    }

    #[test]
    fn lists_are_bounded() {
        let lists = lists();
        for at in 0..LISTS_MAX {
            let list = List { schema: Arc::new(Schema::empty()), batches: Vec::new() };
            let put = lists.put("c", format!("t{at}"), list);
            assert_eq!(put.is_ok(), at < LISTS_MAX - 3, "{at}");
        }
        assert!(name_of("People_2").is_ok_and(|name| name == "people_2"));
        for wrong in ["", "a b", "1a", "x'--", &"x".repeat(65)] {
            assert!(name_of(wrong).is_err(), "{wrong}");
        }
    }
}
