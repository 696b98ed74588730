//! `hearth person`.

use super::{identity, life_change, person_export};
use crate::args::Remote;
use crate::ignored_options::ActorOption as _;
use crate::terminal::harmless::on_a_line;
use crate::terminal::output::print_table;
use crate::terminal::output::{Format, print_rows, time_text};
use crate::terminal::paging;
use crate::terminal::question::confirm;
use anyhow::Context as _;
use clap::{Args, Subcommand};
use client::{Client, ClientError, privacy_client};
use proto::hearth::{
    ErasePersonRequest, ErasedPerson, ListErasuresRequest, PersonReceipt, RestrictPersonRequest,
};
use schema::personal::Erasure;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Finding a person's readings can take a scan of the whole lake.
pub(super) const WITHIN: Duration = Duration::from_mins(30);

#[derive(Debug, Subcommand)]
pub(crate) enum PersonCommand {
    /// Shows the full name and numbers of one person and their contacts. The audit log records it
    Reveal {
        /// The key of a resident or a relative, or a name on a duty roster
        key: String,
    },
    /// Sets or corrects a person's entry in the identity vault. An empty value removes a field
    Set(identity::SetArgs),
    #[command(flatten)]
    Change(life_change::ChangeCommand),
    /// Reverses one wrong death or departure, and leaves the rest of its list as it is
    Reinstate {
        /// The resident's key
        key: String,
        /// How it is known that the person lives here
        #[arg(long = "reason", value_name = "REASON")]
        why: String,
    },
    /// Prints everything that is kept about a person: as text, or as data with --format json
    Export {
        /// The key of a resident or a relative
        key: String,
        /// Writes to this file instead, as data if its name ends in .json
        #[arg(long)]
        out: Option<PathBuf>,
    },
    /// Keeps a person's data stored, but out of scores, searches, reports and training
    Restrict {
        #[command(flatten)]
        request: RequestArgs,
        /// Lifts the restriction
        #[arg(long)]
        lift: bool,
    },
    /// Erases a person on every node and in the lake, and prints what went and what stays
    Erase(RequestArgs),
    /// Lists the erased people
    Erasures {
        /// Saves the list for `hearth cluster restore --erasures`
        #[arg(long)]
        out: Option<PathBuf>,
    },
}

