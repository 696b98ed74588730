//! The numbers of a chart, taken out of an answer.

use crate::atlas::local_name;
use crate::numbers::Notation;
use crate::words::Label;
use crate::{Chart, ChartKind, Column, Format, Rendered, Value};
use std::collections::{BTreeMap, BTreeSet};

/// The most categories, periods as bars, and points of a line or regions of a map.
const CATEGORIES_MAX: usize = 20;
const PERIODS_MAX: usize = 60;
pub(super) const POINTS_MAX: usize = 2_000;
/// The most series; the rest share the last one.
pub(super) const SERIES_MAX: usize = 8;

/// A number, or why there is none. A number that is also hidden is the published part of a sum.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Datum {
    pub(crate) value: Option<f64>,
    pub(crate) is_hidden: bool,
}

impl Datum {
    /// Text among numbers stands for a hidden one.
    pub(crate) fn new(cell: &Value, format: Format) -> Self {
        let divisor = if format == Format::Yuan { 100.0 } else { 1.0 };
        let value = cell.as_number().map(|number| number / divisor);
        Self { value, is_hidden: matches!(cell, Value::Text(_)) }
    }

    fn merge(self, other: Self, adds_up: bool) -> Self {
        let values = self.value.into_iter().chain(other.value);
        let value = values.reduce(|a, b| if adds_up { a + b } else { a.max(b) });
        Self { value, is_hidden: self.is_hidden || other.is_hidden }
    }

    pub(crate) fn text(self, notation: Notation) -> String {
        match (self.value, self.is_hidden) {
            (Some(value), false) => notation.short(value),
            (Some(value), true) => format!("≥{}", notation.short(value)),
            (None, true) => Label::Hidden.of(notation.language).to_owned(),
            (None, false) => Label::Unknown.of(notation.language).to_owned(),
        }
    }
}

/// One position along the axis, or one region.
#[derive(Clone, Debug, Default)]
pub(crate) struct Category {
    /// What distinguishes it from others with its label.
    pub(super) key: String,
    pub(crate) label: String,
    /// Its place on an axis of numbers or days.
    pub(super) position: Option<f64>,
    /// One for each series.
    pub(crate) values: Vec<Datum>,
    /// The limit or target.
    pub(crate) reference: Datum,
    pub(crate) low: Datum,
    pub(crate) high: Datum,
}

impl Category {
    pub(crate) fn sum(&self) -> Datum {
        self.values.iter().fold(Datum::default(), |sum, datum| sum.merge(*datum, true))
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Plot<'a> {
    pub(crate) chart: &'a Chart,
    pub(crate) notation: Notation,
    pub(crate) series: Vec<String>,
    /// The title of the limit or target.
    pub(crate) reference: Option<String>,
    pub(crate) categories: Vec<Category>,
    /// Whether the axis is one of time.
    pub(crate) is_timeline: bool,
    /// What a reader must know about how the rows became this chart.
    pub(crate) remarks: Vec<String>,
}

/// The cells of a column, or of a fact that is a list.
pub(super) struct Field<'a> {
    pub(super) column: &'a Column,
    pub(super) cells: Vec<&'a Value>,
}

impl Field<'_> {
    pub(super) fn cell(&self, row: usize) -> &Value {
        self.cells.get(row).copied().unwrap_or(&Value::Null)
    }

    pub(super) fn datum(&self, row: usize) -> Datum {
        Datum::new(self.cell(row), self.column.format)
    }
}

/// The distinct names in their order, and each row's place among them.
pub(super) fn group(rendered: &Rendered<'_>, rows: &[String]) -> (Vec<String>, Vec<usize>) {
    let mut seen: Vec<&String> = Vec::new();
    for name in rows {
        if seen.len() <= SERIES_MAX && !seen.contains(&name) {
            seen.push(name);
        }
    }
    let has_rest = seen.len() > SERIES_MAX;
    seen.truncate(SERIES_MAX - usize::from(has_rest));
    let places =
        rows.iter().map(|name| seen.iter().position(|it| *it == name).unwrap_or(seen.len()));
    let names = seen.iter().map(|name| local_name(name, rendered.language));
    let names = names.chain(has_rest.then(|| Label::Other.of(rendered.language)));
    (names.map(str::to_owned).collect(), places.collect())
}

/// A line that adds up rows has no point where one of them is unknown: the rest would look like a fall.
fn drawn_rows(chart: &Chart, keys: &[String], values: &Field<'_>) -> Vec<usize> {
    let is_sum = chart.kind == ChartKind::Line && chart.split.is_none() && chart.y.len() == 1;
    let is_unknown = |row: &usize| *values.cell(*row) == Value::Null;
    let gaps: BTreeSet<&String> =
        (0..keys.len()).filter(|row| is_sum && is_unknown(row)).map(|row| &keys[row]).collect();
    (0..keys.len()).filter(|row| is_unknown(row) || !gaps.contains(&keys[*row])).collect()
}

