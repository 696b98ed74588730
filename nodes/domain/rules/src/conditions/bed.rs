//! The bed: who leaves it at night and does not come back.

use super::body_sensors;
use super::engine::Conditions;
use super::home::{Bed, BedState, Home};
use super::kept::Timer;
use super::sight::{PlaceId, Sight};
use super::tick;
use super::verdict::{Spot, Verdict, What};
use super::watches::seen;
use crate::messages;
use crate::set::When;
use schema::Kind;
use std::sync::Arc;

/// From this value on somebody is in it, in millionths.
const TAKEN: i64 = 500_000;

impl Conditions {
    /// The beds of a home, each with the subject of its rules.
    fn beds(&self, home: u32) -> impl Iterator<Item = (PlaceId, BedState)> {
        let place = PlaceId::home(home);
        let mats = self.kept.bodies.of_home(home).map(|(mat, it)| (PlaceId::body(mat), it.bed));
        mats.chain(self.home(place).map(|it| (place, it.bed_state()))).filter(|it| it.1.is_known())
    }

    /// Whether any bed of a home is taken at a time.
    pub(super) fn bed_of(&self, place: PlaceId, at_us: i64) -> Bed {
        let beds = place.as_home().into_iter().flat_map(|home| self.beds(home));
        let states = beds.map(|(_, it)| it.at(at_us, self.plan.bed_word));
        states.max_by_key(|bed| (*bed == Bed::Taken, *bed == Bed::Empty)).unwrap_or_default()
    }

    /// The state of the bed by which a reading is judged. Where no bed reports, measured breathing shows that it is
    /// occupied.
    pub(super) fn bed_under(&self, sight: &Sight<'_>) -> Bed {
        if !sight.is_body {
            return self.bed_of(sight.place, sight.at_us);
        }
        let paired = body_sensors::paired_bed(self, sight.device, sight.at_us).map(|(_, bed)| bed);
        let of_home =
            || Some(self.home(sight.place)?.bed_state().at(sight.at_us, self.plan.bed_word));
        let breathes = || {
            sight.kind == Kind::Respiration
                && self.kept.signs.has_breathed(sight, self.plan.bed_word)
        };
        match paired.or_else(of_home).unwrap_or_default() {
            Bed::Unknown if breathes() => Bed::Taken,
            bed => bed,
        }
    }

    fn set_bed(&mut self, subject: PlaceId, state: BedState) {
        if let Some(mat) = subject.as_body() {
            if let Some(sensor) = self.kept.bodies.by_device.get_mut(mat) {
                sensor.bed = state;
            }
        } else if let Some(home) = self.home_mut(subject.slot()) {
            home.set_bed_state(state);
        }
    }

    /// The subjects whose rules go by the bed that this reading is from.
    fn judged_by(&self, sight: &Sight<'_>) -> Vec<PlaceId> {
        let Some(home) = sight.place.as_home().filter(|_| sight.is_body) else {
            return vec![sight.place];
        };
        let sensors = self.kept.bodies.of_home(home).map(|(device, _)| device);
        let paired = sensors.filter(|device| {
            body_sensors::paired_bed(self, *device, sight.at_us)
                .is_some_and(|(mat, _)| mat == sight.device)
        });
        let decides =
            (self.bed_of(sight.place, sight.at_us) == Bed::Taken) == (sight.value >= TAKEN);
        paired.map(PlaceId::body).chain(decides.then_some(sight.place)).collect()
    }

    pub(super) fn lie_or_rise(&mut self, sight: &Sight<'_>, out: &mut Vec<Verdict>) {
        let Some(slot) = sight.place.as_home() else { return };
        let (subject, at) = (sight.subject(), tick::floor(sight.at_us.min(sight.now_us)));
        let bed = if sight.value >= TAKEN { Bed::Taken } else { Bed::Empty };
        let own = self.beds(slot).find(|(of, _)| *of == subject).map(|(_, state)| state);
        // After an upgrade, the first mat that reports takes over the home's one bed.
        let before = own.unwrap_or_else(|| {
            let inherited = self.home(sight.place).map(Home::bed_state);
            self.set_bed(sight.place, BedState::default());
            inherited.unwrap_or_default()
        });
        let mut state = BedState { reported: before.reported.max(at), ..before };
        if at < before.since || before.bed == bed {
            return self.set_bed(subject, state);
        }
        // A late reading changes only the time before the bed's newest reading.
        let is_late = at < before.reported && before.is_known();
        (state.bed, state.since) = if is_late { (before.bed, before.reported) } else { (bed, at) };
        state.has_fired &= bed == Bed::Empty;
        self.set_bed(subject, state);
        let since_us = if is_late { tick::to_us(state.since) } else { sight.at_us };
        if bed == Bed::Empty {
            for subject in self.judged_by(sight) {
                self.leave_watches(subject, sight, if is_late { since_us } else { i64::MAX }, out);
            }
        } else if before.has_fired {
            self.return_to_bed(sight, before.since, out);
        }
        if state.bed == Bed::Empty && before.is_known() && !self.is_old(sight) {
            self.wait_for_return((slot, state.since), since_us);
        }
    }

    /// Somebody left their bed, at night: back in time, or told.
    fn wait_for_return(&mut self, (slot, at): (u32, u32), at_us: i64) {
        if let Some((_, rule)) = &self.plan.bed_exit
            && self.plan.hours.is_night(at_us)
        {
            let due_us = at_us + i64::from(rule.out_s) * 1_000_000;
            self.kept.timers.insert(due_us, Timer::Bed(slot, at));
        }
    }

