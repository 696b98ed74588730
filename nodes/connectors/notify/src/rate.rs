//! Keeps a channel within its provider's rate limits.

use std::collections::VecDeque;

/// Both windows have a margin, because the provider counts a request when it arrives.
const MINUTE_US: i64 = 62_000_000;
const SECOND_US: i64 = 1_200_000;

#[derive(Clone, Debug)]
pub(crate) struct RateLimit {
    per_minute: usize,
    per_second: usize,
    sent_us: VecDeque<i64>,
}

impl RateLimit {
    pub(crate) fn new(per_minute: usize, per_second: usize) -> Self {
        Self { per_minute, per_second, sent_us: VecDeque::new() }
    }

    /// Counts an attempt if there is room for it. A quarter of each minute's room is kept for urgent ones.
    pub(crate) fn admit(&mut self, now_us: i64, is_urgent: bool) -> bool {
        self.sent_us.retain(|at_us| *at_us <= now_us + SECOND_US);
        let expired = self.sent_us.partition_point(|at_us| *at_us <= now_us - MINUTE_US);
        self.sent_us.drain(..expired);
        let older = self.sent_us.partition_point(|at_us| *at_us <= now_us - SECOND_US);
        let reserved = if is_urgent { 0 } else { self.per_minute / 4 };
        let sent = self.sent_us.len();
        let has_room = sent + reserved < self.per_minute && sent - older < self.per_second;
        if has_room {
            self.sent_us.push_back(now_us);
        }
        has_room
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_limits_hold_and_reminders_leave_room_for_alarms() {
        let mut limit = RateLimit::new(20, 10);
        let attempts = [(0, false), (2, false), (4, true), (60, true), (62, true)];
        let admitted = attempts.map(|(second, is_urgent)| {
            (0..50).filter(|_| limit.admit(second * 1_000_000, is_urgent)).count()
        });
        assert_eq!(admitted, [10, 5, 5, 0, 10]);
    }
}
