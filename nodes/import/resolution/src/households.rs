//! Puts people into households, and households into homes.

use crate::World;
use crate::batch::{Batch, Record};
use crate::entry::Entry;
use crate::homes::detail;
use crate::people::is_assistance;
use crate::texts;
use recognition::{Field, ListKind};
use schema::identity::{self, Document};
use schema::table::Cell;
use std::collections::{BTreeMap, HashMap, HashSet};

/// For each line, a text that is equal within a household. It is empty where the list does not group people.
pub(crate) fn labels(entries: &[Entry<'_>]) -> Vec<String> {
    let (mut label, mut head) = (String::new(), "");
    let labels = entries.iter().enumerate().map(|(at, entry)| {
        let line = entry.line;
        let (number, name) = (
            line.first_of(&[Field::HeadNumber, Field::HouseholdNumber]),
            line.field(Field::HeadName),
        );
        let relation = line.field(Field::HeadRelation);
        let is_head = relation == "户主" || relation.ends_with("本人");
        // Members follow their head, whose cells they leave blank.
        let is_member = !relation.is_empty()
            || (line.list.has(Field::HeadName) && line.kind() == ListKind::Assistance);
        if !number.is_empty() {
            label = Document::parse(number)
                .map_or_else(|_| identity::compact(number), |it| it.as_str().to_owned());
        } else if is_head || (!name.is_empty() && (name != head || line.at == 0)) {
            label = format!("line {at}");
        } else if name.is_empty() && (!is_member || line.at == 0) {
            label.clear();
        }
        head = name;
        label.clone()
    });
    labels.collect()
}

fn class<'e>(entry: &'e Entry<'_>) -> &'e str {
    entry.value("assist_class").and_then(Cell::as_text).unwrap_or_default()
}

fn new_household(world: &mut World<'_>, founder: usize, home: Option<usize>) -> usize {
    let mut key = world.cluster.pseudonym("h", &world.people.all[founder].key);
    while world.people.household_keys.contains_key(&key) {
        key = world.cluster.pseudonym("h", &key);
    }
    let household = world.people.household(&key);
    world.people.households[household].home = home;
    household
}

/// Where a person lives after this line. Only a roster moves people, and a vaguer spelling moves nobody.
fn destination(
    world: &mut World<'_>,
    entry: &Entry<'_>,
    person: usize,
    family: Option<usize>,
    batch: &mut Batch<'_>,
) -> Option<usize> {
    let (homes, current) = (&world.homes, world.people.home_of(person));
    let Some(address) = entry.address(homes) else { return current.or(family) };
    if let Some(home) = current {
        let known = homes.index.address(home);
        let is_located_now = entry.home.is_some() && !homes.is_located(home);
        if known.agrees_with(address) && detail(known) >= detail(address) && !is_located_now {
            return current;
        }
        if known.parts() == address.parts()
            && address.area.code.is_empty()
            && !known.area.code.is_empty()
        {
            batch.warn(entry.line, texts::home_stays_without_community());
            return current;
        }
        if address.is_misspelling_of(known) && entry.home.is_none_or(|it| !homes.all[it].exists) {
            batch.warn(entry.line, texts::home_stays_misspelled());
            return current;
        }
        let only_names_region = address.premises == address::Premises::default()
            && !entry.line.list.has(Field::Address);
        if (entry.line.kind() != ListKind::Roster
            || entry.is_outdated
            || known.text.is_empty()
            || only_names_region)
            && homes.is_located(home)
        {
            batch.warn(entry.line, texts::known_home_stays());
            return current;
        }
    }
    if address.area.code.is_empty() && !world.regions.gazetteer.is_empty() {
        batch.warn(entry.line, texts::home_without_community());
    }
    entry.home.or(family.filter(|it| homes.index.address(*it).agrees_with(address))).or_else(|| {
        let address = entry.unsettled.as_deref()?;
        batch.warn(entry.line, texts::home_not_identified());
        Some(world.homes.add_unlocated(world.cluster, &world.people.all[person].key, address))
    })
}

/// The entries that are the first of their person, with that person.
fn listed<'e>(entries: &'e [Entry<'_>]) -> impl Iterator<Item = (usize, usize)> + 'e {
    entries
        .iter()
        .enumerate()
        .filter(|it| !it.1.is_repeat)
        .filter_map(|(at, entry)| Some((at, entry.person()?)))
}

/// A household keeps its key when all its members move together. Nobody gains assistance by moving in.
pub(crate) fn arrange<'a>(world: &mut World<'_>, entries: &mut [Entry<'a>], batch: &mut Batch<'a>) {
    let labels = labels(entries);
    let (mut destinations, mut family_homes) = (HashMap::new(), HashMap::new());
    for (at, person) in listed(entries).collect::<Vec<_>>() {
        if crate::moves::has_former_home(world, &entries[at], person, batch) {
            entries[at].keeps_place = true;
            destinations.insert(person, world.people.home_of(person));
            continue;
        }
        let home =
            destination(world, &entries[at], person, family_homes.get(&labels[at]).copied(), batch);
        destinations.insert(person, home);
        if let Some(home) = home.filter(|_| !labels[at].is_empty()) {
            family_homes.entry(&labels[at]).or_insert(home);
        }
    }
    if entries.first().is_some_and(|it| it.line.kind() == ListKind::Assistance) {
        return assist(world, entries, &labels, &destinations, batch);
    }
    let (mut households, mut movers) = (HashMap::new(), Vec::new());
    for (at, person) in listed(entries) {
        let (home, people) = (destinations[&person], &mut world.people);
        let stays = |household: &usize| {
            let former = people.households[*household].home;
            former == home
                || former.is_none()
                || people.present(*household).all(|it| destinations.get(&it) == Some(&home))
        };
        let Some(household) = people.all[person].household.filter(stays) else {
            movers.push((at, person, home));
            continue;
        };
        if std::mem::replace(&mut people.households[household].home, home) != home {
            people.join(person, household, &mut world.homes);
        }
        if !people.households[household].is_assisted || is_assistance(class(&entries[at])) {
            households.entry((&labels[at], class(&entries[at]), home)).or_insert(household);
        }
    }
    for (at, person, home) in movers {
        let (entry, people) = (&entries[at], &world.people);
        if people.all[person].household.is_some_and(|it| people.households[it].is_assisted) {
            batch.warn(entry.line, texts::leaves_assisted_household());
        }
        let is_open = |it: &usize| {
            let household = &people.households[*it];
            household.home == home && !household.is_assisted && people.present(*it).next().is_some()
        };
        let is_plain = labels[at].is_empty() && !entry.line.list.has_column("assist_class");
        let resident =
            home.and_then(|it| world.homes.all[it].household).filter(|it| is_plain && is_open(it));
        let household = if home.is_some() {
            let household = households.entry((&labels[at], class(entry), home));
            *household
                .or_insert_with(|| resident.unwrap_or_else(|| new_household(world, person, home)))
        } else if entry.records.iter().any(|it| it.table == "household") {
            new_household(world, person, None)
        } else {
            continue;
        };
        world.people.join(person, household, &mut world.homes);
    }
}

/// Gives each family of an assistance list a household in each home that its members live in.
fn assist<'a>(
    world: &mut World<'_>,
    entries: &mut [Entry<'a>],
    labels: &[String],
    destinations: &HashMap<usize, Option<usize>>,
    batch: &mut Batch<'a>,
) {
    let mut families: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for (at, entry) in entries.iter().enumerate().filter(|it| !it.1.is_repeat) {
        let household = entry.person().and_then(|it| world.people.all[it].household);
        let label = match household.filter(|_| entry.value("size") != Some(&Cell::Int(1))) {
            _ if !labels[at].is_empty() => labels[at].clone(),
            Some(household) => format!("household {household} {}", class(entry)),
            None => format!("single {at}"),
        };
        families.entry(label).or_default().push(at);
    }
    let (mut claimed, mut complete) = (HashSet::new(), Vec::new());
    for (label, lines) in &families {
        share_values(entries, lines);
        let members: Vec<(usize, usize)> =
            lines.iter().filter_map(|at| Some((*at, entries[*at].person()?))).collect();
        let head = world.people.with_number(label).and_then(|it| world.people.all[it].household);
        let mut known: Vec<usize> =
            members.iter().filter_map(|it| world.people.all[it.1].household).collect();
        known.extend(head.filter(|it| world.people.households[*it].is_assisted));
        known.sort_by_key(|it| !world.people.households[*it].is_assisted);
        let family_home = members.iter().find_map(|it| destinations[&it.1]);
        let family_home = family_home.or(head.and_then(|it| world.people.households[it].home));
        let mut households = BTreeMap::new();
        for &(at, person) in &members {
            let home = destinations[&person].or(family_home);
            let household = *households.entry(home).or_insert_with(|| {
                let mut free = known.iter().copied().filter(|it| !claimed.contains(it));
                let found = free.find(|it| world.people.households[*it].home == home);
                let household = found.unwrap_or_else(|| new_household(world, person, home));
                let was_assisted = world.people.households[household].is_assisted;
                let names_all = match entries[at].value("size") {
                    Some(Cell::Int(size)) => {
                        (if was_assisted { members.len() } else { lines.len() }) as i64 >= *size
                    }
                    _ => {
                        !was_assisted && (!labels[at].is_empty() || class(&entries[at]) == "tekun")
                    }
                };
                claimed.insert(household);
                complete.extend(names_all.then_some((at, household)));
                household
            });
            if world.people.all[person].household != Some(household) {
                world.people.join(person, household, &mut world.homes);
            }
        }
        if households.len() > 1 {
            batch.warn(entries[members[0].0].line, texts::members_live_apart());
        }
    }
    for (at, household) in complete {
        let others: Vec<usize> =
            world.people.present(household).filter(|it| !destinations.contains_key(it)).collect();
        separate(world, &entries[at], &others, batch);
    }
}

/// A family's values are often written only on its first line.
fn share_values(entries: &mut [Entry<'_>], lines: &[usize]) {
    let mut shared = Record::new("household", &[]);
    for record in
        lines.iter().flat_map(|at| &entries[*at].records).filter(|it| it.table == "household")
    {
        for (column, cell) in &record.values {
            shared.fill(column, cell.clone());
        }
    }
    for (at, (column, cell)) in
        lines.iter().flat_map(|at| shared.values.iter().map(move |it| (*at, it)))
    {
        Record::among(&mut entries[at].records, "household").fill(column, cell.clone());
    }
}

/// People who share a home with an assisted family but are not on its list become a household of their own.
fn separate<'a>(world: &mut World<'_>, entry: &Entry<'a>, others: &[usize], batch: &mut Batch<'a>) {
    let Some(&first) = others.first() else { return };
    let home = world.people.home_of(first);
    let household = new_household(world, first, home);
    let key = world.people.households[household].key.clone();
    let dwelling = home.map_or("", |it| &world.homes.all[it].key);
    let mut records =
        vec![Record::new("household", &[("household_id", &key), ("dwelling_id", dwelling)])];
    for &person in others {
        world.people.join(person, household, &mut world.homes);
        world.people.all[person].is_regrouped = false;
        let resident = Record::new(
            "resident",
            &[("resident_key", &world.people.all[person].key), ("household_id", &key)],
        );
        records.push(Record { overrides: true, ..resident });
    }
    let outcome = batch.write(entry.line, records).err();
    batch.warn(entry.line, outcome.unwrap_or_else(texts::housemates_not_listed));
}
