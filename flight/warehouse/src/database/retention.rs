//! Deletes rows that are past retention: the SQL for [`schema::retention::AGING`].

use std::collections::{BTreeMap, BTreeSet};

use duckdb::{Connection, params};
use schema::civil;
use schema::lake::SEALED_TABLE;
use schema::retention::{Aging, DataKind, Spare, Sweep};
use schema::sql::{identifier, literal};
use schema::table::Table;
use serde::{Deserialize, Serialize};

use super::layout::{full_name, stored_name};
use super::person::{Selection, any, keep_digests, selections_of};
use super::{Warehouse, open::one_line, pool::Pool, results::names_below, wire};
use crate::Error;

/// The sweeps that this node has carried out, with the condition for the readings that go from files.
const DONE: &str = "hearth.internal.expired";

/// The latest cutoff of each kind of which rows were deleted.
pub(super) type Cutoffs = Vec<(DataKind, i64)>;

/// The rows of each person on hold, found once for all sweeps.
#[derive(Default)]
struct Held(Vec<(schema::retention::HeldPerson, Vec<Selection>)>);

impl Held {
    fn find(connection: &Connection, sweeps: &[&Sweep]) -> duckdb::Result<Self> {
        let mut held = Self::default();
        for person in sweeps.iter().flat_map(|sweep| &sweep.held) {
            if held.0.iter().all(|(known, _)| known != person) {
                held.0.push((person.clone(), selections_of(connection, person)?));
            }
        }
        Ok(held)
    }

    /// The tables of a sweep, each with the condition for its rows that go. The table's alias is `aged`.
    fn conditions(&self, sweep: &Sweep) -> Vec<(&'static Table, String)> {
        let of_table = |aging: &Aging| {
            let table = civil::table(aging.table)?;
            let people = self.0.iter().filter(|(person, _)| sweep.held.contains(person));
            let held = people.flat_map(|(_, rows)| rows).filter(|it| it.table.name == table.name);
            let spared = aging.spares.iter().map(|spare| spared(*spare, aging));
            let spared = any(spared
                .map(|sql| {
                    sql.replace("$before", &time(sweep.before_us))
                        .replace("$through", &sweep.log_index.to_string())
                })
                .chain(open(sweep, aging))
                .chain(held.map(|it| it.condition.clone())));
            let mut old = format!("{} < {}", aging.time, time(sweep.before_us));
            if table.position("log_index").is_some() {
                old = format!("{old} AND log_index <= {}", sweep.log_index);
            }
            Some((table, format!("{old} AND NOT coalesce({spared}, false)")))
        };
        sweep.kind.tables().filter_map(of_table).collect()
    }
}

fn time(at_us: i64) -> String {
    format!("make_timestamp(({at_us})::BIGINT)")
}

fn spared(spare: Spare, aging: &Aging) -> String {
    let newest = |columns: &[&str], among: &str| {
        let same =
            |name: &&str| format!("other.{0} IS NOT DISTINCT FROM aged.{0}", identifier(name));
        format!(
            "aged.log_index >= (SELECT max(other.log_index) FROM hearth.civil.{} AS other WHERE {} \
             AND other.log_index <= $through AND {among})",
            aging.table,
            columns.iter().map(same).collect::<Vec<_>>().join(" AND ")
        )
    };
    let recent = |column: &str, table: &str, time: &str| {
        format!(
            "SELECT {column} FROM hearth.civil.{table} \
             WHERE {column} <> '' AND {time} >= $before AND log_index <= $through"
        )
    };
    match spare {
        Spare::Newest(columns) => newest(columns, "true"),
        Spare::InForce(columns) => newest(columns, &format!("other.{} < $before", aging.time)),
        Spare::RecentCase(column) => {
            format!("{} IN ({})", identifier(column), recent("alert_id", "alert_history", "ts"))
        }
        Spare::LiveDecision => format!(
            "decision_id IN (SELECT decision_id FROM hearth.civil.decision WHERE effect = {} \
             UNION ALL {} UNION ALL {})",
            literal(ledger::EFFECT_BENEFIT),
            recent("decision_id", "decision_review", "recorded_ts"),
            recent("decision_id", "decision_outcome", "recorded_ts")
        ),
        Spare::Where(condition) => condition.to_owned(),
    }
}

/// The rows that open matters rest on.
fn open(sweep: &Sweep, aging: &Aging) -> Option<String> {
    let column = aging.open.filter(|_| !sweep.open.is_empty())?;
    let row = |(key, since_us): (&String, &i64)| format!("({}, {})", literal(key), time(*since_us));
    Some(format!(
        "EXISTS (FROM (VALUES {}) AS matter(open_key, open_since) WHERE open_key = {} AND {} >= open_since)",
        sweep.open.iter().map(row).collect::<Vec<_>>().join(", "),
        identifier(column),
        aging.time
    ))
}

