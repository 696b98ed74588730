//! What is due month by month: birthdays, holds, stops that are taken back, deaths that are known late.

use crate::district::{District, OLD_AGE, month, said};
use claims::{Application, ClaimStep, Grant, Said, State};
use policies::Date;

#[test]
fn the_first_batch_has_the_months_before_the_decision() {
    let mut district = District::with("1946-03-31", OLD_AGE);
    let claim = district.granted("2026-05-10");
    assert_eq!(claim.first_month(), Some(month("2026-03")));
    let first = ["2026-03 10000", "2026-04 10000", "2026-05 10000"];
    district.pay_through("2026-06");
    assert_eq!(district.paid("2026-05"), first);
    assert_eq!(district.paid("2026-06"), ["2026-06 10000"]);
}

#[test]
fn more_is_paid_by_itself_and_less_waits_for_a_person() {
    let mut district = District::with("1936-08-31", OLD_AGE);
    district.granted("2026-05-10");
    district.pay_through("2026-07");
    let (claim, today) = (district.claims.get("c1").unwrap(), district.today());
    let forecast = district.claims.month(claim, month("2026-08"), today, &district.book).unwrap();
    assert_eq!((forecast.awarded_fen, forecast.due_fen), (10_000, 20_000));
    district.pay_through("2026-08");
    assert_eq!(district.paid("2026-08"), ["2026-08 20000"]);
    let decision = district.claims.get("c1").unwrap().decision.clone();
    let (record, _) = district.ledger.benefit(&decision).unwrap();
    assert_eq!((record.effect.as_str(), record.actor.as_str()), ("raise", "hearth"));
    assert!(district.claims.again(&record, district.today(), &district.book).unwrap().is_same);

    district.book.learn("r1", "2026-09-01", "户籍区", "外区");
    district.pay_through("2026-09");
    let asked = district.claims.get("c1").unwrap().clone();
    district.pay_through("2026-10");
    assert_eq!(district.claims.get("c1"), Some(&asked), "it is asked once");
    assert_eq!(district.paid("2026-10"), ["2026-10 20000"]);
    let look = asked.look.unwrap();
    assert_eq!((look.since, look.gives_fen), (month("2026-09"), 0));

    // A person has looked and lets it be: nobody is asked again, and no text raises it.
    let keep = ClaimStep::Change(said("wang", "户籍迁移有误"), month("2026-11"), 20_000);
    district.step(&keep).unwrap();
    district.pay_through("2026-12");
    assert_eq!(district.claims.get("c1").unwrap().look, None);
    assert_eq!(district.paid("2026-12"), ["2026-12 20000"]);
}

#[test]
fn held_money_is_kept_and_paid_later() {
    let mut district = District::with("1940-05-20", OLD_AGE);
    district.granted("2026-05-10");
    district.pay_through("2026-05");
    let hold = |until| ClaimStep::Hold(said("wang", "核对账户"), month(until));
    assert!(district.refusal(&hold("2027-05")).contains("between 2026-05 and 2027-04"));
    district.step(&hold("2026-12")).unwrap();
    assert_eq!(district.claims.get("c1").unwrap().word(month("2026-06")), "held");
    district.pay_through("2026-07");
    assert_eq!((district.paid("2026-06"), district.paid("2026-07")), (vec![], vec![]));
    district.step(&ClaimStep::Resume(said("wang", "账户已核对"))).unwrap();
    district.pay_through("2026-08");
    let late = ["2026-06 10000", "2026-07 10000", "2026-08 10000"];
    assert_eq!(district.paid("2026-08"), late);
    // Whom nobody resumes is paid from the end of the hold on.
    district.step(&hold("2026-09")).unwrap();
    district.pay_through("2026-10");
    assert_eq!(district.paid("2026-09"), [""; 0]);
    assert_eq!(district.paid("2026-10"), ["2026-09 10000", "2026-10 10000"]);
}

#[test]
fn an_annulled_stop_counts_as_never_made() {
    let mut district = District::with("1936-08-31", OLD_AGE);
    district.granted("2026-05-10");
    district.pay_through("2026-06");
    let stop = ClaimStep::Stop(said("wang", "查无此人"), month("2026-07"));
    assert_eq!(district.step(&stop).unwrap().state, State::Stopped);
    district.pay_through("2026-09");
    assert_eq!(district.paid("2026-09"), [""; 0]);
    let annul = ClaimStep::Annul(said("liu", "人在本区，停发有误"));
    assert_eq!(district.step(&annul).unwrap().state, State::Granted);
    assert_eq!(district.refusal(&annul), "application c1 has no stop that could be annulled");
    district.pay_through("2026-10");
    // 90 in August: each month at its own rate.
    let months = ["2026-07 10000", "2026-08 20000", "2026-09 20000", "2026-10 20000"];
    assert_eq!(district.paid("2026-10"), months);
}

