//! The queries that run now, so that they can be listed and cancelled.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use parking_lot::Mutex;
use tokio::time::Instant;

use super::{cancel::Cancel, store::Store};

/// As much of a statement as a list shows.
const SQL_BYTES_MAX: usize = 4096;

/// Shared by the two databases of a city, so that an id names one query.
static NEXT_ID: AtomicU64 = AtomicU64::new(1);

#[derive(Clone, derive_more::Debug)]
#[debug("RunningQuery {{ id: {id}, .. }}")]
pub struct RunningQuery {
    pub id: u64,
    /// `None` for the node's own queries.
    pub caller: Option<String>,
    sql: String,
    began: Instant,
    cancel: Arc<Cancel>,
}

impl RunningQuery {
    /// The statement without its values.
    pub fn redacted_sql(&self) -> String {
        crate::redact(&self.sql)
    }

    pub fn elapsed(&self) -> Duration {
        self.began.elapsed()
    }

    /// Its reader gets [`crate::Error::Cancelled`], unless the query has just ended.
    pub fn cancel(&self) {
        self.cancel.request();
    }
}

#[derive(Default)]
pub(super) struct Running(Mutex<BTreeMap<u64, RunningQuery>>);

impl Running {
    pub(super) fn by_id(&self) -> BTreeMap<u64, RunningQuery> {
        self.0.lock().clone()
    }
}

/// Keeps a query in the list until it is dropped.
pub(super) struct Registration {
    store: Arc<Store>,
    id: u64,
}

impl Registration {
    pub(super) fn new(
        store: &Arc<Store>,
        caller: Option<&str>,
        sql: String,
        cancel: &Arc<Cancel>,
    ) -> Self {
        let id = NEXT_ID.fetch_add(1, Ordering::Relaxed);
        let (caller, cancel) = (caller.map(str::to_owned), Arc::clone(cancel));
        let query = RunningQuery { id, caller, sql, began: Instant::now(), cancel };
        store.running.0.lock().insert(id, query);
        Self { store: Arc::clone(store), id }
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        self.store.running.0.lock().remove(&self.id);
    }
}

/// The part of a statement that is kept for the list.
pub(super) fn listed(sql: &str) -> String {
    sql[..sql.floor_char_boundary(SQL_BYTES_MAX)].to_owned()
}
