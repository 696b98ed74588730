//! Alarms whose envelope is wrong: why they are doubtful, and whether an old time is a wrong clock.

use super::State;
use super::findings::SeenFrom;
use crate::case_texts;
use crate::migrate::old;
use rules::is_replay;
use schema::calendar::{DAY_US, HOUR_US, MINUTE_US};
use schema::event::{BACKFILL_US, CLOCK_AHEAD_US};
use schema::text::shared::device_clock_says;
use schema::{EventRef, Kind, Text, marks};

/// A clock that is so far behind was never set.
pub const UNSET_CLOCK_US: i64 = 365 * DAY_US;
/// From this delay on, the case of an alarm says that it is late.
const LATE_US: i64 = 10 * MINUTE_US;
/// Of a reason that came with the event.
const REASON_CHARS_MAX: usize = 200;

/// What comparing an event with earlier ones has shown.
#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent findings about one event")]
pub(crate) struct Compared {
    /// Another gateway or file has brought the same reading. Only the rules see it again.
    pub(crate) is_copy: bool,
    pub(crate) is_conflict: bool,
    pub(crate) is_unchanged: bool,
    pub(crate) is_self_test: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Doubt {
    Absent,
    /// Nothing is wrong with the event, but its case says how late it came.
    Late,
    /// A case that rests on the event is marked.
    Noted,
    /// The same, and the event is taken for live although its time is too old to raise a case.
    ClockBehind,
    /// The case is marked, and rules count the event at its receipt because its time repeats an earlier one.
    ClockStopped,
}

impl Doubt {
    pub(crate) fn is_doubtful(self) -> bool {
        !matches!(self, Self::Absent | Self::Late)
    }
}

/// Remembers what is doubtful about an alarm. Called before the rules see it.
#[inline]
pub(crate) fn assess(
    state: &mut State,
    (event, kind): (&EventRef<'_>, Kind),
    from: SeenFrom,
    compared: Compared,
) -> Doubt {
    let (conditions, device) = (&state.monitor.conditions, from.device);
    let has_results = !old::NO_ALARM_RESULTS.applies(state.level);
    let is_own_alarm = has_results && kind.device_alarm().is_some() && event.value > 0.0;
    if !(is_own_alarm || conditions.plan().is_alarm(kind, event.value))
        || is_replay(event)
        || event.has(marks::BACKLOG)
    {
        return Doubt::Absent;
    }
    let behind_us = state.clock_us.saturating_sub(event.event_time_us);
    let is_past = conditions.is_past(event.event_time_us, state.clock_us);
    let has_restarted = compared.is_conflict || conditions.has_restarted(device, event.boot_id);
    let Some(sight) = state.sight_of((event, kind, state.clock_us), from) else {
        return Doubt::Absent;
    };
    // Weeks old measurements are history unless something suggests a restart. A button, a smoke alarm or an
    // immediately dangerous value never is.
    if is_past
        && !is_own_alarm
        && (BACKFILL_US..UNSET_CLOCK_US).contains(&behind_us)
        && kind.measure().unsaid.is_none()
        && event.boot_id == 0
        && !has_restarted
        && !conditions.is_behind_by(device, behind_us)
        && !conditions.had_recent_time(device)
        && !conditions.plan().is_critical_alone(kind, sight.value)
    {
        return Doubt::Absent;
    }
    let mut reasons: Vec<Text> = Vec::new();
    if let Some(reason) = event.attribute(marks::DOUBT) {
        let mark: String =
            reason.chars().filter(|it| !it.is_control()).take(REASON_CHARS_MAX).collect();
        reasons.push(case_texts::marked_doubts(&mark));
    }
    if compared.is_conflict {
        reasons.push(case_texts::doubt_id_reused());
    } else if has_restarted && kind == Kind::Smoke {
        reasons.push(case_texts::doubt_restart());
    }
    if compared.is_unchanged {
        reasons.push(case_texts::doubt_unchanged());
    }
    if is_past || behind_us < -CLOCK_AHEAD_US || (has_restarted && behind_us > CLOCK_AHEAD_US) {
        let time = conditions.plan().hours.timestamp(event.event_time_us);
        reasons.push(device_clock_says(time));
    }
    let has_stopped = conditions.has_stopped_clock(&sight);
    if has_stopped {
        reasons.push(case_texts::doubt_clock_stopped());
    }
    let is_sound = reasons.is_empty();
    if has_results && !has_stopped && (LATE_US..BACKFILL_US).contains(&behind_us) {
        let (hours, minutes) = (behind_us / HOUR_US, behind_us % HOUR_US / MINUTE_US);
        reasons.push(case_texts::doubt_late(hours, minutes));
    }
    if reasons.is_empty() {
        return Doubt::Absent;
    }
    let reason = Text::join(reasons, ", ");
    state.monitor.conditions.previous_mut().note_doubt(device, event.event_id, reason);
    if is_past {
        Doubt::ClockBehind
    } else if has_stopped {
        Doubt::ClockStopped
    } else if is_sound {
        Doubt::Late
    } else {
        Doubt::Noted
    }
}
