//! A month's readings cut into slices of time, and a slice as a file: the same rows give the same bytes.

use std::{collections::BTreeMap, ops::Range, path::Path};

use arrow::array::RecordBatch;
use schema::civil;
use schema::lake::MONTH_OFFSET_US;
use schema::lake::{LakeFile, Month, SEALED_TABLE, Slice};
use schema::sql::identifier;
use serde::{Deserialize, Serialize};

use super::{broken, measure, with_times};
use crate::{Error, ParquetWriter, database::open::Database};

/// No slice is cut within a minute.
const MINUTE_US: i64 = 60_000_000;

/// How a file declares its time columns. The numbers in them are UTC either way.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LakeTimes {
    /// `isAdjustedToUTC = true`.
    Utc,
    /// As programs before level 9 write them.
    Zoneless,
}

pub(super) fn within(times: &Range<i64>, first_index: u64, last_index: u64) -> String {
    format!(
        "ts >= make_timestamp({}) AND ts < make_timestamp({}) AND log_index BETWEEN {first_index} AND {last_index}",
        times.start, times.end
    )
}

/// What the rows of a slice meet, and no others.
pub(super) fn test(slice: &Slice) -> String {
    within(&(slice.from_us..slice.until_us), slice.first_index, slice.last_index)
}

impl Database {
    /// The months before one of which the file has readings, each with the last entry that brought some. Blocks.
    pub(in crate::database) fn months_before(
        &self,
        month: Month,
    ) -> Result<BTreeMap<Month, u64>, Error> {
        let times = Month::of_time(0).span().start..month.span().start;
        let sql = format!(
            "SELECT epoch_us(min(ts)), max(log_index) FROM {} WHERE {} \
             GROUP BY date_trunc('month', ts + to_microseconds({MONTH_OFFSET_US}))",
            self.lake.open_table(),
            within(&times, 0, i64::MAX.unsigned_abs())
        );
        let connection = self.pool.apart()?;
        let mut statement = connection.prepare(&sql).map_err(|error| broken(&error))?;
        let months = statement.query_map([], |row| Ok((Month::of_time(row.get(0)?), row.get(1)?)));
        months.and_then(Iterator::collect).map_err(|error| broken(&error))
    }

    /// A month's readings of the entries `after < index <= through`, in slices of at most `rows_max` unless one
    /// minute has more. Blocks.
    pub(in crate::database) fn slices(
        &self,
        month: Month,
        (after, through): (u64, u64),
        rows_max: u64,
    ) -> Result<Vec<Slice>, Error> {
        let span = month.span();
        let sql = format!(
            "SELECT (epoch_us(ts) - ({})) // {MINUTE_US}, min(log_index), max(log_index), count(*) FROM {} \
             WHERE {} GROUP BY 1 ORDER BY 1",
            span.start,
            self.lake.open_table(),
            within(&span, after + 1, through)
        );
        let connection = self.pool.apart()?;
        let mut statement = connection.prepare(&sql).map_err(|error| broken(&error))?;
        let minutes = statement.query_map([], |row| {
            let from_us = span.start + row.get::<_, i64>(0)? * MINUTE_US;
            let (first_index, last_index, rows) = (row.get(1)?, row.get(2)?, row.get(3)?);
            Ok(Slice { from_us, until_us: from_us + MINUTE_US, first_index, last_index, rows })
        });
        let mut slices: Vec<Slice> = Vec::new();
        for minute in minutes.map_err(|error| broken(&error))? {
            let minute = minute.map_err(|error| broken(&error))?;
            match slices.last_mut().filter(|slice| slice.rows + minute.rows <= rows_max) {
                Some(slice) => {
                    slice.until_us = minute.until_us;
                    slice.first_index = slice.first_index.min(minute.first_index);
                    slice.last_index = slice.last_index.max(minute.last_index);
                    slice.rows += minute.rows;
                }
                None => slices.push(minute),
            }
        }
        Ok(slices)
    }

    /// Writes the rows of a slice, by device and time. To leave out every corrected reading of a file, ask for no
    /// `rows`. Blocks.
    pub(in crate::database) fn write_slice(
        &self,
        slice: &Slice,
        times: LakeTimes,
        to: &Path,
    ) -> Result<LakeFile, Error> {
        let table =
            civil::table(SEALED_TABLE).ok_or_else(|| Error::Internal(SEALED_TABLE.to_owned()))?;
        // Every column is in the order, so that no two nodes differ in it.
        let columns: Vec<String> =
            table.columns.iter().map(|column| identifier(column.name)).collect();
        let select = match times {
            LakeTimes::Utc => with_times(|name| format!("make_timestamptz(epoch_us({name}))")),
            LakeTimes::Zoneless => "*".to_owned(),
        };
        let connection = self.pool.apart()?;
        let sql = format!(
            "SELECT {select} {} ORDER BY device_id, ts, {}",
            self.lake.rows_of(&connection, slice)?,
            columns.join(", ")
        );
        let mut statement = connection.prepare(&sql).map_err(|error| broken(&error))?;
        drop(statement.stream_arrow([]).map_err(|error| broken(&error))?);
        let (mut writer, mut rows) = (ParquetWriter::new(to, &statement.schema())?, 0);
        while let Some(chunk) = statement.step().map_err(|error| broken(&error))? {
            let batch = RecordBatch::from(&chunk);
            rows += batch.num_rows() as u64;
            writer.append(batch)?;
        }
        writer.finish()?;
        let (bytes, sha256) =
            measure(to).map_err(|error| Error::Internal(format!("{}: {error}", to.display())))?;
        Ok(LakeFile { slice: Slice { rows, ..*slice }, bytes, sha256 })
    }
}
