//! The policies in force as they are asked: each text parsed once, each column read once for all of them.

use crate::layout::Register;
use crate::moment::Moment;
use crate::source::{ABSENT, Source};
use crate::texts::PolicyTexts;
use policies::{Fact, Given, Policy, Together};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A text that is in force.
#[derive(Debug)]
pub(crate) struct Known {
    pub(crate) digest: String,
    pub(crate) policy: Policy,
    /// Where registers have its facts, in its own order.
    pub(crate) own: Vec<Source>,
    pub(crate) members: Vec<Source>,
    pub(crate) reads_members: bool,
    pub(crate) asks_for_income: bool,
}

/// A policy with its bit, and where its facts stand among the values that are read.
#[derive(Clone, Debug)]
pub(crate) struct Placed {
    pub(crate) known: Arc<Known>,
    pub(crate) slot: u8,
    pub(crate) own: Vec<usize>,
    pub(crate) members: Vec<usize>,
}

/// All policies in force, by their bits.
#[derive(Debug, Default)]
pub(crate) struct PoliciesInForce {
    pub(crate) all: Vec<Placed>,
    /// The position of each in `all`.
    by_id: BTreeMap<String, usize>,
    /// The last text of each withdrawn policy: its grants go on.
    pub(crate) retired: Vec<Arc<Known>>,
    /// The groups of `higher_of` among those and the policies in force.
    pub(crate) with_retired: Together,
    /// By register, then column.
    sources: Vec<Source>,
    pub(crate) reads_members: bool,
    pub(crate) reads_help: bool,
    pub(crate) together: Together,
    /// The bits of policies of which only the highest amount is due, the one that wins a tie first.
    pub(crate) highest: Vec<Vec<u8>>,
    /// What some of them pay is income for others.
    pub(crate) counts_income: bool,
}

/// What time does to the answers, by the versions that govern on a day.
#[derive(Clone, Debug, Default)]
pub(crate) struct Turns {
    /// So many years after which values an answer can change, for all policies together.
    pub(crate) anniversaries: Vec<(usize, i32)>,
    /// The policies whose answers time changes in other ways, too: a bit each.
    pub(crate) otherwise: u64,
}

impl Known {
    pub(crate) fn of(digest: &str, text: &str) -> Option<Self> {
        // It was parsed when it was pushed, and what a text means never changes.
        let policy = Policy::parse(text).ok()?;
        let facts = policy.facts();
        let sources = |of: &[Fact]| of.iter().map(|fact| Source::of(facts, fact)).collect();
        let (own, members) = (sources(&facts.own), sources(&facts.members));
        let (digest, reads_members) = (digest.to_owned(), policy.reads_members());
        let asks_for_income = policy.asks_for_income();
        Some(Self { digest, policy, own, members, reads_members, asks_for_income })
    }

    pub(crate) fn is_income(&self) -> bool {
        self.policy.counts_as_income() == Some(true)
    }
}

impl Turns {
    /// What time does to the answers of a day.
    pub(crate) fn of(policies: &PoliciesInForce, moment: &Moment) -> Self {
        let mut turns = Self::default();
        for placed in &policies.all {
            let governs = placed.known.policy.in_force(moment.month, moment.today);
            let Some(asked) = governs else { continue };
            let Some(found) = asked.anniversaries() else {
                turns.otherwise |= 1 << placed.slot;
                continue;
            };
            turns
                .anniversaries
                .extend(found.into_iter().map(|(fact, years)| (placed.own[fact], years)));
        }
        turns.anniversaries.sort_unstable();
        turns.anniversaries.dedup();
        turns
    }
}

impl PoliciesInForce {
    /// Those of the texts; what was parsed before is taken over.
    pub(crate) fn of(texts: &PolicyTexts, before: &Self) -> Self {
        let placed = texts.in_force().filter_map(|text| {
            let old = before.all.iter().find(|placed| placed.known.digest == text.digest);
            let known = match old {
                Some(placed) => placed.known.clone(),
                None => Arc::new(Known::of(&text.digest, texts.text(&text.digest)?)?),
            };
            Some((text.slot?, known))
        });
        let mut last: Vec<_> = texts.iter().filter(|text| text.was_in_force).collect();
        last.sort_by_key(|text| (&text.policy_id, std::cmp::Reverse(text.seq)));
        last.dedup_by_key(|text| &text.policy_id);
        last.retain(|text| texts.current(&text.policy_id).is_none());
        let retired = last.into_iter().filter_map(|text| {
            let old = before.retired.iter().find(|known| known.digest == text.digest).cloned();
            old.or_else(|| Known::of(&text.digest, texts.text(&text.digest)?).map(Arc::new))
        });
        let made = Self { retired: retired.collect(), ..Self::made_of(placed.collect()) };
        let all = made.all.iter().map(|it| &it.known).chain(&made.retired);
        Self { with_retired: Together::of(all.map(|it| &it.policy)), ..made }
    }

