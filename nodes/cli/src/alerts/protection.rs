//! `hearth protection`, and the question before a change that uncovers a danger.

use crate::args::Remote;
use crate::ignored_options::ActorOption as _;
use crate::terminal::harmless::on_a_line;
use crate::terminal::output::{Failure, print_rows, time_text};
use crate::terminal::question::{confirm, is_interactive};
use clap::{Args, Subcommand};
use client::{ClientError, rpc};
use proto::hearth::{AcknowledgeUncoveredRequest, GetProtectionRequest, Uncovered};
use serde_json::json;

#[derive(Debug, Subcommand)]
pub(crate) enum ProtectionCommand {
    /// Lists the dangers that are covered, and those that no longer are
    List,
    /// Accepts that dangers are uncovered, so that doctor and the desk stop warning of them
    Acknowledge {
        #[arg(required = true)]
        dangers: Vec<String>,
        /// Who accepts it
        #[arg(long, actor_or_user = "operator")]
        actor: String,
    },
}

pub(crate) async fn run(command: ProtectionCommand, remote: &Remote) -> anyhow::Result<()> {
    let client = remote.client()?;
    let protection = match command {
        ProtectionCommand::List => {
            rpc!(client, cluster_client.get_protection(GetProtectionRequest {})).await?
        }
        ProtectionCommand::Acknowledge { dangers, actor } => {
            let request = AcknowledgeUncoveredRequest { dangers, actor };
            rpc!(client, cluster_client.acknowledge_uncovered(request)).await?
        }
    };
    let uncovered = protection.uncovered.into_iter().map(|it| {
        let (state, time) = match it.acknowledged_us {
            0 => ("uncovered", json!("")),
            at_us => ("acknowledged", json!(time_text(at_us))),
        };
        vec![json!(it.danger), json!(state), json!(it.summary), json!(it.acknowledged_by), time]
    });
    let covered = protection
        .covered
        .iter()
        .map(|it| [it.as_str(), "covered", "", "", ""].map(|it| json!(it)));
    let rows: Vec<_> = uncovered.chain(covered.map(Vec::from)).collect();
    print_rows(remote.format, &["danger", "state", "lost", "acknowledged_by", "at"], &rows);
    Ok(())
}

#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct Confirmation {
    /// Accepts that the change leaves a danger uncovered
    #[arg(long)]
    pub(crate) yes: bool,
}

impl Confirmation {
    /// Makes a change and names what it uncovers. `send` is given the request's `accept_uncovered`, and sets
    /// `ask_first` to the opposite.
    pub(crate) async fn change<R, F: Future<Output = Result<R, ClientError>>>(
        self,
        send: impl Fn(bool) -> F,
        uncovered: fn(&R) -> &[Uncovered],
    ) -> anyhow::Result<R> {
        let mut answer = send(self.yes).await?;
        if !self.yes && !uncovered(&answer).is_empty() {
            eprintln!("This change leaves dangers uncovered:");
            for it in uncovered(&answer) {
                eprintln!("  {}", on_a_line(&it.summary));
            }
            if uncovered(&answer).iter().any(|it| it.means == "rule") {
                eprintln!("A rule with too high a threshold, count or delay covers nothing.");
            }
            if !is_interactive() {
                let message = "nothing was changed, because it would leave dangers uncovered: accept that with --yes";
                return Err(Failure::refused(message).into());
            }
            confirm()?;
            answer = send(true).await?;
        }
        for it in uncovered(&answer) {
            eprintln!("hearth: warning: uncovered: {}", on_a_line(&it.summary));
        }
        if uncovered(&answer).iter().any(|it| it.means != "device") {
            eprintln!("Undo the change, or accept each danger with hearth protection acknowledge.");
        }
        Ok(answer)
    }
}
