//! Cases: a hazard becomes one case that somebody must close. Raised, seen again, cleared, corrected,
//! suppressed; what raises them decides elsewhere.

use super::absent;
use super::alert::StepTimes;
use crate::history::with_remarks;
use crate::notices::Telling;
use crate::{Alert, Transition, Work, Writer, messages};
use schema::{At, Condition, EntityKind, Severity, Text};
use std::collections::BTreeSet;

/// What asks for a case. Snapshots store those of models that have to wait.
#[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
pub struct Raise {
    /// The kind of alert.
    pub kind: String,
    pub severity: Severity,
    /// A level that is told at once, beside those of the linkage; 1 for no other. See also [`schema::RESIDENT_ONLY`].
    pub level: u32,
    /// Empty where it is not known.
    pub dwelling: String,
    /// Empty for the first resident of the dwelling, or [`EVERYBODY`]. Without a dwelling this is the place, so
    /// that an alarm of a device without a home is not lost: its own id then.
    pub resident: String,
    pub evidence: Vec<String>,
    /// Event time of the newest evidence; 0 for now.
    pub event_us: i64,
    pub model: String,
    pub version: String,
    pub reason: Text,
    /// The devices whose word it rests on, as far as that is known.
    pub devices: Vec<String>,
    /// What explains this one, the case of an outage or a silence: then nobody is told.
    pub suppressed_by: String,
}

impl Raise {
    /// The finding of a case once more, as of now.
    pub(crate) fn again(alert: &Alert, reason: Text) -> Self {
        let resident = if alert.resident_key.is_empty() { EVERYBODY } else { &alert.resident_key };
        Self {
            kind: alert.kind.clone(),
            severity: alert.severity,
            level: 1,
            dwelling: alert.dwelling_id.clone(),
            resident: resident.to_owned(),
            // The first says whom the case is about.
            evidence: alert.evidence.first().cloned().into_iter().collect(),
            event_us: 0,
            model: alert.model.clone(),
            version: alert.version.clone(),
            reason,
            devices: alert.devices.clone(),
            suppressed_by: String::new(),
        }
    }

    /// Makes a model's finding one about its whole dwelling, which is handled like a rule's. The stored form of a
    /// case has no field for this, so it is kept as the first evidence.
    pub fn concern_whole_home(&mut self) {
        self.evidence.insert(0, self.dwelling.clone());
    }

    /// Makes a rule's finding one about its resident only, as a model's is. This too is kept as the first evidence.
    pub fn concern_one_person(&mut self) {
        if self.model == RULES {
            self.evidence.insert(0, self.resident.clone());
        }
    }

    /// That of the case which it becomes: [`Alert::subject`].
    pub fn subject(&self) -> &str {
        let is_of_one =
            is_about_one_person(&self.model, (&self.dwelling, &self.resident), &self.evidence);
        if is_of_one || self.dwelling.is_empty() { &self.resident } else { &self.dwelling }
    }
}

/// As [`Raise::resident`]: it is not known which occupant the case is about, so it is filed under none.
pub const EVERYBODY: &str = "*";

/// Whether a case is about one resident. See [`Raise::concern_whole_home`] and [`Raise::concern_one_person`].
pub(crate) fn is_about_one_person(
    model: &str,
    (dwelling, resident): (&str, &str),
    evidence: &[String],
) -> bool {
    let first = evidence.first().map(String::as_str);
    match model {
        "" => false,
        RULES => !dwelling.is_empty() && first == Some(resident),
        _ => first != Some(dwelling),
    }
}

/// What fires, as far as it decides whom it is told to.
#[derive(Clone, Copy, Debug)]
pub struct Hazard<'a> {
    pub kind: &'a str,
    pub severity: Severity,
    pub level: u32,
}

impl<'a> Hazard<'a> {
    /// That of a case itself.
    pub fn of(alert: &'a Alert) -> Self {
        Self { kind: &alert.kind, severity: alert.severity, level: 1 }
    }
}

