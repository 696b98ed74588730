//! The folder of one node of a new cluster, from a backup.
//!
//! Every node of the new cluster is made from the same backup. Each then stands as if it had
//! compacted its log up to the backup's index: the state as a snapshot, the log empty behind it, the
//! members those of the configuration, and the warehouse filled.

use super::Progress;
use super::draft::lock;
use super::error::BackupError;
use super::manifest::{FileEntry, Manifest};
use super::rows::load_rows;
use super::verify::{Verified, check_files, file_name, read_state};
use crate::recorder::add_current;
use crate::settings::Settings;
use encryption::{Keyring, private_folder};
use schema::personal::Erasure;
use schema::{At, civil};
use state::State;
use state::rollback::{Statement, hold_payouts, skip_ids};
use std::collections::BTreeSet;
use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use warehouse::{Recording, WAREHOUSE_FILE, Warehouse};

/// In a folder that is not whole yet.
const MARK: &str = "restoring";
/// What a restore has undone, in the data folder.
pub const STATEMENT_FILE: &str = "restore-statement.txt";
/// A standby's copy of the backups.
pub const BACKUP_COPY: &str = "backup-copy";
/// What may lie in a new folder and is no data: that copy, a node's log, the owner's first password, what a new
/// file system has, and keys and certificates.
const NO_DATA: [&str; 7] =
    [BACKUP_COPY, "node.log", "first-password", "lost+found", ".pem", ".key", ".crt"];

/// Whether a restore or a standby is at work in a folder.
pub fn is_being_restored(dir: &Path) -> bool {
    matches!(lock(&dir.join(MARK)), Err(BackupError::Refused(_)))
}

/// Why a node must not start from a folder, if a restore or a recovery in it was cut off.
pub fn refuse_unfinished(dir: &Path) -> Result<(), String> {
    if super::survivor::is_half_recovered(dir) {
        return Err(format!(
            "a recovery of {} was cut off or is still running; repeat hearth cluster recover",
            dir.display()
        ));
    }
    refuse_half_restored(dir)
}

pub(super) fn refuse_half_restored(dir: &Path) -> Result<(), String> {
    if dir.join(MARK).exists() {
        return Err(format!(
            "a restore into {} was cut off or is still running; repeat hearth cluster restore or hearth backup restore, or promote the standby",
            dir.display()
        ));
    }
    Ok(())
}

/// The cluster that a backup was taken of.
#[derive(Clone, Copy, Debug)]
pub struct Source<'a> {
    pub cluster: &'a str,
    pub group: &'a str,
    pub members: usize,
}

/// A district's data at one log entry, with the warehouse in the new node's folder.
#[derive(derive_more::Debug)]
#[debug("Contents({:?})", self.at)]
pub struct Contents {
    pub state: State,
    pub warehouse: Warehouse,
    pub at: raft::Position,
    pub restores: raft::Restores,
    /// Every node id that was ever used.
    pub ids: BTreeSet<u64>,
    pub statement: Statement,
    /// The contents of the files that the state names.
    pub files: Box<dyn Iterator<Item = std::io::Result<Vec<u8>>> + Send>,
}

/// The node that a restore makes.
#[derive(Clone, Copy, Debug)]
pub struct Target<'a> {
    pub settings: &'a Settings,
    /// Its configuration file.
    pub file: &'a Path,
    /// The keys that opened the backup. What the node keeps is sealed with those of its settings.
    pub keyring: Option<&'a Keyring>,
    /// Must be the same for every node.
    pub erasures: &'a [Erasure],
}

