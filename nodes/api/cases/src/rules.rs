//! Alert rules: the set in force, a new one, and those before.

use authorization::Api;
use authorization::caller::acting;
use authorization::protection::{Consent, Reviewed};
use authorization::reading::reach;
use handlers::backtest::{HANDLED_S, WARM_UP_US};
use handlers::paging;
use handlers::paging::Page;
use proto::hearth::rules_server::Rules;
use proto::hearth::{
    GetRulesRequest, PushRulesRequest, RuleSet, RulesHistory, RulesHistoryRequest, RulesTrial,
    TrialAlert, TrialCount, TryRulesRequest,
};
use raft::ReadLevel;
use rules::{Comparison, Found, RulePush, RuleVersion};
use schema::calendar::HOUR_US;
use state::{Command, Reply};
use std::sync::Arc;
use tonic::{Request, Response, Status};

/// Longest actor or note, in bytes.
const TEXT_BYTES_MAX: usize = 2_048;
const TRIAL_HOURS_MAX: u32 = 744;
const TRIAL_CHANGES_MAX: usize = 500;

#[derive(Clone, Debug)]
pub struct RulesService(pub Arc<Api>);

impl RulesService {
    fn in_force(&self) -> RuleSet {
        let state = self.0.replica.machine().read();
        let last = state.monitor().history.iter().next_back();
        match last.filter(|last| last.version == state.monitor().rules.version) {
            Some(last) => message(last),
            // The set of the program, or one from before sets were text.
            None => RuleSet {
                version: state.monitor().rules.version,
                text: state.monitor().rules.to_text(),
                ..RuleSet::default()
            },
        }
    }
}

#[macros::boxed]
impl Rules for RulesService {
    async fn get(&self, request: Request<GetRulesRequest>) -> Result<Response<RuleSet>, Status> {
        reach(&self.0.replica, request.metadata(), ReadLevel::Linearizable).await?;
        let version = request.into_inner().version;
        let in_force = self.in_force();
        if version == 0 || version == in_force.version {
            return Ok(Response::new(in_force));
        }
        let state = self.0.replica.machine().read();
        let found =
            state.monitor().history.iter().find(|each| each.version == version).map(message);
        found.map(Response::new).ok_or_else(|| {
            let said = format!("no rules of version {version}: see `hearth rules history`");
            Status::not_found(said)
        })
    }

    async fn push(&self, request: Request<PushRulesRequest>) -> Result<Response<RuleSet>, Status> {
        reach(&self.0.replica, request.metadata(), ReadLevel::Linearizable).await?;
        let mut request = request.into_inner();
        request.actor = acting(&request.actor);
        if request.actor.is_empty() {
            return Err(Status::invalid_argument("say who pushes: actor is empty"));
        }
        if request.actor.len() > TEXT_BYTES_MAX || request.note.len() > TEXT_BYTES_MAX {
            let said = format!("actor and note may have {TEXT_BYTES_MAX} bytes each");
            return Err(Status::invalid_argument(said));
        }
        let rules = checked(&self.0, &request.text)?;
        if rules.has_night_habits() {
            let known = self.0.replica.until_upgraded().await;
            known.map_err(|error| authorization::status::from_raft(&error))?;
        }
        let push = RulePush::new(&rules, &request.actor, &request.note);
        let consent = Consent::new(request.ask_first, request.accept_uncovered);
        let change = Reviewed::new(&self.0, Command::PushRules(Box::new(push)), consent)?;
        let uncovered = change.uncovered();
        if change.must_ask() {
            return Ok(Response::new(RuleSet { uncovered, ..self.in_force() }));
        }
        let (index, reply) = change.commit(&self.0).await?;
        match reply {
            Reply::Done => Ok(Response::new(RuleSet {
                version: rules.version,
                text: rules.to_text(),
                actor: request.actor,
                note: request.note,
                at_us: 0,
                log_index: index,
                uncovered,
            })),
            _ => Err(Status::internal("the log answered something else than that it is done")),
        }
    }

    async fn r#try(
        &self,
        request: Request<TryRulesRequest>,
    ) -> Result<Response<RulesTrial>, Status> {
        reach(&self.0.replica, request.metadata(), ReadLevel::Linearizable).await?;
        trial(&self.0, request.get_ref()).await.map(Response::new)
    }

    async fn history(
        &self,
        request: Request<RulesHistoryRequest>,
    ) -> Result<Response<RulesHistory>, Status> {
        reach(&self.0.replica, request.metadata(), ReadLevel::Linearizable).await?;
        let state = self.0.replica.machine().read();
        let sets = state.monitor().history.iter().rev().map(message).collect();
        Ok(Response::new(RulesHistory { sets, is_full: state.monitor().history.is_full() }))
    }
}

/// The set as it would be pushed.
fn checked(api: &Api, text: &str) -> Result<rules::Rules, Status> {
    let invalid = |why| proto::status(tonic::Code::InvalidArgument, why);
    let rules = rules::Rules::parse(text).and_then(rules::Rules::with_codes).map_err(invalid)?;
    rules.check_kinds(&api.replica.machine().event_check().kinds).map_err(invalid)?;
    Ok(rules)
}

async fn trial(api: &Api, request: &TryRulesRequest) -> Result<RulesTrial, Status> {
    if request.hours > TRIAL_HOURS_MAX {
        return Err(Status::invalid_argument(format!("hours is 1 to {TRIAL_HOURS_MAX}")));
    }
    // The trial's own refusal is English only.
    checked(api, &request.text)?;
    paging::until_recorded(api).await?;
    let until_us = api.replica.raft().now_us();
    let from_us =
        until_us - i64::from(if request.hours == 0 { 24 } else { request.hours }) * HOUR_US;
    let asked = serde_json::json!({
        "rules": request.text, "from_us": from_us - WARM_UP_US, "to_us": until_us, "handled_s": HANDLED_S,
    });
    let (mut in_force, mut tried) = (Vec::new(), Vec::new());
    for (set, alert) in reports_api::try_rules(api, &asked.to_string()).await? {
        let found: Found =
            serde_json::from_str(&alert).map_err(|error| Status::internal(error.to_string()))?;
        if found.raised_us >= from_us {
            if set == 0 { &mut in_force } else { &mut tried }.push(found);
        }
    }
    let Comparison { kinds, added, missing } = Comparison::of(&in_force, &tried);
    let changes = [("added", added), ("missing", missing)].into_iter().flat_map(|(change, all)| {
        all.into_iter().map(move |found| TrialAlert {
            change: change.to_owned(),
            kind: found.alert,
            severity: found.severity.as_str().to_owned(),
            place: found.place,
            raised_us: found.raised_us,
            reason: found.reason,
            hidden: Vec::new(),
        })
    });
    let Page { items: changes, left_out } = Page::cut(changes, TRIAL_CHANGES_MAX);
    let count = |(kind, (old, new)): (String, (usize, usize))| TrialCount {
        kind,
        in_force: old as u64,
        tried: new as u64,
    };
    let kinds = kinds.into_iter().map(count).collect();
    Ok(RulesTrial { kinds, changes, left_out, from_us, until_us })
}

fn message(version: &RuleVersion) -> RuleSet {
    RuleSet {
        version: version.version,
        text: version.text.clone(),
        actor: version.actor.clone(),
        note: version.note.clone(),
        at_us: version.at_us,
        log_index: version.log_index,
        uncovered: Vec::new(),
    }
}
