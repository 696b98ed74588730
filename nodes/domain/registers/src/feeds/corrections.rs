//! A list's unchanged line never undoes what staff have recorded since.
//!
//! The line is stored all the same, and the value that shows follows from all that is stored. So the rule holds in
//! any order of arrival, and after any undo.

use super::merge::Word;
use super::{FeedSpec, Standing, Version, Write, bit, merge};
use crate::Registers;
use crate::imports::CORRECTION;
use schema::civil::{WEARER, WEARING};
use schema::table::{Cell, Table};

/// What the rule needs to know of one table.
#[derive(Clone, Debug, Default)]
pub struct Corrections {
    /// The numbers of the feeds of staff.
    pub(super) staff: Vec<usize>,
    /// A device's home and wearer belong together: if one of these columns is new, all count.
    placement: u64,
}

impl Corrections {
    pub(super) fn of(registers: &Registers, table: &Table) -> Self {
        let feeds = registers.feeds.iter().filter(|it| it.spec.table == table.name);
        let staff = feeds.filter(|it| it.spec.is_of_staff()).map(|it| usize::from(it.number));
        let placement = WEARING.iter().chain(&["dwelling_id"]).filter(|_| table.name == "device");
        let placement =
            placement.filter_map(|it| table.position(it)).fold(0, |all, at| all | bit(at));
        Self { staff: staff.collect(), placement }
    }

    /// `None` as long as some node stores rows as version 1.1 does.
    pub(crate) fn agreed(registers: &Registers, table: &Table) -> Option<Self> {
        (!registers.old_rules.ignores_repeats).then(|| Self::of(registers, table))
    }

    pub(super) fn is_of_staff(&self, version: Version) -> bool {
        self.staff.contains(&version.feed_number())
    }

    /// The columns of a device's placement, if a write changes one of them after staff have placed the device.
    pub(super) fn overriding_columns(&self, standing: &Standing, write: &Write<'_>) -> u64 {
        let placement = self.placement & write.columns;
        if placement == 0 || self.staff.is_empty() || self.is_of_staff(write.version) {
            return 0;
        }
        let columns = (0..write.cells.len()).filter(|at| placement & bit(*at) != 0);
        let is_corrected =
            columns.clone().any(|at| standing.versions(at).any(|it| self.is_of_staff(it)));
        let is_new = |at: usize| {
            let stamp = standing.stamps.iter().find(|it| it.columns & bit(at) != 0);
            let shown = standing.row.get(at).map(|cell| (stamp.map(|it| it.version), cell));
            let beaten = standing.beaten.iter().filter(|it| usize::from(it.column) == at);
            let listed = beaten.map(|it| (Some(it.version), &it.cell)).chain(shown);
            let listed = listed.filter(|it| !it.0.is_some_and(|it| self.is_of_staff(it)));
            let is_own = |it: Option<Version>| {
                it.is_some_and(|it| it.feed_number() == write.version.feed_number())
            };
            let last = listed.max_by_key(|it| (is_own(it.0), it.0));
            last.map_or(&Cell::Null, |it| it.1) != &write.cells[at]
        };
        if is_corrected && !write.version.takes_back() && columns.clone().any(is_new) {
            placement
        } else {
            0
        }
    }

    /// Whether a value only repeats its feed's last one or, if that has none, what another list said.
    fn is_repeat(&self, word: &Word, earlier: &[Word]) -> bool {
        let feed = word.version.feed_number();
        let is_same = |it: &Word| it.cell == word.cell && !it.version.takes_back();
        let listed = earlier.iter().filter(|it| !self.is_of_staff(it.version));
        let last = |feed: usize| listed.clone().rfind(|it| it.version.feed_number() == feed);
        match last(feed) {
            _ if word.version.overrides() => false,
            Some(own) => is_same(own),
            // An empty cell of a bulk load leaves no trace.
            None if word.version.is_bulk() && word.cell == Cell::Null => true,
            None => listed.clone().any(|it| last(it.version.feed_number()).is_some_and(is_same)),
        }
    }
}

/// Which of a column's values shows; they are in the order of their versions. It is the newest that was not
/// withdrawn and is no repeat after a correction, or else the last withdrawal.
pub(super) fn shown(words: &[Word], corrections: Option<&Corrections>) -> Option<usize> {
    let (mut shown, mut corrected) = (None, None);
    for (at, word) in words.iter().enumerate() {
        let withdraws = |it: &Word| {
            it.version.takes_back() && it.version.feed_number() == word.version.feed_number()
        };
        if word.version == Version::REPLACED || words[at..].iter().any(withdraws) {
            continue;
        }
        match corrections {
            Some(rule) if rule.is_of_staff(word.version) => corrected = Some(&word.cell),
            _ if corrected == Some(&word.cell) => {}
            Some(rule) if corrected.is_some() && rule.is_repeat(word, &words[..at]) => continue,
            _ => corrected = None,
        }
        shown = Some(at);
    }
    shown.or_else(|| words.iter().rposition(|it| it.version.takes_back()))
}

/// The columns in which a correction would stay in force against a feed's next row.
pub fn held_columns(
    registers: &Registers,
    feed: &str,
    table: &Table,
    cells: &[Cell],
    columns: u64,
) -> Option<u64> {
    let mut standing = registers.rows.standing(table, &table.key_of(cells).ok()?)?;
    let corrections = Corrections::of(registers, table);
    let feed = registers.feeds.get(feed).map_or(super::version::BULK - 1, |it| it.number);
    let version = Version { time_us: i64::MAX, seq: 0, feed };
    let write = Write { cells, columns, version, released: &[], corrections: Some(&corrections) };
    merge(&mut standing, &write).ok()?;
    let differing = (0..cells.len()).filter(|at| standing.row.get(*at) != cells.get(*at));
    Some(differing.fold(0, |all, at| all | bit(at)) & columns)
}

impl FeedSpec {
    /// Whether it is the feed of corrections, or of a file that only names wearers.
    pub fn is_of_staff(&self) -> bool {
        let has = |column: &str| self.columns.iter().any(|it| it == column);
        self.department == CORRECTION || (has(WEARER) && !has("kind"))
    }
}

/// The rule of version 1.1, by which its log is replayed: the columns that are left out of a write.
pub(super) fn corrected_columns(rule: &Corrections, standing: &Standing, write: &Write<'_>) -> u64 {
    let Corrections { staff, placement } = rule;
    let by_staff = standing.stamps.iter().filter(|it| staff.contains(&it.version.feed_number()));
    let by_staff =
        by_staff.filter(|it| !it.version.takes_back()).fold(0, |all, it| all | it.columns);
    let by_self =
        standing.stamps.iter().filter(|it| it.version.feed_number() == write.version.feed_number());
    let own = |at: usize| {
        let mut beaten = standing.beaten.iter().filter(|it| usize::from(it.column) == at);
        match beaten.find(|it| it.version.feed_number() == write.version.feed_number()) {
            Some(it) => (!it.version.takes_back()).then_some(&it.cell),
            None => {
                standing.row.get(at).filter(|_| by_self.clone().any(|it| it.columns & bit(at) != 0))
            }
        }
    };
    let repeated = write.cells.iter().enumerate().filter(|(at, cell)| own(*at) == Some(*cell));
    let repeated = repeated.fold(0, |all, (at, _)| all | bit(at));
    let is_placed_anew = placement & write.columns & !repeated != 0;
    by_staff & repeated & !(if is_placed_anew { *placement } else { 0 })
}
