//! `hearth events correct` and `hearth events withdraw`.

use crate::args::Remote;
use crate::ignored_options::ActorOption as _;
use crate::operations::scheduled_backups::parse_time;
use crate::terminal::output::print_table;
use clap::Args;
use client::rpc;
use proto::hearth::{CorrectEventsRequest, EventCorrection};
use std::time::Duration;

/// The call returns once the features are computed again.
const DEADLINE: Duration = Duration::from_secs(600);

#[derive(Debug, Args)]
pub(crate) struct StoredEventArgs {
    /// Its column `source` in SQL
    source: String,
    /// Its column `event_id`
    event_id: String,
    /// Why; it is kept in the table `event_correction`
    #[arg(long)]
    reason: String,
    /// Who does it
    #[arg(long, actor_or_user = "operator")]
    actor: String,
}

#[derive(Debug, Args)]
#[group(required = true, multiple = true)]
pub(crate) struct ChangeArgs {
    /// The right value
    #[arg(long, allow_negative_numbers = true)]
    value: Option<f64>,
    /// The unit of that value; by default that of the kind
    #[arg(long, requires = "value")]
    unit: Option<String>,
    /// The right time, such as 2026-11-22T03:15:00+08:00
    #[arg(long, value_parser = parse_time)]
    time: Option<i64>,
    /// The right device or key
    #[arg(long)]
    device: Option<String>,
    /// A field of a record as NAME=VALUE, or text=VALUE for a category; NAME= removes it; repeatable
    #[arg(long, value_parser = parse_field)]
    field: Vec<(String, String)>,
}

fn parse_field(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) = text.split_once('=').ok_or("write NAME=VALUE")?;
    Ok((name.to_owned(), value.to_owned()))
}

/// Without a change the event is withdrawn.
pub(crate) async fn run(
    event: StoredEventArgs,
    change: Option<ChangeArgs>,
    remote: &Remote,
) -> anyhow::Result<()> {
    let StoredEventArgs { source, event_id, reason, actor } = event;
    let correction = match change {
        None => EventCorrection { source, event_id, withdraw: true, ..EventCorrection::default() },
        Some(ChangeArgs { value, unit, time, device, field }) => EventCorrection {
            source,
            event_id,
            withdraw: false,
            event_time_us: time,
            device_id: device,
            value,
            unit: unit.unwrap_or_default(),
            fields: field.into_iter().collect(),
        },
    };
    let request = CorrectEventsRequest { corrections: vec![correction], reason, actor };
    let client = remote.client()?;
    let answer = rpc!(client, events_client.correct(request), DEADLINE).await?;
    print_table!(remote.format, answer => { replaced, withdrawn, unchanged, log_index, });
    Ok(())
}
