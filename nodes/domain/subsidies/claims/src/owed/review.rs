//! What follows from the calculation without a person: ends, new applicants, raises, and the lines of batches.

use super::account::Account;
use super::basis::{Basis, FormerApplicant, policy_rates, rates};
use super::rivals::{Settled, View, settle};
use super::{Context, Ground, MonthDue, Whereabouts};
use crate::assessor::{Assessment, Assessor};
use crate::claim::{Act, Claim, Effect, Look, Rate, State};
use crate::desk::{Books, Decided, Desk, Line, MACHINE};
use crate::room::Claims;
use crate::step::Said;
use policies::{Date, Month};
use schema::At;
use std::sync::Arc;

/// Costs, in evaluations of one person for one month.
const ACCOUNT_COST: usize = 2;
const HOUSEHOLD_COST: usize = 5;
const NOTE_COST: usize = 6;
const DECISION_COST: usize = 20;

/// Money for a month that goes into a batch, or out of one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Amount {
    pub claim: String,
    pub policy: String,
    pub resident: String,
    pub month: Month,
    pub fen: i64,
}

/// Reviews claims within one log entry, and collects what the caller has to pass on.
#[derive(Debug)]
pub struct Review {
    at: At,
    /// The work done, in evaluations of one person for one month.
    pub cost: usize,
    /// People whose grants have changed.
    pub changed: Vec<String>,
    /// To be taken off unsealed batches.
    pub cuts: Vec<Amount>,
}

fn amount(claim: &Claim, resident: &str, month: Month, fen: i64) -> Amount {
    let (policy, resident) = (claim.policy.clone(), resident.to_owned());
    Amount { claim: claim.id.clone(), policy, resident, month, fen }
}

fn account<'a>(
    claims: &'a Claims,
    id: &str,
    today: Date,
    assessor: &'a dyn Assessor,
) -> Option<Account<'a>> {
    let claim = claims.get(id).filter(|claim| claim.first_month().is_some())?;
    Account::of(Context::new(claims, today, assessor)?, claim)
}

impl Review {
    pub fn new(at: At) -> Self {
        Self { at, cost: 0, changed: Vec::new(), cuts: Vec::new() }
    }

    fn count(&mut self, account: &Account<'_>, months: usize) {
        let is_shared = account.household.is_some() || account.policy.asks_for_income();
        self.cost += ACCOUNT_COST + months * if is_shared { HOUSEHOLD_COST } else { 1 };
    }

