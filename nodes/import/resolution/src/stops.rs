//! Rows that end a benefit, in a list of stops or in a ledger of assistance.

use crate::batch::{Batch, Record};
use crate::entry::Entry;
use crate::people::{Status, is_assistance};
use crate::states::Effect;
use crate::texts;
use crate::{World, households, identify};
use recognition::{Field, ListKind};
use schema::Text;
use schema::table::Cell;
use std::collections::HashSet;

/// Takes the ended rows out. A family's state is often written only on its first line.
pub(crate) fn separate<'a>(entries: &mut Vec<Entry<'a>>) -> Vec<Entry<'a>> {
    if entries.first().is_some_and(|it| it.line.kind() == ListKind::Assistance) {
        let (labels, mut first) = (households::labels(entries), 0);
        for at in 1..entries.len() {
            let (head, line) = (entries[first].line, entries[at].line);
            if labels[at].is_empty() || labels[at] != labels[first] {
                first = at;
            } else if line.first_of(&[Field::State, Field::Ended]).is_empty() {
                entries[at].effect = entries[first].effect;
                if head.list.doubts.contains_key(&head.at) || !head.field(Field::State).is_empty() {
                    entries[at].error =
                        entries[at].error.take().or_else(|| entries[first].error.clone());
                }
            }
        }
    }
    entries.extract_if(.., |it| matches!(it.effect, Effect::Ended(_))).collect()
}

/// `running` are the people whom other rows of the list still name.
pub(crate) fn write<'a>(
    world: &mut World<'_>,
    mut entries: Vec<Entry<'a>>,
    running: &HashSet<usize>,
    batch: &mut Batch<'a>,
) {
    identify::identify(world, &mut entries, batch);
    let ended: HashSet<usize> = entries.iter().filter_map(Entry::person).collect();
    for (entry, person) in entries.iter().filter_map(|it| Some((it, it.person()?))) {
        if running.contains(&person) {
            batch.warn(entry.line, texts::ended_benefit_left_out());
            continue;
        }
        let Effect::Ended(day) = entry.effect else { continue };
        let written = records(world, entry, person, [&ended, running]).and_then(|records| {
            // An end that is known already is confirmed, and keeps its day.
            let is_new = |it: &&Record| it.get("status").is_some() || !is_stored(world, it);
            for record in records.iter().filter(is_new).filter(|it| it.get("death_date").is_none())
            {
                // Whoever died or left did so before the first day without the benefit.
                let before = entry.line.day(Field::Departed)?.or(day.map(|it| it - 1));
                if let Some(day) = if record.get("status").is_some() { before } else { day } {
                    batch.write_since(entry.line, record.clone(), day)?;
                }
            }
            if !records.iter().any(|it| is_new(&it)) {
                batch.warn(entry.line, texts::benefit_ended_already());
            }
            batch.write(entry.line, records)
        });
        if let Err(reason) = written {
            batch.reject(entry.line, reason);
        }
    }
}

/// Whether the registers have all values of a record whose first is its key.
fn is_stored(world: &World<'_>, record: &Record) -> bool {
    let key = record.values.first().and_then(|it| it.1.as_text()).unwrap_or_default();
    let stored =
        Record::of_row(record.table, world.cluster.row(record.table, key).unwrap_or_default());
    record.values.iter().all(|(column, cell)| stored.get(column).unwrap_or(&Cell::Null) == cell)
}

fn records(
    world: &World<'_>,
    entry: &Entry<'_>,
    at: usize,
    [ended, running]: [&HashSet<usize>; 2],
) -> Result<Vec<Record>, Text> {
    let (people, person) = (&world.people, &world.people.all[at]);
    let mut resident = Record::new("resident", &[("resident_key", &person.key)]);
    for column in ["status", "death_date"] {
        resident.set(column, entry.value(column).cloned().unwrap_or(Cell::Null));
    }
    let is_gone = Status::of(&resident) != Status::Here;
    let is_head = entry.line.list.heading(Field::Name).contains("户主");
    let has_company = person.household.is_some_and(|it| people.present(it).any(|it| it != at));
    let is_own = entry.value("death_date").is_some() || entry.line.field(Field::Reason).is_empty();
    if is_gone && is_head && has_company && !is_own && person.status == Status::Here {
        return Err(texts::row_names_no_member());
    }
    if let Effect::Ended(Some(day)) = entry.effect
        && resident.text("status") == "deceased"
        && i64::from(day) <= world.cluster.local_day() + 1
    {
        resident.fill("death_date", Cell::Date(day - 1));
    }
    if !is_gone && entry.line.kind() == ListKind::Disability {
        return Ok(end_certificate(world, entry, resident).into_iter().collect());
    }
    let class = entry.value("assist_class").and_then(Cell::as_text).filter(|it| is_assistance(it));
    if !is_gone && class.is_none() {
        return Err(texts::stop_needs_clerk());
    }
    let is_taken = is_gone && (person.status != Status::Dead || is_stored(world, &resident));
    let mut records = Vec::from_iter(is_taken.then_some(resident));
    let Some(household) = person.household else { return Ok(records) };
    let key = &people.households[household].key;
    let stored =
        Record::of_row("household", world.cluster.row("household", key).unwrap_or_default());
    let has_class = stored
        .get("assist_class")
        .map_or(people.households[household].is_assisted, |it| it.as_text() == class);
    let has_ended = stored.text("assist_class") == "none";
    if is_gone
        || !(has_class || has_ended)
        || people.present(household).any(|it| running.contains(&it))
    {
        return Ok(records);
    }
    let is_household = entry.value("size").is_some() || is_head;
    let obstacle = if matches!(entry.effect, Effect::Ended(Some(day)) if i64::from(day) > world.cluster.local_day())
    {
        texts::stop_in_future()
    } else if !is_household && !people.present(household).all(|it| ended.contains(&it)) {
        texts::members_not_listed()
    } else {
        records.push(Record::new("household", &[("household_id", key), ("assist_class", "none")]));
        return Ok(records);
    };
    if has_ended { Ok(records) } else { Err(obstacle) }
}

/// Level 0 says that there is no certificate. One of another type or level has replaced the one in the row.
fn end_certificate(world: &World<'_>, entry: &Entry<'_>, mut resident: Record) -> Option<Record> {
    let stored =
        Record::of_row("resident", world.cluster.row("resident", resident.text("resident_key"))?);
    let is_replaced = ["disab_type", "disab_level"]
        .iter()
        .any(|it| entry.value(it).zip(stored.get(it)).is_some_and(|(listed, held)| listed != held));
    let has_ended = stored.get("disab_level") == Some(&Cell::Int(0));
    stored.get("disab_level").or(stored.get("disab_type")).filter(|_| has_ended || !is_replaced)?;
    resident.set("disab_level", Cell::Int(0));
    resident.clear("disab_type");
    Some(resident)
}
