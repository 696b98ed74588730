//! Records outcomes: finds the decision or score that each one is about, and writes the pair to the ledger.

use super::decisions::{NAME_BYTES_MAX, find, observed_message, plain, propose};
use crate::{Inference, served};
use authorization::asked_about;
use authorization::status::from_raft;
use futures::{StreamExt as _, stream};
use ledger::{OUTCOME_ID_BYTES_MAX, ObservedRecord, What};
use proto::ErrorCode;
use proto::hearth::{ObservedOutcome, RecordOutcomeRequest as Request};
use raft::ReadLevel;
use schema::EntityKind;
use schema::sql::literal;
use schema::table::Cell;
use state::Command;
use std::collections::{BTreeMap, BTreeSet};
use tonic::Status;

const OUTCOMES_MAX: usize = 500;
/// Proposals in flight, which share log entries.
const IN_FLIGHT: usize = 64;
/// Everything that a model has said about an entity. At equal times a decision goes first.
const SCORES: &str = "\
    SELECT decision_id, entity, model, version, score, decided_ts AS ts, seq FROM decision UNION ALL \
    SELECT '', entity, model, version, score, ts, -1 FROM served_score UNION ALL \
    SELECT '', entity, model, version, score, ts, -2 FROM score UNION ALL \
    SELECT '', resident_key, model, ver, p, ts, -3 FROM risk_score";

/// One result for each request, in their order.
pub(crate) async fn record(
    inference: &Inference,
    requests: &[Request],
) -> Result<Vec<Result<ObservedOutcome, Status>>, Status> {
    if requests.len() > OUTCOMES_MAX {
        return Err(Status::invalid_argument(format!(
            "a request may have {OUTCOMES_MAX} outcomes"
        )));
    }
    let mut refusals: Vec<_> = requests.iter().map(|request| check(request).err()).collect();
    let by_entity = |refusals: &[Option<Status>]| -> Vec<usize> {
        (0..requests.len())
            .filter(|at| refusals[*at].is_none() && requests[*at].decision_id.is_empty())
            .collect()
    };
    let mut asked = by_entity(&refusals);
    asked.sort_by_key(|at| &requests[*at].model);
    for same in asked.chunk_by(|a, b| requests[*a].model == requests[*b].model).collect::<Vec<_>>()
    {
        let model = &requests[same[0]].model;
        let kind = entity_kind(inference, model);
        let keys: Vec<_> = same.iter().map(|at| (kind, requests[*at].entity.as_str())).collect();
        let hidden = asked_about::each(inference, ("score", model), &keys).await?;
        same.iter().zip(hidden).for_each(|(at, refusal)| refusals[*at] = refusal);
    }
    let asked = by_entity(&refusals);
    let mut scores = newest_scores(inference, requests, &asked).await?;
    if scores.len() < asked.len() {
        // Another node may have served it a moment ago.
        tokio::time::sleep(3 * served::FLUSH_EVERY).await;
        scores = newest_scores(inference, requests, &asked).await?;
    }
    let writes = refusals.into_iter().enumerate().map(|(at, refusal)| {
        let score = scores.remove(&at);
        async move {
            refusal.map_or(Ok(()), Err)?;
            write(inference, &requests[at], score).await
        }
    });
    Ok(stream::iter(writes).buffered(IN_FLIGHT).collect().await)
}

fn check(request: &Request) -> Result<(), Status> {
    let Request { source, entity, model, version, .. } = request;
    for (what, text) in
        [("source", source), ("entity", entity), ("model", model), ("version", version)]
    {
        plain(what, text, NAME_BYTES_MAX)?;
    }
    plain("outcome_id", &request.outcome_id, OUTCOME_ID_BYTES_MAX)?;
    if !request.observed.is_finite() {
        return Err(Status::invalid_argument("observed is a finite number: 0 or 1, or a value"));
    }
    if request.decision_id.is_empty() && (entity.is_empty() || model.is_empty()) {
        return Err(Status::invalid_argument(
            "say what it is the outcome of: decision_id, or entity and model",
        ));
    }
    Ok(())
}

/// The decisions of a model without a view are about residents.
fn entity_kind(inference: &Inference, model: &str) -> EntityKind {
    let state = inference.replica.machine().read();
    let mut versions = state.scoring().models.values().filter(|record| record.name == model);
    versions.find_map(|record| record.entity.parse().ok()).unwrap_or(EntityKind::Resident)
}

