//! Somebody who changes households is counted in one payment a month.
//!
//! The old household's cut waits for a person, and a month may be sealed before the move is known. Until it is sealed,
//! the mover's share goes to the new household. Afterwards the new household gets it once it is demanded back.

use super::account::Account;
use super::rivals::Entry;
use super::{Ground, REVIEWED_MONTHS};
use policies::Month;

/// The money that can no longer be withheld, and that nobody has demanded back.
fn sealed(account: &Account<'_>, month: Month) -> i64 {
    account.payment(month).map_or(0, |it| it.paid_fen + it.sent_fen) - account.recovered(month)
}

fn members<'a>(account: &Account<'a>, household: &str, month: Month) -> Vec<&'a str> {
    account.context.facts.members(household, (account.policy.life, month))
}

/// How many of these people a month's amount still counts: it has exceeded the policy's ever since they left.
fn still_counted(account: &Account<'_>, household: &str, people: &[&str], month: Month) -> usize {
    let is_too_high = |month: &Month| {
        let fen = account.claim.awarded(*month).max(sealed(account, *month));
        fen > 0
            && !account.basis.is_manual(*month)
            && account.gives(*month).is_some_and(|it| it < fen)
    };
    let months = (0..REVIEWED_MONTHS).map(|back| month.plus(-back)).take_while(is_too_high);
    let former: Vec<&str> =
        months.flat_map(|it| members(account, household, it.plus(-1))).collect();
    people.iter().filter(|it| former.contains(it)).count()
}

/// What each of the two households is due less.
fn deductions(
    (old, old_row): &Entry<'_>,
    (new, new_row): &Entry<'_>,
    month: Month,
) -> Option<[i64; 2]> {
    let (from, to) = (old_row.beneficiary.household?, new_row.beneficiary.household?);
    if from == to || old.claim.policy != new.claim.policy || new_row.due.due_fen == 0 {
        return None;
    }
    let people = members(new, to, month);
    let movers = Some(still_counted(old, from, &people, month) as i64).filter(|it| *it > 0)?;
    let (supported, heads) = (old.gives(month)?, members(old, from, month).len() as i64 + movers);
    let (paid, old_due, new_due) = (sealed(old, month), old_row.due.due_fen, new_row.due.due_fen);
    let unsealed = (old_due - supported.max(paid)).min(old_row.due.awarded_fen * movers / heads);
    let withheld = (paid - supported)
        .min(new_due * movers / people.len() as i64)
        .min(new_due - sealed(new, month));
    Some([unsealed.max(0), withheld.max(0)])
}

pub(super) fn count_once(entries: &mut [Entry<'_>], month: Month) {
    let count = entries.len();
    for (old, new) in (0..count).flat_map(|old| (0..count).map(move |new| (old, new))) {
        let Some([unsealed, withheld]) = deductions(&entries[old], &entries[new], month) else {
            continue;
        };
        entries[old].1.due.due_fen -= unsealed;
        let due = &mut entries[new].1.due;
        due.due_fen -= withheld;
        if withheld > 0 && due.ground == Ground::Policy {
            due.ground = Ground::PaidElsewhere;
        }
    }
}
