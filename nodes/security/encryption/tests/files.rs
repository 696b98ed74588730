//! Sealed files: written, read in pieces, damaged, cut and continued.

use std::fs::{self, File};
use std::io::{Read as _, Write as _};
use std::path::{Path, PathBuf};

use encryption::{Error, Growing, KEY_BYTES, Keyring, Reader, Writer, is_sealed, key_of};
use proptest::prelude::*;

const BLOCK: usize = 64 << 10;
const HEAD: usize = 38;
/// A whole block on the disk.
const SEALED: usize = BLOCK + 28;

fn keyring(current: impl Into<Option<u32>>) -> Keyring {
    Keyring::new([(1, [1; KEY_BYTES]), (2, [2; KEY_BYTES])], current).unwrap()
}

fn bytes(count: usize) -> Vec<u8> {
    (0..count).map(|at| (at * 7 % 251) as u8).collect()
}

fn write(path: &Path, content: &[u8], keyring: &Keyring) {
    let mut writer = Writer::new(File::create(path).unwrap(), Some(keyring), "test").unwrap();
    writer.write_all(content).unwrap();
    writer.finish().unwrap();
}

fn open(path: &Path, keyring: Option<&Keyring>) -> std::io::Result<Reader> {
    Reader::open(File::open(path).unwrap(), keyring, "test")
}

fn read(path: &Path, keyring: &Keyring) -> std::io::Result<Vec<u8>> {
    let mut content = Vec::new();
    open(path, Some(keyring))?.read_to_end(&mut content)?;
    Ok(content)
}

fn why(error: std::io::Error) -> Error {
    error.downcast().unwrap()
}

fn damage(outcome: std::io::Result<Vec<u8>>) -> (u64, String) {
    match why(outcome.unwrap_err()) {
        Error::Damaged { offset, what } => (offset, what),
        other => panic!("{other}"),
    }
}

#[test]
fn every_size_comes_back_whole_and_in_pieces() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("file");
    for size in [0, 1, BLOCK - 1, BLOCK, BLOCK + 1, 2 * BLOCK, 3 * BLOCK + 17] {
        let content = bytes(size);
        for current in [None, Some(2)] {
            write(&path, &content, &keyring(current));
            assert_eq!(is_sealed(&fs::read(&path).unwrap()), current.is_some());
            assert_eq!(key_of(&File::open(&path).unwrap()).unwrap(), current);
            assert!(read(&path, &keyring(1)).unwrap() == content, "{size} bytes");
            let reader = open(&path, Some(&keyring(1))).unwrap();
            assert_eq!((reader.size(), reader.key()), (size as u64, current));
            for (at, count) in [(0, 3), (BLOCK - 5, 10), (BLOCK, BLOCK), (size, 4), (7, 2 * BLOCK)]
            {
                let mut piece = vec![0; count];
                let filled = reader.read_at(&mut piece, at as u64).unwrap();
                let wanted = &content[at.min(size)..(at + count).min(size)];
                assert!(piece[..filled] == *wanted, "{count} bytes from {at} of {size}");
            }
        }
    }
}

#[test]
fn what_is_missing_is_said_in_one_line() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("file");
    write(&path, b"content", &keyring(1));
    let said = |keyring: Option<&Keyring>| open(&path, keyring).unwrap_err().to_string();
    assert!(said(None).starts_with("sealed with key 1: the file with the cluster's keys"));
    let other = Keyring::new([(2, [2; KEY_BYTES])], 2).unwrap();
    assert_eq!(said(Some(&other)), "sealed with key 1, which cluster.pem does not have");
    let stranger = Keyring::new([(1, [9; KEY_BYTES])], 1).unwrap();
    assert_eq!(said(Some(&stranger)), "sealed with another key 1 than cluster.pem has");
    let elsewhere = Reader::open(File::open(&path).unwrap(), Some(&keyring(1)), "elsewhere");
    assert!(elsewhere.unwrap_err().to_string().contains("of another file"));
}

#[test]
fn every_damage_is_found_and_has_its_place() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("file");
    write(&path, &bytes(2 * BLOCK + 100), &keyring(1));
    let whole = fs::read(&path).unwrap();
    let starts = [0, HEAD, HEAD + SEALED, HEAD + 2 * SEALED];
    let near = starts.iter().flat_map(|start| *start..start + 40);
    for at in near.chain((0..whole.len()).step_by(4099)).chain([whole.len() - 1]) {
        let mut flipped = whole.clone();
        flipped[at] ^= 0x10;
        fs::write(&path, &flipped).unwrap();
        // A file that does not begin as a sealed one is none.
        if at >= 8 {
            let (offset, what) = damage(read(&path, &keyring(1)));
            let start = starts.iter().rev().find(|start| **start <= at).unwrap();
            assert_eq!(offset, *start as u64, "byte {at}: {what}");
        }
        fs::write(&path, &whole[..at]).unwrap();
        if at >= 8 {
            damage(read(&path, &keyring(1)));
        }
    }
}