/// The newest score that fits each of the `asked` requests, by position.
async fn newest_scores(
    inference: &Inference,
    requests: &[Request],
    asked: &[usize],
) -> Result<BTreeMap<usize, ObservedRecord>, Status> {
    if asked.is_empty() {
        return Ok(BTreeMap::new());
    }
    served::flush(inference).await.map_err(|error| from_raft(&error))?;
    let current = replica::reading::reach_level(&inference.replica, ReadLevel::Linearizable).await;
    current.map_err(|error| from_raft(&error))?;
    handlers::stored_rows::level(inference).await?;
    let by_request: BTreeSet<String> = {
        let state = inference.replica.machine().read();
        let versions = inference.serving.models.all_loaded().into_iter();
        let preferring = versions.filter(|it| served::prefers_served(&state, it));
        preferring.map(|it| it.name().to_owned()).collect()
    };
    let values = asked.iter().map(|at| {
        let Request { entity, model, version, scored_us, .. } = &requests[*at];
        let until_us = if *scored_us == 0 { i64::MAX } else { *scored_us };
        let [entity, name, version] = [entity, model, version].map(|it| literal(it));
        format!("({at}, {entity}, {name}, {version}, {until_us}, {})", by_request.contains(model))
    });
    // The result has the first columns of `decision_outcome`, with the request's position as `seq`.
    let sql = format!(
        "SELECT decision_id, n::BIGINT AS seq, entity, model, version, score, ts AS scored_ts \
         FROM ({SCORES}) AS said JOIN (VALUES {}) AS asked(n, entity, model, wanted, until_us, by_request) \
         USING (entity, model) WHERE wanted IN ('', version) AND epoch_us(ts) <= until_us \
         QUALIFY row_number() OVER (PARTITION BY n \
         ORDER BY (by_request AND said.seq < -1), ts DESC, said.seq DESC) = 1",
        values.collect::<Vec<_>>().join(", ")
    );
    let rows = handlers::stored_rows::query(
        inference,
        handlers::stored_rows::table("decision_outcome")?,
        &sql,
        Vec::new(),
    )
    .await?;
    let found = rows.iter().filter_map(|row| {
        let [id, Cell::Int(at), entity, model, version, Cell::Real(score), Cell::Time(ts), ..] =
            &row[..]
        else {
            return None;
        };
        let [decision_id, entity, model, version] =
            [id, entity, model, version].map(|cell| cell.as_text().unwrap_or_default().to_owned());
        let (score, scored_us, rest) = (*score, *ts, ObservedRecord::default());
        Some((
            *at as usize,
            ObservedRecord { decision_id, entity, model, version, score, scored_us, ..rest },
        ))
    });
    Ok(found.collect())
}

async fn of_decision(inference: &Inference, request: &Request) -> Result<ObservedRecord, Status> {
    let (entry, _) = find(inference, &request.decision_id).await?;
    let decision =
        entry.decision().ok_or_else(|| ErrorCode::DecisionNotFound.status("no such decision"))?;
    let state = inference.replica.machine().read();
    let merges = &state.registers().imports;
    let fields = [
        ("entity", merges.survivor(&request.entity), merges.survivor(&decision.entity)),
        ("model", &request.model, &decision.model),
        ("version", &request.version, &decision.version),
    ];
    proto::check_same_record(&request.decision_id, &fields)?;
    Ok(ObservedRecord {
        decision_id: decision.decision_id.clone(),
        entity: decision.entity.clone(),
        model: decision.model.clone(),
        version: decision.version.clone(),
        score: decision.score,
        scored_us: entry.at_us,
        ..ObservedRecord::default()
    })
}

async fn write(
    inference: &Inference,
    request: &Request,
    score: Option<ObservedRecord>,
) -> Result<ObservedOutcome, Status> {
    let Request { decision_id, entity, model, observed, observed_us, source, outcome_id, .. } =
        request.clone();
    let score = match score {
        Some(score) => score,
        None if !decision_id.is_empty() => of_decision(inference, request).await?,
        None => {
            return Err(Status::not_found(format!(
                "no score of {entity:?} by model {model:?} is known by then; one of features that were sent, \
                 or served during an upgrade, is kept only if asked with `record`"
            )));
        }
    };
    let observed_us =
        if observed_us == 0 { inference.replica.raft().now_us() } else { observed_us };
    let mut record = ObservedRecord { observed, observed_us, source, ..score };
    // A forest's votes may add up to a rounding error over 1, and calibration counts only probabilities.
    if (1.0..1.000_01).contains(&record.score) {
        record.score = 1.0;
    }
    let groups = serving::watch::groups_of(&inference.serving, &record.entity);
    let observed = Box::new(record.clone());
    let command = if outcome_id.is_empty() {
        Command::RecordOutcome { observed, groups }
    } else {
        Command::RecordNamedOutcome { outcome_id, observed, groups }
    };
    let written = propose(inference, &command).await?;
    // A repeat is answered with the first entry.
    let entry = inference.replica.machine().read().ledger().entry(written.seq).cloned();
    let message = match entry.as_deref().map(|entry| &entry.what) {
        Some(What::Outcome(first)) => observed_message(first),
        _ => observed_message(&record),
    };
    Ok(ObservedOutcome { seq: written.seq, hash: written.hash.to_vec(), ..message })
}
