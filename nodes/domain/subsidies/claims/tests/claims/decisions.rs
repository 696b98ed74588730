//! Who decides what, and what becomes of a decision.

use crate::district::{District, OLD_AGE, month, said};
use claims::{Addition, ClaimStep, Claims, Grant, State};
use ledger::{Chain, ZERO, entry_of};

const BORN: &str = "1940-05-20";

#[test]
fn an_application_is_known_again_for_ever() {
    let mut district = District::with(BORN, OLD_AGE);
    let first = district.on("2026-05-10").step(&District::application("c1")).unwrap();
    assert_eq!(district.step(&District::application("c1")).unwrap(), first);
    assert_eq!(first.steps, 1);
    let said = district.refusal(&District::application("c2"));
    assert_eq!(said, "r1 has application c1 for it, waiting");
    let ClaimStep::Open(mut other) = District::application("c1") else { panic!() };
    other.resident = "r2".to_owned();
    assert_eq!(
        district.refusal(&ClaimStep::Open(other)),
        "application \"c1\" is of r1 for old_age"
    );
}

#[test]
fn what_takes_something_away_has_a_person_and_a_reason() {
    let mut district = District::with(BORN, OLD_AGE);
    district.granted("2026-05-10");
    let june = month("2026-06");
    for (by, reason) in [("", "x"), (" ", "x"), ("hearth", "x"), ("wang", ""), ("wang", " \n")] {
        let said = said(by, reason);
        for step in [
            ClaimStep::Refuse(said.clone()),
            ClaimStep::Hold(said.clone(), june),
            ClaimStep::Stop(said.clone(), june),
            ClaimStep::Change(said.clone(), june, 1),
            ClaimStep::Recover(said.clone(), 1),
        ] {
            let refused = district.refusal(&step);
            let cause =
                if reason == "x" { "needs the name of the person" } else { "needs a reason" };
            assert!(refused.contains(cause), "{refused}");
        }
    }
}

#[test]
fn who_wrote_an_application_does_not_decide_it_where_two_people_are_wanted() {
    let mut district = District::with(BORN, OLD_AGE);
    district.on("2026-05-10").step(&District::application("c1")).unwrap();
    district.book.two_people = true;
    let grant = |by| ClaimStep::Grant(said(by, "条件符合"), Grant::default());
    assert_eq!(
        district.refusal(&grant("chen")),
        "高龄津贴 wants two people: chen had a hand in it before"
    );
    assert_eq!(district.step(&grant("wang")).unwrap().state, State::Granted);
}

#[test]
fn what_is_missing_refuses_nobody() {
    let mut district = District::with(BORN, OLD_AGE);
    let ClaimStep::Open(mut stranger) = District::application("c1") else { panic!() };
    stranger.resident = "r2".to_owned();
    stranger.facts = vec![("出生".to_owned(), "1940-01-01".to_owned())];
    district.on("2026-05-10").step(&ClaimStep::Open(stranger)).unwrap();
    let refused = district.refusal(&ClaimStep::Refuse(said("wang", "没有材料")));
    let missing = "it cannot be decided while facts are missing: 户籍区 (ask public_security or household_book)";
    assert_eq!(refused, format!("application c1, 2026-05: {missing}"));
    let paper = Addition {
        facts: vec![("户籍区".to_owned(), "外区".to_owned())],
        papers: vec!["户口本".to_owned()],
    };
    district.step(&ClaimStep::Add(said("chen", ""), paper)).unwrap();
    let refused = district.refusal(&ClaimStep::Grant(said("wang", "x"), Grant::default()));
    assert!(refused.contains("the policy gives nothing (户籍在本区)"), "{refused}");
    let claim = district.step(&ClaimStep::Refuse(said("wang", "户籍在外区"))).unwrap();
    assert_eq!((claim.state, claim.papers.len()), (State::Refused, 1));
}

#[test]
fn an_objection_that_is_right_opens_the_application_again() {
    let mut district = District::with(BORN, OLD_AGE);
    district.on("2026-05-10").step(&District::application("c1")).unwrap();
    district.step(&ClaimStep::Refuse(said("wang", "看错了出生日期"))).unwrap();
    district.on("2026-05-20");
    let today = district.today();
    district.step(&ClaimStep::Deliver(said("chen", ""), today)).unwrap();
    district.step(&ClaimStep::Object(said("r1", "我已经85岁"))).unwrap();
    assert_eq!(district.claims.waiting().count(), 1);
    district.book.two_people = true;
    let refused = district.refusal(&ClaimStep::Answer(said("wang", "x"), true));
    assert!(refused.contains("wang had a hand in it before"), "{refused}");
    let claim = district.step(&ClaimStep::Answer(said("liu", "出生日期是对的"), true)).unwrap();
    assert_eq!(claim.state, State::Waiting);
    let claim =
        district.step(&ClaimStep::Grant(said("liu", "条件符合"), Grant::default())).unwrap();
    assert_eq!((claim.state, claim.decisions), (State::Granted, 3));
    // From three months before the application on, as if nobody had refused it.
    district.pay_through("2026-05");
    assert_eq!(district.paid("2026-05").len(), 4);
}

