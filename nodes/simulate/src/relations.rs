//! Rows of who belongs to whom.

use schema::table::Cell;

use super::cells::{Row, from, real, text};
use super::dice::{Dice, Realm};
use super::district::District;
use super::person::{Person, key, key_text};
use super::places::grid_leader;
use super::plan::Plan;

/// Rows of one person.
struct Relations<'a> {
    plan: &'a Plan,
    person: &'a Person,
    dice: Dice,
    rows: &'a mut Vec<Row>,
}

impl Relations<'_> {
    fn add(&mut self, other: String, kind: &str, km: f64, department: &str) {
        let phone = format!("190****{:04}", self.dice.whole(0, 10_000));
        let consent = Cell::Bool(self.dice.chance(0.9));
        let row = vec![
            text(self.person.key_text()),
            text(other),
            text(kind),
            text(phone),
            consent,
            real(km, 1),
        ];
        self.rows.push(from(row, department, self.plan));
    }
}

/// The child who lives in the home of somebody of 60 or more: the first grown-up younger one.
pub(super) fn child_at_home(district: &District, household: u32) -> Option<&Person> {
    let home = &district.households[household as usize];
    let child = &district.people.get(home.first_young as usize)?;
    (home.grown() > 0 && child.lives()).then_some(child)
}

/// Of the older ones: a partner, children (at home, or in no register of this district), the next
/// door, the grid worker. Of the younger ones: a partner, or the guardian of a child.
pub(super) fn relations(district: &District, index: u32, rows: &mut Vec<Row>) {
    let person = &district.people[index as usize];
    let plan = &district.plan;
    let dice = Dice::new(plan.seed, Realm::Register, u64::from(index), 1);
    let mut relations = Relations { plan, person, dice, rows };
    let household = &district.households[person.household as usize];
    if person.age() < 60.0 {
        let place = index - household.first_young;
        let grown = u32::from(household.grown());
        if place >= grown {
            // A parent if one is there, otherwise a grandparent.
            let mut others = district.members(person.household).map(|each| each.1);
            let guardian = child_at_home(district, person.household);
            if let Some(guardian) = guardian.or_else(|| others.find(|each| each.lives())) {
                relations.add(guardian.key_text(), "guardian", 0.0, "education");
            }
        } else if place < 2 && grown >= 2 {
            let partner = &district.people[(household.first_young + 1 - place) as usize];
            relations.add(partner.key_text(), "spouse", 0.0, "police");
        }
        return;
    }
    if household.has_couple() {
        let partner = &district.people[(2 * household.first + 1 - index) as usize];
        relations.add(partner.key_text(), "spouse", 0.0, "police");
    }
    let register = district.register(index);
    let at_home = child_at_home(district, person.household);
    let parent = u64::from(household.parent(index));
    let mut away = Dice::new(plan.seed, Realm::Register, parent, 8);
    for child in 0..register.children {
        if let Some(at_home) = at_home.filter(|_| child == 0) {
            relations.add(at_home.key_text(), "child", 0.0, "police");
            continue;
        }
        let number = parent << 8 | u64::from(child);
        let km = if child == 0 {
            register.child_km
        } else {
            register.child_km * away.doubling(1.0, 8.0)
        };
        let key = key_text(key(plan.seed, "child", number));
        relations.add(key, "child", km.min(3_000.0), "civil_affairs");
    }
    if let Some(next) = district.households.get(person.household as usize + 1) {
        let next = &district.people[next.first as usize];
        relations.add(next.key_text(), "neighbour", 0.0, "politics_law");
    }
    let leader = grid_leader(district, district.ground.grid_of(person.household));
    let km = relations.dice.between(0.1, 0.9);
    relations.add(leader, "grid_worker", km, "politics_law");
}
