//! Register rows as an import writes, counts and reverts them.

use super::journal::{Edit, Editor, Map};
use super::restated::Restated;
use super::{Counts, Kind};
use crate::feeds::{
    Corrections, Delta, FeedStatus, Seen, Standing, Value, checksum, is_taken_back, sign,
};
use crate::forgotten::identifiers;
use crate::history::key_text;
use crate::{DatedCell, DeadLetter, Fed, Registers, ToldRow};
use schema::personal::DEVICE_TEXTS;
use schema::table::{Cell, Mode, Table};
use schema::{Refusal, civil};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use xxhash_rust::xxh3::xxh3_64;

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct RowEdit {
    table: String,
    key: Vec<Cell>,
    /// Whom the row is about, unless its key says so.
    people: Vec<String>,
    /// It had only its key, so no value brings it back.
    was_bare: bool,
    /// Later files refer to a known place without stating it again, so it stays while they do.
    is_new_place: bool,
    delta: Delta,
}

impl RowEdit {
    pub(super) fn subjects(&self) -> impl Iterator<Item = &str> {
        self.key.iter().filter_map(Cell::as_text).chain(self.people.iter().map(String::as_str))
    }

    pub(super) fn blank(&mut self) {
        if let Some(table) = civil::table(&self.table) {
            self.delta.blank(&identifiers(table).collect::<Vec<_>>());
        }
    }

    pub(super) fn blank_device_texts(&mut self) {
        if let Some(table) = civil::table(&self.table).filter(|it| it.name == "device") {
            let columns = DEVICE_TEXTS.iter().filter_map(|it| table.position(it));
            self.delta.blank(&columns.collect::<Vec<_>>());
        }
    }
}

fn visible<'a>(table: &Table, row: Option<&'a Standing>) -> Option<&'a [Cell]> {
    row.filter(|it| !is_taken_back(table, &it.row, &it.stamps)).map(|it| it.row.as_slice())
}

fn differs(table: &Table, one: &[Cell], other: &[Cell]) -> bool {
    let mut cells = table.columns.iter().zip(one.iter().zip(other));
    cells.any(|(column, (one, other))| one != other && !matches!(column.name, "src_dept" | "as_of"))
}

pub(super) fn values_of(table: &Table, row: Option<Standing>) -> Vec<Value> {
    row.map_or_default(|it| it.into_all_values(table))
}

/// A row, or its tombstone.
pub(super) fn standing(registers: &Registers, table: &Table, key: &[Cell]) -> Option<Standing> {
    let key = table.key_of(key).ok()?;
    registers.rows.standing(table, &key).or_else(|| registers.tombstones.standing(table, &key))
}

/// Collects what one command of an import does.
#[derive(Default)]
pub(crate) struct Recorder {
    pub(super) kind: Kind,
    pub(super) edits: Vec<Edit>,
    /// The import's totals.
    pub(super) tables: BTreeMap<String, Counts>,
    pub(super) listed: Vec<u64>,
    pub(super) has_history_rows: bool,
}

/// A row before it is written.
pub(crate) struct Watched {
    table: &'static Table,
    key: Vec<Cell>,
    before: Option<Standing>,
    restated: Option<Restated>,
}

impl Watched {
    pub(crate) fn note_restated(&mut self, registers: &Registers, feed: &str, row: &ToldRow) {
        self.restated =
            self.before.as_ref().and_then(|it| Restated::of(registers, feed, self.table, it, row));
    }
}

/// Whether a list replaced this contact, and a later list of its department has the resident's contacts without it.
fn is_replaced_contact(registers: &Registers, table: &Table, key: &[Cell]) -> Option<bool> {
    let ("relation", [Cell::Text(resident), Cell::Text(contact), ..]) = (table.name, key) else {
        return None;
    };
    let ended =
        registers.tombstones.standing(table, &table.key_of(key).ok()?)?.stamps.pop()?.version;
    let departments = registers.feeds.departments();
    let department = departments.get(ended.feed_number());
    let others = registers.rows.with_first_key(table, resident, usize::MAX);
    let stamps = others.iter().filter_map(|row| standing(registers, table, &row[..table.key]));
    let is_listed_later = stamps.flat_map(|it| it.stamps).any(|it| {
        (it.version.time_us, it.version.seq) > (ended.time_us, ended.seq)
            && !it.version.takes_back()
            && departments.get(it.version.feed_number()) == department
    });
    Some(contact.starts_with(super::CONTACT_PREFIX) && is_listed_later)
}

