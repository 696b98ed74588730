//! A node with an empty disk is new, or it has lost its disk, and with it the votes that it gave and the
//! entries that it confirmed. It neither votes nor founds a cluster before its peers have told which.
//!
//! That a cluster is new can be told by all its members together only: any one of them may hold the data
//! of the old one. So each waits until all have answered that they have none, notes that in its log, and
//! the one with the lowest id founds the cluster once all have noted it.
//!
//! A configuration that names no peer proves nothing: machines may have joined since. Such a node waits for
//! their calls, and one that `hearth new` has set up founds at its first start only.
//!
//! Backups under the cluster's name show that it has lost all its disks. It is then restored, not founded.

use crate::known_peers::{self, PEERS_MAX};
use crate::node::{Node, NodeError};
use backups::Destination;
use client::login::Login;
use client::{Client, ClientError};
use config::data_dir::{FOUNDING, JOINING, UNFOUNDED};
use config::{Config, Member};
use proto::hearth::StatusResponse;
use raft::{Raft, Role};
use replica::Standing;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tls::Way;

/// How often the peers are asked.
const ASK_EVERY: Duration = Duration::from_millis(100);
/// How often it is said what this node waits for.
const SAY_EVERY: Duration = Duration::from_secs(5);
/// Running peers call a silent member within this time.
const LISTEN_FOR: Duration = Duration::from_secs(2);

fn remove_marker(dir: &Path, name: &str) -> Result<(), NodeError> {
    let marker = dir.join(name);
    match std::fs::remove_file(&marker) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(NodeError::Start(format!("{}: {error}", marker.display())))
        }
        _ => Ok(()),
    }
}

/// What the answers of the peers mean for a node that belongs to no cluster.
#[derive(Debug, PartialEq, Eq)]
enum Advice {
    /// For what.
    Wait(String),
    /// The disk is a new one: the node may vote, and take entries.
    Enter,
    Found,
    /// Who the cluster takes this node for.
    Lost(String),
    /// The node is marked as joining, and the cluster has no member at its address.
    Join,
}

/// A node that belongs to no cluster, and those whom it asks.
#[derive(Debug)]
pub(crate) struct Newcomer {
    config: Config,
    login: Login,
    peers: Vec<Client>,
    /// Peers that the configuration does not name, by address.
    discovered: BTreeMap<String, Client>,
    begun: Instant,
    /// Where its backups go, until that is known to have none of this cluster.
    destination: Option<Destination>,
}

/// Goes into the cluster as far as the peers' answers allow now. Where they do not say enough, the newcomer
/// is given back, to go on asking once this node answers as well.
pub(crate) async fn enter(
    config: &Config,
    way: &Way,
    raft: &Raft,
    destination: Option<Destination>,
) -> Result<Option<Newcomer>, NodeError> {
    remove_marker(&config.node.dir, UNFOUNDED)?;
    if !raft.status().members.is_empty() {
        return remove_marker(&config.node.dir, FOUNDING).map(|()| None);
    }
    let mut newcomer = Newcomer::new(config, way, destination)
        .map_err(|error| NodeError::Start(error.to_string()))?;
    newcomer.discover(known_peers::read(&config.node.dir));
    loop {
        let is_listening = newcomer.peers.is_empty() && newcomer.begun.elapsed() < LISTEN_FOR;
        match newcomer.advance(raft).await? {
            None => return Ok(None),
            Some(_) if is_listening => tokio::time::sleep(ASK_EVERY).await,
            Some(_) => return Ok(Some(newcomer)),
        }
    }
}

impl Newcomer {
    fn new(
        config: &Config,
        way: &Way,
        destination: Option<Destination>,
    ) -> Result<Self, ClientError> {
        let login = Login::of_way(way.clone());
        let peers = config.cluster.members.iter().filter(|member| member.id != config.node.id);
        let peers =
            peers.map(|member| Client::by(&login, &member.grpc)).collect::<Result<_, _>>()?;
        let (discovered, begun) = (BTreeMap::new(), Instant::now());
        Ok(Self { config: config.clone(), login, peers, discovered, begun, destination })
    }

    /// Adds peers to ask, and saves them for a rebuild. True if any of them is new.
    fn discover(&mut self, addresses: impl IntoIterator<Item = String>) -> bool {
        let before = self.discovered.len();
        for address in addresses {
            if self.discovered.len() < PEERS_MAX
                && self.config.cluster.members.iter().all(|member| member.grpc != address)
                && let Entry::Vacant(entry) = self.discovered.entry(address)
                && let Ok(client) = Client::by(&self.login, entry.key())
            {
                entry.insert(client);
            }
        }
        let has_grown = self.discovered.len() > before;
        if has_grown {
            known_peers::write(&self.config.node.dir, self.discovered.keys());
        }
        has_grown
    }