impl Target<'_> {
    /// Reserves the data folder, if the configuration suits the backup.
    pub fn claim(&self, source: Source<'_>) -> Result<Claimed, BackupError> {
        agree(source, self.settings)?;
        Claimed::take(&self.settings.node.dir, self.file)
    }

    /// Writes the log and the snapshot, and gives the number of notices that wait and the statement.
    /// `hold` makes them wait on, before the folder counts as whole.
    pub async fn finish(
        &self,
        claimed: Claimed,
        contents: Contents,
        hold: impl FnOnce(&Path) -> std::io::Result<()>,
    ) -> Result<(usize, String), BackupError> {
        let Contents { mut state, warehouse, at, restores, ids, statement, files } = contents;
        let Self { settings, keyring, erasures, .. } = *self;
        state.begin_anew();
        let last = At { index: at.index, term: at.term, time_us: state.clock_us() };
        crate::identities::adopt(&mut state, last, keyring, settings)?;
        crate::erasure::repeat(erasures, last, &mut state, &warehouse)?;
        crate::erasure::repeat(&statement.erasures, last, &mut state, &warehouse)?;
        let statement = write_statement(&settings.node.dir, statement.lines, &mut state)?;
        warehouse.checkpoint()?;
        drop(warehouse);
        let members = &settings.cluster.members;
        let notices = state.cases().casework.outbox.len();
        let frozen = state.freeze();
        let origin = raft::Origin {
            at,
            restores: restores.and_one_at(at.index, &settings.node.cluster_id, members.len()),
            ids,
            blobs: files,
            state: Box::new(move |to| frozen.write(to)),
        };
        let members =
            members.iter().map(|member| (member.id, crate::raft_member(member))).collect();
        raft::found(&settings.raft(settings.node.id), members, origin).await?;
        hold(&settings.node.dir).map_err(BackupError::io(&settings.node.dir))?;
        claimed.finish()?;
        Ok((notices, statement))
    }
}

/// Holds the payouts, skips ids, and stores what is known of the time after the state.
pub(super) fn write_statement(
    dir: &Path,
    mut lines: Vec<String>,
    state: &mut State,
) -> Result<String, BackupError> {
    let unknown = "whatever happened after that is lost and unknown: check accounts, tokens, erasures, restrictions and legal holds";
    lines.insert(lines.len().min(1), unknown.to_owned());
    lines.insert(0, format!("the data is that of {}", schema::utc::text(state.clock_us())));
    lines.extend(hold_payouts(state));
    skip_ids(state);
    let (text, file) = (lines.join("\n") + "\n", dir.join(STATEMENT_FILE));
    std::fs::write(&file, &text).map_err(BackupError::io(&file))?;
    Ok(text)
}

/// Records the state's latest changes as a part of its last entry.
pub fn amend(warehouse: &Warehouse, state: &mut State) -> Result<(), BackupError> {
    let (mut batch, changes) = (crate::batch::Batch::default(), state.take_changes());
    if changes.is_empty() {
        return Ok(());
    }
    batch.take(0, state.applied(), changes);
    Ok(warehouse.amend(&batch.into_recording())?)
}

/// Verifies a backup in a folder, and fills the target's warehouse from it.
pub fn read_backup(
    dir: &Path,
    target: &Target<'_>,
) -> Result<(Manifest, Claimed, Contents), BackupError> {
    let (progress, keyring) = (Progress::default(), target.keyring);
    let manifest = Manifest::read(dir, keyring)?;
    let Manifest { cluster, group, members, .. } = &manifest;
    let claimed = target.claim(Source { cluster, group, members: members.len() })?;
    let read = check_files(dir, keyring, &manifest, &progress)
        .and_then(|()| read_state_and_history(dir, target, &manifest, &progress));
    let (Verified { state, file }, warehouse) = match read {
        Ok(read) => read,
        Err(error) => {
            claimed.give_up();
            return Err(error);
        }
    };
    progress.say("filling the tables that are kept current");
    record_current(&warehouse, &state)?;
    let contents = Contents {
        warehouse,
        at: file.position(),
        restores: file.restores(),
        ids: file.ids().clone(),
        statement: Statement::default(),
        files: Box::new(packages(dir, keyring, &manifest, &state)),
        state,
    };
    Ok((manifest, claimed, contents))
}

