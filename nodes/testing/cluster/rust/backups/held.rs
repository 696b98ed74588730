//! A cluster that is restored for a drill calls nobody until it is told to.

use crate::support::gather::reading;
use crate::support::local::{Cluster, Shape, eventually, hearth, lay_out};
use crate::support::people::{relate, settle};
use crate::support::receiver::Receiver;
use client::alerts_client;
use proto::hearth::SetLinkageRequest;
use std::path::Path;

/// Deadlines that pass while the cluster is held.
const LINKAGE: &str = r"
version = 1
[[policies]]
tell_at_once = [1, 3]
[policies.deadlines]
ack_s = [1, 1, 1]
dispatch_s = [3600, 3600, 3600]
arrive_s = [3600, 3600, 3600]
feedback_s = [3600, 3600, 3600]
verify_s = [3600, 3600, 3600]
";

async fn said(arguments: &[&str], addresses: &str) -> String {
    let output = hearth(arguments, addresses).await;
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    assert!(output.status.success(), "{arguments:?}: {}", text(&output.stderr));
    text(&output.stdout) + &text(&output.stderr)
}

/// A cluster without a webhook, an open call for help in it that has reached nobody, and a backup of that.
async fn backed_up(backup: &Path) -> Cluster {
    let cluster = Cluster::shaped(Shape { nodes: 1, ..Shape::default() }).await;
    let node = &cluster.nodes[0];
    settle(node, 0..2).await;
    relate(node, "r1", "daughter", "child", true).await;
    let request = SetLinkageRequest { toml: LINKAGE.to_owned(), actor: "li".to_owned() };
    alerts_client(node.channel()).set_linkage(request).await.unwrap();
    cluster.client().append(vec![reading("home", "s", "pir1", "sos", 1.0)]).await.unwrap();
    let addresses = cluster.addresses();
    for list in [&["alert", "list"][..], &["alert", "notices"], &["status"]] {
        let said = said(list, &addresses).await;
        assert!(said.contains("notices go nowhere"), "{list:?}: {said}");
    }
    assert_eq!(node.status().await.unwrap().notices_go, "nowhere");
    said(&["cluster", "backup", "--out", backup.to_str().unwrap()], &addresses).await;
    cluster
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_drill_leaves_a_configured_folder_to_the_live_cluster() {
    let dir = tempfile::tempdir().unwrap();
    let (backup, inbox) = (dir.path().join("backup"), dir.path().join("inbox"));
    let mut cluster = backed_up(&backup).await;
    cluster.nodes = lay_out(&dir.path().join("new"), &Shape { nodes: 1, ..Shape::default() });
    std::fs::create_dir(&inbox).unwrap();
    let config = cluster.nodes[0].config.clone();
    let source =
        format!("\n[[sources.folder]]\nname = 'inbox'\ndir = '{}'\nevery_s = 1\n", inbox.display());
    std::fs::write(&config, std::fs::read_to_string(&config).unwrap() + &source).unwrap();
    let (backup, config) = (backup.to_str().unwrap(), config.to_str().unwrap());
    said(&["cluster", "restore", backup, "--drill", "--config", config], "127.0.0.1:1").await;
    cluster.nodes[0].start();
    cluster.nodes[0].wait_up().await;
    let address = cluster.addresses();
    eventually("the source says why it waits", async || {
        said(&["status"], &address).await.contains("after a drill's restore").then_some(())
    })
    .await;
    assert_eq!(std::fs::read_dir(&inbox).unwrap().count(), 0);
    said(&["cluster", "release-notices"], &address).await;
    eventually("the folder is read", async || inbox.join(".hearth-source").exists().then_some(()))
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restored_cluster_calls_nobody_until_it_is_released() {
    let dir = tempfile::tempdir().unwrap();
    let backup = dir.path().join("backup");
    let mut cluster = backed_up(&backup).await;
    let receiver = Receiver::answering(|_| "200 OK");
    let shape = Shape { outbox: receiver.settings(), ..Shape::default() };
    cluster.nodes = lay_out(&dir.path().join("new"), &shape);
    for node in &cluster.nodes {
        let words = ["cluster", "restore", backup.to_str().unwrap(), "--drill", "--config"];
        let said =
            said(&[&words[..], &[node.config.to_str().unwrap()]].concat(), "127.0.0.1:1").await;
        let (output, _statement) = said.split_once("the data is that of").unwrap();
        assert!(output.lines().last().unwrap().contains("release-notices"), "{said}");
    }
    for node in &mut cluster.nodes {
        node.start();
    }
    for node in &mut cluster.nodes {
        assert_eq!(node.wait_up().await.notices_go, "held");
    }
    // Deadlines pass and are counted, also under another leader.
    let escalated = async |cluster: &Cluster| {
        let leader = cluster.leader().await;
        let before = cluster.nodes[leader].status().await.unwrap().applied_index;
        eventually("deadlines that pass", async || {
            let status = cluster.nodes[leader].status().await?;
            (status.applied_index > before + 6).then_some(())
        })
        .await;
        leader
    };
    let first = escalated(&cluster).await;
    cluster.nodes[first].kill();
    let heir = escalated(&cluster).await;
    assert!(receiver.calls().is_empty(), "{:?}", receiver.calls());
    let held = cluster.nodes[heir].get("/v1/status").await.1;
    assert!(held.contains("\"notices_go\":\"held\""), "{held}");
    let text = cluster.nodes[heir].get("/metrics").await.1;
    assert!(text.lines().any(|line| line.contains("where=\"held\"") && line.ends_with(" 1")));

    // One node is away at the release, and learns of it; it is said to a follower.
    let follower = (0..3).find(|at| *at != heir && *at != first).unwrap();
    let address = cluster.nodes[follower].member.grpc.clone();
    let look = said(&["cluster", "release-notices", "--dry-run"], &address).await;
    assert!(look.starts_with("held since the restore"), "{look}");
    assert!(receiver.calls().is_empty());
    let released = said(&["cluster", "release-notices"], &address).await;
    assert!(released.starts_with("released by tester"), "{released}");
    eventually("the centre and the daughter hear of it", async || {
        let calls = receiver.calls();
        let has =
            |person: &str| calls.iter().any(|call| call.notice["recipient"]["person"] == person);
        (has("centre") && has("daughter")).then_some(())
    })
    .await;
    cluster.nodes[first].start();
    cluster.nodes[first].wait_up().await;
    eventually("who was away learns of it", async || {
        let status = cluster.nodes[first].status().await?;
        (status.notices_go == "out").then_some(())
    })
    .await;
    // It outlives the process, and the daughter was called once, by the newest word.
    cluster.nodes[first].kill();
    cluster.nodes[first].start();
    assert_eq!(cluster.nodes[first].wait_up().await.notices_go, "out");
    let hers =
        receiver.calls().into_iter().filter(|c| c.notice["recipient"]["person"] == "daughter");
    assert_eq!(hers.count(), 1);
}
