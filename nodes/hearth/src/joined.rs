//! A machine that has joined receives everything first and votes later.

use config::data_dir::JOINING;
use raft::Role;
use replica::Replica;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

const LOOK_AGAIN: Duration = Duration::from_secs(1);

/// Two voters stand still where one of them does, so the second machine votes once there is a third.
fn may_vote(voters: usize, learners: usize) -> bool {
    voters.is_multiple_of(2) || learners >= 2
}

/// Runs until this node votes.
pub(crate) async fn settle_in(replica: Arc<Replica>) {
    let marker = replica.settings().node.dir.join(JOINING);
    while marker.exists() {
        tokio::time::sleep(LOOK_AGAIN).await;
        let status = replica.raft().status();
        let learners = status.members.iter().filter(|member| member.role == Role::Learner).count();
        let own = status.members.iter().find(|member| member.id == status.node_id);
        let at_own_address = |other: &&raft::MemberStatus| {
            own.is_some_and(|own| own.member.raft == other.member.raft)
        };
        // Its former self is about to be replaced, and must not count as another machine.
        if status.members.iter().filter(at_own_address).count() > 1 {
            continue;
        }
        match own.map(|own| own.role) {
            None => {}
            Some(Role::Learner) => {
                if may_vote(status.members.len() - learners, learners)
                    && let Err(error) = replica.raft().promote(status.node_id).await
                {
                    tracing::info!(%error, "this node does not vote yet");
                }
            }
            Some(_) => forget(&marker),
        }
    }
}

fn forget(marker: &Path) {
    match std::fs::remove_file(marker) {
        Ok(()) => tracing::info!("this node votes from now on"),
        Err(error) => tracing::warn!(file = %marker.display(), %error, "it cannot be deleted"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_second_machine_votes_once_there_is_a_third() {
        assert!(!may_vote(1, 1));
        assert!(may_vote(1, 2) && may_vote(2, 1));
        assert!(!may_vote(3, 1) && may_vote(3, 2) && may_vote(4, 1));
    }
}
