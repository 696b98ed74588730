//! Leaders die, proposals come twice, replies are lost: everybody is paid once.

use crate::desk::{Desk, due, month, paid, restored, returned};
use payouts::{
    Account, BankLine, Book, Books, Due, Form, Leg, Month, Part, PayoutStep, Payouts, Standing,
    Tally, Word,
};
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use sha2::{Digest as _, Sha256};
use std::collections::BTreeMap;

const PEOPLE: usize = 60_000;
const CUTS: usize = 1_000;
/// Lines of the bank's answer in one step.
const CHUNK: usize = 100;

fn dues(month: Month) -> impl Iterator<Item = Due> {
    (0..PEOPLE).map(move |at| due(&format!("r{at:06}"), month, 5_000 + (at % 7) as i64 * 1_000))
}

/// What the bank did, by its own book. It knows a reference again and pays it once.
#[derive(Default)]
struct Bank {
    done: BTreeMap<String, (String, BankLine)>,
}

impl Bank {
    fn take_file(&mut self, file: &str, random: &mut ChaCha8Rng) {
        for (at, line) in file.lines().skip(1).enumerate() {
            let cells: Vec<&str> = line.split(',').collect();
            let fen = cells[4].replace('.', "").parse().unwrap();
            let number = at as u32 + 1;
            let is_returned = random.random_bool(0.02);
            let said = if is_returned { returned(number, fen) } else { paid(number, fen) };
            self.done.entry(cells[0].to_owned()).or_insert((cells[1].to_owned(), said));
        }
    }

    fn answers(&self, batch: &str) -> Vec<BankLine> {
        let own = self.done.iter().filter(|(name, _)| name.rsplit_once('-').unwrap().0 == batch);
        own.map(|(_, (_, said))| said.clone()).collect()
    }

    fn paid(&self) -> impl Iterator<Item = (&str, &str, i64)> {
        let paid = self.done.iter().filter(|(_, (_, said))| said.word == Word::Paid);
        paid.map(|(name, (resident, said))| (name.as_str(), resident.as_str(), said.fen))
    }

    fn tally(&self, batch: &str) -> Tally {
        let mut tally = Tally::default();
        for (name, _, fen) in
            self.paid().filter(|(name, ..)| name.rsplit_once('-').unwrap().0 == batch)
        {
            tally.add(name, fen);
        }
        tally
    }
}

/// The file of a batch, written by two leaders in turn that die at these lines.
fn written_by_two(payouts: &Payouts, batch: &str, cuts: &[usize]) -> String {
    let other = restored(payouts);
    let (mut one, mut two) = (payouts.file(batch).unwrap(), other.file(batch).unwrap());
    let (mut file, mut at) = (String::new(), 0);
    while let (Some(first), Some(second)) = (one.next(), two.next()) {
        let writer = cuts.partition_point(|cut| *cut <= at);
        file.push_str(if writer % 2 == 0 { &first } else { &second });
        at += 1;
    }
    assert!(one.next().is_none() && two.next().is_none());
    file
}

/// All steps of a batch, each as often as cuts want it, with older ones again.
struct Office {
    desk: Desk,
    random: ChaCha8Rng,
    log: Vec<PayoutStep>,
    cuts: usize,
}

impl Office {
    /// Carries out a step. With some luck the reply is lost or the leader dies: then the step comes again,
    /// and some that were done long ago come with it.
    fn propose(&mut self, step: PayoutStep, month: Month) {
        self.log.push(step);
        let last = self.log.len() - 1;
        self.apply(last, month);
        while self.cuts > 0 && self.random.random_bool(0.7) {
            self.cuts -= 1;
            let from = last.saturating_sub(self.random.random_range(0..12));
            for at in from..=last {
                self.apply(at, month);
            }
            let old = self.random.random_range(0..=last);
            self.apply(old, month);
        }
    }

    /// A repeat of what has gone further by now may be refused; it changes nothing then.
    fn apply(&mut self, at: usize, month: Month) {
        let (step, entry) = (self.log[at].clone(), self.desk.at());
        let is_last = at + 1 == self.log.len();
        let done = self.desk.payouts.step(entry, step, &mut dues(month), &mut self.desk.changes);
        assert!(done.is_ok() || !is_last, "{done:?}");
    }

