//! A feed that repeats its own last value does not undo what staff have recorded since.

use super::{FeedSpec, Standing, Write, bit};
use crate::imports::CORRECTION;
use schema::civil::{WEARER, WEARING};
use schema::table::Table;

impl FeedSpec {
    /// Whether it is the feed of corrections, or of a file that only names wearers.
    pub fn is_of_staff(&self) -> bool {
        let has = |column: &str| self.columns.iter().any(|it| it == column);
        self.department == CORRECTION || (has(WEARER) && !has("kind"))
    }
}

/// The columns that a write must leave alone. `staff` are the numbers of the feeds of staff.
pub(super) fn corrected_columns(
    table: &Table,
    standing: &Standing,
    write: &Write<'_>,
    staff: &[usize],
) -> u64 {
    let by_staff = standing.stamps.iter().filter(|it| staff.contains(&it.version.feed_number()));
    let by_staff =
        by_staff.filter(|it| !it.version.takes_back()).fold(0, |all, it| all | it.columns);
    let by_self =
        standing.stamps.iter().filter(|it| it.version.feed_number() == write.version.feed_number());
    let own = |at: usize| {
        let mut beaten = standing.beaten.iter().filter(|it| usize::from(it.column) == at);
        match beaten.find(|it| it.version.feed_number() == write.version.feed_number()) {
            Some(it) => Some(&it.cell).filter(|_| !it.version.takes_back()),
            None => {
                standing.row.get(at).filter(|_| by_self.clone().any(|it| it.columns & bit(at) != 0))
            }
        }
    };
    let repeated = write.cells.iter().enumerate().filter(|(at, cell)| own(*at) == Some(*cell));
    let repeated = repeated.fold(0, |all, (at, _)| all | bit(at));
    // A device's home and wearer belong together: if one of them is new, all count.
    let placement = WEARING.iter().chain(&["dwelling_id"]).filter(|_| table.name == "device");
    let placement = placement.filter_map(|it| table.position(it)).fold(0, |all, at| all | bit(at));
    let is_placed_anew = placement & write.columns & !repeated != 0;
    by_staff & repeated & !(if is_placed_anew { placement } else { 0 })
}
