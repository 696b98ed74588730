//! Reads and replaces the rules that create tasks.

use crate::refusal_texts;
use cases::tasks::{TaskRule, TaskRules};
use handlers::sent;
use people_api::PeopleApi;
use proto::hearth::TaskRuleSet;
use schema::{EntityKind, Text};
use state::{DeskStep, State};
use std::sync::Arc;
use tonic::Status;

const TEXT_BYTES_MAX: usize = 128 << 10;

pub(super) fn get(api: &PeopleApi) -> Result<TaskRuleSet, Status> {
    let rules = Arc::clone(&api.replica.machine().read().desk().tasks.rules);
    let texts = toml::to_string(&*rules).ok().zip(serde_json::to_string(&*rules).ok());
    let (toml, json) = texts.ok_or_else(|| Status::internal("the task rules cannot be written"))?;
    Ok(TaskRuleSet { toml, json })
}

/// Why a changed rule would never create a task, or has a key without effect.
fn fault(api: &PeopleApi, state: &State, rule: &TaskRule) -> Option<Text> {
    let before = state.desk().tasks.rules.get(&rule.kind).cloned().unwrap_or_default();
    if let Some(kind) =
        state.unknown_kinds(rule.cases.iter().filter(|it| !before.cases.contains(it))).first()
    {
        return Some(refusal_texts::task_rule_case_kind(format!("{kind:.64}")));
    }
    let name = rule.model.as_ref().filter(|_| *rule != before)?;
    let Ok(model) = api.serving.models.resolve(state, state.scoring().model_for(name), "") else {
        return scores::Purpose::parse(name)
            .is_none()
            .then(|| refusal_texts::task_rule_model(format!("{name:.64}")));
    };
    let mut bands: Vec<_> = model.manifest().bands.iter().map(|it| it.name.as_str()).collect();
    bands.push("unknown");
    let is_kept = |band| before.model == rule.model && before.bands.contains(band);
    if rule.bands.iter().any(|it| !bands.contains(&it.as_str()) && !is_kept(it)) {
        return Some(refusal_texts::task_rule_bands(bands.join(", ")));
    }
    let needs_services =
        rule.provider_share.is_some() || (rule.within_days.is_some() && rule.count.is_none());
    (needs_services && model.view()?.entity() != EntityKind::ServiceRecord)
        .then(|| "provider_share, and within_days without count, need a model of services".into())
}

pub(super) async fn set(api: &PeopleApi, text: &str) -> Result<TaskRuleSet, Status> {
    let text = sent::text("text", text.trim_start_matches('\u{feff}'), TEXT_BYTES_MAX)?;
    let parsed = if text.starts_with('{') {
        serde_json::from_str(&text).map_err(|error| error.to_string())
    } else {
        schema::text::from_toml(&text).map_err(|error| error.to_string())
    };
    let rules: TaskRules = parsed.map_err(Status::invalid_argument)?;
    rules.check(&cases::tasks::Finding::ALL).map_err(authorization::status::from_refusal)?;
    for rule in &rules.rules {
        if let Some(fault) = fault(api, &api.replica.machine().read(), rule) {
            let why = cases::refusal_texts::task_rule_invalid(&rule.kind, fault);
            return Err(proto::status(tonic::Code::InvalidArgument, why));
        }
    }
    let object = format!("version {}", rules.version);
    sent::commit(api, DeskStep::SetTaskRules(rules)).await?;
    api.audit.record_people(("set_task_rules", &object), Vec::new()).await?;
    get(api)
}
