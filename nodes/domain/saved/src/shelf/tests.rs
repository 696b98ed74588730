use super::*;
use schema::Change;
use schema::calendar::DAY_US;

/// 08:00 in the district.
const NOW_US: i64 = 20_812 * DAY_US;

fn by(name: &str) -> By {
    By { name: name.to_owned(), keeps_all: name == "owner" }
}

fn at(time_us: i64) -> At {
    At { time_us, ..At::default() }
}

fn push(name: &str, text: &str, is_shared: bool) -> SavedStep {
    let push = Push { kind: Kind::View, text: text.to_owned(), is_shared, schedule: None };
    SavedStep::Push { name: name.to_owned(), push }
}

fn said(shelf: &mut Shelf, step: SavedStep, who: &str) -> String {
    let done = shelf.step(at(NOW_US), step, &by(who), &mut Changes::default());
    done.err().map_or_default(|why| why.to_string())
}

#[test]
fn what_is_kept_is_its_owners() {
    let mut shelf = Shelf::default();
    let drop = || SavedStep::Drop { name: "own.a".to_owned() };
    let rename = |to: &str| SavedStep::Rename { name: "own.a".to_owned(), to: to.to_owned() };
    assert_eq!(said(&mut shelf, push("own.a", "SELECT 1", false), "li"), "");
    assert!(shelf.find("own.a", &by("wang")).is_none() && shelf.seen_by(&by("wang")).count() == 0);
    for step in [push("own.a", "SELECT 2", true), drop(), rename("own.b")] {
        assert_eq!(said(&mut shelf, step, "wang"), "own.a is li's: take another name");
    }
    for _ in 0..2 {
        assert_eq!(said(&mut shelf, push("own.a", "SELECT 2", true), "li"), "");
    }
    assert_eq!(shelf.find("own.a", &by("wang")).unwrap().version, 2, "a repeat is no version");
    assert_eq!(said(&mut shelf, push("own.独居", "SELECT 3", false), "wang"), "");
    assert_eq!(said(&mut shelf, rename("own.独居"), "li"), "own.独居 is there already");
    assert_eq!(said(&mut shelf, drop(), "owner"), "");
    assert_eq!(said(&mut shelf, drop(), "li"), "there is no view and no report own.a");
}

#[test]
fn names_stand_in_sql_as_they_are() {
    for name in
        ["a", "own.", ".a", "own.A", "own.1a", "own.a b", "own.a.b", "civil.a", "planning.a"]
    {
        assert!(check_name(name).is_err(), "{name}");
    }
    assert!(check_name(&format!("own.{}", "a".repeat(64))).is_err());
    assert_eq!(check_name("dbt_li.alone__dbt_tmp"), Ok(()));
}

#[test]
fn an_edition_is_due_once() {
    let (mut shelf, mut changes) = (Shelf::default(), Changes::default());
    let schedule = Some("daily 09:00".parse().unwrap());
    let push = Push { kind: Kind::Report, text: String::new(), is_shared: true, schedule };
    said(&mut shelf, SavedStep::Push { name: "own.r".to_owned(), push }, "li");
    let first_us = NOW_US + DAY_US / 24;
    assert_eq!(shelf.next_timer_us(), Some(first_us));
    let later_us = first_us + 3 * DAY_US;
    for time_us in [first_us - 1, first_us, first_us, first_us + 1, later_us + 5, later_us + 6] {
        shelf.fire_timers(at(time_us), &mut changes);
    }
    let [Change::Append { rows, .. }] = &changes.take()[..] else { panic!("not one table") };
    let moments: Vec<Cell> = rows.decoded().map(|row| row[1].clone()).collect();
    assert_eq!(moments, [Cell::Time(first_us), Cell::Time(later_us)]);
    assert_eq!(shelf.next_timer_us(), Some(later_us + DAY_US));
}
