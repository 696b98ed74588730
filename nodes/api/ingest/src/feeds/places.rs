//! Region codes and coordinates of rows that are loaded over Flight.

use crate::IngestApi;
use formats::FeedReading;
use schema::dictionary;
use schema::geo::{Datum, outline};
use schema::regions::full_region_code;
use schema::table::{Cell, Table, decode_row, encode_row};
use tonic::Status;

/// Pads published region codes, unless an earlier release registered the region under the short one.
pub(super) fn pad_codes(
    api: &IngestApi,
    table: &Table,
    rows: &mut [Vec<u8>],
) -> Result<(), Status> {
    let is_code = |at: &usize| match table.columns[*at].name {
        "code12" => true,
        // Often only a district is known, and it is compared as a prefix.
        "hukou_code12" => false,
        name => dictionary::column(table.name, name)
            .is_some_and(|it| it.refers.as_deref() == Some("region")),
    };
    let columns: Vec<usize> = (0..table.columns.len()).filter(is_code).collect();
    if columns.is_empty() {
        return Ok(());
    }
    rewrite(rows, |cells| {
        for at in &columns {
            if let Some(Cell::Text(code)) = cells.get_mut(*at)
                && code.len() < 12
                && !api.replica.machine().read().rows().has("region", code.as_bytes())
            {
                *code = full_region_code(code);
            }
        }
        Ok(())
    })
}

/// Converts coordinates from the datum that a feed declares.
pub(super) fn convert<'a>(
    api: &IngestApi,
    (table, feed): (&Table, &str),
    rows: impl IntoIterator<Item = &'a mut Vec<u8>>,
) -> Result<(), Status> {
    let reading = api
        .replica
        .machine()
        .read()
        .registers()
        .feeds
        .get(feed)
        .map(|it| FeedReading::parse(&it.reading));
    let Some(datum) = reading.and_then(|it| it.ok()?.datum).filter(|it| *it != Datum::Wgs84) else {
        return Ok(());
    };
    rewrite(rows, |cells| {
        if let Some(Cell::Text(text)) = table.position("geojson").and_then(|at| cells.get_mut(at)) {
            *text = outline(text, datum).map_err(|error| error.to_string())?;
        }
        let Some((x, y)) = table.position("lon").zip(table.position("lat")) else { return Ok(()) };
        match [x, y].map(|at| cells.get(at).and_then(Cell::as_number)) {
            [None, None] => {}
            [Some(lon), Some(lat)] => {
                let (lon, lat) = datum.to_wgs84(lon, lat);
                (cells[x], cells[y]) = (Cell::Real(lon), Cell::Real(lat));
            }
            _ => return Err(format!("feed {feed} converts lon and lat together: give both")),
        }
        Ok(())
    })
}

pub(super) fn rewrite<'a>(
    rows: impl IntoIterator<Item = &'a mut Vec<u8>>,
    change: impl Fn(&mut Vec<Cell>) -> Result<(), String>,
) -> Result<(), Status> {
    for row in rows {
        let mut cells = decode_row(row).map_err(|error| Status::internal(error.to_string()))?;
        change(&mut cells).map_err(Status::invalid_argument)?;
        *row = encode_row(&cells).map_err(|error| Status::invalid_argument(error.to_string()))?;
    }
    Ok(())
}
