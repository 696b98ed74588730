//! Values of declared columns as rows of the value registers.

use serde::{Deserialize, Serialize};

use super::{NOTHING, REGISTERS, Site, SiteColumn, SiteTable, parse_word, vector, word_of};
use crate::table::{Cell, ColumnType, Table};
use crate::{CellRef, Cells, varint};

// Positions in a row of values, which begins with the subject's key and what that is the key of.
pub const FIELD: usize = 2;
/// The table's own key, or an empty text.
pub const ITEM: usize = 3;
pub const NUMBER: usize = 4;
pub const TEXT: usize = 5;
pub const DAY: usize = 6;
const WIDTH: usize = 9;

const TEXT_BYTES_MAX: usize = 4_096;
/// Integers are stored as real numbers, which hold 15 digits exactly.
pub(super) const INTEGER_LIMIT: f64 = 1e15;
/// The year 10000. Whole seconds are exact up to there.
const TIME_LIMIT_US: f64 = 2.535e17;

/// What a declared column holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ValueType {
    Text,
    Integer,
    Number,
    Boolean,
    Date,
    /// Stored as a number of microseconds since 1970.
    Timestamp,
    /// So many `f32`, stored as the text of [`vector::to_text`].
    Vector(u16),
}

/// The inverse of [`word_of`].
impl std::str::FromStr for ValueType {
    type Err = String;

    fn from_str(word: &str) -> Result<Self, String> {
        let Some(rest) = word.strip_prefix("vector") else { return parse_word(word) };
        let length = rest.strip_prefix('(').and_then(|it| it.strip_suffix(')')?.parse().ok());
        let length = length.filter(|it| (1..=vector::LENGTH_MAX).contains(it));
        length.map(Self::Vector).ok_or_else(|| {
            format!("a vector has 1 to {} numbers, as in vector(384)", vector::LENGTH_MAX)
        })
    }
}

impl ValueType {
    pub const fn column_type(self) -> ColumnType {
        match self {
            Self::Text => ColumnType::Text,
            Self::Integer => ColumnType::Int,
            Self::Number => ColumnType::Real,
            Self::Boolean => ColumnType::Bool,
            Self::Date => ColumnType::Date,
            Self::Timestamp => ColumnType::Time,
            Self::Vector(_) => ColumnType::Vector,
        }
    }

    /// Where a row of values has it.
    pub const fn position(self) -> usize {
        match self {
            Self::Text | Self::Vector(_) => TEXT,
            Self::Date => DAY,
            Self::Integer | Self::Number | Self::Boolean | Self::Timestamp => NUMBER,
        }
    }

    /// The value of a stored row.
    pub fn read<'a>(self, row: &Cells<'a>) -> CellRef<'a> {
        self.typed(row.clone().nth(self.position()).unwrap_or_default())
    }

    /// A stored cell in the declared type.
    pub fn typed(self, stored: CellRef<'_>) -> CellRef<'_> {
        match (self, stored) {
            (Self::Integer, CellRef::Real(number)) => CellRef::Int(number as i64),
            (Self::Boolean, CellRef::Real(number)) => CellRef::Bool(number != 0.0),
            (Self::Timestamp, CellRef::Real(number)) => CellRef::Time(number as i64),
            _ => stored,
        }
    }

    fn check(self, field: &str, row: &[Cell]) -> Result<(), String> {
        let fits = |at: usize| match row.get(at) {
            None | Some(Cell::Null) => true,
            Some(_) if at != self.position() => false,
            Some(Cell::Text(text)) => match self {
                Self::Vector(length) => {
                    vector::parse(text).is_some_and(|it| it.len() == usize::from(length))
                }
                _ => text.len() <= TEXT_BYTES_MAX,
            },
            Some(Cell::Real(number)) => match self {
                Self::Boolean => [0.0, 1.0].contains(number),
                Self::Integer => number.fract() == 0.0 && number.abs() < INTEGER_LIMIT,
                Self::Timestamp => number.fract() == 0.0 && number.abs() < TIME_LIMIT_US,
                _ => number.is_finite(),
            },
            Some(_) => true,
        };
        if (NUMBER..=DAY).all(fits) {
            return Ok(());
        }
        let limit = match self {
            Self::Text => format!(", of at most {TEXT_BYTES_MAX} bytes"),
            Self::Integer => ", of at most 15 digits".to_owned(),
            _ => String::new(),
        };
        Err(format!("{field} takes values of type {}{limit}", word_of(&self)))
    }
}

