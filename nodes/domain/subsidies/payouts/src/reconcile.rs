//! Three books of the same money held against each other: ours, what finance released or a terminal took, and
//! the bank's statement.
//!
//! Legs come in any order and as often as they like. What is missing heals when its leg comes.

use crate::Tally;
use schema::hash_of;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::Bound;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Book {
    Ours,
    /// What finance released, or what a terminal took.
    Release,
    Statement,
}

/// One book's record of a payment.
#[derive(Clone, Copy, Debug)]
pub struct Leg<'a> {
    pub book: Book,
    /// What this book calls the record. The same one again takes the place of the former.
    pub txn: &'a str,
    /// The batch, month or day that is closed as a whole.
    pub period: &'a str,
    /// What all three books call the payment.
    pub payout: &'a str,
    pub fen: i64,
    /// Days since 1970.
    pub day: i32,
}

schema::words! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
    pub enum Class: as_str {
        /// A book has it more than once.
        Double "double",
        /// Another book has it and ours does not.
        MissingHere "missing_here",
        /// We have it and another book does not.
        MissingThere "missing_there",
        Amount "amount",
        /// All have it, but one much later than the others. It needs no case.
        Late "late",
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Difference {
    pub period: String,
    pub payout: String,
    pub class: Class,
    /// What the release and the statement have more than we do.
    pub fen: [i64; 2],
    /// The case of whoever looks after it; empty as long as nobody does.
    pub case: String,
}

#[derive(Clone, Copy, Debug)]
struct Kept {
    book: Book,
    txn: u64,
    fen: i64,
    day: i32,
}

/// Grows with the legs and with nothing else.
#[derive(Clone, Debug, Default)]
pub struct Books {
    /// Days by which one book may be behind another.
    grace_days: i32,
    /// By period and payout.
    payments: BTreeMap<Box<str>, Vec<Kept>>,
}

/// Between a period and a payout. Names have no control characters.
const BETWEEN: char = '\u{1f}';

impl Books {
    pub fn new(grace_days: i32) -> Self {
        Self { grace_days, ..Self::default() }
    }

    pub fn take(&mut self, leg: &Leg<'_>) {
        let mut key = String::with_capacity(leg.period.len() + 1 + leg.payout.len());
        key.push_str(leg.period);
        key.push(BETWEEN);
        key.push_str(leg.payout);
        let new =
            Kept { book: leg.book, txn: hash_of(leg.txn.as_bytes()), fen: leg.fen, day: leg.day };
        // One leg of each book is what nearly all have.
        let legs = self.payments.entry(key.into()).or_insert_with(|| Vec::with_capacity(3));
        match legs.iter_mut().find(|each| (each.book, each.txn) == (new.book, new.txn)) {
            Some(known) => *known = new,
            None => legs.push(new),
        }
    }

    /// How many legs are in memory.
    pub fn legs(&self) -> usize {
        self.payments.values().map(Vec::len).sum()
    }

    /// All that is not the same in all books, of one period or of every one.
    pub fn differences<'a>(
        &'a self,
        period: Option<&'a str>,
    ) -> impl Iterator<Item = Difference> + 'a {
        self.payments(period).filter_map(|(key, legs)| {
            let (class, fen) = self.class_of(legs)?;
            let (period, payout) = key.split_once(BETWEEN)?;
            let (period, payout) = (period.to_owned(), payout.to_owned());
            Some(Difference { period, payout, class, fen, case: String::new() })
        })
    }

    fn payments<'a>(
        &'a self,
        period: Option<&'a str>,
    ) -> impl Iterator<Item = (&'a str, &'a [Kept])> {
        let first = period.map(|period| format!("{period}{BETWEEN}"));
        let from = first.as_deref().map_or(Bound::Unbounded, Bound::Included);
        let all = self.payments.range::<str, _>((from, Bound::Unbounded));
        let all = all.map(|(key, legs)| (&**key, legs.as_slice()));
        all.take_while(move |(key, _)| first.as_ref().is_none_or(|first| key.starts_with(first)))
    }

    /// A period is closed when every difference is 0 or somebody looks after it.
    pub fn is_closed(&self, period: &str, has_case: impl Fn(&Difference) -> bool) -> bool {
        let mut open = self.differences(Some(period)).filter(|each| each.class != Class::Late);
        open.all(|each| has_case(&each))
    }

    /// How much a book has of a period, as a batch is reconciled with it.
    pub fn tally(&self, book: Book, period: &str) -> Tally {
        let mut tally = Tally::default();
        for (key, legs) in self.payments(Some(period)) {
            let payout = key.split_once(BETWEEN).map_or("", |(_, payout)| payout);
            for leg in legs.iter().filter(|leg| leg.book == book) {
                tally.add(payout, leg.fen);
            }
        }
        tally
    }

    fn class_of(&self, legs: &[Kept]) -> Option<(Class, [i64; 2])> {
        let (mut counts, mut sums) = ([0; 3], [0; 3]);
        for leg in legs {
            counts[leg.book as usize] += 1;
            sums[leg.book as usize] += leg.fen;
        }
        let fen = [sums[1] - sums[0], sums[2] - sums[0]];
        let days = legs.iter().map(|leg| leg.day);
        let apart = days.clone().max()?.saturating_sub(days.min()?);
        let class = match counts {
            _ if counts.iter().any(|count| *count > 1) => Class::Double,
            [0, ..] => Class::MissingHere,
            [_, 0, _] | [.., 0] => Class::MissingThere,
            _ if fen != [0, 0] => Class::Amount,
            _ if apart > self.grace_days => Class::Late,
            _ => return None,
        };
        Some((class, fen))
    }
}
