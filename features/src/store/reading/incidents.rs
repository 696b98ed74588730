//! Reads the cases of an `incidents` feature.

use super::{Asked, Row};
use crate::aggregates::incidents::{self, Case};
use crate::aggregates::statistic::episodes;
use crate::views::plan::IncidentPlan;
use crate::{Part, Status, Store, Topic};
use schema::{EntityKind, Key};

/// The row holds the count of episodes already, which stands if there is no case.
pub(super) fn correct(
    store: &Store,
    (entity, slot): (EntityKind, Option<usize>),
    plan: &IncidentPlan,
    asked: &Asked<'_>,
    row: &mut Row<'_>,
) {
    let start_us = row.edges.start_us(plan.window);
    let query = plan.cases.query(Key::of(asked.key), asked.rows, (start_us, row.as_of_us));
    let found = query.map_or_default(|query| asked.rows.select(&query));
    let Some((raised_us, _)) = found.first() else { return };
    let cases: Vec<Case> = found.iter().filter_map(|(_, cells)| Case::of(cells)).collect();
    let series = Topic::named(plan.kind.as_ref(), &store.kinds).and_then(|topic| {
        let demand = store.demands.get((entity, topic, Part::Episodes))?;
        store.series_at((entity, slot?), (topic, Part::Episodes), demand, row.as_of_us)
    });
    let count = incidents::count(series.map_or_default(|it| episodes(&it, start_us)), &cases);
    let is_partial = matches!(row.statuses[plan.feature], Status::Partial | Status::Unheard);
    let at_us = row.event_times_us[plan.feature].max(*raised_us);
    row.put_of(plan.feature, Some(count as f64), at_us, is_partial);
}
