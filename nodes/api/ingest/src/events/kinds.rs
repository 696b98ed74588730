//! The gRPC service `Kinds`: declaring event kinds, listing them, and the retention of raw samples.

use crate::IngestApi;
use authorization::caller::acting;
use authorization::reading::{APPLY_WITHIN, reach};
use authorization::status::from_raft;
use proto::hearth::kinds_server::Kinds;
use proto::hearth::{
    DeclareKindRequest, EventKind, KindList, ListKindsRequest, SetSampleRetentionRequest,
};
use raft::ReadLevel;
use schema::event::{ID_BYTES_MAX, VALUE_MAX};
use schema::{DeclaredKind, Kind};
use state::Command;
use std::sync::Arc;
use tonic::{Request, Response, Status};

#[derive(Clone, Debug)]
pub struct KindsService(pub Arc<IngestApi>);

impl KindsService {
    async fn change(&self, command: &Command) -> Result<Response<KindList>, Status> {
        let (index, _) = self.0.commit(command).await?;
        let applied = self.0.replica.raft().wait_applied(index, APPLY_WITHIN).await;
        applied.map_err(|error| from_raft(&error))?;
        Ok(self.current())
    }

    fn current(&self) -> Response<KindList> {
        let state = self.0.replica.machine().read();
        let builtin = Kind::built_in().map(|kind| EventKind {
            name: kind.to_string(),
            unit: kind.measure().unit.to_owned(),
            min: kind.measure().range.0.max(-VALUE_MAX),
            max: kind.measure().range.1.min(VALUE_MAX),
            declared_by: String::new(),
            about: kind.subject().as_str().to_owned(),
        });
        let kinds = state.features().kinds();
        let declared = kinds.declared().iter().cloned().zip(0..).map(
            |(DeclaredKind { name, unit, min, max, actor }, at)| EventKind {
                name,
                unit,
                min,
                max,
                declared_by: actor,
                about: kinds.subject(Kind::Declared(at)).as_str().to_owned(),
            },
        );
        Response::new(KindList {
            kinds: builtin.chain(declared).collect(),
            sample_retention_s: state.features().samples().retention_s(),
            summarizes_samples: state.features().samples().summaries.is_enabled(),
        })
    }
}

#[macros::boxed]
impl Kinds for KindsService {
    async fn declare(
        &self,
        request: Request<DeclareKindRequest>,
    ) -> Result<Response<KindList>, Status> {
        let DeclareKindRequest { name, unit, min, max, actor, body } = request.into_inner();
        let actor = acting(&actor);
        if actor.is_empty() || actor.len() > ID_BYTES_MAX {
            let problem = format!("say who declares the kind: actor has 1 to {ID_BYTES_MAX} bytes");
            return Err(Status::invalid_argument(problem));
        }
        let kind = DeclaredKind { name, unit, min, max, actor };
        kind.check().map_err(Status::invalid_argument)?;
        let command = if body { Command::DeclareBodyKind } else { Command::DeclareKind };
        self.change(&command(Box::new(kind))).await
    }

    async fn list(&self, request: Request<ListKindsRequest>) -> Result<Response<KindList>, Status> {
        reach(&self.0.replica, request.metadata(), ReadLevel::Linearizable).await?;
        Ok(self.current())
    }

    async fn set_sample_retention(
        &self,
        request: Request<SetSampleRetentionRequest>,
    ) -> Result<Response<KindList>, Status> {
        let SetSampleRetentionRequest { seconds, summarize } = request.into_inner();
        let period = Command::SetSampleRetention { seconds };
        let Some(is_enabled) = summarize else { return self.change(&period).await };
        if seconds != 0 {
            self.change(&period).await?;
        }
        self.change(&Command::SetSampleSummaries(is_enabled)).await
    }
}
