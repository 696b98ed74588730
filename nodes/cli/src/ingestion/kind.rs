//! `hearth kind`: event kinds and the retention of raw samples.

use crate::args::Remote;
use crate::ignored_options::ActorOption as _;
use crate::terminal::output::print_table;
use anyhow::Context as _;
use clap::Subcommand;
use client::rpc;
use proto::hearth::{
    DeclareKindRequest, DeclareKindsRequest, EventKind, KindList, ListKindsRequest,
    RetireKindRequest, SetSampleRetentionRequest,
};
use schema::{DeclaredKind, Kinds, Subject};
use serde::Deserialize;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

#[derive(Debug, Subcommand)]
pub(crate) enum KindCommand {
    /// Adds a kind of event, such as spo2, changes the range of a declared one, or brings back a retired one
    Declare {
        name: String,
        /// The unit of its values; it cannot change later
        #[arg(long, required_unless_present = "field")]
        unit: Option<String>,
        /// Events with a smaller value are rejected
        #[arg(long, allow_negative_numbers = true, required_unless_present = "field")]
        min: Option<f64>,
        /// Events with a larger value are rejected
        #[arg(long, allow_negative_numbers = true, required_unless_present = "field")]
        max: Option<f64>,
        /// Its events are records with this field: NAME:number, NAME:text, or NAME:resident or NAME:site:TABLE for a key; repeatable
        #[arg(long, conflicts_with_all = ["unit", "min", "max", "body"])]
        field: Vec<String>,
        /// Its readings belong to the device's wearer, not to the home; this cannot be undone
        #[arg(long)]
        body: bool,
        /// Who declares it
        #[arg(long, actor_or_user = "operator")]
        actor: String,
    },
    /// Declares all kinds of a TOML file at once
    Push {
        /// A `[[kind]]` for each, with `name` and either `unit`, `min`, `max` and `body`, or `fields`
        file: PathBuf,
        /// Who declares them
        #[arg(long, actor_or_user = "operator")]
        actor: String,
    },
    /// Refuses further events of a declared kind that no view or rule reads; its history stays
    Retire { name: String },
    /// Lists the event kinds of the cluster
    List,
    /// Shows or sets which raw samples of acceleration are kept, and for how long
    Retention {
        /// From 1s to 30d, such as 6h; it is 1d at first, and older samples are deleted at once
        #[arg(value_parser = parse_seconds)]
        duration: Option<u32>,
        /// From now on, `all` records every packet. `impacts` records one event a minute and the samples around
        /// suspected impacts, and is the default of new clusters
        #[arg(long, value_parser = ["all", "impacts"])]
        keep: Option<String>,
    },
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct KindsFile {
    kind: Vec<FileKind>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FileKind {
    name: String,
    #[serde(default)]
    unit: String,
    min: Option<f64>,
    max: Option<f64>,
    #[serde(default)]
    body: bool,
    #[serde(default)]
    fields: Vec<String>,
}

fn read(file: &Path, actor: &str) -> anyhow::Result<DeclareKindsRequest> {
    let unreadable = || format!("{} cannot be read", file.display());
    let text = formats::read_text(file, None).with_context(unreadable)?;
    let listed: KindsFile = toml::from_str(&text).with_context(unreadable)?;
    let mut kinds = Vec::new();
    for FileKind { name, unit, min, max, body, fields } in listed.kind {
        let has_range = min.is_some() && max.is_some();
        anyhow::ensure!(
            has_range || !fields.is_empty(),
            "kind {name} needs min and max, or fields"
        );
        let (min, max, actor) = (min.unwrap_or(0.0), max.unwrap_or(0.0), actor.to_owned());
        kinds.push(DeclareKindRequest { name, unit, min, max, actor, body, fields });
    }
    Ok(DeclareKindsRequest { kinds })
}

pub(crate) async fn run(command: KindCommand, remote: &Remote) -> anyhow::Result<()> {
    let client = remote.client()?;
    match command {
        KindCommand::Declare { name, unit, min, max, field, body, actor } => {
            let (unit, min, max) =
                (unit.unwrap_or_default(), min.unwrap_or(0.0), max.unwrap_or(0.0));
            let request = DeclareKindRequest { name, unit, min, max, actor, body, fields: field };
            let declared = rpc!(client, kinds_client.declare(request));
            let mut kinds = declared.await?.kinds;
            kinds.retain(|kind| kind.name == request.name);
            print_kinds(&kinds, remote);
        }
        KindCommand::Push { file, actor } => {
            let request = read(&file, &actor)?;
            let declared = rpc!(client, kinds_client.declare_many(request));
            let mut kinds = declared.await?.kinds;
            let names: BTreeSet<_> = request.kinds.iter().map(|kind| &kind.name).collect();
            kinds.retain(|kind| names.contains(&kind.name));
            print_kinds(&kinds, remote);
        }
        KindCommand::Retire { name } => {
            let request = RetireKindRequest { name };
            let retired = rpc!(client, kinds_client.retire(request));
            let mut kinds = retired.await?.kinds;
            kinds.retain(|kind| kind.name == request.name);
            print_kinds(&kinds, remote);
        }
        KindCommand::List => print_kinds(&list(remote).await?.kinds, remote),
        KindCommand::Retention { duration, keep } => {
            if duration.is_some() || keep.is_some() {
                let (seconds, summarize) = (duration.unwrap_or(0), keep.map(|it| it == "impacts"));
                let request = SetSampleRetentionRequest { seconds, summarize };
                let set = rpc!(client, kinds_client.set_sample_retention(request));
                set.await?;
            }
            let listed = list(remote).await?;
            print_table!(remote.format, listed => {
                sample_retention_s,
                keep: if listed.summarizes_samples { "impacts" } else { "all" },
            });
        }
    }
    Ok(())
}

async fn list(remote: &Remote) -> anyhow::Result<KindList> {
    let client = remote.client()?;
    let listed = rpc!(client, kinds_client.list(ListKindsRequest::default()));
    Ok(listed.await?)
}

/// The kinds that the cluster accepts.
pub(crate) async fn fetch(remote: &Remote) -> anyhow::Result<Kinds> {
    let mut kinds = Kinds::default();
    for EventKind { name, unit, min, max, declared_by: actor, about, fields, .. } in
        list(remote).await?.kinds.into_iter().filter(|kind| !kind.retired)
    {
        if !fields.is_empty() {
            let fields = fields.iter().filter_map(|it| it.parse().ok()).collect();
            kinds.declare_record(DeclaredKind { name, unit, min, max, actor }, fields)?;
        } else if !actor.is_empty() {
            kinds.declare(DeclaredKind { name: name.clone(), unit, min, max, actor })?;
            if about == Subject::Body.as_str() {
                kinds.mark_body(&name);
            }
        }
    }
    Ok(kinds)
}

fn print_kinds(kinds: &[EventKind], remote: &Remote) {
    print_table!(remote.format, for kind in kinds.iter() => {
        kind: kind.name,
        unit: if kind.fields.is_empty() { kind.unit.clone() } else { kind.fields.join(" ") },
        min, max, declared_by, about, retired,
    });
}

fn parse_seconds(text: &str) -> Result<u32, &'static str> {
    let in_unit = |(suffix, seconds): (char, u32)| {
        text.strip_suffix(suffix)?.parse::<u32>().ok()?.checked_mul(seconds)
    };
    let mut units = [('s', 1), ('m', 60), ('h', 3_600), ('d', 86_400)].into_iter();
    units.find_map(in_unit).ok_or("write a whole number with s, m, h or d, such as 6h")
}
