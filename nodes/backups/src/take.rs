//! Takes one backup on a running node.

use crate::Result;
use crate::chunks::Upload;
use crate::leader::Node;
use crate::manifest::{BackupName, FORMAT, Manifest, Piece};
use crate::repository::{DATA, Repository};
use arrow::array::RecordBatch;
use arrow::ipc::writer::StreamWriter;
use replica::backup::{
    BackupError, IndexRanges, RangeRows, capture, collect_range, majority_digest,
};
use replica::{StateCopy, is_history_of_the_log};
use schema::lake::{LakeFile, SEALED_TABLE};
use schema::table::Table;
use schema::{calendar::DAY_US, civil};
use sha2::{Digest as _, Sha256};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use warehouse::{FileFault, export_history};

const ROWS_PER_PIECE: usize = 100_000;
const RECORDED_WITHIN: Duration = Duration::from_mins(2);

/// What a backup may take over from the repository.
#[derive(Clone, Copy)]
pub(crate) enum Reuse<'a> {
    /// Everything is written again, because something there is damaged or its protection is ending.
    Nothing,
    Objects,
    /// Also the history of this backup, unless that has changed.
    History(BackupName, &'a Manifest),
}

impl Node {
    pub(crate) fn take(
        &self,
        repository: &Repository,
        reuse: Reuse<'_>,
    ) -> Result<(BackupName, Manifest)> {
        let age_max_us = i64::from(self.schedule.full_every_days) * DAY_US;
        let (reuse, renewed_us) = self.renew(repository, reuse, age_max_us)?;
        let present = match reuse {
            Reuse::Nothing => BTreeSet::new(),
            _ => repository.list(DATA, "")?.into_iter().collect(),
        };
        let mut upload = Upload::new(repository, present);
        upload.copy_number = repository.backups()?.last().map_or(0, |newest| newest.time_us);
        let (replica, warehouse) = (&self.replica, self.replica.warehouse());
        let (erasures, moved) = (self.erasures(), warehouse.moved_files()?);
        let StateCopy { at, files, frozen, .. } =
            self.wait(capture(replica))??.ok_or_else(|| retry("this node lags"))?;
        if self.erasures() != erasures {
            return Err(retry("somebody was erased meanwhile"));
        }
        let voters = Arc::clone(replica);
        let majority = self.runtime.spawn(async move { majority_digest(&voters, at.index).await });
        let (state, state_sha256) = upload.put_stream(frozen)?;
        let majority = self.wait(majority)?.ok().flatten();
        if majority.is_some_and(|digest| digest != state_sha256) {
            return Err(retry("this node's state is not what most voters hold"));
        }
        let name = BackupName { index: at.index, time_us: at.time_us, key: repository.key() };
        let base = match reuse {
            Reuse::History(old_name, old) => Some((old_name, old)),
            _ => None,
        };
        let base = base.filter(|(old_name, old)| {
            (old_name.key, old.erasures) == (name.key, erasures)
                && old.lake.iter().map(|(file, _)| file).eq(&moved)
                && name.time_us - old.full_us < age_max_us
                && old.history.iter().all(|piece| upload.present.contains(&piece.object))
        });
        let after = base.map_or(0, |(old, _)| old.index);
        let mut history = base.map_or_default(|(_, old)| old.history.clone());
        history.extend(self.put_history(&mut upload, after, at.index)?);
        if warehouse.moved_files()? != moved {
            return Err(retry("the lake has changed meanwhile"));
        }
        let (status, own) = (replica.raft().status(), &replica.settings().node);
        let manifest = Manifest {
            format: FORMAT,
            program: env!("CARGO_PKG_VERSION").to_owned(),
            cluster: own.cluster_id.clone(),
            group: own.group.clone(),
            identity: status.identity,
            restores: replica.raft().restores(),
            members: status.members.len(),
            ids: replica.raft().used_ids(),
            term: at.term,
            agreed: majority.is_some(),
            state_sha256,
            state,
            files: self.put_files(&mut upload, files)?,
            history,
            lake: self.put_lake(&mut upload, moved)?,
            full_us: base.map_or(name.time_us, |(_, old)| old.full_us),
            renewed_us,
            erasures,
            added_bytes: upload.added_bytes,
        };
        // A later leader may have pruned what this backup refers to.
        self.confirm_leadership()?;
        repository.put_manifest(name, &manifest)?;
        Ok((name, manifest))
    }

