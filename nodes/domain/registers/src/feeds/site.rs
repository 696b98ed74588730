//! Feeds into the site's own columns and tables. Their rows have the declared layout, and are stored value by value.

use super::{FeedRow, FeedSpec, ToldRow, bit};
use schema::site::{Site, SiteTable};
use schema::table::{Cell, Table, decode_row, encode_row};
use std::sync::Arc;

/// A row of a built-in register, with the feed as it is for that register.
type Part = (Arc<FeedSpec>, ToldRow);

impl ToldRow {
    /// Stands for an empty value in a column that has no bit in `said`. No declared column has this type.
    pub const CLEARED: Cell = Cell::Ints(Vec::new());

    /// What the row says of a column, given its cell. A column without a bit is left out where its cell is empty.
    pub fn value(&self, at: usize, cell: &Cell) -> Option<Cell> {
        match cell {
            _ if bit(at) != 0 => (self.said & bit(at) != 0).then(|| cell.clone()),
            Cell::Null => None,
            _ if *cell == Self::CLEARED => Some(Cell::Null),
            _ => Some(cell.clone()),
        }
    }

    /// The row in today's layout, if it was written at a level at which the site's columns followed a narrower table.
    pub(super) fn widened(&self, table: &Table, level: u32) -> Option<Self> {
        let (width, added) = (table.width_at(level), table.added_columns().len());
        if width == table.columns.len() || !table.has_added_cells(&self.row.row) {
            return None;
        }
        let mut cells = decode_row(&self.row.row).ok()?;
        cells.splice(width..width, vec![Cell::Null; added]);
        let original = bit(width) - 1;
        let said = (self.said & original) | ((self.said & !original) << added);
        Some(Self {
            row: FeedRow { row: encode_row(&cells).ok()?, ..self.row },
            said,
            gone: self.gone,
        })
    }
}

impl FeedSpec {
    /// Whether the feed owns a column that is not part of the key.
    pub fn names(&self, column: &str) -> bool {
        self.columns.is_empty() || self.columns.iter().any(|each| each == column)
    }

    /// [`Self::check`] for a feed that may name what the site has declared.
    pub fn check_with(&self, site: &Site) -> Result<&'static Table, String> {
        let Some(table) = site.table(&self.table) else { return self.check() };
        let mut built_in = self.clone();
        built_in.columns.retain(|name| table.column(name).is_none());
        match built_in.columns.first() {
            _ if !table.is_own() => built_in.check(),
            Some(column) => {
                Err(format!("{}.{column} is not a column that a feed can own", table.name))
            }
            None => self.of_values(table).check(),
        }
    }

    /// What a row with declared columns is stored as; `None` for any other row.
    pub fn site_parts(&self, site: &Site, sent: &ToldRow) -> Option<Result<Vec<Part>, String>> {
        let table = site.table(&self.table)?;
        let built_in = table.subject().filter(|_| !table.is_own());
        let cells = decode_row(&sent.row.row).unwrap_or_default();
        let has_declared = built_in.is_none_or(|it| cells.len() > it.columns.len());
        has_declared.then(|| self.split((table, built_in), sent, &cells))
    }

    fn of_values(&self, table: &SiteTable) -> Self {
        let (feed, department) = (self.feed.clone(), self.department.clone());
        Self { feed, department, table: table.register().to_owned(), columns: Vec::new(), ..*self }
    }

    fn split(
        &self,
        (table, built_in): (&SiteTable, Option<&Table>),
        sent: &ToldRow,
        cells: &[Cell],
    ) -> Result<Vec<Part>, String> {
        let layout = table.layout();
        if !(table.key_width()..=layout.len()).contains(&cells.len()) {
            return Err(format!("the columns of {} have changed: send the row again", table.name));
        }
        let named = if sent.gone { u64::MAX } else { sent.said };
        let values = layout.iter().zip(cells).enumerate().filter_map(|(at, ((name, _), cell))| {
            let is_key = at < table.key_width();
            let value = if is_key || sent.gone { cell.clone() } else { sent.value(at, cell)? };
            Some((table.column(name).filter(|_| is_key || self.names(name))?, value))
        });
        let subject = cells.first().and_then(Cell::as_text).unwrap_or_default();
        let values = table.rows(subject, &values.collect::<Vec<_>>())?;
        let part = |spec: Arc<Self>, cells: &[Cell], said: u64| {
            let row = encode_row(cells).map_err(|error| error.to_string())?;
            let row = FeedRow { seq: sent.row.seq, time_us: sent.row.time_us, row };
            Ok((spec, ToldRow { row, said, gone: sent.gone }))
        };
        let hidden = |it: &Table| {
            let positions = table.columns.iter().filter_map(|column| it.position(&column.name));
            positions.filter(|_| sent.gone).fold(0, |all, at| all | bit(at))
        };
        let base = built_in.filter(|it| self.owned(it) & named & !hidden(it) != 0);
        let base =
            base.map(|it| part(Arc::new(self.clone()), &cells[..it.columns.len()], sent.said));
        let of_values = Arc::new(self.of_values(table));
        base.into_iter()
            .chain(values.iter().map(|row| part(Arc::clone(&of_values), row, u64::MAX)))
            .collect()
    }
}
