//! Payouts: batches, the bank's file and its answer.

use super::{Parts, unexpected};
use crate::doors::Doors;
use inference::caller::acting;
use payouts::{
    ANSWERS_MAX, Account as Known, AnswerForm, Answered, BankLine, Batch, Book, Books,
    CanteenRules, Class, CollectedBy, Done, Form, Leg, Month, PayoutStep, RecoveryStep, Word,
};
use proto::hearth::{
    Account, FilePart, ListBatchesRequest, ListBatchesResponse, PayoutBatch, StepPayoutRequest,
    StepPayoutResponse,
};
use serde::de::DeserializeOwned;
use state::{Command, Reply};
use std::time::Duration;
use tonic::Status;

/// Bytes of a file in one message.
const PART_BYTES: usize = 256 << 10;
/// Odd lines that are told of one answer.
const ODD_SHOWN: usize = 10_000;
/// Between two looks at a batch that is drafted over several entries. Each look lets it go on, too.
const DRAFT_LOOK: Duration = Duration::from_millis(50);
/// Longer than a whole district takes.
const DRAFT_LOOKS_MAX: usize = 2_400;

pub(super) async fn step(
    doors: &Doors,
    mut request: StepPayoutRequest,
) -> Result<StepPayoutResponse, Status> {
    request.actor = acting(&request.actor);
    match request.action.as_str() {
        "answer" => answer(doors, &request).await,
        "reconcile" => reconcile(doors, &request).await,
        "canteen" => canteen(doors, request).await,
        "propose" | "take_up" | "collect" | "write_off" | "drop" => {
            let step = recovery(doors, request)?;
            take(doors, PayoutStep::Recover(step)).await.map(|done| message(&done))
        }
        "draft" => draft(doors, read(request)?).await,
        _ => take(doors, read(request)?).await.map(|done| message(&done)),
    }
}

/// A large district's batch takes several entries of the log: the same step again answers with it.
async fn draft(doors: &Doors, step: PayoutStep) -> Result<StepPayoutResponse, Status> {
    for _ in 0..DRAFT_LOOKS_MAX {
        match take(doors, step.clone()).await? {
            Done::UnderWay => tokio::time::sleep(DRAFT_LOOK).await,
            done => return Ok(message(&done)),
        }
    }
    Err(Status::unavailable("the batch is being drafted: ask for it again"))
}

/// Money that was paid and is wanted back. Nothing is collected while an objection is open.
fn recovery(doors: &Doors, request: StepPayoutRequest) -> Result<RecoveryStep, Status> {
    let StepPayoutRequest { recovery_id: claim, actor, reason, policy_id, resident, .. } = request;
    let month = |text: &str| {
        let said = || Status::invalid_argument(format!("{text:?} is no month: write 2027-03"));
        text.parse::<Month>().map_err(|_| said())
    };
    let state = doors.replica.machine().read();
    let known = state.subsidies().payouts.claims().find(|known| known.id == claim);
    let of = known.map_or("", |known| known.resident.as_str());
    let claims = &state.subsidies().claims;
    let objection_open = claims.of(of).any(|claim| claim.open_objection().is_some());
    Ok(match request.action.as_str() {
        "propose" => RecoveryStep::Propose {
            claim,
            policy: policy_id,
            resident,
            from: month(&request.month)?,
            to: month(&request.to_month)?,
            fen: Some(request.fen).filter(|fen| *fen != 0),
            actor,
            reason,
        },
        "take_up" => {
            RecoveryStep::TakeUp { claim, actor, monthly_cap: request.fen, objection_open }
        }
        "collect" => {
            let by = match request.word.as_str() {
                "offset" => CollectedBy::Offset,
                "repaid" => CollectedBy::Repaid,
                other => {
                    let said = format!("{other:?}: money is collected by offset, or repaid");
                    return Err(Status::invalid_argument(said));
                }
            };
            let (turn, fen, month) = (request.turn, request.fen, month(&request.month)?);
            RecoveryStep::Collect { claim, turn, by, month, fen, actor, objection_open }
        }
        "write_off" => RecoveryStep::WriteOff { claim, actor, reason },
        _ => RecoveryStep::Drop { claim, actor, reason },
    })
}

/// What holds at all canteens from now on.
async fn canteen(doors: &Doors, request: StepPayoutRequest) -> Result<StepPayoutResponse, Status> {
    let rules = Box::new(form::<CanteenRules>("canteens", &request.form)?);
    match doors.propose(&Command::SetCanteenRules { rules, actor: request.actor }).await? {
        Reply::Done => Ok(StepPayoutResponse::default()),
        _ => Err(unexpected()),
    }
}

