//! Duplicates: the same hazard at one dwelling is one case, whichever sensor says so and whoever sees it.

use super::graver::Audience;
use super::notices::Telling;
use crate::alert::EVIDENCE_MAX;
use crate::history::with_remarks;
use crate::new_alarm::{note_while_ringing, ring_again};
use crate::raise::{Actor, Hazard, MACHINE, RULES, Raise};
use crate::{
    Alert, Category, CheckInResult, Told, Transition, Work, Writer, messages, refusal_texts,
};
use schema::{At, Condition, Refusal, Text};

/// What comes to an open case from elsewhere.
struct Addition<'a> {
    hazard: Hazard<'a>,
    evidence: &'a [String],
    devices: &'a [String],
    /// The case that it was, and who was told of that; empty for what was none.
    merged: &'a str,
    told: &'a [Told],
}

impl Writer<'_> {
    /// The open case that a hazard of this kind at this place belongs to.
    pub fn open_case(&self, kind: &str, place: &str) -> Option<&Alert> {
        if let Some(open) = self.alerts.open_for(kind, place) {
            return Some(open);
        }
        let closed = self.alerts.closed_last_at(kind, place);
        let first = closed.and_then(|closed| self.taken_in_by(closed));
        // There are no rings: what a case is merged into was open then, and is closed after it.
        let mut merged = std::iter::successors(first, |each| self.taken_in_by(each));
        // Another round in another home was told of that home only.
        let is_told = |into: &&Alert| {
            into.subject() == place || closed.is_some_and(|it| into.opened_us <= it.closed_us)
        };
        let open = merged.find(|into| into.is_open()).filter(is_told);
        open.or_else(|| self.open_of_hazard(kind, place))
    }

    /// The same for a danger that begins anew. A case of another home that its last one was merged into would send
    /// help to the wrong door.
    pub fn open_case_for_new(&self, hazard: Hazard<'_>, place: &str) -> Option<&Alert> {
        let open = self.open_case(hazard.kind, place)?;
        let is_elsewhere = ![open.subject(), open.place()].contains(&place)
            && self.homes().dwelling_of_resident(place) != Some(open.place());
        if is_elsewhere && !self.old_rules.accepts_stale_steps && self.is_hazard(hazard, true) {
            return self.open_of_hazard(hazard.kind, place);
        }
        Some(open)
    }

    /// The case that a closed one was merged into. Once that was closed and is open again it is about what
    /// fired then, and stands for nothing else.
    pub(super) fn taken_in_by(&self, closed: &Alert) -> Option<&Alert> {
        let into = self.alerts.get(&closed.merged_into)?;
        (!began_anew(into, closed.closed_us)).then_some(into)
    }

    /// The open case of this kind at a place, or of another that is the same hazard.
    pub fn open_of_hazard(&self, kind: &str, place: &str) -> Option<&Alert> {
        let others = self.casework.linkage.same_hazard_as(kind);
        [kind].into_iter().chain(others).find_map(|kind| self.alerts.open_for(kind, place))
    }

    /// The case of the same hazard at a place whose work was done a moment ago: it goes on if that returns.
    /// By another name it does so as something graver only: a trace calls nobody out for the leak.
    pub fn closed_of_hazard(&self, raise: &Raise) -> Option<&Alert> {
        let (kind, place) = (raise.kind.as_str(), raise.subject());
        let linkage = &self.casework.linkage;
        let since_us = self.clock_us - i64::from(linkage.reopen_within_s) * 1_000_000;
        let kinds = [kind].into_iter().chain(linkage.same_hazard_as(kind));
        let closed = kinds.filter_map(|kind| self.alerts.closed_last_at(kind, place));
        // Nobody has worked on a case that ended during its check-in, so the next finding is a case of its own.
        let is_done =
            |it: &&Alert| it.turn > 0 && matches!(it.closed_as.as_str(), "handled" | "false_alarm");
        // After a move or a handover, the old case would send help to the wrong door or person.
        let is_same = |it: &&Alert| {
            let names_nobody = ["", crate::EVERYBODY].contains(&raise.resident.as_str());
            it.dwelling_id == raise.dwelling
                && (names_nobody
                    || ["", raise.resident.as_str()].contains(&it.resident_key.as_str()))
        };
        closed
            .filter(|it| is_done(it) && it.closed_us > since_us)
            .filter(|it| self.old_rules.ignores_delivery || is_same(it))
            .filter(|it| it.kind == kind || raise.severity <= it.severity)
            .max_by_key(|closed| closed.closed_us)
    }

    /// The same hazard again, by another sensor or rule.
    pub fn add_to_case(&mut self, at: At, alert_id: &str, raise: &Raise) {
        let Some(mut alert) = self.alerts.get(alert_id).cloned() else { return };
        let addition = Addition {
            hazard: Hazard { kind: &raise.kind, severity: raise.severity, level: raise.level },
            evidence: &raise.evidence,
            devices: &raise.devices,
            merged: "",
            told: &[],
        };
        let has_spread = !self.old_rules.accepts_stale_steps
            && raise.model == RULES
            && alert.lacks_any(&raise.devices);
        if (has_spread || alert.is_renewed_by(raise))
            && self.is_hazard(addition.hazard, raise.model == RULES)
        {
            // Of another kind of hazard people hear below.
            let notifies = raise.kind == alert.kind || raise.severity >= alert.severity;
            let Raise { kind, event_us, .. } = raise;
            // A graver hazard gets a line of its own below.
            if !ring_again(self, at, &mut alert, (kind, *event_us), notifies)
                && raise.severity >= alert.severity
            {
                note_while_ringing(self, at, &mut alert, kind, *event_us);
            }
        }
        alert.condition = Condition::Firing;
        let is_news = alert.kind != raise.kind && alert.evidence.len() < EVIDENCE_MAX;
        let is_worse = raise.severity < alert.severity || raise.level > alert.level;
        let keeps_asking = alert.is_checking_in()
            && crate::check_in::uncertain(self, addition.hazard, &raise.model, &raise.devices)
                .is_some();
        if keeps_asking {
            self.casework.check_ins.confirm(alert_id, raise.level);
            self.take_over(&mut alert, addition.hazard, "");
        }
        if keeps_asking || (!is_news && !is_worse) {
            alert.add_evidence(raise.evidence.iter().cloned());
            alert.add_devices(&raise.devices);
            alert.log_index = at.index;
            return self.keep_alert(alert);
        }
        let reason = messages::finding_added(&raise.kind, &raise.reason);
        self.absorb(at, &mut alert, &addition, (MACHINE, &reason));
        self.keep_alert(alert);
    }

    /// What a rule has told of a whole home, a model finds of one who lives there: a line in that case, once
    /// for each of them, and nobody is told again.
    pub fn add_finding(
        &mut self,
        at: At,
        alert_id: &str,
        model: &str,
        (resident, reason): (&str, &Text),
    ) {
        let about = format!("found of {resident}: ");
        let is_said =
            |line: &Transition| line.actor == model && line.is("finding_about", resident, &about);
        let open = self.alerts.get(alert_id).filter(|open| !open.history.iter().any(is_said));
        let Some(mut alert) = open.cloned() else { return };
        let by = Actor { name: model, role: MACHINE.role };
        let line = self.said(at, &alert, by, messages::finding_about(resident, reason));
        alert.note(line);
        self.keep_alert(alert);
    }

    /// Evidence and urgency of what was added; whom it makes a difference to is told.
    fn absorb(
        &mut self,
        at: At,
        alert: &mut Alert,
        addition: &Addition<'_>,
        (actor, reason): (Actor<'_>, &Text),
    ) {
        if alert.is_checking_in() {
            crate::check_in::ring(self, at, alert, CheckInResult::Overtaken, None);
        }
        alert.add_evidence(addition.evidence.iter().cloned());
        alert.add_devices(addition.devices);
        let (before, before_us) = (alert.kind.clone(), alert.due_us);
        let graver = self.take_over(alert, addition.hazard, addition.merged);
        if graver.is_some() {
            // The graver deadlines count from now, unless the old ones come sooner.
            self.set_due(alert);
            if before_us > 0 {
                alert.due_us = alert.due_us.min(before_us);
            }
        }
        let Hazard { kind, level, .. } = addition.hazard;
        let linkage = std::sync::Arc::clone(&self.casework.linkage);
        let wanted = linkage.told_at_once(kind, alert.severity, level, self.clock_us);
        let mut remarks = Vec::from_iter(graver);
        if alert.suppressed_by.is_empty() {
            let audience = Audience {
                wanted: &wanted,
                is_renamed: alert.kind != before,
                informed: addition.told,
                actor: actor.name,
            };
            let telling = Telling { what: "raised", reason };
            remarks.extend(self.tell_of_addition(at, alert, audience, telling));
        }
        let line = self.said(at, alert, actor, with_remarks(reason.clone(), remarks));
        alert.note(line);
        alert.log_index = at.index;
    }

    /// Closes an open case as a duplicate of another open one. `merged` has not been kept yet.
    pub fn merge(
        &mut self,
        at: At,
        merged: &mut Alert,
        into: &str,
        (actor, note): (Actor<'_>, &str),
    ) -> Result<(), Refusal> {
        if into == merged.alert_id {
            return Err(Refusal::precondition(refusal_texts::merge_into_self()));
        }
        let Some(mut target) = self.alerts.get(into).cloned() else {
            return Err(Refusal::not_found(refusal_texts::merge_target_unknown(into)));
        };
        if !target.is_open() {
            return Err(Refusal::precondition(refusal_texts::merge_into_closed(into)));
        }
        if crate::drill::is_drill(&target) != crate::drill::is_drill(merged) {
            return Err(Refusal::precondition(refusal_texts::merge_with_drill()));
        }
        if self.triage().is_some_and(|triage| {
            (triage.category(merged), triage.category(&target))
                == (Category::Danger, Category::Upkeep)
        }) {
            return Err(Refusal::precondition(refusal_texts::merge_into_upkeep(into)));
        }
        let note = Some(Text::from(note.trim_end_matches([' ', ';']))).filter(|it| !it.is_empty());
        let reason = with_remarks(messages::duplicate_merged(&merged.alert_id), note.clone());
        let addition = Addition {
            hazard: Hazard::of(merged),
            evidence: &merged.evidence[usize::from(merged.model == RULES && merged.is_of_one())..],
            devices: &merged.devices,
            merged: &merged.alert_id,
            told: &merged.told,
        };
        self.absorb(at, &mut target, &addition, (actor, &reason));
        if target.subject() == merged.subject() {
            let is_new = |kind: &&String| **kind != target.kind && !target.once.contains(kind);
            let once: Vec<String> = merged.once.iter().filter(is_new).cloned().collect();
            target.once.extend(once);
        }
        self.keep_alert(target);
        if merged.suppressed_by.is_empty() {
            // People know of it and go on: what explains the other case does not explain this one.
            self.lift(at, into, Hazard::of(merged));
        }
        // What an outage explained is explained by the case that takes its place.
        let explained: Vec<Alert> = self.alerts.explained_by(&merged.alert_id).cloned().collect();
        for mut alert in explained {
            into.clone_into(&mut alert.suppressed_by);
            alert.log_index = at.index;
            self.keep_alert(alert);
        }
        self.close_as_duplicate(at, merged, into, (actor, note));
        Ok(())
    }

    /// `merged` has not been kept yet.
    fn close_as_duplicate(
        &mut self,
        at: At,
        merged: &mut Alert,
        into: &str,
        (actor, note): (Actor<'_>, Option<Text>),
    ) {
        let from = merged.work;
        merged.work = Work::Closed;
        merged.closed_us = self.clock_us;
        merged.due_us = 0;
        merged.silent_until_us = 0;
        "duplicate".clone_into(&mut merged.closed_as);
        "duplicate".clone_into(&mut merged.outcome);
        into.clone_into(&mut merged.merged_into);
        let reason = with_remarks(messages::case_merged_into(into), note);
        let step =
            Transition { from: from.as_str().to_owned(), ..self.said(at, merged, actor, reason) };
        merged.note(step);
        self.withdraw_notices(at, &merged.alert_id, &messages::notice_case_merged());
    }

    /// The case of an outage is closed: what it explained and is over goes with it, what still fires
    /// is told now.
    pub fn settle_suppressed(&mut self, at: At, parent_id: &str) {
        let explained: Vec<Alert> = self.alerts.explained_by(parent_id).cloned().collect();
        for mut alert in explained {
            if alert.condition == Condition::Cleared {
                let note = Some(messages::over_with_outage());
                self.close_as_duplicate(at, &mut alert, parent_id, (MACHINE, note));
                self.keep_alert(alert);
            } else {
                self.lift(at, &alert.alert_id, Hazard::of(&alert));
            }
        }
    }
}

/// Whether a case was closed after this time and opened again. Another round after feedback is none of
/// that, nor is the end of a silence.
fn began_anew(alert: &Alert, since_us: i64) -> bool {
    let is_later = |step: &Transition| step.at_us > since_us;
    let is_opening = |step: &Transition| step.from == "closed" && step.to != "closed";
    // Lines that are not kept any more may have said so: better told twice than not at all.
    let is_forgotten = alert.history.first().is_none_or(is_later);
    alert.opened_us > since_us
        && (is_forgotten || alert.history.iter().any(|step| is_later(step) && is_opening(step)))
}
