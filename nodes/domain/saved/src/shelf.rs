//! What is kept, and the steps that change it.

use crate::Schedule;
use imbl::OrdMap;
use schema::table::Cell;
use schema::{At, Changes, Refusal, Zone};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Of a view's SQL or a report's definition.
pub const TEXT_BYTES_MAX: usize = 64 * 1024;
/// Views and reports of everybody.
const KEPT_MAX: usize = 1_000;
const WORD_BYTES_MAX: usize = 63;
/// Schemas that are hearth's or DuckDB's.
const TAKEN: [&str; 9] = [
    "civil",
    "hearth",
    "information_schema",
    "internal",
    "main",
    "pg_catalog",
    "planning",
    "system",
    "temp",
];

schema::words! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub enum Kind: as_str {
        /// One SELECT. With parameters such as `$street` it is a question.
        View "view",
        /// A definition, as those of the catalogue.
        Report "report",
        /// The id of another report with parameters, as JSON. It has a schedule, and no name in SQL.
        Preset "preset",
        /// A view whose result each node keeps for a while.
        MaterializedView "materialized_view",
    }
}

impl Kind {
    pub fn is_view(self) -> bool {
        matches!(self, Self::View | Self::MaterializedView)
    }
}

/// A text, and what its owner says of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Push {
    pub kind: Kind,
    pub text: String,
    pub is_shared: bool,
    pub schedule: Option<Schedule>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Saved {
    pub pushed: Push,
    pub version: u32,
    pub owner: String,
    pub pushed_us: i64,
    /// When the next edition is.
    pub due_us: Option<i64>,
}

/// Who takes a step, or looks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct By {
    pub name: String,
    /// May see and change what is anybody's.
    pub keeps_all: bool,
}

impl By {
    fn owns(&self, saved: &Saved) -> bool {
        self.keeps_all || self.name == saved.owner
    }

    fn may_name(&self, saved: &Saved) -> bool {
        saved.pushed.kind != Kind::Preset && (saved.pushed.is_shared || self.owns(saved))
    }
}

/// Names are `schema.name`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SavedStep {
    Push { name: String, push: Push },
    Rename { name: String, to: String },
    Drop { name: String },
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shelf {
    /// The cluster's, which is stored with its settings.
    #[serde(skip)]
    pub zone: Zone,
    #[serde(default, with = "schema::added")]
    pub packs: crate::Packs,
    kept: OrdMap<String, Arc<Saved>>,
    steps: u64,
    /// The earliest of the editions to come.
    due_us: Option<i64>,
}

/// Refuses what cannot stand in SQL without quotes, or is not an analyst's to give.
pub fn check_name(name: &str) -> Result<(), Refusal> {
    let is_word = |word: &str| {
        word.len() <= WORD_BYTES_MAX
            && word.starts_with(|sign: char| !sign.is_numeric())
            && word
                .chars()
                .all(|sign| sign == '_' || (sign.is_alphanumeric() && !sign.is_uppercase()))
    };
    let shown: String = name.chars().take(2 * WORD_BYTES_MAX).collect();
    match name.split_once('.') {
        Some((schema, _)) if TAKEN.contains(&schema) => Err(Refusal::invalid(format!(
            "{schema} is not a schema for views of one's own: take another, such as own"
        ))),
        Some((schema, word)) if is_word(schema) && is_word(word) => Ok(()),
        _ => Err(Refusal::invalid(format!(
            "{shown:?} is no name: write schema.name, each of small letters, digits and _, up to {WORD_BYTES_MAX} bytes"
        ))),
    }
}

