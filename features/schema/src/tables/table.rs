//! Tables as data: what a column is called, what it holds, and how a row becomes bytes.
//!
//! The replicated state, the warehouse, the loader and the simulator share these declarations, so a
//! column exists in one place only. A row is a list of cells in the order of its table's columns.

use serde::{Deserialize, Serialize};

use crate::encoding::cell_ref::CellRef;
use crate::varint;

/// The version byte that stands before every stored row.
pub const ROW_VERSION: u8 = 1;
/// The largest stored row, in bytes.
pub const ROW_BYTES_MAX: usize = 256 * 1024;

/// Most rows take less, and most keys a third: with room for them nothing grows byte by byte.
const USUAL_BYTES: usize = 192;
const USUAL_CELLS: usize = 64;

/// What a column can hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ColumnType {
    Bool,
    Int,
    Real,
    Text,
    /// UTC, microseconds since 1970.
    Time,
    /// Days since 1970-01-01.
    Date,
    Texts,
    Ints,
    /// Feature, value and contribution of a score's reasons.
    Reasons,
    /// Only of declared columns. Its cell is the text of [`crate::site::vector::to_text`].
    Vector,
}

/// How rows enter a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// Loaded by departments through the log, upserted by key.
    Reference,
    /// Kept by the cluster itself, upserted by key.
    Current,
    /// Written once, never changed; carries `log_index`.
    History,
}

#[derive(Clone, Copy, Debug)]
pub struct Column {
    pub name: &'static str,
    pub kind: ColumnType,
}

#[derive(Clone, Copy, Debug)]
pub struct Table {
    pub name: &'static str,
    pub mode: Mode,
    /// The primary key is the first `key` columns.
    pub key: usize,
    pub columns: &'static [Column],
}

impl Table {
    pub fn position(&self, column: &str) -> Option<usize> {
        self.columns.iter().position(|each| each.name == column)
    }

    /// A row with the named cells and NULL in the others. `None` if the table lacks one of the columns.
    pub fn row<C: Clone + Into<Cell>>(&self, cells: &[(&str, C)]) -> Option<Vec<Cell>> {
        let mut row = vec![Cell::Null; self.columns.len()];
        for (column, cell) in cells {
            row[self.position(column)?] = cell.clone().into();
        }
        Some(row)
    }

    /// How many of the columns all programs of a level know.
    pub fn width_at(&self, level: u32) -> usize {
        let mut widened = crate::civil::ORIGINAL_WIDTHS.iter();
        let older = widened.find(|(name, _, since)| level < *since && *name == self.name);
        older.map_or(self.columns.len(), |(_, width, _)| *width)
    }

    /// How many columns it was first released with.
    pub fn original_width(&self) -> usize {
        self.width_at(0)
    }

    /// The columns that it has gained since.
    pub fn added_columns(&self) -> &'static [Column] {
        self.columns.get(self.original_width()..).unwrap_or_default()
    }

    /// A row as logs and snapshots hold it: without the added columns if all of them are empty, so that older
    /// programs read it.
    pub fn trimmed<'a>(&self, row: &'a [Cell]) -> &'a [Cell] {
        match row.split_at_checked(self.original_width()) {
            Some((original, added)) if added.iter().all(|cell| *cell == Cell::Null) => original,
            _ => row,
        }
    }

    /// Undoes [`Table::trimmed`].
    pub fn pad(&self, row: &mut Vec<Cell>) {
        if row.len() == self.original_width() {
            row.resize(self.columns.len(), Cell::Null);
        }
    }

    /// Whether an encoded row has columns that older programs do not know.
    pub fn has_added_cells(&self, row: &[u8]) -> bool {
        varint::take_u64(row, &mut 1).is_some_and(|cells| cells > self.original_width() as u64)
    }

    /// The key of a row, as bytes that are equal when the key's cells are.
    pub fn key_of(&self, row: &[Cell]) -> Result<Vec<u8>, RowError> {
        self.check_key(row)?;
        match row.get(..self.key) {
            // The plain text of a one-column key, so that a key can be looked up without a codec.
            Some([Cell::Text(text)]) => Ok(text.as_bytes().to_vec()),
            Some(cells) => Ok(put_cells(cells, Vec::with_capacity(USUAL_BYTES / 3))),
            None => {
                Err(RowError::Width { table: self.name, want: self.columns.len(), got: row.len() })
            }
        }
    }

    /// Refuses a row with an empty cell in its key.
    pub fn check_key(&self, row: &[Cell]) -> Result<(), RowError> {
        let mut key = self.columns.iter().zip(row).take(self.key);
        match key.find(|(_, cell)| matches!(cell, Cell::Null)) {
            Some((column, _)) => Err(RowError::NoKey { table: self.name, column: column.name }),
            None => Ok(()),
        }
    }

    /// Refuses a row whose cells are not of this table's columns.
    pub fn check(&self, row: &[Cell]) -> Result<(), RowError> {
        if row.len() != self.columns.len() {
            return Err(RowError::Width {
                table: self.name,
                want: self.columns.len(),
                got: row.len(),
            });
        }
        for (column, cell) in self.columns.iter().zip(row) {
            if !cell.fits(column.kind) {
                return Err(RowError::Type {
                    table: self.name,
                    column: column.name,
                    want: column.kind,
                });
            }
        }
        Ok(crate::geo::check_row(self.name, row)?)
    }
}

