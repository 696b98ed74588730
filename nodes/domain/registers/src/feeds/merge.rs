//! What every feed says of a row, and whose word stands.
//!
//! Of each column the last word of every feed is kept. The newest that was not taken back stands in the
//! row; the others lie behind its stamps, so that one comes forward when the department before it takes
//! its word back. So the rows depend on what was sent and not on the order it came in.
//! What was loaded past the feeds is nobody's word: it lies in the row until a feed says what the column
//! holds, also where a feed has taken back.
//!
//! In a column that staff have corrected, a feed's earlier values are kept too, and `corrections.rs` says which shows.

use super::Corrections;
use super::spec::bit;
use super::version::{Stamp, Version, Write};
use schema::table::{Cell, RowError};
use serde::{Deserialize, Serialize};
use std::cmp::Ordering;

/// Values of one feed in a corrected column.
const VALUES_PER_FEED_MAX: usize = 8;

/// What became of a write.
#[derive(Clone, Debug, PartialEq)]
pub enum Merged {
    /// The row as it is now, and which columns moved.
    Written { row: Vec<Cell>, columns: u64 },
    /// What stands there is newer.
    Superseded,
    /// It stood there already.
    Same,
}

/// What a feed said last of a column; empty where it took that back.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Word {
    pub(super) column: u8,
    pub(super) version: Version,
    pub(super) cell: Cell,
}

/// A row with all that the feeds say of it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Standing {
    pub row: Vec<Cell>,
    /// Whose word the columns hold, the oldest version first.
    pub stamps: Vec<Stamp>,
    /// What stands behind that, by column and version. Only columns that several feeds own have any.
    pub(super) beaten: Vec<Word>,
}

/// What a write moved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Moved {
    /// Columns that hold another word now.
    pub columns: u64,
    /// The feed says something else than before, whether it stands in the row or not.
    pub is_new: bool,
    /// The feed had said just this.
    pub is_known: bool,
}

impl Standing {
    /// From a row and what is stored behind it.
    pub fn read(row: Vec<Cell>, behind: &[u8]) -> Result<Self, RowError> {
        if behind.is_empty() {
            return Ok(Self { row, ..Self::default() });
        }
        let damaged = |_| RowError::Damaged;
        let (stamps, rest) = postcard::take_from_bytes(behind).map_err(damaged)?;
        // Rows from before the words of others were kept end here.
        let beaten = if rest.is_empty() {
            Vec::new()
        } else {
            postcard::from_bytes(rest).map_err(damaged)?
        };
        Ok(Self { row, stamps, beaten })
    }

    /// What is stored behind the row.
    pub fn behind(&self) -> Result<Vec<u8>, RowError> {
        let damaged = |_| RowError::Damaged;
        let stamps = postcard::to_vec(&self.stamps).map_err(damaged)?;
        if self.beaten.is_empty() {
            return Ok(stamps);
        }
        postcard::serialize_with_flavor(&self.beaten, stamps).map_err(damaged)
    }

    /// Empties a column, whoever said what of it. The versions stay.
    pub(crate) fn blank(&mut self, at: usize) {
        let beaten = self.beaten.iter_mut().filter(|word| usize::from(word.column) == at);
        for cell in beaten.map(|word| &mut word.cell).chain(self.row.get_mut(at)) {
            *cell = Cell::Null;
        }
    }

    /// Empties the values of a column that equal this one, whichever feed gave them; false if there are none.
    pub(crate) fn blank_value(&mut self, at: usize, value: &Cell) -> bool {
        let beaten = self.beaten.iter_mut().filter(|word| usize::from(word.column) == at);
        let mut is_found = false;
        for cell in beaten.map(|word| &mut word.cell).chain(self.row.get_mut(at)) {
            if *cell == *value {
                (*cell, is_found) = (Cell::Null, true);
            }
        }
        is_found
    }

    /// The versions of a column's values, whether they show or not.
    pub(crate) fn versions(&self, at: usize) -> impl Iterator<Item = Version> {
        let shown = self.stamps.iter().filter(move |it| it.columns & bit(at) != 0);
        let beaten = self.beaten.iter().filter(move |it| usize::from(it.column) == at);
        let all = shown.map(|it| it.version).chain(beaten.map(|it| it.version));
        all.filter(|it| *it != Version::REPLACED)
    }

