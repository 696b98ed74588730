//! Compares a cluster's models and rules with those that come with this program.

use crate::models::shipped;
use client::{Client, rules_client};
use models::{Manifest, Package, VIEW};
use proto::hearth::{Finding, GetRulesRequest, ModelVersion};
use rules::Rules;
use sha2::{Digest as _, Sha256};

/// The name of the rule set among the models.
pub(super) const RULES: &str = "rules";
pub(super) const CHECK: &str = "shipped";
const MANIFEST: &str = "manifest.toml";

/// A model, or the rule set.
pub(super) struct Item {
    pub(super) name: String,
    /// Empty if no version is.
    pub(super) in_use: String,
    pub(super) standing: Standing,
    pub(super) offer: Offer,
    /// What taking it brings, in a phrase.
    pub(super) content: String,
}

#[derive(PartialEq, Eq)]
pub(super) enum Standing {
    Current,
    /// What is in use came with an older program, and is unchanged.
    Outdated,
    Absent,
    /// The site has decided otherwise.
    Own(String),
    /// The same, and `--replace` does not overrule it.
    Barred(String),
}

pub(super) enum Offer {
    /// `held` is the package in the registry, once it was pushed.
    Model {
        package: Box<Package>,
        held: Option<Box<ModelVersion>>,
    },
    Rules(Box<Rules>),
}

impl Offer {
    pub(super) fn version(&self) -> String {
        match self {
            Self::Model { package, .. } => package.manifest().version.clone(),
            Self::Rules(rules) => rules.version.to_string(),
        }
    }
}

pub(super) async fn survey(client: &Client) -> anyhow::Result<Vec<Item>> {
    let mut items = Vec::new();
    let all = shipped::versions(client, "").await?;
    for packages in shipped::packages()? {
        let Some(name) = packages.last().map(|it| it.manifest().name.clone()) else { continue };
        let is_known = all.iter().any(|version| version.name == name);
        let versions = if is_known { shipped::versions(client, &name).await? } else { Vec::new() };
        let Some((newest, older)) = packages.split_last() else { continue };
        items.push(of_model(newest, older, &versions)?);
    }
    items.push(of_rules(client).await?);
    Ok(items)
}

/// Whether a version is this package. A folder that was pushed may have had other files beside the same model,
/// manifest and view.
fn is_package(version: &ModelVersion, package: &Package) -> bool {
    let has =
        |file: &str, text: &str| package.files().get(file).is_some_and(|it| it == text.as_bytes());
    version.version == package.manifest().version
        && schema::hex::encode(&version.model_sha256) == package.digests().model
        && (has(MANIFEST, &version.manifest_text) && has(VIEW, &version.view_text)
            || version.package_sha256 == Sha256::digest(package.to_bytes()).to_vec())
}

/// The package for a site that has given its number to a version of its own.
fn renumbered(package: &Package) -> anyhow::Result<Package> {
    let version = format!("{}-shipped", package.manifest().version);
    let manifest = Manifest { version, ..package.manifest().clone() };
    let mut files = package.files().clone();
    files.insert(MANIFEST.to_owned(), manifest.to_toml()?.into_bytes());
    Ok(Package::from_files(files)?)
}

fn is_older_shipped(version: &ModelVersion, older: &[Package]) -> bool {
    let sha256 = schema::hex::encode(&version.model_sha256);
    let manifest_sha256 = schema::hex::encode(&Sha256::digest(&version.manifest_text));
    let is_superseded = serving::shipped::SUPERSEDED.iter().any(|it| {
        let has_manifest = it.manifest_sha256 == manifest_sha256
            || version.version.strip_suffix("-shipped") == Some(it.version);
        it.name == version.name && it.model_sha256 == sha256 && has_manifest
    });
    is_superseded
        || serving::push_check::FIRST.contains(&(
            version.name.as_str(),
            version.version.as_str(),
            sha256.as_str(),
        ))
        || older.iter().any(|it| is_under_any_number(version, it))
}

fn is_under_any_number(version: &ModelVersion, package: &Package) -> bool {
    is_package(version, package) || renumbered(package).is_ok_and(|it| is_package(version, &it))
}

