//! When grants are computed anew: after a change that concerns them, daily, with a new text, for a draft, and before
//! a batch is approved or sealed. Each log entry does a bounded part.

use super::Subsidies;
use super::circumstances::payout_month;
use super::drafting::Entry;
use claims::{Amount, Books, Claim, Claims, Review, Said};
use imbl::OrdSet;
use policies::{Date, Month};
use registers::Rows;
use schema::{At, Changes, Refusal};
use serde::{Deserialize, Serialize};

/// The work of one pass in one entry, in the units of [`Review::cost`]: a few milliseconds.
const COST_AN_ENTRY: usize = 1_000;
/// So many claims that are passed over cost one unit.
const SKIPPED_FOR_ONE: usize = 8;

/// What is left to compute.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Pending {
    /// Claims whose facts or decisions have changed.
    changed: OrdSet<String>,
    /// The day, the last change of a text and the district for which all claims were last reviewed.
    reviewed_for: (i32, u64, Option<String>),
    /// How far that review has come, if it is under way.
    review: Option<String>,
    /// Claims for which their last review left something to a draft.
    unsettled: OrdSet<String>,
    /// All reviews were up to date when the draft began, so it evaluates only those.
    is_reviewed: bool,
    /// How far the unsealed lines are checked for an approval or a seal.
    check: String,
    /// Where the draft of a month was when its batch became full. The next draft continues there, unless something
    /// has changed meanwhile.
    pub(super) overflow: Option<(payouts::Month, String)>,
}

/// What is done with each claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pass {
    Review,
    /// Decides the raises for a batch, in one round of [`policies::Together::later`].
    Raise(Month, usize),
    /// Lowers unsealed lines and, with a batch, adds to its draft.
    Lines(Option<Month>),
}

impl Pending {
    pub(super) fn has_work(&self) -> bool {
        !self.changed.is_empty() || self.review.is_some()
    }

    /// Notes the grants of everybody who has lived with a person.
    pub(super) fn mark(&mut self, resident: &str, claims: &Claims, rows: &Rows) {
        if claims.is_dated() && !claims.is_empty() {
            self.mark_all(entitlements::housemates(rows, resident), claims);
        }
    }

    fn mark_all(&mut self, people: Vec<&str>, claims: &Claims) {
        let all = people.into_iter().flat_map(|it| claims.of_person(it));
        self.changed.extend(all.filter(|it| !it.acts.is_empty()).map(|it| it.id.clone()));
    }

    pub(super) fn mark_row(&mut self, (table, key): (&str, &str), claims: &Claims, rows: &Rows) {
        match table {
            _ if claims.is_empty() => {}
            "household" | "household_value" => {
                self.mark_all(entitlements::ever_members(rows, key), claims);
            }
            "resident" | "resident_value" | "health_summary" => self.mark(key, claims, rows),
            "assessment" | "subsidy" => {
                self.mark(rows.text(table, key, "resident_key").unwrap_or_default(), claims, rows);
            }
            _ => {}
        }
    }

    /// A draft does the reviews that are left.
    pub(super) fn leave_to_draft(&mut self) {
        self.is_reviewed = !self.has_work();
        self.review = None;
    }
}

fn due(amount: Amount) -> Option<payouts::Due> {
    let Amount { claim, policy, resident, month, fen } = amount;
    Some(payouts::Due {
        policy,
        resident,
        month: payout_month(month)?,
        part: payouts::Part::Regular,
        fen,
        claim,
    })
}

/// Works on claims until the entry's share is spent. Returns the last one, unless that was all or the batch is full.
fn work<'a>(
    subsidies: &mut Subsidies,
    entry: &mut Entry<'_>,
    (pass, spent): (Pass, &mut usize),
    ids: impl Iterator<Item = &'a Claim>,
) -> Option<&'a str> {
    let mut claims = subsidies.claims.clone();
    let mut unsettled = std::mem::take(&mut subsidies.pending.unsettled);
    let (answers, later) =
        (subsidies.answers(entry.rows, entry.at.time_us), subsidies.entitlements.together().later);
    let round_of = |claim: &Claim| {
        later.iter().position(|it| it.contains(&claim.policy)).map_or(0, |at| at + 1)
    };
    let (mut review, mut lines, mut last) = (Review::new(entry.at), Vec::new(), None);
    let mut books = Books { ledger: entry.ledger, changes: entry.changes };
    for (at, claim) in (1_usize..).zip(ids) {
        let id = claim.id.as_str();
        // A later round reads the raises of earlier ones. The first claim records the batch's month.
        let is_due = |batch, round| {
            round > 0
                || !subsidies.pending.is_reviewed
                || claims.drawn() < Some(batch)
                || unsettled.contains(id)
        };
        let found = match pass {
            Pass::Review => {
                let found = review.claim((&mut claims, id), None, &answers, &mut books);
                review.lines((&claims, id), None, &answers);
                found
            }
            Pass::Raise(batch, round) if round_of(claim) == round && is_due(batch, round) => {
                review.claim((&mut claims, id), Some(batch), &answers, &mut books)
            }
            Pass::Raise(..) => None,
            Pass::Lines(batch) => {
                lines.extend(review.lines((&claims, id), batch, &answers));
                None
            }
        };
        match found {
            Some(true) => drop(unsettled.insert(id.to_owned())),
            Some(false) => drop(unsettled.remove(id)),
            None => {}
        }
        if *spent + review.cost + at / SKIPPED_FOR_ONE >= COST_AN_ENTRY {
            last = Some(id);
            break;
        }
    }
    drop(answers);
    *spent += review.cost;
    (subsidies.claims, subsidies.pending.unsettled) = (claims, unsettled);
    for resident in &review.changed {
        subsidies.entitlements.look_at(resident, entry.rows);
    }
    let payouts = &mut subsidies.payouts;
    let cuts: Vec<_> = review.cuts.into_iter().filter_map(due).collect();
    if !cuts.is_empty() {
        payouts.reduce(entry.at, &cuts, entry.changes);
    }
    let Pass::Lines(Some(batch)) = pass else { return last };
    add_lines(subsidies, entry, batch, lines).then_some(last)?
}

