//! A checked expression: a flat list of nodes, each after those that it uses.

use crate::exact::{Exact, Rounding};
use std::cmp::Ordering;

/// The place of a node in its list.
pub(crate) type Id = usize;

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Node {
    Constant(Exact),
    /// A fact of the person or the household.
    Own(usize),
    /// A fact of the member that is looked at.
    Member(usize),
    Day(Moment),
    Not(Id),
    And(Id, Id),
    Or(Id, Id),
    Compare(Comparison, Id, Id),
    Arithmetic(Arithmetic, Id, Id),
    Round(Rounding, Id, Exact),
    If(Id, Id, Id),
    /// Whole years from a date to the day that facts are looked at.
    Age(Id),
    Months(Id, Id),
    Days(Id, Id),
    /// Over all members of the household.
    Sum(Id),
    Count(Id),
    Any(Id),
    All(Id),
    Table(Id, Vec<Row>),
    /// Rates on the parts of an amount that lie between the rows.
    Scale(Id, Vec<(Exact, Exact)>),
}

/// A day that a month gives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Moment {
    First,
    Last,
    /// The day that facts are looked at.
    Looked,
}

/// What a table gives from a value on; `until` is the last value of the row, if it says one.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Row {
    pub(crate) from: Exact,
    pub(crate) until: Option<Exact>,
    pub(crate) gives: Id,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Comparison {
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    Equal,
    NotEqual,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Arithmetic {
    Plus,
    Minus,
    Times,
    Over,
    Least,
    Most,
}

impl Comparison {
    pub(crate) fn holds(self, order: Ordering) -> bool {
        match self {
            Self::Less => order.is_lt(),
            Self::LessOrEqual => order.is_le(),
            Self::Greater => order.is_gt(),
            Self::GreaterOrEqual => order.is_ge(),
            Self::Equal => order.is_eq(),
            Self::NotEqual => order.is_ne(),
        }
    }

    /// The same with its sides changed.
    pub(crate) fn turned(self) -> Self {
        match self {
            Self::Less => Self::Greater,
            Self::LessOrEqual => Self::GreaterOrEqual,
            Self::Greater => Self::Less,
            Self::GreaterOrEqual => Self::LessOrEqual,
            Self::Equal | Self::NotEqual => self,
        }
    }
}

impl Arithmetic {
    pub(crate) fn of(self, a: Exact, b: Exact) -> Option<Exact> {
        match self {
            Self::Plus => a.plus(b),
            Self::Minus => a.minus(b),
            Self::Times => a.times(b),
            Self::Over => a.over(b),
            Self::Least => Some(a.least(b)),
            Self::Most => Some(a.most(b)),
        }
    }
}

impl Node {
    /// The nodes that it uses directly.
    pub(crate) fn uses(&self) -> Vec<Id> {
        match self {
            Self::Constant(_) | Self::Own(_) | Self::Member(_) | Self::Day(_) => Vec::new(),
            Self::Not(a)
            | Self::Round(_, a, _)
            | Self::Age(a)
            | Self::Sum(a)
            | Self::Count(a)
            | Self::Any(a)
            | Self::All(a)
            | Self::Scale(a, _) => vec![*a],
            Self::And(a, b)
            | Self::Or(a, b)
            | Self::Compare(_, a, b)
            | Self::Arithmetic(_, a, b)
            | Self::Months(a, b)
            | Self::Days(a, b) => vec![*a, *b],
            Self::If(a, b, c) => vec![*a, *b, *c],
            Self::Table(by, rows) => {
                std::iter::once(*by).chain(rows.iter().map(|row| row.gives)).collect()
            }
        }
    }
}
