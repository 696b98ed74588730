//! Between which values a node lies, whatever its missing facts turn out to be.

use super::evaluate::{Scope, Truth, row_of, scaled};
use super::tree::{Arithmetic, Id, Node};
use crate::exact::Exact;

/// The lowest and the highest value; nothing where there is no end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Bounds {
    pub(crate) low: Option<Exact>,
    pub(crate) high: Option<Exact>,
}

impl Bounds {
    const ANY: Self = Self { low: None, high: None };
    /// What a missing fact is: money, ages and counts are not below 0.
    const MISSING: Self = Self { low: Some(Exact::ZERO), high: None };

    fn only(value: Exact) -> Self {
        Self { low: Some(value), high: Some(value) }
    }

    /// Either of them.
    fn or(self, other: Self) -> Self {
        let low = self.low.zip(other.low).map(|(a, b)| a.least(b));
        let high = self.high.zip(other.high).map(|(a, b)| a.most(b));
        Self { low, high }
    }

    /// By a step that never turns the order of two values around.
    fn each(self, step: impl Fn(Exact) -> Option<Exact>) -> Self {
        Self { low: self.low.and_then(&step), high: self.high.and_then(&step) }
    }

    fn negative(self) -> Self {
        let turned = Self { low: self.high, high: self.low };
        turned.each(Exact::negative)
    }

    fn plus(self, other: Self) -> Self {
        let sum = |pair: Option<(Exact, Exact)>| pair.and_then(|(a, b)| a.plus(b));
        Self { low: sum(self.low.zip(other.low)), high: sum(self.high.zip(other.high)) }
    }

    /// By a value that is known, as rates and the number of members are.
    fn scaled(self, by: Exact, step: impl Fn(Exact) -> Option<Exact>) -> Self {
        let scaled = self.each(step);
        if by < Exact::ZERO { Self { low: scaled.high, high: scaled.low } } else { scaled }
    }

    fn of(arithmetic: Arithmetic, a: Self, b: Self) -> Self {
        let known = |bounds: Self| bounds.low.filter(|low| bounds.high == Some(*low));
        match arithmetic {
            Arithmetic::Plus => a.plus(b),
            Arithmetic::Minus => a.plus(b.negative()),
            Arithmetic::Times => match (known(a), known(b)) {
                (_, Some(by)) => a.scaled(by, |value| value.times(by)),
                (Some(by), _) => b.scaled(by, |value| value.times(by)),
                _ => Self::ANY,
            },
            Arithmetic::Over => match known(b) {
                Some(by) => a.scaled(by, |value| value.over(by)),
                None => Self::ANY,
            },
            Arithmetic::Least => Self {
                low: a.low.zip(b.low).map(|(a, b)| a.least(b)),
                high: a.high.into_iter().chain(b.high).min(),
            },
            Arithmetic::Most => Self {
                low: a.low.into_iter().chain(b.low).max(),
                high: a.high.zip(b.high).map(|(a, b)| a.most(b)),
            },
        }
    }
}

impl Scope<'_> {
    pub(crate) fn bounds(&self, id: Id) -> Bounds {
        if let Some(value) = self.number(id) {
            return Bounds::only(value);
        }
        match &self.nodes[id] {
            Node::Own(_) | Node::Member(_) | Node::Age(_) | Node::Count(_) => Bounds::MISSING,
            Node::Arithmetic(arithmetic, a, b) => {
                Bounds::of(*arithmetic, self.bounds(*a), self.bounds(*b))
            }
            Node::Round(rounding, a, step) => {
                self.bounds(*a).each(|value| value.rounded(*rounding, *step))
            }
            Node::If(condition, yes, no) => match self.truth(*condition) {
                Truth::Yes => self.bounds(*yes),
                Truth::No => self.bounds(*no),
                Truth::Unknown => self.bounds(*yes).or(self.bounds(*no)),
            },
            Node::Table(by, rows) => match self.number(*by).map(|value| row_of(rows, value)) {
                Some(Some(row)) => self.bounds(rows[row].gives),
                _ => rows
                    .iter()
                    .map(|row| self.bounds(row.gives))
                    .fold(Bounds::only(Exact::ZERO), Bounds::or),
            },
            Node::Scale(of, rows) if rows.iter().all(|(_, rate)| *rate >= Exact::ZERO) => {
                self.bounds(*of).each(|value| scaled(rows, value))
            }
            Node::Sum(of) => match self.people.members() {
                Some(members) => members
                    .map(|member| self.of(member).bounds(*of))
                    .fold(Bounds::only(Exact::ZERO), Bounds::plus),
                // Nobody knows how many there are.
                None => match self.of(&[]).bounds(*of).low {
                    Some(low) if low >= Exact::ZERO => Bounds::MISSING,
                    _ => Bounds::ANY,
                },
            },
            _ => Bounds::ANY,
        }
    }
}
