//! The one place in which a command that would destroy data meets the legal holds. Retention runs leave out what is
//! held instead of being refused.

use crate::migrate::old;
use crate::retention::with_duplicates;
use crate::{Command, HoldScope, State};
use claims::{CaseStep, Note};
use registers::identities::VaultStep;
use registers::imports::{Operation, Step};
use schema::Refusal;
use schema::retention::DataKind;

schema::messages! {
    legal_hold(id, scope): "legal hold {id} on {scope} keeps what this would destroy",
        zh: "第 {id} 号法律保全期间不能删除。";
    legal_hold_on_person(id, scope, key) as legal_hold:
        "legal hold {id} on {scope} keeps the data of {key}: restrict the person until it is released",
        zh: "第 {id} 号法律保全期间不能删除此人的数据。保全解除之前，请先限制处理。";
}

/// Refuses a command that would destroy what a hold covers, or takes that part out of it.
pub(crate) fn enforce(state: &State, command: &mut Command) -> Result<(), Refusal> {
    let of = |key: &str, kind| check(state, |it| is_same(state, it, key), |it| it == kind);
    match command {
        _ if state.retention.holds.is_empty() => Ok(()),
        // One with a time was carried out before, and a restore repeats it.
        Command::Erase(erasure) if erasure.time_us == 0 => check_erasable(state, &erasure.key),
        Command::Forget { keys, .. } => keys.iter().try_for_each(|key| check_erasable(state, key)),
        _ if old::NARROW_HOLDS.applies(state.level) => Ok(()),
        Command::StepCasework(steps) => steps.iter().try_for_each(|step| {
            let CaseStep::Note(said, Note::Detach(name), _) = step else { return Ok(()) };
            let claims = &state.subsidies.claims;
            let documents =
                claims.dossier(&said.claim).documents.iter().filter(|it| it.name == *name);
            let applicant = claims.get(&said.claim).map(|it| &it.resident);
            documents
                .map(|it| &it.about)
                .chain(applicant)
                .try_for_each(|key| of(key, DataKind::Payments))
        }),
        Command::StepVault(VaultStep::Set { key, entry, masks, .. })
            if entry.is_none() || masks.iter().any(|it| it.1.is_empty()) =>
        {
            of(key, DataKind::Registers)
        }
        Command::StepImport(step) => match &mut **step {
            Step::Write { operation: Operation::DropContacts(pairs), .. } => {
                pairs.retain(|pair| pair.iter().all(|key| of(key, DataKind::Registers).is_ok()));
                Ok(())
            }
            // Rows stay in their history, but the vault has none.
            Step::Undo { id } | Step::UndoIdentities { id, .. } => {
                let keys = state.registers.imports.identities_to_undo(*id);
                let is_meant = |held: &str| !with_duplicates(state, held).is_disjoint(&keys);
                if keys.is_empty() {
                    Ok(())
                } else {
                    check(state, is_meant, |it| it == DataKind::Registers)
                }
            }
            _ => Ok(()),
        },
        Command::SetSampleRetention { seconds }
            if *seconds < state.features.samples().retention_s() =>
        {
            check(state, |_| true, |it| it == DataKind::Readings)
        }
        _ => Ok(()),
    }
}

/// Whether bank files stay beyond their period. Each names many people.
pub(crate) fn keep_bank_files(state: &State) -> bool {
    !old::NARROW_HOLDS.applies(state.level)
        && check(state, |_| true, |it| it == DataKind::Payments).is_err()
}

/// Refuses to erase or forget somebody whose data a legal hold covers.
pub(crate) fn check_erasable(state: &State, key: &str) -> Result<(), Refusal> {
    // The documents and texts of applications would go.
    let has_claims = !old::NARROW_HOLDS.applies(state.level)
        && state.subsidies.claims.ever_of(key).next().is_some();
    let destroys =
        |kind| HoldScope::Kind(kind).blocks_erasure() || (has_claims && kind == DataKind::Payments);
    // So would the relations of those whose contact this is.
    let mut concerned = vec![key.to_owned()];
    if !old::NARROW_HOLDS.applies(state.level) {
        concerned.extend(registers::identities::residents_with_contact(state.rows(), key));
    }
    let hold = find(state, |held| concerned.iter().any(|it| is_same(state, held, it)), destroys);
    hold.map_or(Ok(()), |(id, scope)| {
        Err(Refusal::precondition(legal_hold_on_person(id, scope, key)))
    })
}

fn is_same(state: &State, one: &str, other: &str) -> bool {
    !with_duplicates(state, one).is_disjoint(&with_duplicates(state, other))
}

fn check(
    state: &State,
    person: impl Fn(&str) -> bool,
    kind: impl Fn(DataKind) -> bool,
) -> Result<(), Refusal> {
    let refusal = |(id, scope)| Refusal::precondition(legal_hold(id, scope));
    find(state, person, kind).map(refusal).map_or(Ok(()), Err)
}

/// The id and the scope of the first hold on everything, on such a person or on such a kind.
fn find(
    state: &State,
    person: impl Fn(&str) -> bool,
    kind: impl Fn(DataKind) -> bool,
) -> Option<(String, String)> {
    let (id, hold) = state.retention.holds.iter().find(|(_, hold)| match &hold.scope {
        HoldScope::Everything => true,
        HoldScope::Kind(held) => kind(*held),
        HoldScope::Person(held) => person(held),
    })?;
    Some((id.to_string(), hold.scope.to_string()))
}
