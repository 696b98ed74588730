//! Tables in which an entity has several rows: which column names the owner of a row, and which its time.

use crate::calendar::{DAY_US, Day};
use crate::table::Table;
use crate::{CellRef, EntityKind, civil};

/// How many rows of a table are read for one entity: the newest.
pub const ROWS_READ_MAX: usize = 64;

/// The entities that have rows in a table, each with the column that holds its key.
type Owners = &'static [(EntityKind, &'static str)];

/// Each table with the column that says when a row happened, and its owners. A key of several columns begins
/// with these: the entity's, then the time.
pub const CHRONICLES: [(&str, &str, Owners); 7] = [
    ("assessment", "date", &[(EntityKind::Resident, "resident_key")]),
    (
        "service_record",
        "ts",
        &[(EntityKind::Resident, "resident_key"), (EntityKind::Organisation, "org_id")],
    ),
    (
        "meal",
        "ts",
        &[(EntityKind::Resident, "resident_key"), (EntityKind::Organisation, "canteen_id")],
    ),
    ("visit", "done_ts", &[(EntityKind::Resident, "resident_key")]),
    ("org_month", "ym", &[(EntityKind::Organisation, "org_id")]),
    (
        "alert",
        "raised_ts",
        &[(EntityKind::Resident, "resident_key"), (EntityKind::Dwelling, "dwelling_id")],
    ),
    ("monitoring_pause", "ts", &[(EntityKind::Dwelling, "dwelling_id")]),
];

/// Where it stands in a table whose a row is, and when it happened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Chronicle {
    /// The table's place in [`civil::TABLES`].
    pub table: usize,
    /// The column with the entity's key.
    pub owner: usize,
    pub time: usize,
}

impl Chronicle {
    /// Those of a table, one for each kind of entity that has several rows there.
    pub fn all_of(table: &Table) -> Vec<(EntityKind, Self)> {
        let place = civil::position(table.name);
        let known = CHRONICLES.iter().find(|(name, ..)| *name == table.name);
        let (Some(place), Some((_, time, owners))) = (place, known) else { return Vec::new() };
        let of = |(entity, owner): &(EntityKind, &str)| {
            let (owner, time) = (table.position(owner)?, table.position(time)?);
            Some((*entity, Self { table: place, owner, time }))
        };
        owners.iter().filter_map(of).collect()
    }

    /// When a row happened, by the cell that says so: a date at its first moment, a month `YYYY-MM` on its
    /// first day, in UTC. What has no time, or one before 1970, is in no window.
    #[inline]
    pub fn time_us(cell: CellRef<'_>) -> Option<i64> {
        let at_us = match cell {
            CellRef::Time(at_us) => at_us,
            CellRef::Date(days) => i64::from(days).saturating_mul(DAY_US),
            CellRef::Text(month) if month.len() == "YYYY-MM".len() => {
                Day::of_text(month)?.days().saturating_mul(DAY_US)
            }
            _ => return None,
        };
        (at_us > 0).then_some(at_us)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_chronicle_has_its_columns() {
        for (name, time, owners) in CHRONICLES {
            let table = civil::table(name).unwrap();
            let found = Chronicle::all_of(table);
            assert_eq!(found.len(), owners.len(), "{name}");
            for ((entity, chronicle), (of, owner)) in found.into_iter().zip(owners) {
                assert_eq!((entity, table.columns[chronicle.owner].name), (*of, *owner));
                assert_eq!(table.columns[chronicle.time].name, time);
                // Of one moment the rows are told apart by the first text of their key.
                assert!(table.key == 1 || (chronicle.owner, chronicle.time) == (0, 1), "{name}");
            }
        }
        assert!(Chronicle::all_of(civil::table("resident").unwrap()).is_empty());
    }

    #[test]
    fn a_cell_says_when_a_row_happened() {
        let day = |days: i64| Some(days * DAY_US);
        assert_eq!(Chronicle::time_us(CellRef::Time(5)), Some(5));
        assert_eq!(Chronicle::time_us(CellRef::Date(20_788)), day(20_788));
        assert_eq!(Chronicle::time_us(CellRef::Text("2026-12")), day(20_788));
        for none in ["2026-13", "2026-12-01", "1969-12", ""] {
            assert_eq!(Chronicle::time_us(CellRef::Text(none)), None, "{none}");
        }
        assert_eq!(Chronicle::time_us(CellRef::Time(0)), None);
        assert_eq!(Chronicle::time_us(CellRef::Null), None);
    }
}
