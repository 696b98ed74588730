//! One detector of stillness for each home: a model while it scores the home, and otherwise the rules.

use crate::State;
use registry::{Outcome, UNKNOWN_BAND};
use rules::{Spot, Verdict, What};
use schema::calendar::HOUR_US;

/// After so long a silence without a case, a model is no longer believed to be watching.
const TRUSTED_US: i64 = 36 * HOUR_US;

/// Whether a rule's finding is left to a model. The rule then makes it again later.
pub(crate) fn yields_to_model(state: &mut State, verdict: &Verdict) -> bool {
    let (Spot::Place(place), What::Fire { event_us: since_us, devices, .. }) =
        (&verdict.spot, &verdict.what)
    else {
        return false;
    };
    // A device's own alarm rests on that device, and a rule over silence on none.
    let Some(home) = place.as_home().filter(|_| devices.is_empty()) else { return false };
    let dwelling = place.name(state.directory());
    let yields =
        is_scored(state, dwelling, &verdict.alert, *since_us) && !has_muted_sensor(state, dwelling);
    if yields {
        rules::yield_stillness(&mut state.monitor.conditions, home, &verdict.alert);
    }
    yields
}

/// A model takes a flapping sensor for movement, and the rules do not.
fn has_muted_sensor(state: &State, dwelling: &str) -> bool {
    let is_muted = |slot| rules::has_muted_movement(&state.monitor.conditions, slot);
    let homes = state.homes();
    homes.devices_of_dwelling(dwelling).filter_map(|it| state.directory().slot_of(it)).any(is_muted)
}

fn is_scored(state: &State, dwelling: &str, kind: &str, since_us: i64) -> bool {
    let (scoring, alerts) = (&state.scoring, &state.cases.alerts);
    let closed =
        alerts.closed_last_at(kind, dwelling).filter(|it| it.closed_as != cases::WITHDRAWN);
    let closed_us = closed.map(|it| it.closed_us).filter(|it| *it > since_us);
    let is_long = state.clock_us - closed_us.unwrap_or(since_us) > TRUSTED_US;
    let is_scored_by = |name: &str| {
        let (route, latest) =
            (scoring.registry.route(name).ok()?, scoring.scores.latest(dwelling, name)?);
        let mut serving = [Some(route.active), route.canary].into_iter().flatten();
        let version = serving.find(|it| it.version == latest.version())?;
        let detector = scoring.detector(name, &version.version)?;
        // A version's first score opens no case, however high it is.
        let is_overdue = is_long || (closed_us.is_none() && latest.score() >= detector.ring_score);
        Some(
            detector.replaces_rules
                && detector.kind == kind
                && latest.band() != UNKNOWN_BAND
                && version.verdicts.values().all(|it| it.outcome == Outcome::Ready)
                && (!is_overdue || alerts.open_at(kind, dwelling).is_some()),
        )
    };
    scoring.registry.names().any(|name| is_scored_by(name) == Some(true))
}
