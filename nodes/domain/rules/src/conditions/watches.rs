//! Rules over readings, each at its place.

use super::engine::Conditions;
use super::home::Bed;
use super::judge::Seen;
use super::kept::Timer;
use super::plan::{Judge, Test};
use super::sight::{PlaceId, Sight};
use super::tick;
use super::verdict::{Spot, Verdict, What};
use super::watch::{Judgement, Look, Phase, Watch};
use crate::messages;
use crate::set::When;
use schema::Severity;
use std::sync::Arc;

impl Conditions {
    /// Holds an event against the rules that name its kind.
    pub(super) fn hold(
        &mut self,
        sight: &Sight<'_>,
        restarted: bool,
        is_repeat: bool,
        out: &mut Vec<Verdict>,
    ) {
        let plan = Arc::clone(&self.plan);
        let is_busy = self.is_busy(sight.place);
        for (rule, part) in plan.of_kind(sight.kind) {
            let Some(judge) = plan.judge(*rule) else { continue };
            let Some(about) = judge.parts.get(usize::from(*part)) else { continue };
            // A door that stays open was opened once.
            if is_repeat
                && matches!(judge.test, Test::Within { count: 2.., .. })
                && judge.severity != Severity::Critical
            {
                continue;
            }
            let applies = about.counts(sight.value) && self.applies(judge.when, sight);
            let subject = sight.subject_for(judge);
            let is_watched =
                self.is_busy(subject) && self.kept.watches.contains_key(&(subject, *rule));
            if !is_watched && (!applies || (judge.only_standing && !sight.stands)) {
                continue;
            }
            let clears = about.clears(sight.value) || about.counts(sight.value);
            let mut seen = seen(sight, *part, applies);
            seen.is_first = restarted;
            let compares_value =
                judge.severity == Severity::Critical && self.kept.previous.since_us.is_some();
            self.feed(sight, (*rule, judge), Look { seen: &seen, clears, compares_value }, out);
        }
        if is_busy && !is_repeat && plan.is_movement(sight.kind) {
            for (rule, part) in &plan.presence {
                if let Some(judge) = plan.judge(*rule)
                    && self.kept.watches.contains_key(&(sight.place, *rule))
                {
                    let seen = seen(sight, *part, true);
                    self.feed(
                        sight,
                        (*rule, judge),
                        Look { seen: &seen, clears: false, compares_value: false },
                        out,
                    );
                }
            }
        }
    }

    /// Holds a reading against the rules that ask for the bed, which has said only now that it was taken.
    pub(super) fn hold_in_bed(&mut self, sight: &Sight<'_>, out: &mut Vec<Verdict>) {
        let plan = Arc::clone(&self.plan);
        for (rule, part) in plan.of_kind(sight.kind) {
            let judge = plan.judge(*rule).filter(|judge| judge.when == When::InBed);
            if let Some(judge) = judge
                && plan.counts((*rule, *part), sight.value)
            {
                let seen = seen(sight, *part, true);
                self.feed(
                    sight,
                    (*rule, judge),
                    Look { seen: &seen, clears: true, compares_value: false },
                    out,
                );
            }
        }
    }

    pub(super) fn applies(&self, when: When, sight: &Sight<'_>) -> bool {
        match when {
            When::Always => true,
            When::InBed => self.bed_under(sight) == Bed::Taken,
            When::NotOutOfBed => self.bed_under(sight) != Bed::Empty,
            When::Day => !self.plan.hours.is_night(sight.at_us),
            When::Night => self.plan.hours.is_night(sight.at_us),
        }
    }

