//! The regions of anybody with an entry in the identity vault: a resident, a contact, or staff.

use crate::caller::region_of;
use access::{Area, Caller};
use registers::identities::{contacts_of, residents_with_contact};
use state::State;

/// The regions of the rosters and grids that name somebody, or the street of an organisation.
fn duties<'a>(state: &'a State, key: &str) -> Vec<&'a str> {
    let rosters = state.cases().casework.rosters.iter().filter(|roster| {
        let shifts = roster.shifts.iter();
        shifts.flat_map(|it| it.people.iter().chain(&it.substitutes)).any(|person| person == key)
    });
    let rows = state.rows();
    let grids = rows.keys("grid").filter(|it| rows.text("grid", it, "leader_key") == Some(key));
    let of_grids = grids.filter_map(|grid| rows.text("grid", grid, "community"));
    let of_organisation = is_organisation(state, key)
        .then(|| rows.text("organisation", key, "street").unwrap_or_default());
    rosters.map(|roster| roster.region.as_str()).chain(of_grids).chain(of_organisation).collect()
}

pub fn is_organisation(state: &State, key: &str) -> bool {
    state.rows().has("organisation", key.as_bytes())
}

fn is_resident(state: &State, key: &str) -> bool {
    state.rows().has("resident", key.as_bytes())
}

/// Where somebody lives, or else where the residents live whose contact they are. Empty stands for no home.
fn homes(state: &State, key: &str) -> Vec<String> {
    let residents = if is_resident(state, key) {
        vec![key.to_owned()]
    } else {
        residents_with_contact(state.rows(), key)
    };
    residents.iter().map(|it| region_of(state, it).unwrap_or_default().to_owned()).collect()
}

pub fn is_known(state: &State, key: &str) -> bool {
    !homes(state, key).is_empty() || !duties(state, key).is_empty()
}

/// Neither a resident nor a relative, now or formerly. Putting one of those on a roster must not open their entry.
pub fn is_only_staff(state: &State, key: &str) -> bool {
    let residents = residents_with_contact(state.rows(), key).into_iter();
    let mut relations = residents.flat_map(|it| contacts_of(state.rows(), &it));
    !is_resident(state, key)
        && !state.registers().identities.was_listed(key)
        && state.registers().imports.survivor(key) == key
        && relations.all(|it| it.key != key || it.kind == "grid_worker")
}

/// For reading: whether the person has to do with any of the caller's regions.
pub fn reaches(state: &State, caller: &Caller, key: &str) -> bool {
    let Some(own) = caller.area.prefixes() else { return true };
    let serves = |it: &&str| caller.sees_region(it) || own.iter().any(|own| own.starts_with(it));
    homes(state, key).iter().any(|it| caller.sees_region(it))
        || (is_only_staff(state, key) && duties(state, key).iter().any(serves))
}

/// For writing: whether all of the person's regions are the caller's.
pub fn covers(state: &State, caller: &Caller, key: &str) -> bool {
    caller.area == Area::Whole
        || (is_known(state, key)
            && homes(state, key).iter().all(|it| caller.sees_region(it))
            && duties(state, key).iter().all(|it| caller.sees_region(it)))
}
