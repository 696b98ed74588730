//! The months of one claim, before other claims are held against it.

use super::basis::Basis;
use super::rivals::{self, View};
use super::{Context, Ground, MonthDue, Payment, REVIEWED_MONTHS};
use crate::assessor::{Assessment, Beside, Question, Verdict};
use crate::claim::{Claim, Effect, Rhythm};
use policies::{Date, FactsAt, Life, Month, OwnGrant, Policy, Subject};
use std::cell::RefCell;
use std::sync::Arc;

pub(super) struct Account<'a> {
    pub(super) context: Context<'a>,
    pub(super) claim: &'a Claim,
    pub(super) basis: Arc<Basis>,
    pub(super) policy: &'a Policy,
    /// The household that the grant is for.
    pub(super) household: Option<String>,
    /// In the order of their months.
    pub(super) payments: Vec<Payment>,
    /// Other grants of its applicants under the same policy.
    siblings: Vec<(&'a Claim, Arc<Basis>)>,
    /// What a rule reads of its own grant in each month, as far as it was asked for.
    history: RefCell<Vec<OwnGrant>>,
}

pub(super) struct Row<'a> {
    pub(super) due: MonthDue,
    /// The awarded amount, with any raise by the policy.
    pub(super) raised_fen: i64,
    pub(super) beneficiary: Beneficiary<'a>,
}

/// Whom a month is for.
#[derive(Clone, Copy)]
pub(super) struct Beneficiary<'a> {
    pub(super) household: Option<&'a str>,
    /// Through whom the policy reads the facts; `None` if nobody is there.
    pub(super) person: Option<&'a str>,
}

/// Since when a month's applicant has had the claim.
fn tenure(claim: &Claim, basis: &Basis, month: Month) -> Option<Month> {
    let before = basis.former.iter().rfind(|it| it.last < month);
    before.map(|it| it.last.plus(1)).or(basis.opens).or_else(|| claim.first_month())
}

/// The household to which somebody belongs at the end of a month, if the policy is for households.
pub(super) fn home<'a>(
    context: Context<'a>,
    policy: &Policy,
    resident: &str,
    month: Month,
) -> Option<&'a str> {
    let life = Life { facts_at: FactsAt::MonthEnd, ..policy.life };
    (policy.subject == Subject::Household)
        .then(|| context.facts.household_of(resident, (life, month)))?
}

impl<'a> Account<'a> {
    pub(super) fn of(context: Context<'a>, claim: &'a Claim) -> Option<Self> {
        let Context { claims, facts, today, .. } = context;
        let (policy, basis) = (facts.policy(&claim.policy)?, claims.bases.of(claim));
        let household = basis.household.clone().or_else(|| {
            let month = claim.first_month().map_or(today.month(), |_| claim.applied.month());
            home(context, policy, &claim.resident, month).map(str::to_owned)
        });
        let (payments, siblings, history) = (Vec::new(), Vec::new(), RefCell::default());
        let mut account =
            Self { context, claim, basis, policy, household, payments, siblings, history };
        let ids = account.applicants().flat_map(|it| claims.ever_of(it));
        let ids = ids.filter(|it| it.id != claim.id && it.policy == claim.policy);
        let siblings = ids.filter_map(|it| Some((claims.get(&it.id)?, claims.bases.of(it))));
        account.siblings = siblings.collect();
        let mut payments = Vec::new();
        for applicant in account.applicants() {
            let all = facts.payments(&claim.policy, applicant).into_iter();
            payments.extend(
                all.filter(|it| account.applicant(it.month) == applicant && account.owns(it.month)),
            );
        }
        payments.sort_by_key(|it| it.month);
        payments.dedup();
        account.payments = payments;
        Some(account)
    }

    pub(super) fn basis_to_store(&self) -> Basis {
        Basis { household: self.household.clone(), ..Basis::clone(&self.basis) }
    }

    pub(super) fn applicants(&self) -> impl Iterator<Item = &str> {
        let former = self.basis.former.iter().map(|it| it.resident.as_str());
        former.chain([self.claim.resident.as_str()])
    }

