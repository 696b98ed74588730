//! Reads an import's files in a child process, and refuses what the node has no memory to import.

use super::texts;
use handlers::office_files;
use recognition::{Contents, SourceTable};
use schema::Text;
use schema::site::{Site, SiteTable};
use serde::{Deserialize, Serialize};
use tonic::Status;

/// The peak memory of an import: so much for each row and each filled cell, and so many copies of its texts. Measured
/// with rosters of 4 and 14 columns, which take 4.5 and 10.5 KB a line.
const ROW_BYTES: usize = 1_800;
const CELL_BYTES: usize = 500;
const COPIES: usize = 3;

#[derive(Debug, Serialize, Deserialize)]
pub struct ReadTables {
    names: Vec<String>,
    site: Vec<SiteTable>,
    spare_bytes: u64,
}

impl jobs::Job for ReadTables {
    const NAME: &'static str = "read-tables";
    /// The inner error is the memory that importing them would take.
    type Output = Result<Result<Contents, u64>, Text>;

    fn run(self, files: Vec<Vec<u8>>) -> Self::Output {
        let (site, mut all) = (Site { tables: self.site }, Contents::default());
        for (name, bytes) in self.names.iter().zip(files) {
            let contents = recognition::read(name, &bytes, &site).map_err(|it| it.text())?;
            all.tables.extend(contents.tables);
            all.skipped.extend(contents.skipped);
        }
        Ok(excess(&all.tables, self.spare_bytes).map_or(Ok(all), Err))
    }
}

pub(super) fn read(files: &[(String, Vec<u8>)], site: &Site) -> Result<Contents, Status> {
    let (names, files): (_, Vec<_>) = files.iter().map(|it| (it.0.clone(), &it.1[..])).unzip();
    let spare_bytes = metrics::process::spare_memory();
    let job = ReadTables { names, site: site.tables.clone(), spare_bytes };
    office_files::read(&job, &files)?.map_err(|bytes| refusal(bytes, spare_bytes))
}

/// The same check for tables that come from no file.
pub(super) fn check_memory(tables: &[SourceTable]) -> Result<(), Status> {
    let spare_bytes = metrics::process::spare_memory();
    excess(tables, spare_bytes).map_or(Ok(()), |bytes| Err(refusal(bytes, spare_bytes)))
}

/// The same check for a feed's lines.
pub(super) fn check_lines(lines: &[&[u8]]) -> Result<(), Status> {
    let bytes = lines.iter().map(|it| (ROW_BYTES + COPIES * it.len()) as u64).sum();
    let spare_bytes = metrics::process::spare_memory();
    if bytes > spare_bytes { Err(refusal(bytes, spare_bytes)) } else { Ok(()) }
}

/// The memory that an import of these tables takes, if that is too much.
fn excess(tables: &[SourceTable], spare_bytes: u64) -> Option<u64> {
    let bytes = |table: &SourceTable| {
        let filled = table.rows.iter().flat_map(|it| &it.cells).filter(|it| !it.is_empty()).count();
        ROW_BYTES * table.rows.len() + CELL_BYTES * filled + COPIES * table.bytes()
    };
    Some(tables.iter().map(bytes).sum::<usize>() as u64).filter(|it| *it > spare_bytes)
}

fn refusal(bytes: u64, spare_bytes: u64) -> Status {
    let (needed, spare) = (bytes >> 20, spare_bytes >> 20);
    office_files::too_large(texts::import_memory(needed, spare))
}