impl<'a> Plot<'a> {
    /// `None` where the answer has no number for it.
    pub(crate) fn of(rendered: &Rendered<'_>, chart: &'a Chart) -> Option<Self> {
        let language = rendered.language;
        let field = |name: &String| rendered.field(chart, name);
        let title = |field: &Field<'_>| field.column.title.of(language).to_owned();
        let (x, ys) = (field(&chart.x)?, chart.y.iter().filter_map(field).collect::<Vec<_>>());
        let (first, labels, keys) = (ys.first()?, rendered.labels(&x), rendered.keys(chart));
        let [reference, low, high] = [
            chart.limit.as_ref().or(chart.target.as_ref()),
            chart.low.as_ref(),
            chart.high.as_ref(),
        ]
        .map(|name| name.and_then(field));
        let mut rows = drawn_rows(chart, &keys, first);
        let (series, places) = if let Some(split) = &chart.split {
            let names = rendered.labels(&field(split)?);
            rows.retain(|row| *row < names.len() && *first.cell(*row) != Value::Null);
            group(rendered, &rows.iter().map(|row| names[*row].clone()).collect::<Vec<_>>())
        } else {
            (ys.iter().map(title).collect(), vec![0; rows.len()])
        };
        let (mut categories, mut found, mut shows_highest) = (Vec::new(), BTreeMap::new(), false);
        for (row, place) in rows.into_iter().zip(places) {
            let at = *found.entry(&keys[row]).or_insert(categories.len());
            if at == categories.len() {
                let region = (labels[row].len() == 12)
                    .then(|| rendered.binding.atlas.find(&labels[row]))
                    .flatten();
                categories.push(Category {
                    key: keys[row].clone(),
                    label: local_name(region.map_or(&labels[row], |it| &it.name), language)
                        .to_owned(),
                    position: position(x.cell(row)),
                    values: vec![Datum::default(); series.len()],
                    ..Category::default()
                });
            }
            let it = &mut categories[at];
            let beside =
                [(&mut it.reference, &reference), (&mut it.low, &low), (&mut it.high, &high)];
            let beside =
                beside.into_iter().filter_map(|(datum, field)| Some((datum, field.as_ref()?)));
            for (datum, field) in it.values[place..].iter_mut().zip(&ys).chain(beside) {
                // A sum of shares or medians means nothing.
                let Column { total, format, .. } = field.column;
                let adds_up = *total || !matches!(format, Format::Percent | Format::Number);
                shows_highest |= !adds_up && datum.value.and(field.datum(row).value).is_some();
                *datum = datum.merge(field.datum(row), adds_up);
            }
        }
        categories.iter().find_map(|category| category.sum().value)?;
        let mut plot = Self {
            chart,
            notation: Notation { format: first.column.format, language },
            series,
            reference: (reference.as_ref().map(title))
                .filter(|_| categories.iter().any(|it| it.reference.value.is_some())),
            is_timeline: categories.iter().all(|category| is_period(&category.label)),
            categories,
            remarks: shows_highest
                .then(|| Label::Highest.of(language).to_owned())
                .into_iter()
                .collect(),
        };
        plot.arrange();
        Some(plot)
    }

    /// Time runs forward and regions are ranked. Of too many, the latest or largest are kept.
    fn arrange(&mut self) {
        let (kind, count) = (self.chart.kind, self.categories.len());
        let most = match kind {
            ChartKind::Line | ChartKind::Map => POINTS_MAX,
            _ if self.is_timeline || kind == ChartKind::Pyramid => PERIODS_MAX,
            ChartKind::Bar => CATEGORIES_MAX.min(PERIODS_MAX.div_ceil(self.series.len())),
            _ => CATEGORIES_MAX,
        };
        let more = count.saturating_sub(most);
        if self.is_timeline {
            self.categories.sort_by_cached_key(|category| {
                let parts = category.label.split(|letter: char| !letter.is_ascii_digit());
                parts.filter_map(|part| part.parse().ok()).collect::<Vec<u32>>()
            });
            self.categories.drain(..more);
        } else if kind == ChartKind::Line {
            let position = |category: &Category| category.position.unwrap_or(f64::MAX);
            self.categories.sort_by(|a, b| position(a).total_cmp(&position(b)));
        } else if kind != ChartKind::Pyramid && (more > 0 || self.chart.is_regional()) {
            let is_sum = kind == ChartKind::Stack || self.chart.split.is_some();
            let size = |it: &Category| {
                if is_sum { it.sum() } else { it.values[0] }.value.map_or(-1.0, f64::abs)
            };
            self.categories.sort_by(|a, b| size(b).total_cmp(&size(a)));
        }
        self.categories.truncate(most);
        self.remarks.extend(super::not_drawn(more, self.notation.language));
    }

    /// By how much a value exceeds its limit.
    pub(crate) fn overrun(&self, category: &Category, series: usize) -> Option<f64> {
        self.chart.limit.as_ref()?;
        Some(category.values[series].value? - category.reference.value?).filter(|over| *over > 0.0)
    }
}

fn position(cell: &Value) -> Option<f64> {
    match cell {
        Value::Date(days) => Some(f64::from(*days)),
        Value::Time(us) => Some(*us as f64),
        cell => cell.as_number(),
    }
}

/// Whether a label begins with a year: `2026`, `2026-03`, `2026-Q1`.
fn is_period(label: &str) -> bool {
    label.bytes().take_while(u8::is_ascii_digit).count() == 4
        && (label.starts_with("19") || label.starts_with("20"))
}
