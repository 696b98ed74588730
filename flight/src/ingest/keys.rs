//! Checks of a load's keys. A Flight client shows no warning, so what a file would be warned of is refused.

use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};

use arrow::array::{ArrayRef, RecordBatch};
use arrow::error::ArrowError;
use arrow::row::{RowConverter, SortField};
use schema::identity::{check_pseudonym, is_pseudonym_column};
use schema::table::ColumnType;
use warehouse::{Error, read_column};

/// Keys that later rows are compared with.
const KEYS_MAX: usize = 3_000_000;

pub(super) struct KeyCheck {
    /// The columns that identify a version of a row.
    columns: Vec<String>,
    hasher: RandomState,
    /// By the hash of those columns: the row's position, and the hash of its values.
    seen: HashMap<u64, (usize, u64)>,
    rows: usize,
}

impl KeyCheck {
    /// Without key columns, no rows are compared.
    pub(super) fn new<'a>(key: impl Iterator<Item = &'a str>) -> Self {
        let columns = key.map(str::to_owned).collect();
        Self { columns, hasher: RandomState::new(), seen: HashMap::new(), rows: 0 }
    }

    /// Refuses a citizen number as a key, and two different rows with one key and date.
    pub(super) fn add(&mut self, batch: &RecordBatch) -> Result<(), Error> {
        let first = self.rows;
        self.rows += batch.num_rows();
        let names = batch.schema_ref().fields().iter().map(|it| it.name().as_str());
        for (name, array) in names.zip(batch.columns()).filter(|it| is_pseudonym_column(it.0)) {
            // A column of another type is refused with its reason when it is converted.
            let cells = read_column(ColumnType::Text, array).unwrap_or_default();
            for (row, cell) in (first..).zip(cells) {
                check_pseudonym(name, cell.as_text().unwrap_or_default())
                    .map_err(|reason| Error::Invalid(format!("row {row}: {reason}")))?;
            }
        }
        let key = self.columns.iter().map(|name| batch.column_by_name(name).cloned());
        let key = key.collect::<Option<Vec<_>>>().filter(|it| !it.is_empty());
        let Some(mut version) = key else { return Ok(()) };
        version.extend(batch.column_by_name("as_of").cloned());
        let (Ok(versions), Ok(values)) = (self.hashes(&version), self.hashes(batch.columns()))
        else {
            return Ok(());
        };
        for (row, (version, value)) in (first..).zip(versions.into_iter().zip(values)) {
            match self.seen.get(&version).copied() {
                Some((earlier, other)) if other != value => {
                    return Err(Error::Invalid(format!(
                        "rows {earlier} and {row} have the same key ({}) with different values: send one of \
                         them, or give each its own as_of",
                        self.columns.join(", ")
                    )));
                }
                None if self.seen.len() < KEYS_MAX => {
                    self.seen.insert(version, (row, value));
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn hashes(&self, columns: &[ArrayRef]) -> Result<Vec<u64>, ArrowError> {
        let fields = columns.iter().map(|it| SortField::new(it.data_type().clone()));
        let rows = RowConverter::new(fields.collect())?.convert_columns(columns)?;
        Ok(rows.iter().map(|row| self.hasher.hash_one(row)).collect())
    }
}
