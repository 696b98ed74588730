//! Turns the lists of an office into register rows, identities and reviews.

mod address_texts;
mod batch;
mod cluster;
mod contacts;
mod coordinates;
mod devices;
mod door;
mod entry;
mod evidence;
mod homes;
mod households;
mod identify;
mod ledgers;
mod list;
mod moves;
mod numbers;
mod output;
mod people;
mod record_keys;
mod regions;
mod rows;
mod states;
mod stops;
#[cfg(test)]
mod tests;
mod texts;
mod wearers;

pub use cluster::{Cluster, Decision};
pub use door::{Door, corrected_door};
pub use evidence::{evidence_parts, is_agreement};
pub use ledgers::{period_columns, period_of};
pub use moves::{AddressChange, NewHome, address_change, find_home};
pub use output::{Candidate, Remark, Resolved, Review, Row, TableRows};

use batch::{Batch, RowId};
use contacts::Contacts;
use entry::{Entry, Outcome};
use homes::Homes;
use list::{Line, List};
use people::People;
use recognition::{ListKind, Plan, SourceTable};
use regions::Regions;
use schema::{Zone, civil};
use std::cell::OnceCell;
use std::collections::{HashMap, HashSet};

const PROGRESS_ROWS: usize = 4_096;

/// Returns one result for each list, in the order given. The results must be written by kind and then by day.
/// `progress` gets the number of source rows that are done.
pub fn resolve(
    cluster: &dyn Cluster,
    lists: &[(&SourceTable, &Plan)],
    zone: &Zone,
    progress: &mut dyn FnMut(usize),
) -> Vec<Resolved> {
    let edition = |at: usize| {
        let (table, plan) = lists[at];
        let register = plan.table.as_deref().map(|it| civil::position(it).unwrap_or(usize::MAX));
        (plan.kind, register, table.day.is_none(), &table.day, &plan.name)
    };
    let mut order: Vec<usize> = (0..lists.len()).collect();
    order.sort_by_key(|at| (edition(*at), &lists[*at].0.file));
    let divisions = lists.iter().filter(|it| it.1.kind == ListKind::Divisions).count();
    let (mut world, mut resolved, mut steps) = (World::new(cluster), Vec::new(), 0);
    let mut keys = record_keys::RecordKeys::default();
    // Reading a line is one step, and writing it another.
    let mut step = || {
        steps += 1;
        if steps % (2 * PROGRESS_ROWS) == 0 {
            progress(steps / 2);
        }
    };
    for group in order.chunk_by(|a, b| edition(*a) == edition(*b)) {
        let kind = edition(group[0]).0;
        let group: Vec<List<'_>> = group
            .iter()
            .enumerate()
            .map(|(position, at)| {
                List::new(position, lists[*at].0, lists[*at].1, (zone, cluster.local_day()))
            })
            .collect();
        let mut batch = Batch::new(&group);
        batch.keys = keys;
        world.has_later_lists = world.lists_done + group.len() < lists.len();
        if kind <= ListKind::Outlines {
            let is_last = world.lists_done + group.len() == divisions;
            world.add_regions(&group, is_last, &mut batch);
        } else {
            world.load();
            world.add_lines(&group, &mut batch, &mut step);
        }
        keys = std::mem::take(&mut batch.keys);
        resolved.extend(batch.finish());
        world.lists_done = resolved.len();
    }
    progress(lists.iter().map(|it| it.0.rows.len()).sum());
    world.add_identities(&mut resolved);
    let mut resolved: Vec<_> = order.into_iter().zip(resolved).collect();
    resolved.sort_by_key(|it| it.0);
    resolved.into_iter().map(|it| it.1).collect()
}

/// The cluster's data together with what the lists so far have added.
struct World<'c> {
    cluster: &'c dyn Cluster,
    regions: Regions,
    homes: Homes,
    people: People,
    contacts: Contacts,
    /// The rows that this import adds under the lists' own keys.
    added: HashSet<RowId>,
    /// People, and the codes that this import denies of them.
    denials: HashSet<(usize, &'static str)>,
    /// No household has a home yet.
    awaits_roster: bool,
    by_name: OnceCell<HashMap<String, Vec<usize>>>,
    lists_done: usize,
    has_later_lists: bool,
    is_loaded: bool,
}

