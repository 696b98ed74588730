//! Tags and aliases of versions.

use super::message::{Detail, describe};
use super::service::{checked_actor, propose};
use super::texts;
use crate::Inference;
use crate::errors::check_exists;
use crate::views::backfill;
use authorization::reading::catch_up;
use models::Tags;
use proto::hearth::{ModelVersion, SetModelAliasRequest, SetModelTagsRequest};
use scores::{Label, ModelLabel};
use state::Command;
use std::time::Instant;
use tonic::Status;

/// The version that an alias names on this node. Any other text is returned as it is.
pub(crate) fn resolve_alias(api: &authorization::Api, name: &str, version: &str) -> String {
    api.replica.machine().read().scoring().registry.resolve_alias(name, version).to_owned()
}

pub(super) async fn set_tags(
    inference: &Inference,
    SetModelTagsRequest { name, version, tags, actor }: SetModelTagsRequest,
) -> Result<ModelVersion, Status> {
    let label = Label::Tags(tags.into_iter().collect());
    commit(inference, ModelLabel { name, version, label, actor, reason: String::new() }).await
}

/// The version is pushed whatever happens here, so a refusal becomes a note.
pub(super) async fn tag_pushed(
    inference: &Inference,
    pushed: &mut ModelVersion,
    tags: Tags,
    actor: String,
) {
    if tags.is_empty() {
        return;
    }
    let (name, version, label) = (pushed.name.clone(), pushed.version.clone(), Label::Tags(tags));
    let change = ModelLabel { name, version, label, actor, reason: String::new() };
    match commit(inference, change).await {
        Ok(tagged) => pushed.tags = tagged.tags,
        Err(status) => pushed.notes.push(texts::pushed_without_tags(status.message()).encode()),
    }
}

/// It moves callers as an activation does, so it too waits until the version's view has its history.
pub(super) async fn set_alias(
    inference: &Inference,
    SetModelAliasRequest { name, alias, version, actor, reason }: SetModelAliasRequest,
    deadline: Option<Instant>,
) -> Result<ModelVersion, Status> {
    catch_up(&inference.replica).await?;
    backfill::before_serving(inference, (&name, &version), false, deadline).await?;
    commit(inference, ModelLabel { name, version, label: Label::Alias(alias), actor, reason }).await
}

async fn commit(inference: &Inference, mut change: ModelLabel) -> Result<ModelVersion, Status> {
    change.actor = checked_actor(&change.actor, &change.reason)?;
    catch_up(&inference.replica).await?;
    change.version = resolve_alias(inference, &change.name, &change.version);
    check_exists(inference, &change.name, &change.version)?;
    let name = change.name.clone();
    // The answer to a removal is the version that had the alias.
    let shown = match &change.label {
        Label::Alias(alias) if change.version.is_empty() => resolve_alias(inference, &name, alias),
        _ => change.version.clone(),
    };
    propose(inference, &Command::LabelModel(Box::new(change))).await?;
    let found = describe(inference, &name, &shown, Detail::Line);
    Ok(found.unwrap_or(ModelVersion { name, ..ModelVersion::default() }))
}