/// The register key of a subject's value, in a table without a key of its own.
pub fn value_key(subject: &str, about: &str, field: &str) -> Vec<u8> {
    item_key([subject, about, field, ""])
}

pub(super) fn item_key(texts: [&str; 4]) -> Vec<u8> {
    let mut key = Vec::with_capacity(96);
    varint::put_u64(&mut key, NUMBER as u64);
    for text in texts {
        CellRef::Text(text).put(&mut key);
    }
    key
}

impl SiteTable {
    /// The record that a stored row is part of: a row of [`Self::layout`] with only the key filled in.
    pub fn record_of(&self, stored: &[Cell]) -> Option<Vec<Cell>> {
        let mut record = Vec::new();
        if self.about != NOTHING {
            record.push(stored.first()?.clone());
        }
        if let Some(key) = self.own_key() {
            let item = stored.get(ITEM)?.as_text()?;
            record.push(match key.kind {
                ValueType::Text => Cell::text(item),
                ValueType::Date => Cell::Date(item.parse().ok()?),
                ValueType::Timestamp => Cell::Time(item.parse().ok()?),
                _ => Cell::Real(item.parse().ok()?),
            });
        }
        record.resize(self.layout().len(), Cell::Null);
        Some(record)
    }

    /// The rows of [`Self::register`] for one record, without `src_dept` and `as_of`. An empty cell clears a value.
    /// `subject` is ignored in a table about nothing.
    pub fn rows(
        &self,
        subject: &str,
        values: &[(&SiteColumn, Cell)],
    ) -> Result<Vec<Vec<Cell>>, String> {
        let item = match self.own_key() {
            None => String::new(),
            Some(key) => {
                let cell = values.iter().find(|(column, _)| column.name == key.name);
                let text = cell.and_then(|(_, cell)| match cell {
                    Cell::Text(text) => Some(text.clone()).filter(|text| !text.is_empty()),
                    Cell::Time(at_us) => Some(at_us.to_string()),
                    Cell::Date(day) => Some(day.to_string()),
                    other => other.as_number().map(|number| number.to_string()),
                });
                text.ok_or_else(|| format!("{} is the key and cannot be empty", self.field(key)))?
            }
        };
        let subject = if self.about == NOTHING { item.as_str() } else { subject };
        let row = |field: &str, kind: ValueType, cell: &Cell| {
            let mut row = [subject, &self.about, field, &item].map(Cell::text).to_vec();
            row.resize(WIDTH, Cell::Null);
            match cell {
                Cell::Text(_) => row[TEXT] = cell.clone(),
                Cell::Date(_) => row[DAY] = cell.clone(),
                Cell::Time(at_us) => row[NUMBER] = Cell::Real(*at_us as f64),
                _ => row[NUMBER] = cell.as_number().map_or(Cell::Null, Cell::Real),
            }
            kind.check(field, &row).map(|()| row)
        };
        let listed = self.is_own().then(|| row(&self.name, ValueType::Boolean, &Cell::Bool(true)));
        let values = values.iter().map(|(it, cell)| row(&self.field(it), it.kind, cell));
        listed.into_iter().chain(values).collect()
    }
}

impl Site {
    /// Refuses a row of values that fits no declaration. Rows of other tables pass.
    pub fn check_row(&self, register: &Table, row: &[Cell]) -> Result<(), String> {
        if !REGISTERS.contains(&register.name) {
            return Ok(());
        }
        let text = |at: usize| row.get(at).and_then(Cell::as_text).unwrap_or_default();
        let field = text(FIELD);
        let Some((table, kind, _)) = self.field(field) else {
            return Err(format!("{field:.128} is not declared: see `hearth site list`"));
        };
        if (table.register(), table.about.as_str()) != (register.name, text(1))
            || table.has_own_key == text(ITEM).is_empty()
        {
            return Err(format!("the row does not have the key of {}", table.name));
        }
        kind.check(field, row)
    }
}
