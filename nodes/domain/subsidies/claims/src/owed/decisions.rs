//! People's decisions that set amounts, name the applicant or demand money back.

use super::account::{Account, home};
use super::basis::{Basis, FormerApplicant, Recovered, policy_rates, rates};
use super::review::{can_take_over, last_taken};
use super::rivals::{View, settle};
use super::{Context, Ground, REVIEWED_MONTHS, Whereabouts};
use crate::claim::{Act, Claim, Effect, Rate, Rhythm, State};
use crate::decide::{first_allowed, nothing_due};
use crate::desk::{Decided, Desk};
use crate::messages;
use crate::room::Claims;
use crate::step::{ClaimStep, Grant, Said};
use policies::Month;
use policies::messages::no_policy_version;
use schema::{Refusal, Text};
use std::sync::Arc;

/// How many months ahead a grant that is taken over may begin.
const AHEAD_MONTHS: i32 = 12;

fn cannot<T>(message: impl Into<Text>) -> Result<T, Refusal> {
    Err(Refusal::precondition(message))
}

/// Returns false for a step that is none of these, and while the monthly lists are in use.
pub(crate) fn carry_out(
    claims: &mut Claims,
    claim: &mut Claim,
    step: &ClaimStep,
    desk: &mut Desk<'_, '_>,
) -> Result<bool, Refusal> {
    let text = desk.assessor.circumstances().and_then(|it| it.policy(&claim.policy));
    if let Some(text) = text.filter(|_| claim.state == State::Waiting) {
        claim.rhythm = text.life.pays.into();
    }
    let before = claim.clone();
    let Some(mut account) = claims.account(&before, desk.today, desk.assessor) else {
        return Ok(false);
    };
    let opens = match step {
        ClaimStep::Grant(said, _) => Some(opening(&account, said, None, desk)?),
        ClaimStep::GrantFrom(said, _, from) => Some(opening(&account, said, Some(*from), desk)?),
        _ => account.basis.opens,
    };
    Arc::make_mut(&mut account.basis).opens = opens;
    let mut basis = account.basis_to_store();
    let mut decision = Decision { account: &account, claim, basis: &mut basis, desk };
    match step {
        ClaimStep::Grant(said, grant) => decision.grant(said, grant, None)?,
        ClaimStep::GrantFrom(said, grant, from) => decision.grant(said, grant, Some(*from))?,
        ClaimStep::Change(said, from, fen) => {
            decision.claim.change(said, (*from, *fen), decision.desk)?;
            decision.set_amount(*from, *fen);
        }
        ClaimStep::Recalculate(said) => decision.recalculate(said)?,
        ClaimStep::Applicant(_, resident) => decision.name_applicant(resident)?,
        ClaimStep::Recover(said, fen) => decision.recover(said, *fen)?,
        _ => return Ok(false),
    }
    drop(account);
    if matches!(step, ClaimStep::Applicant(..)) {
        claims.bases.succeeded.remove(&before.id);
    }
    claims.bases.by_claim.insert(before.id, Arc::new(basis));
    Ok(true)
}

/// The claims under a policy that are a resident's, or their household's.
fn related<'a>(context: Context<'a>, policy: &str, resident: &'a str) -> Vec<Account<'a>> {
    let household = context
        .facts
        .policy(policy)
        .and_then(|it| home(context, it, resident, context.today.month()));
    let people =
        if household.is_some() { context.facts.housemates(resident) } else { vec![resident] };
    let claims = people.into_iter().flat_map(|it| context.claims.of_person(it));
    let accounts =
        claims.filter(|it| it.policy == policy).filter_map(|it| Account::of(context, it));
    let is_related = |it: &Account<'_>| {
        it.applicants().any(|it| context.claims.merges.survivor(it) == resident)
            || (household.is_some() && it.household.as_deref() == household)
    };
    accounts.filter(is_related).collect()
}

/// The claim because of which somebody cannot apply: their own or their household's, waiting or running.
pub(crate) fn blocking(
    claims: &Claims,
    [policy, resident]: [&str; 2],
    desk: &Desk<'_, '_>,
) -> Option<Claim> {
    let Some(context) = Context::new(claims, desk.today, desk.assessor) else {
        return claims.of(resident).find(|it| it.policy == policy && it.is_live()).cloned();
    };
    let now = desk.today.month();
    let blocks = |it: &Account<'_>| {
        let is_theirs = it.claim.resident == resident
            || it.household.as_deref() == home(context, it.policy, resident, now);
        is_theirs && it.claim.is_live() && it.claim.end_month().is_none_or(|last| now <= last)
    };
    related(context, policy, resident).into_iter().find(blocks).map(|it| it.claim.clone())
}

