//! Coordinates and outlines. Everything is stored in WGS 84; other datums are converted on input.
//!
//! GCJ-02 and BD-09 have no official inverse, so their commonly published offsets are undone by iteration.
//! Conversion uses the platform's trigonometry and must not run in `apply`.

use crate::table::Cell;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::f64::consts::PI;

/// The most points of one outline. As text they fit into one row.
pub const OUTLINE_POINTS_MAX: usize = 9_000;
/// The longest text that is read as one outline.
pub const OUTLINE_BYTES_MAX: usize = 2 << 20;

/// The semi-major axis in metres and the squared eccentricity of the Krasovsky ellipsoid.
const KRASOVSKY: (f64, f64) = (6_378_245.0, 0.006_693_421_622_965_943);

/// The reference system of a longitude and a latitude.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "&'static str")]
pub enum Datum {
    /// Also CGCS2000, which differs by centimetres.
    #[default]
    Wgs84,
    Gcj02,
    Bd09,
}

const NAMES: [(Datum, &[&str]); 3] = [
    (Datum::Wgs84, &["wgs84", "gps", "cgcs2000", "epsg4326", "epsg4490", "crs84", "天地图"]),
    (Datum::Gcj02, &["gcj02", "高德", "腾讯", "火星", "国测局"]),
    (Datum::Bd09, &["bd09", "百度"]),
];

/// Why a datum or an outline was refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum GeoError {
    #[error("unknown datum: write wgs84, gcj02 or bd09")]
    Datum,
    #[error("an outline is a GeoJSON Polygon or MultiPolygon, or a Feature with one")]
    NoPolygon,
    #[error("a ring of an outline has at least four points and ends where it begins")]
    OpenRing,
    #[error("a point is [longitude, latitude] in degrees, within ±180 and ±90")]
    Point,
    #[error(
        "an outline may have {OUTLINE_POINTS_MAX} points and {OUTLINE_BYTES_MAX} bytes: simplify it"
    )]
    TooLarge,
    #[error("this outline is not in WGS 84: load it through a feed, which converts it")]
    Unconverted,
    #[error(
        "a successor is the twelve-digit code of another district, street or community of the same level"
    )]
    Successor,
}

impl Datum {
    /// The one datum that a text names, such as `GCJ-02` or the heading `经度（百度）`.
    pub fn parse(text: &str) -> Option<Self> {
        let mut text = crate::dictionary::plain(text);
        text.retain(char::is_alphanumeric);
        let mut named = NAMES.iter().filter(|(_, names)| names.iter().any(|it| text.contains(it)));
        named.next().filter(|_| named.next().is_none()).map(|(datum, _)| *datum)
    }

    pub fn as_str(self) -> &'static str {
        match self {
            Self::Wgs84 => "wgs84",
            Self::Gcj02 => "gcj02",
            Self::Bd09 => "bd09",
        }
    }

    /// A point of this datum in WGS 84. Converted points have six decimals, about 10 cm.
    pub fn to_wgs84(self, lon: f64, lat: f64) -> (f64, f64) {
        let is_in_china = (72.0..138.0).contains(&lon) && (0.8..56.0).contains(&lat);
        if self == Self::Wgs84 || !is_in_china {
            return (lon, lat);
        }
        let mut guess = (lon, lat);
        for _ in 0..6 {
            let shifted = if self == Self::Bd09 { bd09(gcj02(guess)) } else { gcj02(guess) };
            guess = (guess.0 + lon - shifted.0, guess.1 + lat - shifted.1);
        }
        (rounded(guess.0), rounded(guess.1))
    }
}

impl TryFrom<String> for Datum {
    type Error = GeoError;

    fn try_from(text: String) -> Result<Self, GeoError> {
        Self::parse(&text).ok_or(GeoError::Datum)
    }
}

impl From<Datum> for &'static str {
    fn from(datum: Datum) -> Self {
        datum.as_str()
    }
}

fn rounded(degrees: f64) -> f64 {
    (degrees * 1e6).round() / 1e6
}

