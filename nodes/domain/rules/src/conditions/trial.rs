//! A rule set tried on events of the past: the very same engine, with a book of cases of its own.
//! Nothing in here touches a state.

use super::body_sensors::{self, Signal};
use super::engine::Conditions;
use super::kept::Kept;
use super::pauses;
use super::previous::Novelty;
use super::sight::{PlaceId, Sight};
use super::verdict::{Spot, Verdict, What};
use crate::set::Rules;
use registers::Rows;
use registers::{Assignments, Directory};
use schema::event::REPLAY;
use schema::table::{Cell, RowError, Table};
use schema::{
    EntityKind, EntitySlots as _, Event, EventRef, Kind, Kinds, Severity, SlotTable,
    effective_time_us, fixed,
};
use schema::{Subject, Zone};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A running cluster lets its clock move more often; rules cannot tell the difference.
const TICK_US: i64 = 5_000_000;
/// Ids of events that are kept with a find.
const EVIDENCE_MAX: usize = 8;

// What a finding leads to in a cluster. `check_in` opens a case only if a prompt is not answered.
schema::words! { Opens { Case "case", CheckIn "check_in", Task "task" } }

/// One alert that the set would have raised.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Found {
    pub alert: String,
    pub place: String,
    pub severity: Severity,
    pub level: u32,
    pub opens: Opens,
    pub raised_us: i64,
    /// When it was over last; 0 while it lasts.
    pub over_us: i64,
    /// A later event showed that it was wrong.
    pub was_wrong: bool,
    pub evidence: Vec<String>,
    pub reason: String,
    /// When something of it was seen last.
    seen_us: i64,
}

#[derive(Debug)]
pub struct Trial {
    conditions: Conditions,
    rows: Rows,
    store: SlotTable,
    assignments: Assignments,
    zone: Zone,
    now_us: i64,
    /// Open finds by kind and place.
    open: BTreeMap<(String, String), usize>,
    found: Vec<Found>,
    /// A find of which nothing more is seen for so long was handled.
    handled_us: i64,
    /// Groups of kinds that are one hazard at a place.
    same_hazard: Vec<Vec<String>>,
}

/// Conditions as a new cluster has them.
pub(super) fn new_conditions(rules: &Rules, zone: &Zone, registers: Directory<'_>) -> Conditions {
    let mut conditions = Conditions::restore(Kept::default(), rules, zone, registers);
    pauses::allow_pauses(&mut conditions);
    conditions.kept.states.is_enabled = true;
    super::allow_signs(&mut conditions);
    conditions.previous_mut().since_us = Some(0);
    conditions.previous_mut().dropped_totals.get_or_insert_default();
    conditions
}

impl Trial {
    pub fn new(rules: &Rules, handled_us: i64) -> Self {
        Self::with_kinds(rules, Kinds::default(), &Zone::DEFAULT, handled_us)
    }

    /// A trial of rules that may name declared kinds.
    pub fn with_kinds(rules: &Rules, kinds: Kinds, zone: &Zone, handled_us: i64) -> Self {
        let (rows, store) = (Rows::default(), SlotTable::new(kinds));
        let registers = Directory { rows: &rows, store: &store };
        let conditions = new_conditions(rules, zone, registers);
        let (assignments, zone) = (Assignments::default(), zone.clone());
        let (open, found) = (BTreeMap::new(), Vec::new());
        let same_hazard = Vec::new();
        Self {
            conditions,
            rows,
            store,
            assignments,
            zone,
            now_us: 0,
            open,
            found,
            handled_us,
            same_hazard,
        }
    }

    /// Counts kinds of a group as one find, as cases do with a linkage's `same_hazard`; without it each is
    /// its own.
    #[must_use]
    pub fn linked(self, same_hazard: Vec<Vec<String>>) -> Self {
        Self { same_hazard, ..self }
    }

    pub fn register(&mut self, table: &'static Table, row: &[Cell]) -> Result<(), RowError> {
        if let ("absence", Some(id)) = (table.name, row.first().and_then(Cell::as_text)) {
            self.conditions.kept.pauses.check_at_once(id);
        }
        self.rows.upsert(table, row).map(drop)
    }

