//! A snapshot that is on its way to this node. It stays when the way is cut, and the next transfer
//! of the same snapshot goes on from what is verified.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use encryption::{Growing, Keyring, private_file};

use super::file::{Name, SnapshotFile};
use super::format::DIGEST_BYTES;
use super::walk::{CONTEXT, Raw, Walk};
use crate::blob::hex;
use crate::durable::{SYNC_EVERY_BYTES, renew, sync_part};
use crate::error::damage;
use crate::types::LogId;

const ENDING: &str = "part";
/// Bytes of the digest in the name of a file.
const SHORT_DIGEST_BYTES: usize = 8;

#[derive(Debug)]
pub(crate) struct Partial {
    name: Name,
    raw: Raw<Growing>,
    keyring: Option<Keyring>,
    walk: Walk,
    unsynced_bytes: usize,
    /// What is there may be in memory only: it comes from an earlier run, or a flush of it has failed.
    is_doubtful: bool,
}

impl Partial {
    /// Takes up what is there of this snapshot, or begins it; what is there of others goes.
    pub(super) fn open(dir: &Path, name: Name, keyring: Option<Keyring>) -> io::Result<Self> {
        let path = dir.join(file_name(&name));
        for other in list(dir)? {
            if other != path {
                fs::remove_file(other)?;
            }
        }
        let file =
            private_file().create(true).truncate(false).read(true).write(true).open(&path)?;
        let from = Growing::open(file, keyring.as_ref(), CONTEXT)?;
        let is_doubtful = from.size() > 0;
        let raw = Raw { from, path };
        Ok(Self { name, raw, keyring, walk: Walk::new(), unsynced_bytes: 0, is_doubtful })
    }

    pub(crate) fn name(&self) -> &Name {
        &self.name
    }

    /// Verifies what has come, forgets what is damaged or cut off, and says where to go on.
    pub(crate) fn held(&mut self) -> io::Result<u64> {
        if self.is_doubtful {
            renew(&self.raw.path)?;
            let copy = File::options().read(true).write(true).open(&self.raw.path)?;
            self.raw.from.exchange(copy);
            self.is_doubtful = false;
        }
        loop {
            if let Err(error) = self.walk.advance(&self.raw) {
                if error.kind() != io::ErrorKind::InvalidData {
                    return Err(error);
                }
                tracing::warn!(%error, "a snapshot came in damaged; this part is fetched again");
                if self.walk.verified() + DIGEST_BYTES as u64 >= self.name.size {
                    // Every block fits its checksum and yet the whole is wrong.
                    self.walk = Walk::new();
                }
            }
            let held = self.walk.verified().min(self.name.size);
            if self.raw.from.cut(held)? == held {
                return Ok(held);
            }
            // What was verified ends in a sealed block that is damaged now, and went with it.
            self.walk = Walk::new();
        }
    }

    /// Adds what comes next. Refuses more than the snapshot has.
    pub(crate) fn push(&mut self, bytes: &[u8]) -> io::Result<()> {
        let end = self.raw.size() + bytes.len() as u64;
        if end > self.name.size {
            return Err(io::Error::new(
                io::ErrorKind::InvalidData,
                format!("a snapshot is longer than the {} bytes it said", self.name.size),
            ));
        }
        self.raw.from.append(bytes)?;
        self.unsynced_bytes += bytes.len();
        if self.unsynced_bytes >= SYNC_EVERY_BYTES {
            self.unsynced_bytes = 0;
            self.is_doubtful = true;
            sync_part(self.raw.from.file())?;
            self.is_doubtful = false;
        }
        Ok(())
    }

    pub(crate) fn held_bytes(&self) -> u64 {
        self.raw.size()
    }

    pub(crate) fn is_complete(&self) -> bool {
        self.raw.size() == self.name.size
    }

    /// The whole snapshot, verified and synced. The file goes again with the answer's guard,
    /// unless it was given another name.
    pub(crate) fn finish(mut self) -> io::Result<(SnapshotFile, Leftover)> {
        self.walk.advance(&self.raw)?;
        let head = self.walk.finish(&self.raw)?;
        let Raw { from, path } = self.raw;
        let leftover = Leftover(path.clone());
        from.finish()?.sync_all()?;
        let file = SnapshotFile::new(Raw::open(&path, self.keyring.as_ref())?, head);
        if file.name()? != self.name {
            return Err(damage(&path, 0, "another snapshot than it was said to be"));
        }
        Ok((file, leftover))
    }
}

