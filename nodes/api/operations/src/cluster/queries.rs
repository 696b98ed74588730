//! Lists and cancels the SQL queries that run on this node.

use crate::OperationsApi;
use access::{Caller, Right};
use authorization::caller::current;
use proto::hearth::{RunningQueries, RunningQuery};

pub(super) fn list(api: &OperationsApi) -> RunningQueries {
    RunningQueries { queries: visible(api).into_iter().map(|(_, message)| message).collect() }
}

/// A query that the caller may not see is treated as one that has ended.
pub(super) fn cancel(api: &OperationsApi, id: &str) -> RunningQueries {
    let mut queries = Vec::new();
    for (query, message) in visible(api).into_iter().filter(|(_, message)| message.id == id) {
        query.cancel();
        tracing::info!(query = id, by = %current().name, "a query was cancelled");
        queries.push(message);
    }
    RunningQueries { queries }
}

fn visible(api: &OperationsApi) -> Vec<(warehouse::RunningQuery, RunningQuery)> {
    let caller = current();
    let is_operator = caller.may(Right::Operate).is_ok();
    let all = api.replica.warehouse().running_queries().into_iter();
    all.filter(|query| is_operator || is_own(query, &caller))
        .map(|query| {
            let shows_sql = is_own(&query, &caller)
                || caller.class >= schema::dictionary::class("query_log", "sql");
            let message = RunningQuery {
                id: format!("{}-{}", api.replica.id(), query.id),
                account: query.caller.clone().unwrap_or_default(),
                elapsed_us: query.elapsed().as_micros() as i64,
                sql: if shows_sql { query.redacted_sql() } else { String::new() },
                hidden: if shows_sql { Vec::new() } else { vec!["sql".to_owned()] },
            };
            (query, message)
        })
        .collect()
}

fn is_own(query: &warehouse::RunningQuery, caller: &Caller) -> bool {
    query.caller.as_deref() == Some(caller.name.as_str())
}
