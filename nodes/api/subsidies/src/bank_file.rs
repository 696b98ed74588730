//! From the approval to the bank's file. This node reads the vault and writes the file; the log gets its hash.

use crate::batch_review::{Review, find};
use crate::messages;
use crate::payouts::{batch_message, form, message, take};
use crate::{
    Parts, SubsidiesApi, batch_review, batch_warnings, files, listed_months, seen_accounts,
};
use access::Right;
use authorization::reading::catch_up;
use authorization::status::from_refusal;
use payouts::{Batch, BatchState, FileFormat, FileRow, Layout, PayoutStep, Reviewed, SealedFile};
use prost::Message as _;
use proto::error_code::with_remark;
use proto::hearth::{BatchReview, FilePart, StepPayoutRequest, StepPayoutResponse};
use rust_xlsxwriter::{Format, Workbook, XlsxError};
use schema::identity::Identity;
use schema::{StoredFile, Text};
use sha2::{Digest as _, Sha256};
use std::collections::{BTreeSet, HashMap, HashSet};
use tokio::task::block_in_place;
use tonic::{Code, Status};

/// Bytes of a file in one message.
const PART_BYTES: usize = 256 << 10;
const LAYOUT_BYTES_MAX: usize = 32 << 10;
/// How often a step is prepared for a batch that changes meanwhile.
const ATTEMPTS: usize = 3;
const LINES_NAMED: usize = 10;

/// A test of a payee's key and identity.
struct Unpayable<'a> {
    /// Is given the payee's key and identity.
    applies: &'a (dyn Fn(&str, &Identity) -> bool + Sync),
    reason: Text,
    advice: Text,
}

fn layout(text: &str) -> Result<Layout, Status> {
    if text.len() > LAYOUT_BYTES_MAX {
        return Err(Status::invalid_argument(format!(
            "a layout has up to {LAYOUT_BYTES_MAX} bytes"
        )));
    }
    let layout: Layout = form("file", text)?;
    layout.check().map_err(from_refusal)?;
    Ok(layout)
}

fn unchanged(batch: &Batch) -> StepPayoutResponse {
    StepPayoutResponse { batch: Some(batch_message(batch)), ..StepPayoutResponse::default() }
}

fn not_approved(batch: &Batch) -> Status {
    let advice =
        if batch.is_open() { "approve it first" } else { "it cannot be sealed in this form" };
    proto::status(
        Code::FailedPrecondition,
        messages::batch_not_sealable(
            &batch.id,
            payouts::messages::batch_state(batch.state.as_str()),
            advice,
        ),
    )
}

