//! Warnings about the keys of one file or request: keys that occur twice, and references to rows that do not exist.

use schema::dictionary::referenced_table;
use schema::table::{Cell, Mode, Table, encode_row};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::hash::{BuildHasher as _, RandomState};

/// Keys that later rows are compared with.
const KEYS_MAX: usize = 3_000_000;
/// Distinct unknown keys that are remembered for a column. Rows with further ones are still counted.
const UNKNOWN_MAX: usize = 100_000;
/// Repeats, and unknown keys of a column, that are named.
const NAMED_MAX: usize = 20;

#[derive(Debug)]
pub struct KeyChecks {
    table: &'static Table,
    /// What a row's number is called: line, row or position.
    unit: &'static str,
    hasher: RandomState,
    /// By the hash of key and time: the last line, and the hash of its values.
    seen: HashMap<u64, (u64, u64)>,
    repeats: Vec<String>,
    repeats_total: usize,
    references: Vec<Reference>,
}

/// A column that holds keys of a table.
#[derive(Debug)]
pub struct Reference {
    at: usize,
    pub target: &'static Table,
    /// Keys that are not looked up yet, with their first line and their number of rows.
    pending: BTreeMap<String, (u64, u64)>,
    unknown: BTreeMap<String, (u64, u64)>,
    unknown_rows: u64,
    /// Where a table refers to itself: the keys that the file brings along.
    own_keys: HashSet<String>,
}

impl Reference {
    /// The keys to look up.
    pub fn pending(&self) -> Vec<String> {
        self.pending.keys().cloned().collect()
    }

    /// Takes those of the pending keys that the target does not have.
    pub fn resolve(&mut self, unknown: Vec<String>) {
        for key in unknown.into_iter().filter(|key| !self.own_keys.contains(key)) {
            let Some((line, rows)) = self.pending.remove(&key) else { continue };
            self.unknown_rows += rows;
            if self.unknown.len() < UNKNOWN_MAX || self.unknown.contains_key(&key) {
                self.unknown.entry(key).or_insert((line, 0)).1 += rows;
            }
        }
        self.pending.clear();
    }

    fn add_own_key(&mut self, key: &str) {
        self.unknown_rows -= self.unknown.remove(key).map_or(0, |(_, rows)| rows);
        if self.own_keys.len() < KEYS_MAX {
            self.own_keys.insert(key.to_owned());
        }
    }

    fn warning(&self, column: &str, unit: &str) -> String {
        let mut keys: Vec<_> = self.unknown.iter().map(|(key, (line, _))| (*line, key)).collect();
        keys.sort_unstable();
        let first = keys.iter().take(NAMED_MAX);
        let mut named: Vec<String> =
            first.map(|(line, key)| format!("{} ({unit} {line})", quoted(key))).collect();
        if keys.len() > NAMED_MAX {
            let bound = if keys.len() == UNKNOWN_MAX { "at least " } else { "" };
            named.push(format!("and {bound}{} more", keys.len() - NAMED_MAX));
        }
        let (rows, target) = (self.unknown_rows, self.target.name);
        let refer = if rows == 1 { "row refers" } else { "rows refer" };
        format!("{rows} {refer} to an unknown {target} in {column}: {}", named.join(", "))
    }
}

fn quoted(key: &str) -> String {
    format!("{:?}", key.chars().take(64).collect::<String>())
}

impl KeyChecks {
    pub fn new(table: &'static Table, unit: &'static str) -> Self {
        let references = (0..table.columns.len()).filter_map(|at| {
            Some(Reference {
                at,
                target: referenced_table(table, at)?,
                pending: BTreeMap::new(),
                unknown: BTreeMap::new(),
                unknown_rows: 0,
                own_keys: HashSet::new(),
            })
        });
        Self {
            table,
            unit,
            hasher: RandomState::new(),
            seen: HashMap::new(),
            repeats: Vec::new(),
            repeats_total: 0,
            references: references.collect(),
        }
    }

    /// Rows of one key with different times are versions, not repeats.
    pub fn add(&mut self, line: u64, time_us: i64, row: &[Cell]) {
        for reference in &mut self.references {
            if let Some(Cell::Text(key)) = row.get(reference.at) {
                reference.pending.entry(key.clone()).or_insert((line, 0)).1 += 1;
            }
            if reference.target.name == self.table.name
                && let Some(Cell::Text(key)) = row.first()
            {
                reference.add_own_key(key);
            }
        }
        let key = self.hasher.hash_one((self.table.key_of(row).ok(), time_us));
        let values = self.hasher.hash_one(encode_row(row).ok());
        if (self.seen.len() < KEYS_MAX || self.seen.contains_key(&key))
            && let Some((earlier, other)) = self.seen.insert(key, (line, values))
            && other != values
        {
            self.repeats_total += 1;
            if self.repeats.len() < NAMED_MAX {
                self.repeats.push(self.repeat(earlier, line, row));
            }
        }
    }

    fn repeat(&self, earlier: u64, line: u64, row: &[Cell]) -> String {
        let key = self.table.columns.iter().zip(row).take(self.table.key);
        let key: Vec<String> = key
            .map(|(column, cell)| match cell {
                Cell::Int(number) => format!("{} {number}", column.name),
                other => format!("{} {}", column.name, quoted(other.as_text().unwrap_or_default())),
            })
            .collect();
        let (unit, key) = (self.unit, key.join(", "));
        let effect =
            if self.table.mode == Mode::History { "" } else { ": one overwrites the other" };
        format!(
            "{unit} {earlier} and {unit} {line} have the same key ({key}) with different values{effect}"
        )
    }

    /// The columns with keys to look up.
    pub fn unresolved(&mut self) -> Vec<&mut Reference> {
        self.references.iter_mut().filter(|it| !it.pending.is_empty()).collect()
    }

    /// One line each; complete after the last row.
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = self.repeats.clone();
        if self.repeats_total > NAMED_MAX {
            warnings.push(format!("{} more rows repeat a key", self.repeats_total - NAMED_MAX));
        }
        if self.seen.len() == KEYS_MAX {
            warnings.push(format!("only the first {KEYS_MAX} keys were checked for repeats"));
        }
        let dangling = self.references.iter().filter(|it| it.unknown_rows > 0);
        warnings.extend(dangling.map(|it| it.warning(self.table.columns[it.at].name, self.unit)));
        warnings
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeats_and_unknown_keys_are_named_across_parts() {
        let mut checks = KeyChecks::new(schema::civil::table("region").unwrap(), "line");
        let rows = [("a", "b", 1), ("a", "b", 1), ("a", "x", 2), ("b", "x", 1), ("b", "a", 1)];
        for ((key, parent, time_us), line) in rows.into_iter().zip(2..) {
            checks.add(line, time_us, &[Cell::text(key), Cell::text(parent)]);
            for reference in checks.unresolved() {
                reference.resolve(reference.pending());
            }
        }
        let warnings = checks.warnings();
        assert!(warnings[0].starts_with("line 5 and line 6 have the same key (code12 \"b\")"));
        assert_eq!(warnings[1..], ["2 rows refer to an unknown region in parent: \"x\" (line 4)"]);
    }
}
