//! The way of a batch, and what is refused on it.

use crate::desk::{Desk, due, month, paid, restored, returned};
use payouts::{
    ANSWERS_MAX, Account, BatchState, Book, Books, Column, Difference, Done, Due, Field, Form, Leg,
    Part, PayoutStep, Payouts, RETURN_MONTHS, Standing, Tally, Word,
};
use schema::Refusal;

fn said<T: std::fmt::Debug>(result: Result<T, Refusal>) -> String {
    result.unwrap_err().to_string()
}

#[test]
fn a_payout_is_made_once_and_a_returned_one_again() {
    let (mut desk, march) = (Desk::funded(100_000), month("2027-03"));
    let dues = || ["a", "b", "c"].map(|resident| due(resident, march, 5_000));
    desk.sent("m3", march, dues());
    assert!(said(desk.draft("m3x", march, dues())).contains("nothing is due"));
    assert_eq!(desk.balance(&Account::AtBank { batch: "m3".into() }), 15_000);
    let answered = desk.answer("m3", vec![paid(1, 5_000), returned(2, 5_000)]).unwrap();
    assert_eq!((answered.taken, answered.known, answered.odd.len()), (2, 0, 0));
    assert_eq!(desk.payouts.batch("m3").unwrap().unknown(), 1);
    // Silence is no payment, and no reason to pay again.
    let second = desk.draft("m3-again", march, dues()).unwrap();
    assert_eq!((second.lines, second.fen), (1, 5_000));
    desk.approve("m3-again").unwrap();
    desk.seal("m3-again").unwrap();
    let line = desk.payouts.file("m3-again").unwrap().nth(1).unwrap();
    assert_eq!(line, "m3-again-000001,b,old_age,2027-03,50.00\r\n");
    desk.send("m3-again").unwrap();
    assert_eq!(desk.budget(), 85_000, "the next attempt is paid by what came back");
    desk.answer("m3-again", vec![paid(1, 5_000)]).unwrap();
    let standing = |resident| desk.payouts.standing("old_age", resident, march, Part::Regular);
    assert_eq!(standing("b"), Standing::Paid { fen: 5_000 });
    assert_eq!(standing("c"), Standing::OnItsWay);
    assert_eq!(standing("d"), Standing::New);
    desk.adds_up();
    // The older answer comes once more: it was returned, and is paid by now.
    let answered = desk.answer("m3", vec![paid(1, 5_000), returned(2, 5_000)]).unwrap();
    assert_eq!((answered.taken, answered.known), (0, 2));
    let rows = desk.rows("payout");
    let attempts: Vec<_> =
        rows.iter().map(|row| (row[2].as_text().unwrap(), row[7].as_number())).collect();
    assert_eq!(attempts, [("paid", Some(1.0)), ("returned", Some(1.0)), ("paid", Some(2.0))]);
}

#[test]
fn each_part_of_a_month_is_a_payout_of_its_own() {
    let (mut desk, march) = (Desk::funded(100_000), month("2027-03"));
    let parts = [Part::Regular, Part::Arrears(1), Part::Arrears(2), Part::Correction(1)];
    let dues = || parts.iter().map(|part| Due { part: *part, ..due("a", march, 100) });
    assert_eq!(desk.sent("m3", march, dues().chain(dues())).lines, 4);
    desk.answer("m3", (1..=4).map(|line| paid(line, 100)).collect()).unwrap();
    assert!(desk.draft("m3x", march, dues()).is_err());
}

#[test]
fn two_people_and_money_are_needed() {
    let (mut desk, march) = (Desk::funded(9_999), month("2027-03"));
    desk.draft("m3", march, [due("a", march, 5_000), due("b", march, 5_000)]).unwrap();
    let approve = |actor: &str, over_budget: &str| PayoutStep::Approve {
        batch: "m3".to_owned(),
        actor: actor.to_owned(),
        over_budget: over_budget.to_owned(),
    };
    assert!(said(desk.step(approve("wang", ""))).contains("another person"));
    assert!(said(desk.step(approve("hearth", ""))).contains("named person"));
    let short = said(desk.step(approve("li", "")));
    assert_eq!(short, "the budget of old_age for 2027 is short of 1 fen");
    assert_eq!(desk.budget(), 9_999);
    desk.changes.take();
    desk.step(approve("li", "the district pays the rest in April")).unwrap();
    assert_eq!(desk.budget(), -1);
    let rows = desk.rows("posting");
    assert!(rows.iter().all(|row| row[7].as_text() == Some("li") && row[8].as_text().is_some()));
    assert!(said(desk.step(approve("zhao", ""))).contains("is approved"));
}

