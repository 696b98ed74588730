//! A version as callers see it.

use crate::Inference;
use models::{CARD, Change, Compared, Killed, Manifest, Verdict, Version};
use proto::hearth::{ModelChange, ModelOnNode, ModelShadow, ModelVersion};
use state::State;

/// How much is told.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Detail {
    Line,
    /// With card, nodes and history.
    Whole,
}

pub(super) fn describe(
    inference: &Inference,
    name: &str,
    version: &str,
    detail: Detail,
) -> Option<ModelVersion> {
    let models = &inference.serving.models;
    // Files are read while nobody waits for the state.
    let read = |file| (detail == Detail::Whole).then(|| models.document(name, version, file))?;
    let [card, manifest_text, view_text, signature_text] =
        [CARD, "manifest.toml", models::VIEW, models::SIGNATURE].map(read);
    let loaded = models.in_memory(name, version);
    let signature = loaded.as_ref().map(|it| it.declared_signature());
    let manifest = manifest_text.as_ref().and_then(|text| Manifest::parse(text).ok());
    let card = with_applies(card, manifest.as_ref());
    let (intended_use, titles) = manifest.map_or_default(|it| (it.intended_use, it.reasons));
    let state = inference.replica.machine().read();
    let record = state.scoring().model(name, version)?;
    let known = state.scoring().registry.version(name, version).ok()?;
    let gates = known.gates.and(&inference.serving.settings.models.gates);
    let mut message = ModelVersion {
        name: name.to_owned(),
        version: version.to_owned(),
        state: known.status.name().to_owned(),
        format: record.format.clone(),
        entity: record.entity.clone(),
        view: record.view.clone(),
        model_sha256: schema::hex::decode32(&record.digests.model).unwrap_or_default().to_vec(),
        package_sha256: record.blob.to_vec(),
        author: known.author.clone(),
        approver: known.approver.clone(),
        registered_us: known.pushed_us,
        changed_us: known.changed_us,
        features: record.features.clone(),
        ready: loaded.is_some(),
        log_index: state.applied(),
        share: u32::from(known.share),
        killed: state.scoring().registry.killed(name).map_or_default(killed),
        state_reason: known.reason.clone(),
        gates: gates.to_text(),
        gate_closed: gates.closed_by(&known.compared).unwrap_or_default(),
        feature_titles: titles.iter().map(|(name, it)| (name.clone(), it.en.clone())).collect(),
        feature_titles_zh: titles.into_iter().map(|(name, it)| (name, it.zh)).collect(),
        intended_use,
        card: card.unwrap_or_default(),
        manifest_text: manifest_text.unwrap_or_default(),
        signature_text: signature_text.unwrap_or_default(),
        compared: signature.and_then(|it| it.compared.clone()).unwrap_or_default(),
        not_compared: signature.and_then(|it| it.not_compared.clone()).unwrap_or_default(),
        view_text: view_text.unwrap_or_default(),
        measured: (known.verdicts.values().filter_map(|it| it.footprint))
            .max_by_key(|it| it.peak_bytes(1))
            .map_or_default(|it| it.to_string()),
        shadow: (!known.compared.is_empty()).then(|| shadow(&known.compared)),
        backfill: crate::views::backfill::of_model(&state, name, version),
        tags: known.tags.clone().into_iter().collect(),
        aliases: aliases(&state, name, version),
        ..ModelVersion::default()
    };
    if known.status == models::Status::Active {
        describe_active(&mut message, &state, loaded.as_ref().map(|it| it.manifest()));
    }
    if !message.ready && known.status.is_live() {
        let failure = models.failure(name, version);
        message.reason = failure.unwrap_or_else(|| "on its way to this node".to_owned());
    }
    if detail == Detail::Whole {
        message.nodes = nodes(known);
        message.history = history(&state, name);
    }
    Some(message)
}

fn aliases(state: &State, name: &str, version: &str) -> Vec<String> {
    let own = state.scoring().registry.aliases(name).filter(|(_, named)| *named == version);
    own.map(|(alias, _)| alias.to_owned()).collect()
}

