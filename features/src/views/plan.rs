//! How a view is read: each register row once, each series once, whatever the order of its features.

use crate::aggregates::aggregate::Aggregate;
use crate::aggregates::part::Part;
use crate::expressions::{ClockField, Expression, REQUEST_PREFIX};
use crate::sequences::Sequence;
use crate::views::chronicle::{ChroniclePlan, RowSelection};
use crate::views::column::{ColumnPath, SiteField, Step, Transform};
use crate::views::vector::{FeatureRows, Status};
use crate::views::view::{FeatureDef, RequestValue, Source};
use crate::windows::window::Window;
use schema::{EntityKind, KindName, civil};

/// The column that says when a register row held.
const HELD_COLUMN: &str = "as_of";

/// Follows from the features alone.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Plan {
    pub(crate) utc_offset_h: i8,
    /// A row comes behind the one that holds its key.
    pub(crate) rows: Vec<RowPlan>,
    /// How many cells all rows together give.
    pub(crate) cells: usize,
    pub(crate) chronicles: Vec<ChroniclePlan>,
    pub(crate) series: Vec<SeriesPlan>,
    pub(crate) incidents: Vec<IncidentPlan>,
    /// With the position of each among the features, and the type of the scored entity.
    pub(crate) scores: Vec<(usize, EntityKind, crate::ModelScore)>,
    /// With the position of each among the features.
    pub(crate) sequences: Vec<(usize, Sequence)>,
    /// Those of the helpers, then those of the features: each reads only what stands before it.
    pub(crate) expressions: Vec<ExpressionPlan>,
    /// The row of an entity of which nothing is known yet.
    pub(crate) blank: FeatureRows,
    /// By feature: after how long it is stale.
    pub(crate) ttls_us: Vec<Option<i64>>,
}

/// What is read of one register row.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct RowPlan {
    /// The table's place in [`civil::TABLES`].
    pub(crate) table: usize,
    /// The cell with its key; the entity's own key where there is none.
    pub(crate) key: Option<usize>,
    /// The rest of the key, in a value register.
    pub(crate) site: Option<SiteField>,
    /// Columns in rising order; their cells go to `first` and behind it.
    pub(crate) columns: Vec<usize>,
    pub(crate) first: usize,
    /// The cell that says since when the row holds.
    pub(crate) held: Option<usize>,
    pub(crate) features: Vec<CellPlan>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct CellPlan {
    pub(crate) feature: usize,
    pub(crate) cell: usize,
    pub(crate) transform: Transform,
}

/// A window, or the newest reading, and the features that are made of its values.
type WindowPlan = (Option<Window>, Vec<(usize, Aggregate)>);

/// What is read of the readings of one kind, or of all kinds together.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct SeriesPlan {
    pub(crate) kind: Option<KindName>,
    pub(crate) filter: Option<crate::EventFilter>,
    /// The shortest first.
    pub(crate) windows: Vec<WindowPlan>,
    pub(crate) parts: Vec<PartPlan>,
    /// The features whose part is not tiered.
    pub(crate) untiered: Vec<(usize, Aggregate, Option<Window>)>,
}

/// The cases that correct a feature's episodes.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct IncidentPlan {
    pub(crate) feature: usize,
    pub(crate) kind: Option<KindName>,
    pub(crate) window: Window,
    pub(crate) cases: RowSelection,
}

/// A feature that more than the values is kept for.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct PartPlan {
    pub(crate) feature: usize,
    pub(crate) part: Part,
    pub(crate) aggregate: Aggregate,
    pub(crate) window: Window,
    /// Of the view's day.
    pub(crate) hour: u8,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ExpressionPlan {
    pub(crate) feature: usize,
    pub(crate) expression: Expression,
    pub(crate) inputs: Vec<Input>,
}

/// Where an expression's name leads.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Input {
    Feature(usize),
    /// A value of the request, and what stands in where none is sent.
    Request(usize, Option<f64>),
    Clock(ClockField),
}

impl Plan {
    /// A value without a time is taken as fresh: a register row without `as_of` says nothing about its age.
    #[inline]
    pub(crate) fn is_stale(&self, feature: usize, at_us: i64, as_of_us: i64) -> bool {
        self.ttls_us[feature]
            .is_some_and(|ttl_us| at_us != 0 && as_of_us.saturating_sub(at_us) > ttl_us)
    }

