//! Every alarm ends in one recorded result: a case, a hold by a silence, or a fault of its device or source. This is
//! decided here for all transports, and each result is a row of `alarm_result`.

use crate::doubts::Doubt;
use crate::findings::SeenFrom;
use crate::migrate::old;
use crate::{State, case_texts};
use imbl::OrdMap;
use rules::{Alarm, Spot, Verdict, What, is_replay};
use schema::calendar::MINUTE_US;
use schema::event::BACKFILL_US;
use schema::table::Cell;
use schema::{At, EventRef, Kind, Severity, Text, marks};
use serde::{Deserialize, Serialize};

/// Doubtful alarms of one source are a flood when so many in a row need a new case. The lower limit is for those that
/// name no home, or whose time is over a week off.
const FLOOD_FROM: u32 = 50;
const VAGUE_FLOOD_FROM: u32 = 10;
/// A pause of this length ends a row.
const FLOOD_PAUSE_US: i64 = 10 * MINUTE_US;
/// Sources that are counted apart. Further ones share the name [`OTHER_SOURCES`].
const SOURCES_MAX: usize = 256;
const OTHER_SOURCES: &str = "*";
/// How far a device's clock may lag behind before its alarm counts as older than a silence.
const SKEW_US: i64 = 5 * MINUTE_US;
/// As `held_by`: everybody is recorded as away, so that stillness is expected.
const ABSENCE: &str = "absence";

/// A message of an authenticated sender that may be an alarm, and of which no event could be made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnreadableMessage {
    /// The sender's account or the name of the source.
    pub source: String,
    /// A hash of the message.
    pub id: String,
    /// Empty if it cannot be read, or if the fault is that of the source.
    pub device_id: String,
    /// Its text speaks of an alarm.
    pub is_urgent: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct AlarmCounters {
    /// The rows of `alarm_result` so far.
    results: u64,
    /// By source, and whether the alarms are vague.
    doubtful: OrdMap<(String, bool), Run>,
}

/// Doubtful alarms that followed each other without a pause.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Run {
    count: u32,
    last_us: i64,
}

impl AlarmCounters {
    pub(crate) fn end_floods(&mut self) {
        self.doubtful.clear();
    }

    /// Counts a doubtful alarm that needs a new case. If it is part of a flood, returns the source to file it under.
    fn flooding(&mut self, source: &str, is_vague: bool, now_us: i64) -> Option<String> {
        let is_over = |run: &Run| now_us - run.last_us > FLOOD_PAUSE_US;
        let mut key = (source.to_owned(), is_vague);
        if self.doubtful.len() >= SOURCES_MAX && !self.doubtful.contains_key(&key) {
            let running = self.doubtful.iter().filter(|(_, run)| !is_over(run));
            self.doubtful = running.map(|(key, run)| (key.clone(), *run)).collect();
            if self.doubtful.len() >= SOURCES_MAX {
                OTHER_SOURCES.clone_into(&mut key.0);
            }
        }
        let before = self.doubtful.get(&key).filter(|run| !is_over(run)).map_or(0, |run| run.count);
        self.doubtful.insert(key.clone(), Run { count: before.saturating_add(1), last_us: now_us });
        (before >= if is_vague { VAGUE_FLOOD_FROM } else { FLOOD_FROM }).then_some(key.0)
    }
}

enum Outcome {
    Case(String),
    Held { alert_id: Option<String>, by: String },
    Fault(Option<String>),
}

/// An event that asks for a case.
pub(crate) struct Pending<'a> {
    event: &'a EventRef<'a>,
    kind: Kind,
    from: SeenFrom,
    /// The time that it counts at.
    at_us: i64,
    doubt: Doubt,
    alarm: Alarm,
}

impl<'a> Pending<'a> {
    /// `None` for an ordinary reading, and for what its sender has marked as history.
    #[inline]
    pub(crate) fn of(
        state: &State,
        event: &'a EventRef<'a>,
        kind: Kind,
        from: SeenFrom,
        doubt: Doubt,
    ) -> Option<Self> {
        let conditions = &state.monitor.conditions;
        if old::NO_ALARM_RESULTS.applies(state.level)
            || !conditions.plan().may_be_alarm(kind, event.value)
            || is_replay(event)
            || event.has(marks::BACKLOG)
        {
            return None;
        }
        let at_us = match doubt {
            Doubt::ClockBehind | Doubt::ClockStopped => state.clock_us,
            Doubt::Absent | Doubt::Late | Doubt::Noted => event.event_time_us.min(state.clock_us),
        };
        let alarm = rules::alarm_of(conditions, &state.sight_of((event, kind, at_us), from)?)?;
        Some(Self { event, kind, from, at_us, doubt, alarm })
    }