/// Adds to the draft what is owed, less the debts that it cancels. False once the batch is full.
fn add_lines(
    subsidies: &mut Subsidies,
    entry: &mut Entry<'_>,
    batch: Month,
    mut lines: Vec<Amount>,
) -> bool {
    let payouts = &mut subsidies.payouts;
    for line in &mut lines {
        subsidies.claims.bases.net(line, |decision, resident, fen| {
            let is_of = |id: &str| {
                id.strip_prefix(decision)
                    .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
            };
            let id = payouts.claims_of(resident).find(|it| is_of(&it.id)).map(|it| it.id.clone());
            id.map_or(0, |id| payouts.cancel_receivable((entry.at, entry.changes), &id, fen))
        });
    }
    let mut lines: Vec<_> = lines.into_iter().filter(|it| it.fen > 0).filter_map(due).collect();
    for line in &mut lines {
        line.part =
            payouts.next_part(line, super::paying::lateness(&subsidies.claims, line, batch));
    }
    payouts.draft_on(&mut lines.into_iter())
}

/// Continues a pass over all claims behind a cursor. True at its end, when the cursor is empty again.
pub(super) fn advance(
    subsidies: &mut Subsidies,
    entry: &mut Entry<'_>,
    pass: (Pass, &mut usize),
    behind: &mut String,
) -> bool {
    let claims = subsidies.claims.clone();
    let last = work(subsidies, entry, pass, claims.behind(behind));
    last.unwrap_or_default().clone_into(behind);
    last.is_none()
}

/// True once no changed claim is left.
fn review_changed(subsidies: &mut Subsidies, entry: &mut Entry<'_>) -> bool {
    if subsidies.pending.changed.is_empty() {
        return true;
    }
    let (claims, mut changed) =
        (subsidies.claims.clone(), std::mem::take(&mut subsidies.pending.changed));
    let next = std::iter::from_fn(|| changed.remove_min()).filter_map(|id| claims.get(&id));
    work(subsidies, entry, (Pass::Review, &mut 0), next);
    (subsidies.pending.changed, subsidies.pending.overflow) = (changed, None);
    subsidies.pending.changed.is_empty()
}

/// Checks the unsealed lines against what is due now. False until all are checked: the step has to be repeated.
pub(super) fn recheck(subsidies: &mut Subsidies, entry: &mut Entry<'_>) -> bool {
    if !subsidies.claims.is_dated() {
        return true;
    }
    // The raises of another draft can change which of two benefits is paid.
    if subsidies.is_drafting() || !review_changed(subsidies, entry) {
        return false;
    }
    let mut behind = std::mem::take(&mut subsidies.pending.check);
    let is_done = advance(subsidies, entry, (Pass::Lines(None), &mut 0), &mut behind);
    subsidies.pending.check = behind;
    is_done
}

/// Begins a review of all claims if the day or a text is new.
pub(super) fn plan(subsidies: &mut Subsidies, at: At) {
    let Subsidies { entitlements, claims, pending, .. } = subsidies;
    if claims.is_dated() && !claims.is_empty() {
        let texts = entitlements.texts().iter().filter(|it| it.was_in_force).map(|it| it.log_index);
        let day = Date::at(at.time_us, &claims.zone).days();
        let now = (day, texts.max().unwrap_or(0), entitlements.district().map(str::to_owned));
        if pending.reviewed_for != now {
            pending.overflow = None;
            (pending.reviewed_for, pending.review, pending.check) =
                (now, Some(String::new()), String::new());
        }
    }
}

/// What an entry does without being asked.
pub(super) fn go_on(subsidies: &mut Subsidies, entry: &mut Entry<'_>) {
    review_changed(subsidies, entry);
    if subsidies.is_drafting() {
        subsidies.draft_on(entry);
    } else if let Some(mut behind) = subsidies.pending.review.take()
        && !advance(subsidies, entry, (Pass::Review, &mut 0), &mut behind)
    {
        subsidies.pending.review = Some(behind);
    }
}

/// The receivables for the next decision of a claim, which recovers `fen` of these months: one for each recipient.
pub(super) fn open_receivables(
    payouts: &mut payouts::Payouts,
    (claim, decision, said, mut fen): (&Claim, u32, &Said, i64),
    months: &[(Month, String, i64)],
    (at, changes): (At, &mut Changes),
) -> Result<(), Refusal> {
    for (number, run) in months.chunk_by(|one, next| one.1 == next.1).enumerate() {
        let (mut sum, mut last) = (0, None);
        for (month, _, open) in run {
            if sum < fen {
                (sum, last) = (fen.min(sum + open), payout_month(*month));
            }
        }
        let Some((first, last)) = payout_month(run[0].0).zip(last) else { break };
        let suffix = if number == 0 { String::new() } else { format!("/{}", number + 1) };
        let id = format!("{}/{decision}{suffix}", claim.id);
        let (whose, by) =
            ([claim.policy.as_str(), run[0].1.as_str()], [said.by.as_str(), said.reason.as_str()]);
        payouts.open_receivable((at, changes), &id, whose, ([first, last], sum), by)?;
        fen -= sum;
    }
    Ok(())
}
