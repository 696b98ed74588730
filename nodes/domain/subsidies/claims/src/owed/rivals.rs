//! Claims of which a month pays only one: two of a household, policies that exclude each other, and those of which
//! the highest counts. The outcome does not depend on the order of the grants, unless the rules leave a tie.

use super::account::{Account, Row};
use super::{Ground, MonthDue};
use crate::claim::Claim;
use policies::{Month, Subject};
use std::cmp::Reverse;

/// Rivals of one claim that are considered.
const RIVALS_MAX: usize = 256;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum View {
    /// With the policy evaluated.
    Policy,
    /// As a batch of this month pays: decided amounts only, and a lower benefit while the higher is held.
    Batch(Month),
    /// Only whether a claim is ruled out. It evaluates no policy, so that a policy can ask for it.
    Exclusions,
}

pub(super) struct Settled {
    pub(super) due: MonthDue,
    /// The claim's own amount, whichever rival is paid. One that is ruled out is not raised.
    pub(super) raised_fen: i64,
}

pub(super) type Entry<'a> = (&'a Account<'a>, Row<'a>);

fn yields_to(account: &Account<'_>, other: &Claim) -> bool {
    account.policy.not_with().contains(&other.policy)
}

fn is_compared(account: &Account<'_>, other: &Claim) -> bool {
    let own = account.claim;
    own.policy != other.policy
        && own.is_yearly() == other.is_yearly()
        && account.context.facts.group_of(&own.policy).contains(&other.policy)
}

/// Whether two different keys are one person's.
fn are_merged(account: &Account<'_>, [one, other]: [&str; 2]) -> bool {
    let merges = &account.context.claims.merges;
    one != other && merges.survivor(one) == merges.survivor(other)
}

fn is_same_person((account, one): &Entry<'_>, (_, other): &Entry<'_>) -> bool {
    one.due.resident == other.due.resident
        || are_merged(account, [&one.due.resident, &other.due.resident])
}

/// The grants that may be held against one, and against those in turn.
pub(super) fn of<'a>(account: &Account<'a>) -> Vec<Account<'a>> {
    let context = account.context;
    let neighbours = |of: &Account<'a>| -> Vec<&'a Claim> {
        let own = of.applicants().flat_map(|it| context.claims.of_person(it)).filter(|other| {
            let names_it = |policy: &policies::Policy| policy.not_with().contains(&of.claim.policy);
            other.id != of.claim.id
                && (yields_to(of, other)
                    || is_compared(of, other)
                    || other.policy == of.claim.policy
                        && are_merged(of, [&of.claim.resident, &other.resident])
                    || context.facts.policy(&other.policy).is_some_and(names_it))
        });
        let mates =
            of.applicants().filter(|_| of.household.is_some() || !of.policy.not_with().is_empty());
        let mut mates: Vec<&str> = mates.flat_map(|it| context.facts.housemates(it)).collect();
        if !context.claims.old_rules.ignores_corrections && of.household.is_some() {
            // Somebody who moved in or out connects the applicants of two households.
            mates = mates.into_iter().flat_map(|it| context.facts.housemates(it)).collect();
            mates.sort_unstable();
            mates.dedup();
        }
        let shared = mates.into_iter().flat_map(|it| context.claims.of_person(it));
        let all = own.chain(shared.filter(|other| {
            (other.policy == of.claim.policy || yields_to(of, other))
                && context
                    .facts
                    .policy(&other.policy)
                    .is_some_and(|it| it.subject == Subject::Household)
        }));
        all.filter(|it| it.first_month().is_some())
            .filter_map(|it| context.claims.get(&it.id))
            .collect()
    };
    let (mut found, mut next): (Vec<Account<'a>>, _) = (Vec::new(), neighbours(account));
    while let Some(claim) = next.pop().filter(|_| found.len() < RIVALS_MAX) {
        if found.iter().chain([account]).all(|known| known.claim.id != claim.id)
            && let Some(rival) = Account::of(context, claim)
        {
            next.extend(neighbours(&rival));
            found.push(rival);
        }
    }
    found
}

/// A household's benefit excludes another one for every member, not only for the applicant.
fn yields_as_member((account, row): &Entry<'_>, (other, other_row): &Entry<'_>) -> bool {
    let home = || {
        account.context.facts.household_of(&row.due.resident, (other.policy.life, row.due.month))
    };
    yields_to(account, other.claim)
        && other_row.beneficiary.household.is_some_and(|it| Some(it) == home())
}

