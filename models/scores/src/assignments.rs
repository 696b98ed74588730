//! Which model feeds each purpose of the bureau's reports, portraits and lists.

use crate::{NewestScore, Scoring};
use schema::table::Cell;
use schema::{At, Changes, EntityKind, Refusal, words};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

// Stored by position: new ones go to the end.
words! { Purpose {
    FallRisk "fall_risk", HomeHazard "home_hazard", SubsidyApproval "subsidy_approval",
    SubsidyTriage "subsidy_triage", Activity "activity", Satisfaction "satisfaction",
} }

impl Purpose {
    /// The band by which its lists select.
    pub fn band(self) -> Option<&'static str> {
        match self {
            Self::FallRisk => Some("high"),
            Self::SubsidyApproval => Some("fast_track"),
            Self::Satisfaction => Some("poor"),
            Self::HomeHazard | Self::SubsidyTriage | Self::Activity => None,
        }
    }

    fn entity(self) -> EntityKind {
        match self {
            Self::FallRisk | Self::SubsidyTriage => EntityKind::Resident,
            Self::HomeHazard => EntityKind::Dwelling,
            Self::SubsidyApproval => EntityKind::Application,
            Self::Activity => EntityKind::Organisation,
            Self::Satisfaction => EntityKind::ServiceRecord,
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assignments {
    models: BTreeMap<Purpose, String>,
    /// The number of rows in the table `model_assignment`.
    changes: i64,
}

impl Assignments {
    fn set(
        &mut self,
        at: At,
        purpose: Purpose,
        [model, actor, reason]: [&str; 3],
        changes: &mut Changes,
    ) {
        self.models.insert(purpose, model.to_owned());
        self.changes += 1;
        let [purpose, model, actor, reason] =
            [purpose.as_str(), model, actor, reason].map(Cell::text);
        let (from, index) = (Cell::Time(at.time_us), Cell::Int(at.index as i64));
        changes.append(
            "model_assignment",
            [Cell::Int(self.changes), purpose, model, from, actor, reason, index],
        );
    }
}

impl Scoring {
    /// The model of a purpose; without an assignment, the model of its name.
    pub fn assigned(&self, purpose: Purpose) -> &str {
        self.assignments.models.get(&purpose).map_or(purpose.as_str(), String::as_str)
    }

    /// The model that a name stands for, which is that of a purpose or of the model itself.
    pub fn model_for<'a>(&'a self, name: &'a str) -> &'a str {
        Purpose::parse(name).map_or(name, |purpose| self.assigned(purpose))
    }

    pub fn purposes_of(&self, model: &str) -> impl Iterator<Item = Purpose> {
        let all = Purpose::WORDS.iter().filter_map(|word| Purpose::parse(word));
        all.filter(move |purpose| self.assigned(*purpose) == model)
    }

    /// The scores of a portrait: those of assigned models first, and none of a model that was replaced or retired.
    pub fn shown_scores<'a>(&'a self, kind: EntityKind, entity: &'a str) -> Vec<NewestScore<'a>> {
        let is_unassigned = |model: &str| self.purposes_of(model).next().is_none();
        let is_extra =
            |model: &str| Purpose::parse(model).is_none() && self.registry.active(model).is_some();
        let mut shown: Vec<_> = if kind == EntityKind::Resident {
            self.scores.of(entity).collect()
        } else {
            self.scores.all.iter().flat_map(|all| all.of_entity(kind, entity)).collect()
        };
        shown.retain(|it| !is_unassigned(it.model()) || is_extra(it.model()));
        shown.sort_by_key(|score| is_unassigned(score.model()));
        shown
    }

    fn can_feed(&self, purpose: Purpose, model: &str) -> bool {
        let active = self.registry.active(model).and_then(|it| self.model(model, &it.version));
        active.is_some_and(|record| record.entity == purpose.entity().as_str())
    }

    /// `texts` are the model, the actor and the reason.
    pub fn assign(
        &mut self,
        at: At,
        purpose: Purpose,
        texts: [&str; 3],
        changes: &mut Changes,
    ) -> Result<(), Refusal> {
        let (model, name) = (texts[0], purpose.as_str());
        if model != name && !self.can_feed(purpose, model) {
            return Err(Refusal::precondition(format!(
                "{name} needs an active model with a view of the entity {}, and {model:.64} is none",
                purpose.entity()
            )));
        }
        if self.assigned(purpose) != model {
            self.assignments.set(at, purpose, texts, changes);
        }
        Ok(())
    }

    /// Returns the purposes that a model can no longer feed to the models of their names.
    pub(crate) fn release_purposes(
        &mut self,
        at: At,
        model: &str,
        actor: &str,
        changes: &mut Changes,
    ) {
        let lost =
            self.purposes_of(model).filter(|it| it.as_str() != model && !self.can_feed(*it, model));
        for purpose in lost.collect::<Vec<_>>() {
            let reason = format!("{model} has no active version for this purpose");
            self.assignments.set(at, purpose, [purpose.as_str(), actor, &reason], changes);
        }
    }

    /// Below level 17 every model of residents whose name began with `fall` fed the fall risk. The one that was
    /// activated last keeps it.
    pub fn seed_assignments(&mut self, at: At, changes: &mut Changes) {
        if self.assignments.changes > 0 {
            return;
        }
        let (purpose, registry) = (Purpose::FallRisk, &self.registry);
        let feeding = registry.names().filter(|it| {
            it.starts_with("fall") && registry.killed(it).is_none() && self.can_feed(purpose, it)
        });
        let newest = feeding.max_by_key(|name| registry.active(name).map(|it| it.changed_us));
        let model = newest.map_or(purpose.as_str(), AsRef::as_ref).to_owned();
        self.assignments.set(At { time_us: 0, ..at }, purpose, [&model, "hearth", ""], changes);
    }
}