async fn take(doors: &Doors, step: PayoutStep) -> Result<Done, Status> {
    match doors.propose(&Command::StepPayout(Box::new(step))).await? {
        Reply::Payout(done) => Ok(*done),
        _ => Err(unexpected()),
    }
}

fn read(request: StepPayoutRequest) -> Result<PayoutStep, Status> {
    let StepPayoutRequest { batch_id: batch, actor, reason, policy_id: policy, resident, .. } =
        request;
    let month = || {
        request.month.parse::<Month>().map_err(|_| {
            Status::invalid_argument(format!("{:?} is no month: write 2027-03", request.month))
        })
    };
    let year = || {
        u16::try_from(request.year)
            .map_err(|_| Status::invalid_argument(format!("{} is no year", request.year)))
    };
    Ok(match request.action.as_str() {
        "fund" => PayoutStep::Fund {
            policy,
            year: year()?,
            from_fen: request.from_fen,
            to_fen: request.to_fen,
            actor,
            reason,
        },
        "draft" => PayoutStep::Draft { batch, month: month()?, actor },
        "withdraw" => PayoutStep::Withdraw { batch, resident, actor, reason },
        "approve" => PayoutStep::Approve { batch, actor, over_budget: request.over_budget },
        "cancel" => PayoutStep::Cancel { batch, actor, reason },
        "seal" => PayoutStep::Seal { batch, actor, form: form::<Form>("file", &request.form)? },
        "send" => PayoutStep::Send { batch, actor },
        "vouch" => PayoutStep::Vouch { batch, word: word(&request.word)?, actor, reason },
        "close" => PayoutStep::Close { batch, actor },
        "hold" => PayoutStep::Hold { policy, resident, until: month()?, actor, reason },
        "release" => PayoutStep::Release { policy, resident, actor, reason },
        "give_back" => PayoutStep::GiveBack { policy, resident, year: year()?, actor, reason },
        other => {
            return Err(Status::invalid_argument(format!(
                "{other:?}: payouts know fund, draft, withdraw, approve, cancel, seal, send, answer, vouch, \
                 reconcile, close, hold, release, give_back and canteen"
            )));
        }
    })
}

fn word(word: &str) -> Result<Word, Status> {
    match word {
        "paid" => Ok(Word::Paid),
        "returned" => Ok(Word::Returned),
        other => Err(Status::invalid_argument(format!("{other:?}: a line was paid or returned"))),
    }
}

/// The form of a file; without a text the usual one.
fn form<T: DeserializeOwned + Default>(what: &str, text: &str) -> Result<T, Status> {
    if text.trim().is_empty() {
        return Ok(T::default());
    }
    let said = |error: toml::de::Error| {
        Status::invalid_argument(format!("form of the {what}: {}", error.message()))
    };
    toml::from_str(text).map_err(said)
}

fn lines(request: &StepPayoutRequest, file: &str) -> Result<Vec<BankLine>, Status> {
    let form: AnswerForm = form("answer", &request.form)?;
    let lines = form.read(&request.batch_id, file);
    lines.map_err(|fault| Status::invalid_argument(fault.to_string()))
}

/// The bank's answer, in steps of a bounded size. What was taken before a failure is known when it comes again.
async fn answer(doors: &Doors, request: &StepPayoutRequest) -> Result<StepPayoutResponse, Status> {
    let mut all = Answered::default();
    for lines in lines(request, &request.answer)?.chunks(ANSWERS_MAX) {
        let (batch, lines) = (request.batch_id.clone(), lines.to_vec());
        match take(doors, PayoutStep::Answer { batch, lines }).await? {
            Done::Answered(said) => {
                all.taken += said.taken;
                all.known += said.known;
                all.odd.extend(said.odd);
            }
            _ => return Err(unexpected()),
        }
    }
    let state = doors.replica.machine().read();
    let batch = state.subsidies().payouts.batch(&request.batch_id).map(batch_message);
    Ok(StepPayoutResponse { batch, ..message(&Done::Answered(all)) })
}

