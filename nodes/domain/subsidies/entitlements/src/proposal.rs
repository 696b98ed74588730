//! A text that nobody has approved, tried on everybody beside the one in force.

use crate::assessments::Assessments;
use crate::entitlements::{Entitlements, Records, key_of, row_of};
use crate::matches::View;
use crate::moment::Moment;
use crate::policies_in_force::{Known, PoliciesInForce};
use crate::round::Round;
use crate::take_up::{household_members, street_of};
use policies::{Date, Given, Month, People, Policy, Subject, Trial, Verdict};
use schema::Refusal;
use std::collections::BTreeMap;
use std::sync::Arc;

/// What people are grouped by, in the order of a trial's groups.
pub const GROUPS: [&str; 4] = ["street", "assist_class", "age", "sex"];

/// The proposed text, with the one in force where there is one.
#[derive(Debug)]
pub struct Proposal {
    zone: schema::Zone,
    old: Option<Arc<Known>>,
    new: Arc<Known>,
    policies: Arc<PoliciesInForce>,
    district: Option<String>,
}

/// The names of the groups by their numbers, and who was taken.
#[derive(Debug, Default)]
pub struct Groups {
    numbers: [BTreeMap<String, u16>; 4],
    /// By the place in which they were taken.
    pub people: Vec<Box<str>>,
}

/// A person's facts for one policy, kept while the other one's are read.
#[derive(Default)]
struct Kept {
    own: Vec<Given>,
    members: Option<Vec<Given>>,
    member_facts: usize,
    other_help: u64,
}

impl Kept {
    fn of(people: &People<'_>) -> Self {
        Self {
            own: people.own.to_vec(),
            members: people.members.map(<[Given]>::to_vec),
            member_facts: people.member_facts,
            other_help: people.other_help,
        }
    }

    fn people(&self) -> People<'_> {
        People {
            own: &self.own,
            members: self.members.as_deref(),
            member_facts: self.member_facts,
            other_help: self.other_help,
        }
    }
}

impl Groups {
    /// The names of a group's members by their numbers.
    pub fn names(&self, group: usize) -> Vec<&str> {
        let numbers = self.numbers.get(group).into_iter().flatten();
        let mut names: Vec<(u16, &str)> =
            numbers.map(|(name, number)| (*number, name.as_str())).collect();
        names.sort_unstable();
        names.into_iter().map(|(_, name)| name).collect()
    }

    fn numbers(&mut self, of: [&str; 4]) -> [u16; 4] {
        let mut numbers = [0; 4];
        for ((number, known), name) in numbers.iter_mut().zip(&mut self.numbers).zip(of) {
            *number = if let Some(number) = known.get(name) {
                *number
            } else {
                // A district has some dozens of streets; past the last number all others are one group.
                let next = u16::try_from(known.len()).unwrap_or(u16::MAX);
                known.insert(name.to_owned(), next);
                next
            };
        }
        numbers
    }
}

impl Proposal {
    pub fn new(entitlements: &Entitlements, text: &str) -> Result<Self, Refusal> {
        let policy = Policy::parse(text).map_err(|faults| {
            let faults = crate::check::listed(faults.iter().map(policies::Fault::text).collect());
            Refusal::invalid(crate::messages::policy_unreadable(faults))
        })?;
        let old = entitlements.policies.get(&policy.id).map(|placed| Arc::clone(&placed.known));
        let new = Known::of("", text).ok_or_else(|| Refusal::invalid("the text cannot be read"))?;
        let new = Arc::new(new);
        let both = old.iter().cloned().chain([Arc::clone(&new)]);
        let policies = Arc::new(PoliciesInForce::made_of((0..).zip(both).collect()));
        Ok(Self {
            zone: entitlements.zone.clone(),
            old,
            new,
            policies,
            district: entitlements.district.clone(),
        })
    }

    /// An empty trial. What is known of texts on any day counts: a proposal is for later.
    pub fn trial(&self, month: Month) -> Result<Trial<'_>, Refusal> {
        if self.new.policy.in_force(month, Date::LAST).is_none() {
            let id = &self.new.policy.id;
            return Err(Refusal::invalid(policies::messages::no_policy_version(id, month)));
        }
        let old = self.old.as_ref().map(|known| &known.policy);
        Ok(Trial::new(old, &self.new.policy, month))
    }

    /// Takes so many residents behind a key into a trial; gives the key to go on behind, which is empty after the
    /// last.
    pub fn take(
        &self,
        (trial, groups): (&mut Trial<'_>, &mut Groups),
        (behind, people): (&str, usize),
        (month, now_us): (Month, i64),
        records: Records<'_>,
    ) -> String {
        let today = Moment::at(now_us, &self.zone).today;
        // Income is taken as registers have it, and nothing else that people are given counts.
        let view =
            View::new(Arc::clone(&self.policies), self.district.clone(), Moment::of(today, month));
        let view = View { combines_policies: false, ..view };
        let found = (records, Assessments::Kept(records.rows));
        let mut round = Round::new(&view, found).with_later_texts();
        let newest = self.policies.all.last().map_or(0, |placed| placed.slot);
        let is_shared =
            self.policies.all.iter().all(|it| it.known.policy.subject == Subject::Household);
        let (mut last, mut looked) = ("", 0);
        for row in records.rows.after("resident", behind).take(people) {
            looked += 1;
            let Some(key) = key_of(&row) else { continue };
            last = key;
            if is_shared && representative(&mut round, records, key).is_some_and(|it| it != key) {
                continue;
            }
            let mut old = Kept::default();
            let mut is_taken = false;
            let of = groups_of(records, key, month);
            let numbers = groups.numbers(of.each_ref().map(String::as_str));
            round.ask((key, &row), &mut None, &mut |placed, _, facts| {
                if placed.slot == newest {
                    trial.take(&old.people(), facts, &numbers);
                    is_taken = true;
                } else {
                    old = Kept::of(facts);
                }
            });
            if is_taken {
                groups.people.push(key.into());
            }
        }
        if looked < people { String::new() } else { last.to_owned() }
    }
}

/// A household counts once, by the member with the best match. `None` for somebody without a household.
fn representative<'a>(round: &mut Round<'a>, records: Records<'a>, key: &str) -> Option<&'a str> {
    let ranked = household_members(records, key).into_iter().filter_map(|member| {
        let (row, mut rank) = (row_of(records.rows, member)?, 0);
        let is_asked = round.ask((member, &row), &mut None, &mut |_, version, facts| {
            rank += match version.verdict(facts) {
                Verdict::Full(_) => 0,
                Verdict::Partial => 1,
                Verdict::None => 2,
            };
        });
        is_asked.then_some((rank, member))
    });
    ranked.min().map(|it| it.1)
}

/// Street, class of help, age at the end of the month in tens of years, and sex.
fn groups_of(records: Records<'_>, key: &str, month: Month) -> [String; 4] {
    let rows = records.rows;
    let text =
        |table, key: &str, column| rows.text(table, key, column).unwrap_or_default().to_owned();
    let street = street_of(records, key).unwrap_or_default();
    let household = text("resident", key, "household_id");
    let age = crate::source::born(&text("resident", key, "birth_ym")).map(|born| {
        let (year, has_birthday_ahead) =
            (born.month().year(), month.number() < born.month().number());
        (month.year() - year - i32::from(has_birthday_ahead)).max(0) / 10 * 10
    });
    [
        text("region", street, "name"),
        text("household", &household, "assist_class"),
        age.map_or_default(|age| format!("{age}-{}", age + 9)),
        text("resident", key, "sex"),
    ]
}
