//! `hearth alert`.

use crate::args::Remote;
use crate::ignored_options::ActorOption as _;
use crate::terminal::hidden::shown;
use crate::terminal::output::print_table;
use crate::terminal::output::{Format, time_text, warn_of_break};
use crate::terminal::paging;
use clap::{Args, Subcommand};
use client::rpc;
use client::subscriber::{Cases, Subscriber};
use client::{Client, alerts_client};
use proto::hearth::{
    ActRequest, Alert, FamilyFeedRequest, ListAlertsRequest, ListNoticesRequest, WatchAlertsRequest,
};
use proto::json as messages;
use serde_json::json;

#[derive(Debug, Subcommand)]
pub(crate) enum AlertCommand {
    /// Lists open alerts, danger first and upkeep last, with who is responsible and the deadline
    List(super::alert_list::ListArgs),
    /// Shows an alert, its history and who was notified
    Show { alert_id: String },
    /// Streams alert changes, one JSON object per line, until interrupted
    Watch {
        /// Only this region and its parts
        #[arg(long, default_value = "")]
        region: String,
        /// Resumes from this log index
        #[arg(long, default_value_t = 0)]
        from_log_index: u64,
    },
    /// Acts on an alert: ack dispatch depart arrive feedback verify close reopen silence reassign escalate inform
    /// merge
    Act(ActArgs),
    /// Lists pending notifications; the table `notice` has the full history
    Notices {
        /// Only those of one alert
        #[arg(default_value = "")]
        alert_id: String,
        /// The maximum number to list; 0 for all
        #[arg(long, default_value_t = 100)]
        limit: u32,
    },
    /// Suppresses notices about a place for a stated time, during maintenance or a test.
    Silence(super::silence::SilenceArgs),
    /// Ends a silence before its time
    Unsilence(super::silence::UnsilenceArgs),
    /// Lists active silences; the table `silence` has the full history
    Silences,
    /// Streams what a relative may see, one JSON object per line, until interrupted or consent is withdrawn
    Family {
        /// The relative's key: `relation.other_key`
        relative_key: String,
    },
    /// Shows or sets the escalation policy: who is notified, and the deadline of each step.
    #[command(subcommand)]
    Linkage(super::casework::LinkageCommand),
    /// Shows or sets duty rosters.
    #[command(subcommand)]
    Roster(super::casework::RosterCommand),
}

#[derive(Debug, Args)]
pub(crate) struct ActArgs {
    alert_id: String,
    action: String,
    /// Who acts
    #[arg(long, actor_or_user = "operator")]
    actor: String,
    /// The actor's role in the case; by default the role that the case has recorded.
    #[arg(long, default_value = "")]
    role: String,
    /// A note for the case's history
    #[arg(long, default_value = "")]
    note: String,
    /// The outcome of the case; required to close it. Feedback without a dispatch takes settled_by_telephone,
    /// false_alarm, test or duplicate
    #[arg(long, default_value = "")]
    outcome: String,
    /// dispatch, reassign: the assignee.
    #[arg(long, default_value = "")]
    to: String,
    /// feedback: a photo, a report or its hash
    #[arg(long, default_value = "")]
    reference: String,
    /// silence: for how many minutes
    #[arg(long, default_value_t = 0)]
    minutes: u32,
    /// merge: the open alert that this one is a duplicate of
    #[arg(long, default_value = "")]
    into: String,
    /// A repeat with the same id changes nothing
    #[arg(long, default_value = "")]
    action_id: String,
    /// The revision that `list` or `show` gave. The step is refused if the case has had a new alarm, has become graver
    /// or was worked on by a colleague since
    #[arg(long, default_value_t = 0)]
    revision: u32,
}

