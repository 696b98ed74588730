//! `hearth settings`: the district's code, holidays and time zone.

use crate::args::Remote;
use crate::ignored_options::ActorOption as _;
use crate::terminal::output::print_table;
use crate::terminal::output::time_text;
use clap::{Args, Subcommand};
use client::subsidies_client;
use proto::hearth::change_setting_request::Value;
use proto::hearth::{ChangeSettingRequest, GetSettingsRequest};
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub(crate) enum SettingsCommand {
    /// Every setting, and who set it
    Show,
    /// Sets this cluster's district, which policies call 本区
    District {
        /// Its administrative code, such as 330109
        code: String,
        /// Confirms that it replaces another district; everybody is matched anew
        #[arg(long)]
        replace: bool,
        #[command(flatten)]
        by: SettingActor,
    },
    /// Loads the holidays of one or more years from a TOML file; deadlines of open applications follow
    Holidays {
        file: PathBuf,
        #[command(flatten)]
        by: SettingActor,
    },
    /// Sets the time zone of days, nights, shifts and schedules; UTC+8 by default
    TimeZone {
        /// An IANA name such as Europe/Berlin, or an offset such as +06:00
        #[arg(allow_hyphen_values = true)]
        name: String,
        #[command(flatten)]
        by: SettingActor,
    },
}

#[derive(Debug, Args)]
pub(crate) struct SettingActor {
    /// Who sets it
    #[arg(long, actor_or_user = "operator")]
    actor: String,
}

pub(crate) async fn run(command: SettingsCommand, remote: &Remote) -> anyhow::Result<()> {
    let request = |value, replace, by: SettingActor| ChangeSettingRequest {
        value: Some(value),
        replace,
        actor: by.actor,
    };
    let change = match command {
        SettingsCommand::Show => None,
        SettingsCommand::TimeZone { name, by } => Some(request(Value::TimeZone(name), false, by)),
        SettingsCommand::District { code, replace, by } => {
            Some(request(Value::District(code), replace, by))
        }
        SettingsCommand::Holidays { file, by } => {
            Some(request(Value::Holidays(formats::read_text(&file, None)?), false, by))
        }
    };
    let client = remote.client()?;
    let answer = client.call(|channel| {
        let change = change.clone();
        async move {
            let mut node = subsidies_client(channel);
            let response = match change {
                Some(change) => node.change_setting(change).await?,
                None => node.get_settings(GetSettingsRequest {}).await?,
            };
            Ok(response.into_inner())
        }
    });
    let answer = answer.await?;
    print_table!(remote.format, for each in answer.settings.iter() => {
        setting: each.name, set_by, since: time_text(each.set_us), value,
    });
    for warning in &answer.warnings {
        eprintln!("{warning}");
    }
    Ok(())
}
