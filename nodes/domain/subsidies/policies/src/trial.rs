//! What a proposed policy would change: cost, who gains and loses, and who would fall off a cliff.

use crate::date::{Date, Month};
use crate::exact::{Exact, Rounding};
use crate::life::Pays;
use crate::people::{Given, People};
use crate::policy::Policy;
use crate::unit::{Kind, Span, Unit};
use crate::verdict::{InForce, Verdict};

/// A count of so few people could tell who they are.
pub const SHOWN_FROM: u64 = 10;
/// More cliffs than a person would read are only counted.
const CLIFFS_SHOWN: usize = 100;
/// A cliff is a loss of more than so many times what was earned.
const CLIFF: i64 = 10;
/// One more yuan a month, in fen.
const MORE: i64 = 100;

/// Takes people one after the other and adds up what a proposal would change for them.
#[derive(Debug)]
pub struct Trial<'a> {
    old: Option<InForce<'a>>,
    new: Option<InForce<'a>>,
    incomes: Incomes,
    result: TrialResult,
    /// By the place in `take`'s groups, then by the number of the group.
    groups: Vec<Vec<Group>>,
    /// The facts of somebody who earns more.
    own: Vec<Given>,
    members: Vec<Given>,
}

/// What a proposal would change in a month. Money is in fen, each person's rounded to whole ones; an amount
/// for a year is counted as such.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TrialResult {
    pub people: u64,
    pub now: Cost,
    pub then: Cost,
    pub gain: Change,
    pub lose: Change,
    /// People of whom too much is missing to say whether they gain or lose.
    pub open: u64,
    /// Nothing where the proposal reads no income.
    pub cliffs: Option<Cliffs>,
    /// By the place in `take`'s groups, then by the number of the group.
    pub groups: Vec<Vec<GroupResult>>,
}

/// From what is certain to what comes if every missing fact is in people's favour.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cost {
    pub least: i128,
    pub most: i128,
    /// People whose amount has no upper end until a fact is known; they are not in `most`.
    pub endless: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Change {
    pub people: u64,
    pub fen: i128,
}

/// Who would lose more than ten times what one more yuan of income a month brings.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cliffs {
    pub people: u64,
    /// The deepest first.
    pub deepest: Vec<Cliff>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cliff {
    /// Who it is: the first person taken is 0.
    pub at: u64,
    pub fen: i64,
}

/// Of one group; nothing where so few people are counted that one could tell who they are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GroupResult {
    pub people: Option<u64>,
    pub gain: Option<Change>,
    pub lose: Option<Change>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Group {
    people: u64,
    gain: Change,
    lose: Change,
}

/// The places of facts that are income, and what one more yuan a month is of each.
#[derive(Debug)]
struct Incomes {
    own: Vec<(usize, i64)>,
    members: Vec<(usize, i64)>,
}

impl Change {
    fn add(&mut self, fen: i64) {
        self.people += 1;
        self.fen += i128::from(fen);
    }
}

impl Cost {
    fn add(&mut self, (least, most): (i64, Option<i64>)) {
        self.least += i128::from(least);
        self.most += i128::from(most.unwrap_or(least));
        self.endless += u64::from(most.is_none());
    }
}

impl Incomes {
    fn of(policy: &Policy) -> Self {
        let places = |facts: &[crate::Fact]| {
            let incomes = facts.iter().enumerate().filter(|(_, fact)| fact.is_income);
            let more = |kind| if kind == Kind::Number(Unit::Rate(Span::Year)) { 12 } else { 1 };
            incomes.map(|(at, fact)| (at, more(fact.kind) * MORE)).collect()
        };
        Self { own: places(&policy.facts().own), members: places(&policy.facts().members) }
    }

    fn is_empty(&self) -> bool {
        self.own.is_empty() && self.members.is_empty()
    }
}

fn raise(facts: &mut [Given], incomes: &[(usize, i64)]) -> bool {
    let mut is_raised = false;
    for (at, more) in incomes {
        if let Some(Given::Value(value)) = facts.get_mut(*at) {
            *value = value.saturating_add(*more);
            is_raised = true;
        }
    }
    is_raised
}

/// Whole fen; what has more than 64 bits of them is the most that there is.
fn fen(due: Exact) -> i64 {
    let whole = due.to_whole().or_else(|| due.rounded(Rounding::Nearest, Exact::ONE)?.to_whole());
    whole.unwrap_or(i64::MAX)
}

fn bounds(asked: Option<&InForce<'_>>, people: &People<'_>) -> (i64, Option<i64>) {
    let Some(asked) = asked else { return (0, Some(0)) };
    match asked.verdict(people) {
        Verdict::Full(due) => (fen(due), Some(fen(due))),
        Verdict::None => (0, Some(0)),
        Verdict::Partial => {
            let (least, most) = asked.bounds(people);
            (fen(least), most.map(fen))
        }
    }
}

