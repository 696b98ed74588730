//! Alarms at the entry points. A flawed one is repaired, and a message that may be one but cannot be read is reported.
//! The state machine decides what becomes of either.

use crate::IngestApi;
use formats::alarm_words::{has_level, is_denial, may_report_alarm, mentions_alarm, names_alarm};
use formats::envelope::{printable, repair, salvage};
use replica::Machine;
use rules::Plan;
use schema::calendar::HOUR_US;
use schema::event::{BACKFILL_US, REPLAY, VALUE_MAX};
use schema::{Event, EventRef, Kind, Severity, marks};
use state::{Level, UnreadableMessage};
use std::sync::Arc;

/// A request is an upload of history if so many of its events are over a week old, and these span more than an hour.
const BULK_EVENTS: usize = 64;
/// How many unreadable messages of one request are reported one by one: any, and those that speak of an alarm.
const UNREADABLE_MAX: usize = 16;
const URGENT_MAX: usize = 1_000;
/// How much of an unreadable message is searched for an alarm.
const SEARCHED_BYTES_MAX: usize = 64 << 10;

/// Whether an attribute says that its event is no replay, or no self-test. It is removed, since its presence alone
/// marks one.
pub(super) fn is_denied(name: &str, value: &str) -> bool {
    (name == REPLAY || (name == marks::SELF_TEST && !value.is_empty())) && is_denial(value)
}

fn is_history(event: &Event) -> bool {
    event
        .attributes
        .iter()
        .any(|(name, value)| name == marks::BACKLOG || (name == REPLAY && !is_denied(name, value)))
}

/// Whether an event of another kind has a field of its sender's own that reports an alarm, such as `"sos": true`.
fn has_alarm_field(text: &str) -> bool {
    let fields = serde_json::from_str::<serde_json::Map<String, serde_json::Value>>(text);
    fields.is_ok_and(|fields| {
        let mut named = fields.iter().filter(|(name, _)| names_alarm(name));
        named.any(|(_, value)| !is_denial(value.to_string().trim_matches('"')))
    })
}

pub(super) struct Alarms {
    machine: Arc<Machine>,
    plan: Arc<Plan>,
    pub(super) now_us: i64,
    /// Events from before raise no case by their own time.
    pub(super) oldest_us: i64,
    /// A gateway must not believe that a city has delivered its alarm.
    is_city: bool,
    /// Whether all nodes know the command that reports unreadable messages.
    can_report: bool,
}

impl Alarms {
    pub(super) fn new(api: &IngestApi) -> Self {
        let (plan, now_us) = (api.replica.machine().plan(), api.replica.raft().now_us());
        let is_city = api.replica.warehouse().city().is_some();
        let check = api.replica.machine().event_check();
        let can_report = !is_city && (check.is_new || check.level >= Level::V2);
        let machine = Arc::clone(api.replica.machine());
        Self { oldest_us: now_us - plan.paging_age_us, machine, plan, now_us, is_city, can_report }
    }

    /// The event, repaired if need be, if it is an alarm and not marked as history.
    pub(super) fn rescue(&self, mut event: Event, position: usize) -> Option<Event> {
        if self.is_city || is_history(&event) || event.attributes.contains_key(marks::CUMULATIVE) {
            return None;
        }
        event.attributes.retain(|name, value| !is_denied(name, value));
        // Rules take readings of one device and one time for one reading.
        repair(&mut event, self.now_us + position as i64, self.oldest_us);
        let kind = event.settle(self.now_us, &self.plan.kinds).ok()?;
        let is_known = self.can_report || kind.device_alarm().is_none();
        (is_known && self.plan.may_be_alarm(kind, event.value)).then_some(event)
    }

