//! Features over the newest rows of a table in which an entity has several.

use std::fmt;

use crate::aggregates::aggregate::Aggregate;
use crate::aggregates::part::percentile;
use crate::aggregates::summary::{Reading, Summary};
use crate::views::column::{ColumnPath, PathError, Step, find_column};
use crate::views::row_filter::{RowFilter, VALUES_MAX};
use crate::views::view::{FeatureDef, Source};
use crate::windows::window::Window;
use crate::windows::zones::Edges;
use schema::derived::CASE_COLUMNS_OMITTED;
use schema::table::{Column, ColumnType, Table};
use schema::{
    CHRONICLES, CellRef, Chronicle, EntityKind, Key, ROWS_READ_MAX, RowQuery, RowSource, civil,
    fixed,
};

/// The window of a feature over cases that names none.
const CASE_WINDOW: Window = Window::D365;
/// How many rows are read of an entity's own cases and a provider's own services, which are there to be counted.
const ROWS_COUNTED_MAX: usize = 10_000;

/// What a feature can make of rows.
const AGGREGATES: [Aggregate; 7] = [
    Aggregate::Last,
    Aggregate::Count,
    Aggregate::Sum,
    Aggregate::Mean,
    Aggregate::Min,
    Aggregate::Max,
    Aggregate::TimeSinceS,
];

/// A column of a table of which an entity has several rows.
#[derive(Clone, Debug, PartialEq)]
pub struct RowsColumn {
    table: usize,
    column: usize,
    pub(crate) via: Option<ColumnPath>,
    pub(crate) filter: RowFilter,
    /// Only so many of the newest rows count.
    pub newest: Option<std::num::NonZeroU32>,
    /// Whether all rows count otherwise.
    pub is_exact: bool,
}

/// Which rows are read for an entity. Features with equal selections share one lookup, online and in SQL.
#[derive(Clone, Debug, PartialEq)]
pub struct RowSelection {
    pub chronicle: Chronicle,
    /// Leads to the owner's key. Without it the entity is the owner.
    pub via: Option<ColumnPath>,
    pub filter: RowFilter,
    /// The entity is a row of the same table: only rows that happened before it count.
    pub only_earlier: bool,
    /// How many of the newest matching rows are read.
    pub limit: usize,
}

/// Why a feature cannot be made of rows.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RowsError {
    #[error(transparent)]
    Name(#[from] PathError),
    #[error(
        "table {table} does not have several rows of one {entity}: those that do are {known}; `via` reads the rows of another entity"
    )]
    Single { table: &'static str, entity: EntityKind, known: String },
    #[error(
        "aggregate {0} is not for rows: they have last, count, sum, mean, min, max, median, p1 to p99 and time_since_s"
    )]
    Aggregate(Aggregate),
    #[error("aggregate {aggregate} needs numbers, and column {table}.{column} holds {kind:?}")]
    NoNumber { aggregate: Aggregate, table: &'static str, column: &'static str, kind: ColumnType },
    #[error(
        "via = {via:?} must begin in table {own} and end at a resident_key, dwelling_id, org_id or canteen_id"
    )]
    Via { via: String, own: &'static str },
    #[error(
        "where: {table}.{column} holds {kind:?}; a Text, Int or Bool column takes a value of its type, or a list of 1 to {VALUES_MAX}"
    )]
    Filter { table: &'static str, column: &'static str, kind: ColumnType },
    #[error("where names no column: name one, as in {{ kind = \"meal\" }}, or leave it out")]
    EmptyFilter,
    #[error("column alert.{0} is not kept for features")]
    Omitted(String),
}

/// A column that features over rows can read.
pub(crate) fn readable_column(
    table: &str,
    column: &str,
) -> Result<(&'static Table, usize), RowsError> {
    if table == "alert" && CASE_COLUMNS_OMITTED.contains(&column) {
        return Err(RowsError::Omitted(column.to_owned()));
    }
    Ok(find_column(table, column)?)
}

