use crate::district::{DAY_US, District, NOON_US};
use crate::sample;
use entitlements::Matched;
use schema::table::Cell;

fn text(text: &str) -> Cell {
    Cell::text(text)
}

/// The day after 1970-01-01 on which the district is looked at, and some days later.
fn day(later: i64) -> Cell {
    Cell::Date((NOON_US / DAY_US + later) as i32)
}

#[test]
fn a_birthday_changes_what_somebody_is_given_without_any_row() {
    let mut district = District::new();
    let here = |key: &str, born: &str| {
        [
            ("resident_key", text(key)),
            ("birth_ym", text(born)),
            ("hukou_code12", text("990101001002")),
        ]
    };
    district.learn("region", &[("code12", text("990101000000"))]);
    district.learn("resident", &here("r1", "1946-08"));
    district.learn("resident", &here("r2", "1990-08"));
    district.put_into_force(&sample::old_age());
    assert!(district.settle().is_empty());
    // 31 July, one second before midnight.
    district.now_us = NOON_US + 46 * DAY_US + 12 * 3_600_000_000 - 1_000_000;
    assert!(district.settle().is_empty());
    district.now_us += 1_000_000;
    assert_eq!(district.settle(), ["r1 old_age None Full"]);
    assert!(district.settle().is_empty());
    assert_eq!(district.entitlements, district.restored());
}

#[test]
fn a_version_governs_from_its_month_and_not_before_it_was_known() {
    let mut district = District::new();
    district.learn("household", &[("household_id", text("h1")), ("assist_class", text("dibao"))]);
    district.learn("resident", &[("resident_key", text("r1")), ("household_id", text("h1"))]);
    let hardship = sample::hardship();
    let (head, version) = hardship.split_once("[[version]]").unwrap();
    let (version, cases) = version.split_once("[[case]]").unwrap();
    // From July on those of 低保 are given it, too; the office will know it on 20 July.
    let later = version
        .replace(
            "from = 2020-01-01\nknown_from = 2020-01-01",
            "from = 2026-07-01\nknown_from = 2026-07-20",
        )
        .replace("救助类别 == 特困", "救助类别 != 无");
    let more = "[[case]]\non = \"2026-07\"\ngiven = { \"救助类别\" = \"低保\" }\ngives = \"1740元\"\n\
                [[case]]\non = \"2026-07\"\ngiven = { \"救助类别\" = \"无\" }\ngives = \"0元\"\n";
    let text = format!("{head}[[version]]{version}[[version]]{later}[[case]]{cases}{more}");
    district.put_into_force(&text);
    assert!(district.settle().is_empty());
    for (days, want) in [(16, 0), (34, 0), (35, 1), (36, 0)] {
        district.now_us = NOON_US + days * DAY_US;
        assert_eq!(district.settle().len(), want, "{days} days later");
        assert_eq!(district.entitlements, district.restored());
    }
}

#[test]
fn an_assessment_counts_to_the_end_of_its_last_month() {
    let mut district = District::new();
    let assessed = |id: &str, made: i64, ends: Cell, level: Cell| {
        [
            ("assess_id", text(id)),
            ("resident_key", text("r1")),
            ("date", day(made)),
            ("valid_to", ends),
            ("level1_5", level),
        ]
    };
    district.learn("household", &[("household_id", text("h1")), ("assist_class", text("dibao"))]);
    district.learn("resident", &[("resident_key", text("r1")), ("household_id", text("h1"))]);
    district.put_into_force(&sample::care());
    assert!(district.settle().is_empty(), "who lacks a paper is no news");
    assert_eq!(district.entitlements.matched("care", "r1"), Matched::Partial);
    district.learn("assessment", &assessed("a1", -100, day(20), Cell::Int(4)));
    assert_eq!(district.settle(), ["r1 care Partial Full"]);
    // A newer one that finds no level says nothing, and one of August nothing yet.
    district.learn("assessment", &assessed("a2", -3, Cell::Null, Cell::Null));
    district.learn("assessment", &assessed("a3", 60, Cell::Null, Cell::Int(1)));
    assert!(district.settle().is_empty());
    for (days, want) in [(20, None), (46, None), (47, Some("r1 care Full None"))] {
        district.now_us = NOON_US + days * DAY_US;
        assert_eq!(district.settle(), Vec::from_iter(want), "{days} days later");
        assert_eq!(district.entitlements, district.restored());
    }
}

#[test]
fn who_has_died_or_moved_away_is_entitled_to_nothing() {
    let mut district = District::new();
    district.learn("household", &[("household_id", text("h1")), ("assist_class", text("tekun"))]);
    let member = |key: &str, more: (&'static str, Cell)| {
        [("resident_key", text(key)), ("household_id", text("h1")), more]
    };
    for key in ["r1", "r2", "r3"] {
        district.learn("resident", &member(key, ("status", text("living"))));
    }
    district.put_into_force(&sample::hardship());
    assert_eq!(district.settle().len(), 3);
    district.learn("resident", &member("r1", ("status", text("moved"))));
    district.learn("resident", &member("r2", ("death_date", day(5))));
    assert_eq!(district.settle(), ["r1 hardship Full None"]);
    district.now_us += 5 * DAY_US;
    assert_eq!(district.settle(), ["r2 hardship Full None"]);
    assert_eq!(district.entitlements, district.restored());
}
