//! Alert rules: the set in force, a new one, and those before.

use crate::doors::Doors;
use inference::caller::acting;
use inference::reading::reach;
use proto::hearth::rules_server::Rules;
use proto::hearth::{
    GetRulesRequest, PushRulesRequest, RuleSet, RulesHistory, RulesHistoryRequest,
};
use raft::ReadLevel;
use rules::{RulePush, RuleVersion};
use state::{self, Command, Reply};
use std::sync::Arc;
use tonic::{Request, Response, Status};

/// Longest actor or note, in bytes.
const TEXT_BYTES_MAX: usize = 2_048;

#[derive(Clone, Debug)]
pub(crate) struct RulesService {
    doors: Arc<Doors>,
}

impl RulesService {
    pub(crate) fn new(doors: Arc<Doors>) -> Self {
        Self { doors }
    }

    fn in_force(&self) -> RuleSet {
        let state = self.doors.replica.machine().read();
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
        reach(&self.doors.replica, request.metadata(), ReadLevel::Linearizable).await?;
        let version = request.into_inner().version;
        let in_force = self.in_force();
        if version == 0 || version == in_force.version {
            return Ok(Response::new(in_force));
        }
        let state = self.doors.replica.machine().read();
        let found =
            state.monitor().history.iter().find(|each| each.version == version).map(message);
        found.map(Response::new).ok_or_else(|| {
            let said = format!("no rules of version {version}: see `hearth rules history`");
            Status::not_found(said)
        })
    }

    async fn push(&self, request: Request<PushRulesRequest>) -> Result<Response<RuleSet>, Status> {
        let mut request = request.into_inner();
        request.actor = acting(&request.actor);
        if request.actor.is_empty() {
            return Err(Status::invalid_argument("say who pushes: actor is empty"));
        }
        if request.actor.len() > TEXT_BYTES_MAX || request.note.len() > TEXT_BYTES_MAX {
            let said = format!("actor and note may have {TEXT_BYTES_MAX} bytes each");
            return Err(Status::invalid_argument(said));
        }
        let rules = rules::Rules::parse(&request.text).and_then(rules::Rules::with_codes);
        let rules = rules.map_err(Status::invalid_argument)?;
        let kinds = self.doors.replica.machine().event_check().kinds;
        rules.check_kinds(&kinds).map_err(Status::invalid_argument)?;
        let push = RulePush::new(&rules, &request.actor, &request.note);
        let command = Command::PushRules(Box::new(push));
        let (index, reply) = self.doors.commit(&command).await?;
        match reply {
            Reply::Done => Ok(Response::new(RuleSet {
                version: rules.version,
                text: rules.to_text(),
                actor: request.actor,
                note: request.note,
                at_us: 0,
                log_index: index,
            })),
            _ => Err(Status::internal("the log answered something else than that it is done")),
        }
    }

    async fn history(
        &self,
        request: Request<RulesHistoryRequest>,
    ) -> Result<Response<RulesHistory>, Status> {
        reach(&self.doors.replica, request.metadata(), ReadLevel::Linearizable).await?;
        let state = self.doors.replica.machine().read();
        let sets = state.monitor().history.iter().rev().map(message).collect();
        Ok(Response::new(RulesHistory { sets, is_full: state.monitor().history.is_full() }))
    }
}

fn message(version: &RuleVersion) -> RuleSet {
    RuleSet {
        version: version.version,
        text: version.text.clone(),
        actor: version.actor.clone(),
        note: version.note.clone(),
        at_us: version.at_us,
        log_index: version.log_index,
    }
}
