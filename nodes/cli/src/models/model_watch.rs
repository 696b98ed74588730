//! `hearth model watch`.

use crate::args::Remote;
use crate::terminal::output::{Failure, Format, warn_of_break};
use client::subscriber::Subscriber;
use proto::hearth::{ScoreUpdate, WatchScoresRequest};
use std::io::Write as _;

#[derive(Debug, clap::Args)]
pub(crate) struct WatchArgs {
    /// The model; all models if it is left out
    name: Option<String>,
    /// Only this entity; may be given several times
    #[arg(long)]
    entity: Vec<String>,
    /// Only entities in this region: a division code or its first digits
    #[arg(long)]
    region: Option<String>,
    /// Only scores in this band; may be given several times
    #[arg(long)]
    band: Vec<String>,
    /// Begins with the scores of this log entry instead of the next new one
    #[arg(long)]
    from_log_index: Option<u64>,
    /// Also prints each score before it is stored; --addr must include the leader
    #[arg(long)]
    provisional: bool,
    /// Exits after this number of scores
    #[arg(long)]
    count: Option<u64>,
}

pub(crate) async fn run(args: WatchArgs, remote: &Remote) -> anyhow::Result<()> {
    if matches!(remote.format, Format::Csv | Format::RawCsv) {
        return Err(Failure::usage(
            "scores are watched as lines or with --format json; for CSV, query the table score",
        )
        .into());
    }
    let request = WatchScoresRequest {
        model: args.name.unwrap_or_default(),
        entities: args.entity,
        region: args.region.unwrap_or_default(),
        bands: args.band,
        from_log_index: args.from_log_index.map_or(0, |index| index.max(1)),
        from_seq: 0,
        provisional: args.provisional,
        explain: true,
    };
    let mut subscriber = Subscriber::open(&remote.client()?, request).await?;
    let wanted = &subscriber.subscription().entities;
    for key in subscriber.unknown_entities().iter().filter_map(|at| wanted.get(*at)) {
        eprintln!("warning: there is no entity {key:?} yet that you may see: check the key");
    }
    for _ in 0..args.count.unwrap_or(u64::MAX) {
        let score = subscriber.next_reporting(warn_of_break).await?;
        let text = if remote.format == Format::Json {
            proto::json::score_update(&score).to_string()
        } else {
            format!("{}  {}", crate::terminal::zone::text(score.scored_us), line(&score))
        };
        if writeln!(std::io::stdout(), "{text}").is_err() {
            break;
        }
    }
    Ok(())
}

/// A score with its strongest reason.
fn line(score: &ScoreUpdate) -> String {
    let ScoreUpdate { model, version, entity, band, log_index, .. } = score;
    let reason = score.reasons.first().filter(|it| !it.en.is_empty());
    let reason = reason.map(|it| format!(", mainly {}", it.en.replace(char::is_control, " ")));
    let (entity, reason) = (entity.escape_debug(), reason.unwrap_or_default());
    let coverage =
        score.coverage.map_or_default(|share| format!("; {:.0}% measured", share * 100.0));
    let position = if score.provisional {
        "not stored yet".to_owned()
    } else {
        format!("log index {log_index}")
    };
    let graded = format!("{:.4} {band}", score.score);
    format!("{model} {version} of {entity}: {}{reason}{coverage}; {position}", graded.trim_end())
}
