//! When a resident's next routine visit is due. `reports/catalogue/shared/owed.sql` is the same rule for all at once,
//! and `test_portrait_lists.py` holds the two equal.

use crate::row::{Row, date, text, time};
use state::State;
use warehouse::{NextAction, Portrait};

const TIERS: [(&str, i32); 4] = [("daily", 1), ("weekly", 7), ("monthly", 30), ("quarterly", 90)];

fn day_done(state: &State, visit: &Row) -> Option<i32> {
    time("visit", visit, "done_ts")
        .map(|it| state.zone().day(it) as i32)
        .filter(|day| *day <= state.today())
}

/// The same as `v_visit.met`. A department's unknown word may mean that nobody was there; staff who write their own
/// words have chosen them instead of `not_at_home`.
pub(crate) fn has_met(visit: &Row) -> bool {
    match text("visit", visit, "finding") {
        None | Some("" | "well" | "needs_help") => true,
        Some("not_at_home") => false,
        Some(_) => text("visit", visit, "src_dept") == Some("field_work"),
    }
}

/// The day of the last visit that met the person. It settles the visits that were planned up to then.
pub(crate) fn last_seen(state: &State, visits: &[Row]) -> Option<i32> {
    let met = visits.iter().filter(|row| has_met(row));
    met.filter_map(|row| day_done(state, row)).max()
}

/// The routine visit that is due by today, unless it is one of the register's planned visits.
pub(crate) fn due(
    state: &State,
    resident: &str,
    portrait: &Portrait,
    visits: &[Row],
) -> Option<NextAction> {
    let (today, level) = (state.today(), crate::care::ability(&portrait.assessments));
    let is_alone_from = |age| portrait.age >= Some(age) && state.population().lives_alone(resident);
    let dated = visits
        .iter()
        .filter_map(|row| Some((date("visit", row, "due")?, text("visit", row, "tier")?)));
    let registered = dated.max_by_key(|it| it.0).map(|it| it.1);
    let by_rule = [
        false,
        level >= Some(4.0) || is_alone_from(80),
        level >= Some(3.0) || is_alone_from(70),
        portrait.age >= Some(85),
    ];
    let ((tier, days), _) = TIERS
        .into_iter()
        .zip(by_rule)
        .find(|((tier, _), applies)| *applies || registered == Some(tier))?;
    let last_seen = last_seen(state, visits);
    let planned = visits
        .iter()
        .filter(|row| day_done(state, row).is_none())
        .filter_map(|row| date("visit", row, "due"));
    let planned = planned.filter(|day| Some(*day) > last_seen).min();
    let due = last_seen.map_or(planned.unwrap_or(today), |seen| seen + days);
    (due <= today && planned.is_none_or(|day| day > due)).then(|| NextAction {
        action: "visit".to_owned(),
        due_us: Some(state.zone().day_start_us(due.into())),
        what: Some(tier.to_owned()),
        id: String::new(),
    })
}
