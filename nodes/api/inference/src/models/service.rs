//! Model packages in, and from one state of the registry to the next.

use super::labels::{self, resolve_alias};
use super::message::{Detail, describe};
use super::texts;
use super::upload::{Packed, Upload, check_card, check_space, pack, receive};
use crate::Inference;
use crate::errors::{check_exists, from_push, from_serving};
use crate::views::{activation, backfill};
use authorization::caller::acting;
use authorization::protection::{Consent, Reviewed};
use authorization::reading::reach;
use authorization::status::from_raft;
use models::{Outcome, Package, Status as Stage};
use proto::ErrorCode;
use proto::hearth::models_server::Models;
use proto::hearth::{
    BacktestRequest, ChangeModelRequest, GetOutcomesRequest, ListModelsRequest, ListModelsResponse,
    ModelOutcomes, ModelVersion, PushRequest, SetModelAliasRequest, SetModelTagsRequest, Uncovered,
};
use raft::ReadLevel;
use scores::{ModelAction, ModelPush, ModelRecord, ModelStep, Purpose};
use serving::{ServingError, push_check};
use state::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tonic::{Request, Response, Status, Streaming};

/// Longest author or actor, in bytes.
const NAME_BYTES_MAX: usize = 128;
/// Longest reason, in bytes; the registry keeps the first 300 characters.
const REASON_BYTES_MAX: usize = 2_048;
/// How long a push waits for the nodes' word. It stands in the log either way.
const JUDGED_WITHIN: Duration = Duration::from_secs(45);

#[derive(Clone, Debug)]
pub struct ModelsService {
    inference: Arc<Inference>,
}

impl ModelsService {
    pub fn new(inference: Arc<Inference>) -> Self {
        Self { inference }
    }
}

#[macros::boxed]
impl Models for ModelsService {
    async fn push(
        &self,
        request: Request<Streaming<PushRequest>>,
    ) -> Result<Response<ModelVersion>, Status> {
        let Upload { package, author, tags, is_loose } = receive(request.into_inner()).await?;
        let lacks = package.lacks().into_iter().filter(|_| is_loose);
        let notes: Vec<String> = lacks.map(|it| texts::package_lacks(it).encode()).collect();
        let mut pushed = register(&self.inference, package, acting(&author)).await?;
        pushed.notes.extend(notes);
        labels::tag_pushed(&self.inference, &mut pushed, tags, author).await;
        Ok(Response::new(pushed))
    }

    async fn get_outcomes(
        &self,
        request: Request<GetOutcomesRequest>,
    ) -> Result<Response<ModelOutcomes>, Status> {
        super::outcomes::by_band(&self.inference, request.into_inner()).await.map(Response::new)
    }

    async fn set_tags(
        &self,
        request: Request<SetModelTagsRequest>,
    ) -> Result<Response<ModelVersion>, Status> {
        labels::set_tags(&self.inference, request.into_inner()).await.map(Response::new)
    }

    async fn set_alias(
        &self,
        request: Request<SetModelAliasRequest>,
    ) -> Result<Response<ModelVersion>, Status> {
        let deadline = authorization::deadline::of(request.metadata());
        labels::set_alias(&self.inference, request.into_inner(), deadline).await.map(Response::new)
    }

    type BacktestStream = super::backtest::Updates;

    async fn backtest(
        &self,
        request: Request<BacktestRequest>,
    ) -> Result<Response<Self::BacktestStream>, Status> {
        reach(&self.inference.replica, request.metadata(), ReadLevel::Linearizable).await?;
        let mut request = request.into_inner();
        request.version = resolve_alias(&self.inference, &request.name, &request.version);
        super::backtest::start(&self.inference, request).await.map(Response::new)
    }

    async fn list(
        &self,
        request: Request<ListModelsRequest>,
    ) -> Result<Response<ListModelsResponse>, Status> {
        reach(&self.inference.replica, request.metadata(), ReadLevel::Linearizable).await?;
        let ListModelsRequest { name, detail, version } = request.into_inner();
        let version = resolve_alias(&self.inference, &name, &version);
        let records: Vec<(String, String)> = {
            let state = self.inference.replica.machine().read();
            let named = state.scoring().models.values().filter(|record| {
                (name.is_empty() || record.name == name)
                    && (version.is_empty() || record.version == version)
            });
            named.map(|record| (record.name.clone(), record.version.clone())).collect()
        };
        if records.is_empty() && !name.is_empty() {
            check_exists(&self.inference, &name, &version)?;
        }
        let detail = if detail { Detail::Whole } else { Detail::Line };
        let models = records
            .iter()
            .filter_map(|(name, version)| describe(&self.inference, name, version, detail))
            .collect();
        Ok(Response::new(ListModelsResponse { models }))
    }