/// What stands as the model of an alert that a rule raised; its version is that of the rules.
pub const RULES: &str = "rules";

/// Who did something.
#[derive(Clone, Copy, Debug)]
pub struct Actor<'a> {
    pub name: &'a str,
    pub role: &'a str,
}

/// What deadlines and rules do.
pub const MACHINE: Actor<'_> = Actor { name: "hearth", role: "machine" };

impl Writer<'_> {
    /// Takes a finding of any level. False if it only asks, and nobody can be asked.
    pub fn raise_or_ask(&mut self, at: At, raise: Raise) -> bool {
        if raise.level == schema::RESIDENT_ONLY {
            return crate::check_in::prompt(self, at, raise);
        }
        self.raise(at, raise);
        true
    }

    /// Makes a case, or adds to the one that there is: the same hazard at the same place, whether it is
    /// still open, was merged into another, or was closed a moment ago. Gives its id.
    pub fn raise(&mut self, at: At, mut raise: Raise) -> String {
        let place = if raise.dwelling.is_empty() { &raise.resident } else { &raise.dwelling };
        let hazard = Hazard { kind: &raise.kind, severity: raise.severity, level: raise.level };
        let silence = self.silence_over((hazard, raise.model == RULES), place, &raise.devices);
        if let Some(open) = self.open_case_for_new(hazard, raise.subject()) {
            let id = open.alert_id.clone();
            if open.done_us().is_some() {
                let open = open.clone();
                raise.suppressed_by = silence.unwrap_or_default();
                self.fire_again(at, open, raise);
                return id;
            }
            match silence.filter(|_| open.suppressed_by.is_empty()) {
                Some(silence) => self.add_in_silence(at, &id, &raise, &silence),
                None => self.add_to_case(at, &id, &raise),
            }
            return id;
        }
        if let Some(silence) = silence {
            self.count_in_silence(&silence);
            raise.suppressed_by = silence;
            return self.raise_anew(at, raise);
        }
        if let Some(alert) = self.closed_of_hazard(&raise).cloned() {
            let id = alert.alert_id.clone();
            self.fire_again(at, alert, raise);
            return id;
        }
        self.raise_anew(at, raise)
    }

    /// The hazard of a case whose work was done is there again: a new round, of which everybody hears.
    fn fire_again(&mut self, at: At, mut alert: Alert, raise: Raise) {
        self.count_in_silence(&raise.suppressed_by);
        alert.suppressed_by = raise.suppressed_by;
        alert.condition = Condition::Firing;
        alert.add_devices(&raise.devices);
        let evidence = raise.evidence.into_iter().filter(|id| !alert.evidence.contains(id));
        let evidence: Vec<String> = evidence.collect();
        alert.add_evidence(evidence);
        let hazard = Hazard { kind: &raise.kind, severity: raise.severity, level: raise.level };
        let reason = messages::fired_again(&raise.reason);
        self.reopen(at, alert, MACHINE, (hazard, &reason));
    }

    pub(crate) fn raise_anew(&mut self, at: At, mut raise: Raise) -> String {
        let (level, reason) = (raise.level, std::mem::take(&mut raise.reason));
        let mut alert = self.new_case(at, raise);
        *self.alerts_total += 1;
        let reason = with_remarks(reason, absent::allow_for_absences(self, &mut alert));
        let by = if alert.model.is_empty() {
            MACHINE.name.to_owned()
        } else {
            format!("{} {}", alert.model, alert.version)
        };
        let made = Transition {
            from: String::new(),
            event_us: alert.event_us,
            ..self.said(at, &alert, Actor { name: &by, role: MACHINE.role }, reason)
        };
        alert.note(made);
        let id = alert.alert_id.clone();
        let kind = alert.kind.clone();
        let hazard = Hazard { kind: &kind, severity: alert.severity, level };
        if !crate::check_in::begin_check_in(self, at, &mut alert, level) {
            self.tell_at_once(at, &mut alert, hazard, "raised");
        }
        self.keep_alert(alert);
        id
    }

    /// The next case, of which nothing has been said yet.
    pub(crate) fn new_case(&self, at: At, raise: Raise) -> Alert {
        let residents = self.homes().occupants(&raise.dwelling);
        let resident = match raise.resident.as_str() {
            "" => residents.first().copied().unwrap_or_default().to_owned(),
            EVERYBODY => String::new(),
            resident => resident.to_owned(),
        };
        let place = if raise.dwelling.is_empty() { &resident } else { &raise.dwelling };
        let now_us = self.clock_us;
        let mut alert = Alert {
            // The index of the entry and a running number: the same on every node, in order of raising.
            alert_id: format!("a{:012}-{}", at.index, *self.alerts_total + 1),
            kind: raise.kind,
            severity: raise.severity,
            region: self.homes().region_of_place(place).unwrap_or_default(),
            dwelling_id: raise.dwelling,
            resident_key: resident,
            condition: Condition::Firing,
            work: Work::New,
            level: 0,
            turn: 1,
            raised_us: now_us,
            opened_us: now_us,
            event_us: if raise.event_us == 0 { now_us } else { raise.event_us },
            due_us: 0,
            closed_us: 0,
            told_us: [0; 3],
            told: Vec::new(),
            steps: StepTimes::default(),
            missed: Vec::new(),
            escalations: 0,
            reopened: 0,
            assignee: String::new(),
            silent_until_us: 0,
            suppressed_by: raise.suppressed_by,
            merged_into: String::new(),
            evidence: Vec::new(),
            model: raise.model,
            version: raise.version,
            decision_id: String::new(),
            outcome: String::new(),
            reference: String::new(),
            closed_as: String::new(),
            log_index: at.index,
            transitions: 0,
            history: Vec::new(),
            action_ids: Vec::new(),
            devices: Vec::new(),
            once: Vec::new(),
            silenced_us: 0,
        };
        alert.add_evidence(raise.evidence);
        alert.add_devices(&raise.devices);
        // Where no home is known, a device is the place itself.
        if alert.dwelling_id.is_empty()
            && self.features.find(EntityKind::Device, &alert.resident_key).is_some()
        {
            let device = [alert.resident_key.clone()];
            alert.add_devices(&device);
        }
        alert
    }

    /// The levels that hear at once, as a step of its own; nobody while something explains the case.
    pub fn tell_at_once(&mut self, at: At, alert: &mut Alert, hazard: Hazard<'_>, what: &str) {
        if !alert.suppressed_by.is_empty() {
            let why = messages::case_explained(&alert.suppressed_by);
            let said = self.said(at, alert, MACHINE, why);
            return alert.note(said);
        }
        let from = alert.work;
        alert.work = Work::L1Notified;
        alert.turn = 1;
        self.set_due(alert);
        let reason = alert.history.last().map_or_default(|last| last.reason.clone());
        let telling = Telling { what, reason: &reason };
        let linkage = std::sync::Arc::clone(&self.casework.linkage);
        // Of a case that has taken in another kind of hazard hears who has to of either.
        let of =
            |kind: &str| linkage.told_at_once(kind, alert.severity, hazard.level, self.clock_us);
        let levels: BTreeSet<u32> = of(&alert.kind).into_iter().chain(of(hazard.kind)).collect();
        // The highest first: who is told at two levels is told as what they are to the higher.
        let tell = |level| self.tell_level(at, alert, level, telling);
        let mut said: Vec<Text> = levels.into_iter().rev().map(tell).collect();
        said.reverse();
        alert.turn =
            alert.told_us.iter().position(|us| *us > 0).map_or(1, |first| first as u32 + 1);
        self.set_due(alert);
        self.withdraw_overtaken(at, alert, &messages::notice_renewed());
        let step = Transition {
            from: from.as_str().to_owned(),
            ..self.said(at, alert, MACHINE, messages::recipients_told(Text::join(said, "; ")))
        };
        alert.note(step);
    }

    /// A case whose work was done is open again, with a new round of steps.
    pub fn reopen(
        &mut self,
        at: At,
        mut alert: Alert,
        actor: Actor<'_>,
        (hazard, reason): (Hazard<'_>, &Text),
    ) {
        let from = alert.work;
        if from == Work::Closed {
            // It is about what fires now. In another round it is still about all that came to it.
            alert.once.clear();
        }
        let graver = self.take_over(&mut alert, hazard, "");
        alert.work = Work::New;
        alert.due_us = 0;
        alert.opened_us = self.clock_us;
        alert.closed_us = 0;
        alert.closed_as.clear();
        alert.outcome.clear();
        alert.merged_into.clear();
        alert.assignee.clear();
        alert.silent_until_us = 0;
        alert.silenced_us = 0;
        alert.steps = StepTimes::default();
        alert.told_us = [0; 3];
        alert.level = 0;
        alert.reopened += 1;
        let step = Transition {
            from: from.as_str().to_owned(),
            ..self.said(at, &alert, actor, with_remarks(reason.clone(), graver))
        };
        alert.note(step);
        self.tell_at_once(at, &mut alert, hazard, "reopened");
        self.keep_alert(alert);
    }

    /// A further reading of what an open case is about. No step: nobody is told again.
    pub fn seen_again(&mut self, at: At, alert_id: &str, event_id: &str) {
        let Some(mut alert) = self.alerts.get(alert_id).cloned() else { return };
        alert.condition = Condition::Firing;
        alert.add_evidence([event_id.to_owned()]);
        alert.log_index = at.index;
        self.keep_alert(alert);
    }

    /// What the machine sees has changed; what people have to do has not.
    pub fn set_condition(&mut self, at: At, alert_id: &str, condition: Condition) {
        let Some(mut alert) = self.alerts.get(alert_id).cloned() else { return };
        if alert.condition == condition {
            return;
        }
        alert.condition = condition;
        alert.log_index = at.index;
        self.keep_alert(alert);
    }

    /// A late or changed event shows that a case stands on other ground than was thought: an audit line.
    /// Whether it is over is for people to say.
    pub fn correct(
        &mut self,
        at: At,
        alert_id: &str,
        (condition, event_us): (Condition, i64),
        why: impl Into<Text>,
    ) {
        let Some(mut alert) = self.alerts.get(alert_id).cloned() else { return };
        alert.condition = condition;
        let said = Transition {
            event_us,
            ..self.said(at, &alert, MACHINE, messages::finding_corrected(why))
        };
        alert.note(said);
        self.keep_alert(alert);
    }

    /// A line of the history that keeps the state of work.
    pub fn said(&self, at: At, alert: &Alert, actor: Actor<'_>, reason: Text) -> Transition {
        Transition {
            from: alert.work.as_str().to_owned(),
            to: alert.work.as_str().to_owned(),
            actor: actor.name.to_owned(),
            actor_role: actor.role.to_owned(),
            event_us: self.clock_us,
            at_us: self.clock_us,
            reason,
            log_index: at.index,
        }
    }

    /// When the next step of an alert is due, now that it has come to where it is.
    pub fn set_due(&self, alert: &mut Alert) {
        let wait_s = self.casework.linkage.wait_s(
            self.watchers.deadlines(alert.severity),
            alert,
            self.clock_us,
        );
        alert.due_us = match wait_s {
            _ if !alert.suppressed_by.is_empty() => 0,
            _ if alert.silent_until_us > 0 && alert.is_open() => alert.silent_until_us,
            Some(wait_s) => self.deadline_us(alert, wait_s),
            None => 0,
        };
    }
}