async fn watch(client: &Client, request: WatchAlertsRequest) -> anyhow::Result<()> {
    let asked = request.from_log_index;
    let mut subscriber = Subscriber::open(client, Cases::from(request)).await?;
    let from = subscriber.subscription().request.from_log_index;
    if from < asked {
        eprintln!(
            "this cluster was restored, and the position may belong to another history: cases follow from log index {from}"
        );
    }
    loop {
        println!("{}", messages::alert(&subscriber.next_reporting(warn_of_break).await?));
    }
}

pub(crate) async fn run(command: AlertCommand, remote: &Remote) -> anyhow::Result<()> {
    let client = remote.client()?;
    match command {
        AlertCommand::List(args) => super::alert_list::run(&client, args, remote).await?,
        AlertCommand::Show { alert_id } => show(&client, alert_id, remote).await?,
        AlertCommand::Watch { region, from_log_index } => {
            watch(&client, WatchAlertsRequest { region, from_log_index }).await?;
        }
        AlertCommand::Act(mut args) => {
            let gives = matches!(args.action.as_str(), "dispatch" | "reassign");
            if args.action == "dispatch" && args.to.is_empty() {
                args.to = super::told::ask_who(&args.actor)?;
            }
            let actor = args.actor.clone();
            let alert = act(&client, args).await?;
            print_alerts(std::slice::from_ref(&alert), remote);
            if gives {
                eprintln!("{}", super::told::in_hand(&alert, &actor));
                super::ways::note(&client, remote).await;
            }
        }
        AlertCommand::Notices { alert_id, limit } => {
            notices(&client, &alert_id, limit, remote).await?;
        }
        AlertCommand::Silence(args) => super::silence::begin(&client, args, remote).await?,
        AlertCommand::Unsilence(args) => super::silence::end(&client, args, remote).await?,
        AlertCommand::Silences => super::silence::list(&client, remote).await?,
        AlertCommand::Family { relative_key } => family(&client, relative_key).await?,
        AlertCommand::Linkage(command) => super::casework::linkage(&client, command).await?,
        AlertCommand::Roster(command) => super::casework::roster(&client, command, remote).await?,
    }
    Ok(())
}

async fn list(client: &Client, request: ListAlertsRequest) -> anyhow::Result<Vec<Alert>> {
    let answer = rpc!(client, alerts_client.list(request)).await?;
    Ok(answer.alerts)
}

async fn show(client: &Client, alert_id: String, remote: &Remote) -> anyhow::Result<()> {
    if alert_id.is_empty() {
        let said = "the id is empty: `hearth alert list` names the alerts";
        return Err(crate::terminal::output::Failure::usage(said).into());
    }
    let request = ListAlertsRequest { alert_id: alert_id.clone(), ..ListAlertsRequest::default() };
    let found = list(client, request).await?;
    let Some(alert) = found.first() else {
        let said = format!("no alert {alert_id:?} in memory: older ones are in the table alert");
        return Err(crate::terminal::output::Failure::refused(said).into());
    };
    if remote.format == Format::Json {
        println!("{}", messages::alert(alert));
        return Ok(());
    }
    print_alerts(&found, remote);
    println!("\n{}\n", super::told::place_of(alert));
    super::told::print_told(alert, remote.format);
    println!();
    print_table!(remote.format, for step in alert.history.iter() => {
        at: time_text(step.at_us), from, to, actor, role: step.actor_role,
        reason: shown(&alert.hidden, "history.reason", super::told::reason_of(step)),
    });
    if alert.history_left_out > 0 {
        eprintln!("{} more steps are in the table alert_history", alert.history_left_out);
    }
    println!("\npossible now: {}", alert.possible.join(", "));
    super::ways::note(client, remote).await;
    Ok(())
}

async fn act(client: &Client, args: ActArgs) -> anyhow::Result<Alert> {
    let request = ActRequest {
        alert_id: args.alert_id,
        action: args.action,
        actor: args.actor,
        actor_role: args.role,
        note: args.note,
        outcome: args.outcome,
        action_id: args.action_id,
        assignee: args.to,
        reference: args.reference,
        happened_us: 0,
        silence_s: args.minutes.saturating_mul(60),
        into: args.into,
        revision: args.revision,
        only_known: false,
    };
    let alert = rpc!(client, alerts_client.act(request)).await?;
    Ok(alert)
}

