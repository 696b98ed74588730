//! `hearth rules try`: a set on events of the past, from the warehouse or from a file, beside the set in
//! force. A node runs the engine on recorded events, this process on a file.

use super::rules::read;
use crate::analytics::sql::{connect, failure};
use crate::args::Remote;
use crate::ingestion::events::read_mapping;
use crate::terminal::output::{Failure, Format, print_rows, time_text};
use crate::terminal::zone;
use anyhow::Context as _;
use arrow::array::AsArray as _;
use arrow::datatypes::UInt32Type;
use cases::Linkage;
use clap::Args;
use formats::{Mapping, Reader};
use rules::{Comparison, Found, Rules, Trial};
use schema::{Event, Kinds, civil};
use serde_json::{Value, json};
use std::fmt::Display;
use std::path::{Path, PathBuf};

#[derive(Debug, Args)]
pub(crate) struct TryArgs {
    /// The new set; without one only the set in force is tried
    file: Option<PathBuf>,
    /// Events received from this time on, such as 2026-11-01 or 2026-11-01T06:00:00Z
    #[arg(long)]
    from: Option<String>,
    /// Events received before this time; by default now
    #[arg(long)]
    to: Option<String>,
    /// Hours before --from whose events build baselines and fill windows, but are not compared
    #[arg(long, default_value_t = 48)]
    warm_up_h: u32,
    /// Seconds without recurrence after which an alert counts as handled, so that the next one counts as new
    #[arg(long, default_value_t = 3_600)]
    handled_s: u32,
    /// Uses a sensor file's events instead, treated as one home; needs --mapping. Tests FILE or the built-in set,
    /// without a cluster
    #[arg(long)]
    replay: Option<PathBuf>,
    /// The mapping for the sensor file: a file or a built-in name
    #[arg(long)]
    mapping: Option<String>,
}

pub(crate) async fn run(args: TryArgs, remote: &Remote) -> anyhow::Result<()> {
    let handled_us = i64::from(args.handled_s) * 1_000_000;
    if args.replay.is_none() {
        zone::remember(&remote.client()?);
    }
    let (from_us, to_us) = stretch(&args, replica::clock::now_us())?;
    let new = args.file.as_deref().map(read).transpose()?;
    if let Some(file) = &args.replay {
        let rules = new.unwrap_or_default();
        let kinds = kinds_for(&rules, remote).await?;
        let mut trial =
            Trial::with_kinds(&rules, kinds.clone(), &schema::Zone::DEFAULT, handled_us)
                .linked(Linkage::default().same_hazard);
        replay(&mut trial, file, args.mapping.as_deref(), &kinds)?;
        print_found(trial.found(), remote);
        return Ok(());
    }
    let found = recorded(&args, new.as_ref(), (from_us, to_us), remote).await?;
    match found.as_slice() {
        [in_force, new] => print_comparison(&Comparison::of(in_force, new), remote),
        [in_force] => print_found(in_force, remote),
        _ => {}
    }
    Ok(())
}

/// The event kinds that a set needs. The cluster is asked only if one of them is not built in.
async fn kinds_for(rules: &Rules, remote: &Remote) -> anyhow::Result<Kinds> {
    let check = |kinds: &Kinds| rules.check_kinds(kinds).map_err(|why| why.to_string());
    let Err(unknown) = check(&Kinds::default()) else { return Ok(Kinds::default()) };
    let kinds = crate::ingestion::kind::fetch(remote).await.context(unknown)?;
    check(&kinds).map_err(Failure::refused)?;
    Ok(kinds)
}

/// The time that is looked at. One without events would be answered with an empty list, as if the set were
/// quiet.
fn stretch(args: &TryArgs, now_us: i64) -> anyhow::Result<(i64, i64)> {
    let from_us = args.from.as_deref().map_or(Ok(0), zone::time_us)?;
    let to_us = args.to.as_deref().map_or(Ok(now_us), zone::time_us)?;
    if from_us >= now_us {
        let said = "--from lies in the future: name a time of which events are recorded";
        return Err(Failure::usage(said).into());
    }
    if to_us <= from_us {
        return Err(Failure::usage("--to must be later than --from").into());
    }
    Ok((from_us, to_us))
}

