//! Lines for a month that an imported list says was paid. They reach the bank only if somebody decides so.

use crate::batch_review::{self, Review};
use crate::messages;
use crate::payouts::{batch_message, require_upgrade, take};
use crate::{SubsidiesApi, listed_amounts};
use authorization::reading::catch_up;
use payouts::{ListedChoice, ListedMonth, PayoutStep};
use proto::hearth::{PayoutLine, StepPayoutRequest, StepPayoutResponse};
use tonic::{Code, Status};

/// The exception of a line that waits for a decision.
pub(super) const LISTED: &str = "listed_as_paid";
/// The change of a line that somebody has decided to pay.
pub(super) const PAID_ANYWAY: &str = "paid_anyway";
const UNDECIDED: &str = "a list says that the month is paid";

fn listed(review: &Review) -> impl Iterator<Item = &PayoutLine> {
    review.shown.lines.iter().filter(|line| line.exceptions.iter().any(|it| it == LISTED))
}

fn step(
    line: &PayoutLine,
    choice: ListedChoice,
    request: &StepPayoutRequest,
    reason: &str,
) -> Result<PayoutStep, Status> {
    Ok(PayoutStep::DecideListed(ListedMonth {
        batch: request.batch_id.clone(),
        policy: line.policy_id.clone(),
        resident: line.resident.clone(),
        month: crate::payouts::month(&line.month)?,
        choice,
        actor: request.actor.clone(),
        reason: reason.to_owned(),
    }))
}

/// `pay_anyway` or `paid_elsewhere`, for the listed lines that fit the request's resident, policy and month.
#[macros::boxed]
pub(super) async fn decide(
    api: &SubsidiesApi,
    request: &StepPayoutRequest,
) -> Result<StepPayoutResponse, Status> {
    require_upgrade(api)?;
    let id = &request.batch_id;
    let fits = |line: &&PayoutLine| {
        let fields = [
            (&request.resident, &line.resident),
            (&request.policy_id, &line.policy_id),
            (&request.month, &line.month),
        ];
        fields.into_iter().all(|(wanted, own)| wanted.is_empty() || wanted == own)
    };
    let lines: Vec<_> = listed(&batch_review::compute(api, id)?).filter(fits).cloned().collect();
    for line in &lines {
        let choice = if request.action == "pay_anyway" {
            ListedChoice::PayAnyway
        } else {
            let stated = listed_amounts::paid_fen(&api.replica.machine().read(), line);
            ListedChoice::PaidElsewhere { fen: stated.unwrap_or(line.fen) }
        };
        take(api, step(line, choice, request, &request.reason)?).await?;
    }
    catch_up(&api.replica).await?;
    let batch = batch_message(&batch_review::find(api, id)?.1);
    let nothing = lines.is_empty().then(|| messages::no_listed_line().encode());
    let warnings = Vec::from_iter(nothing);
    Ok(StepPayoutResponse { batch: Some(batch), warnings, ..StepPayoutResponse::default() })
}

/// Takes the undecided lines out of a batch that is about to be sealed. Returns a warning if there were any.
#[macros::boxed]
pub(super) async fn leave_out(
    api: &SubsidiesApi,
    review: &mut Review,
    request: &StepPayoutRequest,
) -> Result<Option<schema::Text>, Status> {
    let lines: Vec<_> = listed(review).cloned().collect();
    if lines.is_empty() || review.payouts.restore_hold.is_some() {
        return Ok(None);
    }
    if lines.len() == review.shown.lines.len() {
        return Err(proto::status(Code::FailedPrecondition, messages::every_line_listed()));
    }
    if require_upgrade(api).is_err() {
        let message = format!("{UNDECIDED}: withdraw the lines marked {LISTED}");
        return Err(Status::failed_precondition(message));
    }
    for line in &lines {
        take(api, step(line, ListedChoice::LeaveOut, request, UNDECIDED)?).await?;
    }
    catch_up(&api.replica).await?;
    *review = batch_review::compute(api, &request.batch_id)?;
    Ok(Some(messages::listed_lines_wait(lines.len())))
}
