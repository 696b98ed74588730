//! A node whose data are damaged or lost, or that holds something else than the others, begins anew under an
//! id that nobody ever had, gets everything from its peers, and then takes the place of its old self.

use crate::known_peers;
use crate::node::NodeError;
use client::login::Login;
use client::{Client, ClientError, cluster_client};
use config::Config;
use config::data_dir::JOINING;
use config::keys::Keys;
use proto::hearth::{ChangeMembershipRequest, Member, StatusResponse};
use replica::Replica;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// How often the new node asks whether it may take the old one's place.
const ASK_AGAIN: Duration = Duration::from_secs(1);

#[derive(Debug, thiserror::Error)]
pub(crate) enum RebuildError {
    #[error(
        "there is no other member in the configuration to rebuild this node from: add one to cluster.members"
    )]
    NoPeers,
    #[error(
        "the peers cannot take this node in anew: {0}; where most disks are lost, use hearth cluster recover on a node that is left, or hearth cluster restore"
    )]
    Peers(#[from] ClientError),
    #[error(transparent)]
    Raft(#[from] raft::Error),
    #[error("{0}")]
    Keys(String),
    #[error("{}: {source}", path.display())]
    Io { path: PathBuf, source: std::io::Error },
}

/// What has to begin anew, by why the node could not start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Damage {
    /// The log or a snapshot: this node may have forgotten what it promised, so its id is spent.
    Log,
    /// The state itself was wrong, and so may be what was recorded from it.
    State,
    /// The warehouse, which is derived.
    Warehouse,
}

impl Damage {
    pub(crate) fn of(error: &NodeError) -> Option<Self> {
        match error {
            NodeError::Replica(replica::Error::Raft(raft::Error::Damaged { .. }))
            | NodeError::Lost(_) => Some(Self::Log),
            NodeError::Replica(replica::Error::Quarantined(_)) => Some(Self::State),
            NodeError::Replica(replica::Error::Warehouse(warehouse::Error::Damaged { .. })) => {
                Some(Self::Warehouse)
            }
            _ => None,
        }
    }
}

/// Returns once the warehouse is known to be damaged and a peer can give its history back. A single node keeps the
/// file, which has the only copy of all its other rows.
pub(crate) async fn warehouse_to_rebuild(replica: &Replica) {
    let damage = warehouse::scrub(replica.warehouse()).await;
    tracing::error!(damage, "the warehouse's file is damaged; `hearth doctor` says what follows");
    loop {
        let status = replica.raft().status();
        if status.members.len() > 1 && status.leader_id.is_some() {
            return;
        }
        tokio::time::sleep(ASK_AGAIN).await;
    }
}

/// Moves the damaged files aside and makes room for new ones. The node must not be running.
pub(crate) async fn begin(config: &Config, damage: Damage) -> Result<(), RebuildError> {
    let dir = &config.node.dir;
    if damage != Damage::Log {
        for name in
            [warehouse::WAREHOUSE_FILE.to_owned(), format!("{}.wal", warehouse::WAREHOUSE_FILE)]
        {
            move_aside(&dir.join(name))?;
        }
    }
    if damage == Damage::Warehouse {
        return Ok(());
    }
    let keys = Keys::open(config).map_err(|error| RebuildError::Keys(error.to_string()))?;
    let settings = replica::Settings::from_config(config, &keys).map_err(RebuildError::Keys)?;
    let id = join(config, &settings).await?;
    let aside = raft::start_over(&settings.raft(config.node.id), id)?;
    replica::lift_quarantine(dir)
        .map_err(|source| RebuildError::Io { path: dir.clone(), source })?;
    tracing::warn!(
        id,
        old_data = %aside.display(),
        "this node begins anew under a new id; once it has caught up it takes the old one's place"
    );
    Ok(())
}

/// Has the peers take this node in as a learner under an id that nobody ever had.
async fn join(config: &Config, settings: &replica::Settings) -> Result<u64, RebuildError> {
    let own = config.cluster.members.iter().find(|member| member.id == config.node.id);
    let peers: Vec<String> = known_peers::all(config).into_iter().collect();
    let own = own.filter(|_| !peers.is_empty()).ok_or(RebuildError::NoPeers)?;
    let login = Login::of_way(settings.way.clone());
    let mut client = Client::by(&login, &peers.join(","))?;
    // A peer may be as empty as this node, or have founded a cluster of its own.
    let knows_this_node = |status: &StatusResponse| {
        status.cluster_id == config.node.cluster_id
            && (status.left_node_ids.contains(&own.id)
                || status.members.iter().any(|known| known.id == own.id || known.raft == own.raft))
    };
    let (mut next_id, mut members) = (0, Vec::new());
    for peer in client.each() {
        if let Some(status) = peer.status_once().await.ok().filter(knows_this_node) {
            next_id = next_id.max(status.next_node_id);
            members.push(peer.addresses());
        }
    }
    if !members.is_empty() {
        client = Client::by(&login, &members.join(","))?;
    }
    let status = client.status().await?;
    let next_id = next_id.max(status.next_node_id);
    // The second machine of `hearth join` still has to vote once there is a third.
    let voters = status.members.iter().filter(|known| known.role != raft::Role::Learner.as_str());
    if voters.count() == 1 && !config.cluster.bootstrap && config.security.is_closed() {
        let path = config.node.dir.join(JOINING);
        std::fs::write(&path, "").map_err(|source| RebuildError::Io { path, source })?;
    }
    // An id that was configured and never joined is new to the peers, and not to this node.
    let had = settings.resolve_id();
    let had = had.unwrap_or_default().max(config.node.id);
    let id = next_id.max(had + 1);
    let request = ChangeMembershipRequest {
        action: "add_learner".to_owned(),
        member: Some(Member {
            id,
            grpc: own.grpc.clone(),
            flight: own.flight.clone(),
            raft: own.raft.clone(),
            http: own.http.clone(),
            ..Member::default()
        }),
        replaces: 0,
    };
    client
        .call(|channel| {
            let request = request.clone();
            async move { cluster_client(channel).change_membership(request).await.map(drop) }
        })
        .await?;
    Ok(id)
}

fn move_aside(file: &Path) -> Result<(), RebuildError> {
    let trouble = |source| RebuildError::Io { path: file.to_owned(), source };
    if !file.exists() {
        return Ok(());
    }
    let place = raft::place_aside(file).map_err(trouble)?;
    std::fs::rename(file, &place).map_err(trouble)
}

/// On a node that began anew: takes the place of whoever else is known under its raft address.
pub(crate) async fn take_place(replica: Arc<Replica>) {
    loop {
        let status = replica.raft().status();
        let own = status.members.iter().find(|member| member.id == status.node_id);
        if let Some(own) = own {
            let mut old = status
                .members
                .iter()
                .filter(|other| other.id != own.id && other.member.raft == own.member.raft);
            let Some(old) = old.next() else { return };
            let outcome = if old.role == raft::Role::Learner {
                replica.raft().remove(old.id).await
            } else {
                replica.raft().replace(old.id, own.id).await
            };
            match outcome {
                Ok(()) => tracing::warn!(
                    old = old.id,
                    new = own.id,
                    "this node has taken the old one's place"
                ),
                Err(error) => tracing::info!(%error, "this node is not in the old one's place yet"),
            }
        }
        tokio::time::sleep(ASK_AGAIN).await;
    }
}
