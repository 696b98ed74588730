//! The node's side of one database: its queue, its caches and its log positions. They outlive a SQL process.

use std::{
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::{
    Settings,
    cancel::Cancel,
    guard::Verdicts,
    host::Host,
    open::{Database, Opening},
    pool::Catalog,
    process::Supervisor,
    query::{Outcome, Sink, Task},
    queue::Queue,
    results::Results,
    running::Running,
    scoped::World,
};
use crate::Error;

const FILL_WAIT_MAX: Duration = Duration::from_secs(5);
const FILL_POLL: Duration = Duration::from_millis(20);

/// Where DuckDB runs.
pub(super) enum Backend {
    Local(Box<Database>),
    Child(Arc<Supervisor>),
}

/// Goes with every call: which database is meant, and how far the node knows it to be.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Address {
    pub(super) id: u64,
    pub(super) recorded: u64,
    pub(super) durable: u64,
}

#[derive(derive_more::Debug)]
#[debug("Store {{ file: {file:?}, .. }}")]
pub(super) struct Store {
    pub(super) backend: Backend,
    pub(super) host: Arc<Host>,
    pub(super) file: PathBuf,
    pub(super) lake_dir: PathBuf,
    pub(super) settings: Settings,
    pub(super) queue: Queue,
    pub(super) running: Running,
    pub(super) verdicts: Verdicts,
    pub(super) results: Results,
    /// As [`super::Warehouse::recorded_index`].
    pub(super) recorded: AtomicU64,
    /// The index of the last recording in the file.
    pub(super) durable: AtomicU64,
    /// See [`super::Warehouse::complete_from`].
    pub(super) complete_from: AtomicU64,
    pub(super) catalog: Mutex<Catalog>,
    pub(super) has_engine: AtomicBool,
}

impl Store {
    /// Opens the file in a supervisor's child, or else in this process. A scratch file begins empty.
    pub(super) fn open(
        file: &Path,
        settings: Settings,
        is_scratch: bool,
        child: Option<Arc<Supervisor>>,
    ) -> Result<Self, Error> {
        let (host, file) = (Host::new(), file.to_owned());
        let opening = Opening { id: host.id, file, settings, is_scratch, relations: None };
        let (opened, backend) = if let Some(child) = child {
            (child.open(&opening)?, Backend::Child(child))
        } else {
            let database = Database::open(&opening, || ())?;
            (database.opened(), Backend::Local(Box::new(database)))
        };
        Ok(Self {
            backend,
            host,
            file: opening.file,
            lake_dir: opened.lake_dir,
            queue: Queue::new(&opening.settings),
            running: Running::default(),
            settings: opening.settings,
            verdicts: Verdicts::default(),
            results: Results::default(),
            recorded: AtomicU64::new(opened.recorded),
            durable: AtomicU64::new(opened.recorded),
            complete_from: AtomicU64::new(0),
            catalog: Mutex::new(opened.catalog),
            has_engine: AtomicBool::new(false),
        })
    }

    pub(super) fn address(&self) -> Address {
        Address {
            id: self.host.id,
            recorded: self.recorded.load(Ordering::Acquire),
            durable: self.durable.load(Ordering::Acquire),
        }
    }

    pub(super) fn supervisor(&self) -> Option<&Arc<Supervisor>> {
        if let Backend::Child(child) = &self.backend { Some(child) } else { None }
    }

    pub(super) fn world(&self) -> Arc<World> {
        Arc::clone(&self.catalog.lock().world)
    }

    /// Gives a warehouse that is being filled a moment to finish.
    pub(super) async fn wait_filled(&self) -> Result<(), Error> {
        let begun = tokio::time::Instant::now();
        while self.recorded.load(Ordering::Acquire) < self.complete_from.load(Ordering::Acquire) {
            if begun.elapsed() > FILL_WAIT_MAX {
                let why = "this node is still filling its warehouse: ask another node, or later";
                return Err(Error::Unavailable(why.to_owned()));
            }
            tokio::time::sleep(FILL_POLL).await;
        }
        Ok(())
    }

    /// Blocks. Call it on a deep stack.
    pub(super) fn run(
        &self,
        task: Task,
        sink: &mut dyn Sink,
        cancel: &Cancel,
    ) -> Result<Outcome, Error> {
        let _named = crate::redact::in_flight(task.sql());
        match &self.backend {
            Backend::Local(database) => database.at(self.address())?.run(task, sink, cancel),
            Backend::Child(child) => child.run(self.address(), &task, sink, cancel),
        }
    }
}
