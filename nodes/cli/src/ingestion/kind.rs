//! `hearth kind`: event kinds and the retention of raw samples.

use crate::args::Remote;
use crate::ignored_options::ActorOption as _;
use crate::terminal::output::print_table;
use clap::Subcommand;
use client::rpc;
use proto::hearth::{
    DeclareKindRequest, EventKind, KindList, ListKindsRequest, SetSampleRetentionRequest,
};
use schema::{DeclaredKind, Kinds, Subject};

#[derive(Debug, Subcommand)]
pub(crate) enum KindCommand {
    /// Adds a kind of event, such as spo2, or changes the range of a declared one
    Declare {
        name: String,
        /// The unit of its values; it cannot change later
        #[arg(long)]
        unit: String,
        /// Events with a smaller value are rejected
        #[arg(long, allow_negative_numbers = true)]
        min: f64,
        /// Events with a larger value are rejected
        #[arg(long, allow_negative_numbers = true)]
        max: f64,
        /// Its readings belong to the device's wearer, not to the home; this cannot be undone
        #[arg(long)]
        body: bool,
        /// Who declares it
        #[arg(long, actor_or_user = "operator")]
        actor: String,
    },
    /// Lists the event kinds that the cluster accepts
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

pub(crate) async fn run(command: KindCommand, remote: &Remote) -> anyhow::Result<()> {
    let client = remote.client()?;
    match command {
        KindCommand::Declare { name, unit, min, max, body, actor } => {
            let request = DeclareKindRequest { name, unit, min, max, actor, body };
            let declared = rpc!(client, kinds_client.declare(request));
            let mut kinds = declared.await?.kinds;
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
    let listed = rpc!(client, kinds_client.list(ListKindsRequest {}));
    Ok(listed.await?)
}

/// The kinds of the cluster.
pub(crate) async fn fetch(remote: &Remote) -> anyhow::Result<Kinds> {
    let mut kinds = Kinds::default();
    for EventKind { name, unit, min, max, declared_by: actor, about } in list(remote).await?.kinds {
        if !actor.is_empty() {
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
        kind: kind.name, unit, min, max, declared_by, about,
    });
}

fn parse_seconds(text: &str) -> Result<u32, &'static str> {
    let in_unit = |(suffix, seconds): (char, u32)| {
        text.strip_suffix(suffix)?.parse::<u32>().ok()?.checked_mul(seconds)
    };
    let mut units = [('s', 1), ('m', 60), ('h', 3_600), ('d', 86_400)].into_iter();
    units.find_map(in_unit).ok_or("write a whole number with s, m, h or d, such as 6h")
}
