//! The steps of payouts that depend on claims or registers.

use super::circumstances::{claim_month, payout_month};
use crate::State;
use claims::Claims;
use payouts::{CollectedBy, Done, Due, Part, PayoutStep, RecoveryStep};
use policies::{Date, Month};
use schema::{At, Refusal};

pub(super) fn step(state: &mut State, at: At, step: PayoutStep) -> Result<Done, Refusal> {
    let subsidies = &state.subsidies;
    let mut owed = Vec::new();
    match &step {
        // What changed after the check has to reach the lines first.
        PayoutStep::ApproveReviewed { .. } | PayoutStep::SealFile { .. }
            if subsidies.pending.has_work() || subsidies.is_drafting() =>
        {
            return Ok(Done::UnderWay);
        }
        PayoutStep::ConfirmRestore(_) if subsidies.is_drafting() => return Ok(Done::UnderWay),
        PayoutStep::NamePayee(payee) => check_payee(state, payee)?,
        PayoutStep::Recover(RecoveryStep::Collect {
            claim,
            by: CollectedBy::Offset,
            month,
            ..
        }) if subsidies.claims.is_dated() => {
            owed = deductible(state, at, &subsidies.payouts.claim(claim)?, *month)?;
        }
        _ => {}
    }
    let is_held =
        matches!(step, PayoutStep::SealFile { .. }) && crate::legal_holds::keep_bank_files(state);
    let subsidies = &mut state.subsidies;
    let held = is_held.then(|| subsidies.payouts.clone());
    let frees_nothing = matches!(
        step,
        PayoutStep::ApproveReviewed { .. }
            | PayoutStep::SealFile { .. }
            | PayoutStep::Send { .. }
            | PayoutStep::NoteReview { .. }
    );
    let changed = match &step {
        PayoutStep::DecideListed(listed) => Some(listed.resident.clone()),
        _ => owed.first().map(|due| due.resident.clone()),
    };
    let done = subsidies.payouts.step(at, step, &mut owed.iter().cloned(), &mut state.changes)?;
    if let Some(held) = held {
        let payouts = &mut subsidies.payouts;
        payouts.reviews.extend(held.reviews.relative_complement(payouts.reviews.clone()));
        payouts.sealed.extend(held.sealed.relative_complement(payouts.sealed.clone()));
    }
    subsidies.pending.overflow.take_if(|_| !frees_nothing);
    if let Some(resident) = changed {
        subsidies.pending.mark(&resident, &subsidies.claims, &state.registers.rows);
    }
    Ok(done)
}

fn check_payee(state: &State, payee: &payouts::Payee) -> Result<(), Refusal> {
    let payouts::Payee { resident, policy, key, .. } = payee;
    if !state.subsidies.claims.ever_of(resident).any(|it| policy.is_empty() || it.policy == *policy)
    {
        return Err(Refusal::not_found(format!("{resident:?} has no such claim")));
    }
    if !state.rows().has("resident", key.as_bytes())
        && state.registers.identities.get(key).is_none()
    {
        return Err(Refusal::not_found(
            "nobody has the payee's key: enter them with `hearth person set`",
        ));
    }
    Ok(())
}

/// What a debtor is owed up to a month and is not sealed: the newest month first, and the debt's own policy.
fn deductible(
    state: &State,
    at: At,
    debt: &payouts::Claim,
    month: payouts::Month,
) -> Result<Vec<Due>, Refusal> {
    let (claims, answers) = (&state.subsidies.claims, state.answers());
    let today = Date::at(at.time_us, &claims.zone);
    let last = today.month().plus(1);
    let month = claim_month(month).filter(|it| *it <= last);
    let month = month
        .ok_or_else(|| Refusal::precondition(format!("an offset can be booked up to {last}")))?;
    let mut owed = Vec::new();
    for claim in claims.ever_of(&debt.resident) {
        let months = claims.months(claim, month, today, &answers).into_iter();
        let months = months.filter(|it| claim.is_payable(it.month, month, today.month()));
        owed.extend(months.filter(|it| it.resident == debt.resident).filter_map(|it| {
            // A raise that no draft has decided may still vanish.
            let fen = claims::MonthDue {
                drafted_fen: 0,
                due_fen: it.due_fen.min(it.awarded_fen),
                ..it.clone()
            }
            .owed_fen();
            let (policy, claim, month) =
                (claim.policy.clone(), claim.id.clone(), payout_month(it.month)?);
            Some(Due { policy, resident: it.resident, month, part: Part::Regular, fen, claim })
        }));
    }
    let own = state.subsidies.payouts.policy_name(debt.policy);
    owed.sort_by_key(|it| (std::cmp::Reverse(it.month), it.policy != own));
    owed.dedup();
    owed.retain(|it| !state.subsidies.payouts.is_held(&it.policy, &it.resident, it.month));
    Ok(owed)
}

/// How many months a batch is after the one with which a line fell due.
pub(super) fn lateness(claims: &Claims, line: &Due, batch: Month) -> u16 {
    let usual = claims.get(&line.claim).and_then(|it| it.list_of(claim_month(line.month)?));
    usual.map_or(0, |usual| usual.up_to(batch).skip(1).count() as u16)
}