/// What only the active version has: the purposes that it feeds, and the version before it.
fn describe_active(message: &mut ModelVersion, state: &State, manifest: Option<&Manifest>) {
    let scoring = state.scoring();
    message.feeds = scoring.purposes_of(&message.name).map(|it| it.as_str().to_owned()).collect();
    message.notes.extend(message.feeds.iter().filter_map(|it| lacking_band(it, manifest?)));
    message.previous = scoring.registry.previous(&message.name).cloned().unwrap_or_default();
}

fn lacking_band(purpose: &str, manifest: &Manifest) -> Option<String> {
    let band = scores::Purpose::parse(purpose)?
        .band()
        .filter(|band| manifest.band_names().all(|own| own != *band))?;
    Some(format!("it has no band `{band}`, so the lists of {purpose} select nobody by it"))
}

/// The card, and behind it for whom the version is, which whoever approves it has to know.
fn with_applies(card: Option<String>, manifest: Option<&Manifest>) -> Option<String> {
    let for_whom = manifest.map_or_default(|manifest| manifest.applies.told());
    if for_whom.is_empty() {
        return card;
    }
    let card = card.unwrap_or_default();
    Some(format!("{}\n\nOnly for {for_whom}: nobody else gets a score.\n", card.trim_end()))
}

fn killed(killed: &Killed) -> String {
    match killed.reason.as_str() {
        "" => format!("by {}", killed.actor),
        reason => format!("by {}: {reason}", killed.actor),
    }
}

fn shadow(compared: &Compared) -> ModelShadow {
    let (shadow_us, active_us) = compared.row_us();
    ModelShadow {
        against: compared.against.clone(),
        rows: compared.rows,
        mean_difference: compared.mean_difference(),
        max_difference: compared.max_difference(),
        band_changes: compared.band_changes,
        errors: compared.errors,
        dropped: compared.dropped,
        shadow_us,
        active_us,
    }
}

/// Every node that has spoken, and every voter that has not.
fn nodes(known: &Version) -> Vec<ModelOnNode> {
    let spoken = known.verdicts.iter().map(|(node, verdict)| on_node(known, *node, verdict));
    let silent = known.voters.iter().filter(|node| !known.verdicts.contains_key(node));
    let silent = silent.map(|node| ModelOnNode {
        node: *node,
        outcome: "not ready".to_owned(),
        reason: "has not answered yet".to_owned(),
        voter: true,
        ..ModelOnNode::default()
    });
    let mut all: Vec<ModelOnNode> = spoken.chain(silent).collect();
    all.sort_by_key(|each| each.node);
    all
}

fn on_node(known: &Version, node: u64, verdict: &Verdict) -> ModelOnNode {
    ModelOnNode {
        node,
        outcome: verdict.outcome.name().to_owned(),
        reason: verdict.said.clone(),
        checked_by: verdict.checked_by.clone(),
        golden_rows: verdict.golden_rows,
        took_ms: verdict.took_ms,
        row_ns: verdict.row_ns,
        peak_bytes: verdict.footprint.map(|it| it.peak_bytes(1)),
        batch_rows: verdict.footprint.map_or(0, |it| it.batch_rows),
        batch_ms: verdict.footprint.map_or(0, |it| it.batch_ms),
        at_us: verdict.at_us,
        voter: known.voters.contains(&node),
    }
}

fn history(state: &State, name: &str) -> Vec<ModelChange> {
    let message = |change: &Change| ModelChange {
        seq: change.seq,
        version: change.version.clone(),
        action: change.action.clone(),
        from: change.from.clone(),
        to: change.to.clone(),
        actor: change.actor.clone(),
        at_us: change.at_us,
        reason: change.reason.clone(),
        share: u32::from(change.share),
        forced: change.forced,
        log_index: change.log_index,
    };
    state.scoring().registry.changes(name, 0).map(message).collect()
}
