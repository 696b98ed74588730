//! `hearth data check`. The checks are SQL queries, so they run with the caller's rights and are audited.

use crate::analytics::sql::{connect, failure};
use crate::args::Remote;
use crate::terminal::output::{Failure, Format, print_rows};
use crate::terminal::progress::Progress;
use arrow::json::ArrayWriter;
use clap::Subcommand;
use futures::stream::{self, StreamExt as _};
use schema::civil;
use schema::dictionary::{self, office, referenced_table};
use schema::sql::literal;
use schema::table::{ColumnType, Mode, Table};
use serde::Deserialize;
use serde_json::{Value, json};

/// Most of a check's time is its planning, which takes one core.
const STATEMENTS_AT_ONCE: usize = 4;
/// The checks of one statement share its authorization, its audit entry and its copies of the rows that the caller sees.
const CHECKS_PER_STATEMENT: usize = 16;

#[derive(Debug, Subcommand)]
pub(crate) enum DataCommand {
    /// Lists records that refer to nothing, contradict others or are stale, by department
    Check {
        /// Only this department's records
        #[arg(long)]
        department: Option<String>,
        /// List every record instead of counts and examples
        #[arg(long)]
        all: bool,
        /// After how many days without an update a resident's record is stale
        #[arg(long, default_value_t = 365)]
        stale_days: u16,
        /// Exit with status 3 if anything is found or could not be checked
        #[arg(long)]
        strict: bool,
    },
}

#[derive(Deserialize)]
struct Checks {
    check: Vec<Check>,
}

#[derive(Deserialize)]
struct Check {
    kind: String,
    problem: String,
    /// Selects the department and the key of each record that has the problem.
    sql: String,
}

#[derive(Deserialize)]
struct Finding {
    /// The position of its check in the statement.
    check_at: usize,
    department: String,
    records: u64,
    keys: String,
}

/// The checks of the registers' columns that the dictionary declares as references, or as having only its codes.
fn column_checks() -> impl Iterator<Item = Check> {
    let tables = civil::TABLES.iter().filter(|table| table.mode == Mode::Reference);
    let columns = tables.flat_map(|table| (0..table.columns.len()).map(move |at| (table, at)));
    [dangling_reference, unknown_code].into_iter().flat_map(move |rule| {
        columns.clone().filter_map(move |(table, at)| {
            let (problem, condition) = rule(table, at)?;
            let (name, key, column) = (table.name, table.columns[0].name, table.columns[at].name);
            Some(Check {
                kind: "dangling".to_owned(),
                problem: format!("{name}.{column} {problem}"),
                sql: format!(
                    "SELECT src_dept, \"{key}\" FROM {name} WHERE \"{column}\" IS NOT NULL AND \"{column}\" {condition}"
                ),
            })
        })
    })
}

/// The problem, and the condition on the column that finds it.
fn dangling_reference(table: &Table, at: usize) -> Option<(String, String)> {
    let target = referenced_table(table, at)?;
    let exception = match table.columns[at].name {
        // People may be registered in any district of the country.
        "hukou_code12" => return None,
        "parent" => "AND level1_5 > 3",
        "grid_id" => "AND grid_id NOT IN (SELECT grid_id FROM v_grid)",
        "policy_id" => "AND policy_id NOT IN (SELECT policy_id FROM policy_text)",
        _ => "",
    };
    let (name, key) = (target.name, target.columns[0].name);
    Some((format!("refers to no {name}"), format!("NOT IN (SELECT {key} FROM {name}) {exception}")))
}

/// Feeds and imports translate words into codes, but a Flight load does not.
fn unknown_code(table: &Table, at: usize) -> Option<(String, String)> {
    let column = Some(&table.columns[at]).filter(|it| it.kind == ColumnType::Text)?;
    let known = dictionary::column(table.name, column.name);
    let known = known.filter(|it| !it.codes.is_empty() && !it.open)?;
    let codes: Vec<_> = known.codes.iter().map(|code| literal(&code.value)).collect();
    Some(("is not one of its codes".to_owned(), format!("NOT IN ({})", codes.join(", "))))
}