    pub(crate) fn of(
        (entity, utc_offset_h): (EntityKind, i8),
        features: &[FeatureDef],
        width: usize,
        request: &[RequestValue],
    ) -> Self {
        let (mut draft, mut scores) = (Draft::default(), Vec::new());
        let mut series: Vec<SeriesPlan> = Vec::new();
        let (mut expressions, mut sequences, mut incidents) = (Vec::new(), Vec::new(), Vec::new());
        for (feature, def) in features.iter().enumerate() {
            match &def.source {
                Source::Window { kind, aggregate, window, hour, filter } => {
                    let of = place(
                        &mut series,
                        |each| (each.kind, each.filter) == (*kind, *filter),
                        || SeriesPlan { kind: *kind, filter: *filter, ..SeriesPlan::default() },
                    );
                    let part = aggregate.part_in(*window);
                    if !part.is_tiered() {
                        series[of].untiered.push((feature, *aggregate, *window));
                        continue;
                    }
                    if let Some(window) = window.filter(|_| part != Part::Values) {
                        let hour = hour.unwrap_or(0);
                        let plan = PartPlan { feature, part, aggregate: *aggregate, window, hour };
                        series[of].parts.push(plan);
                        if let Some(cases) = def.source.cases().and_then(|it| it.selection(entity))
                        {
                            incidents.push(IncidentPlan { feature, kind: *kind, window, cases });
                        }
                        continue;
                    }
                    let windows = &mut series[of].windows;
                    let at = place(windows, |each| each.0 == *window, || (*window, Vec::new()));
                    windows[at].1.push((feature, *aggregate));
                }
                // Rows are looked for by who has them, and another entity has a plan of its own.
                Source::Rows { .. } | Source::Joined(_) => {}
                Source::Score(score) => scores.push((
                    feature,
                    score.scored_kind(entity).unwrap_or(entity),
                    score.clone(),
                )),
                Source::Column { path, transform } => {
                    draft.add(feature, path, transform);
                }
                Source::Sequence(sequence) => sequences.push((feature, sequence.clone())),
                Source::Expression(expression) => expressions.push(ExpressionPlan {
                    feature,
                    expression: expression.clone(),
                    inputs: inputs(expression, features, request),
                }),
            }
        }
        for each in &mut series {
            each.windows.sort_by_key(|(window, _)| *window);
        }
        expressions.sort_by_key(|each| each.feature < width);
        let (rows, cells) = draft.lay_out();
        Self {
            rows,
            cells,
            utc_offset_h,
            chronicles: ChroniclePlan::all_of(entity, features),
            series,
            incidents,
            scores,
            sequences,
            expressions,
            blank: FeatureRows {
                values: features.iter().map(|def| def.default as f32).collect(),
                statuses: vec![Status::Default; features.len()],
                event_times_us: vec![0; features.len()],
                ..FeatureRows::default()
            },
            ttls_us: features.iter().map(|def| def.ttl_us).collect(),
        }
    }
}

/// Where the names lead; that they lead somewhere was checked.
fn inputs(expression: &Expression, all: &[FeatureDef], request: &[RequestValue]) -> Vec<Input> {
    let of = |name: &String| match name.strip_prefix(REQUEST_PREFIX) {
        Some(sent) => {
            let at = request.iter().position(|value| value.name == sent).unwrap_or_default();
            Input::Request(at, request.get(at).and_then(|value| value.default))
        }
        None => ClockField::named(name).map_or_else(
            || Input::Feature(all.iter().position(|def| def.name == *name).unwrap_or_default()),
            Input::Clock,
        ),
    };
    expression.names().iter().map(of).collect()
}

/// The place of the thing that fits, a new one's where none does.
fn place<T>(all: &mut Vec<T>, fits: impl Fn(&T) -> bool, make: impl FnOnce() -> T) -> usize {
    all.iter().position(fits).unwrap_or_else(|| {
        all.push(make());
        all.len() - 1
    })
}

/// Rows with the columns that are wanted of them, while paths are still being added.
#[derive(Default)]
struct Draft<'a> {
    rows: Vec<RowDraft<'a>>,
}

struct RowDraft<'a> {
    table: usize,
    /// The row and the column that hold the key.
    from: Option<(usize, usize)>,
    site: Option<&'a SiteField>,
    columns: Vec<usize>,
    held: Option<usize>,
    features: Vec<(usize, usize, &'a Transform)>,
}

impl<'a> Draft<'a> {
    fn add(&mut self, feature: usize, path: &'a ColumnPath, transform: &'a Transform) {
        let mut from = None;
        let mut row = 0;
        for (number, (step, site)) in (1..).zip(path.steps_with_fields()) {
            let table = civil::TABLES.iter().position(|each| each.name == step.table.name);
            let table = table.unwrap_or_default();
            row = place(
                &mut self.rows,
                |each| each.table == table && each.from == from && each.site == site,
                || {
                    let held = step.table.position(HELD_COLUMN);
                    let columns = held.into_iter().collect();
                    RowDraft { table, from, site, columns, held, features: Vec::new() }
                },
            );
            let columns = &mut self.rows[row].columns;
            // A key of the site's own is a text, or the number in the cell before it.
            let is_link = site.is_some() && number < path.steps().len();
            for column in [step.column].into_iter().chain(is_link.then_some(schema::site::NUMBER)) {
                if let Err(at) = columns.binary_search(&column) {
                    columns.insert(at, column);
                }
            }
            from = Some((row, step.column));
        }
        if let Some((_, column)) = from {
            self.rows[row].features.push((feature, column, transform));
        }
    }

    /// Gives every wanted cell its number. A row was made behind the one that its key comes from.
    fn lay_out(self) -> (Vec<RowPlan>, usize) {
        let mut rows: Vec<RowPlan> = Vec::with_capacity(self.rows.len());
        let mut cells = 0;
        for draft in self.rows {
            let first = cells;
            cells += draft.columns.len();
            let cell = |column: usize| first + draft.columns.partition_point(|at| *at < column);
            rows.push(RowPlan {
                table: draft.table,
                key: draft.from.map(|(row, column)| {
                    let holder: &RowPlan = &rows[row];
                    holder.first + holder.columns.partition_point(|at| *at < column)
                }),
                site: draft.site.cloned(),
                held: draft.held.map(cell),
                features: (draft.features.into_iter())
                    .map(|(feature, column, transform)| CellPlan {
                        feature,
                        cell: cell(column),
                        transform: civil::TABLES.get(draft.table).map_or_else(
                            || transform.clone(),
                            |table| transform.meant(&Step { table, column }),
                        ),
                    })
                    .collect(),
                columns: draft.columns,
                first,
            });
        }
        (rows, cells)
    }
}
