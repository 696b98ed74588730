//! Who is there, and whether a majority is.
//!
//! A leader that was cut off goes on calling itself leader, and a follower goes on naming one that has
//! died. So neither is believed: a majority is there while it acknowledges this leader, while entries
//! are committed, or while a leader answers that says so.

use std::collections::BTreeMap;

use openraft::{Instant as _, RaftMetrics, ServerState};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::member::Standing;
use crate::peer::proto::{DiskSpace, Heard as HeardMessage, RollReply};
use crate::space::Disk;
use crate::types::{LogId, Types};

/// Who has said nothing for so long has gone. An election and a busy machine take less, and every node
/// that is left knows it within five seconds.
const GONE_AFTER_US: i64 = 4_000_000;
/// Committed entries that a node may lack without being said to catch up.
const BEHIND_MAX: u64 = 1_000;

pub(crate) type Metrics = RaftMetrics<Types>;

/// What this node knows of the others. Times are microseconds since its start, below 0 before that: no
/// step of a clock moves them.
#[derive(Debug)]
pub(crate) struct Roll {
    begun: Instant,
    /// What this node's program understands.
    level: u32,
    known: Mutex<Known>,
}

#[derive(Debug, Default)]
struct Known {
    /// When a majority was last seen at work.
    majority_us: Option<i64>,
    committed: Option<u64>,
    heard: BTreeMap<u64, Heard>,
    /// What the program of each member understands, by its own word, and when it said so.
    levels: BTreeMap<u64, (u32, i64)>,
    /// Each member's disk, as it last reported it.
    disks: BTreeMap<u64, Option<Disk>>,
    /// The last applied index, and when it was first seen.
    applied: (u64, i64),
}

/// The last word of a member, said to this node or to another that has passed it on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Heard {
    pub(crate) at_us: i64,
    /// The last entry in its log; 0 where it did not say.
    pub(crate) last: u64,
    /// Committed entries that it lacked.
    pub(crate) behind: u64,
}

impl Roll {
    pub(crate) fn new(level: u32) -> Self {
        Self { begun: Instant::now(), level, known: Mutex::default() }
    }

    pub(crate) fn now_us(&self) -> i64 {
        self.begun.elapsed().as_micros() as i64
    }

    /// Looks for signs of a majority in what the core tells of itself.
    pub(crate) fn look(&self, now: &Metrics) {
        let acknowledged = now.last_quorum_acked.map(|at| {
            let ago_us = at.into_inner().elapsed().as_micros() as i64;
            self.now_us() - ago_us
        });
        let alone = is_all_there_is(now).then(|| self.now_us());
        self.saw(committed(now), acknowledged.max(alone));
        let applied = now.last_applied.map_or(0, |id| id.index);
        let mut known = self.known.lock();
        if applied > known.applied.0 {
            known.applied = (applied, self.now_us());
        }
    }

    /// For how long no entry was applied here.
    pub(crate) fn idle_us(&self) -> i64 {
        self.now_us() - self.known.lock().applied.1
    }

    pub(crate) fn is_up(&self, node: u64) -> bool {
        self.member(node, 0).1 != Standing::Down
    }

    /// The disk of another member that is up and reports it.
    pub(crate) fn disk(&self, node: u64) -> Option<Disk> {
        let disk = self.known.lock().disks.get(&node).copied().flatten();
        disk.filter(|_| self.is_up(node))
    }

    fn saw(&self, committed: Option<u64>, majority_us: Option<i64>) {
        let mut known = self.known.lock();
        // What was committed before this node started says nothing of today.
        let moved = known.committed.is_some() && committed > known.committed;
        known.committed = known.committed.max(committed);
        let moved_us = moved.then(|| self.now_us());
        known.majority_us = known.majority_us.max(majority_us).max(moved_us);
    }

    pub(crate) fn has_majority(&self) -> bool {
        let majority_us = self.known.lock().majority_us;
        majority_us.is_some_and(|at_us| self.now_us() - at_us <= GONE_AFTER_US)
    }

