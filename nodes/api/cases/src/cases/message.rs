//! The state's words into protocol messages and back.

use access::{Caller, Right};
use authorization::caller::is_technician;
use people_api::people::places::home;
use proto::hearth;
use replica::occupants::{self, Whereabouts};
use schema::calendar::DAY_US;

/// For so long after its closing, whoever works on cases still reads a case's notes: the next shifts, also over a
/// weekend.
const NOTES_SHOWN_US: i64 = 3 * DAY_US;

/// A technician gets what staff wrote only of the cases about devices.
pub fn alert_message(state: &state::State, caller: &Caller, alert: &cases::Alert) -> hearth::Alert {
    let shown_us = if caller.may(Right::WorkOnCases).is_ok() { NOTES_SHOWN_US } else { 0 };
    let is_restricted =
        !alert.is_open() && (shown_us == 0 || alert.closed_us + shown_us <= state.clock_us());
    let restricted_us = if is_restricted { alert.closed_us + shown_us } else { 0 };
    if !is_technician(state, caller) || state.triage().category(alert) == cases::Category::Upkeep {
        return hearth::Alert { restricted_us, ..whole_message(state, alert) };
    }
    let mut bare = alert.clone();
    bare.history.iter_mut().for_each(|it| it.reason.clear());
    bare.outcome.clear();
    bare.reference.clear();
    let followed_by = alert.followed_by().to_owned();
    let mut message = hearth::Alert { restricted_us, followed_by, ..whole_message(state, &bare) };
    if !authorization::technician::is_their_case(state, alert) {
        message.possible.clear();
    }
    message
}

/// What the outcome asks staff to record, until that is done for one of the people.
fn life_change(state: &state::State, alert: &cases::Alert, people: &cases::People) -> &'static str {
    let count = if people.is_personal { 1 } else { people.keys.len() };
    let keys = || people.keys.iter().take(count);
    let is_dead = |key: &String| !state.population().is_alive(key);
    let is_admitted = |key: &String| {
        let mut absences = state.homes().absences_of(key).into_iter();
        // An earlier stay is that of a housemate, if there is one.
        absences.any(|it| {
            it.text("reason") == "hospital"
                && (it.from_us >= alert.opened_us || (count == 1 && it.covers(state.clock_us())))
        })
    };
    match alert.outcome.as_str() {
        "taken_to_hospital" if !keys().any(|it| is_admitted(it) || is_dead(it)) => "hospital",
        "found_dead" if !keys().any(is_dead) => "death",
        _ => "",
    }
}

fn occupant_message(state: &state::State, alert: &cases::Alert, key: &str) -> hearth::Occupant {
    let whereabouts = Whereabouts::of(state, key, &alert.dwelling_id);
    hearth::Occupant {
        whereabouts: whereabouts.map_or("", Whereabouts::as_str).to_owned(),
        ..portrait::occupant(&occupants::occupant(state, key), &alert.region)
    }
}

