//! The long answer: what is missing and who has it, what fails and by how much.

use crate::date::{Date, Month};
use crate::exact::Exact;
use crate::language::evaluate::{Scope, Truth};
use crate::language::lack::{Place, Ways, both};
use crate::language::time::triggers;
use crate::language::tree::{Id, Node};
use crate::people::{Absence, Given, People};
use crate::policy::Policy;
use crate::unit::{Kind, Unit};
use crate::verdict::{InForce, LOOKS_MAX, Verdict};
use crate::version::{Need, Version};
use std::collections::BTreeSet;

/// What a policy answers for somebody and a month.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    pub month: Month,
    pub outcome: Outcome,
    /// The first day on which time alone changes it.
    pub next_date: Option<Date>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// In fen, exactly.
    Full(Exact),
    /// Lists of facts, each of which would do to give something; the shortest first. An empty one says that
    /// all is known and the calculation has no result.
    Partial(Vec<Vec<Lack>>),
    /// Every need that fails.
    None(Vec<Failure>),
    /// No version governs the month, by what was known.
    NotInForce,
}

/// A fact that is missing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lack {
    pub fact: String,
    /// Of which member of the household, from 1.
    pub member: Option<usize>,
    pub why: Absence,
    /// Who can supply it.
    pub ask: Vec<String>,
}

/// A need that fails.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    pub clause: String,
    pub ground: Ground,
    /// What is missing or too much, where it is a number: `12.4元/月`.
    pub by: Option<String>,
    /// The first month's day from which the need holds by time alone.
    pub holds_from: Option<Date>,
}

/// Why a policy gives nothing. Its text stands in the ledger, and so cannot change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ground {
    /// A need fails; in the policy's own words.
    Need(String),
    /// The person has help by this other policy, which excludes it.
    OtherHelp(String),
    /// All needs hold, and the amount is this, with its unit.
    Amount(String),
    /// The person died or moved away on this day.
    Gone(Date),
}

impl std::fmt::Display for Ground {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Need(words) => out.write_str(words),
            Self::OtherHelp(policy) => write!(out, "not together with {policy}"),
            Self::Amount(due) => write!(out, "what is due comes to {due}"),
            Self::Gone(day) => write!(out, "has died or moved away on {day}"),
        }
    }
}

impl Policy {
    /// What somebody is given in a month by all that was known on a day, with the reasons.
    pub fn answer(&self, month: Month, known: Date, people: &People<'_>) -> Answer {
        let outcome = match self.in_force(month, known) {
            None => Outcome::NotInForce,
            Some(asked) => match asked.verdict(people) {
                Verdict::Full(due) => Outcome::Full(due),
                Verdict::Partial => Outcome::Partial(asked.missing(people)),
                Verdict::None => Outcome::None(asked.failures(people)),
            },
        };
        Answer { month, outcome, next_date: self.next_date(month, known, people) }
    }
}

impl<'a> InForce<'a> {
    fn missing(&self, people: &People<'a>) -> Vec<Vec<Lack>> {
        let scope = self.scope(people);
        let mut ways: Ways = vec![BTreeSet::new()];
        for need in &self.version.needs {
            ways = both(&ways, &scope.ways(need.holds, true, None));
        }
        ways = both(&ways, &vec![scope.missing(self.version.due, None)]);
        let lacks =
            |way: &BTreeSet<Place>| way.iter().map(|place| self.lack(people, *place)).collect();
        ways.iter().map(lacks).collect()
    }

