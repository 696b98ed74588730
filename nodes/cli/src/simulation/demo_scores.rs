//! The demo's first step: data changes, and a subscriber receives the new score of each model.

use schema::sql::literal;

use super::demo::{first_value, step};
use crate::analytics::sql::{connect, failure};
use crate::args::Remote;
use anyhow::Context as _;
use client::Client;
use client::subscriber::Subscriber;
use proto::hearth::{Event, ScoreUpdate, WatchScoresRequest};
use replica::clock::now_us;
use std::time::Duration;

const SCORE_WITHIN: Duration = Duration::from_secs(30);
pub(super) const WATCH: &str = "demo-watch";

/// For each model of registers: what happens, the table, which row, and its new cells.
const ROW_CHANGES: [[&str; 5]; 3] = [
    [
        "subsidy_approval",
        "an applicant adds missing papers",
        "subsidy",
        "WHERE match = 'partial' ORDER BY grant_id",
        "'full' AS match, []::VARCHAR[] AS missing",
    ],
    [
        "activity",
        "a quiet club reports a busy month",
        "org_month",
        "WHERE org_id IN (SELECT entity FROM score WHERE model = 'activity') ORDER BY ym DESC, events, org_id",
        "40 AS events, 900 AS people, 300.0::DOUBLE AS vol_hours",
    ],
    [
        "satisfaction",
        "a client waits long and complains",
        "service_record",
        "WHERE score1_5 = 5 ORDER BY ts DESC, rec_id",
        "120 AS wait_minutes, '等了很久，态度也不好' AS comment",
    ],
];

pub(crate) async fn show_models(
    client: &Client,
    remote: &Remote,
    (dwelling, resident): (&str, &str),
) -> anyhow::Result<()> {
    step("Five models: data changes, and a subscriber gets the new score");
    register_watch(remote, WATCH, dwelling, resident).await?;
    for (model, entity, what, kind, value) in [
        ("fall_risk", resident, "a resident walks at only 0.3 m/s", "gait_speed", 0.3),
        ("home_hazard", dwelling, "a room heats up to 38 °C", "temperature", 38.0),
    ] {
        let event = reading(WATCH, kind, value);
        show(client, (model, entity, what), append(client, vec![event])).await?;
    }
    for [model, what, table, which, cells] in ROW_CHANGES {
        let row = format!("SELECT * REPLACE ({cells}) FROM (FROM {table} {which} LIMIT 1)");
        let entity = first_value(remote, &row).await?;
        show(client, (model, &entity, what), upsert(remote, table, &row)).await?;
    }
    Ok(())
}

/// Prints an entity's score before a change, and the one that a subscriber gets after it.
async fn show(
    client: &Client,
    (model, entity, what): (&str, &str, &str),
    change: impl Future<Output = anyhow::Result<()>>,
) -> anyhow::Result<()> {
    let mut scores = subscribe(client, model, entity).await?;
    let mut before = next(&mut scores).await?;
    let unchanged_through = client.applied_index().await?;
    change.await?;
    loop {
        let score = next(&mut scores).await.with_context(|| format!("{model} of {entity}"))?;
        if score.read_index > unchanged_through {
            println!(
                "  {model:<17} {what:<34} {:.2} -> {:.2} {}",
                before.score, score.score, score.band
            );
            return Ok(());
        }
        before = score;
    }
}

async fn subscribe(client: &Client, model: &str, entity: &str) -> anyhow::Result<Subscriber> {
    let (model, entities) = (model.to_owned(), vec![entity.to_owned()]);
    let request =
        WatchScoresRequest { model, entities, from_log_index: 1, ..WatchScoresRequest::default() };
    Ok(Subscriber::open(client, request).await?)
}

async fn next(scores: &mut Subscriber) -> anyhow::Result<ScoreUpdate> {
    Ok(tokio::time::timeout(SCORE_WITHIN, scores.next()).await.context("no score came")??)
}

pub(super) fn reading(device: &str, kind: &str, value: f64) -> Event {
    Event {
        event_id: format!("{kind}:{value}"),
        source: device.to_owned(),
        device_id: device.to_owned(),
        kind: kind.to_owned(),
        event_time_us: now_us(),
        value: Some(value),
        ..Event::default()
    }
}

pub(super) async fn append(client: &Client, events: Vec<Event>) -> anyhow::Result<()> {
    let rejected = client.append(events).await?.rejected;
    anyhow::ensure!(rejected.is_empty(), "events were rejected: {rejected:?}");
    Ok(())
}

pub(super) async fn register_watch(
    remote: &Remote,
    watch: &str,
    dwelling: &str,
    wearer: &str,
) -> anyhow::Result<()> {
    let row = format!(
        "SELECT '{watch}' AS device_id, {} AS dwelling_id, 'wear' AS kind, {} AS wearer_key",
        literal(dwelling),
        literal(wearer)
    );
    upsert(remote, "device", &row).await
}

/// Writes the rows of a query into a register.
async fn upsert(remote: &Remote, table: &str, query: &str) -> anyhow::Result<()> {
    let mut flight = connect(remote).await?;
    let rows = flight.query(query).await.map_err(|error| failure(&error))?.batches;
    flight.ingest(table, rows).await.map_err(|error| failure(&error))?;
    Ok(())
}
