//! An automatic raise lapses if its ground is corrected before any of it is sealed or its letter is delivered.

use super::account::Account;
use super::basis::rates;
use super::rivals::Settled;
use crate::claim::{Act, Effect};
use policies::Month;

/// The act that restores the amounts from before the newest raise.
pub(super) fn withdrawal(account: &Account<'_>, rows: &[Settled]) -> Option<Act> {
    let claim = account.claim;
    let too_high = || {
        rows.iter()
            .map(|it| &it.due)
            .filter(|it| it.policy_fen.is_some_and(|fen| fen < it.awarded_fen))
    };
    too_high().next().filter(|_| !account.context.claims.old_rules.ignores_corrections)?;
    let mut standing = Vec::new();
    for act in claim.acts.iter().filter(|act| !act.rates.is_empty()) {
        if act.effect == Effect::Annul {
            standing.pop();
        } else {
            standing.push(act);
        }
    }
    let raise = standing.pop().filter(|it| it.effect == Effect::Raise)?;
    let earlier = || standing.iter().flat_map(|act| &act.rates);
    let before = |month: Month| earlier().rfind(|it| it.from <= month).map_or(0, |it| it.fen);
    let is_raised = |month: Month| claim.rate(month) > before(month);
    let is_paid = rows.iter().map(|it| &it.due).any(|it| {
        is_raised(it.month) && it.paid_fen + it.sent_fen + it.credit_fen.max(0) > before(it.month)
    });
    let is_delivered = claim.decision == raise.decision && claim.delivered.is_some();
    // A withdrawn policy gives nothing either, but corrects nothing.
    let is_corrected =
        too_high().any(|it| is_raised(it.month) && account.assess(it.month, &[]).is_some());
    if is_paid || is_delivered || !is_corrected {
        return None;
    }
    let first = raise.rates.first()?.from;
    let mut months: Vec<Month> = earlier().map(|it| it.from.max(first)).chain([first]).collect();
    months.sort_unstable();
    Some(Act {
        decision: String::new(),
        effect: Effect::Annul,
        rates: rates(months.into_iter().map(|month| (month, before(month)))),
        last: None,
        listed: account.context.today.month(),
        annulled: None,
    })
}
