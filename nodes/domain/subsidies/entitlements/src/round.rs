//! One look at many people on one day: what is the same for all of them is found out once.

use crate::assessments::Assessments;
use crate::entitlements::Records;
use crate::help::help_of;
use crate::income::Income;
use crate::layout::{LAYOUT, Register};
use crate::marks::Marks;
use crate::matches::View;
use crate::person::Person;
use crate::policies_in_force::{Placed, PoliciesInForce};
use policies::{Date, Exact, Given, InForce, Month, People, Verdict};
use schema::{CellRef, Cells, Key, RowSource as _};

pub(crate) struct Round<'a> {
    records: Records<'a>,
    view: &'a View,
    policies: &'a PoliciesInForce,
    /// Those that govern the month.
    asked: Vec<(&'a Placed, InForce<'a>)>,
    assessments: Assessments<'a>,
    /// Kept from one person to the next, so that nobody needs memory of their own.
    values: Vec<Given>,
    own: Vec<Given>,
    members: Vec<Given>,
}

impl<'a> Round<'a> {
    pub(crate) fn new(
        view: &'a View,
        (records, assessments): (Records<'a>, Assessments<'a>),
    ) -> Self {
        let policies = &*view.policies;
        let asked = governing(policies, view.moment.month, view.moment.today);
        let values = policies.nothing();
        let (own, members) = (Vec::new(), Vec::new());
        Self { records, view, policies, asked, assessments, values, own, members }
    }

    /// Also by texts that the office knows of later.
    pub(crate) fn with_later_texts(mut self) -> Self {
        self.asked = governing(self.policies, self.view.moment.month, Date::LAST);
        self
    }

    /// How somebody matches every policy. Who has died or moved away matches none, and nobody matches a policy in
    /// place of which another one pays more.
    pub(crate) fn marks(&mut self, key: &str, resident: &Cells<'a>) -> Marks {
        let (mut full, mut partial, mut looks) = (0, 0, None);
        let view = self.view;
        let turns = view.turns.otherwise;
        let has_groups = view.combines_policies && !view.policies.highest.is_empty();
        let mut due: Vec<(u8, Exact)> = Vec::new();
        let mut next = None;
        let lives = self.ask((key, resident), &mut next, &mut |placed, asked, people| {
            match asked.verdict(people) {
                Verdict::Full(fen) => {
                    full |= 1 << placed.slot;
                    if has_groups {
                        due.push((placed.slot, fen));
                    }
                }
                Verdict::Partial => partial |= 1 << placed.slot,
                Verdict::None => {}
            }
            if turns >> placed.slot & 1 == 1 {
                looks = earlier(looks, asked.next_look(people).map(Month::first));
            }
        });
        if !lives {
            return Marks::default();
        }
        full &= !view.policies.outdone(&due);
        Marks::new(full, partial, earlier(earlier(next, looks), self.next_anniversary()))
    }

