//! The handover of a resident from one district to another. Both keep a record, and follow each other's stage.
//!
//! ```text
//!  source                                        receiver
//!  offered     ---- masked name and note ----->  offered
//!                                                accepted    (a clerk names the home)
//!  accepted    ---- the records -------------->  completed   (the commit point: one entry registers the resident)
//!  completed   (the resident has moved away)
//! ```
//!
//! Once the source is `accepted`, only the receiver can end the handover, and an end is never taken back. So a message
//! that is lost, late or repeated can delay a handover or call it off, but the two sides cannot disagree about it.

use super::{audit_entry, check_text};
use crate::State;
use access::Seen;
use imbl::{OrdMap, OrdSet};
use policies::Date;
use registers::feeds::bit;
use registers::identities::SealedIdentity;
use registers::imports::MOVED;
use registers::{FeedRow, FeedSpec, ToldRow};
use schema::table::{Cell, encode_row};
use schema::{At, Refusal, civil};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

const OPEN_MAX: usize = 1_000;
const ALL_MAX: usize = 500_000;
/// The feeds of handovers are named by it, and are never stale.
const DEPARTMENT: &str = "handover";
const TEN_YEARS_H: u32 = 10 * 365 * 24;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Stage {
    #[default]
    Offered,
    Accepted,
    /// The source wants to withdraw, but the receiver may have the records already.
    Withdrawing,
    Completed,
    Declined,
    Withdrawn,
}

