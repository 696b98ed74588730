//! The time that a leader stamps: its own clock, as long as the others agree with it.
//!
//! A machine whose clock is an hour off must not carry the log's time away, because every timer of that hour
//! would fire. Each node asks the other voters for their steady clocks and takes
//! the middle. Where most of them do not agree, the time that the log leads to expect has a voice as well.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::config::Config;
use crate::steady_clock::{Reading, SteadyClock, is_near};
use crate::wall::Wall;

/// 2026-01-01, before the first release. A clock that says an earlier time was never set.
const SET_SINCE_US: i64 = 1_767_225_600_000_000;
/// What a peer said about its clock counts for so long.
const FRESH: Duration = Duration::from_secs(5);

/// What this node knows about time.
#[derive(Debug, Default)]
pub(crate) struct LogClock {
    wall: Wall,
    steady: Mutex<SteadyClock>,
    known: Mutex<Known>,
}

#[derive(Debug, Default)]
struct Known {
    /// Time of the newest entry, and when it was applied here.
    entry: Option<(i64, Instant)>,
    /// What each other voter's clock said, and when. Not against the own clock: that may step.
    peers: BTreeMap<u64, (i64, Instant)>,
    /// Other voters whose disks are too full to lead.
    full: BTreeSet<u64>,
    is_off: bool,
}

impl LogClock {
    pub(crate) fn new(config: &Config) -> Self {
        Self { wall: Wall::new(config), steady: Mutex::default(), known: Mutex::default() }
    }

    fn read(&self) -> Reading {
        Reading { wall_us: self.wall.now_us(), uptime_us: self.wall.uptime_us() }
    }

    /// What this machine's clock says, without a step that is still doubted.
    pub(crate) fn own_us(&self) -> i64 {
        self.steady.lock().time_us(self.read())
    }

    /// An entry of this time was applied now.
    pub(crate) fn entry(&self, time_us: i64) {
        self.known.lock().entry = Some((time_us, Instant::now()));
    }

    /// A peer's clock says this now.
    pub(crate) fn peer(&self, node: u64, theirs_us: i64) {
        self.known.lock().peers.insert(node, (theirs_us, Instant::now()));
    }

    /// A peer says whether its disk has room.
    pub(crate) fn disk(&self, node: u64, is_full: bool) {
        let full = &mut self.known.lock().full;
        if is_full {
            full.insert(node)
        } else {
            full.remove(&node)
        };
    }

    /// Whether a peer has answered lately, and has room.
    pub(crate) fn could_lead(&self, node: u64) -> bool {
        self.has_heard(node) && !self.known.lock().full.contains(&node)
    }

    /// Whether a peer has answered lately.
    fn has_heard(&self, node: u64) -> bool {
        let known = self.known.lock();
        known.peers.get(&node).is_some_and(|(_, said)| said.elapsed() <= FRESH)
    }

    /// Whether any other voter has told its time lately.
    pub(crate) fn has_witness(&self) -> bool {
        self.known.lock().peers.values().any(|(_, said)| said.elapsed() <= FRESH)
    }

    /// Forgets who is no other voter any more.
    pub(crate) fn retain(&self, is_voter: impl Fn(u64) -> bool) {
        self.known.lock().peers.retain(|node, _| is_voter(*node));
    }

    /// The group's time, and how far it is ahead of this node's own clock.
    pub(crate) fn now(&self) -> (i64, i64) {
        let mut steady = self.steady.lock();
        let reading = self.read();
        let (time_us, _) = self.at(steady.time_us(reading), Instant::now());
        let is_off = !is_near(time_us, reading.wall_us);
        if !is_off {
            // A step that has brought this clock to the group's time needs no doubt.
            steady.follow(reading);
        }
        let off_us = if is_off { time_us - reading.wall_us } else { 0 };
        if std::mem::replace(&mut self.known.lock().is_off, is_off) != is_off {
            tracing::warn!(
                group_ahead_us = off_us,
                is_off,
                "this node's clock against the others': check its time service"
            );
        }
        (time_us, off_us)
    }

    fn at(&self, own_us: i64, now: Instant) -> (i64, i64) {
        let known = self.known.lock();
        let goes_on = |(time_us, at): &(i64, Instant)| {
            time_us.saturating_add(now.duration_since(*at).as_micros() as i64)
        };
        let expected = known.entry.as_ref().map(goes_on);
        let fresh = known.peers.values().filter(|(_, said)| now.duration_since(*said) <= FRESH);
        let peers: Vec<i64> = fresh.map(goes_on).collect();
        let has_peers = !known.peers.is_empty();
        let time_us = agreed(own_us, &peers, expected.filter(|_| has_peers));
        let is_unset = |expected_us: &i64| time_us < SET_SINCE_US && *expected_us >= SET_SINCE_US;
        let time_us = expected.filter(is_unset).unwrap_or(time_us);
        (time_us, time_us - own_us)
    }
}

