//! Invented names and numbers for the keys in the registers.

use super::citizen::{citizens, given_name};
use crate::dice::{Dice, Realm};
use crate::relations::relations;
use crate::{District, names};
use std::collections::BTreeMap;

#[derive(Clone, Debug)]
pub struct DirectoryEntry {
    pub name: String,
    pub phone: String,
    /// The citizen number of an older resident.
    pub number: Option<String>,
}

/// By key: the older residents, and everybody who is called about a home with sensors.
pub fn directory(district: &District) -> BTreeMap<String, DirectoryEntry> {
    let mut entries = BTreeMap::new();
    for (citizen, person) in citizens(district).into_iter().zip(&district.people) {
        let entry = DirectoryEntry {
            name: citizen.name,
            phone: citizen.phone,
            number: Some(citizen.number),
        };
        entries.insert(person.key_text(), entry);
    }
    for home in &district.homes {
        let (mut rows, mut dice) =
            (Vec::new(), Dice::new(district.plan.seed, Realm::Office, home.resident.into(), 99));
        relations(district, home.resident, &mut rows);
        for row in &rows {
            let [other, kind, mask] = [1, 2, 3].map(|at| row[at].as_text().unwrap_or_default());
            let family = if kind == "child" {
                district.register(home.resident).name_draw
            } else {
                home.number
            };
            let is_female = dice.chance(0.5);
            entries.entry(other.to_owned()).or_insert_with(|| DirectoryEntry {
                name: format!("{}{}", names::family(family), given_name(&mut dice, is_female)),
                phone: mask.replace("****", "0100"),
                number: None,
            });
        }
    }
    entries
}
