//! The keys of payments, services, meals, visits and assessments, so that a later row corrects the earlier one.

use crate::World;
use crate::batch::{Batch, Record, RowId, row_id};
use crate::entry::Entry;
use crate::list::Line;
use crate::texts;
use recognition::{Field, Target};
use schema::civil;
use schema::table::Cell;
use std::collections::{HashMap, HashSet};
use xxhash_rust::xxh3::xxh3_64;

const DATES: [&str; 6] = ["ts", "done_ts", "due", "date", "period", "paid_ts"];
const PROVIDERS: [&str; 2] = ["org_id", "canteen_id"];

/// What one import knows of the records that its lists may be about.
#[derive(Default)]
pub(crate) struct RecordKeys {
    /// The stored and the added records without an id of their own, by [`slot`].
    known: HashMap<u64, Vec<Record>>,
    /// For each id that this import has: the number of its list, and a hash of each column of the plan's key.
    ids: HashMap<RowId, (usize, Vec<u64>)>,
    /// The keys that an earlier list of this import has too.
    repeated: HashSet<RowId>,
    /// The keys that the lines of the current lists have, by the hash of each whole line.
    lines: HashMap<String, String>,
    taken: HashSet<String>,
}

fn hash(cell: Option<&Cell>) -> u64 {
    cell.filter(|it| **it != Cell::Null)
        .map_or(0, |it| xxh3_64(formats::cell_text(it).to_string().as_bytes()))
}

/// A hash of the dates in the key. `None` if the record has none of them, and so cannot be told from others.
fn dates<'r>(key: &[String], get: impl Fn(&str) -> Option<&'r Cell>) -> Option<u64> {
    let columns = key.iter().filter(|it| DATES.contains(&it.as_str()));
    let all = columns.clone().fold(0_u64, |all, it| all.rotate_left(17) ^ hash(get(it)));
    (!key.is_empty() && (all != 0 || columns.count() == 0)).then_some(all)
}

fn slot(key: &[String], record: &Record) -> Option<u64> {
    let person = record.get("resident_key").filter(|_| key.iter().any(|it| it == "resident_key"));
    Some(dates(key, |it| record.get(it))? ^ hash(person) ^ xxh3_64(record.table.as_bytes()))
}

fn id_of(record: &Record) -> &str {
    civil::table(record.table).map_or("", |it| record.text(it.columns[0].name))
}

impl RecordKeys {
    /// Begins the lists of one plan and day, and finds the stored records of their dates.
    pub(crate) fn begin(&mut self, world: &World<'_>, entries: &[Entry<'_>]) {
        self.lines.clear();
        self.taken.clear();
        let Some(list) = entries.first().map(|it| it.line.list) else { return };
        let (key, Some(table)) = (&list.plan.key, list.register()) else { return };
        let unnumbered = entries
            .iter()
            .filter(|it| !key.is_empty() && it.value(table.columns[0].name).is_none());
        let wanted: HashSet<u64> =
            unnumbered.filter_map(|it| dates(key, |name| it.value(name))).collect();
        if wanted.is_empty() {
            return;
        }
        world.cluster.scan(table.name, &mut |row| {
            if dates(key, |name| row.get(table.position(name)?))
                .is_some_and(|it| wanted.contains(&it))
            {
                self.remember(key, Record::of_row(table.name, row), false);
            }
        });
    }

    /// Whether an earlier list of this import has added a record that a line is about.
    pub(crate) fn repeats(&self, table: &str, key: &str) -> bool {
        self.repeated.contains(&row_id(table, key.as_bytes()))
    }

    fn remember(&mut self, key: &[String], record: Record, replaces: bool) {
        let Some(slot) = slot(key, &record) else { return };
        let all = self.known.entry(slot).or_default();
        match all.iter().position(|it| id_of(it) == id_of(&record)) {
            Some(at) if replaces => all[at] = record,
            Some(_) => {}
            None => all.push(record),
        }
    }

    /// The record that is about the same thing and most alike, unless another line has it. A payment with another
    /// amount on another day is a second one. With its id comes whether its amount or day changes.
    fn earlier(&self, key: &[String], record: &Record) -> Option<(String, bool)> {
        let differs = |other: &Record, column: &str| {
            record.get(column).zip(other.get(column)).is_some_and(|(new, old)| new != old)
        };
        let same = self.known.get(&slot(key, record)?)?.iter().filter(|other| {
            !(self.taken.contains(id_of(other))
                || key.iter().any(|it| differs(other, it))
                || differs(other, "amount_fen") && differs(other, "paid_ts"))
        });
        let best =
            same.min_by_key(|other| record.values.iter().filter(|it| differs(other, it.0)).count());
        best.map(|it| (id_of(it).to_owned(), differs(it, "amount_fen") || differs(it, "paid_ts")))
    }
}

