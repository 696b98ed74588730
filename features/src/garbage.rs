//! What garbage does to the readers of this room: nothing, but a refusal in one line.

use crate::civil;
use crate::dictionary::{clean, code_of, column_of, plain};
use crate::table::{Cell, ROW_VERSION, decode_into, decode_row, encode_row};
use crate::{
    Aggregate, CellRef, Cells, ColumnPath, EntityKind, EventRef, Expression, FeatureView, Kind,
    Store, Transform, Window, builtin,
};
use fuzz::{Said, Target, at_the_door, text};
use std::fmt::{Debug, Display};
use std::str::FromStr;

/// One that names a feature, an expression and a column each, beside the built-in ones.
const VIEW: &str = r#"
name = "v"
entity = "resident"
version = 3
utc_offset_h = 8
[[request]]
name = "floor"
default = 1.5
[[feature]]
name = "doors"
kind = "any"
aggregate = "count"
window = "7d"
ttl_us = 3600000000
[[feature]]
name = "size"
column = "resident.household_id>household.size"
transform = "number"
[[feature]]
name = "falls"
rows = "alert"
via = "resident.household_id>household.dwelling_id"
of = "level"
aggregate = "count"
where = { kind = ["fall", "sos"], level = 2 }
[[feature]]
name = "mixed"
expression = "if(doors > 3, max(size, request.floor), -0.5 * size)"
default = -1.0
"#;

fn view(input: &[u8]) -> Said {
    let view = FeatureView::parse(text(input)?).map_err(at_the_door)?;
    let again = FeatureView::parse(&view.to_toml().unwrap()).unwrap();
    assert_eq!(again, view);
    assert_eq!(again.fingerprint(), view.fingerprint());
    Ok(())
}

fn expression(input: &[u8]) -> Said {
    let read = Expression::parse(text(input)?).map_err(at_the_door)?;
    assert_eq!(Expression::parse(read.as_str()).unwrap(), read);
    for known in [None, Some(0.0), Some(-1.5), Some(1e300)] {
        assert!(read.evaluate(&mut Vec::new(), |_| known).is_none_or(f64::is_finite));
    }
    Ok(())
}

/// Words that are written back as they were read.
fn word(input: &[u8]) -> Said {
    fn same<T: FromStr<Err: Display> + Display + PartialEq + Debug>(text: &str) -> Said {
        let read: T = text.parse().map_err(at_the_door)?;
        assert!(read.to_string().parse::<T>().is_ok_and(|again| again == read), "{read}");
        Ok(())
    }
    let text = text(input)?;
    let all = [
        same::<Kind>(text),
        same::<Aggregate>(text),
        same::<Window>(text),
        same::<EntityKind>(text),
        same::<Transform>(text),
        text.parse::<ColumnPath>().map(drop).map_err(at_the_door),
    ];
    // Each refusal is looked at, and the first is given.
    let refusals: Vec<String> = all.into_iter().filter_map(Result::err).collect();
    let long = refusals.iter().find(|said| said.len() > 1_000 || said.contains('\n'));
    long.or(refusals.first().filter(|_| refusals.len() == 6))
        .map_or(Ok(()), |said| Err(said.clone()))
}

/// Headings and codes as people write them.
fn heading(input: &[u8]) -> Said {
    let text = text(input)?;
    assert_eq!(clean(&clean(text)), clean(text));
    assert_eq!(plain(&plain(text)), plain(text));
    for table in civil::TABLES.iter().filter(|table| ["resident", "tag"].contains(&table.name)) {
        let found = column_of(table, text);
        assert_eq!(column_of(table, &plain(text)), found, "{text:?}");
    }
    code_of("resident", "sex", text).map(drop)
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

fn store(input: &[u8]) -> Said {
    let store = Store::from_bytes(input).map_err(at_the_door)?;
    let mut bytes = Vec::new();
    store.write(&mut bytes);
    assert_eq!(Store::from_bytes(&bytes).unwrap().hash(), store.hash());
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
fn a_view_is_read_or_refused() {
    let sequence = "name = 'v'\nentity = 'device'\nversion = 1\n[[feature]]\nname = 'a'\nkind = 'acceleration'\n\
                    aggregate = 'sequence'\nseconds = 6\nrate_hz = 20\nstride_s = 0.5\nmax_gap_s = 2";
    Target::new("a feature view", view).taking(builtin::VIEW_TEXTS).taking([VIEW, sequence]).run();
}

#[test]
fn an_expression_is_read_or_refused() {
    let examples = [
        "if(a >= 3, b, 1 / 0)",
        "coalesce(nothing, a) + is_missing(request.c) * -1e2",
        "round(.5) + floor(-0.5) + ceil(0.1) + abs(-2) + min(b, a, 7) != max(b, a)",
    ];
    Target::new("an expression", expression).taking(examples).run();
}

#[test]
fn words_are_read_or_refused() {
    let examples = [
        "smoke",
        "mean",
        "7d",
        "resident",
        "equals:a:b",
        "years_since",
        "resident.household_id>household.dwelling_id>dwelling.floor",
    ];
    Target::new("a word", word).taking(examples).run();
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
fn a_stored_feature_store_is_read_or_refused() {
    let now_us = 1_800_000_000_000_000;
    let views = builtin::views().unwrap();
    let mut rich = Store::serving(views.iter());
    let mut small = Store::new();
    for store in [&mut small, &mut rich] {
        store.advance(now_us);
        for step in 0..60 {
            let at_us = now_us - step * 7_000_000_000;
            let kind = Kind::ALL[step as usize % 5];
            store.record(EntityKind::Resident, &format!("r{}", step % 3), kind, at_us, step as f64);
        }
        store.record(EntityKind::Device, "d", Kind::Gas, now_us + 60_000_000, 1.5);
    }
    let examples = [small, rich].map(|store| {
        let mut bytes = Vec::new();
        store.write(&mut bytes);
        bytes
    });
    Target::new("a feature store", store).taking(examples).run();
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
    Target::new("an event", self::event).taking([postcard::to_stdvec(&event).unwrap()]).run();
}
