//! `hearth claim`: one application in full, documents, postings and grants in bulk.

use super::claim::send;
use crate::analytics::report::write;
use crate::args::Remote;
use crate::ignored_options::ActorOption as _;
use crate::terminal::output::{Failure, print_rows, print_table};
use clap::{Args, Subcommand};
use client::subsidies_client;
use proto::hearth::{
    ClaimDetails, GetClaimRequest, GetPostingRequest, GrantManyRequest, ReadDocumentRequest,
    StepClaimRequest,
};
use schema::money::yuan;
use serde_json::json;
use std::path::{Path, PathBuf};
use std::time::Duration;

const PAGE_WITHIN: Duration = Duration::from_mins(5);
/// The node's limits, checked here so that no application is opened without its document.
const DOCUMENT_MIB_MAX: u64 = 5;
pub(super) const TABLE_MIB_MAX: u64 = recognition::FILE_BYTES_MAX as u64 >> 20;

#[derive(Debug, Subcommand)]
pub(crate) enum CaseworkCommand {
    /// Shows an application's facts, steps, documents and objections
    Show { claim: String },
    /// Shows what is due, paid and owed for each month of a grant
    Months { claim: String },
    /// Stores a document of at most 5 MiB with an application
    Attach {
        claim: String,
        file: PathBuf,
        /// The member of the household whom it is about, if not the applicant
        #[arg(long)]
        resident: Option<String>,
        /// Who records it
        #[arg(long, actor_or_user = "operator")]
        by: String,
    },
    /// Destroys a stored document
    Detach {
        claim: String,
        name: String,
        #[command(flatten)]
        signed: Signed,
    },
    /// Fetches a stored document
    Document {
        claim: String,
        name: String,
        /// The file to write; - for standard output
        #[arg(long)]
        out: PathBuf,
    },
    /// Prints the masked list of the applications that are posted today (公示)
    Posting(PostingArgs),
    /// Grants to everybody who is entitled and has never applied (免申即享)
    GrantAll(BulkArgs),
    /// Takes over another system's recipients from a CSV file or a workbook
    TakeOver {
        table: PathBuf,
        /// The first month that the other system does not pay, such as 2027-03
        #[arg(long)]
        month: String,
        /// Says what a column or a state is: 实发=amount, 备注=ignore, 年审:甲=正常; is remembered, and may be repeated
        #[arg(long = "answer", value_name = "HEADING=CHOICE")]
        answers: Vec<String>,
        #[command(flatten)]
        bulk: BulkArgs,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Signed {
    /// The person who decides; not needed after `hearth login`
    #[arg(long, actor())]
    by: String,
    /// Why, in plain words
    #[arg(long = "reason", value_name = "REASON")]
    why: String,
}

#[derive(Debug, Args)]
pub(crate) struct BulkArgs {
    /// The policy's id
    #[arg(long)]
    policy: String,
    #[command(flatten)]
    signed: Signed,
    /// Shows what would happen, and changes nothing
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, Args)]
pub(crate) struct PostingArgs {
    /// The policy's id
    #[arg(long)]
    policy: Option<String>,
    /// A community's code, or its first digits
    #[arg(long)]
    region: Option<String>,
    /// The office that takes objections
    #[arg(long)]
    office: Option<String>,
    /// Its telephone number
    #[arg(long)]
    telephone: Option<String>,
    /// Prints HTML
    #[arg(long)]
    html: bool,
}

pub(super) async fn run(command: CaseworkCommand, remote: &Remote) -> anyhow::Result<()> {
    match command {
        CaseworkCommand::Show { claim } => show(&claim, remote).await,
        CaseworkCommand::Months { claim } => months(&claim, remote).await,
        CaseworkCommand::Attach { claim, file, resident, by } => {
            let resident = resident.unwrap_or_default();
            send(&[StepClaimRequest { resident, ..attachment(&claim, &by, &file)? }], remote).await
        }
        CaseworkCommand::Detach {
            claim: claim_id,
            name: document_name,
            signed: Signed { by: actor, why: reason },
        } => {
            let action = "detach".to_owned();
            send(
                &[StepClaimRequest {
                    claim_id,
                    action,
                    actor,
                    reason,
                    document_name,
                    ..Default::default()
                }],
                remote,
            )
            .await
        }
        CaseworkCommand::Document { claim: claim_id, name, out } => {
            let (client, request) = (remote.client()?, &ReadDocumentRequest { claim_id, name });
            let content = client.call(|channel| async move {
                let mut parts =
                    subsidies_client(channel).read_document(request.clone()).await?.into_inner();
                let mut content = Vec::new();
                while let Some(part) = parts.message().await? {
                    content.extend(part.data);
                }
                Ok(content)
            });
            write(&out, &content.await?)
        }
        CaseworkCommand::Posting(PostingArgs { policy, region, office, telephone, html }) => {
            let [policy_id, region, office, telephone] =
                [policy, region, office, telephone].map(Option::unwrap_or_default);
            let (client, request) =
                (remote.client()?, &GetPostingRequest { policy_id, region, office, telephone });
            let call = client.call(|channel| async move {
                subsidies_client(channel).get_posting(request.clone()).await
            });
            let posting = call.await?.into_inner();
            print!("{}", if html { posting.html } else { posting.text });
            Ok(())
        }
        CaseworkCommand::GrantAll(bulk) => {
            grant_many(bulk, Default::default(), String::new(), remote).await
        }
        CaseworkCommand::TakeOver { table, month, answers, bulk } => {
            grant_many(bulk, (read(&table, TABLE_MIB_MAX)?, answers), month, remote).await
        }
    }
}

fn read(path: &Path, mib_max: u64) -> Result<Vec<u8>, Failure> {
    let failed =
        |cause: &dyn std::fmt::Display| Failure::usage(format!("{}: {cause}", path.display()));
    match path.metadata().map_err(|error| failed(&error))?.len() {
        0 => Err(failed(&"the file is empty")),
        size if size <= mib_max << 20 => std::fs::read(path).map_err(|error| failed(&error)),
        _ => Err(failed(&format!("the limit is {mib_max} MiB"))),
    }
}

pub(super) fn attachment(claim: &str, by: &str, path: &Path) -> Result<StepClaimRequest, Failure> {
    Ok(StepClaimRequest {
        claim_id: claim.to_owned(),
        action: "attach".to_owned(),
        actor: by.to_owned(),
        document_name: path.file_name().unwrap_or_default().to_string_lossy().into_owned(),
        document: read(path, DOCUMENT_MIB_MAX)?,
        ..StepClaimRequest::default()
    })
}

async fn details(claim: &str, remote: &Remote) -> anyhow::Result<ClaimDetails> {
    let client = remote.client()?;
    let call = client.call(|channel| async move {
        subsidies_client(channel).get_claim(GetClaimRequest { claim_id: claim.to_owned() }).await
    });
    Ok(call.await?.into_inner())
}

async fn show(claim: &str, remote: &Remote) -> anyhow::Result<()> {
    let ClaimDetails { claim, stages, documents, challenges, hidden, .. } =
        details(claim, remote).await?;
    let claim = claim.unwrap_or_default();
    let stages = stages.iter().map(|it| format!("{} on {} by {}", it.step, it.day, it.actor));
    let documents = documents
        .iter()
        .map(|it| format!("{} ({} bytes, about {})", it.name, it.size, it.resident));
    let lines = [
        ("resident", vec![claim.resident]),
        ("policy", vec![claim.policy_id]),
        ("state", vec![claim.state]),
        ("applied", vec![claim.applied]),
        ("fact", claim.facts),
        ("paper", claim.papers),
        ("document", documents.collect()),
        ("step", stages.collect()),
        ("waits_for", vec![claim.waits_for]),
        ("objection", claim.objections),
        ("challenge", challenges),
        ("proposal", vec![claim.proposal]),
        ("confirmed_by", vec![claim.confirmed_by]),
        ("review_due", vec![claim.review_due]),
        ("proof_of_life_due", vec![claim.proof_of_life_due]),
        ("hidden", vec![[claim.hidden, hidden].concat().join(", ")]),
    ];
    let rows = lines.iter().flat_map(|(what, all)| {
        all.iter().filter(|it| !it.is_empty()).map(move |it| vec![json!(what), json!(it)])
    });
    print_rows(remote.format, &["what", "value"], &rows.collect::<Vec<_>>());
    Ok(())
}

async fn months(claim: &str, remote: &Remote) -> anyhow::Result<()> {
    let details = details(claim, remote).await?;
    if details.hidden.iter().any(|it| it == "months") {
        return Err(Failure::refused("your role does not see amounts").into());
    }
    print_table!(remote.format, for it in details.months.iter() => {
        month, resident, ground,
        policy: it.policy_fen.map(yuan),
        due: yuan(it.due_fen),
        paid: yuan(it.paid_fen),
        in_batch: yuan(it.in_batch_fen),
        recovered: yuan(it.recovered_fen),
        credit: yuan(it.credit_fen),
        owed: yuan(it.owed_fen),
        overpaid: yuan(it.overpaid_fen),
    });
    Ok(())
}

async fn grant_many(
    args: BulkArgs,
    (table, answers): (Vec<u8>, Vec<String>),
    month: String,
    remote: &Remote,
) -> anyhow::Result<()> {
    let BulkArgs { policy: policy_id, signed: Signed { by: actor, why: reason }, dry_run } = args;
    let mut request = GrantManyRequest {
        policy_id,
        actor,
        reason,
        table,
        month,
        dry_run,
        answers,
        resume: String::new(),
    };
    let (client, mut outcomes) = (remote.client()?, Vec::new());
    let notes = loop {
        let asked = &request;
        let call = client.call_within(PAGE_WITHIN, |channel| async move {
            subsidies_client(channel).grant_many(asked.clone()).await
        });
        let page = call.await?.into_inner();
        outcomes.extend(page.outcomes);
        if page.resume.is_empty() {
            break page.notes;
        }
        request.resume = page.resume;
    };
    print_table!(remote.format, for it in outcomes.iter() => {
        row, resident,
        claim: it.claim_id,
        outcome, reason,
    });
    for note in notes {
        eprintln!("{note}");
    }
    let count =
        |word| format!("{} {word}", outcomes.iter().filter(|it| it.outcome == word).count());
    let counts = ["granted", "proposed", "waiting", "skipped"].map(count).join(", ");
    eprintln!("{counts}{}", if dry_run { "; nothing was changed" } else { "" });
    Ok(())
}
