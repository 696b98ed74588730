//! What the leader does: it starts the archiver, and takes, verifies and prunes backups.
//!
//! The destination is the only record of what was done, so a new leader goes on where the last one stopped.

use crate::Result;
use crate::archive::contiguous;
use crate::archiver::Archived;
use crate::manifest::{BackupName, Manifest};
use crate::repository::{DEPOSED, Destination, Repository};
use crate::take::Reuse;
use config::Backup as Schedule;
use replica::backup::{BackupError, list_backup};
use replica::{BackupStatus, Replica};
use schema::calendar::DAY_US;
use state::{Digest, SentBackup};
use std::io::Read as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tokio::runtime::Handle;
use tokio::sync::watch;
use warehouse::Bucket;

/// Its newest object is named by the time of the last trial restore that succeeded.
const VERIFIED: &str = "verified";
/// In the node's folder, during a trial restore.
const SCRATCH: &str = "trial-restore";
const POLL: Duration = Duration::from_millis(200);
/// After a failure, unless the schedule is shorter.
const RETRY_BACKUP_SECONDS: u64 = 60;
const RETRY_VERIFY_SECONDS: u64 = 3_600;

/// A node during one period of leadership.
pub(crate) struct Node {
    pub(crate) replica: Arc<Replica>,
    pub(crate) schedule: Schedule,
    pub(crate) lake_bucket: Option<Arc<dyn Bucket>>,
    pub(crate) runtime: Handle,
    /// Closed together with `deposed`.
    alive: watch::Receiver<()>,
    destination: Destination,
    /// Ends the work: the leadership is lost, or the destination has changed.
    pub(crate) deposed: Arc<AtomicBool>,
    /// The archive has a gap after the newest backup, or somebody has asked for one.
    pub(crate) needs_backup: AtomicBool,
    /// The next backup must reuse nothing, since an object may be damaged.
    pub(crate) needs_rewrite: AtomicBool,
}

/// Sets its flag when the task that holds it goes on or is aborted.
struct Depose(Arc<AtomicBool>);

impl Drop for Depose {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

type Newest = Option<(BackupName, Manifest)>;

/// Runs for as long as the node does, and works whenever it leads.
pub async fn run(
    replica: Arc<Replica>,
    schedule: Schedule,
    destination: Destination,
    lake_bucket: Option<Arc<dyn Bucket>>,
) {
    drop(std::fs::remove_dir_all(replica.settings().node.dir.join(SCRATCH)));
    loop {
        let unknown = BackupStatus { schedule: Some(schedule.clone()), ..BackupStatus::default() };
        *replica.metrics().backups.lock() = unknown;
        let Some(tenure) = replica.lead().await else { return };
        let depose = Depose(Arc::default());
        let (_keep_alive, alive) = watch::channel(());
        let node = Node {
            replica: Arc::clone(&replica),
            schedule: schedule.clone(),
            lake_bucket: lake_bucket.clone(),
            runtime: Handle::current(),
            alive,
            destination: destination.clone(),
            deposed: Arc::clone(&depose.0),
            needs_backup: AtomicBool::new(false),
            needs_rewrite: AtomicBool::new(false),
        };
        let work = raft::in_background("backups", move || {
            node.lead();
            Ok(())
        });
        if let Some(Err(error)) = tenure.run(work).await {
            tracing::error!(%error, "the thread of the backups has ended; starting it again");
            tokio::time::sleep(Duration::from_secs(RETRY_BACKUP_SECONDS)).await;
        }
        drop(depose);
    }
}

impl Node {
    fn lead(&self) {
        let (archived, newest) = loop {
            let survey = self.survey();
            if let Some(found) = self.report(survey, |status| &mut status.archive_error) {
                break found;
            }
            if !self.sleep(Duration::from_secs(self.schedule.log_seconds)) {
                return;
            }
        };
        std::thread::scope(|scope| {
            scope.spawn(|| self.keep_archiving(archived));
            self.keep_backing_up(newest);
        });
    }

    /// Gives up when the node stops or is deposed: the runtime's timers may be gone then.
    pub(crate) fn wait<T>(&self, work: impl Future<Output = T>) -> Result<T> {
        let mut alive = self.alive.clone();
        self.runtime.block_on(async {
            tokio::select! {
                biased;
                _ = alive.changed() => Err(BackupError::Unavailable(DEPOSED.to_owned())),
                outcome = work => Ok(outcome),
            }
        })
    }

    /// False if the leadership has ended meanwhile.
    pub(crate) fn sleep(&self, time: Duration) -> bool {
        let begun = Instant::now();
        while !self.deposed.load(Ordering::Relaxed) {
            let Some(left) = time.checked_sub(begun.elapsed()) else { return true };
            std::thread::sleep(left.min(POLL));
        }
        false
    }