#[test]
fn blocks_that_changed_places_are_named() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("file");
    write(&path, &bytes(4 * BLOCK), &keyring(1));
    let whole = fs::read(&path).unwrap();
    let block = |number: usize| HEAD + number * SEALED..HEAD + (number + 1) * SEALED;
    let mut swapped = whole.clone();
    swapped[block(1)].copy_from_slice(&whole[block(2)]);
    swapped[block(2)].copy_from_slice(&whole[block(1)]);
    fs::write(&path, &swapped).unwrap();
    let (offset, what) = damage(read(&path, &keyring(1)));
    assert_eq!((offset, &*what), (block(1).start as u64, "it has block 2 in the place of block 1"));

    // Whole blocks that are missing at the end are missed as well.
    fs::write(&path, &whole[..block(1).end]).unwrap();
    let (offset, what) = damage(read(&path, &keyring(1)));
    assert_eq!((offset, &*what), (block(1).end as u64, "it ends too early"));

    // So is a block of the same place in another file.
    let other = dir.path().join("other");
    write(&other, &bytes(4 * BLOCK), &keyring(1));
    let mut mixed = whole.clone();
    mixed[block(1)].copy_from_slice(&fs::read(&other).unwrap()[block(1)]);
    fs::write(&path, &mixed).unwrap();
    assert_eq!(damage(read(&path, &keyring(1))).0, block(1).start as u64);
}

#[derive(Debug, Clone)]
enum Step {
    Append(usize),
    Cut(usize),
    Read(usize, usize),
    /// The process ends and another one goes on.
    Reopen,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let size = 0..3 * BLOCK;
    let step = prop_oneof![
        4 => size.clone().prop_map(Step::Append),
        2 => size.clone().prop_map(Step::Cut),
        2 => (size, 0..BLOCK + 9).prop_map(|(at, count)| Step::Read(at, count)),
        1 => Just(Step::Reopen),
    ];
    proptest::collection::vec(step, 1..12)
}

fn grow(path: &Path, keyring: &Keyring) -> Growing {
    let file = File::options().create(true).truncate(false).read(true).write(true).open(path);
    Growing::open(file.unwrap(), Some(keyring), "test").unwrap()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]
    #[test]
    fn a_file_goes_on_whatever_was_cut(steps in steps(), is_sealed: bool) {
        let dir = tempfile::tempdir().unwrap();
        let path: PathBuf = dir.path().join("file");
        let keyring = keyring(is_sealed.then_some(1));
        let mut growing = grow(&path, &keyring);
        let mut wanted: Vec<u8> = Vec::new();
        for (serial, step) in steps.into_iter().enumerate() {
            match step {
                Step::Append(count) => {
                    let more: Vec<u8> = bytes(count).iter().map(|b| b ^ serial as u8).collect();
                    growing.append(&more).unwrap();
                    wanted.extend(more);
                }
                Step::Cut(size) => {
                    let size = size.min(wanted.len());
                    prop_assert_eq!(growing.cut(size as u64).unwrap(), size as u64);
                    wanted.truncate(size);
                }
                Step::Read(at, count) => {
                    let mut piece = vec![0; count];
                    let filled = growing.read_at(&mut piece, at as u64).unwrap();
                    let end = (at + count).min(wanted.len());
                    prop_assert!(piece[..filled] == wanted[at.min(wanted.len())..end.max(at.min(wanted.len()))]);
                }
                Step::Reopen => {
                    drop(growing);
                    growing = grow(&path, &keyring);
                    let left = growing.size() as usize;
                    prop_assert!(left <= wanted.len() && wanted.len() - left <= BLOCK);
                    wanted.truncate(left);
                }
            }
            prop_assert_eq!(growing.size(), wanted.len() as u64);
        }
        growing.finish().unwrap();
        prop_assert!(read(&path, &keyring).unwrap() == wanted);
        // One that was finished goes on too.
        let again = grow(&path, &keyring);
        prop_assert!(wanted.len() as u64 - again.size() <= BLOCK as u64);
    }

    #[test]
    fn noise_is_refused_without_a_panic(noise: Vec<u8>) {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        fs::write(&path, [&b"HSEALED\n"[..], &noise].concat()).unwrap();
        prop_assert!(read(&path, &keyring(1)).is_err());
        grow(&path, &keyring(1)).append(&noise).unwrap();
    }
}

#[test]
fn a_file_begins_anew_where_it_would_be_sealed_otherwise() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("file");
    for (before, after) in [(None, Some(1)), (Some(1), Some(2)), (Some(2), None)] {
        fs::write(&path, b"").unwrap();
        let mut growing = grow(&path, &keyring(before));
        growing.append(&bytes(2 * BLOCK + 5)).unwrap();
        drop(growing);
        assert_eq!(grow(&path, &keyring(after)).size(), 0, "{before:?} {after:?}");
    }
}

#[test]
fn a_cut_into_a_damaged_block_takes_all_of_it() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("file");
    let mut growing = grow(&path, &keyring(1));
    growing.append(&bytes(3 * BLOCK)).unwrap();
    let mut damaged = fs::read(&path).unwrap();
    damaged[HEAD + SEALED + 100] ^= 1;
    fs::write(&path, damaged).unwrap();
    assert_eq!(growing.cut(BLOCK as u64 + 50).unwrap(), BLOCK as u64);
    growing.append(&bytes(9)).unwrap();
    growing.finish().unwrap();
    assert!(read(&path, &keyring(1)).unwrap() == [bytes(BLOCK), bytes(9)].concat());
}
