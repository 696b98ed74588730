//! `hearth audit outcome --file`.

use crate::files::table_input::TableInput;
use crate::ingestion::feed_load::input_zone;
use crate::terminal::harmless::on_a_line;
use crate::terminal::paging::RefusalPrinter;
use crate::terminal::progress::Progress;
use anyhow::{Context as _, bail, ensure};
use client::{Client, scores_client};
use formats::is_nothing;
use proto::hearth::{RecordOutcomeRequest as Outcome, RecordOutcomesRequest};
use schema::EntityKind;
use schema::Zone;
use sha2::{Digest as _, Sha256};
use std::path::Path;

const ROWS_MAX: usize = 1_000_000;
/// The most that a node takes. It reads the scores once for each call.
const ROWS_PER_CALL: usize = 5_000;

/// The columns, each by the name of its option and by its other names.
const COLUMNS: [&[&str]; 9] = [
    &["observed", "outcome", "label"],
    &["entity"],
    &["decision", "decision_id"],
    &["model"],
    &["version"],
    &["source"],
    // Not `id`: row numbers would collide with those of the next file.
    &["outcome_id"],
    &["at", "scored_ts"],
    &["when", "observed_ts"],
];
const OBSERVED: usize = 0;
const ENTITY: usize = 1;
const DECISION: usize = 2;

/// `defaults` holds the command's options, which stand in for empty cells.
pub(crate) async fn run(client: &Client, file: &Path, defaults: &Outcome) -> anyhow::Result<()> {
    let is_heading = |cell: &str| {
        is_key(cell) || COLUMNS.concat().iter().any(|name| name.eq_ignore_ascii_case(cell))
    };
    let mut input = TableInput::open(file, &is_heading)?;
    let outcomes = read(client, &mut input, defaults).await.context("no outcome was recorded")?;
    let (mut progress, mut sent, mut refused) = (Progress::start(), 0, 0);
    let mut printer = RefusalPrinter::default();
    for part in outcomes.chunks(ROWS_PER_CALL) {
        let answer = client.call(|channel| async move {
            let outcomes = part.iter().map(|(_, outcome)| outcome.clone()).collect();
            Ok(scores_client(channel)
                .record_outcomes(RecordOutcomesRequest { outcomes })
                .await?
                .into_inner())
        });
        let answer =
            answer.await.with_context(|| format!("stopped at {}", input.place(part[0].0)))?;
        for ((line, _), error) in part.iter().zip(answer.errors).filter(|(_, it)| !it.is_empty()) {
            refused += 1;
            printer.print(format_args!("hearth: {}: {}", input.place(*line), on_a_line(&error)));
        }
        sent += part.len();
        if progress.is_due() {
            progress.say(&format!("{sent} outcomes"), (sent as u64, outcomes.len() as u64));
        }
    }
    let empty = input.rows_read - sent as u64;
    println!(
        "{}",
        serde_json::json!({ "recorded": sent - refused, "refused": refused, "empty": empty })
    );
    ensure!(refused == 0, "{refused} of {sent} outcomes were refused; the others are recorded");
    Ok(())
}

fn is_key(column: &str) -> bool {
    let mut registers = EntityKind::ALL.into_iter().filter_map(EntityKind::table);
    registers.any(|table| table.columns[0].name.eq_ignore_ascii_case(column))
}

/// Where each of [`COLUMNS`] is in the file.
fn positions(columns: &[String]) -> anyhow::Result<[Option<usize>; COLUMNS.len()]> {
    let find = |name: &&str| columns.iter().position(|column| column.eq_ignore_ascii_case(name));
    let mut found = COLUMNS.map(|names| names.iter().find_map(find));
    found[ENTITY] = found[ENTITY].or_else(|| columns.iter().position(|column| is_key(column)));
    if found[OBSERVED].is_none() || found[ENTITY].or(found[DECISION]).is_none() {
        bail!(
            "the file needs the columns observed, and entity or decision; it has {}",
            columns.join(", ")
        );
    }
    let unread = columns.iter().enumerate().filter(|(at, _)| !found.contains(&Some(*at)));
    let unread: Vec<&str> = unread.map(|(_, name)| name.as_str()).collect();
    if !unread.is_empty() {
        eprintln!("hearth: columns that are not read: {}", on_a_line(&unread.join(", ")));
    }
    Ok(found)
}

