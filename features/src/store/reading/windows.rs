//! Reads the features of a view that aggregate readings.

use super::Row;
use crate::aggregates::statistic::{statistic, untiered};
use crate::store::demands::Demand;
use crate::views::plan::SeriesPlan;
use crate::windows::bundle::TopicFilter;
use crate::windows::series::Head;
use crate::{Aggregate, FeatureView, Part, Series, Source, Store, Summary, Topic, Window};
use schema::EntityKind;
use schema::calendar::MINUTE_US;

impl Store {
    /// By definition of a view: from when on every reading is in it; 0 where all ever were, or where it is not
    /// of readings. Before that, its windows say [`crate::Status::Partial`].
    pub fn since_us(&self, view: &FeatureView) -> Vec<i64> {
        let since_us = |source: &Source| {
            let Source::Window { kind, aggregate, window, filter, .. } = source else { return 0 };
            let topic = Topic::named(kind.as_ref(), &self.kinds);
            let Some(topic) = topic.and_then(|it| self.demands.topic(view.entity(), it, *filter))
            else {
                return 0;
            };
            let place = (view.entity(), topic, aggregate.part_in(*window));
            let Some(demand) = self.demands.get(place) else { return 0 };
            aggregate.tier_in(*window).map_or(demand.since_us, |window| {
                let reach = &demand.reach;
                let since_min = if aggregate.needs_values() {
                    reach.seen_since_min(window)
                } else {
                    reach.since_min(window)
                };
                since_min.saturating_mul(MINUTE_US)
            })
        };
        view.definitions().iter().map(|feature| since_us(&feature.source).max(0)).collect()
    }

    pub(super) fn read_series(
        &self,
        of: (EntityKind, usize),
        plan: &SeriesPlan,
        topics: &TopicFilter,
        row: &mut Row<'_>,
    ) {
        let as_of_us = row.as_of_us;
        let Some(topic) = Topic::named(plan.kind.as_ref(), &self.kinds) else { return };
        let Some(values) = self.demands.get((of.0, topic, Part::Values)) else { return };
        if !topics.may_have(topic) {
            return Self::read_nothing(plan, values.since_us, row);
        }
        let series = self.series_at(of, (topic, Part::Values), values, as_of_us);
        // A silent sensor counts 0; a sensor that never spoke is not there, and says nothing.
        let Some((series, last)) =
            series.and_then(|series| series.last().map(|last| (series, last)))
        else {
            Self::read_nothing(plan, values.since_us, row);
            return;
        };
        // With a filter, the sensor's newest reading still dates the values.
        let Some(topic) = self.demands.topic(of.0, topic, plan.filter) else { return };
        let demand = |part| self.demands.get((of.0, topic, part));
        if plan.filter.is_none() {
            read_values(plan, (&series, values), last.at_us, row);
        } else if let Some(values) = demand(Part::Values) {
            let place = (topic, Part::Values);
            let passed = self
                .series_at(of, place, values, as_of_us)
                .unwrap_or_else(|| Series::new(Head::new(place, 0)));
            read_values(plan, (&passed, values), last.at_us, row);
        }
        for &(feature, aggregate, window) in &plan.untiered {
            let place = (topic, aggregate.part_in(window));
            let Some(demand) = demand(place.1) else { continue };
            let start_us = oldest_us(aggregate, window, row);
            let series = self
                .series_at(of, place, demand, as_of_us)
                .unwrap_or_else(|| Series::new(Head::new(place, 0)));
            let value = untiered(&series, aggregate, start_us, as_of_us);
            row.put_of(feature, value, last.at_us, start_us < demand.since_us);
        }
        let mut rhythm = None;
        for part in &plan.parts {
            let Some(demand) = demand(part.part) else { continue };
            if demand.reach.deepest() < Some(part.window) {
                continue;
            }
            let start_us = row.edges.start_us(part.window);
            let is_partial = demand.reach.is_partial(part.window, start_us);
            let place = (topic, part.part);
            let series = self.series_at(of, place, demand, as_of_us);
            let value = statistic(series.as_ref(), part, as_of_us, row.clock, &mut rhythm);
            row.put_of(part.feature, value, last.at_us, is_partial);
        }
    }

    /// Nothing was read since the newest reading is kept: where a window began before, there may have been
    /// some. That its tiles are kept for less long is no matter.
    fn read_nothing(plan: &SeriesPlan, since_us: i64, row: &mut Row<'_>) {
        if since_us == i64::MIN {
            return;
        }
        let parts = plan.parts.iter().map(|part| (part.feature, part.aggregate, Some(part.window)));
        let windows = plan.windows.iter().flat_map(|(window, features)| {
            features.iter().map(move |(feature, aggregate)| (*feature, *aggregate, *window))
        });
        for (feature, aggregate, window) in
            windows.chain(parts).chain(plan.untiered.iter().copied())
        {
            let start_us = oldest_us(aggregate, window, row);
            row.put_of(feature, None, 0, start_us < since_us);
        }
    }
}

/// The time of the oldest reading that a feature sees.
fn oldest_us(aggregate: Aggregate, window: Option<Window>, row: &Row<'_>) -> i64 {
    match aggregate {
        Aggregate::Decayed(_, half_life) => half_life.start_us(row.as_of_us),
        _ => window.map_or(i64::MIN, |window| row.edges.start_us(window)),
    }
}

#[inline]
fn read_values(
    plan: &SeriesPlan,
    (series, values): (&Series<'_>, &Demand),
    event_us: i64,
    row: &mut Row<'_>,
) {
    let (last, as_of_us) = (series.head.last, row.as_of_us);
    // Windows stand in the order of their lengths, so one walk over the tiles serves all.
    let mut walk = series.walk();
    for (window, features) in &plan.windows {
        let Some(window) = *window else {
            for (feature, aggregate) in features {
                let value = series.life().value(*aggregate, event_us, as_of_us);
                let is_partial = if aggregate.needs_tiles() {
                    values.since_us != i64::MIN
                } else {
                    last.at_us < values.since_us
                };
                row.put_of(*feature, value, event_us, is_partial);
            }
            continue;
        };
        let start_us = row.edges.start_us(window);
        let is_partial = values.reach.is_partial(window, start_us);
        let is_kept = window.has_hop_of_tier() && values.reach.deepest() >= Some(window);
        let summary = if is_kept {
            walk.down_to(start_us)
        } else {
            // Only the newest reading is asked for.
            let last = series.last().filter(|last| last.at_us >= start_us);
            Summary { last, ..Summary::default() }
        };
        for (feature, aggregate) in features {
            let needs_tiles = aggregate.needs_tiles();
            let value = summary.value(*aggregate, start_us, as_of_us);
            let is_known = !values.reach.counts_only() || !aggregate.needs_values();
            let value = value.filter(|_| is_known && is_kept || !needs_tiles);
            let is_partial = if needs_tiles {
                is_partial || (summary.unseen > 0 && aggregate.needs_values())
            } else {
                // What came before this was kept may be newer than what came late since.
                last.at_us.max(start_us) < values.since_us
            };
            row.put_of(*feature, value, event_us, is_partial);
        }
    }
}
