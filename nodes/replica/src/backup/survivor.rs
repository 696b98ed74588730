//! A backup, or a new cluster, from the folder of one stopped node.
//!
//! Both use the whole log. A follower learns of a commit after the client does, so its last entries may
//! have been acknowledged although it does not know them as committed.

use super::verify::file_name;
use super::{BackupError, Draft, FileEntry, Progress, STATE_FILE};
use crate::batch::Batch;
use crate::quarantine::Quarantine;
use crate::settings::Settings;
use proto::hearth::{BackupHead, Member};
use raft::{Position, StoppedNode};
use schema::{At, Change, hex};
use state::{Digest, State};
use std::fs::File;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use tempfile::TempDir;
use warehouse::{Recording, WAREHOUSE_FILE, Warehouse};

/// Marks the old log once the warehouse may hold entries that the old cluster never committed.
const BEGUN: &str = "raft/recovering";
/// The new cluster's log while it is written, and when it is whole but not in its place yet.
const DRAFT: &str = "raft.draft";
const PREPARED: &str = "raft.recovered";

/// A stopped node whose log, snapshot and model files were verified.
#[derive(Debug)]
pub struct Survivor {
    pub log: StoppedNode,
    pub warehouse: Warehouse,
    settings: Settings,
}

/// The rows of entries that are not known to be committed. A backup keeps them out of the node's
/// warehouse, because the node may yet return to its cluster, which may overwrite those entries.
#[derive(Debug)]
pub struct Tail {
    /// Rows up to this index are in the node's own warehouse.
    pub after: u64,
    pub warehouse: Warehouse,
    _dir: TempDir,
}

impl Survivor {
    #[macros::boxed]
    pub async fn open(settings: Settings, progress: &Progress) -> Result<Self, BackupError> {
        let dir = &settings.node.dir;
        let unfit = |why: &str| {
            let dir = dir.display();
            BackupError::Refused(format!(
                "{dir} is no good copy: {why}; use another node or a backup"
            ))
        };
        super::restore::refuse_half_restored(dir).map_err(BackupError::Refused)?;
        refuse_other_user(dir)?;
        progress.say("reading log, snapshots and files");
        let log = StoppedNode::open(settings.raft(settings.node.id)).await?;
        Quarantine::open(dir).map_err(|_| unfit("its state differed from the other nodes'"))?;
        if log.last.time_us == 0 {
            return Err(unfit("it has not received any data"));
        }
        let warehouse = Warehouse::open(&dir.join(WAREHOUSE_FILE), settings.warehouse.clone())?;
        let recorded = warehouse.recorded_index();
        let base = log.snapshot.as_ref().map_or(0, |file| file.position().index);
        if recorded < base {
            return Err(unfit(&format!("it lacks the history from entry {recorded} to {base}")));
        }
        Ok(Self { log, warehouse, settings })
    }

    /// The state after the last entry. Rows that the warehouse lacks go into it, or into `tail`.
    async fn replay(
        &mut self,
        tail: Option<&Tail>,
        progress: &Progress,
    ) -> Result<State, BackupError> {
        let mut state = match &self.log.snapshot {
            Some(file) => file.read(State::from_reader)?,
            None => State::new(),
        };
        let (own, last) = (&self.warehouse, self.log.last.index);
        let mut rows = Rows::new(own);
        let mut tail_rows = tail.map(|tail| (tail.after, Rows::new(&tail.warehouse)));
        let replayed = self.log.replay(|Position { index, term, time_us }, commands| {
            if index.is_multiple_of(256) {
                progress.say(&format!("applying entry {index} of {last}"));
            }
            let applied = state.apply(At { index, term, time_us }, commands);
            applied.map_err(|error| BackupError::Refused(error.to_string()))?;
            match &mut tail_rows {
                Some((after, later)) if index > *after => later.add(index, state.take_changes()),
                _ => rows.add(index, state.take_changes()),
            }
        });
        replayed.await?;
        rows.flush()?;
        if let Some((_, later)) = &mut tail_rows {
            later.flush()?;
        }
        Ok(state)
    }

