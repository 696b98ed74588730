//! Checks the facts that an application declares against its policy and its household.

use crate::State;
use claims::{Assessor as _, ClaimStep};
use policies::{Date, declared};
use schema::{At, Refusal};

/// The step with each fact's member and period written out; `None` if there is nothing to check.
pub(super) fn checked(
    state: &State,
    at: At,
    step: &ClaimStep,
) -> Result<Option<ClaimStep>, Refusal> {
    let claim = state.subsidies.claims.get(step.claim());
    let (policy, resident, new) = match (step, claim) {
        (ClaimStep::Open(it), Some(claim))
            if it.facts.iter().all(|it| claim.facts.contains(it)) =>
        {
            return Ok(None);
        }
        (ClaimStep::Open(it), _) => (&it.policy, &it.resident, &it.facts),
        (ClaimStep::Add(_, it), Some(claim)) => (&claim.policy, &claim.resident, &it.facts),
        _ => return Ok(None),
    };
    let answers = state.answers();
    let known = answers.circumstances().filter(|_| !new.is_empty());
    let Some((known, policy)) = known.and_then(|it| Some((it, it.policy(policy)?))) else {
        return Ok(None);
    };
    step.check()?;
    let members = |month| {
        let when = (policy.life, month);
        let members = known.household_of(resident, when).map(|id| known.members(id, when));
        members.into_iter().flatten().map(str::to_owned).collect()
    };
    let today = Date::at(at.time_us, state.zone());
    let since = match claim {
        Some(claim) if claim.first_month().is_some() && matches!(step, ClaimStep::Add(..)) => {
            (claim.facts.as_slice(), today.month())
        }
        _ => (&[][..], claim.map_or(today, |claim| claim.applied).month()),
    };
    let facts = declared::check(policy, new, since, members)
        .map_err(|error| Refusal::invalid(error.under(&policy.id)))?;
    let mut step = step.clone();
    match &mut step {
        ClaimStep::Open(it) => it.facts = facts,
        ClaimStep::Add(_, it) => it.facts = facts,
        _ => {}
    }
    Ok(Some(step))
}