    pub(crate) fn repository(&self) -> Repository {
        let mut repository = self.destination.repository(&self.replica.settings().node.cluster_id);
        repository.cancelled = Arc::clone(&self.deposed);
        repository
    }

    /// Who takes the backups, in the cluster's list of them.
    fn actor(&self) -> String {
        format!("schedule of {}", self.replica.settings().node.cluster_id)
    }

    pub(crate) fn update(&self, change: impl FnOnce(&mut BackupStatus)) {
        let mut status = self.replica.metrics().backups.lock();
        if !self.deposed.load(Ordering::Relaxed) {
            change(&mut status);
        }
    }

    /// Keeps a task's outcome in the status, and logs the first of consecutive failures.
    pub(crate) fn report<T>(
        &self,
        outcome: Result<T>,
        slot: impl FnOnce(&mut BackupStatus) -> &mut Option<String>,
    ) -> Option<T> {
        let error = outcome.as_ref().err().map(ToString::to_string);
        self.update(|status| {
            let slot = slot(status);
            if let (None, Some(error)) = (&slot, &error) {
                tracing::error!(error, "backups are failing; see hearth doctor");
            }
            *slot = error;
        });
        outcome.ok()
    }

    pub(crate) fn confirm_leadership(&self) -> Result<()> {
        let index = self.wait(self.replica.confirm_leadership())??;
        index.map(drop).ok_or_else(|| BackupError::Unavailable(DEPOSED.to_owned()))
    }

    pub(crate) fn read_file(&self, id: &Digest) -> Result<Vec<u8>> {
        let raft = self.replica.raft();
        let mut content = Vec::new();
        let read = self.wait(raft.fetch_blob(id))??.read_to_end(&mut content);
        read.map_err(BackupError::io(&raft.blob_path(id).unwrap_or_default()))?;
        Ok(content)
    }

    /// Reads what earlier leaders have done.
    fn survey(&self) -> Result<(Archived, Newest)> {
        let repository = self.repository();
        let name = repository.backups()?.pop();
        let readable = name.filter(|name| repository.has_key(name.key));
        let newest = match readable.map(|name| repository.manifest(name)) {
            Some(Err(BackupError::Damaged { .. })) | None => None,
            Some(manifest) => readable.zip(Some(manifest?)),
        };
        let base = name.map_or(0, |name| name.index);
        let segments = repository.segments_after(base)?;
        let last = segments.last().map(|last| (last.last, last.time_us));
        let last = last.or(name.map(|name| (name.index, name.time_us)));
        self.confirm_leadership()?;
        let raft = self.replica.raft();
        let status = raft.status();
        let is_foreign = newest.as_ref().is_some_and(|(_, manifest)| {
            let identities = manifest.identity.as_ref().zip(status.identity.as_ref());
            manifest.restores != raft.restores() || identities.is_some_and(|(a, b)| a != b)
        });
        if is_foreign || last.is_some_and(|(index, _)| index > status.last_log_index) {
            return Err(BackupError::Refused(format!(
                "the destination has backups of another cluster named {}: use another folder or prefix",
                repository.cluster()
            )));
        }
        // An unmounted share is an empty folder, and backups into it would be lost with this machine.
        let actor = self.actor();
        let had_backups =
            self.replica.machine().read().desk().backups.iter().any(|it| it.actor == actor);
        if name.is_none() && repository.take_request()?.is_none() && had_backups {
            let message = "the destination has lost this cluster's backups: mount the share, or \
                           begin anew there with hearth backup now";
            return Err(BackupError::Refused(message.to_owned()));
        }
        self.needs_backup
            .store(contiguous(base, &segments).len() < segments.len(), Ordering::Relaxed);
        let verified = repository.list(VERIFIED, "")?;
        self.update(|status| {
            status.is_known = true;
            status.archived_us = last.map(|(_, time_us)| time_us);
            status.verified_us = verified.iter().filter_map(|name| name.parse().ok()).max();
            status.last_backup_us = name.map(|name| name.time_us);
        });
        let state = self.replica.machine().read();
        // Without a backup one follows at once, and has the files.
        let files = newest.as_ref().map_or_else(
            || state.files(),
            |(_, manifest)| manifest.files.iter().map(|(id, _)| *id).collect(),
        );
        let archived = Archived {
            index: last.map_or(state.applied(), |(index, _)| index),
            files,
            is_stored: last.is_some(),
        };
        Ok((archived, newest))
    }

