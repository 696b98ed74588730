//! Turns cases and claims into the rows that views read ([`schema::derived`]), from level 8 on.

use crate::State;
use crate::migrate::old;
use claims::{Claim, Claims, Outcome, State as ClaimState};
use registers::Rows;
use schema::At;
use schema::derived::CLAIM;
use schema::table::Cell;

/// The registers from which policies read facts about an applicant.
pub(crate) const CLAIM_INPUTS: [&str; 7] = [
    "resident",
    "household",
    "health_summary",
    "assessment",
    "resident_value",
    "household_value",
    "subsidy",
];

/// The waiting claims whose match may depend on a register row: those of the whole household.
pub(crate) fn claims_reading<'a>(
    rows: &Rows,
    claims: &'a Claims,
    table: &str,
    key: &str,
) -> Vec<&'a str> {
    let mut ids = Vec::new();
    if claims.is_empty() || !CLAIM_INPUTS.contains(&table) {
        return ids;
    }
    let resident = match table {
        "resident" | "resident_value" | "health_summary" => Some(key),
        _ => rows.text(table, key, "resident_key"),
    };
    let household = resident.and_then(|it| rows.text("resident", it, "household_id"));
    let household = household.or(matches!(table, "household" | "household_value").then_some(key));
    let members = household.map_or_default(|it| rows.homes().residents_of_household(it));
    for person in resident.into_iter().chain(members) {
        let waiting = claims.of(person).filter(|claim| claim.state == ClaimState::Waiting);
        ids.extend(waiting.map(|claim| claim.id.as_str()));
    }
    ids
}

/// Marks every case and claim in memory as changed: for the entry from which views read them.
pub(crate) fn seed(state: &mut State) {
    let changes = &mut state.changes;
    changes.cases.extend(state.cases.alerts.iter().map(cases::Alert::to_row));
    changes.claims.extend(state.subsidies.claims.all().map(|claim| claim.id.clone()));
}

/// Follows what the entry has changed.
pub(crate) fn update(state: &mut State, at: At) {
    let cases = std::mem::take(&mut state.changes.cases);
    let mut claims = std::mem::take(&mut state.subsidies.claims_to_match);
    claims.extend(std::mem::take(&mut state.changes.claims));
    if old::NO_DERIVED_ROWS.applies(state.level) {
        return;
    }
    for row in cases {
        state.registers.put_case(at, row, &mut state.changes);
    }
    for claim in claims.iter().filter_map(|id| state.subsidies.claims.get(id)) {
        let row = claim_row(state, claim);
        state.registers.put_claim(at, &row, &mut state.changes);
    }
}

/// The values of `subsidy.match` and `subsidy.missing`.
pub(crate) fn match_of(outcome: Outcome) -> (&'static str, Vec<String>) {
    match outcome {
        Outcome::Full { .. } => ("full", Vec::new()),
        Outcome::Partial(missing) => ("partial", missing.into_iter().map(|it| it.fact).collect()),
        Outcome::None => ("none", Vec::new()),
    }
}

/// A claim in the columns and codes of `subsidy`. Once it is decided, `match` and `missing` stay as they were.
fn claim_row(state: &State, claim: &Claim) -> Vec<Cell> {
    let previous = state.rows().get(CLAIM.name, claim.id.as_bytes());
    let mut row = previous.unwrap_or_else(|| vec![Cell::Null; CLAIM.columns.len()]);
    let mut set = |column: &str, cell: Cell| {
        if let Some(at) = CLAIM.position(column) {
            row[at] = cell;
        }
    };
    let code = match claim.state {
        ClaimState::Waiting => "review",
        ClaimState::Granted => "paid",
        other => other.as_str(),
    };
    set("grant_id", Cell::text(&claim.id));
    set("resident_key", Cell::text(&claim.resident));
    set("policy_id", Cell::text(&claim.policy));
    set("period", Cell::text(claim.applied.month().to_string()));
    set("state", Cell::text(code));
    set("as_of", Cell::Time(state.clock_us));
    if !claim.decided_by.is_empty() {
        set("reviewer", Cell::text(&claim.decided_by));
    }
    let standing = claim.acts.iter().filter(|act| act.annulled.is_none());
    if claim.state == ClaimState::Waiting {
        let assessment = state.answers().today((&claim.policy, &claim.resident), &claim.facts);
        // No assessment: no version of the policy is in force this month.
        let outcome = assessment.map_or(Outcome::None, |it| it.answer.outcome);
        let amount = if let Outcome::Full { fen } = outcome { Cell::Int(fen) } else { Cell::Null };
        let (matched, missing) = match_of(outcome);
        set("match", Cell::text(matched));
        set("missing", Cell::Texts(missing));
        set("amount_fen", amount);
    } else if let Some(rate) = standing.rev().find_map(|act| act.rates.last()) {
        set("amount_fen", Cell::Int(rate.fen));
    }
    row
}
