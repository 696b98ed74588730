//! Which tables are published, and which of their columns hold keys that only their district can tell apart.

use schema::sql::{identifier, literal};

use super::super::lexer::{Token, tokens};
use super::STATUS_TABLE;

/// Tables about the cluster that is asked. A city answers them from its own warehouse.
const OWN: [&str; 12] = [
    "access_log",
    "dead_letter",
    "erased_entry",
    "lake_file",
    "model_calibration",
    "model_drift",
    "model_groups",
    "node_status",
    "query_log",
    "report_edition",
    "saved_query",
    "time_zone",
];
/// Privacy requests, earlier versions of rows, raw samples and live values do not leave their district. The values of
/// a site's columns are published as the columns that they make.
const KEPT: [&str; 20] = [
    "alarm_result",
    "check_in",
    "check_in_sample",
    "erasure",
    "event_correction",
    "event_record",
    "feature_current",
    "forgotten",
    "household_value",
    "monitoring_pause",
    "portrait",
    "register_history",
    "rescue_note",
    "resident_value",
    "restriction",
    "row_provenance",
    "sample_packet",
    "sensor_sample",
    "site_table",
    "site_value",
];
/// Views that only list published rows again. A city computes them.
const DERIVED: [&str; 2] = ["v_explain", "v_timeline"];
/// Identifiers that mean the same in every district.
const COMMON_IDS: [&str; 5] = ["calib_id", "metric_id", "pia_id", "policy_id", "report_id"];
/// Columns with keys whose names end in neither `_id` nor `_key`.
const OTHER_KEYS: [&str; 9] = [
    "closed_by",
    "entity",
    "filed_by",
    "id",
    "key",
    "merged_into",
    "other_canteen",
    "suppressed_by",
    "worker",
];

pub(in crate::database) fn is_own(table: &str) -> bool {
    OWN.contains(&table)
}

pub(super) fn is_kept(table: &str) -> bool {
    KEPT.contains(&table)
}

pub(in crate::database) fn is_published(table: &str) -> bool {
    !(is_own(table) || is_kept(table) || DERIVED.contains(&table) || table == STATUS_TABLE)
}

pub(in crate::database) fn names_own_table(sql: &str) -> bool {
    tokens(sql).iter().filter_map(Token::name).any(|name| is_own(&name))
}

/// Whether the SQL reads a table that never leaves its district.
pub fn names_kept_table(sql: &str) -> bool {
    tokens(sql).iter().filter_map(Token::name).any(|name| is_kept(&name))
}

/// The key of a table of which several districts publish the same rows. A city shows each once.
pub(in crate::database) fn shared_key(table: &str) -> Option<&'static str> {
    match table {
        "region" | "region_outline" | "region_path" | "region_successor" | "v_region" => {
            Some("code12")
        }
        "v_policy" => Some("policy_id"),
        _ => None,
    }
}

/// A text column as it is published. A key gets its district as a prefix, because two districts may both have a
/// household `h1`. So no join across districts needs the column `district` to be right.
pub(super) fn qualified(table: &str, column: &str, prefix: &str) -> String {
    let name = identifier(column);
    let is_key = (column.ends_with("_id") || column.ends_with("_key"))
        && !COMMON_IDS.contains(&column)
        || OTHER_KEYS.contains(&column);
    let test = match (table, column) {
        // There it is a kind of entity.
        ("model_version" | "feature_view", "entity") => return name,
        (_, "key_prefix") => "true".to_owned(),
        // The owner of a fund is a policy and a year.
        ("posting", "owner") => format!("{name} <> '' AND NOT contains({name}, ' ')"),
        _ if is_key => format!("{name} <> ''"),
        _ => return name,
    };
    format!("CASE WHEN {test} THEN {} || {name} ELSE {name} END", literal(&format!("{prefix}:")))
}

#[cfg(test)]
mod tests {
    use schema::civil;
    use schema::dictionary::{Owner, belonging};

    use super::*;

    #[test]
    fn every_column_that_ties_a_row_to_its_owner_is_qualified() {
        for table in civil::TABLES.iter().filter(|table| is_published(table.name)) {
            let lines = belonging(table.name).unwrap_or_default().iter();
            for line in lines.filter(|line| line.owner != Owner::Region) {
                let published = qualified(table.name, &line.column, "990101");
                assert!(published.contains("'990101:'"), "{}.{}", table.name, line.column);
            }
        }
        assert_eq!(qualified("subsidy", "policy_id", "990101"), "\"policy_id\"");
    }
}