    fn lack(&self, people: &People<'a>, place: Place) -> Lack {
        let facts = &self.policy.facts;
        let why = |given: Option<&Given>| match given {
            Some(Given::Missing(why)) => *why,
            _ => Absence::Absent,
        };
        let (fact, member, why) = match place {
            Place::Own(at) => (&facts.own[at], None, why(people.own.get(at))),
            Place::Member(member, at) => {
                let values = people.members().and_then(|mut members| members.nth(member));
                let given = values.and_then(|values| values.get(at));
                (&facts.members[at], Some(member + 1), why(given))
            }
            Place::Members => {
                return Lack {
                    fact: "household members".to_owned(),
                    member: None,
                    why: Absence::Absent,
                    ask: vec!["public_security".to_owned(), "household_book".to_owned()],
                };
            }
        };
        let reads = |need: &&Need| self.reads(need.holds, place);
        let said = self.version.needs.iter().filter(|need| !need.ask.is_empty()).find(reads);
        let ask = said.map_or(&fact.ask, |need| &need.ask).clone();
        Lack { fact: fact.name.clone(), member, why, ask }
    }

    fn reads(&self, id: Id, place: Place) -> bool {
        let node = &self.version.nodes[id];
        match (node, place) {
            (Node::Own(fact), Place::Own(at)) | (Node::Member(fact), Place::Member(_, at)) => {
                *fact == at
            }
            _ => node.uses().into_iter().any(|used| self.reads(used, place)),
        }
    }

    fn failures(&self, people: &People<'a>) -> Vec<Failure> {
        let plain = |clause: &str, ground: Ground| Failure {
            clause: clause.to_owned(),
            ground,
            by: None,
            holds_from: None,
        };
        let others = self.policy.not_with.iter().enumerate();
        let others = others.filter(|(at, _)| people.other_help >> at & 1 == 1);
        let mut failures: Vec<Failure> =
            others.map(|(_, other)| plain("", Ground::OtherHelp(other.clone()))).collect();
        let scope = self.scope(people);
        for need in &self.version.needs {
            if scope.truth(need.holds) == Truth::No {
                failures.push(Failure {
                    clause: need.clause.clone(),
                    ground: Ground::Need(need.say.clone()),
                    by: self.gap(&scope, need.holds),
                    holds_from: self.holds_from(people, need),
                });
            }
        }
        if failures.is_empty() {
            let clauses: Vec<&str> =
                self.version.amounts.iter().map(|amount| amount.clause.as_str()).collect();
            let due = scope.number(self.version.due).unwrap_or(Exact::ZERO);
            let due = self.money(due);
            failures.push(plain(&clauses.join(", "), Ground::Amount(due)));
        }
        failures
    }

    pub(crate) fn money(&self, value: Exact) -> String {
        Unit::Money.text(value, self.policy.facts.currency())
    }

    /// How far a comparison that fails is from holding: of several that all must hold, the first that fails.
    fn gap(&self, scope: &Scope<'a>, id: Id) -> Option<String> {
        match &scope.nodes[id] {
            Node::And(a, b) => {
                let fails = if scope.truth(*a) == Truth::No { *a } else { *b };
                self.gap(scope, fails)
            }
            Node::Compare(_, a, b) => {
                let kinds = (self.version.kinds[*a], self.version.kinds[*b]);
                let ((Kind::Number(Unit::Plain), Kind::Number(unit)) | (Kind::Number(unit), _)) =
                    kinds
                else {
                    return None;
                };
                let gap = scope.number(*a)?.minus(scope.number(*b)?)?;
                let gap = if gap.is_positive() { gap } else { gap.negative()? };
                (!gap.is_zero()).then(|| unit.text(gap, self.policy.facts.currency()))
            }
            _ => None,
        }
    }

    fn holds_from(&self, people: &People<'a>, need: &Need) -> Option<Date> {
        let triggers = triggers(&self.version.nodes, need.holds);
        let mut scope = self.scope(people);
        for _ in 0..LOOKS_MAX {
            let month = scope.next(&triggers, scope.days.month)?;
            // What a later version needs is another question.
            let newer = |version: &Version| version.from > self.version.from;
            let is_over = self.version.until.is_some_and(|until| month > until);
            if is_over || self.policy.versions.iter().any(|v| newer(v) && v.from <= month) {
                return None;
            }
            scope.days = self.policy.days(month);
            if scope.truth(need.holds) == Truth::Yes {
                return Some(month.first());
            }
        }
        None
    }
}