    fn feed(
        &mut self,
        sight: &Sight<'_>,
        (rule, judge): (u16, &Judge),
        look: Look<'_>,
        out: &mut Vec<Verdict>,
    ) {
        let key = (sight.subject_for(judge), rule);
        // Taken out and put back: its readings are many, and a copy of them is dear.
        let known = self.kept.watches.get_mut(&key);
        let known = known.map(|watch| std::mem::take(Arc::make_mut(watch)));
        if known.is_none() && !look.seen.counts {
            return;
        }
        let mut watch = known.unwrap_or_default();
        if sight.stands {
            // Of a device's states with one time, the last to arrive holds.
            let moment = |it: &Seen| (it.device, it.part, it.at_us);
            watch
                .readings
                .retain(|it| moment(it) != moment(look.seen) || (it.counts && look.seen.counts));
        }
        let due_us = watch.due_us;
        if self.kept.signs.is_enabled
            && let Some(said) = watch.fire_if_lasted(judge, look.seen, sight.now_us)
            && !matches!(said, Judgement::Fire { event_us, .. } if self.is_reported(key, judge, event_us))
        {
            self.say(key, judge, said, sight, out);
        }
        let was_there = look.seen.counts.then(|| self.presence(judge, sight)).flatten();
        let said = match &was_there {
            Some(there) => {
                let first = watch.see(
                    judge,
                    Look { seen: there, clears: false, compares_value: false },
                    sight.now_us,
                );
                let second = watch.see(judge, look, sight.now_us);
                first.or(second)
            }
            None => watch.see(judge, look, sight.now_us),
        };
        self.keep_watch(key, watch, due_us);
        if let Some(said) = said {
            self.say(key, judge, said, sight, out);
        }
    }

    /// The last movement at a place, as a reading of a rule that asks for presence.
    fn presence(&self, judge: &Judge, sight: &Sight<'_>) -> Option<Seen> {
        let Test::Together { within_us, .. } = judge.test else { return None };
        let part = judge.parts.iter().position(|part| part.kind.is_none())?;
        let moved = self.home(sight.place)?.moved;
        let at_us = tick::to_us(moved);
        let is_near = moved != 0 && (sight.at_us - at_us).abs() <= within_us;
        // Without an id: what moved is not remembered, only when.
        let there = seen(sight, part as u8, true);
        is_near.then(|| Seen { at_us, said_us: at_us, id: String::new(), ..there })
    }

    /// Puts a watch in its place, or away where nothing is left of it.
    pub(super) fn keep_watch(&mut self, key: (PlaceId, u16), watch: Watch, was_due_us: i64) {
        let timer = Timer::Watch(key.0, key.1);
        let due_us = if watch.is_empty() { 0 } else { watch.due_us };
        if was_due_us != due_us {
            self.kept.timers.remove(was_due_us, timer);
            if due_us > 0 {
                self.kept.timers.insert(due_us, timer);
            }
        }
        if watch.is_empty() {
            self.kept.watches.remove(&key);
            let from = (key.0, 0);
            let is_busy = self.kept.watches.range(from..=(key.0, u16::MAX)).next().is_some();
            self.set_busy(key.0, is_busy);
        } else {
            match self.kept.watches.get_mut(&key) {
                Some(kept) => *Arc::make_mut(kept) = watch,
                None => drop(self.kept.watches.insert(key, Arc::new(watch))),
            }
            self.set_busy(key.0, true);
        }
    }

    fn say(
        &self,
        (place, rule): (PlaceId, u16),
        judge: &Judge,
        said: Judgement,
        sight: &Sight<'_>,
        out: &mut Vec<Verdict>,
    ) {
        let what = match said {
            Judgement::Fire { evidence, devices, event_us } => {
                fire(judge, (evidence, devices), event_us)
            }
            Judgement::Again => What::Again { id: sight.id.to_owned(), rule, device: sight.device },
            Judgement::Over | Judgement::Wrong if self.fires_otherwise(place, rule, judge) => {
                return;
            }
            Judgement::Over => What::Over,
            Judgement::Wrong => {
                let time = self.plan.hours.timestamp(sight.at_us);
                let reason = messages::event_came_late(
                    sight.id,
                    time,
                    messages::rule_was_not_met(judge.says.text()),
                );
                What::Wrong { event_us: sight.at_us, reason }
            }
        };
        out.push(Verdict { alert: Arc::clone(&judge.alert), spot: Spot::Place(place), what });
    }

