//! Deletes the backups, segments and objects that no restore within `keep_days` needs.

use crate::Result;
use crate::archive::{FILES, LOG, behind};
use crate::manifest::BACKUPS;
use crate::repository::{DATA, Repository};
use replica::backup::BackupError;
use std::collections::BTreeSet;

impl Repository {
    /// Keeps every moment from `since_us` on. Manifests go first, so an interruption leaves no broken backup.
    /// `confirm` fails unless this node still leads.
    pub(crate) fn prune(&self, since_us: i64, confirm: impl Fn() -> Result<()>) -> Result<()> {
        let backups = self.backups()?;
        let first = backups.iter().rposition(|backup| backup.time_us <= since_us).unwrap_or(0);
        let mut deleted = 0;
        // A backup that a write-once bucket retains keeps all that it needs.
        for name in &backups[..first] {
            confirm()?;
            if !self.delete(BACKUPS, &name.to_string())? {
                break;
            }
            deleted += 1;
        }
        let kept = &backups[deleted..];
        let Some(oldest) = kept.first() else { return Ok(()) };
        let mut garbage = Vec::new();
        let needed_from = behind(oldest.index);
        for folder in [LOG, FILES] {
            let names = self.list(folder, "")?.into_iter();
            let is_ours = |name: &String| name.starts_with(|c: char| c.is_ascii_digit());
            let names = names.filter(is_ours).take_while(|name| *name < needed_from);
            garbage.extend(names.map(|name| (folder, name)));
        }
        // A backup whose manifest cannot be read may need any object of its key.
        let (mut needed, mut unread_keys) = (BTreeSet::new(), BTreeSet::new());
        for name in kept {
            match self.has_key(name.key).then(|| self.manifest(*name)) {
                Some(Ok(manifest)) => needed.extend(manifest.objects().cloned()),
                None | Some(Err(BackupError::Damaged { .. })) => {
                    unread_keys.insert(name.key);
                }
                Some(Err(error)) => return Err(error),
            }
        }
        for name in self.list(DATA, "")? {
            let key = name.split_once('-').and_then(|(key, _)| key.parse::<u32>().ok());
            if key.is_some_and(|key| !unread_keys.contains(&key)) && !needed.contains(&name) {
                garbage.push((DATA, name));
            }
        }
        for some in garbage.chunks(16) {
            confirm()?;
            some.iter().try_for_each(|(folder, name)| self.delete(folder, name).map(drop))?;
        }
        self.prune_requests()?;
        self.store.remove_old_drafts();
        Ok(())
    }
}
