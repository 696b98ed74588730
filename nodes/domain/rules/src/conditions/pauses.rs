//! Stillness means nothing while all occupants are away or the home is in an outage. Monitoring then pauses, and
//! counts anew from the end of the pause. Rules and models both ask [`judge_stillness`].

use super::engine::Conditions;
use super::home::IDLE_BITS;
use super::hours::HOUR_US;
use super::outings;
use super::set_back::{cap_ticks, change_each, shifted_tick};
use super::sight::{PlaceId, Sight};
use super::silent_homes::{self, Census};
use super::tick::{self, TICKS_PER_S};
use super::verdict::{Spot, Verdict, What};
use crate::messages;
use imbl::{OrdMap, OrdSet, Vector};
use registers::Directory;
use schema::calendar::{MINUTE_US, SetBack};
use schema::{EntityKind, Kind, Paged};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Shipped alert kinds that say that a home is still, and others that assume that somebody is at home.
const STILLNESS: [&str; 2] = ["inactivity", "door_not_opened"];
const WHEREABOUTS: [&str; 4] = ["out_of_bed", "long_out_of_bed", "gone_at_night", "wandering"];
/// How many absences, and how many held findings, one log entry looks at.
const AT_ONCE: usize = 256;
/// Shorter gaps are learnt without a look at the register.
const LONG_GAP: u32 = 2 * 3_600 * TICKS_PER_S;
/// A model may count a pause as stillness, so its case waits for so much daytime after the pause.
const MODEL_WAIT_US: i64 = 4 * HOUR_US;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Cause {
    #[default]
    Away,
    /// By its number in [`Census::outages`].
    Outage(u32),
}

/// A home's newest event and its latest pause. Times are ticks, and 0 is never.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Contact {
    pub heard: u32,
    /// The slot of the device that sent the event.
    pub device: u32,
    pub cause: Cause,
    pub began: u32,
    pub ended: u32,
}

impl Contact {
    pub(super) fn pause(&self) -> Option<Cause> {
        (self.began != 0 && self.ended == 0).then_some(self.cause)
    }
}

/// A home's latest pause.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pause {
    /// `away` or `outage`.
    pub cause: &'static str,
    pub began_us: i64,
    pub ended_us: Option<i64>,
}

/// Whether a home's stillness opens a case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stillness {
    Counts,
    Paused,
    /// Ask again at this tick.
    Undecided(u32),
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Pauses {
    /// All nodes pause monitoring.
    is_on: bool,
    /// By the home's slot.
    pub(super) contacts: Paged<Contact>,
    pub(super) census: Census,
    /// Absences that are not over, by id: when each is checked next, and the home that it was about.
    absences: OrdMap<Arc<str>, (i64, Option<u32>)>,
    checks: OrdSet<(i64, Arc<str>)>,
    /// Models' findings that wait, by due tick and home, with the tick at which they were made.
    held: OrdMap<(u32, u32), (u32, Vec<u8>)>,
    /// Homes whose row of `monitoring_pause` is out of date.
    changed: Vector<u32>,
}

impl Pauses {
    pub(super) fn contact(&self, home: u32) -> Contact {
        self.contacts.get(home as usize).copied().unwrap_or_default()
    }

    fn change(&mut self, home: u32, change: impl FnOnce(&mut Contact)) {
        if let Some(contact) = self.contacts.get_or_grow(home as usize) {
            change(contact);
        }
    }

    /// A row of `absence` has changed or is gone.
    pub(super) fn check_at_once(&mut self, id: &str) {
        let id: Arc<str> = id.into();
        let (due_us, _) = self.absences.entry(Arc::clone(&id)).or_default();
        self.checks.remove(&(std::mem::take(due_us), Arc::clone(&id)));
        self.checks.insert((0, id));
    }

    pub(super) fn set_back(&mut self, back: SetBack) {
        change_each(&mut self.contacts, |it| {
            cap_ticks(back, [&mut it.heard, &mut it.began, &mut it.ended]);
        });
        cap_ticks(back, [&mut self.census.next]);
        for id in self.absences.clone().keys() {
            self.check_at_once(id);
        }
        for ((due, home), (mut made, finding)) in std::mem::take(&mut self.held) {
            cap_ticks(back, [&mut made]);
            self.held.insert((shifted_tick(back, due), home), (made, finding));
        }
    }