    /// Another rule sees the same hazard at the place.
    pub(super) fn fires_otherwise(&self, place: PlaceId, rule: u16, judge: &Judge) -> bool {
        self.firing_rules(place, &judge.alert).any(|other| other != rule)
    }

    /// The rules over readings that raise this kind of alert and are firing at a place.
    pub fn firing_rules(&self, place: PlaceId, alert: &str) -> impl Iterator<Item = u16> {
        let watches = self.kept.watches.range((place, 0)..=(place, u16::MAX));
        let firing = watches.filter(|(_, watch)| watch.is_firing()).map(|((_, rule), _)| *rule);
        firing.filter(move |rule| self.plan.judge(*rule).is_some_and(|it| &*it.alert == alert))
    }

    /// Applies a revocation that the rules cannot put in order: it came before its alarm, or the alarm counted at
    /// its receipt because the device's clock is far behind.
    pub fn apply_revocation(&mut self, sight: &Sight<'_>, out: &mut Vec<Verdict>) {
        let Some((revoked_us, 0)) = self.kept.previous.last(sight.device, sight.kind) else {
            return;
        };
        let is_past = self.is_past(sight.at_us, sight.now_us);
        let is_due = if sight.value == 0 {
            is_past && revoked_us == sight.at_us
        } else {
            // A revocation from the future came from a clock that has since been set back.
            !is_past && sight.at_us < revoked_us && revoked_us <= sight.now_us
        };
        if is_due && sight.stands && !sight.is_replay {
            let at_us = if is_past { sight.now_us } else { revoked_us };
            self.hold(&Sight { value: 0, at_us, said_us: at_us, ..*sight }, false, false, out);
        }
    }

    /// Whether a rule that is as grave has fired on this reading already. Its case may be closed by now, and that
    /// the same reading has lasted is no new episode.
    fn is_reported(&self, key: (PlaceId, u16), judge: &Judge, event_us: i64) -> bool {
        let kind = |it: &Judge| it.parts.first().and_then(|part| part.kind);
        let covers = |other: &Judge| {
            let is_immediate =
                other.alert == judge.alert && matches!(other.test, Test::Within { count: 1, .. });
            let is_graver = judge.only_standing
                && other.severity < judge.severity
                && kind(other) == kind(judge);
            is_graver
                || (is_immediate && other.severity <= judge.severity && other.level >= judge.level)
        };
        let mut rules = self.kept.watches.range((key.0, 0)..=(key.0, u16::MAX)).map(|it| it.0.1);
        self.kept.states.is_enabled
            && rules.any(|rule| {
                rule != key.1
                    && self.rests_on_us(key.0, rule) >= Some(event_us)
                    && self.plan.judge(rule).is_some_and(covers)
            })
    }

    /// The time of a watch has come.
    pub(super) fn look_at_watch(&mut self, key: (PlaceId, u16), out: &mut Vec<Verdict>) {
        let plan = Arc::clone(&self.plan);
        let (Some(watch), Some(judge)) = (self.kept.watches.get(&key), plan.judge(key.1)) else {
            return;
        };
        let mut watch = Watch::clone(watch);
        let said = watch.look_again(judge, self.kept.now_us);
        // Its timer has just been taken out.
        self.keep_watch(key, watch, 0);
        let what = match said {
            Some(Judgement::Fire { event_us, .. }) if self.is_reported(key, judge, event_us) => {
                return;
            }
            Some(Judgement::Fire { evidence, devices, event_us }) => {
                fire(judge, (evidence, devices), event_us)
            }
            Some(Judgement::Over) if !self.fires_otherwise(key.0, key.1, judge) => What::Over,
            _ => return,
        };
        out.push(Verdict { alert: Arc::clone(&judge.alert), spot: Spot::Place(key.0), what });
    }

