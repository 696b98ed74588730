//! What the leader does for time: it lets the clock of an idle log move, so that timers fire, sets back one
//! that is ahead of the clocks, and puts the rules of its configuration into force.

use crate::clock::AHEAD_MAX_US;
use crate::replica::Replica;
use rules::{RulePush, Rules};
use state::{Command, Level};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// How often the leader lets the log's clock move when nothing else does.
const TICK: Duration = Duration::from_millis(500);
/// How often it looks whether a timer is due while entries come.
const TIMER_LOOK: Duration = Duration::from_millis(100);
/// Between ticks that each do a part of some district-wide work.
const WORK_PAUSE: Duration = Duration::from_millis(1);

/// How long the log must be ahead before it is set back, so that all voters have reported their clocks.
const AHEAD_FOR: Duration = Duration::from_secs(3);

/// The rules of the configuration, where the log has not said better ones yet: a cluster that has
/// none but the built-in ones takes them, and a later version always counts more.
fn wanted_rules<'a>(configured: Option<&'a Rules>, state: &state::State) -> Option<&'a Rules> {
    let wanted = configured.filter(|it| !it.has_night_habits() || state.level() >= Level::V2)?;
    let (known, is_built_in) = (&state.monitor().rules, state.monitor().history.is_empty());
    let is_new = wanted.version > known.version
        || (wanted.version == known.version && is_built_in && wanted != known);
    is_new.then_some(wanted)
}

impl Replica {
    /// How far the log's time is ahead of the cluster's clocks, if that is more than they catch up by themselves.
    pub fn log_ahead_us(&self) -> Option<i64> {
        let clock_us = self.machine().read().clock_us();
        Some(clock_us - self.raft().now_us()).filter(|ahead_us| *ahead_us > AHEAD_MAX_US)
    }

    /// Whether the rules of this node's configuration are about to replace those in force.
    pub fn has_newer_rules(&self) -> bool {
        let configured = self.settings().rules.as_ref();
        wanted_rules(configured, &self.machine().read()).is_some()
    }
}

pub(crate) async fn tick(replica: Arc<Replica>) {
    while let Some(tenure) = replica.lead().await {
        let (mut pause, mut ahead_since) = (TIMER_LOOK, None);
        let mut applied = replica.machine().watch_applied();
        while tenure.tick(std::mem::replace(&mut pause, TIMER_LOOK)).await {
            applied.mark_unchanged();
            let configured = replica.settings().rules.as_ref();
            let rules = wanted_rules(configured, &replica.machine().read()).cloned();
            if let Some(rules) = rules {
                let version = rules.version;
                // One that cannot be used is refused by the log, in its own words.
                let rules = rules.clone().with_codes().unwrap_or(rules);
                let push = RulePush::new(&rules, "node.toml", "the rules of the configuration");
                match replica.propose(&Command::PushRules(Box::new(push))).await {
                    Ok(_) => tracing::info!(version, "the rules of the configuration are in force"),
                    Err(error) => tracing::debug!(%error, "the rules were not committed"),
                }
                continue;
            }
            ahead_since = replica.log_ahead_us().and(ahead_since.or_else(|| Some(Instant::now())));
            if ahead_since.is_some_and(|since| since.elapsed() >= AHEAD_FOR)
                && replica.machine().read().level() >= Level::V2
                && let Err(error) = replica.raft().set_time_back().await
            {
                tracing::debug!(%error, "the log's time was not set back");
            }
            let now_us = replica.raft().now_us();
            let (clock_us, timer_us) = {
                let state = replica.machine().read();
                (state.clock_us(), state.next_timer_us())
            };
            let due_us = timer_us.unwrap_or(i64::MAX).min(clock_us + TICK.as_micros() as i64);
            if due_us > now_us {
                // Only an entry sets an earlier timer.
                let left = Duration::from_micros(due_us.abs_diff(now_us)).min(TICK);
                let quiet = tokio::time::timeout(left, applied.changed());
                if matches!(tenure.run(quiet).await, Some(Err(_))) {
                    pause = Duration::ZERO;
                }
                continue;
            }
            if let Err(error) = replica.propose(&Command::Tick).await {
                tracing::debug!(%error, "a tick was not committed");
            } else if replica.machine().read().subsidies().wants_ticks() {
                pause = WORK_PAUSE;
            }
        }
    }
}