    pub(super) fn applicant(&self, month: Month) -> &str {
        self.basis.applicant(self.claim, month)
    }

    /// `None` before it is granted.
    pub(super) fn start(&self) -> Option<Month> {
        self.basis.opens.or_else(|| self.claim.first_month())
    }

    /// Payouts are kept by policy, person and month. They belong to the newest claim that had begun by then.
    fn owns(&self, month: Month) -> bool {
        let own = tenure(self.claim, &self.basis, month);
        let is_newer = |(other, basis): &(&Claim, Arc<Basis>)| {
            let since = tenure(other, basis, month);
            let order = |claim: &Claim| (claim.awarded(month) > 0, claim.is_live(), claim.applied);
            since <= Some(month)
                && (since, order(other), &other.id) > (own, order(self.claim), &self.claim.id)
                && basis.applicant(other, month) == self.applicant(month)
        };
        self.start().is_some_and(|start| start <= month) && !self.siblings.iter().any(is_newer)
    }

    /// The last month by a person's decision.
    pub(super) fn decided_end(&self) -> Option<Month> {
        let acts = self.claim.acts.iter().filter(|act| act.annulled.is_none());
        acts.filter(|act| matches!(act.effect, Effect::Grant | Effect::Stop))
            .filter_map(|act| act.last)
            .min()
    }