/// The first month that the policy allows and no other claim has taken.
fn opening(
    account: &Account<'_>,
    said: &Said,
    from: Option<Month>,
    desk: &Desk<'_, '_>,
) -> Result<Month, Refusal> {
    let Account { claim, context, .. } = *account;
    let (now, allowed) = (context.today.month(), first_allowed(claim, said, desk)?);
    let (earliest, latest) = (now.plus(-REVIEWED_MONTHS), now.plus(AHEAD_MONTHS));
    if let Some(from) = from.filter(|from| !(earliest..=latest).contains(from)) {
        return Err(Refusal::invalid(messages::grant_start_invalid(earliest, latest, from)));
    }
    let allowed = account.arrivals(&claim.resident).map(|it| it.1).fold(allowed, Month::max);
    let mut first = from.unwrap_or(allowed);
    for other in related(context, &claim.policy, &claim.resident) {
        let applicant = (other.household != account.household).then_some(claim.resident.as_str());
        let Some(last) = last_taken(&other, applicant) else { continue };
        if last == policies::Date::LAST.month() {
            let (resident, id) = (&other.claim.resident, &other.claim.id);
            return cannot(messages::paid_by_other_claim(resident, id, &claim.id));
        }
        first = first.max(last.plus(1));
    }
    Ok(first)
}

struct Decision<'a, 'd, 'b> {
    /// As it was before.
    account: &'a Account<'a>,
    claim: &'a mut Claim,
    basis: &'a mut Basis,
    desk: &'a mut Desk<'d, 'b>,
}

