//! `hearth score`.

use crate::args::Remote;
use crate::terminal::output::print_table;
use crate::terminal::output::{Format, print_rows, time_text};
use clap::Args;
use client::rpc;
use proto::hearth::{Contribution, ScoreRequest, ScoreResponse};
use proto::json as messages;
use serde_json::json;
use serving::UNMEASURED;
use std::path::PathBuf;

#[derive(Debug, Args)]
pub(crate) struct ScoreArgs {
    model: String,
    /// The key of the model's entity
    #[arg(required_unless_present = "file")]
    entity: Option<String>,
    /// Scores every row of a CSV, XLSX or Parquet file: keys, features, or keys with features to override
    #[arg(long, requires = "out", conflicts_with_all = [
        "entity", "explain", "readings", "record", "purpose", "reviewer", "priority", "min_log_index", "request",
    ])]
    file: Option<PathBuf>,
    /// With --file: where the rows go with their scores; .csv, .tsv, .xlsx, .parquet, or - for standard output
    #[arg(long, conflicts_with = "entity")]
    out: Option<PathBuf>,
    /// The version; empty for what the routing policy says
    #[arg(long, default_value = "")]
    version: String,
    /// Shows the contribution of each feature.
    #[arg(long)]
    explain: bool,
    /// Gives each feature's value with its times and its status
    #[arg(long)]
    readings: bool,
    /// Writes the decision to the ledger
    #[arg(long)]
    record: bool,
    /// Why the score is asked for
    #[arg(long, default_value = "")]
    purpose: String,
    /// With --record: who is to look at the decision
    #[arg(long, default_value = "")]
    reviewer: String,
    /// safety, normal or batch; only lowers what the model's manifest says
    #[arg(long, default_value = "")]
    priority: String,
    /// Waits only until the state has reached this log index, instead of every earlier write
    #[arg(long, default_value_t = 0)]
    min_log_index: u64,
    /// NAME=NUMBER, a value that the view takes from the call; may be given several times
    #[arg(long = "request", value_parser = request_value)]
    request: Vec<(String, f64)>,
    /// NAME=KEY, the key of another entity that the view reads; may be given several times
    #[arg(long, value_parser = other_key, conflicts_with = "file")]
    key: Vec<(String, String)>,
    /// Your own id of the request, by which an outcome can name it
    #[arg(long, default_value = "", conflicts_with = "file")]
    request_id: String,
    #[command(flatten)]
    remote: Remote,
}

pub(crate) async fn run(args: ScoreArgs) -> anyhow::Result<()> {
    if let (Some(file), Some(out)) = (&args.file, &args.out) {
        if args.remote.format == Format::Json {
            crate::ignored_options::warn("format", "--out decides the format of the rows");
        }
        let model = format!("{}@{}", args.model, args.version);
        return super::score_file::run(&args.remote, model.trim_end_matches('@'), file, out).await;
    }
    let request = ScoreRequest {
        model: args.model,
        version: args.version,
        entity: args.entity.unwrap_or_default(),
        explain: args.explain,
        min_log_index: args.min_log_index,
        record: args.record,
        purpose: args.purpose,
        reviewer: args.reviewer,
        keys: args.key.into_iter().collect(),
        priority: args.priority,
        readings: args.readings,
        request: args.request.into_iter().collect(),
        request_id: args.request_id,
    };
    let client = match args.min_log_index {
        0 => args.remote.linearizable_client()?,
        _ => args.remote.client()?,
    };
    let answer = rpc!(client, scores_client.score(request)).await?;
    if args.remote.format == Format::Json {
        println!("{}", messages::score(&answer));
        return Ok(());
    }
    if !answer.vector.is_empty() {
        print_table!(args.remote.format, answer => {
            entity, model, version, vector: schema::site::vector::to_text(&answer.vector),
        });
        return Ok(());
    }
    print_table!(args.remote.format, answer => {
        entity, model, version, score, band, log_index,
        oldest_feature: time_text(answer.oldest_feature_us),
        missing: answer.missing_features.join(" "),
        stale: answer.stale_features.join(" "),
        model_sha256: schema::hex::encode(&answer.model_sha256),
        decision_id,
        note: if answer.departed { "deceased or moved away" } else { "" },
        coverage,
    });
    if (args.explain || args.readings) && !answer.hidden.is_empty() {
        eprintln!("explanation and readings are not shown: they need the data class sensitive");
        return Ok(());
    }
    if args.explain {
        println!();
        print_contributions(&answer, args.remote.format);
    }
    if args.readings {
        println!();
        print_readings(&answer, args.remote.format);
    }
    Ok(())
}

fn other_key(text: &str) -> Result<(String, String), String> {
    let (name, key) = text.split_once('=').ok_or("write NAME=KEY")?;
    Ok((name.to_owned(), key.to_owned()))
}

fn request_value(text: &str) -> Result<(String, f64), String> {
    let (name, number) = text.split_once('=').ok_or("write NAME=NUMBER")?;
    let number = number.trim().parse().map_err(|_| format!("{number:?} is no number"))?;
    Ok((name.trim().to_owned(), number))
}

/// What was measured, then in one row what was not: the defaults' part of the sum. The last row is the base,
/// from which the contributions lead to the score.
fn print_contributions(answer: &ScoreResponse, format: Format) {
    let row = |each: &Contribution| {
        vec![json!(each.feature), json!(each.value), json!(each.contribution), json!(each.reason)]
    };
    let (unmeasured, measured): (Vec<&Contribution>, Vec<&Contribution>) =
        answer.contributions.iter().partition(|each| each.status == UNMEASURED);
    let mut rows: Vec<_> = measured.into_iter().map(row).collect();
    if !unmeasured.is_empty() {
        let names: Vec<&str> = unmeasured.iter().map(|each| each.feature.as_str()).collect();
        let sum: f64 = unmeasured.iter().map(|each| each.contribution).sum();
        rows.push(vec![json!("(not measured)"), json!(null), json!(sum), json!(names.join(" "))]);
    }
    rows.push(vec![json!("(base)"), json!(null), json!(answer.base), json!(answer.link)]);
    print_rows(format, &["feature", "value", "contribution", "reason"], &rows);
}

fn print_readings(answer: &ScoreResponse, format: Format) {
    print_table!(format, for each in answer.readings.iter() => {
        feature, value, status, event_time: time_text(each.event_time_us),
        known_at: time_text(each.known_at_us), log_index,
    });
}
