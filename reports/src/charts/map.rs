//! Maps: regions coloured by a value, and points over the outlines of streets.

use super::frame::{BASELINE, FAINT, Key, LABEL, SIZE, legend};
use super::plot::{POINTS_MAX, group};
use super::{Datum, Plot, colour, not_drawn};
use crate::atlas::{Region, local_name};
use crate::drawing::{
    Anchor, Colour, Drawing, INK, MUTED, Pen, Point, Style, WHITE, shorten, width,
};
use crate::numbers::{Axis, Notation, trimmed};
use crate::words::Label;
use crate::{Atlas, Chart, Format, Rendered};

/// From low to high.
const RAMP: [Colour; 7] =
    [0xd9_e9_f7, 0xb5_d4_ee, 0x8d_bb_e2, 0x64_a1_d4, 0x33_78_b8, 0x1c_5a_96, 0x10_3d_6c];
const HIDDEN: Colour = 0xb9_b4_ab;
const UNKNOWN: Colour = 0xf3_f1_ec;
const BORDER: Pen = Pen::new(0x98_a2_ae, 0.8);
const HEIGHT_MAX: f64 = 440.0;
const KM_PER_DEGREE: f64 = 111.2;

/// An equirectangular projection that is true to scale at its middle.
struct Canvas {
    drawing: Drawing,
    /// In degrees, and in pixels.
    middle: (Point, Point),
    /// Pixels per degree of longitude and of latitude.
    scale: Point,
    /// The boxes that labels must avoid, by middle and size.
    taken: Vec<(Point, Point)>,
}

fn range(values: impl Iterator<Item = f64>) -> (f64, f64) {
    values.fold((f64::MAX, f64::MIN), |(low, high), value| (low.min(value), high.max(value)))
}

impl Canvas {
    /// Adds an area below the legend that holds all of `extent`, with a scale bar. It grows with the number of items.
    fn new(mut drawing: Drawing, extent: &[Point], items: usize) -> Self {
        let (west, east) = range(extent.iter().map(|point| point.0));
        let (south, north) = range(extent.iter().map(|point| point.1));
        let degrees = (f64::midpoint(west, east), f64::midpoint(south, north));
        let narrowing = degrees.1.to_radians().cos();
        let (across, up) = (((east - west) * narrowing).max(0.002), (north - south).max(0.002));
        let scale =
            ((drawing.width - 32.0) / across).min(HEIGHT_MAX.min(140.0 + 30.0 * items as f64) / up);
        let pixels = (drawing.width / 2.0, drawing.height + 12.0 + up * scale / 2.0);
        drawing.height += up * scale + 44.0;
        let mut lengths = Axis::covering([240.0 / scale * KM_PER_DEGREE], Format::Number).ticks();
        let km = lengths.nth(1).unwrap_or(1.0);
        let (x, y) = (1.0 + km / KM_PER_DEGREE * scale, drawing.height - 6.0);
        drawing.line([(1.0, y - 4.0), (1.0, y), (x, y), (x, y - 4.0)], Pen::new(MUTED, 1.0));
        drawing.text((x + 6.0, y + 1.0), &format!("{} km", trimmed(km, 3)), FAINT);
        Self {
            drawing,
            middle: (degrees, pixels),
            scale: (scale * narrowing, scale),
            taken: Vec::new(),
        }
    }

    fn point(&self, (lon, lat): Point) -> Point {
        let (degrees, (x, y)) = self.middle;
        (
            (x + (lon - degrees.0) * self.scale.0).round(),
            (y - (lat - degrees.1) * self.scale.1).round(),
        )
    }

    /// Points that fall on one pixel are merged.
    fn rings(&self, region: &Region) -> Vec<Vec<Point>> {
        let project = |ring: &Vec<Point>| {
            let mut points: Vec<Point> = ring.iter().map(|point| self.point(*point)).collect();
            points.dedup();
            points
        };
        region.rings.iter().map(project).collect()
    }

