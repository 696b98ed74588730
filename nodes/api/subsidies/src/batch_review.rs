//! What somebody sees before approving a batch: its lines, their exceptions, and what changed since last month.

use crate::listed_months::{LISTED, PAID_ANYWAY};
use crate::messages;
use crate::payouts::batch_message;
use crate::{Parts, SubsidiesApi, batch_warnings, files};
use authorization::status::from_vault;
use payouts::{Batch, BatchLine, Part, Payouts};
use policies::{Date, Month};
use prost::Message as _;
use proto::hearth::{BatchReview, BatchTotal, PayoutLine, ReviewBatchRequest};
use replica::identities::{Vault, unlock};
use schema::Text;
use schema::identity::{Identity, mask_name};
use sha2::{Digest as _, Sha256};
use state::{State, claim_month};
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use tokio::task::block_in_place;
use tonic::{Code, Status};

const NOT_DUE: &str = "not_due";
pub(super) const PAYEE_DEAD: &str = "payee_dead";
const LINES_A_MESSAGE: usize = 1_000;
const THREADS_MAX: usize = 4;
/// So far back a line's previous recipient is looked for: yearly grants have one.
const MONTHS_COMPARED: u16 = 13;

/// A batch at one moment.
pub(super) struct Review {
    pub(super) payouts: Payouts,
    pub(super) batch: Batch,
    /// The batch's lines in order, then those that are absent.
    pub(super) shown: BatchReview,
    /// The payee of each line of the batch.
    pub(super) payees: Vec<Identity>,
}

impl Review {
    /// The numbers of the lines that have more than is due now.
    pub(super) fn not_due(&self) -> impl Iterator<Item = u32> {
        let lines = self.shown.lines.iter();
        lines.filter(|it| it.exceptions.iter().any(|it| it == NOT_DUE)).map(|it| it.line)
    }

    pub(super) fn summarise(&mut self) {
        let Self { payouts, batch, shown, .. } = self;
        shown.totals = totals(&shown.lines);
        shown.warnings = batch_warnings::in_english(payouts, batch, &shown.totals);
    }
}

/// Freeing millions of texts would hold up the alarms on the same thread.
impl Drop for Review {
    fn drop(&mut self) {
        block_in_place(|| {
            self.shown.lines.clear();
            self.payees.clear();
        });
    }
}

/// The payouts as of now, and one of their batches.
pub(super) fn find(api: &SubsidiesApi, id: &str) -> Result<(Payouts, Batch), Status> {
    let payouts = api.replica.machine().read().subsidies().payouts.clone();
    let batch = payouts.known_batch(id).map_err(authorization::status::from_refusal)?.clone();
    Ok((payouts, batch))
}

/// The review that was stored with a batch's approval or seal.
pub(super) async fn stored(
    api: &SubsidiesApi,
    payouts: &Payouts,
    id: &str,
) -> Result<Option<BatchReview>, Status> {
    let Some(file) = payouts.reviews.get(id) else { return Ok(None) };
    let bytes = files::get(api, file).await?;
    let read = block_in_place(|| BatchReview::decode(bytes.as_slice()));
    read.map(Some).map_err(|_| Status::data_loss("a stored review cannot be read"))
}

/// The lines of a sealed batch.
pub(super) async fn sealed_lines(
    api: &SubsidiesApi,
    payouts: &Payouts,
    id: &str,
) -> Result<Vec<PayoutLine>, Status> {
    Ok(match stored(api, payouts, id).await? {
        Some(review) => {
            block_in_place(|| review.lines.into_iter().filter(|it| it.line > 0).collect())
        }
        None => payouts.lines_of(id).map(|it| plain(&it)).collect(),
    })
}

