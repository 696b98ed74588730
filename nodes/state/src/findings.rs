//! Where what the machine sees meets what people do: findings become cases, or join, clear and correct
//! those that are open. The one file that knows both the rules and the cases.

use super::State;
use super::attribution::{self, Filing};
use crate::case_texts;
use crate::migrate::old;
use cases::{Hazard, RULES, Raise};
use registers::Directory;
use rules::{PlaceId, Sight, Spot, Verdict, What, is_replay};
use schema::{
    At, Condition, EntityKind, EventRef, Kind, OUTAGE, RESIDENT_ONLY, Severity, Text, fixed,
};

const HOUR_US: i64 = 3_600_000_000;

/// Where an event is from, by the slots of its device and its home.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SeenFrom {
    pub(crate) device: u32,
    pub(crate) home: Option<u32>,
}

impl State {
    /// Lets the rules see that time has passed; called before each entry's commands.
    pub(crate) fn watch_time(&mut self, at: At) {
        let mut verdicts = Vec::new();
        let Self { monitor, registers, features, .. } = self;
        let registers = Directory { rows: &registers.rows, store: features };
        monitor.conditions.advance(self.clock_us, registers, &mut verdicts);
        self.take_findings(at, verdicts);
    }

    /// An event as rules look at it, at the time that it counts at.
    pub(crate) fn sight_of<'a>(
        &self,
        (event, kind, at_us): (&EventRef<'a>, Kind, i64),
        from: SeenFrom,
    ) -> Option<Sight<'a>> {
        let value = fixed::to_micros(event.value)?;
        Some(Sight {
            place: from.home.map_or(PlaceId::device(from.device), PlaceId::home),
            device: from.device,
            kind,
            value,
            at_us,
            said_us: event.event_time_us,
            now_us: self.clock_us,
            boot: event.boot_id,
            id: event.event_id,
            source: event.source,
            is_replay: is_replay(event),
            stands: self.monitor.conditions.kept().states.stands(event),
            is_body: attribution::is_body(self, kind),
        })
    }

    /// Lets the rules see an event.
    pub(crate) fn watch_event(&mut self, at: At, seen: (&EventRef<'_>, Kind, i64), from: SeenFrom) {
        let Some(sight) = self.sight_of(seen, from) else { return };
        let mut verdicts = Vec::new();
        let Self { monitor, registers, features, .. } = self;
        let registers = Directory { rows: &registers.rows, store: features };
        monitor.conditions.see(&sight, registers, &mut verdicts);
        if !verdicts.is_empty() {
            self.take_findings(at, verdicts);
        }
    }

    /// Lets the rules see that an event was old when it came. True where it is a critical hazard of now
    /// all the same, by a clock that is known to be behind or as `is_live` says, and has been held against the
    /// rules as that.
    pub(crate) fn watch_clock(
        &mut self,
        at: At,
        (event, kind): (&EventRef<'_>, Kind),
        from: SeenFrom,
        is_live: bool,
    ) -> bool {
        if is_replay(event) {
            return false;
        }
        let behind_us = self.clock_us - event.event_time_us;
        let as_of_now = self.sight_of((event, kind, self.clock_us), from);
        let is_revocation = kind.device_alarm().is_some() && event.value == 0.0;
        if let Some(sight) =
            as_of_now.filter(|_| is_revocation && !old::NO_ALARM_RESULTS.applies(self.level))
        {
            let mut verdicts = Vec::new();
            rules::revoke_late_alarm(&mut self.monitor.conditions, &sight, &mut verdicts);
            self.take_findings(at, verdicts);
        }
        let conditions = &mut self.monitor.conditions;
        let hazard = as_of_now.filter(|sight| {
            conditions.is_hazard(sight, behind_us) || (is_live && !conditions.plan().asks_bed(kind))
        });
        let behind = (behind_us, hazard.is_some() && !is_live);
        if let Some(verdict) = conditions.see_behind(from.device, behind, event.event_id) {
            self.take_findings(at, vec![verdict]);
        }
        let conditions = &mut self.monitor.conditions;
        let known = hazard.filter(|_| is_live || conditions.is_behind_by(from.device, behind_us));
        let Some(sight) = known else { return false };
        let mut verdicts = Vec::new();
        conditions.see_hazard(&sight, &mut verdicts);
        for verdict in &mut verdicts {
            if let What::Fire { reason, .. } = &mut verdict.what {
                let (hours, time) =
                    (behind_us / HOUR_US, self.zone().or_utc().text(event.event_time_us));
                let clock = case_texts::alarm_by_own_clock(time, hours);
                *reason = Text::join([std::mem::take(reason), clock], "; ");
            }
        }
        self.take_findings(at, verdicts);
        true
    }

    /// What rows of the command say to the rules.
    pub(crate) fn watch_rows(&mut self, at: At) {
        let said = self.monitor.conditions.take_unsaid();
        if !said.is_empty() {
            self.take_findings(at, said);
        }
    }

    pub(crate) fn take_findings(&mut self, at: At, verdicts: Vec<Verdict>) {
        for verdict in verdicts {
            if matches!(verdict.what, What::Over | What::Withdrawn { .. }) {
                crate::tasks::end_sign(self, &verdict);
            }
            if let What::Withdrawn { health } = &verdict.what {
                self.end_withdrawn(at, &verdict, health);
                continue;
            }
            let filing = self.filing_of(&verdict);
            let place = filing.subject();
            // What fires joins the case of the same hazard; what is over ends only its own kind's.
            let joins = matches!(verdict.what, What::Fire { .. } | What::Again { .. });
            let open = if joins {
                self.case_to_join(&verdict, place)
            } else {
                let open = self.cases.alerts.open_at(&verdict.alert, place);
                open.filter(|open| !self.has_firing_body(open)).map(|open| open.alert_id.clone())
            };
            if matches!(verdict.what, What::Fire { .. }) {
                if !verdict.alert.is_empty()
                    && !rules::pauses::is_excused(
                        &self.monitor.conditions,
                        &verdict,
                        self.directory(),
                    )
                    && !crate::stillness::yields_to_model(self, &verdict)
                {
                    self.route(at, verdict, filing, open.as_deref());
                }
                continue;
            }
            match (verdict.what, open) {
                (What::Again { id, rule, device }, Some(open)) => {
                    if let Some(returned) = self.returned(&open, &verdict.spot, rule) {
                        // By the way of what is new: the case is found and begins another round.
                        self.fire(at, returned, filing, None);
                        continue;
                    }
                    self.add_reading(at, &open, &verdict.alert, &id, device);
                }
                (What::Again { id, rule, .. }, None) => {
                    if let Spot::Place(place) = verdict.spot
                        && let Some(again) = self.monitor.conditions.begin_anew(place, rule, &id)
                    {
                        self.take_findings(at, vec![again]);
                    }
                }
                (What::Over, Some(open)) => {
                    self.write_cases(|cases| {
                        cases.set_condition(at, &open, Condition::Cleared);
                        cases::check_in::came_home(cases, at, &open);
                    });
                }
                (What::Wrong { event_us, reason }, Some(open)) => {
                    let cleared = (Condition::Cleared, event_us);
                    self.write_cases(|cases| {
                        cases.correct(at, &open, cleared, &reason);
                        cases::check_in::came_home(cases, at, &open);
                    });
                }
                (What::Explained { by }, Some(open)) => {
                    let parent = self.cases.alerts.open_at(OUTAGE, &by);
                    if let Some(parent) = parent.map(|it| it.alert_id.clone()) {
                        self.write_cases(|cases| cases.suppress(at, &open, &parent));
                    }
                }
                (What::Fire { .. } | What::Withdrawn { .. }, _)
                | (What::Over | What::Wrong { .. } | What::Explained { .. }, None) => {}
            }
        }
    }

    /// One more reading of a danger that goes on.
    fn add_reading(&mut self, at: At, open: &str, kind: &str, event_id: &str, device: u32) {
        let devices = self.device_names(&[device]);
        let known = self.cases.alerts.get(open);
        let severity = known.map_or(Severity::Minor, |it| it.severity);
        let hazard = Hazard { kind, severity, level: 1 };
        self.write_cases(|cases| {
            cases.speak_up(at, open, hazard, &devices);
            let known = cases.alerts.get(open);
            if known.is_some_and(|open| open.evidence.iter().any(|it| it == event_id)) {
                cases.set_condition(at, open, Condition::Firing);
            } else {
                cases.seen_again(at, open, event_id);
            }
            cases::note_device(cases, at, open, &devices);
        });
    }

    pub(crate) fn filing_of(&self, verdict: &Verdict) -> Filing {
        match verdict.spot {
            Spot::Place(place) if place.as_body().is_some() => {
                attribution::filing_of_body(self, place.name(self.directory()), &verdict.alert)
            }
            _ => Filing::at(verdict.spot.names(self.directory())),
        }
    }

    /// Whether a body sensor of a case still fires, so that another's recovery does not clear it.
    fn has_firing_body(&self, case: &cases::Alert) -> bool {
        let slots = case.devices.iter().filter_map(|device| self.directory().slot_of(device));
        let conditions = &self.monitor.conditions;
        slots.map(PlaceId::body).any(|it| conditions.firing_rules(it, &case.kind).next().is_some())
    }

    /// The id of the open case that a hazard of this kind at this place belongs to.
    pub(crate) fn open_case(&mut self, kind: &str, place: &str) -> Option<String> {
        self.write_cases(|cases| cases.open_case(kind, place).map(|open| open.alert_id.clone()))
    }

    /// A danger that goes on follows its case into a merge. A new one, as every press of a button is, stays at home.
    fn case_to_join(&mut self, verdict: &Verdict, place: &str) -> Option<String> {
        let is_press = |kind| matches!(kind, Some(Kind::Sos | Kind::Help | Kind::Fall));
        let severity = match verdict.what {
            What::Fire { severity, .. } => Some(severity),
            What::Again { rule, .. } => {
                let judge = self.monitor.conditions.plan().judge(rule);
                judge.filter(|it| it.parts.iter().any(|it| is_press(it.kind))).map(|it| it.severity)
            }
            _ => None,
        };
        let Some(severity) = severity else { return self.open_case(&verdict.alert, place) };
        let hazard = Hazard { kind: &verdict.alert, severity, level: 1 };
        self.write_cases(|it| it.open_case_for_new(hazard, place).map(|it| it.alert_id.clone()))
    }

    /// The work on a case is done, and what came since then would have raised it by itself.
    fn returned(&mut self, open: &str, spot: &Spot, rule: u16) -> Option<Verdict> {
        let done_us = self.cases.alerts.get(open)?.done_us()?;
        let Spot::Place(place) = spot else { return None };
        self.monitor.conditions.fires_since(*place, rule, done_us)
    }

    /// What can wait a day is a task, unless the resident is asked about it.
    fn route(&mut self, at: At, verdict: Verdict, filing: Filing, open: Option<&str>) {
        if !rules::can_wait(&self.monitor.conditions, &verdict) {
            // The home's case names only its first empty battery, and is closed when that is replaced.
            let is_further = open.is_some() && matches!(verdict.spot, Spot::Device(_));
            if is_further && rules::kind_can_wait(&self.monitor.conditions, &verdict.alert) {
                crate::tasks::add_sign(self, &verdict);
            }
            self.fire(at, verdict, filing, open);
        } else if !matches!(verdict.what, What::Fire { level: RESIDENT_ONLY, .. })
            || !self.fire(at, verdict.clone(), filing, open)
        {
            crate::tasks::add_sign(self, &verdict);
        }
    }

    /// What fires joins the case that is open, or becomes one. False if it only asks, and nobody can be asked.
    fn fire(&mut self, at: At, verdict: Verdict, filing: Filing, open: Option<&str>) -> bool {
        let What::Fire { severity, level, event_us, mut evidence, devices, reason } = verdict.what
        else {
            return false;
        };
        let doubt = self.monitor.conditions.kept().previous.doubt(&devices, &evidence);
        let is_of_reading = matches!(verdict.spot, Spot::Place(_));
        let reason = cases::with_doubt(reason, doubt.filter(|_| is_of_reading).cloned());
        let mut devices = self.device_names(&devices);
        match &verdict.spot {
            Spot::Device(slot) => {
                let device = self.features.key(EntityKind::Device, *slot as usize);
                evidence.insert(0, device.to_owned());
            }
            Spot::Named(device) => {
                evidence.insert(0, device.to_string());
                devices.push(device.to_string());
            }
            Spot::Place(_) | Spot::Group(_) => {}
        }
        let version = self.monitor.rules.version.to_string();
        self.write_cases(|cases| {
            if let Some(open) = open {
                let hazard = Hazard { kind: &verdict.alert, severity, level };
                cases.speak_up(at, open, hazard, &devices);
            }
            if let Some(open) = open.and_then(|open| cases.alerts.get(open)) {
                let had = evidence.len();
                evidence.retain(|id| !open.evidence.contains(id));
                // What fires after the work was done is news, whoever has seen it before.
                let is_old = had > 0 && evidence.is_empty() && open.done_us().is_none();
                if is_old && open.severity <= severity && open.level >= level {
                    let id = open.alert_id.clone();
                    cases.set_condition(at, &id, Condition::Firing);
                    return true;
                }
            }
            let mut raise = Raise {
                kind: verdict.alert.to_string(),
                severity,
                level,
                resident: String::new(),
                dwelling: String::new(),
                evidence,
                event_us,
                model: RULES.to_owned(),
                version,
                reason,
                devices,
                suppressed_by: String::new(),
            };
            filing.file(&mut raise);
            cases.raise_or_ask(at, raise)
        })
    }

    /// The case of a device that was taken away is over, where no other device of that place is such.
    fn end_withdrawn(&mut self, at: At, verdict: &Verdict, health: &str) {
        let Spot::Device(slot) = verdict.spot else { return };
        let device = self.features.key(EntityKind::Device, slot as usize).to_owned();
        let registers = self.directory();
        let (dwelling, other) = verdict.spot.names(registers);
        let place = if dwelling.is_empty() { other } else { dwelling };
        let alerts = &self.cases.alerts;
        let here = alerts.open_at(&verdict.alert, &place);
        // It may hang elsewhere by now, or nowhere.
        let open = here.filter(|open| open.evidence.contains(&device)).or_else(|| {
            let mut of_kind = alerts.open_of_kind(&verdict.alert);
            of_kind.find(|open| open.evidence.contains(&device))
        });
        let Some(open) = open.or(here) else { return };
        let homes = registers.rows.homes();
        let others = homes.devices_of_dwelling(&open.dwelling_id);
        let mut slots =
            others.filter(|each| *each != device).filter_map(|it| registers.slot_of(it));
        let conditions = &self.monitor.conditions;
        let is_such = slots.any(|slot| conditions.is_in_trouble(&verdict.alert, slot));
        drop(slots);
        if is_such {
            return;
        }
        let (id, cleared) = (open.alert_id.clone(), (Condition::Cleared, self.clock_us));
        let why = case_texts::case_device_withdrawn(device, health);
        self.write_cases(|cases| cases.correct(at, &id, cleared, &why));
    }

    fn device_names(&self, slots: &[u32]) -> Vec<String> {
        let name = |slot: &u32| self.features.key(EntityKind::Device, *slot as usize).to_owned();
        slots.iter().map(name).collect()
    }

    pub(crate) fn directory(&self) -> Directory<'_> {
        Directory { rows: &self.registers.rows, store: &self.features }
    }
}