/// From WGS 84.
fn gcj02((lon, lat): (f64, f64)) -> (f64, f64) {
    let (x, y) = (lon - 105.0, lat - 35.0);
    let waves = |at: f64, terms: &[(f64, f64)]| {
        terms.iter().map(|(height, length)| height * (at * PI / length).sin()).sum::<f64>() / 1.5
    };
    let shared = 0.1 * x * y + waves(x, &[(20.0, 1.0 / 6.0), (20.0, 0.5)]);
    let east_m = (300.0 + x + 2.0 * y + 0.1 * (x * x + x.abs().sqrt()) + shared)
        + waves(x, &[(20.0, 1.0), (40.0, 3.0), (150.0, 12.0), (300.0, 30.0)]);
    let north_m = (2.0 * x + 3.0 * y - 100.0 + 0.2 * (y * y + x.abs().sqrt()) + shared)
        + waves(y, &[(20.0, 1.0), (40.0, 3.0), (160.0, 12.0), (320.0, 30.0)]);
    let (axis, eccentricity) = KRASOVSKY;
    let flattening = 1.0 - eccentricity * lat.to_radians().sin().powi(2);
    let parallel = axis / flattening.sqrt() * lat.to_radians().cos();
    let meridian = axis * (1.0 - eccentricity) / flattening.powf(1.5);
    (lon + (east_m / parallel).to_degrees(), lat + (north_m / meridian).to_degrees())
}

/// From GCJ-02.
fn bd09((lon, lat): (f64, f64)) -> (f64, f64) {
    let radius = lon.hypot(lat) + 2e-5 * (lat * 3000.0).to_radians().sin();
    let angle = lat.atan2(lon) + 3e-6 * (lon * 3000.0).to_radians().cos();
    (radius * angle.cos() + 0.0065, radius * angle.sin() + 0.006)
}

