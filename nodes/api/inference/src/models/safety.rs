//! A new cluster starts with the shipped safety models. Its leader pushes, approves and activates them, and an heir
//! goes on where it stopped.

use super::service::register;
use crate::Inference;
use crate::views::backfill;
use authorization::protection::{Consent, Reviewed};
use models::Status as Stage;
use scores::{ModelAction, ModelStep};
use serving::SHIPPED_AUTHOR;
use serving::shipped::{Files, SAFETY, packed};
use state::{Command, Level, State};
use std::sync::Arc;
use std::time::Duration;
use tonic::Status;

const LOOK_AGAIN: Duration = Duration::from_millis(100);
const AFTER_FAILURE: Duration = Duration::from_secs(10);
/// How long after its founding a cluster is not ready without them.
const AWAITED_US: i64 = 60_000_000;

/// What is left to do for one model.
enum Next {
    Push,
    /// The nodes are validating it, or its view is being backfilled.
    Wait,
    Step(ModelAction, String),
}

/// Nothing is left once the model is active, or once the site has done anything with this name.
fn next(state: &State, name: &str) -> Option<Next> {
    state.desk().founded_us?;
    let registry = &state.scoring().registry;
    let mut versions = registry.versions().filter(|it| it.0 == name).map(|it| it.1);
    let Some(only) = versions.next() else { return Some(Next::Push) };
    if only.author != SHIPPED_AUTHOR || versions.next().is_some() || registry.is_killed(name) {
        return None;
    }
    let is_backfilling = || backfill::of_model(state, name, &only.version).is_some();
    match only.status {
        Stage::Validated => Some(Next::Step(ModelAction::Approve, only.version.clone())),
        Stage::Approved if !is_backfilling() => {
            Some(Next::Step(ModelAction::Activate, only.version.clone()))
        }
        Stage::Pushed | Stage::Approved => Some(Next::Wait),
        _ => None,
    }
}

/// Whether the cluster has just been founded, and these models are still to come.
pub(crate) fn are_awaited(inference: &Inference, state: &State) -> bool {
    let is_founding = state.desk().founded_us.is_some_and(|at_us| {
        state.clock_us() < at_us + AWAITED_US
            && SAFETY.iter().any(|(name, _)| next(state, name).is_some())
    });
    is_founding && inference.replica.settings().cluster.safety_models
}

/// Runs on every node, and ends when nothing is left to do.
pub async fn install(inference: Arc<Inference>) {
    if inference.replica.settings().cluster.safety_models {
        let each = SAFETY.iter().map(|(name, versions)| install_one(&inference, name, versions));
        futures::future::join_all(each).await;
    }
}

async fn install_one(inference: &Arc<Inference>, name: &str, versions: &[Files]) {
    while let Some(tenure) = inference.replica.lead().await {
        let mut pause = LOOK_AGAIN;
        while tenure.tick(std::mem::replace(&mut pause, LOOK_AGAIN)).await {
            let (level, next) = {
                let state = inference.replica.machine().read();
                (state.level(), next(&state, name))
            };
            let done = match next {
                None if level > Level::default() => return,
                None | Some(Next::Wait) => Ok(()),
                Some(Next::Push) => push(inference, versions).await,
                Some(Next::Step(action, version)) => step(inference, name, version, action).await,
            };
            if let Err(error) = done {
                tracing::warn!(name, error = error.message(), "a safety model is not active yet");
                pause = AFTER_FAILURE;
            }
        }
    }
}

async fn push(inference: &Arc<Inference>, versions: &[Files]) -> Result<(), Status> {
    let Some(newest) = versions.last() else { return Ok(()) };
    let package = packed(newest).map_err(|error| Status::internal(error.to_string()))?;
    Box::pin(register(inference, package, SHIPPED_AUTHOR.to_owned())).await.map(drop)
}

/// No second person and no gate is asked: the version is the program's, and replaces none.
async fn step(
    inference: &Inference,
    name: &str,
    version: String,
    action: ModelAction,
) -> Result<(), Status> {
    let step = ModelStep {
        name: name.to_owned(),
        version,
        action,
        actor: SHIPPED_AUTHOR.to_owned(),
        reason: "a new cluster starts with it".to_owned(),
        share: 0,
        forced: false,
        four_eyes: false,
        gates: models::Gates::default(),
    };
    let change = Reviewed::new(inference, Command::StepModel(Box::new(step)), Consent::Missing)?;
    change.commit(inference).await.map(drop)
}
