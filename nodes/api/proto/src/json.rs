//! Messages as JSON, with the protocol's field names.

use crate::hearth::{
    Alert, Decision, Event, FeatureReading, ObservedOutcome, ScoreResponse, Silence,
    StatusResponse, Told,
};
use serde_json::{Value, json};

/// An event as [`schema::Event`] reads it.
pub fn event(event: &Event) -> Value {
    let mut fields = json!({
        "event_id": event.event_id, "device_id": event.device_id, "kind": event.kind,
        "event_time_us": event.event_time_us, "value": event.value, "unit": event.unit,
        "source": event.source, "boot_id": event.boot_id, "seq": event.seq,
        "attributes": event.attributes.iter().collect::<std::collections::BTreeMap<_, _>>(),
    });
    if event.interval_us != 0 || !event.values.is_empty() {
        fields["interval_us"] = json!(event.interval_us);
        fields["values"] = json!(event.values.chunks(schema::samples::AXES).collect::<Vec<_>>());
    }
    fields
}

pub fn score_update(score: &crate::hearth::ScoreUpdate) -> Value {
    let mut fields = json!({
        "model": score.model, "version": score.version, "entity": score.entity,
        "entity_kind": score.entity_kind, "region": score.region, "score": score.score,
        "band": score.band, "scored_us": score.scored_us, "read_index": score.read_index,
        "log_index": score.log_index, "seq": score.seq, "hidden": score.hidden,
        "reasons": score.reasons.iter().map(score_reason).collect::<Vec<_>>(), "coverage": score.coverage,
    });
    if score.provisional {
        fields["provisional"] = json!(true);
    }
    fields
}

fn score_reason(reason: &crate::hearth::ScoreReason) -> Value {
    let mut fields = json!({
        "feature": reason.feature, "value": reason.value, "contribution": reason.contribution,
    });
    if !reason.en.is_empty() {
        fields["zh"] = json!(reason.zh);
        fields["en"] = json!(reason.en);
    }
    fields
}

pub fn alert(alert: &Alert) -> Value {
    let mut value = alert_fields(alert);
    value["history_left_out"] = json!(alert.history_left_out);
    value["hidden"] = json!(alert.hidden);
    value["address"] = json!(alert.address);
    value["occupants"] = occupants(&alert.occupants);
    value["occupants_left_out"] = json!(alert.occupants_left_out);
    value["category"] = json!(alert.category);
    value["rank"] = json!(alert.rank);
    value["rings"] = json!(alert.rings);
    value["is_personal"] = json!(alert.is_personal);
    if let Some(it) = &alert.position {
        value["position"] = json!({ "latitude": it.latitude, "longitude": it.longitude, "accuracy_m": it.accuracy_m, "at_us": it.at_us });
    }
    value["rooms"] = json!(alert.rooms);
    value["revision"] = json!(alert.revision);
    value["followed_by"] = json!(alert.followed_by);
    value["is_assignee_unknown"] = json!(alert.is_assignee_unknown);
    if let Some(it) = &alert.check_in {
        value["check_in"] = json!({
            "asking": it.asking, "asked_us": it.asked_us, "until_us": it.until_us,
            "result": it.result, "late_answer": it.late_answer,
        });
    }
    if !alert.rescue.is_empty() {
        let notes = alert.rescue.iter().map(|it| {
            json!({
                "resident_key": it.resident_key, "key_holder": it.key_holder, "advice": it.advice,
                "medical": it.medical, "hidden": it.hidden,
            })
        });
        value["rescue"] = notes.collect();
    }
    value
}

pub fn occupants(people: &[crate::hearth::Occupant]) -> Value {
    people
        .iter()
        .map(|it| json!({ "resident_key": it.resident_key, "name": it.name, "age": it.age }))
        .collect()
}

