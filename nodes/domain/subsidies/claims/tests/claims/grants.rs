//! What is due month by month: birthdays, holds, stops that are taken back, deaths that are known late.

use crate::district::{District, OLD_AGE, month, said};
use claims::{
    Answer, Application, Assessment, Assessor, Books, ClaimStep, Claims, Grant, Outcome, Question,
    Said, State, Terms, Verdict,
};
use ledger::Ledger;
use policies::{Date, Life, Month};
use schema::{At, Changes};

#[test]
fn the_first_list_has_the_months_before_the_decision() {
    let mut district = District::with("1946-03-31", OLD_AGE);
    let claim = district.granted("2026-05-10");
    assert_eq!(claim.first_month(), Some(month("2026-03")));
    let first = ["2026-03 Arrears(2) 10000", "2026-04 Arrears(1) 10000", "2026-05 Regular 10000"];
    assert_eq!(district.due("2026-05"), first, "a forecast");
    district.draw_to("2026-06");
    assert_eq!(district.due("2026-05"), first);
    assert_eq!(district.due("2026-06"), ["2026-06 Regular 10000"]);
}

#[test]
fn more_is_paid_by_itself_and_less_waits_for_a_person() {
    let mut district = District::with("1936-08-31", OLD_AGE);
    district.granted("2026-05-10");
    district.draw_to("2026-07");
    assert_eq!(district.due("2026-08"), ["2026-08 Regular 20000"], "a forecast");
    assert_eq!(district.draw_to("2026-08").raised, 1);
    assert_eq!(district.due("2026-08"), ["2026-08 Regular 20000"]);
    let decision = district.claims.get("c1").unwrap().decision.clone();
    let (record, _) = district.ledger.benefit(&decision).unwrap();
    assert_eq!((record.effect.as_str(), record.actor.as_str()), ("raise", "hearth"));
    assert!(district.claims.again(&record, district.today(), &district.book).unwrap().is_same);

    district.book.learn("r1", "2026-09-01", "户籍区", "外区");
    assert_eq!(district.draw_to("2026-09").to_look_at, 1);
    assert_eq!(district.draw_to("2026-10").to_look_at, 0, "it is asked once");
    assert_eq!(district.due("2026-10"), ["2026-10 Regular 20000"]);
    let look = district.claims.to_look_at().next().unwrap().look.unwrap();
    assert_eq!((look.since, look.gives_fen), (month("2026-09"), 0));

    // A person has looked and lets it be: nobody is asked again, and no text raises it.
    let keep = ClaimStep::Change(said("wang", "户籍迁移有误"), month("2026-11"), 20_000);
    district.step(&keep).unwrap();
    district.draw_to("2026-12");
    assert_eq!(district.claims.to_look_at().count(), 0);
    assert_eq!(district.due("2026-12"), ["2026-12 Regular 20000"]);
}

#[test]
fn held_money_is_kept_and_paid_later() {
    let mut district = District::with("1940-05-20", OLD_AGE);
    district.granted("2026-05-10");
    district.draw_to("2026-05");
    let hold = |until| ClaimStep::Hold(said("wang", "核对账户"), month(until));
    assert!(district.refusal(&hold("2027-06")).contains("between 2026-06 and 2027-05"));
    district.step(&hold("2026-12")).unwrap();
    assert_eq!(district.claims.get("c1").unwrap().word(month("2026-06")), "held");
    district.draw_to("2026-07");
    assert_eq!((district.due("2026-06"), district.due("2026-07")), (vec![], vec![]));
    district.step(&ClaimStep::Resume(said("wang", "账户已核对"))).unwrap();
    district.draw_to("2026-08");
    let late = ["2026-06 Arrears(2) 10000", "2026-07 Arrears(1) 10000", "2026-08 Regular 10000"];
    assert_eq!(district.due("2026-08"), late);
    // Whom nobody resumes is paid from the end of the hold on.
    district.step(&hold("2026-09")).unwrap();
    district.draw_to("2026-10");
    assert_eq!(district.due("2026-09"), [""; 0]);
    assert_eq!(district.due("2026-10"), ["2026-09 Arrears(1) 10000", "2026-10 Regular 10000"]);
}

#[test]
fn an_annulled_stop_counts_as_never_made() {
    let mut district = District::with("1936-08-31", OLD_AGE);
    district.granted("2026-05-10");
    district.draw_to("2026-06");
    let stop = ClaimStep::Stop(said("wang", "查无此人"), month("2026-07"));
    assert_eq!(district.step(&stop).unwrap().state, State::Stopped);
    district.draw_to("2026-09");
    assert_eq!(district.due("2026-09"), [""; 0]);
    let annul = ClaimStep::Annul(said("liu", "人在本区，停发有误"));
    assert_eq!(district.step(&annul).unwrap().state, State::Granted);
    assert_eq!(district.refusal(&annul), "application c1 has no stop that could be annulled");
    district.draw_to("2026-10");
    // 90 in August: each month at its own rate.
    let months = [
        "2026-07 Arrears(3) 10000",
        "2026-08 Arrears(2) 20000",
        "2026-09 Arrears(1) 20000",
        "2026-10 Regular 20000",
    ];
    assert_eq!(district.due("2026-10"), months);
    assert_eq!(district.due("2026-08"), [""; 0], "a list stays what it was");
}