    async fn change(
        &self,
        request: Request<ChangeModelRequest>,
    ) -> Result<Response<ModelVersion>, Status> {
        let deadline = authorization::deadline::of(request.metadata());
        let mut request = request.into_inner();
        // A follower may not have applied the push, or the step before this one.
        let current =
            replica::reading::reach_by(&self.inference.replica, ReadLevel::Linearizable, deadline);
        current.await.map_err(|error| from_raft(&error))?;
        request.version = resolve_alias(&self.inference, &request.name, &request.version);
        let (name, version) = (request.name.clone(), request.version.clone());
        let uncovered = match ModelAction::parse(&request.action) {
            Some(action) => step(&self.inference, request, action, deadline).await?,
            None if request.action == "assign" => {
                assign(&self.inference, request).await?;
                Vec::new()
            }
            None => {
                let known = ModelAction::WORDS.join(", ");
                return Err(Status::invalid_argument(format!(
                    "unknown action {:?}: one of {known}, assign",
                    request.action
                )));
            }
        };
        let version = match version.as_str() {
            "" => self
                .inference
                .replica
                .machine()
                .read()
                .scoring()
                .registry
                .active(&name)
                .map(|active| active.version.clone()),
            _ => Some(version),
        };
        let found =
            version.and_then(|version| describe(&self.inference, &name, &version, Detail::Line));
        let found = found.unwrap_or(ModelVersion { name, ..ModelVersion::default() });
        Ok(Response::new(ModelVersion { uncovered, ..found }))
    }
}

fn detector_of(alert: &models::Alert) -> Option<scores::Detector> {
    (alert.ask_score.is_some() || alert.replaces_rules).then(|| scores::Detector {
        kind: alert.kind.clone(),
        ring_score: alert.min_score,
        replaces_rules: alert.replaces_rules,
    })
}

/// Validates a package, makes it durable on a quorum, names it in the registry and waits for the word
/// of the nodes.
pub(crate) async fn register(
    inference: &Arc<Inference>,
    package: Package,
    author: String,
) -> Result<ModelVersion, Status> {
    if author.is_empty() || author.len() > NAME_BYTES_MAX {
        return Err(Status::invalid_argument(format!(
            "say who pushes: author has 1 to {NAME_BYTES_MAX} bytes"
        )));
    }
    let package = push_check::with_typed_view(&inference.serving, package)
        .map_err(|error| from_push(&error))?;
    let push_check::BoundView { new_text: new_view, view } =
        push_check::bind_view(&inference.serving, &package).map_err(|error| from_push(&error))?;
    check_card(inference, &package)?;
    let Packed { package, bytes, blob, digests } = pack(package).await?;
    let manifest = package.manifest();
    let (name, version) = (manifest.name.clone(), manifest.version.clone());
    let gates = manifest.gates;
    let record = ModelRecord {
        name: name.clone(),
        version: version.clone(),
        digests,
        blob,
        size_bytes: bytes.len() as u64,
        format: match manifest.format {
            models::Format::Onnx => "onnx",
            models::Format::Linfa => "linfa",
        }
        .to_owned(),
        entity: manifest.entity.clone(),
        view: manifest.view.clone(),
        features: manifest.features.clone(),
        author,
        detector: manifest.alert.as_ref().and_then(detector_of),
    };
    if record.detector.is_some() || manifest.gives_vector() || manifest.log.is_some() {
        inference.replica.until_upgraded().await.map_err(|error| from_raft(&error))?;
    }
    check_space(inference, &record)?;
    let estimate = estimate_view(inference, new_view.as_deref(), &record.author).await?;
    // Nothing above reads the model or its tables: the child does that first.
    let verdict = inference.serving.models.validate(blob, bytes.clone()).await.verdict;
    match verdict.outcome {
        Outcome::Ready => {}
        Outcome::Refused => return Err(ErrorCode::InvalidModel.status(verdict.said)),
        Outcome::Unable => {
            return Err(from_serving(&ServingError::NotReady { said: verdict.said }));
        }
    }
    let package = push_check::read_tables(package).await.map_err(|error| from_push(&error))?;
    let mut notes = push_check::of_view(&inference.serving, &package, view.as_deref())
        .map_err(|error| from_push(&error))?;
    notes.extend(push_check::of_ignored(&package).into_iter().chain(estimate));
    let (golden, footprint) =
        (package.golden().ok().flatten(), verdict.footprint.unwrap_or_default());
    let meaning = Box::pin(push_check::of_meaning(&inference.serving, package, footprint)).await;
    meaning.map_err(|error| from_push(&error))?;
    inference.replica.raft().put_blob(bytes).await.map_err(|error| from_raft(&error))?;
    let pinned_view = activation::push_packaged(inference, view, new_view, &record.author).await?;
    let push = Box::new(ModelPush { record: record.clone(), gates, pinned_view });
    propose(inference, &Command::PushModel(push)).await?;
    validated(inference, &name, &version, None).await?;
    let pushed = describe(inference, &name, &version, Detail::Line)
        .ok_or_else(|| Status::unavailable("registered; this node is still catching up"))?;
    // These notes would load the model, and the program does not read them when it pushes its own.
    if pushed.author != serving::SHIPPED_AUTHOR {
        notes.extend(push_check::of_running(&inference.serving, &record, golden.as_ref()).await);
    }
    Ok(ModelVersion { notes, ..pushed })
}

