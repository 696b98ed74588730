//! `hearth person hospital`, `return`, `move`, `leave` and `death`.

use crate::terminal::harmless::on_a_line;
use crate::terminal::output::{Format, print_table};
use clap::{Args, Subcommand};
use client::{Client, rpc};
use proto::hearth::RecordChangeRequest;

#[derive(Debug, Args)]
pub(crate) struct Who {
    /// The resident's key
    key: String,
    /// Shows the housemates and what would become of each device, and changes nothing
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Departure {
    /// The key of a housemate who goes too; may be repeated
    #[arg(long, value_name = "KEY")]
    with: Vec<String>,
    /// Confirms that the housemates and devices that are not named stay
    #[arg(long)]
    rest_stays: bool,
    /// For the receipt
    #[arg(long, default_value = "")]
    note: String,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ChangeCommand {
    /// Records that a resident is in hospital. Their visits and tasks wait, and so does the watch for inactivity
    Hospital {
        #[command(flatten)]
        who: Who,
        /// The key of a housemate who is there too; may be repeated
        #[arg(long, value_name = "KEY")]
        with: Vec<String>,
        /// The last day; by default after 30 days, and at most after 90
        #[arg(long, default_value = "")]
        until: String,
    },
    /// Records that a resident is back at home. After a stay in hospital, a visit follows
    Return {
        #[command(flatten)]
        who: Who,
        /// The key of a housemate who is back too; may be repeated
        #[arg(long, value_name = "KEY")]
        with: Vec<String>,
    },
    /// Records a move within the district. What the movers wear, their visits and their tasks go along
    Move {
        #[command(flatten)]
        who: Who,
        /// The new address, with its community
        #[arg(long, value_name = "ADDRESS")]
        to: String,
        /// Another device of the home that goes along; may be repeated
        #[arg(long, value_name = "DEVICE")]
        take: Vec<String>,
        /// With whom the movers live now: a code of the column `living`, such as alone
        #[arg(long, default_value = "")]
        living: String,
        #[command(flatten)]
        departure: Departure,
    },
    /// Records that a resident has moved out of the district
    Leave {
        #[command(flatten)]
        who: Who,
        #[command(flatten)]
        departure: Departure,
    },
    /// Records a death. It ends tasks, visits, absences and payments
    Death {
        #[command(flatten)]
        who: Who,
        /// The day of death; by default today
        #[arg(long, default_value = "")]
        day: String,
        /// For the receipt
        #[arg(long, default_value = "")]
        note: String,
    },
}

fn request(command: ChangeCommand) -> RecordChangeRequest {
    let about = |change: &str, Who { key, dry_run }| RecordChangeRequest {
        change: change.to_owned(),
        resident_key: key,
        check: dry_run,
        ..RecordChangeRequest::default()
    };
    let departing = |change, who, Departure { with, rest_stays, note }| RecordChangeRequest {
        housemates: with,
        rest_stays,
        note,
        ..about(change, who)
    };
    match command {
        ChangeCommand::Hospital { who, with, until } => {
            RecordChangeRequest { housemates: with, day: until, ..about("hospital", who) }
        }
        ChangeCommand::Return { who, with } => {
            RecordChangeRequest { housemates: with, ..about("return", who) }
        }
        ChangeCommand::Move { who, to, take, living, departure } => RecordChangeRequest {
            address: to,
            devices: take,
            living,
            ..departing("move", who, departure)
        },
        ChangeCommand::Leave { who, departure } => departing("leave", who, departure),
        ChangeCommand::Death { who, day, note } => {
            RecordChangeRequest { day, note, ..about("death", who) }
        }
    }
}

pub(super) async fn run(
    client: &Client,
    command: ChangeCommand,
    format: Format,
) -> anyhow::Result<()> {
    let request = request(command);
    let (change, is_check) = (request.change.clone(), request.check);
    let done = rpc!(client, people_client.record_change(request)).await?;
    let verb = if is_check { "would record" } else { "recorded" };
    eprintln!("{verb}: {change} {}", on_a_line(&done.address));
    for person in &done.staying {
        eprintln!("stays: {} {}", on_a_line(&person.resident_key), on_a_line(&person.name));
    }
    eprintln!("open tasks that it concerns: {}", done.tasks);
    if done.correction_id != 0 {
        eprintln!(
            "whoever may import lists reverts it with `hearth import undo {}`",
            done.correction_id
        );
    }
    print_table!(format, for it in done.devices.iter() => {
        device_id, kind, room, wearer_key, fate,
    });
    Ok(())
}
