//! Which data keys the entries of a log hang on, by its files. The log may be in use.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufReader, ErrorKind};
use std::path::Path;

use encryption::Keyring;
use raft_log::codeq::Decode as _;
use raft_log::{RaftLogAction, RaftLogRecord, WALRecord};

use super::codec::{Body, LogTypes};
use super::renewal::chunks;
use crate::types::LogId;

const BUFFER_BYTES: usize = 1 << 20;

/// Bytes of entries by data key; `None` for those that lie open. Purged ones do not count: they are
/// never opened again, although their chunk may stay for a while.
pub(crate) fn keys(dir: &Path) -> io::Result<BTreeMap<Option<u32>, u64>> {
    let mut entries = Vec::new();
    let purged = scan(dir, |id, body| entries.push((id.index, body.key(), body.len())))?;
    let mut found = BTreeMap::new();
    for (_, key, bytes) in entries.into_iter().filter(|entry| Some(entry.0) > purged) {
        *found.entry(key).or_default() += bytes;
    }
    Ok(found)
}

/// Opens the last entry of each data key that the log needs.
pub(crate) fn try_keys(dir: &Path, keyring: Option<&Keyring>) -> io::Result<()> {
    let mut last = BTreeMap::new();
    let purged = scan(dir, |id, body| drop(last.insert(body.key(), (id, body))))?;
    let mut needed = last.into_values().filter(|(id, _)| Some(id.index) > purged);
    needed.try_for_each(|(id, body)| body.open(&id, keyring).map(drop))
}

/// Passes every entry in the files to `each`, and returns the last purged index.
fn scan(dir: &Path, mut each: impl FnMut(LogId, Body)) -> io::Result<Option<u64>> {
    let mut purged = None;
    // A simulated log has no folder.
    let chunks = if dir.is_dir() { chunks(dir)? } else { Vec::new() };
    for chunk in chunks {
        let file = match File::open(&chunk) {
            // Purged meanwhile.
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            file => file?,
        };
        let mut from = BufReader::with_capacity(BUFFER_BYTES, file);
        loop {
            match RaftLogRecord::<LogTypes>::decode(&mut from) {
                Ok(WALRecord::Action(RaftLogAction::Append(key, body))) => each(key.0, body),
                Ok(record) => purged = purged.max(purged_by(&record)),
                // The end, or a record that is just being written.
                Err(error) if error.kind() == ErrorKind::UnexpectedEof => break,
                Err(error) => return Err(error),
            }
        }
    }
    Ok(purged)
}

