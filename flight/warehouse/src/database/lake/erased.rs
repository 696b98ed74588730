//! Erased, corrected and expired readings in files. Each file is replaced by one without them, or by a tombstone. Until
//! then the view hides the erased and the corrected ones.

use duckdb::Connection;
use schema::lake::{LakeFile, Slice};
use schema::personal::OPEN_END;

use super::view::{self, Moved};
use super::{CURRENT, Lake, broken, files, slices};
use crate::database::record::Writer;
use crate::database::retention::expired_readings;
use crate::{Error, database::open::Database};

/// Files that the log has replaced and that this node has yet to delete.
pub(super) const REPLACED: &str = "hearth.internal.lake_replaced";
/// Stays whose readings may still be in this node's files.
const STAYS: &str = "hearth.internal.erased_stay";
/// The same for the readings of a wearer's body. Other wearers' are listed too, since they are no part of a stay.
const SPANS: &str = "hearth.internal.erased_span";
/// The same for single readings that were replaced or withdrawn.
const EVENTS: &str = "hearth.internal.erased_event";

pub(in crate::database) const ERASURE_TABLES: &str = "
    CREATE TABLE IF NOT EXISTS hearth.internal.lake_replaced AS FROM hearth.civil.lake_file LIMIT 0;
    CREATE TABLE IF NOT EXISTS hearth.internal.erased_stay
        (dwelling VARCHAR, from_index BIGINT, to_index BIGINT, erasure_index BIGINT);
    CREATE TABLE IF NOT EXISTS hearth.internal.erased_span
        (device VARCHAR, measure VARCHAR, from_index BIGINT, to_index BIGINT, erasure_index BIGINT, is_erased BOOLEAN);
    CREATE TABLE IF NOT EXISTS hearth.internal.erased_event
        (sender VARCHAR, id VARCHAR, event_index BIGINT, erasure_index BIGINT);
    CREATE TABLE IF NOT EXISTS hearth.internal.expired
        (kind VARCHAR, log_index BIGINT, before_us BIGINT, readings VARCHAR)";

/// Leaves the newest file of each slice in `lake_file`. Two leaders may have proposed the same one.
pub(in crate::database) const RETIRE_REPLACED: &str = "
    INSERT INTO hearth.internal.lake_replaced FROM hearth.civil.lake_file
    QUALIFY path <> arg_max(path, log_index) OVER (PARTITION BY from_ts, first_index);
    DELETE FROM hearth.civil.lake_file WHERE rowid IN (SELECT rowid FROM hearth.civil.lake_file
    QUALIFY row_number() OVER (PARTITION BY from_ts, first_index ORDER BY log_index DESC) > 1)";

const NOT_ERASED: &str = "NOT coalesce((SELECT bool_or(is_erased) FROM hearth.internal.erased_span AS span \
    WHERE span.device = device_id AND span.measure = kind AND log_index BETWEEN span.from_index AND span.to_index), \
    EXISTS (FROM hearth.internal.erased_stay AS stay \
    WHERE stay.dwelling = dwelling_id AND log_index BETWEEN stay.from_index AND stay.to_index))";

/// The correction of a file's row.
const ENDED: &str = "FROM hearth.internal.erased_event AS ended \
    WHERE ended.event_index = log_index AND ended.id = event_id AND ended.sender = source";

/// The condition for the rows of files that may be read.
pub(super) fn visible(connection: &Connection) -> duckdb::Result<String> {
    let has_stays = connection.query_row(
        &format!("SELECT EXISTS (FROM {STAYS}) OR EXISTS (FROM {SPANS} WHERE is_erased)"),
        [],
        |row| row.get(0),
    )?;
    let has_events =
        connection.query_row(&format!("SELECT EXISTS (FROM {EVENTS})"), [], |row| row.get(0))?;
    let not_corrected = format!("NOT EXISTS ({ENDED})");
    let tests = [(has_stays, NOT_ERASED), (has_events, not_corrected.as_str())];
    Ok(tests.map(|(is_needed, test)| if is_needed { test } else { "true" }).join(" AND "))
}

/// Notes that a file has taken the place of an older one; returns [`Moved::kept`].
pub(super) fn swap(connection: &Connection, old: &Moved, new: &LakeFile) -> Result<u64, Error> {
    let sql = "UPDATE internal.lake_moved SET path = ? WHERE path = ?";
    connection.execute(sql, [new.path(), old.file.path()]).map_err(|error| broken(&error))?;
    Ok(old.kept)
}

impl Lake {
    /// Makes the view look for corrected readings before any is listed. Otherwise a statement could see one in its
    /// file and in `event_correction`, until the view is refreshed.
    pub(in crate::database) fn expect_corrections(&self, writer: &Writer) -> Result<(), Error> {
        let moved = self.moved.read().clone();
        if moved.is_empty() {
            return Ok(());
        }
        self.show(moved, |moved| {
            writer.in_transaction(|connection| {
                let visible = visible(connection).map_err(|error| broken(&error))?;
                let visible = format!("{visible} AND NOT EXISTS ({ENDED})");
                let sql = view::sql(&self.dir, self.id, moved, &visible);
                connection.execute_batch(&sql).map_err(|error| broken(&error))
            })
        })
    }