#[test]
fn a_batch_is_cancelled_before_it_is_sealed_only() {
    let (mut desk, march) = (Desk::funded(100_000), month("2027-03"));
    let cancel = |batch: &str| PayoutStep::Cancel {
        batch: batch.to_owned(),
        actor: "li".to_owned(),
        reason: "a wrong month".to_owned(),
    };
    let dues = || [due("a", march, 5_000), due("b", march, 5_000)];
    desk.draft("one", march, dues()).unwrap();
    desk.approve("one").unwrap();
    let before = desk.budget();
    for _ in 0..2 {
        desk.step(cancel("one")).unwrap();
    }
    assert_eq!((before, desk.budget()), (90_000, 100_000));
    assert!(said(desk.seal("one")).contains("cancelled"));
    desk.draft("two", march, dues()).unwrap();
    let withdraw = PayoutStep::Withdraw {
        batch: "two".to_owned(),
        resident: "a".to_owned(),
        actor: "li".to_owned(),
        reason: "died on the 2nd".to_owned(),
    };
    desk.approve("two").unwrap();
    for _ in 0..2 {
        desk.step(withdraw.clone()).unwrap();
    }
    assert_eq!(desk.budget(), 95_000);
    desk.seal("two").unwrap();
    assert!(said(desk.step(cancel("two"))).contains("cannot be cancelled"));
    assert!(said(desk.step(withdraw)).contains("cannot be changed"));
    desk.send("two").unwrap();
    assert!(said(desk.step(cancel("two"))).contains("cannot be cancelled"));
}

#[test]
fn steps_keep_their_order() {
    let (mut desk, march) = (Desk::funded(100_000), month("2027-03"));
    desk.draft("m3", march, [due("a", march, 5_000)]).unwrap();
    assert!(desk.seal("m3").is_err() && desk.send("m3").is_err() && desk.close("m3").is_err());
    assert!(desk.answer("m3", vec![paid(1, 5_000)]).is_err());
    desk.approve("m3").unwrap();
    assert!(desk.send("m3").is_err() && desk.payouts.file("m3").is_none());
    desk.seal("m3").unwrap();
    assert!(desk.answer("m3", vec![paid(1, 5_000)]).is_err());
    desk.send("m3").unwrap();
    assert!(said(desk.reconcile("m3", Tally::default())).contains("every line needs an answer"));
    assert!(desk.close("m3").is_err() && desk.approve("none").is_err());
}

#[test]
fn what_the_bank_cannot_mean_is_not_booked() {
    let (mut desk, march) = (Desk::funded(100_000), month("2027-03"));
    desk.sent("m3", march, [due("a", march, 5_000)]);
    let answered = desk.answer("m3", vec![paid(0, 1), paid(2, 5_000), paid(1, 4_999)]).unwrap();
    assert_eq!((answered.taken, answered.odd.len()), (0, 3));
    assert_eq!(answered.odd[2].cause, "4999 fen, and 5000 were sent");
    assert_eq!(desk.payouts.batch("m3").unwrap().unknown(), 1);
    // The bank may take back what it paid; an older answer after that says nothing.
    for (line, taken) in [(paid(1, 5_000), 1), (returned(1, 5_000), 1), (paid(1, 5_000), 0)] {
        assert_eq!(desk.answer("m3", vec![line]).unwrap().taken, taken);
    }
    let standing = desk.payouts.standing("old_age", "a", march, Part::Regular);
    assert_eq!(standing, Standing::Returned);
    assert_eq!(desk.balance(&Account::Returned), 5_000);
    assert_eq!(desk.balance(&Account::Paid), 0);
}

