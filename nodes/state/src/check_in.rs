//! Connects check-ins and new alarms to the events, samples and registers that cases do not know.

use crate::migrate::old;
use crate::{State, attribution, pauses};
use cases::{Answer, Answered, RULES, Report, Uncertain, check_in};
use schema::calendar::MINUTE_US;
use schema::table::{Cell, encode_row};
use schema::{At, EventRef, Kind, Refusal, fixed, marks};
use serde::{Deserialize, Serialize};

/// The attribute by which any event of a device answers: `well` or `help`.
const ANSWER: &str = "check_in";
const BY_DEVICE: &str = "device";
/// The samples that are kept around a fall.
const BEFORE_US: i64 = MINUTE_US;
const AFTER_US: i64 = 2 * MINUTE_US;
const SAMPLES_PER_ROW: usize = 4_096;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum CheckInStep {
    /// Every report is recorded that can be. The answer is the last refusal, if there is one.
    Report(Vec<Report>),
    /// Counts a call to the number that has this keyed hash.
    ReserveCall { number: String },
    /// Changes the fields of a resident's row of `rescue_note` that are given.
    SetRescueNote { resident: String, texts: [Option<String>; 3], check_in: Option<bool> },
    /// Takes back a [`Self::ReserveCall`]. Version 1.1 cannot read it.
    ReleaseCall { number: String },
}

pub(crate) fn apply(state: &mut State, at: At, step: CheckInStep) -> Result<(), Refusal> {
    match step {
        CheckInStep::Report(reports) => state.write_cases(|cases| {
            let mut outcome = Ok(());
            for report in &reports {
                outcome = cases::record_report(cases, at, report).and(outcome);
            }
            outcome
        }),
        CheckInStep::ReserveCall { number } => {
            state.write_cases(|it| check_in::reserve_call(it, number))
        }
        CheckInStep::ReleaseCall { number } => {
            state.write_cases(|it| check_in::release_call(it, &number));
            Ok(())
        }
        CheckInStep::SetRescueNote { resident, texts, check_in } => {
            set_rescue_note(state, at, &resident, texts, check_in)
        }
    }
}

fn set_rescue_note(
    state: &mut State,
    at: At,
    resident: &str,
    texts: [Option<String>; 3],
    check_in: Option<bool>,
) -> Result<(), Refusal> {
    if !state.rows().has("resident", resident.as_bytes()) {
        return Err(Refusal::not_found(schema::text::shared::resident_not_found(resident)));
    }
    if state.is_restricted(resident) {
        return Err(Refusal::precondition("this person's data may only be stored"));
    }
    let texts =
        texts.map(|it| it.map(|text| if text.is_empty() { Cell::Null } else { Cell::Text(text) }));
    let given = [Some(Cell::text(resident))].into_iter().chain(texts);
    let given = given.chain([check_in.map(Cell::Bool), None, Some(Cell::Time(at.time_us))]);
    let mut stored =
        state.rows().get("rescue_note", resident.as_bytes()).unwrap_or_default().into_iter();
    let row: Vec<Cell> = given.map(|new| new.or(stored.next()).unwrap_or(Cell::Null)).collect();
    let row = encode_row(&row).map_err(|error| Refusal::invalid(error.to_string()))?;
    state.write_registers(at, |it| it.upsert_rows("rescue_note", &[row])).map(drop)
}

/// Called before each entry's commands.
pub(crate) fn before_entry(state: &mut State, at: At) {
    for raise in state.write_cases(|cases| check_in::expire_check_ins(cases, at.time_us)) {
        pauses::raise_finding(state, at, raise);
    }
}

/// A live event that the rules have just seen.
pub(crate) struct Seen<'a> {
    pub(crate) event: &'a EventRef<'a>,
    pub(crate) kind: Kind,
    pub(crate) at_us: i64,
    /// It neither repeats the device's last state nor is a self-test.
    pub(crate) is_news: bool,
    /// How many changes of cases the entry had before it.
    pub(crate) changed_before: usize,
}