    /// Takes out what the feeds say of a column; gives the version that stood.
    fn take_words(&mut self, at: usize, words: &mut Vec<Word>) -> Option<Version> {
        words.clear();
        words.extend(self.beaten.extract_if(.., |word| usize::from(word.column) == at));
        let version = self.stamps.iter().find(|stamp| stamp.columns & bit(at) != 0)?.version;
        let stands = self.row.get_mut(at)?;
        // What stands where a feed took its word back was loaded.
        let cell =
            if version.takes_back() { Cell::Null } else { std::mem::replace(stands, Cell::Null) };
        words.push(Word { column: at as u8, version, cell });
        Some(version)
    }

    /// Puts the value that shows into the row; gives its version.
    pub(super) fn put_words(
        &mut self,
        at: usize,
        words: &mut Vec<Word>,
        corrections: Option<&Corrections>,
    ) -> Option<Version> {
        words.sort_unstable_by_key(|word| word.version);
        let newest = super::corrections::shown(words, corrections).map(|at| words.remove(at));
        self.beaten.append(words);
        for stamp in &mut self.stamps {
            stamp.columns &= !bit(at);
        }
        let Word { version, cell, .. } = newest?;
        if !version.takes_back() {
            *self.row.get_mut(at)? = cell;
        }
        match self.stamps.iter_mut().find(|stamp| stamp.version == version) {
            Some(stamp) => stamp.columns |= bit(at),
            None => self.stamps.push(Stamp { version, columns: bit(at) }),
        }
        Some(version)
    }

    /// One order, so that the bytes say the same on every way to the same row.
    pub(super) fn sort(&mut self) {
        self.stamps.retain(|stamp| stamp.columns != 0);
        self.stamps.sort_by_key(|stamp| stamp.version);
        self.beaten.sort_by_key(|word| (word.column, word.version));
    }
}

/// Puts what a feed, a correction or a bulk load writes among the words of all. Every interface writes through it.
pub fn merge(standing: &mut Standing, write: &Write<'_>) -> Result<Moved, RowError> {
    let overriding = write.corrections.map_or(0, |it| it.overriding_columns(standing, write));
    merge_columns(standing, write, overriding)
}

/// `overriding` are the columns whose values replace a correction even if they are repeats.
pub(super) fn merge_columns(
    standing: &mut Standing,
    write: &Write<'_>,
    overriding: u64,
) -> Result<Moved, RowError> {
    let feed = write.version.feed_number();
    let mut moved = Moved { columns: 0, is_new: false, is_known: true };
    let mut words = Vec::new();
    for (at, cell) in write.cells.iter().enumerate() {
        let is_said = write.columns & bit(at) != 0;
        let lets_go = write.version.takes_back() && write.has_released(feed, at);
        if !is_said && !lets_go {
            continue;
        }
        let before = standing.take_words(at, &mut words);
        let version =
            write.version.overriding(write.version.overrides() || overriding & bit(at) != 0);
        let is_new = if is_said {
            if write.corrections.is_some() && !version.takes_back() {
                keep_loaded(&mut words, at, standing.row.get(at).filter(|it| *it != cell));
            }
            // Whoever owns the column now says what it holds, however old that is.
            words.retain(|word| !write.has_released(word.version.feed_number(), at));
            let turn = speak(&Write { version, ..*write }, &mut words, (at, cell))?;
            moved.is_known &= turn == Ordering::Equal;
            turn == Ordering::Greater
        } else {
            // What the department said while the column was its own goes with the record. Nothing is
            // left of it, so that it is in nobody's way.
            let count = words.len();
            words
                .retain(|word| word.version.feed_number() != feed || word.version >= write.version);
            words.len() < count
        };
        let after = standing.put_words(at, &mut words, write.corrections);
        if after != before || (is_new && after == Some(version)) {
            moved.columns |= bit(at);
        }
        moved.is_new |= is_new;
    }
    standing.sort();
    Ok(moved)
}

