//! `hearth absence`.

use crate::args::Remote;
use crate::ignored_options::ActorOption as _;
use crate::terminal::output::{print_table, time_text};
use crate::terminal::{paging, zone};
use clap::{Args, Subcommand};
use client::{Client, field_work_client};
use proto::hearth::{EndAbsenceRequest, ListAbsencesRequest, PersonAbsence, RecordAbsenceRequest};

#[derive(Debug, Args)]
pub(crate) struct AbsenceArgs {
    #[command(subcommand)]
    command: AbsenceCommand,
    #[command(flatten)]
    remote: Remote,
}

#[derive(Debug, Subcommand)]
enum AbsenceCommand {
    /// Records that a resident is away, or changes until when
    Record {
        /// The resident's key
        resident: String,
        /// The first day, or a time in RFC 3339; by default now
        #[arg(long)]
        from: Option<String>,
        /// The last day, or a time in RFC 3339; by default after 30 days, and at most after 90
        #[arg(long)]
        until: Option<String>,
        /// hospital, family, respite, travel or other
        #[arg(long, default_value = "other")]
        reason: String,
        /// Who records it, on a cluster without sign-in
        #[arg(long, actor_or_user = "")]
        actor: String,
    },
    /// Records that a resident is back, so that monitoring resumes now
    End {
        /// The resident's key
        resident: String,
        /// Ends or cancels this absence instead of the current one
        #[arg(long)]
        id: Option<String>,
        /// Who records it, on a cluster without sign-in
        #[arg(long, actor_or_user = "")]
        actor: String,
    },
    /// Lists current and planned absences, those that end soonest first
    List {
        /// Only this resident's
        resident: Option<String>,
        /// The most rows; 0 lists all
        #[arg(long, default_value_t = 100)]
        limit: u32,
    },
}

pub(crate) async fn run(AbsenceArgs { command, remote }: AbsenceArgs) -> anyhow::Result<()> {
    let absences = Box::pin(call(&remote.client()?, command)).await?;
    print_table!(remote.format, for it in absences.iter() => {
        resident_key, reason,
        from: time_text(it.from_us),
        until: time_text(it.until_us),
        actor, absence_id,
    });
    Ok(())
}

async fn call(client: &Client, command: AbsenceCommand) -> anyhow::Result<Vec<PersonAbsence>> {
    match command {
        AbsenceCommand::Record { resident, from, until, reason, actor } => {
            let local = zone::fetch(client).await?;
            let time = |text: String, days: i64| match text.parse::<chrono::NaiveDate>() {
                Ok(day) => Ok(local.day_start_us(i64::from(day.to_epoch_days()) + days)),
                Err(_) => zone::time_us(&text),
            };
            let from_us = from.map(|it| time(it, 0)).transpose()?;
            let until_us = until.map(|it| time(it, 1)).transpose()?;
            let request =
                &RecordAbsenceRequest { resident_key: resident, from_us, until_us, reason, actor };
            let call = client.call(|channel| async move {
                field_work_client(channel).record_absence(request.clone()).await
            });
            Ok(call.await?.into_inner().absences)
        }
        AbsenceCommand::End { resident, id, actor } => {
            let absence_id = id.unwrap_or_default();
            let request = &EndAbsenceRequest { resident_key: resident, absence_id, actor };
            let call = client.call(|channel| async move {
                field_work_client(channel).end_absence(request.clone()).await
            });
            let left = call.await?.into_inner().absences;
            eprintln!("ended the absence of {}; {} left", request.resident_key, left.len());
            Ok(left)
        }
        AbsenceCommand::List { resident, limit } => {
            let key = &resident.unwrap_or_default();
            let pages = paging::collect(client, limit, 500, |channel, behind, limit| async move {
                let request = ListAbsencesRequest { resident_key: key.clone(), limit, behind };
                let page = field_work_client(channel).list_absences(request).await?.into_inner();
                Ok((page.absences, page.behind, page.left_out))
            });
            let (absences, left_out) = pages.await?;
            paging::say_left_out(left_out);
            Ok(absences)
        }
    }
}
