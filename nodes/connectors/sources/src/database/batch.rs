//! Decides which rows of a result are new.
//!
//! A row may get the stored watermark's value after it was stored. So the rows with that value are read again at
//! every pull, and passed on if their digest has changed. A slow transaction may even commit a lower value, so the
//! overlap is read again too: the last rows below the watermark, and those without one.

use crate::Error;
use registers::SourcePosition;
use sha2::{Digest as _, Sha256};

const BYTES_MAX: usize = 512 << 20;
/// Rows below the watermark that are read again, with all that have the lowest one's value.
const OVERLAP_ROWS: usize = 10_000;
const WATERMARK_BYTES_MAX: usize = 128;

type Row = Vec<Option<String>>;

/// Takes rows in the order of their watermarks.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent findings about one result")]
pub(super) struct Batch {
    pub(super) position: SourcePosition,
    pub(super) watermark_column: Option<usize>,
    pub(super) is_full: bool,
    /// The digest of each row that was read, new or not.
    pub(super) digests: Vec<u64>,
    /// It reads the overlap, as one group of rows without a watermark.
    is_overlap: bool,
    rows_max: usize,
    bytes: usize,
    rows: Vec<Row>,
    /// Whether `rows` has any beyond the stored watermark.
    has_advanced: bool,
    /// Another row has taken the stored serial number.
    is_serial_reused: bool,
    /// The latest rows, which have the same watermark.
    group: Vec<Row>,
    group_watermark: Option<String>,
    group_digest: u64,
}

impl Batch {
    pub(super) fn new(position: SourcePosition, rows_max: usize) -> Self {
        Self { position, rows_max, ..Self::default() }
    }

    pub(super) fn overlap(position: SourcePosition) -> Self {
        Self { position, is_overlap: true, ..Self::default() }
    }

    /// The end of the statement that selects its rows from `table`. `watermark` is the stored one as a literal.
    pub(super) fn filter(&self, table: &str, column: &str, watermark: Option<String>) -> String {
        let test = match (self.is_overlap, watermark) {
            (false, None) => format!("{column} IS NOT NULL"),
            (false, Some(watermark)) => format!("{column} >= {watermark}"),
            (true, None) => format!("{column} IS NULL"),
            (true, Some(watermark)) => format!(
                "{column} IS NULL OR {column} < {watermark} AND {column} >= (SELECT min(recent.mark) FROM \
                 (SELECT {column} AS mark FROM {table} WHERE {column} < {watermark} \
                 ORDER BY 1 DESC LIMIT {OVERLAP_ROWS}) AS recent)"
            ),
        };
        format!("WHERE {test} ORDER BY {column}")
    }

    pub(super) fn find_watermark(
        &mut self,
        columns: &[String],
        name: Option<&String>,
    ) -> Result<Option<usize>, Error> {
        let Some(name) = name else { return Ok(None) };
        let found = columns.iter().position(|column| column == name);
        self.watermark_column =
            Some(found.ok_or_else(|| {
                format!("the watermark {name:?} is none of the columns {columns:?}")
            })?);
        Ok(self.watermark_column)
    }

    /// Leaves the row out and sets `is_full` if it belongs to the next batch.
    pub(super) fn push(&mut self, row: Row) -> Result<(), Error> {
        self.push_at(self.watermark_of(&row), row)
    }

    pub(super) fn watermark_of(&self, row: &Row) -> Option<String> {
        self.watermark_column.filter(|_| !self.is_overlap).and_then(|at| row.get(at)?.clone())
    }

    /// After the last row: whether nothing is left from the stored watermark on, or its serial number is reused.
    pub(super) fn is_position_void(&self) -> bool {
        (self.position.watermark.is_some() && self.group_watermark.is_none())
            || self.is_serial_reused
            || self.group_reuses_serial()
    }

    /// A row that merely shares the stored watermark would make a group of two.
    fn group_reuses_serial(&self) -> bool {
        self.group_watermark == self.position.watermark
            && self.group_watermark.as_ref().is_some_and(|it| it.parse::<u64>().is_ok())
            && self.group.len() == 1
            && self.group_digest != self.position.ties
    }