impl<'c> World<'c> {
    fn new(cluster: &'c dyn Cluster) -> Self {
        Self {
            cluster,
            regions: Regions::load(cluster),
            homes: Homes::default(),
            people: People::default(),
            contacts: Contacts::default(),
            added: HashSet::new(),
            denials: HashSet::new(),
            awaits_roster: false,
            by_name: OnceCell::new(),
            lists_done: 0,
            has_later_lists: false,
            is_loaded: false,
        }
    }

    /// Stored addresses are read only when all regions are known.
    fn load(&mut self) {
        if !std::mem::replace(&mut self.is_loaded, true) {
            self.homes = Homes::load(self.cluster, &self.regions.gazetteer);
            self.people = People::load(self.cluster, &mut self.homes);
            self.contacts = Contacts::load(self.cluster);
        }
    }

    fn add_regions<'a>(&mut self, lists: &'a [List<'a>], is_last: bool, batch: &mut Batch<'a>) {
        let mut taken = None;
        for line in lists.iter().flat_map(List::lines) {
            let outcome = if line.kind() == ListKind::Divisions {
                line.records(&mut Vec::new())
                    .and_then(|records| self.regions.division(line, records, batch))
            } else {
                self.regions.outline(line).and_then(|outline| batch.write(line, vec![outline]))
            };
            match outcome {
                Ok(()) => taken = Some(line),
                Err(reason) => batch.reject(line, reason),
            }
        }
        if let Some(line) = taken.filter(|_| is_last) {
            self.load();
            for records in self.homes.adopted(self.cluster) {
                if let Err(reason) = batch.write(line, records) {
                    batch.warn(line, reason);
                }
            }
        }
    }