/// One value of a row.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Cell {
    Null,
    Bool(bool),
    Int(i64),
    Real(f64),
    Text(String),
    Time(i64),
    Date(i32),
    Texts(Vec<String>),
    Ints(Vec<i64>),
    Reasons(Vec<(String, f64, f64)>),
}

impl<T: Into<String>> From<T> for Cell {
    fn from(text: T) -> Self {
        Self::text(text)
    }
}

impl Cell {
    pub fn text(value: impl Into<String>) -> Self {
        Self::Text(value.into())
    }

    pub(crate) fn fits(&self, kind: ColumnType) -> bool {
        matches!(
            (self, kind),
            (Self::Null, _)
                | (Self::Bool(_), ColumnType::Bool)
                | (Self::Int(_), ColumnType::Int)
                | (Self::Real(_), ColumnType::Real)
                | (Self::Text(_), ColumnType::Text | ColumnType::Vector)
                | (Self::Time(_), ColumnType::Time)
                | (Self::Date(_), ColumnType::Date)
                | (Self::Texts(_), ColumnType::Texts)
                | (Self::Ints(_), ColumnType::Ints)
                | (Self::Reasons(_), ColumnType::Reasons)
        )
    }

    /// Appends it as postcard does, without going through serde: each cell of a load is written three times.
    #[inline]
    pub(crate) fn put(&self, out: &mut Vec<u8>) {
        match CellRef::from(self) {
            // Writing plain data into memory cannot fail.
            CellRef::List(_) => {
                *out =
                    postcard::serialize_with_flavor(self, std::mem::take(out)).unwrap_or_default();
            }
            plain => plain.put(out),
        }
    }

    /// Becomes the cell that the bytes begin with, and gives those behind it. A text keeps its memory.
    #[inline]
    fn take<'a>(&mut self, bytes: &'a [u8]) -> Option<&'a [u8]> {
        let mut at = 1;
        match (bytes.first()?, &mut *self) {
            (0, _) => *self = Self::Null,
            (2, _) => *self = Self::Int(varint::take_signed(bytes, &mut at)?),
            (4, cell) => {
                let length = usize::try_from(varint::take_u64(bytes, &mut at)?).ok()?;
                let (said, rest) = bytes.get(at..)?.split_at_checked(length)?;
                match (std::str::from_utf8(said).ok()?, cell) {
                    (said, Self::Text(text)) => said.clone_into(text),
                    (said, cell) => *cell = Self::text(said),
                }
                return Some(rest);
            }
            (5, _) => *self = Self::Time(varint::take_signed(bytes, &mut at)?),
            _ => {
                let rest;
                (*self, rest) = postcard::take_from_bytes(bytes).ok()?;
                return Some(rest);
            }
        }
        bytes.get(at..)
    }

    /// About how much memory it takes.
    pub fn bytes(&self) -> usize {
        let heap = match self {
            Self::Text(text) => text.len(),
            Self::Texts(texts) => texts.iter().map(|each| size_of::<String>() + each.len()).sum(),
            Self::Ints(ints) => size_of_val(ints.as_slice()),
            Self::Reasons(all) => {
                all.iter().map(|each| size_of_val(each) + each.0.len()).sum::<usize>()
            }
            _ => 0,
        };
        size_of::<Self>() + heap
    }

    pub fn as_text(&self) -> Option<&str> {
        if let Self::Text(text) = self { Some(text) } else { None }
    }

    /// The cell as a number, where it is one; a truth counts as 0 or 1, a date as its day.
    pub fn as_number(&self) -> Option<f64> {
        CellRef::from(self).as_number()
    }
}

