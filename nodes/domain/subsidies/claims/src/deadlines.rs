//! How long a decision, its letter, an objection and its answer may take.
//!
//! A deadline is worked out when it is read and never stored: notices about holidays come out once a year, and
//! two programs may know different ones.

use crate::calendar::{Calendar, Deadline, Fault};
use crate::claim::{Claim, State};
use policies::Date;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::sync::LazyLock;

static SHIPPED: LazyLock<Deadlines> =
    LazyLock::new(|| Deadlines::parse(include_str!("deadlines.toml")).unwrap_or_default());

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Term {
    /// To decide an application.
    Decision,
    /// To send the letter about a decision.
    Letter,
    /// To answer an objection.
    Review,
    /// To object to a decision.
    Objection,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
struct Span {
    days: u32,
    #[serde(default)]
    working: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Own {
    decision: Option<Span>,
    letter: Option<Span>,
    review: Option<Span>,
    objection: Option<Span>,
}

/// The terms of all policies, and of those that have others.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Deadlines {
    decision: Span,
    letter: Span,
    review: Span,
    objection: Span,
    #[serde(default)]
    policy: BTreeMap<String, Own>,
}

impl Deadlines {
    pub fn shipped() -> &'static Self {
        &SHIPPED
    }

    /// Reads a file of the form of `deadlines.toml`.
    pub fn parse(text: &str) -> Result<Self, Fault> {
        toml::from_str(text).map_err(|error| Fault::Toml(error.to_string()))
    }

    fn span(&self, term: Term, policy: &str) -> Span {
        let own = self.policy.get(policy).copied().unwrap_or_default();
        match term {
            Term::Decision => own.decision.unwrap_or(self.decision),
            Term::Letter => own.letter.unwrap_or(self.letter),
            Term::Review => own.review.unwrap_or(self.review),
            Term::Objection => own.objection.unwrap_or(self.objection),
        }
    }

    pub fn days(&self, term: Term, policy: &str) -> u32 {
        self.span(term, policy).days
    }

    /// The last day for something that began on `since`.
    pub fn of(&self, term: Term, policy: &str, since: Date, calendar: &Calendar) -> Deadline {
        let span = self.span(term, policy);
        if span.working {
            calendar.working_days_after(since, span.days)
        } else {
            calendar.days_after(since, span.days)
        }
    }

    /// What runs for an application now.
    pub fn running(&self, claim: &Claim, calendar: &Calendar) -> Vec<(Term, Deadline)> {
        let decided = claim.decided.filter(|_| claim.delivered.is_none());
        let begun = [
            (Term::Decision, (claim.state == State::Waiting).then_some(claim.applied)),
            (Term::Letter, decided),
            (Term::Review, claim.open_objection().map(|objection| objection.on)),
            (Term::Objection, claim.delivered),
        ];
        let running = begun.into_iter().filter_map(|(term, since)| Some((term, since?)));
        running.map(|(term, since)| (term, self.of(term, &claim.policy, since, calendar))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_policy_may_have_terms_of_its_own() {
        let text = include_str!("deadlines.toml");
        assert_eq!(Deadlines::parse(text).as_ref(), Ok(Deadlines::shipped()));
        let own = format!("{text}\n[policy.dibao]\ndecision = {{ days = 25, working = true }}\n");
        let own = Deadlines::parse(&own).unwrap();
        assert_eq!(own.days(Term::Decision, "dibao"), 25);
        assert_eq!(own.days(Term::Decision, "other"), 30);
        assert_eq!(own.days(Term::Objection, "dibao"), 60);
    }

    #[test]
    fn a_decision_is_due_after_working_days() {
        let since = Date::parse("2026-02-10").unwrap();
        let (deadlines, calendar) = (Deadlines::shipped(), Calendar::shipped());
        let usual = deadlines.of(Term::Decision, "x", since, calendar);
        assert_eq!(usual.day.to_string(), "2026-03-30");
    }
}