    fn add_lines<'a>(
        &mut self,
        lists: &'a [List<'a>],
        batch: &mut Batch<'a>,
        step: &mut dyn FnMut(),
    ) {
        let kind = lists[0].plan.kind;
        self.by_name.take();
        let mut entries = self.read(lists, batch, step);
        if kind == ListKind::Coordinates {
            return coordinates::write(self, &entries, batch);
        }
        let ended = stops::separate(&mut entries);
        if kind != ListKind::Devices && lists.iter().any(List::names_people) {
            identify::identify(self, &mut entries, batch);
            if kind <= ListKind::Disability {
                households::arrange(self, &mut entries, batch);
            }
        }
        if let Some(entry) =
            entries.iter().find(|it| it.line.kind() == ListKind::Roster && it.person().is_some())
        {
            if self.regions.gazetteer.is_empty() {
                batch.warn(entry.line, texts::divisions_missing());
            } else if entry.line.list.may_give_registration {
                let note = if entry.line.list.plan.is_registration_open {
                    texts::registration_unknown()
                } else {
                    texts::registration_assumed()
                };
                batch.warn(entry.line, note);
            }
        }
        if !ended.is_empty() {
            stops::write(self, ended, &entries.iter().filter_map(Entry::person).collect(), batch);
        }
        batch.keys.begin(self, &entries);
        for mut entry in entries {
            step();
            if entry.outcome == Outcome::Dropped {
                continue;
            }
            let (line, person) = (entry.line, entry.person());
            let checked = match entry.error.take() {
                Some(reason) => Err(reason),
                None if line.list.register().is_some_and(|it| it.name == "device") => {
                    devices::complete(self, &mut entry, batch)
                }
                None => Ok(()),
            };
            if let Err(reason) = checked.and_then(|()| rows::write(self, entry, batch)) {
                batch.reject(line, reason);
                if let Some(person) = person {
                    self.mention(person, line, batch);
                }
            }
        }
    }

    /// Complete addresses go first, since they decide whether an incomplete one is ambiguous.
    fn read<'a>(
        &mut self,
        lists: &'a [List<'a>],
        batch: &mut Batch<'a>,
        step: &mut dyn FnMut(),
    ) -> Vec<Entry<'a>> {
        let mut entries = Vec::with_capacity(lists.iter().map(|it| it.table.rows.len()).sum());
        // Devices may come before any roster. Afterwards an unknown address is more likely a mistake than a home.
        let awaits_roster = self.people.households.iter().all(|it| it.home.is_none());
        self.awaits_roster = awaits_roster;
        for line in lists.iter().flat_map(List::lines) {
            step();
            let mut entry = rows::read(self, line, batch);
            if entry.effect == states::Effect::Nothing {
                match states::contradiction(self, &entry) {
                    Some(reason) => batch.reject(line, reason),
                    None => states::leave_out(line, batch),
                }
                continue;
            }
            if entry
                .unsettled
                .as_ref()
                .is_some_and(|it| !it.area.street.is_empty() && !it.area.community.is_empty())
            {
                self.settle(&mut entry, awaits_roster, batch);
            }
            entries.push(entry);
        }
        for has_community in [true, false] {
            for entry in &mut entries {
                if entry
                    .unsettled
                    .as_ref()
                    .is_some_and(|it| it.area.community.is_empty() != has_community)
                {
                    self.settle(entry, awaits_roster && has_community, batch);
                }
            }
        }
        entries
    }

    fn settle(&mut self, entry: &mut Entry<'_>, awaits_roster: bool, batch: &mut Batch<'_>) {
        let adds = match entry.line.kind() {
            ListKind::Devices => awaits_roster,
            ListKind::Table => {
                entry.line.list.register().is_some_and(|it| it.name == "dwelling")
                    && entry.value("dwelling_id").is_none()
            }
            kind => kind <= ListKind::Disability,
        };
        entry.home =
            entry.unsettled.as_ref().and_then(|it| self.homes.settle(self.cluster, it, adds));
        if let Some(known) = entry.home.map(|it| self.homes.index.address(it))
            && let Some(listed) = entry.unsettled.take()
            && listed.is_misspelling_of(known)
        {
            batch.warn(entry.line, texts::estate_taken_for(listed.estate(), known.estate()));
        }
    }

    /// Whether the cluster or this import has a row with this key.
    fn has_row(&self, table: &str, key: &str) -> bool {
        self.added.contains(&batch::row_id(table, key.as_bytes()))
            || self.cluster.row(table, key).is_some()
    }

    fn named(&self, name: &str) -> &[usize] {
        let by_name = self.by_name.get_or_init(|| {
            let mut by_name: HashMap<String, Vec<usize>> = HashMap::new();
            for (at, person) in self.people.all.iter().enumerate() {
                by_name.entry(person.described.identity.name.clone()).or_default().push(at);
            }
            by_name.remove("");
            by_name
        });
        by_name.get(name).map_or(&[], Vec::as_slice)
    }

    /// The people of the entry's name who are not known to live elsewhere.
    fn namesakes(&self, entry: &Entry<'_>) -> Vec<usize> {
        let fits = |person: &usize| {
            let both = self.people.home_of(*person).zip(entry.address(&self.homes));
            both.is_none_or(|(home, address)| self.homes.may_be_at(home, address))
        };
        self.named(&entry.described.identity.name).iter().copied().filter(fits).collect()
    }

    fn mention(&self, person: usize, line: Line<'_>, batch: &mut Batch<'_>) {
        let person = &self.people.all[person];
        batch.mention(line, "resident", &person.key);
        if let Some(household) = person.household {
            batch.mention(line, "household", &self.people.households[household].key);
        }
    }

    fn add_identities(self, resolved: &mut [Resolved]) {
        drop(self.homes);
        for person in self.people.all {
            let identity = person.described.identity;
            let Some(list) = person.changed_by.or(person.listed_by) else { continue };
            let stored = self.cluster.identity(&person.key);
            if person.changed_by.is_some()
                && stored.as_ref().is_none_or(|it| !it.has_values_of(&identity))
            {
                resolved[list].identities.push((person.key, identity));
            } else if stored.is_some_and(|it| it != identity) {
                resolved[list].confirmed.push((person.key, identity));
            }
        }
        for (key, (list, identity)) in self.contacts.identities {
            resolved[list].identities.push((key, identity));
        }
    }
}