    pub(super) fn erase(&mut self, home: u32) {
        if self.is_on {
            self.change(home, |contact| *contact = Contact::default());
            self.changed.push_front(home);
            self.held = self.held.clone().into_iter().filter(|(key, _)| key.1 != home).collect();
        }
    }
}

pub fn allow_pauses(conditions: &mut Conditions) {
    conditions.kept.pauses.is_on = true;
}

/// The ids of the absences that were not over when they were last checked.
pub fn open_absences(conditions: &Conditions) -> impl Iterator<Item = &str> {
    conditions.kept.pauses.absences.keys().map(AsRef::as_ref)
}

/// Any event shows that its home can be reached.
#[inline]
pub(super) fn note_contact(conditions: &mut Conditions, sight: &Sight<'_>, out: &mut Vec<Verdict>) {
    let Some(home) = sight.place.as_home().filter(|_| conditions.kept.pauses.is_on) else { return };
    let at = tick::floor(sight.at_us.min(sight.now_us));
    let before = conditions.kept.pauses.contact(home);
    if at <= before.heard {
        return;
    }
    conditions.kept.pauses.change(home, |it| (it.heard, it.device) = (at, sight.device));
    if let Some(Cause::Outage(number)) = before.pause()
        && !conditions.is_old(sight)
    {
        resume(conditions, home, tick::floor(sight.now_us));
        silent_homes::leave_outage(conditions, number, out);
    }
}

pub(super) fn pause(conditions: &mut Conditions, slot: u32, cause: Cause, began: u32) {
    conditions.kept.pauses.change(slot, |it| (it.cause, it.began, it.ended) = (cause, began, 0));
    conditions.kept.pauses.changed.push_back(slot);
    if let Some(home) = conditions.home_mut(slot) {
        home.ask_after = u32::MAX;
    }
}

/// Counts stillness as if somebody had come in at this tick.
pub(super) fn resume(conditions: &mut Conditions, slot: u32, at: u32) {
    // An armed timer cannot be moved forward, so nothing may become due before it.
    let now = tick::floor(conditions.kept.now_us);
    let armed =
        conditions.kept.homes.get(slot as usize).and_then(|home| conditions.home_due(home, now));
    conditions.kept.pauses.change(slot, |contact| contact.ended = at);
    conditions.kept.signs.returns.forget(slot);
    if conditions.kept.door_nights.indoors(slot) != 0 {
        conditions.kept.door_nights.note_indoors(slot, at);
    }
    conditions.kept.pauses.changed.push_back(slot);
    if let Some(home) = conditions.home_mut(slot) {
        home.ask_after = armed.unwrap_or(0);
        for (last, at) in [(&mut home.moved, at), (&mut home.door, at.saturating_sub(1))] {
            *last = if *last == 0 { 0 } else { at.max(*last) };
        }
    }
    conditions.ask_home(slot);
}

/// The work of one log entry on absences and on outages that are over.
pub fn advance(conditions: &mut Conditions, registers: Directory<'_>, out: &mut Vec<Verdict>) {
    silent_homes::resume_next_homes(conditions);
    check_absences(conditions, registers, out);
}

/// Follows the register. An absence in force is checked every minute, because others may move in or out.
fn check_absences(conditions: &mut Conditions, registers: Directory<'_>, out: &mut Vec<Verdict>) {
    let (now_us, homes) = (conditions.kept.now_us, registers.rows.homes());
    for _ in 0..AT_ONCE {
        let pauses = &mut conditions.kept.pauses;
        if pauses.checks.get_min().is_none_or(|(due_us, _)| *due_us > now_us) {
            return;
        }
        let Some((_, id)) = pauses.checks.remove_min() else { return };
        let before = pauses.absences.remove(&id).and_then(|(_, home)| home);
        let absence = homes.absence(&id);
        let home = absence.as_ref().and_then(|absence| {
            let dwelling = homes.dwelling_of_resident(absence.text("resident_key"))?;
            Some(registers.store.find(EntityKind::Dwelling, dwelling)? as u32)
        });
        if let Some(absence) = absence.filter(|it| !it.is_over(now_us)) {
            let next_us = absence.until_us.min(now_us + MINUTE_US);
            let due_us = if absence.covers(now_us) { next_us } else { absence.from_us };
            pauses.absences.insert(Arc::clone(&id), (due_us, home));
            pauses.checks.insert((due_us, id));
        }
        for slot in before.filter(|_| before != home).into_iter().chain(home) {
            check_empty(conditions, slot, registers, out);
        }
    }
}

