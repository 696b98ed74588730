//! Materialized views. Their results are in the warehouse's cache, which keeps one for each sight and drops it before
//! a table below it changes, or anybody is erased or restricted.

use crate::names::{SavedNames, cached};
use authorization::Api;
use std::time::UNIX_EPOCH;
use warehouse::{Constant, Error, for_rows, volatile_input, with_arguments, write_out};

/// The view's rows with the column `computed_at`. A result that cannot be kept is computed within the statement.
pub(super) async fn query(api: &Api, sql: &str, at_us: Option<i64>) -> Result<String, Error> {
    let (mut sql, mut kept) = (format!("FROM (\n{sql}\n)"), Ok(None));
    if at_us.is_none() {
        // Constants may have other types than the query, so a description has to be of the same text as the run.
        sql = for_rows(write_out(&sql, &SavedNames(api), "")).await?;
        kept = for_rows(cached(api, &sql)).await;
    }
    let (rows, computed_us) = match kept {
        Ok(Some(Constant { sql, computed_at })) => {
            let since_1970 = computed_at.duration_since(UNIX_EPOCH).unwrap_or_default();
            (sql, since_1970.as_micros().to_string())
        }
        Err(error) if error.is_retryable() || matches!(error, Error::Cancelled) => {
            return Err(error);
        }
        // The statement gets the same error, unless it leaves out the column that causes it.
        Ok(None) | Err(_) => (sql, "epoch_us(now())".to_owned()),
    };
    Ok(format!("SELECT *, make_timestamp({computed_us}) AS computed_at FROM (\n{rows}\n)"))
}

/// Refuses a view whose result would never be kept.
pub(super) async fn check(api: &Api, name: &str, text: &str) -> Result<(), Error> {
    let refused = |why: &str| Err(Error::Query(format!("{name} cannot be materialized: {why}")));
    if api.replica.machine().read().level() < state::Level::V2 {
        return refused("upgrade all nodes first, then run `hearth cluster finish-upgrade`");
    }
    if api.replica.warehouse().city().is_some() {
        return refused("a city keeps no results of views");
    }
    let sql = write_out(&with_arguments(text, None)?, &SavedNames(api), name).await?;
    volatile_input(&sql).map_or(Ok(()), |input| {
        refused(&format!("it reads {input}, which changes all the time; create a plain view"))
    })
}
