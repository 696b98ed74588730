//! What a statement is run with.

use arrow::temporal_conversions::time64us_to_time;
use duckdb::types::{Decimal, TimeUnit, Value};
use schema::sql::constant;
use schema::table::Cell;
use serde::{Deserialize, Serialize};

use super::lexer::{Token, tokens};
use crate::Error;

/// A value that a table can hold, or one that only SQL knows.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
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
    /// Microseconds since 1970 of a time that was sent with a zone.
    Instant(i64),
    /// `digits` over ten to the power of `scale`.
    Decimal {
        digits: i128,
        width: u8,
        scale: u8,
    },
    /// DuckDB's driver binds none, so its statement is run as a [`crate::Template`].
    List(Vec<Self>),
}

impl From<Cell> for Parameter {
    fn from(cell: Cell) -> Self {
        Self::Cell(cell)
    }
}

impl Parameter {
    pub(crate) fn cell(&self) -> Option<Cell> {
        match self {
            Self::Cell(cell) => Some(cell.clone()),
            Self::Instant(us) => Some(Cell::Time(*us)),
            _ => None,
        }
    }

    /// The value as an expression that DuckDB and DataFusion read alike.
    pub(crate) fn literal(&self) -> Result<String, Error> {
        let typed = |text: String, kind: &str| format!("CAST('{text}' AS {kind})");
        let written = match self {
            Self::Cell(cell) => constant(cell),
            Self::Instant(us) => constant(&Cell::Time(*us)),
            Self::Decimal { digits, width, scale } => Decimal::new(*width, *scale, *digits)
                .ok()
                .map(|it| typed(it.to_string(), &format!("DECIMAL({width}, {scale})"))),
            Self::TimeOfDay(us) => time64us_to_time(*us).map(|it| typed(it.to_string(), "TIME")),
            Self::Interval { months, days, nanos } => Some(typed(
                format!("{months} months {days} days {} microseconds", nanos / 1000),
                "INTERVAL",
            )),
            Self::List(items) => {
                let items = items.iter().map(Self::literal).collect::<Result<Vec<_>, _>>()?;
                Some(format!("[{}]", items.join(", ")))
            }
            Self::Bytes(_) => None,
        };
        written.ok_or_else(|| {
            let text =
                "this statement takes no parameter with bytes, a NUL or a time beyond the calendar";
            Error::Query(text.to_owned())
        })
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
            Self::Cell(Cell::Time(us)) | Self::Instant(us) => {
                Value::Timestamp(TimeUnit::Microsecond, us)
            }
            Self::Decimal { digits, width, scale } => Decimal::new(width, scale, digits)
                .map(Value::Decimal)
                .map_err(|error| Error::Query(format!("a parameter cannot be read: {error}")))?,
            Self::Cell(Cell::Date(value)) => Value::Date32(value),
            Self::List(_) | Self::Cell(Cell::Texts(_) | Cell::Ints(_) | Cell::Reasons(_)) => {
                return Err(Error::Query(
                    "a list cannot be a parameter; pass its items one by one".to_owned(),
                ));
            }
        })
    }
}

/// The parameters of a statement, each with its number as DuckDB counts them, from 1.
fn numbered(sql: &str) -> Vec<(Token<'_>, usize)> {
    let (mut found, mut highest) = (Vec::<(Token<'_>, usize)>::new(), 0_usize);
    for word in tokens(sql) {
        let Some(name) = word.parameter() else { continue };
        let earlier =
            || found.iter().find(|(it, _)| !name.is_empty() && it.is(word.text)).map(|it| it.1);
        let number = name.parse().ok().or_else(earlier).unwrap_or(highest.saturating_add(1));
        highest = highest.max(number);
        found.push((word, number));
    }
    found
}

pub(super) fn parameter_count(sql: &str) -> usize {
    let numbers: std::collections::BTreeSet<usize> =
        numbered(sql).into_iter().map(|it| it.1).collect();
    numbers.len()
}

/// A statement with the values of its parameters written in, for an engine that binds none.
pub(super) fn with_literals(sql: &str, params: &[Parameter]) -> Result<String, Error> {
    let (wanted, given) = (parameter_count(sql), params.len());
    let mismatch =
        || Error::Query(format!("the statement has {wanted} parameters, {given} were given"));
    if wanted != given {
        return Err(mismatch());
    }
    let (mut written, mut end) = (String::new(), 0);
    for (word, number) in numbered(sql) {
        let value = number.checked_sub(1).and_then(|at| params.get(at)).ok_or_else(mismatch)?;
        written.extend([&sql[end..word.start], " (", &value.literal()?, ") "]);
        end = word.end();
    }
    Ok(written + &sql[end..])
}
