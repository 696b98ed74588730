//! Payouts: their steps, the bank's answer, and lists.

use crate::bank_reply::lines;
use crate::messages;
use crate::{SubsidiesApi, bank_file, batch_warnings, listed_months, unexpected};
use authorization::caller::acting;
use authorization::reading::catch_up;
use payouts::{
    ANSWERS_MAX, Account as Known, Answered, Batch, Book, Books, CanteenRules, Class, CollectedBy,
    Done, Form, Leg, Month, Payee, PayoutStep, RecoveryStep, Word,
};
use proto::hearth::{
    Account, ListBatchesRequest, ListBatchesResponse, PayoutBatch, PayoutPayee, PayoutRecovery,
    StepPayoutRequest, StepPayoutResponse,
};
use schema::Text;
use serde::de::DeserializeOwned;
use state::{Command, Level, Reply};
use std::time::{Duration, Instant};
use tonic::{Code, Status};

/// Odd lines that are told of one answer.
const ODD_SHOWN: usize = 10_000;
/// Longer than a step takes for a whole district.
const STEP_WITHIN: Duration = Duration::from_mins(5);

pub(super) async fn step(
    api: &SubsidiesApi,
    request: StepPayoutRequest,
) -> Result<StepPayoutResponse, Status> {
    let response = carry_out(api, request).await?;
    Ok(StepPayoutResponse { notes: batch_warnings::notes(api, &response.warnings), ..response })
}

async fn carry_out(
    api: &SubsidiesApi,
    mut request: StepPayoutRequest,
) -> Result<StepPayoutResponse, Status> {
    request.actor = acting(&request.actor);
    catch_up(&api.replica).await?;
    match request.action.as_str() {
        "answer" => answer(api, &request).await,
        "reconcile" => reconcile(api, &request).await,
        "confirm_restore" => confirm_restore(api, request).await,
        "pay_anyway" | "paid_elsewhere" => listed_months::decide(api, &request).await,
        "canteen" => canteen(api, request).await,
        "propose" | "take_up" | "collect" | "write_off" | "drop" => {
            let step = recovery(api, request)?;
            take(api, PayoutStep::Recover(step)).await.map(|done| message(&done))
        }
        "draft" | "send" => {
            let id = request.batch_id.clone();
            let done = take(api, read(request)?).await?;
            Ok(StepPayoutResponse {
                warnings: batch_warnings::after_step(api, &id)
                    .await
                    .iter()
                    .map(Text::encode)
                    .collect(),
                ..message(&done)
            })
        }
        action => {
            if action == "close" {
                bank_file::keep_before_close(api, &request).await?;
            } else if matches!(action, "approve" | "seal")
                && let Some(response) = bank_file::approve_or_seal(api, &request).await?
            {
                return Ok(response);
            }
            take(api, read(request)?).await.map(|done| message(&done))
        }
    }
}

pub(super) fn require_upgrade(api: &SubsidiesApi) -> Result<(), Status> {
    if api.replica.machine().read().level() < Level::V2 {
        return Err(Status::failed_precondition(
            "upgrade all nodes first, then run `hearth cluster finish-upgrade`",
        ));
    }
    Ok(())
}

pub(super) fn month(text: &str) -> Result<Month, Status> {
    crate::claims::parse_month(text, |text| text.parse().ok())
}

