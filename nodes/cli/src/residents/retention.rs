//! `hearth retention`.

use super::person::WITHIN;
use crate::args::Remote;
use crate::ignored_options::ActorOption as _;
use crate::terminal::output::print_table;
use crate::terminal::output::{Format, print_rows, time_text};
use crate::terminal::question::confirm;
use clap::{ArgGroup, Args, Subcommand};
use client::rpc;
use client::{Client, ClientError, privacy_client};
use proto::hearth::{
    GetRetentionRequest, LegalHold, PlaceHoldRequest, ReleaseHoldRequest, RetentionPeriod,
    RetentionSettings, RunRetentionRequest, SetRetentionRequest,
};
use schema::retention::days_of_years;
use serde_json::{Value, json};

#[derive(Debug, Subcommand)]
pub(crate) enum RetentionCommand {
    /// Lists the kinds of data with their periods, and the legal holds
    Show,
    /// Sets how long a kind of data is kept. The leader applies it daily, starting a day later
    Set {
        /// A kind that `hearth retention show` lists
        kind: String,
        /// Days as 400d, years as 3y, or forever
        #[arg(value_parser = days)]
        period: u32,
        #[command(flatten)]
        by: Actor,
    },
    /// Places a legal hold, which stops retention and erasure for what it covers
    #[command(group(ArgGroup::new("scope").required(true).args(["everything", "kind", "person"])))]
    Hold {
        /// Holds all data
        #[arg(long)]
        everything: bool,
        /// Holds one kind of data
        #[arg(long)]
        kind: Option<String>,
        /// Holds all data of the person with this key
        #[arg(long)]
        person: Option<String>,
        /// The reason, such as the number of the order. It is stored, so do not include a name
        #[arg(long)]
        reason: String,
        #[command(flatten)]
        by: Actor,
    },
    /// Releases a legal hold
    Release {
        /// The number of the hold
        id: u64,
        /// Why it ends
        #[arg(long)]
        reason: String,
        #[command(flatten)]
        by: Actor,
    },
    /// Deletes what is past retention now, and prints how many rows of each table went
    Run {
        /// Only counts the rows
        #[arg(long, conflicts_with = "yes")]
        dry_run: bool,
        /// Does not ask for confirmation
        #[arg(long)]
        yes: bool,
        #[command(flatten)]
        by: Actor,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Actor {
    /// Who orders it, on a cluster without sign-in
    #[arg(long, actor_or_user = "")]
    actor: String,
}

/// A period in days; 0 is for ever.
fn days(text: &str) -> Result<u32, String> {
    let number = |unit: char| text.strip_suffix(unit)?.parse::<u32>().ok().filter(|it| *it > 0);
    let days = number('d').or_else(|| number('y').map(days_of_years));
    days.or_else(|| (text == "forever").then_some(0))
        .ok_or_else(|| "give days as 400d, years as 3y, or forever".to_owned())
}

pub(crate) async fn run(command: RetentionCommand, remote: &Remote) -> anyhow::Result<()> {
    let (client, format) = (remote.client()?, remote.format);
    if let RetentionCommand::Run { dry_run, yes, by } = &command {
        if !(*yes || *dry_run) {
            expire(&client, &by.actor, true, format).await?;
            confirm()?;
        }
        return Ok(expire(&client, &by.actor, *dry_run, format).await?);
    }
    let command = &command;
    let call = client.call_within(WITHIN, |channel| async move {
        let mut privacy = privacy_client(channel);
        let settings = match command {
            RetentionCommand::Set { kind, period, by } => {
                let (kind, actor) = (kind.clone(), by.actor.clone());
                let (days, forever) = (*period, *period == 0);
                privacy.set_retention(SetRetentionRequest { kind, days, forever, actor }).await
            }
            RetentionCommand::Hold { everything, kind, person, reason, by } => {
                let request = PlaceHoldRequest {
                    everything: *everything,
                    kind: kind.clone().unwrap_or_default(),
                    resident_key: person.clone().unwrap_or_default(),
                    reason: reason.clone(),
                    actor: by.actor.clone(),
                };
                privacy.place_hold(request).await
            }
            RetentionCommand::Release { id, reason, by } => {
                let (reason, actor) = (reason.clone(), by.actor.clone());
                privacy.release_hold(ReleaseHoldRequest { id: *id, reason, actor }).await
            }
            RetentionCommand::Show | RetentionCommand::Run { .. } => {
                privacy.get_retention(GetRetentionRequest {}).await
            }
        };
        Ok(settings?.into_inner())
    });
    print_settings(&call.await?, format);
    Ok(())
}

async fn expire(
    client: &Client,
    actor: &str,
    dry_run: bool,
    format: Format,
) -> Result<(), ClientError> {
    let call = rpc!(
        client,
        privacy_client.run_retention(RunRetentionRequest { dry_run, actor: actor.to_owned() }),
        WITHIN
    );
    let receipt = call.await?;
    let rows = receipt.expired.iter();
    print_table!(format, for it in rows => {
        kind, table, before: time_text(it.before_us), rows,
    });
    let rows: u64 = receipt.expired.iter().map(|it| it.rows).sum();
    eprintln!("{rows} rows {}.", if dry_run { "would be deleted" } else { "are deleted" });
    if receipt.lake_pending {
        eprintln!(
            "NOT FINISHED: files of the lake are still being deleted. The node's log names any obstacle."
        );
    }
    Ok(())
}

fn print_settings(settings: &RetentionSettings, format: Format) {
    const PERIODS: [&str; 6] = ["kind", "keep", "minimum", "held", "deleted_before", "tables"];
    const HOLDS: [&str; 6] = ["hold", "on", "since", "actor", "reason", "erasure"];
    let period = |it: &RetentionPeriod| {
        let keep = if it.days == 0 { "forever".to_owned() } else { format!("{}d", it.days) };
        let (minimum, tables) = (format!("{}d", it.minimum_days), it.tables.join(" "));
        vec![
            json!(it.kind),
            json!(keep),
            json!(minimum),
            json!(it.held),
            time_text(it.deleted_before_us),
            json!(tables),
        ]
    };
    let hold = |it: &LegalHold| {
        let on = [&*it.kind, &*it.resident_key].into_iter().find(|it| !it.is_empty());
        let erasure = if it.blocks_erasure { "refused" } else { "allowed" };
        let on = on.unwrap_or("everything");
        vec![
            json!(it.id),
            json!(on),
            time_text(it.since_us),
            json!(it.actor),
            json!(it.reason),
            json!(erasure),
        ]
    };
    let periods: Vec<_> = settings.periods.iter().map(period).collect();
    let holds: Vec<_> = settings.holds.iter().map(hold).collect();
    let next_run = time_text(settings.next_run_us);
    if format == Format::Json {
        let objects = |headings: [&str; 6], rows: Vec<Vec<Value>>| -> Value {
            rows.into_iter().map(|row| headings.into_iter().zip(row).collect::<Value>()).collect()
        };
        let (periods, holds) = (objects(PERIODS, periods), objects(HOLDS, holds));
        return println!("{}", json!({ "periods": periods, "holds": holds, "next_run": next_run }));
    }
    print_rows(format, &PERIODS, &periods);
    if !holds.is_empty() {
        println!();
        print_rows(format, &HOLDS, &holds);
    }
    if let Some(time) = next_run.as_str() {
        eprintln!("The next run is not before {time}.");
    }
}
