//! `hearth audit who-saw`.

use crate::args::Remote;
use crate::terminal::output::print_rows;
use crate::terminal::paging;
use clap::Args;
use client::access_client;
use proto::hearth::ReadAccessLogRequest;
use schema::utc;
use serde_json::json;

#[derive(Debug, Args)]
pub(crate) struct WhoSawArgs {
    /// The resident; without one everything that --by saw and did
    #[arg(required_unless_present = "by")]
    resident: Option<String>,
    /// Only what this account did
    #[arg(long)]
    by: Option<String>,
    /// Entries at most, the newest first; 0 for all
    #[arg(long, default_value_t = 100)]
    limit: u32,
}

pub(crate) async fn run(args: WhoSawArgs, remote: &Remote) -> anyhow::Result<()> {
    let request = ReadAccessLogRequest {
        resident_key: args.resident.unwrap_or_default(),
        name: args.by.unwrap_or_default(),
        ..ReadAccessLogRequest::default()
    };
    let client = remote.client()?;
    let (entries, left_out) =
        paging::collect(&client, args.limit, 1_000, |channel, behind, limit| {
            let request = ReadAccessLogRequest { limit, behind, ..request.clone() };
            async move {
                let page = access_client(channel).read_access_log(request).await?.into_inner();
                Ok((page.entries, page.behind, page.left_out))
            }
        })
        .await?;
    let headings = ["at", "who", "role", "purpose", "from", "action", "object", "people", "reason"];
    let rows = entries.iter().map(|entry| {
        vec![
            json!(utc::text(entry.at_us)),
            json!(entry.name),
            json!(entry.role),
            json!(entry.purpose),
            json!(entry.came_from),
            json!(entry.action),
            json!(entry.object),
            json!(entry.people),
            json!(entry.reason),
        ]
    });
    print_rows(remote.format, &headings, &rows.collect::<Vec<_>>());
    paging::say_left_out(left_out);
    Ok(())
}
