//! The access rules of a city, whose tables have the rows of several districts.

use duckdb::Connection;
use schema::dictionary::{Belongs, Owner, is_classed};
use schema::regions::region_prefix;
use schema::sql::literal;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::super::Relation;
use super::super::city::{
    DIALECT_KEY, DISTRICTS_KEY, DUCKDB_DIALECT, STATUS_TABLE, Snapshot, shared_key,
};
use super::copies::{owned, seen_rows};
use super::{World, definition, trace};
use crate::{Error, Sight, WARNING_KEY};

/// What an answer says about the publications behind it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Sources {
    /// The [`Snapshot::number`] that the statement was checked with.
    pub(super) snapshot: u64,
    /// About the statement: columns that some districts do not publish, and codes that match nothing.
    warnings: Vec<String>,
    /// Why it is refused as free SQL: it computes with such a column.
    pub(super) refusal: Option<String>,
}

impl Sources {
    /// Refuses a statement in which a view or an analysis computes with a column that a district does not publish.
    pub(super) fn of(
        connection: &Connection,
        world: &World,
        sight: &Sight,
        tree: &Value,
    ) -> Result<Option<Self>, Error> {
        let Some(snapshot) = world.city.clone() else { return Ok(None) };
        let regions = sight.regions.as_deref();
        let ceiling = snapshot.ceiling(regions);
        let lineage = trace(connection, world, ceiling, tree)?;
        let needs = lineage.all();
        if lineage.check(ceiling).is_err() {
            return Err(snapshot.unpublished(regions, "the statement", &needs));
        }
        let unpublished = (ceiling < sight.class && !needs.is_empty()).then(|| {
            let (names, districts) = (needs.names(), snapshot.lowest(regions));
            format!("not published by district {districts} and read as NULL: {names}")
        });
        let mut texts = Vec::new();
        compared_with_district(tree, &mut texts);
        let short = snapshot.of(regions).filter_map(|it| {
            let (code, prefix) = (&it.code, region_prefix(&it.code));
            texts
                .contains(&prefix)
                .then(|| format!("district has twelve digits: write '{code}' for '{prefix}'"))
        });
        let warnings = unpublished.into_iter().chain(short).collect();
        let computed = Some(needs.computed()).filter(|it| !it.is_empty());
        let refusal =
            computed.map(|it| snapshot.unpublished(regions, "the statement", &it).to_string());
        Ok(Some(Self { snapshot: snapshot.number, warnings, refusal }))
    }

    /// The metadata of an answer from these tables. A key may occur several times.
    #[expect(
        clippy::disallowed_methods,
        reason = "the age of a publication is no part of the state"
    )]
    pub(super) fn metadata(
        &self,
        snapshot: &Snapshot,
        sight: &Sight,
        tables: &[String],
    ) -> Vec<(&'static str, String)> {
        let since_epoch = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
        let now_us = since_epoch.map_or(0, |since| since.as_micros() as i64);
        let regions = sight.regions.as_deref();
        let freshness = serde_json::to_string(&snapshot.freshness(regions, now_us));
        let gaps = snapshot.gaps(regions, (tables, false), now_us).into_iter().map(|it| it.en);
        let warnings = gaps.chain(self.warnings.clone()).map(|text| (WARNING_KEY, text));
        let always = [
            (DISTRICTS_KEY, freshness.unwrap_or_default()),
            (DIALECT_KEY, DUCKDB_DIALECT.to_owned()),
        ];
        warnings.chain(always).collect()
    }
}

/// Collects the texts that a statement compares with the column `district` by `=`, `<>` or `IN`.
fn compared_with_district<'a>(node: &'a Value, texts: &mut Vec<&'a str>) {
    if matches!(
        node["type"].as_str(),
        Some("COMPARE_EQUAL" | "COMPARE_NOTEQUAL" | "COMPARE_IN" | "COMPARE_NOT_IN")
    ) {
        let operands = node["children"]
            .as_array()
            .into_iter()
            .flatten()
            .chain([&node["left"], &node["right"]]);
        let mut columns =
            operands.clone().filter_map(|it| it["column_names"].as_array()?.last()?.as_str());
        if columns.any(|name| name.eq_ignore_ascii_case("district")) {
            texts.extend(operands.filter_map(|it| it["value"]["value"].as_str()));
        }
    }
    let fields = node.as_object().into_iter().flat_map(|fields| fields.values());
    for child in fields.chain(node.as_array().into_iter().flatten()) {
        compared_with_district(child, texts);
    }
}

/// A test of the rows that a caller sees; `None` for all. Whoever has a whole district sees what a reader of all of
/// that district does there. Whoever has a part of it sees what a reader of that part does.
pub(super) fn visible_rows(city: &Snapshot, relation: &Relation, sight: &Sight) -> Option<String> {
    if city.rows_class(&relation.name) > sight.class {
        return Some("false".to_owned());
    }
    let has_district = relation.schema.column_with_name("district").is_some();
    let regions = sight.regions.as_deref().filter(|_| shared_key(&relation.name).is_none())?;
    let among = |is_whole: bool| {
        let all = city.districts.iter();
        let all = all.filter(|it| it.overlaps(regions) && it.is_within(regions) == is_whole);
        let codes = all.map(|it| literal(&it.code)).reduce(|all, code| format!("{all}, {code}"));
        codes.filter(|_| has_district).map(|codes| format!("\"district\" IN ({codes})"))
    };
    let part = among(false).map(|test| {
        let within = within_regions(relation, regions);
        format!("({test} AND {})", within.as_deref().unwrap_or("true"))
    });
    let tests =
        among(true).into_iter().chain(part).reduce(|one, other| format!("({one} OR {other})"));
    Some(tests.unwrap_or_else(|| "false".to_owned()))
}

/// In a district a view is computed from filtered tables. Here it is stored, so its first key decides.
fn within_regions(relation: &Relation, regions: &[String]) -> Option<String> {
    match relation.name.as_str() {
        STATUS_TABLE | "v_policy_term" | "v_roster" => return None,
        "v_status_history" => return seen_rows("register_history", regions),
        name if is_classed(name) => return seen_rows(name, regions),
        _ => {}
    }
    let owners = [
        ("resident_key", Owner::Resident),
        ("alert_id", Owner::RowOf("alert".to_owned())),
        ("dwelling_id", Owner::Dwelling),
        ("household_id", Owner::Household),
        ("building_id", Owner::Building),
        ("grid_id", Owner::Grid),
        ("street", Owner::Region),
    ];
    // A site's table is about its first column.
    let width = if definition(&relation.name).is_some() { usize::MAX } else { 1 };
    let has =
        |column: &str| relation.schema.fields().iter().take(width).any(|it| it.name() == column);
    let test = owners.into_iter().find(|(column, _)| has(column)).map(|(column, owner)| {
        owned(&Belongs { column: column.to_owned(), owner, only: None }, regions)
    });
    Some(test.unwrap_or_else(|| "false".to_owned()))
}
