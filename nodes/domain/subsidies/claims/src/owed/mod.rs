//! The one calculation of what is owed: due follows from the policy, the month's facts and people's decisions, paid
//! is in the ledger of payouts, and the difference is arrears or an overpayment.

mod account;
mod basis;
mod decisions;
mod movers;
mod review;
mod rivals;
mod unpaid_raise;

pub use basis::{Bases, Recovered};
pub(crate) use decisions::{blocking, carry_out};
pub use review::{Amount, Review};

use crate::assessor::{Assessment, Assessor, Beside};
use crate::claim::Claim;
use crate::room::Claims;
use account::Account;
use policies::{Date, Life, Month, Policy, Together};
use schema::words;
use serde::{Deserialize, Serialize};

/// The policy is evaluated again for so many months back. Earlier ones keep their amounts.
const REVIEWED_MONTHS: i32 = 60;

words! { Ground {
    Policy "policy", Manual "manual", CutWaits "cut_waits", FactsMissing "facts_missing", Stopped "stopped",
    Gone "gone", Excluded "excluded", Outdone "outdone", Duplicate "duplicate", RaiseWaits "raise_waits",
    PaidElsewhere "paid_elsewhere",
} }

impl Ground {
    /// Another grant rules this one out.
    fn is_ruled_out(self) -> bool {
        matches!(self, Self::Excluded | Self::Duplicate)
    }
}

/// What the calculation reads besides the policy's verdicts and the claims.
pub trait Circumstances {
    /// The text in force, or the last one that was.
    fn policy(&self, id: &str) -> Option<&Policy>;
    /// The policies of which only the highest amount is paid; the first wins a tie.
    fn group_of(&self, policy: &str) -> &[String];
    /// Whether somebody is known to be unborn, dead or away in a month.
    fn is_absent(&self, resident: &str, when: (Life, Month)) -> bool;
    fn whereabouts(&self, resident: &str) -> Whereabouts;
    fn household_of(&self, resident: &str, when: (Life, Month)) -> Option<&str>;
    /// The members who count in a month, the eldest first.
    fn members(&self, household: &str, when: (Life, Month)) -> Vec<&str>;
    /// Everybody who has been in one of a resident's households, with the resident.
    fn housemates<'a>(&'a self, resident: &'a str) -> Vec<&'a str>;
    /// In the order of their months.
    fn payments(&self, policy: &str, resident: &str) -> Vec<Payment>;
    fn receivables(&self, policy: &str, resident: &str) -> Vec<Receivable>;
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Whereabouts {
    Unknown,
    Here,
    Dead(Date),
    Away(Date),
}

/// The money for one month, before offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Payment {
    pub month: Month,
    pub paid_fen: i64,
    pub sent_fen: i64,
    pub drafted_fen: i64,
    /// The month of the batch that has the drafted part.
    pub batch: Month,
}

/// A demand for repayment that a person has taken up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Receivable {
    pub id: String,
    pub months: std::ops::RangeInclusive<Month>,
    pub fen: i64,
}

/// What somebody is given by one policy in a month.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Help {
    pub policy: String,
    /// For a month, also where a year is paid at once.
    pub fen: i64,
    /// No later than the next month in which that changes.
    pub changes: Option<Month>,
}

/// One month of a grant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MonthDue {
    pub month: Month,
    /// The applicant in that month, under whom it is paid.
    pub resident: String,
    /// `None` where facts are missing or the policy was not evaluated.
    pub policy_fen: Option<i64>,
    /// By the decisions made so far.
    pub awarded_fen: i64,
    pub due_fen: i64,
    pub ground: Ground,
    pub paid_fen: i64,
    /// Sealed, and not answered by the bank.
    pub sent_fen: i64,
    /// In a batch that is not sealed.
    pub drafted_fen: i64,
    /// Demanded back by decisions.
    pub recovered_fen: i64,
    /// Paid under a rival claim and counted here; negative in that claim.
    pub credit_fen: i64,
}