/// The shipped models' views are part of a node's documented size.
async fn estimate_view(
    inference: &Inference,
    text: Option<&str>,
    author: &str,
) -> Result<Option<String>, Status> {
    let text = text.filter(|_| author != serving::SHIPPED_AUTHOR);
    let Some(view) = text.and_then(|it| features::FeatureView::parse(it).ok()) else {
        return Ok(None);
    };
    let estimate = crate::views::budget::check(inference, &view).await?;
    Ok(estimate.is_large.then_some(estimate.text))
}

/// Waits until the nodes have validated a version. False if the time ends first.
async fn validated(
    inference: &Inference,
    name: &str,
    version: &str,
    deadline: Option<Instant>,
) -> Result<bool, Status> {
    let mut applied = inference.replica.machine().watch_applied();
    let left = deadline.map(|end| end.saturating_duration_since(Instant::now()) / 2);
    let until = tokio::time::Instant::now() + left.unwrap_or(JUDGED_WITHIN).min(JUDGED_WITHIN);
    loop {
        applied.mark_unchanged();
        let (stage, reason) = {
            let state = inference.replica.machine().read();
            let known = state.scoring().registry.version(name, version);
            let known = known.map_err(|error| from_serving(&error.into()))?;
            (known.status, known.reason.clone())
        };
        match stage {
            Stage::Pushed => {}
            Stage::Refused => {
                return Err(ErrorCode::InvalidModel
                    .status(format!("model {name} {version} is refused by {reason}")));
            }
            _ => return Ok(true),
        }
        if !matches!(tokio::time::timeout_at(until, applied.changed()).await, Ok(Ok(()))) {
            return Ok(false);
        }
    }
}

/// A step without a reason, as protocols ask for it that know none.
pub(crate) async fn change(
    inference: &Inference,
    name: &str,
    version: &str,
    action: ModelAction,
    actor: &str,
    accept_uncovered: bool,
) -> Result<Vec<Uncovered>, Status> {
    let request = ChangeModelRequest {
        accept_uncovered,
        name: name.to_owned(),
        version: version.to_owned(),
        actor: actor.to_owned(),
        ..ChangeModelRequest::default()
    };
    authorization::reading::catch_up(&inference.replica).await?;
    step(inference, request, action, None).await
}

pub(crate) fn checked_actor(actor: &str, reason: &str) -> Result<String, Status> {
    let actor = acting(actor);
    if actor.is_empty() || actor.len() > NAME_BYTES_MAX {
        return Err(Status::invalid_argument(format!(
            "say who acts: actor has 1 to {NAME_BYTES_MAX} bytes"
        )));
    }
    if reason.len() > REASON_BYTES_MAX {
        return Err(Status::invalid_argument(format!(
            "a reason has {REASON_BYTES_MAX} bytes at most"
        )));
    }
    Ok(actor)
}

async fn assign(inference: &Inference, request: ChangeModelRequest) -> Result<(), Status> {
    let ChangeModelRequest { name: model, actor, reason, purpose, .. } = request;
    let purpose = Purpose::parse(&purpose).ok_or_else(|| {
        Status::invalid_argument(format!(
            "unknown purpose {purpose:?}: one of {}",
            Purpose::WORDS.join(", ")
        ))
    })?;
    let actor = checked_actor(&actor, &reason)?;
    propose(inference, &Command::AssignModel { purpose, model, actor, reason }).await
}

