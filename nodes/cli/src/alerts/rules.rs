//! `hearth rules`.

use super::protection::Confirmation;
use super::rules_try::{self, TryArgs};
use crate::args::Remote;
use crate::ignored_options::ActorOption as _;
use crate::terminal::output::{Failure, Format, print_table, time_text};
use clap::Subcommand;
use client::{Client, rpc};
use proto::hearth::{GetRulesRequest, PushRulesRequest, RuleSet, RulesHistoryRequest};
use rules::Rules;
use std::path::{Path, PathBuf};

#[derive(Debug, Subcommand)]
pub(crate) enum RulesCommand {
    /// Prints the active rule set as TOML (JSON with --format json), which `push` accepts
    Show {
        /// An earlier version; 0 for the active one
        #[arg(long, default_value_t = 0)]
        version: u32,
        /// The set that comes with the program, without a cluster
        #[arg(long)]
        built_in: bool,
    },
    /// Activates a rule set on every node at once; its version must be higher than the current one
    Push {
        file: PathBuf,
        /// Who pushes
        #[arg(long, actor_or_user = "operator")]
        actor: String,
        /// The reason, which is recorded in the history.
        #[arg(long, default_value = "")]
        note: String,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Lists the pushed rule sets, newest first
    History,
    /// Backtests a rule set on recorded events, and lists the differences from the active set
    Try(TryArgs),
}

pub(crate) async fn run(command: RulesCommand, remote: &Remote) -> anyhow::Result<()> {
    match command {
        RulesCommand::Show { built_in: true, .. } => show(&Rules::default(), remote),
        RulesCommand::Show { version, .. } => {
            let rules = parse(&get(version, remote).await?)?;
            show(&rules, remote)?;
            if version == 0 && rules.clone().with_codes().as_ref() != Ok(&rules) {
                // It was pushed when the register of devices still held words.
                eprintln!(
                    "this set names devices in words, and their register has codes: push it again under a higher version"
                );
            }
            Ok(())
        }
        RulesCommand::Push { file, actor, note, confirmation } => {
            let text = read(&file)?.to_text();
            let request = PushRulesRequest { text, actor, note, ..PushRulesRequest::default() };
            let set = push(&remote.client()?, &request, confirmation).await?;
            println!("version {} is in force from log index {} on", set.version, set.log_index);
            Ok(())
        }
        RulesCommand::History => history(remote).await,
        RulesCommand::Try(args) => rules_try::run(args, remote).await,
    }
}

/// The set of a version; 0 for the one in force.
pub(crate) async fn get(version: u32, remote: &Remote) -> anyhow::Result<RuleSet> {
    let client = remote.client()?;
    let answer = rpc!(client, rules_client.get(GetRulesRequest { version })).await?;
    Ok(answer)
}

pub(crate) fn parse(set: &RuleSet) -> anyhow::Result<Rules> {
    Ok(Rules::parse(&set.text)
        .map_err(|why| Failure::refused(format!("the cluster's rules: {why}")))?)
}

/// Reads a set from a file and checks it, as it would be pushed.
pub(crate) fn read(file: &Path) -> anyhow::Result<Rules> {
    let text =
        formats::read_text(file, None).map_err(|error| Failure::refused(error.to_string()))?;
    let rules = Rules::parse(&text).and_then(Rules::with_codes);
    Ok(rules.map_err(|why| Failure::refused(format!("{}: {why}", file.display())))?)
}

fn show(rules: &Rules, remote: &Remote) -> anyhow::Result<()> {
    if remote.format == Format::Json {
        println!("{}", serde_json::to_string_pretty(rules)?);
    } else {
        print!("{}", toml::to_string_pretty(rules)?);
    }
    Ok(())
}

pub(crate) async fn push(
    client: &Client,
    request: &PushRulesRequest,
    confirmation: Confirmation,
) -> anyhow::Result<RuleSet> {
    let send = |accept_uncovered: bool| async move {
        let request =
            PushRulesRequest { ask_first: !accept_uncovered, accept_uncovered, ..request.clone() };
        rpc!(client, rules_client.push(request)).await
    };
    confirmation.change(send, |it| &it.uncovered).await
}

async fn history(remote: &Remote) -> anyhow::Result<()> {
    let client = remote.client()?;
    let answer = rpc!(client, rules_client.history(RulesHistoryRequest {})).await?;
    print_table!(remote.format, for set in answer.sets.iter() => {
        version,
        in_force_from: time_text(set.at_us),
        actor, note, log_index,
        bytes: set.text.len(),
    });
    if answer.is_full {
        eprintln!("only the newest {} versions are kept", answer.sets.len());
    }
    Ok(())
}
