//! Free disk space, and which commands it still allows.
//!
//! A node that cannot write its log ends. So commands are refused before that: usual ones below the
//! reserve, urgent ones below a small floor.

use std::cmp::Reverse;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;

use crate::error::Error;

const LOOK_EVERY: Duration = Duration::from_secs(1);
/// Below this nothing is taken; what is left is for votes and for entries already on their way.
pub const DISK_FLOOR_BYTES: u64 = 16 << 20;
/// The warning begins a fifth of the disk above the reserve, but at most so far above it.
const WARNING_BYTES_MAX: u64 = 4 << 30;
/// A snapshot checks the free space each time it has written so much.
const CHECK_BYTES: usize = 4 << 20;

/// From best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DiskState {
    Ok,
    /// Everything is taken, and the operator is warned.
    Low,
    /// Only urgent commands are taken.
    Reserve,
    /// Nothing is taken.
    Full,
}

impl DiskState {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Low => "low",
            Self::Reserve => "reserve",
            Self::Full => "full",
        }
    }
}

/// The file system under a node's folder, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Disk {
    pub free: u64,
    /// Used and free together, without blocks that this process may not use.
    pub size: u64,
    pub reserve: u64,
}

impl Disk {
    fn measure(dir: &Path, reserve: u64) -> io::Result<Self> {
        let stat = rustix::fs::statvfs(dir)?;
        let free = stat.f_bavail.saturating_mul(stat.f_frsize);
        let used = stat.f_blocks.saturating_sub(stat.f_bfree).saturating_mul(stat.f_frsize);
        Ok(Self { free, size: used.saturating_add(free), reserve })
    }

    pub fn state(&self) -> DiskState {
        if self.free < self.reserve.min(DISK_FLOOR_BYTES) {
            DiskState::Full
        } else if self.free < self.reserve {
            DiskState::Reserve
        } else if self.free - self.reserve < (self.size / 5).min(WARNING_BYTES_MAX) {
            DiskState::Low
        } else {
            DiskState::Ok
        }
    }

    /// The answer to a command that this disk has no room for.
    pub fn refusal(&self) -> Error {
        Error::DiskFull { free_bytes: self.free, reserve_bytes: self.reserve }
    }
}

/// The fullest disk of the majority with the most room. `answering` has the voters that are up, with
/// `None` for a disk that is not known, which is assumed to have room.
pub(crate) fn of_majority(mut answering: Vec<Option<Disk>>, voters: usize) -> Option<Disk> {
    answering.sort_by_key(|disk| disk.map(|disk| (disk.state(), Reverse(disk.free))));
    answering.get(voters / 2).copied().flatten()
}

/// What is free, as last seen.
#[derive(Debug)]
pub(crate) struct Space {
    dir: PathBuf,
    reserve_bytes: u64,
    own: Mutex<Option<Disk>>,
    /// See [`of_majority`]; the roll call keeps it up to date.
    pub(crate) majority: Mutex<Option<Disk>>,
}

impl Space {
    pub(crate) fn new(dir: PathBuf, reserve_bytes: u64) -> Self {
        let space = Self { dir, reserve_bytes, own: Mutex::default(), majority: Mutex::default() };
        space.look();
        space
    }

    pub(crate) fn disk(&self) -> Option<Disk> {
        *self.own.lock()
    }

    /// This node's disk, if less than the reserve is free.
    pub(crate) fn shortage(&self) -> Option<Disk> {
        self.disk().filter(|disk| disk.state() >= DiskState::Reserve)
    }

    fn look(&self) {
        // The host's free space must not get into a simulation's messages.
        if cfg!(feature = "sim") && self.reserve_bytes == 0 {
            return;
        }
        match Disk::measure(&self.dir, self.reserve_bytes) {
            Ok(disk) => *self.own.lock() = Some(disk),
            Err(error) => tracing::warn!(%error, "cannot see how full the disk is"),
        }
    }
}

pub(crate) async fn watch(space: Arc<Space>, mut stop: watch::Receiver<bool>) {
    let mut logged = DiskState::Ok;
    loop {
        tokio::select! {
            _ = stop.wait_for(|stop| *stop) => return,
            () = tokio::time::sleep(LOOK_EVERY) => {}
        }
        let looking = space.clone();
        if crate::blocking::spawn_blocking(move || looking.look()).await.is_err() {
            return;
        }
        if let Some(disk) = space.disk().filter(|disk| disk.state() != logged) {
            logged = disk.state();
            tracing::warn!(free_bytes = disk.free, state = logged.as_str(), "disk space");
        }
    }
}

/// A writer that fails before the disk is full, so that a snapshot cannot take the log's last room.
pub(crate) struct SpaceGuard<'a> {
    to: &'a mut dyn Write,
    dir: &'a Path,
    unchecked: usize,
}

impl<'a> SpaceGuard<'a> {
    pub(crate) fn new(to: &'a mut dyn Write, dir: &'a Path) -> Self {
        Self { to, dir, unchecked: 0 }
    }
}

impl Write for SpaceGuard<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.unchecked >= CHECK_BYTES {
            self.unchecked = 0;
            if Disk::measure(self.dir, 0).is_ok_and(|disk| disk.free < 2 * DISK_FLOOR_BYTES) {
                return Err(io::ErrorKind::StorageFull.into());
            }
        }
        let written = self.to.write(&bytes[..bytes.len().min(CHECK_BYTES)])?;
        self.unchecked += written;
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.to.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn disk(free_mib: u64) -> Disk {
        Disk { free: free_mib << 20, size: 100 << 30, reserve: 256 << 20 }
    }

    #[test]
    fn the_warning_comes_before_the_reserve_and_the_reserve_before_the_floor() {
        let states = [4_352, 4_351, 256, 255, 16, 15].map(|free| disk(free).state().as_str());
        assert_eq!(states, ["ok", "low", "low", "reserve", "reserve", "full"]);
        assert_eq!(Disk { size: 500 << 20, ..disk(400) }.state(), DiskState::Ok);
    }

    #[test]
    fn a_majority_needs_room() {
        let [roomy, short, full] = [9_000, 200, 1].map(|free| Some(disk(free)));
        assert_eq!(of_majority(vec![full, roomy, roomy], 3), roomy);
        assert_eq!(of_majority(vec![full, roomy, short], 3), short);
        assert_eq!(of_majority(vec![full, roomy], 3), full, "the third is down");
        assert_eq!(of_majority(vec![full, None, None], 3), None);
        assert_eq!(of_majority(vec![short], 1), short);
    }
}