/// Removes a received file that was not taken over.
#[derive(Debug)]
pub(crate) struct Leftover(PathBuf);

impl Drop for Leftover {
    fn drop(&mut self) {
        // Usually it has another name by now.
        drop(fs::remove_file(&self.0));
    }
}

/// Removes all that is not newer than the current snapshot, and all but the newest.
pub(super) fn tidy(dir: &Path, current: Option<LogId>) -> io::Result<()> {
    let mut newest: Option<PathBuf> = None;
    for path in list(dir)? {
        let index = path.file_name().and_then(|name| index_of(name.to_str()?));
        let stale = current.is_some_and(|id| index.is_none_or(|index| index <= id.index));
        let gone = if stale { Some(path) } else { newest.replace(path) };
        if let Some(path) = gone {
            fs::remove_file(path)?;
        }
    }
    Ok(())
}

/// Begins with the index, so names sort by it.
fn file_name(name: &Name) -> String {
    let index = name.last_log_id.map_or(0, |id| id.index);
    format!("{index:020}-{}.{ENDING}", hex(&name.digest[..SHORT_DIGEST_BYTES]))
}

fn index_of(file_name: &str) -> Option<u64> {
    file_name.split('-').next()?.parse().ok()
}

fn list(dir: &Path) -> io::Result<Vec<PathBuf>> {
    super::folder::list(dir, ENDING)
}

#[cfg(test)]
mod tests {
    use super::super::file::{Head, write};
    use super::*;

    #[expect(clippy::unnecessary_wraps, reason = "as settings have it")]
    fn keyring() -> Option<Keyring> {
        Some(Keyring::new([(1, [7; encryption::KEY_BYTES])], 1).unwrap())
    }

    /// A snapshot of three blocks that do not compress.
    fn snapshot(dir: &Path, seed: u64) -> SnapshotFile {
        let head = Head::default();
        let mut noise = seed;
        let state: Vec<u8> = (0..3 << 20)
            .map(|_| {
                noise ^= noise << 13;
                noise ^= noise >> 7;
                noise ^= noise << 17;
                noise as u8
            })
            .collect();
        let draft = write(dir, None, &head, Box::new(move |to| to.write_all(&state))).unwrap();
        let path = dir.join(format!("{seed}.snapshot"));
        draft.keep(&path).unwrap();
        SnapshotFile::verify(&path, None).unwrap()
    }

    /// As they go over the way.
    fn bytes(file: &SnapshotFile) -> Vec<u8> {
        let mut bytes = vec![0; file.size() as usize];
        assert_eq!(file.read_at(&mut bytes, 0).unwrap(), bytes.len());
        bytes
    }

    #[test]
    fn a_transfer_goes_on_from_the_last_whole_block_in_this_run_and_the_next() {
        for keyring in [None, keyring()] {
            let dir = tempfile::tempdir().unwrap();
            let from = snapshot(dir.path(), 5);
            let whole = bytes(&from);
            let open = || Partial::open(dir.path(), from.name().unwrap(), keyring.clone()).unwrap();
            let mut partial = open();
            assert_eq!(partial.held().unwrap(), 0);
            partial.push(&whole[..2_500_000]).unwrap();
            let held = partial.held().unwrap();
            assert!((2 << 20..2_500_000).contains(&(held as usize)), "{held}");
            partial.push(&whole[held as usize..2_600_000]).unwrap();
            drop(partial);

            let mut partial = open();
            assert_eq!(partial.held().unwrap(), held);
            partial.push(&whole[held as usize..]).unwrap();
            assert!(partial.is_complete());
            let (file, leftover) = partial.finish().unwrap();
            assert!(bytes(&file) == whole);
            let on_disk = fs::read(file.path()).unwrap();
            assert_eq!(on_disk == whole, keyring.is_none(), "each node seals for itself");
            let mut state = Vec::new();
            file.unpack(|from| from.read_to_end(&mut state).map(drop)).unwrap();
            assert_eq!(state.len(), 3 << 20);
            drop(leftover);
            assert!(list(dir.path()).unwrap().is_empty());
        }
    }