impl Recorder {
    pub(crate) fn is_load(&self) -> bool {
        matches!(self.kind, Kind::Load { .. })
    }

    /// Cells after the key are ignored.
    pub(crate) fn watch(
        &mut self,
        registers: &Registers,
        table: &'static Table,
        mut key: Vec<Cell>,
    ) -> Watched {
        key.truncate(table.key);
        if matches!(self.kind, Kind::Load { snapshot: true }) {
            self.listed.extend(table.key_of(&key).map(|key| xxh3_64(&key)));
        }
        Watched { before: standing(registers, table, &key), table, key, restated: None }
    }

    /// Journals and counts the row's change.
    pub(crate) fn record(&mut self, registers: &Registers, watched: Watched, is_superseded: bool) {
        let Watched { table, key, before, restated } = watched;
        if table.mode == Mode::History {
            self.has_history_rows = true;
            return;
        }
        self.edits.extend(restated.map(Edit::Restated));
        let counts = self.tables.entry(table.name.to_owned()).or_default();
        let after = standing(registers, table, &key);
        let rows = [visible(table, before.as_ref()), visible(table, after.as_ref())];
        match rows {
            [None, Some(_)] => counts.added += 1,
            [Some(_), None] => counts.removed += 1,
            [Some(old), Some(new)] if differs(table, old, new) => counts.changed += 1,
            _ if is_superseded => counts.superseded += 1,
            _ => counts.unchanged += 1,
        }
        let person = table.position("resident_key").or_else(|| table.position(civil::WEARER));
        let person = person.filter(|at| *at >= table.key);
        let people = rows.iter().flatten().filter_map(|row| row.get(person?)?.as_text());
        let mut people: Vec<String> = people.map(str::to_owned).collect();
        people.dedup();
        let (existed, exists, before) =
            (before.is_some(), after.is_some(), values_of(table, before));
        let was_bare = existed && before.is_empty();
        let delta = Delta::between(before, &values_of(table, after));
        if !delta.is_empty() || existed != exists {
            let is_place = super::PLACES.contains(&table.name);
            let (table, is_new_place) =
                (table.name.to_owned(), is_place && !existed && !self.is_load());
            self.edits.push(Edit::Row(RowEdit {
                table,
                key,
                people,
                was_bare,
                is_new_place,
                delta,
            }));
        }
    }
}

impl Editor<'_, '_> {
    pub(super) fn ingest(
        &mut self,
        feed: &str,
        rows: &[ToldRow],
        (rejected, letters): (u32, &[DeadLetter]),
    ) -> Result<Fed, Refusal> {
        let (before, refused) = (Box::new(self.status(feed)), (rejected, letters.to_vec()));
        let fed = self.writer.ingest_recorded(feed, rows, refused, Some(&mut self.recorder))?;
        if feed != super::LOAD_COVERAGE_FEED {
            let import = self.writer.registers.imports.get_mut(self.id)?;
            import.newest_us =
                rows.iter().map(|it| it.row.time_us).fold(import.newest_us, i64::max);
        }
        let FeedStatus { rows, newest_us, .. } = self.status(feed);
        self.recorder.edits.push(Edit::Feed { feed: feed.to_owned(), before, rows, newest_us });
        Ok(fed)
    }

    /// No erasure would find the identity of a contact whom nobody has any more.
    pub(super) fn drop_contacts(&mut self, pairs: &[[String; 2]]) {
        for [resident, contact] in pairs {
            if self.writer.rows_naming(contact).is_empty() {
                self.set(Map::Identities, contact, None);
                if let Some(Edit::Entry { people, .. }) = self.recorder.edits.last_mut() {
                    people.push(resident.clone());
                }
            }
        }
    }

    fn status(&self, feed: &str) -> FeedStatus {
        let status = self.writer.registers.feeds.get(feed).map(|it| it.status.clone());
        FeedStatus { seen: Seen::default(), ..status.unwrap_or_default() }
    }

    fn is_in_use(&self, place: &Table, key: &str) -> bool {
        let (users, column): (&[&str], _) = match place.name {
            "grid" => (&["building"], "grid_id"),
            "building" => (&["dwelling"], "building_id"),
            _ => (&["household", "device"], "dwelling_id"),
        };
        users.iter().any(|it| self.writer.registers.rows.by_text(it, column, key).next().is_some())
    }