impl Stage {
    pub fn is_open(self) -> bool {
        matches!(self, Self::Offered | Self::Accepted | Self::Withdrawing)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transfer {
    /// The other district, in twelve digits.
    pub peer: String,
    pub is_incoming: bool,
    pub stage: Stage,
    /// The key in this district; at the receiver it may be empty until the end.
    pub resident: String,
    /// The masked name and number, and the month of birth. It and the note are dropped at the end.
    pub who: String,
    pub note: String,
    /// The policies under which the source pays the resident.
    pub grants: Vec<String>,
    pub placement: Placement,
    /// Why it was declined or withdrawn.
    pub reason: String,
    /// For a completed one, the time of the commit point.
    pub changed_us: i64,
    pub log_index: u64,
}

/// A household of the receiver, or a dwelling in which a new one is made.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Placement {
    pub household: String,
    pub dwelling: String,
}

/// A resident's records under the receiver's keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Arrival {
    pub resident: String,
    /// With their tables.
    pub rows: Vec<(String, ToldRow)>,
    pub identities: Vec<SealedIdentity>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TransferStep {
    Open(Transfer),
    /// `resident` is empty, or the key under which the receiver has the person already.
    Accept {
        placement: Placement,
        resident: String,
    },
    Decline(String),
    Withdraw(String),
    /// The other side has reached this stage.
    Follow {
        stage: Stage,
        reason: String,
        at_us: i64,
    },
    Arrive(Arrival),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transfers {
    /// By id. Ids begin with the time of the offer.
    pub all: OrdMap<String, Transfer>,
    open: OrdSet<String>,
}

impl Transfers {
    pub fn open(&self) -> impl Iterator<Item = (&String, &Transfer)> {
        self.open.iter().filter_map(|id| Some((id, self.all.get(id)?)))
    }

    /// For each district, a checksum of the handovers with it that were completed up to an entry.
    pub fn checksums(&self, log_index: u64) -> std::collections::BTreeMap<String, u64> {
        let mut sums = std::collections::BTreeMap::new();
        for (id, transfer) in &self.all {
            if transfer.stage == Stage::Completed && transfer.log_index <= log_index {
                *sums.entry(transfer.peer.clone()).or_insert(0) ^= xxh3_64(id.as_bytes());
            }
        }
        sums
    }

    pub(crate) fn erase(&mut self, key: &str) {
        let own = self.all.iter().filter(|(_, it)| it.resident == key);
        for id in own.map(|(id, _)| id.clone()).collect::<Vec<_>>() {
            if let Some(it) = self.all.get_mut(&id) {
                (it.who, it.note, it.reason, it.grants, it.placement) = Default::default();
            }
        }
    }
}

fn refuse<T>(why: String) -> Result<T, Refusal> {
    Err(Refusal::precondition(why))
}

/// Refuses somebody who is not this district's to hand over.
pub fn check_may_leave(state: &State, key: &str) -> Result<(), Refusal> {
    if !state.rows().has("resident", key.as_bytes()) {
        Err(Refusal::not_found(schema::text::shared::no_resident(key)))
    } else if !state.lives_here(key) {
        refuse(format!("{key} has died or moved away"))
    } else if state.is_restricted(key) || state.registers.forgotten.has(key) {
        refuse(format!("{key} is restricted or forgotten"))
    } else {
        Ok(())
    }
}

/// Cases do not travel, so one about the resident has to be closed first.
pub fn check_no_open_case(state: &State, key: &str) -> Result<(), Refusal> {
    let places = state.homes().dwelling_of_resident(key).into_iter().chain([key]);
    let mut open = places.flat_map(|place| state.cases.alerts.open_of(place));
    open.find(|it| it.resident_key == key).map_or(Ok(()), |case| {
        refuse(format!("close the case {} first: cases do not travel", case.alert_id))
    })
}

fn check_may_arrive(state: &State, key: &str, placement: &Placement) -> Result<(), Refusal> {
    let (table, place) = match (placement.household.as_str(), placement.dwelling.as_str()) {
        (household, "") if !household.is_empty() => ("household", household),
        ("", dwelling) if !dwelling.is_empty() => ("dwelling", dwelling),
        _ => return Err(Refusal::invalid("give either a household or a dwelling")),
    };
    if !state.rows().has(table, place.as_bytes()) {
        Err(Refusal::not_found(format!("no {table} \"{place:.64}\"")))
    } else if !state.population().is_alive(key) {
        refuse("the receiving district has this person as dead".to_owned())
    } else if state.is_restricted(key) || state.registers.forgotten.has(key) {
        refuse("the receiving district may not register this person".to_owned())
    } else if state.city.transfers.open().any(|(_, it)| !it.is_incoming && it.resident == key) {
        refuse("the receiving district is handing this person over itself".to_owned())
    } else {
        Ok(())
    }
}

pub(super) fn apply(
    state: &mut State,
    at: At,
    id: &str,
    step: TransferStep,
    by: &Seen,
) -> Result<(), Refusal> {
    let entry = audit_entry(by, "transfer", id)?;
    let before = state.city.transfers.all.get(id).cloned();
    let mut transfer = match (before.clone(), step) {
        (Some(known), TransferStep::Open(_)) => known,
        (None, TransferStep::Open(new)) => open(state, at, new)?,
        (Some(known), step) => advance(state, at, known, step)?,
        (None, _) => return Err(Refusal::not_found(format!("no handover \"{id:.64}\""))),
    };
    if before.as_ref() == Some(&transfer) {
        return Ok(());
    }
    transfer.log_index = at.index;
    let city = &mut state.city;
    if transfer.stage.is_open() {
        city.transfers.open.insert(id.to_owned());
    } else {
        city.transfers.open.remove(id);
        (transfer.who, transfer.note) = Default::default();
    }
    if transfer.stage == Stage::Completed {
        city.publishing.requested = at.index;
    } else {
        transfer.changed_us = at.time_us;
        if transfer.is_incoming && !transfer.stage.is_open() {
            transfer.grants.clear();
        }
    }
    let direction = if transfer.is_incoming { "from" } else { "to" };
    let detail =
        format!("{direction} {}: {}", transfer.peer, schema::site::word_of(&transfer.stage));
    let people = Some(transfer.resident.clone()).filter(|it| !it.is_empty()).into_iter().collect();
    city.transfers.all.insert(id.to_owned(), transfer);
    state.access.note(at, vec![Seen { detail, people, ..entry }], &mut state.changes)
}

fn open(state: &State, at: At, mut new: Transfer) -> Result<Transfer, Refusal> {
    let transfers = &state.city.transfers;
    if transfers.open.len() >= OPEN_MAX || transfers.all.len() >= ALL_MAX {
        let limit =
            format!("a district has at most {OPEN_MAX} open handovers, and {ALL_MAX} in all");
        return Err(Refusal::exhausted(limit));
    }
    check_text("a note", &new.note)?;
    if new.is_incoming {
        return Ok(new);
    }
    let key = new.resident.as_str();
    check_may_leave(state, key)?;
    check_no_open_case(state, key)?;
    if let Some((id, other)) = transfers.open().find(|(_, it)| it.resident == key) {
        return refuse(format!("{key} is in the handover {id} with district {}", other.peer));
    }
    let texts = ["name_mask", "id_mask", "sex", "birth_ym"];
    let texts = texts.iter().filter_map(|column| state.rows().text("resident", key, column));
    new.who = format!("{:.200}", texts.collect::<Vec<_>>().join(" "));
    let month = Date::at(at.time_us, state.zone()).month();
    let paid = state.subsidies.claims.of(key).filter(|it| it.awarded(month) > 0);
    new.grants.extend(paid.map(|it| it.policy.clone()));
    new.grants.sort();
    new.grants.dedup();
    Ok(new)
}

/// A step that repeats the last one changes nothing.
fn advance(
    state: &mut State,
    at: At,
    mut it: Transfer,
    step: TransferStep,
) -> Result<Transfer, Refusal> {
    use Stage::{Accepted, Completed, Declined, Offered, Withdrawing, Withdrawn};
    match (it.is_incoming, it.stage, step) {
        (true, Offered | Accepted, TransferStep::Accept { placement, resident }) => {
            if !resident.is_empty() && !state.rows().has("resident", resident.as_bytes()) {
                return Err(Refusal::not_found(schema::text::shared::no_resident(&resident)));
            }
            check_may_arrive(state, &resident, &placement)?;
            (it.stage, it.placement, it.resident) = (Accepted, placement, resident);
        }
        (true, Offered | Accepted, TransferStep::Decline(reason)) => {
            check_text("a reason", &reason)?;
            (it.stage, it.reason) = (Declined, reason);
        }
        (false, Offered | Accepted, TransferStep::Withdraw(reason)) => {
            check_text("a reason", &reason)?;
            it.reason = reason;
            it.stage = if it.stage == Offered { Withdrawn } else { Withdrawing };
        }
        (true, Accepted, TransferStep::Arrive(arrival)) => {
            check_may_arrive(state, &arrival.resident, &it.placement)?;
            arrive(state, at, &arrival)?;
            (it.stage, it.resident, it.changed_us) = (Completed, arrival.resident, at.time_us);
        }
        (false, Offered, TransferStep::Follow { stage: Accepted, .. }) => {
            check_may_leave(state, &it.resident)?;
            check_no_open_case(state, &it.resident)?;
            it.stage = Accepted;
        }
        (false, own, TransferStep::Follow { stage: Completed, at_us, .. }) if own.is_open() => {
            leave(state, at, &it.resident, at_us)?;
            (it.stage, it.reason, it.changed_us) = (Completed, String::new(), at_us);
        }
        (_, own, TransferStep::Follow { stage: end @ (Declined | Withdrawn), reason, .. })
            if own.is_open() =>
        {
            it.stage = end;
            if !reason.is_empty() {
                it.reason = format!("{reason:.200}");
            }
        }
        (_, _, TransferStep::Follow { .. })
        | (true, Completed, TransferStep::Accept { .. } | TransferStep::Arrive(_))
        | (true, Declined, TransferStep::Decline(_))
        | (false, Withdrawing | Withdrawn, TransferStep::Withdraw(_)) => {}
        (is_incoming, stage, _) if stage.is_open() => {
            let may = if is_incoming { "accept or decline" } else { "withdraw" };
            return refuse(format!("this district can only {may} that handover"));
        }
        (_, stage, _) => {
            return refuse(format!("that handover is {} already", schema::site::word_of(&stage)));
        }
    }
    Ok(it)
}

/// Writes rows through a feed, so that they have a provenance and a department's older list does not replace them.
fn write(state: &mut State, at: At, rows: &[(String, ToldRow)]) -> Result<(), Refusal> {
    let feed = |table: &str| format!("{DEPARTMENT}.{table}");
    state.write_registers(at, |registers| {
        for (table, _) in rows {
            registers.declare_feed(&FeedSpec {
                feed: feed(table),
                version: 1,
                department: DEPARTMENT.to_owned(),
                table: table.clone(),
                columns: Vec::new(),
                lateness_h: TEN_YEARS_H,
                stale_after_h: TEN_YEARS_H,
            })?;
        }
        for (table, row) in rows {
            let fed =
                registers.ingest_rows(&feed(table), std::slice::from_ref(row), (0, Vec::new()))?;
            // The resident's own row comes first. Any other that is rejected becomes a dead letter.
            if table == "resident" && fed.rejected > 0 {
                return refuse("the resident's row was rejected: see the dead letters".to_owned());
            }
        }
        Ok(())
    })
}

/// A time at which a new version of the resident's row wins. A list may be dated at the end of today.
fn winning_time(state: &State, key: &str, at_us: i64) -> i64 {
    let table = civil::table("resident");
    let standing = table.and_then(|table| state.rows().standing(table, key.as_bytes()));
    let stamps = standing.map_or_default(|it| it.stamps);
    stamps.iter().map(|it| it.version.time_us.saturating_add(1)).fold(at_us, i64::max)
}

fn arrive(state: &mut State, at: At, arrival: &Arrival) -> Result<(), Refusal> {
    let key = arrival.resident.as_str();
    let was_here = state.rows().has("resident", key.as_bytes()) && state.lives_here(key);
    if !state.rows().has("resident", key.as_bytes()) {
        // The first version of a row holds from birth on, so it says that the person lived elsewhere.
        mark_moved(state, at, key, at.time_us - 1)?;
    }
    let mut rows = arrival.rows.clone();
    for (_, told) in rows.iter_mut().filter(|(table, _)| table == "resident") {
        told.row.time_us = winning_time(state, key, at.time_us);
    }
    write(state, at, &rows)?;
    state.write_registers(at, |registers| {
        for entry in &arrival.identities {
            registers.set_identity(entry.key(), Some(entry));
        }
    });
    // Whoever is back within the month of leaving was never the other district's to pay.
    let month = |at_us| Date::at(at_us, state.zone()).month();
    let has_just_left = state.city.transfers.all.values().any(|it| {
        (it.stage, it.is_incoming, it.resident.as_str()) == (Stage::Completed, false, key)
            && month(it.changed_us) == month(at.time_us)
    });
    if !was_here && !has_just_left {
        state.subsidies.claims.arrivals.entry(key.to_owned()).or_default().push(at.time_us);
    }
    Ok(())
}

/// The move is dated at the commit point, however late the source learns of it.
fn leave(state: &mut State, at: At, key: &str, at_us: i64) -> Result<(), Refusal> {
    let is_here = state.rows().has("resident", key.as_bytes()) && state.lives_here(key);
    if is_here { mark_moved(state, at, key, at_us) } else { Ok(()) }
}

fn mark_moved(state: &mut State, at: At, key: &str, at_us: i64) -> Result<(), Refusal> {
    let table = civil::table("resident");
    let Some((table, status)) = table.and_then(|it| Some((it, it.position("status")?))) else {
        return Ok(());
    };
    let mut cells = vec![Cell::Null; table.columns.len()];
    (cells[0], cells[status]) = (Cell::text(key), Cell::text(MOVED));
    let row = encode_row(&cells).map_err(|error| Refusal::invalid(error.to_string()))?;
    let row = FeedRow { seq: 0, time_us: winning_time(state, key, at_us), row };
    write(state, at, &[(table.name.to_owned(), ToldRow { row, said: bit(status), gone: false })])
}
