//! The register rows of a move within the district.

use super::base::Base;
use super::correction::{feed_writes, parse, row_writes};
use super::internal;
use crate::IngestApi;
use crate::change_texts;
use authorization::caller::{current, sees};
use handlers::query::cell;
use handlers::stored_rows::table;
use proto::hearth::CorrectRequest;
use registers::identities::residents_with_contact;
use registers::imports::Operation;
use resolution::{AddressChange, Door, NewHome};
use schema::table::Cell;
use schema::{civil, dictionary};
use state::State;
use std::collections::{BTreeMap, BTreeSet};
use tonic::{Code, Status};

/// Where people move to.
pub(super) struct Destination {
    pub(super) home: NewHome,
    /// The beginning of the key of a new household.
    household: String,
}

impl Destination {
    /// The key of its building, also if the registers do not have the home yet.
    fn building<'a>(&'a self, state: &'a State) -> Option<&'a str> {
        let mut values = self.home.rows.iter().flat_map(|(_, values)| values);
        let new = values.find(|it| it.0 == "building_id").and_then(|it| it.1.as_text());
        new.or_else(|| state.rows().text("dwelling", &self.home.dwelling, "building_id"))
    }

    /// The rows of a home that the registers lack. They have their own receipt, since they stay when a move is undone.
    pub(super) fn operations(&self, state: &State, now_us: i64) -> Result<Vec<Operation>, Status> {
        let mut operations = Vec::new();
        for (name, values) in &self.home.rows {
            if let [(_, Cell::Text(key)), others @ ..] = values.as_slice() {
                let row = (table(name)?, key.as_str());
                operations.extend(row_writes(state, row, others.to_vec(), now_us)?);
            }
        }
        Ok(operations)
    }
}

pub(super) async fn destination(
    api: &IngestApi,
    resident: &str,
    address: &str,
    is_check: bool,
) -> Result<Destination, Status> {
    let base = Base::read(api, is_check).await?;
    let (resident, address) = (resident.to_owned(), address.to_owned());
    let found = tokio::task::spawn_blocking(move || {
        let home = resolution::find_home(&base, &address, &resident)
            .map_err(|why| proto::status(Code::InvalidArgument, why))?;
        let household = base.vault.pseudonym("h", &format!("{resident}|{}", base.now_us));
        Ok(Destination { home, household })
    });
    found.await.map_err(internal)?
}

/// Refuses a corrected address that would send a housemate's help, or the old community's workers, to another door.
pub(super) async fn check_is_no_move(
    api: &IngestApi,
    resident: &str,
    text: &str,
) -> Result<(), Status> {
    let base = Base::read(api, true).await?;
    let homes = base.registers.homes();
    let Some(dwelling) = homes.dwelling_of_resident(resident) else { return Ok(()) };
    let is_move = match resolution::address_change(&base, dwelling, text) {
        _ if homes.address_of(dwelling).as_deref() == Some(text) => false,
        AddressChange::Spelling => false,
        AddressChange::Door => homes.occupants(dwelling).iter().any(|it| *it != resident),
        AddressChange::Community => true,
    };
    if is_move {
        return Err(proto::status(Code::FailedPrecondition, change_texts::correction_is_move()));
    }
    Ok(())
}

/// The correction with what follows from it for the address's text, or for the unit and the room.
pub(super) async fn with_one_door(
    api: &IngestApi,
    request: &CorrectRequest,
) -> Result<CorrectRequest, Status> {
    const FIELDS: [&str; 3] = ["address.text", "dwelling.unit_no", "dwelling.room_no"];
    let mut request = request.clone();
    let [address, unit, room] = FIELDS.map(|it| Some(request.values.get(it)?.trim().to_owned()));
    let asked = Door { address, unit, room };
    if asked == Door::default() {
        return Ok(request);
    }
    let base = Base::read(api, true).await?;
    if let Some(dwelling) = base.registers.homes().dwelling_of_resident(&request.resident_key) {
        let Door { address, unit, room } = resolution::corrected_door(&base, dwelling, asked)
            .map_err(|why| proto::status(Code::InvalidArgument, why))?;
        let values = FIELDS.into_iter().zip([address, unit, room]);
        request.values.extend(values.filter_map(|(field, it)| Some((field.to_owned(), it?))));
    }
    Ok(request)
}

