//! What a caller may not see changes no answer.

mod district;
mod questions;

use arrow::util::pretty::pretty_format_batches;
use fuzz::Chance;
use schema::dictionary::belonging;
use schema::{Class, civil};
use warehouse::{Reader, Sight, Warehouse};

use crate::folder::*;
use district::{STREETS, district, sees, street};
use questions::Asker;

/// Questions of each sight; `HEARTH_UNSEEN_QUESTIONS` asks for more.
const QUESTIONS: usize = 60;

fn sight(streets: &[usize], class: Class) -> Sight {
    let regions = streets.iter().map(|at| street(*at)).collect();
    Sight { regions: Some(regions), class, ..Sight::all() }
}

/// Every kind of sight there is.
fn sights() -> Vec<Sight> {
    vec![
        sight(&[1], Class::Sensitive),
        sight(&[0, 2], Class::Personal),
        sight(&[1], Class::Internal),
        sight(&[], Class::Sensitive),
        Sight { class: Class::Personal, ..Sight::all() },
        Sight { class: Class::Open, ..Sight::all() },
        Sight { free_sql: false, ..Sight::all() },
    ]
}

/// The whole answer as text: columns and rows, or the error. Rows have no order of their own, so they are sorted.
async fn told(reader: &Reader, sql: &str) -> String {
    let answer = match reader.query(sql, Vec::new()).await {
        Ok(answer) => answer,
        Err(error) => return format!("{error:?}"),
    };
    let schema = answer.schema.clone();
    match answer.collect().await {
        Ok(batches) => {
            let table = pretty_format_batches(&batches).unwrap().to_string();
            let mut rows: Vec<&str> = table.lines().collect();
            rows.sort_unstable();
            let metadata: std::collections::BTreeMap<_, _> = schema.metadata().iter().collect();
            format!("Schema {:?} {metadata:?}\n{}", schema.fields(), rows.join("\n"))
        }
        Err(error) => format!("{error:?}"),
    }
}

#[expect(clippy::disallowed_methods, reason = "a developer says how long it may take")]
fn questions() -> usize {
    let asked = std::env::var("HEARTH_UNSEEN_QUESTIONS").ok();
    asked.map_or(QUESTIONS, |count| count.parse().unwrap())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_hidden_changes_no_answer() {
    let (mut answered, mut failed) = (0, 0);
    for (at, sight) in sights().into_iter().enumerate() {
        let folders = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
        let made = |at: usize| district(folders[at].path(), &sight, at as u64 + 1);
        let warehouses: [Warehouse; 2] = [made(0), made(1)];
        let [one, two] = warehouses.each_ref().map(|each| each.reader().seen_by(&sight));
        let seed = 7_000 + at as u64;
        let mut asker = Asker { dice: Chance(seed) };
        for number in 0..questions() {
            let sql = asker.question();
            let (first, second) = tokio::join!(told(&one, &sql), told(&two, &sql));
            assert_eq!(first, second, "seed {seed}, question {number} by {sight:?}: {sql}");
            assert!(!first.contains("HIDDEN"), "seed {seed}, question {number}: {sql}\n{first}");
            assert!(!first.contains("Internal("), "seed {seed}, question {number}: {sql}\n{first}");
            if first.starts_with("Schema") { answered += 1 } else { failed += 1 }
        }
    }
    println!("{answered} answers, {failed} refusals");
    // A generator that only makes mistakes would prove nothing.
    assert!(answered * 4 > failed && failed > 0, "{answered} answers, {failed} refusals");
}

#[tokio::test]
async fn each_table_shows_the_rows_of_the_callers_streets() {
    let all = Sight { regions: Some(vec!["99".to_owned()]), ..Sight::all() };
    let folder = tempfile::tempdir().unwrap();
    let warehouse = district(folder.path(), &Sight::all(), 1);
    for streets in [vec![1], vec![0, 2], vec![]] {
        let sight = sight(&streets, Class::Sensitive);
        let reader = warehouse.reader().seen_by(&sight);
        for table in civil::TABLES.iter().filter(|table| table.name != "query_log") {
            let seen = (0..STREETS).filter(|at| sees(&sight, table, *at)).count();
            let expected = if belonging(table.name).is_none() { STREETS } else { seen };
            let sql = format!("SELECT count(*) FROM civil.{}", table.name);
            let said = told(&reader, &sql).await;
            assert!(said.contains(&format!("| {} ", expected * 5)), "{sql} by {streets:?}: {said}");
        }
    }
    // Who sees every street sees what is there, with the columns that a question reads and no others.
    let (own, whole) = (warehouse.reader().seen_by(&all), warehouse.reader());
    for relation in warehouse.relations() {
        let name = &relation.name;
        if belonging(name).is_some_and(<[_]>::is_empty) && civil::table(name).is_some()
            || relation.schema.field_with_name("entity_kind").is_ok()
            || ["node_status", "feed_status"].contains(&name.as_str())
            || name.starts_with("model_")
        {
            continue;
        }
        let sql = format!("SELECT * FROM {name} ORDER BY ALL");
        // A reader who is limited to regions is also warned that the past may lack people.
        let mut limited = told(&own, &sql).await;
        let warned = limited.find(", \"hearth.warning\"");
        assert!(warned.is_some() || name != "v_home_history");
        if let Some(start) = warned {
            limited.replace_range(start..start + limited[start..].find('}').unwrap(), "");
        }
        assert_eq!(limited, told(&whole, &sql).await, "{sql}");
    }
}

#[tokio::test]
async fn a_cached_population_is_that_of_the_callers_streets() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = district(folder.path(), &Sight::all(), 1);
    let everybody = "SELECT resident_key FROM v_person";
    for _ in 0..2 {
        for at in 0..STREETS {
            let reader = warehouse.reader().seen_by(&sight(&[at], Class::Sensitive));
            let own = format!("{everybody} WHERE resident_key LIKE 'resident_key {at}.%'");
            let expected = told(&warehouse.reader(), &own).await;
            assert!(expected.contains("resident_key 0.1") == (at == 0), "{expected}");
            assert_eq!(told(&reader, everybody).await, expected);
            let joined = format!("{everybody} SEMI JOIN resident USING (resident_key)");
            assert_eq!(told(&reader, &joined).await, expected);
            let preview = told(&reader, "SELECT resident_key FROM visit LIMIT 2").await;
            assert_eq!(preview.matches(&format!("resident_key {at}.")).count(), 2, "{preview}");
        }
    }
}