/// Why a month does not pay both.
fn conflict(first: &Entry<'_>, second: &Entry<'_>) -> Option<Ground> {
    let ((one, row), (other, other_row)) = (first, second);
    if one.claim.policy == other.claim.policy {
        let household = row.beneficiary.household;
        (household.is_some() && household == other_row.beneficiary.household
            || are_merged(one, [&row.due.resident, &other_row.due.resident]))
        .then_some(Ground::Duplicate)
    } else if !is_same_person(first, second) {
        (yields_as_member(first, second) || yields_as_member(second, first))
            .then_some(Ground::Excluded)
    } else if yields_to(one, other.claim) || yields_to(other, one.claim) {
        Some(Ground::Excluded)
    } else {
        is_compared(one, other.claim).then_some(Ground::Outdone)
    }
}

/// Leaves nothing due to an entry that conflicts with one of a lower rank.
fn resolve<K: Ord>(
    entries: &mut [Entry<'_>],
    ground: Ground,
    rank: impl Fn(&Entry<'_>, &[Entry<'_>]) -> K,
) {
    let mut order: Vec<usize> =
        (0..entries.len()).filter(|at| entries[*at].1.due.due_fen > 0).collect();
    order.sort_by_key(|at| rank(&entries[*at], entries));
    let mut winners: Vec<usize> = Vec::new();
    for at in order {
        if winners.iter().any(|winner| conflict(&entries[at], &entries[*winner]) == Some(ground)) {
            let due = &mut entries[at].1.due;
            (due.due_fen, due.ground) = (0, ground);
        } else {
            winners.push(at);
        }
    }
}

/// What one claim was paid too much counts towards what its rival lacks, so that the month is paid once.
fn credit(entries: &mut [Entry<'_>], month: Month, lack: fn(&MonthDue) -> i64) {
    let count = entries.len();
    for (from, to) in (0..count).flat_map(|from| (0..count).map(move |to| (from, to))) {
        let (giver, taker) = (&entries[from], &entries[to]);
        let fen = (-lack(&giver.1.due)).min(lack(&taker.1.due));
        let is_alike = giver.0.claim.is_yearly() == taker.0.claim.is_yearly()
            && (giver.0.claim.policy == taker.0.claim.policy || is_same_person(giver, taker));
        if fen > 0
            && is_alike
            && taker.0.claim.list_of(month).is_some()
            && conflict(giver, taker).is_some()
        {
            entries[from].1.due.credit_fen -= fen;
            entries[to].1.due.credit_fen += fen;
        }
    }
}

/// A month of one claim, with its rivals held against it.
pub(super) fn settle<'a>(
    account: &'a Account<'a>,
    rivals: &'a [Account<'a>],
    month: Month,
    view: View,
) -> Settled {
    let settled = |row: Row<'_>| Settled {
        raised_fen: if row.due.ground.is_ruled_out() {
            row.due.awarded_fen
        } else {
            row.raised_fen
        },
        due: row.due,
    };
    if rivals.is_empty() {
        return settled(account.row(month, view));
    }
    let all = rivals.iter().chain([account]);
    let mut entries: Vec<Entry<'a>> = all.map(|it| (it, it.row(month, view))).collect();
    let seniority = |it: &'a Account<'a>| (it.claim.applied, it.claim.id.as_str());
    entries.sort_by_key(|it| seniority(it.0));
    resolve(&mut entries, Ground::Duplicate, |(it, row), _| {
        let has_moved_in = row.beneficiary.household != it.household.as_deref();
        (row.beneficiary.person != Some(row.due.resident.as_str()), has_moved_in)
    });
    resolve(&mut entries, Ground::Excluded, |(it, _), all| {
        all.iter().filter(|(other, row)| row.due.due_fen > 0 && yields_to(it, other.claim)).count()
    });
    resolve(&mut entries, Ground::Outdone, |(it, row), _| {
        let (claim, now) = (it.claim, it.context.today.month());
        // Next month's batch may have the higher benefit already.
        let newest = it.context.newest_month();
        let waits =
            matches!(view, View::Batch(batch) if !claim.is_payable(month, batch.max(newest), now));
        let place =
            it.context.facts.group_of(&claim.policy).iter().position(|id| *id == claim.policy);
        (waits, Reverse(row.due.due_fen), place)
    });
    if view != View::Exclusions && !account.context.claims.old_rules.ignores_corrections {
        super::movers::count_once(&mut entries, month);
    }
    credit(&mut entries, month, MonthDue::balance);
    if view == View::Policy {
        // The lower benefit is drafted while the higher one is held.
        credit(&mut entries, month, |it| it.balance() - it.drafted_fen);
    }
    let own = entries.partition_point(|it| seniority(it.0) < seniority(account));
    settled(entries.swap_remove(own).1)
}