fn check_empty(
    conditions: &mut Conditions,
    slot: u32,
    registers: Directory<'_>,
    out: &mut Vec<Verdict>,
) {
    let (now_us, now) = (conditions.kept.now_us, tick::floor(conditions.kept.now_us));
    let dwelling = PlaceId::home(slot).name(registers);
    let empty_us = registers.rows.homes().last_empty_us(dwelling, now_us);
    let moved = conditions.kept.homes.get(slot as usize).map_or(0, |home| home.moved);
    match (conditions.kept.pauses.contact(slot).pause(), empty_us == Some(now_us)) {
        (Some(Cause::Away), true) | (Some(Cause::Outage(_)), false) => {}
        (Some(Cause::Away), false) => resume(conditions, slot, now),
        (before, true) => {
            pause(conditions, slot, Cause::Away, now);
            clear_stillness(conditions, slot, out);
            if let Some(Cause::Outage(number)) = before {
                silent_homes::leave_outage(conditions, number, out);
            }
        }
        // The absence was over when it was reported, and nobody has moved since.
        (None, false) => {
            if let Some(end) = empty_us.map(tick::floor).filter(|it| moved != 0 && *it > moved) {
                conditions
                    .kept
                    .pauses
                    .change(slot, |it| (it.cause, it.began) = (Cause::Away, moved));
                resume(conditions, slot, end);
            }
        }
    }
}

/// An absence explains the cases that are open. Staff still close them.
fn clear_stillness(conditions: &mut Conditions, slot: u32, out: &mut Vec<Verdict>) {
    let mut alerts: Vec<Arc<str>> = STILLNESS.map(Arc::from).into();
    let idle = (0..).zip(conditions.plan.idle.iter().map(|it| &it.alert));
    let outings = (outings::FIRST..).zip(conditions.plan.outings.iter().map(|it| &it.alert));
    for (rule, alert) in idle.chain(outings) {
        if conditions.kept.idle.remove(&(slot, rule)).is_some() && !alerts.contains(alert) {
            alerts.push(Arc::clone(alert));
        }
    }
    if let Some(home) = conditions.home_mut(slot) {
        home.told &= !IDLE_BITS;
    }
    let reason = messages::stillness_while_away();
    let what = What::Wrong { event_us: conditions.kept.now_us, reason };
    let spot = || Spot::Place(PlaceId::home(slot));
    out.extend(alerts.into_iter().map(|alert| Verdict { alert, spot: spot(), what: what.clone() }));
}

/// Decides on a case that is due because a home is still. This may find an outage.
pub(super) fn judge_stillness(
    conditions: &mut Conditions,
    slot: u32,
    registers: Directory<'_>,
    out: &mut Vec<Verdict>,
) -> Stillness {
    if !conditions.kept.pauses.is_on {
        return Stillness::Counts;
    }
    check_empty(conditions, slot, registers, out);
    let wait = silent_homes::look_for_outage(conditions, slot, registers, out);
    if conditions.kept.pauses.contact(slot).pause().is_some() {
        return Stillness::Paused;
    }
    wait.map_or(Stillness::Counts, Stillness::Undecided)
}

/// Whether a gap between two ticks overlaps a pause, so that it is no habit.
pub(super) fn spans_pause(
    conditions: &Conditions,
    slot: u32,
    (from, to): (u32, u32),
    registers: Directory<'_>,
) -> bool {
    let Contact { began, ended, .. } = conditions.kept.pauses.contact(slot);
    let was_empty = || {
        let dwelling = PlaceId::home(slot).name(registers);
        let empty_us = registers.rows.homes().last_empty_us(dwelling, tick::to_us(to));
        empty_us >= Some(tick::to_us(from))
    };
    (began != 0 && to > began && (ended == 0 || from <= ended))
        || (to.saturating_sub(from) > LONG_GAP && was_empty())
}

pub(super) fn is_wearer_away(
    conditions: &Conditions,
    device: u32,
    registers: Directory<'_>,
) -> bool {
    let (homes, now_us) = (registers.rows.homes(), conditions.kept.now_us);
    let wearer = || homes.wearer(registers.device(device), conditions.zone.day(now_us) as i32);
    !conditions.kept.pauses.absences.is_empty()
        && wearer().is_some_and(|it| homes.is_away(it, now_us))
}

