//! Notices to people: the leader takes them from the replicated outbox and hands them to a webhook, as
//! often as it takes. What became of each attempt goes back into the log.
//!
//! A notice is sent only once it is committed, and is forgotten only once its delivery is. So after a
//! change of leaders exactly what is not known to be delivered is sent again, under the same key.

mod expose;
mod hold;
mod keys;
mod message;
mod pauses;
mod peers;
mod release;
mod retry;
mod settings;
mod webhook;

pub use expose::expose;
pub use hold::{Hold, begin as hold_from_now_on};
pub use peers::{counted, learn, release, word};
pub use settings::OutboxSettings;
pub use webhook::{Signed, Webhook, sign};

use cases::{Delivering, Delivery, Notice};
use pauses::{Attempt, LOOK, Pauses};
use replica::Replica;
use state::Command;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::task::{JoinHandle, JoinSet};
use webhook::Failure;

/// How often the log says that notices wait and nothing takes them.
const COMPLAIN: Duration = Duration::from_mins(1);
const HELD: &str = "notices are held since the restore: hearth cluster release-notices sends them";
/// Where notices go.
pub(crate) const WAYS: [&str; 3] = ["out", "nowhere", "held"];

/// Delivers the outbox of one node.
#[derive(Debug)]
pub struct Notifier {
    replica: Arc<Replica>,
    webhook: Option<Arc<Webhook>>,
    hold: Hold,
}

impl Notifier {
    pub fn new(replica: Arc<Replica>, webhook: Option<Webhook>, hold: Hold) -> Self {
        Self { replica, webhook: webhook.map(Arc::new), hold }
    }

    /// Starts the tasks that deliver notices and that ask the other members about a hold.
    pub fn spawn(self: Arc<Self>, in_flight_max: usize) -> [JoinHandle<()>; 2] {
        [tokio::spawn(run(Arc::clone(&self), in_flight_max)), tokio::spawn(peers::follow(self))]
    }
}

/// `out` to the webhook, `nowhere` without one, `held` after a restore until they are released.
pub fn notices_go(notifier: &Notifier) -> &'static str {
    let [out, nowhere, held] = WAYS;
    match notifier.webhook.as_ref() {
        _ if notifier.hold.is_held() => held,
        Some(_) => out,
        None => nowhere,
    }
}

/// Runs on every node; only the leader delivers.
async fn run(notifier: Arc<Notifier>, in_flight_max: usize) {
    match notices_go(&notifier) {
        "held" => tracing::warn!("{HELD}"),
        "nowhere" => tracing::warn!("notices to people go nowhere: outbox.webhook is not set"),
        _ => {}
    }
    let mut applied = notifier.replica.machine().watch_applied();
    let mut under_way: BTreeSet<String> = BTreeSet::new();
    let mut tasks: JoinSet<Attempt> = JoinSet::new();
    let mut watcher = Watcher::default();
    let mut pauses = Pauses::default();
    loop {
        if notifier.replica.raft().is_leader() {
            watcher.look(&notifier);
            if let Some(webhook) = notifier.webhook.as_ref().filter(|_| notifier.hold.lets_go()) {
                let room = in_flight_max.saturating_sub(under_way.len());
                for notice in pauses.ready(&notifier, &under_way, room) {
                    under_way.insert(notice.notice_id.clone());
                    let unwritten = pauses.unwritten(&notice.notice_id);
                    let (notifier, webhook) = (Arc::clone(&notifier), Arc::clone(webhook));
                    tasks.spawn(deliver(notifier, webhook, notice, unwritten));
                }
            }
        } else {
            pauses = Pauses::default();
        }
        tokio::select! {
            ended = tasks.join_next(), if !tasks.is_empty() => match ended {
                Some(Ok(attempt)) => {
                    under_way.remove(&attempt.notice_id);
                    pauses.note(attempt);
                }
                // A task that panicked would otherwise hold its place for ever.
                _ => if tasks.is_empty() { under_way.clear() },
            },
            moved = applied.changed() => if moved.is_err() { return },
            () = tokio::time::sleep(LOOK) => {}
        }
    }
}

