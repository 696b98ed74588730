//! Which number is called, and what counts against its limits.

use crate::Notifier;
use crate::sms::no_number;
use crate::transport::Failure;
use replica::identities::unlock;
use schema::identity::Identity;
use state::{CheckInStep, Command, Level, Reply};

/// Orders a call to each number in turn, until the provider does not refuse one for good.
pub(crate) async fn place<F: Future<Output = Result<String, Failure>>>(
    notifier: &Notifier,
    phones: Vec<String>,
    order: impl Fn(Identity) -> F,
) -> Result<String, Failure> {
    let vault = unlock(&notifier.replica, &notifier.replica.machine().read());
    let vault = vault.ok().flatten().ok_or_else(no_number)?;
    let mut last = no_number();
    for phone in phones {
        let number = vault.pseudonym("", &format!("call {phone}"));
        // It is counted before it is placed, so that a new leader knows of it.
        commit(notifier, CheckInStep::ReserveCall { number: number.clone() }).await?;
        let failure = match order(Identity { phones: vec![phone], ..Identity::default() }).await {
            Err(failure) if failure.is_refused || failure.is_busy => failure,
            // Without an answer the telephone may be ringing.
            outcome => return outcome,
        };
        let can_release = notifier.replica.machine().read().level() >= Level::V2;
        if can_release
            && let Err(error) = commit(notifier, CheckInStep::ReleaseCall { number }).await
        {
            tracing::warn!(
                error = error.said.as_str(),
                "a refused call still counts against its limits"
            );
        }
        if failure.is_busy {
            return Err(failure);
        }
        last = failure;
    }
    Err(last)
}

async fn commit(notifier: &Notifier, step: CheckInStep) -> Result<(), Failure> {
    let command = notifier.replica.encode(&Command::StepCheckIn(Box::new(step)));
    match notifier.replica.propose_urgent(command).await {
        Ok((_, Reply::Refused(refusal))) => Err(Failure::new(refusal.to_string())),
        Ok(_) => Ok(()),
        Err(error) => Err(Failure::new(error.to_string())),
    }
}
