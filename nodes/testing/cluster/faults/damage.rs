//! Damage to the files of a node that is down.

use crate::cluster::Cluster;
use crate::process::Process;
use crate::shim::Scope;
use rand::RngExt as _;
use rand_chacha::ChaCha8Rng;
use std::fs::OpenOptions;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

const REBUILD: &str = "--rebuild";
const REFUSES_WITHIN: Duration = Duration::from_secs(30);
const STARTS_WITHIN: Duration = Duration::from_secs(30);
/// Writes pile up behind a sync that hangs for so long before the power goes.
const PILE_UP: Duration = Duration::from_millis(300);

/// The files of the log, oldest first.
fn chunks(node: &Process) -> Vec<PathBuf> {
    let dir = std::fs::read_dir(node.data().join("raft/log")).unwrap();
    let mut chunks: Vec<PathBuf> = dir
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "wal"))
        .collect();
    chunks.sort();
    chunks
}

/// Ends the node while its log has bytes that no sync has covered, and takes some of these away: what
/// was acknowledged had been synced.
pub(crate) async fn cut_power(node: &Process) {
    let control = node.control.as_ref().unwrap();
    control.hang(Scope::Raft);
    tokio::time::sleep(PILE_UP).await;
    node.kill();
    let Some((inode, synced)) = control.synced() else { return };
    let newest = chunks(node).into_iter().next_back().unwrap();
    let file = OpenOptions::new().write(true).open(&newest).unwrap();
    let found = file.metadata().unwrap();
    if found.ino() != inode || found.len() <= synced {
        println!("    nothing was unsynced");
        return;
    }
    // In the middle of what was not synced: most often in the middle of a record.
    let kept = synced + (found.len() - synced) / 2;
    println!("    log cut at {kept}: {} bytes were there, {synced} of them synced", found.len());
    file.set_len(kept).unwrap();
}

/// Has a flush of a node's log fail, lets the node go on, and then restarts its machine. What it counts on
/// must be on its disk by then: it comes back as the same node, from its own data.
pub(crate) async fn fail_flush(node: &Process) {
    let control = node.control.as_ref().unwrap();
    let before = node.exits().len();
    control.fail_one_sync(Scope::Log);
    until("a node whose flush has failed ends", node, async || {
        (node.exits().len() > before).then_some(())
    })
    .await;
    let id = follows(node).await;
    // It confirms more after the bytes that were not written.
    tokio::time::sleep(PILE_UP).await;
    node.kill();
    if let Some((inode, bytes)) = control.lost() {
        println!("    bytes {bytes:?} of the log were in memory only");
        for chunk in chunks(node) {
            let file = OpenOptions::new().write(true).open(&chunk).unwrap();
            let found = file.metadata().unwrap();
            if found.ino() == inode && found.len() > bytes.end {
                let gone = vec![0; (bytes.end - bytes.start) as usize];
                file.write_all_at(&gone, bytes.start).unwrap();
            } else if found.ino() == inode {
                file.set_len(bytes.start).unwrap();
            }
        }
        control.forget_lost();
    }
    let exits = node.exits().len();
    node.start();
    let after = follows(node).await;
    let is_damaged = node.exits()[exits..].contains(&launcher::DAMAGED);
    assert!(after == id && !is_damaged, "node {id} is node {after}: {}", node.last_words(3));
}

async fn until<T>(what: &str, node: &Process, mut ask: impl AsyncFnMut() -> Option<T>) -> T {
    let begun = Instant::now();
    loop {
        if let Some(answer) = ask().await {
            return answer;
        }
        assert!(begun.elapsed() < STARTS_WITHIN, "{what}: {}", node.last_words(3));
        tokio::time::sleep(PILE_UP / 10).await;
    }
}

/// Waits until a node knows a leader; gives the id that it runs under.
async fn follows(node: &Process) -> u64 {
    until("a node follows a leader", node, async || {
        node.status().await.filter(|status| status.leader_id > 0).map(|status| status.node_id)
    })
    .await
}

/// True where a node whose files are damaged can be told to begin anew from its peers.
pub(crate) fn can_rebuild() -> bool {
    let help = Command::new(launcher::program()).args(["serve", "--help"]).output();
    help.is_ok_and(|help| String::from_utf8_lossy(&help.stdout).contains(REBUILD))
}

/// Flips one bit in the log of a node, sees that the node refuses to start with it, and lets it
/// rebuild itself; from then on it does so without being asked.
pub(crate) async fn rot(node: &Process, dice: &mut ChaCha8Rng) {
    node.kill();
    let chunk = chunks(node).into_iter().next_back().unwrap();
    let file = OpenOptions::new().read(true).write(true).open(&chunk).unwrap();
    // Well before the end: a damaged last record could pass for one that was never finished.
    let at = dice.random_range(0..file.metadata().unwrap().len() / 2);
    let mut byte = [0];
    file.read_exact_at(&mut byte, at).unwrap();
    byte[0] ^= 1 << dice.random_range(0..8);
    file.write_all_at(&byte, at).unwrap();
    refuse(node, &format!("byte {at} of {} is wrong", chunk.display())).await;
    node.start();
}

/// Sees that a node does not start from its data; from then on it rebuilds itself without being asked.
async fn refuse(node: &Process, why: &str) {
    if node.has_word(REBUILD) {
        return;
    }
    let before = node.exits().len();
    node.start();
    let begun = Instant::now();
    while node.exits().len() == before && begun.elapsed() < REFUSES_WITHIN {
        tokio::time::sleep(PILE_UP).await;
    }
    node.kill();
    let refused = node.exits().get(before) == Some(&launcher::DAMAGED);
    assert!(refused, "{why}: {}", node.last_words(3));
    node.add_word(REBUILD);
}

/// Until a rebuilt node has replaced its former self, one more lost disk would end the majority.
async fn all_vote(node: &Process) {
    until("three nodes vote", node, async || {
        let status = node.status().await?;
        let is_member = status.members.iter().any(|member| member.id == status.node_id);
        let votes = status.members.iter().all(|member| member.role != "learner");
        (is_member && votes && status.members.len() == 3).then_some(())
    })
    .await;
}

/// Gives a node an empty disk. It must neither go on under its id nor end one of the others.
pub(crate) async fn lose_disk(cluster: &Cluster, place: u64) {
    let node = cluster.node(place);
    let others = || cluster.others(place).into_iter().map(|id| cluster.node(id).exits().len());
    let before: Vec<usize> = others().collect();
    all_vote(node).await;
    let old = node.status().await.map(|status| status.node_id);
    node.kill();
    std::fs::remove_dir_all(node.data()).unwrap();
    std::fs::create_dir(node.data()).unwrap();
    refuse(node, "an empty disk").await;
    node.start();
    let new = follows(node).await;
    assert_ne!(Some(new), old, "it goes on under the id of the lost disk");
    all_vote(node).await;
    assert!(others().eq(before), "another node has ended: {:?}", cluster.exits());
}
