//! Retention periods, legal holds, and the deletions that follow from them.

use crate::{Command, State};
use access::Seen;
use payouts::ClaimState;
use schema::calendar::{DAY_US, Day};
use schema::lake::Month;
use schema::personal::mentions;
use schema::retention::{DataKind, HeldPerson, Sweep, days_of_years};
use schema::{At, Refusal};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

const HOLDS_MAX: usize = 100;
const YEARS_MAX: u32 = 200;
/// An open case rests on the readings of so long before it.
const EVIDENCE_US: i64 = 7 * DAY_US;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retention {
    /// A kind without a period is kept for ever.
    pub days: BTreeMap<DataKind, u32>,
    pub holds: BTreeMap<u64, Hold>,
    pub(crate) last_hold: u64,
    /// Together they delete all that was ever deleted. The oldest first.
    pub sweeps: Vec<Sweep>,
    /// When the leader runs next: a day after the last run or change of a period, which leaves time to correct a mistake.
    pub(crate) due_us: i64,
    /// The files that have left the lake, by their first time and entry.
    pub(crate) removed_files: BTreeSet<(i64, u64)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hold {
    pub scope: HoldScope,
    pub reason: String,
    pub actor: String,
    pub since_us: i64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HoldScope {
    Everything,
    Kind(DataKind),
    Person(String),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RetentionStep {
    Set {
        kind: DataKind,
        days: Option<u32>,
    },
    Hold(HoldScope),
    Release(u64),
    /// Deletes what is due of the kinds of which the proposer has found so many rows.
    Run {
        held: Vec<HeldPerson>,
        rows: BTreeMap<DataKind, u64>,
    },
}

impl RetentionStep {
    /// The step as one that the cluster takes by itself.
    pub fn scheduled(self) -> Command {
        let by = Seen { who: "hearth".to_owned(), ..Seen::default() };
        Command::StepRetention { step: Box::new(self), by: Box::new(by) }
    }
}

impl fmt::Display for HoldScope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Everything => f.write_str("everything"),
            Self::Kind(kind) => kind.fmt(f),
            Self::Person(key) => f.write_str(key),
        }
    }
}

impl HoldScope {
    /// An erasure leaves the audit log, and of payments it takes only what applications hold.
    pub fn blocks_erasure(&self) -> bool {
        !matches!(self, Self::Kind(DataKind::Payments | DataKind::AuditLog))
    }

    fn person(&self) -> Option<&String> {
        if let Self::Person(key) = self { Some(key) } else { None }
    }
}

impl Retention {
    pub fn is_held(&self, kind: DataKind) -> bool {
        let covers = [HoldScope::Everything, HoldScope::Kind(kind)];
        self.holds.values().any(|hold| covers.contains(&hold.scope))
    }

    /// After a restore: adds the later holds, and takes the longer of two periods. Returns a sentence for each.
    pub(crate) fn carry_over(&mut self, later: &Self) -> Vec<String> {
        let mut lines = Vec::new();
        for (id, hold) in &later.holds {
            if self.holds.insert(*id, hold.clone()).is_none() {
                lines.push(format!("legal hold {id} on {}", hold.scope));
            }
        }
        self.days.retain(|kind, days| {
            let new = later.days.get(kind).copied();
            if new.is_none_or(|it| it > *days) {
                lines.push(format!("the longer retention of {kind}"));
                *days = new.unwrap_or_default();
            }
            new.is_some()
        });
        lines
    }

    /// When the leader runs next, if anything has a period.
    pub fn due_us(&self) -> Option<i64> {
        (!self.days.is_empty()).then_some(self.due_us)
    }

    /// The latest cutoff before which rows of a kind were deleted.
    pub fn deleted_before_us(&self, kind: DataKind) -> Option<i64> {
        self.sweeps.iter().filter(|it| it.kind == kind).map(|it| it.before_us).max()
    }

    /// The entry that last deleted rows of one of these kinds; 0 for none.
    pub fn last_index(&self, kinds: &[DataKind]) -> u64 {
        self.sweeps.iter().rfind(|it| kinds.contains(&it.kind)).map_or(0, |it| it.log_index)
    }
}

/// The people on hold, and the keys that were merged into theirs.
pub(crate) fn held_people(state: &State) -> BTreeSet<String> {
    let keys = state.retention.holds.values().filter_map(|hold| hold.scope.person());
    keys.flat_map(|key| with_duplicates(state, key)).collect()
}

