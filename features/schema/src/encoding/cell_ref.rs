//! Cells read where they are stored: a row of numbers needs a few cells of a row, and no copy of them.
//!
//! The form is [`crate::table::encode_row`]'s: a version byte, then the list as postcard writes it; or
//! the shorter one of [`crate::shorthand`].

use crate::shorthand::{self, Vocabulary};
use crate::table::{Cell, ColumnType, ROW_VERSION};
use crate::varint::{put_signed, put_u64, take_signed, take_u64};

/// One value of a stored row. Of a list it has only the length.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub enum CellRef<'a> {
    #[default]
    Null,
    Bool(bool),
    Int(i64),
    Real(f64),
    Text(&'a str),
    Time(i64),
    Date(i32),
    List(usize),
}

impl<'a> From<&'a Cell> for CellRef<'a> {
    #[inline]
    fn from(cell: &'a Cell) -> Self {
        match cell {
            Cell::Null => Self::Null,
            Cell::Bool(value) => Self::Bool(*value),
            Cell::Int(value) => Self::Int(*value),
            Cell::Real(value) => Self::Real(*value),
            Cell::Text(text) => Self::Text(text),
            Cell::Time(at_us) => Self::Time(*at_us),
            Cell::Date(day) => Self::Date(*day),
            Cell::Texts(all) => Self::List(all.len()),
            Cell::Ints(all) => Self::List(all.len()),
            Cell::Reasons(all) => Self::List(all.len()),
        }
    }
}

impl CellRef<'_> {
    /// Appends it as postcard does a [`Cell`]; a list, of which it knows nothing, as an empty cell.
    #[inline]
    pub(crate) fn put(self, out: &mut Vec<u8>) {
        let mut signed = |kind, value| {
            out.push(kind);
            put_signed(out, value);
        };
        match self {
            Self::Null | Self::List(_) => out.push(0),
            Self::Bool(value) => out.extend_from_slice(&[1, u8::from(value)]),
            Self::Int(value) => signed(2, value),
            Self::Real(value) => {
                out.push(3);
                out.extend_from_slice(&value.to_le_bytes());
            }
            Self::Text(text) => {
                out.push(4);
                put_u64(out, text.len() as u64);
                out.extend_from_slice(text.as_bytes());
            }
            Self::Time(at_us) => signed(5, at_us),
            Self::Date(day) => signed(6, i64::from(day)),
        }
    }

    /// The cell as a number, where it is one; a truth counts as 0 or 1, a date as its day.
    #[inline]
    pub fn as_number(self) -> Option<f64> {
        match self {
            Self::Bool(value) => Some(f64::from(u8::from(value))),
            Self::Int(value) | Self::Time(value) => Some(value as f64),
            Self::Real(value) => Some(value),
            Self::Date(value) => Some(f64::from(value)),
            Self::Null | Self::Text(_) | Self::List(_) => None,
        }
    }
}

/// Walks the cells of a stored row.
#[derive(Clone, Debug)]
pub struct Cells<'a> {
    bytes: &'a [u8],
    at: usize,
    left: u64,
    /// What numbers stand for: of rows in shorthand only, which have a cell for every column.
    words: Option<&'a Vocabulary>,
}

impl<'a> Cells<'a> {
    /// The cells of what [`crate::table::encode_row`] gave; none of anything else.
    #[inline]
    pub fn of(bytes: &'a [u8]) -> Self {
        let mut at = 1;
        let left = match bytes.first() {
            Some(&ROW_VERSION) => take_u64(bytes, &mut at).unwrap_or(0),
            _ => 0,
        };
        Self { bytes, at, left, words: None }
    }

    /// The cells of a row in shorthand; bytes behind its last column are not looked at.
    #[inline]
    pub fn brief(bytes: &'a [u8], words: &'a Vocabulary) -> Self {
        Self { bytes, at: 0, left: words.columns() as u64, words: Some(words) }
    }

    /// Whether an encoded cell is whole and fits a column of this type.
    #[inline]
    pub(crate) fn is_of_type(cell: &[u8], kind: ColumnType) -> bool {
        match (Cells { bytes: cell, at: 0, left: 1, words: None }.read(), kind) {
            (Some(CellRef::List(_)), _) => {
                postcard::from_bytes(cell).is_ok_and(|list: Cell| list.fits(kind))
            }
            (Some(CellRef::Null), _)
            | (Some(CellRef::Bool(_)), ColumnType::Bool)
            | (Some(CellRef::Int(_)), ColumnType::Int)
            | (Some(CellRef::Real(_)), ColumnType::Real)
            | (Some(CellRef::Text(_)), ColumnType::Text | ColumnType::Vector)
            | (Some(CellRef::Time(_)), ColumnType::Time)
            | (Some(CellRef::Date(_)), ColumnType::Date) => true,
            _ => false,
        }
    }

