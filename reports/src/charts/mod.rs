//! Charts as drawings, in pixels.

mod bars;
mod frame;
mod lines;
mod map;
mod plot;

pub(crate) use map::Sites;
pub(crate) use plot::{Category, Datum, Plot};

use crate::atlas::local_name;
use crate::drawing::{Colour, Drawing};
use crate::words::Label;
use crate::{Chart, ChartKind, ChartSource, Language, Rendered, Value, Words};
use plot::Field;
use std::collections::{BTreeMap, BTreeSet};

/// Red is reserved for overruns.
pub(crate) fn colour(series: usize) -> Colour {
    const COLOURS: [Colour; plot::SERIES_MAX] = [
        0x1f_6f_b2, 0xe6_9f_00, 0x00_9e_73, 0xcc_79_a7, 0x56_b4_e9, 0x6f_55_a3, 0x8c_61_3c,
        0x8a_93_9e,
    ];
    COLOURS[series % COLOURS.len()]
}

/// Between two pictures in a row.
pub(crate) const GAP: f64 = 32.0;
/// The narrowest page that has two pictures in a row.
const TWO_COLUMNS_MIN: f64 = 1_000.0;
/// The most categories that a remark names.
const NAMED_MAX: usize = 6;

pub(crate) struct Picture {
    pub(crate) title: String,
    pub(crate) remark: String,
    pub(crate) drawing: Drawing,
}

impl Chart {
    fn is_regional(&self) -> bool {
        matches!(self.x.trim_end_matches("_name"), "region" | "district" | "street" | "community")
    }
}

impl Rendered<'_> {
    fn field(&self, chart: &Chart, name: &str) -> Option<Field<'_>> {
        if chart.from == ChartSource::Facts {
            let (column, Value::List(items)) = self.fact(name)? else { return None };
            return Some(Field { column, cells: items.iter().collect() });
        }
        let at = self.position(name)?;
        let cells = self.answer.rows.iter().map(|row| &row[at]).collect();
        Some(Field { column: self.report.column(name)?, cells })
    }

    fn labels(&self, field: &Field<'_>) -> Vec<String> {
        let label = |cell: &&Value| match cell {
            Value::Null => Label::Unknown.of(self.language).to_owned(),
            cell => self.text_of(field.column, cell),
        };
        field.cells.iter().map(label).collect()
    }

    /// The category of each row. Regions go by their code where the report has it, as names repeat.
    pub(crate) fn keys(&self, chart: &Chart) -> Vec<String> {
        let Some(x) = self.field(chart, &chart.x) else { return Vec::new() };
        let labels = self.labels(&x);
        let own = format!("{}_code", chart.x.trim_end_matches("_name"));
        let names = [own.as_str(), "code", "region"];
        let codes =
            names.iter().filter(|_| chart.is_regional()).find_map(|it| self.field(chart, it));
        let Some(codes) = codes.map(|field| self.labels(&field)) else { return labels };
        // A column `code` may also hold other codes, or those of a lower level.
        let fits = |code: &String| {
            let digits = schema::regions::region_prefix(code).len();
            let is_level = match chart.x.trim_end_matches("_name") {
                "district" => digits == 6,
                "street" => digits == 9,
                "community" => digits == 12,
                _ => matches!(code.len(), 6 | 9 | 12),
            };
            is_level && code.bytes().all(|byte| byte.is_ascii_digit())
        };
        codes
            .into_iter()
            .zip(labels)
            .map(|(code, label)| if fits(&code) { code } else { label })
            .collect()
    }

    /// The declared charts. Without a map among them, one of the first bar chart by region comes first.
    pub(crate) fn charts(&self) -> Vec<Chart> {
        let declared = &self.report.charts;
        let is_bars = |chart: &&Chart| matches!(chart.kind, ChartKind::Bar | ChartKind::Stack);
        let bars = declared.iter().filter(is_bars).find(|chart| chart.is_regional());
        let bars = bars.filter(|_| declared.iter().all(|chart| chart.kind != ChartKind::Map));
        let map = bars.and_then(|bars| {
            let column = self.field(bars, bars.y.first()?)?.column;
            let Words { zh, en } = &column.title;
            let title = Words { zh: format!("地区分布：{zh}"), en: format!("By area: {en}") };
            let map = Chart::new(ChartKind::Map, title, bars.x.clone(), vec![column.name.clone()]);
            Some(Chart { from: bars.from, ..map })
        });
        map.into_iter().chain(declared.iter().cloned()).collect()
    }

    /// The charts that have something to show, sized to fill rows of this width.
    pub(crate) fn pictures(&self, width: f64) -> Vec<Picture> {
        let half = if width < TWO_COLUMNS_MIN { width } else { (width - GAP) / 2.0 };
        let charts = self.charts();
        let (drawn, mut pictures): (Vec<_>, Vec<_>) =
            charts.iter().filter_map(|chart| Some((chart, self.picture(chart, half)?))).unzip();
        if half < width && drawn.len() % 2 == 1 {
            pictures.pop();
            pictures.extend(drawn.last().and_then(|chart| self.picture(chart, width)));
        }
        pictures
    }

    /// For each reason why drawn numbers are incomplete, the categories that it applies to.
    fn incomplete(&self, chart: &Chart) -> Vec<String> {
        let fields =
            self.field(chart, &chart.x).zip(chart.y.first().and_then(|y| self.field(chart, y)));
        let Some((x, y)) = fields.filter(|_| chart.from == ChartSource::Rows) else {
            return Vec::new();
        };
        let (labels, mut reasons) = (self.labels(&x), BTreeMap::<_, BTreeSet<_>>::new());
        for (at, row) in self.answer.rows.iter().enumerate() {
            if let Some(reason) = y.datum(at).value.and_then(|_| self.status_of_row(row)) {
                reasons.entry(reason).or_default().insert(local_name(&labels[at], self.language));
            }
        }
        let remark = |(reason, names): (String, BTreeSet<&str>)| {
            let more = if names.len() > NAMED_MAX { "…" } else { "" };
            let names: Vec<&str> = names.into_iter().take(NAMED_MAX).collect();
            self.labelled(&(names.join(self.language.pick("、", ", ")) + more), &reason)
        };
        reasons.into_iter().map(remark).collect()
    }

    fn picture(&self, chart: &Chart, width: f64) -> Option<Picture> {
        let (atlas, language) = (&self.binding.atlas, self.language);
        let (drawing, mut remarks) = if chart.lon.is_some() {
            let sites = Sites::of(self, chart)?;
            (sites.draw(atlas, width), sites.remarks)
        } else {
            let mut plot = Plot::of(self, chart)?;
            let drawing = match chart.kind {
                ChartKind::Bar | ChartKind::Stack => bars::draw(&plot, width),
                ChartKind::Pyramid => bars::pyramid(&plot, width),
                ChartKind::Line => lines::draw(&plot, width),
                ChartKind::Map => map::regions(&mut plot, atlas, width)?,
            };
            (drawing, plot.remarks)
        };
        if chart.from == ChartSource::Rows && self.report.left_out(self.answer) > 0 {
            remarks.push(
                language.pick("仅含已列出的行", "Only the listed rows are counted").to_owned(),
            );
        }
        remarks.extend(self.incomplete(chart));
        let remark = remarks.join(language.pick("；", ". "));
        Some(Picture { title: chart.title.of(language).to_owned(), remark, drawing })
    }
}

fn not_drawn(count: usize, language: Language) -> Option<String> {
    (count > 0).then(|| {
        language.pick(
            format!("另有 {count} 项未画出，见表"),
            format!("{count} more are only in the table"),
        )
    })
}