fn whole_message(state: &state::State, alert: &cases::Alert) -> hearth::Alert {
    let people = occupants::people(state, alert);
    let cases::Place { address, building_id, unit, room, floor, rooms } =
        occupants::place(state, alert);
    let today = home(state, &alert.dwelling_id, &alert.region);
    let triage = state.triage();
    hearth::Alert {
        category: triage.category(alert).as_str().to_owned(),
        rank: triage.rank(alert),
        rings: triage.rings(alert),
        is_personal: people.is_personal,
        rooms,
        address,
        occupants: people.keys.iter().map(|key| occupant_message(state, alert, key)).collect(),
        position: state.desk().positions.get(&alert.alert_id).map(position_message),
        occupants_left_out: people.left_out,
        alert_id: alert.alert_id.clone(),
        kind: alert.kind.clone(),
        severity: alert.severity.as_str().to_owned(),
        dwelling_id: alert.dwelling_id.clone(),
        resident_key: alert.resident_key.clone(),
        region: alert.region.clone(),
        condition: alert.condition.as_str().to_owned(),
        work: alert.work.as_str().to_owned(),
        level: alert.level,
        raised_us: alert.raised_us,
        due_us: alert.due_us,
        closed_us: alert.closed_us,
        evidence: alert.evidence.clone(),
        model: alert.model.clone(),
        version: alert.version.clone(),
        decision_id: alert.decision_id.clone(),
        outcome: alert.outcome.clone(),
        life_change: life_change(state, alert, &people).to_owned(),
        log_index: alert.log_index,
        history: alert.history.iter().map(transition_message).collect(),
        history_left_out: alert.transitions.saturating_sub(alert.history.len() as u32),
        turn: alert.turn,
        awaited: cases::awaited(alert.work).to_owned(),
        to_act: alert.to_act(),
        possible: cases::possible(alert).into_iter().map(|each| each.as_str().to_owned()).collect(),
        assignee: alert.assignee.clone(),
        closed_as: alert.closed_as.clone(),
        reference: alert.reference.clone(),
        missed: alert.missed.clone(),
        escalations: alert.escalations,
        reopened: alert.reopened,
        event_us: alert.event_us,
        opened_us: alert.opened_us,
        silent_until_us: alert.silent_until_us,
        merged_into: alert.merged_into.clone(),
        suppressed_by: alert.suppressed_by.clone(),
        doubt: cases::doubt_of(alert).unwrap_or_default().encode(),
        told: alert.told.iter().map(|it| told_message(alert, it)).collect(),
        devices: alert.devices.clone(),
        unanswered_since_us: alert.unanswered_since_us(),
        home: Some(hearth::PersonHome { building_id, unit, room, floor, ..today }),
        calls: alert.history.iter().filter_map(call_message).collect(),
        check_in: state.cases().casework.check_ins.get(&alert.alert_id).map(check_in_message),
        rescue: Vec::new(),
        revision: alert.transitions,
        followed_by: alert.followed_by().to_owned(),
        is_assignee_unknown: false,
        restricted_us: 0,
        hidden: Vec::new(),
    }
}

fn position_message(position: &state::positions::Position) -> hearth::AlarmPosition {
    let state::positions::Position { latitude, longitude, accuracy_m, at_us } = *position;
    hearth::AlarmPosition { latitude, longitude, accuracy_m, at_us }
}

fn check_in_message(check_in: &cases::CheckIn) -> hearth::CheckIn {
    let asking = match check_in.result {
        Some(_) => "",
        None if check_in.is_with_family => "family",
        None => "resident",
    };
    hearth::CheckIn {
        asking: asking.to_owned(),
        asked_us: check_in.asked_us,
        until_us: check_in.until_us,
        result: check_in.result.map_or("", cases::CheckInResult::as_str).to_owned(),
        late_answer: check_in.late_answer.map_or("", cases::Answer::as_str).to_owned(),
    }
}

fn call_message(step: &cases::Transition) -> Option<hearth::CaseCall> {
    let cases::Call { whom, result, note } = cases::Call::of(step)?;
    let (actor, result) = (step.actor.clone(), result.as_str().to_owned());
    Some(hearth::CaseCall { actor, at_us: step.at_us, whom, result, note })
}

fn told_message(alert: &cases::Alert, told: &cases::Told) -> hearth::Told {
    let receipt = cases::Receipt::latest(alert, &told.person);
    hearth::Told {
        receipt: receipt.map_or("", |it| it.status.as_str()).to_owned(),
        person: told.person.clone(),
        role: told.role.clone(),
        level: told.level,
        reached_us: told.reached_us,
        is_barred: told.is_barred,
        attempts: 0,
        error: String::new(),
    }
}

fn transition_message(transition: &cases::Transition) -> hearth::Transition {
    hearth::Transition {
        from: transition.from.clone(),
        to: transition.to.clone(),
        actor: transition.actor.clone(),
        at_us: transition.at_us,
        reason: transition.reason.encode(),
        log_index: transition.log_index,
        actor_role: transition.actor_role.clone(),
        event_us: transition.event_us,
    }
}
