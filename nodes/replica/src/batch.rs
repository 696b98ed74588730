//! The rows of one transaction of the warehouse: how many it takes, and how long the next ones gather.

use crate::backlog::MEMORY_SHARE;
use schema::table::Table;
use schema::{Change, EncodedRows, EventColumns};
use std::collections::BTreeMap;
use std::iter::repeat;
use std::time::Duration;
use warehouse::Recording;

/// Rows in one transaction; more wait for the next.
const ROWS_PER_TRANSACTION: usize = 100_000;
/// The same of one table, where rows have piled up. From a row group on, 122,880 rows, DuckDB packs them straight into
/// its file for two thirds of the cost; but groups that are less than three quarters full on average it packs again.
/// So a transaction aims at less than one group of a table, or nearly two.
const ROWS_IN_BULK: usize = 240_000;
/// So many of them have to be there for a bulk to begin.
const ROWS_FOR_BULK: usize = 200_000;
/// Entries taken from the queue for one transaction.
const ENTRIES_PER_TRANSACTION: usize = 2_048;
/// Between the beginnings of two transactions, as long as nobody waits for the second.
pub(crate) const GATHER: Duration = Duration::from_millis(100);
/// The same behind a transaction of so many rows. One costs as much as 3,000 events do, however few it has.
const GATHER_BUSY: Duration = Duration::from_secs(1);
const BUSY_ROWS: usize = 1_000;
/// Or behind one with events from so many requests, which is a steady stream however small they are.
const BUSY_REQUESTS: usize = 5;
/// The same while events come so fast that a bulk of them gathers in that time.
const GATHER_BULK: Duration = Duration::from_secs(3);
const BULK_PER_SECOND: i64 = 70_000;

/// Shortens the pause on a steady stream so that it ends at this node's third of the second. Nodes that all wrote
/// at once would slow down every majority.
pub(crate) fn staggered(pause: Duration, node_id: u64, from_us: i64) -> Duration {
    if pause != GATHER_BUSY {
        return pause;
    }
    let period_us = pause.as_micros() as i64;
    let turn_us = (node_id % 3) as i64 * period_us / 3;
    Duration::from_micros((period_us - (from_us - turn_us).rem_euclid(period_us)) as u64)
}

