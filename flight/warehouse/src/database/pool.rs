//! Connections for readers: as many as may query at once, with a bounded queue before them.

use std::{
    collections::{BTreeMap, VecDeque},
    path::PathBuf,
    sync::{
        Arc, OnceLock, Weak,
        atomic::{AtomicU64, AtomicUsize, Ordering},
    },
    time::Duration,
};

use duckdb::Connection;
use parking_lot::Mutex;
use schema::table::Cell;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::{
    Settings,
    engine::Engine,
    guard::Verdicts,
    hold::Hold,
    open::one_line,
    results::Results,
    retention::{Cutoffs, cutoffs},
    scoped::{Places, World},
};
use crate::Error;

/// Rows of `query_log` that wait for the next recording; the oldest are dropped beyond it.
const NOTES_MAX: usize = 4096;
const WAITING_PER_PLACE: usize = 4;
const FILL_WAIT_MAX: Duration = Duration::from_secs(5);
const FILL_POLL: Duration = Duration::from_millis(20);

pub(super) struct Pool {
    pub(super) file: PathBuf,
    root: Mutex<Connection>,
    idle: Mutex<Vec<Connection>>,
    places: Arc<Semaphore>,
    /// By caller: the places that they may still take.
    shares: Mutex<BTreeMap<String, Weak<Semaphore>>>,
    waiting: AtomicUsize,
    notes: Mutex<VecDeque<Vec<Cell>>>,
    pub(super) settings: Settings,
    pub(super) verdicts: Verdicts,
    /// As [`super::Warehouse::recorded_index`].
    pub(super) recorded: Arc<AtomicU64>,
    /// See [`super::Warehouse::complete_from`].
    pub(super) complete_from: AtomicU64,
    world: Mutex<Arc<World>>,
    /// Who and what is in a region.
    pub(super) homes: Places,
    pub(super) results: Results,
    pub(super) engine: OnceLock<Arc<dyn Engine>>,
    cutoffs: Mutex<Cutoffs>,
    // Last, so that it is let go after the connections.
    _hold: Arc<Hold>,
}

impl std::fmt::Debug for Pool {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Pool").field("settings", &self.settings).finish_non_exhaustive()
    }
}

/// A connection of the pool and the right to use it. It goes back when dropped.
pub(super) struct Borrowed {
    connection: Option<Connection>,
    pool: Arc<Pool>,
    _place: Place,
}

/// The right to run a query, and what it takes of its caller's share.
pub(super) struct Place {
    _permits: [Option<OwnedSemaphorePermit>; 2],
}

impl Pool {
    pub(super) fn new(
        file: PathBuf,
        root: Connection,
        settings: Settings,
        recorded: Arc<AtomicU64>,
        world: World,
        hold: Arc<Hold>,
    ) -> Self {
        Self {
            file,
            root: Mutex::new(root),
            idle: Mutex::default(),
            places: Arc::new(Semaphore::new(settings.queries_max.max(1))),
            shares: Mutex::default(),
            waiting: AtomicUsize::new(0),
            notes: Mutex::default(),
            settings,
            verdicts: Verdicts::default(),
            recorded,
            complete_from: AtomicU64::new(0),
            world: Mutex::new(Arc::new(world)),
            homes: Places::default(),
            results: Results::default(),
            engine: OnceLock::new(),
            cutoffs: Mutex::default(),
            _hold: hold,
        }
    }

    pub(super) fn world(&self) -> Arc<World> {
        Arc::clone(&self.world.lock())
    }

    /// Call after the site's declarations were recorded.
    pub(super) fn reload_world(&self) -> Result<(), Error> {
        let world = self.world().reloaded(&self.apart()?);
        world.map(|world| self.set_world(world)).map_err(|error| Error::Internal(one_line(&error)))
    }

    pub(super) fn set_world(&self, world: World) {
        *self.world.lock() = Arc::new(world);
    }

    pub(super) fn cutoffs(&self) -> Cutoffs {
        self.cutoffs.lock().clone()
    }

    /// Call after a sweep was recorded.
    pub(super) fn reload_cutoffs(&self) -> Result<(), Error> {
        let found = cutoffs(&self.apart()?).map_err(|error| Error::Internal(one_line(&error)));
        found.map(|found| self.set_cutoffs(found))
    }

