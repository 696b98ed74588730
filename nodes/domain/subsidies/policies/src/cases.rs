//! The cases of a file: what it must answer, and what none of them looks at.

use crate::date::{Date, Month};
use crate::exact::Exact;
use crate::fault::{Cause, Fault};
use crate::file::{CaseText, plain};
use crate::language::evaluate::{Truth, row_of};
use crate::language::syntax::{self, Syntax};
use crate::language::tree::Node;
use crate::messages;
use crate::policy::Policy;
use crate::told::Told;
use crate::unit::Unit;
use crate::verdict::{InForce, Verdict};
use crate::{Lack, Outcome};
use schema::Text;
use std::collections::{BTreeMap, BTreeSet};
use toml::Value;

#[derive(Debug)]
pub(crate) struct Case {
    line: usize,
    pub(crate) month: Month,
    pub(crate) told: Told,
    /// For the month.
    gives: Option<Exact>,
    /// For all months that are paid together.
    pays: Option<Exact>,
    missing: Option<BTreeSet<String>>,
}

/// How a case came out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CaseResult {
    pub line: usize,
    pub month: Month,
    pub want: String,
    pub got: String,
}

/// A need or a row of a table that no case looks at.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Uncovered {
    /// Of the version.
    pub from: Month,
    pub what: Text,
    pub is_need: bool,
}

impl CaseResult {
    pub fn passes(&self) -> bool {
        self.want == self.got
    }
}

impl Policy {
    pub(crate) fn case(&self, text: &CaseText, line: usize) -> Result<Case, Fault> {
        let at = |cause: Cause| cause.at(line);
        let texts = |given: &BTreeMap<String, Value>| {
            let texts = given.iter().map(|(name, value)| {
                let shape = Cause::Shape("a fact is a text, a date, a whole number, true or false");
                plain(value).map(|text| (name.clone(), text)).ok_or(shape)
            });
            texts.collect::<Result<Vec<_>, _>>()
        };
        let mut told = self.nobody();
        for (name, text) in texts(&text.given).map_err(at)? {
            self.tell(&mut told, &name, &text).map_err(at)?;
        }
        for member in text.members.iter().flatten() {
            let facts = texts(member).map_err(at)?;
            let facts = facts.iter().map(|(name, text)| (name.as_str(), text.as_str()));
            self.tell_member(&mut told, facts).map_err(at)?;
        }
        for other in &text.with {
            self.tell_help(&mut told, other).map_err(at)?;
        }
        let money =
            |text: &Option<String>| text.as_deref().map(|text| self.money(text)).transpose();
        let (gives, pays) = (money(&text.gives).map_err(at)?, money(&text.pays).map_err(at)?);
        let missing = text.missing.as_ref().map(|facts| facts.iter().cloned().collect());
        if [gives.is_some(), pays.is_some(), missing.is_some()].iter().filter(|is| **is).count()
            != 1
        {
            return Err(at(Cause::Shape("a case says one of `gives`, `pays` and `missing`")));
        }
        Ok(Case { line, month: text.on.0, told, gives, pays, missing })
    }

    pub(crate) fn money(&self, text: &str) -> Result<Exact, Cause> {
        match syntax::parse(text, self.facts.currency())?.what {
            Syntax::Number(value, Unit::Money | Unit::Rate(_)) => Ok(value),
            _ => Err(Cause::Shape("what a case gives is money, as \"50元\"")),
        }
    }

    /// Asks every case with all that is known by now.
    pub fn check_cases(&self) -> Vec<CaseResult> {
        self.cases.iter().map(|case| self.check(case)).collect()
    }

    fn check(&self, case: &Case) -> CaseResult {
        let people = case.told.people();
        let text = |value| Unit::Money.text(value, self.facts.currency());
        let due = |month| match self.in_force(month, Date::LAST).map(|asked| asked.verdict(&people))
        {
            Some(Verdict::Full(due)) => Some(due),
            Some(Verdict::None) | None => Some(Exact::ZERO),
            Some(Verdict::Partial) => None,
        };
        let open = || {
            let outcome = self.answer(case.month, Date::LAST, &people).outcome;
            let Outcome::Partial(ways) = outcome else { return BTreeSet::new() };
            let name = |lack: Lack| lack.fact;
            ways.into_iter().next().unwrap_or_default().into_iter().map(name).collect()
        };
        let list = |facts: &BTreeSet<String>| {
            let facts: Vec<&str> = facts.iter().map(String::as_str).collect();
            format!("missing: {}", facts.join(", "))
        };
        let (want, got) = if let Some(missing) = &case.missing {
            (list(missing), due(case.month).map(text))
        } else if let Some(pays) = case.pays {
            let mut months = self.life.period(case.month);
            let sum = months.try_fold(Exact::ZERO, |sum, month| sum.plus(due(month)?));
            (text(pays), sum.map(text))
        } else {
            (text(case.gives.unwrap_or(Exact::ZERO)), due(case.month).map(text))
        };
        let got = got.unwrap_or_else(|| list(&open()));
        CaseResult { line: case.line, month: case.month, want, got }
    }

    /// Needs of which no case sees both sides, and rows of tables that no case falls in.
    pub fn uncovered(&self) -> Vec<Uncovered> {
        let mut found = Vec::new();
        for version in &self.versions {
            let asked: Vec<(&Case, InForce<'_>)> = self
                .cases
                .iter()
                .filter_map(|case| Some((case, self.in_force(case.month, Date::LAST)?)))
                .filter(|(_, asked)| std::ptr::eq(asked.version, version))
                .collect();
            let mut add = |what, is_need| {
                found.push(Uncovered { from: version.from, what, is_need });
            };
            for need in &version.needs {
                for side in [Truth::Yes, Truth::No] {
                    let sees = |(case, asked): &(&Case, InForce<'_>)| {
                        asked.scope(&case.told.people()).truth(need.holds) == side
                    };
                    if !asked.iter().any(sees) {
                        let what = if side == Truth::Yes {
                            messages::no_case_holds(&need.clause, &need.say)
                        } else {
                            messages::no_case_fails(&need.clause, &need.say)
                        };
                        add(what, true);
                    }
                }
            }
            for node in &version.nodes {
                let Node::Table(by, rows) = node else { continue };
                for (at, row) in rows.iter().enumerate() {
                    let falls_in = |(case, asked): &(&Case, InForce<'_>)| {
                        let value = asked.scope(&case.told.people()).number(*by);
                        value.and_then(|value| row_of(rows, value)) == Some(at)
                    };
                    if !asked.iter().any(falls_in) {
                        let kind = version.kinds[*by];
                        let from = self.facts.text(kind, row.from);
                        add(messages::no_case_in_row(from), false);
                    }
                }
            }
        }
        found
    }
}