/// Approves or seals a batch after its lines were checked once more. `None` where the plain step has the answer,
/// which is a repeat's or a refusal.
#[macros::boxed]
pub(super) async fn approve_or_seal(
    api: &SubsidiesApi,
    request: &StepPayoutRequest,
) -> Result<Option<StepPayoutResponse>, Status> {
    let id = &request.batch_id;
    let wanted = (request.action == "seal").then(|| layout(&request.form)).transpose()?;
    let mut left_out = Vec::new();
    for _ in 0..ATTEMPTS {
        let (payouts, batch) = find(api, id)?;
        let sealed = payouts.sealed.get(id);
        match &wanted {
            _ if batch.form.is_some() => return Ok(None),
            None if !batch.is_open() => return Ok(None),
            Some(_) if sealed.is_some_and(|it| layout(&it.layout).ok() == wanted) => {
                return Ok(Some(unchanged(&batch)));
            }
            Some(_) if batch.state != BatchState::Approved => return Err(not_approved(&batch)),
            _ => {}
        }
        let mut review = checked(api, id).await?;
        if left_out.is_empty() && !request.seen.is_empty() && request.seen != review.shown.digest {
            return Err(proto::status(Code::FailedPrecondition, messages::batch_changed(id)));
        }
        if let Some(layout) = &wanted {
            left_out.extend(withdraw_unpayable(api, &mut review, layout, &request.actor).await?);
            left_out.extend(listed_months::leave_out(api, &mut review, request).await?);
        } else if request.seen.is_empty() {
            seen_accounts::check(api, &review).await?;
        }
        let revision = review.batch.revision();
        let approved = batch_review::stored(api, &review.payouts, id).await?;
        let (is_as_approved, bytes) = block_in_place(|| {
            let mut approved = approved;
            let same = approved.take_if(|it| it.digest == review.shown.digest);
            if let Some(same) = &same {
                review.shown.warnings.clone_from(&same.warnings);
                review.shown.totals.clone_from(&same.totals);
            }
            let file = |it| check(&review, it, approved.as_ref()).and_then(|()| write(&review, it));
            (same.is_some(), wanted.as_ref().map(file).transpose())
        });
        // The lines that were left out stay out of a batch whose seal is refused.
        let bytes = bytes.map_err(|it| {
            if left_out.is_empty() { it } else { with_remark(&it, Text::join(&left_out, "; ")) }
        });
        let (bytes, kept) =
            (bytes?, review.payouts.reviews.get(id).filter(|_| is_as_approved).cloned());
        let reviewed = keep(api, &mut review, kept, &request.actor).await?;
        let own = batch_warnings::coded(id, &review.shown);
        let warnings = left_out.iter().chain(&own).map(Text::encode).collect();
        let step = match bytes {
            Some(bytes) => seal_step(api, reviewed, bytes, &request.form).await?,
            None if is_as_approved && batch.approved_by == request.actor => {
                return Ok(Some(StepPayoutResponse { warnings, ..unchanged(&batch) }));
            }
            None => {
                PayoutStep::ApproveReviewed { reviewed, over_budget: request.over_budget.clone() }
            }
        };
        let done = take(api, step).await;
        if done.is_ok()
            || catch_up(&api.replica).await.and_then(|()| find(api, id))?.1.revision() == revision
        {
            return done.map(|done| Some(StepPayoutResponse { warnings, ..message(&done) }));
        }
    }
    Err(proto::status(Code::Unavailable, messages::batch_keeps_changing(id)))
}

/// Takes out the lines without a usable account, which would block the others. Returns a warning for each.
async fn withdraw_unpayable(
    api: &SubsidiesApi,
    review: &mut Review,
    layout: &Layout,
    actor: &str,
) -> Result<Vec<Text>, Status> {
    let forgotten = api.replica.machine().read().registers().forgotten.clone();
    let is_erased =
        |key: &str, payee: &Identity| forgotten.has(key) && layout.missing(payee).is_some();
    let erased = Unpayable {
        applies: &is_erased,
        reason: messages::payee_erased(),
        advice: messages::name_another_payee(),
    };
    let closed = Unpayable {
        applies: &|_, it| it.is_account_closed(),
        reason: messages::payee_account_closed(),
        advice: messages::enter_another_account(),
    };
    let mut warnings = withdraw(api, review, erased, actor).await?;
    warnings.extend(withdraw(api, review, closed, actor).await?);
    Ok(warnings)
}

async fn withdraw(
    api: &SubsidiesApi,
    review: &mut Review,
    Unpayable { applies, reason, advice }: Unpayable<'_>,
    actor: &str,
) -> Result<Vec<Text>, Status> {
    let lines = review.shown.lines.iter().zip(&review.payees);
    let lines = lines.filter(|(line, payee)| applies(&line.payee, payee));
    let residents: BTreeSet<String> = lines.map(|it| it.0.resident.clone()).collect();
    if residents.is_empty() || review.payouts.restore_hold.is_some() {
        return Ok(Vec::new());
    }
    if review.shown.lines.iter().all(|it| residents.contains(&it.resident)) {
        return Err(proto::status(
            Code::FailedPrecondition,
            messages::every_line_unpayable(reason, advice),
        ));
    }
    for resident in &residents {
        let [batch, resident, actor, reason] =
            [review.batch.id.as_str(), resident, actor, &reason].map(str::to_owned);
        take(api, PayoutStep::Withdraw { batch, resident, actor, reason }).await?;
    }
    catch_up(&api.replica).await?;
    *review = batch_review::compute(api, &review.batch.id)?;
    Ok(residents.iter().map(|it| messages::payee_left_out(it, &reason, &advice)).collect())
}

