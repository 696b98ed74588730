//! Returns the space of deleted rows to the file system.
//!
//! A checkpoint frees the blocks of deleted row groups, but shortens the file only by those at its end, where DuckDB's
//! metadata tends to stay. So free blocks become holes. DuckDB may overwrite them at any time, and never reads them.

use std::{collections::BTreeSet, fs::File, io};

use duckdb::Connection;
use schema::sql::{identifier, literal};

use super::open::{Database, one_line};
use crate::{CATALOG, Error};

/// The three headers before the first block.
pub(super) const HEADER_BYTES: u64 = 3 * 4096;
/// A table is rewritten once one of so many of its stored rows is deleted.
const SPARSE: u64 = 5;

/// These calls block, and recording waits for them.
impl Database {
    /// Rewrites the tables in which deleted rows share their row groups with others. Each keeps its order.
    pub(super) fn compact_tables(&self) -> Result<(), Error> {
        self.checkpoint()?;
        let tables = tables(&self.writer.lock().connection).map_err(|error| broken(&error))?;
        for table in tables {
            let writer = self.writer.lock();
            writer.in_transaction(|it| {
                rewrite_if_sparse(it, &table).map_err(|error| broken(&error))
            })?;
        }
        Ok(())
    }

    /// Punches out the free blocks. False if they are not known, as while a query still reads deleted rows.
    pub(super) fn release_free_blocks(&self) -> Result<bool, Error> {
        // Only the writer allocates blocks.
        let writer = self.writer.lock();
        if !writer.checkpoint()? {
            return Ok(false);
        }
        let Some((size, free)) = free_blocks(&writer.connection).map_err(|error| broken(&error))?
        else {
            return Ok(false);
        };
        let released = self.hold.with_file(|file| {
            if file.metadata()?.len() % size != HEADER_BYTES {
                return Err(io::Error::other("its layout is not the known one"));
            }
            free.iter().try_for_each(|block| punch(file, HEADER_BYTES + block * size, size))
        });
        released
            .map(|()| true)
            .map_err(|error| Error::Internal(format!("{}: {error}", self.file.display())))
    }
}

fn broken(error: &duckdb::Error) -> Error {
    Error::Internal(one_line(error))
}

#[cfg(target_os = "linux")]
fn punch(file: &File, offset: u64, bytes: u64) -> io::Result<()> {
    use rustix::fs::{FallocateFlags, fallocate};
    Ok(fallocate(file, FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE, offset, bytes)?)
}

#[cfg(not(target_os = "linux"))]
fn punch(_: &File, _: u64, _: u64) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

fn tables(connection: &Connection) -> duckdb::Result<Vec<String>> {
    let sql = "SELECT schema_name, table_name FROM duckdb_tables() WHERE database_name = ?";
    let name = |row: &duckdb::Row<'_>| {
        let (schema, table): (String, String) = (row.get(0)?, row.get(1)?);
        Ok(format!("{CATALOG}.{}.{}", identifier(&schema), identifier(&table)))
    };
    connection.prepare(sql)?.query_map([CATALOG], name)?.collect()
}

fn rewrite_if_sparse(connection: &Connection, table: &str) -> duckdb::Result<()> {
    let sql = format!(
        "SELECT count(*), coalesce(max(rowid), 0), \
         (SELECT coalesce(sum(count), 0)::BIGINT FROM pragma_storage_info({}) WHERE column_path = '[0]') FROM {table}",
        literal(table)
    );
    let (live, last, stored): (u64, u64, u64) =
        connection.query_row(&sql, [], |row| Ok((row.get(0)?, row.get(1)?, row.get(2)?)))?;
    if stored.saturating_sub(live) * SPARSE <= stored {
        return Ok(());
    }
    connection.execute_batch(&format!(
        "INSERT INTO {table} FROM {table}; DELETE FROM {table} WHERE rowid <= {last}"
    ))
}

/// The size of a block, and the free ones. DuckDB lists only those that tables and metadata use, and counts all that
/// are not free. Unless both agree, some block is in use for something else.
fn free_blocks(connection: &Connection) -> duckdb::Result<Option<(u64, Vec<u64>)>> {
    let sql = "SELECT block_size, total_blocks, used_blocks FROM pragma_database_size() WHERE database_name = ?";
    let (size, total, in_use): (u64, u64, u64) =
        connection.query_row(sql, [CATALOG], |row| Ok((row.get(0)?, row.get(1)?, row.get(2)?)))?;
    let used = used_blocks(connection)?;
    let free = (0..total).filter(|block| !used.contains(block));
    Ok((used.range(..total).count() as u64 == in_use).then(|| (size, free.collect())))
}

/// The blocks of all tables and of the metadata.
pub(super) fn used_blocks(connection: &Connection) -> duckdb::Result<BTreeSet<u64>> {
    let of_table = |table: &String| {
        let info = format!("pragma_storage_info({})", literal(table));
        format!("SELECT unnest(list_append(additional_block_ids, block_id)) FROM {info}")
    };
    let mut lists: Vec<String> = tables(connection)?.iter().map(of_table).collect();
    lists.push(format!("SELECT block_id FROM pragma_metadata_info('{CATALOG}')"));
    let mut used = BTreeSet::new();
    for list in lists {
        let sql = format!("SELECT DISTINCT id FROM ({list}) AS blocks(id) WHERE id >= 0");
        for block in connection.prepare(&sql)?.query_map([], |row| row.get(0))? {
            used.insert(block?);
        }
    }
    Ok(used)
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::os::unix::fs::MetadataExt as _;

    use crate::{Settings, WAREHOUSE_FILE, Warehouse};

    #[test]
    fn the_disk_is_freed_and_the_other_rows_stay_in_their_order() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join(WAREHOUSE_FILE);
        let warehouse = Warehouse::open(&file, Settings::default()).unwrap();
        let fill = "INSERT INTO served_score (entity, log_index) SELECT md5(range::VARCHAR), range FROM range(900000); \
                    CHECKPOINT; DELETE FROM served_score WHERE log_index < 800000 AND log_index % 1000 <> 0";
        warehouse.local().unwrap().writer.lock().connection.execute_batch(fill).unwrap();
        let before = file.metadata().unwrap().blocks();
        warehouse.compact_tables().unwrap();
        assert!(warehouse.release_free_blocks().unwrap());
        assert!(file.metadata().unwrap().blocks() < before * 3 / 4);
        drop(warehouse);
        let warehouse = Warehouse::open(&file, Settings::default()).unwrap();
        assert!(warehouse.read_all().unwrap().contains(&("served_score", 100_800)));
        let sql = "SELECT count(*) FILTER (earlier > log_index) \
                   FROM (SELECT log_index, lag(log_index) OVER (ORDER BY rowid) AS earlier FROM served_score)";
        let disordered: u64 = warehouse
            .local()
            .unwrap()
            .writer
            .lock()
            .connection
            .query_row(sql, [], |row| row.get(0))
            .unwrap();
        assert_eq!(disordered, 0);
    }
}