    pub(super) fn set_cutoffs(&self, cutoffs: Cutoffs) {
        *self.cutoffs.lock() = cutoffs;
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

    /// Waits for a place, as long as the settings say. One caller may have three quarters of them.
    pub(super) async fn place(&self, caller: Option<&str>) -> Result<Place, Error> {
        let most = self.settings.queries_max;
        let share = match caller {
            Some(name) => {
                let most = (most * 3 / 4).max(1);
                Some(self.acquire(self.share_of(name, most), most, "of your queries").await?)
            }
            None => None,
        };
        let place = self.acquire(Arc::clone(&self.places), most, "queries").await?;
        Ok(Place { _permits: [share, Some(place)] })
    }

    fn share_of(&self, caller: &str, places: usize) -> Arc<Semaphore> {
        let mut shares = self.shares.lock();
        shares.retain(|_, it| it.strong_count() > 0);
        shares.get(caller).and_then(Weak::upgrade).unwrap_or_else(|| {
            let share = Arc::new(Semaphore::new(places));
            shares.insert(caller.to_owned(), Arc::downgrade(&share));
            share
        })
    }

    async fn acquire(
        &self,
        places: Arc<Semaphore>,
        count: usize,
        what: &str,
    ) -> Result<OwnedSemaphorePermit, Error> {
        if let Ok(place) = Arc::clone(&places).try_acquire_owned() {
            return Ok(place);
        }
        let most = self.settings.queries_max * WAITING_PER_PLACE;
        let waiting = Waiting::enter(&self.waiting);
        if waiting.before >= most {
            return Err(Error::TooMuch(format!("{most} queries wait already; try again later")));
        }
        let limit = self.settings.queue_time_max;
        match tokio::time::timeout(limit, places.acquire_owned()).await {
            Ok(Ok(place)) => Ok(place),
            Ok(Err(_)) => Err(Error::Unavailable("the warehouse is closing".to_owned())),
            Err(_) => Err(Error::TooMuch(format!(
                "{count} {what} are running and none ended within {} s; try again later",
                limit.as_secs()
            ))),
        }
    }

    /// A connection for the holder of a place. Blocks for a moment where none is idle.
    pub(super) fn borrow(self: &Arc<Self>, place: Place) -> Result<Borrowed, Error> {
        let idle = self.idle.lock().pop();
        let connection = idle.map_or_else(|| self.apart(), Ok)?;
        Ok(Borrowed { connection: Some(connection), pool: Arc::clone(self), _place: place })
    }

    /// A new connection, which takes no reader's place.
    pub(super) fn apart(&self) -> Result<Connection, Error> {
        let connection = self.root.lock().try_clone();
        let connection =
            connection.and_then(|it| it.execute_batch("USE hearth.civil").map(|()| it));
        connection.map_err(|error| Error::Internal(one_line(&error)))
    }

    pub(super) fn note(&self, row: Vec<Cell>) {
        let mut notes = self.notes.lock();
        if notes.len() == NOTES_MAX {
            notes.pop_front();
        }
        notes.push_back(row);
    }

    pub(super) fn take_notes(&self) -> Vec<Vec<Cell>> {
        std::mem::take(&mut *self.notes.lock()).into()
    }
}

impl Borrowed {
    /// The connection; `None` only while it is being dropped.
    pub(super) fn connection(&self) -> Result<&Connection, Error> {
        self.connection.as_ref().ok_or_else(|| Error::Internal("the connection is gone".to_owned()))
    }
}

impl Drop for Borrowed {
    fn drop(&mut self) {
        // A transaction that is over already makes this fail, which is as good.
        if let Some(connection) = self.connection.take() {
            drop(connection.execute_batch("ROLLBACK"));
            self.pool.idle.lock().push(connection);
        }
    }
}

/// Counts itself among the waiting for as long as it lives.
struct Waiting<'a> {
    count: &'a AtomicUsize,
    before: usize,
}

impl<'a> Waiting<'a> {
    fn enter(count: &'a AtomicUsize) -> Self {
        Self { count, before: count.fetch_add(1, Ordering::Relaxed) }
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.count.fetch_sub(1, Ordering::Relaxed);
    }
}
