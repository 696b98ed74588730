//! Collects the output of the sheets and files that are one list of one day.

use crate::list::Line;
use crate::texts;
use crate::{Cluster, Remark, Resolved, Row, TableRows};
use schema::Text;
use schema::civil;
use schema::identity::scrub;
use schema::table::{Cell, Table, decode_row, encode_row};
use std::collections::HashMap;
use xxhash_rust::xxh3::{xxh3_64, xxh3_128_with_seed};

/// Some columns of a register's row. An empty value is not stated.
#[derive(Clone, Debug)]
pub(crate) struct Record {
    pub(crate) table: &'static str,
    pub(crate) values: Vec<(&'static str, Cell)>,
    pub(crate) deleted: bool,
    pub(crate) overrides: bool,
}

impl Record {
    pub(crate) fn new(table: &'static str, texts: &[(&'static str, &str)]) -> Self {
        let texts = texts.iter().filter(|it| !it.1.is_empty());
        let values = texts.map(|(column, text)| (*column, Cell::text(*text))).collect();
        Self { table, values, deleted: false, overrides: false }
    }

    pub(crate) fn of_row(table: &'static str, row: Vec<Cell>) -> Self {
        let names = civil::table(table).into_iter().flat_map(|it| it.columns).map(|it| it.name);
        Self {
            values: names.zip(row).filter(|it| it.1 != Cell::Null).collect(),
            ..Self::new(table, &[])
        }
    }

    pub(crate) fn scan(cluster: &dyn Cluster, table: &'static str, mut visit: impl FnMut(Self)) {
        cluster.scan(table, &mut |row| visit(Self::of_row(table, row)));
    }

    /// The record of a table, which is added if there is none.
    pub(crate) fn among<'r>(records: &'r mut Vec<Self>, table: &'static str) -> &'r mut Self {
        let at = records.iter().position(|it| it.table == table).unwrap_or(records.len());
        if at == records.len() {
            records.push(Self::new(table, &[]));
        }
        &mut records[at]
    }

    pub(crate) fn get(&self, column: &str) -> Option<&Cell> {
        self.values.iter().find(|it| it.0 == column).map(|it| &it.1)
    }

    pub(crate) fn text(&self, column: &str) -> &str {
        self.get(column).and_then(Cell::as_text).unwrap_or_default()
    }

    pub(crate) fn set(&mut self, column: &'static str, cell: Cell) {
        self.values.retain(|it| it.0 != column);
        if cell != Cell::Null && cell.as_text() != Some("") {
            self.values.push((column, cell));
        }
    }

    /// Empties the stored value, which leaving the column out would keep.
    pub(crate) fn clear(&mut self, column: &'static str) {
        self.set(column, Cell::Null);
        self.values.push((column, Cell::Null));
    }

    /// Sets a column unless the list states it.
    pub(crate) fn fill(&mut self, column: &'static str, cell: Cell) {
        if self.get(column).is_none() {
            self.set(column, cell);
        }
    }

    /// A column that both records state differently.
    pub(crate) fn difference(&self, other: &Self) -> Option<&'static str> {
        let differs =
            |(column, cell): &&(&str, Cell)| other.get(column).is_some_and(|it| it != cell);
        self.values.iter().find(differs).filter(|_| self.table == other.table).map(|it| it.0)
    }

    fn encode(self, source: usize) -> Result<(&'static Table, RowId, Row), Text> {
        let table =
            civil::table(self.table).ok_or_else(|| format!("there is no table {}", self.table))?;
        let (mut cells, mut columns) = (vec![Cell::Null; table.columns.len()], 0);
        for (column, cell) in
            self.values.into_iter().filter(|it| !matches!(it.0, "src_dept" | "as_of"))
        {
            let at = table
                .position(column)
                .ok_or_else(|| format!("{} has no column {column}", table.name))?;
            cells[at] = cell;
            columns |= u64::from(at >= table.key) << at;
        }
        if matches!(table.name, "region" | "assessment") {
            formats::check_level(table, &cells)?;
        }
        schema::personal::mask_row_texts(table, &mut cells, |it| *it = scrub(it));
        let key = table.key_of(&cells).map_err(|error| error.to_string())?;
        let cells = encode_row(table.trimmed(&cells))
            .map_err(|error| error.to_string())?
            .as_slice()
            .to_vec();
        Ok((
            table,
            row_id(table.name, &key),
            Row {
                source,
                cells,
                columns,
                deleted: self.deleted,
                overrides: self.overrides,
                since: None,
            },
        ))
    }
}

/// A hash of a table and a key, too long to collide.
pub(crate) type RowId = [u8; 16];

pub(crate) fn row_id(table: &str, key: &[u8]) -> RowId {
    xxh3_128_with_seed(key, xxh3_64(table.as_bytes())).to_le_bytes()
}

pub(crate) struct Batch<'a> {
    lists: &'a [crate::list::List<'a>],
    resolved: Vec<Resolved>,
    /// The positions of the list, the table and the row.
    written: HashMap<RowId, [u32; 3]>,
    pub(crate) keys: crate::record_keys::RecordKeys,
}