    #[test]
    fn a_sealed_block_that_is_damaged_on_the_disk_is_fetched_again() {
        let dir = tempfile::tempdir().unwrap();
        let from = snapshot(dir.path(), 5);
        let whole = bytes(&from);
        let mut partial = Partial::open(dir.path(), from.name().unwrap(), keyring()).unwrap();
        partial.push(&whole[..2_500_000]).unwrap();
        let held = partial.held().unwrap();
        partial.push(&whole[held as usize..3_000_000]).unwrap();
        // In the sealed block in which the verified part ends: behind a head of 38 bytes, each block has 28
        // bytes more than its 64 KiB, 12 of them in front.
        let damaged = held as usize + (held as usize >> 16) * 28 + 38 + 12;
        let mut on_disk = fs::read(&partial.raw.path).unwrap();
        on_disk[damaged] ^= 1;
        fs::write(&partial.raw.path, on_disk).unwrap();
        let less = partial.held().unwrap();
        assert!((1 << 20..held).contains(&less), "{less} of {held}");
        partial.push(&whole[less as usize..]).unwrap();
        assert!(bytes(&partial.finish().unwrap().0) == whole);
    }

    #[test]
    fn what_came_in_an_earlier_run_is_written_anew() {
        use std::os::unix::fs::MetadataExt as _;
        let dir = tempfile::tempdir().unwrap();
        let from = snapshot(dir.path(), 5);
        let whole = bytes(&from);
        let mut partial = Partial::open(dir.path(), from.name().unwrap(), None).unwrap();
        partial.push(&whole[..2_500_000]).unwrap();
        let before = partial.raw.from.file().metadata().unwrap().ino();
        // The file stays open here, so that no other one gets its number.
        let mut later = Partial::open(dir.path(), from.name().unwrap(), None).unwrap();
        let held = later.held().unwrap();
        assert_ne!(later.raw.from.file().metadata().unwrap().ino(), before);
        later.push(&whole[held as usize..]).unwrap();
        assert!(bytes(&later.finish().unwrap().0) == whole);
    }

    #[test]
    fn a_byte_that_arrives_wrong_costs_one_block() {
        let dir = tempfile::tempdir().unwrap();
        let from = snapshot(dir.path(), 5);
        let mut whole = bytes(&from);
        whole[2_000_000] ^= 1;
        let mut partial = Partial::open(dir.path(), from.name().unwrap(), None).unwrap();
        partial.push(&whole).unwrap();
        let held = partial.held().unwrap();
        assert!((1 << 20..2_000_000).contains(&(held as usize)), "{held}");
        whole[2_000_000] ^= 1;
        partial.push(&whole[held as usize..]).unwrap();
        partial.finish().unwrap();
    }

    #[test]
    fn another_snapshot_starts_anew_and_too_much_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let (one, other) = (snapshot(dir.path(), 5), snapshot(dir.path(), 6));
        let mut partial = Partial::open(dir.path(), one.name().unwrap(), None).unwrap();
        partial.push(&bytes(&one)[..2_500_000]).unwrap();
        let mut partial = Partial::open(dir.path(), other.name().unwrap(), None).unwrap();
        assert_eq!(partial.held().unwrap(), 0);
        assert_eq!(list(dir.path()).unwrap().len(), 1);
        partial.push(&bytes(&other)).unwrap();
        assert_eq!(partial.push(b"x").unwrap_err().kind(), io::ErrorKind::InvalidData);
    }

    #[test]
    fn what_is_stale_goes() {
        let dir = tempfile::tempdir().unwrap();
        let part = |index: u64| dir.path().join(format!("{index:020}-0011223344556677.{ENDING}"));
        for index in [3, 7, 9] {
            fs::write(part(index), b"x").unwrap();
        }
        fs::write(dir.path().join("noise.part"), b"x").unwrap();
        let id = |index| {
            use openraft::vote::RaftLeaderId as _;
            LogId::new(crate::types::LeaderId::new(1, 1), index)
        };
        tidy(dir.path(), Some(id(5))).unwrap();
        assert_eq!(list(dir.path()).unwrap(), [part(9)]);
        tidy(dir.path(), Some(id(9))).unwrap();
        assert!(list(dir.path()).unwrap().is_empty());
    }
}