/// The files that the state names, one after the other.
fn packages(
    dir: &Path,
    keyring: Option<&Keyring>,
    manifest: &Manifest,
    state: &State,
) -> impl Iterator<Item = std::io::Result<Vec<u8>>> + use<> {
    let (named, listed) = (state.files(), manifest.files_by_name());
    let files: Vec<FileEntry> = named
        .iter()
        .filter_map(|id| listed.get(file_name(id).as_str()).copied().cloned())
        .collect();
    let (dir, keyring) = (dir.to_owned(), keyring.cloned());
    files.into_iter().map(move |file| {
        let mut content = Vec::new();
        let mut from = file.open(&dir, keyring.as_ref()).map_err(std::io::Error::other)?;
        from.read_to_end(&mut content)?;
        Ok(content)
    })
}

/// Whether the configuration is one of a new cluster of the same district.
fn agree(source: Source<'_>, settings: &Settings) -> Result<(), BackupError> {
    let own = &settings.node;
    let refuse = |said: String| Err(BackupError::Refused(said));
    if !settings.cluster.members.iter().any(|member| member.id == own.id) {
        return refuse(format!(
            "cluster.members of the configuration has no member of id {}; name every node of the new cluster",
            own.id
        ));
    }
    // `hearth join` writes the members of its moment. Restored with such lists, the first machine and
    // the later ones would form two clusters.
    let listed = &settings.cluster.members;
    if !settings.cluster.bootstrap && listed.len() == 2 && source.members > 2 {
        return refuse(format!(
            "cluster.members names 2 of the {} nodes, as hearth join wrote it: restore one node with --new-cluster-id NAME and join the others, or write the same full list into every configuration",
            source.members
        ));
    }
    if own.group != source.group {
        return refuse(format!(
            "the backup is of group {:?} and the configuration says {:?}; set node.group",
            source.group, own.group
        ));
    }
    if own.cluster_id == source.cluster {
        return refuse(format!(
            "the backup is of cluster {0:?} and the configuration says {0:?} too: a node of the old cluster that comes back must not be taken for one of the new; give node.cluster_id another name, by hand or with --new-cluster-id NAME",
            source.cluster
        ));
    }
    Ok(())
}

/// Neither needs the other, so the state is read while another thread makes the warehouse.
fn read_state_and_history(
    dir: &Path,
    target: &Target<'_>,
    manifest: &Manifest,
    progress: &Progress,
) -> Result<(Verified, Warehouse), BackupError> {
    let is_refused = AtomicBool::new(false);
    std::thread::scope(|scope| {
        let history = scope.spawn(|| load_history(dir, target, manifest, &is_refused, progress));
        let state = read_state(dir, target.keyring, manifest);
        is_refused.store(state.is_err(), Ordering::Relaxed);
        let warehouse = history.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        Ok((state?, warehouse?))
    })
}

/// Ends early once the state `is_refused`.
fn load_history(
    dir: &Path,
    target: &Target<'_>,
    manifest: &Manifest,
    is_refused: &AtomicBool,
    progress: &Progress,
) -> Result<Warehouse, BackupError> {
    let Target { settings, keyring, .. } = *target;
    let file = settings.node.dir.join(WAREHOUSE_FILE);
    let warehouse = Warehouse::open(&file, settings.warehouse.clone())?;
    let files = manifest.files.iter().filter(|file| !file.table.is_empty());
    for file in files.take_while(|_| !is_refused.load(Ordering::Relaxed)) {
        progress.say(&format!("filling {}", file.name));
        let Some(table) = civil::table(&file.table) else {
            return Err(BackupError::Refused(format!(
                "this program has no table {}; use the one that took the backup, version {}",
                file.table, manifest.program
            )));
        };
        let rows = load_rows(&warehouse, table, file, dir, keyring)?;
        if rows != file.rows {
            let said = format!("it has {rows} rows and had {}", file.rows);
            return Err(BackupError::damaged(&file.path(dir), None, &said));
        }
    }
    Ok(warehouse)
}

/// Fills the tables that follow from the state, once the history up to its entry is loaded.
pub fn record_current(warehouse: &Warehouse, state: &State) -> Result<(), BackupError> {
    let mut recording = Recording { through: state.applied(), ..Recording::default() };
    add_current(&mut recording, state);
    // The backup's rows were copied after these erasures, and its lake was rewritten.
    let done = recording.erasures.extract_if(.., |it| it.log_index <= state.erasures().lake_done);
    let done = done.map(|erasure| erasure.to_row()).collect();
    recording.upserts.extend(civil::table("erasure").map(|table| (table, done)));
    Ok(warehouse.record(&recording)?)
}

