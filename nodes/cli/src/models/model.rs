//! `hearth model`.

use super::model_labels::{self, AliasArgs, TagArgs};
use super::model_report::{self, ReportArgs};
use super::model_show;
use crate::alerts::protection::Confirmation;
use crate::args::Remote;
use crate::ignored_options::{self, ActorOption as _};
use crate::models::shipped;
use crate::terminal::output::{Failure, print_rows};
use clap::Subcommand;
use client::{Client, rpc};
use models::Package;
use proto::hearth::{ChangeModelRequest, ListModelsRequest, ModelVersion, PushRequest};
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub(crate) enum ModelCommand {
    /// Validates and registers a package: a folder with manifest.toml and the model file, a bare .onnx file, an
    /// MLflow model folder, or the name of a shipped model for its current version.
    Push {
        path: PathBuf,
        /// Who pushes
        #[arg(long, actor_or_user = "operator")]
        author: String,
        /// Name of a bare .onnx file or an MLflow folder
        #[arg(long)]
        name: Option<String>,
        /// Version of a bare .onnx file or an MLflow folder
        #[arg(long, default_value = "1")]
        version: String,
        /// The Python that loads an MLflow folder without an ONNX flavour, and so runs its code
        #[arg(long, env = "HEARTH_PYTHON", default_value = "python3")]
        python: PathBuf,
        /// A tag of the version; an MLflow folder also gives `run_id`
        #[arg(long = "tag", value_name = "KEY=VALUE", value_parser = model_labels::parse_tag)]
        tags: Vec<(String, String)>,
    },
    /// Sets or removes tags of a version
    Tag(TagArgs),
    /// Points an alias to an approved version; callers can then name it in place of the version
    Alias(AliasArgs),
    /// Lists model versions and their states
    List,
    /// Shows a model or version: validation results, shadow comparison, card and history
    Show { name: String, version: Option<String> },
    /// Evaluates a model against recorded outcomes: calibration, visits and groups on one HTML page.
    Report(ReportArgs),
    /// Prints scores as the cluster stores them, and goes on at another node if one fails
    Watch(super::model_watch::WatchArgs),
    /// Runs a version over the recorded history beside the active one, without opening a case
    Backtest(super::model_backtest::BacktestArgs),
    /// Approves a validated version, so that callers can request it; the approver must not be its author
    Approve {
        name: String,
        version: String,
        /// Acknowledges that the conversion could not be compared with the library that trained the model
        #[arg(long)]
        accept_not_compared: bool,
        #[command(flatten)]
        by: By,
    },
    /// Runs a version beside the active one, unseen, and compares their scores
    Shadow {
        name: String,
        version: String,
        /// Percent of the entities; 0 ends it
        #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(0..=100))]
        share: u32,
        #[command(flatten)]
        by: By,
    },
    /// Routes a fixed share of the entities to a version
    Canary {
        name: String,
        version: String,
        /// Percent of the entities, 1 to 99; 0 ends it
        #[arg(long, value_parser = clap::value_parser!(u32).range(0..=99))]
        share: u32,
        /// Overrides failed promotion gates; needs --reason.
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        by: By,
    },
    /// Makes an approved version the model's default, on every node at once
    Activate {
        name: String,
        version: String,
        /// Overrides failed promotion gates; needs --reason.
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        by: By,
    },
    /// Chooses the model whose scores reports, portraits and lists show for a purpose
    Assign {
        /// fall_risk, home_hazard, subsidy_approval, subsidy_triage, activity or satisfaction
        purpose: String,
        name: String,
        #[command(flatten)]
        by: By,
    },
    /// Ends the canary, or else goes back to the version that was active before
    Rollback {
        name: String,
        #[command(flatten)]
        by: By,
    },
    /// Ends a version for good; its files stay for replays of its decisions
    Retire {
        name: String,
        version: String,
        #[command(flatten)]
        by: By,
    },
    /// Switches a model off at once, in one log entry
    Kill {
        name: String,
        #[command(flatten)]
        by: By,
    },
    /// Switches a model on again
    Revive {
        name: String,
        #[command(flatten)]
        by: By,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct By {
    /// Who acts
    #[arg(long, actor_or_user = "operator")]
    actor: String,
    /// The reason, which is recorded in the history.
    #[arg(long, default_value = "")]
    reason: String,
    #[command(flatten)]
    confirmation: Confirmation,
}

fn request(
    action: &str,
    name: String,
    version: String,
    By { actor, reason, confirmation }: By,
) -> ChangeModelRequest {
    ChangeModelRequest {
        name,
        version,
        action: action.to_owned(),
        actor,
        reason,
        accept_uncovered: confirmation.yes,
        ..Default::default()
    }
}

pub(crate) async fn run(command: ModelCommand, remote: &Remote) -> anyhow::Result<()> {
    let step = match command {
        ModelCommand::Push { path, author, name, version, python, tags } => {
            let package = read_package(&path, name, &version, &python)?;
            let run = models::read_mlflow_run_id(&path).map(|id| ("run_id".to_owned(), id));
            let tags = run.into_iter().chain(tags).collect();
            return push(&package, PushRequest { author, tags, ..Default::default() }, remote)
                .await;
        }
        ModelCommand::Tag(args) => {
            print_models(&[model_labels::tag(&remote.client()?, args).await?], remote);
            return Ok(());
        }
        ModelCommand::Alias(args) => {
            print_models(&[model_labels::alias(&remote.client()?, args).await?], remote);
            return Ok(());
        }
        ModelCommand::List => {
            print_models(&ask("", "", false, remote).await?, remote);
            return Ok(());
        }
        ModelCommand::Show { name, version } => {
            let models = ask(&name, version.as_deref().unwrap_or(""), true, remote).await?;
            model_show::print(&models, remote.format);
            return Ok(());
        }
        ModelCommand::Watch(args) => return super::model_watch::run(args, remote).await,
        ModelCommand::Report(asked) => return model_report::run(asked, remote).await,
        ModelCommand::Backtest(args) => return super::model_backtest::run(args, remote).await,
        ModelCommand::Approve { name, version, accept_not_compared, by } => {
            ChangeModelRequest { accept_not_compared, ..request("approve", name, version, by) }
        }
        ModelCommand::Assign { purpose, name, by } => {
            ChangeModelRequest { purpose, ..request("assign", name, String::new(), by) }
        }
        ModelCommand::Shadow { name, version, share, by } => {
            ChangeModelRequest { share, ..request("shadow", name, version, by) }
        }
        ModelCommand::Canary { name, version, share, force, by } => {
            ChangeModelRequest { share, force, ..request("canary", name, version, by) }
        }
        ModelCommand::Activate { name, version, force, by } => {
            ChangeModelRequest { force, ..request("activate", name, version, by) }
        }
        ModelCommand::Rollback { name, by } => request("rollback", name, String::new(), by),
        ModelCommand::Retire { name, version, by } => request("retire", name, version, by),
        ModelCommand::Kill { name, by } => request("kill", name, String::new(), by),
        ModelCommand::Revive { name, by } => request("revive", name, String::new(), by),
    };
    print_models(&[change(&remote.client()?, &step).await?], remote);
    Ok(())
}

/// What is missing is said beside the result; a cluster that insists refuses it.
async fn push(package: &Package, head: PushRequest, remote: &Remote) -> anyhow::Result<()> {
    let pushed = shipped::send(&remote.client()?, package, head).await?;
    let lacks = package.lacks();
    if !lacks.is_empty() {
        eprintln!(
            "hearth: warning: {} {} has no {}: whoever approves it should know what it is for",
            pushed.name,
            pushed.version,
            lacks.join(" and no ")
        );
    }
    print_models(&[pushed], remote);
    Ok(())
}

fn read_package(
    path: &std::path::Path,
    name: Option<String>,
    version: &str,
    python: &std::path::Path,
) -> anyhow::Result<Package> {
    let refused = |error: models::Error| Failure::refused(error.to_string());
    if models::is_mlflow_folder(path) {
        let folder = path.canonicalize()?;
        let own = folder.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let (onnx, signature) = super::model_mlflow::to_onnx(path, python)?;
        let package =
            Package::from_bare_onnx(&name.unwrap_or(own), version, onnx).map_err(refused)?;
        let Some(signature) = signature else { return Ok(package) };
        return Ok(package.with_file(models::SIGNATURE, signature).map_err(refused)?);
    }
    ignored_options::warn("python", "this is not an MLflow folder");
    let package = if path.is_dir() {
        Some(Package::read_dir(path).map_err(refused)?)
    } else if path.exists() {
        None
    } else {
        Some(shipped::current(&path.to_string_lossy())?)
    };
    if let Some(package) = package {
        if let Some(newer) = shipped::superseded_by(&package)? {
            let name = &package.manifest().name;
            eprintln!(
                "hearth: warning: this is a superseded version of {name}; `hearth model push {name}` pushes version {newer}"
            );
        }
        let own = package.manifest();
        if name.is_some_and(|name| name != own.name)
            || (ignored_options::is_typed("version") && version != own.version)
        {
            let why = format!(
                "this package is {} {}: change its manifest.toml instead of giving --name or --version",
                own.name, own.version
            );
            return Err(Failure::usage(why).into());
        }
        return Ok(package);
    }
    let bytes = std::fs::read(path)
        .map_err(|error| Failure::refused(format!("{}: {error}", path.display())))?;
    let stem = path.file_stem().map_or_default(|stem| stem.to_string_lossy().into_owned());
    Ok(Package::from_bare_onnx(&name.unwrap_or(stem), version, bytes).map_err(refused)?)
}

pub(super) async fn ask(
    name: &str,
    version: &str,
    detail: bool,
    remote: &Remote,
) -> anyhow::Result<Vec<ModelVersion>> {
    let request = ListModelsRequest { name: name.to_owned(), detail, version: version.to_owned() };
    let answer = rpc!(remote.client()?, models_client.list(request)).await?;
    Ok(answer.models)
}

/// Without the request's `accept_uncovered`, a terminal asks and a script is refused.
pub(crate) async fn change(
    client: &Client,
    request: &ChangeModelRequest,
) -> anyhow::Result<ModelVersion> {
    crate::views::backfill::wait_before(client, request).await;
    let send = |accept_uncovered: bool| async move {
        let request = ChangeModelRequest {
            ask_first: !accept_uncovered,
            accept_uncovered,
            ..request.clone()
        };
        rpc!(client, models_client.change(request)).await
    };
    Confirmation { yes: request.accept_uncovered }.change(send, |it| &it.uncovered).await
}

fn print_models(models: &[ModelVersion], remote: &Remote) {
    for ModelVersion { name, version, notes, .. } in models {
        for note in notes {
            eprintln!("hearth: warning: {name} {version}: {note}");
        }
    }
    print_rows(remote.format, &model_show::HEADINGS, &model_show::rows(models));
}
