//! The models that come with the program, pushed by a local cluster when it starts.

use client::rpc;
use client::{Client, ClientError, models_client};
use models::{Manifest, Package};
use proto::hearth::{
    ChangeModelRequest, ListModelsRequest, ModelChange, ModelVersion, PushRequest,
};
use serving::SHIPPED_AUTHOR as AUTHOR;
use serving::shipped::{CHALLENGER, Files, MODELS, SUPERSEDED, packed};
use sha2::{Digest as _, Sha256};
use std::time::Duration;

/// Bytes of a package in one message.
const CHUNK_BYTES: usize = 1 << 20;
/// A large file is tried in a process of its own before it is taken, also where the machine is busy.
const PUSHED_WITHIN: Duration = Duration::from_mins(2);
const READY_WITHIN: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(50);

/// Has the scorecard run beside the version that answers, unseen, and gives it.
pub(crate) async fn challenge(client: &Client) -> anyhow::Result<ModelVersion> {
    let pushed = push(client, &packed(CHALLENGER)?, AUTHOR).await?;
    if pushed.state == "validated" {
        change(client, &pushed, "approve", AUTHOR).await?;
    }
    change(client, &pushed, "shadow", AUTHOR).await?;
    Ok(pushed)
}

/// The packages of each model, the oldest first.
pub(crate) fn packages() -> anyhow::Result<Vec<Vec<Package>>> {
    let all = MODELS.iter().map(|versions| versions.iter().copied().map(packed).collect());
    Ok(all.collect::<Result<_, _>>()?)
}

/// The current version of the shipped model with this name, for which there is no file.
pub(crate) fn current(name: &str) -> anyhow::Result<Package> {
    let newest: Vec<_> = packages()?.into_iter().filter_map(|mut it| it.pop()).collect();
    let names = newest.iter().map(|it| it.manifest().name.as_str()).collect::<Vec<_>>().join(", ");
    let unknown =
        || anyhow::anyhow!("{name}: there is no such file; the shipped models are {names}");
    newest.into_iter().find(|it| it.manifest().name == name).ok_or_else(unknown)
}

/// The current version, if the package is an older shipped one.
pub(crate) fn superseded_by(package: &Package) -> anyhow::Result<Option<String>> {
    let digests = package.digests();
    Ok(packages()?.iter().find_map(|versions| {
        let (newest, older) = versions.split_last()?;
        let Manifest { name, version, .. } = newest.manifest();
        let is_former = SUPERSEDED.iter().any(|it| {
            it.name == name
                && it.version == package.manifest().version
                && it.model_sha256 == digests.model
        });
        (is_former || older.iter().any(|it| it.digests() == digests)).then(|| version.clone())
    }))
}

/// Pushes and approves every model that comes along, and activates it where nobody has decided what is to
/// answer: a newer one takes the place of the one that came with an older program.
pub(crate) async fn push_all(client: &Client) -> anyhow::Result<()> {
    let installs = MODELS.iter().map(|versions| install(client, versions));
    futures::future::join_all(installs).await.into_iter().collect()
}

async fn install(client: &Client, versions: &[Files]) -> anyhow::Result<()> {
    // All are pushed first, so that no older version is active for long enough to be loaded.
    let mut all = Vec::new();
    for (at, files) in versions.iter().enumerate() {
        let package = packed(files)?;
        match push_unless_approved(client, &package).await {
            Ok(pushed) => all.push((at, pushed)),
            // An upgrade is not finished yet, or the site has taken the name.
            Err(error) if matches!(error.downcast_ref(), Some(ClientError::Refused(_))) => {
                let Manifest { name, version, .. } = package.manifest();
                eprintln!("hearth: the shipped model {name} {version} is not served: {error}");
            }
            Err(error) => return Err(error),
        }
    }
    for (at, pushed) in &all {
        let (state, is_newest) = (pushed.state.as_str(), at + 1 == versions.len());
        if state == "validated" {
            change(client, pushed, "approve", AUTHOR).await?;
        }
        // An older version is active once, so that a rollback returns to it.
        if state == "validated" || (state == "approved" && is_newest) {
            match decided(client, &pushed.name).await? {
                None => change(client, pushed, "activate", AUTHOR).await?,
                Some(who) => eprintln!(
                    "hearth: {} {} is there; what answers stays as {who} has left it: `hearth model activate {} {}`",
                    pushed.name, pushed.version, pushed.name, pushed.version
                ),
            }
        }
    }
    for (_, pushed) in &all {
        if !matches!(pushed.state.as_str(), "retired" | "refused") {
            wait_ready(client, pushed).await?;
        }
    }
    Ok(())
}