/// Remembers the loaded value that a write is about to replace.
fn keep_loaded(words: &mut Vec<Word>, at: usize, loaded: Option<&Cell>) {
    if let Some(cell) = loaded.filter(|it| **it != Cell::Null) {
        words.retain(|it| it.version != Version::REPLACED);
        words.push(Word { column: at as u8, version: Version::REPLACED, cell: cell.clone() });
    }
}

/// Greater where the feed says something new of the column, equal where it said just this before.
fn speak(
    write: &Write<'_>,
    words: &mut Vec<Word>,
    (at, cell): (usize, &Cell),
) -> Result<Ordering, RowError> {
    let version = write.version;
    let is_own = |at: &usize| {
        let own = words[*at].version;
        own.feed_number() == version.feed_number() && own != Version::REPLACED
    };
    let own = (0..words.len()).filter(is_own);
    let (count, oldest) = (own.clone().count(), own.clone().min_by_key(|at| words[*at].version));
    let new = || Word { column: at as u8, version, cell: cell.clone() };
    let Some((oldest, newest)) = oldest.zip(own.max_by_key(|at| words[*at].version)) else {
        words.push(new());
        return Ok(Ordering::Greater);
    };
    let word = &words[newest];
    let order = version.overriding(false).cmp(&word.version.overriding(false));
    let turn = match order {
        Ordering::Equal if word.cell == *cell => Ordering::Equal,
        // Rows without a number: what comes later corrects what came before.
        Ordering::Equal if version.seq == 0 || version.is_bulk() => Ordering::Greater,
        // A sender that uses a number twice: the same cell wins in any order.
        Ordering::Equal => encoded(cell)?.cmp(&encoded(&word.cell)?),
        turn => turn,
    };
    if turn != Ordering::Greater {
        return Ok(turn);
    }
    let is_corrected = write.corrections.is_some_and(|it| {
        !it.is_of_staff(version) && words.iter().any(|word| it.is_of_staff(word.version))
    });
    let is_full = count >= VALUES_PER_FEED_MAX;
    let is_plain_repeat = word.cell == *cell && !word.version.overrides();
    if !is_corrected || order == Ordering::Equal || (is_full && is_plain_repeat) {
        words[newest] = new();
    } else if is_full {
        words[oldest] = new();
    } else {
        words.push(new());
    }
    Ok(turn)
}

