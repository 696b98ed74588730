//! What charts share: the legend, the scale and the labels of categories.

use super::{Category, Plot, colour};
use crate::ChartKind;
use crate::drawing::{
    Anchor, Colour, Drawing, GREY, INK, MUTED, Pen, Point, RULE, Style, shorten, width,
};
use crate::numbers::Axis;

pub(super) const SIZE: f64 = 12.0;
pub(super) const LABEL: Style = Style::new(SIZE, INK);
pub(super) const FAINT: Style = Style::new(SIZE, MUTED);
/// From the middle of a label down to its baseline.
pub(super) const BASELINE: f64 = 4.0;
const PLOT_HEIGHT: f64 = 230.0;

/// How something appears in the legend.
#[derive(Clone, Copy)]
pub(super) enum Key {
    Area(Colour),
    Dot(Colour),
    Line(Pen),
    Tick(Pen),
}

/// Begins a drawing with its legend. Its height is that of the legend.
pub(super) fn legend(keys: &[(Key, &str)], total_width: f64) -> Drawing {
    let (mut drawing, mut x, mut y) = (Drawing::new((total_width, 0.0)), 0.0, 12.0);
    for (key, name) in keys {
        let name = shorten(name, total_width / 2.0, SIZE);
        let needed = width(&name, SIZE) + 22.0;
        if x + needed > total_width {
            (x, y) = (0.0, y + 18.0);
        }
        match *key {
            Key::Area(colour) => drawing.rect((x, y - 5.0), (x + 16.0, y + 5.0), colour),
            Key::Dot(colour) => drawing.dot((x + 10.0, y), 5.0, colour),
            Key::Tick(pen) => drawing.line([(x + 14.0, y - 7.0), (x + 14.0, y + 7.0)], pen),
            Key::Line(pen) => drawing.line([(x, y), (x + 16.0, y)], pen),
        };
        drawing.text((x + 22.0, y + BASELINE), &name, FAINT);
        x += needed + 16.0;
    }
    drawing.height = y + 16.0;
    drawing
}

impl Plot<'_> {
    /// Last year's values recede.
    pub(crate) fn colour(&self, series: usize) -> Colour {
        let is_past =
            series > 0 && self.chart.y.get(series).is_some_and(|it| it.ends_with("_last_year"));
        let band = self.series.get(series).filter(|_| self.chart.split.as_deref() == Some("band"));
        match band.map(|it| it.to_lowercase()).as_deref() {
            Some("high" | "高") => crate::drawing::RED,
            Some("medium" | "中") => colour(1),
            Some("low" | "低") => colour(2),
            Some("very high" | "极高") => colour(5),
            Some("unknown" | "未知" | "不详" | "数据不足") => GREY,
            _ if is_past => GREY,
            _ => colour(series),
        }
    }

    pub(super) fn keys(&self) -> Vec<(Key, &str)> {
        self.series
            .iter()
            .enumerate()
            .map(|(at, name)| (Key::Area(self.colour(at)), &**name))
            .collect()
    }

    pub(super) fn axis(&self) -> Axis {
        let mut ends = Vec::new();
        for it in &self.categories {
            let values = it.values.iter().filter_map(|datum| datum.value);
            if self.chart.kind == ChartKind::Stack {
                ends.push(values.clone().map(|value| value.max(0.0)).sum());
                ends.push(values.clone().map(|value| value.min(0.0)).sum());
            }
            ends.extend(
                values.chain([it.reference, it.low, it.high].iter().filter_map(|it| it.value)),
            );
        }
        Axis::covering(ends, self.notation.format)
    }

    pub(super) fn widest_label(&self) -> f64 {
        self.categories.iter().map(|it| width(&it.label, SIZE)).fold(0.0, f64::max)
    }

    pub(super) fn tip(&self, category: &Category, series: usize) -> String {
        let value = category.values[series].text(self.notation);
        format!("{} {} {value}", category.label, self.series[series])
    }
}

/// The plotting area: where categories and values begin and end.
#[derive(Clone, Copy)]
pub(super) struct Frame {
    pub(super) axis: Axis,
    pub(super) categories: (f64, f64),
    pub(super) values: (f64, f64),
    /// Values run sideways.
    pub(super) is_horizontal: bool,
}

impl Frame {
    /// Adds an area below the legend, with values running upward.
    pub(super) fn upright(drawing: &mut Drawing, plot: &Plot<'_>) -> Self {
        let (axis, top) = (plot.axis(), drawing.height + 16.0);
        let ticks = axis.ticks().map(|tick| width(&plot.notation.tick(tick, axis), SIZE));
        let categories = (ticks.fold(0.0, f64::max) + 12.0, drawing.width - 4.0);
        drawing.height = top + PLOT_HEIGHT + 28.0;
        Self { axis, categories, values: (top + PLOT_HEIGHT, top), is_horizontal: false }
    }

    pub(super) fn length(self) -> f64 {
        self.categories.1 - self.categories.0
    }

    /// The point of a value, `along` pixels from the beginning of the categories.
    pub(super) fn point(self, along: f64, value: f64) -> Point {
        let value = self.values.0 + (self.values.1 - self.values.0) * self.axis.share(value);
        let along = self.categories.0 + along;
        if self.is_horizontal { (value, along) } else { (along, value) }
    }

    pub(super) fn grid(self, drawing: &mut Drawing, plot: &Plot<'_>) {
        let texts = self.axis.ticks().map(|tick| (tick, plot.notation.tick(tick, self.axis)));
        let texts: Vec<_> = texts.collect();
        let step = (self.values.1 - self.values.0).abs() / (texts.len() - 1) as f64;
        let is_crowded = texts.iter().any(|(_, text)| width(text, SIZE) + 4.0 > step);
        for (at, (tick, text)) in texts.into_iter().enumerate() {
            let (from, to) = (self.point(0.0, tick), self.point(self.length(), tick));
            drawing.line([from, to], Pen::new(if tick == 0.0 { MUTED } else { RULE }, 0.8));
            if !self.is_horizontal {
                drawing.text((from.0 - 8.0, from.1 + BASELINE), &text, FAINT.anchor(Anchor::End));
            } else if !is_crowded || at % 2 == 0 {
                drawing.text((to.0, to.1 + 16.0), &text, FAINT.anchor(Anchor::Middle));
            }
        }
    }

    /// Labels below an upright area, as many as fit without touching.
    pub(super) fn label_below(self, drawing: &mut Drawing, plot: &Plot<'_>, places: &[f64]) {
        let (widest, mut free) = (plot.widest_label().min(160.0), 0.0);
        for (category, along) in plot.categories.iter().zip(places) {
            let (x, y) = (self.categories.0 + along, self.values.0);
            if x - widest / 2.0 >= free && x + widest / 2.0 <= drawing.width {
                let label = shorten(&category.label, widest, SIZE);
                drawing.line([(x, y), (x, y + 4.0)], Pen::new(MUTED, 0.8));
                drawing.text((x, y + 20.0), &label, LABEL.anchor(Anchor::Middle));
                free = x + widest / 2.0 + if plot.is_timeline { 20.0 } else { 6.0 };
            }
        }
    }
}
