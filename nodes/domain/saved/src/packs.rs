//! Packs: a site's own metric definitions and reports, stored as the files that were installed.

use crate::By;
use schema::{At, Refusal};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

const PACKS_MAX: usize = 64;
const FILES_MAX: usize = 128;
/// Of all paths and texts of one pack.
const BYTES_MAX: usize = 512 * 1024;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pack {
    /// Texts by their path in the pack's folder.
    pub files: BTreeMap<String, String>,
    pub version: u32,
    /// Who installed this version. Its SQL reads nothing that they could not.
    pub owner: String,
    pub installed_us: i64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Packs {
    pub installed: BTreeMap<String, Arc<Pack>>,
    /// The number of changes so far.
    pub revision: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PackStep {
    pub name: String,
    /// `None` removes the pack.
    pub files: Option<BTreeMap<String, String>>,
    /// The revision against which the step was validated, since packs may depend on each other.
    pub revision: u64,
    pub by: By,
}

impl Packs {
    pub fn step(&mut self, at: At, step: PackStep) -> Result<(), Refusal> {
        let PackStep { name, files, revision, by } = step;
        if revision != self.revision {
            return Err(Refusal::precondition("the packs changed meanwhile: try again"));
        }
        let before = self.installed.get(&name);
        if let Some(pack) = before.filter(|pack| !by.keeps_all && pack.owner != by.name) {
            return Err(Refusal::precondition(format!(
                "the pack {name} belongs to {}",
                pack.owner
            )));
        }
        if let Some(files) = files {
            check_pack(&name, &files)?;
            if before.is_some_and(|pack| pack.files == files && pack.owner == by.name) {
                return Ok(());
            }
            if before.is_none() && self.installed.len() >= PACKS_MAX {
                return Err(Refusal::exhausted(format!("a site has at most {PACKS_MAX} packs")));
            }
            let version = before.map_or(1, |pack| pack.version + 1);
            let pack = Pack { files, version, owner: by.name, installed_us: at.time_us };
            self.installed.insert(name, Arc::new(pack));
        } else if self.installed.remove(&name).is_none() {
            return Err(Refusal::not_found(format!("no pack is called {name:.64}")));
        }
        self.revision += 1;
        Ok(())
    }
}

pub fn check_pack(name: &str, files: &BTreeMap<String, String>) -> Result<(), Refusal> {
    let is_allowed = |sign: char| sign.is_alphanumeric() || "-_".contains(sign);
    if !(1..=64).contains(&name.chars().count()) || !name.chars().all(is_allowed) {
        return Err(Refusal::invalid("a pack's name has 1 to 64 letters, digits, - or _"));
    }
    let bytes: usize = files.iter().map(|(path, text)| path.len() + text.len()).sum();
    if !(1..=FILES_MAX).contains(&files.len()) || bytes > BYTES_MAX {
        return Err(Refusal::invalid(format!(
            "a pack has 1 to {FILES_MAX} TOML files with at most {BYTES_MAX} bytes; {name} has {} with {bytes}",
            files.len()
        )));
    }
    Ok(())
}
