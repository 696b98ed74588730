//! Emergency contacts. They have a key and an identity, but are not residents.

use crate::Cluster;
use crate::batch::{Batch, Record};
use crate::list::{Line, code};
use crate::texts;
use recognition::{ContactField, ListKind, Target};
use schema::identity::{self, Identity, mask_phone};
use schema::table::Cell;
use std::collections::{BTreeMap, HashMap};

/// Begins the keys that imports make, and so may withdraw.
const PREFIX: &str = "c-";

struct Relation {
    other: String,
    kind: String,
    consents: bool,
    department: String,
    /// Of the list in this import that states it. Rosters that come together complement each other.
    plan: Option<String>,
}

#[derive(Default)]
pub(crate) struct Contacts {
    /// By resident.
    relations: HashMap<String, Vec<Relation>>,
    /// By key: new identities, with the list that gave them.
    pub(crate) identities: BTreeMap<String, (usize, Identity)>,
}

impl Contacts {
    pub(crate) fn load(cluster: &dyn Cluster) -> Self {
        let mut contacts = Self::default();
        Record::scan(cluster, "relation", |row| {
            let [resident, other, kind, department] =
                ["resident_key", "other_key", "kind", "src_dept"].map(|it| row.text(it).to_owned());
            let consents = row.get("consent") != Some(&Cell::Bool(false));
            let relations =
                contacts.relations.entry(resident).or_insert_with(|| Vec::with_capacity(1));
            relations.push(Relation { other, kind, consents, department, plan: None });
        });
        contacts
    }

    pub(crate) fn has_any(&self, resident: &str) -> bool {
        self.relations.get(resident).is_some_and(|it| !it.is_empty())
    }

    /// The rows of a line's contacts, each with the values of `stated`, which names the resident.
    /// Naming an emergency contact is consent to notify them, unless that consent was withdrawn.
    pub(crate) fn records(
        &mut self,
        cluster: &dyn Cluster,
        line: Line<'_>,
        stated: &Record,
        list: usize,
        batch: &mut Batch<'_>,
    ) -> Vec<Record> {
        let (resident, department) = (stated.text("resident_key"), &line.list.plan.department);
        let former = self.relations.remove(resident).unwrap_or_default();
        let (mut records, mut current) = (Vec::new(), Vec::with_capacity(line.list.contacts.len()));
        for &number in &line.list.contacts {
            let Some((identity, kind)) = read(line, number) else { continue };
            let phone = identity.phones.first();
            let other = cluster.pseudonym(
                PREFIX,
                &[identity.name.as_str(), phone.map_or(resident, String::as_str)].join("|"),
            );
            if !identity.fits() || is_erased(cluster, &identity, [&other, resident]) {
                batch.warn(line, texts::contact_left_out(number.to_string()));
                continue;
            }
            if phone.is_none() {
                batch.warn(line, texts::contact_without_phone(number.to_string()));
            }
            let is_same = |known: Identity| {
                (!known.name.is_empty() && known.name == identity.name)
                    || phone.is_some_and(|it| known.phones.contains(it))
            };
            let is_barred = former.iter().any(|it| {
                !it.consents
                    && (it.other == other || cluster.identity(&it.other).is_some_and(is_same))
            });
            let consents = !is_barred && stated.get("consent") != Some(&Cell::Bool(false));
            if is_barred && stated.get("consent") == Some(&Cell::Bool(true)) {
                batch.warn(line, texts::contact_consent_stays_withdrawn(number.to_string()));
            }
            let mut record = stated.clone();
            record.set("other_key", Cell::text(&other));
            record.set("kind", Cell::text(&kind));
            record.set("phone_mask", phone.map_or(Cell::Null, |it| Cell::Text(mask_phone(it))));
            record.set("consent", Cell::Bool(consents));
            records.push(record);
            // The key changes with the name and the number, so a known entry differs only where it was corrected.
            if cluster.identity(&other).is_none() {
                self.identities.entry(other.clone()).or_insert((list, identity));
            }
            let plan = Some(line.list.plan.name.clone());
            current.push(Relation { other, kind, consents, department: department.clone(), plan });
        }
        let replaces = line.kind() == ListKind::Roster && !records.is_empty();
        for relation in former {
            if current.iter().any(|it| it.other == relation.other && it.kind == relation.kind) {
                continue;
            }
            if replaces
                && relation.consents
                && relation.plan.as_ref().is_none_or(|it| *it == line.list.plan.name)
                && relation.other.starts_with(PREFIX)
                && relation.department == *department
            {
                let key = [
                    ("resident_key", resident),
                    ("other_key", &relation.other),
                    ("kind", &relation.kind),
                ];
                records.push(Record { deleted: true, ..Record::new("relation", &key) });
            } else {
                current.push(relation);
            }
        }
        self.relations.insert(resident.to_owned(), current);
        records
    }
}

/// A new telephone number gives a contact another key.
fn is_erased(cluster: &dyn Cluster, identity: &Identity, [key, resident]: [&str; 2]) -> bool {
    cluster.is_forgotten(key)
        || (cluster.resembles_erased(identity, resident) && cluster.identity(key).is_none())
}

/// A contact and their relation. One cell may hold everything, as in 朱英(儿子)19900009028.
fn read(line: Line<'_>, number: u8) -> Option<(Identity, String)> {
    let [name, relation, phone] = [ContactField::Name, ContactField::Relation, ContactField::Phone]
        .map(|it| line.target(&Target::Contact(number, it)));
    let phones = identity::phones(if phone.is_empty() { name } else { phone });
    let text = identity::name(if name.is_empty() && !phones.is_empty() { phone } else { name });
    let words = text
        .split(|it: char| it.is_ascii_digit() || "():,/+、".contains(it))
        .map(|it| it.trim_matches([' ', '-']));
    let mut words: Vec<&str> = words.filter(|it| !it.is_empty()).collect();
    if words.len() > 1 {
        words.sort_by_key(|it| code("relation", "kind", it).is_some());
    }
    let within =
        words.last().filter(|_| relation.is_empty()).and_then(|it| code("relation", "kind", it));
    let kind = match within.or_else(|| code("relation", "kind", relation)) {
        Some(code) => code,
        // The kind is stored in clear, so it must not be a misplaced number or a remark.
        None if (1..=12).contains(&relation.len()) && relation.chars().all(char::is_alphabetic) => {
            relation
        }
        None => "联系人",
    };
    let name = words.first().copied().unwrap_or_default().to_owned();
    (!name.is_empty() || !phones.is_empty())
        .then(|| (Identity { name, phones, ..Identity::default() }, kind.to_owned()))
}
