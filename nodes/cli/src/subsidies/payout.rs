//! `hearth payout`: batches of payouts, the bank's file and its answer, budgets, and meals at canteens.

use super::casework::TABLE_MIB_MAX;
use super::claim::fen;
use super::payout_lists::{ListArgs, list, print, review};
use crate::args::Remote;
use crate::ignored_options::{self, ActorOption as _};
use crate::terminal::output::{Failure, Format};
use clap::{Args, Subcommand};
use client::Client;
use client::rpc;
use formats::Encoding;
use proto::hearth::{
    DecideMealRequest, ReadBatchFileRequest, ReviewBatchRequest, StepPayoutRequest,
    StepPayoutResponse,
};
use replica::clock::now_us;
use schema::money::yuan;
use std::io::Write as _;
use std::path::{Path, PathBuf};

/// A step may compute a whole district's month.
pub(super) const PATIENCE: std::time::Duration = std::time::Duration::from_mins(5);

#[derive(Debug, Subcommand)]
pub(crate) enum PayoutCommand {
    /// Sets a policy's annual budget
    Fund {
        policy: String,
        /// The year, such as 2027
        #[arg(long)]
        year: u32,
        /// The current budget, in yuan
        #[arg(long, default_value = "0")]
        from: String,
        /// The new budget, in yuan
        #[arg(long)]
        to: String,
        #[command(flatten)]
        said: Said,
    },
    /// Drafts a batch of all payouts that are due for a month and neither paid nor pending
    Draft {
        batch: String,
        /// The month, such as 2027-03
        #[arg(long)]
        month: String,
        #[command(flatten)]
        said: Said,
    },
    /// Advances a batch: approve (by another person), seal, send, cancel or close
    Do {
        #[arg(value_parser = ["approve", "cancel", "seal", "send", "close"])]
        step: String,
        batch: String,
        /// The columns of the bank's file, as TOML
        #[arg(long)]
        form: Option<PathBuf>,
        /// approve: the reason for exceeding the budget
        #[arg(long, default_value = "")]
        over_budget: String,
        /// approve, seal: refuses if the batch differs from the review with this digest
        #[arg(long, default_value = "")]
        seen: String,
        #[command(flatten)]
        said: Said,
    },
    /// Changes one person's payouts: hold them up to a month's batches, release them, give_back returned money to the
    /// budget, or withdraw them from an unsealed batch. Of lines marked `listed_as_paid`, say `paid_elsewhere` or
    /// `pay_anyway`.
    One {
        #[arg(value_parser = ["hold", "release", "give_back", "withdraw", "paid_elsewhere", "pay_anyway"])]
        step: String,
        resident: String,
        /// The policy's id; without it, a step in a batch takes the lines of all policies
        #[arg(long, default_value = "")]
        policy: String,
        /// The batch's id
        #[arg(long, default_value = "")]
        batch: String,
        /// The month, such as 2027-03
        #[arg(long, default_value = "")]
        month: String,
        /// The year, such as 2027
        #[arg(long, default_value_t = 0)]
        year: u32,
        #[command(flatten)]
        said: Said,
    },
    /// Decides all lines of a batch for months that an imported list says were paid
    Listed {
        #[arg(value_parser = ["paid_elsewhere", "pay_anyway"])]
        decision: String,
        batch: String,
        #[command(flatten)]
        said: Said,
    },
    /// Recovers an overpayment: propose, take_up the proposal, collect, write_off or drop it.
    Recover(RecoverArgs),
    /// Exports the bank's payment file for a sealed batch; it is identical on every node
    File { batch: String },
    /// Imports the bank's response file
    Answer {
        batch: String,
        file: PathBuf,
        /// The columns and status values of the response file, as TOML
        #[arg(long)]
        form: Option<PathBuf>,
        /// The file's encoding; many banks use gb18030
        #[arg(long)]
        encoding: Option<Encoding>,
        /// Says what a column or a state is: 入账额=amount, 标志=state, 标志:S=成功; is remembered, and may be repeated
        #[arg(long = "answer", value_name = "HEADING=CHOICE")]
        answers: Vec<String>,
    },
    /// Records the result of lines that the bank did not report; two people must agree.
    Vouch {
        batch: String,
        #[arg(value_parser = ["paid", "returned"])]
        word: String,
        #[command(flatten)]
        said: Said,
    },
    /// Reconciles hearth's accounts with the finance department's release and the bank's statement.
    Reconcile(ReconcileArgs),
    /// Lets payouts go on after a restore, once the bank has said which batches it has
    ConfirmRestore {
        /// A batch that the bank has: it returns to the books as sent, and is not paid again
        #[arg(long, value_name = "BATCH", value_delimiter = ',')]
        at_bank: Vec<String>,
        /// An undone batch that never reached the bank: its lines are due again
        #[arg(long, value_name = "BATCH", value_delimiter = ',')]
        not_at_bank: Vec<String>,
        #[command(flatten)]
        said: Said,
    },
    /// Lists batches, account balances, recoveries or payees
    List(ListArgs),
    /// Shows a batch's lines with their exceptions and the changes since last month
    Review {
        batch: String,
        /// Only lines with an exception or a change
        #[arg(long)]
        marked: bool,
    },
    /// Names who receives a resident's money, such as a guardian; two people must give the same command
    Payee {
        resident: String,
        /// The payee's key; the resident's own ends the arrangement
        #[arg(long)]
        to: String,
        /// Only for this policy
        #[arg(long, default_value = "")]
        policy: String,
        #[command(flatten)]
        said: Said,
    },
    /// Sets the rules of all canteens: meal times, subsidy and eligibility.
    Canteen {
        /// The canteen rules, as a TOML file
        file: PathBuf,
        #[command(flatten)]
        said: Said,
    },
    /// Records a canteen meal and shows its price with the reason.
    Meal {
        resident: String,
        /// The canteen's id
        #[arg(long)]
        canteen: String,
        /// The full price, in yuan
        #[arg(long)]
        price: String,
        /// The terminal's idempotency key.
        #[arg(long)]
        id: Option<String>,
    },
}

