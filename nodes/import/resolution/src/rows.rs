//! Gives the records of an identified line their keys, and writes them.

use crate::World;
use crate::batch::{Batch, Record, row_id};
use crate::entry::Entry;
use crate::list::Line;
use crate::people::{Status, is_assistance};
use crate::states::Effect;
use crate::texts;
use address::Address;
use recognition::{Field, ListKind};
use schema::Text;
use schema::identity::{mask_document, mask_name};
use schema::table::{Cell, ColumnType, Table};
use schema::{civil, dictionary};

/// The place of registration of somebody from a district whose code is not known.
const ELSEWHERE: &str = "000000000000";

/// The key of the line's row in a register, by the name of its column. Empty if the line has none.
type Keys<'k> = &'k dyn Fn(&str) -> String;

pub(crate) fn site_records(
    world: &World<'_>,
    line: Line<'_>,
    keys: Keys<'_>,
) -> Result<Vec<Record>, Text> {
    let mut records = Vec::new();
    for (name, mut texts) in line.site_texts() {
        let table = world
            .cluster
            .site()
            .table(name)
            .ok_or_else(|| format!("the site has declared nothing for {name}"))?;
        let mut subject = String::new();
        if let Some(about) = table.subject() {
            let column = about.columns[0].name;
            let stated = texts.iter().position(|it| it.0 == column).map(|at| texts.remove(at).1);
            subject = stated
                .map_or_else(|| Ok(keys(column)), |key| reference(world, line, about, key))?;
            if subject.is_empty() && (table.is_own() || !texts.is_empty()) {
                return Err(texts::row_reference_unknown(about.name));
            }
        }
        let rows = formats::site::rows(table, &subject, &texts, line.list.zone)?;
        records.extend(rows.into_iter().map(|row| Record::of_row(table.register(), row)));
    }
    Ok(records)
}

/// The key that a list's own reference means.
fn reference(world: &World<'_>, line: Line<'_>, table: &Table, text: &str) -> Result<String, Text> {
    let exists = || world.has_row(table.name, text);
    let key = match table.name {
        "resident" => {
            world.people.find(world.cluster, text).map(|it| world.people.all[it].key.clone())
        }
        "region" if !text.is_ascii() => world.regions.code(line, text),
        "organisation" if !exists() => world.regions.organisation_named(text).cloned(),
        "dwelling" | "household" | "building" if !exists() => None,
        _ => Some(text.to_owned()),
    };
    key.ok_or_else(|| texts::row_reference_unknown(table.name))
}

/// Checks the references that the list itself states.
fn resolve_references(world: &World<'_>, line: Line<'_>, record: &mut Record) -> Result<(), Text> {
    let Some(table) = civil::table(record.table) else { return Ok(()) };
    for (column, cell) in &mut record.values {
        let referenced =
            table.position(column).and_then(|at| dictionary::referenced_table(table, at));
        if let (Some(referenced), Cell::Text(text)) = (referenced, cell) {
            *text = reference(world, line, referenced, text)?;
        }
    }
    Ok(())
}

/// Reads an entry and checks its references.
pub(crate) fn read<'a>(world: &World<'_>, line: Line<'a>, batch: &mut Batch<'a>) -> Entry<'a> {
    let mut warnings = Vec::new();
    let mut entry = Entry::read(world, line, &mut warnings);
    if entry.error.is_none() {
        entry.error = crate::ledgers::complete(world, &mut entry, &mut warnings).err();
    }
    if entry.error.is_none() {
        entry.error =
            entry.records.iter_mut().find_map(|it| resolve_references(world, line, it).err());
    }
    for warning in warnings {
        batch.warn(line, warning);
    }
    entry
}

