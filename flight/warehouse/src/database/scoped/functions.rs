//! Which functions somebody may call who sees a part of the data.

use std::{collections::BTreeSet, sync::LazyLock};

use crate::database::predict_function;

/// DuckDB's own, as its parser calls them.
static LISTED: LazyLock<BTreeSet<&str>> = LazyLock::new(|| {
    let lines = include_str!("functions.txt").lines().filter(|line| !line.starts_with("# "));
    lines.flat_map(str::split_whitespace).collect()
});

/// What `schema/views.sql` and the lake add.
const OWN: [&str; 7] = [
    "date_bin",
    "local_day",
    "local_time",
    "near_since",
    "newest_score",
    "utc_time",
    "whole_years",
];

const OF_REGIONS: [&str; 4] = ["current_region", "district_of", "in_region", "street_of"];

fn is_own(name: &str) -> bool {
    OWN.contains(&name) || OF_REGIONS.contains(&name)
}

/// Table functions that only compute.
const TABLES: [&str; 11] = [
    "generate_series",
    // Finds a list by its handle, which nobody can guess.
    "hearth_list",
    "icu_calendar_names",
    "json_each",
    "json_tree",
    PORTRAIT,
    "range",
    "repeat",
    "repeat_row",
    "test_all_types",
    "unnest",
];
pub(super) const PORTRAIT: &str = "portrait";

/// DuckDB's descriptions of what there is, each with what hearth says instead. Its `information_schema` and SHOW
/// are made of them. Sizes and paths are no part of it.
pub(super) const DESCRIPTIONS: [(&str, &str); 9] = [
    ("duckdb_columns", "* FROM $ WHERE database_name = 'hearth' AND schema_name = 'civil'"),
    ("duckdb_constraints", "* FROM $ WHERE database_name = 'hearth' AND schema_name = 'civil'"),
    ("duckdb_databases", "* REPLACE (NULL::VARCHAR AS path) FROM $ WHERE database_name = 'hearth'"),
    ("duckdb_functions", "* FROM $ WHERE database_name <> 'temp'"),
    ("duckdb_indexes", "* FROM $ WHERE database_name = 'hearth' AND schema_name = 'civil'"),
    ("duckdb_schemas", "* FROM $ WHERE database_name = 'hearth' AND schema_name <> 'internal'"),
    (
        "duckdb_settings",
        "* FROM $ WHERE name IN ('Calendar', 'TimeZone', 'default_collation', 'default_null_order', \
         'default_order', 'threads')",
    ),
    (
        "duckdb_tables",
        "* REPLACE (0::BIGINT AS estimated_size) FROM $ \
         WHERE database_name = 'hearth' AND schema_name = 'civil'",
    ),
    (
        "duckdb_views",
        "* REPLACE (''::VARCHAR AS sql) FROM $ WHERE database_name = 'hearth' AND schema_name = 'civil'",
    ),
];

/// Whether a function that gives a value may be called. The parser writes `main` before some of its own.
pub(super) fn may_compute(catalog: &str, schema: &str, name: &str) -> bool {
    match (catalog, schema) {
        ("", "") => {
            LISTED.contains(name)
                || is_own(name)
                || name == predict_function::FUNCTION
                || OF_DATAFUSION.split_whitespace().any(|it| it == name)
        }
        ("", "main") => LISTED.contains(name),
        ("" | "hearth", "civil") => is_own(name),
        _ => false,
    }
}

/// The functions that only a city's engine has, and whose results depend on their arguments alone.
const OF_DATAFUSION: &str = "approx_distinct approx_median approx_percentile_cont array_element array_except \
    array_max array_min array_positions array_remove array_remove_all array_repeat array_replace array_union \
    arrow_cast arrow_typeof btrim date_format find_in_set from_unixtime get_field initcap make_array \
    named_struct nanvl nvl nvl2 percentile_cont regexp_count regexp_instr regexp_like regexp_match sha512 signum \
    substr_index to_char to_date to_local_time to_time to_timestamp_micros to_timestamp_millis \
    to_timestamp_seconds to_unixtime var";

/// Whether a function that gives a table may be called.
pub(super) fn may_give_rows(catalog: &str, schema: &str, name: &str) -> bool {
    match (catalog, schema) {
        ("", "") => TABLES.contains(&name) || is_description(name),
        ("temp", "main") => name == PORTRAIT,
        _ => false,
    }
}

pub(super) fn is_description(name: &str) -> bool {
    DESCRIPTIONS.iter().any(|(known, _)| *known == name)
}

/// The listed name that a refused one is nearest to.
pub(super) fn near(name: &str) -> Option<&'static str> {
    crate::nearest(name, LISTED.iter().copied().chain(OWN).chain(TABLES))
}

#[cfg(test)]
mod tests {
    use duckdb::Connection;

    use super::*;

    #[test]
    fn what_is_listed_is_there_and_reads_no_state() {
        let connection = Connection::open_in_memory().unwrap();
        crate::database::planning_functions::register(&connection, 0).unwrap();
        let sql = "SELECT DISTINCT function_name FROM duckdb_functions()";
        let mut statement = connection.prepare(sql).unwrap();
        let known: BTreeSet<String> =
            statement.query_map([], |row| row.get(0)).unwrap().map(Result::unwrap).collect();
        let made_by_the_parser = ["unnest"];
        for name in LISTED.iter().chain(&TABLES) {
            let is_ours = name.starts_with("hearth_") || *name == PORTRAIT;
            let is_there = is_ours || known.contains(*name) || made_by_the_parser.contains(name);
            assert!(is_there, "{name} is no function of this DuckDB");
        }
        for name in [
            "stats",
            "getvariable",
            "current_setting",
            "nextval",
            "json_serialize_plan",
            "vector_type",
            "write_log",
        ] {
            assert!(known.contains(name) && !may_compute("", "", name), "{name}");
        }
        for name in ["query", "query_table", "seq_scan", "pragma_storage_info", "duckdb_memory"] {
            assert!(known.contains(name) && !may_give_rows("", "", name), "{name}");
        }
        assert!(may_compute("", "main", "list_value") && may_compute("", "civil", "local_day"));
        assert!(!may_compute("system", "main", "upper") && !may_compute("", "civil", "upper"));
    }
}
