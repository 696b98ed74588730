//! Which facts are missing: only those that can still change the answer, and the shortest list first.

use super::evaluate::{Scope, Truth, row_of};
use super::tree::{Id, Node};
use std::collections::BTreeSet;

/// A fact that is missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Place {
    Own(usize),
    /// Who belongs to the household.
    Members,
    /// The member and its fact.
    Member(usize, usize),
}

/// Lists of facts, each of which would do.
pub(crate) type Ways = Vec<BTreeSet<Place>>;

/// More ways than a person would read are not followed.
const WAYS_MAX: usize = 16;

/// Either of them.
fn either(mut some: Ways, others: Ways) -> Ways {
    some.extend(others);
    shortest(some)
}

/// One of the first together with one of the others.
pub(crate) fn both(some: &Ways, others: &Ways) -> Ways {
    let pairs = some.iter().flat_map(|a| others.iter().map(move |b| a | b));
    shortest(pairs.collect())
}

/// The shortest first, without those that ask for more than another one.
fn shortest(mut ways: Ways) -> Ways {
    ways.sort_by(|a, b| a.len().cmp(&b.len()).then_with(|| a.cmp(b)));
    let mut kept = Ways::new();
    for way in ways {
        if kept.len() < WAYS_MAX && !kept.iter().any(|shorter| shorter.is_subset(&way)) {
            kept.push(way);
        }
    }
    kept
}

impl Scope<'_> {
    /// What has to be known for a node to be `wanted`; nothing where it cannot be.
    pub(crate) fn ways(&self, id: Id, wanted: bool, member: Option<usize>) -> Ways {
        match self.truth(id) {
            Truth::Unknown => {}
            truth if truth == Truth::from(wanted) => return vec![BTreeSet::new()],
            _ => return Ways::new(),
        }
        match &self.nodes[id] {
            Node::Not(a) => self.ways(*a, !wanted, member),
            Node::And(a, b) | Node::Or(a, b) => {
                let (some, others) = (self.ways(*a, wanted, member), self.ways(*b, wanted, member));
                let needs_both = matches!(self.nodes[id], Node::And(..)) == wanted;
                if needs_both { both(&some, &others) } else { either(some, others) }
            }
            Node::Any(of) | Node::All(of) => {
                let Some(members) = self.people.members() else {
                    return vec![BTreeSet::from([Place::Members])];
                };
                let needs_all = matches!(self.nodes[id], Node::All(_)) == wanted;
                let each = members.enumerate();
                let each = each.map(|(at, member)| self.of(member).ways(*of, wanted, Some(at)));
                if needs_all {
                    each.fold(vec![BTreeSet::new()], |all, ways| both(&all, &ways))
                } else {
                    each.fold(Ways::new(), either)
                }
            }
            _ => vec![self.missing(id, member)],
        }
    }

    /// The facts without which a value cannot be computed.
    pub(crate) fn missing(&self, id: Id, member: Option<usize>) -> BTreeSet<Place> {
        let each_member = |of: Id| match self.people.members() {
            None => BTreeSet::from([Place::Members]),
            Some(members) => {
                let each = members.enumerate();
                each.flat_map(|(at, member)| self.of(member).missing(of, Some(at))).collect()
            }
        };
        match &self.nodes[id] {
            Node::Own(fact) if self.number(id).is_none() => BTreeSet::from([Place::Own(*fact)]),
            Node::Member(fact) if self.number(id).is_none() => {
                member.map(|member| Place::Member(member, *fact)).into_iter().collect()
            }
            Node::If(condition, yes, no) => match self.truth(*condition) {
                Truth::Yes => self.missing(*yes, member),
                Truth::No => self.missing(*no, member),
                Truth::Unknown => self.missing(*condition, member),
            },
            Node::Table(by, rows) => match self.number(*by) {
                None => self.missing(*by, member),
                Some(value) => {
                    row_of(rows, value).map_or_default(|row| self.missing(rows[row].gives, member))
                }
            },
            Node::Sum(of) | Node::Count(of) | Node::Any(of) | Node::All(of) => each_member(*of),
            // A part of a condition that is settled asks for nothing.
            Node::And(..) | Node::Or(..) | Node::Not(_) | Node::Compare(..)
                if self.truth(id) != Truth::Unknown =>
            {
                BTreeSet::new()
            }
            node => node.uses().into_iter().flat_map(|used| self.missing(used, member)).collect(),
        }
    }
}
