//! A view's backfill as callers see it, and waiting for it.

use crate::Inference;
use features::FeatureView;
use proto::ErrorCode;
use proto::hearth::Backfill;
use state::State;
use std::time::{Duration, Instant};
use tonic::Status;

const POLL: Duration = Duration::from_millis(20);
/// Left of the caller's deadline to say why the call gave up.
const ANSWER_MARGIN: Duration = Duration::from_secs(1);

/// Nothing once the view has its history.
pub(crate) fn of_view(state: &State, view: &FeatureView) -> Option<Backfill> {
    let progress = state.features().backfill_of(view)?.progress.clone();
    Some(Backfill { percent: progress.percent.into(), error: progress.error.unwrap_or_default() })
}

pub(crate) fn of_model(state: &State, name: &str, version: &str) -> Option<Backfill> {
    let scoring = state.scoring();
    of_view(state, scoring.views.of_model(&scoring.model(name, version)?.view, name, version)?)
}

/// Waits until a backfill ends, fails or outlasts the deadline. Returns it unless it has ended.
pub(crate) async fn wait(
    inference: &Inference,
    deadline: Option<Instant>,
    find: impl Fn(&State) -> Option<Backfill>,
) -> Option<Backfill> {
    loop {
        let backfill = find(&inference.replica.machine().read())?;
        if !backfill.error.is_empty() || deadline.is_some_and(|end| Instant::now() >= end) {
            return Some(backfill);
        }
        tokio::time::sleep(POLL).await;
    }
}

pub(super) fn with_margin(deadline: Option<Instant>) -> Option<Instant> {
    deadline.map(|end| end.checked_sub(ANSWER_MARGIN).unwrap_or(end))
}

/// Holds a version back until its view has its history. `force` only passes a backfill that is failing.
pub(crate) async fn before_serving(
    inference: &Inference,
    (name, version): (&str, &str),
    force: bool,
    deadline: Option<Instant>,
) -> Result<(), Status> {
    match wait(inference, with_margin(deadline), |state| of_model(state, name, version)).await {
        Some(Backfill { percent, error }) if error.is_empty() => Err(ErrorCode::ViewBackfilling.status(format!(
            "the windows of {name} {version} are still being backfilled ({percent} %): ask again"
        ))),
        Some(Backfill { error, .. }) if !force => Err(Status::failed_precondition(format!(
            "the windows of {name} {version} are not backfilled: {error}; fix that, or accept partial \
             windows with --force and a --reason"
        ))),
        _ => Ok(()),
    }
}
