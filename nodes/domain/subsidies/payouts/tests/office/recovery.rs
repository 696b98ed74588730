//! What was paid and not due comes back by people's decisions only.

use crate::desk::{Desk, due, month, paid};
use payouts::{Account, ClaimState, CollectedBy, Done, Month, PayoutStep, RecoveryStep};
use schema::Refusal;

/// Somebody was paid 100 yuan in each of these months.
fn paid_months(people: &[&str], months: u16) -> (Desk, Month) {
    let (mut desk, january) = (Desk::funded(1_000_000_000), month("2027-01"));
    let months = (0..months).map(|after| january.plus(after));
    let dues = months.flat_map(|month| people.iter().map(move |who| due(who, month, 10_000)));
    let batch = desk.sent("m1", january, dues);
    desk.answer("m1", (1..=batch.lines).map(|line| paid(line, 10_000)).collect()).unwrap();
    (desk, january)
}

fn propose(claim: &str, who: &str, months: [Month; 2], fen: Option<i64>) -> RecoveryStep {
    RecoveryStep::Propose {
        claim: claim.to_owned(),
        policy: "old_age".to_owned(),
        resident: who.to_owned(),
        from: months[0],
        to: months[1],
        fen,
        actor: "hearth".to_owned(),
        reason: "died on the 31st of March, known on the 10th of June".to_owned(),
    }
}

fn take_up(claim: &str, actor: &str, objection_open: bool) -> RecoveryStep {
    let (claim, actor) = (claim.to_owned(), actor.to_owned());
    RecoveryStep::TakeUp { claim, actor, monthly_cap: 5_000, objection_open }
}

fn collect(claim: &str, turn: u32, by: CollectedBy, month: Month, fen: i64) -> RecoveryStep {
    let (claim, actor) = (claim.to_owned(), "li".to_owned());
    RecoveryStep::Collect { claim, turn, by, month, fen, actor, objection_open: false }
}

impl Desk {
    fn recover(&mut self, step: RecoveryStep) -> Result<payouts::Claim, Refusal> {
        // An offset comes out of what is due in its month.
        let owed = match &step {
            RecoveryStep::Collect { claim, month, fen, .. } => {
                Some(due(&self.payouts.claim(claim)?.resident, *month, *fen))
            }
            _ => None,
        };
        let (at, step) = (self.at(), PayoutStep::Recover(step));
        let done = self.payouts.step(at, step, &mut owed.into_iter(), &mut self.changes)?;
        let Done::Claim(claim) = done else { panic!("{done:?}") };
        Ok(*claim)
    }
}

#[test]
fn a_claim_is_a_proposal_until_a_person_takes_it_up() {
    let (mut desk, january) = paid_months(&["a", "b"], 5);
    let (april, may) = (january.plus(3), january.plus(4));
    // The month of the death was due: April and May were not. Where it was not either, March too.
    assert_eq!(desk.recover(propose("c1", "a", [april, may], None)).unwrap().fen, 20_000);
    assert_eq!(
        desk.recover(propose("c2", "b", [april.plus(0), may.plus(1)], None)).unwrap().fen,
        20_000
    );
    let owed = Account::Recoverable { resident: "a".into() };
    assert_eq!(desk.balance(&owed), 0);
    assert!(
        desk.recover(propose("c3", "a", [january, april], Some(30_000))).is_err(),
        "claimed twice"
    );
    assert!(desk.recover(take_up("c1", "hearth", false)).is_err(), "by no machine");
    assert!(desk.recover(take_up("c1", "li", true)).unwrap_err().to_string().contains("objection"));
    assert_eq!(desk.balance(&owed), 0);
    for _ in 0..2 {
        assert_eq!(desk.recover(take_up("c1", "li", false)).unwrap().state, ClaimState::TakenUp);
    }
    assert_eq!(desk.balance(&owed), 20_000);
    let drop = RecoveryStep::Drop {
        claim: "c2".to_owned(),
        actor: "li".to_owned(),
        reason: "the office knew in time".to_owned(),
    };
    assert_eq!(desk.recover(drop).unwrap().state, ClaimState::Dropped);
    assert!(desk.recover(take_up("c2", "li", false)).is_err());
    desk.adds_up();
}