impl MonthDue {
    /// Due, less the money that can no longer be withheld.
    fn balance(&self) -> i64 {
        self.due_fen - self.paid_fen - self.sent_fen + self.recovered_fen - self.credit_fen
    }

    /// Due, and neither paid nor in a batch.
    pub fn owed_fen(&self) -> i64 {
        (self.balance() - self.drafted_fen).max(0)
    }

    /// Paid, not due, and not demanded back by a decision.
    pub fn overpaid_fen(&self) -> i64 {
        (-self.balance() - self.sent_fen).max(0)
    }

    /// Whether the policy is known to give at least what is due.
    pub fn is_supported(&self) -> bool {
        self.due_fen <= self.policy_fen.unwrap_or(0)
    }
}

/// Everything that the calculation reads.
#[derive(Clone, Copy)]
struct Context<'a> {
    claims: &'a Claims,
    assessor: &'a dyn Assessor,
    facts: &'a dyn Circumstances,
    today: Date,
}

impl<'a> Context<'a> {
    fn new(claims: &'a Claims, today: Date, assessor: &'a dyn Assessor) -> Option<Self> {
        Some(Self { claims, assessor, facts: assessor.circumstances()?, today })
    }

    /// This month, or the next if a batch was drafted for it.
    fn newest_month(&self) -> Month {
        self.claims.drawn.map_or(self.today.month(), |drawn| drawn.max(self.today.month()))
    }
}

impl Claims {
    /// Whether all nodes use this calculation.
    pub fn is_dated(&self) -> bool {
        self.bases.since.is_some()
    }

    /// Switches from the monthly lists to this calculation.
    pub fn begin_dating(&mut self, now: Month) {
        self.bases.since.get_or_insert(now);
        self.lists = crate::Lists::default();
    }