/// Money that was paid and is wanted back. Nothing is collected while an objection is open.
fn recovery(api: &SubsidiesApi, request: StepPayoutRequest) -> Result<RecoveryStep, Status> {
    let StepPayoutRequest { recovery_id: claim, actor, reason, policy_id, resident, .. } = request;
    let state = api.replica.machine().read();
    let known = state.subsidies().payouts.claim(&claim);
    let of = known.as_ref().map_or("", |known| known.resident.as_str());
    let claims = &state.subsidies().claims;
    if let Some(known) = known.as_ref().ok().filter(|_| request.action != "propose") {
        let merges = &state.registers().imports;
        let fields = [
            ("resident", merges.survivor(&resident), merges.survivor(of)),
            ("policy", &policy_id, state.subsidies().payouts.policy_name(known.policy)),
        ];
        proto::check_same_record(&claim, &fields)?;
    }
    let objection_open = claims.ever_of(of).any(|claim| claim.open_objection().is_some());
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

async fn confirm_restore(
    api: &SubsidiesApi,
    request: StepPayoutRequest,
) -> Result<StepPayoutResponse, Status> {
    // Without a hold the cluster may have nodes that do not know the step.
    if api.replica.machine().read().subsidies().payouts.restore_hold.is_none() {
        return Err(Status::failed_precondition("no restore waits for a confirmation"));
    }
    let StepPayoutRequest { at_bank, not_at_bank, actor, reason, .. } = request;
    let caller = authorization::caller::current();
    let detail = format!("at the bank: {at_bank:?}; not at the bank: {not_at_bank:?}; {reason}");
    let answers = payouts::RestoreConfirmation { at_bank, not_at_bank, actor, reason };
    let done = take(api, PayoutStep::ConfirmRestore(answers)).await?;
    api.audit.record(&caller, access::Seen { detail, ..caller.saw("confirm_restore", "") }).await?;
    catch_up(&api.replica).await.map(|()| message(&done))
}

/// What holds at all canteens from now on.
async fn canteen(
    api: &SubsidiesApi,
    request: StepPayoutRequest,
) -> Result<StepPayoutResponse, Status> {
    let rules = Box::new(form::<CanteenRules>("canteens", &request.form)?);
    match api.propose(&Command::SetCanteenRules { rules, actor: request.actor }).await? {
        Reply::Done => Ok(StepPayoutResponse::default()),
        _ => Err(unexpected()),
    }
}

/// In a large district a step takes several entries of the log, and each repeat does a part.
pub(super) async fn take(api: &SubsidiesApi, step: PayoutStep) -> Result<Done, Status> {
    let (command, began) = (Command::StepPayout(Box::new(step)), Instant::now());
    while began.elapsed() < STEP_WITHIN {
        match api.propose(&command).await? {
            Reply::Payout(done) if *done == Done::UnderWay => {}
            Reply::Payout(done) => return Ok(*done),
            _ => return Err(unexpected()),
        }
    }
    Err(proto::status(Code::Unavailable, messages::batch_being_computed()))
}

fn read(request: StepPayoutRequest) -> Result<PayoutStep, Status> {
    let StepPayoutRequest { batch_id: batch, actor, reason, policy_id: policy, resident, .. } =
        request;
    let month = || month(&request.month);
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
        "withdraw" if policy.is_empty() => PayoutStep::Withdraw { batch, resident, actor, reason },
        "withdraw" => PayoutStep::WithdrawUnder { policy, batch, resident, actor, reason },
        "approve" => PayoutStep::Approve { batch, actor, over_budget: request.over_budget },
        "cancel" => PayoutStep::Cancel { batch, actor, reason },
        "seal" => PayoutStep::Seal { batch, actor, form: form::<Form>("file", &request.form)? },
        "send" => PayoutStep::Send { batch, actor },
        "vouch" => PayoutStep::Vouch { batch, word: word(&request.word)?, actor, reason },
        "payee" => {
            PayoutStep::NamePayee(Payee { resident, policy, key: request.payee, actor, reason })
        }
        "close" => PayoutStep::Close { batch, actor },
        "hold" => PayoutStep::Hold { policy, resident, until: month()?, actor, reason },
        "release" => PayoutStep::Release { policy, resident, actor, reason },
        "give_back" => PayoutStep::GiveBack { policy, resident, year: year()?, actor, reason },
        other => {
            return Err(Status::invalid_argument(format!(
                "{other:?}: payouts know fund, draft, withdraw, approve, cancel, seal, send, answer, vouch, \
                 reconcile, close, hold, release, give_back, pay_anyway, paid_elsewhere, payee, canteen and confirm_restore"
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
pub(super) fn form<T: DeserializeOwned + Default>(what: &str, text: &str) -> Result<T, Status> {
    if text.trim().is_empty() {
        return Ok(T::default());
    }
    schema::text::from_toml(text).map_err(|why| {
        proto::status(Code::InvalidArgument, messages::bank_layout_invalid(what, why))
    })
}

/// The bank's answer, in steps of a bounded size. What was taken before a failure is known when it comes again.
async fn answer(
    api: &SubsidiesApi,
    request: &StepPayoutRequest,
) -> Result<StepPayoutResponse, Status> {
    let mut all = Answered::default();
    let read = lines(api, request, &request.answer, &request.answer_file).await?;
    for lines in read.chunks(ANSWERS_MAX) {
        let (batch, lines) = (request.batch_id.clone(), lines.to_vec());
        match take(api, PayoutStep::Answer { batch, lines }).await? {
            Done::Answered(said) => {
                all.taken += said.taken;
                all.known += said.known;
                all.odd.extend(said.odd);
            }
            _ => return Err(unexpected()),
        }
    }
    catch_up(&api.replica).await?;
    let odd: std::collections::BTreeSet<u32> = all.odd.iter().map(|it| it.line).collect();
    let taken: Vec<_> = read.into_iter().filter(|it| !odd.contains(&it.line)).collect();
    crate::closed_accounts::record(api, &request.batch_id, &taken).await?;
    let state = api.replica.machine().read();
    let batch = state.subsidies().payouts.batch(&request.batch_id).map(batch_message);
    Ok(StepPayoutResponse { batch, ..message(&Done::Answered(all)) })
}

/// Three books: ours, what finance released, and the bank's statement.
async fn reconcile(
    api: &SubsidiesApi,
    request: &StepPayoutRequest,
) -> Result<StepPayoutResponse, Status> {
    let naming = |file: Text, status: Status| match status.code() {
        Code::InvalidArgument => proto::status(
            Code::InvalidArgument,
            messages::reconciliation_file_invalid(file, proto::text_of(&status)),
        ),
        _ => status,
    };
    let release = lines(api, request, &request.release, &request.release_file).await;
    let release = release.map_err(|it| naming(messages::finance_release(), it))?;
    let statement = lines(api, request, &request.statement, &request.statement_file).await;
    let statement = statement.map_err(|it| naming(messages::bank_statement(), it))?;
    let batch = request.batch_id.clone();
    let step = {
        let payouts = api.replica.machine().read().subsidies().payouts.clone();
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
            return Err(proto::status(
                Code::FailedPrecondition,
                messages::reconciliation_differs(count, payout, class),
            ));
        }
        for each in &mut differences {
            each.case.clone_from(&request.case_id);
        }
        let (release, statement) =
            (books.tally(Book::Release, &batch), books.tally(Book::Statement, &batch));
        let actor = request.actor.clone();
        PayoutStep::Reconcile { batch: batch.clone(), actor, release, statement, differences }
    };
    take(api, step).await.map(|done| message(&done))
}

pub(super) fn message(done: &Done) -> StepPayoutResponse {
    match done {
        Done::Batch(batch) => StepPayoutResponse {
            batch: Some(batch_message(batch)),
            ..StepPayoutResponse::default()
        },
        Done::Answered(said) => StepPayoutResponse {
            batch: None,
            warnings: Vec::new(),
            notes: Vec::new(),
            taken: said.taken,
            known: said.known,
            odd_left_out: said.odd.len().saturating_sub(ODD_SHOWN) as u64,
            odd: said
                .odd
                .iter()
                .take(ODD_SHOWN)
                .map(|odd| payouts::messages::reply_line(odd.line, &odd.cause).encode())
                .collect(),
        },
        Done::Proposed => StepPayoutResponse {
            warnings: vec![messages::payout_step_proposed().encode()],
            ..StepPayoutResponse::default()
        },
        Done::Claim(_) | Done::Settled | Done::UnderWay => StepPayoutResponse::default(),
    }
}

pub(super) fn batch_message(batch: &Batch) -> PayoutBatch {
    let is_sealed = batch.is_sealed();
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

pub(super) fn list(api: &SubsidiesApi, request: &ListBatchesRequest) -> ListBatchesResponse {
    let state = api.replica.machine().read();
    let payouts = &state.subsidies().payouts;
    let one = &request.batch_id;
    let batches = payouts.batches().filter(|batch| one.is_empty() || batch.id == *one);
    let account =
        |(account, fen): (&Known, i64)| Account { account: payouts.account_name(account), fen };
    let recovery = |it: &payouts::Claim| PayoutRecovery {
        recovery_id: it.id.clone(),
        resident: it.resident.clone(),
        policy_id: payouts.policy_name(it.policy).to_owned(),
        state: it.state.as_str().to_owned(),
        fen: it.fen,
        left_fen: it.left,
        monthly_cap_fen: it.monthly_cap,
        next_turn: it.turns + 1,
    };
    let payee = |(it, confirmed): (&Payee, bool)| {
        let Payee { resident, policy: policy_id, key: payee, actor, reason } = it.clone();
        PayoutPayee { resident, policy_id, payee, confirmed, actor, reason }
    };
    ListBatchesResponse {
        warnings: payouts.restore_hold.iter().map(|it| it.explain().encode()).collect(),
        batches: batches.map(batch_message).collect(),
        accounts: payouts.accounts().balances().map(account).collect(),
        recoveries: payouts
            .claims()
            .take_while(|_| request.recoveries)
            .filter(|it| it.left > 0)
            .map(recovery)
            .collect(),
        payees: payouts.payees.all().take_while(|_| request.payees).map(payee).collect(),
    }
}
