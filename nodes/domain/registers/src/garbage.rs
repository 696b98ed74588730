//! What garbage does to stored rows and declarations of feeds: nothing, but a refusal.

use crate::feeds::Standing;
use crate::{FeedSpec, Rows};
use fuzz::{Said, Target, at_the_door, text};
use schema::civil;
use schema::table::{Cell, decode_row};

fn rows(input: &[u8]) -> Said {
    let rows: Rows = postcard::from_bytes(input).map_err(at_the_door)?;
    let bytes = postcard::to_vec(&rows.freeze()).unwrap();
    let again: Rows = postcard::from_bytes(&bytes).unwrap();
    assert!(postcard::to_vec(&again.freeze()).unwrap() == bytes);
    Ok(())
}

/// What every feed says of a row.
fn standing(input: &[u8]) -> Said {
    let standing = Standing::read(vec![Cell::Null; 4], input).map_err(at_the_door)?;
    let behind = standing.behind().map_err(at_the_door)?;
    let again = Standing::read(vec![Cell::Null; 4], &behind).unwrap();
    assert_eq!(again.behind().unwrap(), behind);
    Ok(())
}

fn declaration(input: &[u8]) -> Said {
    let spec: FeedSpec =
        toml::from_str(text(input)?).map_err(|error| at_the_door(error.message()))?;
    let table = spec.check().map_err(at_the_door)?;
    assert!(spec.owned(table) >> table.columns.len() == 0 && spec.lateness_us() >= 0);
    Ok(())
}

#[test]
fn stored_rows_are_read_or_refused() {
    let mut all = Rows::default();
    for (name, count) in [("relation", 9), ("resident", 7), ("grid", 3)] {
        let table = civil::table(name).unwrap();
        for number in 0..count {
            let mut row = vec![Cell::Null; table.columns.len()];
            row[0] = Cell::text(format!("居民-{number}"));
            for cell in row.iter_mut().take(table.key).skip(1) {
                *cell = Cell::text("k");
            }
            all.upsert(table, &row).unwrap();
        }
    }
    let bytes = postcard::to_vec(&all.freeze()).unwrap();
    assert!(decode_row(&bytes).is_err());
    Target::new("stored rows", rows).taking([bytes]).run();
}

#[test]
fn what_stands_behind_a_row_is_read_or_refused() {
    let mut none = Standing::default();
    none.row = vec![Cell::Null; 4];
    Target::new("what stands behind a row", standing)
        .taking([none.behind().unwrap(), Vec::new()])
        .run();
}

#[test]
fn a_declaration_is_read_or_refused() {
    let example = "feed = \"homes\"\nversion = 2\ndepartment = \"民政局\"\ntable = \"resident\"\n\
        columns = [\"disab_type\", \"edu\"]\nlateness_h = 24\n";
    Target::new("a declaration", declaration).taking([example]).run();
}