pub(crate) fn write<'a>(
    world: &mut World<'_>,
    mut entry: Entry<'a>,
    batch: &mut Batch<'a>,
) -> Result<(), Text> {
    let (line, person, cluster) = (entry.line, entry.person(), world.cluster);
    let mut records = std::mem::take(&mut entry.records);
    if let Some(table) = line.list.register() {
        let record = Record::among(&mut records, table.name);
        if table.position("lon").is_some() {
            crate::regions::locate(line, record)?;
        }
    }
    if line.kind() == ListKind::Organisations {
        world.regions.organisation(cluster, line, &mut records, batch)?;
    }
    let home = person.map_or(entry.home, |it| world.people.home_of(it));
    if entry.keeps_place {
        records.retain(|it| !matches!(it.table, "dwelling" | "building"));
    } else if let Some(home) = home {
        world.homes.complete(cluster, line, home, &mut records)?;
    } else if person.is_some() && line.kind() != ListKind::Table {
        for record in records.extract_if(.., |it| matches!(it.table, "dwelling" | "building")) {
            batch.warn(line, texts::home_values_left_out(record.table));
        }
    }
    if !line.field(Field::Grid).is_empty()
        && !entry.keeps_place
        && records.iter().all(|it| it.table != "grid")
    {
        batch.warn(line, texts::grid_left_out());
    }
    if let Some(person) = person {
        add_person(world, &entry, person, &mut records, batch)?;
    } else if !line.list.contacts.is_empty() {
        batch.warn(line, texts::contacts_left_out());
    }
    if person.is_none() && line.kind() != ListKind::Table {
        records.retain(|it| it.table != "listed_amount");
    } else if line.kind() != ListKind::Table && records.iter().any(|it| it.table == "listed_amount")
    {
        crate::ledgers::complete_amount(world, line, &mut records);
    }
    add_keys(world, line, (person, home), &mut records, batch)?;
    let main =
        line.list.register().and_then(|table| records.iter().find(|it| it.table == table.name));
    if entry.effect == Effect::Withdrawn {
        return withdraw(world, line, main, batch);
    }
    if let Some(record) = main {
        let community = home.map_or("", |it| &world.homes.index.address(it).area.code);
        crate::ledgers::count(line, record, community, batch);
    }
    let own = line.list.register().filter(|_| person.is_none()).map(|table| {
        (table.name, Record::among(&mut records, table.name).text(table.columns[0].name).to_owned())
    });
    if entry.keeps_place {
        crate::moves::leave_out_place(&mut records);
    }
    batch.write(line, records)?;
    if let Some((table, key)) = own {
        world.added.insert(row_id(table, key.as_bytes()));
        if table == "resident" && world.people.find(cluster, &key).is_none() {
            world.people.add(&key, entry.described);
        }
    }
    if let Some(home) = home.filter(|_| !entry.keeps_place) {
        world.homes.mark_written(home);
    }
    Ok(())
}

/// Takes back the record that an earlier list gave, if there is one.
fn withdraw<'a>(
    world: &World<'_>,
    line: Line<'a>,
    record: Option<&Record>,
    batch: &mut Batch<'a>,
) -> Result<(), Text> {
    let stored = record.zip(line.list.register()).and_then(|(record, table)| {
        let key = [(table.columns[0].name, record.text(table.columns[0].name))];
        let is_known =
            world.has_row(table.name, key[0].1) || batch.keys.repeats(table.name, key[0].1);
        is_known.then(|| Record { deleted: true, ..Record::new(table.name, &key) })
    });
    let Some(stored) = stored else {
        crate::states::leave_out(line, batch);
        return Ok(());
    };
    batch.write(line, vec![stored])
}

fn add_keys(
    world: &World<'_>,
    line: Line<'_>,
    (person, home): (Option<usize>, Option<usize>),
    records: &mut Vec<Record>,
    batch: &mut Batch<'_>,
) -> Result<(), Text> {
    let (person, home) =
        (person.map(|it| &world.people.all[it]), home.map(|it| &world.homes.all[it]));
    let register = line.list.register().map(|it| it.name);
    let own = records
        .iter()
        .find(|it| Some(it.table) == register && person.is_none_or(|_| it.table != "resident"))
        .cloned();
    let keys = |column: &str| {
        let key = match column {
            "resident_key" => person.map(|it| &it.key),
            "household_id" => {
                person.and_then(|it| it.household).map(|it| &world.people.households[it].key)
            }
            "dwelling_id" => home.map(|it| &it.key),
            "building_id" => home.map(|it| &it.building),
            _ => None,
        };
        key.map(String::as_str)
            .or(own.as_ref().map(|it| it.text(column)))
            .unwrap_or_default()
            .to_owned()
    };
    if person.is_none() && world.cluster.is_erased(&keys("resident_key")) {
        return Err(texts::row_of_erased_person());
    }
    for record in records.iter_mut() {
        let Some(table) = civil::table(record.table) else { continue };
        let is_entity = schema::site::SUBJECTS.contains(&table.name);
        let has_id = Some(table.name) == register && record.get(table.columns[0].name).is_some();
        for (at, column) in table.columns.iter().enumerate().rev() {
            let is_subject = matches!(
                (table.name, column.name),
                (_, "resident_key") | ("device", "dwelling_id")
            );
            if !(at < table.key || is_subject) || record.get(column.name).is_some() {
                continue;
            }
            let is_id = at == 0 && !is_entity && dictionary::referenced_table(table, at).is_none();
            let cell = match keys(column.name) {
                key if !key.is_empty() => Cell::Text(key),
                _ if is_id && column.kind == ColumnType::Text => {
                    Cell::Text(crate::record_keys::derive(world, line, record, batch))
                }
                _ if column.name == "ver" => Cell::Int(1),
                _ => return Err(texts::row_lacks_key(format!("{}.{}", table.name, column.name))),
            };
            record.set(column.name, cell);
        }
        if has_id {
            crate::record_keys::qualify(world, line, record, batch);
        }
    }
    records.extend(site_records(world, line, &keys)?);
    Ok(())
}

