//! Who is asked, when the next stage begins, and how a check-in ends.

use super::{Answered, CheckIn, CheckInResult, Consent, PROMPT, RESIDENT, Uncertain, WITHDRAWN};
use crate::duty::{Duty, Person};
use crate::notices::Telling;
use crate::receipts::{Receipt, ReceiptStatus};
use crate::rows::{text, time};
use crate::{Actor, Alert, Hazard, MACHINE, Notice, RULES, Transition, Work, Writer, messages};
use schema::table::Cell;
use schema::{At, RESIDENT_ONLY, Severity, Text, civil};

/// Residents of one home who are asked, and devices of each.
const ASKED_MAX: usize = 4;
/// How long providers may take to accept a stage's first prompt. It outlasts an election.
const FALL_TAKEN_WITHIN_S: u32 = 15;
const STILLNESS_TAKEN_WITHIN_S: u32 = 60;

/// What is critical never waits, nor does a fall or stillness that a device has reported itself.
pub(crate) fn uncertain(
    cases: &Writer<'_>,
    hazard: Hazard<'_>,
    model: &str,
    devices: &[String],
) -> Option<Uncertain> {
    let is_other_danger = hazard.kind != "inactivity" && crate::triage::is_danger(hazard.kind);
    if hazard.severity == Severity::Critical {
        None
    } else if hazard.kind == "fall" {
        (model != RULES).then_some(Uncertain::Fall)
    } else if cases.watchers.asks_whereabouts(hazard.kind) && !is_other_danger {
        Some(Uncertain::Whereabouts)
    } else {
        let is_reported =
            model == RULES && !devices.is_empty() && !cases.old_rules.has_simple_check_ins;
        (cases.watchers.is_stillness(hazard.kind) && !is_other_danger && !is_reported)
            .then_some(Uncertain::Stillness)
    }
}

/// Somebody who uses the front door at night is awake.
pub(super) fn is_quiet(cases: &Writer<'_>, finding: Uncertain) -> bool {
    let linkage = &cases.casework.linkage;
    let quiet = linkage.check_in.waits(finding).and_then(|it| it.quiet);
    finding != Uncertain::Whereabouts
        && quiet.is_some_and(|span| linkage.is_between(span, cases.clock_us))
}

/// Begins the check-in of a case of which nobody has been notified. False if it is certain, or nobody may be asked.
pub(crate) fn begin_check_in(
    cases: &mut Writer<'_>,
    at: At,
    alert: &mut Alert,
    level: u32,
) -> bool {
    let Some(finding) = uncertain(cases, Hazard::of(alert), &alert.model, &alert.devices) else {
        return false;
    };
    let linkage = std::sync::Arc::clone(&cases.casework.linkage);
    let Some(waits) = linkage.check_in.waits(finding) else { return false };
    let residents = residents_to_ask(cases, alert, finding);
    if is_quiet(cases, finding) || residents.is_empty() || !alert.suppressed_by.is_empty() {
        return false;
    }
    let mut devices: Vec<String> =
        residents.iter().flat_map(|it| devices_to_ask(cases, alert, it)).collect();
    devices.sort();
    devices.dedup();
    let until_us = after_s(cases, waits.resident_s + waits.family_s);
    let has_witnesses = finding == Uncertain::Fall && !cases.old_rules.has_simple_check_ins;
    let check_in = CheckIn {
        finding,
        level,
        asked_us: cases.clock_us,
        until_us,
        is_with_family: false,
        stage_until_us: after_s(cases, waits.resident_s),
        taken_by_us: 0,
        taken: Vec::new(),
        places: devices.iter().cloned().chain([alert.place().to_owned()]).collect(),
        devices,
        result: None,
        late_answer: None,
        again_us: 0,
        samples_us: None,
        witnesses: if has_witnesses {
            super::movement::witnesses(cases, alert)
        } else {
            Vec::new()
        },
    };
    cases.casework.check_ins.add(&alert.alert_id, check_in);
    alert.turn = 0;
    if waits.resident_s > 0 {
        let person = |key| Person { key, role: RESIDENT.to_owned() };
        ask(cases, at, alert, &residents.into_iter().map(person).collect::<Vec<_>>(), 0);
    }
    advance_check_in(cases, at, alert);
    true
}

