//! Warns of a view whose entities would get the events of another table's rows that have the same keys.

use features::{FeatureView, Source};
use schema::site::has_entity;
use state::State;

/// So many of the entities are looked for in the other tables.
const KEYS_TRIED: usize = 2_000;

pub(super) fn warning(state: &State, view: &FeatureView) -> Option<String> {
    let rows = state.rows();
    let (own, site) = (view.site_table()?, rows.site());
    let kind = view.definitions().iter().find_map(|feature| match &feature.source {
        _ if feature.selection.is_some() => None,
        Source::Window { kind: None, .. } => Some("any".to_owned()),
        source => source
            .kinds()
            .iter()
            .map(ToString::to_string)
            .find(|it| site.table_of_kind(it).is_none()),
    })?;
    let others =
        || site.tables.iter().filter(|it| it.name != own && it.why_no_entities().is_none());
    others().next()?;
    rows.site_keys_after(own, &mut Vec::new(), KEYS_TRIED).iter().find_map(|key| {
        let other = &others().find(|it| has_entity(rows, &it.name, key))?.name;
        Some(format!(
            "{own} and {other} have keys in common, and an event of the kind {kind} counts for both: \
             a kind named {own}__FIELD counts only for {own}"
        ))
    })
}
