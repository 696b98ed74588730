//! How many are entitled and how many are reached, by policy and street.

use crate::entitlements::{Entitlements, Records, key_of};
use crate::help::help_of;
use crate::marks::Matched;
use policies::Subject;
use std::collections::BTreeMap;

/// How many people of a street match a policy, and how many of them are given its help.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TakeUp {
    pub full: u64,
    pub partial: u64,
    /// Of those who match in full.
    pub reached: u64,
    /// Given the help by what is on record, whether they match or not.
    pub given: u64,
}

impl Entitlements {
    /// Counts so many residents behind a key into a table by street and policy; gives the key to go on behind,
    /// which is empty after the last. A street is the region above somebody's community, or "" where none is known.
    pub fn count(
        &self,
        behind: &str,
        people: usize,
        records: Records<'_>,
        counts: &mut BTreeMap<(String, String), TakeUp>,
    ) -> String {
        let all = self.shown.view.policies.all.iter().map(|it| &it.known.policy);
        let shared: Vec<&str> =
            all.filter(|it| it.subject == Subject::Household).map(|it| it.id.as_str()).collect();
        let mut last = "";
        let mut looked = 0;
        for row in records.rows.after("resident", behind).take(people) {
            looked += 1;
            let Some(key) = key_of(&row) else { continue };
            last = key;
            let marks = self.shown.everybody.get(key);
            let mut given = help_of(records, key);
            // A household's benefit reaches all its members.
            if !shared.is_empty() && marks.any() != 0 {
                let members = household_members(records, key).into_iter();
                let help = members.flat_map(|it| help_of(records, it));
                given.extend(help.filter(|it| shared.contains(&it.as_str())));
            }
            if marks.any() == 0 && given.is_empty() {
                continue;
            }
            let street = street_of(records, key).unwrap_or_default();
            for placed in &self.shown.view.policies.all {
                let policy = &placed.known.policy.id;
                let (matched, is_given) = (marks.of(placed.slot), given.contains(policy));
                if matched == Matched::None && !is_given {
                    continue;
                }
                let count = counts.entry((street.to_owned(), policy.clone())).or_default();
                count.full += u64::from(matched == Matched::Full);
                count.partial += u64::from(matched == Matched::Partial);
                count.reached += u64::from(matched == Matched::Full && is_given);
                count.given += u64::from(is_given);
            }
        }
        if looked < people { String::new() } else { last.to_owned() }
    }
}

pub(crate) fn street_of<'a>(records: Records<'a>, resident: &str) -> Option<&'a str> {
    let homes = records.rows.homes();
    let community = homes.region_of(homes.dwelling_of_resident(resident)?)?;
    homes.street_of(community)
}

/// With the resident; empty for somebody without a household.
pub(crate) fn household_members<'a>(records: Records<'a>, resident: &str) -> Vec<&'a str> {
    let household = records.rows.text("resident", resident, "household_id");
    let household = household.filter(|id| !id.is_empty());
    household.map_or_default(|id| records.rows.homes().residents_of_household(id))
}