async fn notices(
    client: &Client,
    alert_id: &str,
    limit: u32,
    remote: &Remote,
) -> anyhow::Result<()> {
    let totals = &std::sync::OnceLock::new();
    let (notices, left_out) =
        paging::collect(client, limit, 1_000, |channel, behind, limit| async move {
            let request = ListNoticesRequest { alert_id: alert_id.to_owned(), limit, behind };
            let page = alerts_client(channel).list_notices(request).await?.into_inner();
            totals.get_or_init(|| {
                [page.waiting, page.delivered, page.dead, page.withdrawn, page.refused]
            });
            Ok((page.notices, page.behind, page.left_out))
        })
        .await?;
    print_table!(remote.format, for notice in notices.iter() => {
        notice_id, level, person, role, what, attempts, since: time_text(notice.at_us),
        next: time_text(notice.next_us),
    });
    paging::say_left_out(left_out);
    let [waiting, delivered, dead, withdrawn, refused] = totals.get().copied().unwrap_or_default();
    eprintln!(
        "{waiting} waiting, {delivered} delivered, {dead} dead, {withdrawn} withdrawn, {refused} refused"
    );
    super::ways::note(client, remote).await;
    Ok(())
}

async fn family(client: &Client, relative_key: String) -> anyhow::Result<()> {
    let mut subscriber =
        Subscriber::open(client, FamilyFeedRequest { relative_key, from_log_index: 0 }).await?;
    loop {
        let update = subscriber.next_reporting(warn_of_break).await?;
        println!(
            "{}",
            json!({
                "alert_id": update.alert_id, "resident_key": update.resident_key,
                "kind": update.kind, "level": update.level, "state": update.state,
                "at": crate::terminal::zone::text(update.at_us), "log_index": update.log_index,
            })
        );
    }
}

/// The first of several, so that a row stays a line; `show` names them all.
fn few(people: &[String]) -> String {
    match people {
        [first, second, _, ..] => format!("{first}, {second} +{}", people.len() - 2),
        few => few.join(", "),
    }
}

pub(crate) fn print_alerts(alerts: &[Alert], remote: &Remote) {
    print_table!(remote.format, for alert in alerts.iter() => {
        alert_id, kind, severity, level, condition, work, dwelling: alert.dwelling_id,
        raised: time_text(alert.raised_us), awaited, of: few(&alert.to_act),
        due: time_text(alert.due_us),
        outcome: shown(&alert.hidden, "outcome", alert.outcome.as_str()),
        reached: super::told::reached(alert),
        unanswered: super::told::unanswered(alert, replica::clock::now_us()),
        note: doubt_note(alert), address: shown(&alert.hidden, "address", place(alert)),
        occupants: shown( &alert.hidden, "occupants", portrait::occupants_text(&alert.occupants, alert.occupants_left_out), ),
        category, rooms: shown(&alert.hidden, "rooms", alert.rooms.join(", ")), revision,
    });
}

fn doubt_note(alert: &Alert) -> String {
    if alert.doubt.is_empty() { String::new() } else { format!("doubtful: {}", alert.doubt) }
}

/// The alarm's own position, or else the home. An old position follows the home, with its age.
fn place(alert: &Alert) -> String {
    let Some(it) = alert.position else { return alert.address.clone() };
    let position = format!("position {:.5}, {:.5}", it.latitude, it.longitude);
    let age_us = alert.opened_us - it.at_us;
    if age_us < schema::event::OLD_POSITION_US {
        return position;
    }
    let minutes = age_us / schema::calendar::MINUTE_US;
    format!("{} ({position}, {} h {} min old)", alert.address, minutes / 60, minutes % 60)
}
