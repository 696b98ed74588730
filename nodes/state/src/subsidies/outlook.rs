//! What the policies would give if the registers were different, computed without the state's lock.

use super::{Answers, Subsidies};
use claims::{Assessor as _, Outcome, Question, Verdict};
use policies::{Date, Month, OwnGrant, Subject};
use registers::Rows;
use std::collections::{BTreeMap, BTreeSet};

/// A copy of the policies, claims and payouts at one moment.
#[derive(Debug)]
pub struct Outlook {
    subsidies: Subsidies,
    now_us: i64,
}

/// By resident and policy: an amount in fen, or `None` where facts are missing.
pub type Amounts = BTreeMap<(String, String), Option<i64>>;

impl Subsidies {
    pub fn outlook(&self, now_us: i64) -> Outlook {
        let (claims, payouts) = (self.claims.clone(), self.payouts.clone());
        let entitlements = self.entitlements.without_matches();
        Outlook { subsidies: Self { entitlements, claims, payouts, ..Self::default() }, now_us }
    }
}

impl Outlook {
    pub fn has_policies(&self) -> bool {
        self.subsidies.entitlements.texts().in_force().next().is_some()
    }

    fn today(&self) -> Date {
        Date::at(self.now_us, &self.subsidies.claims.zone)
    }

    fn question<'a>(&self, policy: &'a str, resident: &'a str, month: Month) -> Question<'a> {
        let (known_on, own) = (self.today(), OwnGrant::default());
        Question { policy, resident, month, known_on, told: &[], beside: &[], own }
    }

    /// Next month's amounts of these people: what the policy gives each of their grants, and what they could apply
    /// for. `people` must have all members of their households, since a household counts once.
    pub fn amounts(&self, rows: &Rows, people: &BTreeSet<String>) -> Amounts {
        let Subsidies { entitlements, claims, .. } = &self.subsidies;
        let (today, answers) = (self.today(), self.subsidies.answers(rows, self.now_us));
        let (month, mut amounts) = (today.month().plus(1), Amounts::new());
        for id in entitlements.texts().in_force().map(|it| it.policy_id.as_str()) {
            let is_shared =
                entitlements.policy(id).is_some_and(|it| it.subject == Subject::Household);
            let beneficiary = |resident: &str| {
                let household = rows.text("resident", resident, "household_id");
                household.filter(|_| is_shared).unwrap_or(resident).to_owned()
            };
            let mut served = BTreeSet::new();
            for resident in people {
                let runs = |it: &&claims::Claim| it.policy == id && it.awarded(month) > 0;
                if let Some(claim) = claims.of(resident).find(runs) {
                    let fen = claims.policy_fen(claim, month, today, &answers);
                    amounts.insert((resident.clone(), id.to_owned()), fen);
                    served.insert(beneficiary(resident));
                }
            }
            for resident in people.iter().filter(|it| Self::may_apply(&answers, it, today)) {
                if let Verdict::Full(fen) = answers.verdict(&self.question(id, resident, month))
                    && served.insert(beneficiary(resident))
                {
                    amounts.insert((resident.clone(), id.to_owned()), Some(fen));
                }
            }
        }
        amounts
    }

    fn may_apply(answers: &Answers<'_>, resident: &str, today: Date) -> bool {
        answers.rows.population(today.days()).lives_here(resident)
            && !answers.rows.is_restricted(resident)
    }

    /// How each application matches its policy: the code of `subsidy.match`, and the facts that are missing. An
    /// application is its policy, its resident and its month. The result is `None` without a text for that month.
    pub fn matcher<'a>(
        &'a self,
        rows: &'a Rows,
    ) -> impl Fn(&str, &str, &str) -> Option<(&'static str, Vec<String>)> + 'a {
        let answers = self.subsidies.answers(rows, self.now_us);
        move |policy, resident, month| {
            let now = self.today().month();
            let assess = |month| answers.assess(&self.question(policy, resident, month));
            // The registers say nothing of the months before their first list.
            let then = assess(Month::parse(month).map_or(now, |it| it.min(now)));
            let then = then.filter(|it| !matches!(it.answer.outcome, Outcome::Partial(_)));
            let assessment =
                then.or_else(|| assess(now)).filter(|_| !rows.is_restricted(resident))?;
            Some(crate::derived_rows::match_of(assessment.answer.outcome))
        }
    }
}
