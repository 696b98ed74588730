//! `hearth model backtest`.

use super::model_show::object_of;
use crate::args::Remote;
use crate::terminal::output::{Failure, Format, print_rows, time_text};
use crate::terminal::progress::Progress;
use client::{ClientError, rpc};
use proto::hearth::{BacktestRequest, BacktestResult};
use serde_json::{Value, json};

const THRESHOLDS: [&str; 8] =
    ["version", "threshold", "alert", "cases", "cases_per_day", "found", "missed", "median_lead_s"];
const CASES: [&str; 5] = ["case", "kind", "happened", "lead_s", "active_lead_s"];

#[derive(Debug, clap::Args)]
pub(crate) struct BacktestArgs {
    name: String,
    version: String,
    /// How many days back from now
    #[arg(long, default_value_t = 28, value_parser = clap::value_parser!(u32).range(1..))]
    days: u32,
    /// Thresholds to try beside the versions' own; by default 0.1 to 0.99
    #[arg(long, value_delimiter = ',', allow_hyphen_values = true)]
    thresholds: Vec<f64>,
    /// The kinds of confirmed cases that it should find; by default those that it opens
    #[arg(long, value_delimiter = ',')]
    kinds: Vec<String>,
    /// How long before a confirmed case the version's own case counts as having found it
    #[arg(long, default_value_t = 24, value_parser = clap::value_parser!(u32).range(1..))]
    lead_hours: u32,
}

pub(crate) async fn run(args: BacktestArgs, remote: &Remote) -> anyhow::Result<()> {
    let BacktestArgs { name, version, days, thresholds, kinds, lead_hours } = args;
    let request = BacktestRequest { name, version, days, thresholds, kinds, lead_hours };
    let mut updates = rpc!(remote.client()?, models_client.backtest(request)).await?;
    let mut progress = Progress::start();
    while let Some(update) =
        updates.message().await.map_err(|it| ClientError::Refused(Box::new(it)))?
    {
        if let Some(result) = &update.result {
            print(result, remote.format);
            return Ok(());
        }
        if progress.is_due() {
            progress.say("replaying the history", (update.percent.into(), 100));
        }
    }
    Err(Failure::refused("the node stopped before the result was there: ask again").into())
}

fn print(result: &BacktestResult, format: Format) {
    let each = result.versions.iter().flat_map(|of| of.thresholds.iter().map(move |it| (of, it)));
    let thresholds = each.map(|(of, it)| {
        let per_day = (it.cases_per_day * 100.0).round() / 100.0;
        vec![
            json!(of.version),
            json!(it.threshold),
            json!(it.is_alert),
            json!(it.cases),
            json!(per_day),
            json!(it.found),
            json!(it.missed),
            json!(it.median_lead_s),
        ]
    });
    let lead = |version: usize, lead_s: Option<i64>| match lead_s {
        None if format == Format::Table && version < result.versions.len() => json!("missed"),
        lead_s => json!(lead_s),
    };
    let cases = result.cases.iter().map(|it| {
        vec![
            json!(it.alert_id),
            json!(it.kind),
            time_text(it.event_us),
            lead(0, it.lead_s),
            lead(1, it.active_lead_s),
        ]
    });
    if format == Format::Json {
        let thresholds: Vec<_> = thresholds.map(|row| object_of(&THRESHOLDS, row)).collect();
        let cases: Vec<_> = cases.map(|row| object_of(&CASES, row)).collect();
        let [from, until] = [result.from_us, result.until_us].map(time_text);
        return println!(
            "{}",
            json!({"from": from, "until": until, "thresholds": thresholds, "cases": cases, "notes": notes(result)})
        );
    }
    print_rows(format, &THRESHOLDS, &thresholds.collect::<Vec<_>>());
    if format == Format::Table && !result.cases.is_empty() {
        println!();
        print_rows(format, &CASES, &cases.collect::<Vec<_>>());
    }
    eprintln!("{}", notes(result).join("\n"));
}

fn notes(result: &BacktestResult) -> Vec<String> {
    let time = |us| Value::as_str(&time_text(us)).unwrap_or_default().to_owned();
    let days = (result.until_us - result.from_us) as f64 / schema::calendar::DAY_US as f64;
    let beside = result
        .versions
        .get(1)
        .map_or_default(|it| format!(", beside the active version {}", it.version));
    let mut notes =
        vec![format!("{days:.1} days from {}{beside}; no case was opened", time(result.from_us))];
    notes.extend(result.gaps.iter().map(|it| {
        format!(
            "the history is too short: {} are kept from {}, and needed from {}",
            it.input,
            time(it.kept_from_us),
            time(it.needed_from_us)
        )
    }));
    for it in &result.versions {
        notes.push(format!(
            "version {} scored {} rows, of which {} failed; without a new reading every {} s",
            it.version, it.rows_scored, it.rows_failed, it.step_s
        ));
        if it.rows_failed > 0 {
            notes.push("the node's log names the cause of the failures".to_owned());
        }
        if !it.thresholds.iter().any(|it| it.is_alert) {
            notes.push(format!(
                "version {} has no [alert], so it opens no cases as it is",
                it.version
            ));
        }
    }
    notes.push(match (result.kinds.join(", ").as_str(), result.cases.len() as u64) {
        ("", _) => "name the cases that it should find with --kinds".to_owned(),
        (kinds, listed) => format!(
            "confirmed cases ({kinds}; closed as handled): {}, of which {listed} are listed",
            listed + result.left_out
        ),
    });
    notes
}