#[test]
fn two_people_end_a_silence() {
    let (mut desk, march) = (Desk::funded(100_000), month("2027-03"));
    desk.sent("m3", march, ["a", "b", "c"].map(|resident| due(resident, march, 5_000)));
    desk.answer("m3", vec![paid(2, 5_000)]).unwrap();
    let mut vouch = |actor: &str, word| {
        let (batch, actor, reason) = ("m3".to_owned(), actor.to_owned(), "by telephone".to_owned());
        let done = desk.step(PayoutStep::Vouch { batch, word, actor, reason }).unwrap();
        let Done::Batch(batch) = done else { panic!("{done:?}") };
        (batch.state, batch.returned.lines)
    };
    assert_eq!(vouch("li", Word::Returned), (BatchState::Sent, 0));
    assert_eq!(vouch("li", Word::Returned), (BatchState::Sent, 0), "one person is one person");
    assert_eq!(vouch("zhao", Word::Paid), (BatchState::Sent, 0), "they disagree");
    assert_eq!(vouch("li", Word::Returned), (BatchState::Sent, 0));
    assert_eq!(vouch("chen", Word::Returned), (BatchState::Answered, 2));
    desk.adds_up();
    assert_eq!(desk.balance(&Account::Returned), 10_000);
}

#[test]
fn held_money_is_set_aside_and_paid_later() {
    let (mut desk, march) = (Desk::funded(100_000), month("2027-03"));
    let [policy, resident] = ["old_age", "a"].map(str::to_owned);
    let [actor, reason] = ["li", "the account is in dispute"].map(str::to_owned);
    let hold = PayoutStep::Hold {
        policy: policy.clone(),
        resident: resident.clone(),
        until: month("2027-05"),
        actor: actor.clone(),
        reason: reason.clone(),
    };
    desk.step(hold).unwrap();
    let dues = |last: u16| {
        let months = (0..=last).map(move |after| march.plus(after));
        months.flat_map(|each| [due("a", each, 5_000), due("b", each, 5_000)])
    };
    assert_eq!(desk.sent("m3", march, dues(0)).lines, 1);
    assert_eq!(desk.sent("m4", march.plus(1), dues(1)).lines, 1);
    assert_eq!((desk.balance(&Account::Held), desk.budget()), (10_000, 80_000));
    desk.step(PayoutStep::Release { policy, resident, actor, reason }).unwrap();
    assert_eq!(desk.sent("m5", march.plus(2), dues(2)).lines, 4);
    assert_eq!((desk.balance(&Account::Held), desk.budget()), (0, 70_000));
    desk.adds_up();
}

#[test]
fn a_wrong_due_stops_nobody_else() {
    let (mut desk, march) = (Desk::funded(100_000), month("2027-03"));
    let batch =
        desk.draft("m3", march, [due("a", march, 0), due("", march, 5), due("b", march, 5)]);
    let batch = batch.unwrap();
    assert_eq!((batch.lines, batch.left_out), (1, 2));
    let rows = desk.rows("payout");
    assert_eq!(rows.iter().filter(|row| row[2].as_text() == Some("left_out")).count(), 2);
    assert!(said(desk.draft("m3x", march, [due("a", march, -1)])).contains("-1 fen"));
    for id in ["", "-a", "a b", "一", "a/b", &"a".repeat(25)] {
        assert!(desk.draft(id, march, [due("c", march, 5)]).is_err(), "{id}");
    }
}

#[test]
fn the_file_has_the_form_that_was_asked_for() {
    let (mut desk, march) = (Desk::funded(100_000), month("2027-03"));
    let formula = "=HYPERLINK(\"x\")";
    desk.draft("m3", march, [due(formula, march, 5_007), due("b;c", march, 12)]).unwrap();
    desk.approve("m3").unwrap();
    let text = r#"
        separator = ";"
        header = true
        columns = [
            { title = "@ref", holds = "reference" },
            { title = "who", holds = "resident" },
            { title = "fen", holds = "fen" },
            { title = "use", holds = { text = "养老" } },
        ]"#;
    let form: Form = toml::from_str(text).unwrap();
    let seal = |form: &Form| PayoutStep::Seal {
        batch: "m3".to_owned(),
        actor: "hearth".to_owned(),
        form: form.clone(),
    };
    let no_amount = Form {
        columns: vec![Column { title: "ref".to_owned(), holds: Field::Reference }],
        ..form.clone()
    };
    assert!(said(desk.step(seal(&no_amount))).contains("yuan or fen"));
    desk.step(seal(&form)).unwrap();
    assert!(said(desk.step(seal(&Form::default()))).contains("is sealed"));
    let file: String = desk.payouts.file("m3").unwrap().collect();
    assert_eq!(
        file,
        "\"'@ref\";who;fen;use\r\n\
         m3-000001;\"'=HYPERLINK(\"\"x\"\")\";5007;养老\r\n\
         m3-000002;\"b;c\";12;养老\r\n"
    );
}