impl<'a> Batch<'a> {
    pub(crate) fn new(lists: &'a [crate::list::List<'a>]) -> Self {
        Self {
            lists,
            resolved: lists.iter().map(|_| Resolved::default()).collect(),
            written: HashMap::new(),
            keys: crate::record_keys::RecordKeys::default(),
        }
    }

    pub(crate) fn of(&mut self, line: Line<'_>) -> &mut Resolved {
        &mut self.resolved[line.list.position]
    }

    pub(crate) fn warn(&mut self, line: Line<'_>, mut reason: Text) {
        reason.edit(&mut |it| *it = scrub(it));
        self.of(line).warnings.push(Remark { source: line.at, reason });
    }

    pub(crate) fn reject(&mut self, line: Line<'_>, mut reason: Text) {
        reason.edit(&mut |it| *it = scrub(it));
        self.of(line).rejected.push(Remark { source: line.at, reason });
        if let Some(table) = line.list.register() {
            let column = table.columns[0].name;
            let key = line.target(&recognition::Target::column(table.name, column));
            if let Ok(Cell::Text(key)) = line.convert(table.name, column, key) {
                self.mention(line, table.name, &key);
            }
        }
    }

    pub(crate) fn mention(&mut self, line: Line<'_>, table: &'static str, key: &str) {
        self.of(line).mentioned.entry(table).or_default().insert(key.to_owned());
    }

    /// Writes all records of a line, or none. Where lines contradict each other, the first one holds.
    pub(crate) fn write(&mut self, line: Line<'a>, records: Vec<Record>) -> Result<(), Text> {
        let mut rows = Vec::with_capacity(records.len());
        for record in records {
            let (table, id, mut row) = record.encode(line.at)?;
            if let Some(&place) = self.written.get(&id) {
                row = self.merged(line, place, &row)?;
            }
            rows.push((table, id, row));
        }
        for (table, id, row) in rows.into_iter().filter(|it| it.2.columns != 0 || it.2.deleted) {
            if let Some([list, at, index]) =
                self.written.get(&id).map(|place| place.map(|it| it as usize))
            {
                self.resolved[list].tables[at].rows[index] = row;
                continue;
            }
            let place = self.push(line, table, row);
            self.written.insert(id, place);
        }
        Ok(())
    }

    /// Writes a row that is not merged with others of its key.
    pub(crate) fn write_apart(&mut self, line: Line<'_>, record: Record) -> Result<(), Text> {
        let (table, _, row) = record.encode(line.at)?;
        self.push(line, table, row);
        Ok(())
    }

    /// States one column of a row from a day on.
    pub(crate) fn write_since(
        &mut self,
        line: Line<'_>,
        record: Record,
        day: i32,
    ) -> Result<(), Text> {
        let (table, _, row) = record.encode(line.at)?;
        self.push(line, table, Row { since: Some(day), ..row });
        Ok(())
    }

    fn push(&mut self, line: Line<'_>, table: &'static Table, row: Row) -> [u32; 3] {
        let tables = &mut self.of(line).tables;
        let at = tables.iter().position(|it| it.table.name == table.name).unwrap_or(tables.len());
        if at == tables.len() {
            tables.push(TableRows { table, rows: Vec::new() });
        }
        tables[at].rows.push(row);
        [line.list.position, at, tables[at].rows.len() - 1].map(|it| it as u32)
    }

    fn merged(&mut self, line: Line<'a>, place: [u32; 3], row: &Row) -> Result<Row, Text> {
        let [list, at, index] = place.map(|it| it as usize);
        let TableRows { table, rows } = &self.resolved[list].tables[at];
        let (table, first) = (table.name, rows[index].clone());
        if first.deleted {
            return Ok(Row { source: first.source, ..row.clone() });
        }
        if row.deleted || (first.cells == row.cells && !row.overrides) {
            return Ok(first);
        }
        let read = |row: &Row| {
            decode_row(&row.cells).map(|it| Record::of_row(table, it)).map_err(|it| it.to_string())
        };
        let (mut merged, later) = (read(&first)?, read(row)?);
        if let Some(column) = merged.difference(&later) {
            let earlier = Line { list: &self.lists[list], at: first.source };
            let reason = self.contradiction(earlier, line, &format!("{table}.{column}"));
            if table != "resident"
                && line.kind() != recognition::ListKind::Coordinates
                && line.list.register().is_none_or(|it| it.name == table)
            {
                return Err(reason);
            }
            self.warn(line, reason);
        }
        for (column, cell) in later.values {
            merged.fill(column, cell);
        }
        merged.overrides = first.overrides || row.overrides;
        Ok(merged.encode(first.source)?.2)
    }

    /// Warns at the line that holds, and returns the reason for the other.
    pub(crate) fn contradiction(&mut self, first: Line<'a>, second: Line<'a>, what: &str) -> Text {
        self.warn(first, texts::other_row_differs(second.name_for(first), what));
        texts::other_row_taken(first.name_for(second), what)
    }

    pub(crate) fn finish(mut self) -> Vec<Resolved> {
        for (resolved, list) in self.resolved.iter_mut().zip(self.lists) {
            resolved.tables.sort_by_key(|it| civil::position(it.table.name));
            resolved.rejected.sort_by_key(|it| it.source);
            resolved.reviews.sort_by_key(|it| it.source);
            resolved.warnings.sort_by_key(|it| it.source);
            resolved.warnings.retain(|warning| {
                resolved.rejected.binary_search_by_key(&warning.source, |it| it.source).is_err()
                    && resolved
                        .reviews
                        .binary_search_by_key(&warning.source, |it| it.source)
                        .is_err()
            });
            let asked = list.asked.borrow();
            let is_asked =
                |it: &&Remark| asked.contains(&it.source) || list.doubts.contains_key(&it.source);
            resolved.asked = resolved.rejected.iter().filter(is_asked).count();
            resolved.new_words = list.new_words.take();
            resolved.taken =
                list.table.rows.len() - resolved.rejected.len() - resolved.reviews.len();
        }
        self.resolved
    }
}
