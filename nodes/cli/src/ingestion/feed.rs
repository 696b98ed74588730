//! `hearth feed`: declare department feeds, load their files, see how far they have come.

use super::feed_load::{LoadArgs, load};
use crate::args::Remote;
use crate::terminal::output::print_table;
use crate::terminal::output::time_text;
use clap::Subcommand;
use client::rpc;
use client::{Client, feeds_client};
use proto::hearth::{
    AppendRowsRequest, AppendRowsResponse, FeedStatus, ListFeedsRequest, PushFeedRequest,
};
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub(crate) enum FeedCommand {
    /// Declares a feed, or a later version of it, from a TOML file
    Push { file: PathBuf },
    /// Shows the progress of every feed.
    List,
    /// Shows the declaration and progress of one feed.
    Show { feed: String },
    /// Loads a table as an office saves it (.csv, .txt, .xlsx, .xls), or .ndjson or .parquet. A second run changes
    /// nothing
    Load(LoadArgs),
}

pub(crate) async fn run(command: FeedCommand, remote: &Remote) -> anyhow::Result<()> {
    let client = remote.client()?;
    match command {
        FeedCommand::Push { file } => {
            let request = PushFeedRequest { spec: formats::read_text(&file, None)? };
            let feed = rpc!(client, feeds_client.push(request)).await?;
            print_feeds(&[feed], remote);
        }
        FeedCommand::List => print_feeds(&listed(&client, "").await?, remote),
        FeedCommand::Show { feed } => {
            let feeds = listed(&client, &feed).await?;
            for feed in &feeds {
                println!("{}", feed.spec);
                if !feed.reading.is_empty() {
                    println!("{}", feed.reading);
                }
                if !feed.released.is_empty() {
                    println!("# owned by an earlier version: {}", feed.released.join(", "));
                }
            }
            print_feeds(&feeds, remote);
        }
        FeedCommand::Load(args) => load(&client, &args, remote.format).await?,
    }
    Ok(())
}

pub(crate) async fn listed(client: &Client, feed: &str) -> anyhow::Result<Vec<FeedStatus>> {
    let request = ListFeedsRequest { feed: feed.to_owned() };
    let answer = rpc!(client, feeds_client.list(request)).await?;
    Ok(answer.feeds)
}

fn print_feeds(feeds: &[FeedStatus], remote: &Remote) {
    print_table!(remote.format, for feed in feeds.iter() => {
        feed, department, table, version, rows, applied, superseded, duplicates, late, rejected,
        withdrawn, missing, last_event: time_text(feed.last_event_us),
        watermark: time_text(feed.watermark_us), received: time_text(feed.received_us), stale,
    });
}

pub(crate) async fn append(
    client: &Client,
    feed: &str,
    lines: Vec<String>,
    import_id: u64,
) -> anyhow::Result<AppendRowsResponse> {
    let request = AppendRowsRequest { feed: feed.to_owned(), lines, import_id };
    Ok(client
        .deliver(|channel| {
            let request = request.clone();
            async move { Ok(feeds_client(channel).append_rows(request).await?.into_inner()) }
        })
        .await?)
}
