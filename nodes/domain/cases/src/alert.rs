//! Alerts: what the machine sees (condition) and what people do about it (work).
//!
//! ```text
//! work: new -> l1_notified -> l1_ack -> dispatched -> en_route -> on_site -> feedback -> verified -> closed
//!              ^_____________/ \           \_____________________/    / \______________/
//!              no dispatch      \__ settled by telephone ____________/
//! a deadline that passes gives the turn to the next level (1 family, 2 grid, 3 centre)
//! ```

use super::{RULES, Triage};
use imbl::{OrdMap, OrdSet};
use schema::{Condition, Severity, Text, words};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Evidence events kept with an alert.
pub(crate) const EVIDENCE_MAX: usize = 32;
/// Transitions kept with an alert; later ones stand in the table `alert_history` only.
pub(crate) const HISTORY_MAX: usize = 64;
/// People remembered as told of one alert.
const TOLD_MAX: usize = 64;
/// Devices named by an alert.
pub(crate) const DEVICES_MAX: usize = 16;
/// Action ids remembered with an alert.
const ACTION_IDS_MAX: usize = 64;
/// Closed alerts that stay in memory; older ones are in the warehouse.
const CLOSED_MAX: usize = 10_000;

words! { Work {
    New "new", L1Notified "l1_notified", L1Ack "l1_ack", Dispatched "dispatched",
    EnRoute "en_route", OnSite "on_site", Feedback "feedback", Verified "verified", Closed "closed",
} }

/// One step on the work axis, or one thing that was said of a case without a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transition {
    pub from: String,
    pub to: String,
    pub actor: String,
    pub actor_role: String,
    /// When it happened, as far as the actor says; else the time of the entry.
    pub event_us: i64,
    /// The time of the entry.
    pub at_us: i64,
    pub reason: Text,
    pub log_index: u64,
}

/// When each step was first reached; 0 where it was not.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepTimes {
    pub ack_us: i64,
    pub dispatch_us: i64,
    pub arrive_us: i64,
    pub feedback_us: i64,
    pub verify_us: i64,
}

/// Somebody who was told of a case.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Told {
    pub person: String,
    pub role: String,
    pub level: u32,
    /// When the first notice of the latest round was delivered to them; 0 while none was.
    pub reached_us: i64,
    /// Nobody whom it is about lets them know any more.
    pub is_barred: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Alert {
    pub alert_id: String,
    pub kind: String,
    pub severity: Severity,
    pub dwelling_id: String,
    pub resident_key: String,
    pub region: String,
    pub condition: Condition,
    pub work: Work,
    /// The highest level that was told.
    pub level: u32,
    /// The level whose deadlines run; 0 during a check-in.
    pub turn: u32,
    pub raised_us: i64,
    /// When it was raised or reopened last: what every step is measured from.
    pub opened_us: i64,
    /// Event time of the newest evidence when it was raised.
    pub event_us: i64,
    /// When the next step is due, or when the silence ends; 0 once closed or suppressed.
    pub due_us: i64,
    pub closed_us: i64,
    /// When each level was told; 0 while it was not.
    pub told_us: [i64; 3],
    pub told: Vec<Told>,
    pub steps: StepTimes,
    /// Steps whose deadline passed, each once.
    pub missed: Vec<String>,
    pub escalations: u32,
    pub reopened: u32,
    /// Who has it in hand.
    pub assignee: String,
    pub silent_until_us: i64,
    /// The case of an outage that explains this one.
    pub suppressed_by: String,
    /// The case that this one is a duplicate of.
    pub merged_into: String,
    pub evidence: Vec<String>,
    pub model: String,
    pub version: String,
    pub decision_id: String,
    /// What was found or done, in the words of whoever gave feedback.
    pub outcome: String,
    /// A photo, a report or its hash.
    pub reference: String,
    /// handled, false_alarm, test, duplicate or withdrawn; empty while open.
    pub closed_as: String,
    pub log_index: u64,
    pub transitions: u32,
    pub history: Vec<Transition>,
    /// Ids of the actions already carried out: a repeat changes nothing.
    pub action_ids: Vec<String>,
    /// The devices whose word it rests on, as far as that is known: where no home is, this is where to go.
    pub devices: Vec<String>,
    /// The kinds that it had before a graver hazard came to it.
    pub once: Vec<String>,
    /// When it was silenced first, since it was raised, reopened or became graver; 0 where it was not.
    pub silenced_us: i64,
}

impl Alert {
    pub fn note(&mut self, transition: Transition) {
        self.log_index = transition.log_index;
        self.transitions += 1;
        self.history.push(transition);
        if self.history.len() > HISTORY_MAX {
            self.history.remove(0);
        }
    }

