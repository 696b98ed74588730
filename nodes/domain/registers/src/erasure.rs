//! Restricted and erased people in the registers.

use crate::Writer;
use crate::feeds::Standing;
use crate::forgotten::check_reason;
use imbl::{OrdMap, OrdSet};
use schema::personal::{
    DEVICE_TEXTS, ERASED, Erasure, Fate, Link, RULES, mentioning_texts, mentions,
};
use schema::table::{Cell, Mode, Table};
use schema::{Refusal, civil, is_entity_key};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

pub(crate) const OF_ERASED: &str = "the row is about an erased person: stop sending it";

/// The latest erasure of each erased person.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Erasures {
    people: OrdMap<String, Arc<Erasure>>,
    households: OrdSet<String>,
    /// The log index of the latest erasure; 0 for none.
    pub last_index: u64,
    /// The latest entry after which files of the lake may hold erased readings.
    pub lake_due: u64,
    /// Equals `lake_due` once all such files are replaced.
    pub lake_done: u64,
    /// The latest entry that reported progress on this.
    pub lake_changed: u64,
}

impl Erasures {
    pub fn get(&self, key: &str) -> Option<&Erasure> {
        self.people.get(key).map(Arc::as_ref)
    }

    /// In the order of their keys.
    pub fn all(&self) -> impl Iterator<Item = &Erasure> {
        self.people.values().map(Arc::as_ref)
    }

    /// Whether an entity is an erased person. Their empty slot stays in the feature store.
    pub fn has_entity(&self, kind: schema::EntityKind, key: &str) -> bool {
        kind == schema::EntityKind::Resident && self.people.contains_key(key)
    }
}

/// Refuses a request with an unusable key or without a reason.
pub fn check_request(key: &str, reason: &str) -> Result<(), Refusal> {
    check_key(key)?;
    check_reason(reason)
}

pub fn check_key(key: &str) -> Result<(), Refusal> {
    if key.is_empty() || !is_entity_key(key) || key.contains(char::is_control) {
        return Err(Refusal::invalid("give the key of a resident or a relative"));
    }
    Ok(())
}

