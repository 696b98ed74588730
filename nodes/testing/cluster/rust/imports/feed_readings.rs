//! What a declaration says of other people's tables: kept by the cluster, corrected without ceremony.

use crate::support::local::{Cluster, Process};
use client::feeds_client;
use proto::hearth::{FeedStatus, ListFeedsRequest};
use std::path::Path;

const DECLARATION: &str = r#"
feed = "disabled-persons"
version = 1
department = "残联"
table = "resident"
columns = ["disab_type", "disab_level"]
"#;

async fn push(cluster: &Cluster, folder: &Path, more: &str) -> (bool, String) {
    let file = folder.join("feed.toml");
    std::fs::write(&file, format!("{DECLARATION}{more}")).unwrap();
    let output = cluster.run(&["feed", "push", file.to_str().unwrap()]).await;
    (output.status.success(), String::from_utf8_lossy(&output.stderr).into_owned())
}

async fn listed(node: &Process) -> Vec<FeedStatus> {
    let listed = feeds_client(node.channel()).list(ListFeedsRequest::default()).await;
    listed.unwrap().into_inner().feeds
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_corrected_heading_holds_on_every_node_and_after_a_restart() {
    let mut cluster = Cluster::start().await;
    let folder = tempfile::tempdir().unwrap();
    let (is_taken, said) =
        push(&cluster, folder.path(), "[headings]\n类别 = \"disab_typ\"\n").await;
    assert!(!is_taken && said.contains("disab_typ"), "{said}");
    assert!(listed(&cluster.nodes[0]).await.is_empty(), "it was not declared by halves");

    // The version of the feed stays: what it writes is the same.
    for heading in ["类型", "残疾类别"] {
        let more = format!("[headings]\n{heading} = \"disab_type\"\n");
        let (is_taken, said) = push(&cluster, folder.path(), &more).await;
        assert!(is_taken, "{said}");
    }
    for node in &mut cluster.nodes {
        node.kill();
    }
    for node in &mut cluster.nodes {
        node.start();
    }
    for node in &mut cluster.nodes {
        node.wait_up().await;
    }
    for node in &cluster.nodes {
        let feed = listed(node).await.remove(0);
        let reading = &feed.reading;
        assert!(reading.contains("残疾类别") && !reading.contains("类型"), "{reading}");
        assert!(feed.version == 1 && !feed.spec.contains("headings"), "{}", feed.spec);
    }

    // The file is the whole truth: what it says no more holds no more.
    let (is_taken, said) = push(&cluster, folder.path(), "").await;
    assert!(is_taken, "{said}");
    assert_eq!(listed(&cluster.nodes[1]).await[0].reading, "");
    cluster.same_state().await;
}