#[test]
fn every_decision_is_chained_and_made_again_bit_for_bit() {
    let mut district = District::with(BORN, OLD_AGE);
    let claim = district.granted("2026-05-10");
    let (record, _) = district.ledger.benefit(&claim.decision).unwrap();
    assert_eq!((record.effect.as_str(), record.amount_fen), ("grant", 10_000));
    assert_eq!((record.from_month.as_str(), record.actor.as_str()), ("2026-02", "wang"));
    district.pay_through("2026-09");
    // A text of September for July: what was decided stays, and the difference is a proposal.
    let version = OLD_AGE.split("[[version]]").nth(1).unwrap();
    let version = version.replace("2020-01-01", "2026-07-01").replace("2019-12-01", "2026-09-20");
    let version = version.replace("100元", "130元");
    district.book.push(&format!("{OLD_AGE}\n[[version]]{version}"));
    let today = district.on("2026-09-25").today();
    let again = district.claims.again(&record, today, &district.book).unwrap();
    assert!(again.is_same);
    let months: Vec<_> = again
        .months
        .iter()
        .map(|each| (each.month.to_string(), each.had_fen, each.due_fen))
        .collect();
    let more = ["2026-07", "2026-08", "2026-09"].map(|month| (month.to_owned(), 10_000, 13_000));
    assert_eq!(months, more);
    let mut forged = record.clone();
    forged.answer = forged.answer.replace("10000", "10001");
    assert!(!district.claims.again(&forged, today, &district.book).unwrap().is_same);
    // A person follows the proposal: the next batch has the difference, month by month.
    let change = ClaimStep::Change(said("wang", "新标准从7月起"), month("2026-07"), 13_000);
    district.step(&change).unwrap();
    district.pay_through("2026-10");
    let corrected = ["2026-07 3000", "2026-08 3000", "2026-09 3000"];
    assert_eq!(district.paid("2026-10")[..3], corrected);
    assert_eq!(district.paid("2026-10")[3..], ["2026-10 13000"]);

    let mut chain = Chain::after(0, ZERO);
    for change in district.changes.take() {
        let schema::Change::Append { table, rows } = change else { panic!("{change:?}") };
        for row in rows.decoded().filter(|_| table.name == "benefit_decision") {
            let entry = entry_of(table.name, &row).unwrap();
            let content = entry.content_digest();
            chain.take(entry.seq, "", &content, &entry.previous_hash, &entry.hash).unwrap();
        }
    }
    let (last, head) = district.ledger.head();
    chain.ends_at(last, &head).unwrap();
}

/// Commands and snapshots outlive programs.
#[test]
fn steps_keep_their_places_and_the_room_its_bytes() {
    let said = said("w", "x");
    let june = month("2026-06");
    let places = [
        ClaimStep::Add(said.clone(), Addition::default()),
        ClaimStep::Grant(said.clone(), Grant::default()),
        ClaimStep::Refuse(said.clone()),
        ClaimStep::Deliver(said.clone(), june.first()),
        ClaimStep::Object(said.clone()),
        ClaimStep::Answer(said.clone(), true),
        ClaimStep::Hold(said.clone(), june),
        ClaimStep::Resume(said.clone()),
        ClaimStep::Stop(said.clone(), june),
        ClaimStep::Annul(said.clone()),
        ClaimStep::Change(said.clone(), june, 5),
        ClaimStep::Died("c1".to_owned(), june.first()),
        ClaimStep::Recover(said, 5),
        ClaimStep::Lives("c1".to_owned()),
    ];
    for (place, step) in (1_u8..).zip(&places) {
        let bytes = postcard::to_vec(step).unwrap();
        assert_eq!(bytes[0], place, "{step:?}");
        assert_eq!(&postcard::from_bytes::<ClaimStep>(&bytes).unwrap(), step);
    }
    let mut district = District::with(BORN, OLD_AGE);
    district.granted("2026-05-10");
    let bytes = postcard::to_vec(&district.claims).unwrap();
    let stored = postcard::from_bytes::<Claims>(&bytes).unwrap();
    assert!(stored.all().eq(district.claims.all()) && stored.drawn() == district.claims.drawn());
}