/// The key of a record without an id of its own. A new one is made from its values and, where those do not tell it
/// from another, its unread cells.
pub(crate) fn derive(
    world: &World<'_>,
    line: Line<'_>,
    record: &Record,
    batch: &mut Batch<'_>,
) -> String {
    let values =
        record.values.iter().map(|(column, cell)| format!("{column}={}", formats::cell_text(cell)));
    let plain = world.cluster.pseudonym("r", &values.collect::<Vec<_>>().join("|"));
    let cells = line.cells().iter().zip(&line.list.plan.columns);
    let unread = cells.filter(|(cell, it)| {
        !cell.is_empty() && (it.target == Target::Unknown || !it.target.is_read() && it.answered)
    });
    let unread: Vec<&str> =
        unread.map(|it| it.0.as_str()).chain([line.field(Field::Organisation)]).collect();
    let exact = world.cluster.pseudonym("r", &[plain.clone(), unread.join("|")].concat());
    if let Some(key) = batch.keys.lines.get(&exact).cloned() {
        batch.warn(line, texts::row_repeats_record());
        return key;
    }
    let is_dated = record
        .values
        .iter()
        .any(|it| matches!(it.1, Cell::Date(_) | Cell::Time(_)) || it.0 == "period");
    let is_enough = is_dated || unread == [""] || world.cluster.row(record.table, &plain).is_some();
    let columns = &line.list.plan.key;
    let earlier = batch.keys.earlier(columns, record).map(|(id, is_changed)| {
        if is_changed && record.table == "subsidy" {
            batch.warn(line, texts::row_replaces_payment());
        }
        id
    });
    let keys = &mut batch.keys;
    keys.repeated.extend(earlier.iter().map(|it| row_id(record.table, it.as_bytes())));
    let key = earlier.unwrap_or_else(|| {
        let mut key = if is_enough && !keys.taken.contains(&plain) { plain } else { exact.clone() };
        while keys.taken.contains(&key) {
            key = world.cluster.pseudonym("r", &key);
        }
        key
    });
    keys.lines.insert(exact, key.clone());
    keys.taken.insert(key.clone());
    if let Some(table) = civil::table(record.table).filter(|_| world.has_later_lists) {
        let mut record = record.clone();
        record.set(table.columns[0].name, Cell::text(&key));
        keys.remember(columns, record, true);
    }
    key
}

/// Senders count their records by themselves. An id that another provider has used, or whose record differs in two
/// columns of the key, gets a suffix.
pub(crate) fn qualify(
    world: &World<'_>,
    line: Line<'_>,
    record: &mut Record,
    batch: &mut Batch<'_>,
) {
    let (key, list) = (&line.list.plan.key, world.lists_done + line.list.position);
    let Some(table) = civil::table(record.table).filter(|_| !key.is_empty()) else { return };
    let hashes = |it: &Record| key.iter().map(|name| hash(it.get(name))).collect::<Vec<_>>();
    let (own, stated) = (hashes(record), id_of(record).to_owned());
    for id in (1..).map(|nth| if nth == 1 { stated.clone() } else { format!("{stated}#{nth}") }) {
        let row = row_id(table.name, id.as_bytes());
        let stored = || {
            Some((
                usize::MAX,
                hashes(&Record::of_row(table.name, world.cluster.row(table.name, &id)?)),
            ))
        };
        let is_other =
            batch.keys.ids.get(&row).cloned().or_else(stored).is_some_and(|(of, theirs)| {
                let pairs = key.iter().zip(own.iter().zip(&theirs));
                let mut different =
                    pairs.filter(|(_, (new, old))| **new != 0 && **old != 0 && new != old);
                (of != list && different.clone().count() > 1)
                    || different.any(|it| PROVIDERS.contains(&it.0.as_str()))
            });
        if !is_other {
            if batch.keys.ids.insert(row, (list, own)).is_some_and(|it| it.0 != list) {
                batch.keys.repeated.insert(row);
            }
            return record.set(table.columns[0].name, Cell::Text(id));
        }
    }
}
