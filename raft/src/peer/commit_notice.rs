//! When followers learn that entries are committed.
//!
//! openraft sends a message for every commit, and the follower then applies that one entry. On a busy log the
//! leader announces several commits at once instead. This delays only what followers show, never a commit.

use std::time::Duration;

use futures::{Stream, StreamExt as _};
use openraft::raft::AppendEntriesRequest;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use crate::types::{LogId, Types};

const DELAY_MAX: Duration = Duration::from_millis(15);

type Request = AppendEntriesRequest<Types>;

/// Decides for all followers which commits may wait.
#[derive(Clone, Debug, Default)]
pub(crate) struct CommitNotices(watch::Sender<Policy>);

#[derive(Clone, Copy, Debug, Default)]
struct Policy {
    is_busy: bool,
    /// Somebody waits at a follower for this index.
    wanted: u64,
}

impl Policy {
    fn may_delay(self, announced: Option<LogId>) -> bool {
        self.is_busy && announced.is_some_and(|id| id.index >= self.wanted)
    }
}

impl CommitNotices {
    pub(crate) fn set_busy(&self, is_busy: bool) {
        self.0.send_if_modified(|it| std::mem::replace(&mut it.is_busy, is_busy) != is_busy);
    }

    /// Announces the commits up to this index without delay.
    pub(crate) fn flush(&self, index: u64) {
        self.0.send_modify(|it| it.wanted = it.wanted.max(index));
    }

    /// The requests to one follower, with fewer announcements. The first one always passes unchanged.
    pub(super) fn coalesce<S>(&self, input: S) -> impl Stream<Item = Request> + Unpin + use<S>
    where
        S: Stream<Item = Request> + Unpin,
    {
        let (input, policy) = (input.fuse(), self.0.subscribe());
        let follower = Follower { input, policy, announced: None, deadline: None };
        Box::pin(futures::stream::unfold(follower, |mut it| async { Some((it.next().await?, it)) }))
    }
}

struct Follower<S> {
    input: S,
    policy: watch::Receiver<Policy>,
    announced: Option<LogId>,
    /// Set while a commit is unannounced.
    deadline: Option<Instant>,
}

impl<S: Stream<Item = Request> + Unpin> Follower<S> {
    /// Skips only requests without entries, and returns the newest one that it has drawn.
    async fn next(&mut self) -> Option<Request> {
        let mut request = self.input.next().await?;
        while request.leader_commit > self.announced {
            let deadline = *self.deadline.get_or_insert_with(|| Instant::now() + DELAY_MAX);
            if deadline <= Instant::now() || !self.policy.borrow().may_delay(self.announced) {
                break;
            }
            match request.entries.last().map(|entry| entry.log_id) {
                None => {}
                // The commit of these entries will bring another request.
                last if last > request.leader_commit => {
                    return Some(Request { leader_commit: self.announced, ..request });
                }
                Some(_) => break,
            }
            let newer = tokio::select! {
                biased;
                newer = self.input.next() => newer,
                _ = self.policy.wait_for(|it| !it.may_delay(self.announced)) => None,
                () = sleep_until(deadline) => None,
            };
            let Some(newer) = newer else { break };
            request = newer;
        }
        (self.announced, self.deadline) = (request.leader_commit, None);
        Some(request)
    }
}

#[cfg(test)]
mod tests {
    use openraft::vote::RaftLeaderId as _;

    use super::*;
    use crate::types::{Entry, LeaderId, Payload, Vote};

    /// Milliseconds from the start, the index of the entry if there is one, and the commit index.
    type Message = (u64, Option<u64>, u64);

    const STEADY: [Message; 6] = [
        (0, Some(2), 1),
        (1, None, 2),
        (5, Some(3), 2),
        (6, None, 3),
        (9, Some(4), 3),
        (10, None, 4),
    ];

    /// What a follower receives within a second.
    async fn received(notices: &CommitNotices, sent: &[Message]) -> Vec<Message> {
        let (begun, id) = (Instant::now(), |index| LogId::new(LeaderId::new(1, 1), index));
        let input = futures::stream::iter(sent).then(|&(at_ms, entry, commit)| async move {
            sleep_until(begun + Duration::from_millis(at_ms)).await;
            let entry = entry.map(|index| Entry { log_id: id(index), payload: Payload::Blank });
            Request {
                vote: Vote::new_committed(1, 1),
                prev_log_id: None,
                entries: entry.into_iter().collect(),
                leader_commit: Some(id(commit)),
            }
        });
        let output =
            notices.coalesce(Box::pin(input.chain(futures::stream::pending()))).map(|it| {
                let entry = it.entries.first().map(|entry| entry.log_id.index);
                (begun.elapsed().as_millis() as u64, entry, it.leader_commit.unwrap().index)
            });
        output.take_until(sleep_until(begun + Duration::from_secs(1))).collect().await
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_busy_log_delays_commits_and_it_delays_no_entry() {
        let notices = CommitNotices::default();
        assert_eq!(received(&notices, &STEADY).await, STEADY);
        notices.set_busy(true);
        let coalesced = [(0, Some(2), 1), (5, Some(3), 1), (9, Some(4), 1), (16, None, 4)];
        assert_eq!(received(&notices, &STEADY).await, coalesced);
        let behind = [(0, Some(2), 1), (5, Some(3), 3)];
        assert_eq!(received(&notices, &behind).await, behind, "no further request would come");
    }

    #[tokio::test(start_paused = true)]
    async fn a_commit_that_somebody_waits_for_is_announced_at_once() {
        let notices = CommitNotices::default();
        notices.set_busy(true);
        let reader = async {
            tokio::time::sleep(Duration::from_millis(3)).await;
            notices.flush(2);
        };
        let (messages, ()) = tokio::join!(received(&notices, &STEADY[..4]), reader);
        assert_eq!(messages, [(0, Some(2), 1), (3, None, 2), (5, Some(3), 2), (21, None, 3)]);
    }
}
