//! Connections for readers, and what their statements share.

use std::sync::{Arc, OnceLock, atomic::AtomicU64};

use duckdb::Connection;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::{
    Settings,
    engine::Engine,
    open::one_line,
    retention::{Cutoffs, cutoffs},
    scoped::{Places, World},
};
use crate::Error;

/// The tables that there are, and what retention has deleted of them. The node keeps a copy.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Catalog {
    pub(super) world: Arc<World>,
    pub(super) cutoffs: Cutoffs,
}

pub(super) struct Pool {
    root: Mutex<Connection>,
    idle: Mutex<Vec<Connection>>,
    pub(super) settings: Settings,
    /// As [`super::Warehouse::recorded_index`].
    pub(super) recorded: AtomicU64,
    pub(super) catalog: Mutex<Catalog>,
    /// Who and what is in a region.
    pub(super) homes: Places,
    pub(super) engine: OnceLock<Arc<dyn Engine>>,
}

impl Pool {
    pub(super) fn new(
        root: Connection,
        settings: Settings,
        recorded: u64,
        catalog: Catalog,
    ) -> Self {
        Self {
            root: Mutex::new(root),
            idle: Mutex::default(),
            settings,
            recorded: AtomicU64::new(recorded),
            catalog: Mutex::new(catalog),
            homes: Places::default(),
            engine: OnceLock::new(),
        }
    }

    pub(super) fn world(&self) -> Arc<World> {
        Arc::clone(&self.catalog.lock().world)
    }

    pub(super) fn cutoffs(&self) -> Cutoffs {
        self.catalog.lock().cutoffs.clone()
    }

    /// Call after the site's declarations or a sweep were recorded.
    pub(super) fn reload_catalog(&self) -> Result<Catalog, Error> {
        let connection = self.apart()?;
        let read = || {
            let world = Arc::new(self.world().reloaded(&connection)?);
            Ok(Catalog { world, cutoffs: cutoffs(&connection)? })
        };
        let catalog = read().map_err(|error| Error::Internal(one_line(&error)))?;
        *self.catalog.lock() = catalog.clone();
        Ok(catalog)
    }

    /// Lends an idle connection, or a new one.
    pub(super) fn lend<T>(
        &self,
        work: impl FnOnce(&Connection) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let idle = self.idle.lock().pop();
        let connection = idle.map_or_else(|| self.apart(), Ok)?;
        let outcome = work(&connection);
        // A transaction that is over already makes this fail, which is as good.
        drop(connection.execute_batch("ROLLBACK"));
        self.idle.lock().push(connection);
        outcome
    }

    /// A new connection, which takes no reader's place.
    pub(super) fn apart(&self) -> Result<Connection, Error> {
        let connection = self.root.lock().try_clone();
        let connection =
            connection.and_then(|it| it.execute_batch("USE hearth.civil").map(|()| it));
        connection.map_err(|error| Error::Internal(one_line(&error)))
    }
}
