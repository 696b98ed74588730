//! How the cell of a register becomes a number.

use std::fmt;
use std::str::FromStr;

use crate::views::column::{PathError, Step};
use crate::views::value_type::text_length;
use schema::calendar::Day;
use schema::dictionary::spellings;
use schema::table::{Cell, ColumnType};
use schema::{CellRef, Cells, Zone};

pub(super) const CODES_MAX: usize = 256;

/// Codes in any ASCII case. One that ends in `*` stands for all that begin so.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Codes(pub Vec<String>);

impl Codes {
    fn parse(text: &str) -> Option<Self> {
        let all: Vec<String> = text.split(['|', ',']).map(|code| code.trim().to_owned()).collect();
        (all.len() <= CODES_MAX && all.iter().all(|code| !code.is_empty())).then_some(Self(all))
    }

    fn contains(&self, text: &str) -> bool {
        self.0.iter().any(|code| match code.strip_suffix('*') {
            Some(start) => text.get(..start.len()).is_some_and(|it| it.eq_ignore_ascii_case(start)),
            None => text.eq_ignore_ascii_case(code),
        })
    }

    /// 1 if the list in this column has any of them.
    pub(crate) fn in_list(&self, mut row: Cells<'_>, column: usize) -> Option<f64> {
        row.nth(column.checked_sub(1)?);
        let Cell::Texts(all) = row.next_list(ColumnType::Texts)? else { return None };
        Some(all.iter().any(|text| self.contains(text)).into())
    }
}

/// How a cell becomes a number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Transform {
    /// A truth counts 0 or 1, a date its day, a time its microseconds.
    Number,
    /// How many values a list has.
    Length,
    /// Whole years, as an age is counted, in UTC; the text `YYYY-MM` is the first of its month.
    YearsSince,
    /// 1 for this text, 0 for every other.
    Equals(String),
    /// 1 for each of these texts in whatever case: what [`Transform::meant`] makes of a word for a code.
    OneOf(Vec<String>),
    /// 1 if the text, or any text of the list, is among the codes.
    AnyOf(Codes),
    /// 1 or 0.
    IsTrue,
    /// The text itself, as a payload. The number is its length in characters.
    Text,
    /// The numbers of a declared column of this length, as a payload. The number is that length.
    Vector(u16),
}

impl Transform {
    pub(super) fn reads(&self, kind: ColumnType) -> bool {
        use ColumnType as Type;
        match self {
            Self::Number => {
                matches!(kind, Type::Bool | Type::Int | Type::Real | Type::Time | Type::Date)
            }
            Self::Length => matches!(kind, Type::Texts | Type::Ints),
            Self::YearsSince => matches!(kind, Type::Text | Type::Date | Type::Time),
            Self::Equals(_) | Self::OneOf(_) | Self::Text => kind == Type::Text,
            Self::AnyOf(_) => matches!(kind, Type::Text | Type::Texts),
            Self::IsTrue => kind == Type::Bool,
            Self::Vector(_) => kind == Type::Vector,
        }
    }

    /// The transform for a column of codes: registers may hold a code as a department once wrote it, and a view may
    /// ask for it by another of its words.
    #[must_use]
    pub fn meant(&self, step: &Step) -> Self {
        if let Self::Equals(want) = self {
            let words = spellings(step.table.name, step.column().name, want);
            if !words.is_empty() {
                return Self::OneOf(words);
            }
        }
        if let Self::AnyOf(Codes(codes)) = self {
            let words =
                codes.iter().flat_map(|code| spellings(step.table.name, step.column().name, code));
            return Self::AnyOf(Codes(words.chain(codes.iter().cloned()).collect()));
        }
        self.clone()
    }

    /// The cell as a number; nothing for an empty or unreadable one.
    pub fn apply(&self, cell: CellRef<'_>, as_of_us: i64) -> Option<f64> {
        self.apply_in(&Zone::UTC, cell, as_of_us)
    }

    /// The same where years are counted by the days of a zone.
    pub fn apply_in(&self, zone: &Zone, cell: CellRef<'_>, as_of_us: i64) -> Option<f64> {
        match (self, cell) {
            (Self::Number | Self::IsTrue, _) => cell.as_number(),
            (Self::Equals(want), CellRef::Text(text)) => Some(f64::from(u8::from(text == want))),
            (Self::OneOf(words), CellRef::Text(text)) => {
                let is_one = words.iter().any(|word| word.eq_ignore_ascii_case(text));
                Some(f64::from(u8::from(is_one)))
            }
            (Self::AnyOf(codes), CellRef::Text(text)) => Some(codes.contains(text).into()),
            (Self::Length, CellRef::List(length)) => Some(length as f64),
            (Self::Text, CellRef::Text(text)) => text_length(text).map(|length| length as f64),
            (Self::YearsSince, _) => {
                let from = match cell {
                    CellRef::Text(text) => Day::of_text(text)?,
                    CellRef::Date(days) => Day::of_days(i64::from(days)),
                    CellRef::Time(at_us) => Day::of_days(zone.day(at_us)),
                    _ => return None,
                };
                Some(from.years_until(Day::of_days(zone.day(as_of_us))) as f64)
            }
            _ => None,
        }
    }
}

impl fmt::Display for Transform {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number => out.write_str("number"),
            Self::Length => out.write_str("length"),
            Self::YearsSince => out.write_str("years_since"),
            Self::Text => out.write_str("text"),
            Self::IsTrue => out.write_str("is_true"),
            Self::Vector(length) => write!(out, "vector:{length}"),
            Self::Equals(text) => write!(out, "equals:{text}"),
            Self::AnyOf(codes) => write!(out, "any_of:{}", codes.0.join("|")),
            Self::OneOf(words) => write!(out, "equals:{}", words.join("|")),
        }
    }
}

impl FromStr for Transform {
    type Err = PathError;

    fn from_str(text: &str) -> Result<Self, PathError> {
        match text {
            "number" => Ok(Self::Number),
            "length" => Ok(Self::Length),
            "years_since" => Ok(Self::YearsSince),
            "text" => Ok(Self::Text),
            "is_true" => Ok(Self::IsTrue),
            _ if let Some(Ok(length)) = text.strip_prefix("vector:").map(str::parse) => {
                Ok(Self::Vector(length))
            }
            _ => match text.strip_prefix("equals:") {
                Some(want) if !want.is_empty() => Ok(Self::Equals(want.to_owned())),
                _ => (text.strip_prefix("any_of:").and_then(Codes::parse).map(Self::AnyOf))
                    .ok_or_else(|| PathError::UnknownTransform(text.chars().take(64).collect())),
            },
        }
    }
}