/// A file's events as they would have come in had they been sent at once.
fn replay(
    trial: &mut Trial,
    file: &Path,
    mapping: Option<&str>,
    kinds: &Kinds,
) -> anyhow::Result<()> {
    let Some(mapping) = mapping else {
        return Err(Failure::usage("--replay needs --mapping").into());
    };
    let mapping = read_mapping(mapping)?;
    let mut events = events_of(file, &mapping, kinds)?;
    events.sort_by(|one, other| {
        (one.event_time_us, &one.event_id).cmp(&(other.event_time_us, &other.event_id))
    });
    move_on(&mut events);
    register(trial, "household", &[("household_id", "home"), ("dwelling_id", "home")])?;
    register(trial, "resident", &[("resident_key", "resident"), ("household_id", "home")])?;
    let mut devices: Vec<(&str, &str)> =
        events.iter().map(|event| (event.device_id.as_str(), event.kind.as_str())).collect();
    devices.sort_unstable();
    devices.dedup_by_key(|(device, _)| *device);
    // A recording of sensors that speak only when something happens misses none of them.
    let beats = |device: &str| {
        events.iter().any(|event| event.device_id == device && event.kind == "heartbeat")
    };
    for (device, kind) in devices {
        let kind = if beats(device) { kind } else { "" };
        let cells = [("device_id", device), ("dwelling_id", "home"), ("kind", kind)];
        let known = if kind.is_empty() { &cells[..2] } else { &cells[..] };
        register(trial, "device", known)?;
    }
    for event in &events {
        trial.see(event, event.event_time_us);
    }
    Ok(())
}

/// What a door would take of a file, with values in the units that rules go by. A file that speaks against its
/// mapping is refused: a set would look quiet on it.
fn events_of(file: &Path, mapping: &Mapping, kinds: &Kinds) -> anyhow::Result<Vec<Event>> {
    let refused = |said: &dyn Display| Failure::refused(format!("{}: {said}", file.display()));
    let mut reader = Reader::open(file, mapping).map_err(|error| refused(&error))?;
    let now_us = replica::clock::now_us();
    let settled = |mut event: Event| event.settle(now_us, kinds).is_ok().then_some(event);
    let events = reader.by_ref().filter_map(|outcome| outcome.ok().and_then(settled)).collect();
    match reader.seen().refusal() {
        Some(reason) => Err(refused(&reason).into()),
        None => Ok(events),
    }
}

/// The engine's timers count from 2020. An older file is moved on by whole weeks, so that hours and
/// weekdays stay.
fn move_on(events: &mut [Event]) {
    const WEEK_US: i64 = 7 * 86_400_000_000;
    /// 2024-01-01.
    const BEGIN_US: i64 = 1_704_067_200_000_000;
    let Some(first_us) = events.first().map(|event| event.event_time_us) else { return };
    let weeks = (BEGIN_US - first_us).max(0).div_euclid(WEEK_US) + 1;
    if first_us >= BEGIN_US {
        return;
    }
    for event in events {
        event.event_time_us += weeks * WEEK_US;
    }
    eprintln!("the file is from before 2024: all times are moved on by {weeks} weeks");
}

fn register(trial: &mut Trial, table: &str, cells: &[(&str, &str)]) -> anyhow::Result<()> {
    let Some(table) = civil::table(table) else { return Ok(()) };
    let row = table.row(cells).context("a column of the register is unknown")?;
    Ok(trial.register(table, &row)?)
}

/// What the set in force, and then the new one, would have raised on recorded events.
async fn recorded(
    args: &TryArgs,
    new: Option<&Rules>,
    (from_us, to_us): (i64, i64),
    remote: &Remote,
) -> anyhow::Result<Vec<Vec<Found>>> {
    let mut flight = connect(remote).await?;
    flight.wait_for(remote.client()?.applied_index().await?);
    let request = json!({
        "rules": new.map(Rules::to_text),
        "from_us": from_us - i64::from(args.warm_up_h) * 3_600_000_000,
        "to_us": to_us,
        "handled_s": args.handled_s,
    });
    let answered = flight.try_rules(&request.to_string()).await.map_err(|error| failure(&error))?;
    let mut by_set = vec![Vec::new(); 1 + usize::from(new.is_some())];
    for batch in &answered.batches {
        let sets = batch.column(0).as_primitive::<UInt32Type>().values();
        for (set, alert) in sets.iter().zip(batch.column(1).as_string::<i32>().iter().flatten()) {
            let found: Found = serde_json::from_str(alert)?;
            if found.raised_us >= from_us {
                by_set[*set as usize].push(found);
            }
        }
    }
    Ok(by_set)
}