/// Computes every line of a batch anew. The log waits for one claim at a time.
pub(super) fn compute(api: &SubsidiesApi, id: &str) -> Result<Review, Status> {
    let ((payouts, batch), replica) = (find(api, id)?, &api.replica);
    let vault = unlock(replica, &replica.machine().read()).map_err(from_vault)?;
    block_in_place(|| {
        let claims = replica.machine().read().subsidies().claims.clone();
        let mut all: Vec<_> = payouts.lines_of(id).collect();
        for line in &mut all {
            if let Some(claim) = claims.get(line.claim).filter(|it| it.resident != line.resident)
                && let Some(month) = claim_month(line.month)
            {
                let state = replica.machine().read();
                let today = Date::at(state.clock_us(), state.zone());
                let recipient = claims.recipient(claim, (month, today), &state.answers());
                line.payee = payouts.payees.of(recipient, line.policy);
            }
        }
        let threads =
            std::thread::available_parallelism().map_or(1, |it| it.get().min(THREADS_MAX));
        let (mut lines, mut payees) = (Vec::new(), Vec::new());
        std::thread::scope(|scope| {
            let (vault, of) = (vault.as_ref(), (&payouts, &batch));
            let shares = all.chunks(all.len().div_ceil(threads).max(LINES_A_MESSAGE));
            let running: Vec<_> =
                shares.map(|it| scope.spawn(move || compute_lines(api, vault, of, it))).collect();
            running.into_iter().try_for_each(|thread| {
                let share = thread.join().map_err(|_| super::unexpected())??;
                lines.extend(share.0);
                payees.extend(share.1);
                Ok::<_, Status>(())
            })
        })?;
        check_accounts(&mut lines, &payees);
        let encoded = lines.iter().map(PayoutLine::encode_length_delimited_to_vec);
        let digest = encoded.fold(Sha256::new(), Sha256::chain_update).finalize();
        let digest = schema::hex::encode(&digest[..12]);
        let shown = BatchReview { digest, lines, ..BatchReview::default() };
        let mut review = Review { payouts, batch, shown, payees };
        review.summarise();
        Ok(review)
    })
}

