//! The cluster as its operator sees it.

use super::{backup, keys, lake};
use crate::OperationsApi;
use accounts_api::machines::member_message;
use authorization::caller::acting;
use authorization::status::{from_raft, from_refusal};
use proto::hearth::cluster_server::Cluster;
use proto::hearth::{
    BackupPart, BackupRequest, ChangeMembershipRequest, DiagnoseRequest, DiagnoseResponse,
    Divergence, FinishUpgradeRequest, GetNoticesHoldRequest, ListBackupsRequest,
    ListBackupsResponse, Member, NoticesHold, ReleaseNoticesRequest, SealMonthsRequest,
    SnapshotRequest, StatusResponse, TestChannelRequest, TestChannelResponse,
    TransferLeadershipRequest, VerifyLakeRequest, Visible,
};
use replica::{Freshness, NotYet, Since, Standing};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

/// How long one who asks for a snapshot waits for it.
const SNAPSHOT_WITHIN: Duration = Duration::from_mins(10);
const ACTOR_BYTES_MAX: usize = 128;

#[derive(Clone, Debug)]
pub struct ClusterService(pub Arc<OperationsApi>);

/// What this node knows of the cluster.
pub fn status(api: &OperationsApi) -> StatusResponse {
    let status = api.replica.raft().status();
    let writable = replica::Writable::of(&status, api.replica.quarantined());
    let can_finish_upgrade = api.replica.can_finish_upgrade();
    let state = api.replica.machine().read();
    let (checked_index, checked_hash) = state.checks().agreed().unwrap_or_default();
    let diverged = diverged_members(&status, state.checks().diverged());
    StatusResponse {
        cluster_id: api.replica.settings().node.cluster_id.clone(),
        node_id: status.node_id,
        leader_id: status.leader_id.unwrap_or(0),
        term: status.term,
        last_log_index: status.last_log_index,
        committed_index: status.committed,
        applied_index: status.applied,
        snapshot_index: status.snapshot_index,
        recorded_index: api.replica.machine().recorded_index(),
        scored_index: state.scoring().scores.scored_index,
        state_hash: state.hash().to_vec(),
        state_hash_index: state.applied(),
        members: status.members.iter().map(member_message).collect(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        group: api.replica.group().to_owned(),
        next_node_id: status.next_id,
        standing: Standing::of(api.replica.raft(), &status).as_str().to_owned(),
        left_node_ids: status.left_ids.clone(),
        identity: status.identity.clone().unwrap_or_default(),
        history: api.replica.raft().restores().history(),
        foreign_node_ids: status.foreign_ids.clone(),
        can_finish_upgrade,
        checked_index,
        checked_hash: checked_hash.to_vec(),
        diverged: diverged
            .map(|(id, found)| Divergence { id, log_index: found.index, found_us: found.found_us })
            .collect(),
        quarantined: api.replica.quarantined().unwrap_or_default().to_owned(),
        ledger_seq: state.ledger().head().0,
        ledger_head: state.ledger().head().1.to_vec(),
        visible: visible(api.replica.machine().freshness()),
        writes: writable.as_str().to_owned(),
        writes_refused: writable.refusal().unwrap_or_default().to_owned(),
        // A node out of service takes no part, and cannot tell.
        majority_lost_us: if api.replica.quarantined().is_some() {
            0
        } else {
            status.majority_lost_us
        },
        sources: ingest_api::senders::status::all(&api.ingest, &state, schema::Text::to_string),
        scoring_lags: crate::monitoring::scoring::lags(api),
        notices_go: notify::notices_go(&api.notifier).to_owned(),
    }
}

fn visible(freshness: &Freshness) -> Vec<Visible> {
    let told = Since::ALL.into_iter().map(|from| {
        let newest = freshness.newest(from);
        Visible {
            from: from.as_str().to_owned(),
            events: newest.events,
            p50_us: newest.p50_us,
            p99_us: newest.p99_us,
            longest_us: newest.longest_us,
            within_goal: freshness.within_goal(from).unwrap_or(0.0),
            goal_us: freshness.goal_us(),
        }
    });
    told.collect()
}

/// Those who have diverged and still belong to the cluster.
pub(crate) fn diverged_members<'a>(
    status: &raft::Status,
    diverged: &'a BTreeMap<u64, state::Divergence>,
) -> impl Iterator<Item = (u64, &'a state::Divergence)> {
    let members: BTreeSet<u64> = status.members.iter().map(|member| member.id).collect();
    diverged.iter().filter(move |(id, _)| members.contains(id)).map(|(id, found)| (*id, found))
}

