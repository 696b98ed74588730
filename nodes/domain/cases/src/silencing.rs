//! Silences begin, hold and end, each with its line in the table `silence`.

use super::silences::{PlaceSilence, Scope, SilenceMode, SilenceWanted};
use crate::raise::{Actor, Hazard, MACHINE, RULES};
use crate::{Alert, Transition, Work, Writer, messages, refusal_texts};
use schema::table::Cell;
use schema::{At, Condition, EntityKind, Refusal, Text};

/// The shortest that is worth a command.
const SECONDS_MIN: u32 = 60;
const KINDS_MAX: usize = 16;
/// Longest name and longest reason, in bytes.
const NAME_BYTES_MAX: usize = 128;
const REASON_BYTES_MAX: usize = 2_048;

impl Writer<'_> {
    pub fn begin_silence(
        &mut self,
        at: At,
        wanted: &SilenceWanted,
    ) -> Result<PlaceSilence, Refusal> {
        let repeated = self.casework.silences.at(wanted.scope, &wanted.key).find(|known| {
            !wanted.request_id.is_empty() && known.wanted.request_id == wanted.request_id
        });
        if let Some(known) = repeated {
            if !self.old_rules.accepts_stale_steps && known.wanted != *wanted {
                return Err(crate::reused_id());
            }
            return Ok(known.clone());
        }
        self.check_silence(wanted)?;
        let (now_us, maintenance) = (self.clock_us, self.maintenance);
        let after = |from_us: i64, seconds: u32| from_us + i64::from(seconds) * 1_000_000;
        let hazard_max_s = maintenance.hazard_max_s;
        let hazards_since_us = self.hazards_since_us(wanted);
        let limit_us = after(hazards_since_us, hazard_max_s).max(now_us);
        let holds_danger = !wanted.kinds.is_empty() || self.old_rules.silences_any_danger;
        let silence = PlaceSilence {
            silence_id: self.casework.silences.name(at.index),
            wanted: wanted.clone(),
            from_us: now_us,
            until_us: after(now_us, wanted.for_s),
            hazards_until_us: if holds_danger {
                limit_us.min(after(now_us, wanted.for_s))
            } else {
                0
            },
            cases: 0,
            lines: 0,
            hazards_since_us,
        };
        let id = silence.silence_id.clone();
        self.casework.silences.put(silence.clone());
        self.write_silence(at, &id, "begun", (&wanted.actor, &wanted.reason));
        Ok(self.casework.silences.get(&id).cloned().unwrap_or(silence))
    }

    fn check_silence(&self, wanted: &SilenceWanted) -> Result<(), Refusal> {
        let invalid = |said: String| Err(Refusal::invalid(said));
        let maintenance = self.maintenance;
        let names = [&wanted.key, &wanted.actor, &wanted.request_id].into_iter();
        if names.chain(&wanted.kinds).any(|name| name.len() > NAME_BYTES_MAX)
            || wanted.kinds.len() > KINDS_MAX
            || wanted.reason.len() > REASON_BYTES_MAX
        {
            return invalid(format!(
                "a silence names up to {KINDS_MAX} kinds, each name up to {NAME_BYTES_MAX} bytes, \
                 and a reason of up to {REASON_BYTES_MAX}"
            ));
        }
        if wanted.actor.is_empty() || wanted.reason.is_empty() {
            return invalid("say who silences it and why: actor and reason".to_owned());
        }
        if !(SECONDS_MIN..=maintenance.silence_max_s).contains(&wanted.for_s) {
            let why = refusal_texts::silence_duration(
                SECONDS_MIN,
                maintenance.silence_max_s,
                wanted.for_s,
            );
            return Err(Refusal::invalid(why));
        }
        if !self.is_place(wanted.scope, &wanted.key) {
            let scope = wanted.scope.as_str();
            return Err(Refusal::not_found(refusal_texts::silence_place_unknown(
                scope,
                &wanted.key,
            )));
        }
        self.check_kinds(&wanted.kinds).map_err(Refusal::invalid)?;
        self.check_hazards(wanted)?;
        match self.casework.silences.full(wanted.scope, &wanted.key) {
            Some(why) => Err(Refusal::exhausted(why)),
            None => Ok(()),
        }
    }

    fn is_place(&self, scope: Scope, key: &str) -> bool {
        let device = || {
            self.rows.get("device", key.as_bytes()).is_some()
                || self.features.find(EntityKind::Device, key).is_some()
        };
        match scope {
            Scope::Device => device(),
            Scope::Gateway => self.watchers.knows_gateway(key) || device(),
            Scope::Dwelling | Scope::Building => {
                self.rows.get(scope.as_str(), key.as_bytes()).is_some()
            }
        }
    }

    pub fn end_silence_early(
        &mut self,
        at: At,
        id: &str,
        (actor, reason): (&str, &str),
    ) -> Result<PlaceSilence, Refusal> {
        if actor.is_empty() || actor.len() > NAME_BYTES_MAX || reason.len() > REASON_BYTES_MAX {
            let said = format!("say who ends it: actor has 1 to {NAME_BYTES_MAX} bytes");
            return Err(Refusal::invalid(said));
        }
        let Some(silence) = self.casework.silences.get(id).cloned() else {
            let said = format!("no silence {id:?} is on: `hearth alert silences` lists them");
            return Err(Refusal::not_found(said));
        };
        self.end_place_silence(at, id, "lifted", Actor { name: actor, role: "" }, reason);
        Ok(silence)
    }

    /// Silences whose time has come; called with the other timers.
    pub fn end_silences(&mut self, at: At) {
        while let Some((due_us, id)) = self.casework.silences.take_due(self.clock_us) {
            let Some(silence) = self.casework.silences.get(&id).cloned() else { continue };
            if due_us < silence.until_us {
                let words = (MACHINE.name, "hazards are told again");
                self.write_silence(at, &id, "hazards", words);
                self.settle_silenced(at, &silence, true);
            } else {
                self.end_place_silence(at, &id, "ended", MACHINE, "its time is over");
            }
        }
    }

    fn end_place_silence(&mut self, at: At, id: &str, what: &str, actor: Actor<'_>, reason: &str) {
        self.write_silence(at, id, what, (actor.name, reason));
        if let Some(silence) = self.casework.silences.take(id) {
            self.settle_silenced(at, &silence, false);
            let pause_us = i64::from(self.maintenance.hazard_pause_s) * 1_000_000;
            let times = (self.clock_us - pause_us, self.clock_us);
            self.casework.silences.remember(silence, times);
        }
    }

    /// What was recorded under a silence: told where it goes on and another silence does not hold,
    /// closed where it is over or was the test.
    fn settle_silenced(&mut self, at: At, silence: &PlaceSilence, only_hazards: bool) {
        let id = &silence.silence_id;
        let cases: Vec<Alert> = self.alerts.explained_by(id).cloned().collect();
        for mut alert in cases {
            let (hazard, is_by_rule) = (Hazard::of(&alert), alert.model == RULES);
            if only_hazards && !self.is_hazard(hazard, is_by_rule) {
                continue;
            }
            let other = self.silence_over((hazard, is_by_rule), alert.place(), &alert.devices);
            if let Some(other) = other {
                let why = messages::case_still_in_silence(&other);
                alert.suppressed_by = other;
                let said = self.said(at, &alert, MACHINE, why);
                alert.note(said);
                self.keep_alert(alert);
            } else if !matches!(alert.work, Work::New | Work::L1Notified)
                || self.needs_person(&alert, silence.wanted.mode)
            {
                self.lift(at, &alert.alert_id, Hazard::of(&alert));
            } else if silence.wanted.mode == SilenceMode::Test {
                self.close_silenced(at, alert, "test", messages::closed_as_test(id));
            } else if alert.condition == Condition::Cleared {
                let was_no_danger =
                    !self.old_rules.silences_any_danger && self.watchers.is_stillness(&alert.kind);
                let how = if was_no_danger { "false_alarm" } else { "handled" };
                self.close_silenced(at, alert, how, messages::closed_with_silence(id));
            } else {
                self.lift(at, &alert.alert_id, Hazard::of(&alert));
            }
        }
    }

    /// Whether a case is a danger that its silence does not explain, so that only a person may close it.
    fn needs_person(&self, alert: &Alert, mode: SilenceMode) -> bool {
        let is_cleared = alert.condition == Condition::Cleared;
        let is_explained = match mode {
            // A press or a single fall has no end that a device would report.
            SilenceMode::Test => {
                let lies = || alert.devices.iter().any(|it| self.watchers.reports_fall(it));
                is_cleared || alert.kind == "sos" || (alert.kind == "fall" && !lies())
            }
            SilenceMode::Maintenance => is_cleared && self.watchers.is_stillness(&alert.kind),
        };
        !self.old_rules.silences_any_danger
            && self.is_hazard(Hazard::of(alert), alert.model == RULES)
            && !is_explained
    }

    fn close_silenced(&mut self, at: At, mut alert: Alert, how: &str, why: Text) {
        let from = alert.work;
        alert.work = Work::Closed;
        alert.closed_us = self.clock_us;
        alert.due_us = 0;
        how.clone_into(&mut alert.closed_as);
        how.clone_into(&mut alert.outcome);
        let said = self.said(at, &alert, MACHINE, why);
        alert.note(Transition { from: from.as_str().to_owned(), ..said });
        self.keep_alert(alert);
    }

    /// The silence that holds over an alert of a kind at a place that rests on the word of these
    /// devices. One device that is not silenced is enough to be heard.
    pub fn silence_over(
        &self,
        (hazard, is_by_rule): (Hazard<'_>, bool),
        place: &str,
        devices: &[String],
    ) -> Option<String> {
        let silences = &self.casework.silences;
        if silences.is_empty() {
            return None;
        }
        let (kind, is_hazard) = (hazard.kind, self.is_hazard(hazard, is_by_rule));
        let may_be_named =
            self.watchers.is_stillness(kind) && !self.hazard_kinds().any(|it| it == kind);
        let over = |scope, key: &str| {
            let found = silences.at(scope, key).find(|it| {
                let is_named = may_be_named && !it.wanted.kinds.is_empty();
                it.holds(kind, is_hazard && !is_named, self.clock_us)
            });
            found.map(|found| found.silence_id.clone())
        };
        let registers = self.directory();
        let building = registers.text("dwelling", place, "building_id");
        let group = match place.split_once(':') {
            Some(("gateway", key)) => over(Scope::Gateway, key),
            Some(("building", key)) => over(Scope::Building, key),
            _ => None,
        };
        let whole = over(Scope::Dwelling, place)
            .or_else(|| building.and_then(|building| over(Scope::Building, &building)))
            .or(group);
        if whole.is_some() {
            return whole;
        }
        let heard_by = |device: &str| {
            let slot = self.features.find(EntityKind::Device, device)?;
            over(Scope::Gateway, self.watchers.gateway_of(slot as u32)?)
        };
        if devices.is_empty() {
            // Silence of a home whose gateway is worked on says nothing.
            return self.homes().devices_of_dwelling(place).find_map(heard_by);
        }
        let of_device = |device: &String| {
            over(Scope::Device, device)
                .or_else(|| over(Scope::Gateway, device))
                .or_else(|| heard_by(device))
        };
        let all: Option<Vec<String>> = devices.iter().map(of_device).collect();
        all?.into_iter().next()
    }

    /// One more case that nobody is told of.
    pub fn count_in_silence(&mut self, id: &str) {
        if let Some(silence) = self.casework.silences.change(id) {
            silence.cases += 1;
        }
    }

    fn write_silence(&mut self, at: At, id: &str, what: &str, (actor, why): (&str, &str)) {
        let now_us = self.clock_us;
        let Some(silence) = self.casework.silences.change(id) else { return };
        silence.lines += 1;
        let row = vec![
            Cell::text(id),
            Cell::Int(i64::from(silence.lines)),
            Cell::text(what),
            Cell::text(silence.wanted.scope.as_str()),
            Cell::text(&silence.wanted.key),
            Cell::Texts(silence.wanted.kinds.clone()),
            Cell::text(silence.wanted.mode.as_str()),
            Cell::text(actor),
            Cell::text(why),
            Cell::Time(silence.from_us),
            Cell::Time(silence.until_us),
            if silence.hazards_until_us > 0 {
                Cell::Time(silence.hazards_until_us)
            } else {
                Cell::Null
            },
            Cell::Int(i64::from(silence.cases)),
            Cell::Time(now_us),
            Cell::Int(at.index as i64),
        ];
        self.changes.append("silence", row);
    }
}