fn registration(
    world: &World<'_>,
    line: Line<'_>,
    person: usize,
    batch: &mut Batch<'_>,
) -> Option<Cell> {
    let (stated, gazetteer) = (line.field(Field::RegisteredAddress), &world.regions.gazetteer);
    let address = if !stated.is_empty() {
        Address::parse(gazetteer, "", "", stated)
    } else if line.list.may_give_registration && !line.list.plan.is_registration_open {
        Address::parse(gazetteer, line.field(Field::Street), line.field(Field::Community), "")
    } else {
        None
    };
    let region = world.regions.smallest(address.as_ref()?);
    let known = &world.people.all[person].registration;
    if stated.is_empty() && !known.is_empty() {
        // An assumption replaces nothing, but it confirms.
        return region.filter(|it| it.code == *known).map(|it| Cell::text(&it.code));
    }
    let area = address?.area;
    let names_other =
        !area.district.is_empty() || stated.contains(['省', '市']) && !area.street.is_empty();
    if region.is_none() && names_other && !gazetteer.is_empty() {
        batch.warn(line, texts::registered_elsewhere_assumed());
        return Some(Cell::text(ELSEWHERE));
    }
    if region.is_none() && !stated.is_empty() {
        batch.warn(line, texts::registered_address_unknown());
    }
    region.map(|it| Cell::text(&it.code))
}

/// A registration in the home's own community may have been assumed, so it yields even to an older list.
fn replace_registration(
    world: &mut World<'_>,
    line: Line<'_>,
    at: usize,
    code: &str,
    batch: &mut Batch<'_>,
) -> Result<(), Text> {
    let community = world.people.home_of(at).map(|it| &world.homes.index.address(it).area.code);
    let person = &mut world.people.all[at];
    if !code.is_empty() && person.registration != code {
        let former = std::mem::replace(&mut person.registration, code.to_owned());
        if !former.is_empty() && community == Some(&former) {
            let record =
                Record::new("resident", &[("resident_key", &person.key), ("hukou_code12", code)]);
            batch.write_apart(line, Record { overrides: true, ..record })?;
        }
    }
    Ok(())
}

/// A no replaces a roster's earlier yes. For a household, all members must say it.
fn add_denials(world: &mut World<'_>, line: Line<'_>, at: usize, records: &mut Vec<Record>) {
    let (people, person) = (&world.people, &world.people.all[at]);
    for (table, column, [denied, otherwise]) in line.denials() {
        let household = person.household.filter(|_| table == "household");
        let key = household.map_or(&person.key, |it| &people.households[it].key);
        if world.cluster.roster_text(table, key, column) != Some(denied) {
            continue;
        }
        world.denials.insert((at, denied));
        let mut members = household.into_iter().flat_map(|it| people.present(it));
        if members.all(|it| world.denials.contains(&(it, denied))) {
            Record::among(records, table).fill(column, Cell::text(otherwise));
        }
    }
}

