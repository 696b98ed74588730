//! The logs of every release replay to the snapshots that its own program wrote, byte for byte.
//!
//! Each stopped cluster in `nodes/testing/released` has its whole log, and a snapshot on each node. The files are
//! read here without `raft`, whose formats have tests of their own.

use schema::At;
use state::{Command, Level, State};
use std::collections::BTreeMap;

struct Entry {
    at: At,
    commands: Vec<Vec<u8>>,
}

struct Cluster {
    log: Vec<Entry>,
    snapshots: Vec<Vec<u8>>,
}

fn take<'a>(bytes: &mut &'a [u8], count: usize) -> &'a [u8] {
    bytes.split_off(..count).unwrap()
}

fn array<const N: usize>(bytes: &mut &[u8]) -> [u8; N] {
    take(bytes, N).try_into().unwrap()
}

/// The files of a tar archive, by name.
fn files(mut archive: &[u8]) -> BTreeMap<&str, &[u8]> {
    let mut files = BTreeMap::new();
    while archive[0] != 0 {
        let head = take(&mut archive, 512);
        let name = str::from_utf8(&head[..100]).unwrap().trim_end_matches('\0');
        let size = usize::from_str_radix(str::from_utf8(&head[124..135]).unwrap(), 8).unwrap();
        files.insert(name, &take(&mut archive, size.next_multiple_of(512))[..size]);
    }
    files
}

fn state_in(mut snapshot: &[u8]) -> Vec<u8> {
    let file = &mut snapshot;
    assert_eq!(take(file, 5), b"HSNP\x02");
    let head = u32::from_le_bytes(array(file)) as usize;
    take(file, 4 + head);
    let mut state = Vec::new();
    while let length @ 1.. = u32::from_le_bytes(array(file)) as usize {
        state.extend(zstd::decode_all(&take(file, 4 + length)[4..]).unwrap());
    }
    state
}

fn entries_in(mut log: &[u8]) -> Vec<Entry> {
    const VOTE: u32 = 0;
    const APPEND: u32 = 1;
    const COMMIT: u32 = 2;
    let (file, mut entries) = (&mut log, Vec::new());
    // The record of an empty log.
    take(file, 18);
    while !file.is_empty() {
        let kind = u32::from_be_bytes(array(file));
        let fixed = match kind {
            VOTE => 17,
            APPEND | COMMIT => 24,
            other => panic!("a record of kind {other}"),
        };
        let mut id = take(file, fixed);
        if kind == APPEND {
            let [term, _, index] = [(); 3].map(|()| u64::from_be_bytes(array(&mut id)));
            let has_commands = array(file) == [1, 1];
            let length = u32::from_be_bytes(array(file)) as usize;
            let batch = &mut &take(file, 4 + length)[4..];
            if has_commands {
                take(batch, 1);
                let time_us = i64::from_le_bytes(array(batch));
                let commands = (0..u32::from_le_bytes(array(batch))).map(|_| {
                    let length = u32::from_le_bytes(array(batch)) as usize;
                    take(batch, length).to_vec()
                });
                entries
                    .push(Entry { at: At { index, term, time_us }, commands: commands.collect() });
            }
        }
        // The checksum.
        take(file, 8);
    }
    entries
}

fn cluster(commit: &str) -> Cluster {
    let path = format!("{}/../testing/released/{commit}/nodes.tar.zst", env!("CARGO_MANIFEST_DIR"));
    let archive = zstd::decode_all(std::fs::File::open(path).unwrap()).unwrap();
    let files = files(&archive);
    let under = |folder: &'static str| {
        let found = files.iter().filter(move |(name, it)| name.contains(folder) && !it.is_empty());
        found.map(|(_, bytes)| *bytes)
    };
    let log = entries_in(under("node1/raft/log/").next().unwrap());
    Cluster { log, snapshots: under("/raft/snapshots/").map(state_in).collect() }
}

fn open(mut bytes: &[u8]) -> State {
    State::from_reader(&mut bytes).unwrap()
}

