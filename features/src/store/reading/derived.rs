//! Fills in the expressions of rows whose other features have been read.

use super::Override;
use crate::expressions::{ClockField, MISSING, finite};
use crate::views::clock::Clock;
use crate::views::plan::{ExpressionPlan, Input, Plan};
use crate::{FeatureRows, FeatureView, Status, Store};
use schema::calendar::MINUTE_US;

pub(super) struct Derivation<'a> {
    plan: &'a Plan,
    clock: Clock<'a>,
    as_of_us: i64,
    request: &'a [Option<f64>],
}

impl<'a> Derivation<'a> {
    pub(super) fn new(
        store: &'a Store,
        view: &'a FeatureView,
        as_of_us: i64,
        request: &'a [Option<f64>],
    ) -> Self {
        let plan = view.plan();
        let clock = Clock { cluster: &store.time_zone, utc_offset_h: plan.utc_offset_h };
        Self { plan, clock, as_of_us: as_of_us.max(store.now_us), request }
    }

    /// Applies the overrides to the last row, then evaluates the expressions that are not overridden themselves.
    pub(super) fn finish_last(&self, overrides: &[Override], rows: &mut FeatureRows) {
        let start = rows.values.len() - self.plan.blank.values.len();
        for Override { feature, value, payload } in overrides {
            let at = start + feature;
            rows.values[at] = value.unwrap_or(self.plan.blank.values[*feature]);
            rows.statuses[at] = value.map_or(Status::Default, |_| Status::Present);
            rows.event_times_us[at] = 0;
            match payload {
                Some(payload) => rows.payloads.insert(at, payload.clone()),
                None => rows.payloads.remove(&at),
            };
        }
        let mut stack = Vec::new();
        for expression in &self.plan.expressions {
            if overrides.iter().all(|given| given.feature != expression.feature) {
                self.evaluate::<1>(expression, rows, &[start], &mut stack);
            }
        }
    }

    /// Evaluates one expression in up to `N` rows, which begin at `starts`.
    pub(super) fn evaluate<const N: usize>(
        &self,
        plan: &ExpressionPlan,
        rows: &mut FeatureRows,
        starts: &[usize],
        stack: &mut Vec<[f64; N]>,
    ) {
        let len = rows.values.len();
        let (values, statuses, times_us) =
            (&mut rows.values[..len], &mut rows.statuses[..len], &mut rows.event_times_us[..len]);
        let results = plan.expression.evaluate(stack, |at| match plan.inputs[at] {
            Input::Feature(feature) => {
                let mut column = [MISSING; N];
                for (value, start) in column.iter_mut().zip(starts) {
                    if statuses[start + feature].is_found() {
                        *value = finite(values[start + feature].into());
                    }
                }
                column
            }
            Input::Request(at, default) => {
                [self.request.get(at).copied().flatten().or(default).map_or(MISSING, finite); N]
            }
            Input::Clock(field) => [self.clock_value(field); N],
        });
        // For each row, the newest time of its inputs and the set of their statuses.
        let mut inherited = [(0, 0); N];
        for input in &plan.inputs {
            let Input::Feature(feature) = *input else { continue };
            for ((at_us, seen), start) in inherited.iter_mut().zip(starts) {
                *at_us = times_us[start + feature].max(*at_us);
                *seen |= bit(statuses[start + feature]);
            }
        }
        for ((start, result), &(at_us, seen)) in starts.iter().zip(&results).zip(&inherited) {
            let (at, value) = (start + plan.feature, *result as f32);
            let is_partial = seen & (bit(Status::Partial) | bit(Status::Unheard)) != 0;
            if value.is_finite() {
                (values[at], times_us[at]) = (value, at_us);
                let is_stale = seen & bit(Status::Stale) != 0
                    || self.plan.is_stale(plan.feature, at_us, self.as_of_us);
                statuses[at] = match (is_stale, is_partial) {
                    (true, _) => Status::Stale,
                    (false, true) => Status::Partial,
                    (false, false) => Status::Present,
                };
            } else if is_partial {
                statuses[at] = Status::Unheard;
            }
        }
    }

    fn clock_value(&self, field: ClockField) -> f64 {
        let minute =
            self.as_of_us.div_euclid(MINUTE_US) + self.clock.offset_us(self.as_of_us) / MINUTE_US;
        match field {
            ClockField::Hour => minute.rem_euclid(24 * 60) as f64 / 60.0,
            // 1970 began on a Thursday.
            ClockField::Weekday => (minute.div_euclid(24 * 60) + 3).rem_euclid(7) as f64,
        }
    }
}

const fn bit(status: Status) -> u32 {
    1 << status as u32
}
