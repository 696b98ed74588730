//! Everybody who lives in the district has a score, also who has no sensor, and it follows their registers.

use crate::support::gather::reading;
use crate::support::local::{Cluster, Process, eventually};
use crate::support::model_calls::ship;
use crate::support::people::{examine, settle, status};
use crate::support::tables::{number, rows};

const PEOPLE: i64 = 40;

/// How many have a score, by what a node has recorded.
async fn scored(node: &Process) -> i64 {
    number(node, 0, "SELECT count(DISTINCT resident_key) FROM risk_score").await
}

async fn scores_of(node: &Process, resident: &str) -> Vec<Vec<String>> {
    let sql =
        format!("SELECT p FROM risk_score WHERE resident_key = '{resident}' ORDER BY log_index");
    rows(node, 0, &sql).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_has_no_sensor_is_scored_and_scored_again_when_their_row_changes() {
    let mut cluster = Cluster::start().await;
    settle(&cluster.nodes[0], 0..PEOPLE as u32).await;
    status(&cluster.nodes[0], "r7", "deceased").await;
    ship(&cluster, "fall_risk").await;
    let leader = cluster.leader().await;
    let node = &cluster.nodes[leader];
    eventually("everybody alive is scored", async || {
        (scored(node).await == PEOPLE - 1).then_some(())
    })
    .await;
    assert!(scores_of(node, "r7").await.is_empty(), "the dead have no risk");

    let first = scores_of(node, "r3").await;
    assert_eq!(first.len(), 1, "the same features are scored once");
    examine(node, "r3", 9).await;
    let again = eventually("a changed row is scored", async || {
        Some(scores_of(node, "r3").await).filter(|all| all.len() == 2)
    })
    .await;
    assert_ne!(again[0], again[1]);

    // The next leader has nothing but the log, and goes on.
    cluster.nodes[leader].kill();
    let next = cluster.leader().await;
    let node = &cluster.nodes[next];
    settle(node, PEOPLE as u32..PEOPLE as u32 + 5).await;
    examine(node, "r4", 9).await;
    eventually("who came and who changed under the next leader is scored", async || {
        let is_new = scores_of(node, "r4").await.len() == 2;
        (is_new && scored(node).await == PEOPLE + 4).then_some(())
    })
    .await;
    // Many of them fall often and are old: that is for the list of visits, and for nobody's night.
    let index = node.status().await.unwrap().applied_index;
    assert_eq!(number(node, index, "SELECT count(*) FROM alert").await, 0);
    let event = reading("home", "e1", "door3", "door", 1.0);
    cluster.client().append(vec![event]).await.unwrap();
    eventually("who moved is scored", async || {
        Some(scores_of(node, "r3").await).filter(|all| all.len() == 3)
    })
    .await;
}
