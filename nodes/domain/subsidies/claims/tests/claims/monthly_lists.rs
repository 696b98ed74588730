//! The monthly lists, by which logs from before level 12 are replayed.

use crate::district::{District, OLD_AGE, month, said};
use crate::highest::{both, grant_care};
use claims::{Assessor, Books, ClaimStep, Claims, DrawnUp};
use policies::Date;

fn with_lists(mut district: District) -> District {
    district.claims = Claims::default();
    district.book.has_monthly_lists = true;
    district
}

/// The same district, as a node has it that opened a snapshot.
fn restored(district: &District) -> District {
    fn again<T: serde::Serialize + serde::de::DeserializeOwned>(stored: &T) -> T {
        postcard::from_bytes(&postcard::to_vec(stored).unwrap()).unwrap()
    }
    let mut claims = again(&district.claims);
    claims.lists = again(&district.claims.lists);
    District { claims, ..district.fork() }
}

fn draw_through(district: &mut District, last: &str) {
    while district.claims.drawn() < Some(month(last)) {
        draw(district, usize::MAX, (usize::MAX, |_: &mut District| {})).unwrap();
    }
}

/// A list, as `old_age 2026-03 Arrears(2) 10000`.
fn due(district: &District, list: &str) -> Vec<String> {
    let due = district.claims.due(month(list), &district.book);
    due.map(|due| format!("{} {} {:?} {}", due.policy, due.month, due.part, due.fen)).collect()
}

#[test]
fn a_list_stays_what_it_was_and_a_later_one_makes_up_for_it() {
    let mut district = with_lists(District::with("1936-08-31", OLD_AGE));
    district.granted("2026-05-10");
    draw_through(&mut district, "2026-06");
    let end = [
        ClaimStep::Stop(said("wang", "查无此人"), month("2026-07")),
        ClaimStep::Died("c1".to_owned(), Date::parse("2026-06-10").unwrap()),
    ];
    let undo = [ClaimStep::Annul(said("liu", "停发有误")), ClaimStep::Lives("c1".to_owned())];
    for (end, undo) in end.iter().zip(&undo) {
        let mut district = district.fork();
        district.step(end).unwrap();
        draw_through(&mut district, "2026-08");
        district.step(undo).unwrap();
        draw_through(&mut district, "2026-09");
        assert_eq!(due(&district, "2026-08"), [""; 0]);
        let months = [
            "old_age 2026-07 Arrears(2) 10000",
            "old_age 2026-08 Arrears(1) 20000",
            "old_age 2026-09 Regular 20000",
        ];
        assert_eq!(due(&district, "2026-09"), months);
    }
}

#[test]
fn a_list_takes_off_what_the_lower_benefit_has_paid() {
    let mut district = with_lists(both());
    district.granted("2026-05-10");
    draw_through(&mut district, "2026-05");
    grant_care(&mut district, "2026-06-02");
    draw_through(&mut district, "2026-06");
    let lines = [
        "care 2026-03 Correction(3) 5000",
        "care 2026-04 Correction(2) 5000",
        "care 2026-05 Correction(1) 5000",
        "care 2026-06 Regular 15000",
    ];
    assert_eq!(due(&district, "2026-06"), lines);
}

/// Draws up the next list, so many grants at a time; `between` comes after so many steps.
fn draw(
    district: &mut District,
    grants: usize,
    (steps, between): (usize, impl Fn(&mut District)),
) -> Option<DrawnUp> {
    let next = district.claims.drawn().unwrap().plus(1);
    district.on(&format!("{next}-15"));
    district.claims.begin_list(district.at, next, &district.book).unwrap();
    let mut drawn = None;
    for step in 0..100 {
        if step == steps {
            between(district);
        }
        if drawn.is_some() {
            break;
        }
        let mut books = Books { ledger: &mut district.ledger, changes: &mut district.changes };
        let (at, mut left) = (district.at, grants);
        let to = (&district.book as &dyn Assessor, &mut books);
        drawn = district.claims.draw_on(at, &mut left, to, &mut Vec::new());
    }
    drawn
}

#[test]
fn it_does_not_matter_in_how_many_steps_a_list_is_drawn_up() {
    let mut begun = with_lists(both());
    begun.granted("2026-05-10");
    grant_care(&mut begun, "2026-05-11");
    draw_through(&mut begun, "2026-07");
    // While the list is drawn up somebody sets another amount, which is for the next one.
    let change = |district: &mut District| {
        // Another node goes on with what a snapshot has.
        *district = restored(district);
        let step = ClaimStep::Change(said("wang", "困难"), month("2026-08"), 30_000);
        district.step(&step).unwrap();
    };
    let mut at_once = restored(&begun);
    let all = draw(&mut at_once, usize::MAX, (1, change)).unwrap();
    assert_eq!((all.month, all.raised), (month("2026-08"), 1));
    for (grants, after) in [(1, 0), (1, 1), (1, 2), (2, 0), (2, 1), (usize::MAX, 0)] {
        let mut steps = restored(&begun);
        assert_eq!(draw(&mut steps, grants, (after, change)), Some(all), "{grants} {after}");
        assert!(steps.claims == at_once.claims, "{grants} {after}");
        assert_eq!(due(&steps, "2026-08"), ["old_age 2026-08 Regular 20000"]);
    }
    let refused = at_once.claims.begin_list(at_once.at, month("2026-08"), &at_once.book);
    assert!(refused.unwrap_err().to_string().contains("2026-09 comes next"));
}