#[derive(Clone, Debug, Args)]
pub(crate) struct Said {
    /// Who does it
    #[arg(long, actor_or_user = "operator")]
    by: String,
    /// The reason
    #[arg(long = "reason", value_name = "REASON", default_value = "")]
    why: String,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct RecoverArgs {
    #[arg(value_parser = ["propose", "take_up", "collect", "write_off", "drop"])]
    step: String,
    /// An id that you choose for this recovery
    recovery: String,
    /// The resident's key
    #[arg(long, default_value = "")]
    resident: String,
    /// The policy's id
    #[arg(long, default_value = "")]
    policy: String,
    /// The first month that was paid too much, or the month of a collection
    #[arg(long, default_value = "")]
    month: String,
    /// The last month that was paid too much
    #[arg(long, default_value = "")]
    to_month: String,
    /// propose: the amount, by default all that was paid. take_up: the monthly cap
    #[arg(long, default_value = "0")]
    yuan: String,
    /// The instalment's number, starting at 1
    #[arg(long, default_value_t = 0)]
    turn: u32,
    /// repaid, or offset against something else that is due
    #[arg(long, default_value = "repaid")]
    how: String,
    #[command(flatten)]
    said: Said,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ReconcileArgs {
    batch: String,
    /// The finance department's release file
    #[arg(long)]
    release: PathBuf,
    /// The bank's statement file
    #[arg(long)]
    statement: PathBuf,
    /// The columns and status values of both files, as TOML
    #[arg(long)]
    form: Option<PathBuf>,
    /// The encoding of both files
    #[arg(long)]
    encoding: Option<Encoding>,
    /// The reference of the case in which the differences are investigated
    #[arg(long, default_value = "")]
    case: String,
    #[command(flatten)]
    said: Said,
}

fn reconcile(args: ReconcileArgs) -> anyhow::Result<StepPayoutRequest> {
    let (release, release_file) = read_answer(&args.release, args.encoding)?;
    let (statement, statement_file) = read_answer(&args.statement, args.encoding)?;
    let (form, case_id, rest) =
        (form(args.form)?, args.case, request("reconcile", args.batch, args.said));
    Ok(StepPayoutRequest {
        form,
        release,
        statement,
        case_id,
        release_file,
        statement_file,
        ..rest
    })
}

/// Its text, or the bytes of a workbook.
fn read_answer(file: &Path, encoding: Option<Encoding>) -> anyhow::Result<(String, Vec<u8>)> {
    if file.metadata().is_ok_and(|it| it.len() > TABLE_MIB_MAX << 20) {
        return Err(Failure::usage(format!(
            "{}: the limit is {TABLE_MIB_MAX} MiB",
            file.display()
        ))
        .into());
    }
    match read(file, encoding) {
        Err(error) if matches!(error.downcast_ref(), Some(formats::TextError::NoText { .. })) => {
            Ok((String::new(), std::fs::read(file)?))
        }
        text => Ok((text?, Vec::new())),
    }
}

/// A bank's file, in whatever encoding the bank writes.
fn read(file: &Path, encoding: Option<Encoding>) -> anyhow::Result<String> {
    Ok(formats::read_text(file, encoding)?)
}

fn form(file: Option<PathBuf>) -> anyhow::Result<String> {
    file.map_or_else(|| Ok(String::new()), |file| read(&file, None))
}

fn request(action: &str, batch: String, said: Said) -> StepPayoutRequest {
    StepPayoutRequest {
        action: action.to_owned(),
        batch_id: batch,
        actor: said.by,
        reason: said.why,
        ..StepPayoutRequest::default()
    }
}

fn recover(args: RecoverArgs) -> Result<StepPayoutRequest, Failure> {
    let fen = fen(&args.yuan)?;
    // The request cannot tell zero from no amount.
    if fen == 0 && ignored_options::is_typed("yuan") {
        match args.step.as_str() {
            "propose" => ignored_options::warn("yuan", "0 proposes all that was paid"),
            "write_off" => return Err(Failure::usage("write_off takes no --yuan: leave it out")),
            _ => {}
        }
    }
    Ok(StepPayoutRequest {
        recovery_id: args.recovery,
        resident: args.resident,
        policy_id: args.policy,
        month: args.month,
        to_month: args.to_month,
        fen,
        turn: args.turn,
        word: if args.step == "collect" || ignored_options::is_typed("how") {
            args.how
        } else {
            String::new()
        },
        ..request(&args.step, String::new(), args.said)
    })
}

#[expect(clippy::too_many_lines, reason = "one arm for each command")]
pub(crate) async fn run(command: PayoutCommand, remote: &Remote) -> anyhow::Result<()> {
    let client = remote.client()?;
    let asked = match command {
        PayoutCommand::Fund { policy, year, from, to, said } => StepPayoutRequest {
            policy_id: policy,
            year,
            from_fen: fen(&from)?,
            to_fen: fen(&to)?,
            ..request("fund", String::new(), said)
        },
        PayoutCommand::Draft { batch, month, said } => {
            StepPayoutRequest { month, ..request("draft", batch, said) }
        }
        PayoutCommand::Do { step, batch, form: file, over_budget, seen, said } => {
            StepPayoutRequest {
                form: form(file)?,
                over_budget,
                seen,
                ..request(&step, batch, said)
            }
        }
        PayoutCommand::Answer { batch, file, form: layout, encoding, answers } => {
            let said = Said { by: String::new(), why: String::new() };
            let (answer, answer_file) = read_answer(&file, encoding)?;
            StepPayoutRequest {
                answer,
                answer_file,
                answers,
                form: form(layout)?,
                ..request("answer", batch, said)
            }
        }
        PayoutCommand::Vouch { batch, word, said } => {
            StepPayoutRequest { word, ..request("vouch", batch, said) }
        }
        PayoutCommand::ConfirmRestore { at_bank, not_at_bank, said } => {
            let asked = StepPayoutRequest {
                at_bank,
                not_at_bank,
                ..request("confirm_restore", String::new(), said)
            };
            step(&client, &asked, remote.format).await?;
            return list(&client, ListArgs::default(), remote.format).await;
        }
        PayoutCommand::Reconcile(args) => reconcile(args)?,
        PayoutCommand::Canteen { file, said } => StepPayoutRequest {
            form: read(&file, None)?,
            ..request("canteen", String::new(), said)
        },
        PayoutCommand::One { step, resident, policy, batch, month, year, said } => {
            let policy_id = policy;
            StepPayoutRequest { resident, policy_id, month, year, ..request(&step, batch, said) }
        }
        PayoutCommand::Listed { decision, batch, said } => request(&decision, batch, said),
        PayoutCommand::Recover(args) => recover(args)?,
        PayoutCommand::File { batch } => return file(&client, batch).await,
        PayoutCommand::Payee { resident, to: payee, policy: policy_id, said } => {
            StepPayoutRequest {
                resident,
                payee,
                policy_id,
                ..request("payee", String::new(), said)
            }
        }
        PayoutCommand::Review { batch: batch_id, marked: only_marked } => {
            return review(&client, &ReviewBatchRequest { batch_id, only_marked }, remote.format)
                .await;
        }
        PayoutCommand::List(args) => return list(&client, args, remote.format).await,
        PayoutCommand::Meal { resident, canteen, price, id } => {
            return meal(&client, (resident, canteen, fen(&price)?), id).await;
        }
    };
    step(&client, &asked, remote.format).await
}

async fn step(client: &Client, asked: &StepPayoutRequest, format: Format) -> anyhow::Result<()> {
    let done = rpc!(client, subsidies_client.step_payout(asked), PATIENCE).await?;
    say(&done, format);
    Ok(())
}

fn say(done: &StepPayoutResponse, format: Format) {
    if done.taken + done.known > 0 || !done.odd.is_empty() {
        eprintln!(
            "{} lines taken, {} known already, {} odd",
            done.taken,
            done.known,
            done.odd.len() as u64 + done.odd_left_out
        );
        done.odd.iter().for_each(|odd| eprintln!("{odd}"));
        if done.odd_left_out > 0 {
            eprintln!("{} more are odd: send the answer in parts to see them", done.odd_left_out);
        }
    }
    done.warnings.iter().for_each(|warning| eprintln!("warning: {warning}"));
    if let Some(batch) = &done.batch {
        print(std::slice::from_ref(batch), format);
    }
}

async fn file(client: &Client, batch_id: String) -> anyhow::Result<()> {
    let mut parts = rpc!(
        client,
        subsidies_client.read_batch_file(ReadBatchFileRequest { batch_id: batch_id.clone() }),
        PATIENCE
    )
    .await?;
    let mut out = std::io::stdout().lock();
    while let Some(part) = parts.message().await? {
        out.write_all(&part.data)?;
    }
    Ok(())
}

async fn meal(
    client: &Client,
    (resident, canteen, price): (String, String, i64),
    id: Option<String>,
) -> anyhow::Result<()> {
    let time_us = now_us();
    let meal_id = id.unwrap_or_else(|| format!("{canteen}-{resident}-{time_us}"));
    let price_fen =
        u32::try_from(price).map_err(|_| Failure::usage("a meal does not cost so much"))?;
    let asked =
        DecideMealRequest { meal_id, canteen, resident, time_us, price_fen, offline: false };
    let said = rpc!(client, subsidies_client.decide_meal(asked)).await?;
    let why = if said.cause.is_empty() { String::new() } else { format!(" ({})", said.cause) };
    println!(
        "pays {} yuan, the office {}{why}",
        yuan(said.pays_fen.into()),
        yuan(said.subsidy_fen.into())
    );
    Ok(())
}
