//! Remembers in the vault which accounts a bank has reported closed, so that nothing is sent to them again.

use crate::SubsidiesApi;
use crate::batch_review::{find, sealed_lines, sealed_payee};
use authorization::reading::catch_up;
use authorization::status::from_vault;
use payouts::{BankLine, Word};
use proto::hearth::PayoutLine;
use registers::identities::VaultStep;
use replica::identities::{Vault, unlock};
use state::{Command, State};
use std::collections::BTreeSet;
use tonic::Status;

fn step(state: &State, vault: &Vault, line: &PayoutLine) -> Result<Option<VaultStep>, Status> {
    let Some(mut payee) = sealed_payee(state, vault, line).filter(|it| !it.is_account_closed())
    else {
        return Ok(None);
    };
    payee.close_account(payee.bank_account.clone());
    let key = state.registers().imports.survivor(&line.payee);
    Ok(Some(VaultStep::Set {
        key: key.to_owned(),
        before: state.registers().identities.get(key).cloned(),
        entry: Some(vault.seal(key, &payee).map_err(|it| Status::internal(it.to_string()))?),
        masks: Vec::new(),
    }))
}

pub(super) async fn record(
    api: &SubsidiesApi,
    batch: &str,
    reply: &[BankLine],
) -> Result<(), Status> {
    let closed = reply
        .iter()
        .filter(|it| it.word == Word::Returned && recognition::means_closed_account(&it.code));
    let closed: BTreeSet<u32> = closed.map(|it| it.line).collect();
    if closed.is_empty() {
        return Ok(());
    }
    let vault = unlock(&api.replica, &api.replica.machine().read()).map_err(from_vault)?;
    let Some(vault) = vault else { return Ok(()) };
    let mut lines = sealed_lines(api, &find(api, batch)?.0, batch).await?;
    lines.retain(|it| closed.contains(&it.line));
    for line in lines {
        let step = step(&api.replica.machine().read(), &vault, &line)?;
        if let Some(step) = step {
            api.commit(&Command::StepVault(step)).await?;
            catch_up(&api.replica).await?;
        }
    }
    Ok(())
}
