//! The machine's clock without its steps. A step is found against a clock that cannot be set, and is followed only
//! once it has lasted: one wrong time server steps all nodes alike, so no majority can outvote it.

const SECOND_US: i64 = 1_000_000;
/// A smaller change is no step, and two clocks that are this close agree.
const TOLERANCE_US: i64 = 2 * SECOND_US;
/// A step back is often the end of an error, so it is followed soon.
const BACK_DOUBTED_US: i64 = 15 * SECOND_US;
/// A step ahead fires timers and lets data expire. It is doubted for as long as it is, up to this.
const AHEAD_DOUBTED_MAX_US: i64 = 600 * SECOND_US;
/// A longer step ahead is followed only by a node that is started again.
const AHEAD_MAX_US: i64 = 7 * 86_400 * SECOND_US;

pub(crate) fn is_near(a_us: i64, b_us: i64) -> bool {
    a_us.abs_diff(b_us) <= TOLERANCE_US.unsigned_abs()
}

/// Both clocks of the machine at one moment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Reading {
    pub(crate) wall_us: i64,
    pub(crate) uptime_us: i64,
}

/// An offset is the wall clock less the uptime.
#[derive(Debug, Default)]
pub(crate) struct SteadyClock {
    offset_us: Option<i64>,
    /// The offset before the last step that was followed. A return to it is not doubted.
    previous_offset_us: Option<i64>,
    /// The offset after a step that is doubted, and the uptime at which it was first seen.
    doubted: Option<(i64, i64)>,
}

impl SteadyClock {
    pub(crate) fn time_us(&mut self, now: Reading) -> i64 {
        let seen_us = now.wall_us - now.uptime_us;
        let offset_us = *self.offset_us.get_or_insert(seen_us);
        if is_near(seen_us, offset_us) {
            self.follow(now);
            return now.wall_us;
        }
        let same_step = self.doubted.filter(|(doubted_us, _)| is_near(*doubted_us, seen_us));
        let (_, since_us) = *self.doubted.insert(same_step.unwrap_or((seen_us, now.uptime_us)));
        let doubted_us = match seen_us - offset_us {
            ..0 => BACK_DOUBTED_US,
            step_us @ 0..=AHEAD_MAX_US => step_us.min(AHEAD_DOUBTED_MAX_US),
            _ => i64::MAX,
        };
        let is_return = self.previous_offset_us.is_some_and(|it| is_near(it, seen_us));
        if !is_return && now.uptime_us - since_us < doubted_us {
            return now.uptime_us + offset_us;
        }
        self.previous_offset_us = (!is_return).then_some(offset_us);
        self.follow(now);
        now.wall_us
    }

    /// Takes the wall clock for right.
    pub(crate) fn follow(&mut self, now: Reading) {
        (self.offset_us, self.doubted) = (Some(now.wall_us - now.uptime_us), None);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START_S: i64 = 1_800_000_000;
    const DAY_S: i64 = 86_400;

    /// For each second of uptime and error of the wall clock, the error of the steady clock.
    fn errors_s<const N: usize>(readings: [(i64, i64); N]) -> [i64; N] {
        let mut clock = SteadyClock::default();
        readings.map(|(uptime_s, error_s)| {
            let wall_us = (START_S + uptime_s + error_s) * SECOND_US;
            let time_us = clock.time_us(Reading { wall_us, uptime_us: uptime_s * SECOND_US });
            time_us / SECOND_US - START_S - uptime_s
        })
    }

    #[test]
    fn a_short_step_changes_nothing_either_way() {
        for step_s in [DAY_S, -DAY_S, 365 * DAY_S] {
            let twice = [(0, 0), (1, step_s), (11, step_s), (12, 0), (700, step_s), (710, 0)];
            assert_eq!(errors_s(twice), [0; 6], "{step_s}");
        }
    }

    #[test]
    fn a_step_that_lasts_is_followed_and_so_is_its_end_at_once() {
        let ahead = [(0, 0), (1, DAY_S), (600, DAY_S), (601, DAY_S), (900, 0), (901, DAY_S)];
        assert_eq!(errors_s(ahead), [0, 0, 0, DAY_S, 0, 0]);
        assert_eq!(errors_s([(0, 0), (1, 30), (30, 30), (31, 30)]), [0, 0, 0, 30]);
        let back = [(0, 0), (1, -DAY_S), (15, -DAY_S), (16, -DAY_S), (17, 0)];
        assert_eq!(errors_s(back), [0, 0, 0, -DAY_S, 0]);
    }

    #[test]
    fn small_corrections_are_followed_at_once_and_a_year_never() {
        assert_eq!(errors_s([(0, 0), (1, 2), (2, 4), (3, 3)]), [0, 2, 4, 3]);
        assert_eq!(errors_s([(0, 0), (1, 365 * DAY_S), (30 * DAY_S, 365 * DAY_S)]), [0; 3]);
    }
}
