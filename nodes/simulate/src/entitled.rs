//! Who is entitled to what: by the facts, and by what the registers say.

use schema::table::Cell;

use super::cells::{Row, int, month_of, text};
use super::district::{District, people};
use super::family::Family;
use super::people::known_living;
use super::policy::{Facts, POLICIES};
use super::workers::of_all;

/// Whose word counts for what a policy asks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum By {
    Facts,
    Registers,
}

/// The policies that somebody fulfils, a bit each.
#[derive(Clone, Copy, Debug)]
pub(super) struct Matches {
    truly: u64,
    known: u64,
}

impl Matches {
    pub(super) fn has(self, by: By, policy: usize) -> bool {
        let policies = match by {
            By::Facts => self.truly,
            By::Registers => self.known,
        };
        policies >> policy & 1 == 1
    }

    pub(super) fn has_any(self, by: By) -> bool {
        (0..POLICIES.len()).any(|policy| self.has(by, policy))
    }
}

impl District {
    /// Made for everybody when they are first asked for: budgets, grants and two tables of truth rest on them.
    pub(super) fn matches(&self, index: u32) -> Matches {
        let all = || of_all(people(self), |index| matches(self, index));
        self.matches.get_or_init(all)[index as usize]
    }
}

fn matches(district: &District, index: u32) -> Matches {
    let family = district.family(district.people[index as usize].household);
    let [truly, known] = [By::Facts, By::Registers].map(|by| {
        let facts = facts_in(district, index, by, &family);
        let held = POLICIES.iter().enumerate().filter(|each| each.1.holds(&facts));
        held.fold(0, |policies, each| policies | 1 << each.0)
    });
    Matches { truly, known }
}

/// What the policies see of a person; of somebody who has died, on their last day.
pub(super) fn facts(district: &District, index: u32, by: By) -> Facts {
    facts_in(district, index, by, &district.family(district.people[index as usize].household))
}

fn facts_in(district: &District, index: u32, by: By, family: &Family) -> Facts {
    let person = &district.people[index as usize];
    let today = district.plan.today();
    let day = today - person.died_days.map_or(0, |ago| ago + 1);
    let health = district.health(index);
    let register = district.register(index);
    let (economy, class, living) = match by {
        By::Facts => {
            let economy = family.economy(day);
            (economy, economy.true_class, family.living(day))
        }
        By::Registers => {
            let economy = family.known(day);
            (economy, economy.class, known_living(district, index))
        }
    };
    Facts {
        month: month_of(day),
        born: today - person.age_days,
        class,
        living,
        level: health.level,
        disability: register.disability.map(|each| each.1),
        bereaved: register.bereaved_only_child,
        income_fen: 100 * economy.income_pc.round() as i64,
        illnesses: health.illnesses.len(),
        local: register.local,
    }
}

/// How somebody truly is; who has died, as they were on their last day.
pub(super) fn residents(district: &District, index: u32, rows: &mut Vec<Row>) {
    let person = &district.people[index as usize];
    let facts = facts(district, index, By::Facts);
    rows.push(vec![
        text(person.key_text()),
        int(facts.age()),
        text(facts.living.name()),
        text(facts.class.name()),
        int(facts.level),
        Cell::Int(facts.income_fen),
        person.died_days.map_or(Cell::Null, |ago| Cell::Date(district.plan.today() - ago)),
    ]);
}