/// Died on 2026-03-31, known on 2026-06-10, after the lists of April and May.
fn died(policy: &str) -> (District, Vec<String>) {
    let mut district = District::with("1940-05-20", policy);
    district.granted("2026-01-10");
    district.draw_to("2026-05");
    let day = Date::parse("2026-03-31").unwrap();
    let death = ClaimStep::Died("c1".to_owned(), day);
    let claim = district.on("2026-06-10").step(&death).unwrap();
    assert_eq!(claim.state, State::Ended);
    assert_eq!(district.step(&death).unwrap().steps, claim.steps, "it is known");
    let over = claim.overpaid(month("2026-05"));
    let over = over.iter().map(|each| format!("{} {}", each.month, each.had_fen - each.due_fen));
    (district, over.collect())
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
    district.draw_to("2026-06");
    assert_eq!(district.due("2026-06"), [""; 0]);
}

#[test]
fn a_death_that_was_a_mistake_costs_nobody_a_month() {
    let (mut district, _) = died(OLD_AGE);
    district.draw_to("2026-07");
    let claim = district.step(&ClaimStep::Lives("c1".to_owned())).unwrap();
    assert_eq!((claim.state, claim.overpaid(month("2026-07"))), (State::Granted, vec![]));
    district.draw_to("2026-08");
    let all = ["2026-06 Arrears(2) 10000", "2026-07 Arrears(1) 10000", "2026-08 Regular 10000"];
    assert_eq!(district.due("2026-08"), all);
}

#[test]
fn who_applies_again_is_paid_once_for_each_month() {
    let mut district = District::with("1940-05-20", OLD_AGE);
    district.granted("2026-01-10");
    district.draw_to("2026-04");
    // The stop comes late: April was paid.
    district.step(&ClaimStep::Stop(said("wang", "证件到期"), month("2026-04"))).unwrap();
    district.on("2026-06-10").step(&District::application("c2")).unwrap();
    let c2 = |said: Said| Said { claim: "c2".to_owned(), ..said };
    let grant = ClaimStep::Grant(c2(said("wang", "新证件有效")), Grant::default());
    // While the second one waits, the first may turn out to be right.
    let mut other = District::with("1940-05-20", OLD_AGE);
    other.claims = district.claims.clone();
    other.on("2026-06-10").step(&ClaimStep::Annul(said("liu", "证件有效"))).unwrap();
    assert_eq!(other.refusal(&grant), "r1 is paid by application c1, not by c2: change that one");

    assert_eq!(district.step(&grant).unwrap().first_month(), Some(month("2026-05")));
    let refused = district.refusal(&ClaimStep::Annul(said("liu", "证件有效")));
    assert_eq!(refused, "r1 is paid by application c2, not by c1: change that one");
    district.draw_to("2026-06");
    assert_eq!(district.due("2026-05"), ["2026-05 Regular 10000"]);
    assert_eq!(district.due("2026-06"), ["2026-06 Regular 10000"]);
}

#[test]
fn a_quarter_is_paid_with_its_last_month() {
    let quarterly = OLD_AGE.replace("arrears_months", "pays = \"quarter\", arrears_months");
    let mut district = District::with("1946-02-10", &quarterly);
    district.granted("2026-02-15");
    district.draw_to("2026-04");
    assert_eq!((district.due("2026-02"), district.due("2026-04")), (vec![], vec![]));
    assert_eq!(district.due("2026-03"), ["2026-02 Regular 10000", "2026-03 Regular 10000"]);
}

/// 50 yuan for everybody.
struct Flat;

impl Assessor for Flat {
    fn terms(&self, policy: &str) -> Option<Terms> {
        Some(Terms { name: policy.to_owned(), life: Life::default(), two_people: false })
    }

    fn verdict(&self, _: &Question<'_>) -> Verdict {
        Verdict::Full(5_000)
    }

    fn assess(&self, _: &Question<'_>) -> Option<Assessment> {
        let (reasons, data, outcome) = (Vec::new(), Vec::new(), Outcome::Full { fen: 5_000 });
        let (document, beside) = (String::new(), Vec::new());
        let answer = Answer { outcome, reasons, data, document, beside };
        Some(Assessment { digest: String::new(), inputs: String::new(), answer })
    }

    fn assess_again(&self, _: &str, _: Month, _: &str) -> Option<Answer> {
        None
    }
}

#[test]
fn a_district_is_drawn_up_at_once() {
    const GRANTS: usize = 10_000;
    let (mut claims, mut ledger, mut changes) = <(Claims, Ledger, Changes)>::default();
    // 2026-05-11
    let at = At { index: 1, term: 1, time_us: 1_778_457_600_000_000 };
    for each in 0..GRANTS {
        let mut books = Books { ledger: &mut ledger, changes: &mut changes };
        let open = Application {
            claim: format!("c{each}"),
            resident: format!("r{each}"),
            policy: "flat".to_owned(),
            channel: "found".to_owned(),
            by: "chen".to_owned(),
            ..Application::default()
        };
        let said = Said { claim: open.claim.clone(), ..said("wang", "x") };
        claims.step(at, &ClaimStep::Open(open), &Flat, &mut books).unwrap();
        claims.step(at, &ClaimStep::Grant(said, Grant::default()), &Flat, &mut books).unwrap();
        changes.take();
    }
    let begun = std::time::Instant::now();
    let mut books = Books { ledger: &mut ledger, changes: &mut changes };
    claims.draw_up(at, month("2026-05"), &Flat, &mut books).unwrap();
    let drawn = begun.elapsed();
    let list: Vec<i64> = claims.due(month("2026-05"), &Flat).map(|due| due.fen).collect();
    println!("{GRANTS} grants: drawn up in {drawn:?}, with the list {:?}", begun.elapsed());
    assert_eq!((list.len(), list.iter().sum::<i64>()), (GRANTS, 5_000 * GRANTS as i64));
}