/// Rows of one table.
pub(crate) type Rows = (&'static Table, EncodedRows);
/// Keys that went, each behind so many upserts of its table.
type Gone = Vec<(usize, EncodedRows)>;

/// Rows on their way, by table.
#[derive(Default)]
pub(crate) struct Batch {
    through: u64,
    /// Enough for a bulk was waiting when it was full.
    is_bulk: bool,
    entries: usize,
    rows: usize,
    /// Of its entries, as the backlog counts them.
    pub(crate) bytes: usize,
    appends: BTreeMap<&'static str, Rows>,
    upserts: BTreeMap<&'static str, Rows>,
    deletes: BTreeMap<&'static str, (&'static Table, Gone)>,
    histories: Vec<(&'static Table, u64, i64)>,
    events: Vec<EventColumns>,
    event_rows: usize,
    samples_before_us: Option<i64>,
    erasures: Vec<schema::personal::Erasure>,
    erases_texts: schema::personal::ErasedTexts,
    sweeps: Vec<schema::retention::Sweep>,
}

impl Batch {
    /// How long the next rows gather. Outside of a rush, those behind a full transaction go at once.
    pub(crate) fn pause_behind(&self) -> Duration {
        match self.rows {
            _ if self.is_of_a_rush() => GATHER_BULK,
            _ if self.is_full() => Duration::ZERO,
            BUSY_ROWS.. => GATHER_BUSY,
            _ if self.events.len() >= BUSY_REQUESTS => GATHER_BUSY,
            _ => GATHER,
        }
    }

    /// By the log's clock, and for half a second at least.
    fn is_of_a_rush(&self) -> bool {
        let mut times = self.events.iter().flat_map(|part| &part.received_us);
        let span_us = times.next().zip(times.next_back()).map_or(0, |(first, last)| last - first);
        self.event_rows as i64 * 1_000_000
            >= BULK_PER_SECOND * span_us.clamp(500_000, 3_600_000_000)
    }

    pub(crate) fn is_full(&self) -> bool {
        let has_enough = if self.is_bulk {
            self.rows_of_largest() >= ROWS_IN_BULK
        } else {
            self.rows >= ROWS_PER_TRANSACTION || self.entries >= ENTRIES_PER_TRANSACTION
        };
        // A history begins with what stands there by its own entry, not by a later one.
        has_enough
            || self.bytes >= *MEMORY_SHARE
            || !self.histories.is_empty()
            || !self.erasures.is_empty()
            || !self.sweeps.is_empty()
    }

    /// One that is full becomes a bulk where there is room for one, and enough waits. `unwritten` gives the bytes of
    /// this one and of all behind it.
    pub(crate) fn widen(&mut self, unwritten: impl FnOnce() -> u64) {
        if self.is_bulk || self.rows < ROWS_PER_TRANSACTION {
            return;
        }
        let bytes_with = |rows: usize| self.bytes * rows / self.rows_of_largest().max(1);
        self.is_bulk = bytes_with(ROWS_IN_BULK) <= *MEMORY_SHARE
            && unwritten() >= bytes_with(ROWS_FOR_BULK) as u64;
    }

    fn rows_of_largest(&self) -> usize {
        let tables = self.appends.values().chain(self.upserts.values());
        tables.map(|(_, rows)| rows.len()).fold(self.event_rows, usize::max)
    }

    pub(crate) fn take(&mut self, recorded: u64, index: u64, changes: Vec<Change>) {
        self.through = index;
        self.entries += 1;
        if index <= recorded {
            return;
        }
        for change in changes {
            let (kind, table, rows) = match change {
                Change::Append { table, rows } => (&mut self.appends, table, rows),
                Change::Upsert { table, rows } => (&mut self.upserts, table, rows),
                Change::Delete { table, keys } => {
                    let before = self.upserts.get(table.name).map_or(0, |(_, rows)| rows.len());
                    let gone = self.deletes.entry(table.name).or_insert((table, Vec::new()));
                    self.rows += keys.len();
                    gone.1.push((before, keys));
                    continue;
                }
                Change::BeginHistory { table, log_index, time_us } => {
                    self.histories.push((table, log_index, time_us));
                    continue;
                }
                Change::ExpireSamples { before_us } => {
                    self.samples_before_us = Some(before_us);
                    continue;
                }
                Change::Erase(erasure, texts) => {
                    self.erases_texts = texts;
                    self.erasures.push(*erasure);
                    continue;
                }
                Change::Expire(sweeps) => {
                    self.sweeps = sweeps;
                    continue;
                }
                Change::Events(events) => {
                    self.rows += events.len();
                    self.event_rows += events.len();
                    self.events.push(*events);
                    continue;
                }
            };
            self.rows += rows.len();
            kind.entry(table.name).or_insert((table, EncodedRows::default())).1.absorb(rows);
        }
    }

    pub(crate) fn into_recording(mut self) -> Recording {
        let deletes = std::mem::take(&mut self.deletes);
        let deletes = deletes.into_values().map(|(table, gone)| {
            let upserts = self.upserts.get_mut(table.name).map(|(_, rows)| rows);
            (table, let_go(table, gone, upserts))
        });
        Recording {
            deletes: deletes.collect(),
            through: self.through,
            appends: self.appends.into_values().collect(),
            upserts: self.upserts.into_values().collect(),
            histories: self.histories,
            events: self.events,
            erasures: self.erasures,
            erases_texts: self.erases_texts,
            sweeps: self.sweeps,
            samples_before_us: self.samples_before_us,
            ..Recording::default()
        }
    }
}

/// Takes out what was written of a key before it went; gives the keys that went.
fn let_go(table: &Table, gone: Gone, upserts: Option<&mut EncodedRows>) -> EncodedRows {
    if let Some(rows) = upserts {
        // The last time that each went.
        let each =
            gone.iter().flat_map(|(before, keys)| keys.keys(table).flatten().zip(repeat(*before)));
        let last: BTreeMap<&[u8], usize> = each.collect();
        let went = rows.keys(table).map(|key| last.get(key.ok()?));
        let stays = |(at, went): (usize, Option<&usize>)| went.is_none_or(|before| at >= *before);
        let stay: Vec<bool> = went.enumerate().map(stays).collect();
        if stay.contains(&false) {
            *rows = rows.only(stay);
        }
    }
    let mut all = EncodedRows::default();
    for (_, keys) in gone {
        all.absorb(keys);
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use schema::civil;
    use schema::table::Cell as Value;

    #[test]
    fn nodes_write_a_steady_stream_in_turns_and_none_waits_longer_for_it() {
        let pauses = [1, 2, 3].map(|node| staggered(GATHER_BUSY, node, 7_000_000).as_millis());
        assert_eq!(pauses, [333, 666, 1_000]);
        assert_eq!(staggered(GATHER, 1, 7_000_000), GATHER);
    }

    #[test]
    fn rows_gather_longer_while_many_come_and_not_at_all_while_some_wait() {
        let pause = |entries, rows| Batch { entries, rows, ..Batch::default() }.pause_behind();
        assert_eq!([pause(1, 0), pause(9, BUSY_ROWS - 1)], [GATHER; 2]);
        assert_eq!(pause(9, BUSY_ROWS), GATHER_BUSY);
        let full = [pause(9, ROWS_PER_TRANSACTION), pause(ENTRIES_PER_TRANSACTION, BUSY_ROWS)];
        assert_eq!(full, [Duration::ZERO; 2]);
    }

    /// So many events, one in each step of the log's clock.
    fn of_events(events: i64, step_us: i64) -> Batch {
        let received_us = (0..events).map(|at| at * step_us).collect();
        let rows = events as usize;
        let events = vec![EventColumns { received_us, ..EventColumns::default() }];
        Batch { rows, events, event_rows: rows, ..Batch::default() }
    }

    #[test]
    fn only_a_rush_of_events_waits_for_a_bulk() {
        assert_eq!(of_events(240_000, 10).pause_behind(), GATHER_BULK);
        assert_eq!(of_events(40_000, 0).pause_behind(), GATHER_BULK);
        // A district's full load, however long it has gathered; and one large entry.
        assert_eq!(of_events(60_000, 50).pause_behind(), GATHER_BUSY);
        assert_eq!(of_events(5_000, 0).pause_behind(), GATHER_BUSY);
    }

    #[test]
    fn a_transaction_has_less_than_a_row_group_unless_rows_for_two_wait() {
        let is_full = |batch: Batch, megabytes: usize, unwritten: u64| {
            let mut batch = Batch { bytes: megabytes << 20, ..batch };
            batch.widen(|| unwritten << 20);
            batch.is_full()
        };
        assert!(is_full(of_events(100_000, 1), 10, 19) && !is_full(of_events(100_000, 1), 10, 20));
        assert!(is_full(of_events(240_000, 1), 24, 999));
        let of_a_load = |rows: usize| {
            let of = |name| {
                BTreeMap::from([(name, (civil::table(name).unwrap(), vec![vec![]; rows].into()))])
            };
            let (upserts, appends) = (of("grid"), of("register_history"));
            Batch { rows: 2 * rows, upserts, appends, ..Batch::default() }
        };
        assert!(is_full(of_a_load(50_000), 40, 159) && !is_full(of_a_load(50_000), 40, 160));
        assert!(!is_full(of_a_load(239_999), 200, 200) && is_full(of_a_load(240_000), 200, 200));
        // Wide rows: a bulk of them would not fit, and few may be too many.
        assert!(is_full(of_a_load(50_000), 60, 999) && is_full(of_a_load(1_000), 256, 999));
    }

    #[test]
    fn what_went_within_a_transaction_is_written_only_if_it_came_back() {
        let table = civil::table("grid").unwrap();
        let row = |key: &str, households: i64| {
            let mut row = vec![Value::Null; table.columns.len()];
            (row[0], row[3]) = (Value::text(key), Value::Int(households));
            row
        };
        let put = |key: &str, households| Change::Upsert {
            table,
            rows: vec![row(key, households)].into(),
        };
        let go = |key: &str| Change::Delete { table, keys: vec![vec![Value::text(key)]].into() };
        let mut batch = Batch::default();
        batch.take(0, 1, vec![put("a", 1), put("b", 1), go("a"), go("c")]);
        batch.take(0, 2, vec![put("a", 2), go("b"), put("d", 1)]);
        let recording = batch.into_recording();
        assert!(recording.upserts[0].1.decoded().eq([row("a", 2), row("d", 1)]));
        let gone = ["a", "c", "b"].map(|key| vec![Value::text(key)]);
        assert!(recording.deletes[0].1.decoded().eq(gone));
    }
}
