//! Where a claim stands this month, as the counter and the portrait show it.

use crate::State;
use claims::Claim;
use policies::{Date, Month};

/// The first list that knows of all that was decided.
pub fn next_list(state: &State) -> Month {
    let (now, claims) =
        (Date::at(state.clock_us(), state.zone()).month(), &state.subsidies().claims);
    claims.drawn().filter(|_| !claims.is_dated()).map_or(now, |drawn| drawn.plus(1).max(now))
}

/// A claim's state, this month's amount in fen, and the ground of that amount.
pub fn claim_standing(state: &State, claim: &Claim) -> (&'static str, i64, &'static str) {
    let (subsidies, today) = (state.subsidies(), Date::at(state.clock_us(), state.zone()));
    let (claims, month, word) = (&subsidies.claims, today.month(), claim.word(next_list(state)));
    match claims.month(claim, month, today, &state.answers()) {
        Some(due) => (word, due.due_fen, due.ground.as_str()),
        // Where only the higher of two amounts is paid, the lower one is 0.
        None if claims.is_outdone(claim, month, &subsidies.entitlements.together()) => {
            (word, 0, "")
        }
        None => (word, claim.awarded(month), ""),
    }
}
