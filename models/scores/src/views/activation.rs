//! What a view's name means changes only when somebody activates another version.

use super::Views;
use crate::{ModelStep, Scoring, messages};
use schema::table::Cell;
use schema::{At, Changes, Refusal};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stage {
    /// The first version of its name, or an activated one. The newest of these is current.
    #[default]
    Released,
    Waiting,
    /// It came in a model's package, and is activated with a model that reads it.
    WaitingForModel,
    /// An older version was activated after it.
    RolledBack,
}

impl Stage {
    pub fn is_waiting(self) -> bool {
        matches!(self, Self::Waiting | Self::WaitingForModel)
    }
}

/// The version of its view that a model's package contains, if that is not what the name would give.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PinnedView {
    pub version: u32,
    /// The cluster did not have it before this package.
    pub is_new: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ViewActivation {
    pub name: String,
    pub version: u32,
    pub actor: String,
    pub reason: String,
    /// By the configuration of the node that took it.
    pub four_eyes: bool,
}

impl Views {
    fn set_stage(&mut self, name: &str, version: u32, stage: Stage) {
        if let Some(known) = self.all.get_mut(&(name.to_owned(), version)) {
            Arc::make_mut(known).record.stage = stage;
        }
    }

    pub(crate) fn wait_for_model(&mut self, name: &str, version: u32) {
        if self.get(name, version).is_some_and(|known| known.record.stage == Stage::Waiting) {
            self.set_stage(name, version, Stage::WaitingForModel);
        }
    }
}

impl Scoring {
    /// Makes a version current. Going back to one that was current before needs no second person.
    pub fn activate_view(
        &mut self,
        at: At,
        ViewActivation { name, version, actor, reason, four_eyes }: &ViewActivation,
        changes: &mut Changes,
    ) -> Result<(), Refusal> {
        let views = &mut self.views;
        let Some(known) = views.get(name, *version).filter(|it| !it.record.retired) else {
            let unknown = messages::view_version_unknown(format!("{name:.64}"), *version);
            return Err(Refusal::not_found(unknown));
        };
        if views.is_current(&known.view) {
            return Ok(());
        }
        if *four_eyes && known.record.stage.is_waiting() && known.record.author == *actor {
            let refusal = messages::view_needs_second_person(name, *version, actor);
            return Err(Refusal::precondition(refusal));
        }
        let released = views.released(name).map(|view| view.version());
        for newer in released.filter(|other| other > version).collect::<Vec<_>>() {
            views.set_stage(name, newer, Stage::RolledBack);
        }
        views.set_stage(name, *version, Stage::Released);
        views.activations += 1;
        let row = [
            Cell::Int(views.activations),
            Cell::text(name),
            Cell::Int(i64::from(*version)),
            Cell::text(actor),
            Cell::text(reason),
            Cell::Time(at.time_us),
            Cell::Int(at.index as i64),
        ];
        changes.append("view_activation", row);
        self.write_view(name, changes);
        Ok(())
    }

    /// After a model's activation: whoever approved the model has approved the view that came in a package.
    pub(crate) fn activate_packaged_view(
        &mut self,
        at: At,
        step: &ModelStep,
        changes: &mut Changes,
    ) {
        let Some(activation) = self.packaged_activation(step) else { return };
        // If the model's approver is the view's author, the view goes on waiting.
        let _ = self.activate_view(at, &activation, changes);
    }

    fn packaged_activation(&self, step: &ModelStep) -> Option<ViewActivation> {
        let name = &self.model(&step.name, &step.version)?.view;
        let version = self.views.of_model(name, &step.name, &step.version)?.version();
        let is_due = self.views.get(name, version)?.record.stage == Stage::WaitingForModel
            && self.views.current(name).is_none_or(|current| current.version() < version);
        let approver = &self.registry.version(&step.name, &step.version).ok()?.approver;
        is_due.then(|| ViewActivation {
            name: name.clone(),
            version,
            actor: approver.clone(),
            reason: format!("model {} {}", step.name, step.version),
            four_eyes: step.four_eyes,
        })
    }
}