    pub(super) fn revert_row(&mut self, edit: &mut RowEdit) -> bool {
        let Some(table) = civil::table(&edit.table) else { return true };
        let mut values = values_of(table, standing(self.writer.registers, table, &edit.key));
        if edit.is_new_place && self.is_in_use(table, edit.key[0].as_text().unwrap_or_default()) {
            return false;
        }
        let registers = &mut *self.writer.registers;
        if !registers.old_rules.ignores_repeats
            && is_replaced_contact(registers, table, &edit.key) == Some(true)
        {
            // The contact's identity is back, and an erasure must find it.
            registers.identities.note_withdrawal(table, &edit.key);
            return false;
        }
        let (corrections, before) = (Corrections::agreed(registers, table), values.clone());
        edit.delta.revert(&mut values, corrections.as_ref());
        if corrections.is_some() && values != before {
            self.reverted.add(table, &edit.key);
        }
        let stays = !values.is_empty() || edit.was_bare;
        self.store((table, &edit.key), stays.then_some(values), "undo");
        if corrections.is_some() && self.owner == self.id && !edit.delta.is_empty() {
            self.retract_past(table, &edit.key, &|column, it| {
                edit.delta.written().any(|own| own == (column, it.from_us, checksum(&it.cell)))
            });
        }
        edit.delta.is_empty()
    }

    /// Policies no longer read these values for the months before a later list replaced them.
    pub(super) fn retract_past(
        &mut self,
        table: &'static Table,
        key: &[Cell],
        is_undone: &dyn Fn(usize, &DatedCell) -> bool,
    ) {
        let rows = &mut self.writer.registers.rows;
        if rows.past.retract(table, key, is_undone)
            && let Some(subject) = key.first().and_then(Cell::as_text)
        {
            self.writer.follower.row_changed(table, subject, rows);
            self.reverted.add(table, key);
        }
    }

    /// Replaces or removes a row with all its versions. In its provenance, `cause` stands for the feed.
    pub(super) fn store(
        &mut self,
        (table, key): (&'static Table, &[Cell]),
        values: Option<Vec<Value>>,
        cause: &str,
    ) -> Option<()> {
        let (writer, bytes) = (&mut *self.writer, table.key_of(key).ok()?);
        let before = writer.registers.rows.get(table.name, &bytes);
        writer.announce_row(table, key);
        let registers = &mut *writer.registers;
        registers.tombstones.take(table, &bytes);
        let corrections = Corrections::agreed(registers, table);
        let new =
            values.map(|values| Standing::from_values(table, key, values, corrections.as_ref()));
        // A column of the site's own may have been dropped since.
        if let Some(mut new) =
            new.filter(|it| registers.rows.site().check_row(table, &it.row).is_ok())
        {
            sign(table, &mut new.row, &new.stamps, &registers.feeds.departments());
            let behind = if new.stamps.is_empty() { Vec::new() } else { new.behind().ok()? };
            registers.rows.put(table, &new.row, &bytes, Some(&behind)).ok()?;
            if let Some(stored) = registers.rows.take_back(table, &bytes) {
                registers.tombstones.keep(table, &bytes, stored);
            }
        } else {
            registers.rows.erase(table, &bytes);
        }
        let after = registers.rows.get(table.name, &bytes);
        match (&before, &after) {
            (_, Some(row)) if before != after => {
                writer.learn_row(table, row);
                writer.changes.upsert(table, row);
            }
            (Some(row), None) => {
                writer.forget_row(table, row);
                writer.changes.delete(table, key);
            }
            _ => return None,
        }
        let is_changed = |at: &usize| {
            let [old, new] = [&before, &after].map(|row| row.as_ref().and_then(|it| it.get(*at)));
            old.unwrap_or(&Cell::Null) != new.unwrap_or(&Cell::Null)
        };
        let changed = (table.key..table.columns.len()).filter(is_changed);
        let provenance = [
            Cell::text(table.name),
            Cell::text(key_text(table, key)),
            Cell::text(format!("{cause} {}", self.id)),
            Cell::Int(0),
            Cell::Texts(changed.map(|at| table.columns[at].name.to_owned()).collect()),
            Cell::Null,
            Cell::Time(writer.at.time_us),
            Cell::Time(writer.at.time_us),
            Cell::Int(writer.at.index as i64),
            Cell::Bool(after.is_none()),
        ];
        writer.changes.append("row_provenance", provenance);
        Some(())
    }
}
