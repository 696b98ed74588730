//! How long a decision, its letter, an objection and its answer may take.
//!
//! A deadline is worked out when it is read and never stored: notices about holidays come out once a year, and
//! two programs may know different ones.

use crate::calendar::{Calendar, Deadline};
use crate::claim::{Claim, State};
use policies::Date;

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

impl Term {
    /// Counted from the day after. Those of an objection are calendar days, and the others working days.
    pub const fn days(self) -> u32 {
        match self {
            // The national measure on the minimum living allowance of 2021.
            Self::Decision => 30,
            Self::Letter => 3,
            Self::Review => 10,
            // The Administrative Reconsideration Law, from the proved delivery.
            Self::Objection => 60,
        }
    }

    /// The last day for something that began on `since`.
    pub fn deadline(self, since: Date, calendar: &Calendar) -> Deadline {
        if self == Self::Objection {
            calendar.days_after(since, self.days())
        } else {
            calendar.working_days_after(since, self.days())
        }
    }

    /// What runs for an application now.
    pub fn running(claim: &Claim, calendar: &Calendar) -> Vec<(Self, Deadline)> {
        let decided = claim.decided.filter(|_| claim.delivered.is_none());
        let begun = [
            (Self::Decision, (claim.state == State::Waiting).then_some(claim.applied)),
            (Self::Letter, decided),
            (Self::Review, claim.open_objection().map(|objection| objection.on)),
            (Self::Objection, claim.delivered),
        ];
        let running = begun.into_iter().filter_map(|(term, since)| Some((term, since?)));
        running.map(|(term, since)| (term, term.deadline(since, calendar))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_decision_is_due_after_working_days() {
        let since = Date::parse("2026-02-10").unwrap();
        let usual = Term::Decision.deadline(since, Calendar::shipped());
        assert_eq!(usual.day.to_string(), "2026-03-30");
    }
}
