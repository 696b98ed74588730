//! Finds damaged blocks of the file, by reading all of it slowly and at once after a statement has met one.
//!
//! It reads past DuckDB, whose buffers would hide what has happened on the disk.

use std::{
    collections::BTreeSet,
    fs::File,
    io,
    os::unix::fs::FileExt as _,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use super::{
    Warehouse,
    open::{Database, one_line},
    shrink::{HEADER_BYTES, used_blocks},
};
use crate::Error;

const BLOCK_BYTES: u64 = 256 << 10;
/// With [`STEP_PAUSE`], 4 MiB a second.
const STEP_BLOCKS: u64 = 4;
const STEP_PAUSE: Duration = Duration::from_millis(250);
/// The pause between two rounds is so many times as long as the first took, within these bounds.
const PAUSE_BY_ROUND: u32 = 10;
const PAUSE_MIN: Duration = Duration::from_secs(10);
const PAUSE_MAX: Duration = Duration::from_hours(24);
/// How DuckDB's error for a wrong checksum begins.
const CORRUPT: &str = "Corrupt database file";

/// A call has failed on a wrong checksum. Only the scrub decides, because a statement can put any text into an error.
static IS_SUSPECTED: AtomicBool = AtomicBool::new(false);

pub(super) fn note_failure(error: &Error) {
    if matches!(error, Error::Internal(text) if text.contains(CORRUPT)) {
        IS_SUSPECTED.store(true, Ordering::Release);
    }
}

/// Returns once a block that is in use has a wrong checksum. [`Warehouse::damage`] says so from then on.
pub async fn scrub(warehouse: &Arc<Warehouse>) -> &str {
    // Free blocks hold anything. Telling them from used ones is costly, so it is done only for new ones.
    let (mut free, mut is_urgent) = (BTreeSet::new(), false);
    loop {
        let begun = Instant::now();
        let outcome = match mismatched(warehouse, is_urgent).await {
            Ok(blocks) if blocks.is_subset(&free) => Ok(None),
            Ok(blocks) => {
                let suspects: Vec<u64> = blocks.iter().copied().collect();
                let found = call(warehouse, move |it| it.find_damage(&suspects)).await;
                found.inspect(|_| free = blocks)
            }
            Err(error) => Err(error),
        };
        let pause = match outcome {
            Ok(Some(damage)) => return warehouse.damage.get_or_init(|| damage),
            Ok(None) => (begun.elapsed() * PAUSE_BY_ROUND).clamp(PAUSE_MIN, PAUSE_MAX),
            Err(error) => {
                tracing::debug!(%error, "the warehouse's file was not checked; trying again");
                PAUSE_MIN
            }
        };
        let paused = Instant::now();
        while paused.elapsed() < pause && !IS_SUSPECTED.load(Ordering::Acquire) {
            tokio::time::sleep(STEP_PAUSE).await;
        }
        is_urgent = IS_SUSPECTED.swap(false, Ordering::AcqRel);
        if is_urgent {
            free.clear();
        }
    }
}

/// One round over the file.
async fn mismatched(warehouse: &Arc<Warehouse>, is_urgent: bool) -> Result<BTreeSet<u64>, Error> {
    let (mut all, mut first) = (BTreeSet::new(), 0);
    while let Some(blocks) = call(warehouse, move |it| it.mismatched_blocks(first)).await? {
        all.extend(blocks);
        first += STEP_BLOCKS;
        if !is_urgent && !IS_SUSPECTED.load(Ordering::Acquire) {
            tokio::time::sleep(STEP_PAUSE).await;
        }
    }
    Ok(all)
}

async fn call<T: Send + 'static>(
    warehouse: &Arc<Warehouse>,
    work: impl FnOnce(&Warehouse) -> Result<T, Error> + Send + 'static,
) -> Result<T, Error> {
    let warehouse = Arc::clone(warehouse);
    let done = tokio::task::spawn_blocking(move || work(&warehouse)).await;
    done.map_err(|error| Error::Internal(error.to_string()))?
}