    /// Since when there is no majority, by a clock that says `clock_us`: 0 while there is one, and
    /// while this node has not had the time to hear of one. A node that never did goes by the time of
    /// its last entry, which a majority had committed.
    pub(crate) fn lost_us(&self, clock_us: i64, entry_us: i64) -> i64 {
        let now_us = self.now_us();
        let last_us = self.known.lock().majority_us;
        if now_us - last_us.unwrap_or(0) <= GONE_AFTER_US {
            return 0;
        }
        match last_us {
            None if entry_us > 0 => entry_us,
            _ => clock_us - (now_us - last_us.unwrap_or(0)),
        }
    }

    /// What this node answers who calls the roll.
    pub(crate) fn reply(&self, now: &Metrics, disk: Option<Disk>) -> RollReply {
        self.look(now);
        let now_us = self.now_us();
        let ago = |at_us: i64| u64::try_from(now_us - at_us).unwrap_or(0);
        let known = self.known.lock();
        let heard = known.heard.iter().map(|(node, heard)| HeardMessage {
            node: *node,
            ago_us: ago(heard.at_us),
            last: heard.last,
            behind: heard.behind,
        });
        let leads = now.state == ServerState::Leader;
        RollReply {
            last: now.last_log_index.unwrap_or(0),
            applied: now.last_applied.map_or(0, |id| id.index),
            majority_ago_us: known.majority_us.filter(|_| leads).map(ago),
            disk: disk.map(|Disk { free, size, reserve }| DiskSpace { free, size, reserve }),
            heard: heard.collect(),
            level: self.level,
        }
    }

    /// What the program of every one of these members understands; none while one of them does not answer.
    pub(crate) fn understood_by(&self, members: impl Iterator<Item = u64>) -> Option<u32> {
        let since_us = self.now_us() - GONE_AFTER_US;
        let known = self.known.lock();
        let level = |node| known.levels.get(&node).filter(|(_, at_us)| *at_us >= since_us);
        members
            .map(|node| level(node).map(|(level, _)| *level))
            .try_fold(self.level, |least, level| level.map(|level| least.min(level)))
    }

    /// The members that answer, and whose programs understand less than this level.
    pub(crate) fn older_than(&self, level: u32) -> Vec<u64> {
        let since_us = self.now_us() - GONE_AFTER_US;
        let known = self.known.lock();
        let older =
            known.levels.iter().filter(|(_, (own, at_us))| *own < level && *at_us >= since_us);
        older.map(|(node, _)| *node).collect()
    }

    /// A member has answered what it was asked at `asked_us`, when `committed` was committed. What it
    /// says of others counts from then on: a word that is passed on never grows younger.
    pub(crate) fn answered(&self, node: u64, asked_us: i64, committed: u64, reply: &RollReply) {
        let before =
            |ago_us: u64| asked_us.saturating_sub(i64::try_from(ago_us).unwrap_or(i64::MAX));
        let own = Heard {
            at_us: asked_us,
            last: reply.last,
            behind: behind(committed, reply.last, reply.applied),
        };
        let told = reply.heard.iter().map(|told| {
            (told.node, Heard { at_us: before(told.ago_us), last: told.last, behind: told.behind })
        });
        let mut known = self.known.lock();
        known.levels.insert(node, (reply.level, asked_us));
        let disk = reply.disk.map(|DiskSpace { free, size, reserve }| Disk { free, size, reserve });
        known.disks.insert(node, disk);
        for (node, heard) in told.chain([(node, own)]) {
            let newest = known.heard.entry(node).or_insert(heard);
            if heard.at_us > newest.at_us {
                *newest = heard;
            }
        }
        // A leader has every committed entry. One that lacks some leads another group.
        if reply.last >= committed {
            known.majority_us = known.majority_us.max(reply.majority_ago_us.map(before));
        }
    }