/// Applies the entries that the state lacks, up to an index.
fn replay(state: &mut State, log: &[Entry], last: u64) {
    let wanted = state.applied() + 1..=last;
    for entry in log.iter().filter(|it| wanted.contains(&it.at.index)) {
        state.apply(entry.at, &entry.commands).unwrap();
    }
}

fn assert_same(state: &State, expected: &[u8], what: &str) {
    let bytes = state.to_bytes().unwrap();
    let at = bytes.iter().zip(expected).take_while(|(one, other)| one == other).count();
    let before = String::from_utf8_lossy(&bytes[at.saturating_sub(60)..at]);
    assert!(bytes == expected, "{what} differs at byte {at}, after {before:?}");
}

fn check(commit: &str, level: Level) {
    let Cluster { log, snapshots } = cluster(commit);
    assert_eq!(snapshots.len(), 3);
    let mut whole = State::new();
    replay(&mut whole, &log, u64::MAX);
    assert_eq!(whole.level(), level);
    let end = whole.to_bytes().unwrap();
    for snapshot in &snapshots {
        let (mut restored, mut replayed) = (open(snapshot), State::new());
        assert_same(&restored, snapshot, "the snapshot, written again,");
        replay(&mut replayed, &log, restored.applied());
        assert_same(&replayed, snapshot, "the replayed log");
        replay(&mut restored, &log, u64::MAX);
        assert_same(&restored, &end, "the snapshot with the rest of the log");
    }
    for level in [Level::V1, Level::NEWEST] {
        let mut restored = open(&whole.to_bytes().unwrap());
        let at = At { index: whole.applied() + 1, term: 9, time_us: whole.clock_us() + 1 };
        for state in [&mut whole, &mut restored] {
            state.apply(at, &[Command::AgreeOn(level).encode()]).unwrap();
        }
        let upgraded = whole.to_bytes().unwrap();
        assert_same(&restored, &upgraded, "a node that restarted before the upgrade");
        assert_same(&open(&upgraded), &upgraded, "the upgraded snapshot, written again,");
    }
}

#[test]
fn the_log_of_a796ad9_replays_to_its_snapshots() {
    check("a796ad9", Level::FIRST);
}

#[test]
fn the_log_of_5e8836c_replays_to_its_snapshots() {
    check("5e8836c", Level::DIGESTS);
}

#[test]
fn the_log_of_4d47a23b_replays_to_its_snapshots() {
    check("4d47a23b", Level::CITY);
}

#[test]
fn the_log_of_e0ef926e_replays_to_its_snapshots() {
    check("e0ef926e", Level::ATTRIBUTION);
}

#[test]
fn the_log_of_1_1_replays_to_its_snapshots() {
    check("0eb85b17", Level::V1);
}

#[test]
fn the_commands_of_1_1_are_written_as_it_wrote_them() {
    for Entry { at, commands } in cluster("0eb85b17").log {
        for bytes in commands {
            let again = Level::V1.with_texts(|| Command::decode(&bytes).unwrap().encode());
            assert!(again == bytes, "entry {}, which begins {:?}", at.index, bytes.get(..24));
        }
    }
}

#[test]
fn a_payout_after_a_snapshot_replays_to_what_the_release_stored() {
    let is_payout = |bytes: &Vec<u8>| match Command::decode(bytes).unwrap() {
        Command::Once { command, .. } => matches!(*command, Command::StepPayout(_)),
        command => matches!(command, Command::StepPayout(_)),
    };
    for commit in ["5e8836c", "4d47a23b", "e0ef926e", "0eb85b17"] {
        let Cluster { log, snapshots } = cluster(commit);
        let first = log.iter().find(|it| it.commands.iter().any(is_payout)).unwrap();
        let mut earlier = State::new();
        replay(&mut earlier, &log, first.at.index - 1);
        let mut restored = open(&earlier.to_bytes().unwrap());
        assert_eq!(restored.subsidies().payouts.batches().count(), 0);
        replay(&mut restored, &log, open(&snapshots[0]).applied());
        assert_eq!(restored.subsidies().payouts.batches().count(), 1);
        assert_same(&restored, &snapshots[0], commit);
    }
}
