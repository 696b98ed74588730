//! Contributions to the pension insurance of those who work, as three offices have them in their books, and what
//! is wrong in these.

use schema::table::Cell;

use super::calendar::{first_of, moment};
use super::cells::{Row, from, int, month_name, month_of, text};
use super::dice::{Dice, Realm};
use super::district::District;
use super::life::Day;
use super::register::Work;

/// What is paid of the base: 16 of 100 by the employer, 8 by whoever works (General Office of the State Council,
/// 2019, No. 13).
const RATE_PERCENT: i64 = 24;
/// The lowest and the highest base, the usual one, in yuan a month, and how far bases lie apart, as the
/// deviation of their logarithm; assumptions.
const BASES: (f64, f64) = (4_800.0, 25_000.0);
const BASE: f64 = 7_500.0;
const BASE_SPREAD: f64 = 0.4;
/// Contributions are paid on these days of the month, the last one not included.
const DAYS: (i64, i64) = (3, 10);
/// Whose book it is, which department sends it, and days that it is behind at most. The first is the one that
/// the others are held against.
const BOOKS: [(&str, &str, i64); 3] =
    [("hr", "human_resources", 3), ("tax", "tax", 0), ("finance", "finance", 2)];
/// Days by which a late record is later, from and to.
const LATE: (i64, i64) = (10, 14);
/// How many payments have each fault.
const FAULTY: f64 = 0.002;
/// By how many fen an amount is wrong: a digit mistyped.
const MISTYPED: [i64; 4] = [-10_000, -900, 900, 9_000];

/// What can be wrong with a payment's records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    /// The first book does not have it.
    MissingHere,
    /// One of the others does not have it.
    MissingThere,
    Amount,
    Double,
    Late,
}

const FAULTS: [(Fault, &str); 5] = [
    (Fault::MissingHere, "missing_here"),
    (Fault::MissingThere, "missing_there"),
    (Fault::Amount, "amount"),
    (Fault::Double, "double"),
    (Fault::Late, "late"),
];

/// A contribution, and what is wrong in which book.
struct Payment {
    month: i32,
    day: Day,
    fen: i64,
    fault: Option<(usize, usize)>,
    mistyped: i64,
    dice: Dice,
}

impl Payment {
    /// That of the last full month, of somebody who worked then.
    fn new(district: &District, index: u32) -> Option<Self> {
        let plan = &district.plan;
        let person = &district.people[index as usize];
        if Work::of(plan.seed, index, person) != Work::Works {
            return None;
        }
        let mut dice = Dice::new(plan.seed, Realm::Money, u64::from(index), 1);
        let month = month_of(plan.today()) - 1;
        let day = first_of(month) + dice.whole(DAYS.0, DAYS.1) as Day - 1;
        let life = district.life(index);
        if !life.lives_on(day) || life.lost_work.is_some_and(|lost| lost <= day) {
            return None;
        }
        let base = (BASE * (BASE_SPREAD * dice.normal()).exp()).clamp(BASES.0, BASES.1);
        let kind = (dice.unit() / FAULTY) as usize;
        let book = match FAULTS.get(kind) {
            Some((Fault::MissingHere, _)) => 0,
            Some((Fault::MissingThere, _)) => dice.whole(1, 3) as usize,
            // The tax office is the one that takes the money: its book is never late.
            Some((Fault::Late, _)) => [0, 2][dice.whole(0, 2) as usize],
            _ => dice.whole(0, 3) as usize,
        };
        Some(Self {
            month,
            day,
            fen: base as i64 * RATE_PERCENT,
            fault: (kind < FAULTS.len()).then_some((kind, book)),
            mistyped: dice.pick(&MISTYPED, 900),
            dice,
        })
    }

    fn id(&self, index: u32) -> String {
        format!("c{:07}-{}", index + 1, month_name(self.month))
    }

    fn fault_in(&self, book: usize) -> Option<Fault> {
        self.fault.filter(|fault| fault.1 == book).map(|fault| FAULTS[fault.0].0)
    }
}

/// One row for each book that has it; two where one has it twice.
pub(super) fn legs(district: &District, index: u32, rows: &mut Vec<Row>) {
    let Some(mut payment) = Payment::new(district, index) else { return };
    let plan = &district.plan;
    for (book, (party, department, behind)) in BOOKS.into_iter().enumerate() {
        let day = payment.day + payment.dice.whole(0, behind + 1) as Day;
        let late = payment.dice.whole(LATE.0, LATE.1 + 1) as Day;
        let minute = payment.dice.whole(8 * 60, 18 * 60);
        let mut add = |id: String, fen: i64, day: Day| {
            let row = vec![
                text(party),
                text(id),
                text(district.people[index as usize].key_text()),
                text(month_name(payment.month)),
                int(fen),
                moment(plan, day, minute),
            ];
            rows.push(from(row, department, plan));
        };
        let id = payment.id(index);
        match payment.fault_in(book) {
            Some(Fault::MissingHere | Fault::MissingThere) => {}
            Some(Fault::Amount) => add(id, payment.fen + payment.mistyped, day),
            Some(Fault::Late) => add(id, payment.fen, day + late),
            Some(Fault::Double) => {
                add(format!("{id}-2"), payment.fen, day + 1);
                add(id, payment.fen, day);
            }
            None => add(id, payment.fen, day),
        }
    }
}

/// What is wrong, in whose book, and by how many fen that book is too high.
pub(super) fn faults(district: &District, index: u32, rows: &mut Vec<Row>) {
    let Some(payment) = Payment::new(district, index) else { return };
    let Some((kind, book)) = payment.fault else { return };
    let (fault, name) = FAULTS[kind];
    let fen = match fault {
        Fault::MissingHere | Fault::MissingThere => -payment.fen,
        Fault::Amount => payment.mistyped,
        Fault::Double => payment.fen,
        Fault::Late => 0,
    };
    rows.push(vec![
        text(payment.id(index)),
        text(district.people[index as usize].key_text()),
        text(month_name(payment.month)),
        text(BOOKS[book].0),
        text(name),
        Cell::Int(fen),
    ]);
}
