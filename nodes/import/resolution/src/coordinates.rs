//! Gives known buildings their coordinates, from a list of addresses of buildings or of homes.

use crate::World;
use crate::batch::{Batch, Record};
use crate::entry::Entry;
use crate::texts;
use address::Address;
use std::collections::{BTreeSet, HashMap};

/// The estate, group, house number and building, without unit and room.
fn building(address: &Address) -> String {
    address.parts()[..4].join("|")
}

pub(crate) fn write<'a>(world: &World<'_>, entries: &[Entry<'a>], batch: &mut Batch<'a>) {
    let homes = &world.homes;
    let mut by_building: HashMap<String, Vec<usize>> = HashMap::new();
    for home in (0..homes.all.len())
        .filter(|it| homes.is_located(*it) && !homes.all[*it].building.is_empty())
    {
        by_building.entry(building(homes.index.address(home))).or_default().push(home);
    }
    let record = |entry: &Entry<'_>| {
        entry.error.clone().map_or(Ok(()), Err)?;
        let address = entry.address(homes).ok_or_else(texts::building_not_identified)?;
        let found = by_building.get(&building(address)).into_iter().flatten();
        let found = found.filter(|it| homes.index.address(**it).area.agrees_with(&address.area));
        let keys: BTreeSet<&str> = found.map(|it| homes.all[*it].building.as_str()).collect();
        let key =
            keys.first().filter(|_| keys.len() == 1).ok_or_else(texts::building_not_identified)?;
        let mut record = Record::new("building", &[("building_id", key)]);
        crate::regions::locate(entry.line, &mut record).map(|()| record)
    };
    for entry in entries {
        if let Err(reason) = record(entry).and_then(|it| batch.write(entry.line, vec![it])) {
            batch.reject(entry.line, reason);
        }
    }
}
