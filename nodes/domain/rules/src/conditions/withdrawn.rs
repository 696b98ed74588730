//! Devices whose service is over, by the register. Nobody misses what was taken away, and what was told of it as
//! a device is over; a hazard that it saw is not: that is for people to say. What has reached the end of its life
//! is told of, also where it never says a word.

use super::battery::Charge;
use super::device::{Battery, Life};
use super::devices::is_missing;
use super::engine::Conditions;
use super::groups::Group;
use super::kept::Timer;
use super::verdict::{Spot, Verdict, What};
use super::watch::Watch;
use crate::messages;
use registers::Directory;
use schema::{CellRef, Key, Kind, RowSource as _, civil};
use std::sync::{Arc, LazyLock};

/// What stands as the health of a device of which no row is left.
const NO_ROW: &str = "no longer in the register";

/// Devices that are looked at a minute: a district of 1.66 million in 28 hours, where lives last years.
const A_MINUTE: usize = 1_000;

/// The register of devices among the tables, and where in it class and installation stand.
static DEVICES: LazyLock<Option<(usize, [usize; 2])>> = LazyLock::new(|| {
    let place = civil::TABLES.iter().position(|table| table.name == "device")?;
    let table = civil::TABLES.get(place)?;
    Some((place, [table.position("kind")?, table.position("installed")?]))
});

impl Conditions {
    /// The word by which the register says that a device was taken away.
    pub(super) fn withdrawn_as(&self, device: &str, registers: Directory<'_>) -> Option<String> {
        let health = registers.text("device", device, "health")?;
        self.plan.withdrawn.contains(&health).then_some(health)
    }

    /// The number of a device's class; 0 for one of none, or that was taken away.
    pub(super) fn class_in_service(&mut self, slot: u32, registers: Directory<'_>) -> u8 {
        if self.withdrawn_as(registers.device(slot), registers).is_some() {
            return 0;
        }
        registers.class_of(slot).map_or(0, |class| self.class(&class))
    }

    /// What the register says of a device that it knows is in service no more.
    pub(super) fn gone_as(&self, device: &str, registers: Directory<'_>) -> Option<String> {
        if registers.text("device", device, "device_id").is_none() {
            return Some(NO_ROW.to_owned());
        }
        self.withdrawn_as(device, registers)
    }

    /// Forgets a device that is in service no more; what was told of it is over.
    pub(super) fn withdraw(&mut self, slot: u32, health: &str, registers: Directory<'_>) {
        let before = self.kept.devices.get(slot as usize).copied();
        let Some(before) = before.filter(|device| device.life() != Life::New) else { return };
        if let Some(device) = self.kept.devices.get_mut(slot as usize) {
            device.set_life(Life::New);
            device.set_battery(Battery::Good);
            device.class = 0;
        }
        if let Some(charge) = self.kept.charges.get_mut(slot as usize) {
            *charge = Charge::default();
        }
        self.forget_votes(true);
        let mut said = Vec::new();
        if before.life() == Life::Explained {
            for group in self.groups.of(slot, before.gateway) {
                self.count_return(group, &mut said);
            }
        }
        if let Some(gateway) = self.groups.gateway(registers.device(slot)) {
            self.give_time(Group::Gateway(gateway));
        }
        let words = self.plan.words.clone();
        let mut over = Vec::new();
        if is_missing(before.life()) {
            over.push(words.offline);
        }
        if before.battery() != Battery::Good {
            over.push(words.battery);
        }
        let had_fault = self.kept.states.faults.erase(slot) | self.kept.signs.detectors.erase(slot);
        if self.forget_flaps(slot) || had_fault {
            over.push(words.fault);
        }
        let health: Arc<str> = health.into();
        said.extend(over.into_iter().map(|alert| {
            let what = What::Withdrawn { health: Arc::clone(&health) };
            Verdict { alert, spot: Spot::Device(slot), what }
        }));
        self.unsaid.append(&mut said);
        self.forget_tampering(slot, registers);
    }

    /// True where it flapped so that it was told.
    fn forget_flaps(&mut self, slot: u32) -> bool {
        let all = self.kept.flaps.of(slot);
        let flaps: Vec<_> = all.map(|(key, flap)| (*key, flap.is_faulty, flap.due_us)).collect();
        for (key, _, due_us) in &flaps {
            self.kept.flaps.remove(*key);
            self.kept.timers.remove(*due_us, Timer::Flap(key.0, key.1));
        }
        flaps.iter().any(|flap| flap.1)
    }

