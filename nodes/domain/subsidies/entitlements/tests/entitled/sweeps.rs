//! A new text, or the first day of a month, concerns everybody: it is worked off over several entries, and nobody
//! sees any of it before it is whole.

use crate::district::{DAY_US, District, row};
use crate::sample;
use entitlements::Matched;
use schema::Refusal;
use schema::table::Cell;

const PEOPLE: usize = 50;

/// Every second person is 80 in August 2026, the others are long since.
fn old_people() -> District {
    let mut district = District::new();
    district.learn("region", &[("code12", Cell::text("990101000000"))]);
    let people: Vec<_> = (0..PEOPLE)
        .map(|at| {
            let born = if at % 2 == 0 { "1946-08" } else { "1940-01" };
            row(
                "resident",
                &[
                    ("resident_key", Cell::text(format!("r{at:02}"))),
                    ("birth_ym", Cell::text(born)),
                    ("hukou_code12", Cell::text("990101001002")),
                ],
            )
        })
        .collect();
    district.write("resident", &people);
    district
}

fn full(district: &District) -> u64 {
    district.entitlements.counts().get("old_age").map_or(0, |counts| counts.0)
}

/// Settles entry after entry; how many there were, and what was told in the last one.
fn worked_off(
    district: &mut District,
    mut each: impl FnMut(&mut District),
) -> (usize, Vec<String>) {
    for entry in 1..=PEOPLE + 1 {
        let said = district.settle();
        if !district.entitlements.is_matching() {
            return (entry, said);
        }
        assert!(said.is_empty(), "{said:?}");
        each(district);
    }
    panic!("it does not end");
}

#[test]
fn a_new_text_is_seen_once_everybody_is_matched() {
    let mut district = old_people();
    district.settle();
    district.people = Some(7);
    district.put_into_force(&sample::old_age());
    let (entries, said) = worked_off(&mut district, |district| {
        assert_eq!(
            (full(district), district.entitlements.matched("old_age", "r01")),
            (0, Matched::None)
        );
        let rows = &district.registers.rows;
        let asked = district.entitlements.who(("old_age", Matched::Full), "", 9, rows);
        assert!(matches!(asked, Err(Refusal::Precondition(_))), "{asked:?}");
    });
    assert_eq!((entries, said.len(), full(&district)), (8, PEOPLE / 2, PEOPLE as u64 / 2));
    assert_eq!(said[0], "r01 old_age None Full");
}

#[test]
fn a_birthday_of_many_is_seen_at_once_and_a_change_in_between_counts() {
    let mut district = old_people();
    district.put_into_force(&sample::old_age());
    district.settle();
    district.people = Some(3);
    // 1 August.
    district.now_us += 47 * DAY_US;
    let mut entry = 0;
    let (entries, said) = worked_off(&mut district, |district| {
        entry += 1;
        assert_eq!(full(district), if entry > 2 { 23 } else { 25 }, "as in July");
        let moves =
            |key: &str| [("resident_key", Cell::text(key)), ("birth_ym", Cell::text("1940-01"))];
        if entry == 2 {
            // One who was matched anew already, one who was not, and one who turns 80 move away.
            for key in ["r01", "r47", "r02"] {
                let mut moved = moves(key).to_vec();
                moved.push(("status", Cell::text("moved")));
                district.learn("resident", &moved);
            }
            assert_eq!(district.settle(), ["r01 old_age Full None", "r47 old_age Full None"]);
            // Whoever opens a snapshot now goes on from there.
            let restored = district.restored();
            assert_eq!(restored, district.entitlements);
            district.entitlements = restored;
        }
    });
    assert!(entries > 5, "{entries}");
    assert_eq!((said.len(), full(&district)), (PEOPLE / 2 - 1, PEOPLE as u64 - 3));
    assert!(said.iter().all(|said| said.ends_with("old_age None Full")), "{said:?}");
    assert_eq!(district.entitlements, district.restored());
}

#[test]
fn a_newer_text_takes_the_place_of_one_that_is_being_matched() {
    let mut district = old_people();
    district.people = Some(7);
    let first = district.put_into_force(&sample::old_age());
    district.settle();
    assert!(district.entitlements.is_matching());
    let which = ("old_age", first.digest.as_str());
    let at = district.at();
    let District { entitlements, changes, .. } = &mut district;
    entitlements.withdraw(at, which, ("li", "a mistake"), changes).unwrap();
    let (_, said) = worked_off(&mut district, |_| {});
    assert!(said.is_empty(), "nobody ever matched it");
    assert_eq!(full(&district), 0);
}
