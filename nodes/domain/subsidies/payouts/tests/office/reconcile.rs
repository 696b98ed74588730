//! Planted faults in a million legs are found, each as what it is.

use payouts::{Book, Books, Class, Difference, Leg};
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use std::collections::BTreeMap;
use std::time::Instant;

const PAYOUTS: usize = 333_334;
const BOOKS: [Book; 3] = [Book::Ours, Book::Release, Book::Statement];

/// A leg of its own making.
#[derive(Clone)]
struct Told {
    book: Book,
    txn: String,
    payout: String,
    fen: i64,
    day: i32,
}

impl Told {
    fn leg(&self) -> Leg<'_> {
        let Self { book, fen, day, .. } = *self;
        Leg { book, txn: &self.txn, period: "2027-03-15", payout: &self.payout, fen, day }
    }
}

/// The legs of a payout with a fault, or without one.
fn legs(payout: usize, fault: Option<Class>, random: &mut ChaCha8Rng) -> Vec<Told> {
    let (fen, name) = (random.random_range(1_000..90_000), format!("m3-{payout:06}"));
    let leg = |book| Told {
        book,
        txn: format!("{book:?}-{payout}"),
        payout: name.clone(),
        fen,
        day: 100,
    };
    let mut legs = BOOKS.map(leg).to_vec();
    let other = random.random_range(1..3);
    match fault {
        None => {}
        Some(Class::MissingHere) => drop(legs.remove(0)),
        Some(Class::MissingThere) => drop(legs.remove(other)),
        Some(Class::Amount) => legs[other].fen += 1,
        Some(Class::Late) => legs[other].day += 9,
        Some(Class::Double) => {
            let again = Told { txn: format!("again-{payout}"), ..legs[other].clone() };
            legs.push(again);
        }
    }
    legs
}

#[test]
fn planted_faults_are_found_with_their_class() {
    let seed = 18;
    println!("seed {seed}");
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    let classes =
        [Class::Double, Class::MissingHere, Class::MissingThere, Class::Amount, Class::Late];
    let (mut planted, mut all) = (BTreeMap::new(), Vec::new());
    for payout in 0..PAYOUTS {
        let fault = random.random_bool(0.001).then(|| classes[random.random_range(0..5)]);
        all.extend(legs(payout, fault, &mut random));
        planted.extend(fault.map(|fault| (format!("m3-{payout:06}"), fault)));
    }
    all.shuffle(&mut random);
    let begun = Instant::now();
    let mut books = Books::new(3);
    for told in &all {
        books.take(&told.leg());
    }
    let found: BTreeMap<String, Class> =
        books.differences(None).map(|each| (each.payout, each.class)).collect();
    println!("{} legs in {:?}, {} faults", all.len(), begun.elapsed(), found.len());
    assert!(all.len() > 999_000 && planted.len() > 200);
    assert_eq!(found, planted);
    // Told once more they take no more memory.
    for told in all.iter().take(10_000) {
        books.take(&told.leg());
    }
    assert_eq!(books.legs(), all.len());
}

#[test]
fn a_late_leg_heals_and_a_case_closes_a_day() {
    let mut random = ChaCha8Rng::seed_from_u64(1);
    let mut books = Books::new(3);
    let whole = legs(1, None, &mut random);
    for told in &whole[..2] {
        books.take(&told.leg());
    }
    let day = "2027-03-15";
    let found: Vec<Difference> = books.differences(Some(day)).collect();
    assert_eq!((found.len(), found[0].class), (1, Class::MissingThere));
    assert_eq!(found[0].fen, [0, -whole[0].fen]);
    assert!(!books.is_closed(day, |_| false) && books.is_closed(day, |_| true));
    assert!(books.is_closed("2027-03-1", |_| false), "another day");
    books.take(&Told { day: 120, ..whole[2].clone() }.leg());
    assert_eq!(books.differences(None).next().unwrap().class, Class::Late);
    assert!(books.is_closed(day, |_| false));
    assert_eq!(books.tally(Book::Ours, day), books.tally(Book::Statement, day));
}