impl<'a> Trial<'a> {
    /// `old` is the policy in force, if there is one.
    pub fn new(old: Option<&'a Policy>, new: &'a Policy, month: Month) -> Self {
        let incomes = Incomes::of(new);
        let cliffs = (!incomes.is_empty()).then(Cliffs::default);
        Self {
            old: old.and_then(|old| old.in_force(month, Date::LAST)),
            new: new.in_force(month, Date::LAST),
            incomes,
            result: TrialResult { cliffs, ..TrialResult::default() },
            groups: Vec::new(),
            own: Vec::new(),
            members: Vec::new(),
        }
    }

    /// Takes a person: the facts that the old policy reads, those that the new one reads, and the numbers of
    /// the groups, as street, class, age band and sex, always in the same order.
    pub fn take(&mut self, old: &People<'_>, new: &People<'_>, groups: &[u16]) {
        let now = bounds(self.old.as_ref(), old);
        let then = bounds(self.new.as_ref(), new);
        let at = self.result.people;
        self.result.people += 1;
        self.result.now.add(now);
        self.result.then.add(then);
        let certain = |(least, most): (i64, Option<i64>)| most.filter(|most| *most == least);
        let change = certain(now).zip(certain(then)).map(|(now, then)| then.saturating_sub(now));
        self.result.open += u64::from(change.is_none());
        let change = change.unwrap_or(0);
        if change > 0 {
            self.result.gain.add(change);
        } else if change < 0 {
            self.result.lose.add(-change);
        }
        self.group(groups, change);
        if let Some(due) = certain(then).filter(|due| *due > 0 && !self.incomes.is_empty()) {
            self.look_down(at, due, new);
        }
    }

    fn group(&mut self, groups: &[u16], change: i64) {
        if self.groups.len() < groups.len() {
            self.groups.resize(groups.len(), Vec::new());
        }
        for (of, number) in self.groups.iter_mut().zip(groups) {
            let number = usize::from(*number);
            if of.len() <= number {
                of.resize(number + 1, Group::default());
            }
            let group = &mut of[number];
            group.people += 1;
            if change > 0 {
                group.gain.add(change);
            } else if change < 0 {
                group.lose.add(-change);
            }
        }
    }

    /// Asks again for somebody who earns one more yuan a month.
    fn look_down(&mut self, at: u64, due: i64, people: &People<'_>) {
        let Some(asked) = self.new else { return };
        self.own.clear();
        self.own.extend_from_slice(people.own);
        let mut is_raised = raise(&mut self.own, &self.incomes.own);
        self.members.clear();
        self.members.extend_from_slice(people.members.unwrap_or_default());
        // One member earns it.
        let mut members = self.members.chunks_exact_mut(people.member_facts.max(1));
        is_raised |= members.any(|member| raise(member, &self.incomes.members));
        if !is_raised {
            return;
        }
        let members = people.members.map(|_| self.members.as_slice());
        let richer = People { own: &self.own, members, ..*people };
        let left = match asked.verdict(&richer) {
            Verdict::Full(due) => fen(due),
            Verdict::None => 0,
            Verdict::Partial => return,
        };
        let months = if asked.policy.life.pays == Pays::Year { 12 } else { 1 };
        let fen = due.saturating_sub(left);
        if let Some(cliffs) = self.result.cliffs.as_mut().filter(|_| fen > CLIFF * MORE * months) {
            cliffs.add(Cliff { at, fen });
        }
    }

    /// All that was found so far.
    pub fn result(&self) -> TrialResult {
        let groups = self.groups.iter().map(|groups| shown(groups)).collect();
        TrialResult { groups, ..self.result.clone() }
    }
}

impl Cliffs {
    fn add(&mut self, cliff: Cliff) {
        self.people += 1;
        let place = self.deepest.partition_point(|deeper| deeper.fen >= cliff.fen);
        if place < CLIFFS_SHOWN {
            self.deepest.truncate(CLIFFS_SHOWN - 1);
            self.deepest.insert(place, cliff);
        }
    }
}

fn shown(groups: &[Group]) -> Vec<GroupResult> {
    let people = told(groups.iter().map(|group| group.people));
    let gain = told(groups.iter().map(|group| group.gain.people));
    let lose = told(groups.iter().map(|group| group.lose.people));
    let each = groups.iter().enumerate().map(|(at, group)| GroupResult {
        people: people[at].then_some(group.people),
        gain: gain[at].then_some(group.gain),
        lose: lose[at].then_some(group.lose),
    });
    each.collect()
}

/// Which counts may be told. One that is hidden alone is the total less the others: so the smallest of these
/// is hidden, too.
fn told(counts: impl Iterator<Item = u64>) -> Vec<bool> {
    let counts: Vec<u64> = counts.collect();
    let mut told: Vec<bool> =
        counts.iter().map(|count| *count == 0 || *count >= SHOWN_FROM).collect();
    if told.iter().filter(|is| !**is).count() == 1 {
        let others = counts.iter().enumerate().filter(|(_, count)| **count >= SHOWN_FROM);
        if let Some((smallest, _)) = others.min_by_key(|(_, count)| **count) {
            told[smallest] = false;
        }
    }
    told
}