    fn return_to_bed(&mut self, sight: &Sight<'_>, left: u32, out: &mut Vec<Verdict>) {
        let Some((alert, rule)) = &self.plan.bed_exit else { return };
        let told_us = tick::to_us(left) + i64::from(rule.out_s) * 1_000_000;
        let what = if sight.at_us < told_us {
            let time = self.plan.hours.timestamp(sight.at_us);
            let reason = messages::event_came_late(sight.id, time, messages::was_back_in_bed());
            What::Wrong { event_us: sight.at_us, reason }
        } else {
            What::Over
        };
        let alert = Arc::clone(alert);
        out.push(Verdict { alert, spot: Spot::Place(sight.subject()), what });
    }

    /// The time has come at which somebody should be back.
    pub(super) fn miss_in_bed(&mut self, slot: u32, left: u32, out: &mut Vec<Verdict>) {
        let Some((alert, rule)) = self.plan.bed_exit.clone() else { return };
        if !self.plan.hours.is_night(self.kept.now_us) {
            return;
        }
        let since_us = tick::to_us(left);
        let what = What::Fire {
            severity: rule.severity,
            level: rule.level,
            event_us: since_us,
            evidence: Vec::new(),
            devices: Vec::new(),
            reason: messages::out_of_bed_since(self.plan.hours.timestamp(since_us)),
        };
        let missed = self.beds(slot).filter(|(subject, it)| {
            it.bed == Bed::Empty
                && it.since == left
                && !it.has_fired
                && !self.sleeps_elsewhere(slot, *subject)
        });
        for (subject, state) in missed.collect::<Vec<_>>() {
            self.set_bed(subject, BedState { has_fired: true, ..state });
            let (alert, what) = (Arc::clone(&alert), what.clone());
            out.push(Verdict { alert, spot: Spot::Place(subject), what });
        }
    }

    /// Whether the sleeper of a bed is in another bed of theirs.
    fn sleeps_elsewhere(&self, home: u32, bed: PlaceId) -> bool {
        let bodies = &self.kept.bodies;
        let sleeper = bed.as_body().and_then(|mat| bodies.by_device.get(mat)?.wearer);
        let mut theirs =
            bodies.of_home(home).filter(|(_, it)| sleeper.is_some() && it.wearer == sleeper);
        theirs.any(|(_, it)| it.bed.at(self.kept.now_us, self.plan.bed_word) == Bed::Taken)
    }

    /// Remembers the newest reading of its kind where only the bed keeps it from counting: the bed's word may
    /// be on its way.
    pub(super) fn wait_for_bed(&mut self, sight: &Sight<'_>) {
        let key = (sight.subject(), sight.kind.code());
        let known = self.kept.beside_bed.get(&key);
        let is_newer = known.is_none_or(|known| known.at_us <= sight.at_us);
        if !is_newer || sight.place.as_home().is_none() || self.is_old(sight) {
            return;
        }
        let is_known = known.is_some();
        let counts = self.plan.of_kind(sight.kind).iter().any(|place| {
            let judge = self.plan.judge(place.0);
            judge.is_some_and(|judge| judge.when == When::InBed)
                && self.plan.counts(*place, sight.value)
        });
        if counts && !self.applies(When::InBed, sight) {
            self.kept.beside_bed.insert(key, Arc::new(seen(sight, 0, false)));
        } else if is_known {
            self.kept.beside_bed.remove(&key);
        }
    }

    /// The bed was taken before a reading that came first and did not count for want of this word. In their
    /// right order it would have.
    pub(super) fn judge_in_bed(&mut self, sight: &Sight<'_>, out: &mut Vec<Verdict>) {
        if sight.value < TAKEN || self.kept.beside_bed.is_empty() || self.is_old(sight) {
            return;
        }
        let subjects = self.judged_by(sight).into_iter();
        let of_home = subjects.flat_map(|it| self.kept.beside_bed.range((it, 0)..=(it, u16::MAX)));
        let later = of_home.filter(|(_, reading)| reading.at_us > sight.at_us);
        let later: Vec<_> = later.map(|(key, reading)| (*key, Arc::clone(reading))).collect();
        for (key, reading) in later {
            let Some(kind) = Kind::from_code(key.1) else { continue };
            let again = Sight {
                device: reading.device,
                kind,
                value: reading.value,
                at_us: reading.at_us,
                said_us: reading.said_us,
                boot: reading.boot,
                id: &reading.id,
                is_body: key.0.as_body().is_some(),
                ..*sight
            };
            if self.applies(When::InBed, &again) {
                self.kept.beside_bed.remove(&key);
                self.hold_in_bed(&again, out);
            }
        }
    }

    /// Who is not in bed does not breathe for its sensor: rules that ask for the bed are over. If the
    /// bed was empty before the reading that they rest on, they were wrong. What rests on a reading of
    /// later than `until_us`, when it was taken again, stands.
    fn leave_watches(
        &mut self,
        subject: PlaceId,
        sight: &Sight<'_>,
        until_us: i64,
        out: &mut Vec<Verdict>,
    ) {
        let plan = Arc::clone(&self.plan);
        for (rule, judge) in plan.judges.iter().enumerate() {
            if !matches!(judge.when, When::InBed | When::NotOutOfBed) {
                continue;
            }
            if self.rests_on_us(subject, rule as u16).is_some_and(|us| us >= until_us) {
                continue;
            }
            if let Some(rests_on_us) = self.drop_watch(subject, rule as u16) {
                let what = if sight.at_us <= rests_on_us {
                    let time = self.plan.hours.timestamp(sight.at_us);
                    let reason =
                        messages::event_came_late(sight.id, time, messages::bed_was_empty());
                    What::Wrong { event_us: sight.at_us, reason }
                } else {
                    What::Over
                };
                let alert = Arc::clone(&judge.alert);
                out.push(Verdict { alert, spot: Spot::Place(subject), what });
            }
        }
    }
}
