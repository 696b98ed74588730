//! Pairs each row of the list with the readings that it can see, without a pair for every reading of a long history.
//!
//! The n readings of one entity and topic are summed into about 2 sqrt(n) tiles of equal duration. A row takes a tile as a
//! whole unless its own time, the start of a window or its known-at time falls within it. Only those tiles are read
//! reading by reading.

use std::fmt::Write as _;

use features::Window;
use schema::calendar::DAY_US;

use super::windows::Packed;

/// Fewer readings cost less one by one than as tiles.
const SPARSE_MAX: usize = 128;

/// Adds the tiles of a query for `entity`, `topic`, `log_index`, `got_us`, `us` and `micros`.
pub(super) fn write(sql: &mut String, readings: &str) {
    // Writing into a string cannot fail.
    let _ = write!(
        sql,
        include_str!("tiles.sql"),
        readings = readings,
        day_us = DAY_US,
        sparse_max = SPARSE_MAX,
        packed = Packed::of_columns(),
    );
}

/// Rows of the list, each with the tiles and readings that had happened by its time and were received when it was known.
pub(super) struct Pairs<'a> {
    pub(super) name: &'a str,
    /// A table of `ask`, `entity`, `at_us`, `known_us`, and `start_WINDOW` for each of `windows`.
    pub(super) asks: &'a str,
    /// The columns in which a reading must equal a row of `asks`.
    pub(super) keys: &'a str,
    pub(super) windows: &'a [Window],
    /// Earlier readings are left out. It is the start of a window, or 0.
    pub(super) since: &'a str,
}

impl Pairs<'_> {
    pub(super) fn write(&self, sql: &mut String) {
        let (mut starts, mut uncut) = (String::new(), String::new());
        for window in self.windows {
            let _ = write!(starts, ", start_{window}");
            let _ = write!(uncut, " AND (start_{window} <= us OR start_{window} > last_us)");
        }
        let _ = write!(
            sql,
            include_str!("pairs.sql"),
            name = self.name,
            asks = self.asks,
            keys = self.keys,
            since = self.since,
            packed = Packed::of_columns(),
            starts = starts,
            uncut = uncut,
        );
    }
}