    pub(crate) fn remaining(&self) -> usize {
        self.left as usize
    }

    /// Where the next cell begins.
    pub(crate) fn at(&self) -> usize {
        self.at
    }

    #[inline]
    fn take(&mut self, count: u64) -> Option<&'a [u8]> {
        let end = self.at.checked_add(usize::try_from(count).ok()?)?;
        let taken = self.bytes.get(self.at..end)?;
        self.at = end;
        Some(taken)
    }

    #[inline]
    fn number(&mut self) -> Option<u64> {
        take_u64(self.bytes, &mut self.at)
    }

    #[inline]
    fn signed(&mut self) -> Option<i64> {
        take_signed(self.bytes, &mut self.at)
    }

    /// The bytes of the next cell, where it is a text: what finds a row by its key compares bytes.
    #[inline]
    pub fn next_text(&mut self) -> Option<&'a [u8]> {
        self.left = self.left.checked_sub(1)?;
        match self.number()? {
            4 => self.text(),
            word => {
                let mut cell = self.word(word)?;
                if cell.number()? == 4 { cell.text() } else { None }
            }
        }
    }

    /// The next cell of a text column: its bytes, or nothing inside if it is empty. It is the inner loop of a scan.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "a call costs as much as the cell")]
    pub fn next_text_or_null(&mut self) -> Option<Option<&'a [u8]>> {
        self.left = self.left.checked_sub(1)?;
        match self.number()? {
            0 => Some(None),
            4 => self.text().map(Some),
            // A word is the kind, the length and the bytes.
            word => match self.word(word)?.bytes {
                [4, 0..0x80, text @ ..] => Some(Some(text)),
                long => Self { bytes: long, at: 0, left: 1, words: None }.next_text().map(Some),
            },
        }
    }

    /// The next cell with its items, if it is empty or a list of this kind.
    pub fn next_list(&mut self, kind: ColumnType) -> Option<Cell> {
        self.left = self.left.checked_sub(1)?;
        let (from, number) = (self.at, self.clone().number()?);
        self.pass()?;
        let bytes = self.word(number).map_or(&self.bytes[from..self.at], |word| word.bytes);
        postcard::from_bytes(bytes).ok().filter(|cell: &Cell| cell.fits(kind))
    }

    /// The bytes of the cell of a column, where it is a text. Of cells that nothing was read of yet.
    #[inline]
    pub fn text_at(mut self, column: usize) -> Option<&'a [u8]> {
        for _ in 0..column {
            self.left = self.left.checked_sub(1)?;
            self.pass()?;
        }
        self.next_text()
    }

    /// What a number stands for in the column that was counted last.
    #[inline]
    fn word(&self, number: u64) -> Option<Self> {
        let words = self.words?;
        let column = words.columns().checked_sub(self.left as usize + 1)?;
        Some(Self { bytes: words.word(column, number)?, at: 0, left: 1, words: None })
    }

    /// Passes over a cell without a look at what it holds.
    #[inline]
    pub(crate) fn pass(&mut self) -> Option<()> {
        match self.number()? {
            0 => Some(()),
            word if word >= shorthand::WORD_MIN && self.words.is_some() => Some(()),
            1 => self.take(1).map(drop),
            2 | 5 | 6 => self.number().map(drop),
            3 => self.take(8).map(drop),
            4 => self.text().map(drop),
            shorthand::DECIMAL | shorthand::SECONDS if self.words.is_some() => {
                self.number().map(drop)
            }
            list => self.read_list(list).map(drop),
        }
    }

    #[inline]
    fn text(&mut self) -> Option<&'a [u8]> {
        let length = self.number()?;
        self.take(length)
    }

    #[inline]
    fn read(&mut self) -> Option<CellRef<'a>> {
        match self.number()? {
            word if word >= shorthand::WORD_MIN => {
                let mut cell = self.word(word)?;
                let kind = cell.number()?;
                cell.read_plain(kind)
            }
            shorthand::DECIMAL if self.words.is_some() => {
                self.number().map(|number| CellRef::Real(shorthand::to_real(number)))
            }
            shorthand::SECONDS if self.words.is_some() => {
                self.signed().and_then(shorthand::to_time).map(CellRef::Time)
            }
            kind => self.read_plain(kind),
        }
    }

    /// A cell as postcard writes it, behind the number that says its kind.
    #[inline]
    fn read_plain(&mut self, kind: u64) -> Option<CellRef<'a>> {
        Some(match kind {
            0 => CellRef::Null,
            1 => CellRef::Bool(self.take(1)? != [0]),
            2 => CellRef::Int(self.signed()?),
            3 => CellRef::Real(f64::from_le_bytes(self.take(8)?.try_into().ok()?)),
            4 => CellRef::Text(std::str::from_utf8(self.text()?).ok()?),
            5 => CellRef::Time(self.signed()?),
            6 => CellRef::Date(i32::try_from(self.signed()?).ok()?),
            list => self.read_list(list)?,
        })
    }

    fn read_list(&mut self, kind: u64) -> Option<CellRef<'a>> {
        match kind {
            7 => self.list(|cells| cells.text().map(drop)),
            8 => self.list(|cells| cells.signed().map(drop)),
            9 => self.list(|cells| {
                cells.text()?;
                cells.take(16).map(drop)
            }),
            _ => None,
        }
    }

    fn list(&mut self, mut pass: impl FnMut(&mut Self) -> Option<()>) -> Option<CellRef<'a>> {
        let length = self.number()?;
        for _ in 0..length {
            pass(self)?;
        }
        Some(CellRef::List(length as usize))
    }
}

