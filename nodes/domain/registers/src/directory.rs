//! Who and what the registers know, by the slots that the store of features gives them.

use crate::Rows;
use schema::{EntityKind, EntitySlots};

/// Where names are looked up.
#[derive(Clone, Copy, Debug)]
pub struct Directory<'a> {
    pub rows: &'a Rows,
    pub store: &'a dyn EntitySlots,
}

impl Directory<'_> {
    pub fn device(&self, slot: u32) -> &str {
        self.store.key(EntityKind::Device, slot as usize)
    }

    pub fn slot_of(&self, device: &str) -> Option<u32> {
        self.store.find(EntityKind::Device, device).map(|slot| slot as u32)
    }

    pub fn home_of(&self, device: u32) -> Option<&str> {
        self.rows.homes().dwelling_of_device(self.device(device))
    }

    /// `device.kind`.
    pub fn class_of(&self, device: u32) -> Option<String> {
        self.text("device", self.device(device), "kind")
    }

    pub fn text(&self, table: &str, key: &str, column: &str) -> Option<String> {
        self.rows.text(table, key, column).map(str::to_owned)
    }
}

impl Rows {
    /// The [`device_kind`] of a registered device.
    pub fn kind_of_device(&self, device: &str) -> Option<&str> {
        self.text("device", device, "kind").map(device_kind)
    }
}

/// The code of a word in `device.kind`, or the word itself if it is a site's own.
pub fn device_kind(word: &str) -> &str {
    schema::dictionary::code_of("device", "kind", word).ok().flatten().unwrap_or(word)
}