#[tokio::test]
async fn a_move_takes_the_history_along() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = district(folder.path(), &Sight::all(), 1);
    let (here, there) = (sight(&[0], Class::Sensitive), sight(&[1], Class::Sensitive));
    let sql = "SELECT count(*) FROM visit WHERE resident_key = 'resident_key 0.1'";
    let count = async |sight: &Sight| told(&warehouse.reader().seen_by(sight), sql).await;
    assert!(count(&here).await.contains("| 1 ") && count(&there).await.contains("| 0 "));
    let resident = table("resident");
    let mut moved = row(resident, 1);
    moved[0] = schema::table::Cell::text("resident_key 0.1");
    moved[resident.position("household_id").unwrap()] =
        schema::table::Cell::text("household_id 1.0");
    let recording = warehouse::Recording {
        through: 8,
        upserts: vec![(resident, vec![moved].into())],
        ..warehouse::Recording::default()
    };
    warehouse.record(&recording).unwrap();
    assert!(count(&here).await.contains("| 0 ") && count(&there).await.contains("| 1 "));
}

#[tokio::test]
async fn statements_are_read_as_the_parser_reads_them() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = district(folder.path(), &Sight::all(), 1);
    let reader = warehouse.reader().seen_by(&sight(&[1], Class::Sensitive));
    for (sql, part) in [
        ("SELECT count(*) FROM hearth.civil.resident", "| 5 "),
        ("SELECT count(*) FROM \"Civil\" . \"RESIDENT\" r", "| 5 "),
        ("SELECT civil.resident.sex FROM civil.resident LIMIT 1", "sex"),
        ("WITH resident AS (SELECT 1 AS a) SELECT count(*) FROM resident", "| 1 "),
        ("WITH resident AS (SELECT * FROM resident LIMIT 2) SELECT count(*) FROM resident", "| 2 "),
        ("WITH resident AS (SELECT 1) SELECT count(*) FROM resident, civil.resident", "| 5 "),
        ("SELECT count(*) FROM resident, LATERAL (SELECT 1)", "| 5 "),
        ("SHOW TABLES", "v_timeline"),
        ("SELECT count(*) > 60 AS x FROM system.information_schema.tables", "true"),
        (
            "SELECT local_day(ts) AS d, hearth.civil.local_time(ts) AS t FROM visit, (SELECT now() AS ts)",
            "d",
        ),
        ("FROM internal.meta", "the table internal.meta cannot be read"),
        ("FROM hearth.main.resident", "cannot be read"),
        ("FROM sqlite_master", "does not exist"),
        ("WITH sqlite_master AS (SELECT 1) FROM sqlite_master", "take another"),
        ("FROM residnt", "Did you mean \\\"resident\\\"?"),
        ("SELECT sx FROM resident", "sex"),
        (
            "SELECT 1, stats(sex) FROM resident",
            "function stats cannot be used by who sees a part of the data (character 11)",
        ),
        ("FROM query('FROM resident')", "the table function query cannot be used"),
        ("FROM duckdb_memory()", "duckdb_memory"),
        ("EXPLAIN FROM resident", "Denied"),
        ("SELECT getvariable('x')", "getvariable"),
    ] {
        let said = told(&reader, sql).await;
        assert!(said.contains(part), "{sql}: {said}");
    }
}