pub(super) struct Relocation<'a> {
    pub(super) movers: &'a [&'a str],
    /// Those who remain in the old home.
    pub(super) staying: &'a [&'a str],
    /// Each device of the old home, and whether it goes along.
    pub(super) devices: Vec<(&'a str, bool)>,
    pub(super) to: &'a Destination,
    /// Of the movers, or empty.
    pub(super) living: &'a str,
}

type Values = Vec<(&'static str, Cell)>;
/// A table, a key and the columns to set.
type RowChange<'a> = (&'static str, &'a str, Values);

fn lives_as(state: &State, resident: &str, codes: &[&str]) -> bool {
    let word = state.population().living(resident).unwrap_or_default();
    let code = dictionary::code_of("resident", "living", word).ok().flatten();
    code.is_some_and(|it| codes.contains(&it))
}

impl<'a> Relocation<'a> {
    /// The people come last, so that a repeat completes a move that was interrupted.
    pub(super) fn operations(
        &self,
        state: &'a State,
        now_us: i64,
    ) -> Result<Vec<Operation>, Status> {
        let mut changes: Vec<RowChange<'_>> = Vec::new();
        changes.extend(self.devices.iter().map(|(id, moves)| self.device(state, id, *moves)));
        changes.extend(self.living_arrangements(state)?);
        let households = self.households(state);
        let households =
            households.iter().map(|(table, key, values)| (*table, key.as_str(), values.clone()));
        let mut operations = self.contacts(state, now_us)?;
        for (name, key, values) in changes.into_iter().chain(households) {
            operations.extend(row_writes(state, (table(name)?, key), values, now_us)?);
        }
        Ok(operations)
    }

    /// Between the movers and everybody else, distances are no longer known. Unless they stay in their building, they
    /// and their neighbours are no longer notified of each other.
    fn contacts(&self, state: &State, now_us: i64) -> Result<Vec<Operation>, Status> {
        let (relations, rows, caller) = (table("relation")?, state.rows(), current());
        let building = |home: &str| rows.text("dwelling", home, "building_id");
        let mut operations = Vec::new();
        for mover in self.movers {
            let old = state.homes().dwelling_of_resident(mover).and_then(building);
            let stays_near = old.is_some() && old == self.to.building(state);
            let others = residents_with_contact(rows, mover);
            let others = others.iter().map(String::as_str).filter(|it| sees(state, &caller, it));
            let owners: BTreeSet<&str> = others.chain([*mover]).collect();
            for row in owners.into_iter().flat_map(|it| rows.having(relations, "resident_key", it))
            {
                let get = |column| relations.position(column).and_then(|at| row.get(at));
                let text = |column| get(column).and_then(Cell::as_text).unwrap_or_default();
                let [owner, other, kind] = ["resident_key", "other_key", "kind"].map(text);
                let is_parted = ![owner, other].iter().all(|it| self.movers.contains(it));
                if !is_parted || ![owner, other].contains(mover) {
                    continue;
                }
                let mut values = Values::new();
                if get("distance_km") != Some(&Cell::Null) {
                    values.push(("distance_km", Cell::Null));
                }
                let code = dictionary::input_code_of("relation", "kind", kind).ok().flatten();
                if code == Some("neighbour") && !stays_near {
                    values.push(("consent", Cell::Bool(false)));
                }
                if !values.is_empty() {
                    values.extend([("other_key", Cell::text(other)), ("kind", Cell::text(kind))]);
                    let time_us = match get("as_of") {
                        Some(Cell::Time(as_of_us)) => now_us.max(as_of_us + 1),
                        _ => now_us,
                    };
                    operations.extend(feed_writes(
                        "correction",
                        (relations, owner),
                        values,
                        time_us,
                    )?);
                }
            }
        }
        Ok(operations)
    }

    /// A device that stays is recorded too, because a vendor's list may place it by its user's name.
    fn device(&self, state: &State, id: &'a str, moves: bool) -> RowChange<'a> {
        let homes = state.homes();
        if !moves {
            return ("device", id, vec![("dwelling_id", cell(state, "device", id, "dwelling_id"))]);
        }
        let mut values = vec![("dwelling_id", Cell::text(&self.to.home.dwelling))];
        let kind = state.rows().text("device", id, "kind").unwrap_or_default();
        // Somebody who lived alone needed no name on their watch.
        if civil::PERSONAL_DEVICES.contains(&kind)
            && state.rows().text("device", id, civil::WEARER).is_none_or(str::is_empty)
        {
            let wearer = homes.wearer(id, state.today());
            values.extend(wearer.map(|it| (civil::WEARER, Cell::text(it))));
        }
        ("device", id, values)
    }

    /// Replaces what the move makes untrue of with whom people live.
    fn living_arrangements(&self, state: &'a State) -> Result<Vec<RowChange<'a>>, Status> {
        let residents = table("resident")?;
        let at = residents.position("living").unwrap_or_default();
        let mut hosts = state.population().occupants(&self.to.home.dwelling);
        hosts.retain(|it| !self.movers.contains(it));
        let mut all = Vec::new();
        for mover in self.movers {
            let is_untrue = if lives_as(state, mover, &["alone"]) {
                !hosts.is_empty()
            } else {
                !self.staying.is_empty() && self.movers.len() == 1
            };
            if !self.living.is_empty() {
                all.push((*mover, parse(state, residents, at, self.living)?));
            } else if is_untrue {
                all.push((*mover, Cell::Null));
            }
        }
        if let [last] = self.staying
            && lives_as(state, last, &["couple", "pure_elder"])
        {
            all.push((*last, Cell::text("alone")));
        }
        let caller = current();
        hosts.retain(|it| lives_as(state, it, &["alone"]) && sees(state, &caller, it));
        all.extend(hosts.into_iter().map(|it| (it, Cell::Null)));
        Ok(all.into_iter().map(|(key, new)| ("resident", key, vec![("living", new)])).collect())
    }

    /// A household keeps its key, and with it its assistance, only if all its members move.
    fn households(&self, state: &State) -> Vec<(&'static str, String, Values)> {
        let (homes, to) = (state.homes(), || ("dwelling_id", Cell::text(&self.to.home.dwelling)));
        let mut groups = BTreeMap::<Option<&str>, Vec<&str>>::new();
        let mut changes = Vec::new();
        for mover in self.movers {
            let left = homes.dwelling_of_resident(mover);
            if left != Some(&self.to.home.dwelling) {
                let household = state.rows().text("resident", mover, "household_id");
                groups.entry(household).or_default().push(mover);
            }
            if let Some(left) = left.filter(|it| *it != self.to.home.dwelling) {
                let values = vec![
                    ("dwelling_id", Cell::text(left)),
                    ("moved_on", Cell::Date(state.today())),
                ];
                changes.push(("former_home", (*mover).to_owned(), values));
            }
            if !state.lives_here(mover) {
                changes.push((
                    "resident",
                    (*mover).to_owned(),
                    vec![("status", Cell::text("living"))],
                ));
            }
        }
        for (number, (old, movers)) in groups.into_iter().enumerate() {
            let members = old.map_or_default(|it| homes.residents_of_household(it));
            let remaining =
                members.iter().filter(|it| state.lives_here(it) && !movers.contains(it)).count();
            if let Some(old) = old.filter(|_| remaining == 0) {
                changes.push(("household", old.to_owned(), vec![to()]));
                continue;
            }
            if let Some(old) = old
                && let Cell::Int(size) = cell(state, "household", old, "size")
            {
                let size = Cell::Int((size - movers.len() as i64).max(remaining as i64));
                changes.push(("household", old.to_owned(), vec![("size", size)]));
            }
            let new = format!("{}{number}", self.to.household);
            changes.push(("household", new.clone(), vec![to()]));
            for mover in movers {
                changes.push((
                    "resident",
                    mover.to_owned(),
                    vec![("household_id", Cell::text(&new))],
                ));
            }
        }
        changes
    }
}
