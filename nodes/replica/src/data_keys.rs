//! Follows the data keys in `cluster.pem` while the node runs, and moves its data to the newest.

use crate::Replica;
use encryption::{Keyring, frame_key};
use registers::identities::RootSecret;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const POLL: Duration = Duration::from_secs(1);
const RETRY_MAX: Duration = Duration::from_mins(10);
const SNAPSHOT_WITHIN: Duration = Duration::from_mins(10);
/// How long old entries are kept for a follower or the archive that lacks them.
const COPIED_WITHIN: Duration = Duration::from_mins(5);

/// What this node could not open without each data key. Reads the whole log.
#[macros::boxed]
pub async fn needs(replica: &Replica) -> Result<BTreeMap<u32, Vec<&'static str>>, raft::Error> {
    let mut needs: BTreeMap<u32, Vec<&'static str>> = BTreeMap::new();
    for (key, used) in replica.raft().key_use().await? {
        let parts =
            [("log", used.log), ("snapshot", used.snapshots), ("model packages", used.blobs)];
        if let Some(key) = key {
            needs.entry(key).or_default().extend(parts.iter().filter(|it| it.1 > 0).map(|it| it.0));
        }
    }
    let own = replica.settings().data_keys.as_ref().map_or_default(Keyring::numbers);
    if let Some(RootSecret::Wrapped(frames)) =
        replica.machine().read().registers().identities.root()
    {
        let wrapping = frames.iter().filter_map(|frame| frame_key(frame));
        if let Some(key) = wrapping.filter(|key| own.contains(key)).max() {
            needs.entry(key).or_default().push("identity vault");
        }
    }
    Ok(needs)
}

/// Runs as long as the node. `read` gives the keys that are in the file now. A key that has left the file stays
/// in memory until nothing needs it.
pub async fn follow(
    replica: Arc<Replica>,
    read: Arc<dyn Fn() -> Result<Keyring, String> + Send + Sync>,
) {
    let Some(keys) = replica.settings().data_keys.clone() else { return };
    let (mut in_file, mut complaint) = (keys.numbers(), String::new());
    let mut moved_to = keys.current().filter(|_| in_file.len() == 1);
    let (mut next_try, mut pause) = (Instant::now(), POLL);
    loop {
        sleep(POLL).await;
        let (read, before) = (Arc::clone(&read), keys.current());
        let Ok(fresh) = tokio::task::spawn_blocking(move || read()).await else { return };
        match fresh.and_then(|fresh| adopt(&keys, &fresh)) {
            Ok(numbers) => (in_file, complaint) = (numbers, String::new()),
            Err(error) if error != complaint => {
                tracing::error!(error, "the data keys stay as they were");
                complaint = error;
            }
            Err(_) => {}
        }
        let current = keys.current();
        if current != before {
            tracing::info!(key = current, "a new data key encrypts from now on");
            (next_try, pause) = (Instant::now(), POLL);
        }
        if moved_to == current {
            keys.retain(&in_file);
        } else if Instant::now() >= next_try {
            match move_to(&replica, current).await {
                Ok(true) => {
                    tracing::info!(key = current, "this node needs no older data key");
                    moved_to = current;
                }
                Ok(false) => {}
                Err(error) => tracing::warn!(%error, "data are still encrypted with an older key"),
            }
            (next_try, pause) = (Instant::now() + pause / 2, RETRY_MAX.min(pause * 2));
        }
    }
}

/// Returns the numbers of the keys in the file.
fn adopt(keys: &Keyring, fresh: &Keyring) -> Result<Vec<u32>, String> {
    if let Some(newest) = keys.current().filter(|newest| fresh.current() < Some(*newest)) {
        return Err(format!("cluster.pem lacks data key {newest}, which is in use: put it back"));
    }
    keys.extend(fresh).map_err(|error| error.to_string())?;
    Ok(fresh.numbers())
}

/// Rewrites what needs an older key, and returns whether nothing did. The vault is rewrapped by
/// [`crate::identities`].
async fn move_to(replica: &Replica, current: Option<u32>) -> Result<bool, raft::Error> {
    let raft = replica.raft();
    let is_old = |key: &u32| Some(*key) != current;
    let (last, now_us) = (raft.status().last_log_index, raft.now_us());
    if !needs(replica).await?.keys().any(is_old) {
        return Ok(true);
    }
    if replica.settings().keyring.is_none() {
        return Ok(false);
    }
    raft.renew_blob_keys().await?;
    let until = Instant::now() + COPIED_WITHIN;
    while !is_copied(replica, last, now_us) && Instant::now() < until {
        sleep(POLL / 4).await;
    }
    raft.snapshot_within(SNAPSHOT_WITHIN).await?;
    raft.purge_log(last).await?;
    Ok(false)
}

/// Whether the running members, and the archive while it works, have the log up to this entry and time.
fn is_copied(replica: &Replica, index: u64, time_us: i64) -> bool {
    let status = replica.raft().status();
    let mut running = status.members.iter().filter(|it| it.standing != raft::Standing::Down);
    let backups = replica.metrics().backups.lock();
    let archive =
        backups.archived_us.filter(|_| backups.is_known && backups.archive_error.is_none());
    status.applied > index
        && running.all(|member| member.matched_index >= Some(index))
        && archive.is_none_or(|archived_us| archived_us >= time_us)
}