    fn advice(&self, raft: &Raft, answers: &[Option<StatusResponse>]) -> Advice {
        let config = &self.config;
        let is_alone = config.cluster.members.len() == 1 && raft.id() == config.node.id;
        if !is_alone || answers.iter().flatten().any(is_group) {
            return advise(config, raft.id(), raft.waits_for_admission(), answers);
        }
        if config.node.dir.join(FOUNDING).exists() {
            return Advice::Found;
        }
        let has_peers = !self.discovered.is_empty() || !raft.callers().is_empty();
        advise_sole_member(config, has_peers, self.begun.elapsed())
    }

    /// Asks on until this node belongs to a cluster, or is known to have lost its disk.
    pub(crate) async fn settle(mut self, node: Arc<Node>) {
        let mut said = Instant::now();
        loop {
            tokio::time::sleep(ASK_EVERY).await;
            match self.advance(node.replica.raft()).await {
                Ok(None) => return,
                Ok(Some(why)) if said.elapsed() >= SAY_EVERY => {
                    tracing::warn!(why, "this node belongs to no cluster yet");
                    said = Instant::now();
                }
                Ok(Some(_)) => {}
                Err(error) => return node.give_up(error),
            }
        }
    }

    /// Gives what has to be waited for, if anything.
    async fn advance(&mut self, raft: &Raft) -> Result<Option<String>, NodeError> {
        loop {
            if !raft.status().members.is_empty() {
                return Ok(None);
            }
            self.discover(raft.callers());
            let mut asked = Vec::new();
            for peer in self.peers.iter().chain(self.discovered.values()) {
                asked.push(self.ask(peer));
            }
            let answers = futures::future::join_all(asked).await;
            if self.discover(addresses_in(&answers)) {
                continue;
            }
            let advice = self.advice(raft, &answers);
            let is_founder = matches!(advice, Advice::Enter | Advice::Found)
                && !self.config.cluster.members.is_empty()
                && !answers.iter().flatten().any(is_group);
            if is_founder && let Some(why) = self.refuse_beside_backups().await? {
                return Ok(Some(why));
            }
            match advice {
                Advice::Wait(why) => return Ok(Some(why)),
                Advice::Enter => raft.admit().await.map_err(replica::Error::from)?,
                Advice::Found => {
                    let members = self.config.cluster.members.iter();
                    raft.bootstrap(
                        members.map(|member| (member.id, replica::raft_member(member))).collect(),
                    )
                    .await
                    .map_err(replica::Error::from)?;
                    return remove_marker(&self.config.node.dir, FOUNDING).map(|()| None);
                }
                Advice::Join => {
                    return Err(NodeError::Lost(
                        "the cluster has no member at this node's address: the node joins it, \
                         under a new id, by: hearth serve --config FILE --rebuild"
                            .to_owned(),
                    ));
                }
                Advice::Lost(known) => {
                    let dir = self.config.node.dir.display();
                    return Err(NodeError::Lost(format!(
                        "{dir} is empty, but the cluster knows {known}: this node has lost its data; \
                         it gets them from its peers, under a new id, by: hearth serve --config FILE --rebuild"
                    )));
                }
            }
        }
    }

    /// Gives what has to be waited for, while the destination does not answer.
    async fn refuse_beside_backups(&mut self) -> Result<Option<String>, NodeError> {
        let (dir, name) = (&self.config.node.dir, &self.config.node.cluster_id);
        let Some(destination) = self.destination.clone().filter(|_| !dir.join(FOUNDING).exists())
        else {
            return Ok(None);
        };
        let asked = name.clone();
        let found = tokio::task::spawn_blocking(move || destination.has_backups_of(&asked)).await;
        match found.map_err(|error| NodeError::Start(error.to_string()))? {
            Ok(false) => {
                self.destination = None;
                Ok(None)
            }
            Ok(true) => {
                // Without the marker, a restore asks for an empty folder.
                drop(std::fs::write(dir.join(UNFOUNDED), ""));
                Err(NodeError::Start(format!(
                    "{} is empty, but [backup] has backups of the cluster {name}: restore them with hearth backup \
                     restore; for an empty cluster, choose another node.cluster_id",
                    dir.display()
                )))
            }
            Err(error) => {
                tokio::time::sleep(SAY_EVERY).await;
                Ok(Some(format!(
                    "[backup] may have backups of this cluster, and cannot be read: {error}"
                )))
            }
        }
    }

    /// A node of another cluster that has this address says nothing about this one.
    async fn ask(&self, peer: &Client) -> Option<StatusResponse> {
        let own = &self.config.node;
        let status = peer.status_once().await.ok()?;
        (status.cluster_id == own.cluster_id && status.group == own.group).then_some(status)
    }
}

fn addresses_in(answers: &[Option<StatusResponse>]) -> Vec<String> {
    let members = answers.iter().flatten().flat_map(|answer| &answer.members);
    members.map(|member| member.grpc.clone()).collect()
}

/// The first entry names the founders; where there is no other, a cluster is about to be founded.
fn is_group(answer: &StatusResponse) -> bool {
    !answer.members.is_empty() && answer.last_log_index > 0
}

