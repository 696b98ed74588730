//! Moves and handovers that staff record: finds the new home, and keeps a list's unchanged line from undoing them.

use crate::address_texts;
use crate::batch::{Batch, Record};
use crate::entry::Entry;
use crate::homes::{Homes, detail, stored_address, without_long_numbers};
use crate::regions::Regions;
use crate::texts;
use crate::{Cluster, World, wearers};
use address::{Address, CHARS_MAX, Premises};
use recognition::ListKind;
use schema::civil::{WEARER, WEARING};
use schema::table::Cell;

/// The home at an address.
#[derive(Debug)]
pub struct NewHome {
    pub dwelling: String,
    pub address: String,
    /// The rows that the registers lack for it: each table with its columns, referenced tables first.
    pub rows: Vec<(&'static str, Vec<(&'static str, Cell)>)>,
}

/// Finds or describes the home at an address. A home without a number is a new one, whose key comes from `resident`.
pub fn find_home(
    cluster: &dyn Cluster,
    text: &str,
    resident: &str,
) -> Result<NewHome, schema::Text> {
    if let Some(dwelling) = crate::door::dwelling_by_building(cluster, text) {
        return Ok(NewHome { dwelling, address: text.to_owned(), rows: Vec::new() });
    }
    let gazetteer = Regions::load(cluster).gazetteer;
    let address = Address::parse(&gazetteer, "", "", &without_long_numbers(text))
        .ok_or_else(|| format!("an address has at most {CHARS_MAX} characters"))?;
    let mut homes = Homes::load(cluster, &gazetteer);
    let home = match homes.settle(cluster, &address, true) {
        Some(home) => home,
        None if address.premises == Premises::default() || homes.index.find(&address).len() > 1 => {
            return Err(address_texts::address_names_no_home());
        }
        None => homes.add_unlocated(cluster, resident, &address),
    };
    let (dwelling, found) = (homes.all[home].key.clone(), homes.index.address(home).clone());
    if found.area.code.is_empty() && !gazetteer.is_empty() {
        return Err(address_texts::address_names_no_community());
    }
    let mut records = Vec::new();
    if !homes.all[home].exists {
        homes.describe(cluster, home, &mut records);
    }
    let rows = records.into_iter().map(|it| (it.table, it.values)).collect();
    Ok(NewHome { dwelling, address: found.text, rows })
}

/// What another text of a dwelling's address would change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AddressChange {
    Spelling,
    Door,
    Community,
}

pub fn address_change(cluster: &dyn Cluster, dwelling: &str, text: &str) -> AddressChange {
    let gazetteer = Regions::load(cluster).gazetteer;
    let row = Record::of_row("address", cluster.row("address", dwelling).unwrap_or_default());
    let known = stored_address(&row, &gazetteer);
    let new = Address::parse(&gazetteer, "", row.text("community"), text).unwrap_or_default();
    let is_spelling = !known.premises.is_one_home()
        || new.is_misspelling_of(&known)
        || (new.agrees_with(&known) && detail(&new) >= detail(&known));
    if !new.area.agrees_with(&known.area) {
        AddressChange::Community
    } else if is_spelling {
        AddressChange::Spelling
    } else {
        AddressChange::Door
    }
}

/// Whether the line's address may be that of this dwelling. `None` if it has no address.
fn is_at(world: &World<'_>, entry: &Entry<'_>, dwelling: &str) -> Option<bool> {
    let (homes, address) = (&world.homes, entry.address(&world.homes)?);
    Some(homes.by_key.get(dwelling).is_some_and(|&home| match entry.home {
        Some(found) if homes.all[found].exists => found == home,
        _ => homes.may_be_at(home, address),
    }))
}

/// Whether a roster still has a person at a home that staff have moved them out of, or at none.
pub(crate) fn has_former_home(
    world: &World<'_>,
    entry: &Entry<'_>,
    person: usize,
    batch: &mut Batch<'_>,
) -> bool {
    let (line, current) = (entry.line, world.people.home_of(person));
    if line.kind() != ListKind::Roster || (entry.home.is_some() && entry.home == current) {
        return false;
    }
    let former = world.cluster.former_homes(&world.people.all[person].key, &line.list.plan.name);
    let is_former = former.iter().any(|it| is_at(world, entry, it) == Some(true));
    if is_former {
        batch.warn(line, texts::recorded_move_stays());
    }
    is_former || (!former.is_empty() && entry.address(&world.homes).is_none())
}

/// Whether a line says of a device what its list said before.
fn is_unchanged(world: &World<'_>, entry: &Entry<'_>, [dwelling, wearer]: &[String; 2]) -> bool {
    let stated = entry.value("dwelling_id").and_then(Cell::as_text);
    let is_there = stated.map(|it| it == dwelling).or_else(|| is_at(world, entry, dwelling));
    if !wearer.is_empty() {
        return is_there != Some(false) && wearers::may_name(world, entry, wearer);
    }
    // Without an address, the user's name places the device.
    let (people, user) = (&world.people, &entry.described.identity);
    let lived_there = |person: &usize| {
        let former = world.cluster.former_homes(&people.all[*person].key, "");
        former.contains(dwelling)
            || people.home_of(*person).is_some_and(|it| world.homes.all[it].key == *dwelling)
    };
    !wearers::is_assignment(entry)
        && is_there.unwrap_or_else(|| match people.with_number(&user.document) {
            Some(holder) => lived_there(&holder),
            None => world.named(&user.name).iter().any(lived_there),
        })
}

/// Leaves a device where staff have put it, unless its line has changed. True if the line differs from their record.
pub(crate) fn keep_handover(
    world: &World<'_>,
    entry: &mut Entry<'_>,
    stored: &Record,
    batch: &mut Batch<'_>,
) -> bool {
    let (line, id) = (entry.line, stored.text("device_id"));
    let listed =
        world.cluster.before_handover(id, &line.list.plan.name, wearers::is_assignment(entry));
    let Some(listed) = listed.iter().find(|it| is_unchanged(world, entry, it)) else {
        return false;
    };
    let dwelling = stored.text("dwelling_id");
    Record::among(&mut entry.records, "device").set("dwelling_id", Cell::text(dwelling));
    entry.keeps_place = *listed != [dwelling, stored.text(WEARER)];
    if entry.keeps_place {
        batch.mention(line, "device", id);
        batch.warn(line, texts::recorded_handover_stays(id));
    }
    entry.keeps_place
}

/// Removes the columns that say where somebody or something is, so that the list's earlier values stay its last.
pub(crate) fn leave_out_place(records: &mut [Record]) {
    for Record { table, values, .. } in records {
        values.retain(|(column, _)| match *table {
            "resident" => *column != "household_id",
            "household" => !["dwelling_id", "size"].contains(column),
            "device" => !["dwelling_id", "room"].contains(column) && !WEARING.contains(column),
            _ => true,
        });
    }
}
