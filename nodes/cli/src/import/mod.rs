//! `hearth import`: take an office's lists as they are, review doubtful matches, and undo.

mod files;
mod print;
mod review;
mod upload;

pub(crate) use upload::preview_load;

use crate::alerts::protection::Confirmation;
use crate::args::Remote;
use crate::terminal::harmless::on_a_line;
use crate::terminal::output::{Failure, Format};
use crate::terminal::paging::{collect, say_left_out};
use crate::terminal::question::{confirm, is_interactive};
use anyhow::Context as _;
use clap::{Args, Subcommand};
use client::{Client, ClientError, feeds_client, imports_client};
use proto::hearth::{
    GetSiteRequest, ImportReceipt, ListImportPlansRequest, ListImportsRequest, MergePeopleRequest,
    UndoImportRequest,
};
use schema::site::Site;
use std::io::Write as _;
use std::path::PathBuf;
use std::time::Duration;

/// For an upload, and for calls that may rewrite a district's rows.
const DEADLINE: Duration = Duration::from_mins(30);
const PAGE_MAX: u32 = 100;

#[derive(Debug, Args)]
#[command(subcommand_negates_reqs = true)]
pub(crate) struct ImportArgs {
    #[command(subcommand)]
    command: Option<ImportCommand>,
    #[command(flatten)]
    upload: upload::UploadArgs,
    #[command(flatten)]
    remote: Remote,
}