/// The column with its `via` and `where`. Part of a view's fingerprint, so the form must stay.
impl fmt::Display for RowsColumn {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.column().name)?;
        if let Some(via) = &self.via {
            write!(out, " via {}", via.as_str())?;
        }
        if self.filter.written().is_some() {
            write!(out, " where {}", self.filter)?;
        }
        self.newest.map_or(Ok(()), |count| write!(out, " newest {count}"))
    }
}

impl RowsColumn {
    pub(crate) fn parse(
        table: &str,
        column: &str,
        via: Option<&str>,
        filter: Option<&toml::Table>,
    ) -> Result<Self, RowsError> {
        Ok(Self {
            column: readable_column(table, column)?.1,
            newest: None,
            is_exact: false,
            table: civil::position(table).unwrap_or_default(),
            via: via.map(str::parse).transpose()?,
            filter: filter
                .map(|it| RowFilter::parse(table, it.clone()))
                .transpose()?
                .unwrap_or_default(),
        })
    }

    pub fn table(&self) -> &'static Table {
        &civil::TABLES[self.table]
    }

    pub fn column(&self) -> &'static Column {
        &self.table().columns[self.column]
    }

    pub(crate) fn via_steps(&self) -> &[Step] {
        self.via.as_ref().map_or(&[], ColumnPath::steps)
    }

    /// The window that holds for a feature that names this one. Cases are not kept for ever.
    pub fn window(&self, named: Option<Window>) -> Option<Window> {
        named.or((self.table().name == "alert").then_some(CASE_WINDOW))
    }

    /// The kind of entity whose rows are read.
    fn owner(&self, entity: EntityKind) -> Result<EntityKind, RowsError> {
        let Some(via) = &self.via else { return Ok(entity) };
        let own = entity.table_name();
        let begins_right = via.steps().first().is_some_and(|step| step.table.name == own);
        let end = via.steps().last().map(|step| step.column().name).filter(|_| begins_right);
        let mut owners = CHRONICLES.iter().flat_map(|(.., owners)| *owners);
        let owner = owners.find(|(_, column)| Some(*column) == end).map(|(owner, _)| *owner);
        owner.ok_or_else(|| RowsError::Via { via: via.as_str().to_owned(), own })
    }

    /// Which rows are read for an entity; nothing where it has no several rows there.
    pub fn selection(&self, entity: EntityKind) -> Option<RowSelection> {
        let owner = self.owner(entity).ok()?;
        let (_, chronicle) =
            Chronicle::all_of(self.table()).into_iter().find(|it| it.0 == owner)?;
        let is_counted = self.via.is_none() && self.is_of_cases_or_provider(owner);
        Some(RowSelection {
            chronicle,
            via: self.via.clone(),
            filter: self.filter.clone(),
            only_earlier: self.table().name == entity.table_name(),
            limit: match self.newest {
                Some(count) => count.get() as usize,
                None if self.is_exact => RowSelection::NO_LIMIT,
                None if is_counted => ROWS_COUNTED_MAX,
                None => ROWS_READ_MAX,
            },
        })
    }

    fn is_of_cases_or_provider(&self, owner: EntityKind) -> bool {
        matches!(
            (self.table().name, owner),
            ("alert", _) | ("service_record", EntityKind::Organisation)
        )
    }

    pub(crate) fn check(&self, entity: EntityKind, aggregate: Aggregate) -> Result<(), RowsError> {
        let (table, column) = (self.table().name, self.column());
        if self.selection(entity).is_none() {
            let entity = self.owner(entity)?;
            let has_rows = |owners: &[(EntityKind, &str)]| owners.iter().any(|of| of.0 == entity);
            let known = CHRONICLES.iter().filter(|(.., owners)| has_rows(owners));
            let known: Vec<&str> = known.map(|(name, ..)| *name).collect();
            let known = if known.is_empty() { "none".to_owned() } else { known.join(", ") };
            return Err(RowsError::Single { table, entity, known });
        }
        if !AGGREGATES.contains(&aggregate) && !matches!(aggregate, Aggregate::Percentile(_)) {
            return Err(RowsError::Aggregate(aggregate));
        }
        let is_number =
            matches!(column.kind, ColumnType::Bool | ColumnType::Int | ColumnType::Real);
        if is_number || !reads_numbers(aggregate) {
            return Ok(());
        }
        Err(RowsError::NoNumber { aggregate, table, column: column.name, kind: column.kind })
    }
}

