//! Compares what hearth would pay with the amounts that the offices' lists state.

use claims::{Claim, MonthDue};
use policies::{Date, Month, Policy, Subject};
use proto::hearth::PayoutLine;
use schema::table::Cell;
use schema::{civil, dictionary};
use state::State;

/// Whether a row of `listed_amount` is about a policy. A class of assistance means the policies that are named after
/// it, and without such a policy all for households.
fn is_about(state: &State, benefit: &str, policy: &Policy) -> bool {
    let names = dictionary::spellings("household", "assist_class", benefit);
    if names.is_empty() {
        return benefit == policy.id || (benefit == "*" && policy.subject != Subject::Household);
    }
    let is_named =
        |it: &Policy| it.id == benefit || names.iter().any(|name| it.name.zh.contains(name));
    let entitlements = &state.subsidies().entitlements;
    let mut all =
        entitlements.texts().in_force().filter_map(|it| entitlements.policy(&it.policy_id));
    is_named(policy) || (policy.subject == Subject::Household && !all.any(is_named))
}

/// The amounts of the newest list up to a month, and that list's month.
fn newest(
    state: &State,
    people: &[&str],
    policy: &Policy,
    until: Month,
) -> Option<(Month, Vec<i64>)> {
    let table = civil::table("listed_amount")?;
    let rows = people.iter().flat_map(|it| state.rows().with_first_key(table, it, usize::MAX));
    let amounts = rows.filter_map(|row| match row.as_slice() {
        [_, Cell::Text(benefit), Cell::Text(month), Cell::Int(fen), ..] => {
            let month = Month::parse(month).filter(|it| *it <= until)?;
            is_about(state, benefit, policy).then_some((month, *fen))
        }
        _ => None,
    });
    let amounts: Vec<_> = amounts.collect();
    let month = amounts.iter().map(|it| it.0).max()?;
    Some((month, amounts.iter().filter(|it| it.0 == month).map(|it| it.1).collect()))
}

/// The people whose rows in a list are about a claim.
fn beneficiaries<'a>(state: &'a State, claim: &'a Claim, policy: &Policy) -> Vec<&'a str> {
    let household = state.rows().text("resident", &claim.resident, "household_id");
    match household.filter(|_| policy.subject == Subject::Household) {
        Some(household) => state.rows().homes().residents_of_household(household),
        None => vec![claim.resident.as_str()],
    }
}

/// The ids that the register of payments has for the same policy and month.
fn registered_ids<'a>(
    state: &'a State,
    people: &[&str],
    policy: &Policy,
    month: Month,
) -> Vec<&'a str> {
    let rows = state.rows();
    let ids = people.iter().flat_map(|it| rows.homes().subsidies_of(it)).filter(|id| {
        let text = |column| rows.text("subsidy", id, column);
        may_mean(state, text("policy_id"), policy)
            && month_of(state, id) == Some(month)
            && text("state") != Some("review")
    });
    ids.collect()
}

/// Whether a payment may be of a policy. Lists also give its name, a longer or shorter one, or none.
fn may_mean(state: &State, stated: Option<&str>, policy: &Policy) -> bool {
    let Some(stated) = stated.filter(|it| *it != policy.id) else { return true };
    let name = policy.name.zh.as_str();
    let is_alike = stated.contains(name) || name.contains(stated) || stated == policy.name.en;
    is_alike && state.subsidies().entitlements.last_policy(stated).is_none()
}

/// The month that a payment is for: its period however it is written, or else the month in which it was made.
fn month_of(state: &State, id: &str) -> Option<Month> {
    let period = state.rows().text("subsidy", id, "period");
    let stated =
        period.and_then(|it| Month::parse(it).or_else(|| Month::parse(&formats::month(it)?)));
    stated.or_else(|| match subsidy_cell(state, id, "paid_ts")? {
        Cell::Time(at_us) => Date::of_time(at_us, state.zone()).map(Date::month),
        _ => None,
    })
}

fn subsidy_cell(state: &State, id: &str, column: &str) -> Option<Cell> {
    let at = civil::table("subsidy")?.position(column)?;
    state.rows().get("subsidy", id.as_bytes())?.get(at).cloned()
}

fn amount(state: &State, id: &str) -> Option<i64> {
    match subsidy_cell(state, id, "amount_fen")? {
        Cell::Int(fen @ 1..) => Some(fen),
        _ => None,
    }
}

/// Their amounts.
fn registered(state: &State, people: &[&str], policy: &Policy, month: Month) -> Vec<i64> {
    let ids = registered_ids(state, people, policy, month);
    ids.into_iter().filter_map(|id| amount(state, id)).collect()
}

/// The rows of the register of payments that say that a month of a claim was paid.
fn paid_ids<'a>(state: &'a State, claim: &Claim, policy: &Policy, month: Month) -> Vec<&'a str> {
    let mut ids = registered_ids(state, &beneficiaries(state, claim, policy), policy, month);
    ids.retain(|id| match state.rows().text("subsidy", id, "state") {
        Some(word) => word == "paid",
        None => matches!(subsidy_cell(state, id, "paid_ts"), Some(Cell::Time(_))),
    });
    ids
}

/// Whether an office's list says that a month was paid, of which hearth has paid nothing but an offset.
pub(super) fn is_paid(
    state: &State,
    (claim, policy): (&Claim, &Policy),
    due: &MonthDue,
    offset_fen: i64,
) -> bool {
    state.rows().count("subsidy") > 0
        && due.paid_fen + due.sent_fen <= offset_fen
        && !paid_ids(state, claim, policy, due.month).is_empty()
}

/// What the lists say was paid for a line's month; `None` if one of their rows states no amount.
pub(super) fn paid_fen(state: &State, line: &PayoutLine) -> Option<i64> {
    let claim = state.subsidies().claims.get(&line.claim_id)?;
    let policy = state.subsidies().entitlements.last_policy(&claim.policy)?;
    let ids = paid_ids(state, claim, policy, Month::parse(&line.month)?);
    ids.into_iter().map(|id| amount(state, id)).sum::<Option<i64>>().filter(|fen| *fen > 0)
}

/// Whether a list states another amount for a month. A list that agreed in its own month is merely older than a raise.
pub(super) fn differs(
    state: &State,
    (claim, policy): (&Claim, &Policy),
    due: &MonthDue,
    due_in: &dyn Fn(Month) -> Option<MonthDue>,
) -> bool {
    let rows = state.rows();
    if rows.count("listed_amount") + rows.count("subsidy") == 0 {
        return false;
    }
    let people = beneficiaries(state, claim, policy);
    // A list gives the household's amount on each line, or each member's share.
    let agrees = |amounts: &[i64], fen: i64| {
        amounts.iter().all(|it| *it == fen) || amounts.iter().sum::<i64>() == fen
    };
    let contradicts = |(month, amounts): (Month, Vec<i64>)| {
        !agrees(&amounts, due.due_fen)
            && due_in(month).is_none_or(|then| !agrees(&amounts, then.due_fen))
    };
    !agrees(&registered(state, &people, policy, due.month), due.due_fen)
        || newest(state, &people, policy, due.month).is_some_and(contradicts)
}