    fn region(&mut self, region: &Region, colour: Colour, tip: String) {
        let rings = self.rings(region);
        self.drawing.area(rings.clone(), colour).tip(tip);
        for ring in rings {
            self.drawing.line(ring, BORDER);
        }
    }

    /// Writes lines around a point, unless they would cover another label or leave the picture.
    fn label(&mut self, (x, y): Point, lines: &[&str], style: Style) -> bool {
        let size = (range(lines.iter().map(|it| width(it, SIZE))).1, 14.0 * lines.len() as f64);
        let overlaps = |(at, other): &(Point, Point)| {
            2.0 * (at.0 - x).abs() < size.0 + other.0 && 2.0 * (at.1 - y).abs() < size.1 + other.1
        };
        if x.min(self.drawing.width - x) < size.0 / 2.0 || self.taken.iter().any(overlaps) {
            return false;
        }
        self.taken.push(((x, y), size));
        for (at, line) in lines.iter().enumerate() {
            let y = y - size.1 / 2.0 + 14.0 * (at as f64 + 0.5) + BASELINE;
            self.drawing.text((x, y), line, style.anchor(Anchor::Middle).bold(at > 0));
        }
        true
    }

    /// Labels a region on its widest stretch near the middle, which lies inside it whatever its shape.
    fn label_inside(&mut self, region: &Region, lines: &[&str], style: Style) -> bool {
        let rings = self.rings(region);
        let (top, bottom) = range(rings.iter().flatten().map(|point| point.1));
        let needed =
            range(lines.iter().map(|line| width(line, SIZE))).1 + 10.0 * lines.len() as f64;
        bottom - top > 16.0 * lines.len() as f64
            && [0.5, 0.35, 0.65].into_iter().any(|share| {
                let y = top + (bottom - top) * share;
                let edges = rings.iter().flat_map(|ring| ring.iter().zip(&ring[1..]));
                let crossing = edges.filter(|(a, b)| (a.1 > y) != (b.1 > y));
                let mut xs: Vec<f64> =
                    crossing.map(|(a, b)| a.0 + (b.0 - a.0) * (y - a.1) / (b.1 - a.1)).collect();
                xs.sort_by(f64::total_cmp);
                let stretches = xs.as_chunks().0.iter().map(|[from, to]| (to - from, *from));
                stretches.max_by(|a, b| a.0.total_cmp(&b.0)).is_some_and(|(length, from)| {
                    length >= needed && self.label((from + length / 2.0, y), lines, style)
                })
            })
    }
}