/// The review of a batch, after the log has lowered any line that is no longer due.
async fn checked(api: &SubsidiesApi, id: &str) -> Result<Review, Status> {
    let review = batch_review::compute(api, id)?;
    if block_in_place(|| review.not_due().next().is_none()) {
        return Ok(review);
    }
    drop(review);
    take(api, PayoutStep::Check { batch: id.to_owned() }).await?;
    catch_up(&api.replica).await?;
    batch_review::compute(api, id)
}

/// Stores a review, unless it is `kept` already.
async fn keep(
    api: &SubsidiesApi,
    review: &mut Review,
    kept: Option<StoredFile>,
    actor: &str,
) -> Result<Reviewed, Status> {
    let (batch, revision) = (review.batch.id.clone(), review.batch.revision());
    let review = if let Some(kept) = kept {
        kept
    } else {
        batch_review::compare(api, review).await?;
        files::put(api, block_in_place(|| review.shown.encode_to_vec())).await?
    };
    Ok(Reviewed { batch, revision, actor: actor.to_owned(), review })
}

async fn seal_step(
    api: &SubsidiesApi,
    reviewed: Reviewed,
    bytes: Vec<u8>,
    layout: &str,
) -> Result<PayoutStep, Status> {
    let sha256 = block_in_place(|| Sha256::digest(&bytes).into());
    let file =
        SealedFile { file: files::put(api, bytes).await?, sha256, layout: layout.to_owned() };
    Ok(PayoutStep::SealFile { reviewed, file })
}

/// Stores the file of a batch that an earlier program sealed, before closing drops its lines.
#[macros::boxed]
pub(super) async fn keep_before_close(
    api: &SubsidiesApi,
    request: &StepPayoutRequest,
) -> Result<(), Status> {
    let (payouts, batch) = find(api, &request.batch_id)?;
    let text = payouts
        .file(&batch.id)
        .filter(|_| batch.state == BatchState::Reconciled)
        .map(String::from_iter);
    let Some(text) = text else { return Ok(()) };
    let mut review = batch_review::compute(api, &batch.id)?;
    let reviewed = keep(api, &mut review, None, &request.actor).await?;
    take(api, seal_step(api, reviewed, text.into_bytes(), "").await?).await.map(drop)
}

/// Refuses a file that the bank could not pay, or that pays elsewhere than was approved.
fn check(review: &Review, layout: &Layout, approved: Option<&BatchReview>) -> Result<(), Status> {
    fn target(line: &proto::hearth::PayoutLine, has_identifiers: bool) -> [&str; 4] {
        [
            &line.resident,
            &line.policy_id,
            &line.payee,
            if has_identifiers { &line.account_id } else { "" },
        ]
    }
    fn paid_anyway(line: &proto::hearth::PayoutLine) -> Option<[&str; 3]> {
        let is_decided = line.changes.iter().any(|it| it == listed_months::PAID_ANYWAY);
        is_decided.then_some([line.resident.as_str(), &line.policy_id, &line.month])
    }
    let has_identifiers = layout.has_identifiers();
    let decided: Option<HashSet<_>> =
        approved.map(|it| it.lines.iter().filter_map(paid_anyway).collect());
    let approved: Option<HashSet<_>> =
        approved.map(|it| it.lines.iter().map(|it| target(it, has_identifiers)).collect());
    let (mut faults, mut numbers) = (BTreeSet::new(), Vec::new());
    for (line, payee) in review.shown.lines.iter().zip(&review.payees) {
        faults.insert(if let Some(title) = layout.missing(payee) {
            messages::payee_detail_missing(title)
        } else if line.payee != line.resident
            && line.exceptions.iter().any(|it| it == batch_review::PAYEE_DEAD)
        {
            messages::payee_died()
        } else if line.payee != line.resident && !layout.names_payee() {
            messages::layout_lacks_payee()
        } else if approved.as_ref().is_some_and(|it| !it.contains(&target(line, has_identifiers))) {
            messages::payee_changed_after_approval()
        } else if paid_anyway(line)
            .zip(decided.as_ref())
            .is_some_and(|(it, all)| !all.contains(&it))
        {
            messages::listed_month_released_late()
        } else {
            continue;
        });
        numbers.push(line.line);
    }
    if numbers.is_empty() {
        return Ok(());
    }
    Err(invalid_lines(&review.batch, Text::join(faults, "; "), &numbers))
}

