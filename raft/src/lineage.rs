//! Which founding a group comes from.
//!
//! Names, keys and node ids can all be repeated, so a group also has a random identity. It is stored in
//! the `meta` of the members: that is replicated with the membership.
//! A node uses it once that membership is applied, because an uncommitted one may still be replaced.

use std::collections::BTreeMap;
use std::hash::{BuildHasher as _, DefaultHasher, Hasher as _, RandomState};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
use tonic::Status;

use crate::member::Member;
use crate::restores::{self, Restores};

/// On every request and reply between nodes.
pub(crate) const HEADER: &str = "hearth-identity";
/// The header of a node that has not applied an identity yet.
const UNKNOWN: &str = "unknown";
const META_KEY: &str = "identity";
/// A foreign node is reported for so long after its last message.
const REPORTED_FOR: Duration = Duration::from_secs(3);
const FOREIGN_MAX: usize = 64;

/// 128 random bits. A simulation must repeat, so there they depend on the salt alone.
pub(crate) fn random(salt: i64) -> u128 {
    let mut hasher = if cfg!(feature = "sim") {
        DefaultHasher::new()
    } else {
        RandomState::new().build_hasher()
    };
    hasher.write_i64(salt);
    let high = hasher.finish();
    hasher.write_u64(high);
    u128::from(high) << 64 | u128::from(hasher.finish())
}

/// Gives these members a new identity, and returns it.
pub(crate) fn assign(members: &mut BTreeMap<u64, Member>, salt: i64) -> String {
    let identity = format!("{:032x}", random(salt));
    for member in members.values_mut() {
        member.meta.insert(META_KEY.to_owned(), identity.clone());
    }
    identity
}

pub(crate) fn identity_of<'a>(mut members: impl Iterator<Item = &'a Member>) -> Option<String> {
    members.find_map(|member| member.meta.get(META_KEY).cloned())
}

/// Copies what belongs to the whole group to a member, so that it outlives the founders.
pub(crate) fn inherit(mut member: Member, group: &BTreeMap<u64, Member>) -> Member {
    for key in [META_KEY, restores::META_KEY] {
        if let Some(value) = group.values().find_map(|other| other.meta.get(key)) {
            member.meta.insert(key.to_owned(), value.clone());
        }
    }
    member
}

#[derive(Debug)]
pub(crate) struct Lineage {
    node_id: u64,
    known: Mutex<Known>,
}

#[derive(Debug, Default)]
struct Known {
    identity: Option<String>,
    restores: Restores,
    is_only_member: bool,
    has_reported_old_peer: bool,
    foreign: BTreeMap<u64, Instant>,
}

impl Lineage {
    pub(crate) fn new(node_id: u64) -> Self {
        Self { node_id, known: Mutex::default() }
    }

    /// Takes over what a membership says that can no longer be replaced.
    pub(crate) fn adopt(&self, members: &BTreeMap<u64, Member>) {
        let mut known = self.known.lock();
        known.identity = identity_of(members.values());
        known.restores = Restores::of(members.values());
        known.is_only_member = members.keys().eq([&self.node_id]);
    }

    /// Takes back the identity of a founding that did not happen.
    pub(crate) fn withdraw(&self, identity: &str) {
        self.known.lock().identity.take_if(|own| own.as_str() == identity);
    }

    pub(crate) fn identity(&self) -> Option<String> {
        self.known.lock().identity.clone()
    }

    pub(crate) fn restores(&self) -> Restores {
        self.known.lock().restores.clone()
    }

    pub(crate) fn header(&self) -> String {
        self.identity().unwrap_or_else(|| UNKNOWN.to_owned())
    }

    /// Checks the header of a request. A caller without an identity is a member that lags behind, unless
    /// this node has no peers: then it is of a group from before identities.
    pub(crate) fn check_request(&self, from: u64, header: Option<&[u8]>) -> Result<(), Status> {
        let may_lag = !self.known.lock().is_only_member;
        self.check(from, header, may_lag)
    }