/// `None` where no region with a number has an outline.
pub(super) fn regions(plot: &mut Plot<'_>, atlas: &Atlas, total_width: f64) -> Option<Drawing> {
    let notation @ Notation { format, language } = plot.notation;
    let outlined = |key| atlas.find(key).filter(|region| !region.rings.is_empty());
    let mut areas: Vec<(&Region, Datum)> =
        plot.categories.iter().filter_map(|it| Some((outlined(&it.key)?, it.values[0]))).collect();
    let lacking = plot
        .categories
        .iter()
        .filter(|it| it.values[0].value.is_some() && outlined(&it.key).is_none());
    plot.remarks.extend(not_drawn(lacking.count(), language));
    // Of several levels the lowest is drawn: it would cover the others.
    let level = |region: &Region| schema::regions::region_prefix(&region.code).len();
    let lowest = areas.iter().filter(|it| it.1.value.is_some()).map(|it| level(it.0)).max()?;
    areas.retain(|(region, _)| level(region) == lowest);
    let (low, high) = range(areas.iter().filter_map(|(_, datum)| datum.value));
    let bounds = Axis::classes(low, high, format);
    let classes = bounds.len() - 1;
    let shade = |class: usize| (class * (RAMP.len() - 1)).checked_div(classes - 1).unwrap_or(2);
    let shade_of =
        |value: f64| shade(bounds[1..classes].partition_point(|it| *it <= value + 1e-12));
    let mut keys = Vec::new();
    for (is_hidden, colour, label) in
        [(true, HIDDEN, Label::Hidden), (false, UNKNOWN, Label::Unknown)]
    {
        if areas.iter().any(|(_, datum)| datum.value.is_none() && datum.is_hidden == is_hidden) {
            keys.push((Key::Area(colour), label.of(language)));
        }
    }
    let mut drawing = Drawing::new((total_width, 36.0));
    let left = |class: usize| 16.0 + 44.0 * class as f64;
    for (class, bound) in bounds.iter().enumerate() {
        if class < classes {
            drawing.rect((left(class), 7.0), (left(class + 1), 17.0), RAMP[shade(class)]);
        }
        let style = Style::new(11.0, MUTED).anchor(Anchor::Middle);
        drawing.text((left(class), 31.0), &notation.short(*bound), style);
    }
    drawing.place((left(classes) + 20.0, 0.0), 1.0, legend(&keys, total_width));
    let all = areas.iter().map(|it| it.0).chain(atlas.streets());
    let mut canvas = Canvas::new(
        drawing,
        &all.flat_map(|it| it.rings.concat()).collect::<Vec<_>>(),
        areas.len() + atlas.streets().count(),
    );
    let rest = || atlas.streets().filter(|street| areas.iter().all(|it| it.0.code != street.code));
    for street in rest() {
        canvas.region(street, WHITE, street.name.clone());
    }
    for (region, datum) in &areas {
        let absent = if datum.is_hidden { HIDDEN } else { UNKNOWN };
        let colour = datum.value.map_or(absent, |value| RAMP[shade_of(value)]);
        canvas.region(region, colour, format!("{} {}", region.name, datum.text(notation)));
    }
    for street in rest().filter(|street| level(street) < lowest) {
        for ring in canvas.rings(street) {
            canvas.drawing.line(ring, Pen::new(MUTED, 1.5));
        }
    }
    for (region, datum) in &areas {
        let is_dark = datum.value.is_some_and(|value| shade_of(value) > 3);
        let (text, style) =
            (datum.text(notation), Style::new(SIZE, if is_dark { WHITE } else { INK }));
        if !canvas.label_inside(region, &[local_name(&region.name, language), &text], style) {
            canvas.label_inside(region, &[&text], style);
        }
    }
    for street in rest().filter(|street| level(street) == lowest) {
        canvas.label_inside(street, &[local_name(&street.name, language)], FAINT);
    }
    Some(canvas.drawing)
}

/// The points of a map.
pub(crate) struct Sites {
    pub(crate) kinds: Vec<String>,
    /// In the order of their kinds.
    pub(crate) points: Vec<Site>,
    pub(super) remarks: Vec<String>,
    notation: Notation,
    reach_m: Option<f64>,
}

pub(crate) struct Site {
    pub(crate) label: String,
    pub(crate) at: Point,
    pub(crate) kind: usize,
    size: Option<f64>,
}

impl Sites {
    /// `None` where no row has coordinates.
    pub(crate) fn of(rendered: &Rendered<'_>, chart: &Chart) -> Option<Self> {
        let language = rendered.language;
        let field = |name: Option<&String>| rendered.field(chart, name?);
        let (x, size) = (field(Some(&chart.x))?, field(chart.y.first()));
        let (lon, lat, labels) =
            (field(chart.lon.as_ref())?, field(chart.lat.as_ref())?, rendered.labels(&x));
        let (kinds, places) = match field(chart.split.as_ref()) {
            Some(split) => group(rendered, &rendered.labels(&split)),
            None => (vec![x.column.title.of(language).to_owned()], vec![0; labels.len()]),
        };
        let site = |(row, (label, kind)): (usize, (&String, usize))| {
            let at = (lon.cell(row).as_number()?, lat.cell(row).as_number()?);
            let size = size.as_ref().and_then(|size| size.datum(row).value);
            let label = local_name(label, language).to_owned();
            (at.0.abs() <= 180.0 && at.1.abs() <= 90.0).then_some(Site { label, at, kind, size })
        };
        let mut points: Vec<Site> =
            labels.iter().zip(places).enumerate().filter_map(site).take(POINTS_MAX).collect();
        points.sort_by_key(|site| site.kind);
        let title = size.as_ref().map(|size| size.column.title.of(language));
        let sized = title
            .map(|it| language.pick(format!("圆点大小：{it}"), format!("Size of a dot: {it}")));
        let reach_m = crate::atlas::reach_m(rendered.binding);
        let reach = reach_m.map(|it| {
            language.pick(
                format!("灰点：住宅；圆圈：{it} 米范围"),
                format!("Grey dots: homes. Circles: {it} m."),
            )
        });
        let remarks = sized
            .into_iter()
            .chain(reach)
            .chain(not_drawn(labels.len() - points.len(), language))
            .collect();
        let notation =
            Notation { format: size.map_or(Format::Plain, |it| it.column.format), language };
        (!points.is_empty()).then_some(Self { kinds, points, remarks, notation, reach_m })
    }