fn encoded(cell: &Cell) -> Result<Vec<u8>, RowError> {
    postcard::to_vec(cell).map_err(|_| RowError::Damaged)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    fn version(time_us: i64, seq: u64, feed: u16) -> Version {
        Version { time_us, seq, feed }
    }

    fn empty(columns: usize) -> Standing {
        Standing { row: vec![Cell::Null; columns], ..Standing::default() }
    }

    type Sent = (Version, u64, Vec<i64>);

    /// What is sent: versions of few values, so that they meet, and columns at will.
    fn writes() -> impl Strategy<Value = Vec<Sent>> {
        let turns = (0_i64..4, 1_u64..4, 0_u16..3, prop::bool::weighted(0.3));
        let version = turns.prop_map(|(time_us, seq, feed, gone)| {
            let version = version(time_us, seq, feed);
            if gone { version.taking_back() } else { version }
        });
        let write = (version, 1_u64..16, prop::collection::vec(0_i64..5, 4));
        prop::collection::vec(write, 1..12)
    }

    fn cells_of((version, _, values): &Sent) -> Vec<Cell> {
        let cell = |value: &i64| if version.takes_back() { Cell::Null } else { Cell::Int(*value) };
        values.iter().map(cell).collect()
    }

    fn after(writes: &[Sent]) -> Standing {
        let mut standing = empty(4);
        for sent in writes {
            let (cells, columns, version) = (cells_of(sent), sent.1, sent.0);
            let write = Write { cells: &cells, columns, version, released: &[], corrections: None };
            merge(&mut standing, &write).unwrap();
            let behind = standing.behind().unwrap();
            assert_eq!(Standing::read(standing.row.clone(), &behind).unwrap(), standing);
        }
        standing
    }

    /// The last word of each feed, and the newest of those that were not taken back: the plain way.
    fn plainly(writes: &[Sent]) -> Vec<Cell> {
        let column = |at: usize| {
            let mut last: BTreeMap<usize, (Version, i64)> = BTreeMap::new();
            for (version, _, values) in writes.iter().filter(|sent| sent.1 & bit(at) != 0) {
                let word = last.entry(version.feed_number()).or_insert((*version, values[at]));
                *word = (*word).max((*version, values[at]));
            }
            let said = last.values().filter(|(version, _)| !version.takes_back());
            said.max().map_or(Cell::Null, |(_, value)| Cell::Int(*value))
        };
        (0..4).map(column).collect()
    }

    proptest! {
        #[test]
        fn no_order_and_no_repeat_changes_the_row(
            sent in writes(),
            order in prop::collection::vec(0_usize..100, 0..24),
        ) {
            let mut shuffled = sent.clone();
            for (at, with) in order.iter().enumerate() {
                let (at, with) = (at % sent.len(), with % sent.len());
                shuffled.swap(at, with);
            }
            shuffled.extend(order.iter().map(|at| sent[at % sent.len()].clone()));
            prop_assert_eq!(after(&shuffled), after(&sent));
            prop_assert_eq!(after(&sent).row, plainly(&sent));
        }
    }

    /// Feed 0 wrote both columns and gave the second up; feed 1 owns it now. However what they send is
    /// shuffled, the row is the same.
    #[test]
    fn what_was_given_up_yields_to_whoever_owns_it_in_any_order() {
        let cells = |value: &str| vec![Cell::text(value); 2];
        let back = |version: Version| version.taking_back();
        let sent = [
            ("old owner", 0b01, version(12, 0, 0)),
            ("", 0b01, back(version(10, 0, 0))),
            ("new owner", 0b10, version(5, 0, 1)),
            ("", 0b10, back(version(4, 0, 1))),
        ];
        for given_up_us in [8, 11] {
            for skipped in 0..=sent.len() {
                let kept: Vec<_> = sent
                    .iter()
                    .enumerate()
                    .filter(|each| each.0 != skipped)
                    .map(|it| it.1)
                    .collect();
                let mut ends = std::collections::BTreeSet::new();
                for turn in 0..24_usize {
                    let mut order: Vec<_> = kept.clone();
                    let last = order.len() - 1;
                    order.swap(0, turn % (last + 1));
                    order.swap(last, turn / 4 % (last + 1));
                    let mut standing = empty(2);
                    let first = cells("given up");
                    let (columns, version) = (0b11, version(given_up_us, 0, 0));
                    let first =
                        Write { cells: &first, columns, version, released: &[], corrections: None };
                    merge(&mut standing, &first).unwrap();
                    for (value, columns, version) in order {
                        let cells =
                            if value.is_empty() { vec![Cell::Null; 2] } else { cells(value) };
                        let (columns, version) = (*columns, *version);
                        let write = Write {
                            cells: &cells,
                            columns,
                            version,
                            released: &[0b10],
                            corrections: None,
                        };
                        merge(&mut standing, &write).unwrap();
                    }
                    ends.insert(format!("{standing:?}"));
                }
                assert_eq!(ends.len(), 1, "{given_up_us} without {skipped}: {ends:?}");
            }
        }
    }

    #[test]
    fn an_older_value_never_wins_and_a_neighbour_column_is_not_touched() {
        let mut standing = empty(3);
        let mut send = |value: &str, columns, version| {
            let cells = vec![Cell::text(value); 3];
            let write = Write { cells: &cells, columns, version, released: &[], corrections: None };
            merge(&mut standing, &write).unwrap().columns
        };
        assert_eq!(send("a", 0b011, version(10, 1, 0)), 0b011);
        assert_eq!(send("b", 0b110, version(5, 9, 1)), 0b100);
        assert_eq!(send("c", 0b001, version(9, 2, 0)), 0);
        assert_eq!(send("d", 0b010, version(11, 3, 0)), 0b010);
        // Without a number the later word of one time is a correction.
        assert_eq!(send("e", 0b001, version(12, 0, 0)), 0b001);
        assert_eq!(send("b", 0b001, version(12, 0, 0)), 0b001);
        assert_eq!(send("b", 0b001, version(12, 0, 0)), 0);
        assert_eq!(standing.row, [Cell::text("b"), Cell::text("d"), Cell::text("b")]);
        assert_eq!(standing.stamps.len(), 3);
    }
}
