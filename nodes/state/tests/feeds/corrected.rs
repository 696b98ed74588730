//! Rows that correct others, and rows that say something of some columns only.

use super::{BEGIN_US, DAY_US, Replica, cells, living, resident, rows, spec};
use registers::{Fed, FeedRow, ToldRow};
use schema::civil;
use schema::table::Cell;
use state::{Command, Reply};

#[test]
fn a_correction_of_the_same_time_counts_and_a_second_run_changes_nothing() {
    let mut replica = Replica::new(&[spec("civil", "民政", "resident", &["living"])]);
    let applied = Reply::Fed(Fed { applied: 1, ..Fed::default() });
    let repeated = Reply::Fed(Fed { duplicates: 1, ..Fed::default() });
    // Files that are dated by the day, without numbers.
    let told = |living: &str| rows("civil", vec![resident(0, BEGIN_US, living)]);
    assert_eq!(replica.apply(BEGIN_US, &told("wrong")), applied);
    assert_eq!(replica.apply(BEGIN_US, &told("right")), applied);
    assert_eq!(replica.apply(BEGIN_US, &told("right")), repeated);
    assert_eq!(living(&replica).0, Cell::text("right"));
    // A number that comes again with a newer row is no repeat, and its change is in the provenance.
    let numbered = |time_us, living: &str| rows("civil", vec![resident(1, time_us, living)]);
    assert_eq!(replica.apply(BEGIN_US, &numbered(BEGIN_US + 1, "alone")), applied);
    assert_eq!(replica.apply(BEGIN_US, &numbered(BEGIN_US + 2, "couple")), applied);
    assert_eq!(replica.apply(BEGIN_US, &numbered(BEGIN_US + 1, "alone")), repeated);
    assert_eq!(living(&replica).0, Cell::text("couple"));
    assert_eq!(replica.provenance, 4);
}

/// A day's file without numbers that corrects itself further down.
#[test]
fn a_second_run_to_the_end_of_a_file_leaves_what_the_first_did() {
    let mut replica = Replica::new(&[spec("civil", "民政", "resident", &["living"])]);
    let file = ["wrong", "right"].map(|living| rows("civil", vec![resident(0, BEGIN_US, living)]));
    for run in 0..2 {
        for part in &file {
            replica.apply(BEGIN_US, part);
        }
        assert_eq!(living(&replica).0, Cell::text("right"), "run {run}");
    }
}

#[test]
fn a_column_that_a_row_does_not_name_stays_as_it_was() {
    let mut replica = Replica::new(&[spec("police", "公安", "grid", &[])]);
    let table = civil::table("grid").unwrap();
    let place = |name: &str| table.position(name).unwrap();
    let mut tell = |time_us: i64, named: &[(&str, Cell)]| {
        let said = named.iter().map(|(name, _)| 1_u64 << place(name)).sum();
        let named: Vec<_> = named.iter().cloned().chain([("grid_id", Cell::text("g1"))]).collect();
        let row = FeedRow { seq: 0, time_us, row: cells("grid", &named) };
        let rows = vec![ToldRow { row, said, gone: false }];
        let feed = "police".to_owned();
        let command = Command::TellRows { feed, rows, rejected: 0, letters: Vec::new() };
        replica.apply(BEGIN_US, &command);
        let row = replica.state.rows().get("grid", b"g1").unwrap();
        ["community", "households"].map(|name| row[place(name)].clone())
    };
    let (community, households) = (Cell::text("c"), Cell::Int(100));
    let whole = [("community", community.clone()), ("households", households.clone())];
    assert_eq!(tell(BEGIN_US, &whole), [community.clone(), households]);
    let counted = tell(BEGIN_US + DAY_US, &[("households", Cell::Int(101))]);
    assert_eq!(counted, [community, Cell::Int(101)]);
    let emptied = tell(BEGIN_US + DAY_US, &[("community", Cell::Null)]);
    assert_eq!(emptied, [Cell::Null, Cell::Int(101)]);
}