fn alert_fields(alert: &Alert) -> Value {
    json!({
        "alert_id": alert.alert_id, "kind": alert.kind, "severity": alert.severity,
        "dwelling_id": alert.dwelling_id, "resident_key": alert.resident_key, "region": alert.region,
        "condition": alert.condition, "work": alert.work, "level": alert.level,
        "raised_us": alert.raised_us, "due_us": alert.due_us, "closed_us": alert.closed_us,
        "evidence": alert.evidence, "model": alert.model, "version": alert.version,
        "decision_id": alert.decision_id, "outcome": alert.outcome, "log_index": alert.log_index,
        "history": alert.history.iter().map(|step| json!({
            "from": step.from, "to": step.to, "actor": step.actor, "at_us": step.at_us,
            "reason": step.reason, "log_index": step.log_index, "actor_role": step.actor_role,
            "event_us": step.event_us,
        })).collect::<Vec<_>>(),
        "turn": alert.turn, "awaited": alert.awaited, "to_act": alert.to_act,
        "possible": alert.possible, "assignee": alert.assignee, "closed_as": alert.closed_as,
        "reference": alert.reference, "missed": alert.missed, "escalations": alert.escalations,
        "reopened": alert.reopened, "event_us": alert.event_us, "opened_us": alert.opened_us,
        "silent_until_us": alert.silent_until_us, "merged_into": alert.merged_into,
        "suppressed_by": alert.suppressed_by, "doubt": alert.doubt,
        "told": alert.told.iter().map(told).collect::<Vec<_>>(),
        "devices": alert.devices, "unanswered_since_us": alert.unanswered_since_us,
    })
}

fn told(told: &Told) -> Value {
    json!({
        "person": told.person, "role": told.role, "level": told.level,
        "reached_us": told.reached_us, "is_barred": told.is_barred, "attempts": told.attempts,
        "error": told.error, "receipt": told.receipt,
    })
}

pub fn silence(silence: &Silence) -> Value {
    json!({
        "silence_id": silence.silence_id, "scope": silence.scope, "key": silence.key,
        "kinds": silence.kinds, "mode": silence.mode, "actor": silence.actor,
        "reason": silence.reason, "from_us": silence.from_us, "until_us": silence.until_us,
        "hazards_until_us": silence.hazards_until_us, "cases": silence.cases,
    })
}

pub fn status(status: &StatusResponse) -> Value {
    let members = status.members.iter().map(|member| json!({
        "id": member.id, "role": member.role, "grpc": member.grpc, "flight": member.flight,
        "raft": member.raft, "http": member.http, "matched_index": member.matched_index,
        "state": member.state, "last_heard_us": member.last_heard_us, "behind": member.behind,
        "disk": member.disk, "disk_free_bytes": member.disk_free_bytes,
    })).collect::<Vec<_>>();
    json!({
        "cluster_id": status.cluster_id, "node_id": status.node_id, "leader_id": status.leader_id,
        "term": status.term, "last_log_index": status.last_log_index,
        "committed_index": status.committed_index, "applied_index": status.applied_index,
        "snapshot_index": status.snapshot_index, "recorded_index": status.recorded_index,
        "scored_index": status.scored_index, "state_hash": schema::hex::encode(&status.state_hash),
        "state_hash_index": status.state_hash_index, "checked_index": status.checked_index,
        "checked_hash": schema::hex::encode(&status.checked_hash), "quarantined": status.quarantined,
        "identity": status.identity, "foreign_node_ids": status.foreign_node_ids,
        "next_node_id": status.next_node_id, "left_node_ids": status.left_node_ids,
        "standing": status.standing, "can_finish_upgrade": status.can_finish_upgrade, "ledger_seq": status.ledger_seq,
        "ledger_head": schema::hex::encode(&status.ledger_head),
        "diverged": status.diverged.iter().map(|found| json!({
            "id": found.id, "log_index": found.log_index, "found_us": found.found_us,
        })).collect::<Vec<_>>(),
        "visible": status.visible.iter().map(|each| json!({
            "from": each.from, "events": each.events, "p50_us": each.p50_us, "p99_us": each.p99_us,
            "longest_us": each.longest_us, "within_goal": each.within_goal, "goal_us": each.goal_us,
        })).collect::<Vec<_>>(),
        "version": status.version, "group": status.group, "majority_lost_us": status.majority_lost_us,
        "sources": status.sources.iter().map(source).collect::<Vec<_>>(),
        "notices_go": status.notices_go, "writes": status.writes, "writes_refused": status.writes_refused,
        "members": members, "history": status.history,
    })
}