    /// Who takes a device down opens it: what rests on its tamper contact alone is over, too.
    fn forget_tampering(&mut self, slot: u32, registers: Directory<'_>) {
        let plan = Arc::clone(&self.plan);
        let upkeep = Kind::device_alarms()
            .filter(|(_, it)| matches!(it.measures, Kind::Battery | Kind::Heartbeat));
        for (rule, _) in upkeep.map(|it| it.0).chain([Kind::Tamper]).flat_map(|it| plan.of_kind(it))
        {
            let Some(judge) = plan.judge(*rule) else { continue };
            let of_rule = self.kept.watches.iter().filter(|((_, each), _)| each == rule);
            let of_device = of_rule.filter(|(_, watch)| watch.rests_on(slot));
            for key in of_device.map(|(key, _)| *key).collect::<Vec<_>>() {
                let Some(watch) = self.kept.watches.get(&key) else { continue };
                let (due_us, mut watch) = (watch.due_us, Watch::clone(watch));
                let is_over = watch.forget_device(judge, slot);
                self.keep_watch(key, watch, due_us);
                if is_over && !self.fires_otherwise(key.0, *rule, judge) {
                    let reason = messages::device_taken_away(registers.device(slot));
                    let what = What::Wrong { event_us: self.kept.now_us, reason };
                    let (alert, spot) = (Arc::clone(&judge.alert), Spot::Place(key.0));
                    self.unsaid.push(Verdict { alert, spot, what });
                }
            }
        }
    }

    /// Whether a device has what an alert of this kind is about.
    pub fn is_in_trouble(&self, alert: &str, slot: u32) -> bool {
        let words = &self.plan.words;
        let device = self.kept.devices.get(slot as usize);
        device.is_some_and(|device| {
            (alert == &*words.offline && is_missing(device.life()))
                || (alert == &*words.battery && device.battery() != Battery::Good)
                || (alert == &*words.fault && self.flaps_now(slot))
        })
    }

    fn flaps_now(&self, slot: u32) -> bool {
        self.kept.flaps.of(slot).any(|(_, flap)| flap.is_faulty)
    }

    /// The next devices of the register in the order of their keys.
    pub(super) fn look_at_ages(&mut self, registers: Directory<'_>) {
        let has_lives = self.plan.classes.values().any(|class| class.life_us > 0);
        if !has_lives && self.kept.worn.is_empty() {
            return;
        }
        let Some((_, [class, _])) = *DEVICES else { return };
        let after = Arc::clone(&self.kept.aged);
        let mut seen = 0;
        let mut last = None;
        let mut look = Vec::new();
        for cells in registers.rows.after("device", &after).take(A_MINUTE) {
            seen += 1;
            let Some(key) = cells.clone().text_at(0).and_then(|it| std::str::from_utf8(it).ok())
            else {
                continue;
            };
            last = Some(key);
            let class = cells.text_at(class).and_then(|it| std::str::from_utf8(it).ok());
            let plan = class.and_then(|class| self.plan.classes.get(class));
            if plan.is_some_and(|plan| plan.life_us > 0) || self.kept.worn.contains(key) {
                look.push(key);
            }
        }
        self.kept.aged = if seen < A_MINUTE { "".into() } else { last.unwrap_or_default().into() };
        for key in look {
            self.look_at_age(key, registers);
        }
    }

    /// Whether a device has become too old, or is no longer.
    pub(super) fn look_at_age(&mut self, device: &str, registers: Directory<'_>) {
        let ends_us = self.end_of_life_us(device, registers);
        let is_worn = ends_us.is_some_and(|ends_us| ends_us <= self.kept.now_us);
        if is_worn == self.kept.worn.contains(device) {
            return;
        }
        let name: Arc<str> = device.into();
        if !is_worn {
            self.kept.worn.remove(device);
            let other = |other: &str| self.kept.worn.contains(other);
            let homes = registers.rows.homes();
            let home = homes.dwelling_of_device(device);
            if home.is_some_and(|home| homes.devices_of_dwelling(home).any(other)) {
                return;
            }
            self.say_of_age(name, What::Over);
            return;
        }
        self.kept.worn.insert(Arc::clone(&name));
        let grade = self.plan.grades.end_of_life;
        let ended = schema::utc::text(ends_us.unwrap_or_default());
        let what = What::Fire {
            severity: grade.severity,
            level: grade.level,
            event_us: 0,
            evidence: Vec::new(),
            devices: Vec::new(),
            reason: messages::device_worn_out(device, ended),
        };
        self.say_of_age(name, what);
    }

    fn say_of_age(&mut self, device: Arc<str>, what: What) {
        let alert = Arc::clone(&self.plan.words.age);
        self.unsaid.push(Verdict { alert, spot: Spot::Named(device), what });
    }

    /// When the life of a device in service ends; nothing where its class has none, or nobody knows
    /// since when it hangs there.
    fn end_of_life_us(&self, device: &str, registers: Directory<'_>) -> Option<i64> {
        let (place, [_, installed]) = (*DEVICES)?;
        let class = registers.text("device", device, "kind")?;
        let life_us = self.plan.classes.get(&class).map(|class| class.life_us)?;
        if life_us == 0 || self.withdrawn_as(device, registers).is_some() {
            return None;
        }
        match registers.rows.row(place, Key::of(device))?.nth(installed)? {
            CellRef::Time(since_us) => Some(since_us.saturating_add(life_us)),
            _ => None,
        }
    }
}
