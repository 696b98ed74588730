//! Hides from callers the online features that may include a restricted person's body readings. Rules and models read
//! the store directly, so alarms are not affected.

use features::{FeatureDef, FeatureView, Source, Status};
use schema::{EntityKind, Subject, civil};
use state::State;
use std::collections::BTreeSet;
use std::sync::Arc;
use warehouse::FeatureRow;

/// The names of an entity's hidden features, with the expressions that read them.
pub(super) fn hidden_features<'a>(
    state: &State,
    view: &'a FeatureView,
    key: &str,
) -> BTreeSet<&'a str> {
    let mut hidden = BTreeSet::new();
    if !has_restricted_wearer(state, view.entity(), key) {
        return hidden;
    }
    loop {
        let count = hidden.len();
        for feature in view.definitions() {
            if reads_body(state, feature, &hidden) {
                hidden.insert(feature.name.as_str());
            }
        }
        if hidden.len() == count {
            return hidden;
        }
    }
}

/// Blanks the hidden features in a page of `feature_current`.
pub fn hide_restricted_features(state: &State, rows: &mut [FeatureRow]) {
    if !state.has_restrictions() {
        return;
    }
    for entity in rows.chunk_by_mut(|a, b| a.view == b.view && a.entity_key == b.entity_key) {
        let Some(view) = state.scoring().views.current(&entity[0].view) else { continue };
        let hidden = hidden_features(state, view, &entity[0].entity_key);
        for row in entity.iter_mut().filter(|row| hidden.contains(&*row.feature)) {
            row.value = None;
            row.text = None;
            row.event_time_us = None;
            row.status = Arc::from(Status::NotFound.as_str());
        }
    }
}

/// Whether a restricted person lives in a home, or may wear a device or one of the home's devices.
fn has_restricted_wearer(state: &State, kind: EntityKind, key: &str) -> bool {
    let is_shared =
        matches!(kind, EntityKind::Device | EntityKind::Dwelling | EntityKind::Household);
    if !(is_shared && state.has_restrictions()) {
        return false;
    }
    let mut people = state.entities().residents(kind, key);
    if kind == EntityKind::Dwelling {
        let devices = state.homes().devices_of_dwelling(key);
        people.extend(devices.filter_map(|it| state.rows().text("device", it, civil::WEARER)));
    }
    people.iter().any(|it| state.rows().is_restricted(it))
}

fn reads_body(state: &State, feature: &FeatureDef, hidden: &BTreeSet<&str>) -> bool {
    let kinds = state.features().kinds();
    let is_body =
        |name: &str| kinds.find(name).is_some_and(|it| kinds.subject(it) == Subject::Body);
    match &feature.source {
        // It reads every kind.
        Source::Window { kind: None, .. } => true,
        Source::Expression(expression) => {
            expression.names().iter().any(|name| hidden.contains(name.as_str()))
        }
        source => source.kinds().iter().any(|kind| is_body(kind.as_str())),
    }
}