#[test]
fn a_refused_step_changes_nothing() {
    let (mut desk, march) = (Desk::funded(10_000), month("2027-03"));
    desk.sent("sent", march, [due("a", march, 5_000)]);
    desk.draft("drafted", march, [due("b", march, 9_000)]).unwrap();
    let before = postcard::to_vec(&desk.payouts).unwrap();
    desk.changes.take();
    let new_policy = Due { policy: "new".to_owned(), ..due("c", march, 0) };
    assert!(desk.draft("x", march, [new_policy, due("a", march, 5_000)]).is_err());
    assert!(desk.draft("sent", march.plus(1), [due("d", march, 5_000)]).is_err());
    assert!(desk.approve("drafted").is_err(), "over the budget");
    assert!(desk.seal("drafted").is_err() && desk.close("sent").is_err());
    let lines = vec![paid(1, 5_000); ANSWERS_MAX + 1];
    assert!(desk.answer("sent", lines).is_err());
    let [policy, actor, reason] = ["old_age", "chen", "less"].map(str::to_owned);
    let less =
        PayoutStep::Fund { policy, year: 2027, from_fen: 10_000, to_fen: 4_999, actor, reason };
    assert!(said(desk.step(less)).contains("spent already"));
    assert_eq!(postcard::to_vec(&desk.payouts).unwrap(), before);
    assert!(desk.changes.take().is_empty());
}

#[test]
fn a_difference_between_the_books_needs_a_case() {
    let (mut desk, march) = (Desk::funded(100_000), month("2027-03"));
    desk.sent("m3", march, [due("a", march, 5_000), due("b", march, 6_000)]);
    desk.answer("m3", vec![paid(1, 5_000), paid(2, 6_000)]).unwrap();
    let mut books = Books::new(3);
    let payments = [("m3-000001", 5_000), ("m3-000002", 6_000)];
    for (payout, fen) in payments {
        for book in [Book::Ours, Book::Release, Book::Statement] {
            if (book, payout) != (Book::Statement, "m3-000002") {
                books.take(&Leg { book, txn: payout, period: "m3", payout, fen, day: 1 });
            }
        }
    }
    let reconcile = |differences: Vec<Difference>| PayoutStep::Reconcile {
        batch: "m3".to_owned(),
        actor: "hearth".to_owned(),
        release: books.tally(Book::Release, "m3"),
        statement: books.tally(Book::Statement, "m3"),
        differences,
    };
    let mut found: Vec<Difference> = books.differences(Some("m3")).collect();
    assert!(said(desk.step(reconcile(Vec::new()))).contains("differs by -6000 fen"));
    assert!(
        said(desk.step(reconcile(found.clone()))).contains("m3-000002 differs and has no case")
    );
    "case-7".clone_into(&mut found[0].case);
    desk.step(reconcile(found)).unwrap();
    assert_eq!(desk.payouts.batch("m3").unwrap().state, BatchState::Reconciled);
    // What comes back after that changes the books: they are held against each other again.
    desk.answer("m3", vec![returned(2, 6_000)]).unwrap();
    assert!(desk.close("m3").is_err());
    desk.reconcile("m3", books.tally(Book::Statement, "m3")).unwrap();
    desk.close("m3").unwrap();
}

