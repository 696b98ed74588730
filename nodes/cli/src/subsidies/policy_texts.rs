//! `hearth policy` on a cluster: texts that are pushed and approved, who matches them, and what one would cost.

use super::policy::read;
use crate::args::Remote;
use crate::ignored_options::ActorOption as _;
use crate::residents::portrait;
use crate::terminal::hidden::shown;
use crate::terminal::output::print_table;
use crate::terminal::output::{Failure, Format, time_text};
use crate::terminal::paging;
use crate::terminal::progress::Progress;
use clap::{Args, Subcommand};
use client::rpc;
use client::{Client, subsidies_client};
use proto::hearth::{
    ChangePolicyRequest, CountTakeUpRequest, ListPoliciesRequest, MatchRequest, PolicyMatch,
    PolicyText, PushPolicyRequest, TryPolicyRequest,
};
use schema::money::yuan;
use std::path::{Path, PathBuf};

#[derive(Debug, Subcommand)]
pub(crate) enum TextCommand {
    /// Submits policies; each takes effect once another person has approved it.
    Push {
        #[arg(required = true)]
        files: Vec<PathBuf>,
        /// Who wrote them
        #[arg(long, actor_or_user = "operator")]
        author: String,
    },
    /// Approves the pending text, which takes effect.
    Approve(ChangeArgs),
    /// Withdraws a pending or active policy text
    Withdraw(ChangeArgs),
    /// The policies, and how many people match them
    List {
        /// Also texts that were replaced or withdrawn
        #[arg(long)]
        all: bool,
    },
    /// Lists a resident's entitlements, or the people entitled under a policy
    Match(MatchArgs),
    /// Counts entitled people and recipients, by policy and street
    TakeUp {
        /// The policy's id
        #[arg(long, default_value = "")]
        policy: String,
    },
    /// Compares a draft policy with the active one: monthly cost, who gains and who loses
    Try {
        file: PathBuf,
        /// The month, such as 2027-01
        #[arg(long)]
        month: String,
    },
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ChangeArgs {
    #[arg(required = true)]
    policies: Vec<String>,
    /// Selects a text of the policy by a prefix of its SHA-256
    #[arg(long, default_value = "")]
    digest: String,
    /// Who acts; not needed after `hearth login`. The approver must not be the author
    #[arg(long, actor())]
    actor: String,
    /// The reason
    #[arg(long = "reason", value_name = "REASON", default_value = "")]
    why: String,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct MatchArgs {
    /// The resident's key
    #[arg(long, required_unless_present = "policy")]
    resident: Option<String>,
    /// The policy's id
    #[arg(long)]
    policy: Option<String>,
    /// Lists people whose eligibility depends on missing facts
    #[arg(long, conflicts_with = "resident")]
    partial: bool,
    /// Adds names and addresses to CSV, as the other formats have them
    #[arg(long, conflicts_with = "resident")]
    details: bool,
}

pub(crate) async fn run(command: TextCommand, remote: &Remote) -> anyhow::Result<()> {
    let client = remote.client()?;
    match command {
        TextCommand::Push { files, author } => push(&client, &files, &author).await,
        TextCommand::Approve(args) => change(&client, args, "approve").await,
        TextCommand::Withdraw(args) => change(&client, args, "withdraw").await,
        TextCommand::List { all } => list(&client, all, remote).await,
        TextCommand::TakeUp { policy } => take_up(&client, policy, remote).await,
        TextCommand::Match(args) => matches(&client, args, remote).await,
        TextCommand::Try { file, month } => trial(&client, &file, month, remote).await,
    }
}

/// The text of a policy that is in force; where none is, the one that waits.
pub(crate) async fn text(policy: &str, remote: &Remote) -> anyhow::Result<String> {
    let asked = ListPoliciesRequest { policy_id: policy.to_owned(), all: false };
    let known = listed(&remote.client()?, asked).await?;
    let in_force = known.iter().find(|text| text.state == "in_force").or(known.first());
    Ok(in_force.map_or_default(|text| text.text.clone()))
}

async fn push(client: &Client, files: &[PathBuf], author: &str) -> anyhow::Result<()> {
    for file in files {
        let request = PushPolicyRequest { text: read(file)?, author: author.to_owned() };
        let known = rpc!(client, subsidies_client.push_policy(request))
            .await
            .map_err(|error| anyhow::Error::from(error).context(file.display().to_string()))?;
        for warning in &known.warnings {
            eprintln!("{}: {warning}", file.display());
        }
        say(&known);
    }
    Ok(())
}

fn say(known: &PolicyText) {
    let digest = known.digest.get(..12).unwrap_or_default();
    println!("{} {}: {} ({digest})", known.policy_id, known.name, known.state.replace('_', " "));
    warn_of_missing_setting(std::slice::from_ref(known));
}

fn warn_of_missing_setting(texts: &[PolicyText]) {
    let mut in_force = texts.iter().filter(|text| text.state == "in_force");
    if let Some(text) = in_force.find(|text| !text.missing_setting.is_empty()) {
        eprintln!("{}: {}", text.policy_id, text.missing_setting);
    }
}

async fn change(client: &Client, args: ChangeArgs, action: &str) -> anyhow::Result<()> {
    for policy in &args.policies {
        let request = ChangePolicyRequest {
            policy_id: policy.clone(),
            digest: args.digest.clone(),
            action: action.to_owned(),
            actor: args.actor.clone(),
            reason: args.why.clone(),
        };
        let known = rpc!(client, subsidies_client.change_policy(request)).await?;
        say(&known);
    }
    Ok(())
}

async fn listed(client: &Client, request: ListPoliciesRequest) -> anyhow::Result<Vec<PolicyText>> {
    let answer = rpc!(client, subsidies_client.list_policies(request)).await?;
    warn_of_missing_setting(&answer.policies);
    Ok(answer.policies)
}

async fn list(client: &Client, all: bool, remote: &Remote) -> anyhow::Result<()> {
    let policies = listed(client, ListPoliciesRequest { policy_id: String::new(), all }).await?;
    print_table!(remote.format, for text in policies.iter() => {
        policy: text.policy_id, name, state,
        entitled: shown(&text.hidden, "entitled", text.entitled),
        open: shown(&text.hidden, "open", text.open), author, approver,
        since: time_text(text.changed_us), digest: text.digest.get(..12),
    });
    Ok(())
}

async fn take_up(client: &Client, policy_id: String, remote: &Remote) -> anyhow::Result<()> {
    let counted = rpc!(
        client,
        subsidies_client.count_take_up(CountTakeUpRequest { policy_id: policy_id.clone() })
    )
    .await?;
    print_table!(remote.format, for count in counted.counts.iter() => {
        policy: count.policy_id, name, street,
        entitled: shown(&count.hidden, "entitled", count.entitled),
        reached: shown(&count.hidden, "reached", count.reached),
        open: shown(&count.hidden, "open", count.open),
        given: shown(&count.hidden, "given", count.given),
    });
    Ok(())
}

async fn matches(client: &Client, args: MatchArgs, remote: &Remote) -> anyhow::Result<()> {
    let request = MatchRequest {
        resident: args.resident.unwrap_or_default(),
        policy_id: args.policy.unwrap_or_default(),
        state: if args.partial { "partial" } else { "full" }.to_owned(),
        details: args.details || matches!(remote.format, Format::Table | Format::Json),
        ..MatchRequest::default()
    };
    let (found, _) = paging::collect(client, 0, 10_000, |channel, behind, limit| {
        let request = MatchRequest { behind, limit, ..request.clone() };
        async move {
            let page = subsidies_client(channel).r#match(request).await?.into_inner();
            Ok((page.matches, page.behind, page.left_out))
        }
    })
    .await?;
    if request.resident.is_empty() && request.details {
        let people = found.into_iter().map(|one| proto::hearth::Person {
            resident_key: one.resident,
            ..one.person.unwrap_or_default()
        });
        portrait::print_people(&people.collect::<Vec<_>>(), remote.format);
        return Ok(());
    }
    if request.resident.is_empty() {
        print_table!(remote.format, for one in found.iter() => {
            resident,
        });
        return Ok(());
    }
    if found.is_empty() && !request.policy_id.is_empty() {
        eprintln!("warning: {:?} gave no result: see `hearth policy list`", request.policy_id);
    }
    // What somebody has no claim to at all is long, and seldom asked for.
    let is_asked = |one: &&PolicyMatch| !request.policy_id.is_empty() || one.state != "none";
    print_table!(remote.format, for one in found.iter().filter(is_asked) => {
        policy: one.policy_id, name, state,
        yuan_a_month: shown(&one.hidden, "amount_fen", yuan(one.amount_fen)),
        missing: one.missing.join("; "), can_change_on: one.next_date,
        reasons: shown(&one.hidden, "reasons", one.reasons.join("; ")),
    });
    Ok(())
}

async fn trial(client: &Client, file: &Path, month: String, remote: &Remote) -> anyhow::Result<()> {
    let request = TryPolicyRequest { text: read(file)?, month };
    let mut answers = rpc!(client, subsidies_client.try_policy(request)).await?;
    let mut progress = Progress::start();
    while let Some(said) = answers.message().await? {
        if !said.result.is_empty() {
            return super::policy_trial::print(&said.result, remote);
        }
        if progress.is_due() {
            progress.say(&format!("{} people", said.people), (said.people, said.of));
        }
    }
    Err(Failure::refused("the node stopped before the result was there: ask again").into())
}