/// The whole file is checked before anything is sent: the ledger takes nothing back.
async fn read(
    client: &Client,
    input: &mut TableInput,
    defaults: &Outcome,
) -> anyhow::Result<Vec<(u64, Outcome)>> {
    let positions = positions(&input.columns())?;
    let has_times = !matches!(positions, [.., None, None]);
    let zone = if has_times { input_zone(client).await? } else { Zone::UTC };
    let mut outcomes = Vec::new();
    while let Some(batch) = input.next_batch()? {
        let columns = positions.iter().map(|at| at.map_or(Ok(Vec::new()), |at| batch.texts(at)));
        let columns = columns.collect::<anyhow::Result<Vec<_>>>()?;
        for (row, line) in batch.lines.iter().enumerate() {
            let cells =
                std::array::from_fn(|at| columns[at].get(row).map_or("", |cell| cell.trim()));
            let outcome =
                parse(input, cells, defaults, &zone).with_context(|| input.place(*line))?;
            outcomes.extend(outcome.map(|outcome| (*line, outcome)));
        }
        ensure!(outcomes.len() <= ROWS_MAX, "a file may have {ROWS_MAX} outcomes: split it");
    }
    input.print_notes();
    Ok(outcomes)
}

/// Nothing for a row whose outcome is not known yet.
fn parse(
    input: &TableInput,
    [observed, entity, decision, model, version, source, id, at, when]: [&str; COLUMNS.len()],
    defaults: &Outcome,
    zone: &Zone,
) -> anyhow::Result<Option<Outcome>> {
    let mut cells = [entity, decision, model, version, source, id, at, when].into_iter();
    if let Some(error) = cells.find(|cell| formats::is_formula_error(cell)) {
        bail!("{error} is a spreadsheet's error: correct or empty the cell");
    }
    // Opposite 有 it means that nothing happened.
    let observed = if observed == "无" { "0" } else { observed };
    if is_nothing(observed) {
        return Ok(None);
    }
    let number = input.number(observed)?.parse().ok().filter(|value: &f64| value.is_finite());
    let text = |cell: &str, default: &str| if is_nothing(cell) { default } else { cell }.to_owned();
    let time = |cell: &str, default: i64| {
        let time =
            if is_nothing(cell) { Some(default) } else { formats::cell::parse_time(cell, zone) };
        time.with_context(|| {
            format!("{cell:?} is not a time: write 2026-01-31 or 2026-01-31T08:00:00Z")
        })
    };
    let mut outcome = Outcome {
        observed: number
            .with_context(|| format!("observed: {observed:?} is not a number, yes or no"))?,
        entity: text(entity, ""),
        decision_id: text(decision, ""),
        model: text(model, &defaults.model),
        version: text(version, &defaults.version),
        source: text(source, &defaults.source),
        outcome_id: text(id, ""),
        scored_us: time(at, defaults.scored_us)?,
        observed_us: time(when, defaults.observed_us)?,
        ..Outcome::default()
    };
    if outcome.decision_id.is_empty() {
        let Outcome { entity, model, version, outcome_id, scored_us, observed_us, .. } = &outcome;
        ensure!(!entity.is_empty(), "it names no entity and no decision");
        ensure!(!model.is_empty(), "it names no model: give --model, or a column model");
        // An outcome with a date is the same one when the file is sent again, also if there is a newer score.
        if outcome_id.is_empty() && *observed_us != 0 {
            let digest =
                Sha256::digest(format!("{entity}\n{model}\n{version}\n{scored_us}\n{observed_us}"));
            outcome.outcome_id = schema::hex::encode(&digest[..16]);
        }
    }
    Ok(Some(outcome))
}