impl RowSelection {
    pub const NO_LIMIT: usize = u32::MAX as usize;

    /// The query for one entity; nothing where `via` leads to no key.
    pub(crate) fn query<'a>(
        &'a self,
        entity: Key<'a>,
        rows: &'a dyn RowSource,
        (from_us, mut to_us): (i64, i64),
    ) -> Option<RowQuery<'a>> {
        let mut owner = entity;
        for (at, step) in self.via.iter().flat_map(ColumnPath::steps).enumerate() {
            let row = rows.row(civil::position(step.table.name)?, owner)?;
            if at == 0 && self.only_earlier {
                let own_us = row.clone().nth(self.chronicle.time).and_then(Chronicle::time_us);
                to_us = own_us.map_or(to_us, |own_us| to_us.min(own_us - 1));
            }
            owner = Key::of(row.text_at(step.column)?);
        }
        let (of, filter, limit) = (self.chronicle, &self.filter, self.limit);
        let query = RowQuery { of, owner, span_us: (from_us, to_us), filter, limit };
        (self.via.is_none() || !owner.bytes().is_empty()).then_some(query)
    }
}

/// Whether it matters what stands in the column, and not only that something does.
pub fn reads_numbers(aggregate: Aggregate) -> bool {
    !matches!(aggregate, Aggregate::Count | Aggregate::TimeSinceS)
}

/// The features of a view that are made of the rows of one table.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ChroniclePlan {
    selection: RowSelection,
    features: Vec<RowsPlan>,
}

#[derive(Clone, Debug, PartialEq)]
struct RowsPlan {
    feature: usize,
    column: usize,
    aggregate: Aggregate,
    window: Option<Window>,
}

impl RowsPlan {
    fn start_us(&self, edges: &Edges<'_>) -> i64 {
        self.window.map_or(0, |window| edges.start_us(window))
    }

    /// The cell in millionths; nothing where the row says nothing for this feature.
    fn value(&self, cell: CellRef<'_>) -> Option<i64> {
        if reads_numbers(self.aggregate) {
            return cell.as_number().and_then(fixed::to_micros);
        }
        (cell != CellRef::Null).then_some(0)
    }
}

impl ChroniclePlan {
    /// Those of a view, whose features were checked.
    pub(crate) fn all_of(entity: EntityKind, features: &[FeatureDef]) -> Vec<Self> {
        let mut all: Vec<Self> = Vec::new();
        for (feature, def) in features.iter().enumerate() {
            let Source::Rows { ref of, aggregate, window } = def.source else { continue };
            let Some(selection) = of.selection(entity) else { continue };
            let plan =
                RowsPlan { feature, column: of.column, aggregate, window: of.window(window) };
            match all.iter_mut().find(|each| each.selection == selection) {
                Some(known) => known.features.push(plan),
                None => all.push(Self { selection, features: vec![plan] }),
            }
        }
        all
    }