impl<'a> Iterator for Cells<'a> {
    type Item = CellRef<'a>;

    #[inline]
    fn nth(&mut self, count: usize) -> Option<CellRef<'a>> {
        // What is cut ends the walk.
        let left = std::mem::take(&mut self.left).checked_sub(count as u64)?;
        for _ in 0..count {
            self.pass()?;
        }
        self.left = left;
        self.next()
    }

    #[inline]
    fn next(&mut self) -> Option<CellRef<'a>> {
        self.left = self.left.checked_sub(1)?;
        let cell = self.read();
        if cell.is_none() {
            self.left = 0;
        }
        cell
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::table::encode_row;

    fn row() -> Vec<Cell> {
        vec![
            Cell::text("居民-1"),
            Cell::Null,
            Cell::Bool(true),
            Cell::Int(i64::MIN),
            Cell::Real(-0.5),
            Cell::Texts(vec!["I10".into(), String::new()]),
            Cell::Time(i64::MAX),
            Cell::Ints(vec![1, -2]),
            Cell::Date(-25_509),
            Cell::Reasons(vec![("age".into(), 1.0, 2.0)]),
            Cell::text(""),
        ]
    }

    #[test]
    fn texts_and_lists_are_read_whole_also_as_words() {
        let table = crate::civil::table("relation").unwrap();
        let (mut words, mut shorthand) = (Vocabulary::new(table), crate::Shorthand::new(table));
        // The first column of a key of several is always a word, however long.
        let long = "长".repeat(50);
        let list = Cell::Texts(vec!["I10".into(), String::new()]);
        let mut row =
            vec![Cell::text(&long), Cell::text("短"), list.clone(), Cell::Null, Cell::Int(1)];
        row.resize(table.columns.len(), Cell::Null);
        let (plain, mut brief) = (encode_row(&row).unwrap(), Vec::new());
        shorthand.put(&row, &mut words, &mut brief);
        for mut cells in [Cells::of(&plain), Cells::brief(&brief, &words)] {
            assert_eq!(cells.next_text_or_null(), Some(Some(long.as_bytes())));
            assert_eq!(cells.next_text_or_null(), Some(Some("短".as_bytes())));
            assert_eq!(cells.clone().next_list(ColumnType::Ints), None);
            assert_eq!(cells.next_list(ColumnType::Texts).as_ref(), Some(&list));
            assert_eq!(cells.next_text_or_null(), Some(None));
            assert_eq!(cells.next_text_or_null(), None, "a number is no text");
        }
    }

    #[test]
    fn stored_cells_read_as_they_were_written() {
        let row = row();
        let bytes = encode_row(&row).unwrap();
        assert!(Cells::of(&bytes).eq(row.iter().map(CellRef::from)));
        for at in 0..row.len() + 2 {
            assert_eq!(Cells::of(&bytes).nth(at), row.get(at).map(CellRef::from), "{at}");
        }
        assert_eq!(Cells::of(&bytes).next_text(), Some("居民-1".as_bytes()));
        assert_eq!(Cells::of(&bytes).nth(5), Some(CellRef::List(2)));
        for (read, cell) in Cells::of(&bytes).zip(&row) {
            assert_eq!(read.as_number(), cell.as_number());
        }
    }

    #[test]
    fn cut_or_foreign_bytes_end_the_walk() {
        let bytes = encode_row(&row()).unwrap();
        for length in 0..bytes.len() {
            assert!(Cells::of(&bytes[..length]).count() < row().len(), "{length}");
            assert_eq!(Cells::of(&bytes[..length]).nth(row().len() - 1), None, "{length}");
        }
        assert_eq!(Cells::of(&[9, 1, 0]).count(), 0);
        assert_eq!(Cells::of(&[1, 200, 1, 17]).count(), 0);
    }
}