/// One attempt, and its outcome into the log. If that fails the notice still waits and is sent again.
async fn deliver(
    notifier: Arc<Notifier>,
    webhook: Arc<Webhook>,
    notice: Arc<Notice>,
    unwritten: u32,
) -> Attempt {
    let notice_id = notice.notice_id.clone();
    // Who was deposed a moment ago leaves it to the heir.
    if !notifier.replica.raft().is_leader() {
        return Attempt { notice_id, ..Attempt::default() };
    }
    let attempt = notice.attempts + 1;
    let now_us = notifier.replica.raft().now_us();
    let sent = tokio::task::spawn_blocking(move || webhook.send(&notice, now_us)).await;
    let sent = sent.unwrap_or_else(|error| Err(Failure::new(error.to_string())));
    let mut next = Attempt { notice_id: notice_id.clone(), ..Attempt::default() };
    let (provider_id, error) = match sent {
        Ok(provider_id) => (Some(provider_id), String::new()),
        Err(failure) => {
            tracing::warn!(
                notice_id,
                attempt = attempt + unwritten,
                error = failure.said,
                "a notice was not delivered"
            );
            let delivering = notifier.replica.machine().read().cases().casework.linkage.delivering;
            let now_us = notifier.replica.raft().now_us();
            let is_written = plan(&mut next, &failure, &delivering, (attempt, unwritten), now_us);
            if !is_written {
                return next;
            }
            (None, failure.said)
        }
    };
    let delivery = Delivery { notice_id: notice_id.clone(), attempt, provider_id, error };
    if let Err(error) = notifier.replica.propose(&Command::RecordDeliveries(vec![delivery])).await {
        tracing::warn!(notice_id, %error, "the outcome of a notice was not committed");
    }
    next
}

/// When a notice that failed is tried again, as far as the log does not say it. Gives whether the failure
/// goes into the log: not where it would end what is to be tried for longer.
fn plan(
    next: &mut Attempt,
    failure: &Failure,
    delivering: &Delivering,
    (attempt, unwritten): (u32, u32),
    now_us: i64,
) -> bool {
    let asked_us = i64::from(failure.wait_s) * 1_000_000;
    if failure.is_throttled {
        next.throttled_until_us = now_us + asked_us;
    }
    let is_written =
        if delivering.ends_by_age() { attempt < delivering.attempts_max } else { !failure.is_busy };
    let pause_us = if is_written {
        next.unwritten = unwritten;
        asked_us
    } else {
        next.unwritten = unwritten + 1;
        asked_us.max(delivering.pause_after_us(attempt + unwritten))
    };
    if pause_us > 0 || next.unwritten > 0 {
        next.until_us = now_us + pause_us;
    }
    is_written
}

/// Says loudly what would otherwise be silence.
#[derive(Debug, Default)]
struct Watcher {
    lost: Option<u64>,
    complained: Option<Instant>,
}

impl Watcher {
    fn look(&mut self, notifier: &Notifier) {
        let (lost, waiting) = {
            let state = notifier.replica.machine().read();
            let outbox = &state.cases().casework.outbox;
            (outbox.dead + outbox.refused, outbox.len())
        };
        if self.lost.is_some_and(|before| before < lost) {
            tracing::error!(
                lost,
                "a notice reached nobody and is given up: see the table notice, state dead or refused"
            );
        }
        self.lost = Some(lost);
        let is_time = self.complained.is_none_or(|at| at.elapsed() > COMPLAIN);
        if waiting == 0 || !is_time {
            return;
        }
        if notifier.hold.is_held() {
            self.complained = Some(Instant::now());
            tracing::warn!(waiting, "{HELD}");
        } else if notifier.webhook.as_ref().is_none() {
            self.complained = Some(Instant::now());
            tracing::warn!(waiting, "notices wait and outbox.webhook is not configured");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND_US: i64 = 1_000_000;

    /// Attempts until the notice would be dead or this much time is over, and how many of them are written.
    fn attempts(delivering: &Delivering, failure: &Failure, until_us: i64) -> (u32, u32) {
        let (mut now_us, mut written, mut unwritten) = (0, 0, 0);
        while now_us < until_us && written < delivering.attempts_max {
            let mut next = Attempt::default();
            if plan(&mut next, failure, delivering, (written + 1, unwritten), now_us) {
                written += 1;
                next.until_us = next.until_us.max(now_us + delivering.pause_after_us(written));
            }
            unwritten = next.unwritten;
            now_us = next.until_us;
        }
        (written + unwritten, written)
    }

    #[test]
    fn the_usual_attempts_last_the_day_that_is_promised() {
        let usual = Delivering::default();
        let day_us = i64::from(usual.give_up_s) * SECOND_US;
        let (all, written) = attempts(&usual, &Failure::new("no answer".to_owned()), day_us);
        assert_eq!(written, usual.attempts_max - 1, "one more would end it");
        assert!((290..310).contains(&all), "one every five minutes: {all}");
        // Who wants fewer gets fewer, and a receiver without room costs none of them.
        let few = Delivering { attempts_max: 3, ..usual };
        let refused = Failure::new("no answer".to_owned());
        assert_eq!(attempts(&few, &refused, day_us), (3, 3));
        let busy = Failure { is_busy: true, wait_s: 3_600, ..Failure::default() };
        assert_eq!(attempts(&few, &busy, day_us), (24, 0));
        assert!(attempts(&usual, &busy, day_us).0 <= 24);
    }
}