#[test]
fn a_month_takes_no_more_than_its_cap() {
    let (mut desk, january) = paid_months(&["a"], 2);
    desk.recover(propose("c", "a", [january, january.plus(1)], None)).unwrap();
    desk.recover(take_up("c", "li", false)).unwrap();
    let june = month("2027-06");
    let offset = |turn, month, fen| collect("c", turn, CollectedBy::Offset, month, fen);
    assert_eq!(desk.recover(offset(1, june, 3_000)).unwrap().left, 17_000);
    assert_eq!(desk.recover(offset(1, june, 3_000)).unwrap().left, 17_000, "a repeat");
    assert!(desk.recover(offset(2, june, 2_001)).unwrap_err().to_string().contains("at most 5000"));
    assert_eq!(desk.recover(offset(2, june, 2_000)).unwrap().left, 15_000);
    assert_eq!(desk.recover(offset(3, june.plus(1), 5_000)).unwrap().left, 10_000);
    let before = desk.budget();
    assert_eq!(
        desk.recover(collect("c", 4, CollectedBy::Repaid, june, 9_000)).unwrap().left,
        1_000
    );
    assert_eq!(desk.budget() - before, 9_000);
    assert!(desk.recover(offset(5, june.plus(2), 1_001)).is_err(), "more than is left");
    let (claim, actor, reason) = ("c".to_owned(), "zhao".to_owned(), "below 20 yuan".to_owned());
    let claim = desk.recover(RecoveryStep::WriteOff { claim, actor, reason }).unwrap();
    assert_eq!((claim.state, claim.left), (ClaimState::Settled, 0));
    assert_eq!(desk.balance(&Account::WrittenOff), 1_000);
    desk.adds_up();
}

/// An audit found 118 people who were paid 457,200 yuan after their death. 284,100 were taken off funeral
/// grants; 173,100 were open for 42 people.
#[test]
fn what_an_audit_found_adds_up() {
    let names: Vec<String> = (0..118).map(|at| format!("r{at:03}")).collect();
    let people: Vec<&str> = names.iter().map(String::as_str).collect();
    let (mut desk, january) = paid_months(&people, 50);
    // 42 people with 4,121.43 yuan on average are open, 76 with 3,738.16 are offset: whole fen, sums exact.
    let share = |sum: i64, count: i64, at: i64| sum / count + i64::from(at < sum % count);
    let (open, offset) = (17_310_000, 28_410_000);
    for (at, who) in (0..).zip(&people) {
        let fen = if at < 42 { share(open, 42, at) } else { share(offset, 76, at - 42) };
        desk.recover(propose(who, who, [january, january.plus(49)], Some(fen))).unwrap();
        let [claim, actor] = [*who, "li"].map(str::to_owned);
        let step = RecoveryStep::TakeUp { claim, actor, monthly_cap: fen, objection_open: false };
        desk.recover(step).unwrap();
        if at >= 42 {
            desk.recover(collect(who, 1, CollectedBy::Offset, month("2027-06"), fen)).unwrap();
        }
    }
    let all: i64 = desk.payouts.claims().map(|claim| claim.fen).sum();
    let left: Vec<i64> =
        desk.payouts.claims().map(|claim| claim.left).filter(|left| *left > 0).collect();
    assert_eq!((all, left.len(), left.iter().sum()), (45_720_000, 42, 17_310_000_i64));
    let owed = desk
        .payouts
        .accounts()
        .balances()
        .filter(|(account, _)| matches!(account, Account::Recoverable { .. }));
    assert_eq!(owed.map(|(_, fen)| fen).sum::<i64>(), 17_310_000);
    desk.adds_up();
}
