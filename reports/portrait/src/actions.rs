//! What somebody should do for a resident next: the view `v_next_actions` of the warehouse says the same, and beside
//! it whom a policy has found who never applied, and a routine visit that is due.

use crate::row::{cell, date, text, time};
use entitlements::Matched;
use schema::table::Cell;
use state::State;
use warehouse::{NextAction, Portrait};

/// Words of `device.health` for a device that nobody has to look at.
pub(crate) const HEALTHY: [&str; 5] = ["ok", "good", "online", "removed", "retired"];

pub(crate) fn of(state: &State, resident: &str, portrait: &Portrait) -> Vec<NextAction> {
    if !state.lives_here(resident) {
        return Vec::new();
    }
    let keys = state.rows().of_resident("visit", resident).into_iter();
    let rows: Vec<_> = keys.filter_map(|key| state.rows().get("visit", key.as_bytes())).collect();
    let tasks = state::tasks::of_resident(state, resident).into_iter().map(|task| NextAction {
        action: "task".to_owned(),
        due_us: Some(state.zone().day_start_us(task.due.into())),
        what: Some(task.kind),
        id: task.task_id,
    });
    let routine = crate::visit_rule::due(state, resident, portrait, &rows)
        .filter(|_| !state.is_restricted(resident));
    let mut actions: Vec<NextAction> = tasks
        .chain(routine)
        .chain(visits(state, rows))
        .chain(portrait.subsidies.iter().filter_map(|row| waiting(row)))
        .chain(found(state, resident, portrait))
        .chain(portrait.devices.iter().filter_map(|row| faulty(row)))
        .collect();
    // What is due stands first, the oldest of it before the rest.
    actions.sort_by_key(|each| (each.due_us.is_none() || each.action == "device", each.due_us));
    actions
}

fn visits(state: &State, rows: Vec<Vec<Cell>>) -> impl Iterator<Item = NextAction> {
    let last_seen = crate::visit_rule::last_seen(state, &rows);
    let open = rows.into_iter().filter(move |row| {
        time("visit", row, "done_ts").is_none()
            && date("visit", row, "due").is_none_or(|due| Some(due) > last_seen)
    });
    open.map(|row| NextAction {
        action: "visit".to_owned(),
        due_us: date("visit", &row, "due").map(|day| state.zone().day_start_us(day.into())),
        what: text("visit", &row, "tier").map(str::to_owned),
        id: text("visit", &row, "visit_id").unwrap_or_default().to_owned(),
    })
}

/// A grant that matches and was never paid.
fn waiting(row: &[Cell]) -> Option<NextAction> {
    let matches = matches!(text("subsidy", row, "match"), Some("full" | "partial"));
    let is_open = text("subsidy", row, "state") != Some("granted");
    (matches && is_open && time("subsidy", row, "paid_ts").is_none()).then(|| NextAction {
        action: "subsidy".to_owned(),
        due_us: None,
        what: text("subsidy", row, "policy_id").map(str::to_owned),
        id: text("subsidy", row, "grant_id").unwrap_or_default().to_owned(),
    })
}

/// Policies that somebody is entitled to in full and has neither applied for nor is paid by.
fn found<'a>(
    state: &'a State,
    resident: &'a str,
    portrait: &'a Portrait,
) -> impl Iterator<Item = NextAction> + use<'a> {
    let subsidies = state.subsidies();
    let in_force = subsidies.entitlements.texts().in_force().map(|text| text.policy_id.as_str());
    let has = move |policy: &str| {
        subsidies
            .claims
            .merges
            .keys_of(resident)
            .flat_map(|key| subsidies.claims.of(key))
            .any(|claim| claim.policy == policy)
            || portrait
                .subsidies
                .iter()
                .any(|row| text("subsidy", row, "policy_id") == Some(policy))
    };
    let due = in_force.filter(move |policy| {
        subsidies.entitlements.matched(policy, resident) == Matched::Full && !has(policy)
    });
    due.map(|policy| NextAction {
        action: "apply".to_owned(),
        due_us: None,
        what: Some(policy.to_owned()),
        id: policy.to_owned(),
    })
}

fn faulty(row: &[Cell]) -> Option<NextAction> {
    let health = text("device", row, "health").filter(|health| !HEALTHY.contains(health))?;
    let kind = text("device", row, "kind").unwrap_or_default();
    let seen_us = match cell("device", row, "last_seen") {
        Some(Cell::Time(at_us)) => Some(*at_us),
        _ => None,
    };
    Some(NextAction {
        action: "device".to_owned(),
        due_us: seen_us,
        what: Some(format!("{kind}: {health}")),
        id: text("device", row, "device_id").unwrap_or_default().to_owned(),
    })
}
