//! Caches scalar subqueries that many statements have in common. The first statement that needs one computes it along
//! with its own rows, so a miss costs no further scan.

use arrow::array::{AsArray as _, RecordBatch};
use schema::sql::literal;

use super::results::{Fetched, Key, Results, Versions};
use crate::Error;

/// Gives the statement with the known values in place of their subqueries, and with two more columns at its end for
/// every other subquery: its value as text, and its type.
type Rewrite<'a> = &'a (dyn Fn(&[Option<String>]) -> String + Sync);

/// The subqueries of one statement. They take no parameters.
#[expect(missing_debug_implementations, reason = "it holds a closure")]
pub struct Subqueries<'a> {
    /// Each as a statement of its own, by which it is cached.
    pub statements: Vec<&'a str>,
    pub rewrite: Rewrite<'a>,
}

impl Subqueries<'_> {
    /// The SQL for a subquery's value, from its text and its type.
    pub fn constant(text: Option<&str>, kind: &str) -> String {
        format!("CAST({} AS {kind})", text.map_or_else(|| "NULL".to_owned(), literal))
    }
}

/// What the cache had of each subquery before the statement ran.
pub(super) struct Lookup {
    keys: Vec<(Key, Option<Versions>)>,
    pub(super) values: Vec<Option<String>>,
}

fn constant(batch: &RecordBatch) -> Option<String> {
    let text = |at: usize| batch.column(at).as_string_opt::<i32>()?.iter().next()?;
    Some(Subqueries::constant(text(0), text(1)?))
}

impl Lookup {
    pub(super) fn new(results: &Results, of: &Key, statements: &[&str]) -> Self {
        let look_up = |sql: &&str| {
            let key = Key {
                day: of.day,
                params: Vec::new(),
                sight: of.sight.clone(),
                sql: (*sql).to_owned(),
            };
            let versions = results.versions(&key);
            let value = results.find(&key).and_then(|it| constant(it.batches.first()?));
            ((key, versions), value)
        };
        let (keys, values) = statements.iter().map(look_up).unzip();
        Self { keys, values }
    }

    /// Stores the computed values and takes their columns off the result. `None` if a cached value expired while the
    /// statement ran, so that the result may mix two states.
    pub(super) fn finish(
        self,
        results: &Results,
        fetched: &Fetched,
    ) -> Result<Option<Fetched>, Error> {
        let computed = self.values.iter().filter(|it| it.is_none()).count();
        let width = fetched.schema.fields().len().saturating_sub(2 * computed);
        let mut at = width;
        for ((key, versions), value) in self.keys.into_iter().zip(self.values) {
            match (&value, versions.filter(|it| results.are_current(it))) {
                (Some(_), None) => return Ok(None),
                (None, Some(versions)) => {
                    results.store(key, versions, &project(fetched, &[at, at + 1])?);
                }
                _ => {}
            }
            at += 2 * usize::from(value.is_none());
        }
        project(fetched, &(0..width).collect::<Vec<_>>()).map(Some)
    }
}

fn project(fetched: &Fetched, columns: &[usize]) -> Result<Fetched, Error> {
    let internal = |error: arrow::error::ArrowError| Error::Internal(error.to_string());
    let batches: Result<_, _> = fetched.batches.iter().map(|it| it.project(columns)).collect();
    let schema = fetched.schema.project(columns).map_err(internal)?.into();
    Ok(Fetched { schema, batches: batches.map_err(internal)?, ..fetched.clone() })
}

#[cfg(test)]
mod tests {
    use super::*;
    use arrow::array::{ArrayRef, StringArray};
    use std::sync::Arc;

    #[test]
    fn a_value_is_reused_by_the_same_readers_until_its_table_changes() {
        let column = |text| (text, Arc::new(StringArray::from(vec![text])) as ArrayRef);
        let batch = RecordBatch::try_from_iter(["row", "0.5", "DOUBLE"].map(column)).unwrap();
        let statement = crate::Checked::own("FROM meal");
        let fetched = Fetched {
            statement,
            schema: batch.schema(),
            batches: vec![batch],
            log_index: 0,
            computed_at: std::time::UNIX_EPOCH,
        };
        let results = Results::default();
        let look_up = |sight| {
            let key = Key { day: 0, params: Vec::new(), sight, sql: String::new() };
            Lookup::new(&results, &key, &["SELECT avg(price) FROM meal"])
        };
        let first = look_up(None).finish(&results, &fetched).unwrap().unwrap();
        assert_eq!(first.batches[0].num_columns(), 1);
        assert_eq!(look_up(Some(Arc::new(crate::Sight::all()))).values, [None]);
        let running = look_up(None);
        assert_eq!(running.values, [Some("CAST('0.5' AS DOUBLE)".to_owned())]);
        drop(results.write(None));
        assert!(running.finish(&results, &fetched).unwrap().is_none());
        assert_eq!(look_up(None).values, [None]);
    }
}
