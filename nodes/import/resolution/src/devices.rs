//! Finds the home of a device. A list of devices adds no people.

use crate::batch::{Batch, Record};
use crate::entry::{Entry, Outcome};
use crate::identify::names_agree;
use crate::texts;
use crate::{World, wearers};
use recognition::ListKind;
use schema::Text;
use schema::table::Cell;

/// Adds the home and the wearer to the entry of a device.
pub(crate) fn complete(
    world: &World<'_>,
    entry: &mut Entry<'_>,
    batch: &mut Batch<'_>,
) -> Result<(), Text> {
    let id = entry.value("device_id").and_then(Cell::as_text).unwrap_or_default();
    let stored = Record::of_row("device", world.cluster.row("device", id).unwrap_or_default());
    if crate::moves::keep_handover(world, entry, &stored, batch) {
        return Ok(());
    }
    if entry.value("dwelling_id").is_none() {
        // A line without an address leaves a known device where it is, unless it names somebody from elsewhere.
        let dwelling = stored.text("dwelling_id");
        let is_vendors = entry.line.kind() == ListKind::Devices;
        let stays = !is_vendors
            || match place(world, entry, batch) {
                Ok(()) => false,
                Err(_)
                    if entry.unsettled.is_none()
                        && !wearers::candidates(world, entry, dwelling).is_empty() =>
                {
                    true
                }
                Err(reason) => return Err(reason),
            };
        if stays {
            Record::among(&mut entry.records, "device").set("dwelling_id", Cell::text(dwelling));
        }
    }
    wearers::assign(world, entry, &stored, batch)?;
    Ok(())
}

/// Sets the home of an entry, and its person if the named user lives there.
fn place(world: &World<'_>, entry: &mut Entry<'_>, batch: &mut Batch<'_>) -> Result<(), Text> {
    // The user's name and the rest of the address outweigh a misspelled community.
    if let Some(address) = entry.unsettled.as_mut().filter(|it| {
        it.area.code.is_empty()
            && it.premises.is_one_home()
            && !it.premises.estate.is_empty()
            && !world.regions.gazetteer.is_empty()
    }) {
        address.area.community.clear();
    }
    let (people, homes, user) = (&world.people, &world.homes, &entry.described.identity);
    let has_name = |it: &usize| names_agree(&people.all[*it].described.identity.name, &user.name);
    let holder = people.with_number(&user.document).filter(has_name);
    let occupant = |home: usize| {
        let members =
            homes.all[home].household.into_iter().flat_map(|it| &people.households[it].members);
        let mut members = members.copied().filter(|it| people.home_of(*it) == Some(home));
        members.find(|it| {
            !user.name.is_empty() && people.all[*it].described.identity.name == user.name
        })
    };
    let mut users = holder
        .or(entry.home.and_then(occupant))
        .map_or_else(|| world.namesakes(entry), |it| vec![it]);
    let address = entry.address(homes);
    users.retain(|person| {
        let has_phone = || {
            user.phones.iter().any(|it| people.all[*person].described.identity.phones.contains(it))
        };
        people.home_of(*person).is_some_and(|home| match (entry.home, address) {
            (Some(found), _) => found == home,
            (None, Some(address)) => homes.may_be_at(home, address),
            // A name alone may be that of somebody whom no list has.
            (None, None) => holder.is_some() || has_phone(),
        })
    });
    if let [person] = users[..] {
        (entry.home, entry.outcome) = (people.home_of(person), Outcome::Person(person));
    } else if entry.home.is_none() {
        return Err(match address {
            Some(address) if users.len() > 1 || homes.index.find(address).len() > 1 => {
                texts::several_homes_fit()
            }
            Some(_) => texts::no_home_at_address(),
            None => texts::device_address_missing(),
        });
    } else if !user.name.is_empty() && !people.all.is_empty() {
        batch.warn(entry.line, texts::user_lives_elsewhere());
    }
    Ok(())
}
