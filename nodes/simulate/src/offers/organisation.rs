//! The register of organisations: social ones, care institutions, canteens, cemeteries, funeral
//! firms.

use std::ops::Range;

use schema::table::Cell;

use super::vitality::Course;
use super::{Stream, words};
use crate::cells::{Row, from, int, real, text};
use crate::dice::{Dice, Realm};
use crate::district::District;
use crate::outlines::warp;
use crate::places::{centre, community_spot};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Social,
    Institution,
    Canteen,
    Cemetery,
    Funeral,
}

/// A kind, its code, and how many a district of 416,000 old people has (Xiaoshan, Hangzhou).
const KINDS: [(Kind, &str, u64); 5] = [
    (Kind::Social, "social", 1_700),
    (Kind::Institution, "institution", 437),
    (Kind::Canteen, "canteen", 74),
    (Kind::Cemetery, "cemetery", 76),
    (Kind::Funeral, "funeral", 12),
];
const FULL_SIZE: u64 = 416_000;

/// How many of each kind; at least one.
fn counts(district: &District) -> [u32; 5] {
    KINDS.map(|kind| ((kind.2 * u64::from(district.plan.people) / FULL_SIZE) as u32).max(1))
}

pub(crate) fn count(district: &District) -> u32 {
    counts(district).iter().sum()
}

/// The kind of an organisation, and its place among that kind.
pub(super) fn kind_of(district: &District, index: u32) -> (Kind, u32) {
    let mut left = index;
    for ((kind, _, _), count) in KINDS.iter().zip(counts(district)) {
        if left < count {
            return (*kind, left);
        }
        left -= count;
    }
    (Kind::Funeral, left)
}

pub(super) fn id(index: u32) -> String {
    format!("o{:05}", index + 1)
}

/// All organisations of a kind.
pub(super) fn of_kind(district: &District, kind: Kind) -> Range<u32> {
    let counts = counts(district);
    let first = counts[..kind as usize].iter().sum();
    first..first + counts[kind as usize]
}

/// Those of a kind in the street of a household; the nearest one when the street has none.
pub(super) fn near(district: &District, kind: Kind, household: u32) -> Range<u32> {
    let ground = &district.ground;
    let community = ground.community_of_grid(ground.grid_of(household));
    let street = ground.street_of_community(community);
    let all = of_kind(district, kind);
    let count = all.len() as u32;
    // The first place that `street_of` gives to a street.
    let first = |street: u32| all.start + (street * count).div_ceil(ground.streets);
    let own = first(street)..first(street + 1);
    if own.is_empty() {
        let nearest = own.start.min(all.end - 1);
        return nearest..nearest + 1;
    }
    own
}

/// Organisations of a kind lie evenly over the streets.
fn street_of(district: &District, kind: Kind, place: u32) -> u32 {
    place * district.ground.streets / of_kind(district, kind).len() as u32
}

pub(crate) fn organisation(district: &District, index: u32, rows: &mut Vec<Row>) {
    let plan = &district.plan;
    let (kind, place) = kind_of(district, index);
    let mut dice = Stream::Organisation.dice(plan, index);
    let capacity = match kind {
        Kind::Institution => int(dice.whole(30, 320)),
        Kind::Canteen => int(dice.whole(40, 260)),
        _ => Cell::Null,
    };
    let grade = dice.pick(&["1A", "2A", "3A", "4A", "5A", "none"], "none");
    let (founded, status) = if kind == Kind::Social {
        let course = Course::new(plan, index);
        (course.founded, course.status())
    } else {
        (plan.today() - dice.whole(200, 11_000) as i32, "active")
    };
    let row = vec![
        text(id(index)),
        text(KINDS[kind as usize].1),
        text(words::name(kind, place)),
        text(district.ground.street_code(street_of(district, kind, place))),
        Cell::Date(founded),
        text(grade),
        capacity,
        text(status),
    ];
    rows.push(from(row, "civil_affairs", plan));
}

/// Care institutions and canteens stand near the middle of a community of their street.
pub(crate) fn place(district: &District, index: u32, rows: &mut Vec<Row>) {
    let (kind, place) = kind_of(district, index);
    if !matches!(kind, Kind::Institution | Kind::Canteen) {
        return;
    }
    let (ground, street) = (&district.ground, street_of(district, kind, place));
    let communities: Vec<u32> =
        (0..ground.communities).filter(|it| ground.street_of_community(*it) == street).collect();
    let mut dice = Dice::new(district.plan.seed, Realm::Ground, u64::from(index), 5);
    let (lon, lat) = community_spot(district, dice.pick(&communities, 0));
    let (lon, lat) = warp(district, (lon + 0.002 * dice.normal(), lat + 0.002 * dice.normal()));
    let row = vec![text(id(index)), Cell::Null, real(lon, 6), real(lat, 6)];
    rows.push(from(row, "civil_affairs", &district.plan));
}

pub(crate) fn cemetery(district: &District, index: u32, rows: &mut Vec<Row>) {
    if kind_of(district, index).0 != Kind::Cemetery {
        return;
    }
    let plan = &district.plan;
    let mut dice = Stream::Cemetery.dice(plan, index);
    let total = dice.whole(600, 9_000);
    let left = (total as f64 * dice.between(0.02, 0.6)) as i64;
    let (lon, lat) = centre(district);
    let row = vec![
        text(id(index)),
        real(lon + 0.08 * dice.normal(), 6),
        real(lat + 0.06 * dice.normal(), 6),
        int(total),
        int(left),
        int(left * 2),
        int((total as f64 * dice.between(0.01, 0.05)) as i64),
        real(total as f64 * dice.between(2.5, 4.5), 0),
    ];
    rows.push(from(row, "civil_affairs", plan));
}
