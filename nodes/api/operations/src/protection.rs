//! Which dangers are covered. The answer to a change, `doctor` and the desk all take it from [`coverage`].

use crate::OperationsApi;
use crate::messages;
use authorization::api::carry_out;
use authorization::protection::{Reviewer, describe};
use proto::hearth::{AcknowledgeUncoveredRequest, Finding, Protection, Uncovered};
use state::Command;
use state::protection::{Cover, Coverage, Undo, note, rules_after, serving_after};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tonic::{Code, Status};

const NOTE_EVERY: Duration = Duration::from_secs(1);
const CHECK: &str = "protection";

/// What the rules, models, sources and channels cover, now or after a command.
fn coverage(api: &OperationsApi, change: Option<&Command>) -> Coverage {
    let leader = api.replica.raft().status().leader_id;
    let (mut coverage, serving) = {
        let state = api.replica.machine().read();
        (Coverage::new(&state, &rules_after(&state, change)), serving_after(&state, change, leader))
    };
    for (name, versions) in serving {
        let alerts = versions.iter().map(|version| {
            let loaded = api.inference.serving.models.in_memory(&name, version)?;
            Some(loaded.manifest().possible_alert().cloned().map(|it| (it.kind, it.severity)))
        });
        coverage.add_model(&name, alerts.collect());
    }
    for (name, delivered) in ingest_api::senders::delivered(&api.ingest, change) {
        coverage.add_source(&name, &delivered);
    }
    for [roles, regions] in notify::audiences(&api.notifier, change) {
        coverage.add_channel(&roles, &regions);
    }
    coverage
}

impl Reviewer for OperationsApi {
    fn lost_by(&self, command: &Command) -> Vec<Cover> {
        if let Command::StepImport(step) = command
            && let Some(import) = step.undoes()
        {
            let undo = Undo::new(&self.replica.machine().read());
            return undo.lost_by(import);
        }
        // In this order, a cover that another change adds between the two readings is not taken for a loss.
        let before = coverage(self, None).covered();
        let after = coverage(self, Some(command));
        before.into_iter().filter(|it| !after.has(it)).collect()
    }
}

/// The leader notes what is covered, so that a loss by a node's configuration or by a restore shows too.
pub async fn remember(api: Arc<OperationsApi>) {
    while let Some(tenure) = api.replica.lead().await {
        while tenure.tick(NOTE_EVERY).await {
            // A new cluster with rules of its own never had the built-in ones.
            if api.replica.has_newer_rules() {
                continue;
            }
            let covered = coverage(&api, None).covered();
            let command = note(&api.replica.machine().read(), covered);
            if let Some(command) = command
                && let Err(error) = api.commit(&command).await
            {
                tracing::debug!(%error, "what is covered was not noted");
            }
        }
    }
}

pub(crate) fn get(api: &OperationsApi) -> Protection {
    let coverage = coverage(api, None);
    let uncovered = describe(&coverage.missing());
    let mut covered: BTreeSet<_> = coverage.covered().into_iter().map(|it| it.danger).collect();
    covered.retain(|danger| uncovered.iter().all(|it| it.danger != *danger));
    Protection { covered: Vec::from_iter(covered), uncovered }
}

/// What the desk shows.
pub fn unacknowledged(api: &OperationsApi) -> Vec<Uncovered> {
    let mut uncovered = describe(&coverage(api, None).missing());
    uncovered.retain(|it| it.acknowledged_us == 0);
    uncovered
}

pub(crate) async fn acknowledge(
    api: &OperationsApi,
    AcknowledgeUncoveredRequest { dangers, actor }: AcknowledgeUncoveredRequest,
) -> Result<Protection, Status> {
    let (actor, missing) = (handlers::sent::actor(&actor)?, coverage(api, None).missing());
    let dangers = BTreeSet::from_iter(dangers);
    let unknown = dangers.iter().find(|danger| missing.keys().all(|it| it.danger != **danger));
    if unknown.is_some() || dangers.is_empty() {
        return Err(proto::status(
            Code::FailedPrecondition,
            messages::not_uncovered(format!("{:.64}", unknown.map_or("", String::as_str))),
        ));
    }
    // A repeat keeps the first acknowledgement.
    let open = missing.into_iter().filter(|(it, by)| by.is_none() && dangers.contains(&it.danger));
    let covers: Vec<Cover> = open.map(|it| it.0).collect();
    if !covers.is_empty() {
        for danger in covers.iter().map(|it| &it.danger).collect::<BTreeSet<_>>() {
            api.audit.record_people(("acknowledge_uncovered", danger), Vec::new()).await?;
        }
        carry_out(api, &Command::AcknowledgeUncovered { covers, actor }).await?;
    }
    Ok(get(api))
}

pub(crate) fn findings(api: &OperationsApi) -> Vec<Finding> {
    let Protection { covered, uncovered } = get(api);
    let findings = uncovered.iter().map(|it| {
        let Uncovered { danger, summary, acknowledged_by, acknowledged_us, .. } = it;
        if *acknowledged_us == 0 {
            let advice = format!("Cover it again, or run hearth protection acknowledge {danger}.");
            return Finding::problem(CHECK, summary, &advice);
        }
        let time = api.zone().text(acknowledged_us - acknowledged_us % 1_000_000);
        Finding::ok(CHECK, summary)
            .with_detail(&format!("acknowledged by {acknowledged_by} at {time}"))
    });
    let whole = uncovered
        .is_empty()
        .then(|| Finding::ok(CHECK, format!("{} dangers are covered", covered.len())));
    findings.chain(whole).collect()
}
