//! `hearth city handover`.

use super::call;
use crate::args::Remote;
use crate::ignored_options::ActorOption as _;
use crate::terminal::output::{print_table, time_text};
use clap::{ArgGroup, Args, Subcommand};
use proto::hearth::{ListTransfersRequest, StepTransferRequest, Transfer};

#[derive(Debug, Subcommand)]
pub(crate) enum HandoverCommand {
    /// Offers a resident to another district. They stay here until it has accepted and registered them
    Start {
        /// The resident's key
        resident: String,
        /// The other district's code
        #[arg(long)]
        to: String,
        /// For its clerk, such as the new address
        #[arg(long, default_value = "")]
        note: String,
        #[command(flatten)]
        by: Actor,
    },
    /// Lists the open handovers in both directions, the newest first
    List {
        /// Only this one, whatever its state
        id: Option<String>,
        /// Also those that have ended
        #[arg(long)]
        all: bool,
    },
    /// Accepts a resident, whose records then follow by themselves
    #[command(group(ArgGroup::new("place").required(true).args(["household", "dwelling"])))]
    Accept {
        id: String,
        /// The household that they join
        #[arg(long)]
        household: Option<String>,
        /// The dwelling in which they get a new household
        #[arg(long)]
        dwelling: Option<String>,
        /// Their key, if this district has them already but cannot tell by a citizen number
        #[arg(long)]
        resident: Option<String>,
        #[command(flatten)]
        by: Actor,
    },
    /// Declines a resident, who stays where they are
    Decline(Ending),
    /// Takes an offer back, unless the other district has registered the resident
    Withdraw(Ending),
}

#[derive(Debug, Args)]
pub(crate) struct Ending {
    pub(super) id: String,
    /// The reason. It is stored, so do not include a name
    #[arg(long)]
    pub(super) reason: String,
    #[command(flatten)]
    pub(super) by: Actor,
}

#[derive(Debug, Args)]
pub(crate) struct Actor {
    /// Who acts, on a cluster without sign-in
    #[arg(long, actor_or_user = "operator")]
    pub(super) actor: String,
}

pub(super) async fn run(command: HandoverCommand, remote: &Remote) -> anyhow::Result<()> {
    let step = |action: &str, id, by: Actor| StepTransferRequest {
        action: action.to_owned(),
        id,
        actor: by.actor,
        ..StepTransferRequest::default()
    };
    let request = match command {
        HandoverCommand::List { id, all } => {
            return list(remote, id.unwrap_or_default(), all).await;
        }
        HandoverCommand::Start { resident, to, note, by } => StepTransferRequest {
            resident_key: resident,
            to,
            note,
            ..step("start", String::new(), by)
        },
        HandoverCommand::Accept { id, household, dwelling, resident, by } => StepTransferRequest {
            household_id: household.unwrap_or_default(),
            dwelling_id: dwelling.unwrap_or_default(),
            resident_key: resident.unwrap_or_default(),
            ..step("accept", id, by)
        },
        HandoverCommand::Decline(Ending { id, reason, by }) => {
            StepTransferRequest { reason, ..step("decline", id, by) }
        }
        HandoverCommand::Withdraw(Ending { id, reason, by }) => {
            StepTransferRequest { reason, ..step("withdraw", id, by) }
        }
    };
    let transfer =
        call(remote, request, |mut city, it| async move { city.step_transfer(it).await }).await?;
    print(remote, &[transfer]);
    Ok(())
}

async fn list(remote: &Remote, id: String, all: bool) -> anyhow::Result<()> {
    let (mut request, mut transfers) =
        (ListTransfersRequest { id, all, ..ListTransfersRequest::default() }, Vec::new());
    loop {
        let page =
            call(
                remote,
                request.clone(),
                |mut city, it| async move { city.list_transfers(it).await },
            )
            .await?;
        transfers.extend(page.transfers);
        if page.behind.is_empty() {
            print(remote, &transfers);
            return Ok(());
        }
        request.behind = page.behind;
    }
}

fn print(remote: &Remote, transfers: &[Transfer]) {
    print_table!(remote.format, for it in transfers.iter() => {
        id, from, to, state,
        responsible: if it.responsible.is_empty() { "(unconfirmed)" } else { &it.responsible },
        resident: it.resident_key,
        who, note,
        grants: if it.hidden.is_empty() { it.grants.join(" ") } else { "(hidden)".to_owned() },
        reason,
        changed: time_text(it.changed_us),
        problem,
    });
}
