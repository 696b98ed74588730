//! Masks the free texts of a command before it enters the log. `apply` could not: it cannot open the vault.

use crate::Replica;
use crate::identities::{Vault, unlock};
use registers::identities::{Identities, residents_with_contact};
use schema::identity::{TextKind, has_common_surname, mask_text};
use state::{Command, free_text};
use std::cell::OnceCell;
use std::collections::BTreeMap;

/// Use it without holding a lock on the state.
#[derive(Debug)]
pub struct Masker<'a> {
    replica: &'a Replica,
    /// Opened when a text first needs it.
    vault: OnceCell<Option<(Vault, Identities)>>,
}

impl<'a> Masker<'a> {
    pub fn new(replica: &'a Replica) -> Self {
        Self { replica, vault: OnceCell::new() }
    }

    /// A text as it would be stored.
    pub fn text(&self, kind: TextKind, text: &str) -> String {
        let masked = mask_text(kind, text, &|it| self.is_known(it));
        if masked != text && kind == TextKind::Label && self.is_in_policy(text) {
            text.to_owned()
        } else {
            masked
        }
    }

    pub(crate) fn command(&self, mut command: Command) -> Command {
        let mut done = BTreeMap::new();
        let mut mask = |kind, text: &mut String| {
            let masked = done.entry((kind, text.clone())).or_insert_with(|| self.text(kind, text));
            text.clone_from(masked);
        };
        free_text::of_command(&mut command, &mut mask);
        let is_of_devices = |feed: &str| {
            // An import declares its feed just before the rows, and names it after the table.
            let state = self.replica.machine().read();
            let known = state.registers().feeds.get(feed);
            known.map_or_else(|| feed.ends_with(".device"), |it| it.spec.table == "device")
        };
        free_text::of_loaded_devices(&mut command, is_of_devices, &mut mask);
        command
    }

    /// A policy's own word decides about money, even if somebody has that name.
    fn is_in_policy(&self, word: &str) -> bool {
        let state = self.replica.machine().read();
        let texts = state.subsidies().entitlements.texts();
        texts.iter().filter_map(|it| texts.text(&it.digest)).any(|it| it.contains(word))
    }

    /// Whether this is the name or a number of a resident, a contact or a payee. Staff keep their names.
    fn is_known(&self, text: &str) -> bool {
        let opened = self.vault.get_or_init(|| {
            let state = self.replica.machine().read();
            Some((unlock(self.replica, &state).ok()??, state.registers().identities.clone()))
        });
        opened.iter().flat_map(|(vault, all)| vault.find(all, text)).any(|key| {
            let state = self.replica.machine().read();
            let is_other = || {
                state.registers().identities.was_listed(key)
                    || !residents_with_contact(state.rows(), key).is_empty()
                    || state.subsidies().payouts.payees.all().any(|it| it.0.key == key)
            };
            // Lists give words such as 女儿 as the name of a contact.
            state.rows().has("resident", key.as_bytes())
                || ((text.is_ascii() || has_common_surname(text)) && is_other())
        })
    }
}