    /// An event as it was received.
    pub fn see(&mut self, event: &Event, received_us: i64) {
        self.wait_until(received_us);
        let Some(kind) = self.store.kinds().find(&event.kind) else { return };
        let (at_us, _) = effective_time_us(event.event_time_us, received_us);
        let slot = self.store.slot(EntityKind::Device, &event.device_id);
        let (Some(slot), Some(value)) = (slot, fixed::to_micros(event.value)) else { return };
        let borrowed = EventRef::from(event);
        if super::is_too_old(&self.conditions, &borrowed, kind, received_us) {
            return;
        }
        let registers = Directory { rows: &self.rows, store: &self.store };
        let (kind, value) =
            match super::novelty(&mut self.conditions, slot as u32, kind, &borrowed, registers) {
                Novelty::NoChange | Novelty::SelfTest => (Kind::Heartbeat, value),
                Novelty::Increase(increase) => (kind, fixed::to_micros(increase).unwrap_or(0)),
                Novelty::AsSent | Novelty::RepeatedAlarm => (kind, value),
            };
        let is_unread = super::report_unread(&mut self.conditions, slot as u32, &borrowed);
        let kind = if is_unread { Kind::Heartbeat } else { kind };
        let dwelling = self.rows.homes().dwelling_of_device(&event.device_id);
        let home = dwelling.and_then(|name| self.store.slot(EntityKind::Dwelling, name));
        let mut sight = Sight {
            place: home.map_or(PlaceId::device(slot as u32), |home| PlaceId::home(home as u32)),
            device: slot as u32,
            kind,
            value,
            at_us,
            said_us: event.event_time_us,
            now_us: self.now_us,
            boot: event.boot_id,
            id: &event.event_id,
            source: &event.source,
            is_replay: event.attributes.contains_key(REPLAY),
            stands: self.conditions.kept.states.stands(&borrowed),
            is_body: self.store.kinds().subject(kind) == Subject::Body,
        };
        if sight.is_body {
            let (day, homes) = (self.zone.day(at_us) as i32, self.rows.homes());
            let assignment = self.assignments.of_device(sight.device, day, homes, &mut self.store);
            body_sensors::assign(&mut self.conditions, &sight, assignment);
            if body_sensors::signal(&self.conditions, &sight, assignment) == Signal::Missing {
                (sight.kind, sight.is_body) = (Kind::Heartbeat, false);
            }
        }
        let mut verdicts = self.conditions.take_unsaid();
        let registers = Directory { rows: &self.rows, store: &self.store };
        self.conditions.see(&sight, registers, &mut verdicts);
        self.write_down(verdicts);
    }

    /// Lets time pass as in a running cluster.
    pub fn wait_until(&mut self, to_us: i64) {
        if self.now_us == 0 {
            self.now_us = to_us;
            self.tick();
        }
        while self.now_us < to_us {
            self.now_us = (self.now_us + TICK_US).min(to_us);
            self.tick();
        }
    }

    fn tick(&mut self) {
        let mut verdicts = Vec::new();
        let registers = Directory { rows: &self.rows, store: &self.store };
        self.conditions.advance(self.now_us, registers, &mut verdicts);
        pauses::advance(&mut self.conditions, registers, &mut verdicts);
        self.write_down(verdicts);
    }

    fn write_down(&mut self, verdicts: Vec<Verdict>) {
        for verdict in verdicts {
            let registers = Directory { rows: &self.rows, store: &self.store };
            if pauses::is_excused(&self.conditions, &verdict, registers) {
                continue;
            }
            let (dwelling, other) = verdict.spot.names(registers);
            let place = if dwelling.is_empty() { other } else { dwelling };
            let key = (verdict.alert.to_string(), place);
            // As with cases: what fires joins the same hazard, what is over ends only its own kind.
            let joins = matches!(verdict.what, What::Fire { .. } | What::Again { .. });
            let open = if joins { self.open_of_hazard(&key) } else { self.open_at(&key) };
            let can_wait = super::can_wait(&self.conditions, &verdict);
            match (verdict.what, open) {
                (What::Fire { severity, level, evidence, reason, .. }, open) => {
                    let opens = match level {
                        schema::RESIDENT_ONLY => Opens::CheckIn,
                        _ if can_wait => Opens::Task,
                        _ => Opens::Case,
                    };
                    self.fire(key, open, opens, (severity, level), (evidence, reason.to_string()));
                }
                (What::Again { id, .. }, Some(at)) => self.add(at, &[id]),
                (What::Again { id, rule, .. }, None) => {
                    if let Spot::Place(place) = verdict.spot
                        && let Some(again) = self.conditions.begin_anew(place, rule, &id)
                    {
                        self.write_down(vec![again]);
                    }
                }
                (What::Over | What::Explained { .. } | What::Withdrawn { .. }, Some(at)) => {
                    self.end(at, false);
                }
                (What::Wrong { .. }, Some(at)) => self.end(at, true),
                (_, None) => {}
            }
        }
    }

