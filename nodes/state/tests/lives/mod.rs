//! Seeded random lives on the state machine, compared after every event with an independent reference.
//!
//! `HEARTH_SEED` is the first seed and `HEARTH_SEEDS` their number. A failure prints the events that led to it.
#![allow(clippy::disallowed_methods, reason = "the seeds come from the environment")]

mod bank;
mod checks;
mod events;
mod node;
mod reference;
mod texts;

use bank::Bank;
use events::{BEFORE_UPGRADE, EVENTS};
use node::Node;
use policies::{Date, Month};
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use reference::{Award, Benefit, World};
use state::{Command, Level};
use std::collections::BTreeSet;

struct Run {
    dice: ChaCha8Rng,
    world: World,
    node: Node,
    bank: Bank,
    happened: BTreeSet<&'static str>,
    /// The household grants, months and members for which a draft had the policy's amount.
    counted: BTreeSet<(String, Month, usize)>,
    /// Whether cuts are decided at once, so that every month always equals the reference.
    is_prompt: bool,
}

impl Run {
    /// Three households with people who turn 80 and 90 during the run.
    fn new(seed: u64, level: Level) -> Self {
        println!("HEARTH_SEED={seed}");
        let (long_ago, today) = (Date::new(2024, 1, 1).unwrap(), Date::new(2026, 6, 15).unwrap());
        let mut run = Self {
            dice: ChaCha8Rng::seed_from_u64(seed),
            world: World::default(),
            node: Node::new(level, today),
            bank: Bank::default(),
            happened: BTreeSet::new(),
            counted: BTreeSet::new(),
            is_prompt: seed.is_multiple_of(2),
        };
        for ages in [&[90][..], &[80, 85], &[90, 80, 50]] {
            let home = events::new_home(&mut run, long_ago);
            for age in ages {
                let born = today.month().plus(run.dice.random_range(-6..12) - 12 * age);
                events::register(&mut run, home, born, long_ago);
            }
        }
        for benefit in
            Benefit::ALL.into_iter().filter(|it| *it != Benefit::Meals || level >= Level::CITY)
        {
            events::set_rate(&mut run, benefit, long_ago.month());
        }
        run
    }

    fn now(&self) -> Month {
        self.node.today.month()
    }

    /// This month, or the next if that was drafted.
    fn newest(&self) -> Month {
        self.node.state.subsidies().claims.drawn().map_or(self.now(), |it| it.max(self.now()))
    }

    fn is_upgraded(&self) -> bool {
        self.node.state.level() >= Level::CITY
    }

    fn claim(&self, award: &Award) -> &claims::Claim {
        self.node.state.subsidies().claims.get(&award.id).unwrap()
    }

    fn live(&mut self, count: usize) {
        let possible = if self.is_upgraded() { &EVENTS[..] } else { &EVENTS[..BEFORE_UPGRADE] };
        for _ in 0..count {
            let (name, _, event) = *possible.choose_weighted(&mut self.dice, |it| it.1).unwrap();
            let may_cut = matches!(name, "text" | "income");
            let before = may_cut.then(|| checks::overpaid(self));
            let Some(details) = event(self) else { continue };
            println!("{} {name} {details}", self.node.today);
            self.happened.insert(name);
            self.node.settle();
            if !self.is_upgraded() {
                continue;
            }
            if let Some(before) = before {
                assert!(
                    checks::overpaid(self)
                        .iter()
                        .all(|(id, fen)| before.get(id).is_none_or(|it| fen <= it)),
                    "a cut did not wait"
                );
            }
            if self.is_prompt {
                events::decide_cuts(self);
            }
            checks::money_adds_up(self);
        }
    }

    /// Decides and pays everything. Returns how many months with money were compared.
    fn finish(&mut self) -> usize {
        events::decide_cuts(self);
        events::draft(self);
        while self.bank.advance(&mut self.node, || false) {}
        assert_eq!(events::draft(self), None, "everything is paid");
        self.node.kill();
        checks::money_adds_up(self)
    }
}

/// The `proven` ones have found a fault before.
fn seeds(usual: u64, proven: &[u64]) -> Vec<u64> {
    let read = |name| std::env::var(name).ok().map(|it| it.parse::<u64>().unwrap());
    let first = read("HEARTH_SEED").unwrap_or(0);
    let count = read("HEARTH_SEEDS");
    let proven = proven.iter().copied().filter(|_| count.is_none());
    (first..first + count.unwrap_or(usual)).chain(proven).collect()
}

#[test]
fn paid_plus_owed_less_recoverable_equals_due() {
    const USUAL: u64 = 8;
    let (mut happened, mut compared) = (BTreeSet::new(), 0);
    for seed in seeds(USUAL, &[28, 35]) {
        let mut run = Run::new(seed, Level::NEWEST);
        run.live(200);
        compared += run.finish();
        happened.append(&mut run.happened);
    }
    if seeds(USUAL, &[]).into_iter().eq(0..USUAL) {
        assert_eq!(happened, EVENTS.iter().map(|it| it.0).collect());
        assert!(compared > 400, "{compared}");
    }
}

#[test]
fn lives_that_began_at_a_released_level_add_up_after_the_upgrade() {
    for seed in seeds(5, &[52]) {
        let mut run = Run::new(seed, Level::DIGESTS);
        run.live(80);
        println!("upgrade");
        run.node.apply(&Command::AgreeOn(Level::NEWEST)).unwrap();
        run.node.settle();
        checks::money_adds_up(&run);
        run.live(60);
        run.finish();
    }
}

#[test]
fn a_batch_that_a_released_program_sent_is_paid_once_and_its_grant_goes_on() {
    for is_returned in [false, true] {
        let mut node = Node::open(crate::older::gunzip(include_bytes!(
            "../../../testing/released/5e8836c/state.gz"
        )));
        let sent = node.state.subsidies().payouts.batches().next().unwrap().clone();
        let (lines, now) = (bank::file(&node, &sent.id), node.today.month());
        node.apply(&Command::AgreeOn(Level::NEWEST)).unwrap();
        assert_eq!(bank::draft(&mut node, now), None, "it is at the bank");
        assert_eq!(bank::file(&node, &sent.id), lines);
        while Bank::default().advance(&mut node, || is_returned) {}
        node.today = now.plus(1).first();
        bank::draft(&mut node, now.plus(1)).unwrap();
        let mut bank = Bank::default();
        while bank.advance(&mut node, || false) {}
        let (resident, monthly) = lines.last().unwrap().clone();
        assert_eq!(bank.received, [(resident, monthly + i64::from(is_returned) * sent.fen)].into());
        node.kill();
    }
}