impl Writer<'_> {
    /// Restricts a person, or lifts the restriction. A repeat changes nothing.
    pub fn restrict(
        &mut self,
        key: &str,
        lift: bool,
        [actor, reason]: [&str; 2],
    ) -> Result<(), Refusal> {
        check_request(key, reason)?;
        let rows = &mut self.registers.rows;
        let Some(table) = civil::table("restriction").filter(|_| rows.is_restricted(key) == lift)
        else {
            return Ok(());
        };
        if lift {
            rows.remove(table, key.as_bytes());
            self.changes.delete(table, &[Cell::text(key)]);
        } else {
            let (ts, index) = (Cell::Time(self.at.time_us), Cell::Int(self.at.index as i64));
            let row = [Cell::text(key), Cell::text(actor), Cell::text(reason), ts, index];
            rows.put(table, &row, key.as_bytes(), None)
                .map_err(|error| Refusal::invalid(error.to_string()))?;
            self.changes.upsert(table, &row);
        }
        Ok(())
    }

    /// Removes a person's rows and the dead letters about them or these devices, and remembers the erasure.
    /// Returns the table and the first key of each row.
    pub fn erase(&mut self, erasure: &Erasure, devices: &[String]) -> Vec<(&'static str, String)> {
        self.destroy_identity(&erasure.key);
        let (key, rows) = (erasure.key.as_str(), &self.registers.rows);
        let mut found = self.rows_naming(key);
        for (name, link, _) in RULES.iter().filter(|rule| rule.2 == Fate::Erase) {
            let Some(table) = civil::table(name) else { continue };
            let (column, texts) = match link {
                Link::Person([column]) => (*column, std::slice::from_ref(&erasure.key)),
                Link::OwnHousehold => ("household_id", erasure.own.households.as_slice()),
                _ => continue,
            };
            let own = texts.iter().flat_map(|text| rows.having(table, column, text));
            found.extend(own.map(|row| (table, row)));
        }
        let erased = found.iter().filter_map(|(table, row)| self.erase_row(table, row)).collect();
        self.unlink_devices(key);
        self.replace_letters(|letter| {
            let texts = [&letter.source, letter.reason.as_str(), &letter.payload];
            let is_named = |key: &String| texts.iter().any(|text| mentions(text, key));
            devices.iter().chain([&erasure.key]).any(is_named).then(|| letter.erased())
        });
        let subjects = erasure.own.households.iter().map(String::as_str).chain([key]);
        self.registers.imports.purge(subjects, crate::imports::Purge::Everything);
        let erasures = &mut self.registers.forgotten.erasures;
        erasures.households.extend(erasure.own.households.iter().cloned());
        erasures.people.insert(key.to_owned(), Arc::new(erasure.clone()));
        (erasures.last_index, erasures.lake_due) = (self.at.index, self.at.index);
        erased
    }

    /// Takes a wearer out of `device`, and out of the older values of other feeds, which no index finds.
    fn unlink_devices(&mut self, wearer: &str) -> Option<()> {
        let (table, bytes) = (civil::table("device")?, wearer.as_bytes());
        let at = table.position(civil::WEARER)?;
        let shelf = self.registers.rows.shelves.get(civil::position(table.name)?)?;
        let found = shelf.rows().filter(|row| {
            shelf.cells(row).text_at(at) == Some(bytes)
                || row.windows(bytes.len()).any(|it| it == bytes)
        });
        let found: Vec<Vec<Cell>> = found.filter_map(|row| shelf.decode(row)).collect();
        for before in found {
            let key = table.key_of(&before).ok()?;
            let mut device = self.registers.rows.standing(table, &key)?;
            if !device.blank_value(at, &Cell::text(wearer)) {
                continue;
            }
            if device.row[at] != before[at] {
                for column in civil::WEARING {
                    device.row[table.position(column)?] = Cell::Null;
                }
            }
            self.replace_device(table, &before, &device)?;
        }
        Some(())
    }

    /// Blanks the texts of other people's rows that name a person. The warehouse does the same by itself.
    pub fn blank_mentions(&mut self, person: &str) {
        let rows = &mut self.registers.rows;
        let is_named = |text: &[u8]| str::from_utf8(text).is_ok_and(|it| mentions(it, person));
        for (name, columns) in mentioning_texts() {
            let Some((table, shelf)) = civil::table(name).zip(rows.shelf(name)) else { continue };
            let places: Vec<usize> = columns.iter().filter_map(|it| table.position(it)).collect();
            let found = shelf.rows().filter(|row| {
                places.iter().any(|at| shelf.cells(row).text_at(*at).is_some_and(is_named))
            });
            let found: Vec<Vec<Cell>> = found.filter_map(|row| shelf.decode(row)).collect();
            for mut row in found {
                for &at in &places {
                    if row[at].as_text().is_some_and(|text| mentions(text, person)) {
                        row[at] = Cell::text(ERASED);
                    }
                }
                if let Ok(key) = table.key_of(&row) {
                    drop(rows.put(table, &row, &key, None));
                }
            }
        }
    }

    /// Empties the free texts of devices, with the values that other feeds gave and those that an undo would restore.
    pub fn erase_device_texts(&mut self, devices: &[String]) {
        let Some(table) = civil::table("device") else { return };
        for id in devices {
            let Some(before) = self.registers.rows.standing(table, id.as_bytes()) else { continue };
            let mut device = before.clone();
            DEVICE_TEXTS.iter().filter_map(|it| table.position(it)).for_each(|at| device.blank(at));
            if device != before {
                self.replace_device(table, &before.row, &device);
            }
        }
        let ids = devices.iter().map(String::as_str);
        self.registers.imports.purge(ids, crate::imports::Purge::DeviceTexts);
    }

    fn replace_device(
        &mut self,
        table: &'static Table,
        before: &[Cell],
        device: &Standing,
    ) -> Option<()> {
        let key = table.key_of(before).ok()?;
        let behind = if device.stamps.is_empty() { Vec::new() } else { device.behind().ok()? };
        self.announce_row(table, before);
        self.registers.rows.put(table, &device.row, &key, Some(&behind)).ok()?;
        self.learn_row(table, &device.row);
        self.changes.upsert(table, &device.row);
        Some(())
    }

    fn erase_row(&mut self, table: &'static Table, row: &[Cell]) -> Option<(&'static str, String)> {
        let (key, first) = (table.key_of(row).ok()?, row.first()?.as_text()?);
        self.announce_row(table, row);
        self.registers.rows.erase(table, &key);
        self.registers.rows.past.remove(table, row);
        self.follower.row_changed(table, first, &self.registers.rows);
        if table.name == "relation" {
            self.registers.withdrawn_consents.insert(row.get(1)?.as_text()?.to_owned());
        }
        if table.mode == Mode::Reference {
            self.changes.delete(table, row.get(..table.key)?);
        }
        Some((table.name, first.to_owned()))
    }

    /// Whether an erasure would have removed this row or its wearer. A household may come back for new members.
    pub(crate) fn is_of_erased(&self, table: &Table, row: &[Cell]) -> bool {
        let Erasures { people, households, .. } = &self.registers.forgotten.erasures;
        let text = |column: &str| row.get(table.position(column)?)?.as_text();
        let mut rules = RULES
            .iter()
            .filter(|rule| rule.0 == table.name && matches!(rule.2, Fate::Erase | Fate::Unlink));
        !people.is_empty()
            && rules.any(|(_, link, _)| match link {
                Link::Person(columns) => {
                    columns.iter().filter_map(|it| text(it)).any(|key| people.contains_key(key))
                }
                Link::OwnHousehold => text("household_id").is_some_and(|key| {
                    households.contains(key)
                        && self.registers.homes().residents_of_household(key).is_empty()
                }),
                _ => false,
            })
    }
}
