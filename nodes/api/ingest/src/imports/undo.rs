//! Undoes an import, or shows what that would do.

use super::base::{Base, sees};
use super::commit::{TURN_WITHIN, audit, await_turn, propose};
use super::consequences::{self, Affected};
use super::{coverage, internal, receipt};
use crate::IngestApi;
use authorization::protection::{Consent, Reviewed};
use authorization::status::{from_refusal, from_vault};
use proto::hearth::{Consequence, ImportReceipt, ImportedTable};
use registers::identities::{Identities, SealedIdentity};
use registers::imports::{Outcome, Step, apply};
use registers::{Registers, Rows};
use replica::identities::{Vault, unlock};
use schema::identity::Identity;
use schema::table::Cell;
use schema::{At, Changes, civil};
use state::{Command, Reply};
use std::collections::BTreeSet;
use std::sync::Arc;
use tokio::time::Instant;
use tonic::Status;

/// An entry has a few kilobytes at most.
const IDENTITIES_PER_COMMAND: usize = 100;

async fn review(api: &IngestApi, id: u64, consent: Consent) -> Result<Reviewed, Status> {
    let (shared, command) =
        (Arc::clone(&api.api), Command::StepImport(Box::new(Step::Undo { id })));
    let review = tokio::task::spawn_blocking(move || Reviewed::new(&shared, command, consent));
    review.await.map_err(internal)?
}

/// An interrupted undo continues when it is asked for again.
#[macros::boxed]
pub(super) async fn run(
    api: &IngestApi,
    id: u64,
    consent: Consent,
) -> Result<ImportReceipt, Status> {
    let before = receipt::read(api, id).await?;
    let step = review(api, id, consent).await?;
    let uncovered = step.uncovered();
    if step.must_ask() {
        return Ok(ImportReceipt { uncovered, ..before });
    }
    audit(api, "undo_import", id).await?;
    let deadline = Instant::now() + TURN_WITHIN;
    undo_identities(api, id, deadline).await?;
    loop {
        match step.commit(api).await?.1 {
            Reply::Import(Outcome::Unfinished) => {}
            Reply::Import(Outcome::Conflict) => await_turn(api, deadline).await?,
            _ => return Ok(ImportReceipt { uncovered, ..receipt::read(api, id).await? }),
        }
    }
}

/// A person's identity as it is, and without the statements of an import. `None` if it has none of them.
fn without(
    vault: &Vault,
    identities: &Identities,
    (key, source): &(String, u64),
) -> Result<Option<[Identity; 2]>, Status> {
    let stored = vault.get(identities, key).map_err(from_vault)?;
    Ok(stored.filter(|it| !it.provenance.is_empty()).and_then(|before| {
        let mut after = before.clone();
        after.undo(*source);
        (after != before).then_some([before, after])
    }))
}

/// The state machine cannot open the vault, so this node seals the entries anew.
async fn undo_identities(api: &IngestApi, id: u64, deadline: Instant) -> Result<(), Status> {
    let imports = api.replica.machine().read().registers().imports.clone();
    let listed = tokio::task::spawn_blocking(move || imports.listed_identities(id));
    let listed = listed.await.map_err(internal)?;
    if listed.is_empty() {
        return Ok(());
    }
    let vault = unlock(&api.replica, &api.replica.machine().read()).map_err(from_vault)?;
    let Some(vault) = vault else { return Ok(()) };
    for people in listed.chunks(IDENTITIES_PER_COMMAND) {
        loop {
            let identities = api.replica.machine().read().registers().identities.clone();
            let mut entries = Vec::new();
            for person in people {
                let digest = identities.get(&person.0).map(SealedIdentity::digest);
                if let Some((digest, [_, after])) =
                    digest.zip(without(&vault, &identities, person)?)
                {
                    entries.push((digest, vault.seal(&person.0, &after).map_err(from_vault)?));
                }
            }
            if propose(api, Step::UndoIdentities { id, entries }).await? != Outcome::Conflict {
                break;
            }
            await_turn(api, deadline).await?;
        }
    }
    Ok(())
}