impl Seen<'_> {
    fn is_press(&self) -> bool {
        self.is_news
            && matches!(self.kind, Kind::Sos | Kind::Help | Kind::Fall)
            && self.event.value > 0.0
    }

    /// A status report with "no fall" in it is nobody's answer.
    fn is_cancel(&self) -> bool {
        self.kind == Kind::Fall && self.event.value == 0.0 && !self.event.has(marks::STATE)
    }

    fn answer(&self) -> Option<Answer> {
        self.event.attribute(ANSWER).and_then(Answer::parse)
    }

    fn answered(&self, answer: Answer) -> Answered {
        Answered { answer, person: self.event.device_id.to_owned(), via: BY_DEVICE.to_owned() }
    }
}

#[inline]
pub(crate) fn see(state: &mut State, at: At, seen: &Seen<'_>) {
    if old::NO_CHECK_INS.applies(state.level) {
        return;
    }
    if seen.is_press() {
        ring_again(state, at, seen);
    } else if seen.is_cancel() {
        cancel_fall(state, at, seen);
    }
    if !state.cases.casework.check_ins.is_empty() {
        answer_or_move(state, at, seen);
    }
}

/// Whether an event answers "help" from a device that no check-in has asked. That counts as a press of a help button.
#[inline]
pub(crate) fn is_unasked_call(state: &State, seen: &Seen<'_>) -> bool {
    seen.answer() == Some(Answer::Help)
        && !seen.is_press()
        && !old::UNCHECKED_ANSWERS.applies(state.level)
        && state.cases.casework.check_ins.at(seen.event.device_id).is_empty()
}

#[cold]
fn ring_again(state: &mut State, at: At, seen: &Seen<'_>) {
    let changed = state.changes.cases.iter().skip(seen.changed_before);
    let mut ids: Vec<String> =
        changed.filter_map(|row| row.first()?.as_text()).map(str::to_owned).collect();
    ids.dedup();
    for id in ids {
        state.write_cases(|cases| {
            cases::note_new_alarm(cases, at, &id, seen.kind.as_str(), seen.at_us);
        });
    }
}

/// The wearer's cancel answers a model's fall, whether or not they were asked.
#[cold]
fn cancel_fall(state: &mut State, at: At, seen: &Seen<'_>) {
    let device = seen.event.device_id;
    let filing = attribution::filing_of_body(state, device, "fall");
    let case = state.cases.alerts.open_for("fall", filing.subject()).filter(|it| {
        it.model != RULES && it.devices.iter().any(|it| it == device) && seen.at_us >= it.event_us
    });
    if let Some(id) = case.map(|it| it.alert_id.clone()) {
        // Refused for a case that is older than a day.
        drop(
            state.write_cases(|cases| {
                check_in::answer(cases, at, &id, &seen.answered(Answer::Well))
            }),
        );
    }
}