/// A push validates the package anew, which would be most of the time of a restart.
async fn push_unless_approved(client: &Client, package: &Package) -> anyhow::Result<ModelVersion> {
    let digest = Sha256::digest(package.to_bytes()).to_vec();
    let (Manifest { name, version, .. }, model) = (package.manifest(), package.digests().model);
    // An earlier program may have pushed the version with another card.
    let is_same = |it: &ModelVersion| {
        it.package_sha256 == digest
            || (it.author == AUTHOR
                && (&it.name, &it.version) == (name, version)
                && schema::hex::encode(&it.model_sha256) == model)
    };
    let known = versions(client, "").await?.into_iter().find(is_same);
    match known.filter(|it| matches!(it.state.as_str(), "approved" | "active")) {
        Some(known) => Ok(known),
        None => push(client, package, AUTHOR).await,
    }
}

/// Who has last decided which version of a model answers, where that was somebody else than this program.
async fn decided(client: &Client, name: &str) -> anyhow::Result<Option<String>> {
    const DECISIONS: [&str; 6] = ["activate", "canary", "shadow", "rollback", "retire", "kill"];
    let listed = versions(client, name).await?;
    // The history is the model's, and each of its versions tells it.
    let history = listed.into_iter().next().map_or_default(|model| model.history);
    let is_decision =
        |step: &ModelChange| step.actor != AUTHOR && DECISIONS.contains(&step.action.as_str());
    Ok(history.into_iter().rev().find(is_decision).map(|step| step.actor))
}

/// The versions of a model in detail; without a name, those of all models in brief.
pub(crate) async fn versions(client: &Client, name: &str) -> anyhow::Result<Vec<ModelVersion>> {
    let request =
        ListModelsRequest { name: name.to_owned(), detail: !name.is_empty(), ..Default::default() };
    let listed = rpc!(client, models_client.list(request)).await?;
    Ok(listed.models)
}

pub(crate) async fn push(
    client: &Client,
    package: &Package,
    author: &str,
) -> anyhow::Result<ModelVersion> {
    send(client, package, PushRequest { author: author.to_owned(), ..PushRequest::default() }).await
}

/// Sends a package in parts, each with the other fields of `head`.
pub(super) async fn send(
    client: &Client,
    package: &Package,
    head: PushRequest,
) -> anyhow::Result<ModelVersion> {
    let part = |chunk: &[u8]| PushRequest { chunk: chunk.to_vec(), ..head.clone() };
    let parts: Vec<_> = package.to_bytes().chunks(CHUNK_BYTES).map(part).collect();
    let pushed =
        client
            .call_within(PUSHED_WITHIN, |channel| {
                let parts = parts.clone();
                async move {
                    Ok(models_client(channel).push(tokio_stream::iter(parts)).await?.into_inner())
                }
            })
            .await?;
    Ok(pushed)
}

pub(crate) async fn change(
    client: &Client,
    model: &ModelVersion,
    action: &str,
    actor: &str,
) -> anyhow::Result<()> {
    super::model::change(client, &step(model, action, actor)).await.map(drop)
}

pub(crate) fn step(model: &ModelVersion, action: &str, actor: &str) -> ChangeModelRequest {
    ChangeModelRequest {
        name: model.name.clone(),
        version: model.version.clone(),
        action: action.to_owned(),
        actor: actor.to_owned(),
        // Everybody, in the one step that has a share.
        share: if action == "shadow" { 100 } else { 0 },
        ..ChangeModelRequest::default()
    }
}

/// Waits until every node has the model ready.
async fn wait_ready(client: &Client, model: &ModelVersion) -> anyhow::Result<()> {
    let begun = tokio::time::Instant::now();
    for node in client.each() {
        loop {
            let request = ListModelsRequest { name: model.name.clone(), ..Default::default() };
            let listed = rpc!(node, models_client.list(request));
            let known = listed.await.map_or_default(|answer| answer.models);
            let own = known.iter().find(|each| each.version == model.version);
            match own {
                Some(own) if own.ready => break,
                _ if begun.elapsed() < READY_WITHIN => tokio::time::sleep(PAUSE).await,
                Some(own) => {
                    anyhow::bail!("model {} {} is not ready: {}", own.name, own.version, own.reason)
                }
                None => {
                    anyhow::bail!("model {} {} is not known everywhere", model.name, model.version)
                }
            }
        }
    }
    Ok(())
}
