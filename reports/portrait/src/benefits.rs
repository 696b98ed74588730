//! A resident's grants from the register, and the applications that were made here.

use crate::in_force::InForce;
use crate::row::{Row, text};
use schema::derived::CLAIM;
use schema::table::Cell;
use state::State;
use std::cmp::Reverse;

/// As rows of `subsidy`: those in force, and the others with the newest first.
pub(crate) fn of(state: &State, in_force: &InForce<'_>, resident: &str) -> (Vec<Row>, Vec<Row>) {
    let (rows, claims) = (state.rows(), &state.subsidies().claims);
    let (mut current, mut past) = (Vec::new(), Vec::new());
    for claim in claims.merges.keys_of(resident).flat_map(|key| claims.of(key)) {
        let (word, fen, _) = state::claim_standing(state, claim);
        let cell = |column| match column {
            "grant_id" => Cell::text(&claim.id),
            "resident_key" => Cell::text(resident),
            "policy_id" => Cell::text(&claim.policy),
            "period" => Cell::Text(claim.applied.month().to_string()),
            "state" => Cell::text(if word == "waiting" { "review" } else { word }),
            "amount_fen" if word == "granted" => Cell::Int(fen),
            _ => Cell::Null,
        };
        let list = if claim.is_live() { &mut current } else { &mut past };
        list.push(CLAIM.columns.iter().map(|it| cell(it.name)).collect());
    }
    for row in
        rows.homes().subsidies_of(resident).filter_map(|id| rows.get("subsidy", id.as_bytes()))
    {
        let list = if in_force.is_grant(&row) { &mut current } else { &mut past };
        list.push(row);
    }
    past.sort_by_cached_key(|row: &Row| Reverse(text("subsidy", row, "period").map(str::to_owned)));
    (current, past)
}
