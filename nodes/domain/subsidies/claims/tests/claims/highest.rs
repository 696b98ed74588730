//! Two policies of which only the higher amount is paid.

use crate::district::{District, OLD_AGE, month, said};
use claims::{Claim, ClaimStep, Grant, Said, State};

/// 150 yuan: more than the allowance before 90, and less from then on.
fn care() -> String {
    let care = OLD_AGE.replace("id = \"old_age\"", "id = \"care\"\nhigher_of = \"old_age\"");
    let care = care.replace("高龄津贴", "护理补贴").replace("年龄 >= 80", "年龄 >= 60");
    care.replace(
        "{ by = \"年龄\", rows = [[80, 89, \"100元\"], [90, \"200元\"]], clause = \"3\" }",
        "{ give = \"150元\", clause = \"3\" }",
    )
}

/// Somebody who turns 90 in August 2026, with both policies.
pub(crate) fn both() -> District {
    let mut district = District::with("1936-08-31", OLD_AGE);
    district.book.push(&care());
    district
}

fn of_care(said: Said) -> Said {
    Said { claim: "care-1".to_owned(), ..said }
}

pub(crate) fn grant_care(district: &mut District, day: &str) -> Claim {
    district.on(day).step(&District::application("care-1")).unwrap();
    let grant = ClaimStep::Grant(of_care(said("wang", "条件符合")), Grant::default());
    district.step(&grant).unwrap()
}

/// A batch's lines, as `old_age 2026-03 10000`.
fn paid(district: &District, batch: &str) -> Vec<String> {
    district.lines(batch).map(|it| format!("{} {} {}", it.policy, it.month, it.fen)).collect()
}

fn letter(district: &District, claim: &str) -> String {
    let claim = district.claims.get(claim).unwrap();
    let (record, _) = district.ledger.benefit(&claim.decision).unwrap();
    assert!(district.claims.again(&record, district.today(), &district.book).unwrap().is_same);
    let policy = if claim.policy == "care" { "护理补贴" } else { "高龄津贴" };
    crate::letters::letter_of(district, &claim.id, policy).text()
}

#[test]
fn each_month_brings_the_higher_amount() {
    let mut district = both();
    district.granted("2026-05-10");
    grant_care(&mut district, "2026-05-11");
    let first =
        ["care 2026-02 15000", "care 2026-03 15000", "care 2026-04 15000", "care 2026-05 15000"];
    district.pay_through("2026-09");
    assert_eq!(paid(&district, "2026-05"), first);
    assert_eq!(paid(&district, "2026-07"), ["care 2026-07 15000"]);
    assert_eq!(paid(&district, "2026-08"), ["old_age 2026-08 20000"], "90 years");
    assert_eq!(paid(&district, "2026-09"), ["old_age 2026-09 20000"]);
    for claim in ["c1", "care-1"] {
        assert_eq!(district.overpaid(claim), [""; 0]);
        let claim = district.claims.get(claim).unwrap();
        assert_eq!((claim.state, claim.look), (State::Granted, None));
    }
}

#[test]
fn what_the_lower_one_had_is_taken_off_and_it_comes_back_by_itself() {
    let mut district = both();
    district.granted("2026-05-10");
    district.pay_through("2026-06");
    // April to June are paid at 100 already.
    grant_care(&mut district, "2026-07-02");
    district.pay_through("2026-07");
    let more =
        ["care 2026-04 5000", "care 2026-05 5000", "care 2026-06 5000", "care 2026-07 15000"];
    assert_eq!(paid(&district, "2026-07"), more);
    // A stop from June on, heard of in July: of June 100 were had as the allowance, and 100 are due.
    let stop = |from| ClaimStep::Stop(of_care(said("wang", "已不需要护理")), month(from));
    district.step(&stop("2026-06")).unwrap();
    assert_eq!(district.overpaid("care-1"), ["2026-06 5000", "2026-07 5000"]);
    let recover = |fen| ClaimStep::Recover(of_care(said("wang", "多发")), fen);
    assert!(district.refusal(&recover(10_001)).contains("10000 fen are open"));
    district.pay_through("2026-08");
    assert_eq!(paid(&district, "2026-08"), ["old_age 2026-08 20000"]);
}

#[test]
fn while_the_higher_one_is_held_the_lower_one_is_paid() {
    let mut district = both();
    district.granted("2026-05-10");
    grant_care(&mut district, "2026-05-11");
    district.pay_through("2026-05");
    let hold = ClaimStep::Hold(of_care(said("wang", "核对账户")), month("2026-12"));
    district.step(&hold).unwrap();
    district.pay_through("2026-06");
    assert_eq!(paid(&district, "2026-06"), ["old_age 2026-06 10000"]);
    district.step(&ClaimStep::Resume(of_care(said("wang", "已核对")))).unwrap();
    district.pay_through("2026-07");
    let rest = ["care 2026-06 5000", "care 2026-07 15000"];
    assert_eq!(paid(&district, "2026-07"), rest);
}

#[test]
fn letters_say_which_of_both_is_paid() {
    let mut district = both();
    district.granted("2026-05-10");
    assert!(!letter(&district, "c1").contains("两项"));
    grant_care(&mut district, "2026-05-11");
    let text = letter(&district, "care-1");
    let head = "您每月可以领150元。\n从2026年2月开始。\n2026年2月至2026年4月，共补发450元。\n您还有高龄津贴，每月100元。\n\
                两项只发高的一项。\n高龄津贴不再另发。\n";
    assert!(text.contains(head), "{text}");
    let less = ClaimStep::Change(said("wang", "核减"), month("2026-06"), 9_000);
    district.step(&less).unwrap();
    let text = letter(&district, "c1");
    let head = "您符合高龄津贴。\n您还有护理补贴，每月150元。\n两项只发高的一项。\n现在发护理补贴。\n\
                它停发以后，改发高龄津贴。\n";
    assert!(text.contains(head), "{text}");
    let stop = ClaimStep::Stop(of_care(said("wang", "不再需要")), month("2026-06"));
    district.step(&stop).unwrap();
    let text = letter(&district, "care-1");
    assert!(text.contains("2026年6月起不再发放。\n改发高龄津贴，每月100元。"), "{text}");
}