    pub fn remember_action(&mut self, action_id: &str) {
        if action_id.is_empty() {
            return;
        }
        self.action_ids.push(action_id.to_owned());
        if self.action_ids.len() > ACTION_IDS_MAX {
            self.action_ids.remove(0);
        }
    }

    pub fn add_evidence(&mut self, event_ids: impl IntoIterator<Item = String>) {
        let room = EVIDENCE_MAX.saturating_sub(self.evidence.len());
        // The home as first evidence marks whom a model's case is about, which no later addition may change.
        let is_settled = self.transitions > 0 && !self.model.is_empty() && self.model != RULES;
        let new = event_ids.into_iter().filter(|id| !is_settled || *id != self.dwelling_id);
        // So does the resident as the first evidence of a rule's case.
        let is_filed = self.transitions > 0 && !self.dwelling_id.is_empty();
        self.evidence.extend(new.filter(|id| !is_filed || *id != self.resident_key).take(room));
    }

    pub fn add_told(&mut self, person: &str, role: &str, level: u32) {
        let is_known = self.told.iter().any(|told| told.person == person && told.level == level);
        if !is_known && self.told.len() < TOLD_MAX {
            let (person, role) = (person.to_owned(), role.to_owned());
            self.told.push(Told { person, role, level, reached_us: 0, is_barred: false });
        }
        for told in self.told.iter_mut().filter(|told| told.person == person) {
            told.is_barred = false;
        }
    }

    /// What somebody who was told is to the case: at the highest level at which they were.
    pub fn known_as(&self, person: &str) -> Option<&Told> {
        self.told.iter().filter(|told| told.person == person).max_by_key(|told| told.level)
    }

    pub fn add_devices(&mut self, devices: &[String]) {
        for device in devices {
            if self.devices.len() < DEVICES_MAX && !self.devices.contains(device) {
                self.devices.push(device.clone());
            }
        }
    }

    /// Whether nobody would know from the home and who lives there where to go.
    pub fn is_nowhere(&self) -> bool {
        self.dwelling_id.is_empty() || self.resident_key.is_empty()
    }

    pub fn miss(&mut self, step: &str) {
        if !self.missed.iter().any(|each| each == step) {
            self.missed.push(step.to_owned());
        }
    }

    pub fn is_open(&self) -> bool {
        self.work != Work::Closed
    }

    /// Who is to do the next step: whoever has the case in hand, else those of the level whose turn it is.
    pub fn to_act(&self) -> Vec<String> {
        if !self.is_open() {
            return Vec::new();
        }
        if !self.assignee.is_empty() {
            return vec![self.assignee.clone()];
        }
        let theirs = self.told.iter().filter(|told| told.level == self.turn && !told.is_barred);
        theirs.map(|told| told.person.clone()).collect()
    }

    /// Whether it waits for somebody to take it in hand.
    pub fn is_unanswered(&self) -> bool {
        matches!(self.work, Work::New | Work::L1Notified)
    }

    /// Since when nobody has had it in hand; 0 where somebody has, or nobody is asked to.
    pub fn unanswered_since_us(&self) -> i64 {
        if !self.suppressed_by.is_empty() || self.is_checking_in() {
            return 0;
        }
        if !self.is_unanswered() {
            return self.new_alarm_us().unwrap_or(0);
        }
        // An acknowledgement that nobody was sent after counts until it lapses.
        let is_lapse = |step: &&Transition| step.from == "l1_ack" && step.to == "l1_notified";
        let lapse = self.history.iter().rev().find(is_lapse);
        lapse.map_or(self.opened_us, |step| step.at_us.max(self.opened_us))
    }

    /// Whether it is about one person, which is no matter of who else lives there.
    pub fn is_of_one(&self) -> bool {
        crate::raise::is_about_one_person(
            &self.model,
            (&self.dwelling_id, &self.resident_key),
            &self.evidence,
        )
    }

    /// When the work on an open case was done, by the log's clock: it waits for verifying and closing
    /// only, and what fires from then on is news. Nothing while somebody has still to do something.
    pub fn done_us(&self) -> Option<i64> {
        if !matches!(self.work, Work::Feedback | Work::Verified) {
            return None;
        }
        let is_feedback = |step: &&Transition| step.from != step.to && step.to == "feedback";
        Some(self.history.iter().rev().find(is_feedback).map_or(self.opened_us, |step| step.at_us))
    }

    /// What is told about: the dwelling, or the resident where no dwelling is known.
    pub fn place(&self) -> &str {
        if self.dwelling_id.is_empty() { &self.resident_key } else { &self.dwelling_id }
    }

