//! The short form of a version, for everybody of a district: most needs hold one fact against numbers of
//! the text, so the answer is a subtraction and two comparisons. What has no short form is evaluated as it
//! stands.

use super::evaluate::{Days, Scope, Truth};
use super::time::{Trigger, triggers};
use super::tree::{Comparison, Id, Moment, Node, Row};
use crate::date::Date;
use crate::exact::{Exact, Rounding};
use crate::people::{Absence, Given, People};

/// What a fact is counted from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Since {
    Zero,
    First,
    Last,
    Looked,
    /// The day whose births are a year older on the day that facts are looked at.
    Birthday,
}

/// A part of the needs: all of them must hold.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Part {
    pub(crate) test: Test,
    /// The same in the long form.
    pub(crate) holds: Id,
    /// What changes it as months go by.
    pub(crate) triggers: Vec<Trigger>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Test {
    /// From the lowest to the highest.
    Between(Counted, i64, i64),
    /// A fact that is one of these words, a bit each.
    OneOf(usize, u64),
    Long,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Counted {
    pub(crate) fact: usize,
    pub(crate) from: Since,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Due {
    /// The same for everybody.
    Same(Exact),
    /// By the row that a number lies in; nothing outside of them.
    Rows(Counted, Vec<(i64, i64, Exact)>),
    Long,
}

/// The order in which parts are looked at: the cheapest first. All of them must hold, so it changes nothing.
fn cost(test: &Test) -> u8 {
    match test {
        Test::Between(..) | Test::OneOf(..) => 0,
        Test::Long => 1,
    }
}

/// The parts of needs that must all hold.
pub(crate) fn parts(nodes: &[Node], needs: impl Iterator<Item = Id>) -> Vec<Part> {
    let mut holds = Vec::new();
    needs.for_each(|need| split(nodes, need, &mut holds));
    let part = |holds| Part { test: test(nodes, holds), holds, triggers: triggers(nodes, holds) };
    let mut parts: Vec<Part> = holds.into_iter().map(part).collect();
    parts.sort_by_key(|part| cost(&part.test));
    parts
}

/// `a and b` fails, holds and is open exactly as two needs do.
fn split(nodes: &[Node], id: Id, parts: &mut Vec<Id>) {
    if let Node::And(a, b) = &nodes[id] {
        split(nodes, *a, parts);
        split(nodes, *b, parts);
    } else if !parts.contains(&id) {
        parts.push(id);
    }
}

fn test(nodes: &[Node], id: Id) -> Test {
    let found = match &nodes[id] {
        Node::Compare(comparison, a, b) => between(nodes, *comparison, *a, *b)
            .or_else(|| between(nodes, comparison.turned(), *b, *a)),
        _ => None,
    };
    found.or_else(|| one_of(nodes, id)).unwrap_or(Test::Long)
}

fn between(nodes: &[Node], comparison: Comparison, a: Id, b: Id) -> Option<Test> {
    let (counted, value) = match (&nodes[a], &nodes[b]) {
        (Node::Own(fact), Node::Day(moment)) => {
            let from = match moment {
                Moment::First => Since::First,
                Moment::Last => Since::Last,
                Moment::Looked => Since::Looked,
            };
            (Counted { fact: *fact, from }, Exact::ZERO)
        }
        (_, Node::Constant(value)) => (counted(nodes, a)?, *value),
        _ => return None,
    };
    let (low, high) = span(comparison, value)?;
    let (low, high) = counted.span(low, high);
    Some(Test::Between(counted, low, high))
}

/// The whole numbers that a comparison with a value holds for; nothing if they are no span.
fn span(comparison: Comparison, value: Exact) -> Option<(i64, i64)> {
    let down = value.rounded(Rounding::Down, Exact::ONE)?.to_whole()?;
    let up = value.rounded(Rounding::Up, Exact::ONE)?.to_whole()?;
    Some(match comparison {
        Comparison::Less => (i64::MIN, up.checked_sub(1)?),
        Comparison::LessOrEqual => (i64::MIN, down),
        Comparison::Greater => (down.checked_add(1)?, i64::MAX),
        Comparison::GreaterOrEqual => (up, i64::MAX),
        Comparison::Equal => (up, down),
        Comparison::NotEqual => return None,
    })
}

/// A fact, or the age of who was born on the day that a fact gives.
pub(crate) fn counted(nodes: &[Node], id: Id) -> Option<Counted> {
    match &nodes[id] {
        Node::Own(fact) => Some(Counted { fact: *fact, from: Since::Zero }),
        Node::Age(born) => match &nodes[*born] {
            Node::Own(fact) => Some(Counted { fact: *fact, from: Since::Birthday }),
            _ => None,
        },
        _ => None,
    }
}

impl Counted {
    /// Years of age as dates of birth: who is 80 to 89 was born up to 80 and less than 90 years ago.
    fn span(self, low: i64, high: i64) -> (i64, i64) {
        if self.from != Since::Birthday {
            return (low, high);
        }
        let back = |years: i64| years.saturating_mul(-YEAR);
        let youngest = if low == i64::MIN { i64::MAX } else { back(low) };
        let oldest = if high == i64::MAX { i64::MIN } else { back(high.saturating_add(1)) + 1 };
        (oldest, youngest)
    }
}

/// What a year is in the number of a day.
const YEAR: i64 = 10_000;

/// Whether a condition reads one fact alone, and asks for nothing but words and truths of it.
fn only_fact(nodes: &[Node], id: Id, fact: &mut Option<usize>) -> bool {
    match &nodes[id] {
        Node::Own(of) => *fact.get_or_insert(*of) == *of,
        Node::Constant(_) => true,
        Node::Not(_) | Node::And(..) | Node::Or(..) | Node::Compare(..) => {
            nodes[id].uses().into_iter().all(|used| only_fact(nodes, used, fact))
        }
        _ => false,
    }
}

/// Asks the long form about every word; nothing if one of them leaves the condition open.
fn one_of(nodes: &[Node], id: Id) -> Option<Test> {
    let mut fact = None;
    if !only_fact(nodes, id, &mut fact) {
        return None;
    }
    let fact = fact?;
    let mut own = vec![Given::Missing(Absence::Absent); fact + 1];
    if timeless(nodes, &own).truth(id) != Truth::Unknown {
        return None;
    }
    let mut words = 0;
    for word in 0..WORDS {
        own[fact] = Given::Value(word);
        match timeless(nodes, &own).truth(id) {
            Truth::Yes => words |= 1 << word,
            Truth::No => {}
            Truth::Unknown => return None,
        }
    }
    Some(Test::OneOf(fact, words))
}

/// How many words a test has bits for.
pub(crate) const WORDS: i64 = 64;

/// The long form without a month: what is asked reads none.
fn timeless<'a>(nodes: &'a [Node], own: &'a [Given]) -> Scope<'a> {
    let (day, month) = (Date::LAST, Date::LAST.month());
    let people = People { own, ..People::default() };
    let days = Days { month, first: day, last: day, looked: day };
    Scope { nodes, days, people, member: &[] }
}

/// The value that a node has for everybody and in every month.
fn same(nodes: &[Node], id: Id) -> Option<Exact> {
    fn is_same(nodes: &[Node], id: Id) -> bool {
        match &nodes[id] {
            Node::Own(_)
            | Node::Member(_)
            | Node::Day(_)
            | Node::Age(_)
            | Node::Sum(_)
            | Node::Count(_)
            | Node::Any(_)
            | Node::All(_) => false,
            node => node.uses().into_iter().all(|used| is_same(nodes, used)),
        }
    }
    is_same(nodes, id).then(|| timeless(nodes, &[]).number(id)).flatten()
}

pub(crate) fn due(nodes: &[Node], id: Id) -> Due {
    if let Some(value) = same(nodes, id) {
        return Due::Same(value);
    }
    let Node::Table(by, rows) = &nodes[id] else { return Due::Long };
    let rows = counted(nodes, *by).and_then(|counted| {
        let rows = rows.iter().enumerate().map(|(at, row)| {
            let (low, high) = lies_in(row, rows.get(at + 1))?;
            let (low, high) = counted.span(low, high);
            Some((low, high, same(nodes, row.gives)?))
        });
        Some(Due::Rows(counted, rows.collect::<Option<Vec<_>>>()?))
    });
    rows.unwrap_or(Due::Long)
}

/// The whole numbers of a row.
fn lies_in(row: &Row, next: Option<&Row>) -> Option<(i64, i64)> {
    let (low, mut high) = span(Comparison::GreaterOrEqual, row.from)?;
    if let Some(until) = row.until {
        high = span(Comparison::LessOrEqual, until)?.1;
    }
    if let Some(next) = next {
        high = high.min(span(Comparison::Less, next.from)?.1);
    }
    Some((low, high))
}
