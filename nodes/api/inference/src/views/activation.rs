//! Changes of what a view's name means, which need the rights and the second person of a model's activation.

use super::{backfill, exact_rows::push_command};
use crate::Inference;
use crate::models::service::{checked_actor, propose};
use access::Right;
use authorization::reading::catch_up;
use authorization::status::from_refusal;
use features::FeatureView;
use proto::ErrorCode;
use proto::hearth::ActivateViewRequest;
use scores::{PinnedView, Stage, ViewActivation};
use state::{Command, State};
use std::sync::Arc;
use std::time::Instant;
use tonic::Status;

schema::messages! {
    view_still_backfilling(view, percent):
        "the windows of view {view} are not backfilled yet ({percent} %): ask again, or see `hearth view show`",
        zh: "特征视图 {view} 的历史数据尚未回填完成（{percent}%）。请稍后再试。";
}

/// The command of an activation, once the version has its history.
pub(super) async fn command(
    inference: &Inference,
    ActivateViewRequest { name, version, actor, reason }: ActivateViewRequest,
    deadline: Option<Instant>,
) -> Result<Command, Status> {
    let actor = checked_actor(&actor, &reason)?;
    catch_up(&inference.replica).await?;
    let view = format!("{name}@{version}");
    let find = |state: &State| backfill::of_view(state, state.scoring().views.named(&view)?);
    if let Some(left) = backfill::wait(inference, backfill::with_margin(deadline), find).await {
        return Err(ErrorCode::ViewBackfilling.status(view_still_backfilling(&view, left.percent)));
    }
    let four_eyes = inference.serving.settings.models.four_eyes;
    Ok(Command::ActivateView(Box::new(ViewActivation { name, version, actor, reason, four_eyes })))
}

/// Retiring the current version activates the one before it.
pub(super) async fn check_retirement(
    inference: &Inference,
    name: &str,
    version: u32,
) -> Result<(), Status> {
    catch_up(&inference.replica).await?;
    let state = inference.replica.machine().read();
    let released: Vec<_> = state.scoring().views.released(name).map(|it| it.version()).collect();
    if matches!(released[..], [current, _, ..] if current == version) {
        authorization::caller::current().may(Right::ServeModels).map_err(from_refusal)?;
    }
    Ok(())
}

/// Pushes the view of a package if the cluster lacks it. Returns it where the model's push must name it.
pub(crate) async fn push_packaged(
    inference: &Inference,
    view: Option<Arc<FeatureView>>,
    new_text: Option<String>,
    author: &str,
) -> Result<Option<PinnedView>, Status> {
    let Some(view) = view else { return Ok(None) };
    let stage = || {
        let state = inference.replica.machine().read();
        state.scoring().views.get(view.name(), view.version()).map(|known| known.record.stage)
    };
    let is_new = stage().is_none();
    if let Some(text) = new_text {
        propose(inference, &push_command(inference, text, author.to_owned()).await?).await?;
    }
    let is_found_by_name = {
        let state = inference.replica.machine().read();
        let found = state.scoring().views.fitting(view.name(), view.entity_name(), view.names());
        found.is_some_and(|found| found.version() == view.version())
    };
    // Version 1.1 always binds to the newest version that fits.
    let is_pinned = stage().is_some_and(|stage| stage != Stage::Released)
        || (!is_found_by_name && inference.replica.until_upgraded().await.is_ok());
    Ok(is_pinned.then(|| PinnedView { version: view.version(), is_new }))
}
