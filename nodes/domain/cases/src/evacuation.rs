//! Evacuations: a set of buildings, and what is known of each person who lives there.

use crate::retries::ActionId;
use imbl::OrdMap;
use registers::Population;
use schema::personal::{blank_mention, mentions};
use schema::{At, Refusal, words};
use serde::{Deserialize, Serialize};

const OPEN_MAX: usize = 50;
/// Older ended evacuations are discarded.
const ENDED_MAX: usize = 50;
const BUILDINGS_MAX: usize = 200;
/// The ids of the latest marks of one person, by which a repeat is recognised.
const ACTION_IDS_MAX: usize = 8;

// Stored by position: new ones go last.
words! { Whereabouts {
    Waiting "waiting", Safe "safe", Away "away", NeedsHelp "needs_help", Refused "refused",
} }

/// What somebody reported about one person.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    pub state: Whereabouts,
    pub actor: String,
    /// When it happened. In a step, 0 means now.
    pub at_us: i64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Entry {
    mark: Option<Mark>,
    action_ids: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Evacuation {
    pub title: String,
    pub buildings: Vec<String>,
    pub started_by: String,
    pub started_us: i64,
    pub ended_by: String,
    /// 0 while it is open.
    pub ended_us: i64,
    /// The entry that changed it last.
    pub log_index: u64,
    /// While it is open, those who were marked. After its end, the whole roll.
    people: OrdMap<String, Entry>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum EvacuationStep {
    Start { title: String, buildings: Vec<String>, actor: String },
    Mark { resident: String, mark: Mark, action_id: String },
    End { actor: String },
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Evacuations(OrdMap<String, Evacuation>);

impl Evacuation {
    pub fn is_open(&self) -> bool {
        self.ended_us == 0
    }

    /// Who lives in the buildings today, by building and home; after the end, who did then.
    pub fn roll<'a>(&'a self, population: Population<'a>) -> Vec<&'a str> {
        if self.is_open() {
            self.buildings.iter().flat_map(|it| population.of_building(it)).collect()
        } else {
            self.people.keys().map(String::as_str).collect()
        }
    }

    /// Whether anything about a person is stored with it.
    pub fn names(&self, key: &str) -> bool {
        self.people.contains_key(key) || mentions(&self.title, key)
    }

    pub fn mark_of(&self, resident: &str) -> Option<&Mark> {
        self.people.get(resident)?.mark.as_ref()
    }

    /// The mark with the latest time stands, in whatever order marks arrive.
    fn mark(
        &mut self,
        at: At,
        population: Population<'_>,
        resident: String,
        action_id: ActionId<'_>,
        mut mark: Mark,
    ) -> Result<(), Refusal> {
        let known = self.people.get(&resident).map_or(&[][..], |it| &it.action_ids);
        if action_id.is_retry_of(known)? {
            return Ok(());
        }
        if !self.is_open() {
            return Err(Refusal::precondition(crate::refusal_texts::evacuation_ended()));
        }
        let building = population.building_of(&resident);
        if !self.buildings.iter().any(|it| Some(it.as_str()) == building) {
            return Err(Refusal::not_found(crate::refusal_texts::not_on_roll()));
        }
        if mark.at_us == 0 || mark.at_us > at.time_us {
            mark.at_us = at.time_us;
        }
        let entry = self.people.entry(resident).or_default();
        if entry.mark.as_ref().is_none_or(|known| known.at_us <= mark.at_us) {
            entry.mark = Some(mark);
        }
        entry.action_ids.push(action_id.stored());
        if entry.action_ids.len() > ACTION_IDS_MAX {
            entry.action_ids.remove(0);
        }
        self.log_index = at.index;
        Ok(())
    }

    fn end(&mut self, at: At, population: Population<'_>, actor: String) {
        if self.is_open() {
            let entry = |key: &str| self.people.get(key).cloned().unwrap_or_default();
            let roll = self.roll(population).into_iter();
            self.people = roll.map(|key| (key.to_owned(), entry(key))).collect();
            (self.ended_by, self.ended_us, self.log_index) = (actor, at.time_us, at.index);
        }
    }
}

impl Evacuations {
    pub fn get(&self, id: &str) -> Option<&Evacuation> {
        self.0.get(id)
    }

    pub fn iter(&self) -> impl Iterator<Item = (&str, &Evacuation)> {
        self.0.iter().map(|(id, evacuation)| (id.as_str(), evacuation))
    }

    /// A repeat of any step changes nothing. With `compares_content`, another mark under a known id is refused.
    pub fn step(
        &mut self,
        at: At,
        population: Population<'_>,
        id: &str,
        step: EvacuationStep,
        compares_content: bool,
    ) -> Result<(), Refusal> {
        let unknown = || Refusal::not_found(format!("no evacuation {id:?}"));
        match step {
            EvacuationStep::Start { title, buildings, actor } => {
                let new = Evacuation { title, buildings, ..Evacuation::default() };
                self.start(at, id, Evacuation { started_by: actor, ..new })
            }
            EvacuationStep::Mark { resident, mark, action_id } => {
                let evacuation = self.0.get_mut(id).ok_or_else(unknown)?;
                let content = [mark.state.as_str(), &mark.actor, &mark.at_us.to_string()];
                let action_id = ActionId::new(&action_id, &content, compares_content);
                evacuation.mark(at, population, resident, action_id, mark)
            }
            EvacuationStep::End { actor } => {
                self.0.get_mut(id).ok_or_else(unknown)?.end(at, population, actor);
                let ended = self.iter().filter(|(_, it)| !it.is_open());
                let ended: Vec<_> = ended.map(|(id, it)| (it.log_index, id.to_owned())).collect();
                if let Some((_, oldest)) = ended.iter().min().filter(|_| ended.len() > ENDED_MAX) {
                    self.0.remove(oldest);
                }
                Ok(())
            }
        }
    }

    fn start(&mut self, at: At, id: &str, mut new: Evacuation) -> Result<(), Refusal> {
        new.buildings.sort();
        new.buildings.dedup();
        if let Some(known) = self.get(id) {
            if (&known.title, &known.buildings) == (&new.title, &new.buildings) {
                return Ok(());
            }
            return Err(Refusal::precondition("another evacuation has this id"));
        }
        if !(1..=BUILDINGS_MAX).contains(&new.buildings.len()) {
            return Err(Refusal::invalid(crate::refusal_texts::building_count(BUILDINGS_MAX)));
        }
        let open = || self.0.values().filter(|it| it.is_open());
        // Two rolls of one building would each show a part of the count.
        for other in open() {
            if let Some(shared) = new.buildings.iter().find(|it| other.buildings.contains(it)) {
                let why = crate::refusal_texts::building_in_evacuation(shared);
                return Err(Refusal::precondition(why));
            }
        }
        if open().count() >= OPEN_MAX {
            return Err(Refusal::exhausted(format!("{OPEN_MAX} evacuations are open: end one")));
        }
        (new.started_us, new.log_index) = (at.time_us, at.index);
        self.0.insert(id.to_owned(), new);
        Ok(())
    }

    /// For a restore to the entry `index`: takes over the evacuations that are open in `later` and have changed since,
    /// and returns their ids. One that had to end before them, since it shares a building, stays ended.
    pub fn carry_over(&mut self, later: &Self, index: u64) -> Vec<String> {
        let changed = || later.iter().filter(|(_, it)| it.log_index > index);
        let open: Vec<_> = changed().filter(|(_, it)| it.is_open()).collect();
        let is_covered = |building| open.iter().any(|(_, it)| it.buildings.contains(building));
        for (id, evacuation) in changed().filter(|(_, it)| it.buildings.iter().any(is_covered)) {
            self.0.insert(id.to_owned(), Evacuation { log_index: index, ..evacuation.clone() });
        }
        open.iter().map(|(id, _)| (*id).to_owned()).collect()
    }

    /// Takes a person off every roll.
    pub fn erase(&mut self, key: &str) {
        for (id, mut evacuation) in self.0.clone() {
            evacuation.people.remove(key);
            blank_mention(&mut evacuation.title, key);
            self.0.insert(id, evacuation);
        }
    }
}