    /// A household's grant stays with the household. Once that is empty, it follows the applicant.
    pub(super) fn beneficiary(&self, month: Month) -> Beneficiary<'_> {
        let (facts, when) = (self.context.facts, (self.policy.life, month));
        let (applicant, household) = (self.applicant(month), self.household.as_deref());
        let mut members = household.map_or_default(|id| facts.members(id, when));
        let registered = self.context.claims.merges.survivor(applicant);
        members.iter_mut().filter(|it| **it == registered).for_each(|it| *it = applicant);
        if let Some(eldest) = members.first() {
            let person = if members.contains(&applicant) { applicant } else { *eldest };
            return Beneficiary { household, person: Some(person) };
        }
        let household = household.and_then(|_| facts.household_of(applicant, when));
        let is_absent = facts.is_absent(applicant, when)
            || self.arrivals(applicant).any(|(arrived, first)| (arrived..first).contains(&month));
        Beneficiary { household, person: (!is_absent).then_some(applicant) }
    }

    /// For each handover from another district: its month, and the first month that the other no longer pays.
    pub(super) fn arrivals(&self, resident: &str) -> impl Iterator<Item = (Month, Month)> {
        let claims = self.context.claims;
        let is_monthly = self.household.is_none() && self.claim.rhythm != Rhythm::Once;
        let times = claims.arrivals.get(resident).filter(|_| is_monthly).into_iter().flatten();
        let months = times.map(move |at_us| Date::at(*at_us, &claims.zone).month());
        months.map(move |month| (month, self.policy.life.last_month(month).plus(1)))
    }

    fn question<'q>(&'q self, resident: &'q str, month: Month, own: OwnGrant) -> Question<'q> {
        let (policy, told, known_on) = (&self.claim.policy, &self.claim.facts, self.context.today);
        let resident = self.context.claims.merges.survivor(resident);
        Question { policy, resident, month, known_on, told, beside: &[], own }
    }

    /// The grant's history before a month. Where the policy's amount is unknown or overruled, the awarded one counts.
    fn own_grant(&self, month: Month) -> OwnGrant {
        let start = self.start().filter(|_| self.policy.reads_own_grant());
        let (mut history, mut own) = (self.history.borrow_mut(), OwnGrant::default());
        for (at, month) in start.into_iter().flat_map(|it| it.up_to(month.plus(-1))).enumerate() {
            if at == history.len() {
                let person = self.beneficiary(month).person;
                let gives =
                    |own| person.map_or(Some(0), |person| self.gives_to(person, month, own));
                let fen = gives(own).filter(|_| !self.basis.is_manual(month));
                let qualifies = gives(OwnGrant::default()) != Some(0);
                history.push(own.after(fen.unwrap_or(self.claim.rate(month)), qualifies));
            }
            own = history[at];
        }
        own
    }

    pub(super) fn assess(&self, month: Month, beside: &[Beside]) -> Option<Assessment> {
        let person = self.beneficiary(month).person.unwrap_or(self.applicant(month));
        self.context
            .assessor
            .assess(&Question { beside, ..self.question(person, month, self.own_grant(month)) })
    }

    /// The same for a decision, with the earlier ones of its `rates` that the policy gives.
    pub(super) fn assess_rates(
        &self,
        month: Month,
        beside: &[Beside],
        rates: &[crate::claim::Rate],
    ) -> Option<Assessment> {
        let assessment = self.assess(month, beside)?;
        let earlier =
            rates.windows(2).filter(|it| it[1].from <= month && it[0].fen > 0).filter_map(|it| {
                let then = self.assess(it[0].from, &[])?;
                (then.answer.verdict() == Verdict::Full(it[0].fen)).then_some((it[0].from, then))
            });
        let earlier: Vec<_> = earlier.collect();
        Some(if earlier.is_empty() {
            assessment
        } else {
            self.context.assessor.with_earlier(assessment, &earlier)
        })
    }

    /// What the policy gives; `None` where facts are missing.
    pub(super) fn gives(&self, month: Month) -> Option<i64> {
        self.beneficiary(month)
            .person
            .map_or(Some(0), |person| self.gives_to(person, month, self.own_grant(month)))
    }

    fn gives_to(&self, person: &str, month: Month, own: OwnGrant) -> Option<i64> {
        // A text that now pays by the year does not say what a monthly grant is due.
        let kind = |it: Rhythm| (it == Rhythm::Year, it == Rhythm::Once);
        if kind(self.claim.rhythm) != kind(self.policy.life.pays.into()) {
            return None;
        }
        match self.context.assessor.verdict(&self.question(person, month, own)) {
            Verdict::Full(fen) => Some(fen),
            Verdict::None => Some(0),
            Verdict::Partial => None,
        }
    }

    pub(super) fn payment(&self, month: Month) -> Option<&Payment> {
        self.payments.get(self.payments.binary_search_by_key(&month, |it| it.month).ok()?)
    }

    pub(super) fn recovered(&self, month: Month) -> i64 {
        let sum = |all: &[super::Recovered]| {
            all.iter().filter(|it| it.month == month).map(|it| it.fen).sum::<i64>()
        };
        sum(&self.basis.recovered) - sum(&self.basis.cancelled)
    }

    /// Why nothing is due, whatever the amount.
    fn bar(&self, month: Month, beneficiary: Beneficiary<'_>) -> Option<Ground> {
        let applicant = self.applicant(month);
        // Nothing new goes to an applicant who has left the household and has no successor.
        let has_left = beneficiary.person != Some(applicant)
            && applicant == self.claim.resident
            && month >= self.claim.applied.month()
            && self.payment(month).is_none_or(|it| it.paid_fen + it.sent_fen == 0);
        if self.decided_end().is_some_and(|last| last < month) || !self.owns(month) {
            Some(Ground::Stopped)
        } else {
            let is_over = self.claim.end_month().is_some_and(|last| last < month);
            (is_over || has_left || beneficiary.person.is_none()).then_some(Ground::Gone)
        }
    }

    /// Raises count at once. A cut needs a decision, and so does a raise above the ceiling.
    pub(super) fn row(&self, month: Month, view: View) -> Row<'_> {
        let beneficiary = self.beneficiary(month);
        let bar = self.bar(month, beneficiary);
        let is_asked = view == View::Policy
            && bar.is_none()
            && month >= self.context.today.month().plus(-REVIEWED_MONTHS)
            && self.claim.list_of(month).is_some();
        let person = beneficiary.person.filter(|_| is_asked);
        let policy_fen =
            person.and_then(|person| self.gives_to(person, month, self.own_grant(month)));
        let (awarded_fen, is_manual) = (self.claim.rate(month), self.basis.is_manual(month));
        let ceiling = self.policy.procedure.ceiling_fen.unwrap_or(i64::MAX);
        let raised_fen =
            awarded_fen.max(policy_fen.filter(|fen| !is_manual && *fen <= ceiling).unwrap_or(0));
        let ground = bar.unwrap_or(match policy_fen {
            Some(fen) if fen == raised_fen => Ground::Policy,
            _ if is_manual => Ground::Manual,
            Some(fen) if self.basis.has_seen(month, fen) => Ground::Manual,
            Some(fen) if fen > raised_fen => Ground::RaiseWaits,
            Some(_) => Ground::CutWaits,
            None if is_asked => Ground::FactsMissing,
            None => Ground::Policy,
        });
        let payment = self.payment(month);
        let due = MonthDue {
            month,
            resident: self.applicant(month).to_owned(),
            policy_fen,
            awarded_fen,
            due_fen: if bar.is_some() { 0 } else { raised_fen },
            ground,
            paid_fen: payment.map_or(0, |it| it.paid_fen),
            sent_fen: payment.map_or(0, |it| it.sent_fen),
            drafted_fen: payment.map_or(0, |it| it.drafted_fen),
            recovered_fen: self.recovered(month),
            credit_fen: 0,
        };
        Row { due, raised_fen, beneficiary }
    }

    /// The months up to one in which something can fall due or was paid.
    pub(super) fn months(&self, through: Month) -> impl Iterator<Item = Month> + use<'a> {
        let (claim, paid) = (self.claim, self.payments.last().map(|it| it.month));
        let end = claim.end_month().map(|end| end.max(paid.unwrap_or(end)));
        let last = end.map_or(through, |end| end.min(through));
        let months = self.start().into_iter().flat_map(move |start| start.up_to(last));
        months.filter(move |month| claim.list_of(*month).is_some())
    }

    pub(super) fn rivals(&self) -> Vec<Self> {
        rivals::of(self)
    }

    /// Every month, computed anew.
    pub(super) fn evaluate(&self, through: Month) -> Vec<rivals::Settled> {
        let rivals = self.rivals();
        self.months(through)
            .map(|month| rivals::settle(self, &rivals, month, View::Policy))
            .collect()
    }

    /// The overpayments, less what was demanded back without naming each month's part.
    pub(super) fn recoverable(&self) -> Vec<(Month, String, i64)> {
        let rivals = self.rivals();
        let months = self
            .payments
            .iter()
            .map(|it| rivals::settle(self, &rivals, it.month, View::Policy).due);
        let mut over: Vec<_> =
            months.map(|it| (it.month, it.resident.clone(), it.overpaid_fen())).collect();
        over.retain(|it| it.2 > 0);
        let mut recipients: Vec<String> = over.iter().map(|it| it.1.clone()).collect();
        recipients.sort_unstable();
        recipients.dedup();
        let mut deduct = |fen: i64, applies: &dyn Fn(Month, &str) -> bool| {
            let mut left = fen;
            for (_, _, open) in over.iter_mut().filter(|it| applies(it.0, &it.1)) {
                let part = left.min(*open);
                (left, *open) = (left - part, *open - part);
            }
            fen - left
        };
        let decided = &self.basis.recovered;
        // Under the monthly lists a decision opened no receivable, so the same debt was entered again by hand.
        let mut undated = self.claim.recovered_fen - decided.iter().map(|it| it.fen).sum::<i64>();
        for recipient in &recipients {
            for debt in self.context.facts.receivables(&self.claim.policy, recipient) {
                if !decided.iter().any(|it| debt.id.starts_with(&it.decision)) {
                    undated -= deduct(debt.fen, &|month, of| {
                        of == recipient && debt.months.contains(&month)
                    });
                }
            }
        }
        deduct(undated.max(0), &|_, _| true);
        over.retain(|it| it.2 > 0);
        over
    }
}