/// The findings of some checks by one statement, or `None` if it needs data that is hidden from the caller.
async fn query(
    client: &mut flight_client::Client,
    checks: &[Check],
    all: bool,
) -> anyhow::Result<Option<Vec<Finding>>> {
    let keys = if all { "key" } else { "array_to_string(min(key, 3), ' ')" };
    let part = |(position, check): (usize, &Check)| {
        format!(
            "SELECT {position} AS check_at, coalesce(source, 'unknown') AS department, count(*) AS records, \
             {keys} AS keys FROM ({}) AS found(source, key) GROUP BY ALL",
            check.sql
        )
    };
    let parts: Vec<String> = checks.iter().enumerate().map(part).collect();
    let answer = match client.query(&format!("{} ORDER BY ALL", parts.join(" UNION ALL "))).await {
        Ok(answer) if !answer.schema.metadata().contains_key(warehouse::HIDDEN_COLUMNS_KEY) => {
            answer
        }
        Ok(_) | Err(warehouse::Error::Denied(_)) => return Ok(None),
        Err(error) => return Err(failure(&error).into()),
    };
    let mut json = ArrayWriter::new(Vec::new());
    json.write_batches(&answer.batches.iter().collect::<Vec<_>>())?;
    json.finish()?;
    Ok(Some(serde_json::from_slice(&json.into_inner())?))
}

/// The findings of each check, or `None` for one that needs hidden data. Checks that cannot run together, because one
/// is hidden or all exceed a query's limits, run one by one.
async fn run_group(
    mut client: flight_client::Client,
    checks: &[Check],
    all: bool,
) -> anyhow::Result<Vec<Option<Vec<Finding>>>> {
    let mut each = Vec::new();
    if let Ok(Some(mut found)) = query(&mut client, checks, all).await {
        for position in 0..checks.len() {
            each.push(Some(found.extract_if(.., |it| it.check_at == position).collect()));
        }
    } else {
        for check in checks.chunks(1) {
            each.push(query(&mut client, check, all).await?);
        }
    }
    Ok(each)
}

impl DataCommand {
    pub(crate) async fn run(self, remote: &Remote) -> anyhow::Result<()> {
        let Self::Check { department, all, stale_days, strict } = self;
        let listed = include_str!("data_checks.toml")
            .replace("$stale_days", &stale_days.to_string())
            .replace("$personal_devices", &civil::PERSONAL_DEVICES.map(literal).join(", "));
        let checks: Vec<_> =
            column_checks().chain(toml::from_str::<Checks>(&listed)?.check).collect();
        let mut client = connect(remote).await?;
        client.wait_for(remote.client()?.status().await?.applied_index);
        // Somebody who may not query at all gets that refusal, and not a list of skipped checks.
        client.query("SELECT count(*) FROM region").await.map_err(|error| failure(&error))?;
        let (mut rows, mut skipped, mut progress) =
            (Vec::<Vec<Value>>::new(), Vec::new(), Progress::start());
        let groups: Vec<&[Check]> = checks.chunks(CHECKS_PER_STATEMENT).collect();
        let answers =
            stream::iter(0..groups.len()).map(|at| run_group(client.clone(), groups[at], all));
        let mut answers = answers.buffered(STATEMENTS_AT_ONCE).enumerate();
        while let Some((done, answer)) = answers.next().await {
            if progress.is_due() {
                progress.say(&groups[done][0].problem, (done as u64, groups.len() as u64));
            }
            for (check, found) in groups[done].iter().zip(answer?) {
                let Some(found) = found else {
                    skipped.push(check.problem.as_str());
                    continue;
                };
                rows.extend(found.into_iter().map(
                    |Finding { department, records, keys, .. }| {
                        vec![
                            json!(office(&department)),
                            json!(check.kind),
                            json!(check.problem),
                            json!(records),
                            json!(keys),
                        ]
                    },
                ));
            }
        }
        rows.sort_by(|a, b| a[0].as_str().cmp(&b[0].as_str()));
        if let Some(department) = &department {
            keep_department(&mut rows, office(department));
        }
        if rows.is_empty() && remote.format == Format::Table {
            println!("{} checks found nothing", checks.len() - skipped.len());
        } else {
            print_rows(
                remote.format,
                &["department", "kind", "problem", "records", if all { "key" } else { "examples" }],
                &rows,
            );
        }
        if !skipped.is_empty() {
            eprintln!(
                "warning: not checked, because the data is hidden from you: {}",
                skipped.join("; ")
            );
        }
        if strict && !(rows.is_empty() && skipped.is_empty()) {
            return Err(Failure::refused(format!(
                "{} findings, {} checks skipped",
                rows.len(),
                skipped.len()
            ))
            .into());
        }
        Ok(())
    }
}

/// A mistyped department must not look like one without problems.
fn keep_department(rows: &mut Vec<Vec<Value>>, department: &str) {
    let mut others: Vec<_> =
        rows.extract_if(.., |row| row[0] != department).map(|row| row[0].to_string()).collect();
    others.dedup();
    if rows.is_empty() && !others.is_empty() {
        eprintln!("note: there are findings only for {}", others.join(", "));
    }
}