    /// Hands each policy that governs the facts that it reads of somebody, and says in `next` when a paper or a
    /// death changes them. False for who is dead, gone or restricted, and where no policy governs.
    pub(crate) fn ask(
        &mut self,
        (key, resident): (&str, &Cells<'a>),
        next: &mut Option<Date>,
        ask: &mut dyn FnMut(&'a Placed, &InForce<'a>, &People<'_>),
    ) -> bool {
        let view = self.view;
        let moment = &view.moment;
        if self.asked.is_empty()
            || self.records.rows.population(moment.day).has_gone(resident)
            || self.records.rows.is_restricted(key)
        {
            return false;
        }
        let (rows, policies) = (self.records.rows, self.policies);
        let looked = (|register| policies.reads(register), &self.assessments);
        let person = Person::find(rows, (key, resident.clone()), moment, looked);
        person.read(policies, view.district.as_deref(), &mut self.values);
        *next = person.turn;
        let counts = view.combines_policies && policies.counts_income;
        let income = counts.then(|| Income::find(policies, self.records, (key, resident), moment));
        *next = earlier(*next, income.as_ref().and_then(|income| income.turn));
        let members = policies.reads_members.then(|| self.household(resident, next)).flatten();
        let help = if policies.reads_help { help_of(self.records, key) } else { Vec::new() };
        for (placed, asked) in &self.asked {
            let known = &placed.known;
            self.own.clear();
            self.own.extend(placed.own.iter().map(|place| self.values[*place]));
            if let Some(income) = income.as_ref().filter(|_| known.asks_for_income) {
                income.add_to(&mut self.own, known, key);
            }
            let other_help = if help.is_empty() { 0 } else { bits(known.policy.not_with(), &help) };
            let mut people = People { own: &self.own, other_help, ..People::default() };
            if known.reads_members {
                self.members.clear();
                people.member_facts = placed.members.len().max(1);
                let places = || placed.members.iter().copied();
                for member in members.iter().flatten() {
                    self.members.extend(places().map(|place| member[place]));
                    // Who has no facts can still be counted.
                    self.members.extend(places().next().is_none().then_some(member[0]));
                }
                people.members = members.is_some().then_some(self.members.as_slice());
            }
            ask(placed, asked, &people);
        }
        true
    }

    /// The values of all who live in the household, the person among them; nothing where it is not known who
    /// does: the household is larger than the people who are registered in it.
    fn household(&self, resident: &Cells<'a>, next: &mut Option<Date>) -> Option<Vec<Vec<Given>>> {
        let members = members(self.records, resident)?;
        let view = self.view;
        let (moment, district) = (&view.moment, view.district.as_deref());
        let living = members
            .into_iter()
            .filter(|(_, row)| !self.records.rows.population(moment.day).has_gone(row));
        let values = living.map(|member| {
            let looked = (|register| self.policies.reads(register), &self.assessments);
            let person = Person::find(self.records.rows, member, moment, looked);
            *next = earlier(*next, person.turn);
            let mut values = self.policies.nothing();
            person.read(self.policies, district, &mut values);
            values
        });
        Some(values.collect())
    }

    /// The next month that begins after a birthday that counts, or has one. Facts are looked at on the first day
    /// of a month or on the last.
    fn next_anniversary(&self) -> Option<Date> {
        let month = self.view.moment.month;
        let turns = self.view.turns.anniversaries.iter().filter_map(|(place, years)| {
            let Given::Value(date) = self.values[*place] else { return None };
            let turn = Date::of_number(date)?.month().plus(years.saturating_mul(12));
            [turn, turn.plus(1)].into_iter().find(|turn| *turn > month)
        });
        turns.min().map(Month::first)
    }
}

/// The policies that govern a month by all that is known on a day.
fn governing(policies: &PoliciesInForce, month: Month, known: Date) -> Vec<(&Placed, InForce<'_>)> {
    let all = policies.all.iter();
    all.filter_map(|placed| Some((placed, placed.known.policy.in_force(month, known)?))).collect()
}

/// Everybody who is registered in the household of a person, in the order of their keys, with their rows.
pub(crate) fn members<'a>(
    records: Records<'a>,
    resident: &Cells<'a>,
) -> Option<Vec<(&'a str, Cells<'a>)>> {
    let household = resident.clone().text_at(LAYOUT.household_id)?;
    let rows = records.rows;
    let size = rows.row(Register::Household.place(), Key::of(household))?.nth(LAYOUT.size);
    let keys = rows.homes().residents_of_household(std::str::from_utf8(household).ok()?);
    // Whoever has died since the household was counted is among them.
    if matches!(size, Some(CellRef::Int(size)) if size > keys.len() as i64) {
        return None;
    }
    let row = |key: &'a str| Some((key, rows.row(Register::Resident.place(), Key::of(key))?));
    Some(keys.into_iter().filter_map(row).collect())
}

/// Those of `not_with` whose help somebody is given, a bit each.
pub(crate) fn bits(not_with: &[String], help: &[String]) -> u64 {
    let given = (0..).zip(not_with).filter(|(_, policy)| help.contains(policy));
    given.fold(0, |bits, (at, _)| bits | 1_u64 << at)
}

pub(crate) fn earlier(one: Option<Date>, other: Option<Date>) -> Option<Date> {
    [one, other].into_iter().flatten().min()
}