fn after_s(cases: &Writer<'_>, seconds: u32) -> i64 {
    cases.clock_us + i64::from(seconds) * 1_000_000
}

/// Those who are at home and consent. Only the wearer can answer for a fall.
pub(super) fn residents_to_ask(
    cases: &Writer<'_>,
    alert: &Alert,
    finding: Uncertain,
) -> Vec<String> {
    let mut residents = match finding {
        Uncertain::Fall => vec![alert.resident_key.as_str()],
        Uncertain::Stillness | Uncertain::Whereabouts => cases.residents_of_case(alert),
    };
    let is_presumed = cases.casework.linkage.check_in.consent == Consent::Presumed;
    residents.retain(|key| {
        super::consent_of(cases.rows, key).unwrap_or(is_presumed)
            && cases.rows.has("resident", key.as_bytes())
            && cases.rows.agreed_population().is_none_or(|it| it.is_alive(key))
            && !cases.rows.is_restricted(key)
            && (finding == Uncertain::Fall || !cases.homes().is_away(key, cases.clock_us))
    });
    residents.into_iter().take(ASKED_MAX).map(str::to_owned).collect()
}

/// The watch that saw a fall, or else the resident's and the home's devices that can ask.
pub(crate) fn devices_to_ask(cases: &Writer<'_>, alert: &Alert, resident: &str) -> Vec<String> {
    if alert.kind == "fall" && !alert.devices.is_empty() {
        return alert.devices.iter().take(ASKED_MAX).cloned().collect();
    }
    let (homes, kinds) = (cases.homes(), &cases.casework.linkage.check_in.device_kinds);
    let column = |device: &str, name| cases.rows.text("device", device, name);
    let mut devices = homes.devices_naming(resident);
    devices.extend(
        homes
            .devices_of_dwelling(&alert.dwelling_id)
            .filter(|it| column(it, civil::WEARER).is_none()),
    );
    devices.retain(|it| column(it, "kind").is_some_and(|own| kinds.iter().any(|it| it == own)));
    devices.into_iter().take(ASKED_MAX).map(str::to_owned).collect()
}

/// Sends the prompts of a stage.
fn ask(cases: &mut Writer<'_>, at: At, alert: &mut Alert, people: &[Person], level: u32) {
    let now_us = cases.clock_us;
    let Some(check_in) = cases.casework.check_ins.get_mut(&alert.alert_id) else { return };
    let within_s = match check_in.finding {
        Uncertain::Fall => FALL_TAKEN_WITHIN_S,
        Uncertain::Stillness | Uncertain::Whereabouts => STILLNESS_TAKEN_WITHIN_S,
    };
    check_in.taken_by_us = now_us + i64::from(within_s) * 1_000_000;
    alert.due_us = check_in.until_us;
    for person in people {
        cases.tell_person(
            at,
            alert,
            person,
            level,
            Telling { what: PROMPT, reason: &Text::default() },
        );
    }
    let names = Text::join(people.iter().map(Person::text), ", ");
    let line = cases.said(at, alert, MACHINE, messages::check_in_asked(names));
    alert.note(line);
}

