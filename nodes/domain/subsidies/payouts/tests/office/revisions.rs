//! Batches change until they are sealed.

use crate::desk::{Desk, due, month, paid, returned};
use payouts::{Account, BatchState, Due, PayoutStep, Reviewed};
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;

const PEOPLE: [&str; 4] = ["a", "ab", "b", "c"];

fn owed(desk: &Desk, fen: i64) -> Vec<Due> {
    let of = |resident| {
        let had: i64 = desk
            .payouts
            .cover("old_age", resident)
            .iter()
            .map(|it| it.paid + it.sent + it.drafted)
            .sum();
        let due = due(resident, month("2027-03"), fen - had);
        Due { part: desk.payouts.next_part(&due, 0), ..due }
    };
    PEOPLE.into_iter().map(of).filter(|it| it.fen > 0).collect()
}

fn check(desk: &Desk) {
    let (mut sums, mut committed) = ([0; 3], 0);
    for batch in desk.payouts.batches().filter(|it| it.state != BatchState::Cancelled) {
        let lines: Vec<_> = desk.payouts.lines_of(&batch.id).map(|it| it.fen).collect();
        assert_eq!((lines.len() as u32, lines.iter().sum()), (batch.lines, batch.fen));
        sums[usize::from(batch.is_sealed())] += batch.fen - batch.paid.fen - batch.returned.fen;
        sums[2] += batch.paid.fen;
        committed += if batch.state == BatchState::Approved { batch.fen } else { 0 };
    }
    let covers = PEOPLE.iter().flat_map(|it| desk.payouts.cover("old_age", it));
    assert_eq!(
        covers.fold([0; 3], |sum, it| [sum[0] + it.drafted, sum[1] + it.sent, sum[2] + it.paid]),
        sums
    );
    assert_eq!(
        [Account::Committed, Account::Paid].map(|it| desk.balance(&it)),
        [committed, sums[2]]
    );
    assert!(desk.balance(&Account::Returned) >= 0 && desk.balance(&Account::Held) >= 0);
}

#[test]
fn lines_accounts_and_cover_agree_after_any_steps() {
    for seed in 0..60 {
        let (mut random, mut desk, march) =
            (ChaCha8Rng::seed_from_u64(seed), Desk::default(), month("2027-03"));
        // These two batches are from before the upgrade.
        desk.payouts = payouts::Payouts::default();
        desk.fund("old_age", 2027, 1_000_000);
        desk.sent("b0", march, [due("a", march, 100)]);
        desk.draft("b1", march, [due("b", march, 100), due("c", march, 100)]).unwrap();
        desk.payouts.upgrade();
        for turn in 0..150 {
            let batch = format!("b{}", turn / 15 + random.random_range(0..3));
            let [policy, resident, actor, reason] =
                ["old_age", PEOPLE[random.random_range(0..4)], "zhao", "why"].map(str::to_owned);
            match random.random_range(0..14) {
                0..3 => drop(desk.draft(&batch, march, owed(&desk, 100 + turn))),
                3 | 4 => drop(desk.approve(&batch)),
                5 | 6 => drop(desk.seal(&batch).and_then(|_| desk.send(&batch))),
                7 => drop(desk.step(PayoutStep::Cancel { batch, actor, reason })),
                8 => drop(desk.step(PayoutStep::Withdraw { batch, resident, actor, reason })),
                9 => drop(desk.step(PayoutStep::Hold {
                    policy,
                    resident,
                    until: march,
                    actor,
                    reason,
                })),
                10 => drop(desk.step(PayoutStep::Release { policy, resident, actor, reason })),
                11 => {
                    let at = desk.at();
                    desk.payouts.reduce(
                        at,
                        &[due(&resident, march, random.random_range(1..120))],
                        &mut desk.changes,
                    );
                }
                _ => {
                    let lines = desk.payouts.lines_of(&batch);
                    let lines = lines
                        .map(|it| {
                            [paid, returned][random.random_range(0..2)](it.number as u32, it.fen)
                        })
                        .collect();
                    assert!(
                        desk.answer(&batch, lines)
                            .into_iter()
                            .flat_map(|it| it.odd)
                            .all(|it| it.cause.contains("returned before"))
                    );
                }
            }
            check(&desk);
        }
    }
}

#[test]
fn two_returned_parts_of_a_month_are_paid_as_one_from_the_money_that_came_back() {
    let (mut desk, march) = (Desk::funded(480), month("2027-03"));
    desk.sent("b1", march, owed(&desk, 100));
    desk.sent("b2", march, owed(&desk, 120));
    desk.answer("b1", vec![returned(1, 100)]).unwrap();
    desk.answer("b2", vec![returned(1, 20)]).unwrap();
    assert_eq!(desk.sent("b3", march, owed(&desk, 120)).fen, 120);
    assert_eq!((desk.budget(), desk.balance(&Account::Returned)), (0, 0));
}

#[test]
fn an_approval_is_of_one_revision_and_by_another_person() {
    let (mut desk, march) = (Desk::funded(400), month("2027-03"));
    let seen = desk.draft("b", march, owed(&desk, 100)).unwrap().revision();
    let at = desk.at();
    desk.payouts.reduce(at, &[due("a", march, 1)], &mut desk.changes);
    for (revision, actor, is_taken) in
        [(seen, "li", false), (seen + 1, "WANG", false), (seen + 1, "li", true)]
    {
        let review = schema::StoredFile { blob: [0; 32], key: Vec::new(), bytes: 0 };
        let reviewed =
            Reviewed { batch: "b".to_owned(), revision, actor: actor.to_owned(), review };
        assert_eq!(
            desk.step(PayoutStep::ApproveReviewed { reviewed, over_budget: String::new() }).is_ok(),
            is_taken
        );
    }
    assert_eq!(desk.budget(), 1);
}
