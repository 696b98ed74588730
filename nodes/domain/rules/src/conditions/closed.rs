//! A case is closed, or the work on it done, while what it was about goes on: nobody moves yet, a device
//! stays silent. No reading will say so again, so that the limit counts anew from then, and then somebody
//! hears of it.

use super::device::Life;
use super::engine::Conditions;
use super::home::Home;
use super::kept::Timer;
use super::outings;
use super::pauses::{self, Stillness};
use super::sight::PlaceId;
use super::silent_homes;
use super::tick;
use super::verdict::{Spot, Verdict};
use registers::Directory;
use schema::EntityKind;
use std::sync::Arc;

/// How long to wait where nothing could be heard of the home.
const AGAIN: u32 = 3_600 * tick::TICKS_PER_S;

impl Conditions {
    /// What an outage explained is explained no more: who stays silent is missing for themselves, or is
    /// the next outage.
    pub fn end_outage(&mut self, name: &str) {
        silent_homes::resume_homes_of(self, name);
        if self.kept.silences.remove(name).is_some()
            && let Some(group) = self.groups.named(name)
        {
            self.give_time(group);
        }
    }

    /// Cases of these kinds at a place have ended: whoever is silent still is asked for again.
    pub fn watch_anew(
        &mut self,
        place: &str,
        was_of: &dyn Fn(&str) -> bool,
        registers: Directory<'_>,
    ) {
        for (due_us, timer) in self.silent_still(place, was_of, registers) {
            self.kept.timers.insert(due_us, timer);
        }
    }

    /// When to ask again for whom at a place, whose silence was told by cases of these kinds and goes on.
    fn silent_still(
        &self,
        place: &str,
        was_of: &dyn Fn(&str) -> bool,
        registers: Directory<'_>,
    ) -> Vec<(i64, Timer)> {
        let now = tick::ceil(self.kept.now_us);
        let mut again = Vec::new();
        if was_of(&self.plan.words.offline) {
            let of_home = registers.rows.homes().devices_of_dwelling(place);
            let slots = of_home.chain([place]).filter_map(|name| registers.slot_of(name));
            for slot in slots {
                let device = self.kept.devices.get(slot as usize);
                let silent = device.filter(|device| device.life() == Life::Silent);
                if let Some(class) = silent.and_then(|device| self.class_plan(device)) {
                    let due = now.saturating_add(class.timeout);
                    again.push((tick::to_us(due), Timer::Missing(slot)));
                }
            }
        }
        if let Some(slot) = registers.store.find(EntityKind::Dwelling, place) {
            let slot = slot as u32;
            let told = self.kept.idle.range((slot, 0)..=(slot, u8::MAX));
            for rule in told.map(|((_, rule), _)| *rule) {
                let idle = self.plan.idle.get(usize::from(rule));
                if idle.is_some_and(|idle| was_of(&idle.alert))
                    && let Some(due) = self.due_anew(slot, rule, now)
                {
                    again.push((tick::to_us(due), Timer::Still(slot, rule, now)));
                }
                let number = rule.checked_sub(outings::FIRST);
                let outing = number.and_then(|rule| self.plan.outings.get(usize::from(rule)));
                if let Some(outing) = outing.filter(|outing| was_of(&outing.alert))
                    && self.has_rung(slot, rule - outings::FIRST)
                {
                    let timer = Timer::Out(slot, rule - outings::FIRST, now);
                    again
                        .push((tick::to_us(now) + outing.ring_us.unwrap_or(outing.away_us), timer));
                }
            }
        }
        again
    }

    /// When a silence is told that is counted from the closing of its case, as if somebody had been seen
    /// then; who may be out may still be.
    pub(super) fn due_anew(&self, slot: u32, rule: u8, closed: u32) -> Option<u32> {
        let plan = self.plan.idle.get(usize::from(rule))?;
        let home = self.kept.homes.get(slot as usize)?;
        let contact = self.kept.pauses.contact(slot);
        let closed = closed.max(contact.ended);
        let ask_after = if contact.pause().is_some() { 0 } else { home.ask_after };
        let is_of_door = plan.only_door || home.left_by_door();
        let door = if is_of_door { closed } else { home.door };
        self.rule_due(plan, &Home { moved: closed, door, ask_after, ..*home })
    }

    /// A device whose case was closed has had its time to speak.
    pub(super) fn look_at_missing(
        &mut self,
        slot: u32,
        registers: Directory<'_>,
        out: &mut Vec<Verdict>,
    ) {
        let Some(device) = self.kept.devices.get(slot as usize).copied() else { return };
        let Some(class) = self.class_plan(&device).filter(|_| device.life() == Life::Silent) else {
            return;
        };
        // Nobody could be heard while the log stood still.
        let due = self.kept.resumed.saturating_add(class.timeout);
        if self.kept.resumed > 0 && due > tick::floor(self.kept.now_us) {
            return self.kept.timers.insert(tick::to_us(due), Timer::Missing(slot));
        }
        if let Some(device) = self.kept.devices.get_mut(slot as usize) {
            device.set_life(Life::Alive);
        }
        // It votes again: an earlier count of its groups was without it.
        self.forget_votes(true);
        self.miss(slot, registers, out);
    }

    /// The same of a home where nobody moved before its case was closed, nor since.
    pub(super) fn look_at_still(
        &mut self,
        (slot, rule, closed): (u32, u8, u32),
        registers: Directory<'_>,
        out: &mut Vec<Verdict>,
    ) {
        let Some(told) = self.kept.idle.get(&(slot, rule)) else { return };
        // Somebody did, and this is another silence.
        if told.raised_us > tick::to_us(closed) {
            return;
        }
        if let Some(due) = self.due_anew(slot, rule, closed)
            && let Some(later) = self.fire_if_still(slot, rule, due, registers, out)
        {
            self.kept.timers.insert(tick::to_us(later), Timer::Still(slot, rule, closed));
        }
    }

    /// Fires a rule once more for a silence that goes on, or else returns the tick at which to try again.
    pub(super) fn fire_if_still(
        &mut self,
        slot: u32,
        rule: u8,
        due: u32,
        registers: Directory<'_>,
        out: &mut Vec<Verdict>,
    ) -> Option<u32> {
        let now = tick::floor(self.kept.now_us);
        let place = PlaceId::home(slot);
        let is_judged = self.is_judged(place.name(registers), registers)
            && (due > now
                || pauses::judge_stillness(self, slot, registers, out) == Stillness::Counts);
        if due > now || !is_judged {
            return Some(if is_judged { due } else { due.max(now.saturating_add(AGAIN)) });
        }
        let (home, idle) =
            (self.kept.homes.get(slot as usize)?, self.plan.idle.get(usize::from(rule))?);
        let what = idle.fire(&self.plan.hours, home, self.kept.now_us);
        out.push(Verdict { alert: Arc::clone(&idle.alert), spot: Spot::Place(place), what });
        None
    }
}
