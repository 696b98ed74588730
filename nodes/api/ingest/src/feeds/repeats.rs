//! Rows of a history table whose number has come before. A row is added there once and for good, and known by its
//! number: so one that differs from what came under the number is no repeat, and must not pass for one.

use crate::IngestApi;
use futures::TryStreamExt as _;
use registers::ToldRow;
use schema::sql::identifier;
use schema::table::{Cell, Mode, Table, decode_row};
use std::collections::BTreeMap;
use std::time::Duration;
use tonic::Status;
use warehouse::{CATALOG, Error, SCHEMA, batch_to_rows};

/// Rows that are looked up at once: the statement is the same for each part.
const ROWS_PER_LOOK: usize = 256;
/// How long a repeat waits until the warehouse has what the state has.
const RECORDED_WITHIN: Duration = Duration::from_secs(10);
/// Differs whenever a row comes, or by the feed's declaration.
const OF_THE_ENTRY: [&str; 2] = ["src_dept", "log_index"];

type Read = Result<ToldRow, schema::Text>;

/// Refuses those that are other rows than the ones that had their numbers.
pub(super) async fn refuse_others(
    api: &IngestApi,
    (feed, table): (&str, &'static Table),
    rows: &mut [Read],
) -> Result<(), Status> {
    if table.mode != Mode::History {
        return Ok(());
    }
    refuse_within(rows);
    let (known, next) = {
        let state = api.replica.machine().read();
        let Some(feed) = state.registers().feeds.get(feed) else { return Ok(()) };
        let seen = &feed.status.seen;
        let told = rows.iter().enumerate();
        let told = told.filter_map(|(at, row)| Some((at, row.as_ref().ok()?.row.seq)));
        let known: Vec<usize> =
            told.filter(|(_, seq)| seen.contains(*seq)).map(|(at, _)| at).collect();
        (known, seen.last().saturating_add(1))
    };
    if known.is_empty() {
        return Ok(());
    }
    wait_recorded(api).await?;
    for part in known.chunks(ROWS_PER_LOOK) {
        let looked_up: Vec<(usize, Vec<Cell>)> =
            part.iter().filter_map(|at| Some((*at, whole(table, rows.get(*at)?)?))).collect();
        let standing = standing(api, table, &looked_up).await?;
        for (at, row) in &looked_up {
            if !standing.iter().any(|stood| is_same(table, stood, row))
                && let Some(told) = rows.get_mut(*at)
            {
                *told = Err(other_row(told, &format!("the next free number is {next}")).into());
            }
        }
    }
    Ok(())
}

/// Of two rows that come together under one number, and differ, the first counts.
fn refuse_within(rows: &mut [Read]) {
    let mut met: BTreeMap<u64, (i64, Vec<u8>)> = BTreeMap::new();
    for told in rows.iter_mut() {
        let Ok(ToldRow { row, .. }) = told else { continue };
        match met.get(&row.seq) {
            None => {
                met.insert(row.seq, (row.time_us, row.row.clone()));
            }
            Some((time_us, first)) if *time_us == row.time_us && *first == row.row => {}
            Some(_) => *told = Err(other_row(told, "a number is of one row alone").into()),
        }
    }
}

fn other_row(told: &Read, way_out: &str) -> String {
    let seq = told.as_ref().map_or(0, |told| told.row.seq);
    format!("number {seq} was another row: numbers of a feed go on from file to file, {way_out}")
}

/// The row as it would stand in the table.
fn whole(table: &Table, told: &Read) -> Option<Vec<Cell>> {
    let told = &told.as_ref().ok()?.row;
    let mut cells = decode_row(&told.row).ok()?;
    let as_of = table.position("as_of").and_then(|at| cells.get_mut(at))?;
    *as_of = Cell::Time(told.time_us);
    Some(cells)
}

fn is_same(table: &Table, stood: &[Cell], row: &[Cell]) -> bool {
    let mut cells = table.columns.iter().zip(stood.iter().zip(row));
    cells.all(|(column, (stood, row))| OF_THE_ENTRY.contains(&column.name) || stood == row)
}

async fn wait_recorded(api: &IngestApi) -> Result<(), Status> {
    let index = api.replica.machine().read().applied();
    api.replica.recorded(index, RECORDED_WITHIN).await.ok_or_else(|| Status::unavailable(
            "rows have numbers that came before, and the warehouse is too far behind to compare them: send them again",
        ))
}

/// Rows of the table that could be those: the last column of the key tells most of them apart.
async fn standing(
    api: &IngestApi,
    table: &'static Table,
    rows: &[(usize, Vec<Cell>)],
) -> Result<Vec<Vec<Cell>>, Status> {
    let at = table.key.saturating_sub(1);
    let (Some(column), Some((_, first))) = (table.columns.get(at), rows.first()) else {
        return Ok(Vec::new());
    };
    let mut keys: Vec<Cell> = rows.iter().filter_map(|(_, row)| row.get(at).cloned()).collect();
    if let Some(key) = first.get(at) {
        keys.resize(ROWS_PER_LOOK, key.clone());
    }
    let places = vec!["?"; keys.len()].join(", ");
    let (name, key) = (identifier(table.name), identifier(column.name));
    let sql = format!("SELECT * FROM {CATALOG}.{SCHEMA}.{name} WHERE {key} IN ({places})");
    let read = async {
        let mut answer = api.replica.warehouse().reader().query(&sql, keys).await?;
        let mut found = Vec::new();
        while let Some(batch) = answer.try_next().await? {
            found.extend(batch_to_rows(table, &batch)?);
        }
        Ok::<_, Error>(found)
    };
    read.await.map_err(|error| Status::unavailable(format!("numbers that came before: {error}")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use registers::FeedRow;
    use schema::civil;
    use schema::table::encode_row;

    #[expect(clippy::unnecessary_wraps, reason = "as the rows of a request are read")]
    fn told(seq: u64, time_us: i64, check: &str) -> Read {
        let table = civil::table("supervision_event").unwrap();
        let mut cells = vec![Cell::Null; table.columns.len()];
        cells[0] = Cell::text("v1");
        cells[1] = Cell::text(check);
        Ok(ToldRow::whole(FeedRow { seq, time_us, row: encode_row(&cells).unwrap() }))
    }

    #[test]
    fn two_rows_of_one_request_under_one_number_are_no_repeat() {
        let mut rows =
            [told(1, 5, "a"), told(1, 5, "a"), told(1, 5, "b"), told(2, 5, "b"), told(1, 6, "a")];
        refuse_within(&mut rows);
        let refused: Vec<bool> = rows.iter().map(Result::is_err).collect();
        assert_eq!(refused, [false, false, true, false, true]);
        assert!(rows[2].as_ref().unwrap_err().starts_with("number 1 was another row"));
    }

    #[test]
    fn a_row_is_the_same_whenever_and_from_whom_it_came() {
        let table = civil::table("supervision_event").unwrap();
        let row = whole(table, &told(1, 5, "a")).unwrap();
        let mut stood = row.clone();
        stood[table.position("src_dept").unwrap()] = Cell::text("d");
        stood[table.position("log_index").unwrap()] = Cell::Int(9);
        assert!(is_same(table, &stood, &row));
        assert!(!is_same(table, &stood, &whole(table, &told(1, 5, "b")).unwrap()));
        assert!(!is_same(table, &stood, &whole(table, &told(1, 6, "a")).unwrap()));
    }
}