fn answer_or_move(state: &mut State, at: At, seen: &Seen<'_>) {
    let Seen { event, kind, at_us, .. } = *seen;
    let answer = seen.answer();
    let conditions = &state.monitor.conditions;
    let is_muted = || {
        let slot = state.directory().slot_of(event.device_id);
        !old::UNCHECKED_ANSWERS.applies(state.level)
            && slot.is_some_and(|it| rules::is_muted(conditions, it, kind))
    };
    let is_movement = seen.is_news
        && !rules::is_undated(event)
        && rules::is_movement(conditions, kind, fixed::to_micros(event.value).unwrap_or_default())
        && !is_muted()
        && (matches!(kind, Kind::Motion | Kind::Steps | Kind::Door | Kind::Contact)
            || conditions.plan().is_movement(kind));
    if answer.is_none() && !is_movement && !seen.is_press() {
        return;
    }
    let (check_ins, device) = (&state.cases.casework.check_ins, event.device_id);
    let dwelling = state.homes().dwelling_of_device(device).map(str::to_owned);
    let of_home = dwelling.as_ref().map_or(&[][..], |it| check_ins.at(it));
    let asked = check_ins.at(device).to_vec();
    let mut all = [asked.as_slice(), of_home].concat();
    all.sort();
    all.dedup();
    // An answer is to what the device is asking now, or else to what it asked last.
    let is_asking =
        |id: &&String| state.cases.alerts.get(id).is_some_and(cases::Alert::is_checking_in);
    let mut answered: Vec<&String> = asked.iter().filter(is_asking).collect();
    let is_call = seen.is_press() && kind != Kind::Fall;
    if answered.is_empty() && answer.is_some() {
        answered.extend(asked.last());
    }
    let movement = check_in::Movement { device, kind, value: event.value, at_us };
    state.write_cases(|cases| {
        if let Some(dwelling) = dwelling.filter(|_| is_movement) {
            check_in::cancel_postponed(cases, &dwelling, movement);
        }
        if let Some(answer) = if is_call { Some(Answer::Help) } else { answer } {
            for id in answered {
                // Refused for a case that is gone.
                drop(check_in::answer(cases, at, id, &seen.answered(answer)));
            }
        }
        for id in &all {
            if seen.is_press() {
                check_in::overtake_check_in(cases, at, id);
            } else if is_movement {
                check_in::moved(cases, at, id, movement);
            }
        }
    });
}

/// Copies the samples around each fall that is asked about, before they leave the memory.
pub(crate) fn after_entry(state: &mut State, at: At) {
    if state.cases.casework.check_ins.is_empty() {
        return;
    }
    let changed = state.changes.cases.iter().filter_map(|row| row.first()?.as_text());
    for id in changed.map(str::to_owned).collect::<Vec<_>>() {
        keep_samples(state, at, &id);
    }
}

fn keep_samples(state: &mut State, at: At, id: &str) -> Option<()> {
    let State { cases, features, changes, .. } = state;
    let check_in =
        cases.casework.check_ins.get_mut(id).filter(|it| it.finding == Uncertain::Fall)?;
    let case = cases.alerts.get(id)?;
    let device = case.devices.first()?;
    let stream = features.sample_stream(device)?;
    let (from_us, to_us) = if let Some(span) = check_in.samples_us {
        span
    } else {
        // The case has the time of receipt where the device's clock is wrong.
        let is_on_time = stream.continues(case.event_us - BEFORE_US, BEFORE_US);
        let fall_us = if is_on_time { case.event_us } else { stream.newest_us()? };
        (fall_us - BEFORE_US, fall_us + AFTER_US)
    };
    let samples = if from_us <= to_us { stream.between(from_us, to_us) } else { Vec::new() };
    let next_us = samples.last().map_or(from_us, |(at_us, _)| at_us + 1);
    check_in.samples_us =
        Some((if check_in.result.is_some() { to_us + 1 } else { next_us }, to_us));
    for samples in samples.chunks(SAMPLES_PER_ROW) {
        let first_us = samples.first()?.0;
        let axis = |axis: usize| {
            let micros = samples.iter().map(|(_, it)| fixed::to_micros(f64::from(it[axis])));
            Cell::Ints(micros.map(Option::unwrap_or_default).collect())
        };
        let text = |value: &str| if value.is_empty() { Cell::Null } else { Cell::text(value) };
        let row = [
            Cell::text(id),
            Cell::text(device),
            Cell::Time(first_us),
            text(&case.resident_key),
            text(&case.dwelling_id),
            Cell::Ints(samples.iter().map(|(at_us, _)| at_us - first_us).collect()),
            axis(0),
            axis(1),
            axis(2),
            Cell::Time(at.time_us),
            Cell::Int(at.index as i64),
        ];
        changes.append("check_in_sample", row);
    }
    Some(())
}