    /// The kind and the reach of each site that serves somebody.
    fn circles(&self) -> Vec<(usize, Vec<Point>)> {
        let circle = |site: &Site| {
            let (degrees, (lon, lat)) = (self.reach_m? / 1_000.0 / KM_PER_DEGREE, site.at);
            let angles = (0..=36).map(|step| f64::from(step * 10).to_radians());
            let points = angles.map(|it| {
                (lon + degrees * it.cos() / lat.to_radians().cos(), lat + degrees * it.sin())
            });
            site.size.is_none_or(|it| it > 0.0).then(|| (site.kind, points.collect()))
        };
        self.points.iter().filter_map(circle).collect()
    }

    pub(super) fn draw(&self, atlas: &Atlas, total_width: f64) -> Drawing {
        let keys = self.kinds.iter().enumerate().map(|(at, name)| (Key::Dot(colour(at)), &**name));
        let outlines = atlas.streets().flat_map(|street| street.rings.concat());
        let circles = self.circles();
        let extent = outlines
            .chain(self.points.iter().map(|site| site.at))
            .chain(atlas.homes.iter().copied());
        let extent: Vec<Point> = extent.chain(circles.iter().flat_map(|it| it.1.clone())).collect();
        let mut canvas = Canvas::new(
            legend(&keys.collect::<Vec<_>>(), total_width),
            &extent,
            self.points.len() + 3 * atlas.streets().count() + atlas.homes.len(),
        );
        for street in atlas.streets() {
            canvas.region(street, UNKNOWN, street.name.clone());
        }
        for home in &atlas.homes {
            canvas.drawing.dot(canvas.point(*home), 1.5, BORDER.colour);
        }
        for (kind, circle) in circles {
            let points: Vec<Point> = circle.into_iter().map(|it| canvas.point(it)).collect();
            canvas.drawing.line(points, Pen::new(colour(kind), 1.0));
        }
        let (_, largest) = range(self.points.iter().filter_map(|site| site.size));
        let radius = |site: &Site| {
            site.size
                .filter(|_| largest > 0.0)
                .map_or(5.0, |it| (11.0 * (it / largest).sqrt()).max(3.0))
        };
        for site in self.points.iter().rev() {
            let (at, radius) = (canvas.point(site.at), radius(site));
            let size = site.size.map_or_default(|size| self.notation.short(size));
            canvas.drawing.dot(at, radius + 1.0, WHITE);
            canvas.drawing.dot(at, radius, colour(site.kind)).tip(format!("{} {size}", site.label));
            canvas.taken.push((at, (2.0 * radius, 2.0 * radius)));
        }
        for site in &self.points {
            let ((x, y), label) = (canvas.point(site.at), shorten(&site.label, 160.0, SIZE));
            let (across, up) = (radius(site) + 4.0 + width(&label, SIZE) / 2.0, radius(site) + 9.0);
            let around = [(x + across, y), (x - across, y), (x, y - up), (x, y + up)];
            let _ = around.into_iter().any(|at| canvas.label(at, &[&label], LABEL));
        }
        for street in atlas.streets() {
            let name = local_name(&street.name, self.notation.language);
            canvas.label_inside(street, &[name], Style::new(SIZE, BORDER.colour));
        }
        canvas.drawing
    }
}