impl Decision<'_, '_, '_> {
    /// The policy's amounts from the first month in which it gives something.
    fn amounts(&self, first: Month, last: Month) -> Vec<(Month, i64)> {
        let all = first.up_to(last).map(|month| (month, self.account.gives(month).unwrap_or(0)));
        let mut amounts: Vec<_> = all.skip_while(|it| it.1 == 0).collect();
        if self.claim.rhythm == Rhythm::Once {
            // The month of the application, or the nearest in which the needs were met.
            amounts.retain(|it| it.1 > 0);
            let applied = amounts.iter().find(|it| it.0 >= self.claim.applied.month());
            return applied.or(amounts.last()).copied().into_iter().collect();
        }
        amounts
    }

    fn grant(&mut self, said: &Said, grant: &Grant, from: Option<Month>) -> Result<(), Refusal> {
        let (account, first) = (self.account, self.basis.opens.unwrap_or(self.desk.list));
        let newest = first.max(self.desk.today.month());
        let (rates, asked) = if let Some(fen) = grant.fen {
            // What a person sets counts from the application on.
            (
                vec![Rate { from: first.max(from.unwrap_or(self.claim.applied.month())), fen }],
                newest,
            )
        } else {
            let amounts = self.amounts(first, newest);
            let asked = amounts.iter().rfind(|it| it.1 > 0).map_or(newest, |it| it.0);
            (policy_rates(self.claim, amounts), asked)
        };
        let Some(assessment) = account.assess_rates(asked, &self.desk.beside, &rates) else {
            return cannot(no_policy_version(format!("policy {}", self.claim.policy), asked));
        };
        let Some(begins) = rates.first().map(|rate| rate.from) else {
            return cannot(nothing_due(self.claim, asked, &assessment.answer));
        };
        if grant.until.is_some_and(|until| until < begins) {
            return Err(Refusal::invalid(messages::before_grant(begins, "it cannot end before")));
        }
        let until = if self.claim.rhythm == Rhythm::Once { Some(begins) } else { grant.until };
        let fen = rates.iter().rfind(|rate| rate.from <= asked).map_or(0, |rate| rate.fen);
        let (effect, listed) = (Effect::Grant, self.desk.list);
        let mut act =
            Act { decision: String::new(), effect, rates, last: until, listed, annulled: None };
        self.check_payable(&act, begins, newest)?;
        let assessment = Some(assessment);
        let decided =
            Decided { said, effect, month: asked, assessment, fen, from: Some(begins), until };
        self.claim.overruled_fen = Some(decided.gives_fen()).filter(|gives| *gives != fen);
        act.decision = self.desk.decide(self.claim, decided);
        self.claim.acts.push(act);
        self.claim.settle();
        let is_fixed =
            grant.fen.is_some() || matches!(self.claim.rhythm, Rhythm::Year | Rhythm::Once);
        self.basis.opens = Some(if is_fixed { begins } else { first });
        if let Some(fen) = grant.fen {
            self.set_amount(begins, fen);
        }
        Ok(())
    }

    /// Refuses a grant that would bring nothing, whatever its amount.
    fn check_payable(&self, grant: &Act, first: Month, last: Month) -> Result<(), Refusal> {
        let Account { claim, context, .. } = *self.account;
        if first.up_to(last).all(|month| self.account.beneficiary(month).person.is_none()) {
            return cannot(messages::nothing_due(&claim.resident, first));
        }
        // A one-off payment can be funeral aid.
        if let Whereabouts::Dead(day) | Whereabouts::Away(day) =
            context.facts.whereabouts(&claim.resident)
            && day < claim.applied
            && claim.rhythm != Rhythm::Once
            && self.account.beneficiary(claim.applied.month()).person.is_none()
        {
            return cannot(messages::departed_before_claim(&claim.resident, day, claim.applied));
        }
        let granted = Claim { acts: vec![grant.clone()], ..claim.clone() };
        let Some(account) = Account::of(context, &granted) else { return Ok(()) };
        let rivals = account.rivals();
        if first.up_to(last).all(|month| {
            settle(&account, &rivals, month, View::Policy).due.ground == Ground::Excluded
        }) {
            let others = account.policy.not_with().join(" or ");
            return cannot(messages::benefits_exclusive(&claim.policy, others));
        }
        Ok(())
    }

    /// A person's amount is manual until the first month so far for which the policy gives the same.
    fn set_amount(&mut self, from: Month, fen: i64) {
        let account = self.account;
        let last = from.max(account.context.newest_month());
        let first = account.start().unwrap_or(from).max(last.plus(-REVIEWED_MONTHS));
        let gives: Vec<_> =
            first.up_to(last).filter_map(|month| Some((month, account.gives(month)?))).collect();
        let agrees = gives.iter().find(|it| it.0 >= from && it.1 == fen);
        self.basis.set_manual(from, agrees.map(|it| it.0));
        (self.basis.seen, self.basis.changed_from) = (rates(gives), Some(from));
    }

    /// Adopts the policy's amount for every month in which it is known, cuts included.
    fn recalculate(&mut self, said: &Said) -> Result<(), Refusal> {
        let (account, id) = (self.account, &self.account.claim.id);
        let rows = account.evaluate(self.claim.paid_through(account.context.newest_month()));
        let amounts = rows.iter().map(|it| {
            let fen = it.due.policy_fen.unwrap_or(it.due.awarded_fen);
            (it.due.month, if it.due.ground.is_ruled_out() { 0 } else { fen })
        });
        let is_same =
            |it: &(Month, i64)| it.1 == account.claim.rate(it.0) && !account.basis.is_manual(it.0);
        let amounts: Vec<_> = amounts.skip_while(is_same).collect();
        let (Some(&(from, _)), Some(&(month, fen))) = (amounts.first(), amounts.last()) else {
            let is_granted = !matches!(self.claim.state, State::Waiting | State::Refused);
            let cause = if rows.last().is_some_and(|it| it.due.ground == Ground::FactsMissing) {
                messages::amount_unknown(id)
            } else if is_granted {
                messages::amounts_unchanged(id)
            } else {
                messages::claim_not_granted(id)
            };
            return cannot(cause);
        };
        let (rates, listed) = (policy_rates(self.claim, amounts), self.desk.list);
        let (effect, assessment) =
            (Effect::Change, account.assess_rates(month, &self.desk.beside, &rates));
        let decided =
            Decided { said, effect, month, assessment, fen, from: Some(from), until: None };
        let decision = self.desk.decide(self.claim, decided);
        self.claim.award(Act { decision, effect, rates, last: None, listed, annulled: None });
        (self.claim.look, self.claim.overruled_fen) = (None, None);
        self.basis.set_manual(from, Some(from));
        (self.basis.seen, self.basis.changed_from) = (Vec::new(), None);
        Ok(())
    }

    /// From the first month that is in no batch yet.
    fn name_applicant(&mut self, resident: &str) -> Result<(), Refusal> {
        let (account, id) = (self.account, &self.account.claim.id);
        let (Some(household), Some(start)) = (&account.household, account.start()) else {
            return cannot(messages::claim_not_of_household(id));
        };
        if resident == self.claim.resident {
            return cannot(messages::applicant_unchanged(resident, id));
        }
        let taken = account
            .payments
            .last()
            .map(|it| it.month)
            .max(self.basis.former.last().map(|it| it.last));
        let first = taken.map_or(start, |it| it.plus(1));
        let is_member = |month: &Month| {
            account
                .context
                .facts
                .members(household, (account.policy.life, *month))
                .contains(&resident)
        };
        let newest = first.max(self.desk.today.month());
        let Some(from) = first.up_to(newest).find(is_member).filter(|_| is_member(&newest)) else {
            return cannot(messages::applicant_not_member(resident, household, newest));
        };
        if !can_take_over(account, resident, from) {
            return cannot(messages::applicant_has_grant(resident, &self.claim.policy, from));
        }
        let resident = std::mem::replace(&mut self.claim.resident, resident.to_owned());
        self.basis.former.push(FormerApplicant { resident, last: from.plus(-1) });
        Ok(())
    }

    /// The oldest months first.
    fn recover(&mut self, said: &Said, fen: i64) -> Result<(), Refusal> {
        let open = self.account.recoverable();
        let over = self.claim.recovered_fen + open.iter().map(|it| it.2).sum::<i64>();
        self.claim.recover(said, (fen, over), self.desk)?;
        let mut left = fen;
        for (month, _, open) in open {
            let (decision, fen) = (self.claim.decision.clone(), left.min(open));
            self.basis.recovered.extend((fen > 0).then_some(Recovered { decision, month, fen }));
            left -= fen;
        }
        Ok(())
    }
}
