//! What analysts keep outlives a leader.

use crate::support::local::{Cluster, within};
use crate::support::tables::rows;
use schema::calendar::DAY_US;
use std::time::Duration;

const REPORT: &str = r#"
id = "tally"
title = { zh = "人数", en = "People" }
question = { zh = "有多少人？", en = "How many are there?" }
domain = "population"
sql = "SELECT count(*) AS people FROM resident"
columns = [{ name = "people", title = { zh = "人数", en = "People" } }]
"#;
/// The edition is due about when the others have chosen a leader, or when the one that died comes back.
const DUE_IN_S: i64 = 6;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_schedule_fires_once_though_the_leader_dies() {
    let mut cluster = Cluster::start().await;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("tally.toml");
    std::fs::write(&file, REPORT).unwrap();
    // On a busy machine the moment may have passed before the report is there.
    within(Duration::from_mins(1), "a schedule that is still to come", async || {
        let due_us = replica::clock::now_us() + DUE_IN_S * 1_000_000;
        let second = schema::Zone::DEFAULT.local_us(due_us) % DAY_US / 1_000_000;
        let schedule = format!("daily {}:{}:{}", second / 3_600, second / 60 % 60, second % 60);
        let pushed =
            cluster.run(&["report", "push", file.to_str().unwrap(), "--schedule", &schedule]).await;
        assert!(pushed.status.success(), "{pushed:?}");
        (replica::clock::now_us() + 1_000_000 < due_us).then_some(())
    })
    .await;
    let editions = "SELECT report, known_at::VARCHAR FROM report_edition";
    for is_due in [false, true] {
        let leader = cluster.leader().await;
        if is_due {
            let has_one = async || rows(&cluster.nodes[leader], 0, editions).await.pop();
            within(Duration::from_secs(30), "the edition", has_one).await;
        }
        cluster.nodes[leader].kill();
        cluster.nodes[leader].start();
        cluster.nodes[leader].wait_up().await;
    }
    let index = cluster.same_state().await;
    let first = rows(&cluster.nodes[0], index, editions).await;
    assert_eq!((first.len(), first[0][0].as_str()), (1, "own.tally"));
    for node in &cluster.nodes {
        assert_eq!(rows(node, index, editions).await, first);
        assert_eq!(rows(node, index, "FROM own.tally").await, [["0"]]);
    }
}
