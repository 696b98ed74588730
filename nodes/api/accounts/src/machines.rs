//! How a machine joins: with a line that names the cluster's authority by its hash, and holds a secret that is good
//! for three machines and an hour.

use crate::AccountsApi;
use crate::guard::step;
use crate::passwords::random;
use access::{AccessStep, By, Digest, digest};
use authorization::api::now;
use authorization::status::{denied, from_raft};
use config::Member;
use config::data_dir::{FIRST_PASSWORD, OWNER};
use proto::hearth::{JoinRequest, JoinResponse};
use std::net::IpAddr;
use std::path::PathBuf;
use tls::Authority;
use tonic::Status;

/// `hearth1.<hash of the authority's key>.<secret>@<address of a member's gRPC port>`
const VERSION: &str = "hearth1";

pub(crate) async fn join_line(api: &AccountsApi, by: By) -> Result<String, Status> {
    let authority = authority(api)?;
    let secret = schema::hex::encode(&random::<16>()?);
    step(api, AccessStep::IssueJoin(by, join_digest(&authority, &secret))).await?;
    let status = api.replica.raft().status();
    let own = status.members.iter().find(|member| member.id == status.node_id);
    let own = own.map_or_default(member_message).grpc;
    Ok(format!("{VERSION}.{}.{secret}@{own}", authority.fingerprint()))
}

/// A join token ends when an authority is added or retired: it hands out the keys, and a thief may have made one.
fn join_digest(authority: &Authority, secret: &str) -> Digest {
    digest(&format!("{secret} {:?}", authority.fingerprints()))
}

/// What stands on the terminal of whoever has founded a cluster.
#[derive(Debug)]
pub struct Invitation {
    /// For `hearth join`.
    pub join: String,
    /// For `hearth login`.
    pub login: String,
    pub owner: &'static str,
    /// The file that the owner's first password stands in.
    pub password: PathBuf,
    /// The address of the HTTP port.
    pub cockpit: String,
}

pub async fn invite(api: &AccountsApi) -> Result<Invitation, Status> {
    let mut applied = api.replica.machine().watch_applied();
    while api.replica.machine().read().access().is_empty() {
        applied.changed().await.map_err(|_| Status::unavailable("this node stops"))?;
    }
    let join = join_line(api, By::folder(format!("node-{}", api.replica.id()))).await?;
    let (line, address) = join.split_once('@').unwrap_or((&join, ""));
    let login = line.rsplit_once('.').map_or("", |(public, _)| public);
    let status = api.replica.raft().status();
    let own = status.members.iter().find(|member| member.id == status.node_id);
    Ok(Invitation {
        login: format!("{login}@{address}"),
        owner: OWNER,
        password: super::first::beside_keys(api)
            .unwrap_or_else(|| api.replica.settings().node.dir.join(FIRST_PASSWORD)),
        cockpit: own.map_or_default(member_message).http,
        join,
    })
}

fn authority(api: &AccountsApi) -> Result<Authority, Status> {
    let Some(file) = api.guard.security.cluster_file(&api.replica.settings().node.dir) else {
        return Err(Status::failed_precondition(
            "machines join by a line where the cluster has its own authority: this one has the site's certificates",
        ));
    };
    Authority::read(&file).map_err(|error| Status::failed_precondition(error.to_string()))
}

/// Takes a machine in as a learner, under an id that nobody ever had, and hands it the cluster's keys.
pub(crate) async fn join(
    api: &AccountsApi,
    request: JoinRequest,
    from: Option<IpAddr>,
) -> Result<JoinResponse, Status> {
    let JoinRequest { secret, grpc, flight, raft: peers, http } = request;
    let authority = authority(api)?;
    let secret = join_digest(&authority, &secret);
    api.replica.machine().read().access().join_holds(&secret, now(api)).map_err(denied)?;
    let status = api.replica.raft().status();
    // A machine that lost its disk takes the place of its old self.
    let known = status.members.iter().find(|member| member.member.raft == peers);
    if let Some(known) = known.filter(|known| known.standing != raft::Standing::Down) {
        let said =
            format!("node {} answers at {peers}: stop it first, or choose other ports", known.id);
        return Err(Status::already_exists(said));
    }
    step(api, AccessStep::UseJoin(By::word(&grpc, from), secret)).await?;
    let id = status.next_id;
    let member = Member { id, grpc, flight, raft: peers, http };
    let raft = api.replica.raft();
    raft.add_learner(id, replica::raft_member(&member)).await.map_err(|error| from_raft(&error))?;
    let settings = api.replica.settings();
    Ok(JoinResponse {
        id,
        group: settings.node.group.clone(),
        cluster_id: settings.node.cluster_id.clone(),
        cluster_file: authority.to_pem(),
        members: raft.status().members.iter().map(member_message).collect(),
    })
}

pub fn member_message(member: &raft::MemberStatus) -> proto::hearth::Member {
    let address = |name: &str| member.member.meta.get(name).cloned().unwrap_or_default();
    proto::hearth::Member {
        id: member.id,
        role: member.role.as_str().to_owned(),
        grpc: address("grpc"),
        flight: address("flight"),
        raft: member.member.raft.clone(),
        http: address("http"),
        matched_index: member.matched_index.unwrap_or(0),
        state: member.standing.as_str().to_owned(),
        last_heard_us: member.heard_us,
        behind: member.behind,
        disk: member.disk.map_or("", |disk| disk.state().as_str()).to_owned(),
        disk_free_bytes: member.disk.map(|disk| disk.free),
    }
}
