//! The commands of `hearth claim` that print letters and replay decisions.

use crate::analytics::report::write;
use crate::args::Remote;
use crate::terminal::output::Failure;
use crate::terminal::output::print_table;
use clap::{Args, Subcommand};
use client::rpc;
use proto::hearth::{CheckDecisionRequest, DecisionCheck, GetPaperRequest, PrintLettersRequest};
use schema::money::yuan;
use std::path::{Path, PathBuf};
use std::time::Duration;

const PRINTED_WITHIN: Duration = Duration::from_mins(5);

#[derive(Debug, Subcommand)]
pub(crate) enum PaperCommand {
    /// Replays a recorded decision, and shows what current data would change
    Again { decision: String },
    /// Prints the decision letter for an application
    Letter {
        decision: String,
        /// The addressee's full name; by default the masked name from the register
        #[arg(long, default_value = "")]
        to: String,
        #[command(flatten)]
        letter: LetterArgs,
        /// Prints HTML instead of plain text
        #[arg(long)]
        html: bool,
    },
    /// Writes the letters about a month's decisions as one PDF
    Letters {
        /// The month in which they were made, such as 2027-03
        #[arg(long)]
        month: String,
        /// The policy's id
        #[arg(long, default_value = "")]
        policy: String,
        /// The number of letters to leave out at the start; a file holds 10,000
        #[arg(long, default_value_t = 0)]
        skip: u32,
        /// The file to write; - for the standard output
        #[arg(long)]
        out: PathBuf,
        #[command(flatten)]
        letter: LetterArgs,
    },
    /// Prints a household's annual statement of payments and unclaimed entitlements
    Statement {
        household: String,
        /// The year, such as 2027
        #[arg(long)]
        year: i32,
        #[command(flatten)]
        sender: OfficeArgs,
        /// Prints HTML instead of plain text
        #[arg(long)]
        html: bool,
    },
}

#[derive(Clone, Debug, Args)]
pub(crate) struct OfficeArgs {
    /// The office that writes
    #[arg(long, default_value = "区民政局")]
    office: String,
    /// The office's telephone number
    #[arg(long, default_value = "")]
    telephone: String,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct LetterArgs {
    #[command(flatten)]
    sender: OfficeArgs,
    /// Where objections go; by default the district's government
    #[arg(long, default_value = "")]
    authority: String,
    /// Takes names from the identity vault, which is audited
    #[arg(long)]
    full_names: bool,
}

pub(crate) async fn run(command: PaperCommand, remote: &Remote) -> anyhow::Result<()> {
    let empty = GetPaperRequest::default();
    let (request, html) = match command {
        PaperCommand::Again { decision } => return again(&decision, remote).await,
        PaperCommand::Letters { month, policy: policy_id, skip, out, letter } => {
            let LetterArgs { sender: OfficeArgs { office, telephone }, authority, full_names } =
                letter;
            let request = PrintLettersRequest {
                month,
                policy_id,
                office,
                telephone,
                authority,
                full_names,
                skip,
                limit: 0,
            };
            return print(&request, &out, remote).await;
        }
        PaperCommand::Letter { decision: decision_id, to, letter, html } => {
            let LetterArgs { sender: OfficeArgs { office, telephone }, authority, full_names } =
                letter;
            (
                GetPaperRequest {
                    decision_id,
                    to,
                    office,
                    telephone,
                    authority,
                    full_names,
                    ..empty
                },
                html,
            )
        }
        PaperCommand::Statement { household: household_id, year, sender, html } => {
            let OfficeArgs { office, telephone } = sender;
            (GetPaperRequest { household_id, year, office, telephone, ..empty }, html)
        }
    };
    crate::ignored_options::warn("format", "this is printed as text, or as HTML with --html");
    let paper = rpc!(remote.client()?, subsidies_client.get_paper(request)).await?;
    print!("{}", if html { paper.html } else { paper.text });
    Ok(())
}

async fn print(request: &PrintLettersRequest, out: &Path, remote: &Remote) -> anyhow::Result<()> {
    let client = remote.client()?;
    let mut parts = rpc!(client, subsidies_client.print_letters(request), PRINTED_WITHIN).await?;
    let (mut bytes, mut left_out) = (Vec::new(), 0);
    while let Some(part) = parts.message().await? {
        bytes.extend(part.data);
        left_out += part.left_out;
    }
    if left_out > 0 {
        eprintln!("{left_out} more letters do not fit into this file: continue with --skip");
    }
    write(out, &bytes)
}

pub(crate) async fn check(decision: &str, remote: &Remote) -> anyhow::Result<DecisionCheck> {
    let client = remote.client()?;
    let check = rpc!(
        client,
        subsidies_client.check_decision(CheckDecisionRequest { decision_id: decision.to_owned() })
    );
    Ok(check.await?)
}

pub(crate) async fn again(decision: &str, remote: &Remote) -> anyhow::Result<()> {
    let check = check(decision, remote).await?;
    if !check.same {
        let message = format!("{decision}: the recorded answer does not come out again");
        return Err(Failure::refused(message).into());
    }
    eprintln!("{decision}: the same answer, letter by letter");
    print_table!(remote.format, for month in check.months.iter() => {
        month, had_yuan: yuan(month.had_fen), due_yuan: yuan(month.due_fen),
    });
    Ok(())
}