    /// A member is there that does not know how to answer.
    pub(crate) fn greeted(&self, node: u64, asked_us: i64) {
        let mut known = self.known.lock();
        known.heard.entry(node).or_default().at_us = asked_us;
        known.disks.remove(&node);
        known.levels.insert(node, (0, asked_us));
    }

    /// Forgets who does not belong to the group.
    pub(crate) fn retain(&self, is_other: impl Fn(u64) -> bool) {
        let mut known = self.known.lock();
        known.heard.retain(|node, _| is_other(*node));
        known.disks.retain(|node, _| is_other(*node));
        known.levels.retain(|node, _| is_other(*node));
    }

    /// The last word of a member, how long ago it was said, and how the member stands.
    pub(crate) fn member(
        &self,
        node: u64,
        committed: u64,
    ) -> (Option<(Heard, i64)>, Standing, u64) {
        let heard = self.known.lock().heard.get(&node).copied();
        let heard = heard.map(|heard| (heard, self.now_us() - heard.at_us));
        match heard {
            Some((heard, ago_us)) if ago_us <= GONE_AFTER_US => {
                (Some((heard, ago_us)), standing(heard.behind), heard.behind)
            }
            _ => {
                let last = heard.map_or(0, |(heard, _)| heard.last);
                (heard, Standing::Down, committed.saturating_sub(last))
            }
        }
    }
}

/// How a node that is there stands, by the committed entries that it lacks.
pub(crate) fn standing(behind: u64) -> Standing {
    if behind > BEHIND_MAX { Standing::CatchingUp } else { Standing::Up }
}

/// Committed entries that a node lacks. The word that an entry may be applied comes with the next
/// heartbeat, so only who has much to apply is behind by that.
pub(crate) fn behind(committed: u64, last: u64, applied: u64) -> u64 {
    let unapplied = committed.saturating_sub(applied);
    if unapplied > BEHIND_MAX { unapplied } else { committed.saturating_sub(last) }
}

/// The newest entry that this node knows to be committed, also if it does not have it yet.
pub(crate) fn committed(now: &Metrics) -> Option<u64> {
    let index = |id: Option<LogId>| id.map(|id| id.index);
    index(now.cluster_committed).max(index(now.local_committed))
}