fn of_model(
    newest: &Package,
    older: &[Package],
    versions: &[ModelVersion],
) -> anyhow::Result<Item> {
    let Manifest { name, version, view, .. } = newest.manifest();
    let is_taken = versions.iter().any(|it| it.version == *version && !is_package(it, newest));
    let package = if is_taken { renumbered(newest)? } else { newest.clone() };
    let held = versions.iter().find(|it| is_package(it, &package));
    let active = versions.iter().find(|it| it.state == "active");
    let was_active = |held: &ModelVersion| {
        held.history.iter().any(|step| step.version == held.version && step.to == "active")
    };
    let state = held.map_or("", |it| it.state.as_str());
    let own = |why: &str| Standing::Own(why.to_owned());
    let standing = if versions.is_empty() {
        Standing::Absent
    } else if versions.iter().any(|it| !it.killed.is_empty()) {
        Standing::Barred("the model is switched off".to_owned())
    } else if state == "active" {
        Standing::Current
    } else if state == "retired" {
        Standing::Barred("the site has retired the shipped version".to_owned())
    } else if active.is_some_and(|it| !is_older_shipped(it, older)) {
        own("the active version is the site's own")
    } else if held.is_some_and(was_active) {
        own("the site has gone back from the shipped version")
    } else if state == "shadow" || versions.iter().any(|it| it.state == "canary") {
        own("a rollout is under way")
    } else if active.is_none() && versions.len() > usize::from(held.is_some()) {
        own("the site has no version active")
    } else {
        Standing::Outdated
    };
    Ok(Item {
        name: name.clone(),
        in_use: active.map_or_default(|it| it.version.clone()),
        standing,
        content: format!("the model with its view {view}"),
        offer: Offer::Model { package: Box::new(package), held: held.cloned().map(Box::new) },
    })
}

async fn of_rules(client: &Client) -> anyhow::Result<Item> {
    let asked = client.call(|channel| async move {
        rules_client(channel).get(GetRulesRequest { version: 0 }).await
    });
    let set = asked.await?.into_inner();
    let in_use = crate::alerts::rules::parse(&set)?;
    let mut built_in = Rules { version: in_use.version, ..Rules::default() };
    let (old, new) = (serde_json::to_value(&in_use)?, serde_json::to_value(&built_in)?);
    let sections =
        new.as_object().into_iter().flatten().filter(|(key, value)| old.get(key) != Some(value));
    let sections = sections.map(|(key, _)| key.as_str()).collect::<Vec<_>>().join(", ");
    let standing = if in_use == built_in {
        Standing::Current
    } else if set.log_index == 0 {
        Standing::Outdated
    } else {
        Standing::Own(format!("the site's own set differs in {sections}"))
    };
    built_in.version = in_use.version.saturating_add((standing != Standing::Current).into());
    Ok(Item {
        name: RULES.to_owned(),
        in_use: in_use.version.to_string(),
        standing,
        content: format!("the built-in set, which changes {sections}"),
        offer: Offer::Rules(Box::new(built_in)),
    })
}

/// What `hearth doctor` says. Only outdated models need attention: unedited rules follow the program by themselves.
pub(super) fn finding(items: &[Item]) -> Finding {
    const ADVICE: &str =
        "Run hearth cluster take-shipped; with --dry-run it says what it would do.";
    let list = |title: &str, fits: fn(&Standing) -> bool| {
        let name = |item: &Item| match item.offer {
            Offer::Model { .. } => format!("{} {}", item.name, item.offer.version()),
            Offer::Rules(_) => "the built-in rules".to_owned(),
        };
        let names: Vec<String> = items.iter().filter(|it| fits(&it.standing)).map(name).collect();
        (!names.is_empty()).then(|| format!("{title}: {}", names.join(", ")))
    };
    let parts = [
        list("better versions are shipped", |it| *it == Standing::Outdated),
        list("shipped, but the site has chosen otherwise", |it| {
            matches!(it, Standing::Own(_) | Standing::Barred(_))
        }),
        list("shipped, but not used", |it| *it == Standing::Absent),
    ];
    let summary = parts.into_iter().flatten().collect::<Vec<_>>().join("; ");
    if summary.is_empty() {
        Finding::ok(CHECK, "the newest shipped models and rules are in use")
    } else if items.iter().any(|it| it.standing == Standing::Outdated && it.name != RULES) {
        Finding::warning(CHECK, summary, ADVICE)
    } else {
        Finding { advice: ADVICE.to_owned(), ..Finding::ok(CHECK, summary) }
    }
}