async fn step(
    inference: &Inference,
    request: ChangeModelRequest,
    action: ModelAction,
    deadline: Option<Instant>,
) -> Result<Vec<Uncovered>, Status> {
    let ChangeModelRequest { name, version, actor, mut reason, share, force, .. } = request;
    let actor = checked_actor(&actor, &reason)?;
    if !name.is_empty() {
        check_exists(inference, &name, &version)?;
    }
    if action == ModelAction::Approve {
        // Of a refused version, the step itself gives the reason.
        if matches!(validated(inference, &name, &version, deadline).await, Ok(false)) {
            return Err(ErrorCode::ModelValidating.status(format!(
                "the nodes are still checking model {name} {version}: try again; `hearth model show {name}` says which"
            )));
        }
        match serving::watch::not_compared(&inference.serving, &name, &version)
            .await
            .map_err(Status::unavailable)?
        {
            Some(_) if request.accept_not_compared => {
                reason.insert_str(0, "Accepted without a comparison. ");
            }
            Some(why) => {
                return Err(ErrorCode::ModelStepRefused.status(format!(
                    "model {name} {version} was not compared with the library that trained it ({why}): push it with an example, or approve it with --accept-not-compared"
                )));
            }
            None => {}
        }
    }
    if matches!(action, ModelAction::Shadow | ModelAction::Canary) && share > 0 {
        super::shadow::check_comparable(inference, &name, &version)?;
    }
    if action == ModelAction::Activate || share > 0 {
        backfill::before_serving(inference, (&name, &version), force, deadline).await?;
    }
    // A rollback asks nobody, and `force` says that somebody knows.
    if !force && is_promotion(inference, &name, &version, (action, share)) {
        check_promotion(inference, &name, &version).await?;
    }
    let (action, version) = super::rollback::resolve(inference, &name, action, version)?;
    let config = &inference.serving.settings.models;
    let step = ModelStep {
        name,
        version,
        action,
        actor,
        reason,
        share: u8::try_from(share).unwrap_or(u8::MAX),
        forced: force,
        four_eyes: config.four_eyes,
        gates: config.gates,
    };
    let consent = Consent::new(request.ask_first, request.accept_uncovered);
    let change = Reviewed::new(inference, Command::StepModel(Box::new(step)), consent)?;
    if !change.must_ask() {
        change.commit(inference).await.map_err(|it| ErrorCode::ModelStepRefused.by_default(it))?;
    }
    Ok(change.uncovered())
}

/// Skill and the gates of what was watched are checked here, by this node's figures; those of the shadow in the log.
async fn check_promotion(inference: &Inference, name: &str, version: &str) -> Result<(), Status> {
    let refuse = |cause: &str, advice: &str| {
        ErrorCode::ModelStepRefused.status(scores::messages::model_gate_closed(cause, advice))
    };
    let skill = serving::watch::check_skill(&inference.serving, name, version).await;
    skill.map_err(|cause| refuse(&cause, "train it on better data"))?;
    if inference.replica.machine().read().scoring().registry.active(name).is_none() {
        return Ok(());
    }
    let watched = serving::watch::may_be_promoted(&inference.serving, name, version).await;
    watched.map_err(|cause| refuse(&cause, "wait"))
}

/// Whether a step lets a version answer people whom it does not answer yet.
fn is_promotion(
    inference: &Inference,
    name: &str,
    version: &str,
    step: (ModelAction, u32),
) -> bool {
    let state = inference.replica.machine().read();
    let answers = state.scoring().registry.version(name, version).is_ok_and(|known| {
        matches!(known.status, Stage::Approved | Stage::Shadow)
            || (known.status == Stage::Canary && step.0 == ModelAction::Activate)
    });
    answers && matches!(step, (ModelAction::Activate, _) | (ModelAction::Canary, 1..))
}

/// Proposes, and waits until this node shows what was changed.
pub(crate) async fn propose(inference: &Inference, command: &Command) -> Result<(), Status> {
    let (index, _) = authorization::write_scope::commit(&inference.replica, command).await?;
    let waited =
        inference.replica.raft().wait_applied(index, authorization::reading::APPLY_WITHIN).await;
    waited.map(drop).map_err(|error| from_raft(&error))
}
