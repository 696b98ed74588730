//! Models into the replicated registry, and from one state of it to the next.

use crate::Scoring;
use registry::{By, Compared, Digests, Error, Gates, Push, Verdict};
use schema::{At, Changes, Refusal, words};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;

// Stored by position: new ones go to the end.
words! { ModelAction {
    Approve "approve", Activate "activate", Retire "retire", Rollback "rollback", Kill "kill", Revive "revive",
    Shadow "shadow", Canary "canary",
} }

/// A package whose bytes a quorum of nodes holds and that whoever took it has validated.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ModelRecord {
    pub name: String,
    pub version: String,
    pub digests: Digests,
    /// The content address of the package.
    pub blob: [u8; 32],
    pub size_bytes: u64,
    pub format: String,
    pub entity: String,
    pub view: String,
    pub features: Vec<String>,
    pub author: String,
    #[serde(default, with = "schema::added")]
    pub detector: Option<Detector>,
}

/// What the state needs of a manifest's `[alert]` that asks first or replaces rules.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Detector {
    /// The kind of its cases.
    pub kind: String,
    /// A finding with a lower score only asks the resident.
    pub ring_score: f64,
    pub replaces_rules: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ModelPush {
    pub record: ModelRecord,
    /// What its manifest asks for before it is promoted.
    pub gates: Gates,
    #[serde(skip)]
    pub pinned_view: Option<crate::PinnedView>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ModelReport {
    pub name: String,
    pub version: String,
    /// What was validated; a word on earlier content under the same version counts for nothing.
    pub blob: [u8; 32],
    pub node: u64,
    pub verdict: Verdict,
    /// The voters, as the node that reports knows them.
    pub voters: BTreeSet<u64>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ModelStep {
    pub name: String,
    pub version: String,
    pub action: ModelAction,
    pub actor: String,
    pub reason: String,
    /// Percent, of shadow and canary.
    pub share: u8,
    /// Through closed gates.
    pub forced: bool,
    /// By the configuration of the node that took it.
    pub four_eyes: bool,
    pub gates: Gates,
}

impl Scoring {
    pub fn model(&self, name: &str, version: &str) -> Option<&ModelRecord> {
        self.models.get(&(name.to_owned(), version.to_owned())).map(Arc::as_ref)
    }

    pub fn detector(&self, name: &str, version: &str) -> Option<&Detector> {
        self.model(name, version)?.detector.as_ref()
    }

    pub fn push_model(
        &mut self,
        at: At,
        push: ModelPush,
        changes: &mut Changes,
    ) -> Result<(), Refusal> {
        self.check_cycle(&push)?;
        self.take_in(at, push, changes).map(drop).map_err(|error| refuse(&error))
    }

    fn take_in(&mut self, at: At, push: ModelPush, changes: &mut Changes) -> Result<bool, Error> {
        let bound = self.views.for_push(&push).map(|view| view.version());
        let ModelPush { record, gates, pinned_view } = push;
        let (name, version) = (record.name.clone(), record.version.clone());
        let push = Push {
            version: version.clone(),
            digests: record.digests.clone(),
            size_bytes: record.size_bytes,
            author: record.author.clone(),
            gates,
        };
        let before = self.registry.changes_total(&name);
        let by =
            By { actor: "", reason: "", forced: false, now_us: at.time_us, log_index: at.index };
        let reporters = self.reporters(&name, &version);
        let old_tags = self.registry.version(&name, &version).map_or_default(|it| it.tags.clone());
        let is_new = self.registry.register(&name, push, &by)?;
        if is_new {
            let refused =
                self.models.insert((name.clone(), version.clone()), Arc::new(record.clone()));
            if let Some(bound) = bound {
                self.bind_view(&record, bound, changes);
            }
            if let Some(pinned) = pinned_view.filter(|it| it.is_new) {
                self.views.wait_for_model(&record.view, pinned.version);
            }
            // They described the refused package that had this version.
            for key in old_tags.keys() {
                crate::labels::write("model_tag", &[&name, &version, key], "", changes);
            }
            if refused.is_some() {
                self.write_views(changes);
                self.write_validations(&name, &version, reporters, changes);
            }
            self.write_changes(at, &name, before, changes);
        }
        Ok(is_new)
    }

    pub fn report_model(
        &mut self,
        at: At,
        report: ModelReport,
        changes: &mut Changes,
    ) -> Result<(), Refusal> {
        let ModelReport { name, version, blob, node, verdict, voters } = report;
        if self.model(&name, &version).is_none_or(|record| record.blob != blob) {
            return Ok(());
        }
        let before = self.registry.changes_total(&name);
        let by = hearth(at);
        let mut reporters = self.reporters(&name, &version);
        reporters.insert(node);
        if let Err(error) = self.registry.report(&name, &version, (node, verdict), voters, &by) {
            return Err(refuse(&error));
        }
        self.write_validations(&name, &version, reporters, changes);
        self.write_changes(at, &name, before, changes);
        Ok(())
    }

    /// Versions that wait for nodes which stay silent.
    pub fn settle_models(&mut self, at: At, changes: &mut Changes) {
        let waiting: BTreeSet<String> =
            self.registry.pending().map(|(name, _)| name.clone()).collect();
        if waiting.is_empty() {
            return;
        }
        let before: Vec<(String, u64)> = waiting
            .into_iter()
            .map(|name| {
                let total = self.registry.changes_total(&name);
                (name, total)
            })
            .collect();
        let by = hearth(at);
        self.registry.settle(&by);
        for (name, before) in before {
            self.write_changes(at, &name, before, changes);
        }
    }

    pub fn step_model(
        &mut self,
        at: At,
        step: &ModelStep,
        notes_every_revival: bool,
        changes: &mut Changes,
    ) -> Result<(), Refusal> {
        let ModelStep { name, version, action, actor, reason, share, forced, four_eyes, gates } =
            step;
        if *forced && reason.trim().is_empty() {
            return Err(refuse(&Error::Invalid("--force needs a written --reason".to_owned())));
        }
        let by = By { actor, reason, forced: *forced, now_us: at.time_us, log_index: at.index };
        if let Err(error) = self.check_kind(step) {
            return Err(refuse(&error));
        }
        let before = self.registry.changes_total(name);
        let registry = &mut self.registry;
        let outcome = match action {
            ModelAction::Approve => registry.approve(name, version, *four_eyes, &by),
            ModelAction::Shadow => registry.shadow(name, version, *share, &by),
            ModelAction::Canary => registry.canary(name, version, (*share, gates), &by),
            ModelAction::Activate => registry.activate(name, version, gates, &by),
            ModelAction::Retire => registry.retire(name, version, &by),
            ModelAction::Rollback => registry.rollback(name, &by).map(drop),
            ModelAction::Kill => registry.kill(name, &by),
            ModelAction::Revive if notes_every_revival => registry.revive_and_note(name, &by),
            ModelAction::Revive => registry.revive(name, &by),
        };
        self.write_changes(at, name, before, changes);
        self.release_purposes(at, name, actor, changes);
        if outcome.is_ok() && *action == ModelAction::Activate {
            self.activate_packaged_view(at, step, changes);
        }
        outcome.map_err(|error| refuse(&error))
    }

    /// What stands beside the active version has to be about the same entities.
    fn check_kind(&self, step: &ModelStep) -> Result<(), Error> {
        let ModelStep { name, version, action, share, .. } = step;
        if !matches!(action, ModelAction::Shadow | ModelAction::Canary) || *share == 0 {
            return Ok(());
        }
        let active = self.registry.active(name).map(|active| active.version.as_str());
        let active = active.and_then(|active| self.model(name, active));
        let (Some(active), Some(own)) = (active, self.model(name, version)) else { return Ok(()) };
        if active.entity == own.entity {
            return Ok(());
        }
        let word =
            |entity: &str| if entity.is_empty() { "none".to_owned() } else { entity.to_owned() };
        Err(Error::Illegal(format!(
            "model {name} {version} is about entity {}, the active version {} about {}: they cannot stand beside each other",
            word(&own.entity),
            active.version,
            word(&active.entity)
        )))
    }

    pub fn compare_model(
        &mut self,
        (name, version): (&str, &str),
        compared: &Compared,
        changes: &mut Changes,
    ) -> Result<(), Refusal> {
        if let Err(error) = self.registry.compare(name, version, compared) {
            return Err(refuse(&error));
        }
        self.write_shadow(name, version, changes);
        Ok(())
    }
}

/// By the cluster itself.
fn hearth(at: At) -> By<'static> {
    By { actor: "hearth", reason: "", forced: false, now_us: at.time_us, log_index: at.index }
}

fn refuse(error: &Error) -> Refusal {
    let said = error.to_string();
    match error {
        Error::NotFound(_) | Error::UnknownVersion(_) => Refusal::not_found(said),
        Error::Illegal(_) => Refusal::precondition(said),
        Error::Gate(cause) => {
            Refusal::precondition(crate::messages::model_gate_closed(cause, "let it run in shadow"))
        }
        Error::Limit(_) => Refusal::exhausted(said),
        _ => Refusal::invalid(said),
    }
}
