//! A file of hearth's own events: NDJSON in the protocol's field names, or Parquet as `sensor_event`.

use super::feed_load::input_zone;
use crate::analytics::sql::failure;
use crate::terminal::output::Failure;
use anyhow::Context as _;
use arrow::datatypes::DataType;
use client::Client;
use formats::Encoding;
use formats::LineError;
use formats::TextLines;
use formats::events;
use schema::Zone;
use schema::civil;
use schema::event::Event;
use schema::table::{Cell, Table};
use std::path::Path;

pub(crate) type Events = Box<dyn Iterator<Item = Result<(u64, Event), LineError>> + Send>;

/// The zone of times that name none in a Parquet file of events. The cluster is asked only if needed.
pub(crate) async fn parquet_zone(file: &Path, client: &Client) -> anyhow::Result<Zone> {
    if file.extension().is_none_or(|extension| extension != "parquet") {
        return Ok(Zone::UTC);
    }
    let table = civil::table("sensor_event").context("there is no table sensor_event")?;
    let is_utc = warehouse::has_utc_times(file, table).map_err(|error| failure(&error))?;
    let (schema, _) = warehouse::describe_parquet(file)?;
    let has_zone = schema
        .field_with_name("ts")
        .is_ok_and(|field| matches!(field.data_type(), DataType::Timestamp(_, Some(_))));
    if has_zone || is_utc {
        return Ok(Zone::UTC);
    }
    eprintln!("{}: times without a zone are read as local time", file.display());
    input_zone(client).await.context("give ts a zone, since the local offset cannot be asked")
}

/// The events of a file with their lines, one after the other; what is none is said by its line or row.
pub(crate) fn own_events(
    file: &Path,
    encoding: Option<Encoding>,
    zone: &Zone,
) -> anyhow::Result<Events> {
    let is_a = |extension: &str| file.extension().is_some_and(|each| each == extension);
    if is_a("parquet") {
        return parquet(file, zone);
    }
    let is_filled = |line: &Result<(u64, String), LineError>| {
        line.as_ref().map_or(true, |(_, text)| !text.trim().is_empty())
    };
    let mut lines = TextLines::open(file, encoding)?.filter(is_filled).peekable();
    if let Some(Ok((_, first))) = lines.peek()
        && begins_a_list(first)
    {
        let file = file.display();
        let said =
            format!("{file} is one JSON list: write one event a line, as `jq -c '.[]'` does");
        return Err(Failure::refused(said).into());
    }
    if let Some(Ok((_, first))) = lines.peek()
        && !first.contains('{')
        && ["csv", "CSV", "tsv", "TSV"].into_iter().any(is_a)
    {
        let file = file.display();
        let said = format!("{file} is not NDJSON: describe its columns with --mapping M.toml");
        return Err(Failure::refused(said).into());
    }
    Ok(Box::new(lines.map(|line| {
        let (line, text) = line?;
        let event = events::event(&text).map_err(|reason| LineError::new(line, reason))?;
        Ok((line, event))
    })))
}

/// What to say of a sensor file that came to a command for registers.
pub(crate) fn to_replay(file: &Path) -> Option<String> {
    let name = file.display();
    formats::is_sensor_table(file).then(|| {
        format!("{name} has events of sensors: `hearth replay {name} --mapping M.toml` takes them")
    })
}

fn begins_a_list(line: &str) -> bool {
    let behind = line.trim_start().strip_prefix('[').map(str::trim_start);
    behind.is_some_and(|behind| behind.is_empty() || behind.starts_with('{'))
}

fn parquet(file: &Path, zone: &Zone) -> anyhow::Result<Events> {
    let Some(table) = civil::table("sensor_event") else {
        return Err(Failure::refused("there is no table sensor_event").into());
    };
    let rows = warehouse::read_local_parquet(file, table, zone).map_err(|error| failure(&error))?;
    Ok(Box::new(rows.into_iter().zip(1_u64..).map(move |(row, line)| {
        let event = event_of(table, &row).map(|event| (line, event));
        event.ok_or_else(|| LineError::new(line, "the row has no time"))
    })))
}

