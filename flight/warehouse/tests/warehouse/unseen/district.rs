//! A small district of three streets, made twice: what a sight shows is the same in both, what it hides is not.

use std::path::Path;

use fuzz::Chance;
use schema::civil;
use schema::dictionary::{Owner, belonging, class};
use schema::table::{Cell, Column, ColumnType, Table};
use warehouse::{Recording, Settings, Sight, WAREHOUSE_FILE, Warehouse};

use crate::folder::settings;

pub(crate) const STREETS: usize = 3;
/// Rows of a street in each table that is seen.
const ROWS: usize = 5;

/// The code of a street; its communities follow with three more digits.
pub(crate) fn street(at: usize) -> String {
    format!("99010100{at}")
}

/// Where a row stands: in a street, by its number there.
#[derive(Clone, Copy)]
struct Place {
    street: usize,
    number: usize,
}

impl Place {
    /// The text that a column has which names something: the same in every table.
    fn key(self, column: &str) -> String {
        format!("{column} {}.{}", self.street, self.number)
    }

    fn region(self) -> String {
        format!("{}{:03}", street(self.street), self.number)
    }
}

/// A warehouse for a sight. What `hidden` gives is different in each: the number of hidden rows, their cells, and
/// the cells of hidden columns.
pub(crate) fn district(folder: &Path, sight: &Sight, hidden: u64) -> Warehouse {
    // With two threads, a statement that has two mistakes fails with either one.
    let settings = Settings { threads: 1, ..settings() };
    let warehouse = Warehouse::open(&folder.join(WAREHOUSE_FILE), settings).unwrap();
    let rows = |table: &'static Table| {
        let mut rows = Vec::new();
        for street in 0..STREETS {
            let is_seen = sees(sight, table, street);
            let count = if is_seen { ROWS } else { ROWS + (hidden as usize % 3) * 4 };
            for number in 0..count {
                let place = Place { street, number };
                rows.push((number, row(table, place, sight, is_seen, hidden)));
            }
        }
        // Streets stand among each other, so that hidden rows lie between those that are seen.
        rows.sort_by_key(|(number, _)| *number);
        (table, rows.into_iter().map(|(_, row)| row).collect())
    };
    // Whoever asks notes it here, too, so this one fills by itself.
    let tables = civil::TABLES.iter().filter(|table| table.name != "query_log");
    let appends = tables.map(rows).collect();
    warehouse.record(&Recording { through: 7, appends, ..Recording::default() }).unwrap();
    warehouse
}

/// Whether a sight shows the rows of a street.
pub(crate) fn sees(sight: &Sight, table: &Table, at: usize) -> bool {
    let Some(regions) = &sight.regions else { return true };
    match belonging(table.name) {
        None => true,
        Some([]) => false,
        Some(_) => regions.iter().any(|region| street(at).starts_with(region)),
    }
}

fn row(table: &Table, place: Place, sight: &Sight, is_seen: bool, hidden: u64) -> Vec<Cell> {
    let seed = |column: usize, salt: u64| {
        let place = (place.street * 100 + place.number) as u64;
        Chance(salt << 40 | place << 20 | (table.name.len() * 64 + column) as u64)
    };
    let cell = |(at, column): (usize, &Column)| {
        match (table.name, column.name) {
            // These are validated, or change the clock for every reader.
            (_, "geojson" | "successor") | ("time_zone", "name") => return Cell::Null,
            // No correction may delete an event, and no entry has this index.
            ("event_correction", "event_index") => return Cell::Int(-987_654_321),
            // Random keys would collide, and so change the number of rows.
            ("region_path", "code12") => return Cell::Text(place.key(column.name)),
            ("lake_file", "first_index") => {
                return Cell::Int((place.street * 100 + place.number) as i64);
            }
            _ => {}
        }
        if column.kind == ColumnType::Text && names_something(column.name) {
            return Cell::Text(place.key(column.name));
        }
        if is_seen && class(table.name, column.name) <= sight.class {
            value(column.kind, &mut seed(at, 0), false)
        } else {
            value(column.kind, &mut seed(at, hidden + 1), true)
        }
    };
    let mut row: Vec<Cell> = table.columns.iter().enumerate().map(cell).collect();
    let lines = belonging(table.name).unwrap_or_default();
    // Rows that everybody sees belong to no street.
    let placed: Vec<_> = lines.iter().filter(|line| line.owner != Owner::Anybody).collect();
    if let Some(&line) = placed.get(place.number % placed.len().max(1)) {
        let owner = match &line.owner {
            Owner::Region => place.region(),
            Owner::Grid => place.key("grid_id"),
            Owner::Building => place.key("building_id"),
            Owner::Dwelling => place.key("dwelling_id"),
            Owner::Household => place.key("household_id"),
            Owner::Resident => place.key("resident_key"),
            Owner::Anybody => "anybody".to_owned(),
            Owner::RowOf(other) => {
                let other = civil::table(other).unwrap();
                let same = other.position(&line.column).is_some();
                place.key(if same { &line.column } else { other.columns[0].name })
            }
        };
        // Lines before the one that decides do not apply.
        for before in lines.iter().take_while(|each| *each != line) {
            row[table.position(&before.column).unwrap()] = Cell::Null;
        }
        row[table.position(&line.column).unwrap()] = Cell::Text(owner);
        if let Some((column, value)) = &line.only {
            row[table.position(column).unwrap()] = Cell::text(value.as_str());
        }
    }
    row
}

fn names_something(column: &str) -> bool {
    column.ends_with("_id") || column.ends_with("_key")
}

/// Hidden cells have more of what makes an expression fail, and a mark that no answer may show.
fn value(kind: ColumnType, dice: &mut Chance, is_hidden: bool) -> Cell {
    const TEXTS: [&str; 8] = ["12", "alone", "3.5", "2026-01-02", "a.c", "F", "", "month"];
    const HIDDEN: [&str; 8] =
        ["(", "[a", "\\", "HIDDEN", "9999999999999999999", "%d", "2026-13-77", "{"];
    let numbers: &[i64] = if is_hidden { &[i64::MIN, -7, 300, i64::MAX] } else { &[0, 1, 2, 3, 7] };
    if dice.below(6) == 0 {
        return Cell::Null;
    }
    let text = |dice: &mut Chance| (*dice.one(if is_hidden { &HIDDEN } else { &TEXTS })).to_owned();
    match kind {
        ColumnType::Bool => Cell::Bool(dice.below(2) == 0),
        ColumnType::Int => Cell::Int(*dice.one(numbers)),
        ColumnType::Real => Cell::Real(*dice.one(numbers) as f64 / 2.0),
        ColumnType::Text | ColumnType::Vector => Cell::Text(text(dice)),
        ColumnType::Time => {
            Cell::Time(1_767_000_000_000_000 + dice.below(90) as i64 * 86_400_000_000)
        }
        ColumnType::Date => Cell::Date(20_450 + dice.below(90) as i32),
        ColumnType::Texts => Cell::Texts((0..dice.below(3)).map(|_| text(dice)).collect()),
        ColumnType::Ints => Cell::Ints((0..dice.below(3)).map(|_| *dice.one(numbers)).collect()),
        ColumnType::Reasons => {
            let one = |_| (text(dice), *dice.one(numbers) as f64, 0.5);
            Cell::Reasons((0..2).map(one).collect())
        }
    }
}
