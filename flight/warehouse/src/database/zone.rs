//! The macros of local time, which follow the table `time_zone` rather than DuckDB's own zone data.

use std::{error::Error as StdError, sync::Arc};

use arrow::{
    array::{ArrayRef, AsArray as _, RecordBatch},
    datatypes::{DataType, Int64Type},
};
use duckdb::{
    Connection,
    vscalar::{ArrowFunctionSignature, VArrowScalar},
};
use parking_lot::RwLock;
use schema::Zone;

use super::callback::register_scalar;

pub(super) const TABLE: &str = "time_zone";
const NEWEST: &str = "SELECT name, epoch_us(since), utc_offset_min FROM hearth.civil.time_zone \
                      WHERE name IS NOT NULL AND since IS NOT NULL AND utc_offset_min BETWEEN -1440 AND 1440 \
                      QUALIFY log_index = max(log_index) OVER () ORDER BY since";

/// The zone that one database's functions use.
#[derive(Clone, Debug, Default)]
pub(super) struct LocalTime(Arc<RwLock<Zone>>);

impl LocalTime {
    pub(super) fn register(connection: &Connection, memory_bytes_max: u64) -> duckdb::Result<Self> {
        let this = Self::default();
        register_scalar::<Convert<true>>(connection, "hearth_local_us", &this)?;
        register_scalar::<Convert<false>>(connection, "hearth_utc_us", &this)?;
        super::sweep_function::register(connection, &this, memory_bytes_max)?;
        this.reload(connection)?;
        Ok(this)
    }

    pub(super) fn zone(&self) -> Zone {
        self.0.read().clone()
    }

    pub(super) fn reload(&self, connection: &Connection) -> duckdb::Result<()> {
        let rows: Vec<(String, (i64, i32))> = connection
            .prepare(NEWEST)?
            .query_map([], |row| Ok((row.get(0)?, (row.get(1)?, row.get(2)?))))?
            .collect::<duckdb::Result<_>>()?;
        let zone = rows.split_first().map_or(Zone::DEFAULT, |((name, (_, offset_min)), later)| {
            Zone::named(name, *offset_min, later.iter().map(|it| it.1).collect())
        });
        self.set(connection, zone)
    }

    pub(super) fn set(&self, connection: &Connection, zone: Zone) -> duckdb::Result<()> {
        let macros = macros(&zone);
        *self.0.write() = zone;
        connection.execute_batch(&macros)
    }
}

/// A fixed offset stays plain arithmetic. `zone_offset_us` is for features, which have an offset of their own
/// until a zone is set.
fn macros(zone: &Zone) -> String {
    let [local, utc] = [("local", '+'), ("utc", '-')].map(|(to, sign)| {
        if zone.transitions().is_empty() {
            format!("ts::TIMESTAMP {sign} to_minutes({})", zone.offset_min(0))
        } else {
            // An infinite time has no epoch.
            format!(
                "coalesce(make_timestamp(hearth_{to}_us(epoch_us(ts::TIMESTAMP))), ts::TIMESTAMP)"
            )
        }
    });
    let offset =
        if zone.is_named() { "hearth_local_us(instant::BIGINT) - instant" } else { "own::BIGINT" };
    format!(
        "CREATE OR REPLACE MACRO hearth.civil.local_time(ts) AS {local};
         CREATE OR REPLACE MACRO hearth.civil.utc_time(ts) AS {utc};
         CREATE OR REPLACE MACRO hearth.internal.zone_offset_us(instant, own) AS {offset};"
    )
}

struct Convert<const TO_LOCAL: bool>;

impl<const TO_LOCAL: bool> VArrowScalar for Convert<TO_LOCAL> {
    type State = LocalTime;

    fn invoke(state: &LocalTime, input: RecordBatch) -> Result<ArrayRef, Box<dyn StdError>> {
        let zone = state.zone();
        let times = input.column(0).as_primitive_opt::<Int64Type>().ok_or("a time is a BIGINT")?;
        let convert = |us| if TO_LOCAL { zone.local_us(us) } else { zone.instant_us(us) };
        Ok(Arc::new(times.unary::<_, Int64Type>(convert)))
    }

    fn signatures() -> Vec<ArrowFunctionSignature> {
        vec![ArrowFunctionSignature::exact(vec![DataType::Int64], DataType::Int64)]
    }
}