/// Why a row was refused.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum RowError {
    #[error("table {table} has {want} columns, the row has {got}")]
    Width { table: &'static str, want: usize, got: usize },
    #[error("column {table}.{column} holds {want:?}, the row has something else there")]
    Type { table: &'static str, column: &'static str, want: ColumnType },
    #[error("column {table}.{column} is part of the key and cannot be empty")]
    NoKey { table: &'static str, column: &'static str },
    #[error("a row may have {ROW_BYTES_MAX} bytes, this one has {got}")]
    TooLarge { got: usize },
    #[error("the stored row cannot be read")]
    Damaged,
    #[error(transparent)]
    Place(#[from] crate::geo::GeoError),
}

/// A row as bytes, a version byte first.
pub fn encode_row(row: &[Cell]) -> Result<Vec<u8>, RowError> {
    let mut bytes = Vec::with_capacity(USUAL_BYTES);
    bytes.push(ROW_VERSION);
    let bytes = put_cells(row, bytes);
    if bytes.len() > ROW_BYTES_MAX {
        return Err(RowError::TooLarge { got: bytes.len() });
    }
    Ok(bytes)
}

fn put_cells(cells: &[Cell], mut out: Vec<u8>) -> Vec<u8> {
    varint::put_u64(&mut out, cells.len() as u64);
    for cell in cells {
        cell.put(&mut out);
    }
    out
}

/// The cells of [`encode_row`]'s bytes.
pub fn decode_row(bytes: &[u8]) -> Result<Vec<Cell>, RowError> {
    let mut row = Vec::new();
    decode_into(bytes, &mut row)?;
    Ok(row)
}

/// The same in the place of another row: those of one table need no new memory.
pub fn decode_into(bytes: &[u8], row: &mut Vec<Cell>) -> Result<(), RowError> {
    decode_prefix(bytes, row).map(drop)
}

/// As [`decode_into`]; returns the bytes that follow the row.
pub fn decode_prefix<'a>(bytes: &'a [u8], row: &mut Vec<Cell>) -> Result<&'a [u8], RowError> {
    let mut decode = || {
        let (count, mut rest): (usize, _) =
            postcard::take_from_bytes(bytes.strip_prefix(&[ROW_VERSION])?).ok()?;
        row.truncate(count);
        // Room for more than a table has is asked for as the cells come, not as is claimed.
        row.reserve_exact(count.min(USUAL_CELLS).saturating_sub(row.len()));
        for at in 0..count {
            if at == row.len() {
                row.push(Cell::Null);
            }
            rest = row[at].take(rest)?;
        }
        Some(rest)
    };
    decode().ok_or(RowError::Damaged)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::civil;

    #[test]
    fn a_row_survives_its_bytes() {
        let row = vec![Cell::text("a"), Cell::Null, Cell::Real(1.5), Cell::Ints(vec![1, -2])];
        assert_eq!(decode_row(&encode_row(&row).unwrap()).unwrap(), row);
        assert_eq!(decode_row(&[9, 1, 2]), Err(RowError::Damaged));
    }

    #[test]
    fn a_wrong_cell_names_its_column() {
        let table = civil::table("grid").unwrap();
        let mut row = vec![Cell::Null; table.columns.len()];
        row[0] = Cell::Int(3);
        let said = table.check(&row).unwrap_err().to_string();
        assert!(said.contains("grid.grid_id"), "{said}");
        row[0] = Cell::Null;
        assert!(table.key_of(&row).is_err());
    }
}