/// Lets a case wait for as long as an answer may still come, and otherwise goes on to the next stage.
pub(crate) fn advance_check_in(cases: &mut Writer<'_>, at: At, alert: &mut Alert) {
    alert.log_index = at.index;
    let Some(check_in) = cases.casework.check_ins.get(&alert.alert_id).cloned() else {
        return ring(cases, at, alert, CheckInResult::Unanswered, None);
    };
    let level = u32::from(check_in.is_with_family);
    let receipts = Receipt::of_round(alert);
    let mut asked = check_in.taken.iter().filter(|(person, channel)| {
        !receipts.iter().any(|it| {
            (&it.person, &it.channel, it.status) == (person, channel, ReceiptStatus::Failed)
        })
    });
    let was_anybody_asked = asked.clone().next().is_some();
    let is_asked = asked
        .any(|(person, _)| alert.told.iter().any(|it| it.person == *person && it.level == level));
    let is_sending = cases
        .casework
        .outbox
        .of_alert(&alert.alert_id)
        .any(|notice| notice.is_prompt() && notice.level == level);
    alert.due_us = match (is_asked, is_sending) {
        (true, _) => check_in.stage_until_us,
        (false, true) => check_in.stage_until_us.min(check_in.taken_by_us),
        (false, false) => 0,
    };
    if alert.due_us > cases.clock_us {
        return;
    }
    let waits = cases.casework.linkage.check_in.waits(check_in.finding);
    let family_until_us = after_s(cases, waits.map_or(0, |it| it.family_s)).min(check_in.until_us);
    let (residents, mut family) =
        (residents_to_ask(cases, alert, check_in.finding), Duty::default());
    if residents.is_empty() {
        // They have died, gone away or refused meanwhile, so staff take over.
        cases
            .casework
            .check_ins
            .get_mut(&alert.alert_id)
            .into_iter()
            .for_each(|it| it.level = it.level.max(2));
        return ring(cases, at, alert, CheckInResult::Overtaken, None);
    }
    if !check_in.is_with_family && family_until_us > cases.clock_us {
        cases.add_relatives(alert, &mut family);
        // A spouse who lives there has been asked as a resident.
        family.people.retain(|it| {
            let theirs = cases.rows.residents_of_relative(&it.key);
            alert.known_as(&it.key).is_none() && theirs.iter().any(|it| residents.contains(it))
        });
    }
    match cases.casework.check_ins.get_mut(&alert.alert_id) {
        Some(next) if !family.people.is_empty() => {
            (next.is_with_family, next.stage_until_us) = (true, family_until_us);
            ask(cases, at, alert, &family.people, 1);
            advance_check_in(cases, at, alert);
        }
        _ if was_anybody_asked => ring(cases, at, alert, CheckInResult::Unanswered, None),
        _ if check_in.level == RESIDENT_ONLY => {
            close_check_in(cases, at, alert, CheckInResult::Unreachable, None);
        }
        _ => ring(cases, at, alert, CheckInResult::Unreachable, None),
    }
}

/// Notes that a provider has taken a prompt.
pub(crate) fn prompt_taken(cases: &mut Writer<'_>, notice: &Notice) {
    if let Some(check_in) = cases.casework.check_ins.get_mut(&notice.alert_id) {
        let channel = notice.route().1.unwrap_or_default();
        check_in.taken.push((notice.person.clone(), channel.to_owned()));
    }
}

/// Ends a check-in with the escalation that the case would have begun with. A family that was asked has had its
/// turn.
pub(crate) fn ring(
    cases: &mut Writer<'_>,
    at: At,
    alert: &mut Alert,
    result: CheckInResult,
    by: Option<&Answered>,
) {
    let check_in = cases.casework.check_ins.get(&alert.alert_id);
    let mut level = check_in.map_or(1, |it| it.level.max(1));
    let has_had_turn = result == CheckInResult::Unanswered
        && alert.told.iter().any(|it| it.level == 1 && it.reached_us > 0);
    end_check_in(cases, at, alert, result, by);
    let kind = alert.kind.clone();
    if result == CheckInResult::Help {
        level = 3;
        cases.take_over(alert, Hazard { kind: &kind, severity: Severity::Critical, level }, "");
    }
    // Response times count from here.
    alert.opened_us = cases.clock_us;
    cases.tell_at_once(
        at,
        alert,
        Hazard { kind: &kind, severity: alert.severity, level },
        "raised",
    );
    if has_had_turn && alert.turn == 1 {
        crate::unreachable::pass_turn(cases, at, alert, messages::family_asked_already());
    }
}