impl Database {
    /// Which of a step's blocks have a wrong checksum; `None` behind the last. They may be free, or being written.
    pub(super) fn mismatched_blocks(&self, first: u64) -> Result<Option<Vec<u64>>, Error> {
        let read = self.hold.with_file(|file| {
            let count = file.metadata()?.len().saturating_sub(HEADER_BYTES) / BLOCK_BYTES;
            let step = first..count.min(first + STEP_BLOCKS);
            Ok((first < count).then(|| step.filter(|block| !is_intact(file, *block)).collect()))
        });
        read.map_err(|error| self.unreadable(&error))
    }

    /// Describes the first of these blocks that is in use and has a wrong checksum. Recording waits meanwhile.
    pub(super) fn find_damage(&self, suspects: &[u64]) -> Result<Option<String>, Error> {
        // Only the writer allocates blocks, and after a checkpoint it has written all of them.
        let writer = self.writer.lock();
        let listed = writer.checkpoint().and_then(|is_written| {
            if !is_written {
                return Err(Error::Unavailable("a query holds up the checkpoint".to_owned()));
            }
            used_blocks(&writer.connection).map_err(|error| Error::Internal(one_line(&error)))
        });
        let used = match listed {
            Err(Error::Internal(text)) if text.contains(CORRUPT) => return Ok(Some(text)),
            other => other?,
        };
        let mut in_use = suspects.iter().filter(|block| used.contains(*block));
        let damaged = self.hold.with_file(|file| Ok(in_use.find(|it| !is_intact(file, **it))));
        let damaged = damaged.map_err(|error| self.unreadable(&error))?;
        Ok(damaged.map(|block| format!("block {block} does not match its checksum")))
    }

    fn unreadable(&self, error: &io::Error) -> Error {
        Error::Internal(format!("{}: {error}", self.file.display()))
    }
}

/// In DuckDB's format a block begins with a checksum of its other 64-bit words. One that cannot be read is not intact.
fn is_intact(file: &File, block: u64) -> bool {
    const SEED: u64 = 5381;
    const FACTOR: u64 = 0xbf58_476d_1ce4_e5b9;
    let mut bytes = vec![0; BLOCK_BYTES as usize];
    let is_read = file.read_exact_at(&mut bytes, HEADER_BYTES + block * BLOCK_BYTES).is_ok();
    let mut words = bytes.as_chunks::<8>().0.iter().map(|word| u64::from_le_bytes(*word));
    is_read && words.next() == Some(words.fold(SEED, |sum, word| sum ^ word.wrapping_mul(FACTOR)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Settings, WAREHOUSE_FILE};

    #[tokio::test]
    async fn a_damaged_block_is_found_and_a_free_one_is_no_damage() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join(WAREHOUSE_FILE);
        let warehouse = Arc::new(Warehouse::open(&path, Settings::default()).unwrap());
        let writer = || warehouse.local().unwrap().writer.lock();
        let fill = "INSERT INTO served_score (entity, log_index) SELECT md5(range::VARCHAR), range FROM range(130000); \
                    CHECKPOINT; DELETE FROM served_score WHERE log_index < 125000";
        writer().connection.execute_batch(fill).unwrap();
        warehouse.compact_tables().unwrap();
        assert!(warehouse.release_free_blocks().unwrap());
        let holes = Vec::from_iter(mismatched(&warehouse, true).await.unwrap());
        assert!(!holes.is_empty());
        assert_eq!(warehouse.find_damage(&holes).unwrap(), None);

        // A block of rows: a checkpoint writes those of the metadata anew, from memory.
        let of_rows = "SELECT max(block_id)::UBIGINT FROM pragma_storage_info('served_score')";
        let block: u64 = writer().connection.query_row(of_rows, [], |row| row.get(0)).unwrap();
        let file = File::options().write(true).open(&path).unwrap();
        file.write_all_at(&[0xa5; 16], HEADER_BYTES + block * BLOCK_BYTES + 5000).unwrap();
        note_failure(&Error::Internal(CORRUPT.to_owned()));
        let found = tokio::time::timeout(Duration::from_mins(1), scrub(&warehouse)).await;
        assert_eq!(found.unwrap(), format!("block {block} does not match its checksum"));
        assert!(warehouse.damage().is_some());
    }
}