    /// Computes a claim anew. Raises become decisions only for a `batch`: until money is about to move, a slip in
    /// a register can be corrected without anybody having to decide a cut. Returns whether a draft may find
    /// something to decide, also for next month; `None` if it was never granted.
    pub fn claim(
        &mut self,
        (claims, id): (&mut Claims, &str),
        batch: Option<Month>,
        assessor: &dyn Assessor,
        books: &mut Books<'_>,
    ) -> Option<bool> {
        let (at, today) = (self.at, Date::at(self.at.time_us, &claims.zone));
        let desk =
            &mut Desk { at, today, list: today.month(), assessor, books, beside: Vec::new() };
        claims.drawn = claims.drawn.max(batch);
        let before = claims.clone();
        let account = account(&before, id, today, assessor)?;
        let was = account.claim.word(desk.list);
        // A grant of the monthly lists has not recorded its household.
        if account.basis.household != account.household {
            claims.bases.by_claim.insert(id.to_owned(), Arc::new(account.basis_to_store()));
        }
        let succeeded = self.revert_succession(&account).or_else(|| self.succeed(&account));
        let succeeded = succeeded.map(|(claim, basis)| {
            if basis.former.len() > account.basis.former.len() && !claims.old_rules.keeps_succession
            {
                claims.bases.succeeded.insert(claim.id.clone());
            } else if basis.former.len() < account.basis.former.len() {
                claims.bases.succeeded.remove(&claim.id);
            }
            claims.bases.by_claim.insert(claim.id.clone(), Arc::new(basis));
            (claim, "applicant")
        });
        if let Some((claim, step)) = succeeded.or_else(|| follow_whereabouts(&account)) {
            self.changed
                .extend(account.applicants().chain([claim.resident.as_str()]).map(str::to_owned));
            self.note(claims, claim, [step, was, "", ""], desk);
            return self.claim((claims, id), batch, assessor, desk.books);
        }
        let newest = account.context.newest_month();
        let through = account.claim.paid_through(newest);
        let mut rows = account.evaluate(account.claim.paid_through(today.month().plus(1)));
        self.count(&account, rows.len());
        // A household's applicant also depends on what the bank returns.
        let is_unsettled = account.household.is_some()
            || rows.iter().any(|it| is_raised(it) || it.due.ground != Ground::Policy);
        rows.retain(|it| it.due.month <= through);
        if let Some(act) = super::unpaid_raise::withdrawal(&account, &rows) {
            let (mut claim, reason) =
                (account.claim.clone(), "an unpaid raise has lost its ground");
            claim.acts.push(act);
            self.changed.extend(account.applicants().map(str::to_owned));
            self.note(claims, claim, ["recalculate", was, reason, ""], desk);
            return self.claim((claims, id), batch, assessor, desk.books);
        }
        self.update_look(claims, (&account, &rows), desk);
        if let Some(newest) = rows.iter().rfind(|it| is_raised(it)).filter(|_| batch.is_some()) {
            let (mut claim, month) = (claims.get(id)?.clone(), newest.due.month);
            let is_compared = !account.context.facts.group_of(&claim.policy).is_empty();
            let beside = if is_compared {
                before.beside(&claim, month, &assessor.together())
            } else {
                Vec::new()
            };
            let rates = raised_rates(&account, &rows);
            let assessment = account.assess_rates(month, &beside, &rates);
            self.cost += rates.len().saturating_sub(1) * DECISION_COST;
            let decided = (rates, newest, assessment);
            let [reason, decision] = raise(&mut claim, decided, desk);
            self.cost += DECISION_COST;
            self.changed.extend(account.applicants().map(str::to_owned));
            self.note(claims, claim, ["raise", was, &reason, &decision], desk);
        }
        Some(is_unsettled)
    }