/// The last purged index, if this record tells it.
pub(super) fn purged_by(record: &RaftLogRecord<LogTypes>) -> Option<u64> {
    match record {
        WALRecord::Action(RaftLogAction::PurgeUpto(key)) => Some(key.0.index),
        WALRecord::Checkpoint(state) => state.purged().map(|key| key.0.index),
        WALRecord::Action(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use encryption::KEY_BYTES;
    use openraft::RaftLogReader as _;
    use openraft::storage::{RaftLogStorage as _, RaftLogStorageExt as _};
    use openraft::vote::RaftLeaderId as _;

    use super::super::check;
    use super::super::store::LogStore;
    use super::*;
    use crate::batch::Batch;
    use crate::config::Config;
    use crate::error::Error;
    use crate::types::{Entry, LeaderId, Payload};

    const SECRET: &str = "somebody who lives here";

    fn keys() -> Vec<(u32, [u8; KEY_BYTES])> {
        vec![(1, [1; KEY_BYTES]), (2, [2; KEY_BYTES])]
    }

    #[expect(clippy::unnecessary_wraps, reason = "as settings have it")]
    fn keyring(current: impl Into<Option<u32>>) -> Option<Keyring> {
        Some(Keyring::new(keys(), current).unwrap())
    }

    fn entry(index: u64) -> Entry {
        let command = Bytes::from(format!("{SECRET} {index:0100}"));
        Entry {
            log_id: LogId::new(LeaderId::new(1, 1), index),
            payload: Payload::Normal(Batch::new(index as i64, [command].iter())),
        }
    }

    async fn append(config: &Config, indexes: std::ops::Range<u64>) {
        let mut log = LogStore::open(config).unwrap();
        log.blocking_append(indexes.map(entry)).await.unwrap();
    }

    async fn read(config: &Config) -> Vec<Entry> {
        let mut reader = LogStore::open(config).unwrap().get_log_reader().await;
        reader.try_get_log_entries(..).await.unwrap()
    }

    fn on_disk(config: &Config) -> Vec<u8> {
        chunks(&config.log_dir()).unwrap().iter().flat_map(|c| std::fs::read(c).unwrap()).collect()
    }

    fn config(dir: &Path) -> Config {
        Config { dir: dir.to_owned(), log_chunk_bytes: 2 << 10, ..Config::default() }
    }

    #[tokio::test]
    async fn a_log_changes_over_and_back_and_every_entry_is_read() {
        let dir = tempfile::tempdir().unwrap();
        let mut config = config(dir.path());
        let mut next = 0;
        // Nobody is told of a key, one seals, another one, and then none.
        for keyring in [None, keyring(1), keyring(2), keyring(None)] {
            config.keyring = keyring;
            append(&config, next..next + 20).await;
            next += 20;
        }
        let wanted: Vec<Entry> = (0..next).map(entry).collect();
        assert_eq!(read(&config).await, wanted);
        let seen = check(&config.log_dir(), config.keyring.as_ref()).unwrap();
        assert_eq!(
            seen.last,
            Some(next - 1),
            "through all {} chunks",
            chunks(&config.log_dir()).unwrap().len()
        );
        let found = super::keys(&config.log_dir()).unwrap();
        assert_eq!(found.keys().copied().collect::<Vec<_>>(), [None, Some(1), Some(2)]);
        assert!(found[&Some(1)] == found[&Some(2)] && found[&None] > found[&Some(1)], "{found:?}");
        let written = on_disk(&config);
        let in_clear = written.windows(SECRET.len()).filter(|w| *w == SECRET.as_bytes()).count();
        assert_eq!(in_clear, 40, "of {next} entries");
    }

    #[tokio::test]
    async fn a_missing_key_is_said_at_the_start_and_is_no_damage() {
        let dir = tempfile::tempdir().unwrap();
        let mut config = config(dir.path());
        config.keyring = keyring(2);
        append(&config, 0..5).await;
        let other = Keyring::new([(1, [1; KEY_BYTES])], 1).unwrap();
        for (keyring, said) in [
            (None, "entry 0 of the log is sealed with key 2: the file with"),
            (
                Some(other),
                "entry 0 of the log is sealed with key 2, which cluster.pem does not have",
            ),
        ] {
            config.keyring = keyring;
            let refused = [
                LogStore::open(&config).map(drop).unwrap_err(),
                check(&config.log_dir(), config.keyring.as_ref()).unwrap_err(),
            ];
            for error in refused {
                let Error::Refused(found) = &error else { panic!("{error}") };
                assert!(found.starts_with(said), "{found}");
            }
        }
    }

    /// The record around it has a checksum, so this is no accident.
    #[tokio::test]
    async fn an_entry_in_the_place_of_another_one_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let mut config = config(dir.path());
        config.keyring = keyring(1);
        append(&config, 0..2).await;
        let chunk = chunks(&config.log_dir()).unwrap().remove(0);
        let whole = std::fs::read(&chunk).unwrap();
        let mut from = &whole[..];
        let mut records = Vec::new();
        while let Ok(record) = RaftLogRecord::<LogTypes>::decode(&mut from) {
            records.push(record);
        }
        let bodies: Vec<_> = records
            .iter()
            .filter_map(|record| match record {
                WALRecord::Action(RaftLogAction::Append(_, body)) => Some(body.clone()),
                _ => None,
            })
            .collect();
        let mut swapped = Vec::new();
        let mut others = bodies.into_iter().rev();
        for record in records {
            use raft_log::codeq::Encode as _;
            let record = match record {
                WALRecord::Action(RaftLogAction::Append(key, _)) => {
                    WALRecord::Action(RaftLogAction::Append(key, others.next().unwrap()))
                }
                other => other,
            };
            record.encode(&mut swapped).unwrap();
        }
        assert_eq!(swapped.len(), whole.len());
        std::fs::write(&chunk, swapped).unwrap();
        let error = check(&config.log_dir(), config.keyring.as_ref()).unwrap_err();
        let Error::Damaged { file, offset: Some(_), what } = &error else { panic!("{error}") };
        assert!(*file == chunk && what.contains("wrong place"), "{error}");
        assert!(LogStore::open(&config).is_err());
    }
}