fn event_of(table: &Table, row: &[Cell]) -> Option<Event> {
    let cell = |name: &str| table.position(name).and_then(|at| row.get(at));
    let text = |name: &str| cell(name).and_then(Cell::as_text).unwrap_or_default().to_owned();
    let whole = |name: &str| match cell(name) {
        Some(Cell::Int(number)) => *number,
        _ => 0,
    };
    let Some(Cell::Time(event_time_us)) = cell("ts") else { return None };
    let event = Event {
        event_id: text("event_id"),
        device_id: text("device_id"),
        kind: text("kind"),
        event_time_us: *event_time_us,
        value: cell("value").and_then(Cell::as_number).unwrap_or(f64::NAN),
        unit: text("unit"),
        source: text("source"),
        boot_id: whole("boot_id") as u32,
        seq: whole("seq").unsigned_abs(),
        ..Event::default()
    };
    Some(event.filled())
}

#[cfg(test)]
mod tests {
    use super::*;
    use warehouse::{ParquetWriter, rows_to_batch, table_schema};

    #[test]
    fn ndjson_and_parquet_are_the_same_events() {
        let folder = tempfile::tempdir().unwrap();
        let event = Event {
            event_id: "1".to_owned(),
            device_id: "d".to_owned(),
            kind: "gas".to_owned(),
            event_time_us: 1_780_000_000_000_000,
            value: 2.5,
            unit: "%LEL".to_owned(),
            source: "gw".to_owned(),
            boot_id: 3,
            seq: 9,
            ..Event::default()
        };
        let lines = folder.path().join("e.ndjson");
        let text = serde_json::to_string(&event).unwrap();
        std::fs::write(&lines, format!("{text}\n\n{{}}\nnothing\n")).unwrap();
        let read: Vec<_> = own_events(&lines, None, &Zone::UTC).unwrap().collect();
        assert_eq!(read[0], Ok((1, event.clone())));
        assert_eq!((read.len(), read[2].clone().unwrap_err().line), (3, 4));

        let table = civil::table("sensor_event").unwrap();
        let row = table
            .row(&[
                ("source", Cell::text("gw")),
                ("event_id", Cell::text("1")),
                ("device_id", Cell::text("d")),
                ("kind", Cell::text("gas")),
                ("ts", Cell::Time(event.event_time_us)),
                ("value", Cell::Real(2.5)),
                ("unit", Cell::text("%LEL")),
                ("boot_id", Cell::Int(3)),
                ("seq", Cell::Int(9)),
            ])
            .unwrap();
        let file = folder.path().join("e.parquet");
        let mut writer = ParquetWriter::new(&file, &table_schema(table)).unwrap();
        writer.append(rows_to_batch(table, &[row]).unwrap()).unwrap();
        writer.finish().unwrap();
        let read: Vec<_> = own_events(&file, None, &Zone::UTC).unwrap().collect();
        assert_eq!(read, [Ok((1, event))]);
    }

    #[test]
    fn a_list_of_events_is_refused_with_what_to_do() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("e.json");
        for text in ["[{\"event_id\":\"1\"}]", "\n [\n {\"event_id\":\"1\"}\n]\n"] {
            std::fs::write(&file, text).unwrap();
            let said = own_events(&file, None, &Zone::UTC).err().unwrap().to_string();
            assert!(said.contains("one event a line"), "{said}");
        }
        std::fs::write(&file, "[2026] begun\n{}\n").unwrap();
        assert_eq!(own_events(&file, None, &Zone::UTC).unwrap().count(), 2);

        let table = folder.path().join("e.csv");
        std::fs::write(&table, "time,device,value\n2026-11-30 08:00,d,1\n").unwrap();
        let said = own_events(&table, None, &Zone::UTC).err().unwrap().to_string();
        assert!(said.contains("--mapping"), "{said}");
        std::fs::write(&table, "{}\n").unwrap();
        assert_eq!(
            own_events(&table, None, &Zone::UTC).unwrap().count(),
            1,
            "NDJSON may have any name"
        );
    }
}
