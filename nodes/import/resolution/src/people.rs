//! The known people and households.

use crate::Cluster;
use crate::batch::Record;
use crate::entry::{Description, Entry};
use crate::homes::Homes;
use schema::identity::{Document, IdentityField, ListSource};
use schema::personal::{DEAD, LEFT};
use std::collections::HashMap;

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Status {
    #[default]
    Here,
    Moved,
    Dead,
}

impl Status {
    /// What a row of `resident` records, whatever the day.
    pub(crate) fn of(resident: &Record) -> Self {
        match resident.text("status") {
            status if DEAD.contains(&status) || resident.get("death_date").is_some() => Self::Dead,
            status if LEFT.contains(&status) => Self::Moved,
            _ => Self::Here,
        }
    }
}

#[derive(Default)]
pub(crate) struct Person {
    pub(crate) key: String,
    pub(crate) described: Description,
    pub(crate) household: Option<usize>,
    pub(crate) status: Status,
    pub(crate) registration: String,
    /// Masks, birth or sex are not yet in the register.
    pub(crate) is_changed: bool,
    pub(crate) is_regrouped: bool,
    /// The first list that changed the identity.
    pub(crate) changed_by: Option<usize>,
    /// The first list that has the person.
    pub(crate) listed_by: Option<usize>,
}

#[derive(Default)]
pub(crate) struct Household {
    pub(crate) key: String,
    pub(crate) home: Option<usize>,
    pub(crate) members: Vec<usize>,
    pub(crate) is_assisted: bool,
}

pub(crate) fn is_assistance(class: &str) -> bool {
    !matches!(class, "" | "none")
}

#[derive(Default)]
pub(crate) struct People {
    pub(crate) all: Vec<Person>,
    pub(crate) households: Vec<Household>,
    pub(crate) household_keys: HashMap<String, usize>,
    /// The key of each person's row in `death_case`.
    pub(crate) deaths: HashMap<usize, String>,
    by_key: HashMap<String, usize>,
    by_number: HashMap<String, usize>,
}

impl People {
    pub(crate) fn load(cluster: &dyn Cluster, homes: &mut Homes) -> Self {
        let (mut people, mut merged) = (Self::default(), Vec::new());
        Record::scan(cluster, "household", |row| {
            let home = homes.by_key.get(row.text("dwelling_id")).copied();
            let household = people.household(row.text("household_id"));
            people.households[household].home = home;
            people.households[household].is_assisted = is_assistance(row.text("assist_class"));
        });
        Record::scan(cluster, "resident", |row| {
            let key = row.text("resident_key");
            let mut identity = cluster.identity(key).unwrap_or_default();
            if cluster.merged_into(key).is_some() || cluster.is_erased(key) {
                return merged.push((identity.document, key.to_owned()));
            }
            if identity.birth.is_empty() {
                row.text("birth_ym").clone_into(&mut identity.birth);
            }
            let has_valid_number = Document::from_stored(&identity.document).is_some();
            let is_female = row.get("sex").map(|_| row.text("sex") == "F");
            let person = people.add(key, Description { identity, is_female, has_valid_number });
            people.all[person].status = Status::of(&row);
            row.text("hukou_code12").clone_into(&mut people.all[person].registration);
            if row.get("household_id").is_some() {
                let household = people.household(row.text("household_id"));
                people.join(person, household, homes);
                people.all[person].is_regrouped = false;
            }
        });
        for (number, key) in merged {
            if let Some(person) =
                people.find(cluster, &key).filter(|_| Document::from_stored(&number).is_some())
            {
                people.by_number.entry(number).or_insert(person);
            }
        }
        Record::scan(cluster, "death_case", |row| {
            if let Some(person) = people.find(cluster, row.text("resident_key")) {
                people.all[person].status = Status::Dead;
                people.deaths.insert(person, row.text("case_id").to_owned());
            }
        });
        people
    }

    pub(crate) fn add(&mut self, key: &str, described: Description) -> usize {
        let person = self.all.len();
        if described.has_valid_number {
            self.by_number.insert(described.identity.document.clone(), person);
        }
        self.by_key.insert(key.to_owned(), person);
        self.all.push(Person { key: key.to_owned(), described, ..Person::default() });
        person
    }

    /// The person whom a key means after all merges.
    pub(crate) fn find(&self, cluster: &dyn Cluster, key: &str) -> Option<usize> {
        self.by_key.get(key).or_else(|| self.by_key.get(&cluster.merged_into(key)?)).copied()
    }

    pub(crate) fn with_number(&self, number: &str) -> Option<usize> {
        self.by_number.get(number).copied()
    }

    pub(crate) fn home_of(&self, person: usize) -> Option<usize> {
        self.households[self.all[person].household?].home
    }

    /// The members who are alive and have not moved away.
    pub(crate) fn present(&self, household: usize) -> impl Iterator<Item = usize> {
        self.households[household]
            .members
            .iter()
            .copied()
            .filter(|it| self.all[*it].status == Status::Here)
    }

    /// The household with this key, which is added if there is none.
    pub(crate) fn household(&mut self, key: &str) -> usize {
        *self.household_keys.entry(key.to_owned()).or_insert_with(|| {
            self.households.push(Household { key: key.to_owned(), ..Household::default() });
            self.households.len() - 1
        })
    }

    pub(crate) fn join(&mut self, person: usize, household: usize, homes: &mut Homes) {
        if let Some(former) = self.all[person].household.replace(household) {
            self.households[former].members.retain(|it| *it != person);
        }
        self.all[person].is_regrouped = true;
        self.households[household].members.push(person);
        if let Some(home) = self.households[household].home {
            homes.all[home].household = Some(household);
        }
    }

    /// After a review, a roster's valid number replaces the known one.
    pub(crate) fn allow_new_number(&mut self, person: usize, entry: &Entry<'_>) {
        let (listed, is_roster) =
            (&entry.described, entry.line.kind() == recognition::ListKind::Roster);
        if is_roster
            && listed.has_valid_number
            && entry.error.is_none()
            && self.with_number(&listed.identity.document).is_none()
        {
            self.all[person].described.has_valid_number = false;
        }
    }

    /// Fills the gaps of an identity. A list that `corrects` also replaces name and telephones.
    /// A valid number is replaced only after [`Self::allow_new_number`].
    pub(crate) fn learn(
        &mut self,
        person: usize,
        listed: &Description,
        corrects: bool,
        list: usize,
        source: ListSource,
    ) {
        let Person { described: known, is_changed, changed_by, listed_by, .. } =
            &mut self.all[person];
        listed_by.get_or_insert(list);
        let (old, new) = (known.identity.clone(), &listed.identity);
        let gains_number = listed.has_valid_number && !known.has_valid_number;
        let is_reliable = listed.has_valid_number && (gains_number || new.document == old.document);
        known.identity.take_listed(new, source, |field| match field {
            IdentityField::Name => {
                (corrects && is_reliable || old.name.contains('*')) && !new.name.contains('*')
            }
            IdentityField::Document => is_reliable,
            IdentityField::Birth => is_reliable || new.birth.starts_with(&old.birth),
            IdentityField::Phones => corrects,
            IdentityField::Account | IdentityField::Bank | IdentityField::Holder => true,
        });
        if gains_number || known.is_female.is_none() {
            known.is_female = listed.is_female.or(known.is_female);
        }
        if gains_number {
            known.has_valid_number = true;
            self.by_number.entry(new.document.clone()).or_insert(person);
        }
        if !known.identity.has_values_of(&old) {
            *is_changed = true;
            changed_by.get_or_insert(list);
        }
    }
}