fn add_person(
    world: &mut World<'_>,
    entry: &Entry<'_>,
    at: usize,
    records: &mut Vec<Record>,
    batch: &mut Batch<'_>,
) -> Result<(), Text> {
    let (line, is_roster) = (entry.line, entry.line.kind() == ListKind::Roster);
    if line.kind() == ListKind::Deaths {
        add_death(world, at, Record::among(records, "death_case"))?;
    }
    add_denials(world, line, at, records);
    let resident = Record::among(records, "resident");
    resident.fill("hukou_code12", registration(world, line, at, batch).unwrap_or(Cell::Null));
    replace_registration(world, line, at, resident.text("hukou_code12"), batch)?;
    let person = &mut world.people.all[at];
    resident.set("resident_key", Cell::text(&person.key));
    if person.status == Status::Dead && Status::of(resident) != Status::Dead {
        resident.set("status", Cell::Null);
        if line.kind() <= ListKind::Disability {
            batch.warn(line, texts::person_stays_dead());
        }
    } else if resident.get("status").or(resident.get("death_date")).is_some() {
        person.status = Status::of(resident);
        let day = line.day(Field::Departed)?.or(line.day(Field::Ended)?);
        if let Some(day) =
            day.filter(|_| person.status != Status::Here && resident.get("status").is_some())
        {
            let left = Record::new(
                "resident",
                &[("resident_key", &person.key), ("status", resident.text("status"))],
            );
            batch.write_since(line, left, day)?;
        }
    }
    // A list confirms what it gave before, which then outlasts an undo of the earlier one.
    let (cluster, key) = (world.cluster, person.key.clone());
    let restates = |column| is_roster || cluster.is_from_plan(&key, column, &line.list.plan.name);
    if std::mem::take(&mut person.is_changed) || restates("name_mask") {
        let identity = &person.described.identity;
        resident.set("name_mask", Cell::Text(mask_name(&identity.name)));
        resident.set("id_mask", Cell::Text(mask_document(&identity.document)));
        resident.fill("birth_ym", Cell::text(identity.birth.get(..7).unwrap_or_default()));
        resident.fill(
            "sex",
            Cell::text(person.described.is_female.map_or("", |it| if it { "F" } else { "M" })),
        );
    }
    if let Some(household) = person.household.map(|it| &mut world.people.households[it]) {
        let is_regrouped = std::mem::take(&mut person.is_regrouped);
        if is_regrouped || restates("household_id") {
            resident.set("household_id", Cell::text(&household.key));
            resident.overrides = is_regrouped && line.kind() == ListKind::Assistance;
            let dwelling = household.home.map_or("", |it| &world.homes.all[it].key);
            Record::among(records, "household").fill("dwelling_id", Cell::text(dwelling));
        }
        if let Some(class) = records.iter().find_map(|it| it.get("assist_class")?.as_text()) {
            household.is_assisted = is_assistance(class);
        }
    }
    add_contacts(world, entry, &key, records, batch);
    Ok(())
}

fn add_contacts(
    world: &mut World<'_>,
    entry: &Entry<'_>,
    resident: &str,
    records: &mut Vec<Record>,
    batch: &mut Batch<'_>,
) {
    let line = entry.line;
    if entry.is_outdated && world.contacts.has_any(resident) {
        records.retain(|it| it.table != "relation");
    } else if !line.list.contacts.is_empty() {
        let stated = records.extract_if(.., |it| it.table == "relation").next();
        let mut stated = stated.unwrap_or_else(|| Record::new("relation", &[]));
        stated.set("resident_key", Cell::text(resident));
        let list = world.lists_done + line.list.position;
        records.extend(world.contacts.records(world.cluster, line, &stated, list, batch));
    }
}

/// A person has one case. Funeral homes number theirs anew each year, which must not revive anybody.
fn add_death(world: &mut World<'_>, person: usize, case: &mut Record) -> Result<(), Text> {
    if matches!((case.get("died"), case.get("cremated")), (Some(Cell::Date(died)), Some(Cell::Date(cremated))) if cremated < died)
    {
        return Err(texts::cremation_before_death());
    }
    let (cluster, stated, key) =
        (world.cluster, case.text("case_id"), &world.people.all[person].key);
    let id = world.people.deaths.entry(person).or_insert_with(|| {
        let is_free = !stated.is_empty()
            && cluster.row("death_case", stated).is_none()
            && world.added.insert(row_id("death_case", stated.as_bytes()));
        if is_free { stated.to_owned() } else { [stated, &cluster.pseudonym("f", key)].concat() }
    });
    case.set("case_id", Cell::text(id.as_str()));
    world.people.all[person].status = Status::Dead;
    Ok(())
}