    fn keep_backing_up(&self, mut newest: Newest) {
        let Schedule { every_seconds, verify_every_seconds, .. } = self.schedule;
        let is_due = |last_us: Option<i64>, seconds: u64| {
            // What lies ahead is from before the log's time was set back, and says nothing.
            let age_us = last_us.map(|last_us| self.replica.raft().now_us() - last_us);
            let age_us = age_us.filter(|age_us| *age_us > -replica::clock::AHEAD_MAX_US);
            age_us.is_none_or(|age_us| age_us / 1_000_000 >= seconds.try_into().unwrap_or(i64::MAX))
        };
        let (mut failed_us, mut tried_us) = (None, None);
        loop {
            if let Some((_, manifest)) = &newest {
                self.update(|status| {
                    status.last_backup_bytes = manifest.added_bytes;
                    status.missing_lake_files = manifest.missing_lake_files();
                });
            }
            let last = newest.as_ref().map(|(name, _)| *name);
            let is_wanted = self.needs_rewrite.load(Ordering::Relaxed)
                || self.needs_backup.load(Ordering::Relaxed)
                || last.is_some_and(|last| last.key != self.destination.key())
                || is_due(last.map(|last| last.time_us), every_seconds);
            if is_wanted && is_due(failed_us, RETRY_BACKUP_SECONDS.min(every_seconds)) {
                let outcome = self.back_up(&mut newest);
                let done = self.report(outcome, |status| &mut status.backup_error);
                failed_us = done.is_none().then(|| self.replica.raft().now_us());
            }
            let verified_us = self.replica.metrics().backups.lock().verified_us;
            if let Some((name, _)) = &newest
                && verify_every_seconds > 0
                && !self.needs_backup.load(Ordering::Relaxed)
                && is_due(verified_us, verify_every_seconds)
                && is_due(tried_us, RETRY_VERIFY_SECONDS.min(verify_every_seconds))
            {
                let outcome = self.verify(*name);
                tried_us = Some(self.replica.raft().now_us());
                let is_damaged = matches!(outcome, Err(BackupError::Damaged { .. }));
                self.needs_rewrite.fetch_or(is_damaged, Ordering::Relaxed);
                self.report(outcome, |status| &mut status.verify_error);
            }
            if !self.sleep(POLL) {
                return;
            }
        }
    }

    fn back_up(&self, newest: &mut Newest) -> Result<()> {
        let repository = self.repository();
        let rewrites = self.needs_rewrite.swap(false, Ordering::Relaxed);
        let reuse = match &*newest {
            _ if rewrites => Reuse::Nothing,
            Some((name, manifest)) => Reuse::History(*name, manifest),
            None => Reuse::Objects,
        };
        let was_needed = self.needs_backup.swap(false, Ordering::Relaxed);
        let (name, manifest) = self.take(&repository, reuse).inspect_err(|_| {
            self.needs_backup.fetch_or(was_needed, Ordering::Relaxed);
            self.needs_rewrite.fetch_or(rewrites, Ordering::Relaxed);
        })?;
        tracing::info!(index = name.index, bytes = manifest.added_bytes, "a backup was taken");
        self.update(|status| status.last_backup_us = Some(name.time_us));
        let listed = SentBackup {
            actor: self.actor(),
            node: self.replica.id(),
            log_index: name.index,
            at_us: name.time_us,
            bytes: manifest.added_bytes,
            agreed: manifest.agreed,
        };
        let (_, manifest) = newest.insert((name, manifest));
        self.wait(list_backup(&self.replica, listed))?;
        let locked = repository.renew_locks(name, manifest);
        if self.replica.metrics().backups.lock().verify_error.is_some() {
            return locked;
        }
        let since_us = name.time_us - i64::from(self.schedule.keep_days) * DAY_US;
        locked.and(repository.prune(since_us, || self.confirm_leadership()))
    }

    fn verify(&self, name: BackupName) -> Result<()> {
        let settings = self.replica.settings();
        let needed = self.replica.warehouse().file().metadata().map_or(0, |file| file.len());
        let disk = self.replica.raft().status().disk;
        if disk.is_some_and(|disk| disk.free < disk.reserve + 2 * needed) {
            let message = "the leader's disk has no room for a trial restore: run hearth backup \
                           verify on another machine, and set backup.verify_every_seconds = 0";
            return Err(BackupError::Refused(message.to_owned()));
        }
        let (repository, scratch) = (self.repository(), settings.node.dir.join(SCRATCH));
        drop(std::fs::remove_dir_all(&scratch));
        encryption::private_folder(&scratch).map_err(BackupError::io(&scratch))?;
        let limits = warehouse::Settings { threads: 1, ..settings.warehouse.clone() };
        let outcome = crate::verify(&repository, name, &scratch, &limits);
        drop(std::fs::remove_dir_all(&scratch));
        outcome?;
        let (now_us, earlier) = (self.replica.raft().now_us(), repository.list(VERIFIED, "")?);
        repository.put(VERIFIED, &now_us.to_string(), &[])?;
        self.update(|status| status.verified_us = Some(now_us));
        earlier.iter().try_for_each(|name| repository.delete(VERIFIED, name).map(drop))
    }
}
