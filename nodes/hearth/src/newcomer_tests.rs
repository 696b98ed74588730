//! What a node with an empty disk makes of its peers' answers.

use super::*;
use proto::hearth::Member as Known;

/// Node 3 of three.
fn config() -> Config {
    let members: Vec<String> = (1..=3)
        .map(|id| {
            let at = |port: u64| format!("\"node{id}:{port}\"");
            let [grpc, flight, raft, http] = [1, 2, 3, 4].map(at);
            format!(
                "{{ id = {id}, grpc = {grpc}, flight = {flight}, raft = {raft}, http = {http} }}"
            )
        })
        .collect();
    let text = format!(
        "node = {{ id = 3, cluster_id = \"c\", dir = \"d\" }}\n[listen]\ngrpc = \"127.0.0.1:1\"\n\
         flight = \"127.0.0.1:2\"\nraft = \"127.0.0.1:3\"\nhttp = \"127.0.0.1:4\"\n\
         [cluster]\nmembers = [{}]\n",
        members.join(", ")
    );
    Config::parse(&text).unwrap()
}

#[expect(clippy::unnecessary_wraps, reason = "as a peer's answer comes")]
fn alone(standing: &str) -> Option<StatusResponse> {
    Some(StatusResponse { standing: standing.to_owned(), ..StatusResponse::default() })
}

/// A node's view of a group: id, role, address, matched.
#[expect(clippy::unnecessary_wraps, reason = "as a peer's answer comes")]
fn group(node: u64, leader: u64, members: &[(u64, &str, &str, u64)]) -> Option<StatusResponse> {
    let known = members.iter().map(|(id, role, raft, matched)| Known {
        id: *id,
        role: (*role).to_owned(),
        raft: (*raft).to_owned(),
        matched_index: *matched,
        ..Known::default()
    });
    Some(StatusResponse {
        node_id: node,
        leader_id: leader,
        last_log_index: 9,
        members: known.collect(),
        next_node_id: members.iter().map(|known| known.0 + 1).max().unwrap_or(1),
        standing: Standing::Member.as_str().to_owned(),
        ..StatusResponse::default()
    })
}

const PEERS: [(u64, &str, &str, u64); 2] =
    [(1, "leader", "node1:3", 9), (2, "follower", "node2:3", 9)];

/// What two peers see, the first of which leads.
fn seen(more: &[(u64, &str, &str, u64)]) -> [Option<StatusResponse>; 2] {
    let members = [&PEERS, more].concat();
    [group(1, 1, &members), group(2, 1, &members)]
}

fn is_lost(advice: &Advice) -> bool {
    matches!(advice, Advice::Lost(_))
}

fn waits(advice: &Advice) -> bool {
    matches!(advice, Advice::Wait(_))
}

#[test]
fn a_cluster_is_founded_when_every_member_has_no_data_and_all_know_it() {
    let config = config();
    let mut first = config.clone();
    first.node.id = 1;
    let one_silent = [alone("new"), None];
    assert!(waits(&advise(&config, 3, true, &one_silent)), "the silent one may hold the data");
    assert!(waits(&advise(&first, 1, true, &one_silent)));
    let all = [alone("new"), alone("new")];
    assert_eq!(advise(&config, 3, true, &all), Advice::Enter);
    assert_eq!(advise(&first, 1, true, &all), Advice::Enter);
    assert!(waits(&advise(&first, 1, false, &all)), "the others do not know it yet");
    assert!(waits(&advise(&first, 1, false, &[alone("ready"), None])));
    // A program that does not tell how it stands votes for anybody.
    for know in ["ready", ""] {
        let all = [alone("ready"), alone(know)];
        assert_eq!(advise(&first, 1, false, &all), Advice::Found);
        assert!(waits(&advise(&config, 3, false, &all)), "only the first founds");
    }
    // An older program founds before the others know it.
    let mut founder = seen(&[(3, "follower", "node3:3", 0)])[0].clone();
    founder.as_mut().unwrap().last_log_index = 0;
    assert_eq!(advise(&config, 3, true, &[founder, alone("ready")]), Advice::Enter);
    first.cluster.bootstrap = false;
    assert!(waits(&advise(&first, 1, false, &[alone("ready"), alone("ready")])));
}

#[test]
fn a_disk_is_lost_where_the_cluster_knows_its_node() {
    let config = config();
    let voter = seen(&[(3, "follower", "node3:3", 9)]);
    assert!(is_lost(&advise(&config, 3, true, &voter)));
    // Two of three disks are gone: the last one, which leads nobody, says enough.
    let [mut last, _] = voter;
    last.as_mut().unwrap().leader_id = 0;
    assert!(is_lost(&advise(&config, 3, true, &[last, alone("new")])));
    // Rebuilt before, and lost again.
    let rebuilt = seen(&[(4, "follower", "node3:3", 9)]);
    assert!(is_lost(&advise(&config, 3, true, &rebuilt)));
    assert!(is_lost(&advise(&config, 3, true, &seen(&[(3, "learner", "node3:3", 7)]))));
    let mut removed = seen(&[]);
    removed[0].as_mut().unwrap().left_node_ids = vec![3];
    assert!(is_lost(&advise(&config, 3, true, &removed)));
}

#[test]
fn a_node_that_joins_later_enters_as_a_learner() {
    let config = config();
    let unknown = advise(&config, 3, true, &seen(&[]));
    let Advice::Wait(why) = unknown else { panic!("{unknown:?}") };
    assert!(why.contains("hearth cluster add 3 --grpc node3:1 --flight node3:2"), "{why}");
    let added = seen(&[(3, "learner", "node3:3", 0)]);
    assert_eq!(advise(&config, 3, true, &added), Advice::Enter);
    // A follower does not know who has confirmed what.
    let [_, follower] = added;
    assert!(waits(&advise(&config, 3, true, &[None, follower])));
    // Begun anew under id 4, where node 3 still has its place. An older view lacks the learner.
    let anew = [(3, "follower", "node3:3", 0), (4, "learner", "node3:3", 0)];
    let [leader, _] = seen(&anew);
    let [_, older] = seen(&anew[..1]);
    assert_eq!(advise(&config, 4, true, &[leader, older]), Advice::Enter);
    // It has entered, and waits for the leader.
    assert!(waits(&advise(&config, 3, false, &seen(&[(3, "follower", "node3:3", 0)]))));
}

#[test]
fn a_sole_member_founds_nothing_where_a_cluster_may_exist() {
    let mut config = config();
    config.cluster.members.retain(|member| member.id == 3);
    assert_eq!(advise_sole_member(&config, false, LISTEN_FOR), Advice::Found);
    assert!(waits(&advise_sole_member(&config, false, Duration::ZERO)));
    assert!(waits(&advise_sole_member(&config, true, LISTEN_FOR)));
    config.cluster.bootstrap = false;
    assert!(waits(&advise_sole_member(&config, false, LISTEN_FOR)));
}

#[test]
fn a_node_that_joined_does_not_vote_because_the_peers_it_knows_are_empty() {
    let mut config = config();
    config.cluster.bootstrap = false;
    assert!(waits(&advise(&config, 3, true, &[alone("new"), alone("new")])));
    assert_eq!(advise(&config, 3, true, &[alone("ready"), alone("new")]), Advice::Enter);
}