    /// Files the alarm under its source if it is part of a flood. The rules do not see it then.
    pub(crate) fn joins_flood(&self, state: &mut State, at: At) -> bool {
        let Self { event, from, doubt, alarm, .. } = self;
        let behind_us = state.clock_us - event.event_time_us;
        let is_only_late = (0..BACKFILL_US).contains(&behind_us) && !event.has(marks::DOUBT);
        if !doubt.is_doubtful()
            || (*doubt == Doubt::ClockBehind && is_only_late)
            || open_case_of(state, &alarm.verdict).is_some()
        {
            return false;
        }
        let is_vague = from.home.is_none() || behind_us.abs() >= BACKFILL_US;
        let (source, reason) = if event.has(marks::BULK) {
            (event.source.to_owned(), case_texts::source_sent_old_alarms())
        } else if let Some(source) =
            state.desk.alarms.flooding(event.source, is_vague, state.clock_us)
        {
            (source, case_texts::source_sent_flood())
        } else {
            return false;
        };
        let fault = Fault {
            spot: source_spot(&source),
            id: event.event_id,
            device: Some(from.device),
            is_urgent: alarm.severity != Severity::Minor,
            reason,
        };
        let case = fault.raise(state, at);
        if let Some(case) = case.as_ref().filter(|_| from.home.is_some()) {
            let finding = (event.device_id, &Text::label("alert", "kind", &alarm.verdict.alert));
            state.write_cases(|it| it.add_finding(at, case, cases::MACHINE.name, finding));
        }
        self.record(state, at, Outcome::Fault(case));
        true
    }

    /// Called once the rules have seen the event. Raises its case if they have not, and records the result.
    pub(crate) fn settle(&self, state: &mut State, at: At) {
        if !self.alarm.is_immediate {
            return;
        }
        self.lift_if_earlier(state, at);
        let outcome = self.outcome(state).or_else(|| {
            if !crate::tasks::has_sign(state, &self.alarm.verdict) {
                state.take_findings(at, vec![self.alarm.verdict.clone()]);
            }
            self.outcome(state)
        });
        self.record(state, at, outcome.unwrap_or(Outcome::Fault(None)));
    }

    /// A silence does not hold a late alarm from before it began.
    fn lift_if_earlier(&self, state: &mut State, at: At) {
        let Some(Outcome::Held { alert_id: Some(id), by }) = self.outcome(state) else { return };
        let Some(silence) = state.cases.casework.silences.get(&by) else { return };
        if (SKEW_US..BACKFILL_US).contains(&(silence.from_us - self.event.event_time_us)) {
            let Alarm { verdict, severity, .. } = &self.alarm;
            let hazard = cases::Hazard { kind: &verdict.alert, severity: *severity, level: 1 };
            state.write_cases(|cases| cases.lift(at, &id, hazard));
        }
    }

    fn outcome(&self, state: &mut State) -> Option<Outcome> {
        let verdict = &self.alarm.verdict;
        if let Some(id) = open_case_of(state, verdict) {
            let by = state.cases.alerts.get(&id)?.suppressed_by.clone();
            return Some(if by.is_empty() {
                Outcome::Case(id)
            } else {
                Outcome::Held { alert_id: Some(id), by }
            });
        }
        let (conditions, alerts) = (&state.monitor.conditions, &state.cases.alerts);
        if rules::pauses::is_excused(conditions, verdict, state.directory()) {
            return Some(Outcome::Held { alert_id: None, by: ABSENCE.to_owned() });
        }
        if rules::is_muted(conditions, self.from.device, self.kind) {
            return fault_of_device(state, self.from.device).map(|id| Outcome::Fault(Some(id)));
        }
        // The rules ignore a second gateway's copy of an alarm, whose case may be closed by now.
        let closed = alerts.closed_last_at(&verdict.alert, state.filing_of(verdict).subject())?;
        let is_copy = closed.closed_us >= self.at_us
            && closed.event_us <= self.at_us
            && closed.devices.iter().any(|it| it == self.event.device_id);
        is_copy.then(|| Outcome::Case(closed.alert_id.clone()))
    }

    fn record(&self, state: &mut State, at: At, outcome: Outcome) {
        let Self { event, from, .. } = *self;
        let previous = &state.monitor.conditions.kept().previous;
        let doubt = previous.doubt(&[from.device], &[event.event_id.to_owned()]).cloned();
        record(state, at, event, doubt.as_deref().unwrap_or_default(), outcome);
    }
}