/// Ends a check-in, and its case with it.
pub(super) fn close_check_in(
    cases: &mut Writer<'_>,
    at: At,
    alert: &mut Alert,
    result: CheckInResult,
    by: Option<&Answered>,
) {
    end_check_in(cases, at, alert, result, by);
    let again_us = after_s(cases, cases.casework.linkage.check_in.again_s);
    let check_ins = &mut cases.casework.check_ins;
    // A rule counts a silence anew from the closing by itself.
    if let Some(check_in) = check_ins.get_mut(&alert.alert_id)
        && (check_in.finding, result) == (Uncertain::Stillness, CheckInResult::Well)
        && alert.model != RULES
    {
        check_in.again_us = again_us;
        check_ins.timers.insert((again_us, alert.alert_id.clone()));
    }
    (alert.work, alert.closed_us, alert.due_us) = (Work::Closed, cases.clock_us, 0);
    let closed_as = if result == CheckInResult::Unreachable { WITHDRAWN } else { "false_alarm" };
    closed_as.clone_into(&mut alert.closed_as);
    result.as_str().clone_into(&mut alert.outcome);
    let reason = Text::from(format!("close: [outcome {}]", result.as_str()));
    let actor = Actor { name: by.map_or("", |it| &it.person), role: "" };
    cases.tell_closed(at, alert, actor, &reason);
    let line = cases.said(at, alert, MACHINE, messages::closed_by_check_in());
    alert.note(Transition { from: Work::New.as_str().to_owned(), ..line });
}

/// Ends the check-in of a case that has been taken, merged or suppressed meanwhile.
pub(crate) fn settle_check_in(cases: &mut Writer<'_>, alert: &mut Alert) {
    if alert.turn > 0 || alert.is_checking_in() {
        return;
    }
    if cases.casework.check_ins.get(&alert.alert_id).is_some_and(|it| it.result.is_none()) {
        let at = At { index: alert.log_index, term: 0, time_us: cases.clock_us };
        end_check_in(cases, at, alert, CheckInResult::Overtaken, None);
    }
    alert.turn = u32::from(alert.is_open());
}

fn end_check_in(
    cases: &mut Writer<'_>,
    at: At,
    alert: &mut Alert,
    result: CheckInResult,
    by: Option<&Answered>,
) {
    if let Some(check_in) = cases.casework.check_ins.get_mut(&alert.alert_id) {
        check_in.result = Some(result);
    }
    let prompts = cases.casework.outbox.of_alert(&alert.alert_id).filter(|it| it.is_prompt());
    for id in prompts.map(|it| it.notice_id.clone()).collect::<Vec<_>>() {
        cases.withdraw_notice(at, &id, &messages::notice_check_in_ended());
    }
    write_result(cases, at, alert, result, by, false);
}

/// A line of the history, and a row of `check_in`.
pub(super) fn write_result(
    cases: &mut Writer<'_>,
    at: At,
    alert: &mut Alert,
    result: CheckInResult,
    by: Option<&Answered>,
    is_late: bool,
) {
    let reason = match by {
        Some(by) if is_late => {
            messages::check_in_answered_late(result.as_str(), &by.person, &by.via)
        }
        Some(by) => messages::check_in_answered(result.as_str(), &by.person, &by.via),
        None => messages::check_in_ended(result.as_str()),
    };
    let line = cases.said(at, alert, MACHINE, reason);
    alert.note(line);
    let asked_us = cases.casework.check_ins.get(&alert.alert_id).map_or(0, |it| it.asked_us);
    let row = [
        Cell::text(&alert.alert_id),
        Cell::Int(i64::from(alert.transitions)),
        text(&alert.resident_key),
        text(&alert.dwelling_id),
        Cell::text(&alert.kind),
        text(&alert.model),
        text(&alert.version),
        time(alert.event_us),
        time(asked_us),
        Cell::Time(cases.clock_us),
        Cell::text(result.as_str()),
        Cell::Bool(is_late),
        text(by.map_or("", |it| &it.person)),
        text(by.map_or("", |it| &it.via)),
        Cell::Int(at.index as i64),
    ];
    cases.changes.append("check_in", row);
}
