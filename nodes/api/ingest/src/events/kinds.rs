//! The gRPC service `Kinds`: declaring, listing and retiring event kinds, and the retention of raw samples.

use crate::IngestApi;
use authorization::caller::acting;
use authorization::reading::{APPLY_WITHIN, reach};
use authorization::status::{from_raft, from_refusal};
use proto::hearth::kinds_server::Kinds;
use proto::hearth::{
    DeclareKindRequest, DeclareKindsRequest, EventKind, KindList, ListKindsRequest,
    RetireKindRequest, SetSampleRetentionRequest,
};
use raft::ReadLevel;
use schema::event::{ID_BYTES_MAX, VALUE_MAX};
use schema::kinds::{kind_declared_twice, kind_refused, kinds_count_wrong};
use schema::record::{self, Field};
use schema::site::Site;
use schema::{DeclaredKind, Kind, Text};
use state::{Command, Declaration, KindsChange};
use std::collections::BTreeSet;
use std::sync::Arc;
use tonic::{Request, Response, Status};

#[derive(Clone, Debug)]
pub struct KindsService(pub Arc<IngestApi>);

impl KindsService {
    async fn change(&self, commands: &[Command]) -> Result<Response<KindList>, Status> {
        let mut index = 0;
        for command in commands {
            index = self.0.commit(command).await?.0;
        }
        let applied = self.0.replica.raft().wait_applied(index, APPLY_WITHIN).await;
        applied.map_err(|error| from_raft(&error))?;
        Ok(self.current())
    }

    async fn declare_all(
        &self,
        requests: Vec<DeclareKindRequest>,
    ) -> Result<Response<KindList>, Status> {
        if !(1..=Kind::DECLARED_MAX).contains(&requests.len()) {
            return Err(invalid(kinds_count_wrong(Kind::DECLARED_MAX)));
        }
        if requests.iter().any(|it| !it.fields.is_empty()) {
            let reached =
                replica::reading::reach_level(&self.0.replica, ReadLevel::Linearizable).await;
            reached.map_err(|error| from_raft(&error))?;
        }
        let site = Arc::clone(self.0.replica.machine().read().rows().site());
        let (is_alone, mut names, mut all) = (requests.len() == 1, BTreeSet::new(), Vec::new());
        for request in requests {
            let name = format!("{:.64}", request.name);
            let named = |why| if is_alone { why } else { kind_refused(name.clone(), why) };
            all.push(declaration(&site, request).map_err(named).map_err(invalid)?);
            if !names.insert(name.clone()) {
                return Err(invalid(kind_declared_twice(name)));
            }
        }
        self.change(&self.commands_for(all)?).await
    }

    /// Version 1.1 knows only the command for one kind. During an upgrade all are therefore tried first, and then
    /// declared in turn.
    fn commands_for(&self, all: Vec<Declaration>) -> Result<Vec<Command>, Status> {
        if all.len() > 1 {
            let mut known = self.0.replica.machine().event_check();
            let is_upgrading = known.level.is_writable() && known.kinds.has_old_limits;
            if !is_upgrading || all.iter().any(|it| it.fields.is_some()) {
                return Ok(vec![Command::ChangeKinds(KindsChange::Declare(all))]);
            }
            all.iter().try_for_each(|it| it.add_to(&mut known.kinds)).map_err(from_refusal)?;
        }
        let one = |Declaration { kind, is_body, fields }| Command::DeclareKind {
            kind: Box::new(kind),
            is_body,
            fields,
        };
        Ok(all.into_iter().map(one).collect())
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
            fields: Vec::new(),
            retired: false,
        });
        let kinds = state.features().kinds();
        let declared = kinds.declared().iter().cloned().zip(0..).map(
            |(DeclaredKind { name, unit, min, max, actor }, at)| EventKind {
                name,
                unit,
                min,
                max,
                declared_by: actor,
                retired: kinds.is_retired(Kind::Declared(at)),
                about: kinds.subject(Kind::Declared(at)).as_str().to_owned(),
                fields: kinds
                    .fields(Kind::Declared(at))
                    .into_iter()
                    .flatten()
                    .map(ToString::to_string)
                    .collect(),
            },
        );
        Response::new(KindList {
            kinds: builtin.chain(declared).collect(),
            sample_retention_s: state.features().samples().retention_s(),
            summarizes_samples: state.features().samples().summaries.is_enabled(),
            category_codes: Vec::new(),
        })
    }
}

fn invalid(why: Text) -> Status {
    proto::status(tonic::Code::InvalidArgument, why)
}

fn declaration(site: &Site, request: DeclareKindRequest) -> Result<Declaration, Text> {
    let DeclareKindRequest { name, unit, min, max, actor, body, fields } = request;
    let actor = acting(&actor);
    if actor.is_empty() || actor.len() > ID_BYTES_MAX {
        return Err(
            format!("say who declares the kind: actor has 1 to {ID_BYTES_MAX} bytes").into()
        );
    }
    let mut kind = DeclaredKind { name, unit, min, max, actor };
    let fields = if fields.is_empty() {
        None
    } else if kind.unit.is_empty() && min == 0.0 && max == 0.0 && !body {
        (kind.unit, kind.min, kind.max) = (record::UNIT.to_owned(), -VALUE_MAX, VALUE_MAX);
        Some(parse_fields(site, &fields)?)
    } else {
        return Err(record::record_has_no_unit());
    };
    kind.check()?;
    Ok(Declaration { kind, is_body: body, fields })
}

/// A declared table is a key only if its rows can be entities. Privacy requests find a record by its resident alone.
fn parse_fields(site: &Site, texts: &[String]) -> Result<Vec<Field>, Text> {
    let fields = texts.iter().map(|it| it.parse()).collect::<Result<Vec<Field>, _>>()?;
    for field in &fields {
        let checked = field.table().map_or(Ok(()), |it| site.check_entities(it));
        checked.map_err(|why| record::record_key_refused(field.name.clone(), why))?;
    }
    Ok(fields)
}

#[macros::boxed]
impl Kinds for KindsService {
    async fn declare(
        &self,
        request: Request<DeclareKindRequest>,
    ) -> Result<Response<KindList>, Status> {
        self.declare_all(vec![request.into_inner()]).await
    }

    async fn declare_many(
        &self,
        request: Request<DeclareKindsRequest>,
    ) -> Result<Response<KindList>, Status> {
        self.declare_all(request.into_inner().kinds).await
    }

    async fn retire(
        &self,
        request: Request<RetireKindRequest>,
    ) -> Result<Response<KindList>, Status> {
        // No name is that long, and the log need not hold a longer one.
        let name = format!("{:.64}", request.get_ref().name);
        self.change(&[Command::ChangeKinds(KindsChange::Retire { name })]).await
    }

    async fn list(&self, request: Request<ListKindsRequest>) -> Result<Response<KindList>, Status> {
        reach(&self.0.replica, request.metadata(), ReadLevel::Linearizable).await?;
        let (mut list, texts) = (self.current(), &request.get_ref().categories);
        list.get_mut().category_codes =
            texts.iter().map(|text| schema::category::code(text) as u32).collect();
        Ok(list)
    }

    async fn set_sample_retention(
        &self,
        request: Request<SetSampleRetentionRequest>,
    ) -> Result<Response<KindList>, Status> {
        let SetSampleRetentionRequest { seconds, summarize } = request.into_inner();
        let period = Command::SetSampleRetention { seconds };
        let Some(is_enabled) = summarize else { return self.change(&[period]).await };
        if seconds != 0 {
            self.change(&[period]).await?;
        }
        self.change(&[Command::SetSampleSummaries(is_enabled)]).await
    }
}
