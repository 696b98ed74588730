//! The check-in, which is the first stage of an escalation: of an uncertain finding the resident is asked, then the
//! family, and only then does the case ring. Meanwhile the case is `new`, and the turn is with level 0.

mod answers;
mod movement;
mod policy;
mod prompts;
mod stages;

pub use answers::{Answer, Answered, answer, overtake_check_in};
pub use movement::{Movement, came_home, cancel_postponed, moved};
pub use policy::{CallLimit, CheckInPolicy, Consent, Waits};
pub(crate) use prompts::prompt;
pub(crate) use stages::{
    advance_check_in, begin_check_in, devices_to_ask, prompt_taken, ring, settle_check_in,
    uncertain,
};

use crate::{Alert, Raise, Writer, messages};
use imbl::{OrdMap, OrdSet, Vector};
use registers::Rows;
use schema::calendar::DAY_US;
use schema::table::Cell;
use schema::{RESIDENT_ONLY, Refusal, civil, words};
use serde::{Deserialize, Serialize};

/// What a notice says that asks.
pub const PROMPT: &str = "check_in";
/// What the resident is to their own case.
pub const RESIDENT: &str = "resident";
/// For so long a check-in is remembered, and can be answered.
pub const REMEMBERED_US: i64 = DAY_US;
/// How a case is closed that was only to ask, if no prompt has reached anybody.
pub const WITHDRAWN: &str = "withdrawn";
/// Postponed prompts that one log entry sends.
const POSTPONED_AT_ONCE: usize = 256;
/// Calls that are remembered for the limits. No more are placed.
const CALLS_MAX: usize = 200_000;

words! { Uncertain { Fall "fall", Stillness "stillness", Whereabouts "whereabouts" } }

words! { CheckInResult {
    Well "well", Help "help", Moved "moved", Unanswered "unanswered", Unreachable "unreachable",
    Overtaken "overtaken",
} }

/// The check-in of one case. A case has no second one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckIn {
    pub finding: Uncertain,
    /// The level that the finding wants notified once the case rings, or [`RESIDENT_ONLY`].
    level: u32,
    pub asked_us: i64,
    /// The case rings then at the latest.
    pub until_us: i64,
    pub is_with_family: bool,
    stage_until_us: i64,
    /// The stage ends then, unless a provider has taken one of its prompts.
    taken_by_us: i64,
    /// The person and the channel of each prompt that a provider has taken.
    taken: Vec<(String, String)>,
    /// The devices that were asked.
    pub devices: Vec<String>,
    /// The home and the devices whose events concern it.
    places: Vec<String>,
    pub result: Option<CheckInResult>,
    pub late_answer: Option<Answer>,
    /// When a model's finding of stillness is raised again, unless somebody moves; 0 for never.
    again_us: i64,
    /// The span of samples, on the device's clock, that is still to be kept.
    pub samples_us: Option<(i64, i64)>,
    /// The devices whose next report may still be of the fall itself.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    witnesses: Vec<String>,
}

/// The check-ins of the last day, and the calls that count against the limits.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct CheckIns {
    by_case: OrdMap<String, CheckIn>,
    by_place: OrdMap<String, Vec<String>>,
    /// When each is forgotten, and when its finding is raised again.
    timers: OrdSet<(i64, String)>,
    /// The time of each call and a keyed hash of its number, the oldest first.
    calls: Vector<(i64, String)>,
    /// By dwelling: the findings whose prompts wait for the end of the quiet hours.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    postponed: OrdMap<String, Raise>,
}

impl CheckIns {
    pub fn is_empty(&self) -> bool {
        self.by_case.is_empty() && self.postponed.is_empty()
    }

    /// A finding that opens a case in any event has joined one that was only to ask.
    pub fn confirm(&mut self, alert_id: &str, level: u32) {
        if let Some(check_in) = self.get_mut(alert_id).filter(|it| it.level == RESIDENT_ONLY) {
            check_in.level = level;
        }
    }

    pub fn get(&self, alert_id: &str) -> Option<&CheckIn> {
        self.by_case.get(alert_id)
    }

    pub fn get_mut(&mut self, alert_id: &str) -> Option<&mut CheckIn> {
        self.by_case.get_mut(alert_id)
    }

    /// The cases whose check-ins concern a home or a device, the oldest first.
    pub fn at(&self, place: &str) -> &[String] {
        self.by_place.get(place).map_or(&[], Vec::as_slice)
    }

    fn add(&mut self, alert_id: &str, check_in: CheckIn) {
        for place in &check_in.places {
            self.by_place.entry(place.clone()).or_default().push(alert_id.to_owned());
        }
        self.timers.insert((check_in.asked_us + REMEMBERED_US, alert_id.to_owned()));
        self.by_case.insert(alert_id.to_owned(), check_in);
    }

    fn remove(&mut self, alert_id: &str) {
        let Some(check_in) = self.by_case.remove(alert_id) else { return };
        for place in &check_in.places {
            let mut others = self.by_place.remove(place).unwrap_or_default();
            others.retain(|id| id != alert_id);
            self.by_place.extend((!others.is_empty()).then(|| (place.clone(), others)));
        }
    }

