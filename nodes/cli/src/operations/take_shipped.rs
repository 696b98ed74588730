//! `hearth cluster take-shipped`: brings a cluster to the models and rules that come with this program.

use super::shipped_survey::{Item, Offer, RULES, Standing, survey};
use crate::alerts::protection::Confirmation;
use crate::args::Remote;
use crate::ignored_options::ActorOption as _;
use crate::models::shipped;
use crate::terminal::output::{Failure, print_rows};
use client::{Client, ClientError};
use proto::error_code::ErrorCode;
use proto::hearth::{ChangeModelRequest, PushRulesRequest};
use serde_json::json;
use tonic::{Code, Status};

#[derive(Debug, clap::Args)]
pub(crate) struct TakeArgs {
    /// Only these models, or `rules`. A model that the cluster does not have is added only if it is named
    names: Vec<String>,
    /// Also adds every shipped model that the cluster does not have, as a new cluster needs
    #[arg(long, conflicts_with = "names")]
    all: bool,
    /// Says what would be done, and changes nothing
    #[arg(long)]
    dry_run: bool,
    /// Takes the named ones even where the site has its own, or has gone back to an older one
    #[arg(long, requires = "names")]
    replace: bool,
    /// Who acts
    #[arg(long, actor_or_user = "operator")]
    actor: String,
    #[command(flatten)]
    confirmation: Confirmation,
}

const FAILED: &str = "failed";

pub(super) async fn run(args: TakeArgs, remote: &Remote) -> anyhow::Result<()> {
    let client = remote.client()?;
    let mut items = survey(&client).await?;
    let known: Vec<&str> = items.iter().map(|item| item.name.as_str()).collect();
    if let Some(name) = args.names.iter().find(|name| !known.contains(&name.as_str())) {
        let said = format!("{name:?} is not shipped: one of {}", known.join(", "));
        return Err(Failure::usage(said).into());
    }
    if !args.dry_run && client.status().await?.can_finish_upgrade {
        let said = "the upgrade is not finished: run hearth cluster finish-upgrade first";
        return Err(Failure::refused(said).into());
    }
    items.retain(|item| args.names.is_empty() || args.names.contains(&item.name));
    let (mut rows, mut failed) = (Vec::new(), Vec::new());
    for item in items {
        let (outcome, detail) = settle(&client, &item, &args).await;
        failed.extend((outcome == FAILED).then(|| item.name.clone()));
        rows.push(vec![
            json!(item.name),
            json!(item.in_use),
            json!(item.offer.version()),
            json!(outcome),
            json!(detail),
        ]);
    }
    print_rows(remote.format, &["name", "from", "to", "outcome", "detail"], &rows);
    if failed.is_empty() {
        return Ok(());
    }
    Err(Failure::refused(format!("not taken: {}", failed.join(", "))).into())
}

/// Takes one item if that is wanted, and gives the outcome with its explanation.
async fn settle(client: &Client, item: &Item, args: &TakeArgs) -> (&'static str, String) {
    let name = &item.name;
    match &item.standing {
        Standing::Current => return ("current", String::new()),
        Standing::Absent if args.names.is_empty() && !args.all => {
            return ("not used", "name it to add it, or say --all".to_owned());
        }
        Standing::Own(why) if !args.replace => {
            return ("kept", format!("{why}; to take it, add: {name} --replace"));
        }
        Standing::Barred(why) => return (if args.replace { FAILED } else { "kept" }, why.clone()),
        _ if args.dry_run => return ("would take", item.content.clone()),
        _ => {}
    }
    let mut step = if name == RULES { Step::PushRules } else { Step::PushModel };
    let Err(error) = take(client, &item.offer, args, &mut step).await else {
        return ("taken", item.content.clone());
    };
    match error.downcast_ref() {
        Some(ClientError::Refused(status)) if step.needs_another_person(status) => {
            ("waiting", format!("another person must {}, by the same command", step.instruction()))
        }
        _ => (FAILED, format!("{error:#}")),
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    PushRules,
    PushModel,
    Approve,
    Activate,
}

impl Step {
    fn instruction(self) -> &'static str {
        match self {
            Self::PushRules => "push them (duty_manager)",
            Self::PushModel => "push it (data_scientist)",
            Self::Approve => "approve and activate it (model_officer)",
            Self::Activate => "activate it (model_officer)",
        }
    }

    /// A shipped version that the nodes have validated is refused only to whoever pushed it.
    fn needs_another_person(self, refusal: &Status) -> bool {
        refusal.code() == Code::PermissionDenied
            || (self == Self::Approve
                && ErrorCode::of(refusal) == Some(ErrorCode::ModelStepRefused))
    }
}

/// Does the steps that are left. After a failure, `step` says which one it was.
async fn take(
    client: &Client,
    offer: &Offer,
    args: &TakeArgs,
    step: &mut Step,
) -> anyhow::Result<()> {
    let TakeArgs { actor, confirmation, .. } = args;
    match offer {
        Offer::Rules(rules) => {
            let request = PushRulesRequest {
                text: rules.to_text(),
                actor: actor.clone(),
                note: "the built-in set".to_owned(),
                ..PushRulesRequest::default()
            };
            crate::alerts::rules::push(client, &request, *confirmation).await.map(drop)
        }
        Offer::Model { package, held } => {
            let version = match held {
                Some(held) if !matches!(held.state.as_str(), "pushed" | "refused") => {
                    (**held).clone()
                }
                _ => shipped::push(client, package, actor).await?,
            };
            if version.state == "validated" {
                *step = Step::Approve;
                shipped::change(client, &version, "approve", actor).await?;
            }
            *step = Step::Activate;
            let activate = shipped::step(&version, "activate", actor);
            let request = ChangeModelRequest { accept_uncovered: confirmation.yes, ..activate };
            crate::models::model::change(client, &request).await.map(drop)
        }
    }
}