/// The receipt with what an undo would do to the rows and to people. It is tried on a copy of the registers.
#[macros::boxed]
pub(super) async fn check(api: &IngestApi, id: u64) -> Result<ImportReceipt, Status> {
    let stored = receipt::read(api, id).await?;
    let uncovered = review(api, id, Consent::AskFirst).await?.uncovered();
    let base = Base::read(api, true).await?;
    let trial = raft::in_background("undo", move || Ok(tried(&base, id)));
    let ImportReceipt { tables, consequences, consequence_totals, changed_since, .. } =
        trial.await.map_err(internal)??;
    let state = "checked".to_owned();
    Ok(ImportReceipt {
        state,
        tables,
        consequences,
        consequence_totals,
        changed_since,
        uncovered,
        ..stored
    })
}

fn tried(base: &Base, id: u64) -> Result<ImportReceipt, Status> {
    // At this time every other import's lease has ended.
    let at = At { index: 0, term: 0, time_us: i64::MAX / 2 };
    let (mut after, mut affected) = (base.registers.clone(), Affected(Some(BTreeSet::new())));
    loop {
        let mut changes = Changes::default();
        let mut writer = after.writer(at, &mut changes, &mut affected);
        if apply(&mut writer, &Step::Undo { id }).map_err(from_refusal)? != Outcome::Unfinished {
            registers::derive_population_and_regions(&mut writer, base.today());
            break;
        }
    }
    let (people, others) = (affected.0.unwrap_or_default(), identity_changes(base, &after, id)?);
    let mut receipt = consequences::between(base, &after, people, others).0;
    if let Some(import) = after.imports.get(id) {
        let tables = import.tables.keys().filter(|it| *it != coverage::TABLE);
        receipt.tables =
            tables.map(|it| difference(it, [&base.registers.rows, &after.rows])).collect();
        receipt.tables.retain(|it| it.added + it.changed + it.removed > 0);
        receipt.changed_since = import.changed_since;
    }
    Ok(receipt)
}

/// The residents who stay, and get another account or telephone.
fn identity_changes(base: &Base, after: &Registers, id: u64) -> Result<Vec<Consequence>, Status> {
    let (registers, mut changes) = (&base.registers, Vec::new());
    let listed = registers.imports.listed_identities(id);
    // The state machine itself restores the entries of an import that version 1.1 stored.
    let restored =
        registers.imports.identities_to_undo(id).into_iter().filter(|_| listed.is_empty());
    for person in listed.iter().cloned().chain(restored.map(|key| (key, 0))) {
        let key = &person.0;
        if !after.rows.has("resident", key.as_bytes()) || !sees(registers, &base.caller, key) {
            continue;
        }
        let both = if listed.is_empty() {
            let open = |it: &Registers| base.vault.get(&it.identities, key).map_err(from_vault);
            open(registers)?.zip(open(after)?).map(<[Identity; 2]>::from)
        } else {
            without(&base.vault, &registers.identities, &person)?
        };
        let Some([old, new]) = both else { continue };
        let kinds = [
            ("account_changes", old.bank_account != new.bank_account),
            ("phone_changes", old.phones != new.phones),
        ];
        changes.extend(kinds.into_iter().filter(|it| it.1).map(|(kind, _)| Consequence {
            kind: kind.to_owned(),
            key: key.clone(),
            ..Consequence::default()
        }));
    }
    Ok(changes)
}

fn difference(name: &str, [before, after]: [&Rows; 2]) -> ImportedTable {
    let mut counts = ImportedTable { table: name.to_owned(), ..ImportedTable::default() };
    let Some(table) = civil::table(name) else { return counts };
    let is_same = |old: &[Cell], new: &[Cell]| {
        let mut cells = table.columns.iter().zip(old.iter().zip(new));
        cells.all(|(column, (old, new))| old == new || matches!(column.name, "src_dept" | "as_of"))
    };
    for old in before.scan(name) {
        match table.key_of(&old).ok().and_then(|key| after.get(name, &key)) {
            Some(new) => counts.changed += u64::from(!is_same(&old, &new)),
            None => counts.removed += 1,
        }
    }
    counts.added =
        (after.count(name) as u64 + counts.removed).saturating_sub(before.count(name) as u64);
    counts
}