/// Carries out those of the state's sweeps that this node has not, within the recorder's transaction.
pub(super) fn expire(
    connection: &Connection,
    sweeps: &[Sweep],
    has_lake: bool,
) -> duckdb::Result<()> {
    let mut done = connection.prepare(&format!("SELECT kind, log_index FROM {DONE}"))?;
    let done = done.query_map([], |row| Ok((row.get(0)?, row.get(1)?)))?;
    let mut covered: BTreeSet<(String, u64)> = done.collect::<duckdb::Result<_>>()?;
    let mut new: Vec<&Sweep> = sweeps.iter().collect();
    new.retain(|sweep| !covered.remove(&(sweep.kind.to_string(), sweep.log_index)));
    for (kind, index) in covered {
        let sql = format!("DELETE FROM {DONE} WHERE kind = ? AND log_index = ?");
        connection.execute(&sql, params![kind, index])?;
    }
    let held = Held::find(connection, &new)?;
    for sweep in new {
        let mut readings = None;
        for (table, condition) in held.conditions(sweep) {
            let name = identifier(stored_name(table, has_lake));
            let rows = format!("FROM hearth.civil.{name} AS aged WHERE {condition}");
            if ledger::ENTRY_TABLES.contains(&table.name) {
                keep_digests(connection, table, &rows, None)?;
            }
            connection.execute_batch(&format!("DELETE {rows}"))?;
            if table.name == SEALED_TABLE {
                readings = Some(condition);
            }
        }
        let row = params![sweep.kind.to_string(), sweep.log_index, sweep.before_us, readings];
        connection.execute(&format!("INSERT INTO {DONE} VALUES (?, ?, ?, ?)"), row)?;
    }
    Ok(())
}

/// The condition for the readings of a file that are past retention.
pub(super) fn expired_readings(connection: &Connection) -> duckdb::Result<String> {
    let mut all =
        connection.prepare(&format!("SELECT readings FROM {DONE} WHERE readings IS NOT NULL"))?;
    let all: duckdb::Result<Vec<String>> = all.query_map([], |row| row.get(0))?.collect();
    all.map(any)
}

pub(super) fn cutoffs(connection: &Connection) -> duckdb::Result<Cutoffs> {
    let mut all =
        connection.prepare(&format!("SELECT kind, max(before_us) FROM {DONE} GROUP BY kind"))?;
    let all = all.query_map([], |row| Ok((row.get(0)?, row.get(1)?)))?;
    let all: BTreeMap<String, i64> = all.collect::<duckdb::Result<_>>()?;
    let cutoff = |kind: DataKind| Some((kind, *all.get(kind.names().0)?));
    Ok(DataKind::ALL.into_iter().filter_map(cutoff).collect())
}

/// For each kind that a statement reads and of which rows were deleted, a warning in English and in Chinese.
pub(super) fn warnings<'a>(
    cutoffs: &Cutoffs,
    texts: impl IntoIterator<Item = &'a str>,
    is_past: bool,
) -> Vec<(DataKind, [String; 2])> {
    if cutoffs.is_empty() {
        return Vec::new();
    }
    let mut names: BTreeSet<String> = texts.into_iter().flat_map(names_below).collect();
    if is_past {
        names.insert("register_history".to_owned());
    }
    let read = cutoffs.iter().filter(|(kind, _)| kind.tables().any(|it| names.contains(it.table)));
    let warning = |&(kind, before_us): &(DataKind, i64)| {
        let ((en, zh), before) = (kind.names(), schema::utc::text(before_us));
        let en = format!(
            "retention has deleted {en} from before {before}: figures for that time are incomplete"
        );
        (kind, [en, format!("{before} 之前的{zh}已按保存期限删除，该时段的数字不完整")])
    };
    read.map(warning).collect()
}

impl Pool {
    /// How many rows of each table the sweeps would delete, in the database and in the lake. Blocks.
    pub(super) fn count_expired(&self, sweeps: &[Sweep]) -> Result<Vec<Expired>, Error> {
        let connection = self.apart()?;
        let count = || -> duckdb::Result<Vec<Expired>> {
            let held = Held::find(&connection, &sweeps.iter().collect::<Vec<_>>())?;
            let mut found = Vec::new();
            for sweep in sweeps {
                for (table, condition) in held.conditions(sweep) {
                    let sql = format!(
                        "SELECT count(*) FROM {} AS aged WHERE {condition}",
                        full_name(table)
                    );
                    let rows = connection.query_row(&sql, [], |row| row.get(0))?;
                    let Sweep { kind, before_us, .. } = *sweep;
                    found.push(Expired { kind, before_us, table: table.name, rows });
                }
            }
            Ok(found)
        };
        count().map_err(|error| Error::Internal(one_line(&error)))
    }
}

impl Warehouse {
    /// What a reader of a statement's result must know about deleted rows, in English and in Chinese.
    pub fn retention_warnings(&self, sql: &str, is_past: bool) -> Vec<(DataKind, [String; 2])> {
        warnings(&self.analysed().store.catalog.lock().cutoffs, [sql], is_past)
    }
}

/// The rows of a table that are past retention.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Expired {
    pub kind: DataKind,
    pub before_us: i64,
    #[serde(deserialize_with = "wire::constant")]
    pub table: wire::Constant,
    pub rows: u64,
}
