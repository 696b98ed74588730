//! Copies a repository to a standby's own disk. Objects stay encrypted, so it needs no key.

use crate::Result;
use crate::archive::{FILES, LOG};
use crate::manifest::BACKUPS;
use crate::repository::{DATA, Repository};
use replica::backup::Progress;
use std::collections::BTreeSet;

impl Repository {
    /// Brings `copy` up to date. All objects are compared if the backups have changed, or with `thorough`.
    pub fn mirror_to(&self, copy: &Self, thorough: bool) -> Result<()> {
        let backups = self.list(BACKUPS, "")?;
        if backups.is_empty() {
            return Err(self.damaged(BACKUPS, "", "there is none; is the share mounted?"));
        }
        let is_whole = thorough || backups != copy.list(BACKUPS, "")?;
        // Each listing is older than those of the objects that it needs, and is copied after them.
        let mut listings = vec![(BACKUPS, backups)];
        for folder in [LOG, FILES] {
            let after = if is_whole { None } else { copy.list(folder, "")?.pop() };
            listings.push((folder, self.list(folder, &after.unwrap_or_default())?));
        }
        if is_whole {
            listings.push((DATA, self.list(DATA, "")?));
            copy.register()?;
        }
        let (progress, mut surplus) = (Progress::default(), Vec::new());
        for (folder, names) in
            listings.iter().rev().filter(|(_, names)| is_whole || !names.is_empty())
        {
            let mut present: BTreeSet<String> = copy.list(folder, "")?.into_iter().collect();
            for (done, name) in names.iter().enumerate() {
                if !present.remove(name) {
                    progress.say(&format!("copying {folder}: {} %", done * 100 / names.len()));
                    let path = self.path(folder, name)?;
                    copy.store.put(&path, self.store.get(&path)?)?;
                }
            }
            surplus.extend(present.into_iter().filter(|_| is_whole).map(|name| (*folder, name)));
        }
        surplus.iter().rev().try_for_each(|(folder, name)| copy.delete(folder, name).map(drop))
    }
}