    /// Reuses nothing once a write-once bucket's objects are too old. Also gives the manifest's `renewed_us`.
    fn renew<'a>(
        &self,
        repository: &Repository,
        reuse: Reuse<'a>,
        age_max_us: i64,
    ) -> Result<(Reuse<'a>, i64)> {
        let now_us = self.replica.raft().now_us();
        Ok(match reuse {
            Reuse::History(_, old) if now_us - old.renewed_us < age_max_us => {
                (reuse, old.renewed_us)
            }
            _ if repository.is_write_once()? => (Reuse::Nothing, now_us),
            _ => (reuse, now_us),
        })
    }

    fn erasures(&self) -> [u64; 2] {
        let state = self.replica.machine().read();
        [state.erasures().last_index, state.registers().identities.destroyed_index()]
    }

    fn put_files(
        &self,
        upload: &mut Upload<'_>,
        ids: BTreeSet<state::Digest>,
    ) -> Result<Vec<(state::Digest, String)>> {
        let put = |id| match upload.find(&id)? {
            Some(object) => Ok((id, object)),
            None => Ok((id, upload.put(&self.read_file(&id)?)?)),
        };
        ids.into_iter().map(put).collect()
    }

    fn put_history(&self, upload: &mut Upload<'_>, after: u64, through: u64) -> Result<Vec<Piece>> {
        let recorded = self.wait(self.replica.recorded(through, RECORDED_WITHIN))?;
        recorded.ok_or_else(|| retry("the warehouse is far behind"))?;
        let mut pieces = Vec::new();
        for table in civil::TABLES.iter().filter(|table| is_history_of_the_log(table)) {
            let mut ranges = IndexRanges::new(table, after, through);
            let (mut batches, mut rows) = (Vec::new(), 0);
            while let Some((from, to)) = ranges.current() {
                for batch in ranges.advance(self.read_rows(table, from, to)?) {
                    rows += batch.num_rows();
                    batches.push(batch);
                    if rows >= ROWS_PER_PIECE {
                        pieces.push(put_piece(upload, table, &std::mem::take(&mut batches))?);
                        rows = 0;
                    }
                }
            }
            if rows > 0 {
                pieces.push(put_piece(upload, table, &batches)?);
            }
        }
        Ok(pieces)
    }

    fn read_rows(&self, table: &Table, from: u64, to: u64) -> Result<RangeRows> {
        let warehouse = self.replica.warehouse();
        Ok(self.wait(async {
            let rows = if table.name == SEALED_TABLE {
                warehouse.unsealed_readings(from, to).await?
            } else {
                export_history(warehouse, table, from, to).await?
            };
            collect_range(rows, to - from).await
        })??)
    }

    /// Copies each sealed file once. One that cannot be read is left to a later backup.
    fn put_lake(
        &self,
        upload: &mut Upload<'_>,
        files: Vec<LakeFile>,
    ) -> Result<Vec<(LakeFile, Option<String>)>> {
        let mut bucket = self.lake_bucket.as_deref();
        let mut copied = Vec::new();
        for file in files {
            let mut object = upload.find(&file.sha256)?;
            if object.is_none() {
                let local = std::fs::read(self.replica.warehouse().lake_dir().join(file.path()));
                let local = local.ok().filter(|it| Sha256::digest(it)[..] == file.sha256[..]);
                let content = local.or_else(|| {
                    let fetched = bucket?.get_checked(&file);
                    if fetched.as_ref().is_err_and(|error| error.fault == FileFault::Unreachable) {
                        bucket = None;
                    }
                    fetched.ok()
                });
                object = content.map(|content| upload.put(&content)).transpose()?;
            }
            copied.push((file, object));
        }
        Ok(copied)
    }
}

fn put_piece(upload: &mut Upload<'_>, table: &Table, batches: &[RecordBatch]) -> Result<Piece> {
    let rows: usize = batches.iter().map(RecordBatch::num_rows).sum();
    let object = upload.put(&encode(batches).map_err(warehouse::Error::from)?)?;
    Ok(Piece { table: table.name.to_owned(), rows: rows as u64, object })
}

fn encode(batches: &[RecordBatch]) -> Result<Vec<u8>, arrow::error::ArrowError> {
    let Some(first) = batches.first() else { return Ok(Vec::new()) };
    let mut writer = StreamWriter::try_new(Vec::new(), &first.schema())?;
    batches.iter().try_for_each(|batch| writer.write(batch))?;
    writer.into_inner()
}

fn retry(why: &str) -> BackupError {
    BackupError::Unavailable(format!("{why}; the backup is tried again"))
}