/// Opens or joins a fault of the home for each message, or of its source if the home is unknown or they are a flood.
pub(crate) fn report_unreadable(state: &mut State, at: At, messages: &[UnreadableMessage]) {
    for UnreadableMessage { source, id, device_id, is_urgent } in messages {
        let home = state.homes().dwelling_of_device(device_id).map(str::to_owned);
        let kind = state.monitor.conditions.plan().words.fault.clone();
        let has_own_case = home.is_some_and(|home| {
            state.open_case(&kind, &home).is_some()
                || state.desk.alarms.flooding(source, false, state.clock_us).is_none()
        });
        let spot =
            if has_own_case { Spot::Named(device_id.as_str().into()) } else { source_spot(source) };
        let reason = case_texts::source_sent_unreadable();
        let fault = Fault { spot, id, device: None, is_urgent: *is_urgent, reason };
        let case = fault.raise(state, at);
        if let Some(case) = case.as_ref().filter(|_| *is_urgent) {
            state.write_cases(|it| cases::note_new_alarm(it, at, case, &kind, 0));
        }
        let event = EventRef { source, event_id: id, device_id, ..EventRef::default() };
        record(state, at, &event, "the message cannot be read", Outcome::Fault(case));
    }
}

/// Opens the fault of an event that stands for an alarm field which its mapping does not read. False for any other.
#[inline]
pub(crate) fn report_unread_field(
    state: &mut State,
    at: At,
    event: &EventRef<'_>,
    from: SeenFrom,
) -> bool {
    let is_unread = rules::report_unread(&mut state.monitor.conditions, from.device, event);
    if is_unread && !is_replay(event) {
        state.watch_rows(at);
        // The mapping doubts the event if the field says that a danger is present.
        let case = match event.attribute(marks::FAULT).filter(|_| event.has(marks::DOUBT)) {
            Some(mark) => {
                let reason = rules::fault_reason(mark);
                let (spot, device) = (Spot::Device(from.device), Some(from.device));
                Fault { spot, id: event.event_id, device, is_urgent: true, reason }.raise(state, at)
            }
            None => fault_of_device(state, from.device),
        };
        record(state, at, event, "an alarm field is not read", Outcome::Fault(case));
    }
    is_unread
}

fn fault_of_device(state: &mut State, device: u32) -> Option<String> {
    let alert = state.monitor.conditions.plan().words.fault.clone();
    open_case_of(state, &Verdict { alert, spot: Spot::Device(device), what: What::Over })
}

/// Outages and silences call a source a gateway.
fn source_spot(source: &str) -> Spot {
    Spot::Group(format!("gateway:{source}").into())
}

fn open_case_of(state: &mut State, verdict: &Verdict) -> Option<String> {
    let filing = state.filing_of(verdict);
    state.open_case(&verdict.alert, filing.subject())
}

struct Fault<'a> {
    spot: Spot,
    /// The event or message that it rests on.
    id: &'a str,
    device: Option<u32>,
    /// It may stand for a danger, so the desk rings.
    is_urgent: bool,
    reason: Text,
}

impl Fault<'_> {
    /// Returns the id of the case.
    fn raise(self, state: &mut State, at: At) -> Option<String> {
        let plan = state.monitor.conditions.plan();
        let usual = plan.grades.fault;
        let what = What::Fire {
            severity: if self.is_urgent { Severity::Critical } else { usual.severity },
            level: if self.is_urgent { rules::CENTRE } else { usual.level },
            event_us: 0,
            evidence: vec![self.id.to_owned()],
            devices: self.device.into_iter().collect(),
            reason: self.reason,
        };
        let verdict = Verdict { alert: plan.words.fault.clone(), spot: self.spot, what };
        state.take_findings(at, vec![verdict.clone()]);
        open_case_of(state, &verdict)
    }
}

fn record(state: &mut State, at: At, event: &EventRef<'_>, doubt: &str, outcome: Outcome) {
    let (result, alert_id, held_by) = match outcome {
        Outcome::Case(id) => ("case", Some(id), None),
        Outcome::Held { alert_id, by } => ("held", alert_id, Some(by)),
        Outcome::Fault(id) => ("fault", id, None),
    };
    let text = |text: &str| if text.is_empty() { Cell::Null } else { Cell::text(text) };
    state.desk.alarms.results += 1;
    let row = vec![
        Cell::Int(at.index as i64),
        Cell::Int(state.desk.alarms.results as i64),
        text(event.source),
        text(event.event_id),
        text(event.device_id),
        text(state.homes().dwelling_of_device(event.device_id).unwrap_or_default()),
        text(event.kind),
        if event.kind.is_empty() { Cell::Null } else { Cell::Time(event.event_time_us) },
        Cell::Time(state.clock_us),
        Cell::text(result),
        alert_id.map_or(Cell::Null, Cell::Text),
        held_by.map_or(Cell::Null, Cell::Text),
        text(doubt),
    ];
    state.changes.append("alarm_result", row);
}
