//! Asserts that all nodes hold the same rows.

use crate::support::local::{Cluster, eventually};
use crate::support::stream::Told;
use crate::support::tables::{event_counts, fingerprint, number};
use schema::table::Mode;
use std::collections::BTreeMap;

/// Every node shows the same rows, up to an index that all of them have recorded.
pub(crate) async fn same_tables(cluster: &Cluster, tables: &[&str]) {
    let index = cluster.same_state().await;
    for node in &cluster.nodes {
        node.wait_recorded(index).await;
    }
    for table in tables {
        // Timers and the scorer go on replacing current rows, and each node records them at its own pace.
        // Those tables are read until the nodes agree; history and registers must agree at once.
        let mode = schema::civil::table(table).unwrap().mode;
        let upto = if mode == Mode::History { index } else { 0 };
        eventually(&format!("equal rows of {table}"), async || {
            let mut seen = Vec::new();
            for node in &cluster.nodes {
                seen.push(fingerprint(node, index, table, upto).await);
            }
            assert_ne!(seen[0][0], "0", "{table} is empty: nothing was compared");
            let agree = seen.iter().all(|each| *each == seen[0]);
            assert!(agree || mode == Mode::Current, "{table} differs: {seen:?}");
            agree.then_some(())
        })
        .await;
    }
}

/// Every acknowledged event is in every node's table once; none is there twice; counters agree.
pub(crate) async fn every_event_once(cluster: &Cluster, told: &Told) {
    let index = told.log_index();
    let mut before: Option<BTreeMap<String, i64>> = None;
    let last = cluster.nodes[cluster.leader().await].status().await.unwrap().applied_index;
    for node in &cluster.nodes {
        node.wait_recorded(index.max(last)).await;
        let mut counts = event_counts(node, index.max(last), "unary").await;
        counts.extend(event_counts(node, index.max(last), "stream").await);
        let twice: Vec<_> = counts.iter().filter(|(_, times)| **times != 1).collect();
        assert!(twice.is_empty(), "node {}: {twice:?}", node.id);
        let lost: Vec<_> = told.ids().into_iter().filter(|id| !counts.contains_key(id)).collect();
        assert!(lost.is_empty(), "node {} lost {} events: {lost:?}", node.id, lost.len());
        let rows = number(node, index, "SELECT count(*) FROM sensor_event").await;
        assert_eq!(node.metric("hearth_events").await as i64, rows, "node {}", node.id);
        if let Some(before) = &before {
            assert_eq!(before, &counts, "node {} has other events", node.id);
        }
        before = Some(counts);
    }
}