    pub(crate) fn check_reply(&self, from: u64, header: Option<&[u8]>) -> Result<(), Status> {
        self.check(from, header, true)
    }

    fn check(&self, from: u64, header: Option<&[u8]>, may_lag: bool) -> Result<(), Status> {
        #[cfg(feature = "sim")]
        if crate::sim::breaks(crate::sim::Mutation::IgnoreIdentity) {
            return Ok(());
        }
        let mut known = self.known.lock();
        let Some(own) = &known.identity else { return Ok(()) };
        match header {
            Some(it) if it == own.as_bytes() || (may_lag && it == UNKNOWN.as_bytes()) => {
                return Ok(());
            }
            None if may_lag => {
                let advice = format!(
                    "node {from} runs a program from before 1.1: stop it, and install this one there"
                );
                if !std::mem::replace(&mut known.has_reported_old_peer, true) {
                    tracing::error!("{advice}");
                }
                return Err(Status::permission_denied(advice));
            }
            _ => drop(known),
        }
        self.note_foreign(from);
        // Every program takes this code for an unreachable peer, and so repeats a forwarded write.
        Err(Status::permission_denied(format!(
            "nodes {from} and {} belong to different clusters of the same name",
            self.node_id
        )))
    }

    pub(crate) fn note_foreign(&self, node: u64) {
        let mut known = self.known.lock();
        known.foreign.retain(|_, seen| seen.elapsed() < REPORTED_FOR);
        if known.foreign.len() < FOREIGN_MAX && known.foreign.insert(node, Instant::now()).is_none()
        {
            tracing::error!(node, "refusing a node of another cluster that has the same name");
        }
    }

    /// Whether this is a group of one at the address of another group's member: founded by mistake.
    pub(crate) fn is_contested(&self) -> bool {
        let known = self.known.lock();
        known.is_only_member && known.foreign.values().any(|seen| seen.elapsed() < REPORTED_FOR)
    }

    pub(crate) fn foreign_ids(&self) -> Vec<u64> {
        let known = self.known.lock();
        let recent = known.foreign.iter().filter(|(_, seen)| seen.elapsed() < REPORTED_FOR);
        recent.map(|(node, _)| *node).collect()
    }
}

#[cfg(all(test, not(feature = "sim")))]
mod tests {
    use super::*;

    fn founded(count: u64) -> Lineage {
        let mut members = (1..=count).map(|id| (id, Member::new("a:1"))).collect();
        assign(&mut members, 0);
        let lineage = Lineage::new(1);
        lineage.adopt(&members);
        lineage
    }

    #[test]
    fn equal_configurations_found_groups_that_refuse_each_other() {
        let (first, second) = (founded(3), founded(3));
        assert!(first.check_request(2, Some(first.header().as_bytes())).is_ok());
        assert!(first.check_request(3, Some(second.header().as_bytes())).is_err());
        assert!(first.check_reply(3, Some(second.header().as_bytes())).is_err());
        assert_eq!(first.foreign_ids(), [3]);
    }

    #[test]
    fn a_program_without_identities_is_refused_with_advice() {
        let lineage = founded(3);
        for checked in [lineage.check_request(2, None), lineage.check_reply(2, None)] {
            assert!(checked.unwrap_err().message().contains("node 2 runs a program from before"));
        }
        assert!(lineage.foreign_ids().is_empty(), "it is of this cluster");
        assert!(lineage.check_request(2, Some(UNKNOWN.as_bytes())).is_ok());
    }

    #[test]
    fn a_group_of_one_refuses_a_group_without_an_identity() {
        for header in [None, Some(UNKNOWN.as_bytes())] {
            let alone = founded(1);
            assert!(!alone.is_contested());
            assert!(alone.check_request(2, header).is_err() && alone.is_contested());
        }
    }
}