    pub(crate) fn set_back(&mut self, back: schema::calendar::SetBack) {
        self.timers.clear();
        for (id, mut it) in self.by_case.clone() {
            let stage = [&mut it.stage_until_us, &mut it.taken_by_us, &mut it.again_us];
            for at_us in [&mut it.asked_us, &mut it.until_us].into_iter().chain(stage) {
                back.shift(at_us);
            }
            self.timers.insert((it.asked_us + REMEMBERED_US, id.clone()));
            self.timers.extend((it.again_us > back.to_us).then(|| (it.again_us, id.clone())));
            self.by_case.insert(id, it);
        }
        for (at_us, _) in &mut self.calls {
            back.cap(at_us);
        }
    }

    /// Drops what names an erased person. A case that is still open then rings at its deadline.
    pub(crate) fn erase(&mut self, key: &str, is_theirs: impl Fn(&str) -> bool) {
        self.postponed =
            self.postponed.clone().into_iter().filter(|it| it.1.resident != key).collect();
        for (id, mut check_in) in self.by_case.clone() {
            if is_theirs(&id) || check_in.places.iter().any(|place| place == key) {
                self.remove(&id);
            } else if check_in.taken.iter().any(|(person, _)| person == key) {
                check_in.taken.retain(|(person, _)| person != key);
                self.by_case.insert(id, check_in);
            }
        }
    }
}

impl Alert {
    /// Whether the resident or the family is being asked.
    pub fn is_checking_in(&self) -> bool {
        self.turn == 0 && self.work == crate::Work::New && self.suppressed_by.is_empty()
    }
}

/// Whether a resident has agreed to check-ins or refused them, if either is recorded.
pub fn consent_of(rows: &Rows, resident: &str) -> Option<bool> {
    let column = civil::table("rescue_note")?.position("check_in")?;
    match rows.get("rescue_note", resident.as_bytes())?.get(column)? {
        Cell::Bool(agrees) => Some(*agrees),
        _ => None,
    }
}

/// Counts a call that is about to be placed, unless the number has had as many as the limits allow.
pub fn reserve_call(cases: &mut Writer<'_>, number: String) -> Result<(), Refusal> {
    let calls = &cases.casework.check_ins.calls;
    let own: Vec<i64> = calls.iter().filter(|it| it.1 == number).map(|it| it.0).collect();
    for CallLimit { calls: most, within_s } in &cases.casework.linkage.check_in.call_limits {
        let since_us = cases.clock_us - i64::from(*within_s) * 1_000_000;
        if own.iter().filter(|at_us| **at_us > since_us).count() >= *most as usize {
            return Err(Refusal::exhausted(format!(
                "this number has had its {most} calls within {within_s} s"
            )));
        }
    }
    if calls.len() >= CALLS_MAX {
        return Err(Refusal::exhausted(format!("{CALLS_MAX} calls were placed lately")));
    }
    cases.casework.check_ins.calls.push_back((cases.clock_us, number));
    Ok(())
}

/// Takes back the newest count of a number, whose call the provider has refused to place.
pub fn release_call(cases: &mut Writer<'_>, number: &str) {
    let calls = &mut cases.casework.check_ins.calls;
    if let Some(from_end) = calls.iter().rev().position(|it| it.1 == number) {
        calls.remove(calls.len() - 1 - from_end);
    }
}

/// Forgets old check-ins and calls. Returns the findings of homes that have stayed still since "I am well": a
/// model reports a silence only once. Also returns those that have waited for the end of the quiet hours.
pub fn expire_check_ins(cases: &mut Writer<'_>, now_us: i64) -> Vec<Raise> {
    let longest_us = i64::from(policy::LIMIT_WITHIN_S_MAX) * 1_000_000;
    let calls = &mut cases.casework.check_ins.calls;
    while calls.front().is_some_and(|(at_us, _)| *at_us <= now_us - longest_us) {
        calls.pop_front();
    }
    let mut again = Vec::new();
    if !cases.casework.check_ins.postponed.is_empty()
        && !stages::is_quiet(cases, Uncertain::Stillness)
    {
        let postponed = &mut cases.casework.check_ins.postponed;
        let homes: Vec<String> = postponed.keys().take(POSTPONED_AT_ONCE).cloned().collect();
        again.extend(homes.iter().filter_map(|home| postponed.remove(home)));
    }
    while cases.casework.check_ins.timers.get_min().is_some_and(|(at_us, _)| *at_us <= now_us) {
        let check_ins = &mut cases.casework.check_ins;
        let Some((at_us, id)) = check_ins.timers.remove_min() else { break };
        let Some(check_in) = check_ins.get(&id) else { continue };
        let (is_due, level) = (check_in.again_us == at_us, check_in.level);
        if at_us >= check_in.asked_us + REMEMBERED_US {
            check_ins.remove(&id);
        }
        let is_lived_in = |it: &&Alert| !cases.homes().occupants(&it.dwelling_id).is_empty();
        if let Some(alert) = cases.alerts.get(&id).filter(|_| is_due).filter(is_lived_in) {
            let reason = messages::still_since_check_in(&id);
            again.push(Raise { level, ..Raise::again(alert, reason) });
        }
    }
    again
}