    fn update_look(
        &mut self,
        claims: &mut Claims,
        (account, rows): (&Account<'_>, &[Settled]),
        desk: &mut Desk<'_, '_>,
    ) {
        let was = account.claim.word(desk.list);
        let look = look(account, rows);
        let is_news = look.map(|it| it.gives_fen) != account.claim.look.map(|it| it.gives_fen);
        if look != account.claim.look {
            let claim = Claim { look, ..account.claim.clone() };
            if let Some(look) = look.filter(|_| is_news) {
                let first = rows.iter().find(|it| it.due.month == look.since);
                let reason = if first.is_some_and(|it| it.due.ground == Ground::FactsMissing) {
                    "the policy's amount is unknown".to_owned()
                } else {
                    format!("the policy gives {} fen", look.gives_fen)
                };
                self.note(claims, claim, ["look", was, &reason, ""], desk);
            } else {
                claims.keep(claim);
            }
        }
    }

    fn note(
        &mut self,
        claims: &mut Claims,
        mut claim: Claim,
        words: [&str; 4],
        desk: &mut Desk<'_, '_>,
    ) {
        let [step, from, reason, decision] = words;
        let line = Line { step, from, actor: MACHINE, reason, facts: &[], papers: &[], decision };
        desk.note(&mut claim, &line);
        claims.keep(claim);
        self.cost += NOTE_COST;
    }

    /// Gives a household's grant back if its former applicant was there after all, and nothing is sealed since.
    fn revert_succession(&mut self, account: &Account<'_>) -> Option<(Claim, Basis)> {
        let Account { claim, context, .. } = *account;
        context.claims.bases.succeeded.contains(&claim.id).then_some(())?;
        let mut basis = account.basis_to_store();
        let FormerApplicant { resident, last } = basis.former.pop()?;
        let (from, household) = (last.plus(1), account.household.as_deref()?);
        let mut months = from.up_to(from.max(context.today.month().plus(1)));
        let has_stayed = months.all(|month| {
            context.facts.members(household, (account.policy.life, month)).contains(&&*resident)
        });
        let since = || account.payments.iter().filter(|it| it.month >= from);
        if !has_stayed
            || since().any(|it| it.paid_fen + it.sent_fen > 0)
            || !can_take_over(account, &resident, from)
        {
            return None;
        }
        self.cuts
            .extend(since().map(|it| amount(claim, &claim.resident, it.month, it.drafted_fen)));
        Some((Claim { resident, ..claim.clone() }, basis))
    }

    /// Passes a household's grant to its eldest member once the applicant has died or left. Sealed months stay.
    fn succeed(&mut self, account: &Account<'_>) -> Option<(Claim, Basis)> {
        let Account { claim, context, .. } = *account;
        let household = account.household.as_deref()?;
        let members = |month| context.facts.members(household, (account.policy.life, month));
        let former = &account.basis.former;
        // The bank has returned a month that went to the former applicant before the loss was known.
        if let [earlier @ .., FormerApplicant { resident, last }] = former.as_slice()
            && account.payment(*last).is_none()
            && account.start() <= Some(*last)
            && earlier.iter().all(|it| it.last < *last)
            && !members(*last).contains(&resident.as_str())
            && members(*last).contains(&claim.resident.as_str())
            && can_take_over(account, &claim.resident, *last)
        {
            let mut basis = account.basis_to_store();
            basis.former.last_mut()?.last = last.plus(-1);
            return Some((claim.clone(), basis));
        }
        let sealed = account.payments.iter().rfind(|it| it.paid_fen + it.sent_fen > 0);
        let taken = sealed.map(|it| it.month).max(former.last().map(|it| it.last));
        let first = taken.map(|it| it.plus(1)).max(account.start())?;
        // The arrears from before the applicant joined the household go to the applicant.
        let applied = claim.applied.month();
        let has_joined = first < applied && members(applied).contains(&claim.resident.as_str());
        let first = if has_joined { applied } else { first };
        let months = first.up_to(first.max(context.today.month().plus(1)));
        let mut months =
            months.filter(|month| account.decided_end().is_none_or(|end| *month <= end));
        let found = months.find_map(|month| {
            let members =
                Some(members(month)).filter(|it| !it.contains(&claim.resident.as_str()))?;
            Some((month, members.into_iter().find(|it| can_take_over(account, it, month))?))
        });
        let (from, successor) = found.or_else(|| Some((first, last_survivor(account, first)?)))?;
        let is_served = |other: &Account<'_>| {
            let is_same =
                other.claim.policy == claim.policy && other.household == account.household;
            is_same
                && other.claim.end_month().is_none()
                && members(from).contains(&other.claim.resident.as_str())
        };
        if found.is_some() && account.rivals().iter().any(is_served) {
            return None;
        }
        let drafted = account.payments.iter().filter(|it| it.month >= from);
        self.cuts
            .extend(drafted.map(|it| amount(claim, &claim.resident, it.month, it.drafted_fen)));
        let mut basis = account.basis_to_store();
        basis
            .former
            .push(FormerApplicant { resident: claim.resident.clone(), last: from.plus(-1) });
        Some((Claim { resident: successor.to_owned(), ..claim.clone() }, basis))
    }