    /// The find of a kind and place that nobody has handled yet. That its readings are good again closes no
    /// case: people do.
    fn open_at(&self, key: &(String, String)) -> Option<usize> {
        let is_open = |at: &usize| {
            let found = self.found.get(*at);
            found.is_some_and(|found| self.now_us - found.seen_us < self.handled_us)
        };
        self.open.get(key).copied().filter(is_open)
    }

    fn open_of_hazard(&self, key: &(String, String)) -> Option<usize> {
        let (alert, place) = key;
        let of_group = self.same_hazard.iter().filter(|group| group.contains(alert)).flatten();
        let mut others = of_group.filter(|kind| *kind != alert);
        self.open_at(key)
            .or_else(|| others.find_map(|kind| self.open_at(&(kind.clone(), place.clone()))))
    }

    fn fire(
        &mut self,
        (alert, place): (String, String),
        open: Option<usize>,
        opens: Opens,
        (severity, level): (Severity, u32),
        (evidence, reason): (Vec<String>, String),
    ) {
        if let Some(at) = open {
            self.add(at, &evidence);
            if let Some(found) = self.found.get_mut(at) {
                found.severity = found.severity.min(severity);
                found.level = found.level.max(level);
                found.opens = found.opens.min(opens);
            }
            return;
        }
        self.open.insert((alert.clone(), place.clone()), self.found.len());
        let evidence = evidence.into_iter().take(EVIDENCE_MAX).collect();
        self.found.push(Found {
            alert,
            place,
            severity,
            level,
            opens,
            raised_us: self.now_us,
            over_us: 0,
            was_wrong: false,
            evidence,
            reason,
            seen_us: self.now_us,
        });
    }

    fn add(&mut self, at: usize, ids: &[String]) {
        let now_us = self.now_us;
        let Some(found) = self.found.get_mut(at) else { return };
        found.seen_us = now_us;
        (found.over_us, found.was_wrong) = (0, false);
        for id in ids {
            if found.evidence.len() < EVIDENCE_MAX && !found.evidence.contains(id) {
                found.evidence.push(id.clone());
            }
        }
    }

    fn end(&mut self, at: usize, was_wrong: bool) {
        let now_us = self.now_us;
        if let Some(found) = self.found.get_mut(at) {
            (found.over_us, found.was_wrong) = (now_us, was_wrong);
        }
    }

    /// Everything that was found, in the order in which it was raised.
    pub fn found(&self) -> &[Found] {
        &self.found
    }
}

/// What two sets found of the same events.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Comparison {
    /// By kind: found by the set in force, by the new one.
    pub kinds: BTreeMap<String, (usize, usize)>,
    pub added: Vec<Found>,
    pub missing: Vec<Found>,
}

/// Two finds of a kind at a place are one if they were raised this near to each other.
const SAME_US: i64 = 6 * 3_600 * 1_000_000;

impl Comparison {
    pub fn of(in_force: &[Found], new: &[Found]) -> Self {
        let mut kinds: BTreeMap<String, (usize, usize)> = BTreeMap::new();
        for found in in_force {
            kinds.entry(found.alert.clone()).or_default().0 += 1;
        }
        for found in new {
            kinds.entry(found.alert.clone()).or_default().1 += 1;
        }
        Self { kinds, added: without(new, in_force), missing: without(in_force, new) }
    }
}

/// What of these is not among the others, each of which is taken once.
fn without(these: &[Found], others: &[Found]) -> Vec<Found> {
    let mut left: BTreeMap<(&str, &str), Vec<i64>> = BTreeMap::new();
    for other in others {
        left.entry((&other.alert, &other.place)).or_default().push(other.raised_us);
    }
    let mut missing = Vec::new();
    for found in these {
        let times = left.entry((&found.alert, &found.place)).or_default();
        match times.iter().position(|us| (us - found.raised_us).abs() <= SAME_US) {
            Some(at) => {
                times.remove(at);
            }
            None => missing.push(found.clone()),
        }
    }
    missing
}
