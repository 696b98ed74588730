//! Whose body a device's readings are about, by the attribution rows of the history.

use duckdb::Connection;
use schema::personal::OPEN_END;
use schema::sql::literal;
use serde::{Deserialize, Serialize};

use super::{HISTORY, any, has_cell, without};

/// The log entries during which a device's readings of a kind were one person's, or nobody's.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Span {
    pub(super) device: String,
    pub(super) kind: String,
    pub(super) wearer: Option<String>,
    pub(super) first_index: u64,
    pub(super) last_index: u64,
    /// The last entry before the device's next attribution of any kind. Its scores are the wearer's until then.
    scored_until: u64,
}

/// A query for the attribution rows that meet a test.
fn attributions(test: &str) -> String {
    format!(
        "SELECT json_extract_string(cells, 'device_id') AS device, json_extract_string(cells, 'kind') AS measure, \
         json_extract_string(cells, 'resident_key') AS wearer, log_index AS first_index, seq \
         FROM {HISTORY} WHERE register = 'attribution_row' AND {test}"
    )
}

/// A query for the fields of [`Span`], for the devices that a query lists.
fn spans_sql(devices: &str) -> String {
    let end = |by| {
        format!(
            "coalesce(lead(first_index) OVER (PARTITION BY {by} ORDER BY first_index, seq) - 1, {OPEN_END})"
        )
    };
    format!(
        "SELECT device, measure, wearer, first_index, {} AS last_index, {} AS scored_until \
         FROM ({}) WHERE device IN ({devices})",
        end("device, measure"),
        end("device"),
        attributions("true")
    )
}

/// A table and a condition for a join that matches the readings of the bodies of those whom a query lists. `kind` and
/// `log_index` are expressions.
pub(crate) fn readings_of_any(people: &str, kind: &str, log_index: &str) -> String {
    let devices =
        format!("SELECT device FROM ({}) WHERE wearer IN ({people})", attributions("true"));
    format!(
        "(SELECT device, measure, first_index, last_index FROM ({}) WHERE wearer IN ({people})) AS span \
         ON span.device = \"device_id\" AND span.measure = {kind} \
         AND {log_index} BETWEEN span.first_index AND span.last_index",
        spans_sql(&devices)
    )
}

/// The spans of every device that a person has worn, or that has been in one of the dwellings.
pub(super) fn find<'a>(
    connection: &Connection,
    key: &str,
    dwellings: impl IntoIterator<Item = &'a str>,
) -> duckdb::Result<Vec<Span>> {
    let devices = format!(
        "SELECT device FROM ({}) UNION ALL SELECT key FROM {HISTORY} WHERE register = 'device' AND {}",
        attributions(&has_cell("resident_key", key)),
        any(dwellings.into_iter().map(|it| has_cell("dwelling_id", it)))
    );
    let read = |row: &duckdb::Row<'_>| {
        Ok(Span {
            device: row.get(0)?,
            kind: row.get(1)?,
            wearer: row.get(2)?,
            first_index: row.get(3)?,
            last_index: row.get(4)?,
            scored_until: row.get(5)?,
        })
    };
    connection
        .prepare(&format!("{} ORDER BY ALL", spans_sql(&devices)))?
        .query_map([], read)?
        .collect()
}

/// A test for a person's rows of a table: those of their own spans, and those of a home outside the other spans.
pub(super) fn own_rows(spans: &[Span], key: &str, table: &str, of_home: &str) -> String {
    let rows =
        |is_own| any(spans.iter().filter(|it| it.is_of(key) == is_own).map(|it| it.rows(table)));
    any([without(of_home, &rows(false)), rows(true)])
}

impl Span {
    pub(super) fn is_of(&self, key: &str) -> bool {
        self.wearer.as_deref() == Some(key)
    }

    /// A test for its rows in a table of readings, or else in one with the column `entity`.
    pub(super) fn rows(&self, table: &str) -> String {
        let device = literal(&self.device);
        let (test, last_index) = match table {
            "sensor_event" => (
                format!("device_id = {device} AND kind = {}", literal(&self.kind)),
                self.last_index,
            ),
            "sample_packet" if self.kind != schema::Kind::Acceleration.as_str() => {
                return "false".to_owned();
            }
            "sample_packet" => (format!("device_id = {device}"), self.last_index),
            _ => (format!("entity = {device}"), self.scored_until),
        };
        format!("{test} AND log_index BETWEEN {} AND {last_index}", self.first_index)
    }
}