pub(crate) fn with_duplicates(state: &State, key: &str) -> BTreeSet<String> {
    state.registers.imports.duplicates_of(key).into_iter().chain([key.to_owned()]).collect()
}

/// What a run would delete now.
pub(crate) fn due_sweeps(state: &State, held: &[HeldPerson]) -> Vec<Sweep> {
    let rules = state.retention.days.iter().filter(|(kind, _)| !state.retention.is_held(**kind));
    let sweep = |(&kind, &days): (&DataKind, &u32)| {
        let cutoff_us = state.clock_us - i64::from(days) * DAY_US;
        // Whole months go, so that the lake's files are deleted and not rewritten every day.
        let before_us = match kind {
            DataKind::Readings => Month::of_time(cutoff_us).span().start,
            _ => cutoff_us,
        };
        let mut open = BTreeMap::new();
        for (key, since_us) in open_matters(state, kind) {
            if since_us < before_us && !key.is_empty() {
                let earliest = open.entry(key.to_owned()).or_insert(since_us);
                *earliest = since_us.min(*earliest);
            }
        }
        Sweep { kind, before_us, log_index: state.applied, held: held.to_vec(), open }
    };
    rules.map(sweep).collect()
}

/// The keys of a kind that something unfinished rests on, and since when.
fn open_matters(state: &State, kind: DataKind) -> Vec<(&str, i64)> {
    let alerts = &state.cases.alerts;
    let cases = alerts.iter().filter(|case| case.is_open());
    let cases = cases.flat_map(|case| alerts.merged_into(&case.alert_id).chain([case]));
    let cases = cases.map(|case| (case, case.raised_us.min(case.opened_us) - EVIDENCE_US));
    match kind {
        DataKind::Readings => cases.map(|(it, since)| (&*it.dwelling_id, since)).collect(),
        DataKind::Cases => cases.map(|(it, since)| (&*it.alert_id, since)).collect(),
        DataKind::Decisions => cases.map(|(it, since)| (&*it.decision_id, since)).collect(),
        DataKind::Payments => open_payments(state),
        _ => Vec::new(),
    }
}

/// Whoever has a live claim, an objection, an unsettled payout or a recovery keeps their whole file.
fn open_payments(state: &State) -> Vec<(&str, i64)> {
    let (claims, payouts) = (&state.subsidies.claims, &state.subsidies.payouts);
    let recoveries = payouts
        .claims()
        .filter(|it| matches!(it.state, ClaimState::Proposed | ClaimState::TakenUp))
        .map(|it| (it.resident.as_str(), it.from));
    let owed = payouts
        .unsettled()
        .chain(recoveries)
        .map(|(key, month)| (key, Day::new(month.year().into(), month.number() as u8, 1).days()));
    let owed: Vec<(&str, i64)> = owed.collect();
    let live = claims.all().filter(|it| it.is_live() || it.open_objection().is_some());
    let people: BTreeSet<&str> =
        live.map(|it| it.resident.as_str()).chain(owed.iter().map(|(key, _)| *key)).collect();
    let files = claims.all().filter(|it| people.contains(it.resident.as_str()));
    let applied = files.map(|it| (it.resident.as_str(), i64::from(it.applied.days())));
    // A local day begins up to a day before that of UTC.
    applied.chain(owed).map(|(key, day)| (key, (day - 1) * DAY_US)).collect()
}

/// Carries out a step and writes its entry of the audit log, of which `by` has the caller and the reason.
pub(crate) fn apply(
    state: &mut State,
    at: At,
    step: RetentionStep,
    by: &Seen,
) -> Result<(), Refusal> {
    if by.who.trim().is_empty() {
        return Err(Refusal::invalid("say who orders it, with --actor"));
    }
    let entry = |action: &str, object: String, detail: String| Seen {
        action: action.to_owned(),
        object,
        detail,
        ..by.clone()
    };
    entry("retention", String::new(), String::new()).check()?;
    let about = |action: &str, id: u64, scope: &HoldScope| Seen {
        people: scope.person().cloned().into_iter().collect(),
        ..entry(action, scope.to_string(), format!("hold {id}"))
    };
    let entries = match step {
        RetentionStep::Set { kind, days } => {
            set(&mut state.retention, kind, days)?;
            state.retention.due_us = at.time_us + DAY_US;
            let period = days.map_or_else(|| "for ever".to_owned(), |days| format!("{days} days"));
            vec![entry("set_retention", kind.to_string(), period)]
        }
        RetentionStep::Hold(scope) => {
            let id = hold(&mut state.retention, at, &scope, by)?;
            vec![about("place_hold", id, &scope)]
        }
        RetentionStep::Release(id) => {
            check_reason(&by.reason)?;
            let hold = state.retention.holds.remove(&id);
            let hold = hold.ok_or_else(|| Refusal::not_found(format!("there is no hold {id}")))?;
            vec![about("release_hold", id, &hold.scope)]
        }
        RetentionStep::Run { held, rows } => {
            let done = run(state, at, &held, &rows)?;
            let entry = |(kind, before_us): (DataKind, i64)| Seen {
                rows: rows.get(&kind).copied().unwrap_or_default(),
                ..entry(
                    "expire",
                    kind.to_string(),
                    format!("before {}", schema::utc::text(before_us)),
                )
            };
            done.into_iter().map(entry).collect()
        }
    };
    state.access.note(at, entries, &mut state.changes)
}