/// Three books: ours, what finance released, and the bank's statement.
async fn reconcile(
    doors: &Doors,
    request: &StepPayoutRequest,
) -> Result<StepPayoutResponse, Status> {
    let (release, statement) =
        (lines(request, &request.release)?, lines(request, &request.statement)?);
    let batch = request.batch_id.clone();
    let step = {
        let state = doors.replica.machine().read();
        let payouts = &state.subsidies().payouts;
        let mut books = Books::new(0);
        let mut leg = |book, (at, line): (usize, u32), fen| {
            let (txn, payout) = (format!("{at}"), format!("{batch}-{line:06}"));
            books.take(&Leg { book, txn: &txn, period: &batch, payout: &payout, fen, day: 0 });
        };
        for (at, (line, fen)) in payouts.paid_lines(&batch).enumerate() {
            leg(Book::Ours, (at, line), fen);
        }
        for (book, lines) in [(Book::Release, &release), (Book::Statement, &statement)] {
            for (at, line) in lines.iter().enumerate().filter(|(_, line)| line.word == Word::Paid) {
                leg(book, (at, line.line), line.fen);
            }
        }
        let mut differences: Vec<_> =
            books.differences(Some(&batch)).filter(|each| each.class != Class::Late).collect();
        if request.case_id.is_empty()
            && let Some(first) = differences.first()
        {
            let (count, class, payout) = (differences.len(), first.class.as_str(), &first.payout);
            return Err(Status::failed_precondition(format!(
                "{count} differences, the first of them {payout} ({class}): name the case of who looks after them"
            )));
        }
        for each in &mut differences {
            each.case.clone_from(&request.case_id);
        }
        let (release, statement) =
            (books.tally(Book::Release, &batch), books.tally(Book::Statement, &batch));
        let actor = request.actor.clone();
        PayoutStep::Reconcile { batch: batch.clone(), actor, release, statement, differences }
    };
    take(doors, step).await.map(|done| message(&done))
}

fn message(done: &Done) -> StepPayoutResponse {
    match done {
        Done::Batch(batch) => StepPayoutResponse {
            batch: Some(batch_message(batch)),
            ..StepPayoutResponse::default()
        },
        Done::Answered(said) => StepPayoutResponse {
            batch: None,
            taken: said.taken,
            known: said.known,
            odd_left_out: said.odd.len().saturating_sub(ODD_SHOWN) as u64,
            odd: said
                .odd
                .iter()
                .take(ODD_SHOWN)
                .map(|odd| format!("line {}: {}", odd.line, odd.cause))
                .collect(),
        },
        Done::Claim(_) | Done::Settled | Done::UnderWay => StepPayoutResponse::default(),
    }
}

fn batch_message(batch: &Batch) -> PayoutBatch {
    let is_sealed = batch.form.is_some();
    PayoutBatch {
        batch_id: batch.id.clone(),
        month: batch.month.to_string(),
        state: batch.state.as_str().to_owned(),
        lines: batch.lines,
        fen: batch.fen,
        sha256: if is_sealed { schema::hex::encode(&batch.sha256) } else { String::new() },
        drafted_by: batch.drafted_by.clone(),
        approved_by: batch.approved_by.clone(),
        paid: batch.paid.lines,
        returned: batch.returned.lines,
        unknown: batch.unknown(),
        left_out: batch.left_out,
    }
}

pub(super) fn list(doors: &Doors, request: &ListBatchesRequest) -> ListBatchesResponse {
    let state = doors.replica.machine().read();
    let payouts = &state.subsidies().payouts;
    let one = &request.batch_id;
    let batches = payouts.batches().filter(|batch| one.is_empty() || batch.id == *one);
    let account =
        |(account, fen): (&Known, i64)| Account { account: payouts.account_name(account), fen };
    ListBatchesResponse {
        batches: batches.map(batch_message).collect(),
        accounts: payouts.accounts().balances().map(account).collect(),
    }
}

/// The file of a sealed batch: every node writes the same bytes.
pub(super) fn file(doors: &Doors, batch: &str) -> Result<Parts<FilePart>, Status> {
    let state = doors.replica.machine().read();
    let Some(lines) = state.subsidies().payouts.file(batch) else {
        let said = format!("batch {batch:?} has no file: it has one from its seal to its close");
        return Err(Status::failed_precondition(said));
    };
    let (mut parts, mut data) = (Vec::new(), Vec::with_capacity(PART_BYTES));
    for line in lines {
        if data.len() + line.len() > PART_BYTES {
            parts.push(Ok(FilePart { data: std::mem::take(&mut data), left_out: 0 }));
        }
        data.extend_from_slice(line.as_bytes());
    }
    parts.push(Ok(FilePart { data, left_out: 0 }));
    Ok(Box::pin(tokio_stream::iter(parts)))
}