pub fn score(score: &ScoreResponse) -> Value {
    let mut shown = json!({
        "entity": score.entity, "model": score.model, "version": score.version,
        "model_sha256": schema::hex::encode(&score.model_sha256), "score": score.score, "band": score.band,
        "contributions": score.contributions.iter().map(|each| json!({
            "feature": each.feature, "value": each.value, "contribution": each.contribution, "reason": each.reason,
            "reason_zh": each.reason_zh, "reason_en": each.reason_en, "status": each.status,
        })).collect::<Vec<_>>(),
        "base": score.base, "link": score.link, "log_index": score.log_index,
        "known_at_us": score.known_at_us, "readings": readings(&score.readings),
        "oldest_feature_us": score.oldest_feature_us, "missing_features": score.missing_features,
        "stale_features": score.stale_features, "departed": score.departed, "coverage": score.coverage,
        "decision_id": score.decision_id, "request_id": score.request_id, "hidden": score.hidden,
    });
    if !score.vector.is_empty() {
        shown["vector"] = json!(score.vector);
    }
    shown
}

fn readings(all: &[FeatureReading]) -> Vec<Value> {
    let reading = |each: &FeatureReading| {
        json!({
            "feature": each.feature, "value": each.value, "event_time_us": each.event_time_us,
            "status": each.status, "known_at_us": each.known_at_us, "log_index": each.log_index,
        })
    };
    all.iter().map(reading).collect()
}

pub fn decision(of: &Decision) -> Value {
    json!({
        "decision_id": of.decision_id, "seq": of.seq, "log_index": of.log_index,
        "score": of.score.as_ref().map(score),
        "features": readings(&of.features),
        "view": of.view, "view_fingerprint": of.view_fingerprint, "as_of_us": of.as_of_us,
        "caller": of.caller, "purpose": of.purpose, "decided_us": of.decided_us,
        "policy": of.policy, "effect": of.effect, "outcome": of.outcome,
        "needs_review": of.needs_review, "human_reviewer": of.human_reviewer,
        "package_sha256": of.package_sha256, "hidden": of.hidden,
        "reviews": of.reviews.iter().map(|each| json!({
            "reviewer": each.reviewer, "verdict": each.verdict, "reason": each.reason,
            "reviewed_us": each.reviewed_us, "seq": each.seq, "hash": schema::hex::encode(&each.hash),
        })).collect::<Vec<_>>(),
        "outcomes": of.outcomes.iter().map(outcome).collect::<Vec<_>>(),
        "previous_hash": schema::hex::encode(&of.previous_hash), "hash": schema::hex::encode(&of.hash),
    })
}

pub fn outcome(of: &ObservedOutcome) -> Value {
    json!({
        "decision_id": of.decision_id, "entity": of.entity, "model": of.model, "version": of.version,
        "score": of.score, "scored_us": of.scored_us, "observed": of.observed,
        "observed_us": of.observed_us, "source": of.source, "seq": of.seq,
        "request_id": of.request_id, "row_index": of.row_index,
        "hash": schema::hex::encode(&of.hash),
    })
}

pub fn source(source: &crate::hearth::SourceStatus) -> Value {
    json!({
        "name": source.name, "state": source.state, "watermark": source.watermark, "error": source.error,
        "changed_us": source.changed_us, "transport": source.transport, "received": source.received,
        "stored": source.stored, "duplicates": source.duplicates, "not_understood": source.not_understood,
        "wrong_signatures": source.wrong_signatures, "over_limit": source.over_limit,
        "last_received_us": source.last_received_us, "lag_ms": source.lag_ms,
        "partitions": source.partitions.iter().map(|it| json!({
            "topic": it.topic, "partition": it.partition, "next_offset": it.next_offset, "lag": it.lag,
        })).collect::<Vec<_>>(),
    })
}
