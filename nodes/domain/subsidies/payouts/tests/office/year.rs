//! A year of a whole district, step by step.

use crate::desk::{Desk, due, month, paid};
use payouts::{Account, Due, Month, Payouts};
use std::time::Instant;

/// Payouts of a month in a district.
const MONTHLY: usize = 175_800;

fn fen_of(at: usize) -> i64 {
    5_000 + (at % 5) as i64 * 1_000
}

fn dues(payouts: usize, month: Month) -> impl Iterator<Item = Due> {
    (0..payouts).map(move |at| {
        let policy = format!("policy_{:02}", at % 41);
        Due { policy, ..due(&format!("r{:06}", at / 2), month, fen_of(at)) }
    })
}

/// Pays twelve months, and says how many payouts that were.
fn pay_a_year(desk: &mut Desk, monthly: usize) -> usize {
    let mut count = 0;
    for after in 0..12 {
        let month = month("2027-01").plus(after);
        let mut done = 0;
        while done < monthly {
            let name = format!("{month}-{}", done / payouts::LINES_MAX);
            let batch = desk.sent(&name, month, dues(monthly, month));
            let fen = (done..done + batch.lines as usize).map(fen_of);
            let lines: Vec<_> = (1..).zip(fen).map(|(line, fen)| paid(line, fen)).collect();
            for lines in lines.chunks(payouts::ANSWERS_MAX) {
                assert_eq!(desk.answer(&name, lines.to_vec()).unwrap().taken as usize, lines.len());
            }
            let tally = desk.payouts.batch(&name).unwrap().paid;
            desk.reconcile(&name, tally).unwrap();
            desk.close(&name).unwrap();
            done += batch.lines as usize;
            count += desk.rows("payout").len();
        }
    }
    count
}

fn year(monthly: usize) -> Payouts {
    let (begun, mut desk) = (Instant::now(), Desk::default());
    for policy in 0..41 {
        desk.fund(&format!("policy_{policy:02}"), 2027, 100_000_000_000);
    }
    assert_eq!(pay_a_year(&mut desk, monthly), 12 * monthly);
    let sum: i64 = dues(monthly, month("2027-01")).map(|due| due.fen).sum();
    assert_eq!(desk.balance(&Account::Paid), 12 * sum);
    desk.adds_up();
    let bytes = postcard::to_vec(&desk.payouts).unwrap().len();
    println!("{} payouts in {:?}, {bytes} bytes stored", 12 * monthly, begun.elapsed());
    // However many months there are, a person has one run a policy and amount.
    assert_eq!(desk.payouts.sizes(), (0, monthly, monthly));
    assert!(bytes < monthly * 24 + 20_000, "{bytes}");
    desk.payouts
}

#[test]
fn a_year_takes_the_memory_of_a_month() {
    year(MONTHLY / 20);
}

#[test]
#[ignore = "half a minute: cargo test -p payouts --test office -- --ignored --nocapture"]
fn a_whole_year_is_paid() {
    year(MONTHLY);
}
