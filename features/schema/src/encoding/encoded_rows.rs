//! Rows on their way to the warehouse, end to end as [`encode_row`](crate::table::encode_row) makes them. A load has
//! millions, and one thread would ask for the memory of each cell that another gives back.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::encoding::cell_ref::{CellRef, Cells};
use crate::table::{Cell, ROW_VERSION, RowError, Table, decode_row};
use crate::varint;

/// A piece takes no further row from here on, so that many rows are never moved to make room.
const PIECE_BYTES: usize = 60 << 10;
/// Room in the first piece, and in each other one beyond its end.
const USUAL_BYTES: usize = 256;
const SPARE_BYTES: usize = 4 << 10;
const LENGTH_BYTES: usize = size_of::<u32>();

/// Rows of one table, or their keys, in order.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct EncodedRows {
    /// Each row behind its length.
    #[serde(with = "crate::row_bytes")]
    pieces: Vec<Vec<u8>>,
    len: usize,
}

impl EncodedRows {
    pub fn len(&self) -> usize {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// About how much memory they take.
    pub fn bytes(&self) -> usize {
        self.pieces.iter().map(|piece| piece.capacity().max(USUAL_BYTES)).sum()
    }

    pub fn push(&mut self, row: &[Cell]) {
        self.push_with(row.len(), |out| row.iter().for_each(|cell| cell.put(out)));
    }

    /// A row without lists.
    pub(crate) fn push_plain(&mut self, row: &[CellRef<'_>]) {
        self.push_with(row.len(), |out| row.iter().for_each(|cell| cell.put(out)));
    }

    fn push_with(&mut self, cells: usize, put: impl FnOnce(&mut Vec<u8>)) {
        self.push_bytes(|out| {
            out.push(ROW_VERSION);
            varint::put_u64(out, cells as u64);
            put(out);
        });
    }

    fn push_bytes(&mut self, put: impl FnOnce(&mut Vec<u8>)) {
        match self.pieces.last() {
            None => self.pieces.push(Vec::with_capacity(USUAL_BYTES)),
            Some(last) if last.len() < PIECE_BYTES => {}
            Some(_) => self.pieces.push(Vec::with_capacity(PIECE_BYTES + SPARE_BYTES)),
        }
        let Some(piece) = self.pieces.last_mut() else { return };
        let from = piece.len();
        piece.extend_from_slice(&[0; LENGTH_BYTES]);
        put(piece);
        let length = (piece.len() - from - LENGTH_BYTES) as u32;
        piece[from..from + LENGTH_BYTES].copy_from_slice(&length.to_le_bytes());
        self.len += 1;
    }

    /// Puts other rows behind these.
    pub fn absorb(&mut self, other: Self) {
        self.pieces.extend(other.pieces);
        self.len += other.len;
    }

    /// The bytes of each row.
    pub fn iter(&self) -> impl Iterator<Item = &[u8]> {
        self.pieces.iter().flat_map(|piece| {
            let mut rest = piece.as_slice();
            std::iter::from_fn(move || {
                let (length, behind) = rest.split_first_chunk()?;
                let row;
                (row, rest) = behind.split_at_checked(u32::from_le_bytes(*length) as usize)?;
                Some(row)
            })
        })
    }

    /// The cells of each row.
    pub fn decoded(&self) -> impl Iterator<Item = Vec<Cell>> {
        self.iter().map(|row| decode_row(row).unwrap_or_default())
    }

    /// The first cells of each row, as bytes that are equal where the keys are.
    pub fn keys(&self, table: &Table) -> impl Iterator<Item = Result<&[u8], RowError>> {
        self.iter().map(|row| key_of(table, row))
    }

    /// The keys as rows of their own.
    pub fn only_keys(&self, table: &Table) -> Result<Self, RowError> {
        let mut keys = Self::default();
        for key in self.keys(table) {
            let key = key?;
            keys.push_with(table.key, |out| out.extend_from_slice(key));
        }
        Ok(keys)
    }

    /// The rows whose flag is true.
    #[must_use]
    pub fn only(&self, flags: impl IntoIterator<Item = bool>) -> Self {
        let mut kept = Self::default();
        for (row, _) in self.iter().zip(flags).filter(|(_, is_kept)| *is_kept) {
            kept.push_bytes(|out| out.extend_from_slice(row));
        }
        kept
    }
}

fn key_of<'a>(table: &Table, row: &'a [u8]) -> Result<&'a [u8], RowError> {
    let mut cells = Cells::of(row);
    let from = cells.at();
    for (got, column) in table.columns.iter().take(table.key).enumerate() {
        if row.get(cells.at()) == Some(&0) {
            return Err(RowError::NoKey { table: table.name, column: column.name });
        }
        let short = RowError::Width { table: table.name, want: table.columns.len(), got };
        cells.pass().ok_or(short)?;
    }
    row.get(from..cells.at()).ok_or(RowError::Damaged)
}

impl<Row: AsRef<[Cell]>> Extend<Row> for EncodedRows {
    fn extend<Rows: IntoIterator<Item = Row>>(&mut self, rows: Rows) {
        rows.into_iter().for_each(|row| self.push(row.as_ref()));
    }
}

impl<Row: AsRef<[Cell]>> FromIterator<Row> for EncodedRows {
    fn from_iter<Rows: IntoIterator<Item = Row>>(rows: Rows) -> Self {
        let mut all = Self::default();
        all.extend(rows);
        all
    }
}

impl From<Vec<Vec<Cell>>> for EncodedRows {
    fn from(rows: Vec<Vec<Cell>>) -> Self {
        rows.into_iter().collect()
    }
}

impl fmt::Debug for EncodedRows {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_list().entries(self.decoded()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::civil;

    fn row(at: usize) -> Vec<Cell> {
        let long = Cell::text("长".repeat(at % 5 * 7_000));
        vec![Cell::text(format!("p{}", at / 2)), Cell::Int(1), long, Cell::Ints(vec![at as i64])]
    }

    #[test]
    fn rows_stay_themselves_over_pieces_behind_others_and_on_the_disk() {
        let mut rows: EncodedRows = (0..20).map(row).collect();
        rows.absorb((20..40).map(row).collect());
        rows.push(&row(40));
        let read: EncodedRows = postcard::from_bytes(&postcard::to_vec(&rows).unwrap()).unwrap();
        assert!(read.pieces.len() > 2 && read.len() == 41);
        assert!(read.decoded().eq((0..41).map(row)));
        let even = read.only((0..41).map(|at| at % 2 == 0));
        assert!(even.len() == 21 && even.decoded().eq((0..41).step_by(2).map(row)));
    }

    #[test]
    fn a_key_is_the_same_in_a_row_and_alone() {
        let policy = civil::table("policy").unwrap();
        let rows: EncodedRows = (0..3).map(row).collect();
        let keys: Vec<_> = rows.keys(policy).map(Result::unwrap).collect();
        assert!(keys[0] == keys[1] && keys[1] != keys[2]);
        let alone = rows.only_keys(policy).unwrap();
        assert!(alone.decoded().eq((0..3).map(|at| row(at)[..2].to_vec())));
        assert!(alone.keys(policy).map(Result::unwrap).eq(keys));
        for wrong in [vec![Cell::text("p"), Cell::Null], vec![Cell::text("p")]] {
            let said = EncodedRows::from(vec![wrong.clone()]).only_keys(policy).unwrap_err();
            assert_eq!(said, policy.key_of(&wrong).unwrap_err());
        }
    }
}