fn compute_lines(
    api: &SubsidiesApi,
    vault: Option<&Vault>,
    (payouts, batch): (&Payouts, &Batch),
    all: &[BatchLine<'_>],
) -> Result<(Vec<PayoutLine>, Vec<Identity>), Status> {
    let (mut lines, mut payees) = (Vec::with_capacity(all.len()), Vec::with_capacity(all.len()));
    for own in all.chunk_by(|one, next| {
        (one.claim, one.resident, one.payee) == (next.claim, next.resident, next.payee)
    }) {
        let (first, mut common) = (lines.len(), plain(&own[0]));
        let months = payouts.cover(&common.policy_id, &common.resident);
        let state = api.replica.machine().read();
        payees.resize(first + own.len(), identify(&state, vault, &mut common)?);
        lines.resize(first + own.len(), common);
        for (line, shown) in own.iter().zip(&mut lines[first..]) {
            (shown.line, shown.month, shown.fen) =
                (line.number as u32, line.month.to_string(), line.fen);
            compare_amount(&months, line, shown);
        }
        assess(&state, batch.month, &mut lines[first..]);
    }
    Ok((lines, payees))
}

fn plain(line: &BatchLine<'_>) -> PayoutLine {
    PayoutLine {
        line: line.number as u32,
        resident: line.resident.to_owned(),
        policy_id: line.policy.to_owned(),
        month: line.month.to_string(),
        claim_id: line.claim.to_owned(),
        fen: line.fen,
        payee: line.payee.to_owned(),
        ..PayoutLine::default()
    }
}

fn mark(list: &mut Vec<String>, marks: &[(&str, bool)]) {
    list.extend(marks.iter().filter(|it| it.1).map(|it| it.0.to_owned()));
}

fn identify(
    state: &State,
    vault: Option<&Vault>,
    line: &mut PayoutLine,
) -> Result<Identity, Status> {
    let key = state.registers().imports.survivor(&line.payee);
    let is_dead = state.rows().has("resident", key.as_bytes()) && !state.population().is_alive(key);
    mark(
        &mut line.exceptions,
        &[(PAYEE_DEAD, is_dead), ("other_payee", line.payee != line.resident)],
    );
    let Some((vault, entry)) = vault.zip(state.registers().identities.get(key)) else {
        return Ok(Identity::default());
    };
    let payee = vault.open(entry).map_err(from_vault)?;
    let (name, bank_account) = (&payee.name, &payee.bank_account);
    (line.name_mask, line.account_id) = (mask_name(name), account_id(vault, &payee));
    mark(
        &mut line.exceptions,
        &[
            ("account_closed", payee.is_account_closed()),
            ("other_holder", payee.account_name() != name),
        ],
    );
    let last_digits = bank_account.len().checked_sub(4).and_then(|at| bank_account.get(at..));
    line.account_mask = last_digits.map_or_default(|it| format!("****{it}"));
    Ok(payee)
}

/// It changes with anything that the bank's file says of a payee.
fn account_id(vault: &Vault, payee: &Identity) -> String {
    vault.pseudonym(
        "a",
        &[payee.account_name(), &payee.document, &payee.bank_account, &payee.bank].join("\0"),
    )
}

/// The payee of a sealed line, unless the account has changed since.
pub(super) fn sealed_payee(state: &State, vault: &Vault, line: &PayoutLine) -> Option<Identity> {
    let registers = state.registers();
    let payee =
        vault.get(&registers.identities, registers.imports.survivor(&line.payee)).ok()??;
    let last_digits = line.account_mask.strip_prefix("****")?;
    payee.bank_account.ends_with(last_digits).then_some(payee)
}

/// Compares the lines of one claim with its policy.
fn assess(state: &State, batch: payouts::Month, lines: &mut [PayoutLine]) {
    let (subsidies, today) = (state.subsidies(), Date::at(state.clock_us(), state.zone()));
    let claims = &subsidies.claims;
    let Some(claim) = lines.first().and_then(|it| claims.get(&it.claim_id)) else { return };
    let Some(policy) = subsidies.entitlements.last_policy(&claim.policy) else { return };
    let (procedure, dossier) = (&policy.procedure, claims.dossier(&claim.id));
    let is_past = |due: Option<Month>| due.is_some_and(|it| it < today.month());
    let answers = state.answers();
    let Some(due_in) = claims.by_month(claim, today, &answers) else { return };
    for line in lines {
        let Some(due) = Month::parse(&line.month).and_then(&due_in) else { continue };
        line.policy_fen = due.policy_fen;
        let is_payable = claim_month(batch)
            .is_some_and(|it| claim.is_payable(due.month, it, today.month()))
            && !subsidies.payouts.is_held(&line.policy_id, &line.resident, batch);
        let unpaid = claims::MonthDue { sent_fen: 0, drafted_fen: 0, ..due.clone() }.owed_fen();
        let is_listed =
            crate::listed_amounts::is_paid(state, (claim, policy), &due, line.offset_fen);
        let is_decided = is_listed
            && line.month.parse().is_ok_and(|month| {
                subsidies.payouts.is_paid_anyway(&line.policy_id, &line.resident, month)
            });
        mark(&mut line.changes, &[(PAID_ANYWAY, is_decided)]);
        let marks = [
            (NOT_DUE, !is_payable || unpaid < due.sent_fen + due.drafted_fen),
            ("unsupported", !due.is_supported()),
            (due.ground.as_str(), due.ground != claims::Ground::Policy),
            ("above_ceiling", procedure.ceiling_fen.is_some_and(|it| due.due_fen > it)),
            ("review_overdue", is_past(dossier.review_due(claim, procedure))),
            ("proof_of_life_overdue", is_past(dossier.proof_of_life_due(claim, procedure))),
            ("challenged", dossier.is_challenged()),
            (LISTED, is_listed && !is_decided),
            ("list_differs", crate::listed_amounts::differs(state, (claim, policy), &due, &due_in)),
        ];
        mark(&mut line.exceptions, &marks);
    }
}

fn compare_amount(months: &[payouts::Cover], line: &BatchLine<'_>, shown: &mut PayoutLine) {
    let sum = |it: &payouts::Cover| it.paid + it.sent + it.drafted;
    let own = months.iter().find(|it| it.month == line.month).copied().unwrap_or_default();
    let previous = months.iter().rfind(|it| it.month < line.month).map(sum);
    (shown.offset_fen, shown.previous_fen) = (own.offset, previous);
    let marks = [
        ("new", months.iter().all(|it| it.paid + it.sent == 0)),
        ("raised", previous.is_some_and(|it| it < sum(&own))),
        ("lowered", previous.is_some_and(|it| it > sum(&own))),
        ("arrears", line.part != Part::Regular),
        ("retry", line.attempt > 1),
        ("offset", own.offset > 0),
    ];
    mark(&mut shown.changes, &marks);
}

fn check_accounts(lines: &mut [PayoutLine], payees: &[Identity]) {
    // For each account its first line, and whether it is paid for somebody else too.
    let mut accounts = HashMap::new();
    for (at, payee) in payees.iter().enumerate().filter(|it| !it.1.bank_account.is_empty()) {
        let (first, is_shared) = accounts.entry(&payee.bank_account).or_insert((at, false));
        *is_shared |= lines[*first].resident != lines[at].resident;
    }
    // An office without any account here joins them in elsewhere.
    for (line, payee) in lines.iter_mut().zip(payees).filter(|_| !accounts.is_empty()) {
        let account = accounts.get(&payee.bank_account);
        mark(
            &mut line.exceptions,
            &[
                ("no_account", account.is_none()),
                ("shared_account", account.is_some_and(|it| it.1)),
            ],
        );
    }
}

/// Marks the lines that go elsewhere than their previous payment, and adds who was paid last month and has nothing
/// now. Earlier batches are read one at a time, the newest first, and only as far as a line needs them.
#[macros::boxed]
pub(super) async fn compare(api: &SubsidiesApi, review: &mut Review) -> Result<(), Status> {
    let Review { payouts, batch, shown, .. } = &mut *review;
    let claims = api.replica.machine().read().subsidies().claims.clone();
    let sealed = payouts.batches().filter(|it| it.is_sealed() && it.id != batch.id);
    let mut earlier: Vec<_> =
        sealed.filter_map(|it| Some((batch.month.since(it.month)?, it.id.clone()))).collect();
    earlier.sort_by(|one, other| (one.0, &other.1).cmp(&(other.0, &one.1)));
    let (mut unmatched, mut absent): (Vec<_>, _) = ((0..shown.lines.len()).collect(), Vec::new());
    // A full batch leaves people to the next one.
    let is_last = (batch.lines as usize) < payouts::LINES_MAX;
    let month = claim_month(batch.month);
    for (age, id) in earlier {
        let lines = &mut shown.lines;
        if age > MONTHS_COMPARED
            || age > 1 && unmatched.iter().all(|at| lines[*at].previous_fen.is_none())
        {
            break;
        }
        if unmatched.is_empty() && !(is_last && age == 1) {
            continue;
        }
        let mut before = sealed_lines(api, payouts, &id).await?;
        block_in_place(|| {
            before.reverse();
            before.dedup_by(|one, other| grant(one) == grant(other));
            let by_grant: HashMap<_, _> = before.iter().map(|it| (grant(it), it)).collect();
            unmatched.retain(|at| {
                let line = &lines[*at];
                let Some(was) = by_grant.get(&grant(line)) else { return true };
                let has_moved = !was.account_id.is_empty() && was.account_id != line.account_id;
                let marks =
                    [("payee_changed", was.payee != line.payee), ("account_changed", has_moved)];
                mark(&mut lines[*at].changes, &marks);
                false
            });
            let falls_due = |it: &PayoutLine| {
                claims
                    .get(&it.claim_id)
                    .is_none_or(|claim| month.and_then(|it| claim.list_of(it)) == month)
            };
            let expected =
                before.into_iter().rev().filter(|it| is_last && age == 1 && falls_due(it));
            absent.extend(expected.filter_map(|it| absence(payouts, batch.month, it)));
        });
    }
    block_in_place(|| {
        let mut listed = HashSet::new();
        absent.retain(|it| listed.insert((it.resident.clone(), it.policy_id.clone())));
        review.shown.lines.extend(absent);
        review.summarise();
    });
    Ok(())
}

fn grant(line: &PayoutLine) -> (&str, &str) {
    (&line.resident, &line.policy_id)
}

/// The entry for an earlier line whose recipient is sent nothing for a month.
fn absence(payouts: &Payouts, month: payouts::Month, was: PayoutLine) -> Option<PayoutLine> {
    let months = payouts.cover(&was.policy_id, &was.resident);
    let now = months.into_iter().find(|it| it.month == month).unwrap_or_default();
    (now.paid + now.sent + now.drafted == now.offset).then(|| PayoutLine {
        line: 0,
        month: month.to_string(),
        fen: 0,
        offset_fen: now.offset,
        policy_fen: None,
        previous_fen: Some(was.fen),
        exceptions: Vec::new(),
        changes: vec!["absent".to_owned()],
        ..was
    })
}

fn totals(lines: &[PayoutLine]) -> Vec<BatchTotal> {
    let mut sums = BTreeMap::<_, (u32, i64)>::new();
    for line in lines {
        let policy = (line.line > 0).then_some(("policy", &line.policy_id));
        let exceptions = line.exceptions.iter().map(|it| ("exception", it));
        for key in exceptions.chain(line.changes.iter().map(|it| ("change", it))).chain(policy) {
            let sum = sums.entry(key).or_default();
            *sum = (sum.0 + 1, sum.1 + line.fen);
        }
    }
    sums.into_iter()
        .map(|((kind, name), (lines, fen))| BatchTotal {
            kind: kind.to_owned(),
            name: name.clone(),
            lines,
            fen,
        })
        .collect()
}

/// Everybody whom lines name.
pub(super) fn people(lines: &[PayoutLine]) -> Vec<String> {
    let keys: BTreeSet<_> = lines.iter().flat_map(|it| [&it.resident, &it.payee]).collect();
    keys.into_iter().cloned().collect()
}

/// A batch as it is now, or as it was sealed.
pub(super) async fn show(
    api: &SubsidiesApi,
    request: &ReviewBatchRequest,
) -> Result<(Parts<BatchReview>, Vec<String>), Status> {
    let id = &request.batch_id;
    let (payouts, batch) = find(api, id)?;
    let sealed = if batch.is_sealed() { stored(api, &payouts, id).await? } else { None };
    let (mut first, batch) = match sealed {
        Some(review) => (review, batch),
        None if batch.state >= payouts::BatchState::Closed => {
            return Err(proto::status(
                Code::FailedPrecondition,
                messages::batch_without_review(
                    id,
                    payouts::messages::batch_state(batch.state.as_str()),
                ),
            ));
        }
        None => {
            let mut review = compute(api, id)?;
            compare(api, &mut review).await?;
            crate::seen_accounts::record(api, &mut review).await?;
            (std::mem::take(&mut review.shown), review.batch.clone())
        }
    };
    first.batch = Some(batch_message(&batch));
    first.warnings = batch_warnings::coded(id, &first).iter().map(Text::encode).collect();
    first.notes = batch_warnings::notes(api, &first.warnings);
    let mut lines = std::mem::take(&mut first.lines);
    let people = block_in_place(|| {
        lines.retain(|it| !request.only_marked || it.exceptions.len() + it.changes.len() > 0);
        people(&lines)
    });
    let mut lines = lines.into_iter();
    let rest = std::iter::from_fn(move || {
        let lines: Vec<_> = lines.by_ref().take(LINES_A_MESSAGE).collect();
        (!lines.is_empty()).then(|| BatchReview { lines, ..BatchReview::default() })
    });
    Ok((Box::pin(tokio_stream::iter(std::iter::once(first).chain(rest).map(Ok))), people))
}
