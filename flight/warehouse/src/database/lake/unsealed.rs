//! For backups that refer to sealed files instead of copying their rows.

use duckdb::params;
use schema::lake::LakeFile;

use super::view::{self, Moved};
use super::{broken, prepare_first_move, slices};
use crate::{Answer, Checked, Error, Warehouse};

impl Warehouse {
    /// The sealed files whose rows have left the database. Blocks.
    pub fn moved_files(&self) -> Result<Vec<LakeFile>, Error> {
        let mut files: Vec<_> = self.sealed()?.into_iter().map(|sealed| sealed.file).collect();
        let moved = self.lake.moved.read();
        files.retain(|file| moved.values().any(|each| each.file.slice.has_range_of(&file.slice)));
        Ok(files)
    }

    /// The readings of `after < log_index <= through` that are still rows. It reads no file of the lake.
    pub async fn unsealed_readings(&self, after: u64, through: u64) -> Result<Answer, Error> {
        let sql = format!(
            "SELECT * FROM {} WHERE log_index > {after} AND log_index <= {through}",
            self.lake.open_table()
        );
        self.reader().run(&Checked::own(&sql), vec![Vec::new()]).await
    }

    /// Adds a sealed file to a restored warehouse, which has loaded only the unsealed readings. Blocks.
    pub fn adopt_file(&self, file: &LakeFile, is_near: bool) -> Result<(), Error> {
        let mut writer = self.writer.lock();
        let mut moved = self.lake.moved.read().clone();
        let is_first = moved.is_empty();
        self.lake.far.learn(file);
        moved.insert(file.path(), Moved { file: *file, kept: 0, is_near });
        let (open, rows) = (view::open_table(true), slices::test(&file.slice));
        self.lake.show(moved, |moved| {
            writer.in_transaction(|connection| {
                let mut adopt = || {
                    if is_first {
                        prepare_first_move(connection)?;
                    }
                    let count = format!("SELECT count(*) FROM {open} WHERE {rows}");
                    let kept: u64 = connection.query_row(&count, [], |row| row.get(0))?;
                    let insert = "INSERT INTO internal.lake_moved VALUES (?, ?)";
                    connection.execute(insert, params![file.path(), kept])?;
                    moved.entry(file.path()).and_modify(|each| each.kept = kept);
                    self.lake.create_view(connection, moved)
                };
                adopt().map_err(|error| broken(&error))
            })
        })?;
        writer.has_lake = true;
        Ok(())
    }
}
