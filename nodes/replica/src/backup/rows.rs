//! Rows of a history table in a backup: Parquet in one that lies open, so that others can read it. A sealed
//! one has Arrow batches: who writes Parquet here wants a file of its own, and would leave its rows in clear
//! on the disk that the backup is for.

use super::draft::{Draft, DraftFile};
use super::error::BackupError;
use super::manifest::FileEntry;
use arrow::array::RecordBatch;
use arrow::datatypes::SchemaRef;
use arrow::ipc::reader::StreamReader;
use arrow::ipc::writer::StreamWriter;
use encryption::Keyring;
use schema::table::Table;
use std::path::Path;
use warehouse::{ParquetWriter, Warehouse, table_schema};
use zstd::stream::{read::Decoder, write::Encoder};

const ZSTD_LEVEL: i32 = 3;

/// One file that rows go to.
#[derive(derive_more::Debug)]
#[debug("RowsFile({}, {} rows)", self.name, self.rows)]
pub struct RowsFile {
    name: String,
    table: &'static str,
    rows: u64,
    writer: Rows,
}

enum Rows {
    Parquet(ParquetWriter),
    Sealed { schema: SchemaRef, writer: Box<StreamWriter<Encoder<'static, DraftFile>>> },
}

impl RowsFile {
    /// `schema` is that of the rows to come.
    pub fn begin(
        draft: &Draft,
        table: &'static Table,
        number: u32,
        schema: SchemaRef,
    ) -> Result<Self, BackupError> {
        let name = format!("history/{}-{number:05}", table.name);
        let (name, writer) = if draft.is_sealed() {
            let name = format!("{name}.arrows.zst");
            let file = draft.create(name.clone())?;
            let packed = Encoder::new(file, ZSTD_LEVEL).map_err(BackupError::io(draft.dir()))?;
            let writer = StreamWriter::try_new(packed, &schema).map_err(warehouse::Error::from)?;
            (name, Rows::Sealed { schema, writer: Box::new(writer) })
        } else {
            let name = format!("{name}.parquet");
            let writer = ParquetWriter::new(&draft.dir().join(&name), &table_schema(table))?;
            (name, Rows::Parquet(writer))
        };
        Ok(Self { name, table: table.name, rows: 0, writer })
    }

    pub fn rows(&self) -> u64 {
        self.rows
    }

    /// Batches with lists should have at most 2,048 rows.
    pub fn append(&mut self, batch: RecordBatch) -> Result<(), BackupError> {
        self.rows += batch.num_rows() as u64;
        match &mut self.writer {
            Rows::Parquet(writer) => Ok(writer.append(batch)?),
            Rows::Sealed { schema, writer } => {
                // Another node may give the same columns another description.
                let batch = RecordBatch::try_new(schema.clone(), batch.columns().to_vec());
                let written = batch.and_then(|batch| writer.write(&batch));
                Ok(written.map_err(warehouse::Error::from)?)
            }
        }
    }

    pub fn finish(self, draft: &Draft) -> Result<FileEntry, BackupError> {
        let entry = match self.writer {
            Rows::Parquet(writer) => {
                writer.finish()?;
                draft.adopt(self.name)?
            }
            Rows::Sealed { writer, .. } => {
                let packed = writer.into_inner().map_err(warehouse::Error::from)?;
                packed.finish().map_err(BackupError::io(draft.dir()))?.finish()?
            }
        };
        Ok(FileEntry { table: self.table.to_owned(), rows: self.rows, ..entry })
    }
}

/// Appends a file's rows to the warehouse; gives how many.
pub(super) fn load_rows(
    warehouse: &Warehouse,
    table: &'static Table,
    file: &FileEntry,
    dir: &Path,
    keyring: Option<&Keyring>,
) -> Result<u64, BackupError> {
    let path = file.path(dir);
    if file.place.is_empty() {
        return Ok(warehouse.load_parquet(table, &path)?);
    }
    let packed = Decoder::new(file.open(dir, keyring)?).map_err(BackupError::io(&path))?;
    let batches = StreamReader::try_new(packed, None).map_err(warehouse::Error::from)?;
    let batches = batches.map(|batch| batch.map_err(warehouse::Error::from));
    Ok(warehouse.load_batches(table, batches)?)
}