    /// Takes a watch away; gives the event time that it rested on, where it was firing.
    pub(super) fn drop_watch(&mut self, place: PlaceId, rule: u16) -> Option<i64> {
        let key = (place, rule);
        let watch = self.kept.watches.get(&key)?;
        let due_us = watch.due_us;
        let rested_on_us = self.rests_on_us(place, rule);
        self.keep_watch(key, Watch::default(), due_us);
        rested_on_us
    }

    /// The event time that a watch rests on, where it is firing.
    pub(super) fn rests_on_us(&self, place: PlaceId, rule: u16) -> Option<i64> {
        match self.kept.watches.get(&(place, rule))?.phase {
            Phase::Idle => None,
            Phase::Firing { at_us } | Phase::Clearing { since_us: at_us, .. } => Some(at_us),
        }
    }

    /// A device is broken: nothing rests on what it said.
    pub(super) fn forget_device(&mut self, sight: &Sight<'_>, out: &mut Vec<Verdict>) {
        let plan = Arc::clone(&self.plan);
        for (rule, _) in plan.of_kind(sight.kind) {
            let Some(judge) = plan.judge(*rule) else { continue };
            let key = (sight.subject_for(judge), *rule);
            let Some(watch) = self.kept.watches.get(&key) else { continue };
            let (due_us, mut watch) = (watch.due_us, Watch::clone(watch));
            let is_over = watch.forget_device(judge, sight.device);
            self.keep_watch(key, watch, due_us);
            if is_over && !self.fires_otherwise(key.0, *rule, judge) {
                let reason = messages::sensor_flaps(self.plan.kinds.name(sight.kind));
                let what = What::Wrong { event_us: sight.at_us, reason };
                let spot = Spot::Place(key.0);
                out.push(Verdict { alert: Arc::clone(&judge.alert), spot, what });
            }
        }
    }

    /// The work on the case of a watch that fires was done at a time of the log: whether the readings that
    /// came since then fire by themselves.
    pub fn fires_since(&mut self, place: PlaceId, rule: u16, since_us: i64) -> Option<Verdict> {
        let now_us = self.kept.now_us;
        self.ask((place, rule), |watch, judge| watch.fires_since(judge, since_us, now_us))
    }

    /// The case of a watch that fires has been closed: the event is the first of the next one.
    pub fn begin_anew(&mut self, place: PlaceId, rule: u16, id: &str) -> Option<Verdict> {
        let now_us = self.kept.now_us;
        self.ask((place, rule), |watch, judge| watch.begin_anew(judge, id, now_us))
    }

    /// What a watch fires on when it is asked something of its case.
    fn ask(
        &mut self,
        key: (PlaceId, u16),
        ask: impl FnOnce(&mut Watch, &Judge) -> Option<Judgement>,
    ) -> Option<Verdict> {
        let plan = Arc::clone(&self.plan);
        let judge = plan.judge(key.1)?;
        let mut watch = Watch::clone(self.kept.watches.get(&key)?);
        let due_us = watch.due_us;
        let said = ask(&mut watch, judge);
        self.keep_watch(key, watch, due_us);
        let Some(Judgement::Fire { evidence, devices, event_us }) = said else { return None };
        let what = fire(judge, (evidence, devices), event_us);
        Some(Verdict { alert: Arc::clone(&judge.alert), spot: Spot::Place(key.0), what })
    }
}

pub(super) fn seen(sight: &Sight<'_>, part: u8, counts: bool) -> Seen {
    Seen {
        at_us: sight.at_us,
        said_us: sight.said_us,
        id: sight.id.to_owned(),
        device: sight.device,
        value: sight.value,
        boot: sight.boot,
        came_us: sight.now_us,
        part,
        counts,
        is_first: false,
    }
}

fn fire(judge: &Judge, (mut evidence, devices): (Vec<String>, Vec<u32>), event_us: i64) -> What {
    evidence.retain(|id| !id.is_empty());
    What::Fire {
        severity: judge.severity,
        level: judge.level,
        event_us,
        evidence,
        devices,
        reason: judge.says.text(),
    }
}
