//! The names and outlines of the regions that one rendered report needs.

use crate::drawing::Point;
use crate::{Answer, Binding, ChartKind, Language, Output, Rendered, Report, Value};
use schema::regions::region_prefix;
use schema::sql::literal;
use std::collections::BTreeSet;

/// The most regions on the maps of one report.
const REGIONS_MAX: usize = 2_000;
const HOMES_MAX: usize = 4_000;

/// Without one, a page names its region by code and has no coloured map.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Atlas {
    regions: Vec<Region>,
    /// Where there are residential buildings, to about 200 m.
    pub homes: Vec<Point>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Region {
    pub(crate) code: String,
    pub(crate) name: String,
    /// Longitudes and latitudes. Empty without an outline.
    pub(crate) rings: Vec<Vec<Point>>,
}

impl Atlas {
    /// The query for [`Binding::atlas`], if this output needs one.
    pub fn sql(
        report: &Report,
        binding: &Binding,
        answer: &Answer,
        output: Output,
    ) -> Option<String> {
        let rendered = Rendered::new(report, binding, answer, Language::En).ok()?;
        let mut maps = match output {
            Output::Csv | Output::Markdown => return None,
            Output::Xlsx => report.charts.clone(),
            Output::Html | Output::Pdf => rendered.charts(),
        };
        maps.retain(|chart| chart.kind == ChartKind::Map);
        let scope = rendered.region();
        let own = literal(&whole_code(scope));
        let name = format!("SELECT code12, name, NULL::VARCHAR FROM region WHERE code12 = {own}");
        if maps.is_empty() {
            return (!scope.is_empty()).then_some(name);
        }
        let keys = maps.iter().filter(|map| map.lon.is_none()).flat_map(|map| rendered.keys(map));
        let keys: BTreeSet<String> = keys.chain([scope.to_owned()]).collect();
        let keys: Vec<String> = keys.iter().take(REGIONS_MAX).map(|key| literal(key)).collect();
        let homes = reach_m(binding).map(|_| {
            format!(
                " UNION ALL (SELECT DISTINCT NULL, NULL, [round(lon * 500) / 500, round(lat * 500) / 500]::VARCHAR AS point \
                 FROM building WHERE lon + lat IS NOT NULL AND ({} OR grid_id IN \
                 (SELECT grid_id FROM v_grid WHERE in_region(community, {}))) ORDER BY md5(point) LIMIT {HOMES_MAX})",
                scope.is_empty(),
                literal(scope)
            )
        });
        Some(format!(
            "WITH wanted AS (SELECT unnest([{}]) AS key) \
             (SELECT code12, name, geojson FROM region LEFT JOIN region_outline USING (code12) \
             WHERE code12 IN (SELECT rpad(key, 12, '0') FROM wanted) OR (in_region(code12, {}) OR {}) AND \
             (name IN (SELECT key FROM wanted) OR geojson IS NOT NULL AND ends_with(code12, '000')) \
             ORDER BY code12 LIMIT {REGIONS_MAX}){}",
            keys.join(", "),
            literal(scope),
            scope.is_empty(),
            homes.unwrap_or_default()
        ))
    }

    /// From the answer to [`Self::sql`]: code, name and GeoJSON. A row without a code has the position of homes.
    pub fn new(answer: &Answer) -> Self {
        let region = |row: &Vec<Value>| {
            let text =
                |at| if let Some(Value::Text(text)) = row.get(at) { Some(text) } else { None };
            let rings = text(2).and_then(|geojson| rings(geojson)).unwrap_or_default();
            Some(Region { code: text(0)?.clone(), name: text(1).or(text(0))?.clone(), rings })
        };
        let home = |row: &Vec<Value>| {
            serde_json::from_str(row.get(2)?.as_text().filter(|_| row[0] == Value::Null)?).ok()
        };
        Self {
            regions: answer.rows.iter().filter_map(region).collect(),
            homes: answer.rows.iter().filter_map(home).collect(),
        }
    }

    /// The region with this code or name. A name that several have finds none.
    pub(crate) fn find(&self, key: &str) -> Option<&Region> {
        let code = whole_code(key);
        let mut found =
            self.regions.iter().filter(|region| region.code == code || region.name == key);
        found.next().filter(|_| found.next().is_none())
    }

    pub(crate) fn streets(&self) -> impl Iterator<Item = &Region> {
        self.regions.iter().filter(|it| region_prefix(&it.code).len() == 9 && !it.rings.is_empty())
    }
}

/// The map of a report with this parameter shows the homes, and how far each site reaches.
pub(crate) fn reach_m(binding: &Binding) -> Option<f64> {
    binding.shown.iter().find(|it| it.0 == "reach_m")?.1.parse().ok()
}

fn whole_code(prefix: &str) -> String {
    format!("{prefix:0<12}")
}

fn rings(geojson: &str) -> Option<Vec<Vec<Point>>> {
    #[derive(serde::Deserialize)]
    struct MultiPolygon {
        coordinates: Vec<Vec<Vec<Point>>>,
    }
    let stored = schema::geo::outline(geojson, schema::geo::Datum::Wgs84).ok()?;
    Some(serde_json::from_str::<MultiPolygon>(&stored).ok()?.coordinates.concat())
}

/// One language's part of a name such as `柳桥街道 (Willow Bridge Street)`. Other names stay whole.
pub(crate) fn local_name(name: &str, language: Language) -> &str {
    let is_english = |text: &str| text.is_ascii() && text.contains(' ');
    match name.strip_suffix(')').and_then(|name| name.split_once(" (")) {
        Some((zh, en)) if !zh.is_ascii() && is_english(en) => language.pick(zh, en),
        _ => name,
    }
}