    /// What there is one open case of a kind for: the place, or the one of whom a model found something.
    /// Two who live together are two findings, and the relatives of one do not hear of the other.
    pub fn subject(&self) -> &str {
        if self.is_of_one() { &self.resident_key } else { self.place() }
    }

    /// The case or silence that people look at in place of this one: what explains it while it is open,
    /// what it was merged into once it is closed. Empty for none.
    fn stood_for_by(&self) -> &str {
        if self.is_open() { &self.suppressed_by } else { &self.merged_into }
    }
}

/// Ids by kind and [`Alert::subject`]. Every reading that a rule names asks here, so that a kind of which
/// nothing is known costs next to nothing.
type ByPlace = OrdMap<String, OrdMap<String, String>>;

/// Every alert that is open or was closed lately, and its timers.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Alerts {
    by_id: OrdMap<String, Arc<Alert>>,
    /// The open alert of each kind and subject: a hazard is one case.
    open: ByPlace,
    /// The open alerts by the kinds that they had before: [`Alert::once`].
    open_once: ByPlace,
    /// The alert of each kind and subject that was closed last, as long as it is in memory.
    closed_last: ByPlace,
    due: OrdSet<(i64, String)>,
    closed: OrdSet<(i64, String)>,
    /// By the entry that changed each last.
    changed: OrdSet<(u64, String)>,
    /// Alerts by the case that stands for them: [`Alert::stood_for_by`].
    behind: OrdSet<(String, String)>,
    /// By the id of the case.
    #[serde(default, with = "schema::added")]
    pub subjects: OrdMap<String, Arc<crate::Subjects>>,
}

impl Alerts {
    pub fn get(&self, id: &str) -> Option<&Alert> {
        self.by_id.get(id).map(Arc::as_ref)
    }

    pub fn open_at(&self, kind: &str, place: &str) -> Option<&Alert> {
        self.get(self.open.get(kind)?.get(place)?)
    }

    /// The open alert of a kind and place, also where a graver hazard has given it another name since.
    pub fn open_for(&self, kind: &str, place: &str) -> Option<&Alert> {
        let renamed = || self.get(self.open_once.get(kind)?.get(place)?);
        self.open_at(kind, place).or_else(renamed)
    }

    pub fn closed_last_at(&self, kind: &str, place: &str) -> Option<&Alert> {
        self.get(self.closed_last.get(kind)?.get(place)?)
    }

    /// The open alerts that the case of an outage explains.
    pub fn explained_by<'a>(&'a self, parent: &'a str) -> impl Iterator<Item = &'a Alert> {
        self.behind(parent).filter(|alert| alert.is_open())
    }

    /// The closed alerts that were merged into a case, itself and not by way of others.
    pub fn merged_into<'a>(&'a self, into: &'a str) -> impl Iterator<Item = &'a Alert> {
        self.behind(into).filter(|alert| !alert.is_open())
    }

    fn behind<'a>(&'a self, parent: &'a str) -> impl Iterator<Item = &'a Alert> {
        self.behind
            .range((parent.to_owned(), String::new())..)
            .take_while(move |(of, _)| of == parent)
            .filter_map(|(_, id)| self.get(id))
    }

    /// The open alerts of a kind, by place.
    pub fn open_of_kind(&self, kind: &str) -> impl Iterator<Item = &Alert> {
        let places = self.open.get(kind).into_iter().flat_map(OrdMap::values);
        places.filter_map(|id| self.get(id))
    }

    /// The open alerts of a [subject](Alert::subject), by kind.
    pub fn open_of(&self, place: &str) -> impl Iterator<Item = &Alert> {
        self.open.values().filter_map(move |places| self.get(places.get(place)?))
    }

    /// Every kind that was raised.
    pub fn kinds(&self) -> impl Iterator<Item = &String> {
        self.open.keys().chain(self.closed_last.keys())
    }