    /// Of each feature that has a value: its place, the value, and when the newest row in it happened.
    pub(crate) fn read(
        &self,
        (key, rows): (Key<'_>, &dyn RowSource),
        edges: &Edges<'_>,
        put: &mut dyn FnMut(usize, f64, i64),
    ) {
        let as_of_us = edges.as_of_us;
        let starts_us = self.features.iter().map(|plan| plan.start_us(edges));
        let from_us = starts_us.min().unwrap_or(as_of_us);
        let Some(query) = self.selection.query(key, rows, (from_us, as_of_us)) else { return };
        let rows = rows.select(&query);
        // Features of one column, such as a sum and a count, share its decoded cells.
        let (mut decoded, mut column) = (None, Vec::with_capacity(rows.len()));
        for plan in &self.features {
            if decoded.replace(plan.column) != Some(plan.column) {
                column.clear();
                column.extend(rows.iter().map(|(at_us, cells)| {
                    (at_us, cells.clone().nth(plan.column).unwrap_or_default())
                }));
            }
            let start_us = plan.start_us(edges);
            let (mut all, mut values) = (Summary::default(), Vec::new());
            for &(at_us, cell) in column.iter().filter(|(at_us, _)| **at_us >= start_us) {
                if let Some(value) = plan.value(cell) {
                    all.add(Reading { at_us: *at_us, value });
                    if let Aggregate::Percentile(_) = plan.aggregate {
                        values.push((value, 1));
                    }
                }
            }
            let value = match plan.aggregate {
                Aggregate::Percentile(percent) => percentile(values, percent),
                aggregate => all.value(aggregate, start_us, as_of_us),
            };
            if let Some(value) = value {
                put(plan.feature, value, all.last.map_or(0, |last| last.at_us));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::views::view::FeatureView;

    fn view(entity: &str, feature: &str) -> Result<FeatureView, String> {
        let head =
            format!("name = 'v'\nentity = '{entity}'\nversion = 1\n[[feature]]\nname = 'a'\n");
        FeatureView::parse(&format!("{head}{feature}")).map_err(|error| error.to_string())
    }

    #[test]
    fn a_view_of_rows_leads_back_and_has_its_own_fingerprint() {
        let minutes = "rows = 'service_record'\nof = 'minutes'\naggregate = 'sum'\nwindow = '90d'";
        let of_minutes = view("resident", minutes).unwrap();
        assert_eq!(FeatureView::parse(&of_minutes.to_toml().unwrap()).unwrap(), of_minutes);
        for other in [minutes.replace("minutes", "price_fen"), minutes.replace("90d", "7d")] {
            let other = view("resident", &other).unwrap();
            assert_ne!(other.fingerprint(), of_minutes.fingerprint());
        }
    }

    #[test]
    fn a_refusal_names_the_cause() {
        for (entity, feature, want) in [
            (
                "resident",
                "rows = 'visits'\nof = 'tier'\naggregate = 'count'",
                "nearest is \"visit\"",
            ),
            (
                "resident",
                "rows = 'visit'\nof = 'done_t'\naggregate = 'count'",
                "nearest is \"done_ts\"",
            ),
            ("resident", "rows = 'household'\nof = 'size'\naggregate = 'last'", "meal, visit"),
            (
                "organisation",
                "rows = 'visit'\nof = 'tier'\naggregate = 'count'",
                "one organisation",
            ),
            ("device", "rows = 'visit'\nof = 'tier'\naggregate = 'count'", "are none"),
            (
                "resident",
                "rows = 'visit'\nof = 'tier'\naggregate = 'sum'\nwindow = '7d'",
                "visit.tier holds Text",
            ),
            ("resident", "rows = 'meal'\nof = 'price_fen'\naggregate = 'sum'", "needs a window"),
            (
                "resident",
                "rows = 'meal'\nof = 'price_fen'\naggregate = 'std'\nwindow = '7d'",
                "not for rows",
            ),
            ("resident", "rows = 'meal'\naggregate = 'count'", "either"),
            ("resident", "rows = 'meal'\nof = 'ts'\nkind = 'door'\naggregate = 'count'", "either"),
        ] {
            let said = view(entity, feature).unwrap_err();
            assert!(said.contains(want) && !said.contains('\n'), "{feature}: {said}");
        }
    }
}