/// Whether this node leads and is the only voter: then it is the majority.
fn is_all_there_is(now: &Metrics) -> bool {
    let mut voters = now.membership_config.membership().voter_ids();
    now.state == ServerState::Leader && voters.all(|id| id == now.id)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    const SECOND_US: i64 = 1_000_000;
    const CLOCK_US: i64 = 1_800_000_000_000_000;

    async fn pass(seconds: f64) {
        tokio::time::advance(Duration::from_secs_f64(seconds)).await;
    }

    fn says(last: u64, majority_ago_us: Option<u64>) -> RollReply {
        RollReply { last, applied: last, majority_ago_us, ..RollReply::default() }
    }

    #[tokio::test(start_paused = true)]
    async fn a_majority_that_is_not_seen_for_four_seconds_is_lost_since_it_was_seen() {
        let roll = Roll::new(0);
        pass(10.0).await;
        roll.saw(Some(7), Some(roll.now_us()));
        pass(3.9).await;
        assert!(roll.has_majority());
        assert_eq!(roll.lost_us(CLOCK_US, 5), 0);
        // The same entry is no news, another one is.
        roll.saw(Some(7), None);
        pass(0.2).await;
        assert!(!roll.has_majority());
        assert_eq!(roll.lost_us(CLOCK_US, 5), CLOCK_US - 41 * SECOND_US / 10);
        roll.saw(Some(8), None);
        assert!(roll.has_majority());
        assert_eq!(roll.lost_us(CLOCK_US, 5), 0);
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_that_starts_alone_knows_no_majority_and_says_since_when() {
        let roll = Roll::new(0);
        // It finds in its log what was committed once.
        roll.saw(Some(70), None);
        roll.saw(Some(70), None);
        assert!(!roll.has_majority());
        assert_eq!(roll.lost_us(CLOCK_US, 5), 0, "it has not had the time to hear of one");
        pass(4.5).await;
        assert_eq!(roll.lost_us(CLOCK_US, 5), 5);
        assert_eq!(roll.lost_us(CLOCK_US, 0), CLOCK_US - 45 * SECOND_US / 10);
    }

    #[tokio::test(start_paused = true)]
    async fn a_leader_is_believed_as_far_as_a_majority_acknowledges_it() {
        let roll = Roll::new(0);
        pass(60.0).await;
        roll.answered(2, roll.now_us(), 9, &says(9, None));
        assert!(!roll.has_majority(), "a follower's word says nothing of a majority");
        roll.answered(1, roll.now_us(), 9, &says(9, Some(30_000_000)));
        assert!(!roll.has_majority(), "a leader that was cut off half a minute ago");
        roll.answered(1, roll.now_us(), 9, &says(2, Some(0)));
        assert!(!roll.has_majority(), "a leader that lacks committed entries");
        roll.answered(1, roll.now_us(), 9, &says(9, Some(100_000)));
        assert!(roll.has_majority());
    }

    #[tokio::test(start_paused = true)]
    async fn a_word_that_is_passed_on_does_not_grow_younger() {
        let (first, second) = (Roll::new(0), Roll::new(0));
        pass(5.0).await;
        first.answered(3, first.now_us(), 50, &says(40, None));
        assert_eq!(first.member(3, 50).1, Standing::Up);
        let passed_on = |from: &Roll| {
            let heard = from.member(3, 50).0.unwrap();
            let told = HeardMessage { node: 3, ago_us: heard.1 as u64, last: 40, behind: 10 };
            RollReply { heard: vec![told], ..says(50, None) }
        };
        for _ in 0..100 {
            for (from, to) in [(&first, &second), (&second, &first)] {
                let asked_us = to.now_us();
                pass(0.05).await;
                to.answered(1, asked_us, 50, &passed_on(from));
            }
        }
        for roll in [first, second] {
            let (heard, standing, behind) = roll.member(3, 90);
            assert!(heard.unwrap().1 >= 10 * SECOND_US, "{heard:?}");
            assert_eq!((standing, behind), (Standing::Down, 50));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn what_all_understand_is_known_while_all_answer() {
        let roll = Roll::new(3);
        assert_eq!(roll.understood_by([].into_iter()), Some(3));
        let says = |level| RollReply { level, ..says(1, None) };
        roll.answered(1, roll.now_us(), 1, &says(4));
        assert_eq!(roll.understood_by([1].into_iter()), Some(3));
        assert_eq!(roll.understood_by([1, 2].into_iter()), None);
        roll.answered(2, roll.now_us(), 1, &says(2));
        assert_eq!(roll.understood_by([1, 2].into_iter()), Some(2));
        // One was taken back to a program that does not know the question.
        roll.greeted(2, roll.now_us());
        assert_eq!(roll.understood_by([1, 2].into_iter()), Some(0));
        assert_eq!(roll.older_than(4), [2]);
        pass(4.5).await;
        assert!(roll.older_than(4).is_empty(), "a silent member may have been replaced");
        roll.answered(1, roll.now_us(), 1, &says(4));
        assert_eq!(roll.understood_by([1, 2].into_iter()), None);
        assert_eq!(roll.understood_by([1].into_iter()), Some(3));
    }

    #[test]
    fn who_lacks_much_or_has_much_to_apply_catches_up() {
        assert_eq!(behind(5_000, 5_000, 4_998), 0);
        assert_eq!(behind(5_000, 4_990, 4_990), 10);
        assert_eq!(behind(5_000, 5_000, 100), 4_900);
        assert_eq!(behind(5_000, 5_003, 5_000), 0);
        assert_eq!((standing(1_000), standing(1_001)), (Standing::Up, Standing::CatchingUp));
    }
}
