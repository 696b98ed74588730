//! The live features of every entity as rows: read from memory, no query.

use scores::ScoringState as _;
use state::State;
use std::sync::Arc;
use warehouse::FeatureRow;

/// Entities whose features are read while the state is held once.
const ENTITIES_PER_PAGE: usize = 500;

/// One page of `feature_current`: every current view over its entities, those that have readings and
/// those that only the registers know.
pub fn feature_page(state: &State, page: usize) -> Option<Vec<FeatureRow>> {
    let mut rows = Vec::new();
    let mut any = false;
    for view in state.scoring().views.all_current() {
        let (kind, name): (Arc<str>, Arc<str>) = (view.entity_name().into(), view.name().into());
        let names: Vec<Arc<str>> =
            view.features().iter().map(|feature| feature.name.as_str().into()).collect();
        let from = page * ENTITIES_PER_PAGE;
        let heard = state.features().entities(view.entity()).skip(from).take(ENTITIES_PER_PAGE);
        let told = state.rows().entity_keys(view.entity()).skip(from).take(ENTITIES_PER_PAGE);
        let own = view
            .site_table()
            .map(|it| state.rows().site_keys_after(it, &mut Vec::new(), from + ENTITIES_PER_PAGE));
        let keys: Vec<_> = match &own {
            Some(own) => own.iter().skip(from).map(|key| (key.as_str(), true)).collect(),
            None => heard.map(|key| (key, true)).chain(told.map(|key| (key, false))).collect(),
        };
        for (key, is_new) in keys {
            any = true;
            if !is_new && state.features().find(view.entity(), key).is_some() {
                continue;
            }
            if state.erasures().has_entity(view.entity(), key) {
                continue;
            }
            let vector = state.features().read(view, key, state.clock_us(), &state.inputs());
            let key: Arc<str> = key.into();
            for (at, feature) in names.iter().enumerate() {
                rows.push(FeatureRow {
                    entity_kind: Arc::clone(&kind),
                    entity_key: Arc::clone(&key),
                    view: Arc::clone(&name),
                    feature: Arc::clone(feature),
                    value: vector.values.get(at).map(|value| f64::from(*value)),
                    text: vector.payloads.get(&at).and_then(|each| each.as_text().map(Box::from)),
                    event_time_us: vector.event_times_us.get(at).copied().filter(|us| *us != 0),
                    status: vector.statuses.get(at).map_or("", |status| status.as_str()).into(),
                    known_us: state.clock_us(),
                    log_index: state.applied(),
                });
            }
        }
    }
    any.then_some(rows)
}

#[cfg(test)]
mod tests {
    use super::*;
    use schema::table::{Cell, encode_row};
    use schema::{At, EntityKind, Event, civil};
    use state::Command;
    use std::collections::BTreeMap;

    #[test]
    fn every_entity_is_listed_once_in_each_of_its_views() {
        const PEOPLE: usize = 2 * ENTITIES_PER_PAGE + 7;
        let mut state = State::new();
        let row = |table: &str, cells: &[&str]| {
            let mut row = vec![Cell::Null; civil::table(table).unwrap().columns.len()];
            for (cell, text) in row.iter_mut().zip(cells) {
                *cell = Cell::text(*text);
            }
            encode_row(&row).unwrap()
        };
        let people = (0..PEOPLE).map(|at| row("resident", &[&format!("r{at}")])).collect();
        let upsert = |table: &str, rows| Command::UpsertRows { table: table.to_owned(), rows };
        let event = Event {
            event_id: "e".to_owned(),
            device_id: "d".to_owned(),
            kind: "gas".to_owned(),
            event_time_us: 1_800_000_000_000_000,
            source: "gw".to_owned(),
            ..Event::default()
        };
        let commands = [
            upsert("resident", people),
            upsert("organisation", vec![row("organisation", &["o"])]),
            upsert("device", vec![row("device", &["d"])]),
            Command::IngestEvents { events: vec![event] },
        ];
        let at = At { index: 1, term: 1, time_us: 1_800_000_000_000_000 };
        state.apply(at, &commands.map(|command| command.encode())).unwrap();
        let mut counts: BTreeMap<(String, String), usize> = BTreeMap::new();
        let mut entities: BTreeMap<(String, String), usize> = BTreeMap::new();
        for row in (0..).map_while(|page| feature_page(&state, page)).flatten() {
            let first = &state.scoring().views.current(&row.view).unwrap().features()[0].name;
            if **first == *row.feature {
                *counts.entry((row.view.to_string(), row.entity_kind.to_string())).or_default() +=
                    1;
                *entities.entry((row.view.to_string(), row.entity_key.to_string())).or_default() +=
                    1;
            }
        }
        assert!(entities.values().all(|count| *count == 1));
        for view in state.scoring().views.all_current() {
            let want = match view.entity() {
                EntityKind::Resident => PEOPLE,
                EntityKind::Organisation | EntityKind::Device => 1,
                _ => 0,
            };
            let of = (view.name().to_owned(), view.entity_name().to_owned());
            assert_eq!(counts.get(&of).copied().unwrap_or(0), want, "{of:?}");
        }
    }
}