/// Checks an outline (RFC 7946) and gives it as `region_outline` stores it: a `MultiPolygon` in WGS 84.
/// A `crs` member takes precedence over `datum`.
pub fn outline(text: &str, datum: Datum) -> Result<String, GeoError> {
    if text.len() > OUTLINE_BYTES_MAX {
        return Err(GeoError::TooLarge);
    }
    let document: Value = serde_json::from_str(text).map_err(|_| GeoError::NoPolygon)?;
    let datum = stated_datum(&document)?.unwrap_or(datum);
    let geometry = document.get("geometry").unwrap_or(&document);
    let polygons = match geometry["type"].as_str() {
        Some("Polygon") => Deserialize::deserialize(&geometry["coordinates"]).map(|one| vec![one]),
        Some("MultiPolygon") => Deserialize::deserialize(&geometry["coordinates"]),
        _ => return Err(GeoError::NoPolygon),
    };
    let mut polygons: Vec<Vec<Vec<Vec<f64>>>> = polygons.map_err(|_| GeoError::NoPolygon)?;
    if polygons.is_empty() || polygons.iter().any(Vec::is_empty) {
        return Err(GeoError::NoPolygon);
    }
    if polygons.iter().flatten().map(Vec::len).sum::<usize>() > OUTLINE_POINTS_MAX {
        return Err(GeoError::TooLarge);
    }
    if polygons.iter().flatten().any(|ring| ring.len() < 4 || ring.first() != ring.last()) {
        return Err(GeoError::OpenRing);
    }
    for point in polygons.iter_mut().flatten().flatten() {
        let (lon, lat) = match point[..] {
            [lon, lat, ..] if lon.abs() <= 180.0 && lat.abs() <= 90.0 => datum.to_wgs84(lon, lat),
            _ => return Err(GeoError::Point),
        };
        *point = vec![rounded(lon), rounded(lat)];
    }
    Ok(format!(r#"{{"type":"MultiPolygon","coordinates":{}}}"#, json!(polygons)))
}

/// The tables that [`check_row`] looks at.
pub(crate) const CHECKED_TABLES: [&str; 2] = ["region_outline", "region_successor"];

/// Refuses an outline or a successor that cannot be stored.
pub(crate) fn check_row(table: &str, row: &[Cell]) -> Result<(), GeoError> {
    match (table, row) {
        ("region_outline", [_, Cell::Text(text), ..]) => {
            let document = serde_json::from_str(text).map_err(|_| GeoError::NoPolygon)?;
            match stated_datum(&document)? {
                None | Some(Datum::Wgs84) => outline(text, Datum::Wgs84).map(drop),
                Some(_) => Err(GeoError::Unconverted),
            }
        }
        ("region_successor", [Cell::Text(former), Cell::Text(successor), ..]) => {
            crate::regions::can_succeed(former, successor).then_some(()).ok_or(GeoError::Successor)
        }
        _ => Ok(()),
    }
}

fn stated_datum(document: &Value) -> Result<Option<Datum>, GeoError> {
    let crs = document.get("crs").filter(|crs| !crs.is_null());
    crs.map(|crs| Datum::try_from(crs.to_string())).transpose()
}

/// The features of a `FeatureCollection`, each as its region code (empty if it has none) and the text for
/// [`outline`]. `None` for any other text.
pub fn outline_rows(text: &str) -> Option<Vec<[String; 2]>> {
    const CODES: [&str; 7] =
        ["code12", "code", "adcode", "区划代码", "行政区划代码", "xzqdm", "XZQDM"];
    let document: Value = serde_json::from_str(text.trim_start_matches('\u{feff}')).ok()?;
    let features = match document["type"].as_str()? {
        "Feature" => std::slice::from_ref(&document),
        "FeatureCollection" => document["features"].as_array()?,
        _ => return None,
    };
    let crs = stated_datum(&document).map_or(Some("unknown"), |datum| datum.map(Datum::as_str));
    let row = |feature: &Value| {
        let code = match CODES.iter().find_map(|name| feature["properties"].get(name)) {
            Some(Value::String(code)) => code.clone(),
            Some(Value::Number(code)) => code.to_string(),
            _ => String::new(),
        };
        [code, json!({ "geometry": feature["geometry"], "crs": crs }).to_string()]
    };
    Some(features.iter().map(row).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    const TRIANGLE: &str = r#"{"type":"Polygon","coordinates":[[[116.404,39.915,7],[117,39],[117,40],[116.404,39.915,7]]]}"#;

    /// The example of the npm package coordtransform: 116.404, 39.915 shifted once each way.
    #[test]
    fn published_points_are_met() {
        assert_eq!(Datum::Gcj02.to_wgs84(116.410_244_499, 39.916_404_282), (116.404, 39.915));
        let from_baidu = Datum::Bd09.to_wgs84(116.410_369_494, 39.921_336_994);
        assert_eq!(from_baidu, Datum::Gcj02.to_wgs84(116.404, 39.915));
        assert_eq!(Datum::Gcj02.to_wgs84(2.35, 48.85), (2.35, 48.85));
        assert_eq!(
            [Datum::parse("经度（BD-09）"), Datum::parse("高德或百度")],
            [Some(Datum::Bd09), None]
        );
    }

    #[test]
    fn a_faulty_outline_is_refused() {
        let read = |from, to: &str| outline(&TRIANGLE.replacen(from, to, 1), Datum::Wgs84);
        assert_eq!(read("Polygon", "LineString"), Err(GeoError::NoPolygon));
        assert_eq!(read("116.404", "116"), Err(GeoError::OpenRing));
        assert_eq!(read("117,39", "39,117"), Err(GeoError::Point));
        assert_eq!(read("{", r#"{"crs":"EPSG:3857","#), Err(GeoError::Datum));
        let long = |points| read("[117,39],", &"[-117.123456,-39.123456],".repeat(points));
        assert_eq!(long(OUTLINE_POINTS_MAX - 2), Err(GeoError::TooLarge));
        assert!(long(OUTLINE_POINTS_MAX - 3).unwrap().len() < crate::table::ROW_BYTES_MAX);
    }

    #[test]
    fn garbage_is_refused_or_can_be_stored() {
        fn read(input: &[u8]) -> fuzz::Said {
            for [code, text] in
                outline_rows(fuzz::text(input)?).ok_or("this is no GeoJSON feature")?
            {
                let stored = outline(&text, Datum::Gcj02).map_err(|error| error.to_string())?;
                assert_eq!(check_row("region_outline", &[code, stored].map(Cell::Text)), Ok(()));
            }
            Ok(())
        }
        let feature = format!(
            r#"{{"type":"Feature","properties":{{"adcode":110101}},"geometry":{TRIANGLE}}}"#
        );
        fuzz::Target::new("outline", read).taking([feature]).run();
    }
}