/// The configuration names this node alone, and no peer has answered.
fn advise_sole_member(config: &Config, has_peers: bool, waited: Duration) -> Advice {
    let why = if has_peers {
        "this node has peers, but none can be asked: start them, or add one to cluster.members"
    } else if !config.cluster.bootstrap || is_written_by_new(config) {
        "its data folder is empty, and it waits for its cluster's other members to call: start them; \
         if there are none, stop it and use hearth cluster restore in a folder with only node.toml \
         and cluster.pem, or hearth new for an empty cluster"
    } else if waited < LISTEN_FOR {
        "it listens for the members of an existing cluster"
    } else {
        return Advice::Found;
    };
    Advice::Wait(why.to_owned())
}

/// The `hearth new` of 5e8836c left `bootstrap = true` in the file, although it founded the cluster itself.
fn is_written_by_new(config: &Config) -> bool {
    let security = &config.security;
    security.is_closed()
        && security.seal
        && security.site.is_none()
        && !security.names.is_empty()
        && config.native.onnxruntime.is_some()
}

/// `own` is the id that the node runs under. The answers of the configured members come first, in order.
fn advise(config: &Config, own: u64, is_empty: bool, answers: &[Option<StatusResponse>]) -> Advice {
    let groups = || answers.iter().flatten().filter(|answer| is_group(answer));
    if groups().next().is_none() {
        return advise_founder(config, own, is_empty, answers);
    }
    if !is_empty {
        return Advice::Wait("the leader has not called yet".to_owned());
    }
    let is_voter = |group: &StatusResponse| {
        group.members.iter().any(|known| known.id == own && known.role != Role::Learner.as_str())
    };
    if groups().any(is_voter) {
        return Advice::Lost(format!("node {own} as a voter"));
    }
    // Only the leader knows what came last, and who has confirmed what.
    let leader = groups().filter(|group| group.leader_id == group.node_id);
    let Some(leader) = leader.max_by_key(|leader| leader.term) else {
        return Advice::Wait("the cluster has no leader that answers".to_owned());
    };
    let member = config.cluster.members.iter().find(|member| member.id == config.node.id);
    // Its configured id proves nothing then: a rebuilt node may have been given the same.
    if config.node.dir.join(JOINING).exists()
        && member.is_some_and(|member| leader.members.iter().all(|known| known.raft != member.raft))
    {
        return Advice::Join;
    }
    let has_left = leader.left_node_ids.contains(&own);
    match leader.members.iter().find(|known| known.id == own) {
        Some(known) if known.matched_index == 0 => return Advice::Enter,
        Some(_) => return Advice::Lost(format!("node {own} as a learner that had entries")),
        None if has_left => return Advice::Lost(format!("node {own} as one that has left")),
        None => {}
    }
    let Some(member) = member else {
        return Advice::Wait(format!("the cluster does not know node {own}: hearth cluster add"));
    };
    match leader.members.iter().find(|known| known.raft == member.raft) {
        Some(known) => Advice::Lost(format!("node {} at {}", known.id, known.raft)),
        None => Advice::Wait(format!("the cluster does not know node {own}: {}", add(member))),
    }
}

/// The command that takes a member in.
fn add(member: &Member) -> String {
    let Member { id, grpc, flight, raft, http } = member;
    format!("hearth cluster add {id} --grpc {grpc} --flight {flight} --raft {raft} --http {http}")
}

/// Nobody who has answered belongs to a cluster.
fn advise_founder(
    config: &Config,
    own: u64,
    is_empty: bool,
    answers: &[Option<StatusResponse>],
) -> Advice {
    let members = &config.cluster.members;
    if !members.is_empty() && members.iter().all(|member| member.id != own) {
        return Advice::Wait("no peer belongs to a cluster".to_owned());
    }
    let peers = members.iter().filter(|member| member.id != config.node.id);
    let silent: Vec<&str> = peers
        .zip(answers)
        .filter(|(_, answer)| answer.is_none())
        .map(|(member, _)| member.grpc.as_str())
        .collect();
    if !silent.is_empty() {
        return Advice::Wait(format!(
            "a cluster is founded when all its members have answered, as each may hold data; silent: {}",
            silent.join(", ")
        ));
    }
    // A node that joined later may only know peers that have lost their disks, too.
    let is_founding = config.cluster.bootstrap
        || members.is_empty()
        || answers.iter().flatten().any(|peer| peer.standing != Standing::New.as_str());
    if is_empty && is_founding {
        return Advice::Enter;
    }
    let first = members.iter().map(|member| member.id).min();
    let all_know = answers.iter().flatten().all(|peer| peer.standing != Standing::New.as_str());
    if config.cluster.bootstrap && first == Some(own) && all_know {
        return Advice::Found;
    }
    Advice::Wait("the cluster is about to be founded by the member with the lowest id".to_owned())
}

#[cfg(test)]
#[path = "newcomer_tests.rs"]
mod tests;