    /// Finds what unsealed batches have too much for a claim, and returns what a new `batch` has to add.
    pub fn lines(
        &mut self,
        (claims, id): (&Claims, &str),
        batch: Option<Month>,
        assessor: &dyn Assessor,
    ) -> Vec<Amount> {
        let today = Date::at(self.at.time_us, &claims.zone);
        let Some(account) = account(claims, id, today, assessor) else { return Vec::new() };
        let (claim, rivals, mut settled) = (account.claim, account.rivals(), 0);
        let mut payable = |month, batch| {
            settled += 1 + rivals.len();
            let is_payable = claim.is_payable(month, batch, today.month());
            is_payable.then(|| settle(&account, &rivals, month, View::Batch(batch)).due)
        };
        let money = |month, fen: i64| {
            (fen > 0).then(|| amount(claim, account.applicant(month), month, fen))
        };
        for it in account.payments.iter().filter(|it| it.drafted_fen > 0) {
            let allowed = payable(it.month, it.batch).map_or(0, |due| due.balance().max(0));
            // A rival's raise excludes this line even before a draft has decided it.
            let is_ruled_out = !rivals.is_empty()
                && settle(&account, &rivals, it.month, View::Policy).due.ground.is_ruled_out();
            self.cuts
                .extend(money(it.month, it.drafted_fen - if is_ruled_out { 0 } else { allowed }));
        }
        let is_short = |month: &Month| {
            let had =
                account.payment(*month).map_or(0, |it| it.paid_fen + it.sent_fen + it.drafted_fen);
            had - account.recovered(*month) < claim.rate(*month)
        };
        let mut lines = Vec::new();
        if let Some(batch) = batch {
            let months = account.months(claim.paid_through(batch)).filter(is_short);
            lines
                .extend(months.filter_map(|month| money(month, payable(month, batch)?.owed_fen())));
        }
        self.count(&account, settled);
        self.cost += lines.len() * ACCOUNT_COST;
        lines
    }
}

/// Who outlasted the applicant in a household whose last month lies before `first`. Without a successor, the
/// applicant's death would end months that are the household's.
fn last_survivor<'a>(account: &Account<'a>, first: Month) -> Option<&'a str> {
    let Account { claim, context, policy, .. } = *account;
    let (Whereabouts::Dead(day) | Whereabouts::Away(day)) =
        context.facts.whereabouts(&claim.resident)
    else {
        return None;
    };
    let (household, last) = (account.household.as_deref()?, first.plus(-1));
    let months = day
        .month()
        .max(account.start()?)
        .up_to(account.decided_end().map_or(last, |it| it.min(last)));
    let all = months.map(|month| context.facts.members(household, (policy.life, month)));
    let members = all.reduce(|known, next| if next.is_empty() { known } else { next })?;
    let others = Some(members).filter(|it| !it.contains(&claim.resident.as_str()))?;
    others.into_iter().find(|it| can_take_over(account, it, first))
}

/// Whether somebody has no other grant under the policy, and no money from one, from a month on.
pub(super) fn can_take_over(account: &Account<'_>, resident: &str, from: Month) -> bool {
    let Account { claim, context, .. } = *account;
    let others = context
        .claims
        .ever_of(resident)
        .filter(|it| it.policy == claim.policy && it.id != claim.id);
    others
        .filter_map(|it| Account::of(context, it))
        .all(|other| last_taken(&other, Some(resident)) < Some(from))
}

/// The last month that a grant covers or has paid, in all or for one of its applicants.
pub(super) fn last_taken(account: &Account<'_>, applicant: Option<&str>) -> Option<Month> {
    account.start()?;
    if applicant.is_some_and(|it| it != account.claim.resident) {
        return account
            .basis
            .former
            .iter()
            .rfind(|it| Some(it.resident.as_str()) == applicant)
            .map(|it| it.last);
    }
    let rest = if account.claim.is_yearly() { 11 } else { 0 };
    let paid = account.payments.last().map(|it| it.month.plus(rest));
    paid.max(account.claim.end_month().or(Some(Date::LAST.month())))
}

/// Ends a grant by a death or a departure, or takes that back.
fn follow_whereabouts(account: &Account<'_>) -> Option<(Claim, &'static str)> {
    let Account { claim, context, .. } = *account;
    let event = match context.facts.whereabouts(&claim.resident) {
        Whereabouts::Unknown => return None,
        Whereabouts::Here => None,
        Whereabouts::Dead(day) => Some((Effect::Death, day)),
        Whereabouts::Away(day) => Some((Effect::Departure, day)),
    };
    let end =
        event.map(|(effect, day)| (effect, Some(account.policy.life.last_month(day.month()))));
    let known = claim.acts.iter().find(|act| act.is_loss()).map(|act| (act.effect, act.last));
    // An event without a date is always dated today, and counts from when it was first seen.
    let is_undated = event.zip(known).is_some_and(|(new, old)| new == (old.0, context.today));
    if end == known || is_undated || (end.is_none() && context.claims.stands_alone(claim).is_err())
    {
        return None;
    }
    let (mut claim, listed) = (claim.clone(), context.today.month());
    for act in claim.acts.iter_mut().filter(|act| act.is_loss()) {
        act.annulled = Some(listed);
    }
    let (decision, rates) = (String::new(), Vec::new());
    claim.acts.extend(end.map(|(effect, last)| Act {
        decision,
        effect,
        rates,
        last,
        listed,
        annulled: None,
    }));
    claim.settle();
    Some((claim, end.map_or("lives", |it| it.0.as_str())))
}