/// The own clock if it is near the middle of all, else the middle.
///
/// The log has no voice against most of the clocks: after a stop it is behind, and with one clock that is
/// behind as well it would outvote the right ones for good.
fn agreed(own_us: i64, peers: &[i64], expected: Option<i64>) -> i64 {
    let mut all: Vec<i64> = peers.iter().copied().chain([own_us]).collect();
    let of_clocks = middle(&mut all);
    let alike = all.iter().filter(|time_us| is_near(**time_us, of_clocks)).count();
    let group_us = match expected {
        Some(expected) if peers.is_empty() => expected,
        Some(expected) if 2 * alike <= all.len() => {
            all.push(expected);
            middle(&mut all)
        }
        _ => of_clocks,
    };
    if is_near(own_us, group_us) { own_us } else { group_us }
}

/// Of two the earlier: the log can catch up, but no timer that has fired can be taken back.
fn middle(times_us: &mut [i64]) -> i64 {
    times_us.sort_unstable();
    times_us[(times_us.len() - 1) / 2]
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR_US: i64 = 3_600_000_000;
    const NOW_US: i64 = 1_800_000_000_000_000;

    #[test]
    fn a_clock_that_is_off_is_outvoted_either_way() {
        for off in [HOUR_US, -HOUR_US] {
            let right = [NOW_US, NOW_US + 1_000];
            for expected in [None, Some(NOW_US - 300_000)] {
                let got = agreed(NOW_US + off, &right, expected);
                assert!(got.abs_diff(NOW_US) < 1_000_000, "{off} {expected:?}: {got}");
            }
            // The one that is off does not move the others.
            let got = agreed(NOW_US, &[NOW_US + off, NOW_US + 1_000], Some(NOW_US - 300_000));
            assert_eq!(got, NOW_US);
            // With one peer alone the log decides.
            assert_eq!(agreed(NOW_US, &[NOW_US + off], Some(NOW_US - 5)), NOW_US);
            let got = agreed(NOW_US + off, &[NOW_US], Some(NOW_US - 5));
            assert!(got.abs_diff(NOW_US) <= 5, "{got}");
        }
    }

    #[test]
    fn after_a_long_stop_of_all_the_clocks_decide_and_not_the_log() {
        let expected = Some(NOW_US - 48 * HOUR_US);
        assert_eq!(agreed(NOW_US, &[NOW_US + 5], expected), NOW_US);
        assert_eq!(agreed(NOW_US, &[NOW_US + 5, NOW_US - 5], expected), NOW_US);
        // Nor does the log win with one clock that is behind, here or there.
        let reset_us = 0;
        assert_eq!(agreed(NOW_US, &[NOW_US + 5, reset_us], expected), NOW_US);
        assert_eq!(agreed(reset_us, &[NOW_US + 5, NOW_US], expected), NOW_US);
        // While no peer speaks, the log's time goes on.
        assert_eq!(agreed(NOW_US, &[], expected), NOW_US - 48 * HOUR_US);
        assert_eq!(agreed(NOW_US, &[], None), NOW_US);
    }

    #[test]
    fn two_clocks_outvote_the_log_only_where_they_are_wrong_alike() {
        let (ahead_us, expected) = (NOW_US + HOUR_US, Some(NOW_US - 5));
        assert_eq!(agreed(NOW_US, &[ahead_us, ahead_us + 5], expected), ahead_us);
        assert_eq!(agreed(NOW_US, &[ahead_us, ahead_us + HOUR_US], expected), NOW_US);
    }

    #[tokio::test(start_paused = true)]
    async fn what_a_peer_said_grows_old_and_the_log_goes_on_at_the_pace_of_time() {
        let clock = LogClock::default();
        assert_eq!(clock.at(NOW_US, Instant::now()), (NOW_US, 0));
        clock.entry(NOW_US);
        // Alone, a node follows its own clock wherever it goes.
        assert_eq!(clock.at(NOW_US + HOUR_US, Instant::now()).1, 0);
        clock.peer(2, NOW_US);
        clock.peer(3, NOW_US);
        assert_eq!(clock.at(NOW_US + HOUR_US, Instant::now()), (NOW_US, -HOUR_US));
        tokio::time::advance(FRESH * 2).await;
        let later_us = NOW_US + FRESH.as_micros() as i64 * 2;
        assert_eq!(clock.at(later_us + HOUR_US, Instant::now()), (later_us, -HOUR_US));
        clock.retain(|_| false);
        assert_eq!(clock.at(NOW_US, Instant::now()), (NOW_US, 0));
    }

    #[tokio::test(start_paused = true)]
    async fn the_log_goes_on_beside_a_clock_that_was_never_set() {
        let clock = LogClock::default();
        clock.entry(NOW_US);
        tokio::time::advance(Duration::from_hours(1)).await;
        assert_eq!(clock.at(HOUR_US, Instant::now()), (NOW_US + HOUR_US, NOW_US));
    }

    #[tokio::test(start_paused = true)]
    async fn a_step_of_the_own_clock_stands_alone_at_once() {
        let clock = LogClock::default();
        clock.entry(NOW_US);
        clock.peer(2, NOW_US);
        clock.peer(3, NOW_US);
        assert_eq!(clock.at(NOW_US, Instant::now()), (NOW_US, 0));
        // No peer has been asked since.
        for step in [HOUR_US, -HOUR_US] {
            assert_eq!(clock.at(NOW_US + step, Instant::now()), (NOW_US, -step));
        }
    }
}
