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
const CHECKS_AT_ONCE: usize = 4;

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

impl Check {
    /// The findings, or `None` if the check needs data that is hidden from the caller.
    async fn run(
        &self,
        mut client: flight_client::Client,
        all: bool,
    ) -> anyhow::Result<Option<Vec<Finding>>> {
        let keys = if all { "key" } else { "array_to_string(min(key, 3), ' ')" };
        let query = format!(
            "SELECT coalesce(source, 'unknown') AS department, count(*) AS records, {keys} AS keys \
             FROM ({}) AS found(source, key) GROUP BY ALL ORDER BY ALL",
            self.sql
        );
        let answer = match client.query(&query).await {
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
        let answers = stream::iter(0..checks.len()).map(|at| checks[at].run(client.clone(), all));
        let mut answers = answers.buffered(CHECKS_AT_ONCE).enumerate();
        while let Some((done, answer)) = answers.next().await {
            let check = &checks[done];
            if progress.is_due() {
                progress.say(&check.problem, (done as u64, checks.len() as u64));
            }
            match answer? {
                None => skipped.push(check.problem.as_str()),
                Some(found) => {
                    rows.extend(found.into_iter().map(|Finding { department, records, keys }| {
                        vec![
                            json!(office(&department)),
                            json!(check.kind),
                            json!(check.problem),
                            json!(records),
                            json!(keys),
                        ]
                    }));
                }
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