    /// Adds a rejected message to those that are reported, unless it is certainly no alarm.
    pub(super) fn note_unreadable(
        &self,
        found: &mut Vec<UnreadableMessage>,
        source: &str,
        text: &[u8],
    ) {
        let is_full = found.len() >= UNREADABLE_MAX;
        if !self.can_report || found.len() >= URGENT_MAX {
            return;
        }
        let text = &text[..text.len().min(SEARCHED_BYTES_MAX)];
        let (event, text) = (salvage(text, |_| None), String::from_utf8_lossy(text));
        let mut is_blind = false;
        let is_urgent = match &event {
            Some(event) if is_history(event) => return,
            Some(event) if !event.kind.is_empty() => {
                match self.plan.kinds.find(&event.kind.trim().to_lowercase()) {
                    Some(kind) if self.is_blind(kind, event) => {
                        is_blind = true;
                        let json: serde_json::Value =
                            serde_json::from_str(&text).unwrap_or_default();
                        json["value"].as_str().is_some_and(|it| mentions_alarm(it) || has_level(it))
                    }
                    Some(_) if has_alarm_field(&text) => true,
                    Some(_) => return,
                    None => self.may_be_danger(event),
                }
            }
            _ => may_report_alarm(&text),
        };
        if is_urgent || !is_full {
            found.push(UnreadableMessage {
                source: printable(source, "unknown").unwrap_or_else(|| source.to_owned()),
                id: formats::content_id(&[&text]),
                // Anything else, such as a kind that was never declared, is the fault of the source.
                device_id: event
                    .filter(|_| is_urgent || is_blind)
                    .map(|it| it.device_id)
                    .filter(|it| printable(it, "").is_none())
                    .unwrap_or_default(),
                is_urgent,
            });
        }
    }

    /// Whether an event's kind is unknown, and may stand for a danger.
    pub(super) fn is_unknown_danger(&self, event: &Event) -> bool {
        self.plan.kinds.find(&event.kind).is_none() && self.may_be_danger(event)
    }

    /// Whether an unknown kind is named like an alarm or a grave case, or is an SOS button's report of something.
    fn may_be_danger(&self, event: &Event) -> bool {
        let mut grave = self.plan.judges.iter().filter(|it| it.severity != Severity::Minor);
        let is_named = names_alarm(&event.kind) || grave.any(|it| *it.alert == event.kind);
        let is_occurrence = event.value.is_nan() || (event.value - 1.0).abs() < f64::EPSILON;
        let is_button = || {
            let state = self.machine.read();
            state.rows().text("device", &event.device_id, "kind") == Some(Kind::Sos.as_str())
        };
        (is_named && event.value != 0.0) || (is_occurrence && is_button())
    }

    /// Whether a detector of danger has sent something other than a value that it can measure.
    fn is_blind(&self, kind: Kind, event: &Event) -> bool {
        let (measure, (least, most)) = (kind.measure(), kind.measure().range);
        let value = measure.convert(event.value, &event.unit).map(|(value, _)| value);
        self.plan.may_be_alarm(kind, VALUE_MAX)
            && !value.is_some_and(|it| (least..=most).contains(&it))
    }

    /// Whether only the attribute `replay` keeps an event from raising a case.
    pub(super) fn is_silenced(&self, event: &EventRef<'_>) -> bool {
        event.has(REPLAY) && event.event_time_us >= self.oldest_us && self.is_alarm(event)
    }

    pub(super) fn is_alarm(&self, event: &EventRef<'_>) -> bool {
        let kind = self.plan.kinds.find(event.kind);
        kind.is_some_and(|kind| self.plan.may_be_alarm(kind, event.value))
    }

    /// Marks the alarms of an upload of history that are over a week old, so that they make one case together.
    pub(super) fn mark_bulk(&self, events: &mut [EventRef<'_>]) {
        let is_old = |event: &EventRef<'_>| event.event_time_us < self.now_us - BACKFILL_US;
        let times = || events.iter().filter(|it| is_old(it)).map(|it| it.event_time_us);
        let span_us = times().max().zip(times().min()).map_or(0, |(last, first)| last - first);
        if span_us <= HOUR_US || times().count() < BULK_EVENTS {
            return;
        }
        for event in events.iter_mut().filter(|it| is_old(it) && self.is_alarm(it)) {
            event.attributes.retain(|(name, _)| *name != marks::BULK);
            event.attributes.push((marks::BULK, ""));
            event.attributes.sort_unstable();
        }
    }
}
