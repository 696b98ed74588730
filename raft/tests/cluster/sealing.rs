//! Nodes that seal their disks, beside others that do not.

use std::path::Path;

use bytes::Bytes;
use encryption::{KEY_BYTES, Keyring};
use raft::{Config, Error};

use crate::nodes::{Group, LONG, eventually, settings, start};

const SECRET: &str = "wang-xiulan-440106001";

fn keyring(current: impl Into<Option<u32>>) -> Keyring {
    let keys = (1..=3).map(|number| (number, [number as u8; KEY_BYTES]));
    Keyring::new(keys, current).unwrap()
}

async fn fill(group: &Group, from: u64) {
    let leader = group.leader().await;
    for serial in from..from + 100 {
        let command = Bytes::from(format!("{SECRET}/{serial}"));
        group.raft(leader).propose_within(command, LONG).await.unwrap();
    }
}

/// How often a word stands in the files below a folder, as it is.
fn in_clear(folder: &Path) -> usize {
    let mut count = 0;
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            count += in_clear(&path);
        } else {
            let bytes = std::fs::read(&path).unwrap();
            count += bytes.windows(SECRET.len()).filter(|at| *at == SECRET.as_bytes()).count();
        }
    }
    count
}

fn is_private(folder: &Path) {
    use std::os::unix::fs::PermissionsExt as _;
    assert_eq!(folder.metadata().unwrap().permissions().mode() & 0o077, 0, "{}", folder.display());
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            is_private(&path);
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sealed_and_open_nodes_are_one_group() {
    let sealed = |config: &mut Config| {
        config.keep_entries = 20;
        config.keyring = match config.node_id {
            1 => Some(keyring(1)),
            2 => None,
            other => Some(keyring(other as u32)),
        };
    };
    let mut group = Group::found(sealed).await;
    fill(&group, 0).await;
    let blob = Bytes::from([SECRET.as_bytes(), &vec![7; 200_000]].concat());
    let leader = group.leader().await;
    let id = group.raft(leader).put_blob(blob.clone()).await.unwrap();
    let forged = Bytes::from_static(b"HSEALED\nand so on");
    assert!(matches!(group.raft(leader).put_blob(forged).await, Err(Error::Refused(_))));
    for node in group.nodes.values() {
        node.raft.snapshot_within(LONG).await.unwrap();
    }
    fill(&group, 100).await;
    // They come by snapshot, from whichever node leads.
    for new in [4, 5] {
        let mut config = settings(&group.dir, new);
        config.keyring = (new == 4).then(|| keyring(1));
        let node = start(config).await.unwrap();
        group.raft(leader).add_learner(new, node.member()).await.unwrap();
        group.nodes.insert(new, node);
    }
    group.settle().await;
    for (id_of_node, node) in &group.nodes {
        assert_eq!(node.machine.sum(SECRET), 200);
        let mut found = node.raft.fetch_blob(&id).await.unwrap();
        let mut content = Vec::new();
        std::io::Read::read_to_end(&mut found, &mut content).unwrap();
        assert!(content == blob, "node {id_of_node}");
        is_private(&node.config.dir);
        let is_open = node.config.keyring.is_none();
        assert_eq!(in_clear(&node.config.dir) > 0, is_open, "node {id_of_node}");
    }
    for id in 1..=5 {
        group.stop(id).await;
        let config = &group.down[&id];
        let seen = raft::inspect(config).unwrap();
        assert!(seen.blobs.len() == 1 && seen.state.is_some(), "{seen:?}");
    }
    for id in 1..=5 {
        group.restart(id).await;
    }
    group.settle().await;
    group.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_key_retires_and_a_node_goes_back() {
    let dir = tempfile::tempdir().unwrap();
    let mut config = settings(&dir, 1);
    config.keep_entries = 0;
    config.log_chunk_bytes = 2 << 10;
    let keys = keyring(1);
    config.keyring = Some(keys.clone());
    let mut node = start(config).await.unwrap();
    node.raft.bootstrap([(1, node.member())].into()).await.unwrap();
    let write = async |raft: &raft::Raft, from: u64| {
        for serial in from..from + 60 {
            raft.propose(Bytes::from(format!("{SECRET}/{serial}"))).await.unwrap();
        }
    };
    write(&node.raft, 0).await;
    node.raft.put_blob(Bytes::from_static(b"a model")).await.unwrap();
    node.raft.snapshot_within(LONG).await.unwrap();

    // While it runs: what is new is sealed with the new key, the rest follows.
    keys.replace((1..=3).map(|number| (number, [number as u8; KEY_BYTES])), 2).unwrap();
    write(&node.raft, 60).await;
    let now = node.raft.key_use().await.unwrap();
    assert!(now[&Some(1)].blobs > 0 && now[&Some(1)].snapshots > 0, "{now:?}");
    assert!(now[&Some(2)].log > 0 && now[&Some(2)].snapshots == 0, "{now:?}");
    assert_eq!(node.raft.renew_blob_keys().await.unwrap(), 1);
    assert_eq!(node.raft.renew_blob_keys().await.unwrap(), 0);
    let retired = async |raft: &raft::Raft, key: Option<u32>| {
        for from in (1_000..).step_by(60).take(50) {
            // A chunk goes once it is full and nothing in it is needed.
            write(raft, from + u64::from(key.unwrap_or(9)) * 10_000).await;
            raft.snapshot_within(LONG).await.unwrap();
            if !raft.key_use().await.unwrap().contains_key(&key) {
                return;
            }
        }
        let left = raft.key_use().await.unwrap();
        panic!("{left:?}");
    };
    retired(&node.raft, Some(1)).await;

    // Back: nothing new is sealed, and once nothing hangs on a key the node starts without any.
    keys.replace([(2, [2; KEY_BYTES])], None).unwrap();
    assert_eq!(node.raft.renew_blob_keys().await.unwrap(), 1);
    retired(&node.raft, Some(2)).await;
    let sum = node.machine.sum(SECRET);
    node.raft.shutdown().await.unwrap();
    node = start(Config { keyring: None, ..node.config }).await.unwrap();
    node.raft.linearize().await.unwrap();
    assert_eq!(node.machine.sum(SECRET), sum);
    node.raft.shutdown().await.unwrap();
}

#[tokio::test]
async fn damage_of_sealed_files_is_named_and_a_missing_key_refused() {
    let dir = tempfile::tempdir().unwrap();
    let mut config = settings(&dir, 1);
    config.keyring = Some(keyring(1));
    let node = start(config).await.unwrap();
    node.raft.bootstrap([(1, node.member())].into()).await.unwrap();
    node.raft.propose(Bytes::from(format!("{SECRET}/1"))).await.unwrap();
    node.raft.put_blob(Bytes::from_static(b"a model")).await.unwrap();
    node.raft.snapshot_within(LONG).await.unwrap();
    node.raft.propose(Bytes::from(format!("{SECRET}/2"))).await.unwrap();
    eventually("all is applied", || node.machine.sum(SECRET) == 2).await;
    node.raft.shutdown().await.unwrap();
    let config = node.config;
    for folder in ["log", "snapshots", "blobs"] {
        for entry in std::fs::read_dir(config.dir.join(folder)).unwrap() {
            let path = entry.unwrap().path();
            let whole = std::fs::read(&path).unwrap();
            if whole.is_empty() {
                continue;
            }
            let mut flipped = whole.clone();
            flipped[whole.len() * 3 / 4] ^= 0x10;
            std::fs::write(&path, &flipped).unwrap();
            let found = raft::inspect(&config);
            let Err(Error::Damaged { file, .. }) = found else { panic!("{path:?}: {found:?}") };
            assert_eq!(file, path);
            std::fs::write(&path, &whole).unwrap();
        }
    }
    let without = start(Config { keyring: None, ..config.clone() }).await.err().unwrap();
    assert!(matches!(&without, Error::Refused(said) if said.contains("cluster.pem")), "{without}");
    start(config).await.unwrap().raft.shutdown().await.unwrap();
}
