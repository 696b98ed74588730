//! The difference between two states of a row, by column and feed, so that it can be reverted after other writes.

use super::Corrections;
use super::merge::{Standing, Word};
use super::spec::{KEPT_BY_STATE, bit};
use super::version::Version;
use schema::table::{Cell, Table};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

/// Where a value came from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Origin {
    /// Written without a feed.
    Loaded,
    Fed(Version),
}

impl Origin {
    fn feed(self) -> Option<usize> {
        match self {
            Self::Loaded => None,
            Self::Fed(version) => Some(version.feed_number()),
        }
    }
}

/// One source's latest value of a column, whether or not the row shows it.
#[derive(Clone, Debug, PartialEq)]
pub struct Value {
    pub column: usize,
    pub origin: Origin,
    pub cell: Cell,
}

fn position(values: &[Value], column: usize, origin: Origin) -> Option<usize> {
    values.iter().position(|it| it.column == column && it.origin.feed() == origin.feed())
}

fn exact_position(values: &[Value], column: usize, origin: Origin) -> Option<usize> {
    values.iter().position(|it| it.column == column && it.origin == origin)
}

/// Whether a value must outlast its import's undo, because it is what makes a later line an unchanged one.
fn is_needed(values: &[Value], value: &Value, corrections: &Corrections) -> bool {
    let Origin::Fed(own) = value.origin else { return false };
    let later =
        values.iter().filter(|it| it.column == value.column).filter_map(|it| match it.origin {
            Origin::Fed(version) if version > own => Some((version, &it.cell)),
            _ => None,
        });
    if own == Version::REPLACED {
        return later.clone().any(|it| !it.0.takes_back());
    }
    let next =
        later.clone().filter(|it| it.0.feed_number() == own.feed_number()).min_by_key(|it| it.0);
    next.is_some_and(|(next, cell)| {
        *cell == value.cell && later.clone().any(|it| it.0 < next && corrections.is_of_staff(it.0))
    })
}

impl Standing {
    /// Each source's latest values. Those that the row shows come first.
    pub fn into_values(mut self, table: &Table) -> Vec<Value> {
        let is_latest = |word: &Word| {
            let own = self.versions(word.column.into());
            own.filter(|it| it.feed_number() == word.version.feed_number()).max()
                == Some(word.version)
        };
        self.beaten = self.beaten.iter().filter(|it| is_latest(it)).cloned().collect();
        self.into_all_values(table)
    }

    /// With the earlier values of corrected columns. Derived `src_dept` and `as_of` are left out.
    pub(crate) fn into_all_values(self, table: &Table) -> Vec<Value> {
        let mut values = Vec::with_capacity(self.row.len());
        for (column, cell) in self.row.into_iter().enumerate().skip(table.key) {
            if let Some(stamp) = self.stamps.iter().find(|it| it.columns & bit(column) != 0) {
                let origin = Origin::Fed(stamp.version);
                if !stamp.version.takes_back() {
                    values.push(Value { column, origin, cell });
                    continue;
                }
                values.push(Value { column, origin, cell: Cell::Null });
            }
            let is_derived =
                || !self.stamps.is_empty() && KEPT_BY_STATE.contains(&table.columns[column].name);
            if cell != Cell::Null && !is_derived() {
                values.push(Value { column, origin: Origin::Loaded, cell });
            }
        }
        values.extend(self.beaten.into_iter().map(|Word { column, version, cell }| Value {
            column: column.into(),
            origin: Origin::Fed(version),
            cell,
        }));
        values
    }

