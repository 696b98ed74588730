//! The columns of `sensor_event` as Arrow arrays, buffer by buffer.

use std::sync::Arc;

use arrow::{
    array::{
        ArrayRef, Float64Array, Int64Array, RecordBatch, StringArray, TimestampMicrosecondArray,
    },
    buffer::{NullBuffer, OffsetBuffer},
};
use schema::table::Table;
use schema::{EventColumns, Texts};

use crate::{Error, table_schema};

/// A batch ends with the part by which it has so many rows: some of DuckDB's vectors, and still in a cache.
const BATCH_ROWS: usize = 8_192;

/// The rows of all parts in their order, with the table's columns.
pub(crate) fn event_batches(
    table: &Table,
    mut parts: &[EventColumns],
) -> impl Iterator<Item = Result<RecordBatch, Error>> {
    std::iter::from_fn(move || {
        let (mut rows, mut count) = (0, 0);
        while let Some(part) = parts.get(count).filter(|_| rows < BATCH_ROWS) {
            (rows, count) = (rows + part.len(), count + 1);
        }
        let mut events = EventColumns::with_capacity(rows);
        parts.split_off(..count)?.iter().for_each(|part| events.absorb(part));
        (rows > 0).then(|| event_batch(table, events))
    })
}

fn event_batch(table: &Table, events: EventColumns) -> Result<RecordBatch, Error> {
    let ints = |column: Vec<i64>| -> ArrayRef { Arc::new(Int64Array::from(column)) };
    let times =
        |column: Vec<i64>| -> ArrayRef { Arc::new(TimestampMicrosecondArray::from(column)) };
    let columns = vec![
        texts(events.source, None)?,
        texts(events.event_id, None)?,
        texts(events.device_id, None)?,
        texts(events.dwelling_id, Some(events.has_dwelling.into()))?,
        times(events.event_time_us),
        texts(events.kind, None)?,
        Arc::new(Float64Array::from(events.value)),
        texts(events.unit, None)?,
        texts(events.quality, None)?,
        times(events.received_us),
        ints(events.boot_id),
        ints(events.seq),
        ints(events.log_index),
    ];
    Ok(RecordBatch::try_new(table_schema(table), columns)?)
}

fn texts(column: Texts, nulls: Option<NullBuffer>) -> Result<ArrayRef, Error> {
    let (text, offsets) = column.into_parts();
    let offsets = OffsetBuffer::new(offsets.into());
    Ok(Arc::new(StringArray::try_new(offsets, text.into_bytes().into(), nulls)?))
}

#[cfg(test)]
mod tests {
    use schema::{EventRow, civil};

    use super::*;
    use crate::rows_to_batch;

    #[test]
    fn columns_are_the_batch_of_their_rows() {
        let mut events = EventColumns::default();
        for (id, dwelling_id) in [("e-1", Some("w")), ("事件", None), ("", Some(""))] {
            events.push(&EventRow {
                source: "g",
                event_id: id,
                device_id: "d",
                dwelling_id,
                event_time_us: 5,
                kind: "door",
                value: -0.5,
                unit: "",
                quality: "good",
                received_us: 6,
                boot_id: 7,
                seq: u64::MAX,
                log_index: 9,
            });
        }
        let table = civil::table("sensor_event").unwrap();
        let rows: Vec<_> = (0..events.len()).filter_map(|at| events.row(at)).collect();
        let batches = |parts: &[EventColumns]| -> Vec<_> {
            event_batches(table, parts).map(Result::unwrap).collect()
        };
        let (none, full) = (EventColumns::default(), BATCH_ROWS.div_ceil(rows.len()));
        let mut parts = vec![events; full + 1];
        parts.insert(0, none.clone());
        parts.insert(full + 1, none.clone());
        let want = [full, 1].map(|parts| rows_to_batch(table, &vec![rows.clone(); parts].concat()));
        assert_eq!(batches(&parts), want.map(Result::unwrap));
        assert_eq!(batches(&[none]), []);
    }
}
