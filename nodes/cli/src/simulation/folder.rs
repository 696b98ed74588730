//! A simulated district as files: Parquet tables, policies as texts, one NDJSON file of events a day, and their
//! hashes.

use crate::terminal::progress::Progress;
use anyhow::Context as _;
use schema::Event;
use schema::table::{Cell, Table};
use sha2::{Digest as _, Sha256};
use simulate::{Past, Sink, write_event};
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufWriter, Read as _, Write as _};
use std::path::{Path, PathBuf};
use warehouse::{ParquetWriter, rows_to_batch, table_schema};

/// Earlier rows and events, which are loaded before the present ones.
pub(crate) const PAST: &str = "past";
const PAST_EVENTS: &str = "past/events.ndjson";
/// Bytes hashed at once.
const BLOCK_BYTES: usize = 1 << 20;

pub(crate) struct Folder {
    out: PathBuf,
    /// The file that rows are written to, and its name below `out`.
    open: Option<(String, ParquetWriter)>,
    files: Vec<String>,
    progress: Progress,
    days: u32,
}

impl Folder {
    /// For a district of so many days of events.
    pub(crate) fn make(out: &Path, days: u32) -> anyhow::Result<Self> {
        for folder in ["tables", "policies", "events", "truth"] {
            let folder = out.join(folder);
            std::fs::create_dir_all(&folder)
                .with_context(|| format!("{} cannot be made", folder.display()))?;
        }
        let (out, progress) = (out.to_owned(), Progress::start());
        Ok(Self { out, open: None, files: Vec::new(), progress, days })
    }

    fn rows(
        &mut self,
        folder: &str,
        table: &'static Table,
        rows: &[Vec<Cell>],
    ) -> anyhow::Result<()> {
        let name = format!("{folder}/{}.parquet", table.name);
        if self.open.as_ref().is_none_or(|(open, _)| *open != name) {
            self.close()?;
            let writer = ParquetWriter::new(&self.out.join(&name), &table_schema(table))?;
            self.files.push(name.clone());
            self.open = Some((name, writer));
        }
        if let Some((_, writer)) = self.open.as_mut().filter(|_| !rows.is_empty()) {
            writer.append(rows_to_batch(table, rows)?)?;
        }
        if self.progress.is_due() {
            self.progress.say(&format!("{folder}/{} is being written", table.name), (0, 0));
        }
        Ok(())
    }

    /// A policy's text, as an officer would write it.
    pub(crate) fn policy(&mut self, id: &str, text: &str) -> anyhow::Result<()> {
        let name = format!("policies/{id}.toml");
        std::fs::write(self.out.join(&name), text)
            .with_context(|| format!("{name} cannot be written"))?;
        self.files.push(name);
        Ok(())
    }

    /// Writes `past/`, in place of the past of a district that was here before.
    pub(crate) fn past(&mut self, past: Past) -> anyhow::Result<()> {
        let tables = schema::civil::TABLES.iter().map(|it| format!("{PAST}/{}.parquet", it.name));
        let files = tables.chain([PAST_EVENTS.to_owned()]).map(|name| self.out.join(name));
        files.filter(|file| file.exists()).try_for_each(std::fs::remove_file)?;
        if past.tables.is_empty() {
            return Ok(());
        }
        std::fs::create_dir_all(self.out.join(PAST))?;
        for (table, rows) in past.tables {
            self.rows(PAST, table, &rows)?;
        }
        self.event_file(PAST_EVENTS.to_owned(), past.events.into_iter())
    }

    fn event_file(
        &mut self,
        name: String,
        events: impl Iterator<Item = Event>,
    ) -> anyhow::Result<()> {
        self.close()?;
        let mut file = BufWriter::new(File::create(self.out.join(&name))?);
        for event in events {
            write_event(&mut file, &event)?;
        }
        file.flush()?;
        self.files.push(name);
        Ok(())
    }

    fn close(&mut self) -> anyhow::Result<()> {
        match self.open.take() {
            Some((_, writer)) => Ok(writer.finish()?),
            None => Ok(()),
        }
    }

    /// Writes SHA256SUMS; says how many files it lists.
    pub(crate) fn finish(mut self) -> anyhow::Result<usize> {
        self.close()?;
        let sums: BTreeMap<&String, String> = self
            .files
            .iter()
            .map(|name| Ok((name, sha256_of(&self.out.join(name))?)))
            .collect::<anyhow::Result<_>>()?;
        let mut file = BufWriter::new(File::create(self.out.join("SHA256SUMS"))?);
        for (name, sum) in &sums {
            writeln!(file, "{sum}  {name}")?;
        }
        file.flush()?;
        Ok(sums.len())
    }
}

impl Sink for Folder {
    type Error = anyhow::Error;

    fn table(&mut self, table: &'static Table, rows: &[Vec<Cell>]) -> anyhow::Result<()> {
        self.rows("tables", table, rows)
    }

    fn truth(&mut self, table: &'static Table, rows: &[Vec<Cell>]) -> anyhow::Result<()> {
        self.rows("truth", table, rows)
    }

    fn events(&mut self, day: u32, events: &mut dyn Iterator<Item = Event>) -> anyhow::Result<()> {
        self.event_file(format!("events/day-{day:04}.ndjson"), events)?;
        if self.progress.is_due() {
            let done = u64::from(day);
            let said = format!("day {done} of {} is written", self.days);
            self.progress.say(&said, (done, u64::from(self.days)));
        }
        Ok(())
    }
}

/// Whether a file of a district is unchanged since the simulator wrote it.
pub(crate) fn is_as_written(district: &Path, file: &Path) -> bool {
    let sums = std::fs::read_to_string(district.join("SHA256SUMS"));
    sums.is_ok_and(|sums| sha256_of(file).is_ok_and(|sum| sums.contains(&sum)))
}

fn sha256_of(path: &Path) -> anyhow::Result<String> {
    let mut file = File::open(path)?;
    let mut hash = Sha256::new();
    let mut block = vec![0; BLOCK_BYTES];
    loop {
        let read = file.read(&mut block)?;
        if read == 0 {
            return Ok(schema::hex::encode(&hash.finalize()));
        }
        hash.update(&block[..read]);
    }
}