/// Why a person should look at a grant. One that has ended can still have been too high.
fn look(account: &Account<'_>, rows: &[Settled]) -> Option<Look> {
    let (claim, now) = (account.claim, account.context.today.month());
    let runs = claim.state == State::Granted;
    let gives = |due: &MonthDue| match due.ground {
        Ground::CutWaits | Ground::RaiseWaits | Ground::Manual => {
            due.policy_fen.filter(|fen| !account.basis.has_seen(due.month, *fen))
        }
        Ground::Excluded | Ground::Duplicate | Ground::Gone => {
            (runs && due.month >= now && due.awarded_fen > 0).then_some(0)
        }
        Ground::FactsMissing => {
            (runs && (due.month == now || (due.month > now && due.due_fen > 0))).then_some(0)
        }
        Ground::Policy | Ground::Stopped | Ground::Outdone | Ground::PaidElsewhere => None,
    };
    let found = rows
        .iter()
        .filter_map(|row| Some(Look { since: row.due.month, gives_fen: gives(&row.due)? }));
    // An objection that was right waits for the decision that follows from it.
    let is_overturned = claim.objections.last().is_some_and(|it| it.is_right == Some(true))
        && claim.acts.iter().all(|act| act.decision != claim.decision);
    let found = found.reduce(|first, last| Look { since: first.since, ..last });
    found.or(claim.look.filter(|_| runs && is_overturned))
}

fn is_raised(row: &Settled) -> bool {
    row.raised_fen > row.due.awarded_fen
}

/// The amounts from the first raised month on. What a person has set for later months stays.
fn raised_rates(account: &Account<'_>, rows: &[Settled]) -> Vec<Rate> {
    let claim = account.claim;
    let rows = &rows[rows.iter().position(is_raised).unwrap_or(0)..];
    let mut amounts: Vec<_> = rows.iter().map(|it| (it.due.month, it.raised_fen)).collect();
    let Some(last) = rows.last() else { return Vec::new() };
    let carries_on = is_raised(last);
    let acts = claim.acts.iter().filter(|act| !carries_on || act.effect == Effect::Change);
    let later = acts.flat_map(|act| &act.rates).filter(|rate| rate.from > last.due.month);
    let later: Vec<_> = later.map(|rate| (rate.from, claim.rate(rate.from))).collect();
    if carries_on {
        let own = policy_rates(claim, amounts).into_iter().map(|rate| (rate.from, rate.fen));
        amounts = own.filter(|own| later.iter().all(|it| own.0 < it.0)).collect();
    }
    amounts.extend(later);
    amounts.sort_unstable();
    rates(amounts)
}

/// Returns the reason and the id of the decision.
fn raise(
    claim: &mut Claim,
    (rates, newest, assessment): (Vec<Rate>, &Settled, Option<Assessment>),
    desk: &mut Desk<'_, '_>,
) -> [String; 2] {
    let reason = assessment.as_ref().map_or_default(|it| it.answer.document.clone());
    let said = Said { claim: claim.id.clone(), by: MACHINE.to_owned(), reason };
    let (effect, month, fen) = (Effect::Raise, newest.due.month, newest.raised_fen);
    let from = rates.first().map(|rate| rate.from);
    let decision = desk
        .decide(claim, Decided { said: &said, effect, month, assessment, fen, from, until: None });
    claim.award(Act {
        decision: decision.clone(),
        effect,
        rates,
        last: None,
        listed: desk.list,
        annulled: None,
    });
    [said.reason, decision]
}
