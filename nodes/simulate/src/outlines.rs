//! Outlines of regions. A street is a square, and a community the part of it that is nearest to its middle.

use super::cells::{Row, from, text};
use super::district::District;
use super::places::{STREET_STEP, community_spot, street_spot};

type Point = (f64, f64);

/// The amplitude and the wavelength of each wave that bends a miniature's map, in degrees.
const WAVES: [(f64, f64); 4] = [(0.011, 0.17), (0.004, 0.053), (0.001_3, 0.021), (0.000_4, 0.008)];
/// The longest straight piece of a bent border, in degrees.
const SEGMENT: f64 = 0.001;

/// Where a point lies on a miniature's map. Each step is a shear, so neighbours never overlap.
pub(super) fn warp(district: &District, point: Point) -> Point {
    WAVES.iter().filter(|_| district.plan.miniature).fold(
        point,
        |(lon, lat), (amplitude, length)| {
            let wave = |along: f64| amplitude * (along * std::f64::consts::TAU / length).sin();
            let lon = lon + wave(lat);
            (lon, lat + wave(lon))
        },
    )
}

fn warp_ring(district: &District, ring: &[Point]) -> Vec<Point> {
    let mut points = Vec::new();
    for (a, b) in ring.iter().zip(ring.iter().cycle().skip(1)) {
        let pieces = if district.plan.miniature {
            ((b.0 - a.0).hypot(b.1 - a.1) / SEGMENT).ceil()
        } else {
            1.0
        };
        let shares = (0..pieces as u32).map(|at| f64::from(at) / pieces);
        points.extend(
            shares.map(|it| warp(district, (a.0 + (b.0 - a.0) * it, a.1 + (b.1 - a.1) * it))),
        );
    }
    points
}

/// The outline of one street, and those of its communities.
pub(super) fn outlines(district: &District, street: u32, rows: &mut Vec<Row>) {
    let (ground, (lon, lat)) = (&district.ground, street_spot(district, street));
    let corners = [(-0.5, -0.5), (0.5, -0.5), (0.5, 0.5), (-0.5, 0.5)];
    let square = corners.map(|(east, north)| (lon + east * STREET_STEP, lat + north * STREET_STEP));
    let mut push = |code: String, ring: &[Point]| {
        let ring = warp_ring(district, ring);
        let closed = ring.iter().chain(ring.first());
        let points: Vec<String> = closed.map(|(lon, lat)| format!("[{lon:.6},{lat:.6}]")).collect();
        let geojson =
            format!(r#"{{"type":"MultiPolygon","coordinates":[[[{}]]]}}"#, points.join(","));
        rows.push(from(vec![text(code), text(geojson)], "natural_resources", &district.plan));
    };
    push(ground.street_code(street), &square);
    let communities =
        (0..ground.communities).filter(|it| ground.street_of_community(*it) == street);
    let middles: Vec<_> = communities.map(|it| (it, community_spot(district, it))).collect();
    for (community, own) in &middles {
        let ring =
            middles.iter().fold(square.to_vec(), |ring, (_, other)| nearer(&ring, *own, *other));
        push(ground.community_code(*community), &ring);
    }
}

/// The part of a convex ring that is no farther from `own` than from `other`.
fn nearer(ring: &[Point], own: Point, other: Point) -> Vec<Point> {
    let squared = |a: Point, b: Point| (a.0 - b.0) * (a.0 - b.0) + (a.1 - b.1) * (a.1 - b.1);
    let side = |point: Point| squared(point, own) - squared(point, other);
    let mut part = Vec::new();
    for (&a, &b) in ring.iter().zip(ring.iter().cycle().skip(1)) {
        if side(a) <= 0.0 {
            part.push(a);
        }
        if (side(a) <= 0.0) != (side(b) <= 0.0) {
            let share = side(a) / (side(a) - side(b));
            part.push((a.0 + (b.0 - a.0) * share, a.1 + (b.1 - a.1) * share));
        }
    }
    part
}