    /// Alerts in the order in which they were raised.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Alert> {
        self.by_id.values().map(Arc::as_ref)
    }

    /// So many open alerts in order, then so many of those closed last. Where not even those that ring have
    /// room, a quarter of it is for those opened last.
    pub fn first_to_see(
        &self,
        triage: &Triage,
        open_max: usize,
        closed_max: usize,
        is_visible: &dyn Fn(&Alert) -> bool,
    ) -> Vec<&Alert> {
        let mut seen = triage.sorted(self.iter().filter(|it| it.is_open() && is_visible(it)), None);
        let ringing = seen.partition_point(|alert| triage.is_urgent(alert));
        if ringing > open_max {
            let newest = open_max / 4;
            let mut rest = seen.split_off(open_max - newest);
            rest.truncate(ringing - seen.len());
            rest.sort_by_key(|alert| std::cmp::Reverse(alert.opened_us));
            rest.truncate(newest);
            seen.extend(triage.sorted(rest.into_iter(), None));
        }
        seen.truncate(open_max);
        let closed = self.closed.iter().rev().filter_map(|(_, id)| self.get(id));
        seen.extend(closed.filter(|alert| is_visible(alert)).take(closed_max));
        seen
    }

    /// Alerts that an entry after this one changed, in the order of their last change.
    pub fn changed_after(&self, log_index: u64) -> impl Iterator<Item = &Alert> {
        let from = (log_index.saturating_add(1), String::new());
        self.changed.range(from..).filter_map(|(_, id)| self.get(id))
    }

    /// The entry that changed any alert last.
    pub fn changed_index(&self) -> u64 {
        self.changed.get_max().map_or(0, |(index, _)| *index)
    }

    pub fn open_count(&self) -> usize {
        self.open.values().map(OrdMap::len).sum()
    }

    pub fn closed_count(&self) -> usize {
        self.closed.len()
    }

    /// Puts a new or changed alert in its place and keeps the indexes true.
    pub fn put(&mut self, alert: Alert) {
        if let Some(old) = self.by_id.get(&alert.alert_id) {
            self.due.remove(&(old.due_us, old.alert_id.clone()));
            self.closed.remove(&(old.closed_us, old.alert_id.clone()));
            self.changed.remove(&(old.log_index, old.alert_id.clone()));
            self.behind.remove(&(old.stood_for_by().to_owned(), old.alert_id.clone()));
            if old.kind != alert.kind {
                forget(&mut self.open, old, &old.kind);
                forget(&mut self.closed_last, old, &old.kind);
            }
            for kind in &old.once {
                forget(&mut self.open_once, old, kind);
            }
        }
        let subject = alert.subject().to_owned();
        if alert.is_open() {
            forget(&mut self.closed_last, &alert, &alert.kind);
            for kind in &alert.once {
                let open = self.open_once.entry(kind.clone()).or_default();
                open.insert(subject.clone(), alert.alert_id.clone());
            }
            let open = self.open.entry(alert.kind.clone()).or_default();
            open.insert(subject, alert.alert_id.clone());
            if alert.due_us > 0 {
                self.due.insert((alert.due_us, alert.alert_id.clone()));
            }
        } else {
            forget(&mut self.open, &alert, &alert.kind);
            let last = self.closed_last.entry(alert.kind.clone()).or_default();
            // A late line of an old case makes it no newer.
            let newer = last.get(&subject).and_then(|id| self.by_id.get(id));
            if newer.is_none_or(|newer| newer.closed_us <= alert.closed_us) {
                last.insert(subject, alert.alert_id.clone());
            }
            self.closed.insert((alert.closed_us, alert.alert_id.clone()));
        }
        if !alert.stood_for_by().is_empty() {
            self.behind.insert((alert.stood_for_by().to_owned(), alert.alert_id.clone()));
        }
        self.changed.insert((alert.log_index, alert.alert_id.clone()));
        self.by_id.insert(alert.alert_id.clone(), Arc::new(alert));
        while self.closed.len() > CLOSED_MAX {
            if let Some(oldest) = self.closed.get_min().cloned() {
                self.closed.remove(&oldest);
                self.drop_closed(&oldest.1);
            }
        }
    }

    pub(crate) fn remove(&mut self, alert: &Alert) {
        // Closing takes it out of the indexes of open cases.
        self.put(Alert { work: Work::Closed, ..alert.clone() });
        self.closed.remove(&(alert.closed_us, alert.alert_id.clone()));
        self.drop_closed(&alert.alert_id);
    }

    fn drop_closed(&mut self, id: &str) {
        let Some(alert) = self.by_id.remove(id) else { return };
        self.subjects.remove(id);
        self.changed.remove(&(alert.log_index, alert.alert_id.clone()));
        self.behind.remove(&(alert.stood_for_by().to_owned(), alert.alert_id.clone()));
        forget(&mut self.closed_last, &alert, &alert.kind);
    }

    /// The first alert whose deadline has passed.
    pub fn overdue(&self, now_us: i64) -> Option<&Alert> {
        let (due_us, id) = self.due.get_min()?;
        if *due_us > now_us { None } else { self.get(id) }
    }

    /// The next deadline of all.
    pub fn next_due_us(&self) -> Option<i64> {
        self.due.get_min().map(|(due_us, _)| *due_us)
    }
}

/// Takes an alert out of an index in which it stands under this kind.
fn forget(ids: &mut ByPlace, alert: &Alert, kind: &str) {
    let subject = alert.subject();
    if let Some(places) = ids.get_mut(kind)
        && places.get(subject) == Some(&alert.alert_id)
    {
        places.remove(subject);
    }
}
