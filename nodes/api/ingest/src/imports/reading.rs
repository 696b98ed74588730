//! Reads an import's files in a child process, and refuses what the node has no memory to import.

use handlers::office_files;
use recognition::{Contents, SourceTable};
use schema::site::{Site, SiteTable};
use serde::{Deserialize, Serialize};
use tonic::Status;

/// The peak memory of an import: so much for each row, and so many copies of its cells. Measured with a roster,
/// which takes the most.
const ROW_BYTES: usize = 2_600;
const COPIES: usize = 3;
/// A smaller import is never refused, so that a full node still takes a correction.
const SMALL_BYTES: u64 = 16 << 20;

#[derive(Debug, Serialize, Deserialize)]
pub struct ReadTables {
    names: Vec<String>,
    site: Vec<SiteTable>,
    spare_bytes: u64,
}

impl jobs::Job for ReadTables {
    const NAME: &'static str = "read-tables";
    /// The inner error is the memory that importing them would take.
    type Output = Result<Result<Contents, u64>, String>;

    fn run(self, files: Vec<Vec<u8>>) -> Self::Output {
        let (site, mut all) = (Site { tables: self.site }, Contents::default());
        for (name, bytes) in self.names.iter().zip(files) {
            let contents = recognition::read(name, &bytes, &site).map_err(|it| it.to_string())?;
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

/// The memory that an import of these tables takes, if that is too much.
fn excess(tables: &[SourceTable], spare_bytes: u64) -> Option<u64> {
    let bytes =
        tables.iter().map(|it| ROW_BYTES * it.rows.len() + COPIES * it.bytes()).sum::<usize>()
            as u64;
    (bytes > spare_bytes.max(SMALL_BYTES)).then_some(bytes)
}

fn refusal(bytes: u64, spare_bytes: u64) -> Status {
    let (needed, spare) = (bytes >> 20, spare_bytes >> 20);
    office_files::too_large(&format!(
        "this import needs about {needed} MiB of memory, and the node can spare {spare}"
    ))
}