/// Whether a kind of alert says that a home is still.
pub fn is_stillness(conditions: &Conditions, alert: &str) -> bool {
    STILLNESS.contains(&alert) || conditions.plan.idle.iter().any(|it| *it.alert == *alert)
}

/// Whether a kind of alert assumes that its person is at home.
pub fn assumes_presence(conditions: &Conditions, alert: &str) -> bool {
    let plan = &conditions.plan;
    let beds = plan.nights.iter().filter(|it| it.kind == Kind::Bed).map(|it| &it.alert);
    let mut own = beds
        .chain(plan.outings.iter().map(|it| &it.alert))
        .chain(plan.bed_exit.iter().map(|it| &it.0));
    is_stillness(conditions, alert)
        || WHEREABOUTS.contains(&alert)
        || asks_whereabouts(conditions, alert)
        || own.any(|it| **it == *alert)
}

/// Whether a kind of alert is one about the front door that begins with a check-in.
pub fn asks_whereabouts(conditions: &Conditions, alert: &str) -> bool {
    let plan = &conditions.plan;
    plan.outings.iter().any(|it| it.ring_us.is_some() && *it.alert == *alert)
        || plan.wandering.as_ref().is_some_and(|it| it.alert == alert)
}

/// Whether a rule has fired only because somebody is away.
pub fn is_excused(conditions: &Conditions, verdict: &Verdict, registers: Directory<'_>) -> bool {
    let (Spot::Place(place), What::Fire { .. }) = (&verdict.spot, &verdict.what) else {
        return false;
    };
    let (homes, now_us) = (registers.rows.homes(), conditions.kept.now_us);
    assumes_presence(conditions, &verdict.alert)
        && (place.as_body().is_some_and(|device| is_wearer_away(conditions, device, registers))
            || homes.last_empty_us(&verdict.spot.names(registers).0, now_us) == Some(now_us))
}

/// Takes a model's finding that a home is still, and says whether it opens a case now. Otherwise it is
/// dropped, or comes back from [`take_due_findings`] unless somebody moves.
pub fn judge_finding(
    conditions: &mut Conditions,
    (slot, finding): (u32, Vec<u8>),
    registers: Directory<'_>,
    out: &mut Vec<Verdict>,
) -> bool {
    let now = tick::floor(conditions.kept.now_us);
    let due = match judge_stillness(conditions, slot, registers, out) {
        Stillness::Paused => return false,
        Stillness::Undecided(due) => due,
        Stillness::Counts if conditions.kept.pauses.contact(slot).ended == 0 => now,
        Stillness::Counts => {
            let ended_us = tick::to_us(conditions.kept.pauses.contact(slot).ended);
            let by_rule = conditions
                .plan
                .idle
                .iter()
                .map(|it| it.ends_us(&conditions.plan.hours, ended_us, it.limit_us));
            tick::floor(
                by_rule
                    .fold(conditions.plan.hours.after_day_time(ended_us, MODEL_WAIT_US), i64::min),
            )
        }
    };
    if due <= now {
        return true;
    }
    let held = &mut conditions.kept.pauses.held;
    let free = (due..u32::MAX).find(|due| !held.contains_key(&(*due, slot)));
    held.insert((free.unwrap_or(due), slot), (now, finding));
    false
}

pub fn take_due_findings(conditions: &mut Conditions) -> Vec<Vec<u8>> {
    let (now, held) = (tick::floor(conditions.kept.now_us), &mut conditions.kept.pauses.held);
    let mut due = Vec::new();
    while let Some(key) = held.get_min().map(|it| it.0).filter(|key| key.0 <= now)
        && due.len() < AT_ONCE
    {
        let moved = conditions.kept.homes.get(key.1 as usize).map_or(0, |home| home.moved);
        due.extend(held.remove(&key).filter(|(made, _)| moved < *made).map(|it| it.1));
    }
    due
}

/// The next home whose pause has changed. An erased home has none.
pub fn take_changed_pause(conditions: &mut Conditions) -> Option<(u32, Option<Pause>)> {
    let slot = conditions.kept.pauses.changed.pop_front()?;
    let Contact { cause, began, ended, .. } = conditions.kept.pauses.contact(slot);
    let pause = Pause {
        cause: if cause == Cause::Away { "away" } else { "outage" },
        began_us: tick::to_us(began),
        ended_us: (ended != 0).then(|| tick::to_us(ended)),
    };
    Some((slot, (began != 0).then_some(pause)))
}
