//! `hearth alert silence`, `unsilence` and `silences`.

use crate::args::Remote;
use crate::ignored_options::ActorOption as _;
use crate::terminal::output::print_table;
use crate::terminal::output::{Failure, time_text};
use clap::Args;
use client::Client;
use client::rpc;
use proto::hearth::{BeginSilenceRequest, EndSilenceRequest, ListSilencesRequest, Silence};

#[derive(Debug, Args)]
pub(crate) struct SilenceArgs {
    /// The kind of place to silence
    #[arg(value_parser = ["device", "dwelling", "building", "gateway"])]
    scope: String,
    /// Its id in the register; for a gateway, the source of its events.
    key: String,
    /// The duration; the rule set limits it for hazards such as smoke and gas
    #[arg(long)]
    minutes: u32,
    /// The reason
    #[arg(long = "reason", value_name = "REASON")]
    why: String,
    /// Only these kinds of alerts. A danger, such as smoke, is silenced only if it is named here.
    #[arg(long, value_delimiter = ',')]
    kinds: Vec<String>,
    /// Marks a test: its alerts are closed as tests at the end, unless a danger is still on.
    #[arg(long)]
    test: bool,
    /// Who silences it
    #[arg(long, actor_or_user = "operator")]
    actor: String,
    /// A repeat with the same id while the silence is on changes nothing
    #[arg(long, default_value = "")]
    request_id: String,
}

#[derive(Debug, Args)]
pub(crate) struct UnsilenceArgs {
    silence_id: String,
    /// The reason
    #[arg(long = "reason", value_name = "REASON", default_value = "")]
    why: String,
    /// Who ends it
    #[arg(long, actor_or_user = "operator")]
    actor: String,
}

pub(crate) async fn begin(
    client: &Client,
    args: SilenceArgs,
    remote: &Remote,
) -> anyhow::Result<()> {
    let Some(for_s) = args.minutes.checked_mul(60) else {
        return Err(Failure::usage("--minutes is too large").into());
    };
    let mode = if args.test { "test" } else { "maintenance" };
    let request = BeginSilenceRequest {
        scope: args.scope,
        key: args.key,
        kinds: args.kinds,
        mode: mode.to_owned(),
        for_s,
        actor: args.actor,
        reason: args.why,
        request_id: args.request_id,
    };
    let silence = rpc!(client, alerts_client.begin_silence(request)).await?;
    super::casework::note_unknown(&silence.unknown_kinds);
    if silence.hazards_until_us == 0 {
        eprintln!("note: danger still notifies people; name it to silence it, as in --kinds sos");
    }
    print_silences(&[silence], remote);
    Ok(())
}

pub(crate) async fn end(
    client: &Client,
    args: UnsilenceArgs,
    remote: &Remote,
) -> anyhow::Result<()> {
    let request =
        EndSilenceRequest { silence_id: args.silence_id, actor: args.actor, reason: args.why };
    let silence = rpc!(client, alerts_client.end_silence(request)).await?;
    print_silences(&[silence], remote);
    Ok(())
}

pub(crate) async fn list(client: &Client, remote: &Remote) -> anyhow::Result<()> {
    let answer = rpc!(client, alerts_client.list_silences(ListSilencesRequest {})).await?;
    print_silences(&answer.silences, remote);
    Ok(())
}

fn print_silences(silences: &[Silence], remote: &Remote) {
    print_table!(remote.format, for silence in silences.iter() => {
        silence_id, scope, key, kinds: silence.kinds.join(", "), mode,
        from: time_text(silence.from_us), until: time_text(silence.until_us),
        hazards_until: time_text(silence.hazards_until_us), actor, reason, cases,
    });
}
