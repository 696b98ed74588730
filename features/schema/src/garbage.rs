//! Fuzz targets: malformed headings, rows and events are refused in one line.

use crate::civil;
use crate::dictionary::{clean, code_of, column_of, plain};
use crate::table::{Cell, ROW_VERSION, decode_into, decode_row, encode_row};
use crate::{CellRef, Cells, EventRef};
use fuzz::{Said, Target, at_the_door, text};

/// Headings and codes as people write them.
fn heading(input: &[u8]) -> Said {
    let text = text(input)?;
    assert_eq!(clean(&clean(text)), clean(text));
    assert_eq!(plain(&plain(text)), plain(text));
    for table in civil::TABLES.iter().filter(|table| ["resident", "tag"].contains(&table.name)) {
        let found = column_of(table, text);
        assert_eq!(column_of(table, &plain(text)), found, "{text:?}");
    }
    code_of("resident", "sex", text).map(drop).map_err(|said| said.to_string())
}

fn row_of(input: &[u8]) -> Said {
    let walked = Cells::of(input).count();
    let by_postcard = input.strip_prefix(&[ROW_VERSION]).map(postcard::from_bytes::<Vec<Cell>>);
    let mut reused = vec![Cell::text("of another row"); 7];
    let again = decode_into(input, &mut reused).ok().map(|()| encode_row(&reused));
    assert_eq!(again, by_postcard.and_then(Result::ok).map(|cells| encode_row(&cells)));
    let cells = decode_row(input).map_err(at_the_door)?;
    let bytes = encode_row(&cells).map_err(at_the_door)?;
    assert_eq!(encode_row(&decode_row(&bytes).unwrap()).unwrap(), bytes);
    assert_eq!(walked, cells.len());
    for (read, cell) in Cells::of(input).zip(&cells) {
        let both_nan =
            |real: f64| matches!(cell, Cell::Real(other) if real.is_nan() && other.is_nan());
        assert!(
            read == CellRef::from(cell) || matches!(read, CellRef::Real(real) if both_nan(real))
        );
    }
    Ok(())
}

/// As the log has it.
fn event(input: &[u8]) -> Said {
    let mut event: EventRef<'_> = postcard::from_bytes(input).map_err(at_the_door)?;
    event.settle(1_790_000_000_000_000, &crate::Kinds::default()).map_err(at_the_door)?;
    let settled = event.clone();
    assert!(event.settle(1_790_000_000_000_000, &crate::Kinds::default()).is_ok());
    assert_eq!(event, settled, "what is settled stays so");
    Ok(())
}

#[test]
fn headings_and_codes_are_read_or_refused() {
    let examples = ["女", "F", "female", " 2 "];
    let headings = ["居民编号", "Resident Key", "所在　街道（镇）", "household_id"];
    Target::new("a heading", heading).taking(examples).seeing(headings).run();
}

#[test]
fn a_stored_row_is_read_or_refused() {
    let row = [
        Cell::text("居民-1"),
        Cell::Null,
        Cell::Bool(true),
        Cell::Int(i64::MIN),
        Cell::Real(-0.5),
        Cell::Texts(vec!["I10".into(), String::new()]),
        Cell::Time(i64::MAX),
        Cell::Ints(vec![1, -2]),
        Cell::Date(-25_509),
        Cell::Reasons(vec![("age".into(), 1.0, 2.0)]),
    ];
    let examples = [&row[..], &row[..3], &[]].map(|row| encode_row(row).unwrap());
    Target::new("a stored row", row_of).taking(examples).run();
}

#[test]
fn an_event_of_the_log_is_read_or_refused() {
    let event = EventRef {
        event_id: "e-1",
        device_id: "门-0001",
        kind: "temperature",
        event_time_us: 1_780_000_000_000_000,
        value: 21.5,
        unit: "Cel",
        source: "gateway-7",
        boot_id: 3,
        seq: u64::MAX,
        attributes: vec![("a", "b"), ("c", "")],
        samples: None,
    };
    Target::new("an event", self::event).taking([postcard::to_vec(&event).unwrap()]).run();
}
