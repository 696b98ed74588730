//! `hearth source`: connects device platforms and brokers, and shows how every source fares.

use crate::alerts::protection::Confirmation;
use crate::args::Remote;
use crate::terminal::output::{Format, print_table};
use anyhow::Context as _;
use clap::{Args, Subcommand};
use client::rpc;
use proto::hearth::{
    ListSourcesRequest, MessagePreview, PreviewMessageRequest, RemoveSourceRequest,
    SetSourceRequest, SourceDetail, SourceRequest, SourceSettings, SourceStatus,
};
use serde_json::json;
use std::path::{Path, PathBuf};
use tonic::Status;

#[derive(Debug, Subcommand)]
pub(crate) enum SourceCommand {
    /// Connects a sender on all nodes, without a restart
    Add(Connection),
    /// Changes a source, and keeps whatever is not given
    Update(Connection),
    /// Disconnects a source that was added
    Remove {
        name: String,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Lists the sources with their states and counts
    List,
    /// Shows a source's settings, its partitions, and the last messages that were not understood
    Show { name: String },
    /// Shows the events and the cases that a message would make, and stores nothing
    Try {
        /// A source; or give --profile or --mapping
        #[arg(required_unless_present_any = ["profile", "mapping"])]
        name: Option<String>,
        #[command(flatten)]
        reading: Reading,
        /// The message's MQTT topic
        #[arg(long)]
        topic: Option<String>,
        /// The message; by default it is read from standard input
        #[arg(long)]
        message: Option<String>,
    },
    /// Lists the shipped profiles, or prints one as a mapping file
    Profile { name: Option<String> },
}

#[derive(Debug, Args)]
pub(crate) struct Reading {
    /// A shipped profile, such as onenet or zigbee2mqtt
    #[arg(long, conflicts_with = "mapping")]
    profile: Option<String>,
    /// A mapping file of your own
    #[arg(long, value_name = "FILE")]
    mapping: Option<PathBuf>,
    /// What a property of the product means, such as gas_state=gas.alarm; repeat it for each
    #[arg(long = "property", value_name = "NAME=KIND")]
    properties: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Connection {
    name: String,
    #[command(flatten)]
    reading: Reading,
    /// Reads from this MQTT broker; without a broker, the source is an HTTP address
    #[arg(long, value_name = "HOST:PORT", conflicts_with = "kafka")]
    mqtt: Option<String>,
    /// Reads from these Kafka brokers, joined by commas
    #[arg(long, value_name = "HOST:PORT")]
    kafka: Option<String>,
    /// A topic or filter, in place of the profile's; repeat it for each
    #[arg(long = "topic", value_name = "TOPIC")]
    topics: Vec<String>,
    /// The platform's token, which is otherwise made up, or the broker's user:password
    #[arg(long, env = "HEARTH_SOURCE_SECRET", hide_env_values = true)]
    secret: Option<String>,
    /// Connects to the broker by TLS, and trusts this authority
    #[arg(long, value_name = "FILE")]
    broker_ca: Option<PathBuf>,
    /// A limit or a setting of the transport, such as rate_per_s=500; repeat it for each
    #[arg(long = "option", value_name = "KEY=VALUE")]
    options: Vec<String>,
    #[command(flatten)]
    confirmation: Confirmation,
}

impl Reading {
    fn settings(self) -> anyhow::Result<SourceSettings> {
        let (profile, mapping) =
            (self.profile.unwrap_or_default(), text_of(self.mapping.as_deref())?);
        Ok(SourceSettings {
            profile,
            mapping,
            properties: self.properties,
            ..SourceSettings::default()
        })
    }
}

fn text_of(file: Option<&Path>) -> Result<String, Status> {
    let Some(file) = file else { return Ok(String::new()) };
    let text = formats::read_text(file, None)
        .map_err(|error| error.to_string())
        .and_then(|it| if it.is_empty() { Err("it is empty".to_owned()) } else { Ok(it) });
    text.map_err(|why| Status::invalid_argument(format!("{}: {why}", file.display())))
}

pub(crate) async fn run(command: SourceCommand, remote: &Remote) -> anyhow::Result<()> {
    let (client, format) = (remote.client()?, remote.format);
    match command {
        SourceCommand::Add(connection) => set(connection, false, remote).await?,
        SourceCommand::Update(connection) => set(connection, true, remote).await?,
        SourceCommand::Remove { name, confirmation } => {
            let (client, name) = (&client, &name);
            let send = |accept_uncovered: bool| async move {
                let request = RemoveSourceRequest {
                    name: name.clone(),
                    ask_first: !accept_uncovered,
                    accept_uncovered,
                };
                rpc!(client, sources_client.remove(request)).await
            };
            print_sources(&confirmation.change(send, |it| &it.uncovered).await?.sources, format);
        }
        SourceCommand::List => print_sources(
            &rpc!(client, sources_client.list(ListSourcesRequest {})).await?.sources,
            format,
        ),
        SourceCommand::Show { name } => {
            let request = SourceRequest { name };
            print_detail(rpc!(client, sources_client.get(request)).await?, format);
        }
        SourceCommand::Try { name, reading, topic, message } => {
            let request = PreviewMessageRequest {
                name: name.unwrap_or_default(),
                settings: Some(reading.settings()?),
                topic: topic.unwrap_or_default(),
                message: message
                    .map_or_else(|| std::io::read_to_string(std::io::stdin()), Ok)
                    .context("standard input")?,
            };
            let preview = rpc!(client, sources_client.preview(request)).await?;
            print_preview(&preview, format);
            if !preview.problems.is_empty() {
                return Err(Status::invalid_argument(format!(
                    "not understood: {}",
                    preview.problems.join("; ")
                ))
                .into());
            }
        }
        SourceCommand::Profile { name: Some(name) } => {
            print!("{}", formats::profiles::text(&name).map_err(Status::not_found)?);
        }
        SourceCommand::Profile { name: None } => {
            print_table!(format, for it in formats::profiles::senders() => {
                profile: it.0, sender: it.1.title, transports: it.1.transports.join(" "),
            });
        }
    }
    Ok(())
}

async fn set(connection: Connection, update: bool, remote: &Remote) -> anyhow::Result<()> {
    let Connection { name, reading, mqtt, kafka, topics, secret, broker_ca, options, confirmation } =
        connection;
    let broker =
        mqtt.map(|it| ("mqtt".to_owned(), it)).or_else(|| kafka.map(|it| ("kafka".to_owned(), it)));
    let ((transport, address), ca) = (broker.unwrap_or_default(), text_of(broker_ca.as_deref())?);
    let settings =
        Some(SourceSettings { transport, address, topics, options, ca, ..reading.settings()? });
    let (client, secret) = (&remote.client()?, secret.unwrap_or_default());
    let request =
        &SetSourceRequest { name, settings, secret, update, ..SetSourceRequest::default() };
    let send = |accept_uncovered: bool| async move {
        let request =
            SetSourceRequest { ask_first: !accept_uncovered, accept_uncovered, ..request.clone() };
        rpc!(client, sources_client.set(request)).await
    };
    let set = confirmation.change(send, |it| &it.uncovered).await?;
    if !set.path.is_empty() {
        print_table!(remote.format, set => { name: request.name, path, secret, });
        eprintln!(
            "Give the platform this path at the HTTP port of any node. The secret is not shown again."
        );
        return Ok(());
    }
    // A broker keeps nothing for a source until it has subscribed, so the command waits for that.
    let mut found = Vec::new();
    for _ in 0..80 {
        found = rpc!(client, sources_client.list(ListSourcesRequest {})).await?.sources;
        found.retain(|it| it.name == request.name);
        if found.iter().all(|it| it.state != "waiting") {
            break;
        }
        tokio::time::sleep(std::time::Duration::from_millis(250)).await;
    }
    print_sources(&found, remote.format);
    Ok(())
}

fn print_sources(sources: &[SourceStatus], format: Format) {
    if format == Format::Json {
        return println!(
            "{}",
            sources.iter().map(proto::json::source).collect::<serde_json::Value>()
        );
    }
    print_table!(format, for it in sources.iter() => {
        name, transport, state, received, stored, duplicates, not_understood, wrong_signatures, over_limit, lag_ms, error,
    });
}

fn print_detail(SourceDetail { status, settings, letters }: SourceDetail, format: Format) {
    let SourceSettings { profile, mapping, properties, address, topics, options, .. } =
        settings.unwrap_or_default();
    let status = status.unwrap_or_default();
    let message = |it: &proto::hearth::DeadLetter| {
        if it.hidden.iter().any(|field| field == "payload") {
            "(hidden from this role)".to_owned()
        } else {
            it.payload.clone()
        }
    };
    if format == Format::Json {
        let mut all = proto::json::source(&status);
        all["settings"] = json!({
            "profile": profile, "mapping": mapping, "properties": properties, "address": address, "topics": topics, "options": options,
        });
        all["letters"] = letters.iter().map(|it| json!({ "last_us": it.last_us, "topic": it.source, "reason": it.reason, "message": message(it) })).collect();
        return println!("{all}");
    }
    print_sources(std::slice::from_ref(&status), format);
    if format != Format::Table {
        return;
    }
    let last = (status.last_received_us > 0).then(|| schema::utc::text(status.last_received_us));
    let lines = [
        ("last received", Vec::from_iter(last)),
        ("profile", vec![profile]),
        ("broker", vec![address]),
        ("topic", topics),
        ("property", properties),
        ("option", options),
    ];
    for (name, values) in lines {
        values.iter().filter(|it| !it.is_empty()).for_each(|it| println!("{name}: {it}"));
    }
    if !status.partitions.is_empty() {
        println!();
        print_table!(format, for it in status.partitions.iter() => { topic, partition, next_offset, lag, });
    }
    if !letters.is_empty() {
        println!("\nNot understood:");
        print_table!(format, for it in letters.iter() => { times, topic: it.source, reason, message: message(it), });
    }
}

fn print_preview(MessagePreview { events, cases, problems }: &MessagePreview, format: Format) {
    if format == Format::Json {
        let events: Vec<_> = events.iter().map(|it| json!({
            "device_id": it.device_id, "kind": it.kind, "value": it.value, "unit": it.unit, "event_time_us": it.event_time_us,
            "is_registered": it.is_registered, "is_self_test": it.is_self_test, "has_position": it.has_position,
        })).collect();
        let cases: Vec<_> = cases.iter().map(|it| json!({ "kind": it.kind, "severity": it.severity, "after_s": it.after_s, "reason": it.reason })).collect();
        return println!("{}", json!({ "events": events, "cases": cases, "problems": problems }));
    }
    print_table!(format, for it in events.iter() => {
        device_id, kind, value, unit, time: schema::utc::text(it.event_time_us), is_registered, is_self_test, has_position,
    });
    match format {
        Format::Table if cases.is_empty() => println!("\nIt opens no case."),
        Format::Table => {
            println!();
            print_table!(format, for it in cases.iter() => { case: it.kind, severity, after_s, reason, });
        }
        _ => {}
    }
}
