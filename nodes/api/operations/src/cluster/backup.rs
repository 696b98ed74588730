//! The node's side of a backup: the state as it was after one entry of the log, and its files.
//!
//! The entry is one at which the replicas compare their states, so that most voters say what the
//! state has to be. Freezing it takes no time that anybody waits for; the copy is written to a file,
//! compressed, and sent from there at a bounded pace.

use crate::OperationsApi;
use accounts_api::machines::member_message;
use authorization::reading::catch_up;
use authorization::status::from_raft;
use proto::hearth::backup_part::Part;
use proto::hearth::{BackupFile, BackupHead, BackupPart, ListBackupsResponse};
use raft::KeptFile;
use replica::StateCopy;
use replica::backup::{capture, list_backup, majority_digest};
use sha2::{Digest as _, Sha256};
use state::{Digest, SentBackup, State};
use std::io::{Read as _, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tonic::Status;

pub(crate) type Parts = mpsc::Sender<Result<BackupPart, Status>>;

/// Pieces on their way to the client.
pub(crate) const CHANNEL_PARTS: usize = 4;
const PIECE_BYTES: usize = 1 << 20;
/// How long the warehouse may be behind.
const RECORDED_WITHIN: Duration = Duration::from_mins(2);
/// Within the node's folder, while a copy is being written.
const COPY_FOLDER: &str = "backup";

/// Sends everything but the history.
pub(crate) async fn send(api: &Arc<OperationsApi>, to: &Parts) -> Result<(), Status> {
    let folder = api.replica.settings().node.dir.join(COPY_FOLDER);
    // A node that died in the middle has left its copy.
    drop(std::fs::remove_dir_all(&folder));
    std::fs::create_dir_all(&folder).map_err(|error| broken(&folder, &error))?;
    let path = folder.join("state");
    let copied = copy(api, &path).await;
    // An open file stays readable.
    drop(std::fs::remove_dir_all(&folder));
    let (mut head, files, state) = copied?;
    wait_recorded(api, head.log_index).await?;
    head.agreed = agreed(api, &head).await?;
    let mut sending = Sending::new(to, api.replica.settings().raft.snapshot_mib_per_s << 20);
    let mut sent = SentBackup {
        actor: authorization::caller::current().name.clone(),
        node: head.node_id,
        log_index: head.log_index,
        at_us: head.time_us,
        bytes: state.size(),
        agreed: head.agreed,
    };
    sending.part(Part::Head(head)).await?;
    sending.file(&path, state, Vec::new()).await?;
    for id in files {
        let raft = api.replica.raft();
        let file = raft.fetch_blob(&id).await.map_err(|error| from_raft(&error))?;
        let path = raft.blob_path(&id).unwrap_or_default();
        sent.bytes += file.size();
        sending.file(&path, file, id.to_vec()).await?;
    }
    // In a task, because the client may hang up as soon as it has the last byte.
    let replica = Arc::clone(&api.replica);
    tokio::spawn(async move { list_backup(&replica, sent).await });
    Ok(())
}

pub(super) fn list(state: &State) -> ListBackupsResponse {
    let backups = state.desk().backups.iter().map(|sent| proto::hearth::SentBackup {
        at_us: sent.at_us,
        actor: sent.actor.clone(),
        node_id: sent.node,
        log_index: sent.log_index,
        bytes: sent.bytes,
        agreed: sent.agreed,
    });
    ListBackupsResponse { backups: backups.collect() }
}

/// Writes the state to a file, which the node seals as its own. Says what it is, and which files it names;
/// gives it as it was written.
async fn copy(
    api: &Arc<OperationsApi>,
    path: &Path,
) -> Result<(BackupHead, Vec<Digest>, KeptFile), Status> {
    let StateCopy { at, hash, files, frozen } = freeze(api).await?;
    let (raft, file) = (api.replica.raft().clone(), path.to_owned());
    let written = tokio::task::spawn_blocking(move || {
        let (digest, hashed) = std::sync::mpsc::channel();
        let hashing: raft::Frozen = Box::new(move |to| {
            let mut hashing = Hashing { to, hash: Sha256::new() };
            frozen(&mut hashing)?;
            // The other end waits below.
            let _ = digest.send(hashing.hash.finalize());
            Ok(())
        });
        let saved = raft.save_state(&file, at, hashing)?;
        let digest = hashed.recv();
        let digest = digest.map_err(|_| raft::Error::Fatal("a state without an end".to_owned()))?;
        Ok((saved, digest))
    });
    let (saved, digest) = written
        .await
        .map_err(|error| Status::internal(error.to_string()))?
        .map_err(|error: raft::Error| from_raft(&error))?;
    let own = &api.replica.settings().node;
    let status = api.replica.raft().status();
    let member = status.members.iter().find(|member| member.id == status.node_id);
    let flight = member.and_then(|member| member.member.meta.get("flight").cloned());
    let head = BackupHead {
        cluster_id: own.cluster_id.clone(),
        group: own.group.clone(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        node_id: api.replica.id(),
        log_index: at.index,
        term: at.term,
        time_us: at.time_us,
        state_hash: hash.to_vec(),
        state_sha256: digest.to_vec(),
        agreed: false,
        files: 1 + files.len() as u32,
        members: status.members.iter().map(member_message).collect(),
        flight: flight.unwrap_or_default(),
    };
    Ok((head, files.into_iter().collect(), saved))
}

/// The state at an entry that comes after everything that was acknowledged when this began.
async fn freeze(api: &Arc<OperationsApi>) -> Result<StateCopy, Status> {
    catch_up(&api.replica).await?;
    let copy = capture(&api.replica).await.map_err(|error| from_raft(&error))?;
    copy.ok_or_else(|| Status::unavailable("this node does not keep up with the log; ask another"))
}

/// The history up to the state is read from the warehouse next.
async fn wait_recorded(api: &OperationsApi, index: u64) -> Result<(), Status> {
    api.replica
        .recorded(index, RECORDED_WITHIN)
        .await
        .ok_or_else(|| Status::unavailable("the warehouse of this node is far behind; ask another"))
}

/// Whether most voters held this very state.
async fn agreed(api: &OperationsApi, head: &BackupHead) -> Result<bool, Status> {
    match majority_digest(&api.replica, head.log_index).await {
        Some(digest) if digest[..] == head.state_sha256[..] => Ok(true),
        Some(_) => Err(Status::data_loss(
            "this node's state is not what most voters hold; take the backup from another node",
        )),
        None => Ok(false),
    }
}

fn broken(path: &Path, error: &std::io::Error) -> Status {
    Status::internal(format!("{}: {error}", path.display()))
}

/// Hashes what it passes on.
struct Hashing<'a> {
    to: &'a mut dyn Write,
    hash: Sha256,
}

impl Write for Hashing<'_> {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        let written = self.to.write(bytes)?;
        self.hash.update(&bytes[..written]);
        Ok(written)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        self.to.flush()
    }
}