    /// Those of some texts, by their bits: they were in force once.
    pub(crate) fn of_texts(texts: &PolicyTexts, of: &[(u8, String)]) -> Self {
        let known = of.iter().filter_map(|(slot, digest)| {
            Some((*slot, Arc::new(Known::of(digest, texts.text(digest)?)?)))
        });
        Self::made_of(known.collect())
    }

    /// Policies by their bits.
    pub(crate) fn made_of(mut placed: Vec<(u8, Arc<Known>)>) -> Self {
        placed.sort_unstable_by_key(|each| each.0);
        let of_known = placed.iter().flat_map(|(_, known)| known.own.iter().chain(&known.members));
        let mut sources: Vec<Source> = Vec::new();
        for source in of_known {
            if !sources.contains(source) {
                sources.push(source.clone());
            }
        }
        sources.sort_by_key(|source| (source.register, source.column));
        // The value in the first place is always unknown.
        let place =
            |source: &Source| sources.iter().position(|it| it == source).map_or(0, |at| at + 1);
        let all = placed.into_iter().map(|(slot, known)| {
            let own = known.own.iter().map(place).collect();
            let members = known.members.iter().map(place).collect();
            Placed { known, slot, own, members }
        });
        let all: Vec<Placed> = all.collect();
        let together = Together::of(all.iter().map(|placed| &placed.known.policy));
        let slot = |id: &String| all.iter().find(|each| each.known.policy.id == *id);
        let slots = |group: &Vec<String>| group.iter().filter_map(slot).map(|it| it.slot).collect();
        Self {
            highest: together.groups.iter().map(slots).collect(),
            counts_income: !together.later.is_empty(),
            together,
            reads_members: all.iter().any(|placed| placed.known.reads_members),
            reads_help: all.iter().any(|placed| !placed.known.policy.not_with().is_empty()),
            by_id: all.iter().map(|it| it.known.policy.id.clone()).zip(0..).collect(),
            all,
            retired: Vec::new(),
            with_retired: Together::default(),
            sources,
        }
    }

    /// Somebody's answers depend on who lives with them.
    pub(crate) fn has_households(&self) -> bool {
        self.reads_members || self.counts_income
    }

    /// The bits of those that are due in full and outdone by another one of their group.
    pub(crate) fn outdone<T: Ord + Copy>(&self, due: &[(u8, T)]) -> u64 {
        let mut outdone = 0;
        for group in &self.highest {
            let mut best: Option<(u8, T)> = None;
            for slot in group {
                let Some(own) = due.iter().find(|each| each.0 == *slot) else { continue };
                let loser = match best {
                    Some(known) if known.1 >= own.1 => Some(own.0),
                    known => {
                        best = Some(*own);
                        known.map(|known| known.0)
                    }
                };
                outdone |= loser.map_or(0, |slot| 1_u64 << slot);
            }
        }
        outdone
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    pub(crate) fn get(&self, policy: &str) -> Option<&Placed> {
        self.all.get(*self.by_id.get(policy)?)
    }

    /// The id of the policy that has a bit.
    pub(crate) fn id_of(&self, slot: u8) -> Option<&str> {
        let placed = self.all.iter().find(|placed| placed.slot == slot)?;
        Some(&placed.known.policy.id)
    }

    pub(crate) fn reads(&self, register: Register) -> bool {
        self.sources.iter().any(|source| source.register == register)
    }

    /// The columns of a register that are read, with the places of their values.
    pub(crate) fn sources(&self, register: Register) -> impl Iterator<Item = (usize, &Source)> {
        let of = (1..).zip(&self.sources);
        of.skip_while(move |each| each.1.register < register)
            .take_while(move |each| each.1.register == register)
    }

    /// Room for the values of somebody of whom nothing is known.
    pub(crate) fn nothing(&self) -> Vec<Given> {
        vec![ABSENT; self.sources.len() + 1]
    }
}