fn set(retention: &mut Retention, kind: DataKind, days: Option<u32>) -> Result<(), Refusal> {
    let Some(days) = days else {
        retention.days.remove(&kind);
        return Ok(());
    };
    let (minimum, why) = kind.minimum();
    if days < minimum {
        return Err(Refusal::invalid(format!("keep {kind} for at least {minimum}d: {why}")));
    }
    if days > days_of_years(YEARS_MAX) {
        return Err(Refusal::invalid(format!("a period is at most {YEARS_MAX}y, or forever")));
    }
    retention.days.insert(kind, days);
    Ok(())
}

fn check_reason(reason: &str) -> Result<(), Refusal> {
    if reason.trim().is_empty() {
        return Err(Refusal::invalid("give a reason, such as the number of the order"));
    }
    Ok(())
}

fn hold(retention: &mut Retention, at: At, scope: &HoldScope, by: &Seen) -> Result<u64, Refusal> {
    check_reason(&by.reason)?;
    scope.person().map_or(Ok(()), |key| registers::check_key(key))?;
    // A repeated call places no second hold.
    let is_same = |hold: &Hold| hold.scope == *scope && hold.reason == by.reason;
    if let Some((id, _)) = retention.holds.iter().find(|(_, hold)| is_same(hold)) {
        return Ok(*id);
    }
    if retention.holds.len() >= HOLDS_MAX {
        let text = format!("there are {HOLDS_MAX} holds already; hold a whole kind instead");
        return Err(Refusal::exhausted(text));
    }
    retention.last_hold += 1;
    let (reason, actor) = (by.reason.clone(), by.who.clone());
    let hold = Hold { scope: scope.clone(), reason, actor, since_us: at.time_us };
    retention.holds.insert(retention.last_hold, hold);
    Ok(retention.last_hold)
}

/// Returns the kinds of which rows go, each with its cutoff.
fn run(
    state: &mut State,
    at: At,
    held: &[HeldPerson],
    rows: &BTreeMap<DataKind, u64>,
) -> Result<Vec<(DataKind, i64)>, Refusal> {
    let people = state.held_people();
    if !people.iter().eq(held.iter().map(|person| &person.key)) {
        return Err(Refusal::precondition("the holds have just changed: run it again"));
    }
    let mut done = Vec::new();
    for sweep in state.due_sweeps(held).into_iter().filter(|it| rows.contains_key(&it.kind)) {
        let before_us = sweep.before_us;
        match sweep.kind {
            DataKind::Readings if state.seals.files() > 0 => {
                state.registers.forgotten.erasures.lake_due = at.index;
            }
            DataKind::Cases => state.cases.alerts.expire(before_us, |case| {
                people.contains(&case.resident_key) || sweep.open.contains_key(&case.alert_id)
            }),
            DataKind::Decisions | DataKind::Payments => state.ledger.evict_before(before_us),
            DataKind::DeadLetters => state
                .registers
                .dead_letters
                .expire(before_us, |text| people.iter().any(|key| mentions(text, key))),
            DataKind::Tasks => crate::tasks::request_review(state),
            _ => {}
        }
        done.push((sweep.kind, before_us));
        state.retention.sweeps.retain(|earlier| !sweep.covers(earlier));
        state.retention.sweeps.push(sweep);
    }
    state.retention.due_us = at.time_us + DAY_US;
    if !done.is_empty() {
        state.changes.expire(state.retention.sweeps.clone());
    }
    Ok(done)
}