    pub(crate) fn from_values(
        table: &Table,
        key: &[Cell],
        mut values: Vec<Value>,
        corrections: Option<&Corrections>,
    ) -> Self {
        let mut standing = Self { row: key.to_vec(), ..Self::default() };
        standing.row.resize(table.columns.len(), Cell::Null);
        let mut words = Vec::new();
        for at in table.key..table.columns.len() {
            for Value { origin, cell, .. } in values.extract_if(.., |it| it.column == at) {
                match origin {
                    Origin::Loaded => standing.row[at] = cell,
                    Origin::Fed(version) => words.push(Word { column: at as u8, version, cell }),
                }
            }
            standing.put_words(at, &mut words, corrections);
        }
        standing.sort();
        standing
    }
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Delta(Vec<Group>);

/// Columns that went from one origin to another.
#[derive(Debug, Serialize, Deserialize)]
struct Group {
    before: Option<Origin>,
    after: Option<Origin>,
    /// Each with a checksum of its new cell: a correction or a bulk load changes a cell and keeps its version.
    columns: Vec<(u8, [u8; 2])>,
    /// The previous cells that differ from the new ones.
    cells: Vec<(u8, Cell)>,
}

pub(crate) fn checksum(cell: &Cell) -> [u8; 2] {
    let hash = match cell {
        Cell::Null => 0,
        Cell::Text(text) => xxh3_64(text.as_bytes()),
        other => xxh3_64(&postcard::to_vec(other).unwrap_or_default()),
    };
    (hash as u16).to_le_bytes()
}

impl Delta {
    pub(crate) fn between(mut before: Vec<Value>, after: &[Value]) -> Self {
        let mut delta = Self::default();
        for new in after {
            let is_replaced = |it: &Value| {
                it.column == new.column
                    && it.origin.feed() == new.origin.feed()
                    && exact_position(after, it.column, it.origin).is_none()
            };
            let old = exact_position(&before, new.column, new.origin)
                .or_else(|| before.iter().position(is_replaced))
                .map(|at| before.swap_remove(at));
            if old.as_ref() != Some(new) {
                delta.add(new.column as u8, old, Some(new));
            }
        }
        for old in before {
            delta.add(old.column as u8, Some(old), None);
        }
        delta
    }

    fn add(&mut self, column: u8, old: Option<Value>, new: Option<&Value>) {
        let (before, after) = (old.as_ref().map(|it| it.origin), new.map(|it| it.origin));
        let found = self.0.iter().position(|it| (it.before, it.after) == (before, after));
        let at = found.unwrap_or_else(|| {
            self.0.push(Group { before, after, columns: Vec::new(), cells: Vec::new() });
            self.0.len() - 1
        });
        let cell = new.map_or(&Cell::Null, |it| &it.cell);
        self.0[at].columns.push((column, checksum(cell)));
        self.0[at].cells.extend(old.filter(|it| it.cell != *cell).map(|it| (column, it.cell)));
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Restores each value that is still as the change left it. The others remain in the delta.
    pub(crate) fn revert(&mut self, values: &mut Vec<Value>, corrections: Option<&Corrections>) {
        let mut remaining = 0;
        for Group { before, after, columns, cells } in &mut self.0 {
            let Some(source) = after.or(*before) else { continue };
            columns.retain(|(column, sum)| {
                let find = if after.is_some() { exact_position } else { position };
                let at = find(values, usize::from(*column), source);
                let stays = at
                    .zip(corrections)
                    .is_some_and(|(at, rule)| is_needed(values, &values[at], rule));
                let now = at.map(|at| (values[at].origin, checksum(&values[at].cell)));
                // A row keeps no loaded value beneath a feed's, so it waits here until that has gone.
                let covers = |it: &Value| {
                    it.column == usize::from(*column)
                        && matches!(it.origin, Origin::Fed(version) if !version.takes_back())
                };
                let is_covered = *before == Some(Origin::Loaded)
                    && (remaining & bit(usize::from(*column)) != 0 || values.iter().any(covers));
                if is_covered || stays || now != after.map(|origin| (origin, *sum)) {
                    remaining |= bit(usize::from(*column));
                    return true;
                }
                let new = at.map_or(Cell::Null, |at| values.swap_remove(at).cell);
                let old = cells.extract_if(.., |it| it.0 == *column).next();
                let (column, cell) = (usize::from(*column), old.map_or(new, |it| it.1));
                values.extend(before.map(|origin| Value { column, origin, cell }));
                false
            });
        }
        self.0.retain(|group| !group.columns.is_empty());
    }

    /// The column, the time and the checksum of each value that the change wrote through a feed.
    pub(crate) fn written(&self) -> impl Iterator<Item = (usize, i64, [u8; 2])> {
        let fed = self.0.iter().filter_map(|group| match group.after {
            Some(Origin::Fed(version)) => Some((version.time_us, &group.columns)),
            _ => None,
        });
        fed.flat_map(|(time_us, all)| all.iter().map(move |it| (usize::from(it.0), time_us, it.1)))
    }

    /// Follows the blanking of these columns.
    pub(crate) fn blank(&mut self, columns: &[usize]) {
        let is_blank = |column: u8| columns.contains(&usize::from(column));
        for group in &mut self.0 {
            group.cells.retain(|it| !is_blank(it.0));
            for (_, sum) in group.columns.iter_mut().filter(|it| is_blank(it.0)) {
                *sum = checksum(&Cell::Null);
            }
        }
    }
}
