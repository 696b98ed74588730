//! openraft's own tests of a log store and a state machine, run on ours.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use encryption::Keyring;
use openraft::StorageError;
use openraft::testing::log::{StoreBuilder, Suite};
use tempfile::TempDir;
use tokio::sync::watch;

use crate::adapter::{Adapter, Progress};
use crate::config::Config;
use crate::handle::Raft;
use crate::log::LogStore;
use crate::machine::{Frozen, Position, StateMachine};
use crate::member::Member;
use crate::snapshot::Folder;
use crate::types::Types;

pub(crate) struct Nothing;

impl StateMachine for Nothing {
    fn apply(&self, _at: Position, commands: &[Bytes]) -> Vec<Bytes> {
        commands.to_vec()
    }

    fn freeze(&self) -> Frozen {
        Box::new(|to: &mut dyn Write| to.write_all(b"nothing"))
    }

    fn restore(&self, _at: Position, from: &mut dyn Read) -> std::io::Result<()> {
        std::io::copy(from, &mut std::io::sink()).map(drop)
    }
}

/// Three nodes that have committed a command.
pub(crate) async fn found(dir: &TempDir, config: &Config) -> BTreeMap<u64, Raft> {
    let mut nodes = BTreeMap::new();
    for node_id in 1..=3 {
        let config =
            Config { node_id, dir: dir.path().join(node_id.to_string()), ..config.clone() };
        nodes.insert(node_id, Raft::start(config, Arc::new(Nothing)).await.unwrap());
    }
    let member = |raft: &Raft| Member::new(raft.local_addr().to_string());
    let members = nodes.iter().map(|(id, raft)| (*id, member(raft))).collect();
    nodes[&1].bootstrap(members).await.unwrap();
    nodes[&1].propose_within(Bytes::from_static(b"a"), Duration::from_secs(20)).await.unwrap();
    nodes
}

/// With or without a key for the disk.
struct Builder(Option<Keyring>);

impl StoreBuilder<Types, LogStore, Adapter, TempDir> for Builder {
    async fn build(&self) -> Result<(TempDir, LogStore, Adapter), StorageError<Types>> {
        let dir = tempfile::tempdir().unwrap();
        let config = Config {
            dir: dir.path().to_owned(),
            // Several chunks even in a small test.
            log_chunk_bytes: 512,
            keyring: self.0.clone(),
            ..Config::default()
        };
        let log = LogStore::open(&config).unwrap();
        let (folder, current) = Folder::open(config.snapshot_dir(), config.keyring).unwrap();
        let (_, stop) = watch::channel(false);
        let adapter = Adapter::new(
            Arc::new(Nothing),
            folder,
            current,
            Arc::new(Progress::new(&Config::default())),
            stop,
        );
        Ok((dir, log, adapter))
    }
}

#[tokio::test]
async fn the_store_passes_the_suite_of_openraft() {
    for keyring in [None, Some(Keyring::new([(1, [1; encryption::KEY_BYTES])], 1).unwrap())] {
        let suite = Suite::test_all(Builder(keyring));
        #[cfg(feature = "sim")]
        let suite = crate::sim::seeded(1, suite);
        suite.await.unwrap();
    }
}
