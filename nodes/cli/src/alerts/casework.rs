//! `hearth alert linkage` and `hearth alert roster`.

use crate::args::Remote;
use crate::ignored_options::ActorOption as _;
use crate::terminal::output::print_table;
use anyhow::Context as _;
use clap::Subcommand;
use client::Client;
use client::rpc;
use proto::hearth::{GetLinkageRequest, ListRostersRequest, SetLinkageRequest, SetRosterRequest};
use std::path::{Path, PathBuf};

#[derive(Debug, Subcommand)]
pub(crate) enum LinkageCommand {
    /// Prints the current escalation policy as TOML
    Show,
    /// Applies a TOML file; its version must be higher than the current one
    Set {
        file: PathBuf,
        /// Who changes it
        #[arg(long, actor_or_user = "operator")]
        actor: String,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum RosterCommand {
    /// Lists the rosters and who is on duty now
    List,
    /// The roster of a level and region, as TOML
    Show {
        level: u32,
        #[arg(default_value = "")]
        region: String,
    },
    /// Applies a TOML file; its version must be higher than the current one
    Set {
        file: PathBuf,
        /// Who changes it
        #[arg(long, actor_or_user = "operator")]
        actor: String,
    },
}

pub(crate) fn read(file: &Path) -> anyhow::Result<String> {
    formats::read_text(file, None).with_context(|| format!("{} cannot be read", file.display()))
}

/// Says of which kinds nothing is known: they may be of a model or a rule to come, or mistyped.
pub(crate) fn note_unknown(kinds: &[String]) {
    if !kinds.is_empty() {
        eprintln!("note: nothing raises alerts of kind {} so far", kinds.join(", "));
    }
}

pub(crate) async fn linkage(client: &Client, command: LinkageCommand) -> anyhow::Result<()> {
    let linkage = match command {
        LinkageCommand::Show => {
            rpc!(client, alerts_client.get_linkage(GetLinkageRequest::default())).await?
        }
        LinkageCommand::Set { file, actor } => {
            let request = SetLinkageRequest { toml: read(&file)?, actor };
            rpc!(client, alerts_client.set_linkage(request)).await?
        }
    };
    print!("{}", linkage.toml);
    note_unknown(&linkage.unknown_kinds);
    Ok(())
}

pub(crate) async fn roster(
    client: &Client,
    command: RosterCommand,
    remote: &Remote,
) -> anyhow::Result<()> {
    if let RosterCommand::Set { file, actor } = command {
        let request = SetRosterRequest { toml: read(&file)?, actor };
        let roster = rpc!(client, alerts_client.set_roster(request)).await?;
        println!("on duty now: {}", roster.on_duty.join(", "));
        return Ok(());
    }
    let answer = rpc!(client, alerts_client.list_rosters(ListRostersRequest {})).await?;
    if let RosterCommand::Show { level, region } = command {
        let found = answer.rosters.iter().find(|each| each.level == level && each.region == region);
        let Some(roster) = found else {
            let said =
                format!("no roster of level {level} in {region:?}: hearth alert roster list");
            return Err(crate::terminal::output::Failure::refused(said).into());
        };
        print!("{}", roster.toml);
        return Ok(());
    }
    print_table!(remote.format, for roster in answer.rosters.iter() => {
        level, region, version, on_duty: roster.on_duty.join(", "),
    });
    Ok(())
}