    /// Writes the state and the model files into a backup. The caller adds the history.
    #[macros::boxed]
    pub async fn export(
        &mut self,
        draft: &Draft,
        progress: &Progress,
    ) -> Result<(BackupHead, Vec<FileEntry>, Tail), BackupError> {
        let dir = self.settings.node.dir.clone();
        let scratch = TempDir::with_prefix_in("backup-", &dir).map_err(BackupError::io(&dir))?;
        let plain = warehouse::Settings { lake_dir: None, ..self.settings.warehouse.clone() };
        let path = scratch.path().join(STATE_FILE);
        let tail = Tail {
            after: self.log.committed.max(self.warehouse.recorded_index()),
            warehouse: Warehouse::open(&scratch.path().join(WAREHOUSE_FILE), plain)?,
            _dir: scratch,
        };
        let state = self.replay(Some(&tail), progress).await?;
        self.warehouse.pass_over(tail.after);
        let named: Vec<Digest> = state.files().into_iter().collect();
        if let Some(id) = named.iter().find(|id| !self.log.blobs.contains(*id)) {
            return Err(BackupError::Refused(format!(
                "this node never received the model package or stored file {}: run hearth cluster recover, and push it again",
                hex::encode(id)
            )));
        }
        progress.say("writing state and files");
        let at = Position { index: state.applied(), ..self.log.last };
        let frozen = state.freeze();
        let mut saved = self.log.save_state(&path, at, Box::new(move |to| frozen.write(to)))?;
        let mut file = draft.create(STATE_FILE.to_owned())?;
        std::io::copy(&mut saved, &mut file).map_err(BackupError::io(draft.dir()))?;
        let mut files = vec![file.finish()?];
        for (id, content) in named.iter().zip(self.log.read_blobs(named.clone())) {
            let mut file = draft.create(file_name(id))?;
            file.write(&content.map_err(BackupError::io(&dir))?)?;
            files.push(file.finish()?);
        }
        let frozen = state.freeze();
        let digest = crate::checker::digest(Box::new(move |to| frozen.write(to)));
        let head = BackupHead {
            cluster_id: self.settings.node.cluster_id.clone(),
            group: self.settings.node.group.clone(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            node_id: self.settings.resolve_id()?,
            log_index: at.index,
            term: at.term,
            time_us: at.time_us,
            state_hash: state.hash().to_vec(),
            state_sha256: digest.map_err(BackupError::io(&dir))?.to_vec(),
            members: self.log.members.iter().map(|(id, member)| message(*id, member)).collect(),
            ..BackupHead::default()
        };
        Ok((head, files, tail))
    }

    /// Writes the log of the cluster that `new` describes beside the old one; [`finish_recovery`] swaps
    /// them. Gives the model packages that this node never received. May be repeated after a crash.
    #[macros::boxed]
    pub async fn prepare_recovery(
        mut self,
        new: &Settings,
        progress: &Progress,
    ) -> Result<Vec<Digest>, BackupError> {
        let dir = &new.node.dir;
        progress.say("reading the warehouse");
        self.warehouse.read_all()?;
        let marked = File::create(dir.join(BEGUN)).and_then(|_| sync(&dir.join("raft")));
        marked.map_err(BackupError::io(dir))?;
        let mut state = self.replay(None, progress).await?;
        // The recorder skips what it has recorded, so the new log must begin after that.
        let index = self.log.last.index.max(self.warehouse.recorded_index());
        self.warehouse.record(&Recording { through: index, ..Recording::default() })?;
        self.warehouse.checkpoint()?;
        progress.say("writing log and state");
        let (present, missing): (Vec<Digest>, Vec<Digest>) =
            state.files().into_iter().partition(|id| self.log.blobs.contains(id));
        state.begin_anew();
        eprint!("{}", super::restore::write_statement(dir, Vec::new(), &mut state)?);
        let frozen = state.freeze();
        let origin = raft::Origin {
            at: Position { index, ..self.log.last },
            restores: raft::Restores::of(self.log.members.values()).and_one_at(
                index,
                &new.node.cluster_id,
                new.cluster.members.len(),
            ),
            ids: self.log.ids.clone(),
            blobs: Box::new(self.log.read_blobs(present)),
            state: Box::new(move |to| frozen.write(to)),
        };
        let config = raft::Config { dir: dir.join(DRAFT), ..new.raft(new.node.id) };
        // Left by an attempt that was cut off; if it cannot be removed, `found` says so.
        drop(std::fs::remove_dir_all(&config.dir));
        let members =
            new.cluster.members.iter().map(|member| (member.id, crate::raft_member(member)));
        raft::found(&config, members.collect(), origin).await?;
        let named = std::fs::rename(&config.dir, dir.join(PREPARED)).and_then(|()| sync(dir));
        named.map_err(BackupError::io(dir))?;
        Ok(missing)
    }
}

/// Whether only [`finish_recovery`] is left to do. Refuses a log prepared under another name.
pub fn is_recovery_prepared(new: &Settings) -> Result<bool, BackupError> {
    let dir = new.node.dir.join(PREPARED);
    if !dir.exists() {
        return Ok(false);
    }
    raft::inspect(&raft::Config { dir, ..new.raft(new.node.id) })?;
    Ok(true)
}

/// Puts the prepared log in the place of the old one, and gives the folder that keeps the old one.
pub fn finish_recovery(new: &Settings) -> Result<PathBuf, BackupError> {
    let dir = &new.node.dir;
    let (live, kept) = (dir.join("raft"), dir.join(format!("raft.before-{}", new.node.cluster_id)));
    let swap = || {
        if live.exists() {
            std::fs::rename(&live, &kept)?;
        }
        std::fs::rename(dir.join(PREPARED), &live)?;
        sync(dir)
    };
    swap().map_err(BackupError::io(&kept))?;
    Ok(kept)
}

pub(super) fn is_half_recovered(dir: &Path) -> bool {
    dir.join(BEGUN).exists() || dir.join(PREPARED).exists()
}

/// Opening a log rewrites its end. Done by root, that leaves files which the node's own user cannot read.
fn refuse_other_user(dir: &Path) -> Result<(), BackupError> {
    let Ok(owner) = dir.join("raft").metadata().map(|found| found.uid()) else { return Ok(()) };
    let probe = tempfile::tempfile_in(dir).and_then(|file| file.metadata());
    if probe.map_err(BackupError::io(dir))?.uid() == owner {
        return Ok(());
    }
    let said = format!("{} belongs to user {owner}: run this command as that user", dir.display());
    Err(BackupError::Refused(said))
}

fn sync(dir: &Path) -> std::io::Result<()> {
    File::open(dir)?.sync_all()
}

fn message(id: u64, member: &raft::Member) -> Member {
    let [grpc, flight, http] =
        ["grpc", "flight", "http"].map(|name| member.meta.get(name).cloned().unwrap_or_default());
    Member { id, grpc, flight, raft: member.raft.clone(), http, ..Member::default() }
}

/// Rows on their way into a warehouse, in transactions of a bounded size.
#[derive(derive_more::Debug)]
#[debug("Rows {{ .. }}")]
pub struct Rows<'a> {
    into: &'a Warehouse,
    batch: Option<Batch>,
}

impl<'a> Rows<'a> {
    pub fn new(into: &'a Warehouse) -> Self {
        Self { into, batch: None }
    }

    pub fn add(&mut self, index: u64, changes: Vec<Change>) -> Result<(), BackupError> {
        let recorded = self.into.recorded_index();
        if index <= recorded {
            return Ok(());
        }
        let batch = self.batch.get_or_insert_default();
        batch.bytes += changes.iter().map(Change::bytes).sum::<usize>();
        batch.take(recorded, index, changes);
        if batch.is_full() { self.flush() } else { Ok(()) }
    }

    pub fn flush(&mut self) -> Result<(), BackupError> {
        if let Some(batch) = self.batch.take() {
            self.into.record(&batch.into_recording())?;
        }
        Ok(())
    }
}
