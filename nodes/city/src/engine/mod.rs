//! Apache DataFusion Ballista as a city's engine.
//!
//! ```text
//!  report   --translate--------------------------------------------> query \
//!  free SQL --translate each table that it names, as it is seen ---> views  > a session of its own
//!           --translate each metrics(...) and planning.* ----------> views /
//! ```

mod free_sql;
mod plan;
mod session;

use dialect::Tables;
use free_sql::FreeSql;
use schema::sql::{identifier, literal};
use session::{Script, Table};
use std::cell::RefCell;
use std::path::Path;
use std::sync::Arc;
use warehouse::Error;
use warehouse::engine::{DuckDb, Engine, EngineSettings, Job, Statement, Written};

/// A file's path in the bucket has so many parts: its district, `data` and its name.
const PATH_PARTS: usize = 3;

#[derive(Debug)]
struct Ballista(EngineSettings);

pub fn make_engine(settings: EngineSettings) -> Arc<dyn Engine> {
    Arc::new(Ballista(settings))
}

/// `None` if the node has no engine.
pub(crate) fn settings_of(settings: &config::City) -> std::io::Result<Option<EngineSettings>> {
    let Some(endpoint) = &settings.endpoint else { return Ok(None) };
    let Some(address) = endpoint.engine.clone() else { return Ok(None) };
    let location = match (&endpoint.engine_location, &settings.bucket, &settings.dir) {
        (Some(location), ..) => location.clone(),
        (_, Some(bucket), _) => format!("s3://{}/{}", bucket.name, bucket.prefix.trim_matches('/')),
        (.., Some(dir)) => std::path::absolute(dir)?.display().to_string(),
        _ => return Ok(None),
    };
    Ok(Some(EngineSettings { address, location: location.trim_end_matches('/').to_owned() }))
}

impl Ballista {
    /// The engine's tables for the node's copies of the files, with the rows that they have to have.
    fn tables(&self, tables: &Tables, duckdb: DuckDb<'_>) -> Result<Vec<Table>, Error> {
        let location = |copy: &String| {
            let mut parts: Vec<_> = Path::new(copy)
                .iter()
                .rev()
                .take(PATH_PARTS)
                .map(|it| it.to_string_lossy())
                .collect();
            parts.reverse();
            format!("{}/{}", self.0.location, parts.join("/"))
        };
        let table = |(name, copies): (String, &[String])| {
            let pattern = |it: &String| literal(&warehouse::engine::file_pattern(Path::new(it)));
            let patterns = copies.iter().map(pattern).collect::<Vec<_>>().join(", ");
            let rows =
                duckdb(&format!("SELECT count(*)::VARCHAR FROM read_parquet([{patterns}])"))?;
            Ok(Table { name, files: copies.iter().map(location).collect(), rows })
        };
        tables.all().map(table).collect()
    }
}

impl Engine for Ballista {
    fn dialect(&self) -> &'static str {
        dialect::NAME
    }

    fn disabled_optimizers(&self) -> &'static str {
        dialect::DISABLED_OPTIMIZERS
    }

    fn prepare(&self, statement: &Statement<'_>, duckdb: DuckDb<'_>) -> Result<Option<Job>, Error> {
        // The translator does not know the warehouse's errors, so the last one is kept here.
        let failure = RefCell::new(None);
        let ask = |sql: &str| {
            duckdb(sql).map_err(|error| {
                failure.replace(Some(error));
                dialect::Error::Failed
            })
        };
        let reason = |error: dialect::Error| {
            failure.take().unwrap_or_else(|| Error::Query(error.to_string()))
        };
        let mut tables = Tables::default();
        let (views, query) = match statement.written {
            Written::ForDuckDb => match dialect::translate(statement.sql, &ask, &mut tables) {
                Ok(query) => (Vec::new(), query),
                // If the statement itself is wrong, DuckDB says so when it runs it.
                Err(_) => return Ok(None),
            },
            Written::ForEngine => {
                let Some(free) = FreeSql::read(statement)? else { return Ok(None) };
                (views(&free, &ask, &mut tables).map_err(reason)?, free.query)
            }
        };
        let query =
            if statement.wants_rows { query } else { format!("SELECT * FROM ({query}) LIMIT 0") };
        let script = Script {
            tables: self.tables(&tables, duckdb)?,
            views,
            query,
            wants_rows: statement.wants_rows,
        };
        Ok(Some(Box::pin(session::run(self.0.address.clone(), script))))
    }
}

/// The names and queries of all that free SQL reads.
fn views(
    free: &FreeSql<'_>,
    duckdb: dialect::DuckDb<'_>,
    tables: &mut Tables,
) -> Result<Vec<(String, String)>, dialect::Error> {
    let whole = |name: &&String| (identifier(name), format!("SELECT * FROM {}", identifier(name)));
    let subqueries = free.subqueries.iter().map(|(name, sql)| (name.clone(), (*sql).to_owned()));
    let view = |(name, sql): (String, String)| {
        let query = match dialect::translate(&sql, duckdb, tables) {
            Err(dialect::Error::Unsupported(_)) => dialect::evaluate(&sql, duckdb),
            other => other,
        }?;
        // DataFusion sorts a subquery only if it has a limit.
        let is_sorted = query.lines().last().is_some_and(|line| line.contains(" ORDER BY "));
        Ok((
            name,
            if is_sorted {
                format!("{query} LIMIT {}", warehouse::engine::NO_LIMIT)
            } else {
                query
            },
        ))
    };
    free.tables.iter().map(whole).chain(subqueries).map(view).collect()
}
