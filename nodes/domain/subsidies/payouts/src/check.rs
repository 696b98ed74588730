//! What of a step is refused before anything else is looked at.

use crate::messages;
use schema::{Refusal, Text};

/// Longest name of a person, a policy or a case, and longest code of the bank, in bytes.
pub(crate) const NAME_BYTES_MAX: usize = 128;
/// Longest reason, in bytes.
const REASON_BYTES_MAX: usize = 2_000;
/// A batch's id and the number of a line must fit into the 35 letters that a bank gives back.
const BATCH_ID_BYTES_MAX: usize = 24;
/// The largest amount of a single payout, budget or claim: ten billion yuan.
pub(crate) const FEN_MAX: i64 = 1_000_000_000_000;
/// What steps call the program itself. It decides nothing against anybody.
pub(crate) const MACHINE: &str = "hearth";

fn invalid(said: impl Into<Text>) -> Refusal {
    Refusal::invalid(said)
}

pub(crate) fn name(what: &str, name: &str) -> Result<(), Refusal> {
    let is_fine = (1..=NAME_BYTES_MAX).contains(&name.len())
        && !name.bytes().any(|byte| byte.is_ascii_control());
    let said =
        || invalid(format!("{what} has 1 to {NAME_BYTES_MAX} bytes and no control characters"));
    is_fine.then_some(()).ok_or_else(said)
}

/// A step that only a person can take.
pub(crate) fn person(actor: &str) -> Result<(), Refusal> {
    name("the name of who does it", actor)?;
    if actor == MACHINE {
        return Err(Refusal::precondition("only a named person can do that"));
    }
    Ok(())
}

pub(crate) fn reason(reason: &str) -> Result<(), Refusal> {
    if reason.trim().is_empty() || reason.len() > REASON_BYTES_MAX {
        return Err(invalid(messages::payout_reason_invalid(REASON_BYTES_MAX)));
    }
    Ok(())
}

pub(crate) fn fen(fen: i64) -> Result<(), Refusal> {
    if (1..=FEN_MAX).contains(&fen) {
        return Ok(());
    }
    Err(invalid(format!("{fen} fen: an amount is 1 to {FEN_MAX} fen")))
}

pub(crate) fn batch_id(id: &str) -> Result<(), Refusal> {
    let is_fine = (1..=BATCH_ID_BYTES_MAX).contains(&id.len())
        && id.starts_with(|first: char| first.is_ascii_alphanumeric())
        && id.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
    let said = || invalid(messages::batch_id_invalid(id));
    is_fine.then_some(()).ok_or_else(said)
}