    /// [`Self::push`] for a row whose cells are no longer as the database printed them.
    pub(super) fn push_at(&mut self, watermark: Option<String>, row: Row) -> Result<(), Error> {
        if watermark != self.group_watermark {
            self.end_group();
            self.group_watermark = watermark;
            self.is_full = self.has_advanced
                && (self.rows.len() >= self.rows_max || self.bytes > BYTES_MAX / 2);
            if self.is_full {
                return Ok(());
            }
        }
        self.bytes += size_of_val(&*row) + row.iter().flatten().map(String::len).sum::<usize>();
        if self.bytes > BYTES_MAX {
            return Err(format!(
                "rows with equal watermarks exceed {BYTES_MAX} bytes: use a finer watermark"
            )
            .into());
        }
        // A sum does not depend on the order of the rows.
        let digest = digest(&row);
        self.group_digest = self.group_digest.wrapping_add(digest);
        self.digests.push(digest);
        self.group.push(row);
        Ok(())
    }

    fn end_group(&mut self) {
        self.is_serial_reused |= self.group_reuses_serial();
        let (group, digest) =
            (std::mem::take(&mut self.group), std::mem::take(&mut self.group_digest));
        let known = if self.group_watermark.is_none() {
            if self.watermark_column.is_some() && !self.is_overlap {
                return;
            }
            &mut self.position.unmarked
        } else {
            self.has_advanced |= self.position.watermark != self.group_watermark;
            self.position.watermark.clone_from(&self.group_watermark);
            &mut self.position.ties
        };
        if std::mem::replace(known, digest) != digest {
            self.rows.extend(group);
        }
    }

    /// The new rows and the position after them, whose watermark is safe between quotes in SQL.
    pub(super) fn finish(mut self) -> Result<(Vec<Row>, SourcePosition), Error> {
        if !self.is_full {
            self.end_group();
        }
        let watermark = self.position.watermark.as_deref().unwrap_or_default();
        let is_plain = watermark
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b" +-./:_".contains(&byte));
        if !is_plain || watermark.len() > WATERMARK_BYTES_MAX {
            return Err(Error::Failed(
                "the watermark must be a time or a serial number".to_owned(),
            ));
        }
        Ok((self.rows, self.position))
    }
}

pub(super) fn digest(cells: &[Option<String>]) -> u64 {
    let mut hash = Sha256::new();
    for cell in cells {
        hash.update(cell.as_deref().unwrap_or_default());
        // Neither byte occurs in UTF-8.
        hash.update([if cell.is_some() { 0xff } else { 0xfe }]);
    }
    hash.finalize().iter().take(8).fold(0, |digest, byte| (digest << 8) | u64::from(*byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A row is a letter and its watermark. Returns the letters of the new rows.
    fn pull(position: &mut SourcePosition, result: &str) -> Result<String, Error> {
        let mut batch = Batch { watermark_column: Some(1), ..Batch::new(position.clone(), 2) };
        for row in result.split(' ') {
            if !batch.is_full {
                batch.push(vec![Some(row[..1].to_owned()), row.get(1..2).map(str::to_owned)])?;
            }
        }
        let (rows, next) = batch.finish()?;
        *position = next;
        Ok(rows.iter().filter_map(|row| row[0].as_deref()).collect())
    }

    #[test]
    fn ties_are_not_lost() {
        let position = &mut SourcePosition { unmarked: 7, ..SourcePosition::default() };
        assert_eq!(pull(position, "a1 b1 c1 d2").unwrap(), "abc");
        assert_eq!(pull(position, "c1 a1 b1 d2").unwrap(), "d");
        assert_eq!(pull(position, "d2").unwrap(), "");
        assert_eq!(pull(position, "d2 e2").unwrap(), "de");
        assert_eq!(position.unmarked, 7, "it is the digest of the overlap");
        assert_eq!(position.watermark.as_deref(), Some("2"));
        assert!(pull(position, "f'").is_err());
    }
}