/// Names the first of the lines that have these faults.
pub(super) fn invalid_lines(batch: &Batch, faults: Text, numbers: &[u32]) -> Status {
    let first = batch_warnings::line_numbers(numbers.iter().copied().take(LINES_NAMED));
    let command = format!("hearth payout review {}", batch.id);
    proto::status(
        Code::FailedPrecondition,
        messages::batch_lines_invalid(faults, first, command, numbers.len()),
    )
}

fn write(review: &Review, layout: &Layout) -> Result<Vec<u8>, Status> {
    let lines = review.payouts.lines_of(&review.batch.id).zip(&review.shown.lines);
    let lines = lines.map(|(line, shown)| payouts::BatchLine { payee: &shown.payee, ..line });
    let rows = layout.rows(&review.batch, lines.zip(&review.payees));
    match layout.format {
        FileFormat::Csv => Ok(layout.csv(rows).into_bytes()),
        FileFormat::Gb18030 => gb18030(&layout.csv(rows)),
        FileFormat::Xlsx => workbook(rows).map_err(|error| Status::internal(error.to_string())),
    }
}

/// The encoder searches its tables for each Chinese character, so it is asked once for each.
fn gb18030(text: &str) -> Result<Vec<u8>, Status> {
    let (mut known, mut bytes) = (HashMap::new(), Vec::with_capacity(text.len()));
    for (at, sign) in text.char_indices() {
        if sign.is_ascii() {
            bytes.push(sign as u8);
            continue;
        }
        let encode = || encoding_rs::GB18030.encode(&text[at..at + sign.len_utf8()]);
        let (encoded, _, false) = known.entry(sign).or_insert_with(encode) else {
            return Err(proto::status(
                Code::FailedPrecondition,
                messages::bank_character_unknown(format!("{sign:?}")),
            ));
        };
        bytes.extend_from_slice(encoded);
    }
    Ok(bytes)
}

/// Only amounts are numbers: a spreadsheet would round accounts and citizen numbers.
fn workbook(rows: impl Iterator<Item = FileRow>) -> Result<Vec<u8>, XlsxError> {
    let (mut book, money) = (Workbook::new(), Format::new().set_num_format("0.00"));
    let sheet = book.add_worksheet().set_column_range_width(0, payouts::COLUMNS_MAX as u16, 22)?;
    for (row, cells) in (0..).zip(rows) {
        for (column, (text, is_yuan)) in (0..).zip(cells) {
            match text.parse::<f64>() {
                Ok(yuan) if is_yuan => sheet.write_number_with_format(row, column, yuan, &money)?,
                _ => sheet.write_string(row, column, text)?,
            };
        }
    }
    book.save_to_buffer()
}

/// The file of a sealed batch, and the people in it.
pub(super) async fn read(
    api: &SubsidiesApi,
    id: &str,
) -> Result<(Parts<FilePart>, Vec<String>), Status> {
    let payouts = api.replica.machine().read().subsidies().payouts.clone();
    let bytes = if let Some(sealed) = payouts.sealed.get(id) {
        if layout(&sealed.layout)?.has_identifiers()
            && !authorization::caller::current().rights().has(Right::Pay)
        {
            return Err(Status::permission_denied(
                "full names and accounts take the right pay: `hearth payout review` shows them masked",
            ));
        }
        files::get(api, &sealed.file).await?
    } else {
        let none = || {
            Status::failed_precondition(format!(
                "batch {id:?} has no file; before the seal, use `hearth payout review`"
            ))
        };
        payouts.file(id).ok_or_else(none)?.collect::<String>().into_bytes()
    };
    let lines = batch_review::sealed_lines(api, &payouts, id).await?;
    let people = block_in_place(move || batch_review::people(&lines));
    let parts: Vec<_> = bytes
        .chunks(PART_BYTES)
        .map(|it| Ok(FilePart { data: it.to_vec(), left_out: 0 }))
        .collect();
    Ok((Box::pin(tokio_stream::iter(parts)), people))
}