fn raft_member(member: Member) -> raft::Member {
    let Member { id, grpc, flight, raft, http, .. } = member;
    replica::raft_member(&config::Member { id, grpc, flight, raft, http })
}

#[macros::boxed]
impl Cluster for ClusterService {
    handlers::forward! {
        cluster(api, request);
        status => Ok(status(api)),
        list_queries => Ok(super::queries::list(api)),
        cancel_query => Ok(super::queries::cancel(api, &request.id)),
        list_keys => keys::list(api, request.with_needs).await,
        set_channel after Linearizable => super::channels::set(api, request).await,
        get_protection after Linearizable => Ok(crate::protection::get(api)),
        acknowledge_uncovered after Linearizable => crate::protection::acknowledge(api, request).await,
        list_channels => Ok(notify::list_channels(&api.notifier, schema::Text::encode)),
    }

    async fn seal_months(
        &self,
        request: Request<SealMonthsRequest>,
    ) -> Result<Response<lake::Steps>, Status> {
        lake::seal(&self.0, &request.into_inner().month).map(Response::new)
    }

    async fn verify_lake(
        &self,
        _: Request<VerifyLakeRequest>,
    ) -> Result<Response<lake::Steps>, Status> {
        lake::verify(&self.0).map(Response::new)
    }

    type BackupStream = ReceiverStream<Result<BackupPart, Status>>;
    type SealMonthsStream = lake::Steps;
    type VerifyLakeStream = lake::Steps;

    async fn diagnose(
        &self,
        request: Request<DiagnoseRequest>,
    ) -> Result<Response<DiagnoseResponse>, Status> {
        let with_files = request.into_inner().with_files;
        Ok(Response::new(crate::monitoring::diagnose(&self.0, with_files).await))
    }

    async fn change_membership(
        &self,
        request: Request<ChangeMembershipRequest>,
    ) -> Result<Response<StatusResponse>, Status> {
        let ChangeMembershipRequest { action, member, replaces } = request.into_inner();
        let Some(member) = member.filter(|member| member.id != 0) else {
            return Err(Status::invalid_argument("say which member: member.id is 0"));
        };
        let raft = self.0.replica.raft();
        match action.as_str() {
            "add_learner" if member.raft.is_empty() => {
                return Err(Status::invalid_argument(
                    "a learner needs its raft address: member.raft is empty",
                ));
            }
            "add_learner" => raft.add_learner(member.id, raft_member(member)).await,
            "promote" => raft.promote(member.id).await,
            "demote" => raft.demote(member.id).await,
            "remove" => raft.remove(member.id).await,
            "replace" if replaces == 0 => {
                return Err(Status::invalid_argument("say whose place it takes: replaces is 0"));
            }
            "replace" => raft.replace(replaces, member.id).await,
            other => {
                let said = format!(
                    "unknown action {other:?}: add_learner, promote, demote, remove or replace"
                );
                return Err(Status::invalid_argument(said));
            }
        }
        .map_err(|error| from_raft(&error))?;
        Ok(Response::new(status(&self.0)))
    }

    async fn transfer_leadership(
        &self,
        request: Request<TransferLeadershipRequest>,
    ) -> Result<Response<StatusResponse>, Status> {
        self.0
            .replica
            .raft()
            .transfer_leader(request.into_inner().to)
            .await
            .map_err(|error| from_raft(&error))?;
        Ok(Response::new(status(&self.0)))
    }