    fn account<'a>(
        &'a self,
        claim: &'a Claim,
        today: Date,
        assessor: &'a dyn Assessor,
    ) -> Option<Account<'a>> {
        Account::of(Context::new(self, today, assessor)?, claim)
    }

    /// The months of a grant. Of a yearly one, only those in which it falls due.
    pub fn months(
        &self,
        claim: &Claim,
        through: Month,
        today: Date,
        assessor: &dyn Assessor,
    ) -> Vec<MonthDue> {
        let Some(account) = self.account(claim, today, assessor) else { return Vec::new() };
        let months = account.evaluate(through).into_iter().map(|row| row.due);
        months.skip_while(|it| it.due_fen == 0 && Some(it.month) < claim.first_month()).collect()
    }

    /// `None` for a month outside the grant, or in which a yearly grant does not fall due.
    pub fn month(
        &self,
        claim: &Claim,
        month: Month,
        today: Date,
        assessor: &dyn Assessor,
    ) -> Option<MonthDue> {
        self.by_month(claim, today, assessor)?(month)
    }

    /// [`Self::month`] for several months of one claim.
    pub fn by_month<'a>(
        &'a self,
        claim: &'a Claim,
        today: Date,
        assessor: &'a dyn Assessor,
    ) -> Option<impl Fn(Month) -> Option<MonthDue> + 'a> {
        let account = self.account(claim, today, assessor)?;
        let (start, rivals) = (account.start()?, account.rivals());
        Some(move |month: Month| {
            (start <= month && claim.list_of(month).is_some())
                .then(|| rivals::settle(&account, &rivals, month, rivals::View::Policy).due)
        })
    }

    /// What the policy gives a grant in a month, whatever was decided; `None` where facts are missing.
    pub fn policy_fen(
        &self,
        claim: &Claim,
        month: Month,
        today: Date,
        assessor: &dyn Assessor,
    ) -> Option<i64> {
        self.account(claim, today, assessor)?.gives(month)
    }

    /// How the policy arrives at a month's amount.
    pub fn assess(
        &self,
        claim: &Claim,
        month: Month,
        today: Date,
        assessor: &dyn Assessor,
    ) -> Option<Assessment> {
        self.account(claim, today, assessor)?.assess(month, &[])
    }

    /// What can still be demanded back: month, recipient and fen.
    pub fn recoverable(
        &self,
        claim: &Claim,
        today: Date,
        assessor: &dyn Assessor,
    ) -> Vec<(Month, String, i64)> {
        self.account(claim, today, assessor).map_or_default(|it| it.recoverable())
    }

    /// What decisions have demanded back, by month.
    pub fn recoveries(&self, claim: &str) -> &[Recovered] {
        self.bases.by_claim.get(claim).map_or(&[], |basis| &basis.recovered)
    }

    /// Under whom a month of a claim is paid.
    pub fn applicant<'a>(&'a self, claim: &'a Claim, month: Month) -> &'a str {
        self.bases.by_claim.get(&claim.id).map_or(&claim.resident, |it| it.applicant(claim, month))
    }

    /// Who gets further money for a month. It may have been sealed for an applicant who had already died or left.
    pub fn recipient<'a>(
        &'a self,
        claim: &'a Claim,
        (month, today): (Month, Date),
        assessor: &dyn Assessor,
    ) -> &'a str {
        let (applicant, account) =
            (self.applicant(claim, month), self.account(claim, today, assessor));
        let was_there = account.is_none_or(|it| it.beneficiary(month).person == Some(applicant));
        if was_there { applicant } else { &claim.resident }
    }

    /// What else somebody is granted of which, and an application, only the highest amount is paid.
    pub(crate) fn beside(&self, claim: &Claim, month: Month, together: &Together) -> Vec<Beside> {
        let Some(group) = together.group_of(&claim.policy) else { return Vec::new() };
        let place = |policy: &str| group.iter().position(|each| each == policy);
        let others = self.of(&claim.resident).filter(|other| {
            other.policy != claim.policy
                && place(&other.policy).is_some()
                && other.is_yearly() == claim.is_yearly()
        });
        let others = others.map(|other| Beside {
            policy: other.policy.clone(),
            fen: other.awarded(month),
            comes_first: place(&other.policy) < place(&claim.policy),
        });
        others.filter(|other| other.fen > 0).collect()
    }

    /// Whether another application of the same person is paid in a month in place of this one.
    pub fn is_outdone(&self, claim: &Claim, month: Month, together: &Together) -> bool {
        let own = claim.awarded(month);
        self.beside(claim, month, together).iter().any(|other| other.outdoes(own))
    }

    /// Whether somebody's award for a month is not paid, as it is excluded or a household's second.
    pub fn is_ruled_out(
        &self,
        [policy, resident]: [&str; 2],
        (month, today): (Month, Date),
        assessor: &dyn Assessor,
    ) -> bool {
        let own = self.ever_of(resident).filter(|it| {
            it.policy == policy && it.awarded(month) > 0 && self.applicant(it, month) == resident
        });
        own.filter_map(|it| self.account(it, today, assessor)).any(|account| {
            let others = account.rivals();
            let settled = rivals::settle(&account, &others, month, rivals::View::Exclusions);
            settled.due.ground.is_ruled_out()
        })
    }

    /// What somebody is given in a month by all that is known, policy by policy.
    pub fn help_in(&self, resident: &str, month: Month, together: &Together) -> Vec<Help> {
        let own = || self.ever_of(resident).filter(|claim| !claim.acts.is_empty());
        let edges = own().flat_map(|claim| &claim.acts).flat_map(|act| {
            let rates = act.rates.iter().map(|rate| rate.from);
            rates.chain(act.last.map(|last| last.plus(1)))
        });
        let edges = edges.chain(own().flat_map(|claim| self.bases.handovers(claim)));
        let changes = edges.filter(|edge| *edge > month).min();
        let paid = own().filter(|claim| !self.is_outdone(claim, month, together));
        let help = paid.map(|claim| {
            let is_theirs = self.applicant(claim, month) == resident;
            let fen = if is_theirs { claim.awarded(month) } else { 0 };
            let fen = if claim.is_yearly() { fen / 12 } else { fen };
            Help { policy: claim.policy.clone(), fen, changes }
        });
        // Nothing yet can be something later.
        help.filter(|help| help.fen > 0 || help.changes.is_some()).collect()
    }
}
