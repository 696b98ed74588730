//! Which versions were at work when this node died.
//!
//! It has to be known before the log is read, so it is in a file of its own.

use metrics::in_flight;
use parking_lot::Mutex;
use schema::calendar::HOUR_US;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

/// No model's name begins with a dot.
const FILE: &str = ".deaths.json";
/// Whatever serves is at work when a node is killed, so one death says nothing about it.
const DEATHS_TO_BLAME: usize = 3;
/// Before a version's name in the record of running work, while a large one is being loaded.
pub(crate) const LOADING: &str = "the load of ";

#[derive(Debug, Default, Serialize, Deserialize)]
struct Stored {
    /// By the name of the work: the times of the last hour's deaths.
    deaths: BTreeMap<String, Vec<i64>>,
    /// By the name of the work: when it was blamed for a death.
    blamed: BTreeMap<String, i64>,
}

#[derive(Debug)]
pub(crate) struct Deaths {
    /// Locked while it is written, which no reader of `stored` waits for.
    file: Mutex<PathBuf>,
    stored: Mutex<Stored>,
}

impl Deaths {
    pub(crate) fn open(folder: &Path) -> Self {
        #[expect(
            clippy::disallowed_methods,
            reason = "the log's clock has not caught up at a start"
        )]
        let now_us = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_micros();
        let file = folder.join(FILE);
        let read = std::fs::read(&file).ok().and_then(|it| serde_json::from_slice(&it).ok());
        let deaths = Self { file: file.into(), stored: Mutex::new(read.unwrap_or_default()) };
        let models = || in_flight::interrupted().map(|it| it.0).filter(|it| is_model(it));
        if models().next().is_some() {
            deaths.change(|stored| stored.count_death(models(), now_us as i64));
        }
        deaths
    }

    /// Whether a version is blamed for this node's death. A later `revived_us` ends that.
    pub(crate) fn is_blamed(&self, work: &str, revived_us: Option<i64>) -> bool {
        let Some(blamed_us) = self.stored.lock().blamed.get(work).copied() else { return false };
        let is_revived = revived_us.is_some_and(|at_us| at_us > blamed_us);
        if is_revived {
            self.change(|stored| _ = stored.blamed.remove(work));
        }
        !is_revived
    }

    fn change(&self, edit: impl FnOnce(&mut Stored)) {
        let file = self.file.lock();
        let bytes = {
            let mut stored = self.stored.lock();
            edit(&mut stored);
            serde_json::to_vec(&*stored).unwrap_or_default()
        };
        let beside = file.with_extension("new");
        if let Err(error) =
            std::fs::write(&beside, bytes).and_then(|()| std::fs::rename(&beside, &*file))
        {
            tracing::warn!(%error, "the models that were at work at a death are not stored");
        }
    }
}

fn is_model(work: &str) -> bool {
    work.starts_with(LOADING) || work.starts_with(models::work_name("", "").trim_end())
}

impl Stored {
    fn count_death<'a>(&mut self, at_work: impl Iterator<Item = &'a str>, now_us: i64) {
        self.deaths.retain(|_, times| {
            times.retain(|at_us| now_us - at_us < HOUR_US);
            !times.is_empty()
        });
        for work in at_work {
            let loaded = work.strip_prefix(LOADING);
            let times = self.deaths.entry(work.to_owned()).or_default();
            times.push(now_us);
            if loaded.is_some() || times.len() >= DEATHS_TO_BLAME {
                self.deaths.remove(work);
                self.blamed.insert(loaded.unwrap_or(work).to_owned(), now_us);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_is_blamed_for_one_death_in_its_load_or_three_in_an_hour_of_runs() {
        let folder = tempfile::tempdir().unwrap();
        let die = |work, at_us| {
            Deaths::open(folder.path()).change(|it| it.count_death([work].into_iter(), at_us));
        };
        let is_blamed = |work, revived_us| Deaths::open(folder.path()).is_blamed(work, revived_us);
        for at_us in [0, 1, 2 * HOUR_US, 2 * HOUR_US + 1] {
            die("the model a 1", at_us);
            assert!(!is_blamed("the model a 1", None));
        }
        die("the model a 1", 2 * HOUR_US + 2);
        die("the load of the model b 1", 5);
        assert!(is_blamed("the model a 1", None) && is_blamed("the model b 1", Some(4)));
        assert!(!is_blamed("the model b 1", Some(6)) && !is_blamed("the model b 1", None));
    }
}