    /// FROM and WHERE for the readings that a slice has now. Where a file would have fewer than `slice.rows`, it keeps
    /// those that were corrected last: so a node comes to the leader's file although corrections have gone on.
    pub(super) fn rows_of(&self, connection: &Connection, slice: &Slice) -> Result<String, Error> {
        let expired = expired_readings(connection).map_err(|error| broken(&error))?;
        let moved =
            self.moved.read().values().find(|each| each.file.slice.has_range_of(slice)).cloned();
        let Some(moved) = moved else {
            return Ok(format!("FROM {} WHERE {}", self.open_table(), slices::test(slice)));
        };
        let kept = format!(
            "FROM {} WHERE {NOT_ERASED} AND NOT coalesce({expired}, false)",
            view::far(self.id, &[&moved], &format!("0, {OPEN_END}"))
        );
        if slice.rows == 0 {
            return Ok(format!("{kept} AND NOT EXISTS ({ENDED})"));
        }
        let sql = format!(
            "SELECT coalesce(ends[least(len(ends), greatest(total - {}, 0))], 0) FROM (SELECT count(*) AS total, \
             list(ended_at ORDER BY ended_at) FILTER (ended_at IS NOT NULL) AS ends \
             FROM (SELECT (SELECT min(erasure_index) {ENDED}) AS ended_at {kept}))",
            slice.rows
        );
        let last: i64 =
            connection.query_row(&sql, [], |row| row.get(0)).map_err(|error| broken(&error))?;
        Ok(format!("{kept} AND NOT EXISTS ({ENDED} AND ended.erasure_index <= {last})"))
    }
}

/// These calls block.
impl Database {
    /// The files that may hold erased or expired readings, if none did at the log index `done`.
    pub(in crate::database) fn files_to_check(&self, done: u64) -> Result<Vec<LakeFile>, Error> {
        let source = format!(
            "{CURRENT} WHERE bytes > 0 AND (EXISTS (FROM {STAYS} WHERE from_index <= last_index AND first_index <= to_index) \
             OR EXISTS (FROM {SPANS} WHERE is_erased AND from_index <= last_index AND first_index <= to_index) \
             OR EXISTS (FROM {EVENTS} WHERE event_index BETWEEN first_index AND last_index) \
             OR (log_index > {done} AND last_index <= (SELECT max(log_index) FROM hearth.civil.erasure)) \
             OR (log_index > {done} AND EXISTS (FROM hearth.civil.event_correction WHERE device_id IS NOT NULL \
             AND event_index BETWEEN first_index AND last_index AND ts >= from_ts AND ts < until_ts)) \
             OR epoch_us(from_ts) < (SELECT max(before_us) FROM hearth.internal.expired WHERE readings IS NOT NULL))"
        );
        files(&self.pool.apart()?, &source).map_err(|error| broken(&error))
    }

    /// How many readings of a slice are neither erased nor expired.
    pub(in crate::database) fn count_slice(&self, slice: &Slice) -> Result<u64, Error> {
        let connection = self.pool.apart()?;
        let rows = self.lake.rows_of(&connection, &Slice { rows: 0, ..*slice })?;
        let sql = format!("SELECT count(*) {rows}");
        connection.query_row(&sql, [], |row| row.get(0)).map_err(|error| broken(&error))
    }

    /// The files that the log has replaced and that this node has yet to delete.
    pub(in crate::database) fn replaced_files(&self) -> Result<Vec<LakeFile>, Error> {
        files(&self.pool.apart()?, REPLACED).map_err(|error| broken(&error))
    }

    /// Stops reading the files that have a tombstone, and returns all tombstones.
    pub(in crate::database) fn retire_expired_files(&self) -> Result<Vec<LakeFile>, Error> {
        let source = format!("{CURRENT} WHERE bytes = 0");
        let tombstones = files(&self.pool.apart()?, &source).map_err(|error| broken(&error))?;
        for tombstone in &tombstones {
            let is_moved = self
                .lake
                .moved
                .read()
                .values()
                .any(|it| it.file.slice.has_range_of(&tombstone.slice));
            if is_moved {
                self.move_out(tombstone, false)?;
            }
        }
        Ok(tombstones)
    }

    /// Notes that a replaced file is deleted.
    pub(in crate::database) fn forget_file(&self, file: &LakeFile) -> Result<(), Error> {
        self.lake.far.evict(file);
        self.writer.lock().in_transaction(|connection| {
            let deleted = connection
                .execute(&format!("DELETE FROM {REPLACED} WHERE path = ?"), [file.path()]);
            deleted.map(drop).map_err(|error| broken(&error))
        })
    }

    /// Stops hiding the readings that were erased up to a log index: no file of this node has them.
    pub(in crate::database) fn finish_erasures(&self, done: u64) -> Result<(), Error> {
        let (writer, mut deleted) = (self.writer.lock(), 0);
        writer.in_transaction(|connection| {
            for table in [STAYS, SPANS, EVENTS] {
                let sql = format!("DELETE FROM {table} WHERE erasure_index <= {done}");
                deleted += connection.execute(&sql, []).map_err(|error| broken(&error))?;
            }
            Ok(())
        })?;
        if deleted > 0 { self.lake.refresh(&writer) } else { Ok(()) }
    }
}
