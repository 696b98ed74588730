//! What a statement is run with.

use duckdb::types::{TimeUnit, Value};
use schema::table::Cell;

use crate::Error;

/// A value that a table can hold, or one that only SQL knows.
#[derive(Clone, Debug, PartialEq)]
pub enum Parameter {
    Cell(Cell),
    Bytes(Vec<u8>),
    /// Microseconds since midnight.
    TimeOfDay(i64),
    Interval {
        months: i32,
        days: i32,
        nanos: i64,
    },
}

impl From<Cell> for Parameter {
    fn from(cell: Cell) -> Self {
        Self::Cell(cell)
    }
}

impl Parameter {
    pub(crate) fn cell(&self) -> Option<&Cell> {
        if let Self::Cell(cell) = self { Some(cell) } else { None }
    }

    pub(super) fn bound(&self) -> Result<Value, Error> {
        Ok(match *self {
            Self::Bytes(ref bytes) => Value::Blob(bytes.clone()),
            Self::TimeOfDay(us) => Value::Time64(TimeUnit::Microsecond, us),
            Self::Interval { months, days, nanos } => Value::Interval { months, days, nanos },
            Self::Cell(Cell::Null) => Value::Null,
            Self::Cell(Cell::Bool(value)) => Value::Boolean(value),
            Self::Cell(Cell::Int(value)) => Value::BigInt(value),
            Self::Cell(Cell::Real(value)) => Value::Double(value),
            Self::Cell(Cell::Text(ref value)) => Value::Text(value.clone()),
            Self::Cell(Cell::Time(value)) => Value::Timestamp(TimeUnit::Microsecond, value),
            Self::Cell(Cell::Date(value)) => Value::Date32(value),
            Self::Cell(Cell::Texts(_) | Cell::Ints(_) | Cell::Reasons(_)) => {
                return Err(Error::Query(
                    "a list cannot be a parameter; pass its items one by one".to_owned(),
                ));
            }
        })
    }
}
