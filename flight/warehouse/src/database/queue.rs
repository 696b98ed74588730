//! Admission of statements: so many run at once, with a bounded queue before them.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, Weak,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::Settings;
use crate::Error;

const WAITING_PER_PLACE: usize = 4;

pub(super) struct Queue {
    places: Arc<Semaphore>,
    /// By caller: the places that they may still take.
    shares: Mutex<BTreeMap<String, Weak<Semaphore>>>,
    waiting: AtomicUsize,
    queries_max: usize,
    time_max: Duration,
}

/// The right to run a query, and what it takes of its caller's share.
pub(super) struct Place {
    _permits: [Option<OwnedSemaphorePermit>; 2],
}

impl Queue {
    pub(super) fn new(settings: &Settings) -> Self {
        Self {
            places: Arc::new(Semaphore::new(settings.queries_max.max(1))),
            shares: Mutex::default(),
            waiting: AtomicUsize::new(0),
            queries_max: settings.queries_max,
            time_max: settings.queue_time_max,
        }
    }

    /// Waits for a place, as long as the settings say. One caller may have three quarters of them.
    pub(super) async fn place(&self, caller: Option<&str>) -> Result<Place, Error> {
        let most = self.queries_max;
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
        let most = self.queries_max * WAITING_PER_PLACE;
        let waiting = Waiting::enter(&self.waiting);
        if waiting.before >= most {
            return Err(Error::TooMuch(format!("{most} queries wait already; try again later")));
        }
        let limit = self.time_max;
        match tokio::time::timeout(limit, places.acquire_owned()).await {
            Ok(Ok(place)) => Ok(place),
            Ok(Err(_)) => Err(Error::Unavailable("the warehouse is closing".to_owned())),
            Err(_) => Err(Error::TooMuch(format!(
                "{count} {what} are running and none ended within {} s; try again later",
                limit.as_secs()
            ))),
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