#[derive(Clone, Debug, Args)]
pub(crate) struct RequestArgs {
    /// The key of a resident or a relative
    key: String,
    /// The reason, such as the request's number. It is stored, so do not include a name
    #[arg(long, default_value = "the person's request")]
    reason: String,
    /// Who orders it, on a cluster without sign-in
    #[arg(long, actor_or_user = "")]
    actor: String,
    /// Does not ask for confirmation
    #[arg(long)]
    yes: bool,
    /// Only shows what would follow
    #[arg(long, conflicts_with = "yes")]
    dry_run: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Action {
    Restrict,
    Lift,
    Erase,
}

pub(crate) async fn run(command: PersonCommand, remote: &Remote) -> anyhow::Result<()> {
    let (client, format) = (remote.linearizable_client()?, remote.format);
    let (request, action, verb) = match command {
        PersonCommand::Reveal { key } => return identity::reveal(&client, &key, format).await,
        PersonCommand::Set(args) => return identity::set(&client, args, format).await,
        PersonCommand::Change(change) => return life_change::run(&client, change, format).await,
        PersonCommand::Reinstate { key, why } => {
            return identity::reinstate(&client, &key, &why, format).await;
        }
        PersonCommand::Export { key, out } => {
            return person_export::run(&client, &key, out.as_deref(), format).await;
        }
        PersonCommand::Erasures { out } => {
            return list_erasures(&client, out.as_deref(), format).await;
        }
        PersonCommand::Restrict { request, lift: true } => {
            (request, Action::Lift, "no longer restricted")
        }
        PersonCommand::Restrict { request, lift: false } => {
            (request, Action::Restrict, "restricted")
        }
        PersonCommand::Erase(request) => (request, Action::Erase, "erased"),
    };
    if !(request.yes || request.dry_run || action == Action::Lift) {
        print_receipt(&send(&client, &request, action, true).await?, verb, format);
        confirm()?;
    }
    print_receipt(&send(&client, &request, action, request.dry_run).await?, verb, format);
    Ok(())
}

async fn send(
    client: &Client,
    request: &RequestArgs,
    action: Action,
    dry_run: bool,
) -> Result<PersonReceipt, ClientError> {
    let call = client.call_within(WITHIN, |channel| {
        let RequestArgs { key: resident_key, reason, actor, .. } = request.clone();
        async move {
            let (mut privacy, lift) = (privacy_client(channel), action == Action::Lift);
            let receipt = if action == Action::Erase {
                privacy.erase(ErasePersonRequest { resident_key, reason, actor, dry_run }).await
            } else {
                privacy
                    .restrict(RestrictPersonRequest { resident_key, reason, actor, lift, dry_run })
                    .await
            };
            Ok(receipt?.into_inner())
        }
    });
    call.await
}

fn print_receipt(receipt: &PersonReceipt, verb: &str, format: Format) {
    let PersonReceipt { resident_key: key, log_index, consequences, lines } = receipt;
    let headings = ["table", "rows", "outcome", "until", "why"];
    let rows = lines.iter().map(|it| {
        vec![json!(it.table), json!(it.rows), json!(it.outcome), json!(it.until), json!(it.why)]
    });
    if format == Format::Json {
        let lines: Value =
            rows.map(|row| headings.into_iter().zip(row).collect::<Value>()).collect();
        let receipt = json!({ "resident_key": key, "log_index": log_index, "consequences": consequences, "lines": lines });
        return println!("{receipt}");
    }
    let title = match log_index {
        0 => format!("If {key} is {verb}:"),
        index => format!("{key} is {verb} (log entry {index})."),
    };
    for text in std::iter::once(title).chain(consequences.iter().map(|it| format!("- {it}"))) {
        if matches!(format, Format::Csv | Format::RawCsv) {
            eprintln!("{}", on_a_line(&text));
        } else {
            println!("{}", on_a_line(&text));
        }
    }
    if !lines.is_empty() {
        print_rows(format, &headings, &rows.collect::<Vec<_>>());
    }
}

/// A person in a saved list of erasures, which is a JSON array.
#[derive(Serialize, Deserialize)]
struct Listed {
    resident_key: String,
    actor: String,
    reason: String,
    erased_us: i64,
}

async fn list_erasures(client: &Client, out: Option<&Path>, format: Format) -> anyhow::Result<()> {
    let (all, _) = paging::collect(client, 0, 1_000, |channel, behind, limit| async move {
        let request = ListErasuresRequest { limit, behind };
        let page = privacy_client(channel).list_erasures(request).await?.into_inner();
        let listed = |ErasedPerson { resident_key, actor, reason, erased_us }| Listed {
            resident_key,
            actor,
            reason,
            erased_us,
        };
        Ok((page.people.into_iter().map(listed).collect(), page.behind, page.left_out))
    })
    .await?;
    if out.is_some() || format == Format::Json {
        return person_export::write(out, &(serde_json::to_string_pretty(&all)? + "\n"));
    }
    print_table!(format, for it in all.iter() => {
        resident_key, erased: time_text(it.erased_us), actor, reason,
    });
    Ok(())
}

/// A saved list, oldest first: who lived alone depends on who was erased before.
pub(crate) fn read_erasures(file: &Path) -> anyhow::Result<Vec<Erasure>> {
    let read = || {
        let mut all: Vec<Listed> = serde_json::from_slice(&std::fs::read(file)?)?;
        all.sort_by_key(|it| it.erased_us);
        let erasure = |Listed { resident_key: key, actor, reason, erased_us: time_us }| {
            registers::check_request(&key, &reason)?;
            Ok(Erasure { key, actor, reason, time_us, ..Erasure::default() })
        };
        all.into_iter().map(erasure).collect::<anyhow::Result<Vec<_>>>()
    };
    read().with_context(|| {
        format!("{} is no list from `hearth person erasures --out`", file.display())
    })
}