#[derive(Debug, Subcommand)]
enum ImportCommand {
    /// Lists imports, the newest first
    List {
        /// 0 for all
        #[arg(long, default_value_t = 20)]
        limit: u32,
    },
    /// Shows the receipt of an import
    Show { id: u64 },
    /// Reverts an import, a feed load, a review decision or a merge, after showing what that does
    Undo {
        id: u64,
        /// Only shows what it would do
        #[arg(long, conflicts_with = "yes")]
        check: bool,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Lists the plans kept from earlier imports, or shows one
    Plans { name: Option<String> },
    /// Writes an empty workbook for an office to fill in
    Template {
        /// roster, assistance, disability, deaths, departures, devices, organisations, divisions, or a table
        kind: String,
        /// A new file [default: KIND.xlsx]
        #[arg(long)]
        out: Option<PathBuf>,
    },
    /// Lists and decides the rows that match somebody doubtfully
    Review {
        #[command(subcommand)]
        command: Option<review::ReviewCommand>,
    },
    /// Merges two records of one person
    Merge {
        /// The resident key that goes
        duplicate: String,
        /// The resident key that stays
        survivor: String,
    },
    /// Separates them again
    Unmerge {
        /// The id on the merge's receipt
        id: u64,
        #[command(flatten)]
        confirmation: Confirmation,
    },
}

pub(crate) async fn run(args: ImportArgs) -> anyhow::Result<()> {
    let (client, format) = (args.remote.client()?, args.remote.format);
    let Some(command) = args.command else { return args.upload.run(&client, format).await };
    if args.upload != upload::UploadArgs::default() {
        return Err(Failure::usage("the options for files do not go with a subcommand").into());
    }
    match command {
        ImportCommand::List { limit } => {
            let (receipts, left_out) = receipts(&client, 0, limit).await?;
            print::receipts(&receipts, format);
            say_left_out(left_out);
        }
        ImportCommand::Show { id } => print::receipt(&receipt(&client, id).await?, format),
        ImportCommand::Undo { id, check: true, .. } => {
            let checked = check_undo(&client, id).await?;
            print::receipt(&checked, format);
            for it in &checked.uncovered {
                eprintln!("hearth: warning: uncovered: {}", on_a_line(&it.summary));
            }
        }
        ImportCommand::Undo { id, confirmation, .. } => {
            print::receipt(&undo(&client, id, confirmation).await?, format);
        }
        ImportCommand::Unmerge { id, confirmation } => {
            if receipt(&client, id).await?.kind != "merge" {
                return Err(Failure::refused(format!("import {id} is no merge")).into());
            }
            print::receipt(&undo(&client, id, confirmation).await?, format);
        }
        ImportCommand::Plans { name } => plans(&client, name, format).await?,
        ImportCommand::Template { kind, out } => template(&client, &kind, out).await?,
        ImportCommand::Review { command } => review::run(command, &client, format).await?,
        ImportCommand::Merge { duplicate, survivor } => {
            let request = &MergePeopleRequest { duplicate, survivor };
            let merged = client.call_within(DEADLINE, |channel| async move {
                imports_client(channel).merge(request.clone()).await
            });
            print::receipt(merged.await?.get_ref(), format);
        }
    }
    Ok(())
}

async fn receipts(
    client: &Client,
    id: u64,
    limit: u32,
) -> anyhow::Result<(Vec<ImportReceipt>, u64)> {
    collect(client, limit, PAGE_MAX, |channel, behind, limit| async move {
        let request = ListImportsRequest { id, limit, behind };
        let page = imports_client(channel).list(request).await?.into_inner();
        Ok((page.imports, page.behind, page.left_out))
    })
    .await
}

async fn receipt(client: &Client, id: u64) -> anyhow::Result<ImportReceipt> {
    let found = receipts(client, id, 1).await?.0.pop().filter(|receipt| receipt.id == id);
    found.with_context(|| format!("there is no import {id}"))
}

async fn check_undo(client: &Client, id: u64) -> anyhow::Result<ImportReceipt> {
    let request = UndoImportRequest { id, check: true, ..UndoImportRequest::default() };
    let checked = client.call_within(DEADLINE, move |channel| async move {
        Ok(imports_client(channel).undo(request).await?.into_inner())
    });
    Ok(checked.await?)
}

async fn undo(
    client: &Client,
    id: u64,
    confirmation: Confirmation,
) -> anyhow::Result<ImportReceipt> {
    if !confirmation.yes {
        let checked = check_undo(client, id).await?;
        print::undo_preview(&checked);
        // An undo that uncovers a danger is asked about below.
        if is_interactive() && checked.uncovered.is_empty() {
            confirm()?;
        }
    }
    let send = |accept_uncovered: bool| {
        let request =
            UndoImportRequest { id, ask_first: !accept_uncovered, accept_uncovered, check: false };
        client.call_within(DEADLINE, move |channel| async move {
            Ok(imports_client(channel).undo(request).await?.into_inner())
        })
    };
    confirmation.change(send, |it| &it.uncovered).await
}

async fn plans(client: &Client, name: Option<String>, format: Format) -> anyhow::Result<()> {
    let listed = client.call(|channel| async move {
        imports_client(channel).list_plans(ListImportPlansRequest {}).await
    });
    let plans = listed.await?.into_inner().plans;
    let Some(name) = name else { return print::plan_list(&plans, format) };
    let plan = plans.iter().find(|plan| plan.name == name);
    let plan = plan.with_context(|| format!("there is no plan {name}"))?;
    print::plan(&recognition::Plan::from_toml(&plan.toml)?, format);
    Ok(())
}

async fn template(client: &Client, kind: &str, out: Option<PathBuf>) -> anyhow::Result<()> {
    let declared = client
        .call(|channel| async move { feeds_client(channel).get_site(GetSiteRequest {}).await });
    let site = match declared.await {
        Err(ClientError::Unavailable { .. }) => {
            eprintln!("no node answered, so the template has none of the site's own columns");
            Site::default()
        }
        declared => Site::of(declared?.into_inner().tables),
    };
    let bytes = recognition::template(kind, &site).map_err(|it| Failure::usage(it.to_string()))?;
    let path = out.unwrap_or_else(|| format!("{kind}.xlsx").into());
    // A file of this name may be a list that somebody has filled in.
    let written = std::fs::File::create_new(&path).and_then(|mut file| file.write_all(&bytes));
    written.with_context(|| format!("{} cannot be written", path.display()))?;
    println!("{}", path.display());
    Ok(())
}