    async fn finish_upgrade(
        &self,
        _: Request<FinishUpgradeRequest>,
    ) -> Result<Response<StatusResponse>, Status> {
        self.0.replica.finish_upgrade().await.map_err(|error| match error {
            NotYet::Raft(error) => from_raft(&error),
            NotYet::Silent | NotYet::Older => Status::failed_precondition(error.to_string()),
        })?;
        Ok(Response::new(status(&self.0)))
    }

    async fn snapshot(
        &self,
        _: Request<SnapshotRequest>,
    ) -> Result<Response<StatusResponse>, Status> {
        let written = self.0.replica.raft().snapshot_within(SNAPSHOT_WITHIN).await;
        written.map_err(|error| from_raft(&error))?;
        Ok(Response::new(status(&self.0)))
    }

    async fn release_notices(
        &self,
        request: Request<ReleaseNoticesRequest>,
    ) -> Result<Response<NoticesHold>, Status> {
        let ReleaseNoticesRequest { actor, only_new, known } = request.into_inner();
        if let Some(known) = known {
            notify::learn(&self.0.notifier, &known);
            return Ok(Response::new(notify::word(&self.0.notifier)));
        }
        let actor = acting(&actor);
        if actor.is_empty() || actor.len() > ACTOR_BYTES_MAX {
            let said = format!("say who releases them: actor has 1 to {ACTOR_BYTES_MAX} bytes");
            return Err(Status::invalid_argument(said));
        }
        let released = notify::release(&self.0.notifier, &actor, only_new).await;
        released.map(Response::new).map_err(|error| {
            Status::unavailable(format!("the release could not be written down: {error}"))
        })
    }

    async fn list_backups(
        &self,
        request: Request<ListBackupsRequest>,
    ) -> Result<Response<ListBackupsResponse>, Status> {
        authorization::reading::reach(&self.0.replica, request.metadata(), raft::ReadLevel::Local)
            .await?;
        Ok(Response::new(backup::list(&self.0.replica.machine().read())))
    }

    async fn test_channel(
        &self,
        request: Request<TestChannelRequest>,
    ) -> Result<Response<TestChannelResponse>, Status> {
        let (notifier, request) = (Arc::clone(&self.0.notifier), request.into_inner());
        let object = format!("{:.64}", request.name);
        self.0.audit.record_people(("test_channel", &object), Vec::new()).await?;
        let sent = tokio::task::spawn_blocking(move || {
            notify::test_channel(&notifier, &request.name, request.to.trim())
        });
        let error = sent
            .await
            .map_err(|_| Status::internal("the test ended early"))?
            .map_err(from_refusal)?;
        Ok(Response::new(TestChannelResponse {
            delivered: error.is_none(),
            error: error.unwrap_or_default().encode(),
        }))
    }

    async fn get_notices_hold(
        &self,
        request: Request<GetNoticesHoldRequest>,
    ) -> Result<Response<NoticesHold>, Status> {
        let word = notify::word(&self.0.notifier);
        let is_counted = request.into_inner().count;
        Ok(Response::new(if is_counted { notify::counted(&self.0.notifier, word) } else { word }))
    }

    async fn backup(
        &self,
        _: Request<BackupRequest>,
    ) -> Result<Response<Self::BackupStream>, Status> {
        let Ok(place) = Arc::clone(&self.0.capacity.backups).try_acquire_owned() else {
            return Err(Status::resource_exhausted(
                "a backup is being taken from this node already (limit 1); ask another node, or later",
            ));
        };
        let (to, parts) = mpsc::channel(backup::CHANNEL_PARTS);
        let caller = authorization::caller::current();
        let api = Arc::clone(&self.0);
        tokio::spawn(async move {
            let _place = place;
            let outcome = tokio::select! {
                outcome = authorization::caller::within(caller, backup::send(&api, &to)) => outcome,
                () = to.closed() => return,
            };
            if let Err(status) = outcome {
                // Who has gone away need not know.
                drop(to.send(Err(status)).await);
            }
        });
        Ok(Response::new(ReceiverStream::new(parts)))
    }
}