/// A data folder that is being filled: marked, and held against others.
#[derive(Debug)]
pub struct Claimed {
    dir: PathBuf,
    /// The configuration may lie in it, as `hearth dev` puts it.
    config: PathBuf,
    _lock: File,
}

impl Claimed {
    /// The folder must be empty, not there, or what a restore that was cut off has left.
    fn take(dir: &Path, config: &Path) -> Result<Self, BackupError> {
        let trouble = || BackupError::io(dir);
        private_folder(dir).map_err(trouble())?;
        let config = config.canonicalize().map_err(BackupError::io(config))?;
        let mark = dir.join(MARK);
        let was_cut_off = mark.exists();
        let found = data_in(dir, &config).map_err(trouble())?;
        if !found.is_empty() && !was_cut_off && !dir.join(config::data_dir::UNFOUNDED).exists() {
            return Err(BackupError::Refused(format!(
                "{} is not empty; a node is restored into a new folder: move it away or set another node.dir",
                dir.display()
            )));
        }
        if !was_cut_off {
            File::create(&mark).and_then(|file| file.sync_all()).map_err(BackupError::io(&mark))?;
        }
        let claimed = Self { dir: dir.to_owned(), config, _lock: lock(&mark)? };
        claimed.empty().map_err(trouble())?;
        Ok(claimed)
    }

    /// Removes everything but the mark.
    pub fn empty(&self) -> std::io::Result<()> {
        for path in data_in(&self.dir, &self.config)? {
            if path.is_dir() {
                std::fs::remove_dir_all(path)?;
            } else {
                std::fs::remove_file(path)?;
            }
        }
        Ok(())
    }

    /// Leaves the folder without data, as it was.
    pub fn give_up(self) {
        if self.empty().is_ok() {
            drop(std::fs::remove_file(self.dir.join(MARK)));
        }
    }

    fn finish(self) -> Result<(), BackupError> {
        let done = || {
            File::open(&self.dir)?.sync_all()?;
            std::fs::remove_file(self.dir.join(MARK))?;
            File::open(&self.dir)?.sync_all()
        };
        done().map_err(BackupError::io(&self.dir))
    }
}

/// What lies in a folder beside the mark, the configuration with its copies, and [`NO_DATA`].
fn data_in(dir: &Path, config: &Path) -> std::io::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(dir)? {
        let path = entry?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let is_config = path.is_file()
            && path.canonicalize().is_ok_and(|path| {
                path.as_os_str()
                    .as_encoded_bytes()
                    .starts_with(config.as_os_str().as_encoded_bytes())
            });
        if name != MARK && !is_config && !NO_DATA.iter().any(|end| name.ends_with(end)) {
            found.push(path);
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_is_taken_only_where_nothing_is_lost() {
        let dir = tempfile::tempdir().unwrap();
        let data = dir.path().join("data");
        std::fs::create_dir(&data).unwrap();
        let config = data.join("node.toml");
        std::fs::write(&config, b"").unwrap();
        let first = Claimed::take(&data, &config).unwrap();
        assert!(refuse_unfinished(&data).unwrap_err().contains("restore"));
        assert!(
            Claimed::take(&data, &config).err().unwrap().to_string().contains("another process")
        );
        std::fs::create_dir(data.join("raft")).unwrap();
        drop(first);

        // Cut off: begun anew.
        let second = Claimed::take(&data, &config).unwrap();
        assert!(!data.join("raft").exists() && config.exists());
        std::fs::write(data.join("hearth.duckdb"), b"x").unwrap();
        second.finish().unwrap();
        assert_eq!(refuse_unfinished(&data), Ok(()));

        // Whole: left alone.
        let error = Claimed::take(&data, &config).err().unwrap();
        assert!(matches!(error, BackupError::Refused(_)));
        assert!(error.to_string().contains("not empty"), "{error}");
        assert!(data.join("hearth.duckdb").exists());
    }
}