impl Shelf {
    /// What somebody may use, by name.
    pub fn seen_by<'a>(&'a self, by: &By) -> impl Iterator<Item = (&'a str, &'a Arc<Saved>)> {
        let all = self.kept.iter().map(|(name, saved)| (name.as_str(), saved));
        all.filter(|(_, saved)| by.may_name(saved))
    }

    /// The names of the reports that are sent on a schedule.
    pub fn scheduled(&self) -> impl Iterator<Item = &str> {
        self.kept.iter().filter(|(_, it)| it.pushed.schedule.is_some()).map(|it| it.0.as_str())
    }

    /// The presets of one account, by name.
    pub fn presets<'a>(
        &'a self,
        owner: &'a str,
    ) -> impl Iterator<Item = (&'a str, &'a Arc<Saved>)> {
        let all = self.kept.iter().map(|(name, saved)| (name.as_str(), saved));
        all.filter(move |(_, saved)| saved.pushed.kind == Kind::Preset && saved.owner == owner)
    }

    pub fn find(&self, name: &str, by: &By) -> Option<&Arc<Saved>> {
        self.kept.get(name).filter(|saved| by.may_name(saved))
    }

    pub fn step(
        &mut self,
        at: At,
        step: SavedStep,
        by: &By,
        changes: &mut Changes,
    ) -> Result<(), Refusal> {
        let mut write = |shelf: &mut Self, name: &str, step: &str, saved: &Saved| {
            shelf.steps += 1;
            changes.append("saved_query", row((shelf.steps, at), (name, step, by), saved));
        };
        match step {
            SavedStep::Push { name, push } => {
                let Some(saved) = self.next_version(at, &name, push, by)? else { return Ok(()) };
                write(self, &name, "pushed", &saved);
                self.kept.insert(name, Arc::new(saved));
            }
            SavedStep::Rename { name, to } => {
                check_name(&to)?;
                let saved = self.owned(&name, by)?;
                if self.kept.contains_key(&to) {
                    return Err(Refusal::precondition(format!("{to} is there already")));
                }
                write(self, &name, "dropped", &saved);
                write(self, &to, "renamed", &saved);
                self.kept.remove(&name);
                self.kept.insert(to, saved);
            }
            SavedStep::Drop { name } => {
                let saved = self.owned(&name, by)?;
                write(self, &name, "dropped", &saved);
                self.kept.remove(&name);
            }
        }
        self.find_due();
        Ok(())
    }

    fn owned(&self, name: &str, by: &By) -> Result<Arc<Saved>, Refusal> {
        match self.kept.get(name) {
            Some(saved) if by.owns(saved) => Ok(Arc::clone(saved)),
            Some(saved) => Err(Refusal::precondition(format!(
                "{name} is {}'s: take another name",
                saved.owner
            ))),
            None => Err(Refusal::not_found(format!("there is no view and no report {name}"))),
        }
    }

    /// Nothing where just this stands there already.
    fn next_version(
        &self,
        at: At,
        name: &str,
        pushed: Push,
        by: &By,
    ) -> Result<Option<Saved>, Refusal> {
        check_name(name)?;
        if pushed.text.len() > TEXT_BYTES_MAX {
            return Err(Refusal::invalid(format!("a text may have {TEXT_BYTES_MAX} bytes")));
        }
        if pushed.schedule.is_some() && pushed.kind.is_view() {
            return Err(Refusal::invalid("only a report has a schedule"));
        }
        let before = self.kept.contains_key(name).then(|| self.owned(name, by)).transpose()?;
        if before.is_none() && self.kept.len() >= KEPT_MAX {
            let said = format!("{KEPT_MAX} views and reports are kept already: drop one");
            return Err(Refusal::exhausted(said));
        }
        if before.as_ref().is_some_and(|before| before.pushed == pushed) {
            return Ok(None);
        }
        Ok(Some(Saved {
            version: before.as_ref().map_or(1, |before| before.version + 1),
            owner: before.map_or_else(|| by.name.clone(), |before| before.owner.clone()),
            pushed_us: at.time_us,
            due_us: pushed.schedule.and_then(|schedule| schedule.after(at.time_us, &self.zone)),
            pushed,
        }))
    }

    pub fn next_timer_us(&self) -> Option<i64> {
        self.due_us
    }

    /// Notes the editions that are due. Of several that passed while no node ran, the newest.
    pub fn fire_timers(&mut self, at: At, changes: &mut Changes) {
        let is_due = |due_us: Option<i64>| due_us.is_some_and(|due_us| due_us <= at.time_us);
        if !is_due(self.due_us) {
            return;
        }
        for (name, saved) in self.kept.clone().into_iter().filter(|(_, it)| is_due(it.due_us)) {
            let Some(schedule) = saved.pushed.schedule else { continue };
            let edition = vec![
                Cell::text(&name),
                Cell::Time(schedule.until(at.time_us, &self.zone).unwrap_or(at.time_us)),
                Cell::Int(saved.version.into()),
                Cell::Time(at.time_us),
                Cell::Int(at.index as i64),
            ];
            changes.append("report_edition", edition);
            let due_us = schedule.after(at.time_us, &self.zone);
            self.kept.insert(name, Arc::new(Saved { due_us, ..Saved::clone(&saved) }));
        }
        self.find_due();
    }

    /// Finds the next editions anew, after the zone has changed.
    pub fn reschedule(&mut self, at: At) {
        for (name, saved) in self.kept.clone() {
            let due_us = saved.pushed.schedule.and_then(|it| it.after(at.time_us, &self.zone));
            self.kept.insert(name, Arc::new(Saved { due_us, ..Saved::clone(&saved) }));
        }
        self.find_due();
    }

    fn find_due(&mut self) {
        self.due_us = self.kept.values().filter_map(|saved| saved.due_us).min();
    }
}

/// A row of `saved_query`.
fn row((seq, at): (u64, At), (name, step, by): (&str, &str, &By), saved: &Saved) -> Vec<Cell> {
    let Push { kind, text, is_shared, schedule } = &saved.pushed;
    vec![
        Cell::Int(seq as i64),
        Cell::text(name),
        Cell::Int(saved.version.into()),
        Cell::text(step),
        Cell::text(kind.as_str()),
        if step == "dropped" { Cell::Null } else { Cell::text(text) },
        Cell::Bool(*is_shared),
        schedule.map_or(Cell::Null, |schedule| Cell::Text(schedule.to_string())),
        Cell::text(&by.name),
        Cell::Time(at.time_us),
        Cell::Int(at.index as i64),
    ]
}

#[cfg(test)]
mod tests;
