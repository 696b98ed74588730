//! Values and statuses of the rows that views give.

use super::*;
use schema::EntityKind;
use schema::calendar::{DAY_US, HOUR_US};
use schema::table::{Cell, encode_row};
use schema::{Kind, RowQuery, civil};

const NOW_US: i64 = 1_800_000_000_000_000;

#[derive(Default)]
struct Rows(BTreeMap<(usize, String), Vec<u8>>);

impl Rows {
    fn with(mut self, table: &str, key: &str, cells: &[(&str, Cell)]) -> Self {
        let at = civil::TABLES.iter().position(|each| each.name == table).unwrap();
        let columns = civil::TABLES[at].columns;
        let mut row = vec![Cell::Null; columns.len()];
        row[0] = Cell::text(key);
        for (name, cell) in cells {
            row[civil::TABLES[at].position(name).unwrap()] = cell.clone();
        }
        self.0.insert((at, key.to_owned()), encode_row(&row).unwrap());
        self
    }
}

impl RowSource for Rows {
    fn row(&self, table: usize, key: Key<'_>) -> Option<Cells<'_>> {
        let key = String::from_utf8(key.bytes().to_vec()).unwrap();
        self.0.get(&(table, key)).map(|bytes| Cells::of(bytes))
    }

    fn select(&self, _: &RowQuery<'_>) -> Vec<(i64, Cells<'_>)> {
        Vec::new()
    }
}

fn view() -> FeatureView {
    FeatureView::parse(
        "name = 'v'\nentity = 'resident'\nversion = 1\nfeature = [\n\
         { name = 'door_n', kind = 'door', aggregate = 'count', window = '1h' },\n\
         { name = 'door_mean', kind = 'door', aggregate = 'mean', window = '1h', default = -1 },\n\
         { name = 'gas_n', kind = 'gas', aggregate = 'count', window = '7d', default = -1 },\n\
         { name = 'seen_s', kind = 'any', aggregate = 'time_since_s', ttl_us = 3_600_000_000 },\n\
         { name = 'income', column = 'resident.household_id>household.income_pc', default = 9 },\n\
         { name = 'age', column = 'resident.birth_ym', transform = 'years_since', ttl_us = 86_400_000_000 },\n]",
    )
    .unwrap()
}

fn rows() -> Rows {
    let held = Cell::Time(NOW_US - 2 * DAY_US);
    let resident =
        [("household_id", Cell::text("h")), ("birth_ym", Cell::text("1940-02")), ("as_of", held)];
    Rows::default().with("resident", "r", &resident).with(
        "household",
        "h",
        &[("income_pc", Cell::Real(1200.5))],
    )
}

#[test]
fn every_value_says_where_it_came_from() {
    let mut store = Store::new();
    store.advance(NOW_US);
    store.record(EntityKind::Resident, "r", Kind::Door, NOW_US - 2 * HOUR_US, 1.0);
    let vector = store.read(&view(), "r", 0, &rows());
    assert_eq!(vector.values, [0.0, -1.0, -1.0, 7200.0, 1200.5, 86.0]);
    let want = [
        Status::Present, // No door event within the hour, but there is a door sensor.
        Status::Default, // No mean of nothing.
        Status::Default, // No gas sensor.
        Status::Stale,
        Status::Present,
        Status::Stale,
    ];
    assert_eq!(vector.statuses, want);
    let door_us = NOW_US - 2 * HOUR_US;
    assert_eq!(vector.event_times_us, [door_us, 0, 0, door_us, 0, NOW_US - 2 * DAY_US]);
    assert_eq!((vector.as_of_us, vector.oldest_us()), (NOW_US, Some(NOW_US - 2 * DAY_US)));
    assert_eq!(vector.missing().collect::<Vec<_>>(), ["door_mean", "gas_n"]);
}

#[test]
fn expressions_see_what_the_vector_shows() {
    use Status::{Default, Present, Stale};
    let view = FeatureView::parse(
        "name = 'v'\nentity = 'resident'\nversion = 1\n\
         request = [{ name = 'visits' }, { name = 'weight', default = 2 }]\nfeature = [\n\
         { name = 'doors', kind = 'door', aggregate = 'count', window = '1h' },\n\
         { name = 'gas', kind = 'gas', aggregate = 'mean', window = '1h', default = 5, ttl_us = 60_000_000 },\n\
         { name = 'both', expression = 'doors + gas', default = -1 },\n\
         { name = 'either', expression = 'coalesce(gas, doors) * request.weight' },\n\
         { name = 'sent', expression = 'request.visits + either', default = 7 },\n]",
    )
    .unwrap();
    let mut store = Store::serving([view.clone()].iter());
    store.advance(NOW_US);
    store.record(EntityKind::Resident, "r", Kind::Door, NOW_US - 5, 1.0);
    let read = |store: &Store, request: &[Option<f64>]| {
        store
            .read_asked(&view, &Asked { key: "r", as_of_us: NOW_US, rows: &(), request, keys: &[] })
    };
    let vector = read(&store, &[]);
    assert_eq!(vector.values, [1.0, 5.0, -1.0, 2.0, 7.0]);
    assert_eq!(vector.statuses, [Present, Default, Default, Present, Default]);
    assert_eq!(vector.event_times_us, [NOW_US - 5, 0, 0, NOW_US - 5, 0]);
    store.record(EntityKind::Resident, "r", Kind::Gas, NOW_US - HOUR_US, 0.5);
    let vector = read(&store, &[Some(3.0), Some(10.0)]);
    assert_eq!(vector.values, [1.0, 0.5, 1.5, 5.0, 8.0]);
    assert_eq!(vector.statuses, [Present, Stale, Stale, Stale, Stale]);
    let unknown =
        Asked { key: "nobody", as_of_us: NOW_US, rows: &(), request: &[Some(1.0)], keys: &[] };
    assert_eq!(store.read_asked(&view, &unknown).statuses, [Status::NotFound; 5]);
}

#[test]
fn an_unknown_entity_has_defaults_and_says_so() {
    let vector = Store::new().read(&view(), "nobody", NOW_US, &rows());
    assert_eq!(vector.statuses, [Status::NotFound; 6]);
    assert_eq!(vector.values, [0.0, -1.0, -1.0, 0.0, 9.0, 0.0]);
    assert!(!vector.is_found());
    assert!(!Store::new().read(&view(), "r", NOW_US, &()).is_found());
}

#[test]
fn a_row_without_events_is_an_entity_too() {
    let doors = "name = 'v'\nentity = 'resident'\nversion = 1\n[[feature]]\n\
                 name = 'n'\nkind = 'door'\naggregate = 'count'\nwindow = '1h'";
    let vector = Store::new().read(&FeatureView::parse(doors).unwrap(), "r", NOW_US, &rows());
    assert_eq!(vector.statuses, [Status::Default]);
}