/// Files in pieces, at a pace that leaves the disk to those who write.
struct Sending<'a> {
    to: &'a Parts,
    /// 0 for as fast as it goes.
    bytes_per_s: u64,
}

impl<'a> Sending<'a> {
    fn new(to: &'a Parts, bytes_per_s: u64) -> Self {
        Self { to, bytes_per_s }
    }

    async fn part(&self, part: Part) -> Result<(), Status> {
        let sent = self.to.send(Ok(BackupPart { part: Some(part) })).await;
        sent.map_err(|_| Status::cancelled("the client has gone away"))
    }

    /// `path` is where it lies, in case that it cannot be read.
    async fn file(&mut self, path: &Path, file: KeptFile, sha256: Vec<u8>) -> Result<(), Status> {
        self.part(Part::File(BackupFile { bytes: file.size(), sha256 })).await?;
        let mut file = Some(file);
        while let Some(open) = file.take() {
            let begun = tokio::time::Instant::now();
            let place: PathBuf = path.to_owned();
            let read = tokio::task::spawn_blocking(move || {
                let mut piece = Vec::with_capacity(PIECE_BYTES);
                let mut open = open;
                let read = (&mut open).take(PIECE_BYTES as u64).read_to_end(&mut piece);
                read.map(|_| (open, piece)).map_err(|error| broken(&place, &error))
            });
            let (open, piece) =
                read.await.map_err(|error| Status::internal(error.to_string()))??;
            if piece.is_empty() {
                return Ok(());
            }
            let bytes = piece.len() as u64;
            self.part(Part::Piece(piece)).await?;
            if let Some(micros) = (bytes * 1_000_000).checked_div(self.bytes_per_s) {
                tokio::time::sleep_until(begun + Duration::from_micros(micros)).await;
            }
            file = Some(open);
        }
        Ok(())
    }
}