/// Died on 2026-03-31, known on 2026-06-10, after the batches of April and May.
fn died(policy: &str) -> (District, Vec<String>) {
    let mut district = District::with("1940-05-20", policy);
    district.granted("2026-01-10");
    district.pay_through("2026-05");
    district.book.death = Date::parse("2026-03-31");
    district.on("2026-06-10").review(None);
    let ended = district.claims.get("c1").unwrap().clone();
    assert_eq!(ended.state, State::Ended);
    district.review(None);
    assert_eq!(district.claims.get("c1"), Some(&ended), "it is known");
    let overpaid = district.overpaid("c1");
    (district, overpaid)
}

#[test]
fn a_late_death_proposes_what_was_paid_too_much() {
    let (mut district, over) = died(OLD_AGE);
    assert_eq!(over, ["2026-04 10000", "2026-05 10000"]);
    let strict = OLD_AGE.replace("arrears_months", "ends = \"month_of_event\", arrears_months");
    assert_eq!(died(&strict).1, ["2026-03 10000", "2026-04 10000", "2026-05 10000"]);

    let recover = |fen| ClaimStep::Recover(said("wang", "去世后多发"), fen);
    district.step(&ClaimStep::Object(said("son", "已经退回"))).unwrap();
    assert!(district.refusal(&recover(1)).contains("open objection"));
    district.step(&ClaimStep::Answer(said("liu", "没有收到退款"), false)).unwrap();
    assert!(district.refusal(&recover(20_001)).contains("20000 fen are open"));
    district.step(&recover(15_000)).unwrap();
    assert!(district.refusal(&recover(5_001)).contains("5000 fen are open"));
    district.pay_through("2026-06");
    assert_eq!(district.paid("2026-06"), [""; 0]);
}

#[test]
fn a_death_that_was_a_mistake_costs_nobody_a_month() {
    let (mut district, _) = died(OLD_AGE);
    district.pay_through("2026-07");
    district.book.death = None;
    district.review(None);
    assert_eq!(district.claims.get("c1").unwrap().state, State::Granted);
    assert_eq!(district.overpaid("c1"), [""; 0]);
    district.pay_through("2026-08");
    let all = ["2026-06 10000", "2026-07 10000", "2026-08 10000"];
    assert_eq!(district.paid("2026-08"), all);
}

#[test]
fn who_applies_again_is_paid_once_for_each_month() {
    let mut district = District::with("1940-05-20", OLD_AGE);
    district.granted("2026-01-10");
    district.pay_through("2026-04");
    // The stop comes late: April was paid.
    district.step(&ClaimStep::Stop(said("wang", "证件到期"), month("2026-04"))).unwrap();
    district.on("2026-06-10").step(&District::application("c2")).unwrap();
    let c2 = |said: Said| Said { claim: "c2".to_owned(), ..said };
    let grant = ClaimStep::Grant(c2(said("wang", "新证件有效")), Grant::default());
    // While the second one waits, the first may turn out to be right.
    let mut other = district.fork();
    other.on("2026-06-10").step(&ClaimStep::Annul(said("liu", "证件有效"))).unwrap();
    assert_eq!(other.refusal(&grant), "r1 is paid by application c1, not by c2: change that one");

    assert_eq!(district.step(&grant).unwrap().first_month(), Some(month("2026-05")));
    let refused = district.refusal(&ClaimStep::Annul(said("liu", "证件有效")));
    assert_eq!(refused, "r1 is paid by application c2, not by c1: change that one");
    district.pay_through("2026-06");
    assert_eq!(district.paid("2026-06"), ["2026-05 10000", "2026-06 10000"]);
}

#[test]
fn a_quarter_is_paid_with_its_last_month() {
    let quarterly = OLD_AGE.replace("arrears_months", "pays = \"quarter\", arrears_months");
    let mut district = District::with("1946-02-10", &quarterly);
    district.granted("2026-02-15");
    district.pay_through("2026-04");
    assert_eq!((district.paid("2026-02"), district.paid("2026-04")), (vec![], vec![]));
    assert_eq!(district.paid("2026-03"), ["2026-02 10000", "2026-03 10000"]);
}

#[test]
fn a_batch_has_each_month_of_each_grant_once() {
    const GRANTS: usize = 500;
    let mut district = District::with("1940-05-20", OLD_AGE);
    district.on("2026-05-11");
    for each in 0..GRANTS {
        let facts = [("出生", "1940-05-20"), ("户籍区", "本区")];
        let open = Application {
            claim: format!("c{each}"),
            resident: format!("r{each}"),
            policy: "old_age".to_owned(),
            channel: "found".to_owned(),
            by: "chen".to_owned(),
            facts: facts.map(|(name, value)| (name.to_owned(), value.to_owned())).into(),
            ..Application::default()
        };
        let said = Said { claim: open.claim.clone(), ..said("wang", "x") };
        district.step(&ClaimStep::Open(open)).unwrap();
        district.step(&ClaimStep::Grant(said, Grant::default())).unwrap();
    }
    district.pay_through("2026-06");
    for (batch, months) in [("2026-05", 4), ("2026-06", 1)] {
        let fen: Vec<i64> = district.lines(batch).map(|line| line.fen).collect();
        assert_eq!(fen, vec![10_000; months * GRANTS]);
    }
}