#[test]
fn what_comes_back_after_a_batch_was_closed_is_paid_again_once() {
    let (mut desk, march) = (Desk::funded(100_000), month("2027-03"));
    desk.payouts.keep_closed();
    let dues = || ["a", "b", "c"].map(|resident| due(resident, march, 5_000));
    desk.sent("m3", march, dues());
    desk.answer("m3", vec![paid(1, 5_000), returned(2, 5_000), paid(3, 5_000)]).unwrap();
    let tally = desk.payouts.batch("m3").unwrap().paid;
    desk.reconcile("m3", tally).unwrap();
    desk.close("m3").unwrap();
    assert_eq!(desk.sent("m4", march.plus(1), dues()).lines, 1, "b again");
    desk.answer("m4", vec![paid(1, 5_000)]).unwrap();

    // The bank's older word about b says nothing: that money came back in time, and b is paid by now.
    let wrong = vec![returned(3, 4_999), returned(9, 5_000), paid(2, 5_000), returned(2, 5_000)];
    let answered = desk.answer("m3", wrong).unwrap();
    assert_eq!((answered.taken, answered.known, answered.odd.len()), (0, 1, 3));
    let (paid_before, budget) = (desk.balance(&Account::Paid), desk.budget());
    // Another node goes on with what a snapshot has.
    desk.payouts = restored(&desk.payouts);
    desk.changes.take();
    for taken in [1, 0] {
        let late = vec![paid(1, 5_000), returned(3, 5_000), returned(3, 5_000)];
        assert_eq!(desk.answer("m3", late).unwrap().taken, taken);
    }
    let rows = desk.rows("payout");
    assert_eq!((rows.len(), rows[0][2].as_text()), (1, Some("returned")));
    let batch = desk.payouts.batch("m3").unwrap();
    assert_eq!((batch.state, batch.paid.lines, batch.returned.lines), (BatchState::Closed, 1, 2));
    assert_eq!(desk.balance(&Account::Paid), paid_before - 5_000);
    assert_eq!(desk.balance(&Account::Returned), 5_000);
    let standing = |desk: &Desk| desk.payouts.standing("old_age", "c", march, Part::Regular);
    assert_eq!(standing(&desk), Standing::Returned);

    assert_eq!(desk.sent("m5", march.plus(2), dues()).lines, 1);
    desk.answer("m5", vec![paid(1, 5_000)]).unwrap();
    assert_eq!(standing(&desk), Standing::Paid { fen: 5_000 });
    assert_eq!((desk.budget(), desk.balance(&Account::Returned)), (budget, 0));
    assert_eq!(desk.answer("m3", vec![returned(3, 5_000)]).unwrap().known, 1, "and not once more");
    assert!(desk.draft("m5x", march.plus(2), dues()).is_err());
    desk.adds_up();
}

#[test]
fn a_closed_batch_is_answered_for_some_months_only() {
    let (mut desk, march) = (Desk::funded(1_000_000), month("2027-03"));
    desk.payouts.keep_closed();
    let pay = |desk: &mut Desk, name: &str, month| {
        desk.sent(name, month, [due("a", month, 5_000)]);
        desk.answer(name, vec![paid(1, 5_000)]).unwrap();
        let tally = desk.payouts.batch(name).unwrap().paid;
        desk.reconcile(name, tally).unwrap();
        desk.close(name).unwrap();
    };
    pay(&mut desk, "first", march);
    pay(&mut desk, "last", march.plus(RETURN_MONTHS));
    assert_eq!(desk.answer("first", vec![paid(1, 5_000)]).unwrap().known, 1);
    pay(&mut desk, "later", march.plus(RETURN_MONTHS + 1));
    assert!(said(desk.answer("first", vec![returned(1, 5_000)])).contains("first is closed"));
    assert_eq!(desk.answer("last", vec![returned(1, 5_000)]).unwrap().taken, 1);
}

#[test]
fn a_batch_that_is_drafted_in_steps_is_the_same_one() {
    draft_in_steps(Desk::default(), &["a", "b", "d"]);
    // In logs from before level 12, a death takes somebody out of the draft.
    draft_in_steps(Desk { payouts: Payouts::default(), ..Desk::default() }, &["a", "b", "c", "d"]);
}

fn draft_in_steps(mut desk: Desk, people: &[&str]) {
    desk.fund("old_age", 2027, 100_000);
    let march = month("2027-03");
    let dues = || people.iter().map(|resident| due(resident, march, 5_000));
    let mut steps = Desk { payouts: desk.payouts.clone(), index: desk.index, ..Desk::default() };
    let at_once = desk.draft("m3", march, dues().filter(|due| due.resident != "c"));
    let at = steps.at();
    steps.payouts.begin_draft("m3", march, "wang");
    for due in dues() {
        assert!(steps.payouts.batch("m3").is_none(), "nobody sees a part of it");
        assert!(steps.payouts.draft_on(&mut [due.clone(), due].into_iter()));
    }
    steps.payouts.leave_draft("c");
    let done = steps.payouts.end_draft(at, &mut steps.changes).unwrap();
    assert_eq!(done, Done::Batch(Box::new(at_once.unwrap())));
    assert_eq!(steps.payouts, desk.payouts);
    steps.payouts.begin_draft("m3x", march, "wang");
    steps.payouts.draft_on(&mut [due("a", march, 5_000)].into_iter());
    let refused = steps.payouts.end_draft(at, &mut steps.changes);
    assert!(said(refused).contains("nothing is due in 2027-03"));
}
