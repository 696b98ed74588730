//! Data of the first two releases that a restore has raised in order to repeat an erasure.
//!
//! Up to here subsidies are paid by monthly lists, which the module `legacy` of `claims` draws up.

use super::{OldRule, Release};
use crate::subsidies::{MACHINE, death_of};
use crate::{Command, Level, State};
use claims::ClaimStep;
use payouts::{BatchState, PayoutStep};
use policies::Date;
use schema::At;

const LEVEL: Level = Level::PRIVACY;
pub(super) const RELEASE: Release = Release { level: LEVEL, set_rules, convert };

const RULE: OldRule = OldRule { last: LEVEL };
/// Funerals, moves and the hierarchy of regions are not derived from the registers.
pub(crate) const NO_POPULATION: OldRule = RULE;
/// A policy that needs dated facts is refused.
pub(crate) const REFUSES_EXTENDED_POLICIES: OldRule = RULE;

/// The domain crates store whether their facts are dated.
fn set_rules(_: &mut State) {}

/// From now on registers keep their past, and what is owed is computed from it.
fn convert(state: &mut State, at: At, _: Level) {
    let subsidies = &mut state.subsidies;
    state.registers.rows.past.is_kept = true;
    subsidies.payouts.upgrade();
    subsidies.claims.begin_dating(Date::at(at.time_us, &subsidies.claims.zone).month());
}

/// What a restored state has to apply before an erasure, if it is too old to store one.
pub fn agreement_for_erasure(state: &State) -> Option<Command> {
    (state.level < LEVEL).then_some(Command::AgreeOn(LEVEL))
}

/// The register says of somebody with applications that they died, or no longer says so.
pub(crate) fn settle_death(state: &mut State, at: At, resident: &str) {
    let rows = &state.registers.rows;
    // Somebody without a row may be alive or not: nothing follows from it.
    if rows.get("resident", resident.as_bytes()).is_none() {
        return;
    }
    let died = death_of(state, resident).map(|(day, _)| Date::of_days(day).unwrap_or(Date::LAST));
    let claims: Vec<(String, u32)> =
        state.subsidies.claims.of(resident).map(|claim| (claim.id.clone(), claim.steps)).collect();
    let mut is_news = false;
    for (claim, steps) in claims {
        let step = match died {
            Some(day) => ClaimStep::Died(claim, day),
            None => ClaimStep::Lives(claim),
        };
        // Whose application had ended before has nothing to end.
        is_news |= state.step_claim(at, &step).is_ok_and(|claim| claim.steps > steps);
    }
    if died.is_some() && is_news {
        take_out_of_batches(state, at, resident);
    }
}

/// Lines that nobody has sealed yet leave their batches. The next one has what is still due.
fn take_out_of_batches(state: &mut State, at: At, resident: &str) {
    let payouts = &mut state.subsidies.payouts;
    payouts.leave_draft(resident);
    let open = payouts
        .batches()
        .filter(|batch| matches!(batch.state, BatchState::Drafted | BatchState::Approved));
    for batch in open.map(|batch| batch.id.clone()).collect::<Vec<_>>() {
        let step = PayoutStep::Withdraw {
            batch,
            resident: resident.to_owned(),
            actor: MACHINE.to_owned(),
            reason: "the register says that the person has died".to_owned(),
        };
        // A batch without a line of theirs stays as it is.
        let _ = payouts.step(at, step, &mut std::iter::empty(), &mut state.changes);
    }
}
