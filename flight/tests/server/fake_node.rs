//! A node for tests: one resident, one feature, and a log that is the warehouse itself.

use std::{
    collections::BTreeMap,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use parking_lot::Mutex;
use schema::civil;
use schema::table::{Cell, Table};
use tokio::sync::watch;
use warehouse::{
    Error, FeatureRow, FeatureScan, Indicator, LastEvent, Live, NodeRow, Portrait, Recording, Seen,
    Settings, Sight, Visitor, WAREHOUSE_FILE, Warehouse,
};

/// Nobody waits longer for an index in a test.
const WAIT_MAX: Duration = Duration::from_millis(200);

pub(crate) struct FakeNode {
    pub(crate) warehouse: Arc<Warehouse>,
    /// Whether callers without a token are let in.
    pub(crate) open: bool,
    /// Who has signed in beside Ada, by their tokens.
    pub(crate) visitors: Mutex<BTreeMap<String, Visitor>>,
    /// What was written down of who saw whom, where that is done.
    pub(crate) seen: Mutex<Option<Vec<Seen>>>,
    /// Whether nothing more can be written down.
    pub(crate) is_full: AtomicBool,
    /// How many entries the log is ahead of the warehouse when it has taken rows.
    pub(crate) ahead: Mutex<u64>,
    /// The entries that were waited for.
    pub(crate) awaited: Mutex<Vec<u64>>,
    recorded: watch::Sender<u64>,
}

impl FakeNode {
    pub(crate) fn new(folder: &Path, open: bool) -> Arc<Self> {
        let settings = Settings { threads: 2, ..Settings::default() };
        let warehouse = Arc::new(Warehouse::open(&folder.join(WAREHOUSE_FILE), settings).unwrap());
        let (recorded, _) = watch::channel(warehouse.recorded_index());
        Arc::new(Self {
            warehouse,
            open,
            visitors: Mutex::default(),
            seen: Mutex::default(),
            is_full: AtomicBool::new(false),
            ahead: Mutex::default(),
            awaited: Mutex::default(),
            recorded,
        })
    }

    /// Writes rows of one table as the next log entry.
    pub(crate) fn write(&self, table: &'static Table, rows: Vec<Vec<Cell>>) -> u64 {
        let mut index = 0;
        self.recorded.send_modify(|recorded| {
            index = *recorded + 1;
            let recording = Recording {
                through: index,
                upserts: vec![(table, rows.into())],
                ..Recording::default()
            };
            self.warehouse.record(&recording).unwrap();
            *recorded = index;
        });
        index
    }
}

pub(crate) fn blank_row(table: &str, key: &str) -> Vec<Cell> {
    let table = civil::table(table).unwrap();
    let mut row = vec![Cell::Null; table.columns.len()];
    row[0] = Cell::text(key);
    row
}

#[macros::boxed]
impl Live for FakeNode {
    async fn read_index(&self, level: &str) -> Result<u64, Error> {
        let index = level.strip_prefix("index=").and_then(|index| index.parse().ok());
        index.ok_or_else(|| Error::Invalid(format!("no level {level:?}")))
    }

    fn log_index(&self) -> u64 {
        *self.recorded.borrow() + 100
    }

    fn portrait(&self, resident_key: &str) -> Option<Portrait> {
        (resident_key == "r1").then(|| Portrait {
            resident: blank_row("resident", "r1"),
            age: Some(83),
            region: Some("990101001001".into()),
            household: Some(blank_row("household", "h1")),
            devices: vec![blank_row("device", "d1"), blank_row("device", "d2")],
            indicators: vec![Indicator {
                name: "fall".into(),
                value: Some(0.25),
                ..Indicator::default()
            }],
            events: vec![LastEvent {
                kind: "door".into(),
                ts_us: 1_700_000_000_000_000,
                value: Some(1.0),
            }],
            ..Portrait::default()
        })
    }

    fn feature_page(&self, _: FeatureScan) -> (Vec<FeatureRow>, Option<FeatureScan>) {
        let row = |at: u64| FeatureRow {
            entity_kind: "resident".into(),
            entity_key: format!("r{at}").into(),
            view: "activity".into(),
            feature: "door_n".into(),
            value: Some(at as f64),
            text: None,
            event_time_us: None,
            status: "present".into(),
            known_us: 1_700_000_000_000_000,
            log_index: at,
        };
        ((0..5000).map(row).collect(), None)
    }

    fn nodes(&self) -> Vec<NodeRow> {
        vec![NodeRow {
            id: 1,
            role: "leader".into(),
            applied_index: Some(self.log_index()),
            ..NodeRow::default()
        }]
    }

    async fn ingest(
        &self,
        table: &'static Table,
        _: u64,
        rows: Vec<Vec<u8>>,
    ) -> Result<u64, tonic::Status> {
        let decoded = rows.iter().map(|row| schema::table::decode_row(row));
        Ok(self.write(table, decoded.collect::<Result<_, _>>().map_err(Error::from)?)
            + *self.ahead.lock())
    }

    async fn wait_recorded(&self, index: u64, timeout: Duration) -> Result<(), Error> {
        self.awaited.lock().push(index);
        let mut recorded = self.recorded.subscribe();
        let reached = recorded.wait_for(|recorded| *recorded >= index);
        match tokio::time::timeout(timeout.min(WAIT_MAX), reached).await {
            Ok(Ok(_)) => Ok(()),
            _ => Err(Error::Late("not recorded in time".into())),
        }
    }

    async fn sign_in(
        &self,
        user: &str,
        password: &str,
        _: &tonic::Extensions,
    ) -> Result<String, Error> {
        if (user, password) == ("ada", "love") {
            return Ok("token-of-ada".into());
        }
        Err(Error::Unauthenticated("name or password is wrong".into()))
    }

    fn who(&self, token: Option<&str>) -> Result<Visitor, Error> {
        let all = |name: &str| Visitor { name: name.to_owned(), sight: Sight::all() };
        let known = token.and_then(|token| self.visitors.lock().get(token).cloned());
        match token {
            Some("token-of-ada") => Ok(all("ada")),
            None if self.open => Ok(all("anybody")),
            _ => known.ok_or_else(|| Error::Unauthenticated("sign in first".into())),
        }
    }

    fn authorize(&self, who: &Visitor, operation: &str) -> Result<(), Error> {
        let needs_all =
            [flight::Operation::History, flight::Operation::Ingest].map(flight::Operation::name);
        if needs_all.contains(&operation) && !who.sight.is_all() {
            return Err(Error::denied(format!("{} may not call {operation}", who.name)));
        }
        Ok(())
    }

    fn notes_sights(&self) -> bool {
        self.seen.lock().is_some()
    }

    async fn note_seen(&self, seen: Seen) -> Result<(), Error> {
        if self.is_full.load(Ordering::Acquire) {
            return Err(Error::Unavailable("there is no majority".into()));
        }
        self.seen.lock().as_mut().unwrap().push(seen);
        Ok(())
    }
}