const HEADINGS: [&str; 9] =
    ["raised", "kind", "place", "severity", "level", "over", "evidence", "reason", "opens"];

fn cells(found: &Found) -> Vec<Value> {
    let over = if found.was_wrong { json!("corrected") } else { time_text(found.over_us) };
    vec![
        time_text(found.raised_us),
        json!(found.alert),
        json!(found.place),
        json!(found.severity.as_str()),
        json!(found.level),
        over,
        json!(found.evidence.join(" ")),
        json!(found.reason),
        json!(found.opens.as_str()),
    ]
}

fn print_found(found: &[Found], remote: &Remote) {
    print_rows(remote.format, &HEADINGS, &found.iter().map(cells).collect::<Vec<_>>());
}

fn print_comparison(comparison: &Comparison, remote: &Remote) {
    let changes = [("added", &comparison.added), ("missing", &comparison.missing)];
    let headings: Vec<&str> = std::iter::once("change").chain(HEADINGS).collect();
    let listed: Vec<Vec<Value>> = changes
        .into_iter()
        .flat_map(|(change, all)| all.iter().map(move |found| (change, found)))
        .map(|(change, found)| std::iter::once(json!(change)).chain(cells(found)).collect())
        .collect();
    let kinds: Vec<Vec<Value>> = comparison
        .kinds
        .iter()
        .map(|(kind, (old, new))| vec![json!(kind), json!(old), json!(new)])
        .collect();
    let counted = ["kind", "in_force", "new"];
    if remote.format == Format::Table {
        print_rows(remote.format, &counted, &kinds);
        println!();
        print_rows(remote.format, &headings, &listed);
        return;
    }
    // One list, so that a program can read it: the counts are those of its rows and of what stayed.
    let all: Vec<Vec<Value>> = kinds
        .into_iter()
        .map(|row| {
            let said = format!("{} in force, {} new", row[1], row[2]);
            let mut cells = vec![Value::Null; headings.len()];
            (cells[0], cells[2], cells[8]) = (json!("count"), row[0].clone(), json!(said));
            cells
        })
        .chain(listed)
        .collect();
    print_rows(remote.format, &headings, &all);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_speaks_against_its_mapping_is_no_quiet_one() {
        let mapping = "format = 'delimited'\nsource = 's'\n[[event]]\ndevice_id = 'd'\nkind = 'door'\n\
            when = { column = 2, is = 'ON' }\nevent_time = { column = 1, format = 'unix_s' }\n";
        let mapping = Mapping::parse(mapping).unwrap();
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("a.csv");
        let read = |text: &str| {
            std::fs::write(&file, text).unwrap();
            events_of(&file, &mapping, &Kinds::default())
        };
        assert_eq!(read("1700000000,ON\n1700000001,OFF\n").unwrap().len(), 1);
        let said = read("1700000000;ON\n").unwrap_err().to_string();
        assert!(said.contains("a.csv: 1 row: 0 events"), "{said}");
        assert!(said.contains("write delimiter = \";\""), "{said}");
    }

    #[test]
    fn a_stretch_of_time_without_events_is_refused() {
        let now_us = zone::time_us("2026-11-10").unwrap();
        let said = |from: Option<&str>, to: Option<&str>| {
            let args = TryArgs {
                file: None,
                from: from.map(str::to_owned),
                to: to.map(str::to_owned),
                warm_up_h: 48,
                handled_s: 3_600,
                replay: None,
                mapping: None,
            };
            stretch(&args, now_us).map_err(|error| error.to_string())
        };
        assert_eq!(said(None, None), Ok((0, now_us)));
        assert!(said(Some("2026-11-01"), Some("2026-11-02")).is_ok());
        assert!(said(Some("2026-11-02"), Some("2026-11-01")).unwrap_err().contains("--to"));
        assert!(said(Some("2026-11-11"), None).unwrap_err().contains("future"));
    }
}
