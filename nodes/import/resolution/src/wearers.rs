//! Decides who wears a listed device, or sleeps on it.

use crate::World;
use crate::batch::{Batch, Record};
use crate::entry::{Entry, bare_name};
use crate::identify::names_agree;
use crate::list::Line;
use crate::people::Status;
use crate::texts;
use recognition::{Field, Target};
use schema::Text;
use schema::civil::{PERSONAL_DEVICES, WEARER};
use schema::table::Cell;

/// Words in a product's name that say it is worn, or that it watches a whole room.
const WORN: &str = "手环 手表 腕 胸卡 胸牌 吊坠 挂坠 挂脖 项链 随身 佩戴 穿戴 watch band pendant";
const OF_A_ROOM: &str = "雷达 毫米波 radar";

fn has_any(text: &str, words: &str) -> bool {
    let text = text.to_lowercase();
    words.split(' ').any(|word| text.contains(word))
}

/// The column that may name the wearer.
fn name_field(line: Line<'_>) -> Field {
    if line.list.has(Field::Wearer) { Field::Wearer } else { Field::Name }
}

/// Whom the line may mean: the holder of its number, or else those of its name who live in the dwelling.
pub(crate) fn candidates(world: &World<'_>, entry: &Entry<'_>, dwelling: &str) -> Vec<usize> {
    let (people, field) = (&world.people, name_field(entry.line));
    let name = bare_name(entry.line.field(field));
    let name_of = |person: usize| people.all[person].described.identity.name.as_str();
    let holder = people.with_number(&entry.described.identity.document);
    // Beside a column of wearers, the number may be the customer's.
    let is_customers = field == Field::Wearer && holder.is_none_or(|it| name_of(it) != name);
    let mut found: Vec<usize> = if holder.is_some() && !is_customers {
        holder.into_iter().filter(|it| names_agree(name_of(*it), &name)).collect()
    } else {
        let household = entry.home.and_then(|it| world.homes.all[it].household);
        let members = household.into_iter().flat_map(|it| people.present(it));
        let masked = members.filter(|it| fits_mask(name_of(*it), &name));
        let is_at_home = |person: &usize| {
            people.home_of(*person).is_some_and(|it| world.homes.all[it].key == dwelling)
        };
        world.named(&name).iter().copied().chain(masked).filter(is_at_home).collect()
    };
    found.retain(|it| people.all[*it].status == Status::Here);
    if field == Field::Name && holder.is_none() && entry.described.has_valid_number {
        // Two valid numbers are two people, whatever their names.
        found.retain(|it| !people.all[*it].described.has_valid_number);
    }
    found.dedup();
    found
}

/// Whether the line names this person or nobody, wherever they live now.
pub(crate) fn may_name(world: &World<'_>, entry: &Entry<'_>, key: &str) -> bool {
    if let Some(stated) = entry.value(WEARER).and_then(Cell::as_text) {
        return stated == key;
    }
    let (people, field) = (&world.people, name_field(entry.line));
    let Some(person) = people.find(world.cluster, key) else { return true };
    let (name, own) = (bare_name(entry.line.field(field)), &people.all[person].described.identity);
    let holder = people.with_number(&entry.described.identity.document);
    match holder
        .filter(|it| field == Field::Name || people.all[*it].described.identity.name == name)
    {
        Some(holder) => holder == person,
        None => name.is_empty() || name == own.name || fits_mask(&own.name, &name),
    }
}

/// Whether the line only says who wears a device, as staff write it for a handover.
pub(crate) fn is_assignment(entry: &Entry<'_>) -> bool {
    let line = entry.line;
    line.target(&Target::column("device", "kind")).is_empty()
        && (entry.value(WEARER).is_some_and(|it| it.as_text().is_some())
            || has_any(line.list.heading(name_field(line)), "佩戴 wearer sleeper"))
}

/// Whether a name such as 韩*兰 may stand for this one.
fn fits_mask(name: &str, mask: &str) -> bool {
    mask.split_once('*').is_some_and(|(start, end)| {
        name.starts_with(start) && name.ends_with(end.trim_start_matches('*'))
    })
}

/// Sets the wearer that the line names, and clears what the register says about a former one.
pub(crate) fn assign(
    world: &World<'_>,
    entry: &mut Entry<'_>,
    stored: &Record,
    batch: &mut Batch<'_>,
) -> Result<(), Text> {
    let (line, former) = (entry.line, stored.text(WEARER));
    let text = |column| entry.value(column).and_then(Cell::as_text);
    let home = entry.home.map(|it| world.homes.all[it].key.as_str());
    let dwelling = text("dwelling_id").or(home).unwrap_or_default();
    let has_moved = stored.get("dwelling_id").is_some_and(|it| it.as_text() != Some(dwelling));

    let (field, product) = (name_field(line), line.target(&Target::column("device", "kind")));
    let heading = line.list.heading(field);
    let is_assignment = is_assignment(entry);
    let kind = text("kind").unwrap_or(stored.text("kind"));
    let is_personal = is_assignment
        || has_any(product, WORN)
        || (PERSONAL_DEVICES.contains(&kind) && !has_any(product, OF_A_ROOM));
    let has_number = field == Field::Name && !line.field(Field::Number).is_empty();
    let is_named = (has_number || !line.field(field).is_empty()) && !has_any(heading, "户主 业主");

    // `None` leaves the wearer as it is, and an empty key clears it.
    let wearer = if let Some(key) = text(WEARER) {
        Some(key.to_owned())
    } else if is_personal && is_named {
        let found = candidates(world, entry, dwelling);
        let mut keys: Vec<&str> =
            found.iter().map(|it| world.people.all[*it].key.as_str()).collect();
        // A wearer who has moved or died since is still the one whom an unchanged line means.
        if keys.is_empty() && !has_moved && !former.is_empty() && may_name(world, entry, former) {
            keys.push(former);
        }
        Some(choose(&keys, former).unwrap_or_else(|reason| {
            batch.warn(line, texts::wearer_left_out(reason));
            String::new()
        }))
    } else {
        (has_moved && !former.is_empty()).then(String::new)
    };

    let device = Record::among(&mut entry.records, "device");
    if matches!((device.get("worn_from"), device.get("worn_to")), (Some(Cell::Date(from)), Some(Cell::Date(to))) if to < from)
    {
        return Err(texts::wearing_ends_before_start());
    }
    if has_moved && device.get("room").is_none() && stored.get("room").is_some() {
        device.clear("room");
    }
    let Some(wearer) = wearer else { return Ok(()) };
    for column in ["worn_from", "worn_to"] {
        if device.get(column).is_none() && (wearer != former || line.list.has_column(column)) {
            device.clear(column);
        }
    }
    // A correction by hand wins over the vendor's list of the same day.
    device.overrides = is_assignment && line.list.day().is_none();
    if wearer.is_empty() {
        device.clear(WEARER);
    } else {
        device.set(WEARER, Cell::Text(wearer));
    }
    Ok(())
}

/// Of namesakes, the one who was set before stays.
fn choose(keys: &[&str], former: &str) -> Result<String, Text> {
    match keys {
        [key] => Ok((*key).to_owned()),
        [] => Err(texts::wearer_not_in_home()),
        _ if keys.contains(&former) => Ok(former.to_owned()),
        _ => Err(texts::several_wearers_fit()),
    }
}
