//! Takes people's steps through the office's procedure.

use super::messages;
use super::{Subsidies, declared};
use crate::{Reply, State};
use claims::{Application, Books, CaseStep, Claim, ClaimStep, Claims, Note, Progress};
use policies::Date;
use schema::{At, Refusal};

/// Steps in one command, so that an entry takes a few milliseconds.
pub const CASE_STEPS_MAX: usize = 50;
const DAY_US: i64 = 86_400_000_000;

/// The blobs of all encrypted files.
pub fn files(subsidies: &Subsidies) -> impl Iterator<Item = [u8; 32]> {
    subsidies
        .claims
        .dossiers
        .blobs
        .iter()
        .copied()
        .chain(subsidies.payouts.files().map(|it| it.blob))
        .chain(subsidies.payouts.waiting.files().map(|it| it.blob))
        .chain(
            subsidies
                .payouts
                .restore_hold
                .iter()
                .flat_map(payouts::RestoreHold::files)
                .map(|it| it.blob),
        )
}

pub(crate) fn step_one(state: &mut State, at: At, step: ClaimStep) -> Result<Claim, Refusal> {
    if !state.subsidies.claims.is_dated() {
        return state.step_claim(at, &step);
    }
    let id = step.claim().to_owned();
    carry_out(state, at, CaseStep::Claim(step))?;
    state.subsidies.claims.get(&id).cloned().ok_or(Refusal::not_found(id))
}

/// Each step succeeds or fails by itself.
pub(crate) fn step_all(state: &mut State, at: At, steps: Vec<CaseStep>) -> Reply {
    if steps.len() > CASE_STEPS_MAX {
        return Reply::Refused(Refusal::invalid(format!(
            "a command has at most {CASE_STEPS_MAX} steps"
        )));
    }
    Reply::Casework(steps.into_iter().map(|step| carry_out(state, at, step)).collect())
}

/// What a step would do. It changes only `claims`, a copy of the state's.
pub fn rehearse(state: &State, claims: &mut Claims, step: CaseStep) -> Result<Progress, Refusal> {
    let at = At { time_us: state.clock_us, ..At::default() };
    checked(state, at, step)?.rehearse(claims, at, &state.answers())
}

fn carry_out(state: &mut State, at: At, step: CaseStep) -> Result<Progress, Refusal> {
    if let Some(step) = step.unconditional() {
        return state.step_claim(at, step).map(|_| Progress::Done);
    }
    let step = checked(state, at, step)?;
    let State { registers, subsidies, ledger, changes, clock_us, .. } = state;
    let (rows, mut claims) = (&registers.rows, subsidies.claims.clone());
    let progress = step.carry_out(
        &mut claims,
        at,
        &subsidies.answers(rows, *clock_us),
        &mut Books { ledger, changes },
    )?;
    if let Some(claim) = claims.get(step.claim()) {
        subsidies.pending.mark(&claim.resident, &claims, rows);
        subsidies.entitlements.look_at(&claim.resident, rows);
    }
    subsidies.claims = claims;
    Ok(progress)
}

/// Checks what only the registers know, and writes out the members and periods of facts.
fn checked(state: &State, at: At, mut step: CaseStep) -> Result<CaseStep, Refusal> {
    let registered = |key: &str| {
        let is_known = state.rows().has("resident", key.as_bytes());
        is_known
            .then_some(())
            .ok_or_else(|| Refusal::not_found(schema::text::shared::resident_not_registered(key)))
    };
    let open = |application: &mut Application, at| {
        registered(&application.resident)?;
        // Under an id that no claim has, so that a repeated application is written out like the first.
        let new = ClaimStep::Open(Application { claim: "\0".to_owned(), ..application.clone() });
        if let Some(ClaimStep::Open(it)) = declared::checked(state, at, &new)? {
            application.facts = it.facts;
        }
        Ok::<_, Refusal>(())
    };
    match &mut step {
        CaseStep::Claim(step) | CaseStep::Unsigned(step) => {
            if let Some(checked) = declared::checked(state, at, step)? {
                *step = checked;
            }
        }
        CaseStep::OpenOn(application, day) => {
            let days = day.days() - Date::at(at.time_us, state.zone()).days();
            open(application, At { time_us: at.time_us + i64::from(days) * DAY_US, ..at })?;
        }
        CaseStep::Enrol(application, grant) => {
            open(application, at)?;
            let Application { resident, policy, .. } = application;
            if state.is_restricted(resident) {
                return Err(Refusal::precondition(messages::applicant_restricted(
                    resident.as_str(),
                )));
            }
            if matches!(**grant, ClaimStep::Grant(..)) && is_paid_elsewhere(state, policy, resident)
            {
                return Err(Refusal::precondition(messages::grant_in_register()));
            }
        }
        CaseStep::Note(said, Note::Attach(document), _) => {
            let applicant =
                state.subsidies.claims.get(&said.claim).map_or("", |it| it.resident.as_str());
            if !entitlements::housemates(state.rows(), applicant).contains(&document.about.as_str())
            {
                return Err(Refusal::invalid(messages::document_about_stranger()));
            }
            registered(&document.about)?;
        }
        CaseStep::Note(..) | CaseStep::Confirm(_) | CaseStep::ConfirmNumber(..) => {}
    }
    Ok(step)
}

/// Whether another system pays a resident, or their household, under a policy.
fn is_paid_elsewhere(state: &State, policy: &str, resident: &str) -> bool {
    let rows = state.rows();
    let is_shared = state
        .subsidies
        .entitlements
        .policy(policy)
        .is_some_and(|it| it.subject == policies::Subject::Household);
    let people = if is_shared { entitlements::housemates(rows, resident) } else { vec![resident] };
    let records =
        entitlements::Records { rows, helped: &|_| Vec::new(), money: &|_, _, _| Vec::new() };
    people.into_iter().flat_map(|it| entitlements::help_of(records, it)).any(|it| it == policy)
}
