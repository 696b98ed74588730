//! `hearth sql --running` and `--cancel`. A query is known only to the node that runs it, so all members are asked.

use crate::args::Remote;
use crate::terminal::output::{Failure, print_rows};
use client::{Client, cluster_client};
use proto::hearth::{CancelQueryRequest, ListQueriesRequest, RunningQuery};
use serde_json::{Value, json};

pub(super) async fn list(remote: &Remote) -> anyhow::Result<()> {
    let mut rows = Vec::new();
    for (id, node) in members(remote).await? {
        let asked = node.call_once(|channel| async move {
            cluster_client(channel).list_queries(ListQueriesRequest {}).await
        });
        match asked.await {
            Ok(answer) => rows.extend(answer.into_inner().queries.iter().map(row)),
            Err(error) => eprintln!("warning: the queries of node {id} are missing: {error}"),
        }
    }
    print_rows(remote.format, &["id", "account", "seconds", "sql"], &rows);
    Ok(())
}

pub(super) async fn cancel(remote: &Remote, id: &str) -> anyhow::Result<()> {
    let unknown =
        || Failure::refused(format!("no query {id} runs that you may cancel: see --running"));
    let mut members = members(remote).await?.into_iter();
    let (_, node) =
        members.find(|(node, _)| id.starts_with(&format!("{node}-"))).ok_or_else(unknown)?;
    let request = CancelQueryRequest { id: id.to_owned() };
    let asked = node
        .call_once(|channel| async move { cluster_client(channel).cancel_query(request).await });
    let cancelled = asked.await?.into_inner().queries.pop().ok_or_else(unknown)?;
    eprintln!("query {} is cancelled", cancelled.id);
    Ok(())
}

/// A client of each member. A single node is reached at the given address, which may be a forwarded port.
async fn members(remote: &Remote) -> anyhow::Result<Vec<(u64, Client)>> {
    let client = remote.client()?;
    let status = client.status().await?;
    let is_alone = status.members.len() == 1;
    let members = status.members.iter().map(|member| {
        let address = if is_alone { client.addresses() } else { member.grpc.clone() };
        Ok((member.id, Client::by(client.login(), &address)?))
    });
    members.collect()
}

fn row(query: &RunningQuery) -> Vec<Value> {
    let seconds = (query.elapsed_us / 100_000) as f64 / 10.0;
    let sql = if query.hidden.is_empty() { &query.sql } else { "(hidden)" };
    vec![json!(query.id), json!(query.account), json!(seconds), json!(sql)]
}