    /// From the draft to the end.
    fn pay(&mut self, name: &str, month: Month, bank: &mut Bank) {
        let (batch, hearth) = (name.to_owned(), "hearth".to_owned());
        let (wang, li) = ("wang".to_owned(), "li".to_owned());
        self.propose(PayoutStep::Draft { batch: batch.clone(), month, actor: wang }, month);
        let over_budget = String::new();
        self.propose(PayoutStep::Approve { batch: batch.clone(), actor: li, over_budget }, month);
        let form = Form::default();
        self.propose(PayoutStep::Seal { batch: batch.clone(), actor: hearth.clone(), form }, month);
        let mut cuts: Vec<usize> = (0..CUTS).map(|_| self.random.random_range(0..PEOPLE)).collect();
        cuts.sort_unstable();
        for _ in 0..2 {
            let file = written_by_two(&self.desk.payouts, name, &cuts);
            let sealed = self.desk.payouts.batch(name).unwrap().sha256;
            assert_eq!(<[u8; 32]>::from(Sha256::digest(&file)), sealed);
            bank.take_file(&file, &mut self.random);
        }
        self.propose(PayoutStep::Send { batch: batch.clone(), actor: hearth.clone() }, month);
        for lines in bank.answers(name).chunks(CHUNK) {
            let lines = lines.to_vec();
            self.propose(PayoutStep::Answer { batch: batch.clone(), lines }, month);
        }
        let tally = bank.tally(name);
        let step = PayoutStep::Reconcile {
            batch: batch.clone(),
            actor: hearth.clone(),
            release: tally,
            statement: tally,
            differences: Vec::new(),
        };
        self.propose(step, month);
        self.propose(PayoutStep::Close { batch, actor: hearth }, month);
    }
}

#[test]
fn everybody_is_paid_once_however_often_leaders_die() {
    let (seed, month) = (18, month("2027-03"));
    println!("seed {seed}");
    let desk = Desk::funded(1_000_000_000);
    let random = ChaCha8Rng::seed_from_u64(seed);
    let mut office = Office { desk, random, log: Vec::new(), cuts: CUTS };
    let mut bank = Bank::default();
    let mut batches = 0;
    // What the bank returned is in the next batch, until everybody is paid.
    while !everybody_is_paid(&office.desk.payouts, month) {
        assert!(batches < 20, "it does not end");
        office.pay(&format!("m3-{batches}"), month, &mut bank);
        batches += 1;
    }
    assert!(batches > 1 && office.cuts == 0, "{batches} batches, {} cuts left", office.cuts);
    every_book_says_the_same(&office.desk, &bank, month);
}

fn everybody_is_paid(payouts: &Payouts, month: Month) -> bool {
    dues(month).all(|due| {
        let standing = payouts.standing("old_age", &due.resident, month, Part::Regular);
        standing == Standing::Paid { fen: due.fen }
    })
}

fn every_book_says_the_same(desk: &Desk, bank: &Bank, month: Month) {
    let mut times: BTreeMap<&str, u32> = BTreeMap::new();
    for (_, resident, _) in bank.paid() {
        *times.entry(resident).or_default() += 1;
    }
    assert_eq!(times.len(), PEOPLE, "none lost");
    assert!(times.values().all(|times| *times == 1), "none double");
    assert!(everybody_is_paid(&desk.payouts, month));
    let sum: i64 = dues(month).map(|due| due.fen).sum();
    assert_eq!(desk.balance(&Account::Paid), sum);
    assert_eq!(desk.payouts.accounts().balances().count(), 3, "granted, budget and paid");
    desk.adds_up();
    let mut books = Books::new(3);
    for due in dues(month) {
        let leg = Leg {
            book: Book::Ours,
            txn: "1",
            period: "2027-03",
            payout: &due.resident,
            fen: due.fen,
            day: 0,
        };
        books.take(&leg);
    }
    for (name, resident, fen) in bank.paid() {
        for book in [Book::Release, Book::Statement] {
            books.take(&Leg { book, txn: name, period: "2027-03", payout: resident, fen, day: 0 });
        }
    }
    assert_eq!(books.differences(None).count(), 0);
}
